"""Cheap summaries of record batches for the trace."""

from __future__ import annotations

from collections.abc import Sequence
from zlib import crc32

from fencepost.base.errors import KafkaError
from fencepost.base.ports import Buffer
from fencepost.protocol.records.header import HEADER, LENGTH_OFFSET, MAGIC, BatchHeader, iterate_headers, read_header
from fencepost.protocol.records.record import read_batch_records, read_bytes, read_deltas_and_key, read_varint

_PREVIEW_BYTES = 40
_UNREADABLE = read_header(HEADER.pack(-1, -LENGTH_OFFSET, -1, MAGIC, 0, 0, -1, -1, -1, -1, -1, -1, 0))


def claimed_header(records: Buffer | None) -> BatchHeader:
    """Return the header of an unvalidated batch, or a placeholder without records if it is unreadable."""
    if records is None or len(records) < HEADER.size:
        return _UNREADABLE
    header = read_header(records)
    return header if header.magic == MAGIC else _UNREADABLE


def first_record_preview(batch: Buffer, header: BatchHeader) -> tuple[str, str, int]:
    """Return the start of the first key and value, and their CRC-32; nothing for a compressed or malformed batch."""
    if header.compression:
        return "", "", -1
    view = memoryview(batch)
    try:
        _, cursor = read_varint(view, HEADER.size)
        _, _, key, cursor = read_deltas_and_key(view, cursor)
        value, _ = read_bytes(view, cursor)
    except (IndexError, ValueError):
        return "", "", -1
    return _preview(key), _preview(value), crc32(value or b"", crc32(key or b""))


def _preview(content: Buffer | None) -> str:
    if not content:
        return ""
    shown = bytes(content[:_PREVIEW_BYTES])
    text = shown.decode(errors="backslashreplace")
    if not text.isprintable():
        text = repr(shown)[2:-1]
    return text if len(content) <= _PREVIEW_BYTES else f"{text}..."


def first_record_checksum(batch: Buffer, header: BatchHeader) -> int:
    """Return the CRC-32 of the first key and value, decompressing them if needed; -1 for a malformed batch."""
    if not header.compression or header.size_bytes != len(batch):
        return first_record_preview(batch, header)[2]
    try:
        first = next(read_batch_records(batch, 0, header), None)
    except KafkaError:
        return -1
    return -1 if first is None else crc32(first.value or b"", crc32(first.key or b""))


def visible_records(records: Buffer, from_offset: int, aborted: Sequence[tuple[int, int]]) -> tuple[int, BatchHeader]:
    """Return how many fetched records a consumer passes to its application, and the last batch's header.

    `aborted` has the producer ID and first offset of each transaction that the consumer skips.
    """
    upcoming = sorted(aborted, key=lambda transaction: -transaction[1]) if aborted else []
    skipping: set[int] = set()
    count, header = 0, _UNREADABLE
    for _, header in iterate_headers(records):
        while upcoming and upcoming[-1][1] <= header.last_offset:
            skipping.add(upcoming.pop()[0])
        if header.is_control:
            skipping.discard(header.producer_id)
        elif not (header.producer_id in skipping and header.is_transactional):
            count += min(header.record_count, header.next_offset - from_offset)
    return count, header
