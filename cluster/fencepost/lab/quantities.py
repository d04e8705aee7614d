"""Parses quantities with units: durations, rates, percentages and sizes.

YAML 1.1 reads `1:30` as 90 and `010` as 8, and a bare `10` could be seconds or milliseconds, so every duration
carries a unit. Durations are held in whole microseconds, the unit of the trace.
"""

from __future__ import annotations

import re

from fencepost.base.units import US_PER_SECOND

RATE_PER_SECOND_MAX = US_PER_SECOND
"""One record for each tick of the trace's clock."""

SEEDS_MAX = 1_000_000
"""The number of seeds that one command or test can run."""

_SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86_400}
_UNITS_US = {"us": 1, "ms": 1_000, **{unit: seconds * US_PER_SECOND for unit, seconds in _SECONDS.items()}}
# Numbers have at most 15 digits before the point, so that no arithmetic on them overflows.
DURATION = re.compile(r"(\d{1,15}(?:\.\d+)?)(us|ms|s|m|h|d)")
_RATE = re.compile(r"(\d{1,15}(?:\.\d+)?)/(ms|s|m|h|d)")
_SHARE = re.compile(r"(\d{1,15}(?:\.\d+)?)%")
_DRIFT = re.compile(r"(-?\d{1,15}(?:\.\d+)?)%")
_SIZE = re.compile(r"(\d{1,15}(?:\.\d+)?) ?(B|[KMG]i?B)")
_UNITS_BYTES = {"B": 1, "KB": 10**3, "MB": 10**6, "GB": 10**9, "KiB": 2**10, "MiB": 2**20, "GiB": 2**30}
_BANDWIDTH = re.compile(r"(\d{1,15}(?:\.\d+)?)([KMG]?)B/s")


def parse_duration_us(text: object) -> int:
    """Read `300ms`, `1.5s`, `2m` as microseconds. Raises ValueError for a number without a unit."""
    match = DURATION.fullmatch(str(text).strip())
    if match is None:
        raise ValueError(f"{text!r} is not a duration: write a number and its unit, such as 300ms, 10s, 2m, 1h or 7d")
    return round(float(match[1]) * _UNITS_US[match[2]])


def parse_rate_per_second(text: object) -> float:
    """Read `50/s` as 50.0. Raises ValueError when there is no unit of time, or the rate is too high."""
    match = _RATE.fullmatch(str(text).strip())
    if match is None or float(match[1]) == 0:
        raise ValueError(f"{text!r} is not a rate: write a count per unit of time, such as 50/s")
    rate = float(match[1]) * US_PER_SECOND / _UNITS_US[match[2]]
    if rate > RATE_PER_SECOND_MAX:
        raise ValueError(f"{text!r} is above the limit: write at most {RATE_PER_SECOND_MAX}/s")
    return rate


def parse_flag(value: object) -> bool:
    """Read `true` or `false`."""
    if isinstance(value, str) and value.lower() in ("true", "false"):
        return value.lower() == "true"
    if not isinstance(value, bool):
        raise ValueError(f"write true or false, not {value!r}")
    return value


def parse_share(text: object) -> float:
    """Read `20%` as 0.2. Raises ValueError when it is not a percentage up to 100."""
    match = _SHARE.fullmatch(str(text).strip())
    if match is None or float(match[1]) > 100:
        raise ValueError(f"{text!r} is not a fraction: write a percentage, such as 20%")
    return float(match[1]) / 100


def seconds_text(duration_us: int) -> str:
    """Format a duration for display: `9.4s`, or `7ms` below a tenth of a second."""
    if 0 < duration_us < US_PER_SECOND / 10:
        return f"{duration_us / 1000:.0f}ms"
    return f"{duration_us / US_PER_SECOND:.1f}s"


def parse_offset_us(text: object) -> int:
    """Read a duration that may be negative, such as `-30s`, as microseconds. Raises ValueError."""
    written = str(text).strip()
    return -parse_duration_us(written[1:]) if written.startswith("-") else parse_duration_us(written)


def parse_drift(text: object) -> float:
    """Read `10%` or `-50%` as 0.1 or -0.5. Raises ValueError for less than -99%."""
    match = _DRIFT.fullmatch(str(text).strip())
    if match is None or float(match[1]) < -99:
        raise ValueError(f"{text!r} is not a drift: write a percentage, such as 10% or -50%")
    return float(match[1]) / 100


def parse_size_bytes(text: object) -> int:
    """Read `10MB` or `512KiB` as bytes. Raises ValueError without a unit, or for less than one byte."""
    match = _SIZE.fullmatch(str(text).strip())
    size_bytes = 0 if match is None else round(float(match[1]) * _UNITS_BYTES[match[2]])
    if not size_bytes:
        raise ValueError(f"{text!r} is not a size: write a number and its unit, such as 100B, 64KB or 10MB")
    return size_bytes


def parse_bandwidth(text: object) -> float:
    """Read `64KB/s` as bytes per second. Raises ValueError without a unit."""
    match = _BANDWIDTH.fullmatch(str(text).strip())
    if match is None or float(match[1]) == 0:
        raise ValueError(f"{text!r} is not a bandwidth: write bytes per second, such as 64KB/s or 1MB/s")
    return float(match[1]) * _UNITS_BYTES[f"{match[2]}B"]
