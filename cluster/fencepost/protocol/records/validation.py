"""Validates the records in a produced batch, and reports the invalid ones (Kafka: `LogValidator`; KIP-467).

Lengths and the maximum timestamp are always checked. Keys and individual timestamps are checked only if the topic's
configs require it.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from fencepost.base.config.types import LONG_MAX
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.limits import RECORDS_UNPACKED_BYTES_MAX
from fencepost.base.long_work import LongWork
from fencepost.base.ports import Buffer
from fencepost.protocol.records.chunks import RecordChunk, record_pieces
from fencepost.protocol.records.header import BatchHeader
from fencepost.protocol.records.record import read_varint

NO_TIMESTAMP = -1


@dataclass(frozen=True, slots=True)
class RecordRules:
    """What a topic wants of a record. With `stamps_append_time` the producer's time does not matter."""

    needs_keys: bool = False
    stamps_append_time: bool = False
    before_max_ms: int = LONG_MAX
    after_max_ms: int = LONG_MAX


def check_records(view: Buffer, position: int, header: BatchHeader, rules: RecordRules, now_ms: int) -> LongWork[int]:
    """Check the records of a produced batch, some at a time; return the time of the latest.

    Raises KafkaError: INVALID_RECORD, or INVALID_TIMESTAMP when that is wrong with one of them, which are named (of a
    large batch the first ones); UNKNOWN_SERVER_ERROR, as Kafka, when they do not unpack; MESSAGE_TOO_LARGE when they
    become too many bytes.
    """
    seen, latest_ms = 0, NO_TIMESTAMP
    try:
        for number, piece in enumerate(record_pieces(view, position, header, RECORDS_UNPACKED_BYTES_MAX)):
            if number:
                yield
            latest_ms = max(latest_ms, _check_some(piece, seen, header, rules, now_ms))
            seen += piece.record_count
    except KafkaError as error:
        if error.code is not ErrorCode.CORRUPT_MESSAGE:
            raise
        code = ErrorCode.UNKNOWN_SERVER_ERROR if header.compression else ErrorCode.INVALID_RECORD
        raise KafkaError(code, error.message) from error
    if seen != header.record_count:
        raise _miscounted(header)
    return latest_ms


def _miscounted(header: BatchHeader) -> KafkaError:
    text = f"the batch does not hold the {header.record_count} records that its header declares"
    return KafkaError(ErrorCode.INVALID_RECORD, text)


def _check_some(piece: RecordChunk, first: int, header: BatchHeader, rules: RecordRules, now_ms: int) -> int:
    """Check some records, of which the first has this number; return the time of the latest. Raises KafkaError."""
    latest_delta_ms = _latest_delta(piece.plain, piece.record_count)
    if latest_delta_ms is None:
        raise _miscounted(header)
    latest_ms = NO_TIMESTAMP if header.base_timestamp < 0 else header.base_timestamp + latest_delta_ms
    has_foreign_stamp = rules.stamps_append_time and header.uses_log_append_time
    upper_ms = LONG_MAX if rules.stamps_append_time else now_ms + rules.after_max_ms
    lower_ms = 0 if rules.stamps_append_time else max(now_ms - rules.before_max_ms, 0)
    if not (rules.needs_keys or has_foreign_stamp or lower_ms or latest_ms > upper_ms):
        return latest_ms
    keyless, untimely = [], []
    for index, (timestamp, has_key) in enumerate(_times_and_keys(piece, header), first):
        if rules.needs_keys and not has_key:
            keyless.append((index, "a compacted topic cannot accept a record without a key"))
        elif has_foreign_stamp:
            untimely.append((index, "a producer must not set the timestamp type to LogAppendTime"))
        elif timestamp != NO_TIMESTAMP and not lower_ms <= timestamp <= upper_ms:
            text = f"its timestamp {timestamp} is outside the topic's allowed range, {lower_ms} to {upper_ms}"
            untimely.append((index, text))
    found = sorted(keyless + untimely)
    if found:
        error = ErrorCode.INVALID_TIMESTAMP if untimely else ErrorCode.INVALID_RECORD
        first_text = f"record {found[0][0]}: {found[0][1]}"
        raise KafkaError(error, f"{len(found)} of {header.record_count} records were rejected; {first_text}", found)
    return latest_ms


def _latest_delta(plain: bytes, count: int) -> int | None:
    """Return how much later than the first the latest record is; None unless there are so many and nothing else.

    Each record begins with its length, its attributes and its time; most numbers have one or two bytes.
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
            if delta > latest and not delta & 1:  # odd numbers stand for negative ones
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
            delta, cursor = read_varint(plain, start + 1)  # after its attributes
            _, cursor = read_varint(plain, cursor)
            key_bytes, _ = read_varint(plain, cursor)
            yield (NO_TIMESTAMP if header.base_timestamp < 0 else header.base_timestamp + delta), key_bytes >= 0
    except (IndexError, ValueError) as error:
        raise KafkaError(ErrorCode.INVALID_RECORD, f"a record of the batch cannot be read: {error}") from error
