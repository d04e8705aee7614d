"""Convert the workload events of a trace to a history, so that one checker serves runs and history files.

The records that a consumer receives at one instant form one poll, which began when its previous one ended.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from sys import intern

from fencepost.analysis.checks.history.judge import HistoryReport, check_history
from fencepost.analysis.checks.history.operations import FAIL, OK, UNKNOWN, Operation, Value
from fencepost.analysis.model.setting import Setting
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

_OUTCOMES = {RecordAcknowledged.kind: OK, RecordFailed.kind: FAIL, RecordUnknown.kind: UNKNOWN}


def history_of(trace: Iterable[Traced]) -> list[Operation]:
    """Return the operations of a trace's clients, in the order in which they ended; open ones last."""
    fold = _Fold()
    for traced in select(
        trace, RecordSent, RecordAcknowledged, RecordFailed, RecordUnknown, RecordConsumed, ConsumerPlaced
    ):
        fold.on_event(traced)
    return fold.finish()


def check_trace(
    trace: Sequence[Traced], setting: Setting, read_us: int | None = None, compacted: Mapping[str, int] | None = None
) -> HistoryReport:
    """Judge what the clients of a run saw. Where clocks were made to lie, tombstones may go at any time."""
    if any(isinstance(one.event, StepFired) and one.event.action == "clock" for one in select(trace, StepFired)):
        topics = {name: replace(topic, delete_retention_ms=0) for name, topic in setting.topics.items()}
        setting = replace(setting, topics=topics, default_topic=replace(setting.default_topic, delete_retention_ms=0))
    return check_history(history_of(trace), setting, read_us, compacted)


class _Fold:
    def __init__(self) -> None:
        self._done: list[Operation] = []
        self._open: dict[tuple[str, str, str], Operation] = {}
        self._polls: dict[str, _Poll] = {}
        self._free_us: dict[str, int] = {}
        self._keys: dict[tuple[str, int], str] = {}
        self._records: dict[str, tuple[int, str]] = {}
        self._number = self._time_us = 0

    def on_event(self, traced: Traced) -> None:
        event = traced.event
        if traced.time_us != self._time_us:  # operations of one instant share the integer
            self._time_us = traced.time_us
        if type(event) is RecordConsumed:
            self._consumed(traced, event)
        elif type(event) is RecordSent:
            key = self._key(event.topic, event.partition)
            sent = self._begin(traced.node, "send", self._time_us)
            sent.sends = ((key, event.value, -1),)
            if event.key:
                sent.record_keys = (event.key,)
                sent.tombstones = (event.value,) if event.tombstone else ()
            self._open[(traced.node, key, event.value)] = sent
        elif isinstance(event, (RecordAcknowledged, RecordFailed, RecordUnknown)):
            self._told(traced, event)
        elif isinstance(event, ConsumerPlaced):
            self._flush(traced.node)
            placed = self._begin(traced.node, "subscribe" if event.by_group else "assign", traced.time_us)
            placed.outcome = OK
            self._done.append(placed)
            self._free_us[traced.node] = traced.time_us

    def finish(self) -> list[Operation]:
        """Return everything; a send that was never answered stays open."""
        for node in list(self._polls):
            self._flush(node)
        for sent in self._open.values():
            sent.is_open = True
        return [*self._done, *self._open.values()]

    def _told(self, traced: Traced, event: RecordAcknowledged | RecordFailed | RecordUnknown) -> None:
        key = self._key(event.topic, event.partition)
        sent = self._open.pop((traced.node, key, event.value), None)
        if sent is None:
            return  # a record that no workload sent
        sent.outcome, sent.ended_us = _OUTCOMES[event.kind], self._time_us
        if isinstance(event, RecordAcknowledged):
            offset, value = self._record(event)
            sent.sends = ((key, value, offset),)
        self._done.append(sent)

    def _consumed(self, traced: Traced, event: RecordConsumed) -> None:
        poll = self._polls.get(traced.node)
        if poll is None or poll.time_us != traced.time_us or poll.final != event.final:
            self._flush(traced.node)
            poll = self._polls[traced.node] = _Poll(traced.time_us, event.final)
        poll.records.setdefault(self._key(event.topic, event.partition), []).append(self._record(event))

    def _record(self, event: RecordAcknowledged | RecordConsumed) -> tuple[int, str]:
        """Return an offset and a value. Every operation on the same record shares them, to save memory."""
        record = self._records.get(event.value)
        if record is None or record[0] != event.offset:
            record = event.offset, intern(event.value)
            self._records[record[1]] = record
        return record

    def _flush(self, node: str) -> None:
        poll = self._polls.pop(node, None)
        if poll is None:
            return
        operation = self._begin(node, "poll", self._free_us.get(node, poll.time_us))
        operation.outcome, operation.ended_us, operation.final = OK, poll.time_us, poll.final
        operation.polls = tuple([(key, tuple(records)) for key, records in poll.records.items()])
        self._done.append(operation)
        self._free_us[node] = poll.time_us

    def _begin(self, node: str, name: str, time_us: int) -> Operation:
        self._number += 1
        return Operation(self._number, node, name, UNKNOWN, time_us, time_us)

    def _key(self, topic: str, partition: int) -> str:
        key = self._keys.get((topic, partition))
        if key is None:
            key = self._keys[(topic, partition)] = str(TopicPartition(topic, partition))
        return key


class _Poll:
    """What one consumer was given at one moment."""

    __slots__ = ("final", "records", "time_us")

    def __init__(self, time_us: int, final: bool) -> None:
        self.time_us = time_us
        self.final = final
        self.records: dict[str, list[tuple[int, Value]]] = {}
