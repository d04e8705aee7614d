"""Convert the workload events of a trace to a history: the operations of each client.

The records that a consumer receives at one instant form one poll, which began when its previous one ended.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import count, groupby
from operator import attrgetter
from typing import Any

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.outcomes.history.operations import FAIL, OK, UNKNOWN, HistoryOperation, Value
from fencepost.analysis.outcomes.history.report import HistoryReport, check_history
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    ConsumerPlaced,
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    StepFired,
    Traced,
)
from fencepost.base.trace.selection import select

_OUTCOMES = {RecordAcknowledged: OK, RecordFailed: FAIL, RecordUnknown: UNKNOWN}
_event_of = attrgetter("event")
_source_of = attrgetter("final", "topic", "partition")
_record_of = attrgetter("offset", "value")


def history_of(trace: Iterable[Traced]) -> list[HistoryOperation]:
    """Return the operations of a trace's clients, in the order in which they ended; open ones last."""
    fold = _Fold()
    events = select(trace, RecordSent, RecordAcknowledged, RecordFailed, RecordUnknown, RecordConsumed, ConsumerPlaced)
    for (time_us, node, kind), group in groupby(events, attrgetter("time_us", "node", "event.__class__")):
        fold.handlers[kind](time_us, node, map(_event_of, group))
    return fold.finish()


def check_trace(trace: Sequence[Traced], setting: Setting, read_us: int | None = None) -> HistoryReport:
    """Check the history of a run whose brokers are not traced, as on Apache Kafka."""
    return check_history(history_of(trace), with_clock_faults(setting, trace), read_us)


def with_clock_faults(setting: Setting, trace: Sequence[Traced]) -> Setting:
    """Return the setting that holds in a run. After a clock fault, tombstones may be removed at any time."""
    if not any(one.event.action == "clock" for one in select(trace, StepFired)):
        return setting
    topics = {name: replace(topic, delete_retention_ms=0) for name, topic in setting.topics.items()}
    return replace(setting, topics=topics, default_topic=replace(setting.default_topic, delete_retention_ms=0))


class _Fold:
    """Each handler takes consecutive events of one kind, node and instant, such as the records of a batch."""

    def __init__(self) -> None:
        self._done: list[HistoryOperation] = []
        self._open: dict[tuple[str, str, str], HistoryOperation] = {}
        self._polls: dict[str, _Poll] = {}
        self._free_us: dict[str, int] = {}
        self._key = cache(lambda topic, partition: str(TopicPartition(topic, partition)))
        self._records: dict[tuple[int, str], tuple[int, str]] = {}  # shared by all operations, to save memory
        self._numbers = count(1)
        self.handlers: dict[type, Callable[[int, str, Iterable[Any]], None]] = {
            RecordSent: self._on_sent,
            RecordConsumed: self._on_consumed,
            ConsumerPlaced: self._on_placed,
            **{kind: partial(self._on_outcome, outcome) for kind, outcome in _OUTCOMES.items()},
        }

    def finish(self) -> list[HistoryOperation]:
        """Return all operations. A send that got no response stays open."""
        self.handlers.clear()  # they refer to this object
        for node in list(self._polls):
            self._flush(node)
        for sent in self._open.values():
            sent.is_open = True
        return [*self._done, *self._open.values()]

    def _on_sent(self, time_us: int, node: str, events: Iterable[RecordSent]) -> None:
        for event in events:
            key, value = self._key(event.topic, event.partition), event.value
            sent = HistoryOperation(next(self._numbers), node, "send", UNKNOWN, time_us, time_us, ((key, value, -1),))
            if event.key:
                sent.record_keys = (event.key,)
                sent.tombstones = (value,) if event.tombstone else ()
            self._open[node, key, value] = sent

    def _on_outcome(
        self, outcome: str, time_us: int, node: str, events: Iterable[RecordAcknowledged | RecordFailed | RecordUnknown]
    ) -> None:
        for event in events:
            key = self._key(event.topic, event.partition)
            sent = self._open.pop((node, key, event.value), None)
            if sent is None:
                continue  # a record that no workload sent
            sent.outcome, sent.ended_us = outcome, time_us
            if type(event) is RecordAcknowledged:
                record = event.offset, event.value
                offset, value = self._records.setdefault(record, record)
                sent.sends = ((key, value, offset),)
            self._done.append(sent)

    def _on_consumed(self, time_us: int, node: str, events: Iterable[RecordConsumed]) -> None:
        for (final, topic, partition), group in groupby(events, _source_of):
            poll = self._polls.get(node)
            if poll is None or poll.time_us != time_us or poll.final != final:
                self._flush(node)
                poll = self._polls[node] = _Poll(time_us, final)
            records = list(map(_record_of, group))
            poll.records.setdefault(self._key(topic, partition), []).extend(
                map(self._records.setdefault, records, records)
            )

    def _on_placed(self, time_us: int, node: str, events: Iterable[ConsumerPlaced]) -> None:
        for event in events:
            self._flush(node)
            name = "subscribe" if event.by_group else "assign"
            self._done.append(HistoryOperation(next(self._numbers), node, name, OK, time_us, time_us))
            self._free_us[node] = time_us

    def _flush(self, node: str) -> None:
        poll = self._polls.pop(node, None)
        if poll is None:
            return
        began_us = self._free_us.get(node, poll.time_us)
        operation = HistoryOperation(next(self._numbers), node, "poll", OK, began_us, poll.time_us, final=poll.final)
        operation.polls = tuple([(key, tuple(records)) for key, records in poll.records.items()])
        self._done.append(operation)
        self._free_us[node] = poll.time_us


class _Poll:
    """The records that one consumer received at one instant."""

    __slots__ = ("final", "records", "time_us")

    def __init__(self, time_us: int, final: bool) -> None:
        self.time_us = time_us
        self.final = final
        self.records: dict[str, list[tuple[int, Value]]] = {}
