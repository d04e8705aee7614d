"""A log's compaction checkpoint, and the replacement of segments with a compacted one."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from fencepost.base.ports import Disk
from fencepost.server.storage.cleaning_plan import DirtyRange, find_dirty_range
from fencepost.server.storage.log_checkpoints import write_cleaned_offset
from fencepost.server.storage.log_segments import LogSegments
from fencepost.server.storage.segment import Segment
from fencepost.server.storage.settings import LogSettings
from fencepost.server.storage.snapshots import delete_snapshots
from fencepost.server.storage.swap_files import CLEANED


class LogCleaning:
    """A log's compaction state.

    It shares the log's segments, and `write_log_checkpoints` persists the log's checkpoints.
    """

    def __init__(
        self,
        disk: Disk,
        directory: str,
        segments: LogSegments,
        cleaned_offset: int | None,
        write_log_checkpoints: Callable[[], None],
    ) -> None:
        self._write_checkpoints = write_log_checkpoints
        self._disk = disk
        self._directory = directory
        self._segments = segments
        self.cleaned_offset = cleaned_offset
        """The offset at which compaction resumes. Change it only with `set_cleaned_offset`.

        None if the log was never compacted, so that a gap means data loss.
        """
        self._unfinished: str | None = None
        self.invalidations = 0
        """Counts truncations and segment deletions, each of which invalidates a compaction in progress."""

    @property
    def closed_segments(self) -> Sequence[Segment]:
        """All segments except the active one, oldest first."""
        return self._segments.closed

    def allow_gaps(self) -> None:
        """Durably mark the log as compacted. Must be called before the first batch after a gap is written."""
        if self.cleaned_offset is None:
            self.set_cleaned_offset(self._segments.base_offset)

    def set_cleaned_offset(self, offset: int) -> None:
        """Checkpoint the first dirty offset."""
        if offset != self.cleaned_offset:
            write_cleaned_offset(self._disk, self._directory, offset)
            self.cleaned_offset = offset
            self._write_checkpoints()

    def on_segments_deleted(self) -> None:
        """Invalidate any compaction in progress."""
        self.invalidations += 1

    def on_truncated(self, offset: int) -> None:
        """Invalidate any compaction in progress, and mark the log as dirty from `offset` on."""
        self.invalidations += 1
        if self.cleaned_offset is not None and self.cleaned_offset > offset:
            self.set_cleaned_offset(offset)

    def find_dirty_range(
        self, settings: LogSettings, limit_offset: int, now_ms: int, log_start_offset: int = 0
    ) -> DirtyRange:
        """Return the range that has not been compacted yet and is eligible, up to `limit_offset`."""
        cleaned_offset = max(self.cleaned_offset or 0, self._segments.base_offset, log_start_offset)
        return find_dirty_range(self.closed_segments, cleaned_offset, limit_offset, now_ms, settings.cleaning)

    def begin_segment(self, base_offset: int, settings: LogSettings) -> Segment:
        """Create an empty `.cleaned` segment, which recovery discards after a crash."""
        self.discard_unfinished()  # left over from an abandoned compaction
        segment = Segment(self._disk, self._directory, base_offset, settings.index_interval_bytes, CLEANED)
        segment.create()
        self._unfinished = segment.path
        return segment

    def discard_unfinished(self) -> None:
        """Delete the unfinished `.cleaned` segment, if there is one."""
        if self._unfinished is not None:
            self._disk.delete(self._unfinished)
            self._unfinished = None

    def swap_in(self, sources: Sequence[Segment], cleaned: Segment) -> None:
        """Replace `sources` with the synced segment that was compacted from them. Raises DiskError."""
        self.allow_gaps()
        self._unfinished = None
        cleaned.modified_ms = sources[-1].modified_ms
        self._segments.swap_in(sources, cleaned)
        merged_offsets = range(cleaned.base_offset + 1, cleaned.next_offset)
        delete_snapshots(self._disk, self._directory, keep=lambda offset: offset not in merged_offsets)
