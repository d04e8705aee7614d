"""The rules for leaving the ISR (KIP-16), and the maximal ISR (KIP-497).

A follower leaves the ISR when it has not been caught up for `replica.lag.time.max.ms`. Lag is measured in time, not in
records, so a burst of writes does not shrink the ISR. For example, a follower fetches at time 100, when the leader's
log ends at offset 50. At time 200 it fetches from offset 50, but the log now ends at 80. It was caught up as of time
100.

The rule for joining is in `server/rules.py`.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.base.ids import NodeId

NEVER_MS = -(2**62)
"""A time that exceeds any lag limit. Zero would not do, because a monotonic clock may start there."""


def caught_up_ms(
    previous_ms: int,
    fetch_offset: int,
    now_ms: int,
    *,
    leader_end_offset: int,
    end_offset_at_last_fetch: int,
    last_fetch_ms: int,
) -> int:
    """Return the last caught-up time of a follower that fetches from `fetch_offset`.

    A follower at the leader's log end offset is caught up now. One that has reached the log end offset as of its
    previous fetch was caught up at that time. Without the second rule, no follower of a busy leader would ever be
    caught up (Kafka: `Replica.updateFetchStateOrThrow`).
    """
    if fetch_offset >= leader_end_offset:
        return max(previous_ms, now_ms)
    if end_offset_at_last_fetch >= 0 and fetch_offset >= end_offset_at_last_fetch:
        return max(previous_ms, last_fetch_ms)
    return previous_ms


def is_caught_up(
    follower_end_offset: int, leader_end_offset: int, caught_up_at_ms: int, now_ms: int, lag_time_max_ms: int
) -> bool:
    """Whether a follower is at the leader's log end offset, or was caught up within `replica.lag.time.max.ms`."""
    return follower_end_offset >= leader_end_offset or now_ms - caught_up_at_ms <= lag_time_max_ms


def maximal_isr(committed: Sequence[NodeId], proposed: Sequence[NodeId] | None) -> tuple[NodeId, ...]:
    """Return the committed ISR plus any pending additions.

    An addition counts as soon as it is proposed, and a removal only when the controller confirms it. Whether or not the
    controller has applied the change, it cannot elect a replica that lacks a committed record.
    """
    additions = tuple(node for node in proposed or () if node not in committed)
    return (*committed, *additions)
