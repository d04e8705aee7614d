"""Follows the trace of a simulated test, and reports the moments of each machine's history."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

from fencepost.base.trace.clients import ProduceAppended, RecordProcessed
from fencepost.base.trace.events import Traced
from fencepost.base.trace.groups import GroupStateChanged, OffsetCommitted
from fencepost.base.trace.histories import (
    ClientOpened,
    RecordsPolled,
    SendCalled,
    SendEnded,
    TransactionBegan,
    TransactionFinished,
)
from fencepost.scenario.explore.application_faults import Machine
from fencepost.testing.sim import APPLICATION


class MomentCounter:
    """Calls `on_moment` with a machine, a kind of moment, and its number among those of that kind, from 1."""

    def __init__(self, on_moment: Callable[[Machine, str, int], None]) -> None:
        self.machines: dict[str, Machine] = {}
        self.last_send = "", ""
        """The producer instance and the topic of the latest `send`."""
        self._on_moment = on_moment
        self._counts: Counter[tuple[str, str]] = Counter()
        self._hosts: dict[str, Machine] = {}  # by client instance
        self._topics: dict[tuple[str, int], str] = {}  # of the sends in flight
        self._owners: dict[tuple[str, str, int], Machine] = {}  # who last polled a group's partition
        self._writers: dict[tuple[str, int], str] = {}  # the client ID of each partition's last write
        self._groups: dict[str, str] = {}  # by client instance
        self._last_commit_us: dict[str, int] = {}

    def reach(self, name: str, moment: str) -> None:
        """Count a moment of a machine that has a client."""
        if name in self.machines:
            self._counts[name, moment] += 1
            self._on_moment(self.machines[name], moment, self._counts[name, moment])

    def count(self, name: str, moment: str) -> int:
        """Return the number of a machine's latest moment of a kind."""
        return self._counts[name, moment]

    def on_event(self, traced: Traced) -> None:
        """Apply a trace event."""
        event = traced.event
        if isinstance(event, ClientOpened):
            self._open(traced.node, event)
        elif traced.node in self._hosts:
            self._on_call(self._hosts[traced.node], traced)
        elif isinstance(event, ProduceAppended):
            self._writers[event.topic, event.partition] = event.client
        elif isinstance(event, RecordProcessed):
            self.reach(event.host, "processed")
        elif isinstance(event, OffsetCommitted):  # only the coordinator reports automatic commits
            owner = self._owners.get((event.group, event.topic, event.partition))
            if owner is not None and self._last_commit_us.get(owner.name) != traced.time_us:
                self._last_commit_us[owner.name] = traced.time_us  # a request has an event for each partition
                self.reach(owner.name, "commit")
        elif isinstance(event, GroupStateChanged) and event.state == "PreparingRebalance":
            for machine in self.machines.values():
                if f"group:{event.group}" in machine.coordinators:
                    self.reach(machine.name, "rebalance")

    def _open(self, instance: str, opened: ClientOpened) -> None:
        machine = self.machines.setdefault(opened.host, Machine(opened.host, can_crash=opened.host != APPLICATION))
        self._hosts[instance], self._groups[instance] = machine, opened.group
        if opened.role == "consumer":
            _add(machine.groups, opened.group)
        for kind, key in (("group", opened.group), ("txn", opened.transactional_id)):
            if key and is_selectable(key):
                _add(machine.coordinators, f"{kind}:{key}")

    def _on_call(self, machine: Machine, traced: Traced) -> None:
        match traced.event:
            case RecordsPolled(topic=topic, partition=partition):
                _add(machine.read, f"{topic}-{partition}")
                self._owners[self._groups[traced.node], topic, partition] = machine
                self.reach(machine.name, "poll")
            case SendCalled(serial=serial, topic=topic, partition=partition):
                self._topics[traced.node, serial] = topic
                _add(machine.written, f"{topic}-{max(partition, 0)}")
                self.last_send = traced.node, topic
                self.reach(machine.name, "send")
            case SendEnded(serial=serial, outcome=outcome, partition=partition):
                topic = self._topics.pop((traced.node, serial), "")
                if topic and outcome == "acknowledged":
                    _add(machine.written, f"{topic}-{max(partition, 0)}")
                    machine.producer = self._writers.get((topic, partition), "")
                    self.reach(machine.name, "write")
            case TransactionBegan():
                self.reach(machine.name, "transaction")
            case TransactionFinished(outcome="committed"):
                self.reach(machine.name, "commit")


def is_selectable(key: str) -> bool:
    """Whether a selector can name a group or a transactional ID. Some characters are part of its syntax."""
    return set(key).isdisjoint("(), ")


def _add(names: list[str], name: str) -> None:
    if name not in names:
        names.append(name)
