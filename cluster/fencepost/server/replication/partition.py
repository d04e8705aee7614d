"""One local replica: its role, appends, high watermark and ISR (Kafka: `Partition`).

No method blocks or yields. Clients wait through `when_committed` and watches, and followers through their streams.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Any

from fencepost.base.config.configs import Configs
from fencepost.base.config.throttles import throttled_partitions
from fencepost.base.errors import NO_ERROR, ErrorCode, KafkaError
from fencepost.base.ids import NO_EPOCH, NO_NODE, NO_OFFSET, NodeId, TopicId, TopicPartition
from fencepost.base.ports import Buffer, DiskError
from fencepost.base.trace.events import (
    BatchAppended,
    FollowerProgressed,
    HighWatermarkAdvanced,
    IsrChangeAnswered,
    IsrChangeRequested,
    LogStartMoved,
    LogTruncated,
    PartitionRoleChanged,
)
from fencepost.base.trace.transactions import TransactionEnded, TransactionFound
from fencepost.protocol.records import EndMarker, iterate_headers
from fencepost.server.metadata import PartitionState
from fencepost.server.replication.divergence import truncation_offset
from fencepost.server.replication.follower_progress import LastFetchTime
from fencepost.server.replication.high_watermark import follower_high_watermark, high_watermark_after_truncation
from fencepost.server.replication.leadership import Leadership
from fencepost.server.replication.legacy import Legacy
from fencepost.server.replication.outcomes import (
    FOLLOWER_IS_FINE,
    AppendOutcome,
    FollowerFetch,
    FollowerVerdict,
    IsrProposal,
    IsrResponse,
)
from fencepost.server.replication.partition_host import PartitionHost
from fencepost.server.replication.reads import Reads
from fencepost.server.replication.roles import PartitionRole, RoleEvent, next_role
from fencepost.server.replication.waiters import CommitWaiters, Waiter
from fencepost.server.storage import Admitted, Appended, EpochEndOffset, Log

StreamNotice = Callable[[bool, int], None]
"""Tells a follower's stream that something moved; True when it is worth answering at once."""

_logger = logging.getLogger(__name__)

ACKS_ALL = -1
"""`acks=all` as it travels."""

WITHDRAWN = (ErrorCode.INELIGIBLE_REPLICA, ErrorCode.OPERATION_NOT_ATTEMPTED)
"""Refusals that say for certain that the ISR is what it was."""

UNSETTLED = (
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.UNKNOWN_TOPIC_ID,
    ErrorCode.FENCED_LEADER_EPOCH,
    ErrorCode.INVALID_UPDATE_VERSION,
    ErrorCode.INVALID_REQUEST,
    ErrorCode.NEW_LEADER_ELECTED,
)
"""Refusals after which the leader's knowledge is old: the change stays in flight until metadata brings news."""


class Partition:
    """One replica, in any role. Its `log` is open as long as that is not OFFLINE."""

    def __init__(
        self,
        host: PartitionHost,
        topic_partition: TopicPartition,
        topic_id: TopicId,
        *,
        log: Log,
        configs: Configs,
        high_watermark: int,
        wall_ms: int,
    ) -> None:
        self.topic_partition = topic_partition
        self.topic_id = topic_id
        self.log = log
        self._become(PartitionRole.NEW)
        self.leader = NO_NODE
        self.leader_epoch = NO_EPOCH
        self.partition_epoch = -1
        self.isr: tuple[NodeId, ...] = ()
        # What a checkpoint says may be more than what a loss of power left of the log.
        self.high_watermark = max(log.log_start_offset, min(high_watermark, log.log_end_offset))
        self.idle_fetch: Any = None
        """The Fetch handler's result for a consumer at the end of the log. It is cleared when anything changes."""
        self._host = host
        self._leadership: Leadership | None = None
        self._streams: dict[NodeId, StreamNotice] = {}
        self._flush_needed = log.flush_due(wall_ms)  # a process that was killed may have left something
        self._compares_epochs = True
        self._obey(configs)
        # What may be read is a part of its own, which answers for the partition.
        reads = self.reads = Reads(self, host)
        self.check_leader, self.check_position = reads.check_leader, reads.check_position
        self.read, self.read_log, self.readable_bytes = reads.read, reads.read_log, reads.readable_bytes
        self.earliest, self.latest, self.max_timestamp = reads.earliest, reads.latest, reads.max_timestamp
        self.offset_for_timestamp, self.end_offset_for_epoch = reads.offset_for_timestamp, reads.end_offset_for_epoch

    # --- facts ---------------------------------------------------------------------------------------

    @property
    def is_leader(self) -> bool:
        """Whether this replica leads, by its own knowledge."""
        return self._leadership is not None

    @property
    def leadership(self) -> Leadership | None:
        """The leader's books, for reports and tests; None on others."""
        return self._leadership

    @property
    def pending_isr_change(self) -> IsrProposal | None:
        """The ISR that this leader wants and has no answer about."""
        return None if self._leadership is None else self._leadership.pending

    @property
    def last_stable_offset(self) -> int:
        """The offset below which everything is committed and the end of every transaction is.

        Of an open transaction the first records may be deleted: then it is where the log starts, as in Kafka
        (`UnifiedLog.maybeIncrementFirstUnstableOffset`).
        """
        producers = self.log.producers
        if producers.all_transactions_stable:
            return self.high_watermark
        stable = producers.stable_offset(self.high_watermark)
        return max(stable, min(self.log.log_start_offset, self.high_watermark))

    @property
    def log_end_offset(self) -> int:
        """The offset that the next record will have."""
        return self.log.log_end_offset

    @property
    def epoch_to_compare(self) -> int:
        """The epoch of the last record, which a fetch names so that the leader compares logs; -1 when it shall not."""
        return self.log.latest_epoch if self._compares_epochs else NO_EPOCH

    @property
    def is_compacted(self) -> bool:
        """Whether `cleanup.policy` asks for compaction and the log may be used."""
        return self.log.settings.is_compacted and self.is_online

    def flush_needed(self) -> bool:
        """Whether `flush.messages` or `flush.ms` asks for a sync before anybody may rely on what the log holds.

        A leader commits nothing beyond the last sync then, and a follower acknowledges nothing. Whoever appended, or is
        about to acknowledge, has the log synced (`LogFlusher`); a log that nobody asks for is synced within a second.
        """
        return self._flush_needed and self.log.recovery_point < self.log.log_end_offset

    def flushed(self, now_ms: int, wall_ms: int) -> None:
        """A sync ended: what waited for it may be committed. More may have been appended meanwhile."""
        self._flush_needed = self.is_online and self.log.flush_due(wall_ms)
        if self._leadership is not None:
            self._advance_high_watermark(self._leadership, now_ms)

    def reconfigure(self, configs: Configs) -> None:
        """Take the topic's configs into force."""
        self._obey(configs)
        self.log.reconfigure(configs)

    def _obey(self, configs: Configs) -> None:
        self._min_insync_replicas = configs.integer("min.insync.replicas")
        self.legacy = Legacy.of(configs)
        self._cleanup_policy = configs.text("log.cleanup.policy").split(",")
        number, node_id = self.topic_partition.partition, self._host.node_id
        leaders, followers = (configs.text(f"{role}.replication.throttled.replicas") for role in ("leader", "follower"))
        self.is_throttled_as_leader = number in throttled_partitions(leaders, node_id)
        self.is_throttled_as_follower = number in throttled_partitions(followers, node_id)

    # --- what the controller says --------------------------------------------------------------------

    def become_leader(self, state: PartitionState, now_ms: int) -> None:
        """Lead under `state`, or take its new replicas and ISR when leading already under its epoch."""
        if not self._is_news(state):
            return
        if self._leadership is not None and state.leader_epoch == self.leader_epoch:
            self._leadership.take_metadata(state, now_ms)
            self._isr_settled(self._leadership, now_ms)
        else:
            self._begin_leadership(state, now_ms)

    def _begin_leadership(self, state: PartitionState, now_ms: int) -> None:
        try:
            if state.leader_epoch > self.log.latest_epoch:
                self.log.assign_epoch(state.leader_epoch)
        except DiskError as error:
            self.disk_failed(error)
            return
        self._go_on_without_loss()
        # Who waits under an earlier epoch of this leader goes on waiting: its records are still in the log.
        waiters = CommitWaiters() if self._leadership is None else self._leadership.waiters
        self._take_role(RoleEvent.LEAD, state)
        self._leadership = Leadership(
            self._host.node_id,
            state,
            epoch_start_offset=self.log.log_end_offset,
            waiters=waiters,
            now_ms=now_ms,
            lag_time_max_ms=self._host.lag_time_max_ms,
            waits_for_joiners=not self.legacy.waits_for_members_only,
        )
        self._isr_settled(self._leadership, now_ms)
        self._notify(urgent=True)

    def become_follower(self, state: PartitionState) -> None:
        """Follow the leader that `state` names, which may be nobody."""
        if not self._is_news(state):
            return
        changed = self.role is not PartitionRole.FOLLOWER or state.leader_epoch != self.leader_epoch
        leadership, self._leadership = self._leadership, None
        if changed:
            self._take_role(RoleEvent.FOLLOW, state)
            if state.has_leader:
                self._truncate_to_loss()
            self._begin_to_compare()
        self.partition_epoch = state.partition_epoch
        self.isr = state.isr
        if leadership is not None:
            leadership.waiters.fail(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        if changed:
            self._notify(urgent=True)

    def go_offline(self, error: ErrorCode) -> None:
        """Serve no more: the disk failed, or the replica is no longer wanted. Whoever waits gets `error`."""
        if not self.is_online:
            return
        self._become(next_role(self.role, RoleEvent.FAIL))
        leadership, self._leadership = self._leadership, None
        self._flush_needed = False
        self.trace_role()
        if leadership is not None:
            leadership.waiters.fail(error)
        self._notify(urgent=True)

    def _is_news(self, state: PartitionState) -> bool:
        """An answer to AlterPartition may have come before the metadata that says the same."""
        return self.role is PartitionRole.NEW or state.partition_epoch > self.partition_epoch

    def _become(self, role: PartitionRole) -> None:
        self.role = role
        self.role_name = role.value
        self.is_online = role is not PartitionRole.OFFLINE  # whether the log may be used

    def _take_role(self, event: RoleEvent, state: PartitionState) -> None:
        assert state.leader_epoch >= self.leader_epoch, "leader epochs do not go back"
        self._become(next_role(self.role, event))
        self.leader = NodeId(state.leader)
        self.leader_epoch = state.leader_epoch
        self.partition_epoch = state.partition_epoch
        self.trace_role()

    def trace_role(self) -> None:
        """Trace the role and what the log holds."""
        if self._host.tracer.enabled:
            topic, number = self.topic_partition
            ends = (self.log.log_end_offset, self.high_watermark, self.log.log_start_offset)
            self._host.tracer.emit(PartitionRoleChanged(topic, number, self.role_name, self.leader_epoch, *ends))
            for transaction in self.log.producers.open_transactions() if self.role is PartitionRole.LEADER else ():
                self._host.tracer.emit(TransactionFound(topic, number, *transaction))

    # --- what producers ask --------------------------------------------------------------------------

    def append(
        self,
        batches: memoryview | Admitted,
        required_acks: int,
        now_ms: int,
        wall_ms: int,
        by_coordinator: bool = False,
    ) -> AppendOutcome:
        """Append a producer's batches. With acks=all the caller then waits for `required_offset`.

        NOT_ENOUGH_REPLICAS is answered before anything is written. `batches` is stamped in place. `by_coordinator`:
        on a producer's behalf, such as offsets that are committed in its transaction.
        """
        epoch = self.leader_epoch
        return self._append(
            lambda log: log.append_as_leader(batches, epoch, wall_ms, by_coordinator), required_acks, now_ms, wall_ms
        )

    def append_marker(self, marker: EndMarker, is_strict: bool, now_ms: int, wall_ms: int) -> AppendOutcome:
        """End a producer's transaction in this partition, as `append` with acks=all."""
        epoch = self.leader_epoch
        outcome = self._append(
            lambda log: log.append_marker(marker, epoch, wall_ms, is_strict), ACKS_ALL, now_ms, wall_ms
        )
        if outcome.error is NO_ERROR and self._host.tracer.enabled:
            topic, number = self.topic_partition
            self._host.tracer.emit(
                TransactionEnded(topic, number, outcome.base_offset, *marker[:3], self.last_stable_offset)
            )
        return outcome

    def _append(self, write: Callable[[Log], Appended], required_acks: int, now_ms: int, wall_ms: int) -> AppendOutcome:
        leadership = self._leadership
        if leadership is None:
            return AppendOutcome(self._not_leading())
        if required_acks == ACKS_ALL and leadership.is_under_min_isr(self._min_insync_replicas):
            text = f"{self.topic_partition} has {len(leadership.isr)} replicas in sync"
            return AppendOutcome(
                ErrorCode.NOT_ENOUGH_REPLICAS,
                f"{text}, min.insync.replicas is {self._min_insync_replicas}",
                log_start_offset=self.log.log_start_offset,
            )
        end_before = self.log.log_end_offset
        try:
            appended = write(self.log)
        except KafkaError as error:
            if error.code is ErrorCode.KAFKA_STORAGE_ERROR:
                self.disk_failed(error)
            start = self.log.log_start_offset
            return AppendOutcome(error.code, error.message, log_start_offset=start, record_errors=error.records)
        except DiskError as error:
            self.disk_failed(error)
            return AppendOutcome(ErrorCode.KAFKA_STORAGE_ERROR, str(error))
        if not appended.duplicate:
            self.idle_fetch = None
            self._trace_append(appended)
            self._flush_needed = self.log.flush_due(wall_ms)
            for follower in leadership.followers.values():
                follower.leader_appends(end_before)
            appended_bytes = sum(header.size_bytes for header in appended.batches)
            for notice in self._streams.values():
                notice(True, appended_bytes)
            self._advance_high_watermark(leadership, now_ms)
        return AppendOutcome(
            NO_ERROR,
            base_offset=appended.first_offset,
            log_append_time_ms=appended.log_append_time_ms,
            log_start_offset=self.log.log_start_offset,
            required_offset=appended.last_offset + 1,
            duplicate=appended.duplicate,
        )

    def when_committed(self, required_offset: int, called: Callable[[ErrorCode], None]) -> Waiter:
        """Call `called` once everything below `required_offset` is committed, or cannot be. It may be called at once.

        NONE when the high watermark has passed; NOT_ENOUGH_REPLICAS_AFTER_APPEND when the ISR is, or falls, below
        `min.insync.replicas` (the high watermark then stands still, and waiting would only time out);
        NOT_LEADER_OR_FOLLOWER when this replica leads no more. Whoever appended asks before anything else can run:
        later the offset might be another record's.
        """
        leadership = self._leadership
        if leadership is None:
            error = self._not_leading()
        elif leadership.is_under_min_isr(self._min_insync_replicas):
            error = ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
        elif self.high_watermark < required_offset:
            return leadership.waiters.add(required_offset, called)
        else:
            error = NO_ERROR
        waiter = Waiter(called)
        waiter.call(error)
        return waiter

    # --- what administrators ask ---------------------------------------------------------------------

    def delete_records(self, offset: int) -> tuple[ErrorCode, int]:
        """Delete everything below an offset, -1 for the high watermark; return the offset that it came to.

        OFFSET_OUT_OF_RANGE above the high watermark, POLICY_VIOLATION when `cleanup.policy` does not say delete.
        """
        if self._leadership is None:
            return self._not_leading(), NO_OFFSET
        if "delete" not in self._cleanup_policy:
            return ErrorCode.POLICY_VIOLATION, NO_OFFSET
        wanted = self.high_watermark if offset == NO_OFFSET else offset
        if not 0 <= wanted <= self.high_watermark:
            return ErrorCode.OFFSET_OUT_OF_RANGE, NO_OFFSET
        try:
            if wanted > self.log.log_start_offset:
                self._move_log_start(wanted, "delete-records")
        except (KafkaError, DiskError) as error:
            self.disk_failed(error)
            return ErrorCode.KAFKA_STORAGE_ERROR, NO_OFFSET
        return NO_ERROR, wanted

    @property
    def low_watermark(self) -> int:
        """The least log start offset of all live replicas: no live replica has a record below (KIP-107)."""
        followers = self._leadership.followers.values() if self._leadership is not None else ()
        starts = [each.log_start_offset for each in followers if self._host.is_live(each.node_id)]
        return min([self.log.log_start_offset, *starts])

    def _not_leading(self) -> ErrorCode:
        return ErrorCode.NOT_LEADER_OR_FOLLOWER if self.is_online else ErrorCode.KAFKA_STORAGE_ERROR

    # --- what followers ask --------------------------------------------------------------------------

    def follower_fetched(self, fetch: FollowerFetch, pulse: LastFetchTime, now_ms: int) -> FollowerVerdict:
        """Take note that a follower holds everything below its fetch offset, unless it is fenced or diverges.

        The fetch is the acknowledgement: the high watermark may move and the follower may join the ISR. A replica
        that this leader does not know is answered UNKNOWN_LEADER_EPOCH: one of the two has old metadata.
        """
        error = self.check_leader(fetch.current_leader_epoch)
        leadership = self._leadership
        if error is not NO_ERROR or leadership is None:
            return FollowerVerdict(error)
        progress = leadership.followers.get(fetch.follower)
        if progress is None:
            self.reads.trace_fenced(ErrorCode.UNKNOWN_LEADER_EPOCH, fetch.current_leader_epoch)
            return FollowerVerdict(ErrorCode.UNKNOWN_LEADER_EPOCH)
        error, diverging = self.check_position(fetch.fetch_offset, fetch.last_fetched_epoch)
        if error is not NO_ERROR or diverging is not None:
            return FollowerVerdict(error, diverging)
        progress.pulse = pulse
        if progress.log_start_offset != fetch.log_start_offset:
            progress.log_start_offset = fetch.log_start_offset
            self._host.watches.notify(self.topic_partition)  # somebody may wait for the low watermark
        moved = progress.fetched(fetch.fetch_offset, fetch.broker_epoch, self.log.log_end_offset, now_ms)
        if moved and self._host.tracer.enabled:
            topic, number = self.topic_partition
            self._host.tracer.emit(
                FollowerProgressed(topic, number, fetch.follower, fetch.fetch_offset, self.leader_epoch)
            )
        self._consider_joiners(leadership, now_ms)
        if moved:
            self._advance_high_watermark(leadership, now_ms)
        return FOLLOWER_IS_FINE

    def _advance_high_watermark(self, leadership: Leadership, now_ms: int) -> None:
        high_watermark = leadership.high_watermark(
            self.high_watermark,
            self.log.log_end_offset,
            now_ms,
            self._min_insync_replicas,
            self._host.may_be_in_sync,
        )
        if self._flush_needed:  # nobody may act upon what a loss of power would take from its leader
            high_watermark = min(high_watermark, self.log.recovery_point)
        if high_watermark > self.high_watermark:
            self._set_high_watermark(high_watermark)
            leadership.waiters.committed(high_watermark)

    # --- the in-sync replicas ------------------------------------------------------------------------

    def check_isr(self, now_ms: int) -> None:
        """Ask the controller to remove members that lag, or to add one that caught up. Called from time to time."""
        leadership = self._leadership
        if leadership is None:
            return
        laggards = leadership.laggards(self.log.log_end_offset, now_ms)
        if laggards:
            self._propose(leadership, tuple(node for node in leadership.isr if node not in laggards))
        else:
            self._consider_joiners(leadership, now_ms)
        self._advance_high_watermark(leadership, now_ms)  # who was about to join may hold it back no more

    def brokers_changed(self, now_ms: int) -> None:
        """A broker was fenced, unfenced or registered again: it may join now, or hold nothing back any more."""
        if self._leadership is not None:
            self._consider_joiners(self._leadership, now_ms)
            self._advance_high_watermark(self._leadership, now_ms)

    def isr_change_answered(self, proposal: IsrProposal, answer: IsrResponse, now_ms: int) -> bool:
        """Take the controller's answer to a proposal. False when the same proposal should be sent again."""
        leadership = self._leadership
        if leadership is None or leadership.pending is not proposal:
            return True  # metadata has overtaken the answer
        if self._host.tracer.enabled:
            topic, number = self.topic_partition
            self._host.tracer.emit(IsrChangeAnswered(topic, number, answer.error.name, answer.partition_epoch))
        if answer.error is NO_ERROR:
            if answer.leader_epoch == self.leader_epoch and answer.partition_epoch >= self.partition_epoch:
                leadership.accepted(answer.isr, answer.partition_epoch)
                self._isr_settled(leadership, now_ms)
            return True
        if answer.error in WITHDRAWN:
            # No new proposal yet: whoever was refused is asked for again when it fetches, or at the next check.
            leadership.withdraw()
            self._advance_high_watermark(leadership, now_ms)
            return True
        return answer.error in UNSETTLED

    def _consider_joiners(self, leadership: Leadership, now_ms: int) -> None:
        joiner = leadership.joiner(self.high_watermark, now_ms, self._host.may_be_in_sync)
        if joiner is not None:
            self._propose(leadership, (*leadership.isr, joiner))

    def _propose(self, leadership: Leadership, isr: tuple[NodeId, ...]) -> None:
        proposal = leadership.propose(isr)
        if self._host.tracer.enabled:
            topic, number = self.topic_partition
            self._host.tracer.emit(
                IsrChangeRequested(topic, number, isr, proposal.leader_epoch, proposal.partition_epoch)
            )
        self._host.isr_change_wanted(self.topic_partition)

    def _isr_settled(self, leadership: Leadership, now_ms: int) -> None:
        """Another ISR is confirmed: records may be committed by it, or cannot be."""
        self.isr = leadership.isr
        self.partition_epoch = leadership.partition_epoch
        if leadership.is_under_min_isr(self._min_insync_replicas):
            leadership.waiters.fail(ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
        self._advance_high_watermark(leadership, now_ms)
        self._consider_joiners(leadership, now_ms)

    # --- copying from a leader -----------------------------------------------------------------------

    def append_fetched(
        self, records: Buffer, leaders_high_watermark: int, leaders_start_offset: int, wall_ms: int
    ) -> ErrorCode:
        """Append what the leader sent (it may be nothing) and learn its high watermark.

        CORRUPT_MESSAGE when the bytes are damaged, KAFKA_STORAGE_ERROR when the disk fails (then it is offline).
        """
        assert self.role is PartitionRole.FOLLOWER, f"{self.topic_partition} is {self.role.value} and copies nothing"
        self._compared_epochs()
        try:
            if records:
                self._begin_with_whole_batch(records)
                appended = self.log.append_as_follower(records, wall_ms, self.leader_epoch)
                self._trace_append(appended)
                self._flush_needed = self.log.flush_due(wall_ms)
            known = follower_high_watermark(self.high_watermark, leaders_high_watermark, self.log.log_end_offset)
            if known > self.high_watermark:
                self._set_high_watermark(known)
            if self.log.log_start_offset < leaders_start_offset <= self.high_watermark:
                self._move_log_start(leaders_start_offset, "leader")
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

    def _begin_with_whole_batch(self, records: Buffer) -> None:
        """Let an empty log that starts inside a batch begin where the batch does: leaders have only whole ones to give.

        The log start offset follows the leader's afterwards (Kafka: `UnexpectedAppendOffsetException`).
        """
        log = self.log
        if log.log_start_offset == log.log_end_offset:
            _, first = next(iterate_headers(records), (0, None))
            if first is not None and first.base_offset < log.log_end_offset <= first.last_offset:
                log.truncate_fully_and_start_at(first.base_offset)

    def truncate_by_divergence(self, leaders: EpochEndOffset) -> None:
        """Cut what the leader says is no part of its history; the next fetch asks whether the rest is (KIP-279)."""
        assert self.role is PartitionRole.FOLLOWER, "a leader's log is the history"
        if self.legacy.looks_epochs_up_once:
            self._compared_epochs()
            self._truncate(min(leaders.end_offset, self.log.log_end_offset))
            return
        own = self.log.end_offset_for_epoch(leaders.epoch)
        self._truncate(truncation_offset(leaders, own, self.log.log_end_offset))

    def start_from_leaders_range(self, leaders_start_offset: int, leaders_end_offset: int) -> None:
        """The leader has nothing at this replica's end: cut down to its end, or begin again at its start.

        The first can follow only from an unclean election, the second from records deleted by retention
        (Kafka: `AbstractFetcherThread.fetchOffsetAndTruncate`).
        """
        assert self.role is PartitionRole.FOLLOWER, "a leader's log is the history"
        if leaders_end_offset < self.log.log_end_offset:
            self._truncate(leaders_end_offset)
        elif self.log.log_end_offset < leaders_start_offset:
            try:
                self.log.truncate_fully_and_start_at(leaders_start_offset)
            except DiskError as error:
                self.disk_failed(error)
                return
            self._log_start_moved("leader")
            self._set_high_watermark(leaders_start_offset)

    def _truncate_to_loss(self) -> None:
        """Drop what lies behind the first record that this log has lost: the leader has all of it."""
        loss = self.log.data_loss
        if loss is not None:
            self._truncate(loss.offset)
            self._go_on_without_loss()

    def _go_on_without_loss(self) -> None:
        """The log counts as it is from now on."""
        if not self.is_online:
            return
        try:
            self.log.accept_loss()
        except DiskError as error:
            self.disk_failed(error)

    def _begin_to_compare(self) -> None:
        """This replica begins to follow a leader, whose log may be another history."""
        self._compares_epochs = not self.legacy.truncates_to_high_watermark
        if self.legacy.truncates_to_high_watermark:
            self._truncate(self.high_watermark)

    def _compared_epochs(self) -> None:
        """The leader has answered: whatever it said, an old Kafka does not ask again."""
        if self.legacy.looks_epochs_up_once:
            self._compares_epochs = False

    # --- the log and its high watermark --------------------------------------------------------------

    def _truncate(self, offset: int) -> None:
        end_before = self.log.log_end_offset
        if offset < self.high_watermark:
            self._host.log_will_be_cut(self.topic_partition, offset)
        try:
            self.log.truncate_to(offset)  # also when no record goes: an epoch without records may have to
        except DiskError as error:
            self.disk_failed(error)
            return
        end = self.log.log_end_offset
        if end < end_before and self._host.tracer.enabled:
            topic, number = self.topic_partition
            self._host.tracer.emit(LogTruncated(topic, number, end_before, end, self.leader_epoch))
        self.high_watermark = high_watermark_after_truncation(self.high_watermark, end)
        self._notify(urgent=True)

    def enforce_retention(self, wall_ms: int) -> bool:
        """Delete old segments as `retention.ms` and `retention.bytes` ask for, but nothing uncommitted.

        Returns whether any segment was deleted. Every replica does so by itself, as in Kafka. A follower that finds its
        leader's log begin later starts there.
        """
        if not self.is_online or "delete" not in self._cleanup_policy:
            return False
        try:
            offset = self.log.retention_offset(wall_ms, self.high_watermark)
            if offset > self.log.log_start_offset:
                _logger.info("%s: retention deletes everything below %d", self.topic_partition, offset)
                if offset == self.log.log_end_offset:
                    self.log.roll()  # the segment that is written to has nothing else, and goes as well
                self._move_log_start(offset, "retention")
                return True
        except (KafkaError, DiskError) as error:
            self.disk_failed(error)
        return False

    def _move_log_start(self, offset: int, reason: str) -> None:
        self.log.advance_log_start_offset(offset)
        self._log_start_moved(reason)

    def _log_start_moved(self, reason: str) -> None:
        if self._host.tracer.enabled:
            topic, number = self.topic_partition
            self._host.tracer.emit(LogStartMoved(topic, number, self.role.value, self.log.log_start_offset, reason))
        self._notify(urgent=True)

    def _set_high_watermark(self, high_watermark: int) -> None:
        assert high_watermark <= self.log.log_end_offset, "nobody claims more than he holds"
        self.high_watermark = high_watermark
        self.log.producers.on_high_watermark_updated(high_watermark)
        if self._host.tracer.enabled:
            topic, number = self.topic_partition
            self._host.tracer.emit(
                HighWatermarkAdvanced(topic, number, self.role_name, high_watermark, self.leader_epoch)
            )
        self._notify(urgent=False)

    def disk_failed(self, error: Exception) -> None:
        """Take this replica offline and tell the broker."""
        if self.is_online:  # one that is gone may have a successor of the same name
            _logger.error("%s goes offline, its disk failed: %s", self.topic_partition, error)
            self._host.disk_failed(self.topic_partition, error)

    def _trace_append(self, appended: Appended) -> None:
        """Trace each contiguous run of one epoch: a follower appends many batches at once."""
        if not self._host.tracer.enabled:
            return
        runs: list[list[int]] = []
        for batch in appended.batches:
            if runs and runs[-1][1:] == [batch.base_offset - 1, batch.leader_epoch]:
                runs[-1][1] = batch.last_offset
            else:
                runs.append([batch.base_offset, batch.last_offset, batch.leader_epoch])
        for run in runs:
            self._host.tracer.emit(BatchAppended(*self.topic_partition, self.role_name, *run))

    # --- telling streams -----------------------------------------------------------------------------

    def attach_stream(self, follower: NodeId, notice: StreamNotice) -> None:
        """Let a follower's stream hear of moves; a newer stream of the same follower takes the place of an older."""
        self._streams[follower] = notice

    def detach_stream(self, follower: NodeId, notice: StreamNotice) -> None:
        """Let a stream that ended hear no more; from now on its follower shows no life.

        Nothing happens when a newer stream took its place.
        """
        if self._streams.get(follower) is notice:
            del self._streams[follower]
            progress = None if self._leadership is None else self._leadership.followers.get(follower)
            if progress is not None:
                progress.pulse = None

    def _notify(self, urgent: bool) -> None:
        self.idle_fetch = None
        for notice in self._streams.values():
            notice(urgent, 0)
        self._host.watches.notify(self.topic_partition)
