"""Reads and patches the 61-byte header of a v2 record batch (KIP-98) without copying it.

    offset  0  base offset          int64   patched by the leader
    offset  8  batch length         int32   counts what follows this field
    offset 12  leader epoch         int32   patched by the leader
    offset 16  magic                int8    2
    offset 17  crc                  uint32  CRC-32C of everything from offset 21
    offset 21  attributes           int16   compression, timestamp type, transactional, control, delete horizon
    offset 23  last offset delta    int32
    offset 27  base timestamp       int64   milliseconds since 1970
    offset 35  max timestamp        int64
    offset 43  producer id          int64
    offset 51  producer epoch       int16
    offset 53  base sequence        int32
    offset 57  record count         int32

The CRC does not cover the two fields that the leader patches, so a broker never has to recompute it.
"""

from __future__ import annotations

from collections.abc import Iterator
from struct import Struct
from struct import error as struct_error

import msgspec

from fencepost.base.checksum import crc32c
from fencepost.base.limits import RECORD_BATCH_OVERHEAD_BYTES
from fencepost.base.ports import Buffer

HEADER = Struct(">qiibIhiqqqhii")
"""All fields of the header, in order."""

LENGTH_OFFSET = 12
"""The number of leading bytes that the batch length excludes."""

MAGIC_OFFSET = 16
"""The same in every format."""

CRC_OFFSET = 17
CHECKED_OFFSET = 21
"""The CRC covers the batch from here to its end."""

MAGIC = 2

COMPRESSION_MASK = 0x07
LOG_APPEND_TIME_FLAG = 0x08
TRANSACTIONAL_FLAG = 0x10
CONTROL_FLAG = 0x20
DELETE_HORIZON_FLAG = 0x40
"""The base timestamp holds the time from which compaction may remove the batch's tombstones (KIP-534)."""

SEQUENCE_MAX = 2**31 - 1

STAMP = Struct(">qii")
_ATTRIBUTES = Struct(">h")
_CRC = Struct(">I")
_LONG = Struct(">q")
_MAX_TIMESTAMP_OFFSET = 35

assert HEADER.size == RECORD_BATCH_OVERHEAD_BYTES


class HeaderFields(msgspec.Struct, frozen=True, gc=False):
    """The fields that a batch header stores."""

    base_offset: int
    size_bytes: int
    """The size of the whole batch, including the first 12 bytes."""
    leader_epoch: int
    magic: int
    crc: int
    attributes: int
    last_offset_delta: int
    base_timestamp: int
    max_timestamp: int
    producer_id: int
    producer_epoch: int
    base_sequence: int
    record_count: int


class BatchHeader(HeaderFields, frozen=True, gc=False):
    """A decoded batch header, with the values that follow from its fields.

    Only `read_header` computes them, so read the header again after patching a batch.
    """

    last_offset: int
    """The offset of the last record."""
    next_offset: int
    """The offset after the last record."""
    compression: int
    """The codec ID: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."""
    uses_log_append_time: bool
    """Whether the timestamp type is LogAppendTime, in which case every record has `max_timestamp`."""
    is_transactional: bool
    """Whether the batch is part of a transaction."""
    is_control: bool
    """Whether this is a control batch, such as a transaction marker."""
    has_producer_id: bool
    """Whether the producer is idempotent."""

    def __repr__(self) -> str:
        """Show only the stored fields, because error messages quote headers."""
        stored = ", ".join(f"{name}={getattr(self, name)}" for name in HeaderFields.__struct_fields__)
        return f"BatchHeader({stored})"

    @property
    def last_sequence(self) -> int:
        """The sequence number of the last record. Sequences wrap from 2^31 - 1 to 0."""
        return advance_sequence(self.base_sequence, self.last_offset_delta)

    @property
    def delete_horizon_ms(self) -> int | None:
        """The time from which compaction may remove the tombstones, or None if it is not set yet (KIP-534)."""
        return self.base_timestamp if self.attributes & DELETE_HORIZON_FLAG else None


def advance_sequence(sequence: int, step: int) -> int:
    """Add `step` to a sequence number, wrapping around to 0 (Kafka: `DefaultRecordBatch.incrementSequence`)."""
    return (sequence + step) & SEQUENCE_MAX if sequence >= 0 else sequence


def read_header(view: Buffer, position: int = 0) -> BatchHeader:
    """Read the header at `position`. Raises ValueError if it is truncated."""
    try:
        (
            base_offset,
            length,
            leader_epoch,
            magic,
            crc,
            attributes,
            last_offset_delta,
            base_timestamp,
            max_timestamp,
            producer_id,
            producer_epoch,
            base_sequence,
            record_count,
        ) = HEADER.unpack_from(view, position)
    except struct_error as error:
        raise ValueError(f"a batch header needs {HEADER.size} bytes, there are {len(view) - position}") from error
    last_offset = base_offset + last_offset_delta
    return BatchHeader(
        base_offset,
        length + LENGTH_OFFSET,
        leader_epoch,
        magic,
        crc,
        attributes,
        last_offset_delta,
        base_timestamp,
        max_timestamp,
        producer_id,
        producer_epoch,
        base_sequence,
        record_count,
        last_offset,
        last_offset + 1,
        attributes & COMPRESSION_MASK,
        attributes & LOG_APPEND_TIME_FLAG != 0,
        attributes & TRANSACTIONAL_FLAG != 0,
        attributes & CONTROL_FLAG != 0,
        producer_id >= 0,
    )


def iterate_headers(view: Buffer) -> Iterator[tuple[int, BatchHeader]]:
    """Yield the position and header of each batch, stopping at the first incomplete one."""
    position = 0
    end = len(view)
    while end - position >= HEADER.size:
        header = read_header(view, position)
        if header.size_bytes < HEADER.size or position + header.size_bytes > end:
            return
        yield position, header
        position += header.size_bytes


def stamp_batch(view: Buffer, position: int, base_offset: int, leader_epoch: int) -> None:
    """Write the base offset and the leader epoch into a writable batch. The CRC stays valid."""
    length = int.from_bytes(view[position + 8 : position + 12], "big")
    STAMP.pack_into(view, position, base_offset, length, leader_epoch)


def stamp_append_time(view: memoryview, position: int, header: BatchHeader, now_ms: int) -> BatchHeader:
    """Set a batch's timestamp to the broker's time (LogAppendTime), and return the updated header.

    Unlike the offset, the timestamp is covered by the CRC, so that is recomputed.
    """
    return _stamp_times(view, position, header, header.attributes | LOG_APPEND_TIME_FLAG, now_ms)


def stamp_create_time(view: memoryview, position: int, header: BatchHeader, latest_ms: int) -> BatchHeader:
    """Set a batch's timestamp type to CreateTime and its maximum timestamp, and return the updated header."""
    return _stamp_times(view, position, header, header.attributes & ~LOG_APPEND_TIME_FLAG, latest_ms)


def _stamp_times(
    view: memoryview, position: int, header: BatchHeader, attributes: int, max_timestamp: int
) -> BatchHeader:
    _ATTRIBUTES.pack_into(view, position + CHECKED_OFFSET, attributes)
    _LONG.pack_into(view, position + _MAX_TIMESTAMP_OFFSET, max_timestamp)
    _CRC.pack_into(view, position + CRC_OFFSET, compute_crc(view, position, header.size_bytes))
    return read_header(view, position)


def compute_crc(view: memoryview, position: int, size_bytes: int) -> int:
    """Compute the CRC-32C of the batch at `position`."""
    crc: int = crc32c(view[position + CHECKED_OFFSET : position + size_bytes])
    return crc
