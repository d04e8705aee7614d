"""Loads and runs one coordinator shard on the broker that leads its partition.

Records are appended and applied at once, so that requests pipeline. Unless its decision says otherwise, a response
waits until the high watermark covers everything written before it, so that it shows nothing a failover could lose:

    OffsetCommit   appends at log offset 7 and updates the shard; waits for high watermark 8
    OffsetFetch    writes nothing, but with `require_stable` also waits for high watermark 8

A rejected append changes nothing. A write that times out stays in the log, and is committed if the ISR recovers. When
leadership is lost, the shard is discarded and waiting requests fail with NOT_COORDINATOR.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine, Sequence
from enum import Enum
from typing import Any, Generic, Protocol, TypeVar

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ports import Clock, Tracer
from fencepost.base.trace.events import CoordinatorLoaded, CoordinatorUnloaded
from fencepost.protocol.records import (
    BatchHeader,
    EndMarker,
    build_batch,
    iterate_headers,
    read_batch_records,
    read_marker,
)
from fencepost.protocol.wire import MalformedMessage
from fencepost.server.broker.coordinator.failures import coordinator_error
from fencepost.server.broker.coordinator.topic import INTERNAL_TOPICS
from fencepost.server.broker.requests.deadlines import Deadline, Deadlines
from fencepost.server.coordination.decisions import Completion, Decision
from fencepost.server.coordination.moments import Moment
from fencepost.server.coordination.shard import LogPosition, Shard
from fencepost.server.replication import AppendOutcome, Partition, Waiter
from fencepost.server.ties import HEAD_START_MS, Ties

log = logging.getLogger(__name__)

LOAD_BYTES = 1024 * 1024
"""Bytes to replay before yielding to the event loop. Kafka's `offsets.load.buffer.size` is five times this."""

RETRY_MS = 500
"""The backoff after a failed write that a timer triggered."""


class ShardState(Enum):
    """A shard's lifecycle. Transitions only go down this list."""

    LOADING = "loading"
    ACTIVE = "active"
    FAILED = "failed"
    """The log could not be read. Another replica may be able to load it."""
    CLOSED = "closed"


class ShardHost(Protocol):
    """The part of `BrokerContext` that a shard uses."""

    configs: Configs
    deadlines: Deadlines
    ties: Ties

    @property
    def clock(self) -> Clock: ...
    @property
    def tracer(self) -> Tracer: ...

    def flush_soon(self, partition: Partition) -> None:
        """Flush in the background if the topic's flush policy requires it. Records are committed only after that."""

    def spawn(self, work: Coroutine[Any, Any, object]) -> None:
        """Run a background task."""


S = TypeVar("S", bound=Shard)


class HostedShard(Generic[S]):
    """A shard, for as long as this broker leads its partition."""

    def __init__(self, host: ShardHost, partition: Partition, shard: S) -> None:
        self.partition = partition
        self.state = ShardState.LOADING
        self._host = host
        self._shard = shard
        self._topic = INTERNAL_TOPICS[partition.topic_partition.topic]
        self.leader_epoch = partition.leader_epoch
        self._loaded_offset = 0
        self._written_offset = 0
        self._waiting: dict[int, asyncio.Future[Any]] = {}
        self._next_token = 0
        self._timer: Deadline | None = None
        self._timer_ms = self._armed_ms = 0

    @property
    def shard(self) -> S:
        """The state machine, for reads that cannot expose uncommitted state. It has the current log position."""
        self._report_position()
        return self._shard

    # --- loading and unloading --------------------------------------------------------------------

    async def load(self) -> None:
        """Replay the log, including records above the high watermark, which this leader will commit.

        On failure the shard becomes FAILED, and clients look for another coordinator. Unexpected exceptions propagate.
        """
        partition = self.partition
        offset, end = partition.log.log_start_offset, partition.log.log_end_offset
        try:
            while offset < end and self.state is ShardState.LOADING:
                offset = self._load_batches(offset, end)
                await asyncio.sleep(0)
            if self.state is not ShardState.LOADING:
                return
            self._shard.loaded(self._host.clock.monotonic_ms())
        except KafkaError as error:
            log.error("%s cannot be loaded: %s", partition.topic_partition, error)
            self.state = ShardState.FAILED
            return
        except Exception:
            self.state = ShardState.FAILED
            raise
        self._loaded_offset = self._written_offset = end
        self._report_position()
        self.state = ShardState.ACTIVE
        if self._host.tracer.enabled:
            topic, number = partition.topic_partition
            self._host.tracer.emit(CoordinatorLoaded(topic, number, self.leader_epoch, end))
        self.arm_timer()

    def _load_batches(self, offset: int, end: int) -> int:
        """Replay some batches, and return the next offset; `end` if compaction removed all the rest."""
        error, read = self.partition.reads.read_log(offset, LOAD_BYTES, end, True)
        if error is not ErrorCode.NONE:
            raise KafkaError(error)
        data = memoryview(read)
        offset = end
        for position, header in iterate_headers(data):
            offset = self._written_offset = header.next_offset
            self._report_position()
            if header.is_control:
                self._load_marker(data, position, header)
                continue
            for record in read_batch_records(data, position, header):
                try:
                    if header.is_transactional:
                        self._shard.replay_pending(header.producer_id, record.key, record.value)
                    else:
                        self._shard.replay(record.key, record.value)
                except MalformedMessage as error:  # no client can write one, and the batch's checksum was valid
                    log.error("%s at offset %d: %s", self.partition.topic_partition, record.offset, error)
        return offset

    def _load_marker(self, data: memoryview, position: int, header: BatchHeader) -> None:
        marker = read_marker(data, position, header)
        if marker is not None:
            self._shard.replay_marker(marker.producer_id, marker.is_commit)

    def close(self) -> None:
        """Unload the shard. Waiting requests fail with NOT_COORDINATOR."""
        if self.state is ShardState.CLOSED:
            return
        self.state = ShardState.CLOSED
        if self._timer is not None:
            self._timer.cancel()
        waiting, self._waiting = self._waiting, {}
        for future in waiting.values():
            _fail(future, ErrorCode.NOT_COORDINATOR)
        if self._host.tracer.enabled:
            topic, number = self.partition.topic_partition
            self._host.tracer.emit(CoordinatorUnloaded(topic, number, self.leader_epoch))

    # --- operations -------------------------------------------------------------------------------

    def submit(self, decide: Callable[[S, int, Moment], Decision]) -> asyncio.Future[Any]:
        """Run an operation on the shard. The future resolves to its response, or fails with a KafkaError.

        A closed shard rejects all operations, even if this broker leads the partition again: a new shard has the state
        then.
        """
        future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        if self.state is ShardState.CLOSED:
            _fail(future, ErrorCode.NOT_COORDINATOR)
            return future
        token, self._next_token = self._next_token, self._next_token + 1
        self._report_position()
        decision = decide(self._shard, token, self._now())
        self._waiting[token] = future
        error = self._apply(decision)
        if error is not ErrorCode.NONE:
            self._reject(token, error)
            self._on_failure(decision)
        return future

    def submit_background(self, decide: Callable[[S], Decision]) -> None:
        """Run an operation that no client waits for. A failed write is not retried."""
        decision = decide(self.shard)
        if decision.records:
            self._apply(decision)

    def write_marker(self, marker: EndMarker, is_strict: bool) -> AppendOutcome:
        """Append a transaction marker and apply it. Responses that depend on it wait for its commit."""
        now = self._now()
        outcome = self.partition.append_marker(
            marker, is_strict, now.monotonic_ms, now.wall_ms, self._topic.required_acks
        )
        if outcome.error is ErrorCode.NONE:
            self._on_appended(outcome)
            self._shard.replay_marker(marker.producer_id, marker.is_commit)
            self.arm_timer()  # offsets that the marker committed may need an expiry timer
        return outcome

    def _now(self) -> Moment:
        clock = self._host.clock
        return Moment(clock.monotonic_ms(), clock.wall_ms())

    def _apply(self, decision: Decision) -> ErrorCode:
        """Apply a decision in pieces that each fit in a batch. After an error, earlier pieces stay applied."""
        for piece in decision.pieces(self.partition.log.settings.batch_bytes_max):
            error = self._apply_piece(piece)
            if error is not ErrorCode.NONE:
                return error
        return ErrorCode.NONE

    def _apply_piece(self, decision: Decision) -> ErrorCode:
        """Append the records, update the shard, and schedule the responses. An error changes nothing."""
        if decision.records:
            error = self._append(decision)
            if error is not ErrorCode.NONE:
                return error
        self._shard.accept(decision)
        if decision.completions:
            if decision.waits_for_commit:
                self._respond_when_committed(decision)
            else:
                self._respond(decision.completions)
        self.arm_timer()
        return ErrorCode.NONE

    def _append(self, decision: Decision) -> ErrorCode:
        now = self._now()
        producer_id, epoch = decision.producer or (-1, -1)
        batch = build_batch(
            [(key, value, ()) for key, value in decision.records],
            timestamp_ms=now.wall_ms,
            producer_id=producer_id,
            producer_epoch=epoch,
            transactional=decision.producer is not None,
        )
        acks = self._topic.required_acks
        outcome = self.partition.append(memoryview(batch), acks, now.monotonic_ms, now.wall_ms, by_coordinator=True)
        if outcome.error is ErrorCode.NONE:
            self._on_appended(outcome)
        else:
            log.warning("%s cannot be written: %s", self.partition.topic_partition, outcome.error_message)
        return outcome.error

    def _on_appended(self, outcome: AppendOutcome) -> None:
        self._written_offset = outcome.required_offset
        self._report_position()
        self._host.flush_soon(self.partition)

    def _report_position(self) -> None:
        self._shard.set_position(LogPosition(self._loaded_offset, self._written_offset, self.partition.high_watermark))

    def _on_failure(self, decision: Decision) -> None:
        if decision.on_failure is not None and self.state is ShardState.ACTIVE:
            self._report_position()
            self._apply(decision.on_failure(self._now()))

    # --- responses --------------------------------------------------------------------------------

    def _respond_when_committed(self, decision: Decision) -> None:
        """Respond once all records written so far are committed: a response may depend on earlier operations."""
        completions = decision.completions
        deadline: Deadline | None = None

        def on_committed(error: ErrorCode) -> None:
            if deadline is not None:
                deadline.cancel()
            if error is ErrorCode.NONE:
                for event in decision.commit_traces:
                    self._host.tracer.emit(event)
            self._respond(completions, error)

        def timed_out() -> None:
            if not decision.commit_traces:
                waiter.cancel()
            self._respond(completions, ErrorCode.REQUEST_TIMED_OUT)
            self._on_failure(decision)

        if self.partition.is_leader and self.partition.high_watermark >= self._written_offset:
            on_committed(ErrorCode.NONE)
            return
        waiter: Waiter = self.partition.when_committed(self._written_offset, on_committed)
        if waiter.is_waiting:
            timeout_ms = decision.timeout_ms or self._host.configs.integer(self._topic.write_timeout_config)
            deadline = self._host.deadlines.set(timeout_ms, timed_out)

    def _respond(self, completions: Sequence[Completion], error: ErrorCode = ErrorCode.NONE) -> None:
        for completion in completions:
            if error is not ErrorCode.NONE:
                self._reject(completion.token, error)
                continue
            future = self._waiting.pop(completion.token, None)
            if future is not None and not future.done():
                future.set_result(completion.reply)

    def _reject(self, token: int, error: ErrorCode) -> None:
        future = self._waiting.pop(token, None)
        if future is not None:
            _fail(future, coordinator_error(error))

    # --- timers -----------------------------------------------------------------------------------

    def arm_timer(self) -> None:
        """Set the timer for the shard's next deadline. Firing too early is harmless."""
        due_ms = self._shard.next_deadline_ms()
        if due_ms is not None:
            self._arm_at(due_ms)

    def _arm_at(self, due_ms: int) -> None:
        if self._timer is not None and self._timer_ms <= due_ms:
            return
        if self._timer is not None:
            self._timer.cancel()
        self._timer_ms, self._armed_ms = due_ms, self._host.clock.monotonic_ms()
        self._timer = self._host.deadlines.set(due_ms - self._armed_ms, self._on_timer)

    def _on_timer(self) -> None:
        self._timer = None
        now_ms = self._host.clock.monotonic_ms()
        if self._host.ties.timer_loses(now_ms - max(self._timer_ms, self._armed_ms)):
            self._armed_ms = now_ms + HEAD_START_MS  # waiting heartbeats can still renew their sessions
            self._timer = self._host.deadlines.set(HEAD_START_MS, self._on_timer)
            return
        try:
            self._apply_expired_timers()
        except Exception:
            self._arm_at(self._host.clock.monotonic_ms() + RETRY_MS)  # one failure must not stop the shard's timers
            raise
        if self.state is ShardState.ACTIVE:
            self.arm_timer()

    def _apply_expired_timers(self) -> None:
        while self.state is ShardState.ACTIVE:
            now = self._now()
            decision = self._shard.time_passed(now)
            if decision is None:
                break
            if self._apply(decision) is not ErrorCode.NONE:
                self._shard.retry_at(decision, now.monotonic_ms + RETRY_MS)
                self._on_failure(decision)


def _fail(future: asyncio.Future[Any], error: ErrorCode) -> None:
    if not future.done():
        future.set_exception(KafkaError(error))
