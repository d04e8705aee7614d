"""A follower's high watermark: the leader's (`server/rules.py`), capped at its own log end."""

from __future__ import annotations


def follower_high_watermark(leader_value: int, log_start_offset: int, log_end_offset: int) -> int:
    """Return the leader's high watermark within the follower's log (Kafka: `UnifiedLog.updateHighWatermark`).

    It decreases if a new leader has not yet learned the last one.
    """
    if log_start_offset <= leader_value <= log_end_offset:  # nearly every fetch, and faster than `min` and `max`
        return leader_value
    return max(log_start_offset, min(leader_value, log_end_offset))


def high_watermark_after_truncation(current: int, log_end_offset: int) -> int:
    """Return the high watermark capped at the new log end offset."""
    return min(current, log_end_offset)
