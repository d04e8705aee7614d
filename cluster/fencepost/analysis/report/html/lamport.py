"""Selects the events of a Lamport diagram around a violation, and links causes to their effects.

It is for runs on real processes, which save no messages, so its arrows are inferred.
The protocol forces an order on the leader's append, the follower's append and
the follower's next fetch, and the arrows show that order (Lamport, "Time, Clocks, and the Ordering of Events in a
Distributed System", 1978). Traffic for other records is counted, not drawn.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import chain, takewhile
from typing import Any

from msgspec import Struct

from fencepost.analysis.cluster.event_text import Phrase, phrase
from fencepost.analysis.logs.record_paths import record_paths
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.event import event_classes
from fencepost.base.trace.events import (
    BatchAppended,
    BrokerStateChanged,
    FollowerProgressed,
    HighWatermarkAdvanced,
    IsrChangeAnswered,
    IsrChangeRequested,
    NodeReady,
    PartitionMetadataApplied,
    PhaseBegan,
    RaftCommitted,
    RaftRoleChanged,
    RaftVoted,
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    StepEnded,
    StepFired,
    Traced,
    TraceEvent,
)
from fencepost.base.trace.selection import select, select_since

ROWS_MAX = 56
LATER_ROWS_MAX = 14
HALF_US = 500_000
"""Half of the one-second window that is shown."""

_Traffic = (
    RecordSent
    | RecordAcknowledged
    | RecordFailed
    | RecordUnknown
    | RecordConsumed
    | BatchAppended
    | FollowerProgressed
    | HighWatermarkAdvanced
)
_REPORTS = (RecordSent, RecordAcknowledged, RecordFailed, RecordUnknown, RecordConsumed)
_HIDDEN = (RaftCommitted, NodeReady, PhaseBegan)
_LAB = (StepFired, StepEnded)


class DiagramFocus(Struct, frozen=True):
    """The focus of a diagram: a time, and a record's partition and offset if the violation names one."""

    time_us: int
    partition: TopicPartition | None = None
    offset: int = -1
    value: str = ""


class Row(Struct, frozen=True):
    """One event. `lane` is empty if it belongs to no node. `elided` counts the records omitted before it."""

    at_s: float
    lane: str
    title: str
    tone: str = ""
    elided: int = 0
    gap_s: float = 0.0
    target: str = ""
    """The receiver's lane, if the row is a recorded message."""


class Arrow(Struct, frozen=True):
    """A message from the event in one row to the event in a later row."""

    source: int
    target: int


class Diagram(Struct, frozen=True):
    """The rows in time order, the lanes that have rows, and the arrows between them."""

    lanes: tuple[str, ...]
    rows: tuple[Row, ...]
    arrows: tuple[Arrow, ...]


def draw_second(
    trace: Sequence[Traced], clock: RunClock, subject: DiagramFocus, clients: Sequence[str], names: Mapping[int, str]
) -> Diagram:
    """Return the diagram of the one-second window around the subject, plus later events that affect its record."""
    of_record = _record_events(trace, subject)
    chosen = _Chooser(subject, of_record, names)
    end_us = subject.time_us + HALF_US
    window = takewhile(
        lambda traced: traced.time_us <= end_us, select_since(trace, subject.time_us - HALF_US, event_classes())
    )
    later = (traced for traced in of_record if traced.time_us > end_us)
    for traced in chain(window, later):
        if not chosen.take(traced, is_later=traced.time_us > end_us):
            break
    events = chosen.events
    arrows = _Joiner(events, names).arrows()
    return _laid_out(events, arrows, clock, clients, names)


def _record_events(trace: Sequence[Traced], subject: DiagramFocus) -> list[Traced]:
    """Return what clients reported of the subject's record, and what happened at its offset, in time order."""
    if subject.partition is None or subject.offset < 0:
        return []
    reports: Iterable[Traced[Any]] = select(trace, *_REPORTS)
    events = [
        change.traced for path in record_paths(trace, subject.partition, subject.offset) for change in path.changes
    ]
    events += (traced for traced in reports if traced.event.value == subject.value)
    return sorted(dict.fromkeys(events), key=lambda traced: traced.time_us)


class _Chosen(Struct):
    traced: Traced
    phrase: Phrase
    elided_before: int = 0


class _Chooser:
    """Selects the events to draw: control events, and the traffic that concerns the subject's record."""

    def __init__(self, subject: DiagramFocus, of_record: Iterable[Traced], names: Mapping[int, str]) -> None:
        self.events: list[_Chosen] = []
        self._subject = subject
        self._of_record = set(of_record)
        self._names = names
        self._elided = 0
        self._later = 0
        self._applied: list[int] = []
        self._known: list[tuple[str, str]] = []

    def take(self, traced: Traced, *, is_later: bool) -> bool:
        """Add the event if it is relevant. Return False once the diagram is full."""
        event = traced.event
        if isinstance(event, _Traffic):
            wanted = traced in self._of_record
            if not wanted and isinstance(event, RecordSent):
                self._elided += 1
        else:
            wanted = is_later or self._is_change(traced, event)
        if wanted and (description := phrase(event, lambda number: self._names.get(number, str(number)))) is not None:
            self.events.append(_Chosen(traced, description, self._elided))
            self._elided = 0
            self._later += is_later
        return len(self.events) < ROWS_MAX and self._later < LATER_ROWS_MAX

    def _is_change(self, traced: Traced, event: TraceEvent) -> bool:
        if isinstance(event, _HIDDEN):
            return False
        if isinstance(event, PartitionMetadataApplied):
            partition = self._subject.partition
            if partition is not None and (event.topic, event.partition) != partition:
                return False
            is_first = event.metadata_offset not in self._applied
            self._applied.append(event.metadata_offset)
            is_replica = traced.node in [self._names.get(number) for number in event.replicas]
            return is_first or is_replica
        if isinstance(event, BrokerStateChanged):
            return self._first(str(event.metadata_offset), "broker")
        if isinstance(event, RequestFailed):
            return self._first(event.client, event.error)
        if isinstance(event, StepFired):
            return event.action not in ("when", "note")
        return True

    def _first(self, key: str, what: str) -> bool:
        if (key, what) in self._known:
            return False
        self._known.append((key, what))
        return True


class _Joiner:
    """Finds each event's cause: the earlier event on another node that it depends on."""

    def __init__(self, events: Sequence[_Chosen], names: Mapping[int, str]) -> None:
        self._events = [chosen.traced for chosen in events]
        self._names = names

    def arrows(self) -> tuple[Arrow, ...]:
        all_arrows = [
            Arrow(source, target)
            for target, traced in enumerate(self._events)
            for source in self._sources(target, traced)
            if self._events[source].node != traced.node
        ]
        return tuple(dict.fromkeys(all_arrows))

    def _sources(self, target: int, traced: Traced) -> Iterable[int]:
        event = traced.event
        if isinstance(event, BatchAppended):
            if event.role != "leader":
                return self._last(target, BatchAppended, _is_leaders)
            # A later epoch may reuse the offset for another record, whose send is not in this diagram.
            is_first = not self._last(target, BatchAppended, _is_leaders)
            return self._last(target, RecordSent) if is_first else ()
        if isinstance(event, FollowerProgressed):
            follower = self._names.get(event.follower, "")
            return self._last(target, BatchAppended, node=follower)
        if isinstance(event, RecordAcknowledged | RecordConsumed):
            committed = self._last(target, HighWatermarkAdvanced, _is_leaders)
            return committed or self._last(target, BatchAppended, _is_leaders)
        if isinstance(event, RaftRoleChanged) and event.role == "leader":
            return self._votes(target, event.term, traced.node)
        if isinstance(event, PartitionMetadataApplied):
            return self._first_apply_event(target, event.metadata_offset) or self._last(target, IsrChangeRequested)
        if isinstance(event, IsrChangeAnswered):
            return self._last(target, PartitionMetadataApplied, other_than=traced.node)
        return ()

    def _votes(self, target: int, term: int, candidate: str) -> tuple[int, ...]:
        return tuple(
            index
            for index, traced in enumerate(self._events[:target])
            if isinstance(traced.event, RaftVoted)
            and traced.event.term == term
            and self._names.get(traced.event.candidate) == candidate
        )

    def _last(
        self,
        before: int,
        kind: type[TraceEvent],
        fits: Callable[[TraceEvent], bool] = lambda _: True,
        *,
        node: str = "",
        other_than: str = "",
    ) -> tuple[int, ...]:
        """Return the index of the last matching event before `before`, as a tuple of at most one element."""
        for index in range(before - 1, -1, -1):
            traced = self._events[index]
            is_there = (not node or traced.node == node) and traced.node != other_than
            if is_there and isinstance(traced.event, kind) and fits(traced.event):
                return (index,)
        return ()

    def _first_apply_event(self, before: int, metadata_offset: int) -> tuple[int, ...]:
        """Find the first event that applied a metadata record, which is usually on the active controller."""
        for index, traced in enumerate(self._events[:before]):
            event = traced.event
            if isinstance(event, PartitionMetadataApplied) and event.metadata_offset == metadata_offset:
                return (index,)
        return ()


def _is_leaders(event: TraceEvent) -> bool:
    return getattr(event, "role", "") == "leader"


def _laid_out(
    events: Sequence[_Chosen],
    arrows: tuple[Arrow, ...],
    clock: RunClock,
    clients: Sequence[str],
    names: Mapping[int, str],
) -> Diagram:
    rows: list[Row] = []
    before_us = events[0].traced.time_us if events else 0
    for chosen in events:
        traced = chosen.traced
        description = chosen.phrase
        lane = "" if isinstance(traced.event, _LAB) else description.subject or traced.node
        gap_s = (traced.time_us - before_us) / 1e6
        at_s = clock.seconds(traced.time_us)
        rows.append(
            Row(
                at_s,
                lane,
                str(description) if lane else f"{description.subject} {description}",
                description.tone,
                chosen.elided_before,
                gap_s,
            )
        )
        before_us = traced.time_us
    present = [row.lane for row in rows if row.lane]
    order = (*clients, *(names[number] for number in sorted(names)))
    lanes = tuple(name for name in dict.fromkeys((*order, *present)) if name in present)
    return Diagram(lanes, tuple(rows), arrows)
