"""Measures for how long acknowledged records were on only one replica.

A batch is alone from its acknowledgement until a follower appends it. Only acks=1 or an ISR of one allows that. It
is alone again when all but one of its replicas have lost it, until another one has copied it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from operator import attrgetter
from typing import Any, NamedTuple

from fencepost.base.own_clients import is_probe
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import (
    BatchAppended,
    OvertimeBegan,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    RecordAcknowledged,
    StepFired,
    TopicDeleted,
    Traced,
)
from fencepost.base.trace.gaps import TraceInterrupted
from fencepost.base.trace.selection import select, select_since
from fencepost.base.units import US_PER_SECOND

_Partition = tuple[str, int]
_Position = tuple[int, int]
"""A leader epoch and an offset. Positions are in the order of the log, even after an offset was reused."""
_NOTHING: _Position = (-1, -1)


@dataclass(frozen=True, slots=True)
class SingleCopy:
    """A time for which an acknowledged batch was on one replica. Without `has_acks_1`, its ISR had only the leader."""

    seconds: float
    has_acks_1: bool
    is_lower_bound: bool
    lost_by: str = ""
    """The broker that lost the second copy, if there had been one."""


class _Alone(NamedTuple):
    position: _Position
    since_us: int
    has_acks_1: bool
    lost_by: str = ""

    def until(self, time_us: int, *, is_lower_bound: bool = False) -> SingleCopy:
        return SingleCopy((time_us - self.since_us) / US_PER_SECOND, self.has_acks_1, is_lower_bound, self.lost_by)


def longest_single_copy(trace: Sequence[Traced], start_us: int, end_us: int) -> SingleCopy | None:
    """Return the longest such time in a period. There is none if a gap in the trace could hide a follower's append."""
    if any(select_since(trace, start_us, (TraceInterrupted,))):
        return None
    copies = (copy for copy in _single_copies(trace, start_us, end_us) if copy.seconds > 0)
    return max(copies, key=attrgetter("seconds"), default=None)


class _Copies:
    """How far each replica of one partition has its records, and the acknowledged batches that only one has."""

    def __init__(self, metadata: PartitionMetadataApplied) -> None:
        self.metadata = metadata
        self.ends: dict[str, _Position] = {}
        self.acknowledged = self.replicated = _NOTHING
        self.alone: deque[_Alone] = deque()

    def append(self, traced: Traced[BatchAppended]) -> Iterator[SingleCopy]:
        event = traced.event
        self.ends[traced.node] = position = event.leader_epoch, event.last_offset
        if event.role == "follower":
            self.replicated = max(position, self.replicated)
            while self.alone and self.alone[0].position <= self.replicated:
                yield self.alone.popleft().until(traced.time_us)

    def acknowledge(self, traced: Traced[ProduceCompleted], *, is_measured: bool) -> None:
        event = traced.event
        position = event.leader_epoch, event.base_offset + event.count - 1
        self.acknowledged = max(position, self.acknowledged)
        if is_measured and position > self.replicated and _may_be_alone(event, self.metadata):
            self.alone.append(_Alone(position, traced.time_us, has_acks_1=event.acks == 1))

    def cut(self, broker: str, end_offset: int, time_us: int) -> None:
        """Forget what a replica had from an offset on."""
        epoch, last_offset = self.ends.get(broker, _NOTHING)
        if last_offset < end_offset:
            return
        self.ends[broker] = (epoch, end_offset - 1) if end_offset else _NOTHING
        *_, second, first = sorted((_NOTHING, *self.ends.values()))
        had_two_copies, self.replicated = min(self.acknowledged, self.replicated), second
        if second < had_two_copies <= first:
            self.alone.appendleft(_Alone(had_two_copies, time_us, has_acks_1=False, lost_by=broker))


def _single_copies(trace: Sequence[Traced], start_us: int, end_us: int) -> Iterator[SingleCopy]:
    partitions: dict[_Partition, _Copies] = {}
    probes = _probes(trace)
    kinds = BatchAppended, ProduceCompleted, PartitionMetadataApplied, PartitionRoleChanged, TopicDeleted, StepFired
    selected: Iterator[Traced[Any]] = select(trace, *kinds)
    for traced in selected:
        if traced.time_us >= end_us:
            break
        event = traced.event
        if isinstance(event, StepFired):
            wiped = event.targets if event.action == "wipe" and not event.directory else ()
            for copies, broker in product(partitions.values(), wiped):
                copies.cut(broker, 0, traced.time_us)
        elif isinstance(event, TopicDeleted):
            for key in [key for key in partitions if key[0] == event.topic]:
                if partitions[key].metadata.metadata_offset < event.metadata_offset:
                    yield from (alone.until(traced.time_us) for alone in partitions.pop(key).alone)
        elif (own := partitions.get(key := (event.topic, event.partition))) is None:
            if isinstance(event, PartitionMetadataApplied):
                partitions[key] = _Copies(event)
        elif isinstance(event, BatchAppended):
            yield from own.append(traced)
        elif isinstance(event, ProduceCompleted):
            if event.is_acknowledged and (*key, event.base_offset) not in probes:
                own.acknowledge(traced, is_measured=traced.time_us >= start_us)
        elif isinstance(event, PartitionRoleChanged):
            if event.role != "offline":  # any other loss shows when the broker has loaded its log
                own.cut(traced.node, event.log_end_offset, traced.time_us)
        elif own.metadata.is_older_than(event):
            own.metadata = event
    yield from (own.alone[0].until(end_us, is_lower_bound=True) for own in partitions.values() if own.alone)


def _may_be_alone(batch: ProduceCompleted, partition: PartitionMetadataApplied) -> bool:
    """Whether a batch was acknowledged without waiting for a follower, although its partition has some."""
    has_followers = len(partition.replicas) - len(partition.adding_replicas) > 1
    awaited_no_follower = batch.acks == 1 or len(partition.isr) == 1
    return awaited_no_follower and has_followers and batch.acks != 0


def _probes(trace: Sequence[Traced]) -> set[tuple[str, int, int]]:
    """Return the topic, partition and offset of each record that the run itself sent in overtime."""
    return {
        (traced.event.topic, traced.event.partition, traced.event.offset)
        for overtime in select(trace, OvertimeBegan)
        for traced in select_since(trace, overtime.time_us, (RecordAcknowledged,))
        if isinstance(traced.event, RecordAcknowledged) and is_probe(traced.event.value)
    }
