"""Compacts one log in small steps (Kafka: `Cleaner`).

It maps each key in the dirty range to its last offset, rewrites the segments, and swaps them in. Offsets do not change:

    before   0:a=1  1:b=1  2:a=2  3:b=null  4:c=1
    after                  2:a=2  3:b=null  4:c=1

It preserves:

- Checksums. A corrupt batch stops compaction instead of being rewritten with a valid checksum.
- Offsets. The header of a segment's last batch is kept, so that consumers reach the log end (KAFKA-17076).
- Idempotence. The header of each producer's last batch is kept for its sequence numbers.
- Transactions. Open ones are untouched. Aborted records are removed and supersede nothing, so a compacted segment needs
  no transaction index. A marker outlives its records by `delete.retention.ms`. As in Kafka, a follower that is away
  for longer misses it, and keeps the transaction open.
- Tombstones, for `delete.retention.ms` after their first compaction (KIP-534).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.long_work import LongWork
from fencepost.protocol.records import (
    BatchHeader,
    RebuiltBatch,
    Record,
    check_copied_batches,
    read_batch_records,
    read_header,
    read_in_chunks,
    rebuild_batch,
)
from fencepost.server.storage.cleaning_plan import DirtyRange, group_segments
from fencepost.server.storage.log import Log
from fencepost.server.storage.segment import NO_TIMESTAMP, Segment

STEP_BYTES = 64 * 1024
"""Bytes to read between two yields, which is a few milliseconds of work."""

STEP_RECORDS = 1_000
"""Records to process between two yields, however small they are."""

_KEY_OVERHEAD_BYTES = 150
"""The memory used by one offset map entry, excluding the key itself."""


_KEPT_RANGES_MAX = 200


class KeptOffsets:
    """The offsets that a compaction retained, for the trace. `ranges` is complete from the offset `complete_from`."""

    def __init__(self) -> None:
        self.ranges: deque[list[int]] = deque()
        self.complete_from = 0
        self.keyless: list[int] = []
        """The offsets that were left out for having no key. The caller empties it between steps."""
        self.expired_markers: list[int] = []
        """The same for transaction markers."""

    def add(self, offset: int) -> None:
        """Add an offset above all earlier ones."""
        if self.ranges and self.ranges[-1][1] == offset:
            self.ranges[-1][1] += 1
            return
        self.ranges.append([offset, offset + 1])
        if len(self.ranges) > _KEPT_RANGES_MAX:
            self.complete_from = self.ranges.popleft()[1]


def compact(log: Log, dirty: DirtyRange, now_ms: int, kept: KeptOffsets | None = None) -> Iterator[str | None]:
    """Compact the dirty range of a log. Yields None to let other tasks run, or a path that the caller must sync.

    The caller may stop at any yield. Compaction aborts if the log is truncated or segments are deleted meanwhile.
    Raises KafkaError, after removing the unfinished segment, if the log cannot be read, and DiskError if the disk
    fails.
    """
    invalidations = log.cleaning.invalidations
    try:
        for step in _compaction_steps(log, dirty, now_ms, kept or KeptOffsets()):
            yield step
            if log.cleaning.invalidations != invalidations:
                log.cleaning.discard_unfinished()
                return
    except KafkaError:
        log.cleaning.discard_unfinished()
        raise


def _compaction_steps(log: Log, dirty: DirtyRange, now_ms: int, kept: KeptOffsets) -> Iterator[str | None]:
    settings = log.settings
    offset_map = _OffsetMap(settings.cleaning.key_memory_bytes)
    aborted = _AbortedTransactions(log)
    yield from _build_offset_map(log, dirty, offset_map, aborted)
    end_offset = min(dirty.end_offset, offset_map.end_offset)
    closed = [segment for segment in log.cleaning.closed_segments if segment.next_offset <= dirty.end_offset]
    cleaner = _SegmentCleaner(log, offset_map, aborted, now_ms, kept)
    for sources in group_segments(closed, end_offset, settings.segment_bytes, settings.index_bytes_max):
        cleaned = log.cleaning.begin_segment(sources[0].base_offset, settings)
        yield from cleaner.rewrite(sources, cleaned)
        if len(sources) > 1 or cleaner.has_changed:
            yield cleaned.path
            log.cleaning.swap_in(sources, cleaned)
        else:
            log.cleaning.discard_unfinished()
    log.cleaning.set_cleaned_offset(end_offset)


def dirty_range(log: Log, stable_offset: int, now_ms: int) -> DirtyRange:
    """Return the range to compact, which excludes records that are unsynced or beyond the last stable offset."""
    limit_offset = min(stable_offset, log.recovery_point)
    if log.settings.has_safeguards and _has_restorable_loss(log):
        limit_offset = 0  # merging segments would hide the gap, and leave no place for a restored file
    return log.cleaning.find_dirty_range(log.settings, limit_offset, now_ms, log.log_start_offset)


def _has_restorable_loss(log: Log) -> bool:
    """A leader's loss stays recorded after retention or DeleteRecords has removed the damaged segment."""
    if log.data_loss is None:
        return False
    return log.data_loss.offset >= min(log.log_start_offset, log.segments[0].base_offset)


class _OffsetMap:
    """Maps each key in the dirty range to its last offset, up to a memory limit (Kafka: `SkimpyOffsetMap`)."""

    def __init__(self, memory_bytes: int) -> None:
        self._offsets: dict[bytes, int] = {}
        self._free_bytes = memory_bytes
        self.end_offset = 0
        """The map covers all dirty records below this offset."""

    @property
    def is_full(self) -> bool:
        return self._free_bytes <= 0

    def add_batch(self, batch: bytes, header: BatchHeader) -> Iterator[None]:
        """Add the keys of a batch, stopping when the map is full."""
        for record in _records_with_yields(batch, header):
            if record is None:
                yield
                continue
            # A record with an invalid offset delta must not supersede records in later batches.
            if record.key is not None and record.offset <= header.last_offset:
                if record.key not in self._offsets:
                    self._free_bytes -= _KEY_OVERHEAD_BYTES + len(record.key)
                self._offsets[record.key] = record.offset
            if self.is_full:
                self.end_offset = min(max(record.offset, header.base_offset) + 1, header.next_offset)
                return

    def is_superseded(self, key: bytes, offset: int) -> bool:
        return offset < self._offsets.get(key, -1)


class _AbortedTransactions:
    """The offset ranges of aborted transactions. Below the last stable offset, these are final."""

    def __init__(self, log: Log) -> None:
        self._ranges: dict[int, list[tuple[int, int]]] = {}
        for segment in log.segments:
            for entry in segment.aborted.entries:
                self._ranges.setdefault(entry.producer_id, []).append((entry.first_offset, entry.last_offset))

    def is_aborted(self, header: BatchHeader) -> bool:
        ranges = self._ranges.get(header.producer_id, ()) if header.is_transactional else ()
        return any(first <= header.base_offset < last for first, last in ranges)


def _build_offset_map(
    log: Log, dirty: DirtyRange, offset_map: _OffsetMap, aborted: _AbortedTransactions
) -> Iterator[None]:
    """Add the keys of the dirty range to the map, stopping early if it fills up."""
    start_offset = max(dirty.first_offset, log.log_start_offset)
    bytes_since_yield = 0
    for segment in log.cleaning.closed_segments:
        if not start_offset < segment.next_offset <= dirty.end_offset:
            continue
        for position, header in segment.headers(segment.locate(start_offset)):
            if not header.is_control and not aborted.is_aborted(header):
                batch = _read_verified(segment, position, header)
                yield from offset_map.add_batch(batch, header)
            if offset_map.is_full:
                return
            offset_map.end_offset = header.next_offset
            bytes_since_yield += header.size_bytes
            if bytes_since_yield >= STEP_BYTES:
                bytes_since_yield = 0
                yield


def _read_verified(segment: Segment, position: int, header: BatchHeader) -> bytes:
    """Read a batch and verify its checksum, because rewriting it would hide any corruption.

    Raises KafkaError(CORRUPT_MESSAGE).
    """
    batch = segment.read_batch(position, header)
    if check_copied_batches(memoryview(batch)) != [(0, header)]:
        raise KafkaError(
            ErrorCode.CORRUPT_MESSAGE, f"repeated reads of the batch at offset {header.base_offset} differ"
        )
    return batch


def _records_with_yields(batch: bytes, header: BatchHeader) -> Iterator[Record | None]:
    """Yield the records of a batch, with a periodic None to let other tasks run: a small batch can hold very many."""
    for number, records in enumerate(read_in_chunks(batch, 0, header)):
        if number:
            yield None
        for count, record in enumerate(records, 1):
            yield record
            if count % STEP_RECORDS == 0:
                yield None


class _SegmentCleaner:
    """Filters batches in log order and writes those that are retained (Kafka: `Cleaner.cleanInto`)."""

    def __init__(
        self, log: Log, offset_map: _OffsetMap, aborted: _AbortedTransactions, now_ms: int, kept: KeptOffsets
    ) -> None:
        self._kept = kept
        self._end_offset = offset_map.end_offset
        self._offset_map = offset_map
        self._aborted = aborted
        self._now_ms = now_ms
        self._has_safeguards = log.settings.has_safeguards
        self._horizon_ms = now_ms + log.settings.cleaning.delete_retention_ms
        self._last_offsets = frozenset(state.batches[-1].last_offset for _, state in log.producers if state.batches)
        self._marker_only_epochs = {
            producer_id: state.epoch for producer_id, state in log.producers if not state.batches
        }
        """The epochs of producers whose state comes only from a marker, whose header is therefore retained."""
        self._ongoing: dict[int, None] = {}
        """Producers for which this compaction has seen batches, even empty ones, since their last marker."""
        self.has_changed = False

    def rewrite(self, sources: Sequence[Segment], cleaned: Segment) -> Iterator[None]:
        """Copy the retained records of `sources` into `cleaned`."""
        self.has_changed = False
        end_offset = sources[-1].next_offset
        chunks: list[bytes] = []
        headers: list[BatchHeader] = []
        bytes_since_yield = 0
        for segment in sources:
            for position, header in segment.headers(0):
                batch = _read_verified(segment, position, header)
                kept = yield from self._filter_batch(batch, header, is_last=header.next_offset >= end_offset)
                bytes_since_yield += header.size_bytes
                if kept is None:
                    self.has_changed = True
                else:
                    self.has_changed = self.has_changed or kept is not batch
                    chunks.append(kept)
                    headers.append(read_header(kept))
                if bytes_since_yield >= STEP_BYTES:
                    bytes_since_yield = 0
                    if headers:
                        cleaned.append(b"".join(chunks), headers)
                        chunks, headers = [], []
                    yield
        if headers:
            cleaned.append(b"".join(chunks), headers)

    def _filter_batch(self, batch: bytes, header: BatchHeader, *, is_last: bool) -> LongWork[bytes | None]:
        """Return the filtered batch: the same object if it is unchanged, or None if it is discarded."""
        if header.is_control:
            marker = self._filter_marker(batch, header) if header.record_count else None
            if marker is not None:
                self._kept.add(header.base_offset)
                return marker
            if header.record_count:
                self._kept.expired_markers.append(header.base_offset)
            is_producers_last = self._marker_only_epochs.get(header.producer_id) == header.producer_epoch
            return self._filter_empty(batch, header, is_last=is_last, is_producers_last=is_producers_last)
        if header.is_transactional:
            self._ongoing[header.producer_id] = None
        count, has_tombstones = 0, False
        if not self._aborted.is_aborted(header):
            for record in _records_with_yields(batch, header):
                if record is None:
                    yield
                elif self._should_retain(record, header):
                    count += 1
                    self._kept.add(record.offset)
                    has_tombstones = has_tombstones or record.value is None
                elif record.key is None:
                    self._kept.keyless.append(record.offset)
        if not count:
            is_producers_last = header.last_offset in self._last_offsets
            return self._filter_empty(batch, header, is_last=is_last, is_producers_last=is_producers_last)
        # Kafka sets the delete horizon even beyond the offset map, while the key's older values are still there.
        is_deferred = self._has_safeguards and header.next_offset > self._offset_map.end_offset
        has_new_tombstones = header.delete_horizon_ms is None and has_tombstones and not is_deferred
        if count == header.record_count and not has_new_tombstones:
            return batch
        return (yield from self._rebuild_batch(batch, header, self._horizon_ms if has_new_tombstones else None))

    def _filter_empty(
        self, batch: bytes, header: BatchHeader, *, is_last: bool, is_producers_last: bool
    ) -> bytes | None:
        """Return the header of a batch without retained records, or None if nothing needs it."""
        if is_producers_last or header.next_offset == self._end_offset:
            return bytes(rebuild_batch(header, ())) if header.record_count else batch
        if not is_last:
            return None
        # Kafka drops this header. It only marks the segment's end, so it must not affect retention or transactions.
        blank = replace(
            header, attributes=0, max_timestamp=NO_TIMESTAMP, producer_id=-1, producer_epoch=-1, base_sequence=-1
        )
        return batch if blank == header and not header.record_count else bytes(rebuild_batch(blank, ()))

    def _rebuild_batch(self, batch: bytes, header: BatchHeader, horizon_ms: int | None) -> LongWork[bytes]:
        """Rebuild a batch from its retained records. They are decoded again, because they may not fit in memory."""
        rebuilt = RebuiltBatch(header, horizon_ms)
        kept: list[Record] = []
        for record in _records_with_yields(batch, header):
            if record is None:
                yield from rebuilt.add(kept)
                kept.clear()
                yield
            elif self._should_retain(record, header):
                kept.append(record)
        yield from rebuilt.add(kept)
        return bytes(rebuilt.finish())

    def _filter_marker(self, batch: bytes, header: BatchHeader) -> bytes | None:
        """Retain a marker while any batch of its transaction remains, or the transaction would appear open again."""
        has_batches = header.producer_id in self._ongoing
        self._ongoing.pop(header.producer_id, None)
        if has_batches:
            return batch
        if header.delete_horizon_ms is None:
            return bytes(rebuild_batch(header, list(read_batch_records(batch, 0, header)), self._horizon_ms))
        return batch if self._now_ms < header.delete_horizon_ms else None

    def _should_retain(self, record: Record, header: BatchHeader) -> bool:
        if record.offset >= self._offset_map.end_offset:
            return True  # not covered by the offset map
        if record.key is None or self._offset_map.is_superseded(record.key, record.offset):
            return False
        horizon_ms = header.delete_horizon_ms
        return record.value is not None or horizon_ms is None or self._now_ms < horizon_ms
