"""Produce (API 0), versions 3 to 13: append record batches, and acknowledge them when `acks` says so.

Behaviour
- acks=0: appended, never answered; an error closes the connection, which is all that such a client can notice.
- acks=1: answered once the leader has appended.
- acks=all (-1): answered once the high watermark has passed the batches. NOT_ENOUGH_REPLICAS before the append and
  NOT_ENOUGH_REPLICAS_AFTER_APPEND after it, REQUEST_TIMED_OUT when `timeout_ms` is over, counted from the append: the
  records stay in the log.
- A sync that `flush.messages` or `flush.ms` asks for comes before the answer: acks=1 waits for it, and acks=all for the
  high watermark, which does (departure: Kafka syncs while it appends).
- Idempotent batches: a duplicate gets the offset of the first one, a gap OUT_OF_ORDER_SEQUENCE_NUMBER.
- Internal topics are refused with INVALID_TOPIC_EXCEPTION: their coordinators would not know of the records.
- Each partition gets its own error; NOT_LEADER_OR_FOLLOWER names the leader from version 10 on (KIP-951), and records
  that are the reason of a refusal are named from version 8 on (KIP-467).
- A partition gets one batch, of message format v2; zstd is UNSUPPORTED_COMPRESSION_TYPE before version 7.
- Batches of a transaction wait until its coordinator has said that it is open (`transactional_produce`). Without a
  transactional id the whole request is TRANSACTIONAL_ID_AUTHORIZATION_FAILED.

Records are views of the receive buffer: the append stamps them in place. Others go on while many records are checked.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.base.errors import NO_ERROR, ErrorCode, KafkaError
from fencepost.base.long_work import LongWork
from fencepost.base.ports import DiskError
from fencepost.base.security.acls import Operation, Resource
from fencepost.base.trace.clients import ProduceAppended
from fencepost.protocol.records import BatchHeader, Compression, only_batch
from fencepost.protocol.records.header import COMPRESSION_MASK, MAGIC, TRANSACTIONAL_FLAG
from fencepost.protocol.records.summary import claimed_header, first_record_checksum, first_record_preview
from fencepost.protocol.wire import (
    NodeEndpoint,
    ProduceRequest,
    ProduceResult,
    TopicKey,
    decode_produce_request,
    encode_produce_response,
)
from fencepost.server.broker.client_trace import ProducedBatch, RequestTrace
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import INTERNAL_TOPICS
from fencepost.server.broker.deadlines import Deadline
from fencepost.server.broker.partitions import current_leader, endpoints_of, find_partition
from fencepost.server.broker.quotas import PRODUCE, Meter
from fencepost.server.broker.request import Request, Slot
from fencepost.server.broker.time_slicing import PARTITIONS_PER_TURN, serve_in_turns
from fencepost.server.broker.transactional_produce import Refusals, must_wait, produce_later
from fencepost.server.replication import AppendOutcome, Partition, Waiter

API_KEY = 0
ACKS_ALL = -1
LEADER_HINTS_FROM = 10
ZSTD_FROM = 7

_MAGIC_OFFSET, _FLAGS_OFFSET = 16, 22
"""Where a batch has its format, and of its attributes the byte with flags and codec."""

_UNTOLD = (
    ErrorCode.CORRUPT_MESSAGE,
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.MESSAGE_TOO_LARGE,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.RECORD_LIST_TOO_LARGE,
)
"""Errors with which Kafka does not tell the log start offset."""


Topics = Sequence[tuple[TopicKey, Sequence[tuple[int, memoryview | None]]]]


def serve(context: BrokerContext, request: Request, slot: Slot) -> None:
    """Append everything, then answer now or when it is committed."""
    message = decode_produce_request(request.version, request.body)
    if message.transactional_id is not None and _may_use(context, message.transactional_id):
        producer_id = must_wait(context, message)
        if producer_id is not None:
            # The receive buffer is used again while the coordinator is asked.
            request = request._replace(body=slot.keep(request.body))
            context.spawn(
                produce_later(
                    context,
                    request.version,
                    context.producer_queues.enter(producer_id),  # now: the next request may have come already
                    lambda: decode_produce_request(request.version, request.body),
                    lambda message, refusals: _append(context, request, message, slot, refusals),
                    slot=slot,
                )
            )
            return
    serve_in_turns(context, slot, _append(context, request, message, slot, {}), lambda _: None)


def _append(
    context: BrokerContext, request: Request, message: ProduceRequest, slot: Slot, refusals: Refusals
) -> LongWork[None]:
    refusal = _refusal_of(context, message)
    pending = _PendingProduce(context, request.version, message.acks, slot, refusals)
    pending.meter = context.quotas.meter(PRODUCE, context.caller.principal, request.client_id)
    pending.size_bytes = len(request.body)
    pending.transactional_id = message.transactional_id or ""
    tried = 0
    for key, parts in _once_each(message.topics):
        results: list[ProduceResult] = []
        pending.topics.append((key, results))
        for number, records in parts:
            tried += 1
            if tried % PARTITIONS_PER_TURN == 0:
                yield
            result = ProduceResult(number, refusal)
            results.append(result)
            if refusal is NO_ERROR:
                yield from pending.append(key, records, result)
            if slot.trace is not None and result.base_offset < 0:
                slot.trace.produced(_rejected(context, key, records, result, message.acks))
    slot.appended()
    pending.appended(message.timeout_ms)


def trace_rejected(context: BrokerContext, request: Request, trace: RequestTrace, error: ErrorCode) -> None:
    """Trace the batches of a request that is rejected without being served."""
    message = decode_produce_request(request.version, request.body)
    for key, parts in _once_each(message.topics):
        for number, records in parts:
            trace.produced(_rejected(context, key, records, ProduceResult(number, error), message.acks))


def _rejected(
    context: BrokerContext, key: TopicKey, records: memoryview | None, result: ProduceResult, acks: int
) -> ProducedBatch:
    topic = key if isinstance(key, str) else context.image().topic_names.get(key, str(key))
    header = claimed_header(records)
    return ProducedBatch(topic, header, result, acks, first_record=first_record_checksum(records or b"", header))


def _once_each(topics: Topics) -> Topics:
    """Return the topics that have partitions, each once; of a partition that is named twice the last batch counts."""
    if len(topics) == 1 and len(topics[0][1]) == 1:  # as nearly always
        return topics
    once: dict[TopicKey, dict[int, memoryview | None]] = {}
    for key, parts in topics:
        if parts:
            once.setdefault(key, {}).update(parts)
    return [(key, list(parts.items())) for key, parts in once.items()]


def _refusal_of(context: BrokerContext, message: ProduceRequest) -> ErrorCode:
    """Return why nothing of the request is appended, or NONE."""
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
    return context.may(Operation.WRITE, Resource.TRANSACTIONAL_ID, transactional_id)


def _is_transactional(records: memoryview) -> bool:
    is_batch = len(records) > _FLAGS_OFFSET and records[_MAGIC_OFFSET] == MAGIC
    return is_batch and records[_FLAGS_OFFSET] & TRANSACTIONAL_FLAG != 0


class _PendingProduce:
    """A request whose batches were appended and that may not be acknowledged yet (Kafka: `DelayedProduce`)."""

    __slots__ = (
        "_awaited",
        "_context",
        "_deadline",
        "_has_failed",
        "_is_complete",
        "_next_number",
        "_refusals",
        "_slot",
        "_version",
        "acks",
        "meter",
        "size_bytes",
        "topics",
        "transactional_id",
    )

    def __init__(self, context: BrokerContext, version: int, acks: int, slot: Slot, refusals: Refusals) -> None:
        self._context = context
        self._refusals = refusals
        self._version = version
        self._slot = slot
        self._deadline: Deadline | None = None
        # Commits and flushes that are still awaited, and whether all that must be awaited is known.
        self._awaited: dict[int, tuple[ProduceResult, Waiter | None]] = {}
        self._next_number = 0
        self._is_complete = False
        self._has_failed = False
        self.acks = acks
        self.meter: Meter | None = None
        self.size_bytes = 0
        self.transactional_id = ""
        self.topics: list[tuple[TopicKey, list[ProduceResult]]] = []

    def append(self, key: TopicKey, records: memoryview | None, result: ProduceResult) -> LongWork[None]:
        """Append one partition's batches and note what has to be awaited before they are acknowledged."""
        partition = find_partition(self._context, key, result.partition, Operation.WRITE)
        if isinstance(partition, ErrorCode):
            result.error, self._has_failed = partition, True
            return
        if records is None:
            result.error, result.error_message = ErrorCode.INVALID_RECORD, "the records are null"
            return
        if partition.topic_partition.topic in INTERNAL_TOPICS:
            result.error = ErrorCode.INVALID_TOPIC_EXCEPTION
            result.error_message = "clients cannot produce to an internal topic"
            return
        if self._refusals and partition.topic_partition in self._refusals:
            result.error, result.error_message = self._refusals[partition.topic_partition]
            return
        try:
            records = only_batch(records)
        except KafkaError as error:
            result.error, result.error_message = error.code, error.message
            return
        codec = records[_FLAGS_OFFSET] & COMPRESSION_MASK
        if self._version < ZSTD_FROM and codec >= Compression.ZSTD:
            is_known = codec == Compression.ZSTD
            result.error = ErrorCode.UNSUPPORTED_COMPRESSION_TYPE if is_known else ErrorCode.UNKNOWN_SERVER_ERROR
            return
        header = None if self._slot.trace is None else claimed_header(records)  # the append may change its CRC
        clock = self._context.runtime.clock
        admitted = (yield from partition.log.admit(records, clock.wall_ms())) if partition.is_leader else records
        outcome = partition.append(admitted, self.acks, clock.monotonic_ms(), clock.wall_ms())
        result.error = outcome.error
        result.error_message = outcome.error_message or None
        result.record_errors = outcome.record_errors
        result.base_offset = outcome.base_offset
        result.log_append_time_ms = outcome.log_append_time_ms
        if outcome.error is not NO_ERROR:
            self._has_failed = True
            if outcome.error in _UNTOLD:
                return
        result.log_start_offset = outcome.log_start_offset
        if outcome.error is not NO_ERROR:
            return
        if header is not None:
            self._trace_append(partition, records, header, outcome, result)
        self._wait_as_required(partition, outcome, result)

    def _trace_append(
        self,
        partition: Partition,
        records: memoryview,
        header: BatchHeader,
        outcome: AppendOutcome,
        result: ProduceResult,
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
                    self._context.clock.wall_ms() - header.max_timestamp if has_own_time else 0,
                    header.base_timestamp,
                )
            )
        trace.produced(ProducedBatch(topic, header, result, self.acks, epoch, outcome.duplicate))

    def _wait_as_required(self, partition: Partition, outcome: AppendOutcome, result: ProduceResult) -> None:
        if self.acks == 1 and partition.flush_needed():
            self._wait_for_flush(partition, result)
            return
        self._context.flush_soon(partition)
        if self.acks == ACKS_ALL:
            self._wait_for_commit(partition, outcome.required_offset, result)

    def _wait_for_commit(self, partition: Partition, required_offset: int, result: ProduceResult) -> None:
        """Answer only when the partition's high watermark has come so far."""
        number = self._number()

        def called(error: ErrorCode) -> None:
            if error is not NO_ERROR:
                result.error = error
                self._has_failed = True
            self._happened(number)

        waiter = partition.when_committed(required_offset, called)
        if waiter.is_waiting:
            self._awaited[number] = (result, waiter)

    def _wait_for_flush(self, partition: Partition, result: ProduceResult) -> None:
        """Answer only when the partition's log is synced."""
        number = self._number()
        self._awaited[number] = (result, None)

        async def flush() -> None:
            try:
                await self._context.flush(partition)
            except DiskError as error:
                result.error, result.error_message = ErrorCode.KAFKA_STORAGE_ERROR, str(error)
            self._happened(number)

        self._context.spawn(flush())

    def appended(self, timeout_ms: int) -> None:
        """All partitions were tried: answer, or begin to wait."""
        self._is_complete = True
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

    def _number(self) -> int:
        self._next_number += 1
        return self._next_number

    def _happened(self, number: int) -> None:
        if self._awaited.pop(number, None) is not None and self._is_complete and not self._awaited and self.acks != 0:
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
            endpoints = self._name_leaders()
        throttle_ms = 0 if self.meter is None else self._throttle(self.meter)
        if self._slot.trace is not None:
            self._slot.trace.errors = [
                part.error for _, parts in self.topics for part in parts if part.error is not NO_ERROR
            ]
        self._slot.answer([encode_produce_response(self._version, self.topics, endpoints, throttle_ms)])

    def _throttle(self, meter: Meter) -> int:
        """Count the request, and hear no more of a client that is too fast: it is told for how long."""
        throttle_ms = meter.charge(self.size_bytes, self._context.clock.monotonic_ms())
        if throttle_ms > 0:
            self._slot.mute(throttle_ms)
        return throttle_ms

    def _name_leaders(self) -> list[NodeEndpoint]:
        """Say who leads the partitions that have moved away, and where to find it."""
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
        if self.meter is not None:
            self._throttle(self.meter)
        failed = [result for _, results in self.topics for result in results if result.error is not NO_ERROR]
        if failed:
            names = ", ".join(f"{result.error.name} for partition {result.partition}" for result in failed)
            self._slot.refuse(f"a produce request with acks=0 failed: {names}")
        else:
            self._slot.answer_nothing()
