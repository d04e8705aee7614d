"""Finds offsets by timestamp for ListOffsets (Kafka: `LogSegment.findOffsetByTimestamp`)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from fencepost.protocol.long_work import LongWork
from fencepost.protocol.records import BatchHeader, read_in_chunks
from fencepost.server.storage.segment import Segment


class TimestampOffset(NamedTuple):
    """A record's timestamp in epoch milliseconds, its offset, and the leader epoch of its batch."""

    timestamp: int
    offset: int
    leader_epoch: int


def find_batch(segments: Sequence[Segment], timestamp: int, start_offset: int) -> tuple[bytes, BatchHeader] | None:
    """Return the first batch that reaches both `start_offset` and `timestamp`. Only one segment is searched.

    So, as in Kafka, records that DeleteRecords has removed affect the lookup until their segment is deleted.
    """
    segment = next((segment for segment in segments if segment.max_timestamp >= timestamp), None)
    if segment is None:
        return None
    for position, header in segment.headers(segment.locate_timestamp(timestamp)):
        if header.max_timestamp >= timestamp and header.last_offset >= start_offset:
            return segment.read_batch(position, header), header
    return None


def find_record(
    batch: bytes, header: BatchHeader, timestamp: int, start_offset: int
) -> LongWork[TimestampOffset | None]:
    """Return the first record in a batch that is at or after both `start_offset` and `timestamp`.

    Raises KafkaError(CORRUPT_MESSAGE) if the batch cannot be decoded.
    """
    for records in read_in_chunks(batch, 0, header):
        for record in records:
            if record.timestamp >= timestamp and record.offset >= start_offset:
                return TimestampOffset(record.timestamp, record.offset, header.leader_epoch)
        yield
    return None
