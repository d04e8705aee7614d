"""Convert the workload events of a trace to a history: the operations of each client.

The records that a consumer receives at one instant form one poll, which began when its previous one ended.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import cache
from itertools import count

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Client, Delivery, Send
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.outcomes.checker.operations import FAIL, OK, UNKNOWN, HistoryOperation
from fencepost.analysis.outcomes.checker.report import HistoryReport, check_history
from fencepost.analysis.outcomes.findings import Value
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    StepFired,
    Traced,
)
from fencepost.base.trace.selection import select

_OUTCOMES = {"acknowledged": OK, "failed": FAIL, "unknown": UNKNOWN}


def history_of(trace: Iterable[Traced]) -> list[HistoryOperation]:
    """Return the operations of the workloads in a finished trace."""
    clients = Clients()
    operations = WorkloadOperations(clients)
    clients.follow(trace)
    return operations.finish()


def check_trace(trace: Sequence[Traced], setting: Setting, read_us: int | None = None) -> HistoryReport:
    """Check the history of a run whose brokers are not traced, as on Apache Kafka."""
    return check_history(history_of(trace), with_clock_faults(setting, trace), read_us)


def with_clock_faults(setting: Setting, trace: Sequence[Traced]) -> Setting:
    """Return the setting that holds in a run. After a clock fault, tombstones may be removed at any time."""
    if not any(step.event.action == "clock" for step in select(trace, StepFired)):
        return setting
    topics = {name: replace(topic, delete_retention_ms=0) for name, topic in setting.topics.items()}
    return replace(setting, topics=topics, default_topic=replace(setting.default_topic, delete_retention_ms=0))


class WorkloadOperations:
    """Builds the histories of the built-in workloads. It subscribes itself to the clients of a trace."""

    def __init__(self, clients: Clients) -> None:
        self._done: list[HistoryOperation] = []
        self._open: dict[Send, HistoryOperation] = {}
        self._polls: dict[str, _Poll] = {}
        self._free_us: dict[str, int] = {}
        self._key = cache(TopicPartition.__str__)
        self._records: dict[tuple[int, str], tuple[int, str]] = {}  # shared by all operations, to save memory
        self._numbers = count(1)
        clients.on.called.append(self._on_called)
        clients.on.ended.append(self._on_ended)
        clients.on.delivered.append(self._on_delivered)
        clients.on.assigned.append(self._on_assigned)

    def finish(self) -> list[HistoryOperation]:
        """Return all operations in the order in which they ended. Sends without an outcome are last, and stay open."""
        for node in list(self._polls):
            self._flush(node)
        for operation in self._open.values():
            operation.is_open = True
        self._records = {}
        return [*self._done, *self._open.values()]

    def _on_called(self, send: Send) -> None:
        if (record := send.record) is None:
            return
        time_us, sends = send.queued_us, ((self._key(send.partition), record.value, -1),)
        operation = HistoryOperation(next(self._numbers), send.producer.name, "send", UNKNOWN, time_us, time_us, sends)
        if record.key:
            operation.record_keys = (record.key,)
            operation.tombstones = (record.value,) if record.tombstone else ()
        self._open[send] = operation

    def _on_ended(self, send: Send) -> None:
        if send.record is None:
            return
        operation = self._open.pop(send)
        operation.outcome, operation.ended_us = _OUTCOMES[send.outcome], send.ended_us
        if send.outcome == "acknowledged":
            record = send.offset, send.record.value
            offset, value = self._records.setdefault(record, record)
            operation.sends = ((self._key(send.partition), value, offset),)
        self._done.append(operation)

    def _on_delivered(self, delivery: Delivery) -> None:
        if (consumed := delivery.record) is None:
            return
        node = delivery.consumer.name
        poll = self._polls.get(node)
        if poll is None or poll.time_us != delivery.time_us or poll.final != consumed.final:
            self._flush(node)
            poll = self._polls[node] = _Poll(delivery.time_us, consumed.final)
        record = consumed.offset, consumed.value
        poll.records[delivery.partition].append(self._records.setdefault(record, record))

    def _on_assigned(self, workload: Client, time_us: int, by_group: bool) -> None:
        self._flush(workload.name)
        name = "subscribe" if by_group else "assign"
        self._done.append(HistoryOperation(next(self._numbers), workload.name, name, OK, time_us, time_us))
        self._free_us[workload.name] = time_us

    def _flush(self, node: str) -> None:
        """Turn the records that a consumer has received at one instant into a finished poll."""
        poll = self._polls.pop(node, None)
        if poll is None:
            return
        began_us = self._free_us.get(node, poll.time_us)
        operation = HistoryOperation(next(self._numbers), node, "poll", OK, began_us, poll.time_us, final=poll.final)
        operation.polls = tuple([(self._key(key), tuple(records)) for key, records in poll.records.items()])
        self._done.append(operation)
        self._free_us[node] = poll.time_us


class _Poll:
    """The records that one consumer received at one instant."""

    __slots__ = ("final", "records", "time_us")

    def __init__(self, time_us: int, final: bool) -> None:
        self.time_us = time_us
        self.final = final
        self.records: defaultdict[TopicPartition, list[tuple[int, Value]]] = defaultdict(list)
