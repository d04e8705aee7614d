"""Computes the high watermark: the offset below which every member of the maximal ISR has every record.

A follower takes it from the leader, capped at its own log end.
"""

from __future__ import annotations

from collections.abc import Iterable


def leader_high_watermark(current: int, log_end_offset: int, follower_end_offsets: Iterable[int]) -> int:
    """Return the minimum log end offset of the leader and the given followers, but never less than `current`.

    A follower with an unknown log end offset (-1) blocks any advance (Kafka: `Partition.maybeIncrementLeaderHW`).
    """
    return max(current, min(log_end_offset, *follower_end_offsets, log_end_offset))


def follower_high_watermark(current: int, leader_value: int, log_end_offset: int) -> int:
    """Return the leader's high watermark, capped at the follower's log end offset.

    It does not decrease when a new leader reports a lower value, because committed records stay committed.
    """
    return max(current, min(leader_value, log_end_offset))


def high_watermark_after_truncation(current: int, log_end_offset: int) -> int:
    """Return the high watermark capped at the new log end offset."""
    return min(current, log_end_offset)
