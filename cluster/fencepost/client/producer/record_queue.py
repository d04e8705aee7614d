"""The producer under `Rules.queues_records` (librdkafka: a partition's message queue).

A send fails at once or is queued, even without metadata. Each record has its own deadline. A request carries one
partition, and times out with its first record at the latest. The next request is built before a response arrives, so
a retry reorders records even with one request in flight, unless the producer is idempotent. Without
idempotence, a retry also takes along the records behind it that are due, and a broker may store them all twice.

Once the metadata has expired, new records wait for a refresh. The producer then sends nothing to its healthy brokers,
so each further Metadata request goes to the broker that got the last one, even if that is silent.

After any record has failed, an idempotent producer waits until nothing is in flight, and moves all partitions to a new
epoch. A record whose earlier attempt was stored is then stored again.
"""

from __future__ import annotations

from bisect import insort
from collections import Counter, deque
from itertools import count, islice, takewhile
from operator import attrgetter
from random import Random
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_OFFSET, TopicPartition
from fencepost.base.units import NEVER
from fencepost.client.connection import Cutoff
from fencepost.client.errors import BEFORE_APPEND, ClientError, NamedError
from fencepost.client.metadata import BrokerEndpoint, Metadata
from fencepost.client.network import NetworkClient
from fencepost.client.producer.accumulator import Accumulator
from fencepost.client.producer.batch import PendingRecord, ProducerBatch, fail_records
from fencepost.client.producer.config import IDEMPOTENT_IN_FLIGHT_MAX, ProducerConfig
from fencepost.client.producer.sender import Sender
from fencepost.client.timing import now_ms
from fencepost.protocol.records.header import HEADER

_WRONG_BROKER = frozenset(
    {
        ErrorCode.BROKER_NOT_AVAILABLE,
        ErrorCode.COORDINATOR_NOT_AVAILABLE,
        ErrorCode.LEADER_NOT_AVAILABLE,
        ErrorCode.NOT_COORDINATOR,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.REPLICA_NOT_AVAILABLE,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    }
)
"""A retry after one of these does not count towards `retries`."""
_STALE_METADATA = _WRONG_BROKER | {ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NETWORK_EXCEPTION}
_RETRIABLE = _STALE_METADATA | {
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.CORRUPT_MESSAGE,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.REQUEST_TIMED_OUT,
}
_WRONG_SEQUENCE = (ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode.UNKNOWN_PRODUCER_ID)
_UNUSABLE_TOPIC = (ErrorCode.INVALID_TOPIC_EXCEPTION, ErrorCode.TOPIC_AUTHORIZATION_FAILED)

_PRODUCE_VERSION_MAX = 10  # it names topics, so records follow a topic that is created again
_OVERDUE_TIMEOUT_MS = 100
_TOPIC_ERROR_CACHED_MS = 100


class RecordQueue(Accumulator):
    """Holds every record that has no outcome yet, within a number of records and of bytes."""

    def __init__(self, config: ProducerConfig, metadata: Metadata, rng: Random) -> None:
        super().__init__(config, metadata, rng)
        metadata.allow_auto_create_topics = config.creates_topics
        self.free_bytes = NEVER  # `admit` limits the queue
        self._numbers = count()
        self._scan_phase_ms = rng.randrange(config.rules.scan_interval_ms)
        self._records = self._value_bytes = 0
        self._records_in_flight: Counter[TopicPartition] = Counter()
        self._draining: set[TopicPartition] = set()
        self._last_expected_ms: dict[str, int] = {}  # by topic: until when its absence may be a propagation delay
        self._missing_until_ms: dict[str, int] = {}  # by topic: until when its records fail
        self._parts: dict[ProducerBatch, list[ProducerBatch]] = {}  # the queued batches that were sent as one
        self._has_failed = self._needs_new_epoch = False

    def admit(self, partition: TopicPartition, record: PendingRecord) -> None:
        """Raise ClientError if a record cannot be queued."""
        config, topic = self._config, partition.topic
        if self._has_failed:
            raise NamedError("FATAL")
        if self._records >= config.queue_records_max:
            raise NamedError("QUEUE_FULL").due_to(config.limit("queue.records.max"))
        if self._value_bytes + len(record.value or b"") > config.buffer_memory:
            raise NamedError("QUEUE_FULL").due_to(config.limit("buffer.memory"))
        if topic not in self._last_expected_ms:
            self._last_expected_ms[topic] = record.queued_ms + config.topic_propagation_ms
            self._metadata.add_topics([topic])
        if partition not in self._metadata.partitions and (error := self._absence(partition, record.queued_ms)):
            self.fail_unsendable(record.queued_ms)
            raise error

    def append(self, partition: TopicPartition, record: PendingRecord, capacity_bytes: int, now_ms: int) -> int:
        """Add a record and return its size."""
        size_bytes = super().append(partition, record, capacity_bytes, now_ms)
        batch = self.queues[partition][-1]
        if batch.record_count == 1:
            batch.number = next(self._numbers)
        batch.is_full |= batch.record_count >= self._config.batch_records_max
        self._records += 1
        self._value_bytes += len(record.value or b"")
        return size_bytes

    def due_ms(self, partition: TopicPartition) -> int:
        """Return when a partition's first batch may be sent. A new leader does not end its backoff."""
        batch = self.queues[partition][0]
        if batch.created_ms >= self._metadata.expired_ms:
            return NEVER
        return batch.backoff_until_ms or super().due_ms(partition)

    def take(self, partition: TopicPartition, now_ms: int) -> ProducerBatch | None:
        """Remove and return a partition's first batch, if it may be sent now."""
        queue = self.queues.get(partition)
        if not queue or self.due_ms(partition) > now_ms or not self._is_in_order(queue[0]):
            return None
        batch, *others = parts = self._sent_together(queue, now_ms)
        for part in parts:
            self._dequeue(part)
        if others:
            batch = ProducerBatch.joined(parts)
            self._parts[batch] = parts
        self._prepare(batch)
        self._muted.discard(partition)
        self._records_in_flight[partition] += batch.record_count
        return batch

    def put_back(self, batch: ProducerBatch) -> None:
        """Queue a batch again that was taken, but never sent."""
        for part in self._parts.pop(batch, [batch]):
            self._on_landed(part)
            if part in self.incomplete:
                self._requeue(part)

    def on_success(self, batch: ProducerBatch, base_offset: int) -> None:
        """Complete a batch."""
        batch.succeed(base_offset)
        for part in self._parts.pop(batch, [batch]):
            self._on_landed(part)
            super().on_success(part, base_offset)

    def on_error(self, batch: ProducerBatch, error: ClientError, log_start_offset: int, now_ms: int) -> None:
        """Retry or fail a batch after an attempt. One that is too large is not split."""
        jitter_seed = self._rng.getrandbits(32)  # the records of one request stay together
        for part in self._parts.pop(batch, [batch]):
            part.may_be_stored |= batch.may_be_stored
            self._retry_or_fail(part, error, now_ms, Random(jitter_seed))

    def _retry_or_fail(self, batch: ProducerBatch, error: ClientError, now_ms: int, jitter: Random) -> None:
        code, config, is_idempotent = error.code, self._config, self.transactions is not None
        if is_idempotent and code is ErrorCode.DUPLICATE_SEQUENCE_NUMBER:
            self.on_success(batch, NO_OFFSET)
            return
        self._on_landed(batch)
        if batch not in self.incomplete:
            return
        batch.may_be_stored |= code not in BEFORE_APPEND
        if error.__cause__ is not None:  # a lost connection starts a scan, so overdue records are not sent again
            self._scan_phase_ms = now_ms
        if code in _STALE_METADATA:
            self._metadata.request_update()
        has_wrong_sequence = is_idempotent and code in _WRONG_SEQUENCE
        if has_wrong_sequence and config.rules.is_sequence_gap_fatal and self._has_gap(batch, code):
            self._has_failed = True
        is_free_retry = code in _WRONG_BROKER or has_wrong_sequence
        is_counted_retry = code in _RETRIABLE and not is_free_retry and batch.retries < config.retries
        if self._has_failed or not (is_free_retry or is_counted_retry):
            self._give_up(batch, error)
            return
        self._needs_new_epoch |= has_wrong_sequence
        batch.retries += is_counted_retry
        batch.backoff_until_ms = now_ms + config.retry_backoff(max(batch.retries - 1, 0), jitter)
        self._requeue(batch)

    def next_expiry_ms(self) -> int:
        """Return the time of the scan that finds the next expired record. Records in flight do not expire."""
        if not self.queues:
            return NEVER
        oldest_ms = min(queue[0].created_ms for queue in self.queues.values())
        return self._config.rules.next_scan_ms(oldest_ms + self._config.delivery_timeout_ms, self._scan_phase_ms)

    def expire(self, now_ms: int) -> None:
        """Fail the queued records that have reached their deadline."""
        newest_ms = now_ms - self._config.delivery_timeout_ms
        for queue in list(self.queues.values()):
            while queue and queue[0].created_ms <= newest_ms:
                batch = queue[0]
                error = NamedError("MSG_TIMED_OUT").due_to(self._config.limit("delivery.timeout.ms"))
                expired = list(takewhile(lambda record: record.queued_ms <= newest_ms, batch.records))
                if len(expired) == batch.record_count:
                    self._fail_queued(batch, error)
                    continue
                error.is_never_stored = not batch.may_be_stored
                self._forget(expired)
                batch.drop_first(len(expired))
                fail_records(expired, error)
                self._needs_new_epoch = True

    def bump_epoch_if_drained(self) -> None:
        """Number all queued records again, if a failure calls for that and nothing is in flight any more."""
        if self._needs_new_epoch and not self._records_in_flight.total():
            self._needs_new_epoch = False
            self.sequences.renumber_all()

    def fail_unsendable(self, now_ms: int) -> None:
        """Fail the queued records of a producer that has failed, and those for partitions that do not exist."""
        for partition in [partition for partition in self.queues if self._is_doubtful(partition)]:
            while partition in self.queues:
                error = NamedError("PURGE_QUEUE") if self._has_failed else self._absence(partition, now_ms)
                if error is None:
                    break
                self._fail_queued(self.queues[partition][0], error)

    def _sent_together(self, queue: deque[ProducerBatch], now_ms: int) -> list[ProducerBatch]:
        """Return the batches for the next request. An idempotent producer repeats a batch exactly as it was."""
        config, parts = self._config, [queue[0]]
        if self.transactions is not None:
            return parts
        records, size_bytes = parts[0].record_count, HEADER.size + parts[0].uncompressed_bytes
        for batch in islice(queue, 1, None):
            records += batch.record_count
            size_bytes += batch.uncompressed_bytes
            is_due = batch.backoff_until_ms <= now_ms and batch.created_ms < self._metadata.expired_ms
            if not is_due or records > config.batch_records_max or size_bytes > config.batch_size:
                break
            parts.append(batch)
        return parts

    def _is_doubtful(self, partition: TopicPartition) -> bool:
        return self._has_failed or partition not in self._metadata.partitions

    def _absence(self, partition: TopicPartition, now_ms: int) -> ClientError | None:
        """Return the error for a partition that the metadata lacks, or None if it may yet appear."""
        code = self._metadata.topic_errors.get(partition.topic)
        if code in _UNUSABLE_TOPIC:
            return NamedError.of(code)
        if code is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION and self._is_missing(partition.topic, now_ms):
            return NamedError("UNKNOWN_TOPIC")
        is_beyond_last = partition.partition >= self._metadata.partition_counts.get(partition.topic, NEVER)
        return NamedError("UNKNOWN_PARTITION") if is_beyond_last else None

    def _is_missing(self, topic: str, now_ms: int) -> bool:
        """An unknown topic counts as missing only until the next scan. Another wait for its propagation follows."""
        if now_ms >= self._last_expected_ms[topic]:
            scan_ms = self._config.rules.next_scan_ms(now_ms + _TOPIC_ERROR_CACHED_MS, self._scan_phase_ms)
            self._missing_until_ms[topic] = scan_ms
            self._last_expected_ms[topic] = scan_ms + self._config.topic_propagation_ms
        return now_ms < self._missing_until_ms.get(topic, 0)

    def _has_gap(self, batch: ProducerBatch, code: ErrorCode) -> bool:
        """Return whether an error is explained neither by an earlier batch that failed nor by retention."""
        if code is ErrorCode.UNKNOWN_PRODUCER_ID:
            return batch.retries > 0
        return self.sequences.follows_acknowledged(batch)

    def _give_up(self, batch: ProducerBatch, error: ClientError) -> None:
        if error.code is ErrorCode.NETWORK_EXCEPTION:
            final = NamedError("TRANSPORT")
        elif isinstance(error.__cause__, TimeoutError):
            final = NamedError("MSG_TIMED_OUT")
        else:
            final = NamedError.of(error.code)
        final.due_to(*error.limits)
        if error.code in _RETRIABLE and not self._has_failed:
            final.due_to(self._config.limit("retries"))
        final.is_never_stored = not batch.may_be_stored
        self._fail(batch, final, is_rejected=False)
        self._needs_new_epoch = True

    def _fail_queued(self, batch: ProducerBatch, error: ClientError) -> None:
        error.is_never_stored = not batch.may_be_stored
        self._dequeue(batch)
        self._fail(batch, error, is_rejected=False)
        self._needs_new_epoch = True

    def _on_landed(self, batch: ProducerBatch) -> None:
        self._records_in_flight[batch.partition] -= batch.record_count
        if not self._records_in_flight[batch.partition]:
            self._draining.discard(batch.partition)

    def _is_in_order(self, batch: ProducerBatch) -> bool:
        """With idempotence, five records in flight hold a partition back, and a retry waits until there are none."""
        if self.transactions is None:
            return True
        has_room = self._records_in_flight[batch.partition] < IDEMPOTENT_IN_FLIGHT_MAX
        is_draining = self._needs_new_epoch or batch.partition in self._draining
        return has_room and not is_draining and super()._is_in_order(batch)

    def _expected_ratio(self, topic: str) -> float:
        return 1.0  # a batch's size is limited before compression

    def _requeue(self, batch: ProducerBatch) -> None:
        insort(self.queues.setdefault(batch.partition, deque()), batch, key=attrgetter("number"))
        if self._records_in_flight[batch.partition]:
            self._draining.add(batch.partition)

    def _release(self, batch: ProducerBatch) -> None:
        if batch in self.incomplete:
            self._forget(batch.records)
        super()._release(batch)

    def _forget(self, records: list[PendingRecord]) -> None:
        self._records -= len(records)
        self._value_bytes -= sum(len(record.value or b"") for record in records)


class QueueSender(Sender):
    """Sends the batches of a `RecordQueue`, one in each request."""

    def __init__(self, config: ProducerConfig, network: NetworkClient, queue: RecordQueue) -> None:
        super().__init__(config, network, queue)
        self._queue = queue
        self._built_ahead: dict[BrokerEndpoint, ProducerBatch] = {}

    def _run(self) -> None:
        queue, now = self._queue, now_ms(self._loop)
        if queue.queues:  # records expire even while the producer waits for its ID
            queue.fail_unsendable(now)
            if queue.next_expiry_ms() <= now:
                queue.expire(now)
        queue.bump_epoch_if_drained()
        super()._run()
        self.alarm.set(queue.next_expiry_ms())

    def _run_batches(self) -> None:
        network, now = self._network, now_ms(self._loop)
        for leader in list(self._built_ahead):
            if not network.is_connected(leader):
                self._queue.put_back(self._built_ahead.pop(leader))
                self.alarm.set_now()  # it may have been the last record in flight
            elif network.ready(leader, now):
                self._produce(leader, [self._built_ahead.pop(leader)])
        while self._queue.queues:
            leaders, next_ms = self._queue.ready(now)
            if not sum(self._send_to(leader, partitions, now) for leader, partitions in leaders.items()):
                self.alarm.set(next_ms)
                return

    def _send_to(self, leader: BrokerEndpoint, partitions: list[TopicPartition], now: int) -> int:
        """Take one batch of each partition, as far as the connection allows. Return their number."""
        taken = 0
        for partition in partitions:
            is_ready = self._network.ready(leader, now)
            if leader in self._built_ahead or not self._network.is_connected(leader):
                break
            if self._network.is_throttled(leader, now):  # records stay queued, where they can expire
                break
            if (batch := self._queue.take(partition, now)) is None:
                continue
            taken += 1
            if is_ready:
                self._produce(leader, [batch])
            else:
                self._built_ahead[leader] = batch
        return taken

    def _send_options(self, batches: list[ProducerBatch]) -> dict[str, Any]:
        config, now = self._config, now_ms(self._loop)
        expires_ms = batches[0].created_ms + config.delivery_timeout_ms
        at_ms = expires_ms if expires_ms > now else now + _OVERDUE_TIMEOUT_MS
        return {"max_version": _PRODUCE_VERSION_MAX, "cutoff": Cutoff(at_ms, config.limit("delivery.timeout.ms"))}
