"""One `.log` file with its indexes (Kafka: `LogSegment`).

The end positions of recent reads are cached, so sequential fetches need no index lookup.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import OrderedDict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from struct import Struct
from typing import NamedTuple

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ports import Buffer, Disk, DiskError
from fencepost.protocol.records import BatchHeader, iterate_headers, read_header, valid_prefix_size
from fencepost.protocol.records.header import HEADER, LENGTH_OFFSET
from fencepost.server.storage.epochs import EpochStart, LeaderEpochs
from fencepost.server.storage.indexes import OFFSET_ENTRY, TIME_ENTRY, SparseIndex
from fencepost.server.storage.log_checkpoints import SegmentSeal
from fencepost.server.storage.scan import check_batch, walk_batches
from fencepost.server.storage.transaction_index import TransactionIndex

NO_TIMESTAMP = -1

RELATIVE_OFFSET_MAX = 2**31 - 1
_POSITION_CACHE_SIZE = 128
_WALK_BLOCK_BYTES = 8 * 1024

_HEAD = Struct(">qi11xi")
"""Base offset, length and last offset delta: the fields needed to step from one batch to the next."""


@dataclass(slots=True)
class ScanResult:
    """The result of scanning a segment."""

    epoch_starts: list[EpochStart] = field(default_factory=list)
    has_known_epochs: bool = True
    """Whether every batch's leader epoch matches the leader epoch cache."""
    has_markers: bool = False
    corrupt_offset: int | None = None
    """The offset of the first corrupt batch that was left in place."""


class SegmentEnd(NamedTuple):
    """Upper bounds for a segment's end offset and leader epoch, from its seal or from the next segment."""

    offset: int
    epoch: int | None = None

    def allows(self, header: BatchHeader) -> bool:
        """Whether this can be the last batch."""
        return header.next_offset <= self.offset and (self.epoch is None or header.leader_epoch <= self.epoch)


class Segment:
    """The batches in [`base_offset`, `next_offset`), stored in a file of `size_bytes`."""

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
        self.created_ms = self.modified_ms = 0
        """The time of the first append or of loading, and the file's modification time. They replace timestamps."""
        self._unindexed_bytes = 0
        self._positions: OrderedDict[int, int] = OrderedDict()

    @property
    def paths(self) -> tuple[str, ...]:
        """The segment's files. An empty index has no file."""
        indexes = (index.path for index in (self._index, self._time_index, self.aborted) if len(index))
        return (self.path, *indexes)

    def create(self) -> None:
        """Create the empty log file, so that the base offset survives a restart."""
        self._disk.append(self.path, (b"",))

    def delete(self) -> None:
        """Remove the segment's files."""
        self.delete_indexes()
        self._disk.delete(self.path)

    def delete_indexes(self) -> None:
        """Delete the index files, before the log file is replaced or deleted."""
        self._disk.delete(self._index.path)
        self._disk.delete(self._time_index.path)
        self.aborted.delete()

    @property
    def index_bytes(self) -> int:
        """The size of the larger index, including unwritten entries."""
        return max(len(self._index) * OFFSET_ENTRY.size, len(self._time_index) * TIME_ENTRY.size)

    # Appending

    def has_room(self, size_bytes: int, last_offset: int, size_bytes_max: int, index_bytes_max: int) -> bool:
        """Whether an append fits by its size, the number of index entries and its last offset."""
        return (
            self.size_bytes + size_bytes <= size_bytes_max
            and (len(self._index.keys) + 1) * OFFSET_ENTRY.size <= index_bytes_max
            # The last entry is reserved for the roll (Kafka: `TimeIndex.isFull`).
            and (len(self._time_index.keys) + 2) * TIME_ENTRY.size <= index_bytes_max
            and last_offset - self.base_offset <= RELATIVE_OFFSET_MAX
        )

    def age_ms(self, max_timestamp: int, now_ms: int) -> int:
        """Return the segment's age at `max_timestamp`, measured from the timestamp of its first batch if it has one."""
        if self.first_timestamp > NO_TIMESTAMP:
            return max_timestamp - self.first_timestamp
        return now_ms - self.created_ms if self.size_bytes else 0

    @property
    def latest_ms(self) -> int:
        """The time from which retention counts (Kafka: `largestTimestamp`)."""
        return self.max_timestamp if self.max_timestamp > NO_TIMESTAMP else self.modified_ms

    def append(self, chunk: Buffer, headers: Sequence[BatchHeader]) -> None:
        """Append whole batches with the given headers. Raises DiskError, in which case nothing was appended."""
        if self._is_torn:
            self._truncate_torn_write()
        try:
            self._disk.append(self.path, (chunk,))
        except DiskError:
            self._is_torn = True
            self._truncate_torn_write()
            raise
        for header in headers:
            self._index_batch(header)

    def _truncate_torn_write(self) -> None:
        """Truncate a partial write, so that the next batch follows the last complete one."""
        if self._disk.size(self.path) > self.size_bytes:
            self._disk.truncate(self.path, self.size_bytes)
        self._is_torn = False

    def _index_batch(self, header: BatchHeader) -> None:
        """Account for a batch at the end of the file, adding index entries every `index_interval_bytes`."""
        size_bytes = header.size_bytes
        if header.max_timestamp > self.max_timestamp:
            self.max_timestamp = header.max_timestamp
            self._max_timestamp_offset = header.last_offset
        if self.size_bytes == 0:
            self.first_timestamp = header.max_timestamp
        if self._unindexed_bytes > self.index_interval_bytes:
            self._index.append(header.last_offset - self.base_offset, self.size_bytes)
            self._index_timestamp()
            self._unindexed_bytes = 0
        self._unindexed_bytes += size_bytes
        self.size_bytes += size_bytes
        self.next_offset = header.next_offset

    def _index_timestamp(self) -> None:
        keys = self._time_index.keys
        if self.max_timestamp > (keys[-1] if keys else NO_TIMESTAMP):
            self._time_index.append(self.max_timestamp, self._max_timestamp_offset - self.base_offset)

    def write_indexes(self, is_final: bool) -> None:
        """Write pending index entries. `is_final` first adds the largest timestamp, as Kafka does on a roll."""
        if is_final:
            self._index_timestamp()
        self._index.write_pending()
        self._time_index.write_pending()

    # Lookups and reads

    def read(self, offset: int, max_bytes: int, end_offset: int, at_least_one: bool) -> tuple[bytes, int]:
        """Return whole batches from the one containing `offset` up to the one containing `end_offset`, exclusive.

        Returns at most `max_bytes`, except that `at_least_one` allows an oversized first batch. The second value is the
        offset after the last batch. Checksums are not verified.
        """
        start = self.locate(offset)
        if end_offset >= self.next_offset:
            end, next_offset = self.size_bytes, self.next_offset
        else:
            end, next_offset = self.locate(end_offset), end_offset
        if end - start > max_bytes:
            end, next_offset = self._last_boundary(start, max_bytes, at_least_one)
        if end <= start:
            return b"", offset
        self._cache_position(next_offset, end)
        content = self._disk.read(self.path, start, end - start)
        if len(content) != end - start:
            missing = end - start - len(content)
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"{self.path} is {missing} bytes shorter than it was")
        return content, next_offset

    def read_partial_batch(self, offset: int, whole_bytes: int, max_bytes: int, end_offset: int) -> bytes:
        """Return the bytes from the end of a read up to `max_bytes`, if that limit is within the next batch."""
        if self.size_bytes <= max_bytes:
            return b""
        try:
            start = self.locate(offset)
            if self.locate(end_offset) - start <= max_bytes:
                return b""
        except KafkaError:  # a later header is corrupt, and the read that reaches it reports that
            return b""
        content = self._disk.read(self.path, start + whole_bytes, max_bytes - whole_bytes)
        if len(content) < LENGTH_OFFSET:
            return content
        length = int.from_bytes(content[LENGTH_OFFSET - 4 : LENGTH_OFFSET], signed=True)
        # If the batch would have fit, the read stopped before it because it is corrupt.
        return content if LENGTH_OFFSET + length > len(content) else b""

    def locate(self, offset: int) -> int:
        """Return the position of the batch that contains an offset, or the file size for a later offset."""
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
        for found, (base_offset, length, delta), _ in self._walk(start, _HEAD.size):
            if base_offset + delta >= offset:
                return found
            if base_offset + delta + 1 == offset:  # do not read the next header, which may be corrupt
                return found + length + LENGTH_OFFSET
        raise self._corruption_error(f"no batch holds offset {offset}")

    def headers(self, position: int) -> Iterator[tuple[int, BatchHeader]]:
        """Yield the position and header of each batch from `position` on. Raises KafkaError(CORRUPT_MESSAGE)."""
        for found, _, head in self._walk(position, HEADER.size):
            yield found, read_header(head)

    def read_batch(self, position: int, header: BatchHeader) -> bytes:
        """Read the batch at `position`."""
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
            for position, (base_offset, length, last_offset_delta), _ in self._walk(end, _HEAD.size):
                batch_end = position + length + LENGTH_OFFSET
                if batch_end > limit and not (wants_one and position == start):
                    return position, base_offset
                end, next_offset = batch_end, base_offset + last_offset_delta + 1
        except KafkaError:
            if end == start:
                raise
        return end, next_offset

    def _walk(self, position: int, head_bytes: int) -> Iterator[tuple[int, tuple[int, ...], bytes]]:
        """Yield the position, the `_HEAD` fields and the first `head_bytes` of each batch from `position` on.

        The bodies of large batches are not read. Raises KafkaError(CORRUPT_MESSAGE) at an invalid header.
        """
        block = b""
        block_start = block_end = position
        while position < self.size_bytes:
            if position + head_bytes > block_end:
                block = self._disk.read(self.path, position, _WALK_BLOCK_BYTES)
                block_start, block_end = position, position + len(block)
                if position + head_bytes > block_end:
                    raise self._corruption_error(f"no batch begins at byte {position}")
            head = block[position - block_start : position - block_start + head_bytes]
            fields = _HEAD.unpack_from(head)
            size_bytes = fields[1] + LENGTH_OFFSET
            if size_bytes < HEADER.size or position + size_bytes > self.size_bytes:
                raise self._corruption_error(f"no batch of {size_bytes} bytes begins at byte {position}")
            yield position, fields, head
            position += size_bytes

    def _corruption_error(self, reason: str) -> KafkaError:
        return KafkaError(ErrorCode.CORRUPT_MESSAGE, f"{self.path} is damaged: {reason}")

    def find_corruption(self, offset: int, epoch_at: Callable[[int], int], has_gaps: bool) -> int | None:
        """Return the offset of the corrupt batch that blocks reads of `offset`, or None if there is none.

        Only the batches between the surrounding index entries are checked.
        """
        self._positions.clear()  # they may have come from a corrupt header
        entry = self._index.floor(offset - self.base_offset) - 1
        position, first_offset = 0, self.base_offset
        if entry >= 0:
            position, first_offset = self._index.values[entry], self.base_offset + self._index.keys[entry]
        end, end_offset = self.size_bytes, self.next_offset
        if entry + 3 < len(self._index):
            end, end_offset = self._index.values[entry + 3], self.base_offset + self._index.keys[entry + 3]
        content = self._disk.read(self.path, position, end - position)
        valid_bytes = valid_prefix_size(content, first_offset, end_offset, epoch_at, has_gaps=has_gaps)
        if valid_bytes == end - position:
            return None
        last = None
        for _, header in iterate_headers(content[:valid_bytes]):
            last = header
        return first_offset if last is None else last.next_offset

    def is_intact_from(self, offset: int, epochs: LeaderEpochs, *, has_gaps: bool) -> bool:
        """Scan the file without changing it. Batches below `offset` may be too old to have a known epoch."""
        next_offset = self.base_offset
        for header, is_valid in walk_batches(self._disk, self.path):
            if not is_valid or not _follows(header, next_offset, has_gaps):
                return False
            if header.last_offset >= offset and header.leader_epoch != epochs.epoch_at(header.last_offset):
                return False
            next_offset = header.next_offset
        return next_offset == self.next_offset

    def _cache_position(self, offset: int, position: int) -> None:
        positions = self._positions
        positions[offset] = position
        if len(positions) > _POSITION_CACHE_SIZE:
            positions.popitem(last=False)

    # Truncation and recovery

    def truncate_to(self, offset: int) -> None:
        """Remove the batch that contains `offset` and all later ones, from the log file and the indexes."""
        position = self.locate(offset)
        if position < self.size_bytes:
            self._disk.truncate(self.path, position)
            self._index.truncate_from_value(position)
            self._time_index.truncate_from_value(offset - self.base_offset)
            self.aborted.truncate_to(offset)
            self.size_bytes = position
            self._load_tail()

    def seal(self, epochs: LeaderEpochs) -> SegmentSeal:
        """Return the segment's current bounds and index checksums, for the checkpoint."""
        last_epoch = epochs.epoch_at(self.next_offset - 1)
        checksums = (self._index.checksum, self._time_index.checksum, self.aborted.checksum)
        return SegmentSeal(self.base_offset, self.next_offset, last_epoch, self.size_bytes, *checksums)

    def load(self, seal: SegmentSeal, epochs: LeaderEpochs) -> bool:
        """Load the segment without a scan. Returns False if its files do not match the seal.

        The end offset comes from the last batch, whose checksum is verified.
        """
        self.size_bytes = self._disk.size(self.path)
        if self.size_bytes != seal.size_bytes or not (
            self._index.load(seal.index_checksum)
            and self._time_index.load(seal.time_index_checksum)
            and self.aborted.load(seal.aborted_checksum)
        ):
            return False
        try:
            last_position = self._load_tail()
        except KafkaError:
            return False
        if self.next_offset != seal.next_offset:
            return False
        if self.size_bytes == 0:
            return True
        last = check_batch(self._disk.read(self.path, last_position, self.size_bytes - last_position))
        return last is not None and last.leader_epoch == seal.last_epoch == epochs.epoch_at(last.last_offset)

    def recover(self, epochs: LeaderEpochs, synced_offset: int, end: SegmentEnd, *, has_gaps: bool) -> ScanResult:
        """Scan every batch, rebuild the indexes, and truncate the file after the last valid batch.

        Offsets must be contiguous unless the log is compacted, and leader epochs must not decrease: after a power loss,
        valid batches from before a truncation can reappear after newer ones. A corrupt batch below `synced_offset` is
        left in place if the next batch is consistent, because the later records were durable too.
        """
        self._index.reset()
        self._time_index.reset()
        self._reset_state()
        found = ScanResult()
        last_epoch = epochs.epoch_at(self.base_offset - 1)
        suspect: BatchHeader | None = None  # the next batch decides whether this one is corrupt
        is_corrupt = False
        for header, is_valid in walk_batches(self._disk, self.path):
            if suspect is not None:
                if not is_valid or header.leader_epoch < last_epoch or header.base_offset <= self.next_offset:
                    break
                is_corrupt = (
                    is_corrupt
                    or header.leader_epoch < suspect.leader_epoch
                    or not _follows(header, suspect.next_offset, has_gaps)
                )
                if not is_corrupt:
                    last_epoch = self._accept_batch(suspect, last_epoch, found)
                elif header.base_offset <= synced_offset:
                    self._skip_corrupt_batch(suspect, header.base_offset, found)
                else:
                    break
                suspect = None
            is_known_epoch = header.leader_epoch == epochs.epoch_at(header.last_offset)
            found.has_known_epochs = found.has_known_epochs and is_known_epoch
            is_expected = header.base_offset == self.next_offset and (
                is_known_epoch or header.leader_epoch == last_epoch
            )
            is_plausible = is_valid and header.leader_epoch >= last_epoch
            if is_plausible and is_expected:
                last_epoch = self._accept_batch(header, last_epoch, found)
            else:
                suspect, is_corrupt = header, not (is_plausible and _follows(header, self.next_offset, has_gaps))
        if suspect is not None and not is_corrupt and end.allows(suspect):
            self._accept_batch(suspect, last_epoch, found)
        self.aborted.reset(found.has_markers)
        if self.size_bytes < self._disk.size(self.path):
            self._disk.truncate(self.path, self.size_bytes)
        return found

    def _accept_batch(self, header: BatchHeader, last_epoch: int, found: ScanResult) -> int:
        """Index a scanned batch and return its leader epoch."""
        found.has_markers = found.has_markers or header.is_control
        if header.leader_epoch > last_epoch:
            found.epoch_starts.append(EpochStart(header.leader_epoch, self.next_offset))
        self._index_batch(header)
        return header.leader_epoch

    def _skip_corrupt_batch(self, header: BatchHeader, next_offset: int, found: ScanResult) -> None:
        """Leave a corrupt batch in place, and continue at `next_offset`."""
        if found.corrupt_offset is None:
            found.corrupt_offset = self.next_offset
        self.size_bytes += header.size_bytes
        self._unindexed_bytes += header.size_bytes
        self.next_offset = next_offset

    def _load_tail(self) -> int:
        """Restore the in-memory state from the indexes and the batches after their last entries.

        Returns the position of the last batch.
        """
        size_bytes = self.size_bytes
        self._reset_state()
        if len(self._time_index):
            self.max_timestamp = self._time_index.keys[-1]
            self._max_timestamp_offset = self.base_offset + self._time_index.values[-1]
        start = self._index.values[-1] if len(self._index) else 0
        self.size_bytes = size_bytes  # the limit for `_walk`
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

    def _reset_state(self) -> None:
        self.size_bytes = 0
        self.next_offset = self.base_offset
        self.first_timestamp = NO_TIMESTAMP
        self.max_timestamp = NO_TIMESTAMP
        self._max_timestamp_offset = self.base_offset
        self._unindexed_bytes = 0
        self._positions.clear()


def _follows(header: BatchHeader, next_offset: int, has_gaps: bool) -> bool:
    return header.base_offset == next_offset or (has_gaps and header.base_offset > next_offset)
