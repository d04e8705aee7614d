"""The delivery state of one partition for one share group (KIP-932; Kafka: `SharePartition`).

Members acquire individual records under a time-limited lock, and then accept, release or reject them. A released or
timed-out record becomes available again, until it reaches the delivery count limit. The start offset advances over
completed records only:

    offset   10         11             12          13
    state    acquired   acknowledged   available   archived

Here the start offset is 10, and the next fetch reads from 12. Accepting 10 moves the start offset to 12.

An acknowledgement takes effect once it is stored. Until then, no member can acquire a released record, and the start
offset does not pass an accepted one. A lock timeout takes effect at once.

No new batch is acquired while `locks_max` offsets are tracked. Times are monotonic milliseconds.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import groupby
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.server.share.record_states import TERMINAL_STATES, RecordEvent, RecordState, next_record_state
from fencepost.server.share.state import ShareState, batches_of

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
"""Kafka's `AcknowledgeType`. GAP acknowledges an offset that has no record."""

_EVENTS = {GAP: RecordEvent.REJECT, ACCEPT: RecordEvent.ACCEPT, REJECT: RecordEvent.REJECT}


class ShareLimits(Struct, frozen=True):
    """A share group's delivery configs (`group.share.*`)."""

    lock_duration_ms: int = 30_000
    delivery_count_max: int = 5
    locks_max: int = 2000

    @property
    def throttled_from(self) -> int:
        """The number of deliveries after which records are redelivered in smaller batches."""
        return max(2, (self.delivery_count_max + 1) // 2)


class Delivery(Struct, frozen=True):
    """The in-flight state of one offset. `member` and `lock_until_ms` apply only while it is acquired."""

    state: RecordState = RecordState.AVAILABLE
    count: int = 0
    member: str = ""
    lock_until_ms: int = 0
    batch: range = range(0)
    """The offsets that were first acquired together, and are redelivered together (Kafka: `InFlightBatch`).

    It is empty for an offset that was loaded without a delivery.
    """


class Acquired(NamedTuple):
    """An inclusive range of offsets that a member acquired, with their delivery count."""

    first_offset: int
    last_offset: int
    delivery_count: int


class Gap(NamedTuple):
    """An inclusive range of offsets between two batches. Unlike a batch, it can be acquired in part."""

    first: int
    last: int


class Acknowledgement(NamedTuple):
    """A member's acknowledgement of an inclusive offset range, with one type for all offsets or one for each."""

    first_offset: int
    last_offset: int
    types: Sequence[int]


class StateWrite(NamedTuple):
    """A state to persist, and the offsets whose change waits for that."""

    state: ShareState
    offsets: Sequence[int]


class SharePartition:
    """One partition of a share group. After a change, the caller must call `begin_write`, and later `end_write`."""

    def __init__(self, state: ShareState, limits: ShareLimits) -> None:
        assert state.start_offset >= 0, "the start offset must be initialized"
        self.limits = limits
        self._initial_state = state
        self._start = state.start_offset
        self._deliveries: dict[int, Delivery] = {}
        self._unstored: dict[int, Delivery] = {}  # the locks that a change has ended, until its write has succeeded
        self._unwritten: list[int] = []  # the part of them that is in no write yet
        for first, last, kind, count in state.batches:
            offsets = range(max(first, self._start), last + 1)
            self._deliveries |= dict.fromkeys(offsets, Delivery(kind, count, batch=offsets if count else range(0)))
        self._end = max(self._deliveries, default=self._start - 1) + 1
        for offset in range(self._start, self._end):
            self._deliveries.setdefault(offset, Delivery())
        self._advance_start_offset()

    # --- queries ----------------------------------------------------------------------------------

    @property
    def start_offset(self) -> int:
        """The share-partition start offset. Every record below it is complete."""
        return self._start

    @property
    def next_fetch_offset(self) -> int:
        """The first offset that is available or not yet tracked."""
        available = (offset for offset in range(self._start, self._end) if self._is_available(offset))
        return next(available, self._end)

    @property
    def is_full(self) -> bool:
        """Whether no record can be acquired until others are completed or released."""
        return self.next_fetch_offset == self._end and self._end - self._start >= self.limits.locks_max

    def in_flight(self) -> list[Delivery]:
        """Return the state of each tracked offset, from the start offset on."""
        return [self._deliveries.get(offset, Delivery()) for offset in range(self._start, self._end)]

    def next_deadline_ms(self) -> int | None:
        """Return the earliest expiry of an acquisition lock."""
        return min((delivery.lock_until_ms for delivery in self._acquired().values()), default=None)

    # --- persistence ------------------------------------------------------------------------------

    def begin_write(self) -> StateWrite:
        """Return the state with the latest change, but without those that wait for another write, which may fail.

        Acquired records are stored as available, because locks do not survive a failover. As in Kafka, an attempt is
        stored when it ends. Otherwise the next leader could exceed the delivery limit.
        """
        offsets, self._unwritten = self._unwritten, []
        others = {offset: self._unstored[offset] for offset in self._unstored.keys() - set(offsets)}
        outcomes = {
            offset: (RecordState.AVAILABLE, delivery.count - 1)
            if delivery.state is RecordState.ACQUIRED
            else (delivery.state, delivery.count)
            for offset, delivery in (self._deliveries | others).items()
        }
        return StateWrite(replace(self._initial_state, start_offset=self._start, batches=batches_of(outcomes)), offsets)

    def end_write(self, write: StateWrite, *, is_stored: bool) -> None:
        """Let a change take effect, or restore its locks if it could not be stored."""
        for offset in write.offsets:
            lock = self._unstored.pop(offset, None)
            if lock is not None and not is_stored:
                self._deliveries[offset] = lock
        self._advance_start_offset()

    # --- delivery ---------------------------------------------------------------------------------

    def archive_gaps(self, first: int, ranges: Sequence[tuple[int, int]], end: int) -> None:
        """Archive the offsets in [`first`, `end`) that are not in `ranges`, the record batches that a fetch returned.

        Compaction may have removed available records, and new offsets may belong to aborted transactions.
        """
        position = first
        for low, high in (*ranges, (end, end)):
            for offset in range(max(position, self._start), min(low, self._end)):
                if self._is_available(offset):
                    self._deliveries[offset] = replace(self._deliveries[offset], state=RecordState.ARCHIVED)
            position = high + 1
        self._advance_start_offset()
        self._skip_to(next((low for low, high in ranges if high >= self._end), end))

    def acquire(
        self,
        member: str,
        ranges: Iterable[tuple[int, int]],
        records_max: int,
        now_ms: int,
        *,
        batch_size: int = 0,
        is_strict: bool = False,
    ) -> list[Acquired]:
        """Lock available records for a member. `ranges` has the first and last offset of each batch that was read.

        Whole batches are acquired, even beyond `records_max` and `locks_max`, unless `is_strict` (KIP-1206).
        """
        free_locks = self.limits.locks_max - (self._end - self._start)
        if free_locks > 0:
            records_max = min(records_max, free_locks)
        ranges = list(ranges)
        tracked = (offset for low, high in ranges for offset in range(max(low, self._start), min(high + 1, self._end)))
        available = list(filter(self._is_available, tracked))
        if free_locks > 0 and all(self._deliveries[offset].count < self.limits.throttled_from for offset in available):
            available += self._track(ranges, records_max - len(available), 0 if is_strict else batch_size)
        acquired: list[Acquired] = []
        left = records_max
        for batch, members in groupby(available, lambda offset: self._deliveries[offset].batch):
            offsets: Sequence[int] = list(members)
            throttled = self._throttled(offsets)
            if left <= 0 or (throttled and acquired):
                break
            if not batch:
                offsets = self._form_batch(offsets, ranges, left)
            offsets = (throttled or offsets)[: left if is_strict else None]
            acquired += self._lock(offsets, member, now_ms)
            left = 0 if throttled else left - len(offsets)
        return acquired

    def _form_batch(self, offsets: Sequence[int], ranges: Sequence[tuple[int, int]], wanted: int) -> Sequence[int]:
        """Batch records whose first delivery an earlier leader did not store, as if they were new."""
        last_wanted = offsets[:wanted][-1]
        last = next(high for _, high in ranges if high >= last_wanted)
        offsets = [offset for offset in offsets if offset <= last]
        self._deliveries |= dict.fromkeys(offsets, Delivery(batch=range(offsets[0], offsets[-1] + 1)))
        return offsets

    def _track(self, ranges: Sequence[tuple[int, int]], remaining: int, batch_size: int) -> list[int]:
        """Start tracking new records, in in-flight batches of at least `batch_size`, and return their offsets."""
        batches: list[list[int]] = [[]]
        for span in ranges:
            first, last = span
            remaining -= max(first - self._end, 0) if batches[0] else 0  # Kafka also counts aborted records
            self._skip_to(first if remaining > 0 else self._end)
            if remaining <= 0 or self._end < first:
                break
            if isinstance(span, Gap):
                last = min(last, self._end + remaining - 1)
            elif 0 < batch_size <= len(batches[-1]):
                batches.append([])
            offsets = list(range(self._end, last + 1))
            self._end += len(offsets)
            batches[-1] += offsets
            remaining -= len(offsets)
        for offsets in filter(None, batches):
            self._deliveries |= dict.fromkeys(offsets, Delivery(batch=range(offsets[0], offsets[-1] + 1)))
        return [offset for offsets in batches for offset in offsets]

    def _throttled(self, offsets: Sequence[int]) -> Sequence[int]:
        """Limit the redelivery of a batch that keeps failing. Return the offsets to deliver; none if no limit applies.

        From half the delivery limit on, each attempt delivers half as many records, and the last attempt delivers one.
        So a poison record does not use up the attempts of its neighbors.
        """
        limit = self.limits.delivery_count_max
        threshold = self.limits.throttled_from
        counts = [self._deliveries[offset].count for offset in offsets]
        first = next((index for index, count in enumerate(counts) if count >= threshold), None)
        if first is None:
            return ()
        size = len(self._deliveries[offsets[0]].batch) >> (counts[first] - threshold + 1)
        before_last_attempt = next((index for index, count in enumerate(counts) if count >= limit - 1), size)
        return offsets[: max(1, min(size, before_last_attempt))]

    def _lock(self, offsets: Sequence[int], member: str, now_ms: int) -> list[Acquired]:
        locked: list[Acquired] = []
        for offset in offsets:
            before = self._deliveries[offset]
            state, count = next_record_state(before.state, RecordEvent.ACQUIRE), before.count + 1
            self._deliveries[offset] = Delivery(
                state, count, member, now_ms + self.limits.lock_duration_ms, before.batch
            )
            if locked and (locked[-1].last_offset, locked[-1].delivery_count) == (offset - 1, count):
                locked[-1] = locked[-1]._replace(last_offset=offset)
            else:
                locked.append(Acquired(offset, offset, count))
        return locked

    def _skip_to(self, end: int) -> None:
        """Archive the untracked offsets below `end`, as far as `locks_max` allows."""
        if self._start == self._end:
            self._start = self._end = max(self._end, end)
            return
        end = min(end, self._start + self.limits.locks_max)
        for missing in range(self._end, end):
            self._deliveries[missing] = Delivery(RecordState.ARCHIVED)
        self._end = max(self._end, end)

    def acknowledge(self, member: str, acknowledgements: Sequence[Acknowledgement], now_ms: int) -> ErrorCode:
        """Apply a member's acknowledgements atomically. Offsets below the start offset are ignored.

        Returns INVALID_RECORD_STATE if the member does not hold an offset's lock, and INVALID_REQUEST for ranges that
        are malformed, out of order or beyond the tracked offsets.
        """
        types_by_offset: dict[int, int] = {}
        end = -1
        for first, last, types in acknowledgements:
            if (
                first > last
                or first < end
                or len(types) not in (1, last - first + 1)
                or any(not GAP <= acknowledgement <= RENEW for acknowledgement in types)
            ):
                return ErrorCode.INVALID_REQUEST
            end = last
            if last >= self._end:
                nothing_is_tracked = self._start == self._end
                return ErrorCode.INVALID_RECORD_STATE if nothing_is_tracked else ErrorCode.INVALID_REQUEST
            for offset in range(max(first, self._start), last + 1):
                types_by_offset[offset] = types[0] if len(types) == 1 else types[offset - first]
        acquired = self._acquired()
        if any(offset not in acquired or acquired[offset].member != member for offset in types_by_offset):
            return ErrorCode.INVALID_RECORD_STATE
        for offset, kind in types_by_offset.items():
            delivery = self._deliveries[offset]
            if kind == RENEW:
                until_ms = now_ms + self.limits.lock_duration_ms
                self._deliveries[offset] = replace(delivery, lock_until_ms=until_ms)
                continue
            self._await_write({offset: delivery})
            if kind == RELEASE:
                self._release(offset)
            else:
                self._deliveries[offset] = replace(delivery, state=next_record_state(delivery.state, _EVENTS[kind]))
        return ErrorCode.NONE

    def release_acquired_records(self, member: str) -> bool:
        """Release all of a member's records. Returns whether it had any."""
        locks = {offset: delivery for offset, delivery in self._acquired().items() if delivery.member == member}
        self._await_write(locks)
        return self._release_all(locks)

    def time_passed(self, now_ms: int) -> bool:
        """Release the records whose locks have expired. Returns whether there were any."""
        expired = (offset for offset, delivery in self._acquired().items() if delivery.lock_until_ms <= now_ms)
        return self._release_all(expired)

    def on_log_start_offset(self, offset: int) -> None:
        """Drop the records that were deleted below the log start offset."""
        if offset > self._start:
            for deleted in range(self._start, min(offset, self._end)):
                del self._deliveries[deleted]
                self._unstored.pop(deleted, None)
            self._start = offset
            self._end = max(self._end, offset)
            self._advance_start_offset()

    # --- helpers ----------------------------------------------------------------------------------

    def _acquired(self) -> dict[int, Delivery]:
        return {
            offset: delivery for offset, delivery in self._deliveries.items() if delivery.state is RecordState.ACQUIRED
        }

    def _is_available(self, offset: int) -> bool:
        return self._deliveries[offset].state is RecordState.AVAILABLE and offset not in self._unstored

    def _await_write(self, locks: Mapping[int, Delivery]) -> None:
        self._unstored |= locks
        self._unwritten += locks

    def _release_all(self, offsets: Iterable[int]) -> bool:
        released = list(offsets)
        for offset in released:
            self._release(offset)
        self._advance_start_offset()
        return bool(released)

    def _release(self, offset: int) -> None:
        delivery = self._deliveries[offset]
        is_at_limit = delivery.count >= self.limits.delivery_count_max
        event = RecordEvent.ARCHIVE if is_at_limit else RecordEvent.RELEASE
        self._deliveries[offset] = Delivery(
            next_record_state(delivery.state, event), delivery.count, batch=delivery.batch
        )

    def _advance_start_offset(self) -> None:
        """Advance the start offset past completed records."""
        while self._start < self._end and self._deliveries[self._start].state in TERMINAL_STATES:
            if self._start in self._unstored:
                return
            del self._deliveries[self._start]
            self._start += 1
