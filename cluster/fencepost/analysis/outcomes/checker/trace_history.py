"""Convert the workload events of a trace to a history: the operations of each client.

The records that a consumer receives at one instant form one poll, which began when its previous one ended.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import cache
from itertools import count

from msgspec import Struct

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Client, Delivery, Send
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.outcomes.checker.operations import FAIL, OK, UNKNOWN, HistoryOperation
from fencepost.analysis.outcomes.findings import Value
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import StepFired, Traced
from fencepost.base.trace.selection import select

_OUTCOMES = {"acknowledged": OK, "failed": FAIL, "unknown": UNKNOWN}


def history_of(trace: Iterable[Traced]) -> list[HistoryOperation]:
    """Return the operations of the workloads in a finished trace."""
    clients = Clients()
    operations = WorkloadOperations(clients)
    clients.follow(trace)
    return operations.finish()


def with_clock_faults(setting: Setting, trace: Sequence[Traced]) -> Setting:
    """Return the setting that holds in a run. After a clock fault, tombstones may be removed at any time."""
    if not any(step.event.action in ("clock", "skip-time") for step in select(trace, StepFired)):
        return setting
    topics = {name: replace(topic, delete_retention_ms=0) for name, topic in setting.topics.items()}
    return replace(setting, topics=topics, default_topic=replace(setting.default_topic, delete_retention_ms=0))


class WorkloadOperations:
    """Builds the histories of the built-in workloads. It subscribes itself to the clients of a trace."""

    def __init__(self, clients: Clients) -> None:
        """Subscribe to the sends, deliveries and assignments of Fencepost's own clients, to build their history."""
        self._completed: list[HistoryOperation] = []
        self._open_sends: dict[Send, HistoryOperation] = {}
        """The sends that have no outcome yet."""
        self._open_polls: dict[str, _Poll] = {}
        """By consumer, its latest poll, which gets every record that arrives at the same instant."""
        self._next_poll_began_us: dict[str, int] = {}
        """By consumer, when its last poll or assignment ended. Its next poll counts as beginning then."""
        self._partition_name = cache(TopicPartition.__str__)
        self._interned_records: dict[tuple[int, str], tuple[int, str]] = {}  # shared by all operations, to save memory
        self._numbers = count(1)
        clients.on.called.append(self._on_called)
        clients.on.ended.append(self._on_ended)
        clients.on.delivered.append(self._on_delivered)
        clients.on.assigned.append(self._on_assigned)

    def finish(self) -> list[HistoryOperation]:
        """Return all operations in the order in which they ended. Sends without an outcome are last, and stay open."""
        for node in list(self._open_polls):
            self._finish_poll(node)
        for operation in self._open_sends.values():
            operation.is_open = True
        self._interned_records = {}
        return [*self._completed, *self._open_sends.values()]

    def _on_called(self, send: Send) -> None:
        """Open an operation in the history for a send. Its offset is -1 until it is acknowledged.

        Only the sends of Fencepost's own producers have a `record`, so others are ignored.
        """
        if (record := send.record) is None:
            return
        time_us, sends = send.queued_us, ((self._partition_name(send.partition), record.value, -1),)
        operation = HistoryOperation(next(self._numbers), send.producer.name, "send", UNKNOWN, time_us, time_us, sends)
        if record.key:
            operation.record_keys = (record.key,)
            operation.tombstones = (record.value,) if record.tombstone else ()
        self._open_sends[send] = operation

    def _on_ended(self, send: Send) -> None:
        """Complete the operation of a send with its outcome and, if it was acknowledged, its offset.

        Only the sends of Fencepost's own producers have a `record`, so others are ignored.
        """
        if send.record is None:
            return
        operation = self._open_sends.pop(send)
        operation.outcome, operation.ended_us = _OUTCOMES[send.outcome], send.ended_us
        if send.outcome == "acknowledged":
            record = send.offset, send.record.value
            offset, value = self._interned_records.setdefault(record, record)
            operation.sends = ((self._partition_name(send.partition), value, offset),)
        self._completed.append(operation)

    def _on_delivered(self, delivery: Delivery) -> None:
        """Add a record to the poll of one of Fencepost's own consumers. One at another instant begins a new poll.

        So does the first record of the final read, which reads the log back at the end of the run.
        """
        if (consumed := delivery.record) is None:
            return
        node = delivery.consumer.name
        poll = self._open_polls.get(node)
        if poll is None or poll.time_us != delivery.time_us or poll.final != consumed.final:
            self._finish_poll(node)
            poll = self._open_polls[node] = _Poll(delivery.time_us, consumed.final, defaultdict(list))
        record = consumed.offset, consumed.value
        poll.records[delivery.partition].append(self._interned_records.setdefault(record, record))

    def _on_assigned(self, workload: Client, time_us: int, by_group: bool) -> None:
        """Add the operation in which a consumer got its partitions: from its group, or by assigning them itself."""
        self._finish_poll(workload.name)
        name = "subscribe" if by_group else "assign"
        self._completed.append(HistoryOperation(next(self._numbers), workload.name, name, OK, time_us, time_us))
        self._next_poll_began_us[workload.name] = time_us

    def _finish_poll(self, node: str) -> None:
        """Turn the records that a consumer has received at one instant into a finished poll."""
        poll = self._open_polls.pop(node, None)
        if poll is None:
            return
        began_us = self._next_poll_began_us.get(node, poll.time_us)
        operation = HistoryOperation(next(self._numbers), node, "poll", OK, began_us, poll.time_us, final=poll.final)
        operation.polls = tuple(
            [(self._partition_name(partition), tuple(records)) for partition, records in poll.records.items()]
        )
        self._completed.append(operation)
        self._next_poll_began_us[node] = poll.time_us


class _Poll(Struct):
    """The records that one consumer received at one instant."""

    time_us: int
    final: bool
    records: defaultdict[TopicPartition, list[tuple[int, Value]]]
