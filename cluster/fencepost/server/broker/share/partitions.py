"""Loads, serves and persists the share partitions that this broker leads (Kafka: `SharePartitionManager`).

Changes are persisted before the response. While the share coordinator is unavailable, acknowledgements wait and fetches
are empty, because clients treat an error as fatal. If the retries run out, an acknowledgement is rolled back, and its
records stay locked until they time out. The retries come after about 2, 6, 14 and 30 s.

As in Kafka, a fetch that is already waiting does not get the records that a closed connection releases. Transaction
markers and compacted offsets take locks, as records do.
"""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable, Coroutine, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

from msgspec.structs import replace

from fencepost.base.config.configs import GROUP_DEFINITIONS
from fencepost.base.config.types import reset_duration_ms
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicPartition
from fencepost.protocol.records import iterate_headers
from fencepost.server.broker.requests.deadlines import Deadline
from fencepost.server.broker.share.states import ShareHost, read_state, write_state
from fencepost.server.broker.share.trace import ShareTrace
from fencepost.server.replication import READ_COMMITTED, Partition, ReadOutcome
from fencepost.server.share import (
    Acknowledgement,
    Acquired,
    Gap,
    ShareLimits,
    SharePartition,
    SharePartitionKey,
    StateWrite,
)

log = logging.getLogger(__name__)

EARLIEST = "earliest"


class AcquiredBatches(NamedTuple):
    """Whole record batches, and the offsets in them that the member acquired."""

    records: bytes
    acquired: Sequence[Acquired]


NO_BATCHES = AcquiredBatches(b"", ())


class FetchLimits(NamedTuple):
    """The limits of one partition in a ShareFetch request. Only the response's first batch may exceed `max_bytes`."""

    max_bytes: int
    max_records: int
    batch_size: int
    is_strict: bool
    is_first: bool = True


class HostedSharePartition:
    """A share partition, while this broker leads its partition without interruption."""

    def __init__(self, context: ShareHost, key: SharePartitionKey, partition: Partition) -> None:
        self.key = key
        self.partition = partition
        self.leader_epoch = partition.leader_epoch
        self._latest_epoch = partition.leader_epoch
        self.is_closed = False
        self._is_loading = False
        self._context = context
        self._trace = ShareTrace(context, key, partition)
        self._share: SharePartition | None = None
        self._timer: Deadline | None = None
        self._waiters: dict[Callable[[], None], None] = {}

    @property
    def is_current(self) -> bool:
        """Whether this broker has led the partition ever since this was created."""
        return not self.is_closed and self.partition.is_leader and self.partition.leader_epoch == self._latest_epoch

    def follow_epoch_bump(self) -> None:
        """Keep the locks if the epoch was bumped without a leader change, as it is when a replica is removed."""
        if self.partition.is_leader and self.partition.leader_epoch == self._latest_epoch + 1:
            self._latest_epoch += 1

    # --- loading ----------------------------------------------------------------------------------

    async def _load(self) -> None:
        """Read the state from the share coordinator. Raises KafkaError."""
        state = await read_state(self._context, self.key, self.leader_epoch)
        if not self.is_current:
            raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        # As in Kafka, a start offset from `share.auto.offset.reset` is stored only with the first acknowledgement.
        is_reset = state.start_offset < 0
        start_offset = self._first_offset() if is_reset else state.start_offset
        self._share = SharePartition(
            replace(state, leader_epoch=self.leader_epoch, start_offset=start_offset),
            share_limits(self._context, self.key.group_id),
        )
        self._trace.loaded(start_offset, self.partition.log_end_offset, is_reset=is_reset)

    @property
    def is_ready(self) -> bool:
        """Whether the state is loaded."""
        return self._share is not None

    @property
    def loaded(self) -> SharePartition | None:
        """The state, for inspection."""
        return self._share

    def load_in_background(self, on_failure: Callable[[ErrorCode], None]) -> None:
        """Start loading the state, unless that is in progress. Waiting fetches wake up afterwards.

        As in Kafka, only the caller that started the load learns of its failure, and the next fetch loads again.
        """
        if not self._is_loading:
            self._is_loading = True
            self._context.spawn(self._load_and_wake(on_failure))

    async def _load_and_wake(self, on_failure: Callable[[ErrorCode], None]) -> None:
        try:
            await self._load()
        except KafkaError as error:
            if error.code is ErrorCode.INVALID_REQUEST:
                log.warning("%s has no share state; reset or delete the group's offsets", self.key.text)
            if error.code is not ErrorCode.COORDINATOR_NOT_AVAILABLE:
                on_failure(_client_error(error.code))
                self.drop()
        finally:
            self._is_loading = False
        self._wake()

    def drop(self) -> None:
        """Close this share partition. Waiting fetches wake up and look it up again."""
        self.is_closed = True
        if self._timer is not None:
            self._timer.cancel()
        self._wake()

    def _first_offset(self) -> int:
        """Apply `share.auto.offset.reset`. As in Kafka, `by_duration` fails until a record is recent enough."""
        own = self._context.image().group_configs(self.key.group_id)
        reset = own.get("share.auto.offset.reset", self._context.configs.text("group.share.auto.offset.reset"))
        if reset == EARLIEST:
            return self.partition.log.log_start_offset
        age_ms = reset_duration_ms(reset)
        if age_ms is None:
            return self.partition.high_watermark
        first_record = self.partition.log.offset_for_timestamp(self._context.clock.wall_ms() - age_ms)
        if first_record is None or first_record.offset >= self.partition.high_watermark:
            raise KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE)
        return first_record.offset

    def _isolation(self) -> str:
        configs = self._context.configs.for_group(self._context.image().group_configs(self.key.group_id))
        return configs.text("group.share.isolation.level")

    def _isolation_level(self) -> int:
        return READ_COMMITTED if self._isolation() == "read_committed" else 0

    # --- acquiring and acknowledging --------------------------------------------------------------

    def _current(self) -> SharePartition:
        share = self._share
        assert share is not None, "the share partition must be loaded"
        share.limits = share_limits(self._context, self.key.group_id)
        log_start_offset = self.partition.log.log_start_offset
        # Kafka notices deleted records only when a read is out of range. Until then, they keep their locks.
        if share.start_offset < log_start_offset and share.next_fetch_offset < log_start_offset and not share.is_full:
            share.on_log_start_offset(log_start_offset)
        return share

    @property
    def is_full(self) -> bool:
        """Whether all locks are in use."""
        return self._current().is_full

    def available_bytes(self) -> int | None:
        """Return the size of the log from the first available record on; None if all locks are in use."""
        share = self._current()
        return (
            None
            if share.is_full
            else self.partition.reads.readable_bytes(share.next_fetch_offset, self._isolation_level())
        )

    @property
    def is_in_older_segment(self) -> bool:
        """Whether the first available record is in an earlier segment than the last, so that a fetch does not wait."""
        share = self._current()
        reads = self.partition.reads
        return not share.is_full and reads.is_in_older_segment(share.next_fetch_offset, self._isolation_level())

    def deliver(self, member: str, limits: FetchLimits) -> AcquiredBatches | ErrorCode:
        """Acquire available records for a member."""
        share = self._current()
        read_at = -1
        while read_at < share.next_fetch_offset and not share.is_full:  # a read may find no records to acquire
            read_at = share.next_fetch_offset
            outcome = self.partition.reads.read(
                offset=read_at,
                max_bytes=limits.max_bytes,
                isolation_level=self._isolation_level(),
                at_least_one=limits.is_first,
            )
            if (
                outcome.error is ErrorCode.OFFSET_OUT_OF_RANGE
            ):  # the log has lost records: wait until it is as long again
                return NO_BATCHES
            if outcome.error is not ErrorCode.NONE:
                return outcome.error
            delivered = self._acquire_from(share, member, read_at, outcome, limits)
            if delivered.acquired or not outcome.records:
                return delivered
        return NO_BATCHES

    def _acquire_from(
        self, share: SharePartition, member: str, read_at: int, read: ReadOutcome, limits: FetchLimits
    ) -> AcquiredBatches:
        """Acquire the available records in a read, and drop the batches before and after the acquired ones."""
        data, end = memoryview(read.records), read_at
        ranges, ends = list(readable_ranges(data, read.aborted or ())), []
        for position, header in iterate_headers(data):
            end = header.next_offset
            ends.append((end - 1, position + header.size_bytes))
        share.archive_gaps(read_at, ranges, end)
        now_ms = self._context.clock.monotonic_ms()
        acquired = share.acquire(
            member, ranges, limits.max_records, now_ms, batch_size=limits.batch_size, is_strict=limits.is_strict
        )
        if not acquired:
            return NO_BATCHES
        self._trace.acquired(member, _without_gaps(acquired, ranges), share.limits, now_ms, self._isolation())
        self._arm()
        first, last = acquired[0].first_offset, acquired[-1].last_offset
        skipped = max((end for last_offset, end in ends if last_offset < first), default=0)
        size = next(end for last_offset, end in ends if last_offset >= last)
        return AcquiredBatches(bytes(data[skipped:size]), acquired)

    async def acknowledge(self, member: str, acknowledgements: Sequence[Acknowledgement]) -> ErrorCode:
        """Apply a member's acknowledgements, and return once they are persisted."""
        share = self._share
        if share is None:
            return ErrorCode.INVALID_RECORD_STATE
        now_ms = self._context.clock.monotonic_ms()
        trace = partial(self._trace.acknowledged, member, acknowledgements, share.start_offset, share.limits, now_ms)
        error = share.acknowledge(member, acknowledgements, now_ms)
        if error is not ErrorCode.NONE:
            return error
        trace(is_confirmed=False)
        write = share.begin_write()
        self._arm()
        error = await self._save(share, write) if write.offsets else ErrorCode.NONE
        # After an unload, this leader may have read the state again before the write arrived.
        if error is ErrorCode.NONE and (self.is_current or not self.partition.is_leader):
            trace(is_confirmed=True)
        return error

    def release_acquired_records(self, member: str) -> Coroutine[Any, Any, ErrorCode] | None:
        """Release the records of a member whose session has ended. Return the write to await, if it had any."""
        if self._share is None or not self._share.release_acquired_records(member):
            return None
        self._trace.session_closed(member)
        return self._save(self._share, self._share.begin_write())

    def when_released(self, wake: Callable[[], None]) -> Callable[[], None]:
        """Call `wake` when acquired records may be available again. Return a function that cancels this."""
        self._waiters[wake] = None
        return lambda: self._remove_waiter(wake)

    def _remove_waiter(self, wake: Callable[[], None]) -> None:
        self._waiters.pop(wake, None)

    async def _save(self, share: SharePartition, write: StateWrite) -> ErrorCode:
        """Persist a change. As in Kafka, each write has its own retries, which continue after an unload.

        Waiting fetches wake up only if the start offset moves. They find a released record at their deadline.
        """
        error = await self._write(write)
        start_offset = share.start_offset
        share.end_write(write, is_stored=error is ErrorCode.NONE)
        if self.is_current:
            self._arm()
            if share.start_offset > start_offset:
                self._wake()
        return error

    async def _write(self, write: StateWrite) -> ErrorCode:
        try:
            stored = await write_state(self._context, self.key, write.state)
        except KafkaError as error:
            if self.is_current:
                log.warning("%s: could not persist acknowledgements: %s", self.key.text, error)
                if error.code not in (ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.INVALID_REQUEST):
                    self.drop()
            return _client_error(error.code)
        self._trace.stored(stored.start_offset)
        return ErrorCode.NONE

    def _wake(self) -> None:
        waiting, self._waiters = self._waiters, {}
        for wake in waiting:
            wake()

    # --- acquisition lock timeouts ----------------------------------------------------------------

    def _arm(self) -> None:
        due_ms = None if self._share is None else self._share.next_deadline_ms()
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if due_ms is not None:
            self._timer = self._context.deadlines.set(
                due_ms - self._context.clock.monotonic_ms(), self._on_lock_timeout
            )

    def _on_lock_timeout(self) -> None:
        self._timer = None
        if not self.is_current or self._share is None:
            return
        if self._share.time_passed(self._context.clock.monotonic_ms()):
            self._context.spawn(self._save(self._share, self._share.begin_write()))
            self._wake()  # unlike a release, a timeout takes effect before it is persisted
        self._arm()


def share_limits(context: ShareHost, group_id: str) -> ShareLimits:
    """Return a group's delivery limits. Group configs override the broker's."""
    own = context.image().group_configs(group_id)
    configs = context.configs.for_group(own)
    min_ms = configs.integer("group.share.min.record.lock.duration.ms")
    max_ms = configs.integer("group.share.max.record.lock.duration.ms")
    lock_ms = max(min_ms, min(configs.integer("group.share.record.lock.duration.ms"), max_ms))
    deliveries = configs.integer("group.share.delivery.count.limit")
    locks = configs.integer("group.share.partition.max.record.locks")
    # The broker's bounds may have changed since the group's values were validated (KIP-1240).
    applied = own.keys() & GROUP_DEFINITIONS.in_release(configs.release).keys()
    if "share.delivery.count.limit" in applied:
        deliveries = max(deliveries, configs.integer("group.share.min.delivery.count.limit"))
        deliveries = min(deliveries, configs.integer("group.share.max.delivery.count.limit"))
    if "share.partition.max.record.locks" in applied:
        locks = max(locks, configs.integer("group.share.min.partition.max.record.locks"))
        locks = min(locks, configs.integer("group.share.max.partition.max.record.locks"))
    return ShareLimits(lock_ms, deliveries, locks)


def readable_ranges(data: memoryview, aborted: Sequence[tuple[int, int]]) -> Iterator[tuple[int, int]]:
    """Yield the first and last offset of each batch that is not aborted.

    As in Kafka, that includes transaction markers, which a member acquires and acknowledges as gaps. The same goes for
    the offsets between two batches, which compaction has removed.
    `aborted` has the producer ID and first offset of each aborted transaction.
    """
    upcoming = sorted(aborted, key=lambda transaction: transaction[1], reverse=True)
    aborting: dict[int, None] = {}
    end = None
    for _, header in iterate_headers(data):
        if end is not None and end < header.base_offset:
            yield Gap(end, header.base_offset - 1)
        end = header.next_offset
        while upcoming and upcoming[-1][1] < header.next_offset:
            aborting[upcoming.pop()[0]] = None
        if header.is_control:
            aborting.pop(header.producer_id, None)
        if not header.is_transactional or header.producer_id not in aborting:
            yield header.base_offset, header.next_offset - 1


def _without_gaps(acquired: list[Acquired], ranges: Sequence[tuple[int, int]]) -> list[Acquired]:
    """Leave out compacted batches, which the trace would otherwise show as deliveries of their records."""
    gaps, remaining = deque(span for span in ranges if isinstance(span, Gap)), []
    for first, last, count in acquired:
        begin = first
        while gaps and gaps[0].first <= last:
            remaining.append(Acquired(begin, gaps[0].first - 1, count))
            begin = max(begin, gaps[0].last + 1)
            if gaps[0].last > last:
                break
            gaps.popleft()
        remaining.append(Acquired(begin, last, count))
    return [span for span in remaining if span.first_offset <= span.last_offset]


class SharePartitions:
    """All share partitions that this broker leads, by group and partition."""

    def __init__(self, context: ShareHost) -> None:
        self._context = context
        self._hosted: dict[SharePartitionKey, HostedSharePartition] = {}

    def image_changed(self, *, is_enabled: bool) -> None:
        """Unload the share partitions whose leader changed, or all if share groups are disabled. Wake their fetches."""
        for hosted in self._hosted.values():
            hosted.follow_epoch_bump()
        for key in [key for key, hosted in self._hosted.items() if not hosted.is_current or not is_enabled]:
            self._hosted.pop(key).drop()

    def unload_group(self, group_id: str) -> None:
        """Unload a share group that has no sessions on this broker. A new member starts from the persisted state."""
        for key in [key for key in self._hosted if key.group_id == group_id]:
            self._hosted.pop(key).drop()

    def __iter__(self) -> Iterator[HostedSharePartition]:
        return iter(self._hosted.values())

    def __len__(self) -> int:
        return len(self._hosted)

    def get_or_create(self, key: SharePartitionKey) -> HostedSharePartition | ErrorCode:
        """Return a share partition, which may not be loaded yet, or an error."""
        topic = self._context.image().topic_by_id(key.topic_id)
        if topic is None:
            return ErrorCode.UNKNOWN_TOPIC_ID
        if not 0 <= key.partition < len(topic.partitions):
            return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        partition = self._context.replicas.get(TopicPartition(topic.name, key.partition))
        if partition is None or not partition.is_leader:
            return ErrorCode.NOT_LEADER_OR_FOLLOWER
        hosted = self._hosted.get(key)
        if hosted is None or not hosted.is_current or hosted.partition is not partition:
            if hosted is not None:
                hosted.drop()
            self._hosted[key] = hosted = HostedSharePartition(self._context, key, partition)
        return hosted

    def get(self, key: SharePartitionKey) -> HostedSharePartition | None:
        """Return a share partition that a fetch has created, and that is still led here."""
        hosted = self._hosted.get(key)
        return hosted if hosted is not None and hosted.is_current else None


def _client_error(error: ErrorCode) -> ErrorCode:
    """Map the share coordinator's errors (Kafka: `fetchPersisterError`). After fencing, the client fetches again."""
    if error is ErrorCode.INVALID_REQUEST:  # the state is missing
        return ErrorCode.UNKNOWN_SERVER_ERROR
    is_fenced = error in (ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.FENCED_STATE_EPOCH)
    return ErrorCode.NOT_LEADER_OR_FOLLOWER if is_fenced else error
