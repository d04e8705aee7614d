"""The life of a batch: it collects records, waits in its partition's queue, is sent, and succeeds, fails or returns.

This is Java's `RecordAccumulator` with the decisions of its `Sender`. Idle partitions cost nothing.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from random import Random

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.units import NEVER
from fencepost.client.errors import BEFORE_APPEND, STALE_METADATA, ClientError, Timeout
from fencepost.client.metadata import BrokerEndpoint, Metadata
from fencepost.client.producer.batch import PendingRecord, ProducerBatch
from fencepost.client.producer.config import ProducerConfig
from fencepost.client.producer.sequences import Sequences
from fencepost.client.producer.transactions import Transactions
from fencepost.protocol.records import Compression

_RATIO_MARGIN, _RATIO_RISE, _RATIO_FALL = 1.05, 0.05, 0.005


class Accumulator:
    """Holds every batch that has no outcome yet, within `buffer.memory`."""

    def __init__(self, config: ProducerConfig, metadata: Metadata, rng: Random) -> None:
        self.codec = Compression[config.compression_type.upper()]
        self.sequences = Sequences(is_transactional=config.transactional_id is not None)
        self.transactions = Transactions(config, self.sequences) if config.enable_idempotence else None
        self.incomplete: dict[ProducerBatch, None] = {}
        """Queued batches and those in flight, oldest first."""
        self.queues: dict[TopicPartition, deque[ProducerBatch]] = {}
        """The batches that wait to be sent. No queue is empty."""
        self.free_bytes = config.buffer_memory
        self.flushes = 0
        """The number of callers that wait for batches to complete. While there are any, batches do not linger."""
        self._config = config
        self._compression_level = config.compression_level
        self._metadata = metadata
        self._rng = rng
        self._muted: set[TopicPartition] = set()  # with one request in flight, a new leader must not reorder batches
        self._ratios: dict[str, float] = {}

    def backlog(self, partition: TopicPartition) -> int:
        """Return the number of a partition's queued batches."""
        return len(self.queues.get(partition, ()))

    def has_open_batch(self, partition: TopicPartition) -> bool:
        """Return whether a partition's last batch has room."""
        return partition in self.queues and not self.queues[partition][-1].is_full

    def admit(self, partition: TopicPartition, record: PendingRecord) -> None:
        """Raise ClientError if a record cannot be queued. Java's producer waits for room instead."""

    def append(self, partition: TopicPartition, record: PendingRecord, capacity_bytes: int, now_ms: int) -> int:
        """Add a record and return its size, or 0 if it needs a new batch and the buffer is full."""
        queue = self.queues.get(partition)
        if queue and (size_bytes := queue[-1].try_append(record)):
            return size_bytes
        if capacity_bytes > self.free_bytes:
            return 0
        batch = ProducerBatch(
            partition, now_ms, capacity_bytes, self._expected_ratio(partition.topic), queued_ms=now_ms
        )
        self.free_bytes -= capacity_bytes
        self.incomplete[batch] = None
        if queue is None:
            queue = self.queues[partition] = deque()
        queue.append(batch)
        return batch.try_append(record)

    def due_ms(self, partition: TopicPartition) -> int:
        """Return the time from which the first of a partition's queued batches justifies a request."""
        queue = self.queues[partition]
        batch = queue[0]
        is_ending = self._config.transactional_id is not None and self.transactions and self.transactions.is_ending
        is_urgent = queue[-1] is not batch or batch.is_full or self.flushes or is_ending
        due_ms = 0 if is_urgent else batch.queued_ms + self._config.linger_ms
        return max(self._backoff_until_ms(batch), due_ms) if batch.retries else due_ms

    def ready(self, now_ms: int) -> tuple[dict[BrokerEndpoint, list[TopicPartition]], int]:
        """Return the leaders with a batch that is due, each with all its queued partitions, and when to check again."""
        queued: dict[BrokerEndpoint, list[TopicPartition]] = {}
        due: dict[BrokerEndpoint, list[TopicPartition]] = {}
        next_ms = NEVER
        for partition in self.queues:
            if (leader := self._metadata.leader(partition)) is None:
                if not self._metadata.is_update_requested:
                    self._metadata.request_update()
            elif partition not in self._muted:
                queued.setdefault(leader, []).append(partition)
                if (due_ms := self.due_ms(partition)) <= now_ms:
                    due[leader] = queued[leader]
                else:
                    next_ms = min(next_ms, due_ms)
        return due, next_ms

    def drain(self, partitions: Iterable[TopicPartition], now_ms: int) -> list[ProducerBatch]:
        """Remove the batches for one request: the first of each partition, up to `max.request.size`."""
        batches: list[ProducerBatch] = []
        size_bytes = 0
        for partition in partitions:
            batch = self.queues[partition][0]
            if (batch.retries and self._backoff_until_ms(batch) > now_ms) or not self._is_in_order(batch):
                continue
            if batches and size_bytes + batch.size_bytes > self._config.max_request_size:
                break
            queue = self.queues.pop(partition)
            queue.popleft()
            if queue:
                self.queues[partition] = queue  # now last, so that every partition gets its turn
            self._prepare(batch)
            batches.append(batch)
            size_bytes += batch.size_bytes
        return batches

    def on_success(self, batch: ProducerBatch, base_offset: int) -> None:
        """Complete a batch. It may have expired meanwhile, in which case the application has seen a failure."""
        self._muted.discard(batch.partition)
        if self.transactions is not None:
            self.sequences.on_success(batch, base_offset)
        self._release(batch)
        batch.succeed(base_offset)

    def on_error(self, batch: ProducerBatch, error: ClientError, log_start_offset: int, now_ms: int) -> None:
        """Split, retry or fail a batch after an attempt."""
        self._muted.discard(batch.partition)
        if error.code in STALE_METADATA:
            self._metadata.request_update()
        if batch not in self.incomplete:
            return
        batch.may_be_stored |= error.code not in BEFORE_APPEND
        has_retries = batch.retries < self._config.retries
        has_time = now_ms < batch.created_ms + self._config.delivery_timeout_ms
        if error.code == ErrorCode.MESSAGE_TOO_LARGE and batch.record_count > 1:
            self._split(batch)
        elif has_retries and has_time and self._is_retriable(batch, error, log_start_offset):
            batch.queued_ms = now_ms
            batch.backoff_until_ms = now_ms + self._config.retry_backoff(batch.retries, self._rng)
            batch.retries += 1
            self._requeue(batch)
        elif error.code == ErrorCode.DUPLICATE_SEQUENCE_NUMBER:
            self.on_success(batch, -1)
        else:
            error.is_never_stored = not batch.may_be_stored
            if error.is_retriable and not has_retries:
                error.due_to(self._config.limit("retries"))
            if error.is_retriable and not has_time:
                error.due_to(self._config.limit("delivery.timeout.ms"))
            self._fail(batch, error, is_rejected=has_retries)

    def next_expiry_ms(self) -> int:
        """Return the time at which the oldest batch reaches `delivery.timeout.ms`."""
        for batch in self.incomplete:
            return batch.created_ms + self._config.delivery_timeout_ms
        return NEVER

    def expire(self, now_ms: int) -> None:
        """Fail the batches that have reached `delivery.timeout.ms`, even in flight."""
        while self.next_expiry_ms() <= now_ms:
            batch = next(iter(self.incomplete))
            is_in_flight = batch not in self.queues.get(batch.partition, ())
            self._dequeue(batch)
            error = Timeout(f"no acknowledgement from {batch.partition} in {now_ms - batch.created_ms} ms")
            error.due_to(self._config.limit("delivery.timeout.ms"))
            error.is_never_stored = not (is_in_flight or batch.may_be_stored)
            self._fail(batch, error, is_rejected=False)
            if self.transactions is not None and batch.retries:
                self.sequences.mark_unresolved(batch)

    def abort(self, error: ClientError, condition: Callable[[ProducerBatch], bool] = lambda _: True) -> None:
        """Fail batches because their transaction or the producer has ended."""
        for batch in [batch for batch in self.incomplete if condition(batch)]:
            error.is_never_stored = False  # it may be the rejection of another batch, while this one is in flight
            self._dequeue(batch)
            self._release(batch)
            batch.fail(error)

    def _backoff_until_ms(self, batch: ProducerBatch) -> int:
        """Return when a batch that has failed may be retried. A new leader ends the backoff."""
        if self._metadata.leader_epoch(batch.partition) <= batch.leader_epoch:
            return batch.backoff_until_ms
        return 0

    def _is_in_order(self, batch: ProducerBatch) -> bool:
        if self.transactions is None:
            return True
        return self.transactions.can_write(batch.partition) and self.sequences.can_send(batch)

    def _is_retriable(self, batch: ProducerBatch, error: ClientError, log_start_offset: int) -> bool:
        if self.transactions is None:
            return error.is_retriable
        return self.sequences.should_retry(batch, error.code, log_start_offset)

    def _prepare(self, batch: ProducerBatch) -> None:
        if self.transactions is not None and batch.sequence < 0:
            self.sequences.assign(batch)
        if self._config.max_in_flight_requests_per_connection == 1:
            self._muted.add(batch.partition)
        batch.leader_epoch = self._metadata.leader_epoch(batch.partition)
        batch.was_renumbered = False
        observed = batch.compress(self.codec, self._compression_level)
        if self.codec and not batch.retries:  # the estimate rises quickly and falls slowly, to avoid splits
            estimate = self._ratios.get(batch.partition.topic, 1.0)
            step = _RATIO_RISE if observed > estimate else -_RATIO_FALL
            self._ratios[batch.partition.topic] = max(estimate + step, observed)

    def _expected_ratio(self, topic: str) -> float:
        return self._ratios.get(topic, 1.0) * _RATIO_MARGIN if self.codec else 1.0

    def _split(self, batch: ProducerBatch) -> None:
        self._ratios.pop(batch.partition.topic, None)
        capacity_bytes = batch.size_bytes // 2 if batch.is_split else self._config.batch_size
        parts = batch.split(capacity_bytes, self._expected_ratio(batch.partition.topic))
        self.sequences.replace(batch, parts)
        self._release(batch)
        self.incomplete = dict.fromkeys(sorted([*self.incomplete, *parts], key=lambda batch: batch.created_ms))
        for part in reversed(parts):
            self._requeue(part)

    def _requeue(self, batch: ProducerBatch) -> None:
        """Put a batch first, or in order of sequence. Without idempotence, a retry can therefore reorder records."""
        queue = self.queues.setdefault(batch.partition, deque())
        index = 0
        while index < len(queue) and 0 <= queue[index].sequence < batch.sequence:
            index += 1
        queue.insert(index, batch)

    def _dequeue(self, batch: ProducerBatch) -> None:
        queue = self.queues.get(batch.partition)
        if queue and batch in queue:
            queue.remove(batch)
            if not queue:
                del self.queues[batch.partition]

    def _fail(self, batch: ProducerBatch, error: ClientError, *, is_rejected: bool) -> None:
        self._release(batch)
        batch.fail(error)
        if self.transactions is not None:
            self.transactions.on_record_error(error)
            self.sequences.on_failure(batch, error.code, is_rejected=is_rejected)

    def _release(self, batch: ProducerBatch) -> None:
        if batch in self.incomplete:
            del self.incomplete[batch]
            self.free_bytes += 0 if batch.is_split else batch.capacity_bytes
