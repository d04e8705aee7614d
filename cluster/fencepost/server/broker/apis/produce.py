"""Produce (API 0), versions 0 to 13: append record batches, and acknowledge them as `acks` requires.

Behavior:
- acks=0: there is no response. An error closes the connection, which is the only signal that such a client notices.
- acks=1: the response follows the leader's append.
- acks=all (-1): the response waits until the high watermark has passed the batches. A small ISR causes
  NOT_ENOUGH_REPLICAS before the append, and NOT_ENOUGH_REPLICAS_AFTER_APPEND after it. REQUEST_TIMED_OUT comes
  `timeout_ms` after the append. In the last two cases, the records stay in the log.
- A flush that `flush.messages` requires precedes the response. acks=1 waits for it directly, and acks=all
  through the high watermark. Kafka instead flushes inside the append.
- A duplicate idempotent batch gets the original's offset, and a sequence gap gets OUT_OF_ORDER_SEQUENCE_NUMBER.
- Internal topics get INVALID_TOPIC_EXCEPTION, because their coordinators would not see the records.
- Each partition gets its own error. NOT_LEADER_OR_FOLLOWER comes with the current leader from version 10 on (KIP-951),
  and invalid records are identified from version 8 on (KIP-467).
- Each partition takes one batch in message format v2. Before version 7, zstd gets UNSUPPORTED_COMPRESSION_TYPE.
- Before version 3, it takes a message set, which is converted to a batch first. The trace shows only that batch.
- Transactional batches wait until the coordinator has verified the transaction (`transactions.produce`). Without a
  transactional ID, the whole request gets TRANSACTIONAL_ID_AUTHORIZATION_FAILED.

Records are views of the receive buffer, and the append assigns offsets in place. Validating many records is
time-sliced.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.base.errors import NO_ERROR, ErrorCode, KafkaError
from fencepost.base.ids import id_text
from fencepost.base.ports import DiskError
from fencepost.base.security.acls import Operation, Resource
from fencepost.base.trace.clients import ProduceAppended
from fencepost.protocol.long_work import LongWork, finish
from fencepost.protocol.records import BatchHeader, Compression, only_batch
from fencepost.protocol.records.header import COMPRESSION_MASK, MAGIC, MAGIC_OFFSET, TRANSACTIONAL_FLAG
from fencepost.protocol.records.message_sets import UpConverted, is_message_set, up_convert
from fencepost.protocol.records.summary import claimed_header, first_record_checksum, first_record_preview
from fencepost.protocol.records.traced import batch_received
from fencepost.protocol.wire import (
    NodeEndpoint,
    ProduceRequest,
    ProduceResult,
    TopicKey,
    decode_produce_request,
    encode_produce_response,
)
from fencepost.protocol.wire.partial_errors import Part, PartErrors
from fencepost.protocol.wire.produce import BATCHES_FROM
from fencepost.server.broker.client_trace import ProducedBatch, RequestTrace
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import INTERNAL_TOPICS
from fencepost.server.broker.partitions import current_leader, endpoints_of, find_partition
from fencepost.server.broker.requests.deadlines import Deadline
from fencepost.server.broker.requests.quotas import PRODUCE, QuotaSensor
from fencepost.server.broker.requests.request import Request, ResponseSlot
from fencepost.server.broker.requests.time_slicing import PARTITIONS_PER_SLICE, start_time_sliced
from fencepost.server.broker.transactions.produce import VerificationErrors, must_wait, produce_later
from fencepost.server.replication import AppendOutcome, Partition, Waiter

API_KEY = 0
ACKS_ALL = -1
LEADER_HINTS_FROM = 10
ZSTD_FROM = 7

_FLAGS_OFFSET = 22
"""The position in a batch of the attributes byte that has the flags and codec."""

_ERRORS_WITHOUT_LOG_START = (
    ErrorCode.CORRUPT_MESSAGE,
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.MESSAGE_TOO_LARGE,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.RECORD_LIST_TOO_LARGE,
)
"""Errors with which Kafka does not return the log start offset."""


Topics = Sequence[tuple[TopicKey, Sequence[tuple[int, memoryview | None]]]]


def serve(context: BrokerContext, request: Request, slot: ResponseSlot) -> None:
    """Append all batches, then respond at once or when they are committed."""
    message = decode_produce_request(request.version, request.body)
    if request.version < BATCHES_FROM:
        start_time_sliced(context, slot, _convert_and_append(context, request, message, slot))
        return
    if context.traces_records and slot.trace is not None:
        _trace_records(context, message, slot.trace)
    if message.transactional_id is not None and _may_use(context, message.transactional_id):
        producer_id = must_wait(context, message)
        if producer_id is not None:
            # Copy the request: the receive buffer is reused while it waits for the coordinator.
            request = replace(request, body=slot.keep(request.body))
            context.spawn(
                produce_later(
                    context,
                    request.version,
                    context.producer_queues.enter(producer_id),  # enqueue now: the next request may already be buffered
                    lambda: decode_produce_request(request.version, request.body),
                    lambda message, verification_errors: _append(context, request, message, slot, verification_errors),
                    slot=slot,
                )
            )
            return
    start_time_sliced(context, slot, _append(context, request, message, slot, {}))


def _convert_and_append(
    context: BrokerContext, request: Request, message: ProduceRequest, slot: ResponseSlot
) -> LongWork[None]:
    message, conversions = yield from _converted(message)
    if context.traces_records and slot.trace is not None:
        _trace_records(context, message, slot.trace)
    yield from _append(context, request, message, slot, {}, conversions=conversions)


def _converted(message: ProduceRequest) -> LongWork[tuple[ProduceRequest, dict[Part, UpConverted]]]:
    """Return the request with a batch, or None, in place of each message set, and the outcome of each conversion."""
    conversions: dict[Part, UpConverted] = {}
    topics = []
    for key, parts in _deduplicated(message.topics):
        batches = dict(parts)
        for number, records in parts:
            if records is not None and is_message_set(records):
                if conversions:
                    yield
                conversions[key, number] = yield from up_convert(records)
                batches[number] = conversions[key, number].batch
        topics.append((key, list(batches.items())))
    return replace(message, topics=topics), conversions


def _append(
    context: BrokerContext,
    request: Request,
    message: ProduceRequest,
    slot: ResponseSlot,
    verification_errors: VerificationErrors,
    *,
    conversions: Mapping[Part, UpConverted] | None = None,
) -> LongWork[None]:
    request_error = _validate(context, message)
    pending = _DelayedProduce(context, request.version, message.acks, slot, verification_errors)
    pending.sensor = context.quotas.sensor(PRODUCE, context.caller.principal, request.client_id)
    pending.size_bytes = len(request.body)
    pending.transactional_id = message.transactional_id or ""
    processed = 0
    for key, parts in _deduplicated(message.topics):
        results: list[ProduceResult] = []
        pending.topics.append((key, results))
        for number, records in parts:
            processed += 1
            if processed % PARTITIONS_PER_SLICE == 0:
                yield
            result = ProduceResult(number, request_error)
            results.append(result)
            if request_error is NO_ERROR:
                yield from pending.append(key, records, result, conversions.get((key, number)) if conversions else None)
            if slot.trace is not None and result.base_offset < 0 and result.error is not NO_ERROR:
                slot.trace.produced(_rejected(context, key, records, result, message.acks))
    slot.appended()
    pending.appended(message.timeout_ms)


def trace_rejected(
    context: BrokerContext, request: Request, trace: RequestTrace, failure: ErrorCode | PartErrors
) -> None:
    """Trace the batches that are rejected without being served: all of them, or those that have their own error."""
    message = decode_produce_request(request.version, request.body)
    if request.version < BATCHES_FROM:
        message, _ = finish(_converted(message))
    if not isinstance(failure, ErrorCode):
        failed = [(key, [part for part in parts if (key, part[0]) in failure]) for key, parts in message.topics]
        message = replace(message, topics=failed)
    if context.traces_records:
        _trace_records(context, message, trace)
    for key, parts in _deduplicated(message.topics):
        for number, records in parts:
            error = failure if isinstance(failure, ErrorCode) else failure[key, number]
            trace.produced(_rejected(context, key, records, ProduceResult(number, error), message.acks))


def _trace_records(context: BrokerContext, message: ProduceRequest, trace: RequestTrace) -> None:
    for key, parts in _deduplicated(message.topics):
        topic, connection = _topic_name(context, key), trace.connection.number
        for number, records in parts:
            event = batch_received(records, trace.client, topic, number, acks=message.acks, connection=connection)
            context.tracer.emit(event)


def _topic_name(context: BrokerContext, key: TopicKey) -> str:
    return key if isinstance(key, str) else context.image().topic_names.get(key) or context.traced_topics.deleted(key)


def _rejected(
    context: BrokerContext, key: TopicKey, records: memoryview | None, result: ProduceResult, acks: int
) -> ProducedBatch:
    topic = _topic_name(context, key)
    header = claimed_header(records)
    return ProducedBatch(topic, header, result, acks, first_record=first_record_checksum(records or b"", header))


def _deduplicated(topics: Topics) -> Topics:
    """Merge duplicate topics and drop empty ones. For a duplicate partition, the last batch wins."""
    if len(topics) == 1 and len(topics[0][1]) == 1:  # the common case
        return topics
    once: dict[TopicKey, dict[int, memoryview | None]] = {}
    for key, parts in topics:
        if parts:
            once.setdefault(key, {}).update(parts)
    return [(key, list(parts.items())) for key, parts in once.items()]


def _validate(context: BrokerContext, message: ProduceRequest) -> ErrorCode:
    """Return the error that rejects the whole request, or NONE."""
    if message.transactional_id is None:
        for _, parts in message.topics:
            for _, records in parts:
                if records is not None and _is_transactional(records):
                    return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    elif not _may_use(context, message.transactional_id):
        return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    if message.acks not in (-1, 0, 1):
        return ErrorCode.INVALID_REQUIRED_ACKS
    return NO_ERROR


def _may_use(context: BrokerContext, transactional_id: str) -> bool:
    return context.is_authorized(Operation.WRITE, Resource.TRANSACTIONAL_ID, transactional_id)


def _is_transactional(records: memoryview) -> bool:
    is_batch = len(records) > _FLAGS_OFFSET and records[MAGIC_OFFSET] == MAGIC
    return is_batch and records[_FLAGS_OFFSET] & TRANSACTIONAL_FLAG != 0


def _conversion_error(conversion: UpConverted, partition: Partition) -> ErrorCode:
    if not partition.is_leader:
        return partition.not_leader_error()
    if conversion.largest_message_bytes > partition.log.settings.batch_bytes_max:
        return ErrorCode.MESSAGE_TOO_LARGE
    return NO_ERROR if conversion.error is None else conversion.error.code


class _DelayedProduce(Struct, eq=False):
    """A Produce request that waits for its batches to be flushed or committed (Kafka: `DelayedProduce`)."""

    _context: BrokerContext
    _version: int
    acks: int
    _slot: ResponseSlot
    _verification_errors: VerificationErrors
    sensor: QuotaSensor | None = None
    size_bytes: int = 0
    transactional_id: str = ""
    topics: list[tuple[TopicKey, list[ProduceResult]]] = field(default_factory=list)
    _deadline: Deadline | None = None
    _awaited: dict[int, tuple[ProduceResult, Waiter | None]] = field(default_factory=dict)
    """The commits and flushes that the response still waits for, by wait ID."""
    _last_wait_id: int = 0
    _is_all_appended: bool = False
    _has_failed: bool = False

    def append(
        self, key: TopicKey, records: memoryview | None, result: ProduceResult, conversion: UpConverted | None
    ) -> LongWork[None]:
        """Append one partition's batch, and register the commit or flush that its acknowledgement needs."""
        partition = find_partition(self._context, key, result.partition, Operation.WRITE)
        if isinstance(partition, ErrorCode):
            result.error, self._has_failed = partition, True
            return
        if records is None and conversion is None:
            result.error, result.error_message = ErrorCode.INVALID_RECORD, "the records are null"
            return
        if partition.topic_partition.topic in INTERNAL_TOPICS:
            result.error = ErrorCode.INVALID_TOPIC_EXCEPTION
            result.error_message = "clients cannot produce to an internal topic"
            return
        if self._verification_errors and partition.topic_partition in self._verification_errors:
            result.error, result.error_message = self._verification_errors[partition.topic_partition]
            return
        if conversion is not None:
            result.error = _conversion_error(conversion, partition)
        if records is None or result.error is not NO_ERROR:
            return  # as in Kafka, a message set without a complete message gets no error, and offset -1
        try:
            records = only_batch(records)
        except KafkaError as error:
            result.error, result.error_message = error.code, error.message
            return
        codec = records[_FLAGS_OFFSET] & COMPRESSION_MASK
        if BATCHES_FROM <= self._version < ZSTD_FROM and codec >= Compression.ZSTD:
            is_known = codec == Compression.ZSTD
            result.error = ErrorCode.UNSUPPORTED_COMPRESSION_TYPE if is_known else ErrorCode.UNKNOWN_SERVER_ERROR
            return
        clock = self._context.clock
        admitted = (yield from partition.log.admit(records, clock.wall_ms())) if partition.is_leader else None
        wall_ms = clock.wall_ms()  # validation may have taken several time slices
        outcome = partition.append(admitted or records, self.acks, clock.monotonic_ms(), wall_ms)
        result.error = outcome.error
        result.error_message = outcome.error_message or None
        result.record_errors = outcome.record_errors
        result.base_offset = outcome.base_offset
        result.log_append_time_ms = outcome.log_append_time_ms
        if outcome.error is not NO_ERROR:
            self._has_failed = True
            if outcome.error in _ERRORS_WITHOUT_LOG_START:
                return
        result.log_start_offset = outcome.log_start_offset
        if outcome.error is not NO_ERROR:
            return
        assert admitted is not None and admitted.sent_header is not None, "only a leader appends, once validated"
        self._slot.sender.last_writes[partition.topic_partition] = admitted.sent_header.producer_id, self.acks
        if self._slot.trace is not None:
            self._trace_append(partition, records, admitted.sent_header, outcome, result, wall_ms=wall_ms)
        self._wait_for_acks(partition, outcome, result)

    def _trace_append(
        self,
        partition: Partition,
        records: memoryview,
        header: BatchHeader,
        outcome: AppendOutcome,
        result: ProduceResult,
        *,
        wall_ms: int,
    ) -> None:
        trace = self._slot.trace
        assert trace is not None
        topic, number = partition.topic_partition
        if outcome.duplicate:
            epoch = partition.log.epoch_for_offset(outcome.base_offset)
        else:
            epoch = partition.leader_epoch
            has_own_time = outcome.log_append_time_ms < 0 <= header.max_timestamp
            key, value, first_record = first_record_preview(records, header)
            trace.connection.tracer.emit(
                ProduceAppended(
                    trace.client,
                    topic,
                    number,
                    outcome.base_offset,
                    header.record_count,
                    epoch,
                    self.acks,
                    header.crc,
                    header.size_bytes,
                    header.producer_id,
                    header.producer_epoch,
                    header.base_sequence,
                    self.transactional_id if header.is_transactional else "",
                    key,
                    value,
                    trace.connection.number,
                    first_record,
                    wall_ms - header.max_timestamp if has_own_time else 0,
                    header.base_timestamp,
                )
            )
        topic_id = id_text(partition.topic_id)
        trace.produced(ProducedBatch(topic, header, result, self.acks, epoch, outcome.duplicate, topic_id=topic_id))

    def _wait_for_acks(self, partition: Partition, outcome: AppendOutcome, result: ProduceResult) -> None:
        """Delay the response until the partition's log is flushed, or its high watermark has passed the batch."""
        wait_id = self._last_wait_id = self._last_wait_id + 1
        if self.acks == 1 and partition.flush_needed():
            self._awaited[wait_id] = (result, None)
            self._context.spawn(self._flush(wait_id, partition, result))
            return
        self._context.flush_soon(partition)
        if self.acks == ACKS_ALL:
            waiter = partition.when_committed(outcome.required_offset, partial(self._on_wait_done, wait_id, result))
            if waiter.is_waiting:
                self._awaited[wait_id] = (result, waiter)

    async def _flush(self, wait_id: int, partition: Partition, result: ProduceResult) -> None:
        try:
            await self._context.flush(partition)
        except DiskError as error:
            result.error, result.error_message = ErrorCode.KAFKA_STORAGE_ERROR, str(error)
        self._on_wait_done(wait_id, result)

    def appended(self, timeout_ms: int) -> None:
        """Respond, or start the timeout. Called after the last partition's append."""
        self._is_all_appended = True
        if self.acks == 0:
            self._finish_unacknowledged()
        elif not self._awaited:
            self._finish()
        elif timeout_ms <= 0:
            self._timed_out()
        else:
            if self._slot.trace is not None and self.acks == ACKS_ALL:
                self._slot.trace.waiting()
            self._slot.on_abandoned = self._stop_waiting
            self._deadline = self._context.deadlines.set(timeout_ms, self._timed_out)

    def _on_wait_done(self, wait_id: int, result: ProduceResult, commit_error: ErrorCode = NO_ERROR) -> None:
        if commit_error is not NO_ERROR:
            result.error, self._has_failed = commit_error, True
        if (
            self._awaited.pop(wait_id, None) is not None
            and self._is_all_appended
            and not self._awaited
            and self.acks != 0
        ):
            self._finish()

    def _timed_out(self) -> None:
        for result, _ in self._awaited.values():
            result.error = ErrorCode.REQUEST_TIMED_OUT
        self._stop_waiting()
        self._finish()

    def _stop_waiting(self) -> None:
        if self._deadline is not None:
            self._deadline.cancel()
        awaited, self._awaited = self._awaited, {}
        for _, waiter in awaited.values():
            if waiter is not None:
                waiter.cancel()

    def _finish(self) -> None:
        if self._deadline is not None:
            self._deadline.cancel()
        endpoints: list[NodeEndpoint] = []
        if self._has_failed and self._version >= LEADER_HINTS_FROM:
            endpoints = self._add_leader_hints()
        throttle_ms = 0 if self.sensor is None else self._throttle(self.sensor)
        if self._slot.trace is not None:
            self._slot.trace.errors = [
                part.error for _, parts in self.topics for part in parts if part.error is not NO_ERROR
            ]
        self._slot.respond([encode_produce_response(self._version, self.topics, endpoints, throttle_ms)])

    def _throttle(self, sensor: QuotaSensor) -> int:
        """Charge the request to the client's quota, and mute its connection if needed. Return the throttle time."""
        throttle_ms = sensor.charge(self.size_bytes, self._context.clock.monotonic_ms())
        if throttle_ms > 0:
            self._slot.mute(throttle_ms, sensor.limit)
        return throttle_ms

    def _add_leader_hints(self) -> list[NodeEndpoint]:
        """Set the current leader on partitions with NOT_LEADER_OR_FOLLOWER, and return the leaders' endpoints."""
        moved = [
            (key, result)
            for key, results in self.topics
            for result in results
            if result.error is ErrorCode.NOT_LEADER_OR_FOLLOWER
        ]
        for key, result in moved:
            result.current_leader = current_leader(self._context, key, result.partition)
        return endpoints_of(self._context, [result.current_leader for _, result in moved]) if moved else []

    def _finish_unacknowledged(self) -> None:
        if self.sensor is not None:
            self._throttle(self.sensor)
        failed = [result for _, results in self.topics for result in results if result.error is not NO_ERROR]
        if failed:
            names = ", ".join(f"{result.error.name} for partition {result.partition}" for result in failed)
            self._slot.close_on_error(f"a produce request with acks=0 failed: {names}")
        else:
            self._slot.skip_response()
