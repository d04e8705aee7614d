"""Mutants of log compaction. Crashes between renames are covered by `tests/search/power_loss`."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from fencepost.protocol.records import BatchHeader, Record
from fencepost.server.node.storage import log_cleaner
from fencepost.server.storage import DirtyRange, Log, compaction
from fencepost.server.storage.log_cleaning import LogCleaning
from fencepost.server.storage.log_segments import LogSegments
from fencepost.server.storage.segment import Segment
from fencepost.server.storage.swap_files import swap_segments


def keep_the_older_of_two_values(patch: pytest.MonkeyPatch) -> None:
    """Compaction keeps the first record of each key instead of the last."""
    key_offsets = compaction._OffsetMap
    original = key_offsets.__init__

    class FirstOffsets(dict[bytes, int]):
        def __setitem__(self, key: bytes, offset: int) -> None:
            self.setdefault(key, offset)

    def start(keys: compaction._OffsetMap, memory_bytes: int) -> None:
        original(keys, memory_bytes)
        keys._offsets = FirstOffsets()

    patch.setattr(key_offsets, "__init__", start)
    patch.setattr(key_offsets, "is_superseded", lambda keys, key, offset: offset > keys._offsets.get(key, offset))


def remove_a_tombstone_at_once(patch: pytest.MonkeyPatch) -> None:
    """`delete.retention.ms` is ignored: the first compaction removes a tombstone."""
    original = compaction._SegmentCleaner._should_retain

    def should_retain(cleaner: compaction._SegmentCleaner, record: Record, header: BatchHeader) -> bool:
        is_mapped = record.offset < cleaner._offset_map.end_offset
        return original(cleaner, record, header) and not (is_mapped and record.value is None)

    patch.setattr(compaction._SegmentCleaner, "_should_retain", should_retain)


def compact_above_the_high_watermark(patch: pytest.MonkeyPatch) -> None:
    """Every closed segment is compacted, including records that may still be truncated."""

    def dirty_range(log: Log, stable_offset: int, now_ms: int) -> DirtyRange:
        return log.cleaning.find_dirty_range(log.settings, log.log_end_offset, now_ms)

    patch.setattr(log_cleaner, "dirty_range", dirty_range)


def compact_the_active_segment(patch: pytest.MonkeyPatch) -> None:
    """The active segment is compacted too, and the assertion against that is disabled."""

    def swap_in(segments: LogSegments, sources: Sequence[Segment], cleaned: Segment) -> None:
        first = segments.base_offsets.index(sources[0].base_offset)
        swap_segments(segments._disk, sources, cleaned)
        segments._segments[first : first + len(sources)] = [cleaned]
        segments._base_offsets[first : first + len(sources)] = [cleaned.base_offset]
        segments.active = segments._segments[-1]

    def dirty_range(log, stable_offset, now_ms):  # also beyond the recovery point, where the active segment lies
        return log.cleaning.find_dirty_range(log.settings, stable_offset, now_ms)

    patch.setattr(log_cleaner, "dirty_range", dirty_range)
    patch.setattr(LogCleaning, "closed_segments", property(lambda cleaning: cleaning._segments.all))
    patch.setattr(LogSegments, "swap_in", swap_in)
