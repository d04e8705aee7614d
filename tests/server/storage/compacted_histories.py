"""Helpers for compaction tests: write keyed records, compact to completion, and read the result."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise

from log_histories import NOW_MS, SMALL_SEGMENTS, append, headers_of, read_all

from fencepost.base.config.configs import Configs
from fencepost.protocol.records import Record, build_batch, read_records
from fencepost.server.storage import Log, compact, dirty_range
from memory_disk import MemoryDisk

COMPACTED = SMALL_SEGMENTS.for_topic({"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"})
DAY_MS = 86_400_000


@dataclass(frozen=True)
class KeyedRecord:
    """A record to write. A value of None is a tombstone."""

    key: str
    value: str | None
    producer: int = -1


def compacted(**overrides: str) -> Configs:
    """Return the configs of a compacted topic. `delete_retention_ms="5"` sets delete.retention.ms=5."""
    return COMPACTED.for_topic({name.replace("_", "."): value for name, value in overrides.items()})


def write(
    log: Log, *records: KeyedRecord, sequences: dict[int, int] | None = None, timestamp_ms: int = NOW_MS
) -> bytes:
    """Append one producer's records as a batch, and return the batch as written."""
    producer = records[0].producer
    sequence = -1
    if producer >= 0:
        assert sequences is not None
        sequence = sequences.get(producer, 0)
        sequences[producer] = sequence + len(records)
    batch = build_batch(
        [(one.key.encode(), None if one.value is None else one.value.encode(), ()) for one in records],
        timestamp_ms=timestamp_ms,
        producer_id=producer,
        producer_epoch=0 if producer >= 0 else -1,
        base_sequence=sequence,
    )
    append(log, batch)
    return bytes(batch)


def compact_fully(log: Log, disk: MemoryDisk, now_ms: int = NOW_MS) -> bool:
    """Compact the log if it is due, syncing as the log cleaner does. Returns whether it was due."""
    dirty = dirty_range(log, log.log_end_offset, now_ms)
    if not dirty.is_due(log.settings.cleaning):
        return False
    for path in compact(log, dirty, now_ms):
        if path is not None:
            disk.sync_now(path)
    return True


def records_of(log: Log) -> list[Record]:
    return list(read_records(walk(log)))


def walk(log: Log) -> bytes:
    """Read the whole log, asserting that offsets only increase and that the reader reaches the end."""
    content = bytearray()
    offset = log.log_start_offset
    while offset < log.log_end_offset:
        part = log.read(offset, 700, log.log_end_offset, at_least_one=True)
        headers = headers_of(part)
        assert headers, f"a reader at {offset} never reaches {log.log_end_offset}"
        assert headers[0].last_offset >= offset
        assert all(a.next_offset <= b.base_offset for a, b in pairwise(headers))
        offset = headers[-1].next_offset
        content += part
    return bytes(content)


def latest(records: list[Record]) -> dict[bytes | None, bytes]:
    """Return the last value of every key, omitting deleted keys."""
    values: dict[bytes | None, bytes] = {}
    for record in records:
        if record.value is None:
            values.pop(record.key, None)
        else:
            values[record.key] = record.value
    return values


__all__ = [
    "COMPACTED",
    "DAY_MS",
    "KeyedRecord",
    "compact_fully",
    "compacted",
    "latest",
    "read_all",
    "records_of",
    "write",
]
