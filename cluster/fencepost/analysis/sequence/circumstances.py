"""The state of a partition and of the processes around it at any time, to describe what a record waited for."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import pairwise
from typing import Any

from fencepost.analysis.cluster.wording import listed
from fencepost.analysis.logs.record_paths import RecordPath
from fencepost.analysis.outages.queries.saturation import saturated_resources
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import Events, partition_of
from fencepost.base.ids import NO_NODE
from fencepost.base.trace.capacity import CapacityAwaited, LoadMeasured
from fencepost.base.trace.events import (
    ControllerActivated,
    ControllerResigned,
    DiskFailed,
    NodeFaulted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    Traced,
)
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.log_dirs import LogDirectoryChanged
from fencepost.base.trace.restarts import BrokerPhaseBegan, RegistrationRejected
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND


def latest(events: Iterable[Traced[Any]], time_us: int) -> Traced[Any] | None:
    """Return the last of some events up to a time."""
    earlier = [traced for traced in events if traced.time_us <= time_us]
    return earlier[-1] if earlier else None


class Circumstances:
    """A capture of a running cluster knows a partition's state only from its first change on."""

    def __init__(self, conversation: Conversation, partition: str) -> None:
        self._conversation = conversation
        self._partition = partition
        self._processes: Events = list(select(conversation.trace, NodeFaulted, ClientFaulted))
        self._controllers: Events = list(select(conversation.trace, ControllerActivated, ControllerResigned))
        self.states: list[Traced[PartitionMetadataApplied]] = []
        """Each state of the partition, when the first node applied it."""
        for traced in select(conversation.trace, PartitionMetadataApplied):
            is_new = not self.states or traced.event.metadata_offset > self.states[-1].event.metadata_offset
            if is_new and partition_of(traced.event) == partition:
                self.states.append(traced)
        self.replicas = {conversation.name(replica) for state in self.states for replica in state.event.replicas}

    def isr(self, time_us: int) -> list[str]:
        """Return the in-sync replicas, if they are known."""
        state = latest(self.states, time_us)
        return sorted(map(self._conversation.name, state.event.isr)) if state else []

    def electable(self, state: PartitionMetadataApplied) -> list[str]:
        """Return the replicas that can be elected in a state without an unclean election."""
        return [*map(self._conversation.name, (*state.electable, *state.last_known_elr))]

    def leader(self, time_us: int) -> str:
        """Return the leader, or an empty string."""
        state = latest(self.states, time_us)
        return self._conversation.name(state.event.leader) if state and state.event.leader != NO_NODE else ""

    def absence(self, name: str, time_us: int) -> str:
        """Return `down` or `paused` for a node or client that is not running, and otherwise an empty string."""

        def is_own(traced: Traced[Any]) -> bool:
            return name == (traced.event.target if isinstance(traced.event, NodeFaulted) else traced.event.client)

        last = latest(filter(is_own, self._processes), time_us)
        if last is None or last.event.state in ("started", "resumed"):
            return ""
        return "paused" if last.event.state == "paused" else "down"

    def lacks_controller(self, time_us: int) -> bool:
        """Whether the last active controller has resigned, or its process has ended or is paused."""
        active = latest(select(self._controllers, ControllerActivated), time_us)
        if active is None:
            return False
        last = latest((change for change in self._controllers if change.node == active.node), time_us)
        return last is not active or bool(self.absence(active.node, time_us))

    def leader_problem(self, time_us: int) -> str:
        """Describe why the partition has no running leader, or return an empty string."""
        if latest(self.states, time_us) is None:
            return ""
        if not (leader := self.leader(time_us)):
            return f"{self._partition} has no leader"
        if not (absence := self.absence(leader, time_us)):
            has_restarted = self._has_restarted(leader, time_us)
            return f"{leader} has restarted, and no broker leads {self._partition} yet" if has_restarted else ""
        if self.lacks_controller(time_us):
            return f"the leader {leader} is {absence}, and no controller is active"
        return f"{leader} is {absence}, but still the leader of {self._partition}"

    def _has_restarted(self, name: str, time_us: int) -> bool:
        """Whether a broker has started again, and has no role in the partition yet. The metadata may still name it."""
        starts = (fault for fault in select(self._processes, NodeFaulted) if fault.event.state == "started")
        if (start := latest((start for start in starts if start.event.target == name), time_us)) is None:
            return False
        roles = self._conversation.events(start.time_us, time_us, PartitionRoleChanged)
        return not any(role.node == name and partition_of(role.event) == self._partition for role in roles)

    def _is_leading(self, path: RecordPath, time_us: int) -> bool:
        """Whether the last leader that had a record still acts as one. A deposed leader does until it finds out."""
        name = _leader_with(path, time_us)
        if self.absence(name, time_us) == "down" or self._has_restarted(name, time_us):
            return False
        roles = self._conversation.events(path.append.time_us, time_us, PartitionRoleChanged)
        own = [
            change.event.role
            for change in roles
            if change.node == name and partition_of(change.event) == self._partition
        ]
        return not own or own[-1] == "leader"

    def overload(self, time_us: int) -> str:
        """Return a clause about a resource that the leader used fully around a time, if there is one."""
        leader = self.leader(time_us)
        for traced in self._conversation.events(time_us - US_PER_SECOND, time_us + US_PER_SECOND, LoadMeasured):
            if traced.node == leader and (resources := saturated_resources(traced.event)):
                return f"; {leader} uses all of its {resources[0]}"
        return ""

    def awaited_followers(self, path: RecordPath, time_us: int) -> list[str]:
        """Return the followers in the ISR that have not fetched beyond a record, while its broker leads."""
        if not self._is_leading(path, time_us):
            return []
        confirmed = [name for name, fetch in path.confirmations.items() if fetch.time_us <= time_us]
        return [name for name in self.isr(time_us) if name not in (_leader_with(path, time_us), *confirmed)]

    def replication_wait(self, path: RecordPath, time_us: int) -> str:
        """Describe what keeps a record uncommitted."""
        leader, isr = _leader_with(path, time_us), self.isr(time_us)
        if not self._is_leading(path, time_us):
            return f"{leader} stored it, but does not lead {self._partition} now"
        if followers := self.awaited_followers(path, time_us):
            obstacle = "; no controller is active" if self.lacks_controller(time_us) else self.overload(time_us)
            return f"{leader} waits for {listed(followers)} to fetch beyond it{obstacle}"
        return f"{leader} has not committed it" + (f", and the ISR has {listed(isr)}" if isr else "")

    def parties(self, start_us: int, end_us: int) -> set[str]:
        """Return the replicas, and the controllers too if the partition changed or a replica was down in a period.

        With limited capacity, any node can take it from the others.
        """
        if any(self._conversation.events(start_us, end_us, CapacityAwaited)):
            return set(self._conversation.nodes.values())
        has_changed = any(start_us <= state.time_us <= end_us for state in self.states)
        lacks_replica = any(self.absence(name, end_us) for name in self.replicas)
        return self.replicas | (self._conversation.controllers if has_changed or lacks_replica else set())

    def changes(self, start_us: int, end_us: int) -> Events:
        """Return the changes of the partition's leader and ISR, of the active controller, and of its brokers."""
        states = self.states[:1] + [
            new
            for old, new in pairwise(self.states)
            if (old.event.leader, old.event.isr) != (new.event.leader, new.event.isr)
        ]
        events: Events = [change for change in (*self._controllers, *states) if start_us <= change.time_us <= end_us]
        kinds = DiskFailed, LogDirectoryChanged, BrokerPhaseBegan, RegistrationRejected
        for traced in self._conversation.events(start_us, end_us, *kinds):
            is_healthy = isinstance(traced.event, LogDirectoryChanged) and traced.event.is_online
            if traced.node in self.replicas and not is_healthy:
                events.append(traced)
        return events


def _leader_with(path: RecordPath, time_us: int) -> str:
    return (latest(path.events("elected"), time_us) or path.append).node
