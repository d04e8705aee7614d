"""Records for one partition that are sent, retried and acknowledged together (Java: `ProducerBatch`)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from msgspec import Struct, field

from fencepost.base.ids import NO_EPOCH, NO_OFFSET, TopicPartition
from fencepost.base.limits import RECORD_OVERHEAD_BYTES_MAX
from fencepost.base.units import NEVER
from fencepost.client.errors import ClientError
from fencepost.protocol.records import Compression, HeaderFields, advance_sequence, compress
from fencepost.protocol.records.header import HEADER, MAGIC, TRANSACTIONAL_FLAG
from fencepost.protocol.records.record import RecordHeaders, encode_record, pack_batch

if TYPE_CHECKING:
    from asyncio import Future


class ProducerId(NamedTuple):
    """The identity under which a broker tracks sequence numbers."""

    id: int
    epoch: int


NO_PRODUCER = ProducerId(-1, NO_EPOCH)


class RecordMetadata(Struct, frozen=True, gc=False):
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
    queued_ms: int = 0


def fail_records(records: Iterable[PendingRecord], error: ClientError) -> None:
    """Report an error for each record that has no outcome yet."""
    for record in records:
        if not record.outcome.done():
            record.outcome.set_exception(error)
            record.outcome.exception()  # as in Java, an application may ignore it


def record_size_upper_bound(key: bytes | None, value: bytes | None, headers: RecordHeaders) -> int:
    """Return the most that a batch with only one record can take, before compression."""
    fields = [key, value]
    for name, header in headers:
        fields += name.encode(), header
    size_bytes = HEADER.size + RECORD_OVERHEAD_BYTES_MAX + 1
    for content in fields:
        size_bytes += 1  # the first byte of its length
        if content:
            length = len(content)
            size_bytes += length.bit_length() // 7 + length
    return size_bytes


class ProducerBatch(Struct, eq=False):
    """Accepts records until it is full or first sent."""

    partition: TopicPartition
    created_ms: int
    capacity_bytes: int
    _ratio: float
    """The expected compression ratio."""
    queued_ms: int
    """When the batch was created, or queued again for a retry."""
    records: list[PendingRecord] = field(default_factory=list)
    is_full: bool = False
    """Whether the batch accepts no more records."""
    is_split: bool = False
    retries: int = 0
    may_be_stored: bool = False
    """Whether an attempt has failed with an error that does not rule out its append."""
    backoff_until_ms: int = 0
    leader_epoch: int = NO_EPOCH
    """The leader epoch at the last attempt. A retry to a newer leader skips the backoff."""
    producer: ProducerId = NO_PRODUCER
    sequence: int = -1
    next_sequence: int = -1
    """The sequence number after the batch's last record. `set_sequence` sets both."""
    was_renumbered: bool = False
    """Whether the sequence number has changed since the last attempt, whose error is then obsolete."""
    size_bytes: int = HEADER.size
    """The size on the wire, estimated until the batch is compressed."""
    record_count: int = 0
    number: int = 0
    """Its place among the producer's batches, in a `RecordQueue`."""
    _body: bytearray = field(default_factory=bytearray)
    _body_bytes: int = 0
    _max_timestamp_ms: int = 0
    _compressed: bytes | None = None

    @property
    def uncompressed_bytes(self) -> int:
        """The size of the records, without the batch's header."""
        return self._body_bytes

    def set_sequence(self, producer: ProducerId, sequence: int) -> None:
        """Number the records. No more may be appended."""
        self.producer, self.sequence = producer, sequence
        self.next_sequence = advance_sequence(sequence, self.record_count)

    def try_append(self, record: PendingRecord) -> int:
        """Add a record and return its size. If it does not fit, close the batch and return 0."""
        if self.is_full:
            return 0
        records = self.records
        delta_ms = record.timestamp_ms - records[0].timestamp_ms if records else 0
        encoded = encode_record(delta_ms, self.record_count, record.key, record.value, record.headers)
        size_bytes = len(encoded)
        if records and self.size_bytes + size_bytes > self.capacity_bytes:
            self.is_full = True
            return 0
        if not records or record.timestamp_ms > self._max_timestamp_ms:
            self._max_timestamp_ms = record.timestamp_ms
        records.append(record)
        self.record_count += 1
        self._body += encoded
        self._body_bytes += size_bytes
        self.size_bytes = HEADER.size + int(self._body_bytes * self._ratio)
        self.is_full = self.size_bytes >= self.capacity_bytes
        return size_bytes

    def compress(self, codec: Compression, level: int | None) -> float:
        """Close the batch and compress its records. Return the compression ratio."""
        self.is_full = True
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
        for record in self.records:
            if not parts or not parts[-1].try_append(record):
                part = ProducerBatch(
                    self.partition, self.created_ms, capacity_bytes, ratio, queued_ms=self.created_ms, is_split=True
                )
                part.may_be_stored = self.may_be_stored
                part.try_append(record)
                parts.append(part)
        parts[-1].is_full = True
        sequence = self.sequence
        for part in parts:
            part.set_sequence(self.producer, sequence)
            sequence = part.next_sequence
        return parts

    @classmethod
    def joined(cls, parts: Sequence[ProducerBatch]) -> ProducerBatch:
        """Return one batch with the records of several that have no sequence numbers."""
        first = parts[0]
        batch = cls(first.partition, first.created_ms, NEVER, 1.0, queued_ms=first.queued_ms)
        for part in parts:
            part.is_full = True
            for record in part.records:
                batch.try_append(record)
        return batch

    def drop_first(self, count: int) -> None:
        """Remove some records, but not all. The batch is then as old as the first of the others."""
        kept, was_full = self.records[count:], self.is_full
        self.records, self._body, self._compressed, self.is_full = [], bytearray(), None, False
        self.record_count, self._body_bytes, self.size_bytes = 0, 0, HEADER.size
        self.created_ms, self.capacity_bytes, capacity_bytes = kept[0].queued_ms, NEVER, self.capacity_bytes
        for record in kept:
            self.try_append(record)
        self.is_full, self.capacity_bytes = was_full, capacity_bytes

    def succeed(self, base_offset: int) -> None:
        """Report each record's offset."""
        for index, record in enumerate(self.records):
            if not record.outcome.done():
                offset = NO_OFFSET if base_offset < 0 else base_offset + index
                record.outcome.set_result(RecordMetadata(self.partition.partition, offset))

    def fail(self, error: ClientError) -> None:
        """Report an error for each record."""
        fail_records(self.records, error)
