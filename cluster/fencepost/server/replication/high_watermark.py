"""A follower's high watermark: the leader's (`server/rules.py`), capped at its own log end."""

from __future__ import annotations


def follower_high_watermark(current: int, leader_value: int, log_end_offset: int) -> int:
    """Return the leader's high watermark, capped at the follower's log end offset.

    It does not decrease when a new leader reports a lower value, because committed records stay committed.
    """
    return max(current, min(leader_value, log_end_offset))


def high_watermark_after_truncation(current: int, log_end_offset: int) -> int:
    """Return the high watermark capped at the new log end offset."""
    return min(current, log_end_offset)
