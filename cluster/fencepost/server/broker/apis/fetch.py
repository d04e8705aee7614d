"""Fetch (API 1), versions 0 to 18: read record batches below the high watermark, with a long poll.

Behavior:
- The response is immediate if `min_bytes` are available (it may have fewer, because a read stops at the end of a
  segment), if a partition has an error or a diverging epoch, if no requested partition exists, or if `max_wait_ms` is
  0. Otherwise the fetch is delayed, and checked again whenever one of its partitions changes. As in Kafka, it returns
  early when a log starts a new segment.
- `max_bytes` and the partition limits are exact, so a partition's records can end with a partial batch, which clients
  must discard. The first batch is whole even if it exceeds them, so that a consumer always makes progress (KIP-74).
- A consumer reads up to the high watermark (read_uncommitted) or the last stable offset (read_committed). The latter
  also gets the aborted transactions, and filters out their records itself (KIP-98).
- In a session (KIP-227, version 7), the response lists only partitions that changed. See `fetching.sessions`.
- The leader may redirect a consumer with a rack ID (version 11) to a follower in that rack. A follower serves up to its
  own high watermark. See `replica_selector` (KIP-392).
- From version 11 on, a follower serves any consumer. One that sends no leader epoch does not notice a leader change.
- From version 16 on, NOT_LEADER_OR_FOLLOWER and FENCED_LEADER_EPOCH come with the leader and its endpoint (KIP-951).
- Before version 4, batches are converted to message sets. See `old_formats`. Before version 3, a first batch that
  exceeds its partition's limit is not returned.

Unlike in Kafka, replicas fetch over gRPC, so a request with a replica ID is treated as a consumer's.
"""

from __future__ import annotations

import asyncio
import operator
from collections.abc import Sequence

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ids import NO_EPOCH, NO_NODE, NodeId, TopicPartition, id_text
from fencepost.base.ports import Buffer, DiskError
from fencepost.base.security.acls import Operation
from fencepost.base.trace.clients import FetchRedirected, RecordsFetched
from fencepost.protocol.long_work import LongWork
from fencepost.protocol.records.summary import visible_records
from fencepost.protocol.wire import (
    FetchPartition,
    FetchRequest,
    FetchResult,
    TopicKey,
    decode_fetch_request,
    encode_fetch_response,
)
from fencepost.protocol.wire.fetch import BATCHES_FROM, RESPONSE_LIMIT_FROM, empty_result
from fencepost.protocol.wire.partial_errors import PartErrors
from fencepost.server.broker.client_trace import RequestTrace
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.fetching.old_formats import to_message_set
from fencepost.server.broker.fetching.replica_selector import preferred_replica, selects_by_rack
from fencepost.server.broker.fetching.sessions import (
    INITIAL_EPOCH,
    NO_SESSION,
    FetchForm,
    FetchSession,
    IdleFetch,
    ReadTarget,
)
from fencepost.server.broker.partitions import (
    LEADER_HINT_ERRORS,
    UNKNOWN_PARTITION_ERRORS,
    current_leader,
    endpoints_of,
    find_partition,
)
from fencepost.server.broker.requests.deadlines import Deadline
from fencepost.server.broker.requests.quotas import FETCH, QuotaSensor
from fencepost.server.broker.requests.request import Request, ResponseSlot
from fencepost.server.broker.requests.time_slicing import start_time_sliced
from fencepost.server.replication import Partition, PartitionRole, PartitionWatch

LEADER_HINTS_FROM = 16
TOPIC_IDS_FROM = 13
FOLLOWER_READS_FROM = 11
STORAGE_ERROR_FROM = 6
DEBUGGING_CONSUMER = -2  # the replica ID with which kafka-replica-verification reads every replica

READ_UNCOMMITTED, READ_COMMITTED = 0, 1


def serve(context: BrokerContext, request: Request, slot: ResponseSlot) -> None:
    """Respond with the available records, or delay the fetch until there are enough."""
    message = decode_fetch_request(request.version, request.body)
    now_ms = context.clock.monotonic_ms()
    session = context.fetch_sessions.find(message, request.version >= TOPIC_IDS_FROM, now_ms)
    if isinstance(session, ErrorCode):
        slot.respond(encode_fetch_response(request.version, session, NO_SESSION, []))
        return
    if session is not None and session.unresolved:
        session.resolve_names(context.image().topic_names)
    if message.isolation_level not in (READ_UNCOMMITTED, READ_COMMITTED):
        slot.respond(_error_response(request.version, message, ErrorCode.UNKNOWN_SERVER_ERROR))  # as in Kafka
        return
    sensor = context.quotas.sensor(FETCH, context.caller.principal, request.client_id)
    if sensor is not None:
        message = replace(message, max_bytes=min(message.max_bytes, sensor.burst_bytes))
    _DelayedFetch(context, request.version, message, slot, sensor, session, request.injected_errors).start()


def _error_response(version: int, message: FetchRequest, error: ErrorCode) -> Sequence[Buffer]:
    """Return a top-level error. Before version 13, it is also set on each partition."""
    topics = [
        (key, [FetchResult(part.partition, error, aborted=()) for part in parts]) for key, parts in message.topics
    ]
    return encode_fetch_response(version, error, message.session_id, topics if version < TOPIC_IDS_FROM else [])


class _DelayedFetch(Struct, eq=False):
    """A fetch that waits for `min_bytes` or its timeout (Kafka: `DelayedFetch`)."""

    _context: BrokerContext
    _version: int
    _message: FetchRequest
    _slot: ResponseSlot
    _sensor: QuotaSensor | None
    _session: FetchSession | None
    _injected_errors: PartErrors | None
    _deadline: Deadline | None = None
    _watch: PartitionWatch | None = None
    _targets: Sequence[ReadTarget] = ()
    _roles: list[tuple[int, PartitionRole]] = field(default_factory=list)
    _segments: Sequence[int] = ()
    _check_scheduled: bool = False
    _is_completed: bool = False

    def start(self) -> None:
        """Read once, and either respond or start watching the partitions."""
        attempt = self._read()
        sender = self._slot.sender
        sender.last_fetch = attempt.targets
        sender.last_fetch_due_s = sender.request_began_s + self._message.max_wait_ms / 1000
        if attempt.can_complete or self._message.max_wait_ms <= 0:
            self._complete(attempt)
            return
        if self._message.min_bytes > 1:
            self._targets, self._roles = attempt.targets, _roles_of(attempt.targets)
            self._segments = [partition.log.segment_at(part.fetch_offset) for partition, part in attempt.targets]
        if self._slot.trace is not None:
            self._slot.trace.waiting()
        sender.awaited, sender.awaits_committed = attempt.targets, self._message.isolation_level == READ_COMMITTED
        self._slot.on_abandoned = self._stop_waiting
        names = [partition.topic_partition for partition, _ in attempt.targets]
        self._watch = self._context.replicas.watch(names, self._on_partition_changed)
        self._deadline = self._context.deadlines.set(self._message.max_wait_ms, self._on_timeout)

    def _read(self) -> _FetchAttempt:
        return _FetchAttempt(self._context, self._version, self._message, self._session, self._injected_errors)

    def _on_partition_changed(self) -> None:
        # Defer the check, so that it runs once per loop iteration and never in the middle of an append.
        if not self._check_scheduled:
            self._check_scheduled = True
            asyncio.get_running_loop().call_soon(self._try_complete)

    def _try_complete(self) -> None:
        self._check_scheduled = False
        if self._is_completed:
            return
        # Sizes decide without reading the log, or a consumer that waits for a megabyte would cause a read per append.
        waits_for_bytes = self._message.min_bytes > 1 and _roles_of(self._targets) == self._roles
        if waits_for_bytes and not self._has_rolled() and not _has_min_bytes(self._targets, self._message):
            return
        attempt = self._read()
        if waits_for_bytes or attempt.can_complete:
            self._complete(attempt)

    def _has_rolled(self) -> bool:
        """Whether a partition has readable records in a later segment than the one in which the fetch began to wait."""
        return any(
            partition.reads.has_rolled_since(segment_offset, requested.fetch_offset, self._message.isolation_level)
            for (partition, requested), segment_offset in zip(self._targets, self._segments, strict=True)
        )

    def _on_timeout(self) -> None:
        self._complete(self._read())

    def _complete(self, attempt: _FetchAttempt) -> None:
        self._stop_waiting()
        if attempt.bytes_read or attempt.must_complete:
            self._slot.sender.awaited = ()
        if self._version >= BATCHES_FROM:
            self._respond(attempt)
        else:
            start_time_sliced(self._context, self._slot, self._convert_and_respond(attempt))

    def _convert_and_respond(self, attempt: _FetchAttempt) -> LongWork[None]:
        attempt.with_records = []
        for (key, requested_parts), (_, results) in zip(self._message.topics, attempt.topics, strict=True):
            replicas = self._context.replicas.of_topic(key)
            for index, requested in enumerate(requested_parts):
                partition, offset = replicas.get(requested.partition), requested.fetch_offset
                if partition is None or results[index].error is not NO_ERROR:
                    continue
                read = results[index]
                results[index], sent = yield from to_message_set(read, self._version, offset, partition.log.settings)
                if sent:
                    attempt.with_records.append((partition, offset, replace(read, records=sent)))
        self._respond(attempt)

    def _respond(self, attempt: _FetchAttempt) -> None:
        session = self._session
        if session is not None and session.epoch != self._message.session_epoch:
            error = ErrorCode.INVALID_FETCH_SESSION_EPOCH  # the client has since sent a newer request
            self._slot.respond(encode_fetch_response(self._version, error, NO_SESSION, []))
            return
        session_id = NO_SESSION if session is None or not session.partitions else session.session_id
        throttle_ms = 0
        if self._sensor is not None:
            throttle_ms = self._sensor.charge_unless_throttled(attempt.bytes_read, self._context.clock.monotonic_ms())
        if self._sensor is not None and throttle_ms > 0:
            self._slot.mute(throttle_ms, self._sensor.limit)
            body = encode_fetch_response(self._version, NO_ERROR, session_id, [], throttle_ms=throttle_ms)
            self._slot.respond(body)
            return
        topics = attempt.topics
        if session is not None:
            topics = session.filter_changed(topics)
            for key, idle in attempt.idle:
                session.mark_idle(key, idle)
        elif self._message.session_epoch == INITIAL_EPOCH:
            session = self._create_session(attempt)
            session_id = NO_SESSION if session is None else session.session_id
        if session is not None and attempt.is_full:
            session.rotate(attempt.topics)
        failed = [part for _, parts in topics for part in parts if part.error is not NO_ERROR]
        endpoints = endpoints_of(self._context, [part.current_leader for part in failed]) if failed else []
        if (trace := self._slot.trace) is not None:
            trace.errors = [part.error for part in failed] if failed else ()
            if failed:
                name = self._context.traced_topics.name
                trace.failed_partitions = [
                    (name(key), part.partition, part.error) for key, parts in topics for part in parts
                ]
            trace.events += [self._trace_event(trace, *read) for read in attempt.with_records]
            trace.events += [FetchRedirected(trace.client, *key, replica) for key, replica in attempt.redirected]
        self._slot.respond(encode_fetch_response(self._version, NO_ERROR, session_id, topics, endpoints))

    def _trace_event(
        self, trace: RequestTrace, partition: Partition, offset: int, result: FetchResult
    ) -> RecordsFetched:
        count, last = visible_records(result.records, offset, result.aborted or ())
        return RecordsFetched(
            trace.client,
            *partition.topic_partition,
            offset,
            last.last_offset,
            count,
            last.leader_epoch,
            result.high_watermark,
            result.last_stable_offset,
            len(result.records),
            self._message.isolation_level == READ_COMMITTED,
            trace.connection.number,
            id_text(partition.topic_id),
        )

    def _create_session(self, attempt: _FetchAttempt) -> FetchSession | None:
        now_ms = self._context.clock.monotonic_ms()
        session = self._context.fetch_sessions.create(self._message, self._version >= TOPIC_IDS_FROM, now_ms)
        if session is not None:
            session.resolve_names(self._context.image().topic_names)
            session.filter_changed(attempt.topics)  # record the full response as sent
        return session

    def _stop_waiting(self) -> None:
        self._is_completed = True
        if self._watch is not None:
            self._watch.cancel()
        if self._deadline is not None:
            self._deadline.cancel()


class _FetchAttempt:
    """One read of the partitions of a fetch, without those that its session knows to be idle and unchanged."""

    __slots__ = (
        "_bytes_left",
        "_context",
        "_form",
        "_has_found_any",
        "_injected_errors",
        "_message",
        "_rack",
        "_session",
        "_version",
        "bytes_read",
        "idle",
        "is_full",
        "must_complete",
        "redirected",
        "targets",
        "topics",
        "with_records",
    )

    def __init__(
        self,
        context: BrokerContext,
        version: int,
        message: FetchRequest,
        session: FetchSession | None,
        injected_errors: PartErrors | None,
    ) -> None:
        self._injected_errors = injected_errors
        self._context = context
        self._version = version
        self._message = message
        self._session = session
        self._bytes_left = min(message.max_bytes, context.fetch_bytes_max)
        self._rack = message.rack_id if message.rack_id and selects_by_rack(context) else ""
        may_be_idle = not self._rack and context.access is None and not injected_errors
        self._form = (version, message.isolation_level == READ_COMMITTED) if may_be_idle else None
        topics, unchanged = (message.topics, []) if session is None else session.split(self._form)
        self.bytes_read = 0
        self.must_complete = False
        """Whether an error, a diverging epoch or a redirect makes waiting pointless."""
        self.redirected: tuple[tuple[TopicPartition, NodeId], ...] = ()
        self._has_found_any = has_unchanged = bool(unchanged)
        self.is_full = False
        """Whether `max_bytes` limited a partition's read, so that the session must rotate its partitions."""
        self.targets: list[ReadTarget] = unchanged
        self.idle: list[tuple[TopicKey, IdleFetch]] = []
        self.with_records: list[tuple[Partition, int, FetchResult]] = []
        self.topics: list[tuple[TopicKey, list[FetchResult]]] = [
            (key, self._read_topic(key, parts)) for key, parts in topics
        ]
        if has_unchanged:  # one stands for all, because clients use the same limit for every partition
            self.is_full |= self._bytes_left < self.targets[0][1].max_bytes

    @property
    def can_complete(self) -> bool:
        """Whether to respond now. The response may be below `min_bytes` if the rest is in the next segment."""
        return (
            self.must_complete
            or not self._has_found_any
            or self.bytes_read >= self._message.min_bytes
            or (self._message.min_bytes > 1 and _has_min_bytes(self.targets, self._message))
        )

    def _read_topic(self, key: TopicKey, parts: Sequence[FetchPartition]) -> list[FetchResult]:
        """Skip the read wherever the consumer is at the end of the leader's log, as it is for most partitions."""
        if (form := self._form) is None:
            return [self._read(key, requested) for requested in parts]
        replicas, targets = self._context.replicas.of_topic(key), self.targets
        has_session = self._session is not None
        # A cached result notifies only one session when it is outdated, so each session needs its own.
        is_same = operator.is_ if has_session else operator.eq
        results = []
        for requested in parts:
            partition = replicas.get(requested.partition)
            idle: IdleFetch | None = None if partition is None else partition.idle_fetch
            is_cached = idle is not None and is_same(idle.requested, requested) and idle.form == form
            if partition is not None and not is_cached:
                idle = _idle_fetch(partition, requested, form)
            if idle is not None and requested.max_bytes <= self._bytes_left:
                self._has_found_any = True
                targets.append(idle.target)
                results.append(idle.result)
                if has_session:
                    self.idle.append((key, idle))
            else:
                results.append(self._read(key, requested, partition))
        return results

    def _read(self, key: TopicKey, requested: FetchPartition, found: Partition | None = None) -> FetchResult:
        """`found` is the local replica, if the caller has looked it up and no authorization is needed."""
        if self._injected_errors and (injected := self._injected_errors.get((key, requested.partition))):
            self.must_complete = True
            return FetchResult(requested.partition, injected)
        partition = found or find_partition(self._context, key, requested.partition, Operation.READ)
        if isinstance(partition, ErrorCode):
            if partition is ErrorCode.UNKNOWN_TOPIC_ID:
                partition = self._unknown_id_error(key, requested.partition)
            if partition in UNKNOWN_PARTITION_ERRORS:  # unknown partitions do not complete the fetch early
                return FetchResult(requested.partition, partition, aborted=())
            return self._failed(key, requested, FetchResult(requested.partition, partition))
        self._has_found_any = True
        if self._rack and partition.is_leader and requested.current_leader_epoch in (NO_EPOCH, partition.leader_epoch):
            preferred = preferred_replica(self._context, partition, requested.fetch_offset, self._rack)
            if preferred != NO_NODE:
                return self._redirect(preferred, partition, requested)
        max_bytes = min(requested.max_bytes, self._bytes_left)
        outcome = partition.reads.read(
            offset=requested.fetch_offset,
            max_bytes=max_bytes,
            isolation_level=self._message.isolation_level,
            current_leader_epoch=requested.current_leader_epoch,
            last_fetched_epoch=requested.last_fetched_epoch,
            at_least_one=self.bytes_read == 0 and self._version >= RESPONSE_LIMIT_FROM,
            from_follower=self._version >= FOLLOWER_READS_FROM or self._message.replica_id == DEBUGGING_CONSUMER,
        )
        if outcome.error is not NO_ERROR:
            is_unknown_to_client = outcome.error is ErrorCode.KAFKA_STORAGE_ERROR and self._version < STORAGE_ERROR_FROM
            error = ErrorCode.NOT_LEADER_OR_FOLLOWER if is_unknown_to_client else outcome.error
            return self._failed(key, requested, FetchResult(requested.partition, error))
        result = FetchResult(
            requested.partition,
            NO_ERROR,
            outcome.high_watermark,
            outcome.last_stable_offset,
            outcome.log_start_offset,
            outcome.records,
            aborted=outcome.aborted,
        )
        if outcome.diverging is not None:
            self.must_complete = True
            result.diverging = (outcome.diverging.epoch, outcome.diverging.end_offset)
        self.targets.append((partition, requested))
        self.is_full |= self._bytes_left < requested.max_bytes
        if size_bytes := len(outcome.records):
            if size_bytes < max_bytes:
                result.partial_batch = self._partial_batch(partition, requested.fetch_offset, size_bytes, max_bytes)
                size_bytes += len(result.partial_batch)
            self.with_records.append((partition, requested.fetch_offset, result))
            self.bytes_read += size_bytes
            self._bytes_left = max(self._bytes_left - size_bytes, 0)
        return result

    def _unknown_id_error(self, key: TopicKey, number: int) -> ErrorCode:
        """A session still knows the name of a deleted topic, so its error depends on what has that name now."""
        name = None if self._session is None else self._session.partitions[key, number].name
        if name is None:
            return ErrorCode.UNKNOWN_TOPIC_ID
        successor = find_partition(self._context, name, number, Operation.READ)
        return successor if isinstance(successor, ErrorCode) else ErrorCode.INCONSISTENT_TOPIC_ID

    def _partial_batch(self, partition: Partition, offset: int, whole_bytes: int, max_bytes: int) -> bytes:
        """Return the bytes that fill the limit after the whole batches. A disk failure takes the replica offline."""
        is_read_committed = self._message.isolation_level == READ_COMMITTED
        end_offset = partition.last_stable_offset if is_read_committed else partition.high_watermark
        try:
            return partition.log.read_partial_batch(offset, whole_bytes, max_bytes, end_offset)
        except DiskError as error:
            partition.disk_failed(error)
            return b""

    def _redirect(self, preferred: NodeId, partition: Partition, requested: FetchPartition) -> FetchResult:
        """Return the preferred read replica and the partition's offsets, without records (KIP-392)."""
        self.must_complete = True
        log_start_offset, stable = partition.log.log_start_offset, partition.last_stable_offset
        result = FetchResult(requested.partition, NO_ERROR, partition.high_watermark, stable, log_start_offset)
        result.preferred_read_replica = preferred
        self.redirected += ((partition.topic_partition, preferred),)
        return result

    def _failed(self, key: TopicKey, requested: FetchPartition, result: FetchResult) -> FetchResult:
        self.must_complete = True
        if result.error in LEADER_HINT_ERRORS and self._version >= LEADER_HINTS_FROM:
            result.current_leader = current_leader(self._context, key, requested.partition)
        return result


def _idle_fetch(partition: Partition, requested: FetchPartition, form: FetchForm) -> IdleFetch | None:
    """Return and cache the result if the consumer is at the end of a leader's log that is wholly stable."""
    log, offset, fetched_epoch = partition.log, requested.fetch_offset, requested.last_fetched_epoch
    if not (
        offset == partition.high_watermark == log.log_end_offset
        and partition.is_leader
        and log.producers.all_transactions_stable
        and requested.current_leader_epoch in (NO_EPOCH, partition.leader_epoch)
        and (fetched_epoch < 0 or fetched_epoch == log.latest_epoch)
    ):
        return None
    result = empty_result(form[0], requested.partition, offset, log.log_start_offset, form[1])
    idle = IdleFetch(requested, form, (partition, requested), result)
    partition.cache_idle_fetch(idle)
    return idle


def _roles_of(targets: Sequence[ReadTarget]) -> list[tuple[int, PartitionRole]]:
    return [(partition.leader_epoch, partition.role) for partition, _ in targets]


def _has_min_bytes(targets: Sequence[ReadTarget], message: FetchRequest) -> bool:
    """Whether `min_bytes`, capped at `max_bytes`, are readable, or a partition's read ends with its segment."""
    level = message.isolation_level
    if any(partition.reads.is_in_older_segment(requested.fetch_offset, level) for partition, requested in targets):
        return True
    available_bytes = sum(
        min(partition.reads.readable_bytes(requested.fetch_offset, level), requested.max_bytes)
        for partition, requested in targets
    )
    return available_bytes >= min(message.min_bytes, message.max_bytes)
