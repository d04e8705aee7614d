"""Records for one partition that are sent, retried and acknowledged together (Java: `ProducerBatch`)."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from msgspec import Struct

from fencepost.base.ids import NO_EPOCH, NO_OFFSET, TopicPartition
from fencepost.client.errors import ClientError
from fencepost.protocol.records import Compression, HeaderFields, advance_sequence, compress
from fencepost.protocol.records.header import HEADER, MAGIC, TRANSACTIONAL_FLAG
from fencepost.protocol.records.record import RecordHeaders, encode_record, pack_batch

if TYPE_CHECKING:
    from asyncio import Future

_RECORD_OVERHEAD_BYTES_MAX = 21


class ProducerId(NamedTuple):
    """The identity under which a broker tracks sequence numbers."""

    id: int
    epoch: int


NO_PRODUCER = ProducerId(-1, NO_EPOCH)


class RecordMetadata(NamedTuple):
    """Where a record was stored. With acks=0 the offset is -1."""

    partition: int
    offset: int


class PendingRecord(Struct, frozen=True):
    """A record, and the future through which the application learns its outcome."""

    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: RecordHeaders
    outcome: Future[RecordMetadata]

    def size_upper_bound(self) -> int:
        """Return the most that a batch with only this record can take, before compression."""
        size = HEADER.size + _RECORD_OVERHEAD_BYTES_MAX + _field_size(self.key) + _field_size(self.value) + 1
        for name, value in self.headers:
            size += _field_size(name.encode()) + _field_size(value)
        return size


def _field_size(content: bytes | None) -> int:
    if not content:
        return 1
    size_bytes = len(content)
    return size_bytes + size_bytes.bit_length() // 7 + 1


class ProducerBatch:
    """Accepts records until it is full or first sent. `ratio` is the expected compression ratio."""

    def __init__(self, partition: TopicPartition, created_ms: int, capacity_bytes: int, ratio: float) -> None:
        self.partition = partition
        self.created_ms = created_ms
        self.capacity_bytes = capacity_bytes
        self.records: list[PendingRecord] = []
        self.is_closed = False
        self.is_split = False
        self.retries = 0
        self.queued_ms = created_ms
        self.backoff_until_ms = 0
        self.leader_epoch = NO_EPOCH
        """The leader epoch at the last attempt. A retry to a newer leader skips the backoff."""
        self.producer = NO_PRODUCER
        self.sequence = -1
        self.was_renumbered = False
        """Whether the sequence number has changed since the last attempt, whose error is then obsolete."""
        self.size_bytes = HEADER.size
        """The size on the wire, estimated until the batch is compressed."""
        self.record_count = 0
        self._body_bytes = 0
        self._max_timestamp_ms = 0
        self._ratio = ratio
        self._body = bytearray()
        self._compressed: bytes | None = None

    @property
    def is_full(self) -> bool:
        """Whether the batch accepts no more records."""
        return self.is_closed or self.size_bytes >= self.capacity_bytes

    @property
    def next_sequence(self) -> int:
        """The sequence number after the batch's last record."""
        return advance_sequence(self.sequence, self.record_count)

    def try_append(self, record: PendingRecord) -> int:
        """Add a record and return its size. If it does not fit, close the batch and return 0."""
        if self.is_closed:
            return 0
        records = self.records
        delta_ms = record.timestamp_ms - records[0].timestamp_ms if records else 0
        encoded = encode_record(delta_ms, self.record_count, record.key, record.value, record.headers)
        size_bytes = len(encoded)
        if records and self.size_bytes + size_bytes > self.capacity_bytes:
            self.is_closed = True
            return 0
        if not records or record.timestamp_ms > self._max_timestamp_ms:
            self._max_timestamp_ms = record.timestamp_ms
        records.append(record)
        self.record_count += 1
        self._body += encoded
        self._body_bytes += size_bytes
        self.size_bytes = HEADER.size + int(self._body_bytes * self._ratio)
        return size_bytes

    def compress(self, codec: Compression, level: int | None) -> float:
        """Close the batch and compress its records. Return the compression ratio."""
        self.is_closed = True
        if self._compressed is None:
            self._compressed = compress(codec, self._body, level)
            self.size_bytes = HEADER.size + len(self._compressed)
        return (self.size_bytes - HEADER.size) / self._body_bytes

    def encode(self, codec: Compression, *, is_transactional: bool) -> bytearray:
        """Return the compressed batch with its current producer ID and sequence number."""
        assert self._compressed is not None
        count = self.record_count
        attributes = codec | (TRANSACTIONAL_FLAG if is_transactional else 0)
        times = (self.records[0].timestamp_ms, self._max_timestamp_ms)
        header = HeaderFields(
            0, 0, NO_EPOCH, MAGIC, 0, attributes, count - 1, *times, *self.producer, self.sequence, count
        )
        return pack_batch(header, self._compressed)

    def split(self, capacity_bytes: int, ratio: float) -> list[ProducerBatch]:
        """Return smaller batches with the same records, sequence numbers and deadline."""
        parts: list[ProducerBatch] = []
        for index, record in enumerate(self.records):
            if not parts or not parts[-1].try_append(record):
                part = ProducerBatch(self.partition, self.created_ms, capacity_bytes, ratio)
                part.producer, part.sequence = self.producer, advance_sequence(self.sequence, index)
                part.is_split = True
                part.try_append(record)
                parts.append(part)
        parts[-1].is_closed = True
        return parts

    def succeed(self, base_offset: int) -> None:
        """Report each record's offset."""
        for index, record in enumerate(self.records):
            if not record.outcome.done():
                offset = NO_OFFSET if base_offset < 0 else base_offset + index
                record.outcome.set_result(RecordMetadata(self.partition.partition, offset))

    def fail(self, error: ClientError) -> None:
        """Report an error for each record."""
        for record in self.records:
            if not record.outcome.done():
                record.outcome.set_exception(error)
                record.outcome.exception()  # as in Java, an application may ignore it
