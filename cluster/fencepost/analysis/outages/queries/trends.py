"""Whether a client's backlog is gone, steady, shrinking or growing, from samples that are taken under load.

A client that is not late may still be falling behind slowly. So a reader has caught up only if each of its busy members
has also run out of records, at least for a moment.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import pairwise
from statistics import fmean
from typing import Literal, NamedTuple

from fencepost.analysis.outages.tracking.reader import Progress, Reader
from fencepost.base.units import US_PER_SECOND

Trend = Literal["unknown", "steady", "growing", "stuck"]

WINDOW_US = 20 * US_PER_SECOND
_WINDOWS = 3
_RECORDS_PER_WINDOW = 2
_TRENDS_FOR_SLOW_GROWTH = 3
_SAME_AGE_US = 100_000
_SAME_COUNT = 2
_RECENT_US = 3 * US_PER_SECOND
_RECENT_RECORDS = 5


class Sample(NamedTuple):
    """A client's waiting records, the age of the oldest, and how many it has finished in all."""

    time_us: int
    waiting: int
    age_us: int
    finished: int


def trend_span_us(work_us: int) -> int:
    """Return the time that a trend covers. A slow member must finish some records in each of its windows."""
    return _WINDOWS * max(WINDOW_US, _RECORDS_PER_WINDOW * work_us)


class BacklogHistory:
    """The samples of one client since it fell behind."""

    def __init__(self, began_us: int) -> None:
        self.began_us = began_us
        self.samples: list[Sample] = []

    def restart_trend(self) -> None:
        """Forget the earlier samples, because the conditions under which they were taken have changed."""
        del self.samples[:-1]

    def trend(self, span_us: int) -> Trend:
        """Compare the means of three windows that end now. The trend of a backlog that shrinks is still unknown."""
        windows = self._windows(span_us)
        if not all(windows):
            return "unknown"
        ages_us = [fmean(sample.age_us for sample in window) for window in windows]
        counts = [fmean(sample.waiting for sample in window) for window in windows]
        is_aging = all(later > earlier + _SAME_AGE_US for earlier, later in pairwise(ages_us))
        is_shrinking = counts[-1] < counts[0] - _SAME_COUNT
        is_growing = _grow(counts)
        is_oldest_stuck = windows[-1][-1].age_us - windows[0][0].age_us >= span_us - WINDOW_US // 10
        if is_aging and is_growing and self.rates(span_us)[0]:
            return "growing"
        if is_oldest_stuck and not is_shrinking:
            return "stuck"
        return "unknown" if is_aging or is_growing or is_shrinking else "steady"

    def slow_growth_us(self, since_us: int, trend_us: int) -> int:
        """Return the time since a moment, if it spans several trends and the backlog grew throughout it, or else 0."""
        span_us = self.samples[-1].time_us - max(since_us, self.samples[0].time_us)
        if span_us < _TRENDS_FOR_SLOW_GROWTH * trend_us:
            return 0
        counts = [fmean(sample.waiting for sample in window) for window in self._windows(span_us)]
        return span_us if _grow(counts) else 0

    def rates(self, span_us: int) -> tuple[float, float]:
        """Return how many records per second were finished in the latest span of time, and how many arrived."""
        first, last = self._windows(span_us)[0][0], self.samples[-1]
        length_s = (last.time_us - first.time_us) / US_PER_SECOND
        finished = last.finished - first.finished
        return finished / length_s, (finished + last.waiting - first.waiting) / length_s

    def _windows(self, span_us: int) -> list[list[Sample]]:
        edges_us = [self.samples[-1].time_us + 1 - number * span_us // _WINDOWS for number in range(_WINDOWS, -1, -1)]
        if self.samples[0].time_us > edges_us[0]:
            return [[]]
        edges = [bisect_left(self.samples, (edge_us,)) for edge_us in edges_us]
        return [self.samples[first:end] for first, end in pairwise(edges)]


def _grow(counts: list[float]) -> bool:
    return counts[-1] > counts[0] + _SAME_COUNT and counts == sorted(counts)


def may_be_saturated(reader: Reader, member: str, work_us: int, now_us: int) -> bool:
    """Whether a busy member has not run out of records in the last few seconds."""
    return _is_busy(reader, member, work_us, now_us, span_us=max(_RECENT_US, _RECENT_RECORDS * work_us), share=0.5)


def has_yet_to_idle(reader: Reader, member: str, work_us: int, now_us: int, *, since_us: int) -> bool:
    """Whether a member is at work, has not run out of records since a time, and is too slow for `may_be_saturated`."""
    if _RECENT_RECORDS * work_us <= _RECENT_US:
        return False
    progress = reader.progress.get(member) or Progress()
    own = (key for key, position in reader.positions.items() if position.owner in (member, ""))
    is_at_work = any(reader.lag(key, now_us, 0) for key in own)
    return is_at_work and not _has_idled(progress, first=bisect_left(progress.times_us, since_us) + 1)


def is_saturated(reader: Reader, member: str, work_us: int, now_us: int) -> bool:
    """Whether a member did little but work during the windows of a trend, so that no stall explains that trend."""
    span_us = trend_span_us(work_us)
    share = min(0.9, 1 - work_us / span_us)  # the record in progress is not counted
    return _is_busy(reader, member, work_us, now_us, span_us=span_us, share=share)


def is_falling_behind(reader: Reader, member: str, work_us: int, now_us: int) -> bool:
    """Whether a saturated member's records wait ever longer. A slow member's samples vary too much to show that."""
    if not is_saturated(reader, member, work_us, now_us):
        return False
    progress = reader.progress[member]
    indexes = range(bisect_left(progress.times_us, now_us - 2 * trend_span_us(work_us)), len(progress.times_us))
    waits_us = [progress.times_us[index] - progress.ready_us[index] for index in indexes]
    half = len(waits_us) // 2
    return half == 0 or fmean(waits_us[half:]) > fmean(waits_us[:half]) + _SAME_AGE_US


def _is_busy(reader: Reader, member: str, work_us: int, now_us: int, *, span_us: int, share: float) -> bool:
    if not work_us or member not in reader.progress:
        return False
    progress = reader.progress[member]
    first = max(1, bisect_left(progress.times_us, now_us - span_us))
    observed_us = min(span_us, now_us - progress.times_us[0])
    return (len(progress.times_us) - first) * work_us >= share * observed_us and not _has_idled(progress, first)


def _has_idled(progress: Progress, first: int) -> bool:
    """Whether a member had to wait for one of its records, from the one with index `first`."""
    indexes = range(first, len(progress.times_us))
    return any(progress.ready_us[index] >= progress.times_us[index - 1] for index in indexes)
