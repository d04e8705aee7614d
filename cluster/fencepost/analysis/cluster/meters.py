"""Counters and latency distributions with a sliding window of recent values, in bounded memory."""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Iterable
from operator import itemgetter

from fencepost.base.histogram import Histogram

RATE_WINDOW_US = 2_000_000
"""The window over which rates are averaged."""

TIMER_WINDOW_US_MAX = 60_000_000
_SECOND_US = 1_000_000
_time_us = itemgetter(0)


class Meter:
    """A count since the trace began, and its values when its node last restarted and when the current test began."""

    __slots__ = ("_recent", "before_restart", "before_test", "count")

    def __init__(self) -> None:
        self.count = 0
        self.before_restart = 0
        self.before_test = 0
        self._recent: list[tuple[int, int]] = []  # the time of each mark, and the count before it

    def mark(self, now_us: int, amount: int = 1) -> None:
        recent = self._recent
        recent.append((now_us, self.count))
        self.count += amount
        if recent[0][0] <= now_us - 2 * RATE_WINDOW_US:  # drops a whole window at a time
            del recent[: bisect_right(recent, now_us - RATE_WINDOW_US, key=_time_us)]

    def rate(self, now_us: int) -> float:
        """Return the average per second over the rate window."""
        recent, since_us = self._recent, now_us - RATE_WINDOW_US
        if not recent or recent[-1][0] <= since_us:
            return 0.0
        _, before = recent[bisect_right(recent, since_us, key=_time_us)]
        return (self.count - before) * _SECOND_US / RATE_WINDOW_US

    def add(self, other: Meter) -> None:
        """Add the counts of a meter that is no longer marked."""
        self.count += other.count
        self.before_restart += other.before_restart
        self.before_test += other.before_test


class Timer:
    """Durations in microseconds: one histogram for each recent second, and one for everything older."""

    __slots__ = ("_older", "_seconds")

    def __init__(self) -> None:
        self._older = Histogram()
        self._seconds: deque[tuple[int, Histogram]] = deque()

    def at(self, now_us: int) -> Histogram:
        """Return the histogram for the current second."""
        seconds = self._seconds
        if not seconds or seconds[-1][0] <= now_us:
            seconds.append((now_us - now_us % _SECOND_US + _SECOND_US, Histogram()))
            while seconds[0][0] <= now_us - TIMER_WINDOW_US_MAX:
                self._older.update(seconds.popleft()[1])
        return seconds[-1][1]

    def compact(self) -> None:
        """Count all durations as old."""
        while self._seconds:
            self._older.update(self._seconds.popleft()[1])

    def since(self, since_us: int | None) -> list[Histogram]:
        """Return the per-second histograms that end after `since_us`, or all histograms if it is None."""
        recent = [histogram for end_us, histogram in self._seconds if since_us is None or end_us > since_us]
        return [self._older, *recent] if since_us is None else recent


def quantile_ms(timers: Iterable[Timer], fraction: float, since_us: int | None = None) -> float | None:
    """Return a quantile of the timers' samples together, or None without samples."""
    merged = Histogram()
    for timer in timers:
        for histogram in timer.since(since_us):
            merged.update(histogram)
    duration_us = merged.quantile(fraction)
    return None if duration_us is None else duration_us / 1000
