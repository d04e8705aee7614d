"""Compacts one log in small steps (Kafka: `Cleaner`).

It maps each key in the dirty section to its last offset, rewrites the segments, and swaps them in. It preserves:

- Checksums. A corrupt batch stops compaction instead of being rewritten with a valid checksum.
- Offsets. The header of a segment's last batch is kept, so that consumers reach the log end (KAFKA-17076).
- Idempotence. The header of each producer's last batch is kept for its sequence numbers.
- Transactions. Open ones are untouched. Aborted records are removed and supersede nothing, so a compacted segment needs
  no transaction index. A marker outlives its records by `delete.retention.ms`.
- Tombstones, for `delete.retention.ms` after their first compaction (KIP-534).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.long_work import LongWork
from fencepost.protocol.records import (
    BatchHeader,
    RebuiltBatch,
    Record,
    check_copied_batches,
    read_batch_records,
    read_header,
    read_in_pieces,
    rebuild_batch,
)
from fencepost.server.storage.cleaning_plan import DirtyRange, group_segments
from fencepost.server.storage.log import Log
from fencepost.server.storage.segment import Segment

STEP_BYTES = 64 * 1024
"""How much is read between two pauses: some milliseconds of work."""

STEP_RECORDS = 1_000
"""How many records are looked at between two pauses, however small they are."""

_KEY_OVERHEAD_BYTES = 150
"""What remembering one key costs beside its own bytes."""


def compact(log: Log, dirt: DirtyRange, now_ms: int) -> Iterator[str | None]:
    """Compact the dirty part of a log. Yields None where others may go on, or a path that must be synced first.

    Whoever drives it may stop at any yield; it ends by itself when the log loses its head or its tail meanwhile.
    Raises KafkaError when the log cannot be read, with nothing half done left; DiskError when the disk fails.
    """
    losses = log.cleaning.losses
    try:
        for step in _steps(log, dirt, now_ms):
            yield step
            if log.cleaning.losses != losses:
                log.cleaning.give_up()
                return
    except KafkaError:
        log.cleaning.give_up()
        raise


def _steps(log: Log, dirt: DirtyRange, now_ms: int) -> Iterator[str | None]:
    settings = log.settings
    keys = _KeyOffsets(settings.cleaning.key_memory_bytes)
    aborted = _AbortedRecords(log)
    yield from _learn_keys(log, dirt, keys, aborted)
    end_offset = min(dirt.end_offset, keys.end_offset)
    closed = [segment for segment in log.cleaning.closed_segments if segment.next_offset <= dirt.end_offset]
    retention = _Retention(log, keys, aborted, now_ms)
    for sources in group_segments(closed, end_offset, settings.segment_bytes, settings.index_bytes_max):
        cleaned = log.cleaning.begin_segment(sources[0].base_offset, settings)
        yield from retention.rewrite(sources, cleaned)
        if len(sources) > 1 or retention.has_changed:
            yield cleaned.path
            log.cleaning.swap_in(sources, cleaned)
        else:
            log.cleaning.give_up()
    log.cleaning.go_on_at(end_offset)


def dirty_range(log: Log, stable_offset: int, now_ms: int) -> DirtyRange:
    """Measure what there is to compact: nothing undecided (beyond the last stable offset), nothing unsynced."""
    return log.cleaning.find_dirty_range(log.settings, min(stable_offset, log.recovery_point), now_ms)


class _KeyOffsets:
    """The last offset of every key in the dirty part, as far as memory reaches (class SkimpyOffsetMap)."""

    def __init__(self, memory_bytes: int) -> None:
        self._offsets: dict[bytes, int] = {}
        self._room_bytes = memory_bytes
        self.end_offset = 0
        """Everything dirty below it is known."""

    @property
    def is_full(self) -> bool:
        return self._room_bytes <= 0

    def learn(self, batch: bytes, header: BatchHeader) -> Iterator[None]:
        """Take in the keys of a batch, as far as memory reaches."""
        for record in _with_pauses(batch, header):
            if record is None:
                yield
                continue
            # A producer's wrong offset must not supersede what others wrote.
            if record.key is not None and record.offset <= header.last_offset:
                if record.key not in self._offsets:
                    self._room_bytes -= _KEY_OVERHEAD_BYTES + len(record.key)
                self._offsets[record.key] = record.offset
            if self.is_full:
                self.end_offset = min(max(record.offset, header.base_offset) + 1, header.next_offset)
                return

    def is_superseded(self, key: bytes, offset: int) -> bool:
        return offset < self._offsets.get(key, -1)


class _AbortedRecords:
    """Which batches are of transactions that were aborted. Below the last stable offset that does not change."""

    def __init__(self, log: Log) -> None:
        self._spans: dict[int, list[tuple[int, int]]] = {}
        for segment in log.segments:
            for entry in segment.aborted.entries:
                self._spans.setdefault(entry.producer_id, []).append((entry.first_offset, entry.last_offset))

    def include(self, header: BatchHeader) -> bool:
        spans = self._spans.get(header.producer_id, ()) if header.is_transactional else ()
        return any(first <= header.base_offset < last for first, last in spans)


def _learn_keys(log: Log, dirt: DirtyRange, keys: _KeyOffsets, aborted: _AbortedRecords) -> Iterator[None]:
    """Read the dirty part up to its end, or up to the record where memory is full."""
    start_offset = max(dirt.first_offset, log.log_start_offset)
    work = 0
    for segment in log.cleaning.closed_segments:
        if not start_offset < segment.next_offset <= dirt.end_offset:
            continue
        for position, header in segment.headers(segment.locate(start_offset)):
            if not header.is_control and not aborted.include(header):
                batch = _read_sound(segment, position, header)
                yield from keys.learn(batch, header)
            if keys.is_full:
                return
            keys.end_offset = header.next_offset
            work += header.size_bytes
            if work >= STEP_BYTES:
                work = 0
                yield


def _read_sound(segment: Segment, position: int, header: BatchHeader) -> bytes:
    """Return a batch whose bytes are those that were once acknowledged: it will get a checksum of its own.

    Raises KafkaError(CORRUPT_MESSAGE).
    """
    batch = segment.read_batch(position, header)
    if check_copied_batches(memoryview(batch)) != [(0, header)]:
        raise KafkaError(
            ErrorCode.CORRUPT_MESSAGE, f"repeated reads of the batch at offset {header.base_offset} differ"
        )
    return batch


def _with_pauses(batch: bytes, header: BatchHeader) -> Iterator[Record | None]:
    """Yield the records of a batch, and None where others may go on: a small batch can hold very many."""
    for number, records in enumerate(read_in_pieces(batch, 0, header)):
        if number:
            yield None
        for count, record in enumerate(records, 1):
            yield record
            if count % STEP_RECORDS == 0:
                yield None


class _Retention:
    """Decides what stays, batch by batch in the order of the log, and writes it."""

    def __init__(self, log: Log, keys: _KeyOffsets, aborted: _AbortedRecords, now_ms: int) -> None:
        self._keys = keys
        self._aborted = aborted
        self._now_ms = now_ms
        self._horizon_ms = now_ms + log.settings.cleaning.delete_retention_ms
        self._last_offsets = frozenset(state.batches[-1].last_offset for _, state in log.producers if state.batches)
        self._epochs = {producer_id: state.epoch for producer_id, state in log.producers if not state.batches}
        """Of producers of whom only a marker is left to know."""
        self._open: dict[int, None] = {}
        """Producers of whose current transaction this compaction has met batches, if only headers."""
        self.has_changed = False

    def rewrite(self, sources: Sequence[Segment], cleaned: Segment) -> Iterator[None]:
        """Write what stays of some segments into one."""
        self.has_changed = False
        end_offset = sources[-1].next_offset
        chunks: list[bytes] = []
        headers: list[BatchHeader] = []
        work = 0
        for segment in sources:
            for position, header in segment.headers(0):
                batch = _read_sound(segment, position, header)
                kept = yield from self._keep(batch, header, is_last=header.next_offset >= end_offset)
                work += header.size_bytes
                if kept is None:
                    self.has_changed = True
                else:
                    self.has_changed = self.has_changed or kept is not batch
                    chunks.append(kept)
                    headers.append(read_header(kept))
                if work >= STEP_BYTES:
                    work = 0
                    if headers:
                        cleaned.append(b"".join(chunks), headers)
                        chunks, headers = [], []
                    yield
        if headers:
            cleaned.append(b"".join(chunks), headers)

    def _keep(self, batch: bytes, header: BatchHeader, *, is_last: bool) -> LongWork[bytes | None]:
        """Return what stays of a batch: itself when nothing has to change, None when all of it goes."""
        if header.is_control:
            return self._keep_marker(batch, header, is_last=is_last)
        if header.is_transactional:
            self._open[header.producer_id] = None
        count, has_tombstones = 0, False
        if not self._aborted.include(header):
            for record in _with_pauses(batch, header):
                if record is None:
                    yield
                elif self._stays(record, header):
                    count += 1
                    has_tombstones = has_tombstones or record.value is None
        if not count:
            is_needed = is_last or header.last_offset in self._last_offsets
            return (bytes(rebuild_batch(header, ())) if header.record_count else batch) if is_needed else None
        # What a tombstone supersedes goes first, which takes a compaction that knows it.
        is_known = header.next_offset <= self._keys.end_offset
        has_new_tombstones = header.delete_horizon_ms is None and has_tombstones and is_known
        if count == header.record_count and not has_new_tombstones:
            return batch
        return (yield from self._rebuilt(batch, header, self._horizon_ms if has_new_tombstones else None))

    def _rebuilt(self, batch: bytes, header: BatchHeader, horizon_ms: int | None) -> LongWork[bytes]:
        """Return a batch without the records that go. They are read again: those that stay may be too many to keep."""
        rebuilt = RebuiltBatch(header, horizon_ms)
        kept: list[Record] = []
        for record in _with_pauses(batch, header):
            if record is None:
                yield from rebuilt.add(kept)
                kept.clear()
                yield
            elif self._stays(record, header):
                kept.append(record)
        yield from rebuilt.add(kept)
        return bytes(rebuilt.finish())

    def _keep_marker(self, batch: bytes, header: BatchHeader, *, is_last: bool) -> bytes | None:
        """Keep a marker as long as a batch of its transaction is there: without it, that would be undecided again."""
        has_batches = header.producer_id in self._open
        self._open.pop(header.producer_id, None)
        if has_batches or is_last or self._epochs.get(header.producer_id) == header.producer_epoch:
            return batch
        if header.delete_horizon_ms is None:
            return bytes(rebuild_batch(header, list(read_batch_records(batch, 0, header)), self._horizon_ms))
        return batch if self._now_ms < header.delete_horizon_ms else None

    def _stays(self, record: Record, header: BatchHeader) -> bool:
        if record.offset >= self._keys.end_offset:
            return True  # beyond what this compaction knows of
        if record.key is None or self._keys.is_superseded(record.key, record.offset):
            return False
        horizon_ms = header.delete_horizon_ms
        return record.value is not None or horizon_ms is None or self._now_ms < horizon_ms
