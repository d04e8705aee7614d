"""Validates batch headers before an append: length, magic, checksum and counts."""

from __future__ import annotations

from collections.abc import Callable
from struct import Struct
from typing import NoReturn

from fencepost.base.checksum import crc32c
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_EPOCH
from fencepost.base.ports import Buffer
from fencepost.protocol.records.header import (
    CHECKED_OFFSET,
    HEADER,
    LENGTH_OFFSET,
    MAGIC,
    MAGIC_OFFSET,
    BatchHeader,
    read_header,
)

_COMPRESSION_MAX = 4
_RECORD_BYTES_MIN = 14
"""The minimum size of a batch in any format, after its length field."""
_unpack_checked_from = Struct(">qiibIhi").unpack_from
"""The first fields of the header, up to the last offset delta."""


def check_batches(
    view: memoryview, max_batch_bytes: int, by_coordinator: bool = False
) -> list[tuple[int, BatchHeader]]:
    """Validate produced batches, and return the position and header of each (Kafka: `LogValidator`).

    Batches written by a coordinator have no sequence numbers. Raises KafkaError: CORRUPT_MESSAGE for a wrong length or
    checksum, MESSAGE_TOO_LARGE above `max_batch_bytes`, and INVALID_RECORD for an inconsistent header or a control
    batch.
    """
    checked = check_copied_batches(view)
    for position, header in checked:
        if header.size_bytes > max_batch_bytes:
            raise KafkaError(
                ErrorCode.MESSAGE_TOO_LARGE,
                f"the batch at byte {position} has {header.size_bytes} bytes, max.message.bytes allows "
                f"{max_batch_bytes}",
            )
        count = header.record_count
        if (
            count <= 0
            or header.last_offset_delta != count - 1
            or header.is_control
            or header.compression > _COMPRESSION_MAX
        ):
            _raise_invalid(position, header)
        if header.has_producer_id and header.base_sequence < 0 and not by_coordinator:
            _raise_invalid(position, header)
    return checked


def check_copied_batches(view: memoryview) -> list[tuple[int, BatchHeader]]:
    """Verify that replicated bytes are complete batches with valid checksums, and return positions and headers.

    Raises KafkaError: CORRUPT_MESSAGE, or INVALID_RECORD for a format older than v2.
    """
    checked = []
    position, end = 0, view.nbytes
    while position < end:
        if end - position < HEADER.size:
            _raise_corrupt(position, f"{end - position} bytes remain, but a header needs {HEADER.size}")
        header = read_header(view, position)
        size_bytes = header.size_bytes
        if header.magic != MAGIC:
            code = ErrorCode.INVALID_RECORD if 0 <= header.magic < MAGIC else ErrorCode.CORRUPT_MESSAGE
            raise KafkaError(code, f"the batch at byte {position} has magic {header.magic}, not 2")
        if size_bytes < HEADER.size or position + size_bytes > end:
            _raise_corrupt(position, f"it declares {size_bytes} bytes, but {end - position} remain")
        crc = crc32c(view[position + CHECKED_OFFSET : position + size_bytes])
        if crc != header.crc:
            _raise_corrupt(position, f"its stored checksum is {header.crc:#010x}, but the computed one is {crc:#010x}")
        if header.last_offset_delta < 0:
            _raise_corrupt(position, f"its last offset delta is {header.last_offset_delta}")
        checked.append((position, header))
        position += size_bytes
    return checked


def only_batch(view: memoryview) -> memoryview:
    """Return the single batch of a partition in a produce request, dropping any incomplete trailing bytes.

    Raises KafkaError: INVALID_RECORD unless there is exactly one v2 batch, and CORRUPT_MESSAGE for an invalid length or
    magic byte.
    """
    size_bytes = size_of_next(view)
    if size_bytes == 0:
        raise KafkaError(ErrorCode.INVALID_RECORD, "a produce request must have a record batch for each partition")
    if view[MAGIC_OFFSET] != MAGIC:
        text = f"produce requests take record batches with magic 2 only, not {view[MAGIC_OFFSET]}"
        raise KafkaError(ErrorCode.INVALID_RECORD, text)
    if size_bytes == view.nbytes:
        return view
    if size_of_next(view[size_bytes:]) > 0:
        raise KafkaError(ErrorCode.INVALID_RECORD, "a produce request must have only one record batch for a partition")
    return view[:size_bytes]


def size_of_next(view: memoryview) -> int:
    """Return the size of the first batch or message, or 0 if it is incomplete. Raises KafkaError(CORRUPT_MESSAGE)."""
    if view.nbytes <= MAGIC_OFFSET:
        return 0
    size_bytes = check_length(view)
    if view[MAGIC_OFFSET] > MAGIC:
        _raise_corrupt(0, f"its magic is {view[MAGIC_OFFSET]}")
    return size_bytes if size_bytes <= view.nbytes else 0


def check_length(view: Buffer) -> int:
    """Return the size that a batch or message declares. Raises KafkaError(CORRUPT_MESSAGE) if that is too small."""
    size_bytes = int.from_bytes(view[8:12], "big", signed=True) + LENGTH_OFFSET
    if size_bytes < _RECORD_BYTES_MIN + LENGTH_OFFSET:
        _raise_corrupt(0, f"it declares {size_bytes} bytes")
    return size_bytes


def valid_prefix_size(
    view: Buffer, offset: int, end_offset: int, epoch_at: Callable[[int], int], *, has_gaps: bool
) -> int:
    """Return the size of the valid prefix of batches read from a log, from `offset` up to `end_offset`.

    Besides the checksum, this checks the two fields that it does not cover: offsets must be contiguous unless the log
    is compacted, and the leader epoch must match `epoch_at`. It runs on every read, and adds about half a microsecond
    per batch to the cost of the checksum.
    """
    view = memoryview(view)
    position, end = 0, view.nbytes
    last_position, last_expected_offset = 0, offset
    known_epoch = NO_EPOCH
    while position < end:
        base_offset, length, leader_epoch, magic, crc, _, last_offset_delta = _unpack_checked_from(view, position)
        batch_end = position + length + LENGTH_OFFSET
        last_offset = base_offset + last_offset_delta
        if leader_epoch != known_epoch:
            known_epoch = epoch_at(last_offset)
        if crc32c(view[position + CHECKED_OFFSET : batch_end]) != crc or magic != MAGIC:
            return position
        follows = last_offset >= offset if position == 0 else base_offset >= offset
        if not follows or last_offset >= end_offset or (base_offset > offset and not has_gaps):
            # With gaps allowed, the corrupt batch may be the previous one, whose offset is too high.
            return last_position if has_gaps and last_expected_offset <= base_offset < offset else position
        if leader_epoch != known_epoch:
            return position
        last_position, last_expected_offset = position, offset
        offset = last_offset + 1
        position = batch_end
    return position


def _raise_corrupt(position: int, reason: str) -> NoReturn:
    raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"the batch at byte {position} is damaged: {reason}")


def _raise_invalid(position: int, header: BatchHeader) -> NoReturn:
    if header.is_control:
        reason = "clients may not write control batches"
    elif header.record_count <= 0 or header.last_offset_delta != header.record_count - 1:
        reason = f"it declares {header.record_count} records for {header.last_offset_delta + 1} offsets"
    elif header.compression > _COMPRESSION_MAX:
        text = f"the batch at byte {position} has the unknown compression codec {header.compression}"
        raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, text)  # the error that Kafka returns
    else:
        reason = f"producer {header.producer_id} sent sequence {header.base_sequence} in epoch {header.producer_epoch}"
    raise KafkaError(ErrorCode.INVALID_RECORD, f"the batch at byte {position} is not valid: {reason}")
