"""What a run has shown of the application so far. The application is every machine of `sim.client`."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Any

from fencepost.analysis.cluster.handlers import Handlers, dispatch
from fencepost.base.ids import TopicPartition, is_internal_topic
from fencepost.base.own_clients import FEED, OPERATOR
from fencepost.base.trace.clients import ProduceAppended, RequestFailed, RequestsServed
from fencepost.base.trace.events import Traced
from fencepost.base.trace.faults import FaultHits
from fencepost.base.trace.groups import GroupAssigned, GroupStateChanged
from fencepost.base.trace.histories import ClientOpened, RecordsPolled
from fencepost.lab.errors import LabError
from fencepost.scenario import Lab
from fencepost.scenario.explore.application_faults import Machine
from fencepost.scenario.language.programs.program import Capability
from fencepost.testing.expectations import GoalKeys
from fencepost.testing.feeding.feeds import Feeds
from fencepost.testing.goals.goal import Goal, read_goal
from fencepost.testing.processes.localhost import LOCAL_HOSTS
from fencepost.testing.processes.supervisor import ClientSupervisor
from fencepost.testing.sim import APPLICATION
from fencepost.testing.work.process_work import Source
from fencepost.testing.work.tracker import WorkTracker


class Application:
    """What the application has done so far. `machines` and `client_options` grow during the run.

    `counts` says how often each moment, such as `poll` or `commit`, has occurred, and how many group members have
    `joined` and `left`. `changed` is set at each moment, and when a fault reports hits.
    """

    def __init__(
        self,
        lab: Lab,
        feeds: Feeds,
        supervisor: ClientSupervisor,
        *,
        work: WorkTracker,
        machines: Mapping[str, Machine],
        client_options: Mapping[str, Mapping[str, Any]],
    ) -> None:
        self.lab, self.feeds, self.supervisor, self.work = lab, feeds, supervisor, work
        self.counts: Counter[str] = Counter()
        self.changed = asyncio.Event()
        self.last_work_us = 0
        self.failures: list[RequestFailed] = []
        self.used_apis: set[str] = set()
        """Brokers count requests by API alone, so these include the APIs of the test's own clients."""
        self.last_writes: dict[str, ProduceAppended] = {}
        """By topic."""
        self._machines, self._client_options = machines, client_options
        self._goal: Goal | None = None
        self._clients: dict[str, ClientOpened] = {}
        self._members: dict[str, set[str]] = {}
        self._inputs: dict[str, None] = {}
        self._unpolled: dict[TopicPartition, int] = {}
        """The last offset of each input partition, until a poll returns it."""
        self._handlers: Handlers = {
            ClientOpened.kind: self._on_opened,
            GroupAssigned.kind: self._on_assigned,
            GroupStateChanged.kind: self._on_group,
            ProduceAppended.kind: self._on_appended,
            RecordsPolled.kind: self._on_polled,
            RequestFailed.kind: self._on_failed,
            RequestsServed.kind: lambda _traced, event: self.used_apis.add(event.api),
            FaultHits.kind: lambda _traced, _event: self.changed.set(),
        }

    @property
    def machines(self) -> list[Machine]:
        """The machines that have started a Kafka client."""
        return [machine for machine in self._machines.values() if machine.can_crash]

    @property
    def member(self) -> str:
        """A machine that has joined a group, preferably the goal's. Empty if there is none."""
        members = [client for client in self._clients.values() if client.group in self._members]
        of_goal = [client for client in members if self._goal and client.group == self._goal.group]
        return next((client.host for client in of_goal or members), "")

    @property
    def inputs(self) -> list[str]:
        """The topics that it reads."""
        return sorted(self._inputs)

    @property
    def outputs(self) -> list[str]:
        """The topics that it has written or is likely to write, with the goal's first."""
        written = sorted(name.rpartition("-")[0] for machine in self.machines for name in machine.written)
        stated = self._goal.output_topics if self._goal else []
        others = [topic for topic in self._topics if topic not in (*self._inputs, *self.feeds.topics)]
        # Faults are aimed at the first. One that has no spare replica is the least likely to be an output.
        others.sort(key=self._topics_without_spare().__contains__)
        expected = stated or (others if self.options("producer") else [])
        return [topic for topic in dict.fromkeys([*expected, *written]) if topic not in self.dead_letters]

    @property
    def dead_letters(self) -> list[str]:
        """The goal's dead-letter topics."""
        return self._goal.dead_letter if self._goal else []

    @property
    def _topics(self) -> list[str]:
        return sorted({key.topic for key in self.lab.state.partitions if not is_internal_topic(key.topic)})

    def options(self, role: str) -> list[Mapping[str, Any]]:
        """Return the constructor's arguments of each producer or consumer."""
        return [self._client_options[name] for name, client in self._clients.items() if client.role == role]

    def coordinator_key(self, kind: str) -> str:
        """Return its first `group` or `txn` as a selector names it, or an empty string."""
        keys = (key for machine in self.machines for key in machine.coordinators)
        return next((key for key in keys if key.startswith(f"{kind}:")), "")

    def capabilities(self) -> set[Capability]:
        """Return which of the needs of schedules the application meets. One with a group ID is expected to commit."""
        commits, has_transactions = self.coordinator_key("group"), self.coordinator_key("txn")
        servers = (options["bootstrap_servers"] for options in (*self.options("consumer"), *self.options("producer")))
        has: dict[Capability, object] = {
            "input": self._inputs,
            "input-topic": self._inputs,
            "output": self.outputs,
            "dead-letters": self.dead_letters,
            "group": self.member,
            "scale-out": self.member,
            "group-coordinator": commits,
            "commits": commits,
            "transactions": has_transactions,
            "transactional-commits": has_transactions and commits,
            "classic-commits": self.member and not has_transactions,
            "bootstrap-list": all(map(_reaches_several_brokers, servers)),
        }
        return {name for name, present in has.items() if present}

    def shared_identity(self, machine: str) -> str:
        """Return the setting by which a machine's clients fence those of another, or an empty string."""
        for setting in ("transactional_id", "group_instance_id"):
            values = [(client.host, self._client_options[name].get(setting)) for name, client in self._clients.items()]
            own = {value for host, value in values if host == machine and value}
            if any(value in own for host, value in values if host != machine):
                return setting
        return ""

    @property
    def has_spare_broker(self) -> bool:
        """Whether the internal topics, and those that the test is known to use, stay writable without one broker."""
        fragile = self._topics_without_spare()
        return not any(is_internal_topic(topic) for topic in fragile) and fragile.isdisjoint(self._used_topics())

    def _topics_without_spare(self) -> set[str]:
        """Return the topics with a partition that needs all of its replicas for a write."""
        state = self.lab.state
        assignments = ((key.topic, state.replicas(key)) for key in state.partitions)
        return {
            topic
            for topic, replicas in assignments
            if replicas and len(replicas) <= state.min_isr(replicas[0], topic, len(replicas))
        }

    def _used_topics(self) -> set[str]:
        """Return the goal's topics, or else the likeliest output, and those that any machine has read or written."""
        partitions = (name for machine in self._machines.values() for name in (*machine.read, *machine.written))
        stated = self._goal.topics if self._goal else self.outputs[:1]
        return {*stated, *self._inputs, *self.feeds.topics, *(name.rpartition("-")[0] for name in partitions)}

    @property
    def is_running(self) -> bool:
        """Whether one of its processes is running."""
        return any(self.lab.client_control(machine.name).state == "running" for machine in self.machines)

    @property
    def is_busy(self) -> bool:
        """Whether input is waiting for it, or it is waiting for a send."""
        is_sending = any(self.work.processes[machine.name].sends_in_flight for machine in self.machines)
        return is_sending or bool(self._unpolled) or self.feeds.is_supplying

    def is_sending_to(self, topic: str) -> bool:
        """Whether it is waiting for a send to a topic."""
        return any(topic in self.work.processes[machine.name].sends_in_flight.values() for machine in self.machines)

    def input_in_progress(self, fed_topics: Collection[str]) -> set[tuple[Source, int]]:
        """Return the polled records of the test's input that it has yet to finish, in groups that commit."""
        goal, records = self._goal, set()
        input_topics = goal.input if goal else fed_topics
        for source, offset in self.work.records_in_progress():
            is_group_of_goal = goal is not None and source.group == goal.group
            is_commit_expected = is_group_of_goal or self.work.has_committed(source.group)
            if is_commit_expected and source.topic in input_topics:
                records.add((source, offset))
        return records

    def expect(self, goal: GoalKeys) -> None:
        """Learn the topics of the test's goal."""
        with suppress(LabError):  # `verify` raises it
            self._goal = read_goal(goal, self._topics)

    def on_moment(self, moment: str) -> None:
        """Count a moment of one of its machines."""
        self.counts[moment] += 1
        if moment in ("poll", "write", "processed"):
            self.last_work_us = self.lab.now_us()
        self.changed.set()

    def on_event(self, traced: Traced) -> None:
        """Apply a trace event."""
        dispatch(self._handlers, traced)

    def _has_group(self, group: str) -> bool:
        return any(client.group == group for client in self._clients.values())

    def _on_opened(self, traced: Traced, event: ClientOpened) -> None:
        if event.host != APPLICATION:
            self._clients[traced.node] = event

    def _on_assigned(self, _traced: Traced, event: GroupAssigned) -> None:
        if self._has_group(event.group):
            self._inputs.update(dict.fromkeys(name.rpartition("-")[0] for name in event.partitions))

    def _on_group(self, _traced: Traced, event: GroupStateChanged) -> None:
        before, members = self._members.get(event.group, set()), set(event.members)
        if members != before and self._has_group(event.group):
            self._members[event.group] = members
            self.counts.update(joined=len(members - before), left=len(before - members))

    def _on_appended(self, _traced: Traced, event: ProduceAppended) -> None:
        self.last_writes[event.topic] = event
        if event.topic in self._inputs and not event.transactional_id:  # an aborted record may never be polled
            self._unpolled[TopicPartition(event.topic, event.partition)] = event.base_offset + event.count - 1

    def _on_failed(self, _traced: Traced, event: RequestFailed) -> None:
        if event.client not in (FEED, OPERATOR):
            self.failures.append(event)
            self.used_apis.add(event.api)

    def _on_polled(self, traced: Traced, event: RecordsPolled) -> None:
        if traced.node in self._clients:
            self._inputs[event.topic] = None
            partition = TopicPartition(event.topic, event.partition)
            if max(event.offsets, default=-1) >= self._unpolled.get(partition, 0):
                self._unpolled.pop(partition, None)


def _reaches_several_brokers(servers: str | Collection[str]) -> bool:
    text = servers if isinstance(servers, str) else ",".join(servers)
    return "," in text or any(host in text for host in LOCAL_HOSTS)
