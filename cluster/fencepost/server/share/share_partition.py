"""The delivery state of one partition for one share group (Kafka: `SharePartition`).

It tracks acquisition locks, acknowledgements and delivery counts for each offset from the start offset on, at most
`locks_max` of them. Times are milliseconds of the monotonic clock.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, takewhile
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.server.share.record_states import ENDED, RecordEvent, RecordState, next_record_state
from fencepost.server.share.state import ShareState, StateBatch

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
"""Kafka's `AcknowledgeType`; a gap is an offset at which the member found no record."""

_EVENTS = {GAP: RecordEvent.REJECT, ACCEPT: RecordEvent.ACCEPT, REJECT: RecordEvent.REJECT}


class ShareLimits(Struct, frozen=True):
    """What a group goes by; the names are Kafka's (`group.share.*`)."""

    lock_duration_ms: int = 30_000
    delivery_count_max: int = 5
    locks_max: int = 2000

    @property
    def throttled_from(self) -> int:
        """The number of deliveries after which records are redelivered in smaller batches."""
        return max(2, (self.delivery_count_max + 1) // 2)


class Delivery(Struct, frozen=True):
    """One offset. `member` and `lock_until_ms` mean something while it is acquired."""

    state: RecordState = RecordState.AVAILABLE
    count: int = 0
    member: str = ""
    lock_until_ms: int = 0
    batch: range = range(0)
    """The offsets that were first acquired with it, and are redelivered with it (Kafka: `InFlightBatch`)."""


class Acquired(NamedTuple):
    """Consecutive offsets, both ends included, that a member was given, for the `delivery_count`-th time."""

    first_offset: int
    last_offset: int
    delivery_count: int


class Acknowledgement(NamedTuple):
    """What a member says of consecutive offsets: one type for all, or one for each."""

    first_offset: int
    last_offset: int
    types: Sequence[int]


class SharePartition:
    """One partition as one group shares it. Whoever changes it has its `state` kept before anybody is told."""

    def __init__(self, state: ShareState, limits: ShareLimits) -> None:
        assert state.start_offset >= 0, "where a group starts is decided before anything is delivered"
        self.limits = limits
        self._kept = state
        self._start = state.start_offset
        self._deliveries: dict[int, Delivery] = {}
        for batch in state.batches:
            offsets = range(max(batch.first_offset, self._start), batch.last_offset + 1)
            self._deliveries |= dict.fromkeys(offsets, Delivery(batch.state, batch.delivery_count, batch=offsets))
        self._end = max(self._deliveries, default=self._start - 1) + 1
        for offset in range(self._start, self._end):
            self._deliveries.setdefault(offset, Delivery())
        self._advance()

    # --- questions --------------------------------------------------------------------------------

    @property
    def start_offset(self) -> int:
        """Everything below is done."""
        return self._start

    @property
    def next_fetch_offset(self) -> int:
        """Where to read: the first offset that somebody may have."""
        free = (offset for offset in range(self._start, self._end) if self._is_free(offset))
        return next(free, self._end)

    @property
    def is_full(self) -> bool:
        """Whether nothing can be given before something is done or released."""
        return self.next_fetch_offset == self._end and self._end - self._start >= self.limits.locks_max

    @property
    def state(self) -> ShareState:
        """What is to be kept. What is acquired counts as available: its lock ends with this leader."""
        return replace(self._kept, start_offset=self._start, batches=tuple(self._batches()))

    def _batches(self) -> Iterator[StateBatch]:
        batch: StateBatch | None = None
        for offset in range(self._start, self._end):
            delivery = self._deliveries[offset]
            is_held = delivery.state is RecordState.ACQUIRED
            state = RecordState.AVAILABLE if is_held else delivery.state
            if batch is not None and (batch.state, batch.delivery_count) == (state, delivery.count):
                batch = batch._replace(last_offset=offset)
                continue
            if batch is not None:
                yield batch
            batch = StateBatch(offset, offset, state, delivery.count)
        if batch is not None:
            yield batch

    def next_deadline_ms(self) -> int | None:
        """Return when the next acquisition lock ends."""
        return min((each.lock_until_ms for each in self._acquired().values()), default=None)

    # --- delivering -------------------------------------------------------------------------------

    def archive_gaps(self, first: int, ranges: Sequence[tuple[int, int]], end: int) -> None:
        """Between `first`, which was read at, and `end` the log has these ranges of records: nobody gets the rest.

        What was free may have been taken by compaction, and what follows may be markers of transactions.
        """
        position = first
        for low, high in (*ranges, (end, end)):
            for offset in range(max(position, self._start), min(low, self._end)):
                if self._is_free(offset):
                    self._deliveries[offset] = replace(self._deliveries[offset], state=RecordState.ARCHIVED)
            position = high + 1
        self._advance()
        self._pass_over(next((low for low, high in ranges if high >= self._end), end))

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

        Whole batches are acquired, even beyond `records_max`, unless `is_strict` (KIP-1206).
        """
        ranges = list(ranges)
        tracked = (each for low, high in ranges for each in range(max(low, self._start), min(high + 1, self._end)))
        available = list(filter(self._is_free, tracked))
        if all(self._deliveries[offset].count < self.limits.throttled_from for offset in available):
            available += self._track(ranges, records_max - len(available), 0 if is_strict else batch_size)
        given: list[Acquired] = []
        left = records_max
        for _, members in groupby(available, lambda offset: self._deliveries[offset].batch):
            offsets: Sequence[int] = list(members)
            throttled = self._throttled(offsets)
            if left <= 0 or (throttled and given):
                break
            offsets = (throttled or offsets)[: left if is_strict else None]
            given += self._lock(offsets, member, now_ms)
            left = 0 if throttled else left - len(offsets)
        return given

    def _track(self, ranges: Sequence[tuple[int, int]], wanted: int, batch_size: int) -> list[int]:
        """Start tracking new records, in in-flight batches of at least `batch_size`, and return their offsets."""
        batches: list[list[int]] = [[]]
        for first, last in ranges:
            if wanted <= 0:
                break
            if 0 < batch_size <= len(batches[-1]):
                batches.append([])
            offsets = list(takewhile(self._make_room, range(max(first, self._end), last + 1)))
            batches[-1] += offsets
            wanted -= len(offsets)
        for offsets in filter(None, batches):
            self._deliveries |= dict.fromkeys(offsets, Delivery(batch=range(offsets[0], offsets[-1] + 1)))
        return [offset for offsets in batches for offset in offsets]

    def _throttled(self, offsets: Sequence[int]) -> Sequence[int]:
        """Return the part to deliver of an in-flight batch that keeps failing; nothing for any other batch.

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

    def _make_room(self, offset: int) -> bool:
        """Track an offset, and those before it, which the log does not have; false when there is no room."""
        self._pass_over(offset)
        if offset >= self._start + self.limits.locks_max:
            return False
        if offset >= self._end:
            self._deliveries[offset] = Delivery()
            self._end = offset + 1
        return True

    def _pass_over(self, end: int) -> None:
        """Count what is not tracked below `end` as done, as far as there is room for it."""
        if self._start == self._end:
            self._start = self._end = max(self._end, end)
            return
        end = min(end, self._start + self.limits.locks_max)
        for missing in range(self._end, end):
            self._deliveries[missing] = Delivery(RecordState.ARCHIVED)
        self._end = max(self._end, end)

    def acknowledge(self, member: str, acknowledgements: Sequence[Acknowledgement], now_ms: int) -> ErrorCode:
        """Take in what a member says of what it was given: all of it, or with an error nothing.

        INVALID_RECORD_STATE for offsets that are not the member's, or no longer; INVALID_REQUEST for what makes no
        sense: ranges out of order, or offsets that no member was given yet. What is below the start by now is passed
        over.
        """
        said: dict[int, int] = {}
        end = -1
        for first, last, types in acknowledgements:
            if (
                first > last
                or first < end
                or len(types) not in (1, last - first + 1)
                or any(not GAP <= each <= RENEW for each in types)
            ):
                return ErrorCode.INVALID_REQUEST
            end = last
            if last >= self._end:
                nothing_is_tracked = self._start == self._end
                return ErrorCode.INVALID_RECORD_STATE if nothing_is_tracked else ErrorCode.INVALID_REQUEST
            for offset in range(max(first, self._start), last + 1):
                said[offset] = types[0] if len(types) == 1 else types[offset - first]
        held = self._acquired()
        if any(offset not in held or held[offset].member != member for offset in said):
            return ErrorCode.INVALID_RECORD_STATE
        for offset, kind in said.items():
            delivery = self._deliveries[offset]
            if kind == RENEW:
                until_ms = now_ms + self.limits.lock_duration_ms
                self._deliveries[offset] = replace(delivery, lock_until_ms=until_ms)
            elif kind == RELEASE:
                self._release(offset)
            else:
                self._deliveries[offset] = replace(delivery, state=next_record_state(delivery.state, _EVENTS[kind]))
        self._advance()
        return ErrorCode.NONE

    def release_acquired_records(self, member: str) -> bool:
        """A member is gone: others may have what it was given. Returns whether there was something."""
        return self._release_those(offset for offset, each in self._acquired().items() if each.member == member)

    def time_passed(self, now_ms: int) -> bool:
        """Release what was not acknowledged in time; returns whether there was something."""
        late = (offset for offset, each in self._acquired().items() if each.lock_until_ms <= now_ms)
        return self._release_those(late)

    def on_log_start_offset(self, offset: int) -> None:
        """Retention has deleted what lies below an offset: nobody will have it."""
        if offset > self._start:
            for gone in range(self._start, min(offset, self._end)):
                del self._deliveries[gone]
            self._start = offset
            self._end = max(self._end, offset)
            self._advance()

    def on_log_end_offset(self, offset: int) -> None:
        """Records were lost with the log of an earlier leader: what takes their place is new to everybody."""
        if offset < self._end:
            for lost in range(max(offset, self._start), self._end):
                del self._deliveries[lost]
            self._start, self._end = min(self._start, offset), offset

    # --- inside -----------------------------------------------------------------------------------

    def _acquired(self) -> dict[int, Delivery]:
        return {offset: each for offset, each in self._deliveries.items() if each.state is RecordState.ACQUIRED}

    def _is_free(self, offset: int) -> bool:
        return self._deliveries[offset].state is RecordState.AVAILABLE

    def _release_those(self, offsets: Iterable[int]) -> bool:
        found = list(offsets)
        for offset in found:
            self._release(offset)
        self._advance()
        return bool(found)

    def _release(self, offset: int) -> None:
        delivery = self._deliveries[offset]
        is_enough = delivery.count >= self.limits.delivery_count_max
        event = RecordEvent.GIVE_UP if is_enough else RecordEvent.RELEASE
        self._deliveries[offset] = Delivery(
            next_record_state(delivery.state, event), delivery.count, batch=delivery.batch
        )

    def _advance(self) -> None:
        """Forget what is done at the start."""
        while self._start < self._end and self._deliveries[self._start].state in ENDED:
            del self._deliveries[self._start]
            self._start += 1
