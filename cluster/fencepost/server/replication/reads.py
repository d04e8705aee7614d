"""Consumer reads, and offset lookups by position, timestamp and leader epoch."""

from __future__ import annotations

from typing import Protocol

from fencepost.base.errors import NO_ERROR, ErrorCode, KafkaError
from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.base.long_work import LongWork
from fencepost.base.ports import DiskError
from fencepost.base.trace.events import ReplicaFenced
from fencepost.server.replication.divergence import is_diverging
from fencepost.server.replication.leadership import Leadership
from fencepost.server.replication.legacy import Legacy
from fencepost.server.replication.outcomes import EpochOutcome, OffsetOutcome, ReadOutcome
from fencepost.server.replication.partition_host import PartitionHost
from fencepost.server.replication.roles import PartitionRole
from fencepost.server.storage import EpochEndOffset, Log, TimestampOffset

READ_COMMITTED = 1
"""Kafka's isolation level that stops at the last stable offset."""

READ_ALL = -1
"""What a debugger reads, which is no level of Kafka's: up to the log's end, and of followers too."""


class ReadableReplica(Protocol):
    """What reads look at of the replica that they are of."""

    topic_partition: TopicPartition
    log: Log
    role: PartitionRole
    is_online: bool
    leader_epoch: int
    high_watermark: int
    legacy: Legacy

    @property
    def leadership(self) -> Leadership | None:
        """The leader's books; None while the replica does not lead."""

    @property
    def last_stable_offset(self) -> int:
        """Where readers of committed records stop."""

    def disk_failed(self, error: Exception) -> None:
        """Take the replica offline."""


class Reads:
    """Reads of one replica: it answers while it leads, and consumers that want it while it follows."""

    def __init__(self, replica: ReadableReplica, host: PartitionHost) -> None:
        self._replica = replica
        self._log = replica.log
        self._host = host

    def check_leader(self, current_leader_epoch: int, or_follower: bool = False) -> ErrorCode:
        """Return why a request that believes in `current_leader_epoch` (-1: it does not say) is refused, or NONE."""
        if not self._replica.is_online:
            return ErrorCode.KAFKA_STORAGE_ERROR
        if current_leader_epoch not in (NO_EPOCH, self._replica.leader_epoch):
            is_old = current_leader_epoch < self._replica.leader_epoch
            error = ErrorCode.FENCED_LEADER_EPOCH if is_old else ErrorCode.UNKNOWN_LEADER_EPOCH
            self.trace_fenced(error, current_leader_epoch)
            return error
        if self._replica.leadership is None and not (or_follower and self._replica.role is PartitionRole.FOLLOWER):
            return ErrorCode.NOT_LEADER_OR_FOLLOWER
        return NO_ERROR

    def trace_fenced(self, error: ErrorCode, given_epoch: int) -> None:
        """Tell that a request was refused for the epoch that it believes in."""
        if self._host.tracer.enabled:
            topic, number = self._replica.topic_partition
            self._host.tracer.emit(ReplicaFenced(topic, number, error.name, given_epoch, self._replica.leader_epoch))

    def read(
        self,
        *,
        offset: int,
        max_bytes: int,
        isolation_level: int = 0,
        current_leader_epoch: int = NO_EPOCH,
        last_fetched_epoch: int = NO_EPOCH,
        at_least_one: bool = False,
        from_follower: bool = False,
    ) -> ReadOutcome:
        """Read for a consumer: whole batches below the high watermark (or, read_committed, the last stable offset).

        Between there and the log end offset a consumer gets nothing and no error; beyond, OFFSET_OUT_OF_RANGE.
        `from_follower`: a follower may answer as well. Beyond its end it says OFFSET_NOT_AVAILABLE: the leader may be
        further (KIP-392).
        """
        if self._replica.legacy.believes_consumers:
            current_leader_epoch = last_fetched_epoch = NO_EPOCH
        error = self.check_leader(current_leader_epoch, from_follower)
        if error is not NO_ERROR:
            return ReadOutcome(error)
        if self._replica.leadership is None and offset > self._log.log_end_offset:
            return ReadOutcome(ErrorCode.OFFSET_NOT_AVAILABLE, log_start_offset=self._log.log_start_offset)
        error, diverging = self.check_position(offset, last_fetched_epoch)
        end_offset = self._readable_end(isolation_level)
        records = b""
        if error is NO_ERROR and diverging is None and offset < end_offset:
            error, records = self.read_log(offset, max_bytes, end_offset, at_least_one)
        if error is not NO_ERROR:
            return ReadOutcome(error, log_start_offset=self._log.log_start_offset)
        aborted = self._log.aborted_transactions(records) if isolation_level == READ_COMMITTED else None
        return ReadOutcome(
            error,
            self._replica.high_watermark,
            self._replica.last_stable_offset,
            self._log.log_start_offset,
            records,
            diverging,
            aborted,
        )

    def read_log(self, offset: int, max_bytes: int, end_offset: int, at_least_one: bool) -> tuple[ErrorCode, bytes]:
        """Read bytes, with failures as values; a disk that fails takes this replica offline.

        A damaged batch is CORRUPT_MESSAGE. Other replicas have it: one of them leads soon, and this one copies it.
        """
        try:
            return NO_ERROR, self._log.read(offset, max_bytes, end_offset, at_least_one)
        except KafkaError as error:
            if error.code is ErrorCode.KAFKA_STORAGE_ERROR:
                self._replica.disk_failed(error)
            elif self._log.data_loss is not None:
                self._host.damage_found(self._replica.topic_partition)
            return error.code, b""
        except DiskError as error:
            self._replica.disk_failed(error)
            return ErrorCode.KAFKA_STORAGE_ERROR, b""

    def readable_bytes(self, offset: int, isolation_level: int) -> int:
        """Return how much a consumer that reads from `offset` on could get; a disk that fails has nothing to give."""
        end_offset = self._readable_end(isolation_level)
        if not self._log.log_start_offset <= offset < end_offset:
            return 0
        try:
            return self._log.size_between(offset, end_offset)
        except (KafkaError, DiskError) as error:
            self._replica.disk_failed(error)
            return 0

    def check_position(self, offset: int, last_fetched_epoch: int) -> tuple[ErrorCode, EpochEndOffset | None]:
        """Return OFFSET_OUT_OF_RANGE, or where this log and the reader's part, or neither (Kafka: `readRecords`)."""
        log = self._log
        if offset < log.log_start_offset:
            return ErrorCode.OFFSET_OUT_OF_RANGE, None
        if last_fetched_epoch >= 0 and (last_fetched_epoch != log.latest_epoch or offset > log.log_end_offset):
            leaders = log.end_offset_for_epoch(last_fetched_epoch)
            if leaders.epoch < 0 or leaders.end_offset < 0:
                return ErrorCode.OFFSET_OUT_OF_RANGE, None
            if is_diverging(offset, last_fetched_epoch, leaders):
                return NO_ERROR, leaders
        return (ErrorCode.OFFSET_OUT_OF_RANGE if offset > log.log_end_offset else NO_ERROR), None

    # --- offsets ----------------------------------------------------------------------------------

    def earliest(self, isolation_level: int = 0, current_leader_epoch: int = NO_EPOCH) -> OffsetOutcome:
        """ListOffsets -2: the first offset of the log."""
        error = self.check_leader(current_leader_epoch, isolation_level == READ_ALL)
        if error is not NO_ERROR:
            return OffsetOutcome(error)
        start = self._log.log_start_offset
        return OffsetOutcome(error, start, leader_epoch=self._log.epoch_for_offset(start))

    def latest(self, isolation_level: int = 0, current_leader_epoch: int = NO_EPOCH) -> OffsetOutcome:
        """ListOffsets -1: the offset that the next committed record may have.

        OFFSET_NOT_AVAILABLE while a new leader's high watermark is behind the start of its epoch: the true one may
        be higher than what it knows, and an offset must not go back (KIP-207).
        """
        error = self.check_leader(current_leader_epoch, isolation_level == READ_ALL)
        if error is not NO_ERROR:
            return OffsetOutcome(error)
        if isolation_level != READ_ALL and self._is_behind_its_epoch():
            return OffsetOutcome(ErrorCode.OFFSET_NOT_AVAILABLE)
        return OffsetOutcome(error, self._readable_end(isolation_level), leader_epoch=self._replica.leader_epoch)

    def offset_for_timestamp(
        self, timestamp: int, isolation_level: int = 0, current_leader_epoch: int = NO_EPOCH
    ) -> LongWork[OffsetOutcome]:
        """ListOffsets by time: the first readable record that is not older than `timestamp` (ms since 1970)."""
        return self._look_up(self._log.find_timestamp(timestamp), isolation_level, current_leader_epoch)

    def max_timestamp(self, isolation_level: int = 0, current_leader_epoch: int = NO_EPOCH) -> LongWork[OffsetOutcome]:
        """ListOffsets -3: the record with the greatest timestamp (KIP-734)."""
        return self._look_up(self._log.find_max_timestamp(), isolation_level, current_leader_epoch)

    def _look_up(
        self, search: LongWork[TimestampOffset | None], isolation_level: int, current_leader_epoch: int
    ) -> LongWork[OffsetOutcome]:
        error = self.check_leader(current_leader_epoch, isolation_level == READ_ALL)
        if error is not NO_ERROR:
            return OffsetOutcome(error)
        try:
            found = yield from search
        except KafkaError as failed:  # CORRUPT_MESSAGE is about one batch, which some producer may have sent so
            if failed.code is ErrorCode.KAFKA_STORAGE_ERROR:
                self._replica.disk_failed(failed)
            return OffsetOutcome(failed.code)
        if found is not None and found.offset < self._readable_end(isolation_level):
            return OffsetOutcome(error, found.offset, found.timestamp, found.leader_epoch)
        behind = isolation_level != READ_ALL and self._is_behind_its_epoch()
        return OffsetOutcome(ErrorCode.OFFSET_NOT_AVAILABLE if behind else NO_ERROR)

    def _readable_end(self, isolation_level: int) -> int:
        if isolation_level == READ_ALL:
            return self._log.log_end_offset
        return self._replica.last_stable_offset if isolation_level == READ_COMMITTED else self._replica.high_watermark

    def _is_behind_its_epoch(self) -> bool:
        return (
            self._replica.leadership is not None
            and self._replica.high_watermark < self._replica.leadership.epoch_start_offset
        )

    def end_offset_for_epoch(self, epoch: int, current_leader_epoch: int = NO_EPOCH) -> EpochOutcome:
        """OffsetForLeaderEpoch: the largest epoch not above `epoch` and where it ended; -1 and -1 when unknown."""
        error = self.check_leader(current_leader_epoch)
        if error is not NO_ERROR:
            return EpochOutcome(error)
        found = self._log.end_offset_for_epoch(epoch)
        return EpochOutcome(error, found.epoch, found.end_offset)
