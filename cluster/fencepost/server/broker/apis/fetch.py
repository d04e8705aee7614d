"""Fetch (API 1), versions 4 to 18: whole record batches below the high watermark, with a long poll.

Behaviour
- Answered at once when there are `min_bytes` (the answer may hold less: it ends with a segment), when a partition has
  an error or a diverging log, when nothing is asked for that exists or `max_wait_ms` is 0. Otherwise held until
  something moves on one of the partitions, without polling.
- `max_bytes` and each partition's maximum are honoured with whole batches, except that the first batch is returned
  whatever its size, so that a consumer is never stuck (KIP-74).
- A consumer sees nothing above the high watermark (read_uncommitted) or the last stable offset (read_committed). The
  latter is told which transactions were aborted, and passes over their records by itself (KIP-98).
- With a session (KIP-227, version 7) only partitions with news are told; see `fetch_sessions`.
- A consumer that names its rack (version 11) may be sent to a follower there by the leader, and is served by followers:
  below their own high watermark, and OFFSET_NOT_AVAILABLE beyond their log's end; see `replica_selector` (KIP-392).
- NOT_LEADER_OR_FOLLOWER and FENCED_LEADER_EPOCH name the current leader and its endpoint from version 16 on (KIP-951).

Departures: replicas fetch over gRPC, so whoever calls itself a replica here is treated as a consumer. A follower sends
consumers that name no rack to the leader: of those, some never say which leader they believe in, and would not notice.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from msgspec import Struct

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ids import NO_EPOCH, NO_NODE, NodeId
from fencepost.base.ports import Buffer
from fencepost.base.security.acls import Operation
from fencepost.base.trace.clients import RecordsFetched
from fencepost.protocol.records.summary import visible_records
from fencepost.protocol.wire import (
    FetchPartition,
    FetchRequest,
    FetchResult,
    TopicKey,
    decode_fetch_request,
    encode_fetch_response,
)
from fencepost.protocol.wire.fetch import empty_result
from fencepost.server.broker.client_trace import RequestTrace
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.deadlines import Deadline
from fencepost.server.broker.fetch_sessions import INITIAL_EPOCH, NO_SESSION, Asked, FetchSession
from fencepost.server.broker.partitions import MOVED, UNKNOWN, current_leader, endpoints_of, find_partition
from fencepost.server.broker.quotas import FETCH, Meter
from fencepost.server.broker.replica_selector import preferred_replica, selects_by_rack
from fencepost.server.broker.request import Request, Slot
from fencepost.server.replication import Partition, PartitionRole, Watch

LEADER_HINTS_FROM = 16
TOPIC_IDS_FROM = 13
DEBUGGING_CONSUMER = -2  # the replica ID with which kafka-replica-verification reads every replica

READ_UNCOMMITTED, READ_COMMITTED = 0, 1

Place = tuple[Partition, FetchPartition]
"""What may have more to give later, and what is wanted of it."""


def serve(context: BrokerContext, request: Request, slot: Slot) -> None:
    """Answer with what there is, or wait for more."""
    message = decode_fetch_request(request.version, request.body)
    now_ms = context.clock.monotonic_ms()
    session = context.fetch_sessions.find(message, request.version >= TOPIC_IDS_FROM, now_ms)
    if isinstance(session, ErrorCode):
        slot.answer(encode_fetch_response(request.version, session, NO_SESSION, []))
        return
    if message.isolation_level not in (READ_UNCOMMITTED, READ_COMMITTED):
        slot.answer(_refused(request.version, message, ErrorCode.UNKNOWN_SERVER_ERROR))  # as Kafka answers
        return
    meter = context.quotas.meter(FETCH, context.caller.principal, request.client_id)
    if meter is not None:
        message = message._replace(max_bytes=min(message.max_bytes, meter.burst_bytes))
    _PendingFetch(context, request.version, message, slot, meter=meter, session=session).begin()


def _refused(version: int, message: FetchRequest, error: ErrorCode) -> Sequence[Buffer]:
    """Refuse a request as a whole; before version 13 each partition says so, too."""
    topics = [
        (key, [FetchResult(part.partition, error, aborted=()) for part in parts]) for key, parts in message.topics
    ]
    return encode_fetch_response(version, error, message.session_id, topics if version < TOPIC_IDS_FROM else [])


class _PendingFetch:
    """A fetch that may be waiting (Kafka: `DelayedFetch`)."""

    __slots__ = (
        "_check_scheduled",
        "_context",
        "_deadline",
        "_is_over",
        "_message",
        "_meter",
        "_places",
        "_roles",
        "_session",
        "_slot",
        "_topics",
        "_version",
        "_watch",
    )

    def __init__(
        self,
        context: BrokerContext,
        version: int,
        message: FetchRequest,
        slot: Slot,
        *,
        meter: Meter | None,
        session: FetchSession | None,
    ) -> None:
        self._context = context
        self._meter = meter
        self._session = session
        self._version = version
        self._message = message
        self._topics = message.topics if session is None else session.topics
        self._slot = slot
        self._deadline: Deadline | None = None
        self._watch: Watch | None = None
        self._places: list[Place] = []
        self._roles: list[tuple[int, PartitionRole]] = []
        self._check_scheduled = False
        self._is_over = False

    def begin(self) -> None:
        """Read once; wait when that was not enough."""
        reading = _Reading(self._context, self._version, self._message, self._topics)
        if reading.is_enough or self._message.max_wait_ms <= 0:
            self._answer(reading)
            return
        if self._message.min_bytes > 1:
            self._places, self._roles = reading.places, _roles_of(reading.places)
        if self._slot.trace is not None:
            self._slot.trace.waiting()
        self._slot.on_abandoned = self._stop_waiting
        names = [partition.topic_partition for partition, _ in reading.places]
        self._watch = self._context.replicas.watch(names, self._something_moved)
        self._deadline = self._context.deadlines.set(self._message.max_wait_ms, self._time_is_up)

    def _something_moved(self) -> None:
        # Once for all that moves in this turn of the loop, and not in the middle of an append.
        if not self._check_scheduled:
            self._check_scheduled = True
            asyncio.get_running_loop().call_soon(self._check)

    def _check(self) -> None:
        self._check_scheduled = False
        if self._is_over or self._cannot_be_enough():
            return
        reading = _Reading(self._context, self._version, self._message, self._topics)
        if reading.is_enough:
            self._answer(reading)

    def _cannot_be_enough(self) -> bool:
        """Whether there is less to read than what is wanted, so that there is no need to read it.

        A consumer that wants a megabyte must not have it read again with every record that comes.
        """
        if self._message.min_bytes <= 1:
            return False
        return _roles_of(self._places) == self._roles and not _have_enough(self._places, self._message)

    def _time_is_up(self) -> None:
        self._answer(_Reading(self._context, self._version, self._message, self._topics))

    def _answer(self, reading: _Reading) -> None:
        self._stop_waiting()
        session = self._session
        if session is not None and session.epoch != self._message.session_epoch:
            error = ErrorCode.INVALID_FETCH_SESSION_EPOCH  # the client went on without this answer
            self._slot.answer(encode_fetch_response(self._version, error, NO_SESSION, []))
            return
        session_id = NO_SESSION if session is None or len(session) == 0 else session.session_id
        throttle_ms = 0 if self._meter is None else self._throttle(self._meter, reading.bytes_read)
        if throttle_ms > 0 and self._meter is not None:
            self._slot.mute(throttle_ms)
            body = encode_fetch_response(self._version, NO_ERROR, session_id, [], throttle_ms=throttle_ms)
            self._slot.answer(body)
            return
        topics = reading.topics
        if session is not None:
            topics = session.news(topics)
        elif self._message.session_epoch == INITIAL_EPOCH:
            session = self._begin_session(reading)
            session_id = NO_SESSION if session is None else session.session_id
        if session is not None and reading.is_full:
            session.served(reading.topics)
        moved = [part.current_leader for _, parts in topics for part in parts if part.current_leader is not None]
        endpoints = endpoints_of(self._context, moved) if moved else []
        if (trace := self._slot.trace) is not None:
            trace.errors = [part.error for _, parts in topics for part in parts if part.error is not NO_ERROR]
            trace.events += [self._fetched(trace, *read) for read in reading.with_records]
        self._slot.answer(encode_fetch_response(self._version, NO_ERROR, session_id, topics, endpoints))

    def _fetched(self, trace: RequestTrace, partition: Partition, offset: int, result: FetchResult) -> RecordsFetched:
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
        )

    def _begin_session(self, reading: _Reading) -> FetchSession | None:
        now_ms = self._context.clock.monotonic_ms()
        session = self._context.fetch_sessions.begin(self._message, self._version >= TOPIC_IDS_FROM, now_ms)
        if session is not None:
            session.news(reading.topics)  # all of it is told
        return session

    def _throttle(self, meter: Meter, size_bytes: int) -> int:
        """Count what was read; return for how long a client that is too fast gets nothing instead.

        Whoever got nothing for a while gets the batch that it asks for, however large: it would be stuck otherwise.
        """
        now_ms = self._context.clock.monotonic_ms()
        is_first = meter.is_idle(now_ms)
        throttle_ms = meter.charge(size_bytes, now_ms)
        if throttle_ms <= 0 or is_first:
            return 0
        meter.refund(size_bytes, now_ms)
        return throttle_ms

    def _stop_waiting(self) -> None:
        self._is_over = True
        if self._watch is not None:
            self._watch.cancel()
        if self._deadline is not None:
            self._deadline.cancel()


class _Reading:
    """One attempt: what all partitions have to give at this moment."""

    __slots__ = (
        "_bytes_left",
        "_context",
        "_has_found_any",
        "_message",
        "_rack",
        "_version",
        "bytes_read",
        "is_full",
        "is_settled",
        "places",
        "topics",
        "with_records",
    )

    def __init__(self, context: BrokerContext, version: int, message: FetchRequest, topics: Asked) -> None:
        self._context = context
        self._version = version
        self._message = message
        self._bytes_left = min(message.max_bytes, context.fetch_bytes_max)
        self._rack = message.rack_id if message.rack_id and selects_by_rack(context) else ""
        self.bytes_read = 0
        self.is_settled = False
        """Whether waiting would bring nothing, because of an error or a divergence."""
        self._has_found_any = False
        self.is_full = False
        """Whether a partition had less room than it may fill: it must come before the others next time."""
        self.places: list[Place] = []
        self.with_records: list[tuple[Partition, int, FetchResult]] = []
        self.topics: list[tuple[TopicKey, list[FetchResult]]] = [
            (key, self._read_topic(key, parts)) for key, parts in topics
        ]

    @property
    def is_enough(self) -> bool:
        """Whether the client should be answered now: also with less than it wants, when the rest is another segment."""
        return (
            self.is_settled
            or not self._has_found_any
            or self.bytes_read >= self._message.min_bytes
            or (self._message.min_bytes > 1 and _have_enough(self.places, self._message))
        )

    def _read_topic(self, key: TopicKey, parts: Sequence[FetchPartition]) -> list[FetchResult]:
        """Skip the read wherever the consumer is at the end of the leader's log, as it is for most partitions."""
        if self._rack or self._context.access is not None:
            return [self._read(key, asked) for asked in parts]
        replicas, places = self._context.replicas.of_topic(key), self.places
        form = self._version, self._message.isolation_level == READ_COMMITTED
        results = []
        for asked in parts:
            partition = replicas.get(asked[0])
            idle: _IdleFetch | None = None if partition is None else partition.idle_fetch
            if partition is not None and (idle is None or idle.asked is not asked or idle.form != form):
                idle = _idle_fetch(partition, asked, form)
            if idle is not None and idle.max_bytes <= self._bytes_left:
                self._has_found_any = True
                places.append(idle.place)
                results.append(idle.result)
            else:
                results.append(self._read(key, asked))
        return results

    def _read(self, key: TopicKey, asked: FetchPartition) -> FetchResult:
        partition = find_partition(self._context, key, asked.partition, Operation.READ)
        if isinstance(partition, ErrorCode):
            if partition in UNKNOWN:  # it does not keep the others from waiting
                return FetchResult(asked.partition, partition, aborted=())
            return self._failed(key, asked, FetchResult(asked.partition, partition))
        self._has_found_any = True
        if self._rack and partition.is_leader:
            preferred = preferred_replica(self._context, partition, asked.fetch_offset, self._rack)
            if preferred != NO_NODE:
                return self._sent_to(preferred, partition, asked)
        outcome = partition.read(
            offset=asked.fetch_offset,
            max_bytes=min(asked.max_bytes, self._bytes_left),
            isolation_level=self._message.isolation_level,
            current_leader_epoch=asked.current_leader_epoch,
            last_fetched_epoch=asked.last_fetched_epoch,
            at_least_one=self.bytes_read == 0,
            from_follower=self._message.rack_id != "" or self._message.replica_id == DEBUGGING_CONSUMER,
        )
        result = FetchResult(
            asked.partition,
            outcome.error,
            outcome.high_watermark,
            outcome.last_stable_offset,
            outcome.log_start_offset,
            outcome.records,
            aborted=outcome.aborted,
        )
        if outcome.error is not NO_ERROR:
            return self._failed(key, asked, FetchResult(asked.partition, outcome.error))
        if outcome.diverging is not None:
            self.is_settled = True
            result.diverging = (outcome.diverging.epoch, outcome.diverging.end_offset)
        self.places.append((partition, asked))
        if outcome.records:
            self.with_records.append((partition, asked.fetch_offset, result))
        self.is_full |= self._bytes_left < asked.max_bytes
        self.bytes_read += len(outcome.records)
        self._bytes_left = max(self._bytes_left - len(outcome.records), 0)
        return result

    def _sent_to(self, preferred: NodeId, partition: Partition, asked: FetchPartition) -> FetchResult:
        """Send the consumer to a follower, with what it may need and without records (KIP-392)."""
        self.is_settled = True
        log_start_offset, stable = partition.log.log_start_offset, partition.last_stable_offset
        result = FetchResult(asked.partition, NO_ERROR, partition.high_watermark, stable, log_start_offset)
        result.preferred_read_replica = preferred
        return result

    def _failed(self, key: TopicKey, asked: FetchPartition, result: FetchResult) -> FetchResult:
        self.is_settled = True
        if result.error in MOVED and self._version >= LEADER_HINTS_FROM:
            result.current_leader = current_leader(self._context, key, asked.partition)
        return result


class _IdleFetch(Struct, frozen=True):
    """A fetch at the end of a log. `form` is its version, and whether it reads only committed records."""

    asked: FetchPartition
    max_bytes: int
    form: tuple[int, bool]
    place: Place
    result: FetchResult


def _idle_fetch(partition: Partition, asked: FetchPartition, form: tuple[int, bool]) -> _IdleFetch | None:
    """Return and cache the result if the consumer is at the end of a leader's log that is wholly stable."""
    number, offset, max_bytes, leader_epoch, fetched_epoch, _ = asked
    log = partition.log
    if not (
        offset == partition.high_watermark == log.log_end_offset
        and partition.is_leader
        and log.producers.all_transactions_stable
        and leader_epoch in (NO_EPOCH, partition.leader_epoch)
        and (fetched_epoch < 0 or fetched_epoch == log.latest_epoch)
    ):
        return None
    result = empty_result(form[0], number, offset, log.log_start_offset, form[1])
    idle = partition.idle_fetch = _IdleFetch(asked, max_bytes, form, (partition, asked), result)
    return idle


def _roles_of(places: Sequence[Place]) -> list[tuple[int, PartitionRole]]:
    return [(partition.leader_epoch, partition.role) for partition, _ in places]


def _have_enough(places: Sequence[Place], message: FetchRequest) -> bool:
    """Whether there is as much to read as is wanted, in however many answers, or as much as one may hold."""
    level = message.isolation_level
    there = sum(
        min(partition.readable_bytes(wanted.fetch_offset, level), wanted.max_bytes) for partition, wanted in places
    )
    return there >= min(message.min_bytes, message.max_bytes)
