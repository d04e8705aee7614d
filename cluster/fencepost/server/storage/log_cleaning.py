"""A log's compaction checkpoint, and the replacement of segments with a compacted one."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from fencepost.base.ports import Disk
from fencepost.server.storage.cleaning_plan import DirtyRange, find_dirty_range
from fencepost.server.storage.log_checkpoints import write_cleaned_offset
from fencepost.server.storage.log_segments import LogSegments
from fencepost.server.storage.segment import Segment
from fencepost.server.storage.settings import LogSettings
from fencepost.server.storage.swap_files import CLEANED


class LogCleaning:
    """The compacted side of a log, whose segments it shares. `write_facts` writes down what the log knows of itself."""

    def __init__(
        self,
        disk: Disk,
        directory: str,
        segments: LogSegments,
        cleaned_offset: int | None,
        write_facts: Callable[[], None],
    ) -> None:
        self._write_facts = write_facts
        self._disk = disk
        self._directory = directory
        self._segments = segments
        self._cleaned_offset = cleaned_offset
        self._unfinished: str | None = None
        self.losses = 0
        """Counts how often the log lost its head or its tail: a compaction under way reads what may be gone."""

    @property
    def closed_segments(self) -> Sequence[Segment]:
        """All but the one that is written to, oldest first."""
        return self._segments.closed

    @property
    def cleaned_offset(self) -> int | None:
        """Where the next compaction begins; None when no offset is missing: a gap is damage in such a log."""
        return self._cleaned_offset

    def allow_gaps(self) -> None:
        """Offsets may be missing from now on, durably: called before the first batch behind a gap is written."""
        if self._cleaned_offset is None:
            self.go_on_at(self._segments.base_offset)

    def go_on_at(self, offset: int) -> None:
        """The next compaction begins here: nothing below is dirty."""
        if offset != self._cleaned_offset:
            write_cleaned_offset(self._disk, self._directory, offset)
            self._cleaned_offset = offset
            self._write_facts()

    def lost_head(self) -> None:
        """Segments were deleted."""
        self.losses += 1

    def lost_tail(self, offset: int) -> None:
        """What is written from this offset on is dirty again."""
        self.losses += 1
        if self._cleaned_offset is not None and self._cleaned_offset > offset:
            self.go_on_at(offset)

    def find_dirty_range(self, settings: LogSettings, limit_offset: int, now_ms: int) -> DirtyRange:
        """Say which part of the log compaction has not seen and may touch, up to `limit_offset`."""
        cleaned_offset = max(self._cleaned_offset or 0, self._segments.base_offset)
        return find_dirty_range(self.closed_segments, cleaned_offset, limit_offset, now_ms, settings.cleaning)

    def begin_segment(self, base_offset: int, settings: LogSettings) -> Segment:
        """Return an empty segment under a name that a crash makes worthless."""
        self.give_up()  # what a compaction left that nobody drove to its end
        segment = Segment(self._disk, self._directory, base_offset, settings.index_interval_bytes, CLEANED)
        segment.create()
        self._unfinished = segment.path
        return segment

    def give_up(self) -> None:
        """Forget the segment that was begun, if there is one."""
        if self._unfinished is not None:
            self._disk.delete(self._unfinished)
            self._unfinished = None

    def swap_in(self, sources: Sequence[Segment], cleaned: Segment) -> None:
        """Let a synced segment take the place of those that it was made from. Raises DiskError."""
        self.allow_gaps()
        self._unfinished = None
        self._segments.swap_in(sources, cleaned)
