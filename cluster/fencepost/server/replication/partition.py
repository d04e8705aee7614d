"""One local replica: its appends, fetches, high watermark and ISR (Kafka: `Partition`).

The leader appends records and the followers fetch them. A fetch from offset N acknowledges every record below N. The
high watermark is the lowest log end offset in the ISR. Records below it are committed: consumers can read them, and
acks=all requests for them succeed. For example, with ISR [1, 2, 3] and leader 1:

    event                             log end offsets known to the leader   high watermark
    `append` writes offset 0          1, 0, 0                               0
    `follower_fetched`: 2, offset 1   1, 1, 0                               0
    `follower_fetched`: 3, offset 1   1, 1, 1                               1   (`when_committed` fires)

The followers learn the new high watermark from their next fetch response, in `append_fetched`. As in Kafka, the leader
recomputes it only after an append, a follower's progress or a change of the partition. No timer or config change does.

With `flush.messages`, an append that needs a sync is complete only after it. Until then, it is beyond `completed_end`.
The leader uses that offset instead of its log end offset to wake the followers, measure their lag and commit records.

No method blocks or yields. Clients wait through `when_committed` and watches, and followers through their streams.

The other operations on a replica are in `reads.py`, `role_changes.py`, `truncation.py` and `retention.py`. They
change it through its methods: no other module assigns its fields.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.config.throttles import throttled_partitions
from fencepost.base.errors import NO_ERROR, ErrorCode, KafkaError
from fencepost.base.ids import NO_EPOCH, NO_NODE, NodeId, TopicId, TopicPartition
from fencepost.base.ports import Buffer, DiskError
from fencepost.protocol.records import BatchHeader, EndMarker, iterate_headers
from fencepost.server.metadata import PartitionState
from fencepost.server.replication.follower_progress import FollowerProgress, LastFetchTime
from fencepost.server.replication.high_watermark import high_watermark_after_truncation, high_watermark_within_log
from fencepost.server.replication.leadership import LeaderState
from fencepost.server.replication.legacy import Legacy
from fencepost.server.replication.outcomes import (
    VALID_FETCH,
    AppendOutcome,
    FetchValidation,
    FollowerFetch,
    IsrProposal,
    IsrResponse,
)
from fencepost.server.replication.partition_host import PartitionHost
from fencepost.server.replication.partition_trace import PartitionTrace
from fencepost.server.replication.reads import Reads
from fencepost.server.replication.roles import PartitionRole, RoleEvent, next_role
from fencepost.server.replication.waiters import Waiter
from fencepost.server.storage import Admitted, Appended, Log

StreamListener = Callable[[bool, int], None]
"""Notifies a follower's stream of a change. Its arguments are whether to respond promptly, and the bytes appended."""

_logger = logging.getLogger(__name__)

ACKS_ALL = -1
"""The wire value of `acks=all`."""

_NOT_APPLIED_ERRORS = (ErrorCode.INELIGIBLE_REPLICA, ErrorCode.OPERATION_NOT_ATTEMPTED)
"""AlterPartition errors that guarantee that the ISR was not changed."""

_STALE_STATE_ERRORS = (
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.UNKNOWN_TOPIC_ID,
    ErrorCode.FENCED_LEADER_EPOCH,
    ErrorCode.INVALID_UPDATE_VERSION,
    ErrorCode.INVALID_REQUEST,
    ErrorCode.NEW_LEADER_ELECTED,
)
"""AlterPartition errors that mean the leader's state is stale. The change stays pending until new metadata arrives."""


class _Stream(NamedTuple):
    """The callbacks of a follower's fetch stream."""

    on_change: StreamListener
    on_replaced: Callable[[], None]


class Partition:
    """One replica, in any role. Its `log` is open unless the role is OFFLINE."""

    def __init__(
        self,
        host: PartitionHost,
        topic_partition: TopicPartition,
        topic_id: TopicId,
        *,
        log: Log,
        configs: Configs,
        high_watermark: int,
    ) -> None:
        self.topic_partition = topic_partition
        self.topic_id = topic_id
        self.log = log
        self._set_role(PartitionRole.NEW)
        self.leader = NO_NODE
        self.leader_epoch = NO_EPOCH
        self.partition_epoch = -1
        self.isr: tuple[NodeId, ...] = ()
        # After a power loss, the checkpointed high watermark can be beyond the log end offset.
        self.high_watermark = high_watermark_within_log(high_watermark, log.log_start_offset, log.log_end_offset)
        self.idle_fetch: Any = None
        """The Fetch handler's result for a consumer at the end of the log. It is cleared when anything changes."""
        self.host = host
        self.trace = PartitionTrace(self, host.tracer)
        self._streams: dict[NodeId, _Stream] = {}
        self._flush_needed = log.flush_due()  # a killed process may have left unflushed records
        self.completed_end = 0
        """The end of the appends that wait for no flush. It is kept up to date only on a leader."""
        self.set_leadership(None)
        self._validates_epochs = True
        """Whether fetches include the last record's epoch. Only the switches in `Legacy` turn that off."""
        self._apply_configs(configs)
        self.reads = Reads(self, host)

    # --- the leader appends --------------------------------------------------------------------------

    def append(
        self,
        batches: memoryview | Admitted,
        required_acks: int,
        now_ms: int,
        wall_ms: int,
        by_coordinator: bool = False,
    ) -> AppendOutcome:
        """Append a producer's batches. With acks=all, the caller then waits for `required_offset`.

        If the ISR is below `min.insync.replicas`, acks=all gets NOT_ENOUGH_REPLICAS before anything is written. With
        ISR [1], for example, the record would have one copy, and be lost with that broker's disk.

        Offsets and the epoch are assigned in place in `batches`. `by_coordinator` marks a write on a producer's behalf,
        such as a transactional offset commit.
        """
        write = partial(self.log.append_as_leader, batches, self.leader_epoch, wall_ms, by_coordinator)
        return self._append(write, required_acks, now_ms)

    def append_marker(
        self, marker: EndMarker, is_strict: bool, now_ms: int, wall_ms: int, required_acks: int = ACKS_ALL
    ) -> AppendOutcome:
        """Append a transaction marker, like `append`."""
        write = partial(self.log.append_marker, marker, self.leader_epoch, wall_ms, is_strict)
        outcome = self._append(write, required_acks, now_ms)
        if outcome.error is NO_ERROR:
            self.trace.transaction_ended(marker, outcome.base_offset)
        return outcome

    def _append(self, write: Callable[[], Appended], required_acks: int, now_ms: int) -> AppendOutcome:
        leadership = self.leadership
        if leadership is None:
            return AppendOutcome(self.not_leader_error())
        if required_acks == ACKS_ALL and leadership.is_under_min_isr:
            text = f"{self.topic_partition} has {len(leadership.isr)} replicas in sync"
            return AppendOutcome(
                ErrorCode.NOT_ENOUGH_REPLICAS,
                f"{text}, min.insync.replicas is {self.min_insync_replicas}",
                log_start_offset=self.log.log_start_offset,
            )

        try:
            appended = write()
        except KafkaError as error:
            if error.code is ErrorCode.KAFKA_STORAGE_ERROR:
                self.disk_failed(error)
            start = self.log.log_start_offset
            return AppendOutcome(error.code, error.message, log_start_offset=start, record_errors=error.records)
        except DiskError as error:
            self.disk_failed(error)
            return AppendOutcome(ErrorCode.KAFKA_STORAGE_ERROR, str(error))

        if not appended.duplicate:
            self.trace.appended(appended)
            self._flush_needed = self.log.flush_due()
            self._drop_idle_fetch()
            if self._flush_needed:
                self.notify(urgent=False)  # a fetch that expires before the sync ends gets the batch
            else:
                self._complete_appends(leadership, self.log.log_end_offset, appended.batches)
        self._maybe_advance_high_watermark(leadership, now_ms)  # the leader may be the only member of the ISR
        return AppendOutcome(
            NO_ERROR,
            base_offset=appended.first_offset,
            log_append_time_ms=appended.log_append_time_ms,
            log_start_offset=self.log.log_start_offset,
            required_offset=appended.last_offset + 1,
            duplicate=appended.duplicate,
        )

    def _complete_appends(self, leadership: LeaderState, end_offset: int, batches: Sequence[BatchHeader] = ()) -> None:
        """Offer the records below `end_offset` to the followers. Consumers keep waiting until they are committed."""
        for follower in leadership.followers.values():
            follower.on_leader_append(self.completed_end)
        self.completed_end = end_offset
        appended_bytes = 0
        for header in batches:
            appended_bytes += header.size_bytes
        for stream in self._streams.values():
            stream.on_change(True, appended_bytes)

    def when_committed(self, required_offset: int, callback: Callable[[ErrorCode], None]) -> Waiter:
        """Invoke `callback`, possibly immediately, once all records below `required_offset` are committed or cannot be.

        The result is one of:

            NONE                              The high watermark reached the offset.
            NOT_ENOUGH_REPLICAS_AFTER_APPEND  It had already done so, but the ISR is now below `min.insync.replicas`.
            NOT_LEADER_OR_FOLLOWER            This replica is no longer the leader.

        While the ISR is below the minimum, the high watermark stops. The caller times out unless the ISR recovers.

        Call this right after the append, without yielding: after a truncation the offset may belong to another record.
        """
        leadership = self.leadership
        if leadership is None:
            error = self.not_leader_error()
        elif self.high_watermark < required_offset:
            return leadership.waiters.add(required_offset, callback)
        elif leadership.is_under_min_isr:
            error = ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
        else:
            error = NO_ERROR
        waiter = Waiter(callback)
        waiter.call(error)
        return waiter

    # --- a follower fetches --------------------------------------------------------------------------

    def follower_fetched(self, fetch: FollowerFetch, session_fetch_time: LastFetchTime, now_ms: int) -> FetchValidation:
        """Validate a follower's fetch, and record that the follower has all records below its fetch offset.

        The fetch is the acknowledgement, so it may advance the high watermark and expand the ISR.

        A fetch with the wrong leader epoch, or from a diverging log, is not recorded. A former leader may fetch from
        offset 8, although its records at 5 to 7 differ from this leader's. Counting that fetch would commit three
        records that it lacks, and its election would lose them.

        An unknown replica gets UNKNOWN_LEADER_EPOCH, because one side has stale metadata.
        """
        error = self.reads.check_leader(fetch.current_leader_epoch)
        leadership = self.leadership
        if error is not NO_ERROR or leadership is None:
            return FetchValidation(error)
        progress = leadership.followers.get(fetch.follower)
        if progress is None:
            self.trace.fenced(ErrorCode.UNKNOWN_LEADER_EPOCH, fetch.current_leader_epoch)
            return FetchValidation(ErrorCode.UNKNOWN_LEADER_EPOCH)
        error, diverging = self.reads.check_position(fetch.fetch_offset, fetch.last_fetched_epoch)
        if error is not NO_ERROR or diverging is not None:
            return FetchValidation(error, diverging)

        has_start_moved = fetch.log_start_offset != progress.log_start_offset
        has_end_moved = fetch.fetch_offset != progress.log_end_offset
        progress.update_fetch_state(fetch, session_fetch_time, self.completed_end, now_ms)
        if has_start_moved:
            self.host.watches.notify(self.topic_partition)  # a DeleteRecords request may await the low watermark
        if has_end_moved:
            self.trace.follower_progressed(fetch)
        self._maybe_expand_isr(leadership, progress)
        if has_end_moved:
            self._maybe_advance_high_watermark(leadership, now_ms)
        return VALID_FETCH

    def append_fetched(
        self, records: Buffer, leader_high_watermark: int, leader_start_offset: int, wall_ms: int
    ) -> ErrorCode:
        """Append the fetched records, if any, and update the high watermark and log start offset from the leader's.

        Returns the errors of `Log.append_as_follower`. A disk failure takes the replica offline.
        """
        assert self.is_follower, f"{self.topic_partition} is {self.role.value}, not a follower"
        self.on_epoch_validated()
        try:
            if records:
                if self.log.log_start_offset == self.log.log_end_offset:
                    self._maybe_restart_at_batch(records)
                appended = self.log.append_as_follower(records, wall_ms, self.leader_epoch)
                self.trace.appended(appended)
                self._flush_needed = self.log.flush_due()
            # A follower's high watermark can decrease, because a new leader's may be behind its predecessor's.
            high_watermark = high_watermark_within_log(
                leader_high_watermark, self.log.log_start_offset, self.log.log_end_offset
            )
            if high_watermark != self.high_watermark:
                self.set_high_watermark(high_watermark)
            if self.log.log_start_offset < leader_start_offset <= self.high_watermark:
                self.move_log_start(leader_start_offset, "leader")
        except KafkaError as error:
            if error.code is ErrorCode.KAFKA_STORAGE_ERROR:
                self.disk_failed(error)
                return error.code
            _logger.warning("%s: cannot append the fetched records: %s", self.topic_partition, error)
            return error.code
        except DiskError as error:
            self.disk_failed(error)
            return ErrorCode.KAFKA_STORAGE_ERROR
        return NO_ERROR

    def _maybe_restart_at_batch(self, records: Buffer) -> None:
        """If the empty log starts inside the first batch, restart it at that batch's base offset.

        Leaders send only whole batches. The log start offset then follows the leader's again (Kafka:
        `UnexpectedAppendOffsetException`).
        """
        _, first = next(iterate_headers(records), (0, None))
        if first is not None and first.base_offset < self.log.log_end_offset <= first.last_offset:
            self.log.truncate_fully_and_start_at(first.base_offset)

    # --- the high watermark --------------------------------------------------------------------------

    def _maybe_advance_high_watermark(self, leadership: LeaderState, now_ms: int) -> None:
        """Commit the records that the whole ISR has, and complete the requests that wait for them."""
        high_watermark = leadership.high_watermark(
            self.high_watermark, self.completed_end, now_ms, self.host.is_isr_eligible
        )
        if high_watermark > self.high_watermark:
            self.set_high_watermark(high_watermark)
            leadership.waiters.committed(high_watermark)

    def set_high_watermark(self, high_watermark: int) -> None:
        """Move the high watermark of a leader or a follower, and wake the fetches that wait for it."""
        assert high_watermark <= self.log.log_end_offset, "the high watermark must not exceed the log end offset"
        # It may still be rising towards the log start offset, if that has skipped lost segments.
        is_rising = high_watermark > self.high_watermark
        assert is_rising or high_watermark >= self.log.log_start_offset, "the high watermark fell below the log start"
        self.high_watermark = high_watermark
        self.log.producers.on_high_watermark_updated(high_watermark)
        self.trace.high_watermark_advanced()
        self.notify(urgent=False)

    def on_truncated(self) -> None:
        """Lower the high watermark if it is beyond the log's new end, and wake the waiting fetches."""
        self.high_watermark = high_watermark_after_truncation(self.high_watermark, self.log.log_end_offset)
        self.notify(urgent=True)

    @property
    def last_stable_offset(self) -> int:
        """The offset below which all records are committed and all transactions are complete.

        If the first records of an open transaction were deleted, this is the log start offset (Kafka:
        `UnifiedLog.maybeIncrementFirstUnstableOffset`).
        """
        producers = self.log.producers
        if producers.all_transactions_stable:
            return self.high_watermark
        stable = producers.stable_offset(self.high_watermark)
        return max(stable, min(self.log.log_start_offset, self.high_watermark))

    # --- ISR changes ---------------------------------------------------------------------------------

    def check_isr(self, now_ms: int) -> None:
        """Propose removing lagging members from the ISR. Called periodically."""
        leadership = self.leadership
        if leadership is None:
            return
        out_of_sync_replicas = leadership.out_of_sync_replicas(self.completed_end, now_ms)
        if out_of_sync_replicas:
            self._propose(leadership, tuple(node for node in leadership.isr if node not in out_of_sync_replicas))

    def _maybe_expand_isr(self, leadership: LeaderState, follower: FollowerProgress) -> None:
        """Propose adding a follower that has just fetched. As in Kafka, nothing but a fetch expands the ISR."""
        if leadership is not self.leadership or follower.node_id in leadership.isr:
            return
        if leadership.may_add(follower, self.high_watermark, self.host.is_isr_eligible):
            self._propose(leadership, (*leadership.isr, follower.node_id))
        self._reconsider_at_next_fetch(leadership, follower)

    def _reconsider_at_next_fetch(self, leadership: LeaderState, follower: FollowerProgress) -> None:
        """Let the session's next request count as a fetch of this partition, even if it does not list it."""
        if follower.session_fetch_time is not None and follower.node_id not in leadership.isr:
            follower.session_fetch_time.on_next_fetch[self] = partial(self._maybe_expand_isr, leadership, follower)

    def _propose(self, leadership: LeaderState, isr: tuple[NodeId, ...]) -> None:
        proposal = leadership.propose(isr)
        self.trace.isr_change_requested(proposal)
        self.host.on_isr_change_proposed(self.topic_partition)

    @property
    def pending_isr_change(self) -> IsrProposal | None:
        """The proposed ISR that the controller has not yet confirmed or rejected."""
        return None if self.leadership is None else self.leadership.pending

    def on_alter_partition_response(self, proposal: IsrProposal, response: IsrResponse, now_ms: int) -> bool:
        """Handle the AlterPartition response to a proposal. Return False if the proposal should be retried.

        A proposal is withdrawn only if it was certainly not applied. A request to add broker 2 may time out although it
        succeeded. If the leader stopped waiting for broker 2, its election would lose the records committed since.
        """
        leadership = self.leadership
        if leadership is None or leadership.pending is not proposal:
            return True  # a metadata update superseded the proposal
        self.trace.isr_change_answered(response)
        if response.error is NO_ERROR:
            if response.leader_epoch == self.leader_epoch and response.partition_epoch >= self.partition_epoch:
                leadership.confirm(response.isr, response.partition_epoch)
                self.on_isr_committed(leadership, now_ms)
            return True
        if response.error in _NOT_APPLIED_ERRORS:
            # Do not propose again yet. The rejected replica is reconsidered at its next fetch.
            leadership.withdraw()
            return True
        return response.error in _STALE_STATE_ERRORS

    def on_isr_committed(self, leadership: LeaderState, now_ms: int) -> None:
        """Update the high watermark after the committed ISR changed."""
        self.set_isr(leadership.isr, leadership.partition_epoch)
        self._maybe_advance_high_watermark(leadership, now_ms)
        for follower in leadership.followers.values():
            self._reconsider_at_next_fetch(leadership, follower)

    def set_isr(self, isr: tuple[NodeId, ...], partition_epoch: int) -> None:
        """Record the ISR that the controller has committed, on a leader or a follower."""
        self.isr = isr
        self.partition_epoch = partition_epoch

    # --- the log -------------------------------------------------------------------------------------

    @property
    def log_end_offset(self) -> int:
        """The offset of the next record to be appended."""
        return self.log.log_end_offset

    @property
    def last_fetched_epoch(self) -> int:
        """The epoch of the last record, sent in fetches for divergence detection. -1 if that is disabled."""
        return self.log.latest_epoch if self._validates_epochs else NO_EPOCH

    def reset_epoch_validation(self) -> None:
        """Have a new leader validate this log by its epochs. Before KIP-101, Kafka did not."""
        self._validates_epochs = not self.legacy.truncates_to_high_watermark

    def on_epoch_validated(self) -> None:
        """Note that the leader has compared epochs. Before KIP-279, Kafka did that only once."""
        if self.legacy.looks_epochs_up_once:
            self._validates_epochs = False

    @property
    def is_compacted(self) -> bool:
        """Whether `cleanup.policy` includes compact and the log is online."""
        return self.log.settings.is_compacted and self.is_online

    def flush_needed(self) -> bool:
        """Whether `flush.messages` requires a flush before the latest records count as written.

        Until then, a leader does not commit them and a follower does not acknowledge them. If every replica had
        synced only 5 of 8 acknowledged records, a power loss on all of them would destroy three.

        The caller that appended, or is about to acknowledge, requests the flush from `LogFlusher`. Without a request,
        it happens within a second.
        """
        return self._flush_needed and self.log.recovery_point < self.log.log_end_offset

    def flushed(self, now_ms: int) -> None:
        """Replicate and commit the records of a flush. Records appended during the flush may need another one."""
        self._flush_needed = self.is_online and self.log.flush_due()
        if self.leadership is not None:
            if self._written_end() > self.completed_end:
                self._complete_appends(self.leadership, self._written_end())
            self._maybe_advance_high_watermark(self.leadership, now_ms)

    def _written_end(self) -> int:
        """Return the offset below which no record waits for a flush."""
        return self.log.recovery_point if self._flush_needed else self.log.log_end_offset

    def move_log_start(self, offset: int, reason: str) -> None:
        """Advance the log start offset. Raises KafkaError or DiskError."""
        assert offset <= self.high_watermark, "only committed records may be deleted"
        self.log.advance_log_start_offset(offset)
        self.trace.log_start_moved(reason)
        self.notify(urgent=False)

    def replace_log(self, log: Log) -> None:
        """Continue with a copy of the log in another directory. Raises DiskError."""
        assert log.log_end_offset == self.log.log_end_offset, "the copy must be complete"
        if self.is_leader and self.leader_epoch > log.latest_epoch:
            log.assign_epoch(self.leader_epoch)
        log.producers = self.log.producers  # a log that was just opened knows only each producer's last batch
        self.log = log
        self.reads.on_log_replaced()
        self.notify(urgent=False)

    def disk_failed(self, error: Exception) -> None:
        """Report a disk failure to the broker, which takes this replica offline."""
        if self.log.is_open:  # otherwise the disk is not at fault, and another replica may have this name by now
            _logger.error("%s is offline after a disk failure: %s", self.topic_partition, error)
            self.host.disk_failed(self.topic_partition, error)

    # --- role and configs ----------------------------------------------------------------------------

    def take_role(self, event: RoleEvent, state: PartitionState) -> None:
        """Enter the leader epoch of `state`, as its leader or as a follower."""
        assert state.leader_epoch >= self.leader_epoch, "the leader epoch must not decrease"
        self._set_role(next_role(self.role, event))
        self.leader = NodeId(state.leader)
        self.leader_epoch = state.leader_epoch
        self.partition_epoch = state.partition_epoch
        self.trace.role()

    def set_offline(self) -> None:
        """Give up the log and any leadership."""
        self._set_role(next_role(self.role, RoleEvent.FAIL))
        self._flush_needed = False
        self.log.abandon()
        self.set_leadership(None)
        self.trace.role()

    def _set_role(self, role: PartitionRole) -> None:
        """Set the role, and the attributes that follow from it."""
        self.role = role
        self.role_name = role.value
        self.is_follower = role is PartitionRole.FOLLOWER
        self.is_online = role is not PartitionRole.OFFLINE  # whether the log is usable

    def set_leadership(self, leadership: LeaderState | None) -> None:
        """Set the leader's state, which is None in every other role."""
        self.leadership = leadership
        self.completed_end = self._written_end()

    @property
    def is_leader(self) -> bool:
        """Whether this replica leads, according to this broker's own metadata, which may be stale."""
        return self.leadership is not None

    def not_leader_error(self) -> ErrorCode:
        """Return the error for a request that only the leader can serve."""
        return ErrorCode.NOT_LEADER_OR_FOLLOWER if self.is_online else ErrorCode.KAFKA_STORAGE_ERROR

    def reconfigure(self, configs: Configs) -> None:
        """Apply changed topic configs."""
        self._apply_configs(configs)
        if self.leadership is not None:
            self.leadership.set_min_isr(self.min_insync_replicas)
        self.log.reconfigure(configs)

    def _apply_configs(self, configs: Configs) -> None:
        self.min_insync_replicas = configs.integer("min.insync.replicas")
        self.legacy = Legacy.of(configs)
        self.rules = self.legacy.rules(self.host.rules)
        self.has_safeguards = configs.flag(SAFEGUARDS)
        self.cleanup_policy = configs.text("log.cleanup.policy").split(",")
        number, node_id = self.topic_partition.partition, self.host.node_id
        leaders, followers = (configs.text(f"{role}.replication.throttled.replicas") for role in ("leader", "follower"))
        self.is_throttled_as_leader = number in throttled_partitions(leaders, node_id)
        self.is_throttled_as_follower = number in throttled_partitions(followers, node_id)

    # --- waiting fetches -----------------------------------------------------------------------------

    def attach_stream(self, follower: NodeId, listener: StreamListener, on_replaced: Callable[[], None]) -> None:
        """Register a follower's stream for change notifications, and notify the stream that it replaces."""
        if follower in self._streams:
            self._streams[follower].on_replaced()
        self._streams[follower] = _Stream(listener, on_replaced)

    def detach_stream(self, follower: NodeId, listener: StreamListener) -> None:
        """Unregister a closed stream. The follower no longer counts as fetching.

        Does nothing if a newer stream has replaced it.
        """
        if follower in self._streams and self._streams[follower].on_change is listener:
            del self._streams[follower]
            progress = None if self.leadership is None else self.leadership.followers.get(follower)
            if progress is not None:
                progress.on_stream_closed()

    def cache_idle_fetch(self, idle: Any) -> None:
        """Replace `idle_fetch`."""
        self._drop_idle_fetch()
        self.idle_fetch = idle

    def _drop_idle_fetch(self) -> None:
        """Clear `idle_fetch`, and tell the fetch session that relies on it."""
        idle, self.idle_fetch = self.idle_fetch, None
        if idle is not None and idle.on_outdated is not None:
            idle.on_outdated()

    def notify(self, urgent: bool) -> None:
        """Wake the requests that wait for a change. If `urgent`, followers get a response without delay."""
        self._drop_idle_fetch()
        for stream in self._streams.values():
            stream.on_change(urgent, 0)
        self.host.watches.notify(self.topic_partition)
