"""Record delivery in a share partition: acquisition locks, acknowledgements, limits and the start offset."""

from __future__ import annotations

from random import Random

import pytest

from fencepost.base.errors import ErrorCode
from fencepost.server.share import (
    ACCEPT,
    GAP,
    REJECT,
    RELEASE,
    RENEW,
    Acknowledgement,
    Acquired,
    RecordState,
    ShareLimits,
    SharePartition,
    ShareState,
    StateBatch,
)
from fencepost.server.share.record_states import TRANSITIONS, RecordEvent, next_record_state

LIMITS = ShareLimits(lock_duration_ms=1_000, delivery_count_max=2, locks_max=10)
INVALID = ErrorCode.INVALID_RECORD_STATE


class StoredPartition(SharePartition):
    """A share partition whose writes succeed at once."""

    @property
    def state(self):
        return self.begin_write().state

    def acknowledge(self, *arguments):
        return self._stored(super().acknowledge(*arguments))

    def release_acquired_records(self, member):
        return self._stored(super().release_acquired_records(member))

    def _stored(self, result):
        self.end_write(self.begin_write(), is_stored=True)
        return result


def share(start: int = 0, *batches: StateBatch, limits: ShareLimits = LIMITS) -> SharePartition:
    return StoredPartition(ShareState(0, 0, start, batches), limits)


def ack(first: int, last: int, *types: int) -> list[Acknowledgement]:
    return [Acknowledgement(first, last, types or (ACCEPT,))]


@pytest.mark.parametrize("state", RecordState)
@pytest.mark.parametrize("event", RecordEvent)
def test_only_transitions_in_table_are_allowed(state: RecordState, event: RecordEvent) -> None:
    if event in TRANSITIONS[state]:
        assert next_record_state(state, event) is TRANSITIONS[state][event]
    else:
        with pytest.raises(AssertionError):
            next_record_state(state, event)


def test_acquired_records_are_not_given_to_another_member() -> None:
    records = share()
    assert records.acquire("m1", [(0, 2)], 10, 0) == [Acquired(0, 2, 1)]
    assert records.next_fetch_offset == 3
    assert records.acquire("m2", [(0, 2), (3, 4)], 10, 0) == [Acquired(3, 4, 1)]


def test_whole_batches_are_acquired_until_max_records_is_reached() -> None:
    records = share()
    assert records.acquire("m1", [(0, 2), (3, 5), (6, 8)], 4, 0) == [Acquired(0, 5, 1)]


def test_start_offset_advances_over_completed_prefix() -> None:
    records = share()
    records.acquire("m1", [(0, 4)], 10, 0)
    assert records.acknowledge("m1", ack(1, 2), 0) is ErrorCode.NONE
    assert records.start_offset == 0
    assert records.acknowledge("m1", ack(0, 0), 0) is ErrorCode.NONE
    assert records.start_offset == 3
    assert records.acknowledge("m1", ack(3, 4, ACCEPT, REJECT), 0) is ErrorCode.NONE
    assert (records.start_offset, records.state.batches) == (5, ())


def test_released_record_is_redelivered_until_delivery_count_limit() -> None:
    records = share()
    records.acquire("m1", [(0, 0)], 10, 0)
    records.acknowledge("m1", ack(0, 0, RELEASE), 0)
    assert records.next_fetch_offset == 0
    assert records.acquire("m2", [(0, 0)], 10, 0) == [Acquired(0, 0, 2)]
    records.acknowledge("m2", ack(0, 0, RELEASE), 0)
    assert records.start_offset == 1, "archived after two deliveries"


def test_lock_expires_unless_renewed() -> None:
    records = share()
    records.acquire("m1", [(0, 1)], 10, 0)
    assert records.next_deadline_ms() == 1_000
    assert records.acknowledge("m1", ack(1, 1, RENEW), 900) is ErrorCode.NONE
    assert records.time_passed(1_000)
    assert records.next_fetch_offset == 0
    assert records.acknowledge("m1", ack(0, 0), 1_001) is INVALID, "the lock has expired"
    assert records.acknowledge("m1", ack(1, 1), 1_001) is ErrorCode.NONE
    assert not records.time_passed(5_000)


def test_invalid_acknowledgement_rejects_whole_request() -> None:
    records = share()
    records.acquire("m1", [(0, 1)], 10, 0)
    records.acquire("m2", [(2, 3)], 10, 0)
    assert records.acknowledge("m1", [*ack(0, 1), *ack(2, 2)], 0) is INVALID
    assert records.start_offset == 0
    assert records.acknowledge("m1", ack(1, 7), 0) is ErrorCode.INVALID_REQUEST, "no member was given 4 to 7"
    assert records.acknowledge("m1", [*ack(1, 1), *ack(0, 0)], 0) is ErrorCode.INVALID_REQUEST, "out of order"
    assert records.acknowledge("m1", ack(1, 0), 0) is ErrorCode.INVALID_REQUEST
    assert records.acknowledge("m1", ack(0, 1, ACCEPT, ACCEPT, ACCEPT), 0) is ErrorCode.INVALID_REQUEST
    assert records.acknowledge("m1", ack(0, 1, 9), 0) is ErrorCode.INVALID_REQUEST


def test_offset_gaps_count_as_completed() -> None:
    records = share()
    assert records.acquire("m1", [(0, 0), (3, 4)], 10, 0) == [Acquired(0, 0, 1), Acquired(3, 4, 1)]
    records.acknowledge("m1", [*ack(0, 0), *ack(3, 4, GAP, ACCEPT)], 0)
    assert records.start_offset == 5


def test_in_flight_records_are_limited_by_max_record_locks() -> None:
    records = share()
    batches = [(0, 5), (6, 11), (12, 14), (15, 20)]
    assert records.acquire("m1", batches, 100, 0) == [Acquired(0, 11, 1)], "the last batch may exceed the limit"
    assert records.is_full and records.acquire("m1", batches[2:], 100, 0) == []
    records.acknowledge("m1", ack(0, 3), 0)
    assert not records.is_full
    assert records.acquire("m1", batches[2:], 100, 0, is_strict=True) == [Acquired(12, 13, 1)]


def test_released_records_of_departed_member_are_redelivered() -> None:
    records = share()
    records.acquire("m1", [(0, 1)], 10, 0)
    records.acquire("m2", [(2, 3)], 10, 0)
    assert records.release_acquired_records("m1") and not records.release_acquired_records("m3")
    assert records.acquire("m2", [(0, 3)], 10, 0) == [Acquired(0, 1, 2)]


def test_start_offset_follows_log_start_offset() -> None:
    records = share()
    records.acquire("m1", [(0, 3)], 10, 0)
    records.on_log_start_offset(2)
    assert records.start_offset == 2
    assert records.acknowledge("m1", ack(0, 3), 0) is ErrorCode.NONE
    records.on_log_start_offset(9)
    assert records.next_fetch_offset == 9


def test_log_start_offset_change_skips_following_completed_records() -> None:
    records = share()
    records.acquire("m1", [(0, 3)], 10, 0)
    records.acknowledge("m1", ack(1, 2), 0)
    records.on_log_start_offset(1)
    assert records.start_offset == 3


def test_available_records_removed_by_compaction_are_archived() -> None:
    records = share()
    records.acquire("m1", [(0, 5)], 10, 0)
    records.acknowledge("m1", [*ack(0, 1, RELEASE), *ack(4, 4, RELEASE)], 0)
    records.archive_gaps(0, [(3, 3)], 5)
    assert records.next_fetch_offset == 6
    records.acknowledge("m1", [*ack(2, 3), *ack(5, 5)], 0)
    assert records.start_offset == 6


def test_gap_larger_than_max_record_locks_is_skipped() -> None:
    records = share()
    records.archive_gaps(0, [(50, 51)], 52)
    assert records.acquire("m1", [(50, 51)], 10, 0) == [Acquired(50, 51, 1)]
    records.archive_gaps(52, [(100, 100)], 101)
    assert records.acquire("m2", [(100, 100)], 10, 0) == []
    records.acknowledge("m1", ack(50, 51), 0)
    assert records.acquire("m2", [(100, 100)], 10, 0) == [Acquired(100, 100, 1)]


def test_new_leader_resumes_from_persisted_state() -> None:
    records = share()
    records.acquire("m1", [(0, 5)], 10, 0)
    records.acknowledge("m1", [*ack(1, 1), *ack(3, 3, RELEASE)], 0)
    state = records.state
    assert state.start_offset == 0 and StateBatch(1, 1, RecordState.ACKNOWLEDGED, 1) in state.batches
    after = SharePartition(state, LIMITS)
    acquired = after.acquire("m2", [(0, 5)], 10, 0)
    assert acquired == [Acquired(0, 0, 1), Acquired(2, 2, 1), Acquired(3, 3, 2), Acquired(4, 5, 1)]


def test_leader_change_during_last_attempt_does_not_exceed_delivery_limit() -> None:
    records = share(0, StateBatch(0, 0, RecordState.AVAILABLE, 1))
    assert records.acquire("m1", [(0, 0)], 10, 0) == [Acquired(0, 0, 2)]
    assert SharePartition(records.state, LIMITS).acquire("m2", [(0, 0)], 10, 0) == [Acquired(0, 0, 2)]


@pytest.mark.parametrize("seed", range(60))
def test_record_has_one_holder_and_is_never_redelivered_after_accept(seed: int) -> None:
    run_random_history(seed)


def test_random_history_detects_ignored_lock(monkeypatch: pytest.MonkeyPatch) -> None:
    def is_available(self: SharePartition, offset: int) -> bool:
        delivery = self._deliveries[offset]
        if delivery.state is RecordState.ACQUIRED:
            self._release(offset)
        return self._deliveries[offset].state is RecordState.AVAILABLE

    monkeypatch.setattr(SharePartition, "_is_available", is_available)
    with pytest.raises(AssertionError):
        for seed in range(20):
            run_random_history(seed)


def run_random_history(seed: int) -> None:
    """Run a random history of acquisitions, acknowledgements, timeouts and leader changes."""
    rng = Random(seed)
    records, now_ms = share(), 0
    accepted: dict[int, None] = {}
    held: dict[int, tuple[str, int]] = {}
    for _ in range(120):
        member = rng.choice(("m1", "m2", "m3"))
        action = rng.randrange(5)
        if action == 0:
            first = records.next_fetch_offset
            ranges = [(first - first % 3, first - first % 3 + 2), (first - first % 3 + 3, first - first % 3 + 5)]
            for low, high, _ in records.acquire(member, ranges, rng.randrange(1, 6), now_ms):
                for offset in range(low, high + 1):
                    assert offset not in accepted, "an accepted record was redelivered"
                    assert offset not in held, f"already acquired by {held[offset]}"
                    held[offset] = (member, now_ms + LIMITS.lock_duration_ms)
        elif action == 1 and held:
            offset = rng.choice(sorted(held))
            kind = rng.choice((ACCEPT, RELEASE, REJECT))
            error = records.acknowledge(member, ack(offset, offset, kind), now_ms)
            assert (error is ErrorCode.NONE) == (held[offset][0] == member or offset < records.start_offset)
            if held[offset][0] == member:
                del held[offset]
                if kind == ACCEPT:
                    accepted[offset] = None
        elif action == 2:
            records.release_acquired_records(member)
            held = {offset: holder for offset, holder in held.items() if holder[0] != member}
        elif action == 3:
            now_ms += rng.choice((100, 700))
            records.time_passed(now_ms)
            held = {offset: holder for offset, holder in held.items() if holder[1] > now_ms}
        elif rng.random() < 0.3:
            records, held = StoredPartition(records.state, LIMITS), {}
        assert all(offset >= records.start_offset for offset in held)
