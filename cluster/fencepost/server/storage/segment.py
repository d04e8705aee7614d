"""One `.log` file with its indexes (Kafka: `LogSegment`).

The end positions of recent reads are cached, so sequential fetches need no index lookup.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from struct import Struct
from typing import NamedTuple

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ports import Buffer, Disk, DiskError
from fencepost.protocol.records import BatchHeader, iterate_headers, measure_sound
from fencepost.protocol.records.header import HEADER, LENGTH_OFFSET
from fencepost.server.storage.epochs import EpochStart, LeaderEpochs
from fencepost.server.storage.indexes import OFFSET_ENTRY, TIME_ENTRY, SparseIndex
from fencepost.server.storage.log_checkpoints import SegmentSeal
from fencepost.server.storage.scan import check_batch, walk_batches
from fencepost.server.storage.transaction_index import TransactionIndex

NO_TIMESTAMP = -1

RELATIVE_OFFSET_MAX = 2**31 - 1
_POSITIONS_REMEMBERED = 128
_WALK_BLOCK_BYTES = 8 * 1024

_HEAD = Struct(">qi11xi")
"""Base offset, length and last offset delta: what it takes to walk from batch to batch."""


@dataclass(slots=True)
class Recovered:
    """What a scan of a segment found."""

    epoch_starts: list[EpochStart] = field(default_factory=list)
    has_known_epochs: bool = True
    """Whether every batch has the leader epoch that was known."""
    has_markers: bool = False
    damaged_offset: int | None = None
    """The first batch that is in its place but damaged."""


class SegmentEnd(NamedTuple):
    """What is known of the end of a segment from elsewhere: at most this offset and this leader epoch."""

    offset: int
    epoch: int | None = None

    def allows(self, header: BatchHeader) -> bool:
        """Whether this can be the last batch."""
        return header.next_offset <= self.offset and (self.epoch is None or header.leader_epoch <= self.epoch)


class Segment:
    """Batches from `base_offset` up to `next_offset`, in `size_bytes` bytes of file."""

    def __init__(
        self, disk: Disk, directory: str, base_offset: int, index_interval_bytes: int, suffix: str = ""
    ) -> None:
        name = f"{directory}/{base_offset:020d}"
        self._disk = disk
        self._index = SparseIndex(disk, f"{name}.index", OFFSET_ENTRY)
        self._time_index = SparseIndex(disk, f"{name}.timeindex", TIME_ENTRY)
        self.aborted = TransactionIndex(disk, f"{name}.txnindex")
        self.path = f"{name}.log{suffix}"
        self.base_offset = base_offset
        self.index_interval_bytes = index_interval_bytes
        self._is_torn = False
        self.size_bytes = 0
        self.next_offset = base_offset
        self.first_timestamp = NO_TIMESTAMP
        self.max_timestamp = NO_TIMESTAMP
        self._max_timestamp_offset = base_offset
        self._unindexed_bytes = 0
        self._positions: dict[int, int] = {}

    @property
    def paths(self) -> tuple[str, ...]:
        """The files that hold the segment; an index that has no entry yet has no file."""
        indexes = (index.path for index in (self._index, self._time_index, self.aborted) if len(index))
        return (self.path, *indexes)

    def create(self) -> None:
        """Make the empty file, so that the base offset is known after a restart."""
        self._disk.append(self.path, (b"",))

    def delete(self) -> None:
        """Remove the segment's files."""
        self.delete_indexes()
        self._disk.delete(self.path)

    def delete_indexes(self) -> None:
        """Remove the index files: what is in the log file is about to change."""
        self._disk.delete(self._index.path)
        self._disk.delete(self._time_index.path)
        self.aborted.delete()

    @property
    def index_bytes(self) -> int:
        """The size that the larger of the two index files has or will have."""
        return max(len(self._index) * OFFSET_ENTRY.size, len(self._time_index) * TIME_ENTRY.size)

    # Appending

    def has_room(self, headers: Sequence[BatchHeader], size_bytes_max: int, index_bytes_max: int) -> bool:
        """Whether the batches fit by size, number of index entries and offset. Any one batch fits an empty segment."""
        if self.size_bytes == 0 and len(headers) == 1:
            return True
        size_bytes = self.size_bytes
        for header in headers:
            size_bytes += header.size_bytes
        return (
            size_bytes <= size_bytes_max
            and (len(self._index.keys) + 1) * OFFSET_ENTRY.size <= index_bytes_max
            and (len(self._time_index.keys) + 1) * TIME_ENTRY.size <= index_bytes_max
            and headers[-1].last_offset - self.base_offset <= RELATIVE_OFFSET_MAX
        )

    def age_ms(self, max_timestamp: int) -> int:
        """How long the segment has been filled when a record of this timestamp comes, by the records' own clock."""
        return max_timestamp - self.first_timestamp if self.first_timestamp > NO_TIMESTAMP else 0

    def append(self, chunk: Buffer, headers: Sequence[BatchHeader]) -> None:
        """Write whole batches, whose headers these are, at the end. Raises DiskError; then nothing was appended."""
        if self._is_torn:
            self._repair()
        try:
            self._disk.append(self.path, (chunk,))
        except DiskError:
            self._is_torn = True
            self._repair()
            raise
        for header in headers:
            self._note(header)

    def _repair(self) -> None:
        """Cut what a failed write left behind: the next batch must follow the last whole one."""
        if self._disk.size(self.path) > self.size_bytes:
            self._disk.truncate(self.path, self.size_bytes)
        self._is_torn = False

    def _note(self, header: BatchHeader) -> None:
        """Count a batch that lies at the end of the file, and index it when the interval is over."""
        size_bytes = header.size_bytes
        last_offset = header.base_offset + header.last_offset_delta
        if header.max_timestamp > self.max_timestamp:
            self.max_timestamp = header.max_timestamp
            self._max_timestamp_offset = last_offset
        if self.size_bytes == 0:
            self.first_timestamp = header.max_timestamp
        if self._unindexed_bytes > self.index_interval_bytes:
            self._index.append(last_offset - self.base_offset, self.size_bytes)
            self._index_timestamp()
            self._unindexed_bytes = 0
        self._unindexed_bytes += size_bytes
        self.size_bytes += size_bytes
        self.next_offset = last_offset + 1

    def _index_timestamp(self) -> None:
        keys = self._time_index.keys
        if self.max_timestamp > (keys[-1] if keys else NO_TIMESTAMP):
            self._time_index.append(self.max_timestamp, self._max_timestamp_offset - self.base_offset)

    def write_indexes(self, is_final: bool) -> None:
        """Bring the index files up to date; `is_final` adds the largest timestamp, as Kafka does at a roll."""
        if is_final:
            self._index_timestamp()
        self._index.write_pending()
        self._time_index.write_pending()

    # Finding and reading

    def read(self, offset: int, max_bytes: int, end_offset: int, at_least_one: bool) -> tuple[bytes, int]:
        """Return whole batches from the one that holds `offset`, up to the one that holds `end_offset`, exclusive.

        At most `max_bytes`, except that `at_least_one` returns the first batch however large it is. The second value is
        the offset of what follows. Nothing is checked but what is needed to find them.
        """
        start = self.locate(offset)
        end = self.size_bytes if end_offset >= self.next_offset else self.locate(end_offset)
        next_offset = min(end_offset, self.next_offset)
        if end - start > max_bytes:
            end, next_offset = self._last_boundary(start, max_bytes, at_least_one)
        if end <= start:
            return b"", offset
        self._remember(next_offset, end)
        content = self._disk.read(self.path, start, end - start)
        if len(content) != end - start:
            missing = end - start - len(content)
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"{self.path} is {missing} bytes shorter than it was")
        return content, next_offset

    def locate(self, offset: int) -> int:
        """Return the position of the batch that holds an offset; the end of the file when the offset is later."""
        position = self._positions.get(offset)
        if position is not None:
            return position
        if offset >= self.next_offset:
            return self.size_bytes
        if offset <= self.base_offset:
            return 0
        entry = self._index.floor(offset - self.base_offset)
        start = self._index.values[entry] if entry >= 0 else 0
        if entry >= 0 and self._index.keys[entry] == offset - self.base_offset:
            return start
        for found, (base_offset, length, delta) in self._walk(start, _HEAD):
            if base_offset + delta >= offset:
                return found
            if base_offset + delta + 1 == offset:  # what follows may be damaged
                return found + length + LENGTH_OFFSET
        raise self._damaged(f"no batch holds offset {offset}")

    def headers(self, position: int) -> Iterator[tuple[int, BatchHeader]]:
        """Yield position and header of the batches from a batch's position on. Raises KafkaError(CORRUPT_MESSAGE)."""
        for found, fields in self._walk(position, HEADER):
            yield found, BatchHeader(fields[0], fields[1] + LENGTH_OFFSET, *fields[2:])

    def read_batch(self, position: int, header: BatchHeader) -> bytes:
        """Return one batch."""
        return self._disk.read(self.path, position, header.size_bytes)

    def locate_timestamp(self, timestamp: int) -> int:
        """Return a position at or before the first batch that has a record of `timestamp` or later."""
        entry = self._time_index.floor(timestamp)
        if entry < 0:
            return 0
        index_entry = self._index.floor(self._time_index.values[entry])
        return self._index.values[index_entry] if index_entry >= 0 else 0

    def _last_boundary(self, start: int, max_bytes: int, at_least_one: bool) -> tuple[int, int]:
        """Return the end of the last batch that ends at most `max_bytes` after `start`, and the offset there."""
        limit = start + max_bytes
        end, next_offset = start, self.base_offset
        entry = bisect_right(self._index.values, limit) - 1
        if entry >= 0 and self._index.values[entry] > start:
            end, next_offset = self._index.values[entry], self.base_offset + self._index.keys[entry]
        wants_one = at_least_one and end == start
        try:
            for position, (base_offset, length, last_offset_delta) in self._walk(end, _HEAD):
                batch_end = position + length + LENGTH_OFFSET
                if batch_end > limit and not (wants_one and position == start):
                    return position, base_offset
                end, next_offset = batch_end, base_offset + last_offset_delta + 1
        except KafkaError:
            if end == start:
                raise
        return end, next_offset

    def _walk(self, position: int, layout: Struct) -> Iterator[tuple[int, tuple[int, ...]]]:
        """Go from batch to batch up to the end of the file; yield positions and fields.

        Only the heads of large batches are read, not what lies between. Raises KafkaError(CORRUPT_MESSAGE) where a head
        makes no sense.
        """
        block = b""
        block_start = position
        while position < self.size_bytes:
            if position + layout.size > block_start + len(block):
                block = self._disk.read(self.path, position, _WALK_BLOCK_BYTES)
                block_start = position
                if len(block) < layout.size:
                    raise self._damaged(f"no batch begins at byte {position}")
            fields = layout.unpack_from(block, position - block_start)
            size_bytes = fields[1] + LENGTH_OFFSET
            if size_bytes < HEADER.size or position + size_bytes > self.size_bytes:
                raise self._damaged(f"no batch of {size_bytes} bytes begins at byte {position}")
            yield position, fields
            position += size_bytes

    def _damaged(self, reason: str) -> KafkaError:
        return KafkaError(ErrorCode.CORRUPT_MESSAGE, f"{self.path} is damaged: {reason}")

    def find_damage(self, offset: int, epoch_at: Callable[[int], int], has_gaps: bool) -> int | None:
        """Return where the damaged batch begins that keeps readers from `offset`; None when all is well there.

        Looks at what lies between the index entries before and behind.
        """
        self._positions.clear()  # they may come from a damaged header
        entry = self._index.floor(offset - self.base_offset) - 1
        position, first_offset = 0, self.base_offset
        if entry >= 0:
            position, first_offset = self._index.values[entry], self.base_offset + self._index.keys[entry]
        end, end_offset = self.size_bytes, self.next_offset
        if entry + 3 < len(self._index):
            end, end_offset = self._index.values[entry + 3], self.base_offset + self._index.keys[entry + 3]
        content = self._disk.read(self.path, position, end - position)
        sound_bytes = measure_sound(content, first_offset, end_offset, epoch_at, has_gaps=has_gaps)
        if sound_bytes == end - position:
            return None
        last = None
        for _, header in iterate_headers(content[:sound_bytes]):
            last = header
        return first_offset if last is None else last.next_offset

    def _remember(self, offset: int, position: int) -> None:
        positions = self._positions
        if len(positions) >= _POSITIONS_REMEMBERED:
            del positions[next(iter(positions))]
        positions[offset] = position

    # Truncation and recovery

    def truncate_to(self, offset: int) -> None:
        """Cut the batch that holds `offset` and everything after it, in the log and in the indexes."""
        position = self.locate(offset)
        if position < self.size_bytes:
            self._disk.truncate(self.path, position)
            self._index.cut_values_from(position)
            self._time_index.cut_values_from(offset - self.base_offset)
            self.aborted.truncate_to(offset)
            self.size_bytes = position
            self._walk_tail()

    def seal(self, epochs: LeaderEpochs) -> SegmentSeal:
        """Return what the files are like once everything pending is written."""
        last_epoch = epochs.epoch_at(self.next_offset - 1)
        checksums = (self._index.checksum, self._time_index.checksum, self.aborted.checksum)
        return SegmentSeal(self.base_offset, self.next_offset, last_epoch, self.size_bytes, *checksums)

    def load(self, seal: SegmentSeal, epochs: LeaderEpochs) -> bool:
        """Take over the files as they are; False when they are not what was sealed and the log must be scanned.

        Where the segment ends is the word of its last batch, which is read whole.
        """
        self.size_bytes = self._disk.size(self.path)
        if self.size_bytes != seal.size_bytes or not (
            self._index.load(seal.index_checksum)
            and self._time_index.load(seal.time_index_checksum)
            and self.aborted.load(seal.aborted_checksum)
        ):
            return False
        try:
            last_position = self._walk_tail()
        except KafkaError:
            return False
        if self.next_offset != seal.next_offset:
            return False
        if self.size_bytes == 0:
            return True
        last = check_batch(self._disk.read(self.path, last_position, self.size_bytes - last_position))
        return last is not None and last.leader_epoch == seal.last_epoch == epochs.epoch_at(last.last_offset)

    def recover(self, epochs: LeaderEpochs, synced_offset: int, end: SegmentEnd, *, has_gaps: bool) -> Recovered:
        """Read every batch, cut the file where it stops making sense, and build the indexes again.

        Offsets must follow one another, without gaps unless compaction leaves some, and leader epochs must not fall:
        after a loss of power, sound batches of an older history can reappear behind newer ones. A damaged batch below
        `synced_offset` stays, if what follows it fits: the records behind it were promised, too.
        """
        self._index.reset()
        self._time_index.reset()
        self._forget_batches()
        found = Recovered()
        last_epoch = epochs.epoch_at(self.base_offset - 1)
        doubtful: BatchHeader | None = None  # what follows it will tell whether it is damaged
        is_damaged = False
        for header, is_sound in walk_batches(self._disk, self.path):
            if doubtful is not None:
                if not is_sound or header.leader_epoch < last_epoch or header.base_offset <= self.next_offset:
                    break
                is_damaged = (
                    is_damaged
                    or header.leader_epoch < doubtful.leader_epoch
                    or not _follows(header, doubtful.next_offset, has_gaps)
                )
                if not is_damaged:
                    last_epoch = self._take(doubtful, last_epoch, found)
                elif header.base_offset <= synced_offset:
                    self._step_over(doubtful, header.base_offset, found)
                else:
                    break
                doubtful = None
            is_known = header.leader_epoch == epochs.epoch_at(header.last_offset)
            found.has_known_epochs = found.has_known_epochs and is_known
            is_usual = header.base_offset == self.next_offset and (is_known or header.leader_epoch == last_epoch)
            fits = is_sound and _follows(header, self.next_offset, has_gaps) and header.leader_epoch >= last_epoch
            if fits and is_usual:
                last_epoch = self._take(header, last_epoch, found)
            else:
                doubtful, is_damaged = header, not fits
        if doubtful is not None and not is_damaged and end.allows(doubtful):
            self._take(doubtful, last_epoch, found)
        self.aborted.reset(found.has_markers)
        if self.size_bytes < self._disk.size(self.path):
            self._disk.truncate(self.path, self.size_bytes)
        return found

    def _take(self, header: BatchHeader, last_epoch: int, found: Recovered) -> int:
        """Count a batch that was found, and return its leader epoch."""
        found.has_markers = found.has_markers or header.is_control
        if header.leader_epoch > last_epoch:
            found.epoch_starts.append(EpochStart(header.leader_epoch, self.next_offset))
        self._note(header)
        return header.leader_epoch

    def _step_over(self, header: BatchHeader, next_offset: int, found: Recovered) -> None:
        """Leave a damaged batch in its place; the next one has `next_offset`."""
        if found.damaged_offset is None:
            found.damaged_offset = self.next_offset
        self.size_bytes += header.size_bytes
        self._unindexed_bytes += header.size_bytes
        self.next_offset = next_offset

    def _walk_tail(self) -> int:
        """Learn from the indexes, and from the batches behind their last entries, what an append would have noted.

        Returns the position of the last batch.
        """
        size_bytes = self.size_bytes
        self._forget_batches()
        if len(self._time_index):
            self.max_timestamp = self._time_index.keys[-1]
            self._max_timestamp_offset = self.base_offset + self._time_index.values[-1]
        start = self._index.values[-1] if len(self._index) else 0
        self.size_bytes = size_bytes  # the walk reads up to here
        last = start
        for position, header in self.headers(start):
            if header.max_timestamp > self.max_timestamp:
                self.max_timestamp = header.max_timestamp
                self._max_timestamp_offset = header.last_offset
            last = position
            self.next_offset = header.next_offset
        for _, header in self.headers(0):
            self.first_timestamp = header.max_timestamp
            break
        self._unindexed_bytes = size_bytes - start
        return last

    def _forget_batches(self) -> None:
        self.size_bytes = 0
        self.next_offset = self.base_offset
        self.first_timestamp = NO_TIMESTAMP
        self.max_timestamp = NO_TIMESTAMP
        self._max_timestamp_offset = self.base_offset
        self._unindexed_bytes = 0
        self._positions.clear()


def _follows(header: BatchHeader, next_offset: int, has_gaps: bool) -> bool:
    return header.base_offset == next_offset or (has_gaps and header.base_offset > next_offset)
