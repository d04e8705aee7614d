"""Validates the records in a produced batch, and reports the invalid ones (Kafka: `LogValidator`; KIP-467).

Lengths and the maximum timestamp are always checked. Keys and individual timestamps are checked only if the topic's
configs require it.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import Struct

from fencepost.base.config.types import LONG_MAX
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.limits import RECORDS_UNPACKED_BYTES_MAX
from fencepost.base.ports import Buffer
from fencepost.protocol.long_work import LongWork
from fencepost.protocol.records.chunks import RecordChunk, record_chunks
from fencepost.protocol.records.header import BatchHeader
from fencepost.protocol.records.record import read_deltas_and_key, read_varint

NO_TIMESTAMP = -1


class RecordRules(Struct, frozen=True):
    """A topic's record validation configs. With `stamps_append_time`, the producer's timestamps are ignored."""

    needs_keys: bool = False
    stamps_append_time: bool = False
    before_max_ms: int = LONG_MAX
    after_max_ms: int = LONG_MAX


def check_records(view: Buffer, position: int, header: BatchHeader, rules: RecordRules, now_ms: int) -> LongWork[int]:
    """Validate the records of a produced batch in chunks, and return their maximum timestamp.

    Raises KafkaError:

    - INVALID_RECORD or INVALID_TIMESTAMP, listing the invalid records (of a large batch, only the first ones).
    - UNKNOWN_SERVER_ERROR if decompression fails, as in Kafka.
    - MESSAGE_TOO_LARGE if the decompressed records exceed the size limit.
    """
    seen, latest_ms = 0, NO_TIMESTAMP
    try:
        for number, piece in enumerate(record_chunks(view, position, header, RECORDS_UNPACKED_BYTES_MAX)):
            if number:
                yield
            latest_ms = max(latest_ms, _check_chunk(piece, seen, header, rules, now_ms))
            seen += piece.record_count
    except KafkaError as error:
        if error.code is not ErrorCode.CORRUPT_MESSAGE:
            raise
        code = ErrorCode.UNKNOWN_SERVER_ERROR if header.compression else ErrorCode.INVALID_RECORD
        raise KafkaError(code, error.message) from error
    if seen != header.record_count:
        raise _count_mismatch(header)
    return latest_ms


def _count_mismatch(header: BatchHeader) -> KafkaError:
    text = f"the batch does not hold the {header.record_count} records that its header declares"
    return KafkaError(ErrorCode.INVALID_RECORD, text)


def _check_chunk(piece: RecordChunk, first: int, header: BatchHeader, rules: RecordRules, now_ms: int) -> int:
    """Validate a chunk that starts at record index `first`, and return its maximum timestamp. Raises KafkaError."""
    latest_delta_ms = _latest_delta(piece.plain, piece.record_count)
    if latest_delta_ms is None:
        raise _count_mismatch(header)
    latest_ms = NO_TIMESTAMP if header.base_timestamp < 0 else header.base_timestamp + latest_delta_ms
    has_invalid_timestamp_type = rules.stamps_append_time and header.uses_log_append_time
    upper_ms = LONG_MAX if rules.stamps_append_time else now_ms + rules.after_max_ms
    lower_ms = 0 if rules.stamps_append_time else max(now_ms - rules.before_max_ms, 0)
    if not (rules.needs_keys or has_invalid_timestamp_type or lower_ms or latest_ms > upper_ms):
        return latest_ms
    keyless, invalid_times = [], []
    for index, (timestamp, has_key) in enumerate(_times_and_keys(piece, header), first):
        if rules.needs_keys and not has_key:
            keyless.append((index, "a compacted topic cannot accept a record without a key"))
        elif has_invalid_timestamp_type:
            invalid_times.append((index, "a producer must not set the timestamp type to LogAppendTime"))
        elif timestamp != NO_TIMESTAMP and not lower_ms <= timestamp <= upper_ms:
            text = f"its timestamp {timestamp} is outside the topic's allowed range, {lower_ms} to {upper_ms}"
            invalid_times.append((index, text))
    invalid = sorted(keyless + invalid_times)
    if invalid:
        error = ErrorCode.INVALID_TIMESTAMP if invalid_times else ErrorCode.INVALID_RECORD
        first_text = f"record {invalid[0][0]}: {invalid[0][1]}"
        raise KafkaError(error, f"{len(invalid)} of {header.record_count} records were rejected; {first_text}", invalid)
    return latest_ms


def _latest_delta(plain: bytes, count: int) -> int | None:
    """Return the largest timestamp delta, or None unless `plain` is exactly `count` records.

    Each record starts with its length, attributes and timestamp delta. Varints of one or two bytes are decoded inline.
    """
    position, latest = 0, 0
    try:
        for _ in range(count):
            length = plain[position]
            if length < 0x80:
                position += 1
            elif plain[position + 1] < 0x80:
                length = length & 0x7F | plain[position + 1] << 7
                position += 2
            else:
                size_bytes, position = read_varint(plain, position)
                if size_bytes < 0:
                    return None
                length = size_bytes << 1
            delta = plain[position + 1]
            if delta >= 0x80:
                delta = read_varint(plain, position + 1)[0] << 1
            if delta > latest and not delta & 1:  # odd zigzag values are negative
                latest = delta
            position += length >> 1
    except (IndexError, ValueError):
        return None
    return latest >> 1 if position == len(plain) else None


def _times_and_keys(piece: RecordChunk, header: BatchHeader) -> Iterator[tuple[int, bool]]:
    """Yield the timestamp of each record, and whether it has a key. Raises KafkaError(INVALID_RECORD)."""
    plain, position = piece.plain, 0
    try:
        for _ in range(piece.record_count):
            length, start = read_varint(plain, position)
            position = start + length
            delta, _, key, _ = read_deltas_and_key(plain, start)
            yield (NO_TIMESTAMP if header.base_timestamp < 0 else header.base_timestamp + delta), key is not None
    except (IndexError, ValueError) as error:
        raise KafkaError(ErrorCode.INVALID_RECORD, f"a record of the batch cannot be read: {error}") from error
