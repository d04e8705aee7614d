"""Decodes the record batches of a fetch response (Java: `CompletedFetch`)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from msgspec import Struct

from fencepost.base.errors import KafkaError
from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.client.errors import Kafka
from fencepost.protocol.records import BatchHeader, iterate_headers, read_batch_records, read_marker
from fencepost.protocol.records.header import compute_crc


class ConsumerRecord(Struct, frozen=True, gc=False):
    """A record and its position in the log. `delivery_count` is set only in a share group."""

    topic: str
    partition: int
    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]
    leader_epoch: int
    delivery_count: int = 0


class RecordReader:
    """Yields the records from an offset on. `next_offset` follows them, and also passes markers and aborted records.

    `aborted` has the producer ID and the first offset of each aborted transaction.
    """

    def __init__(
        self,
        partition: TopicPartition,
        data: bytes,
        offset: int,
        aborted: Sequence[tuple[int, int]] = (),
        *,
        check_crcs: bool,
    ) -> None:
        self.next_offset = offset
        self.leader_epoch = NO_EPOCH
        self._partition = partition
        self._data = memoryview(data)
        self._check_crcs = check_crcs
        self._aborted_ahead = sorted(aborted, key=lambda transaction: -transaction[1]) if aborted else []
        self._aborted_producers: set[int] = set()

    def __iter__(self) -> Iterator[ConsumerRecord]:
        """Decode one batch at a time. Raises Kafka at a corrupt batch."""
        topic, number = self._partition
        try:
            for start, header in iterate_headers(self._data):
                if self._check_crcs and compute_crc(self._data, start, header.size_bytes) != header.crc:
                    raise Kafka(f"the batch at {self._partition}@{header.base_offset} has a wrong checksum")
                epoch = self.leader_epoch = header.leader_epoch
                if self._is_visible(start, header):
                    for record in read_batch_records(self._data, start, header):
                        if record.offset >= self.next_offset:  # a batch can begin before the requested offset
                            self.next_offset = record.offset + 1
                            yield ConsumerRecord(
                                topic,
                                number,
                                record.offset,
                                record.timestamp,
                                record.key,
                                record.value,
                                record.headers,
                                epoch,
                            )
                self.next_offset = max(self.next_offset, header.next_offset)
        except KafkaError as error:
            raise Kafka(f"{self._partition} is corrupt: {error.message}") from error

    def _is_visible(self, start: int, header: BatchHeader) -> bool:
        """A producer's batches are hidden from the first offset of an aborted transaction to its abort marker."""
        while self._aborted_ahead and self._aborted_ahead[-1][1] <= header.last_offset:
            self._aborted_producers.add(self._aborted_ahead.pop()[0])
        if header.producer_id not in self._aborted_producers:
            return not header.is_control
        if header.is_control and (marker := read_marker(self._data, start, header)) and not marker.is_commit:
            self._aborted_producers.remove(header.producer_id)
        return not header.is_transactional
