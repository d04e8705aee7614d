"""The segments of a log, ordered by offset (Kafka: `LogSegments`)."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence

from fencepost.base.ports import Disk
from fencepost.server.storage.deleted_files import DELAYED, DeletedFiles
from fencepost.server.storage.segment import Segment
from fencepost.server.storage.swap_files import DELETED, swap_segments


class LogSegments:
    """A non-empty list of segments. The last one is `active`, and the others are closed."""

    def __init__(self, disk: Disk, directory: str, segments: Sequence[Segment]) -> None:
        self._disk = disk
        self._directory = directory
        self._segments = list(segments)
        self.all: Sequence[Segment] = self._segments
        """Every segment, oldest first. This view stays current, because the list is only changed in place."""
        self._base_offsets = [segment.base_offset for segment in segments]
        self.active = self._segments[-1]
        """The segment that receives appends."""
        self.deleted_files = DeletedFiles()

    @property
    def closed(self) -> Sequence[Segment]:
        """All but the active one, oldest first."""
        return self._segments[:-1]

    @property
    def base_offset(self) -> int:
        """The base offset of the oldest segment."""
        return self._base_offsets[0]

    @property
    def base_offsets(self) -> Sequence[int]:
        """The base offsets of all segments, in ascending order."""
        return self._base_offsets

    @property
    def size_bytes(self) -> int:
        """The size of all segments, without their indexes."""
        return sum(segment.size_bytes for segment in self._segments)

    def size_between(self, offset: int, end_offset: int) -> int:
        """Return the size of the batches from the one containing `offset` up to the one containing `end_offset`."""
        first, last = self._index_of(offset), self._index_of(end_offset)
        whole_bytes = sum(segment.size_bytes for segment in self._segments[first:last])
        return whole_bytes + self._segments[last].locate(end_offset) - self._segments[first].locate(offset)

    def is_in_older_segment(self, offset: int, end_offset: int) -> bool:
        """Whether `offset` is in an earlier segment than `end_offset` (Kafka: `LogOffsetMetadata.onOlderSegment`)."""
        return self._index_of(offset) < self._index_of(end_offset)

    def base_offset_at(self, offset: int) -> int:
        """Return the base offset of the last segment that starts at or before `offset`."""
        return self._base_offsets[self._index_of(offset)]

    def containing(self, offset: int) -> Segment:
        """Return the segment that contains an offset, or the next segment if the offset is in a gap."""
        if offset >= self.active.base_offset:
            return self.active
        index = self._index_of(offset)
        return self._segments[index if offset < self._segments[index].next_offset else index + 1]

    def skip_gap(self, offset: int) -> int:
        """Return the first offset from `offset` on that a batch has, or the end. Raises KafkaError or DiskError."""
        for segment in self.since(offset):
            for _, header in segment.headers(segment.locate(offset)):
                return max(offset, header.base_offset)
        return self.active.next_offset

    def since(self, offset: int) -> Sequence[Segment]:
        """Return the segment that contains an offset, and all later segments."""
        return self._segments[self._index_of(offset) :]

    def _index_of(self, offset: int) -> int:
        return max(0, bisect_right(self._base_offsets, offset) - 1)

    def begin(self, base_offset: int, index_interval_bytes: int) -> None:
        """Create a new active segment. Raises DiskError."""
        segment = Segment(self._disk, self._directory, base_offset, index_interval_bytes)
        segment.create()
        self._segments.append(segment)
        self._base_offsets.append(base_offset)
        self.active = segment

    def truncate_to(self, offset: int) -> None:
        """Remove the batches at and after `offset`, which must be above the first base offset. Raises DiskError."""
        assert offset > self.base_offset, f"truncating to {offset} would delete every segment of {self._directory}"
        while self.active.base_offset > offset:
            self._delete(-1)
            self.active = self._segments[-1]
        self.active.truncate_to(offset)

    def replace_all(self, base_offset: int, index_interval_bytes: int) -> None:
        """Delete every segment and create an empty one at `base_offset`. Raises DiskError."""
        while self._segments:
            self._delete(-1)
        self.begin(base_offset, index_interval_bytes)

    def delete_below(self, offset: int) -> None:
        """Delete the closed segments that end at or before `offset`. Raises DiskError."""
        while len(self._segments) > 1 and self._base_offsets[1] <= offset:
            self._delete(0)

    def _delete(self, index: int) -> None:
        del self._base_offsets[index]
        segment = self._segments.pop(index)
        segment.delete_indexes()
        self._delete_later(segment.path, segment.path)

    def _delete_later(self, path: str, log_path: str) -> None:
        if self._disk.exists(path):
            self._disk.rename(path, log_path + DELAYED)
            self.deleted_files.add(log_path + DELAYED)

    def swap_in(self, sources: Sequence[Segment], cleaned: Segment) -> None:
        """Replace adjacent closed segments with the synced segment that was compacted from them. Raises DiskError."""
        first = self._index_of(sources[0].base_offset)
        last = first + len(sources)
        assert self._segments[first:last] == list(sources), "the segments changed during compaction"
        assert last < len(self._segments), "the active segment must not be compacted"
        assert cleaned.next_offset == sources[-1].next_offset, "compaction must retain a segment's last batch"
        swap_segments(self._disk, sources, cleaned)
        self._segments[first:last] = [cleaned]
        self._base_offsets[first:last] = [cleaned.base_offset]
        for source in sources:
            self._delete_later(source.path + DELETED, source.path)
