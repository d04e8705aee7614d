"""Exhaustive and property-based tests of the pure rules: high watermark, ISR membership, divergence and roles."""

from __future__ import annotations

from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fencepost.base.ids import NodeId
from fencepost.server.replication.divergence import is_diverging
from fencepost.server.replication.high_watermark import (
    high_watermark_after_truncation,
    high_watermark_within_log,
)
from fencepost.server.replication.isr_membership import (
    NEVER_MS,
    caught_up_ms,
    is_caught_up,
    maximal_isr,
)
from fencepost.server.replication.roles import TRANSITIONS, PartitionRole, RoleEvent, next_role
from fencepost.server.rules import KAFKA_RULES, effective_min_insync_replicas, truncation_offset
from fencepost.server.storage import EpochEndOffset

OFFSETS = st.integers(0, 50)


def leader_high_watermark(current, end, others):
    log_ends = dict(enumerate([end, *others]))
    return KAFKA_RULES.high_watermark(current, log_ends, list(log_ends), (), 1)


@pytest.mark.thorough
@given(OFFSETS, OFFSETS, st.lists(st.integers(-1, 50), max_size=4))
def test_leader_high_watermark_is_minimum_end_offset_and_monotonic(current: int, end: int, others: list[int]) -> None:
    end = max(end, current)
    found = leader_high_watermark(current, end, others)
    assert current <= found <= end
    assert found == current or all(other >= found for other in others)
    # It is maximal: at the next offset, some replica would lack a record.
    assert found in (end, current) or any(other < found + 1 for other in others)


def test_unknown_follower_end_offset_blocks_high_watermark() -> None:
    assert leader_high_watermark(3, 10, [10, -1]) == 3


@given(OFFSETS, OFFSETS, OFFSETS)
def test_follower_high_watermark_is_the_leaders_within_its_own_log(start: int, leader: int, end: int) -> None:
    end = max(end, start)
    found = high_watermark_within_log(leader, start, end)
    assert start <= found <= end
    assert found == leader or not start <= leader <= end


def test_truncation_caps_high_watermark() -> None:
    assert high_watermark_after_truncation(5, 3) == 3
    assert high_watermark_after_truncation(2, 3) == 2


def test_follower_at_log_end_is_caught_up_now() -> None:
    assert caught_up_ms(5, 10, 99, leader_end_offset=10, end_offset_at_last_fetch=7, last_fetch_ms=50) == 99


def test_follower_at_previous_log_end_was_caught_up_at_previous_fetch() -> None:
    assert caught_up_ms(5, 7, 99, leader_end_offset=10, end_offset_at_last_fetch=7, last_fetch_ms=50) == 50
    assert caught_up_ms(5, 6, 99, leader_end_offset=10, end_offset_at_last_fetch=7, last_fetch_ms=50) == 5


def test_first_fetch_below_log_end_is_not_caught_up() -> None:
    found = caught_up_ms(NEVER_MS, 6, 99, leader_end_offset=10, end_offset_at_last_fetch=-1, last_fetch_ms=NEVER_MS)
    assert found == NEVER_MS


@pytest.mark.thorough
@given(st.tuples(*[st.integers(0, 100)] * 3), OFFSETS, OFFSETS, st.integers(-1, 50))
def test_caught_up_time_is_monotonic_and_never_in_the_future(
    times: tuple[int, int, int], offset: int, end: int, end_before: int
) -> None:
    previous, last, now = times
    previous, last = min(previous, now), min(last, now)
    found = caught_up_ms(
        previous, offset, now, leader_end_offset=end, end_offset_at_last_fetch=end_before, last_fetch_ms=last
    )
    assert previous <= found <= now


@pytest.mark.parametrize(
    ("follower_end", "caught_up_at", "now", "expected"),
    [(10, NEVER_MS, 500, True), (9, 100, 200, True), (9, 100, 201, False), (9, NEVER_MS, 0, False)],
)
def test_follower_is_in_sync_at_log_end_or_within_lag_time(
    follower_end: int, caught_up_at: int, now: int, expected: bool
) -> None:
    assert is_caught_up(follower_end, 10, caught_up_at, now, 100) is expected


@pytest.mark.parametrize(("end", "high_watermark", "epoch_start"), list(product(range(4), repeat=3)))
def test_joining_isr_requires_high_watermark_and_epoch_start_offset(
    end: int, high_watermark: int, epoch_start: int
) -> None:
    assert KAFKA_RULES.may_join_isr(NodeId(2), end, high_watermark, epoch_start) == (
        end >= max(high_watermark, epoch_start)
    )


def test_maximal_isr_includes_pending_additions_and_removals() -> None:
    one, two, three = NodeId(1), NodeId(2), NodeId(3)
    assert maximal_isr((one, two), None) == (one, two)
    assert maximal_isr((one, two), (one, two, three)) == (one, two, three)
    assert maximal_isr((one, two, three), (one, three)) == (one, two, three)
    assert maximal_isr((one, two), (one, three)) == (one, two, three)


def test_effective_min_isr_is_capped_at_replication_factor() -> None:
    assert effective_min_insync_replicas(2, 1) == 1
    assert effective_min_insync_replicas(2, 3) == 2


def _epoch_end(history: tuple[int, ...], epoch: int) -> EpochEndOffset:
    """Reference implementation of the epoch lookup, for a log whose record at offset o has epoch history[o]."""
    if epoch < 0 or not history or epoch > max(history):
        return EpochEndOffset(-1, -1)
    if epoch < history[0]:
        return EpochEndOffset(epoch, 0)
    found = max(each for each in history if each <= epoch)
    return EpochEndOffset(found, max(offset for offset, each in enumerate(history) if each <= epoch) + 1)


def _histories() -> list[tuple[int, ...]]:
    """Return all logs of up to four records with non-decreasing epochs from 0 to 2."""
    return [
        epochs for length in range(5) for epochs in product(range(3), repeat=length) if list(epochs) == sorted(epochs)
    ]


def _can_coexist(one: tuple[int, ...], other: tuple[int, ...]) -> bool:
    """Whether two logs can coexist: logs that share an epoch are identical before that epoch's first record."""
    return all(
        one[: one.index(epoch)] == other[: other.index(epoch)] for epoch in range(3) if epoch in one and epoch in other
    )


def test_repeated_truncation_converges_and_keeps_common_prefix() -> None:
    """KIP-279, for every pair of small logs. An epoch has one leader, so records with equal epoch and offset match."""
    pairs = 0
    epoch = 3  # the leader's current epoch, which has no records yet
    for leader_log in _histories():
        for follower in (log for log in _histories() if _can_coexist(leader_log, log)):
            shared = 0
            while shared < min(len(leader_log), len(follower)) and leader_log[shared] == follower[shared]:
                shared += 1
            log = follower
            for _ in range(10):
                if not log:
                    break
                leader_end = _epoch_end((*leader_log, epoch), log[-1])
                if not is_diverging(len(log), log[-1], leader_end):
                    break
                end_offset = truncation_offset(leader_end, _epoch_end(log, leader_end.epoch), len(log))
                assert end_offset < len(log), "every round must truncate"
                log = log[:end_offset]
            assert log == leader_log[: len(log)]
            assert len(log) >= shared
            pairs += 1
    assert pairs > 300


def test_follower_without_epochs_truncates_to_leader_end_offset() -> None:
    assert truncation_offset(EpochEndOffset(3, 7), EpochEndOffset(-1, -1), 9) == 7


def test_follower_missing_leader_epoch_truncates_to_end_of_previous_epoch() -> None:
    assert truncation_offset(EpochEndOffset(1, 15), EpochEndOffset(0, 10), 12) == 10


@pytest.mark.parametrize(("role", "event"), list(product(PartitionRole, RoleEvent)))
def test_role_transition_outside_table_raises(role: PartitionRole, event: RoleEvent) -> None:
    if event in TRANSITIONS[role]:
        assert next_role(role, event) is TRANSITIONS[role][event]
    else:
        with pytest.raises(AssertionError, match="cannot"):
            next_role(role, event)


def test_offline_is_terminal_and_reachable_from_every_role() -> None:
    assert TRANSITIONS[PartitionRole.OFFLINE] == {}
    alive = [role for role in PartitionRole if role is not PartitionRole.OFFLINE]
    assert all(TRANSITIONS[role][RoleEvent.FAIL] is PartitionRole.OFFLINE for role in alive)


def test_high_watermark_stops_below_the_minimum_isr() -> None:
    assert [KAFKA_RULES.high_watermark(3, {1: 9}, [1], [], min_isr) for min_isr in (1, 2)] == [9, 3]


@pytest.mark.parametrize(
    ("local_end", "log_end_offset", "expected"), [((-1, -1), 3, 3), ((1, 8), 9, 8), ((1, 8), 7, 7)]
)
def test_truncation_without_the_leaders_epoch_stays_within_the_log(local_end, log_end_offset, expected) -> None:
    assert truncation_offset(EpochEndOffset(2, 5), EpochEndOffset(*local_end), log_end_offset) == expected
