"""Reads any range of a partition with plain Fetch requests, forwards or backwards.

Unlike a consumer, it reports what became of each record's transaction, and holds only a few batches at a time.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicPartition
from fencepost.protocol.records import BatchHeader, Record, iterate_headers, read_marker, read_records_from
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.log_offsets import TIMES, list_offsets_request
from fencepost.tools.client.protocol_client import BrokerNode, ProtocolClient, check
from fencepost.tools.errors import failure

TransactionOutcome = Literal["", "committed", "aborted", "open"]
"""Empty outside a transaction."""

_FETCH_VERSION = 12  # the newest with topic names
_FIRST_FETCH_BYTES = 1 << 15
_FETCH_BYTES = 1 << 20
_WINDOW_BYTES_MAX = 4 * _FETCH_BYTES
_FIRST_WINDOW = 64
_READ_UNCOMMITTED, _READ_COMMITTED = 0, 1


@dataclass(frozen=True, slots=True)
class FetchedBatch:
    """A batch of records, or a transaction marker."""

    header: BatchHeader
    content: memoryview
    transaction: TransactionOutcome = ""

    def records(self, offsets: range) -> Iterator[Record]:
        """Yield the records within a range; a marker has none. Raises LabError."""
        if self.header.is_control:
            return
        try:
            for record in read_records_from(self.content, 0, self.header, offsets.start):
                if record.offset >= offsets.stop:
                    return
                yield record
        except KafkaError as error:
            raise failure(f"A batch cannot be read: {error}.", "Inspect it with `fencepost dump-log`.") from error


class PartitionReader:
    """Reads from one broker, which must be the leader except for `batch_at`. All methods raise LabError."""

    def __init__(self, client: ProtocolClient, node: BrokerNode, key: TopicPartition) -> None:
        self._client = client
        self._node = node
        self._key = key

    def bounds(self) -> range:
        """Return the offsets from the log start offset to the high watermark."""
        return range(self.offset_at(TIMES["earliest"]), self.offset_at(TIMES["latest"]))

    def last_stable_offset(self) -> int:
        """Return the offset below which every transaction is decided."""
        return self.offset_at(TIMES["latest"], _READ_COMMITTED)

    def offset_at(self, time_ms: int, isolation: int = _READ_UNCOMMITTED) -> int:
        """Return the first offset with this timestamp or a later one, or -1."""
        request = {**list_offsets_request([self._key], time_ms), "isolation_level": isolation}
        return int(self._partition_in(ApiKey.LIST_OFFSETS, request).offset)

    def end_of_epoch(self, epoch: int) -> tuple[int, int]:
        """Return the log's newest leader epoch up to the given one, and its end offset. Both are -1 if unknown."""
        partition = {"partition": self._key.partition, "leader_epoch": epoch}
        request = {"replica_id": -1, "topics": [{"topic": self._key.topic, "partitions": [partition]}]}
        epoch_end = self._partition_in(ApiKey.OFFSET_FOR_LEADER_EPOCH, request)
        return epoch_end.leader_epoch, epoch_end.end_offset

    def batch_at(self, offset: int) -> FetchedBatch | None:
        """Return the first batch from an offset on that this replica serves, which is below its high watermark."""
        response = self._fetch(offset, _READ_UNCOMMITTED, 1)
        if response.error_code in (ErrorCode.OFFSET_OUT_OF_RANGE, ErrorCode.OFFSET_NOT_AVAILABLE):
            return None
        return next(iter(self._batches_in(response)), None)

    def forwards(self, offsets: range, fetch_bytes: int = _FIRST_FETCH_BYTES) -> Iterator[FetchedBatch]:
        """Yield the batches that overlap a range, oldest first."""
        position = offsets.start
        while position < offsets.stop and (batches := self._read(position, fetch_bytes)):
            yield from (batch for batch in batches if batch.header.base_offset < offsets.stop)
            position, fetch_bytes = batches[-1].header.next_offset, min(4 * fetch_bytes, _FETCH_BYTES)

    def backwards(self, offsets: range) -> Iterator[FetchedBatch]:
        """Yield the same batches, newest first. Kafka only reads forwards, so this reads one window after another."""
        end, width, fetch_bytes = offsets.stop, _FIRST_WINDOW, _FIRST_FETCH_BYTES
        while end > offsets.start:
            first = max(offsets.start, end - width)
            window, size_bytes = [], 0
            for batch in self.forwards(range(first, end), fetch_bytes):
                if size_bytes > _WINDOW_BYTES_MAX:
                    width = max(1, (end - batch.header.base_offset) // 4)
                    break
                window.append(batch)
                size_bytes += batch.header.size_bytes
            else:
                yield from reversed(window)
                end = min(first, window[0].header.base_offset) if window else first
                width *= 4 if size_bytes < _FETCH_BYTES // 4 else 1
                fetch_bytes = min(4 * fetch_bytes, _FETCH_BYTES)

    def _read(self, offset: int, max_bytes: int) -> list[FetchedBatch]:
        response = self._fetch(offset, _READ_COMMITTED, max_bytes)
        if response.error_code == ErrorCode.OFFSET_OUT_OF_RANGE and offset < (start := self.bounds().start):
            return self._read(start, max_bytes)  # retention has overtaken the reader
        if batches := self._batches_in(response):
            return _with_aborts(batches, response.aborted_transactions or ())
        return self._with_later_markers(self._read_uncommitted(offset, max_bytes))

    def _read_uncommitted(self, offset: int, max_bytes: int = _FETCH_BYTES) -> list[FetchedBatch]:
        return self._batches_in(self._fetch(offset, _READ_UNCOMMITTED, max_bytes))

    def _with_later_markers(self, batches: list[FetchedBatch]) -> list[FetchedBatch]:
        """Above the last stable offset, a broker lists no aborts. A producer's next marker decides its batches."""
        last = {batch.header.producer_id: batch.header for batch in batches if batch.header.is_transactional}
        if not last:
            return batches
        open_from, position = self._open_transactions(), batches[-1].header.next_offset
        awaited = {
            producer
            for producer, header in last.items()
            if not header.is_control and header.base_offset < open_from.get(producer, position)
        }
        outcomes: dict[int, TransactionOutcome] = {}
        while awaited and (later := self._read_uncommitted(position)):
            position = later[-1].header.next_offset
            for batch in later:
                if batch.header.is_control and batch.header.producer_id in awaited:
                    awaited.remove(batch.header.producer_id)
                    outcomes[batch.header.producer_id] = batch.transaction
        decided = []
        for batch in reversed(batches):
            if batch.header.is_control:
                outcomes[batch.header.producer_id] = batch.transaction
            outcome = outcomes.get(batch.header.producer_id, "open") if batch.header.is_transactional else ""
            decided.append(FetchedBatch(batch.header, batch.content, outcome))
        return decided[::-1]

    def _open_transactions(self) -> dict[int, int]:
        """Return the first offset of each open transaction, by producer ID."""
        request = {"topics": [{"name": self._key.topic, "partition_indexes": [self._key.partition]}]}
        producers = self._partition_in(ApiKey.DESCRIBE_PRODUCERS, request).active_producers
        return {
            producer.producer_id: producer.current_txn_start_offset
            for producer in producers
            if producer.current_txn_start_offset >= 0
        }

    def _fetch(self, offset: int, isolation: int, max_bytes: int) -> Any:
        partition = {"partition": self._key.partition, "fetch_offset": offset, "partition_max_bytes": max_bytes}
        request = {
            "max_wait": timedelta(0),
            "min_bytes": 0,
            "isolation_level": isolation,
            "topics": [{"topic": self._key.topic, "partitions": [partition]}],
            "forgotten_topics_data": [],
        }
        response = self._client.send_to(self._node, ApiKey.FETCH, request, max_version=_FETCH_VERSION)
        self._check(response)
        if not response.responses:
            raise failure(f"Cannot read {self._key}: a quota throttles the read.", "Try again in a moment.")
        return response.responses[0].partitions[0]

    def _batches_in(self, response: Any) -> list[FetchedBatch]:
        self._check(response)
        content, batches = memoryview(response.records or b""), []
        for position, header in iterate_headers(content):
            marker = read_marker(content, position, header) if header.is_control else None
            outcome: TransactionOutcome = "" if marker is None else "committed" if marker.is_commit else "aborted"
            batches.append(FetchedBatch(header, content[position : position + header.size_bytes], outcome))
        return batches

    def _partition_in(self, api: ApiKey, request: dict[str, Any]) -> Any:
        result = self._client.send_to(self._node, api, request).topics[0].partitions[0]
        self._check(result)
        return result

    def _check(self, result: Any) -> None:
        check(result.error_code, None, f"Cannot read {self._key}")


def _with_aborts(batches: Sequence[FetchedBatch], aborted: Sequence[Any]) -> list[FetchedBatch]:
    """Decide the batches of a read_committed response, which lists where its aborted transactions begin."""
    upcoming = sorted(((transaction.first_offset, transaction.producer_id) for transaction in aborted), reverse=True)
    aborting: set[int] = set()
    decided = []
    for batch in batches:
        header, outcome = batch.header, batch.transaction
        while upcoming and upcoming[-1][0] <= header.last_offset:
            aborting.add(upcoming.pop()[1])
        if header.is_control:
            aborting.discard(header.producer_id)
        elif header.is_transactional:
            outcome = "aborted" if header.producer_id in aborting else "committed"
        decided.append(FetchedBatch(header, batch.content, outcome))
    return decided
