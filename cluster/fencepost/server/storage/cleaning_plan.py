"""Selects and groups the segments to compact (Kafka: `LogCleanerManager`).

A segment is eligible if it is closed, synced, below the last stable offset and older than `min.compaction.lag.ms`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol, TypeVar

from msgspec import Struct

_RELATIVE_OFFSET_MAX = 2**31 - 1


class Cleanable(Protocol):
    """The properties of a closed segment that compaction planning needs."""

    base_offset: int
    next_offset: int
    size_bytes: int
    first_timestamp: int

    @property
    def latest_ms(self) -> int:
        """The largest timestamp, or the time of the last append if there is none."""

    @property
    def index_bytes(self) -> int:
        """The size of the segment's larger index."""


C = TypeVar("C", bound=Cleanable)


class CleaningRules(Struct, frozen=True):
    """A topic's compaction configs."""

    min_dirty_ratio: float
    min_lag_ms: int
    max_lag_ms: int
    delete_retention_ms: int
    key_memory_bytes: int


class DirtyRange(Struct, frozen=True):
    """The dirty part of a log: compaction may read [first_offset, end_offset)."""

    first_offset: int
    end_offset: int
    ratio: float
    """Dirty bytes as a fraction of all cleanable bytes."""
    is_overdue: bool
    """Whether the oldest dirty record is older than `max.compaction.lag.ms`."""

    def is_due(self, rules: CleaningRules) -> bool:
        """Whether the log needs compaction (Kafka: `LogCleanerManager.grabFilthiestCompactedLog`)."""
        return self.first_offset < self.end_offset and (self.is_overdue or self.ratio > rules.min_dirty_ratio)


def find_dirty_range(
    closed: Sequence[Cleanable], cleaned_offset: int, limit_offset: int, now_ms: int, rules: CleaningRules
) -> DirtyRange:
    """Return the dirty range from `cleaned_offset`, where the last compaction ended, up to at most `limit_offset`.

    As in Kafka, a segment with any dirty record counts as entirely dirty, and one with any other as entirely clean.
    """
    clean_bytes = dirty_bytes = 0
    end_offset = cleaned_offset
    for segment in closed:
        if segment.base_offset < cleaned_offset:
            clean_bytes += segment.size_bytes
        if segment.next_offset <= cleaned_offset:
            continue
        is_too_recent = rules.min_lag_ms > 0 and segment.latest_ms > now_ms - rules.min_lag_ms
        if segment.next_offset > limit_offset or is_too_recent:
            break
        dirty_bytes += segment.size_bytes
        end_offset = segment.next_offset
    # As in Kafka, an overdue segment counts even if it cannot be compacted yet itself.
    is_overdue = any(
        segment.next_offset > cleaned_offset and 0 <= segment.first_timestamp < now_ms - rules.max_lag_ms
        for segment in closed
    )
    total_bytes = clean_bytes + dirty_bytes
    return DirtyRange(cleaned_offset, end_offset, dirty_bytes / total_bytes if total_bytes else 0.0, is_overdue)


def group_segments(
    closed: Sequence[C], end_offset: int, segment_bytes: int, index_bytes_max: int
) -> list[tuple[C, ...]]:
    """Group adjacent segments that fit in one segment, skipping those that start at or after `end_offset`.

    As in Kafka, this uses the sizes before compaction, because the compacted sizes are not known yet.
    """
    groups: list[tuple[C, ...]] = []
    size_bytes = index_bytes = 0
    for segment in closed:
        if segment.base_offset >= end_offset:
            break
        size_bytes += segment.size_bytes
        index_bytes += segment.index_bytes
        if (
            groups
            and size_bytes <= segment_bytes
            and index_bytes <= index_bytes_max
            and segment.next_offset - 1 - groups[-1][0].base_offset <= _RELATIVE_OFFSET_MAX
        ):
            groups[-1] += (segment,)
        else:
            groups.append((segment,))
            size_bytes, index_bytes = segment.size_bytes, segment.index_bytes
    return groups
