"""Unit conversions. Traces and plans count time in microseconds."""

NEVER = 1 << 62
"""A time that is never reached."""

US_PER_SECOND = 1_000_000


def to_seconds(time_us: float) -> float:
    """Convert to seconds, rounded to the millisecond as in every result."""
    return round(time_us / US_PER_SECOND, 3)
