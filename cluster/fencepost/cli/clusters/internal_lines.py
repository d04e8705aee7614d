"""Summarizes the log lines about the partitions of internal topics, of which one failover changes fifty or more."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import datetime, timedelta

_ABOUT_INTERNAL = re.compile(
    r"(?P<header>(?P<time>\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}) INFO \S+: )"
    r"(?P<topic>__consumer_offsets|__transaction_state|__share_group_state)-\d+\b"
)
_BURST = timedelta(seconds=1)


def summarized(lines: Sequence[str]) -> list[str]:
    """Replace each burst of lines about one internal topic with one line, in the place of its first."""
    kept: list[str] = []
    bursts: dict[str, tuple[int, re.Match[str], int]] = {}  # by topic: its place in `kept`, first line and length
    for line in lines:
        match = _ABOUT_INTERNAL.match(line)
        burst = bursts.get(match["topic"]) if match else None
        if match and burst and _time(match) - _time(burst[1]) <= _BURST:
            place, first, length = burst
            bursts[match["topic"]] = place, first, length + 1
            kept[place] = f"{first['header']}{first['topic']}: {length + 1} partition changes; --all lists them"
            continue
        if match:
            bursts[match["topic"]] = len(kept), match, 1
        kept.append(line)
    return kept


def _time(match: re.Match[str]) -> datetime:
    return datetime.fromisoformat(match["time"])
