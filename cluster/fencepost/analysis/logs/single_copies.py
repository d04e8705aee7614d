"""Measures for how long acknowledged records were on only one replica.

A batch is alone from its acknowledgement until a follower appends it. Only acks=1 or an ISR of one allows that.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Any, NamedTuple

from fencepost.base.own_clients import is_probe
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import (
    BatchAppended,
    OvertimeBegan,
    PartitionMetadataApplied,
    RecordAcknowledged,
    TopicDeleted,
    Traced,
)
from fencepost.base.trace.gaps import TraceInterrupted
from fencepost.base.trace.selection import select, select_since
from fencepost.base.units import US_PER_SECOND

_Partition = tuple[str, int]
_Position = tuple[int, int]
"""A leader epoch and an offset. Positions are in the order of the log, even after an offset was reused."""


@dataclass(frozen=True, slots=True)
class SingleCopy:
    """A time for which an acknowledged batch was on one replica. Without `has_acks_1`, its ISR had only the leader."""

    seconds: float
    has_acks_1: bool
    is_lower_bound: bool


class _Alone(NamedTuple):
    position: _Position
    since_us: int
    has_acks_1: bool

    def until(self, time_us: int, *, is_lower_bound: bool = False) -> SingleCopy:
        return SingleCopy((time_us - self.since_us) / US_PER_SECOND, self.has_acks_1, is_lower_bound)


def longest_single_copy(trace: Sequence[Traced], start_us: int, end_us: int) -> SingleCopy | None:
    """Return the longest such time in a period. There is none if a gap in the trace could hide a follower's append."""
    if any(select_since(trace, start_us, (TraceInterrupted,))):
        return None
    copies = (copy for copy in _single_copies(trace, start_us, end_us) if copy.seconds > 0)
    return max(copies, key=attrgetter("seconds"), default=None)


def _single_copies(trace: Sequence[Traced], start_us: int, end_us: int) -> Iterator[SingleCopy]:
    metadata: dict[_Partition, PartitionMetadataApplied] = {}
    replicated: dict[_Partition, _Position] = {}
    waiting: defaultdict[_Partition, deque[_Alone]] = defaultdict(deque)
    probes = _probes(trace)
    for traced in select(trace, BatchAppended, ProduceCompleted, PartitionMetadataApplied, TopicDeleted):
        if traced.time_us >= end_us:
            break
        event: Any = traced.event
        if isinstance(event, TopicDeleted):
            for key in [key for key in metadata if key[0] == event.topic]:
                if metadata[key].metadata_offset < event.metadata_offset:
                    del metadata[key]
                    replicated.pop(key, None)
                    yield from (alone.until(traced.time_us) for alone in waiting.pop(key, ()))
            continue
        key = event.topic, event.partition
        if isinstance(event, BatchAppended):
            if event.role == "follower":
                replicated[key] = max((event.leader_epoch, event.last_offset), replicated.get(key, (-1, -1)))
                while waiting[key] and waiting[key][0].position <= replicated[key]:
                    yield waiting[key].popleft().until(traced.time_us)
        elif isinstance(event, PartitionMetadataApplied):
            if key not in metadata or metadata[key].is_older_than(event):
                metadata[key] = event
        elif key in metadata and _may_be_alone(event, metadata[key]) and traced.time_us >= start_us:
            position = event.leader_epoch, event.base_offset + event.count - 1
            if position > replicated.get(key, (-1, -1)) and (*key, event.base_offset) not in probes:
                waiting[key].append(_Alone(position, traced.time_us, has_acks_1=event.acks == 1))
    yield from (batches[0].until(end_us, is_lower_bound=True) for batches in waiting.values() if batches)


def _may_be_alone(batch: ProduceCompleted, partition: PartitionMetadataApplied) -> bool:
    """Whether a batch was acknowledged without waiting for a follower, although its partition has some."""
    has_followers = len(partition.replicas) - len(partition.adding_replicas) > 1
    awaited_no_follower = batch.acks == 1 or len(partition.isr) == 1
    return awaited_no_follower and has_followers and batch.acks != 0 and batch.is_acknowledged


def _probes(trace: Sequence[Traced]) -> set[tuple[str, int, int]]:
    """Return the topic, partition and offset of each record that the run itself sent in overtime."""
    return {
        (traced.event.topic, traced.event.partition, traced.event.offset)
        for overtime in select(trace, OvertimeBegan)
        for traced in select_since(trace, overtime.time_us, (RecordAcknowledged,))
        if isinstance(traced.event, RecordAcknowledged) and is_probe(traced.event.value)
    }
