"""The table of a client's waits. Its delay, its lane, its outages and its limits are queries on that table."""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from math import inf
from operator import itemgetter, sub

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.outages.periods import Period, union
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.base.ids import TopicPartition

CELLS_MAX = 400
_FIRST_STEP_US = 50_000


class Window(Struct, frozen=True):
    """The time that a limit is about."""

    since_us: float = -inf
    until_us: float = inf

    def includes(self, began_us: int, ended_us: int, overdue_after_us: int) -> bool:
        """Whether a wait counts, which it then does in full: it ends in the window, or is overdue at the window's end.

        Some young record is always on its way, and a fault after the window may delay that one.
        """
        return self.since_us < ended_us and min(ended_us, began_us + overdue_after_us) <= self.until_us


WHOLE_RUN = Window()


class Waiting(Struct, frozen=True):
    """Records that still wait. The oldest had waited for `longest_us` at `until_us`."""

    count: int = 0
    longest_us: int = 0
    until_us: int = 0
    is_overdue: bool = False
    """Whether one has waited longer than usual. On a busy cluster, some young record is always on its way."""

    def plus(self, count: int, since_us: int, until_us: int, expected_delay_us: int) -> Waiting:
        """Return these records together with `count` more, whose oldest has waited from one time until another.

        Only the longest wait is kept, with its end. The result is overdue if any wait has reached its expected delay.
        """
        waited_us = until_us - since_us
        longest_us, longest_until_us = max((self.longest_us, self.until_us), (waited_us, until_us))
        return Waiting(
            self.count + count, longest_us, longest_until_us, self.is_overdue or waited_us >= expected_delay_us
        )


def step_for(length_us: int) -> int:
    """Return the width of a lane's cells for a length of time."""
    step_us = _FIRST_STEP_US
    while length_us >= step_us * CELLS_MAX:
        step_us *= 2
    return step_us


class WaitTimes:
    """One row for each wait, in the order of their ends. They may be added in any order."""

    __slots__ = ("_long_spans", "ends_us", "lengths_us", "longest_end_us", "longest_us")

    def __init__(self) -> None:
        self.ends_us, self.lengths_us = array("q"), array("q")
        self.longest_us = -1
        """The length of the longest wait, or -1 without any."""
        self.longest_end_us = 0
        self._long_spans: list[tuple[int, int]] = []
        """The times that rows of at least OUTAGE_US cover. With this index, finding outages reads no other row."""

    @staticmethod
    def merged(parts: Iterable[WaitTimes]) -> WaitTimes:
        """Return one table with the rows of several."""
        whole = WaitTimes()
        rows: list[tuple[int, int]] = []
        for part in parts:
            rows += zip(part.ends_us, part.lengths_us, strict=True)
        if rows:
            rows.sort()
            whole.ends_us, whole.lengths_us = (array("q", map(itemgetter(column), rows)) for column in (0, 1))
            whole.longest_end_us, whole.longest_us = max(rows, key=itemgetter(1))
        return whole

    def begun_by(self, time_us: int) -> WaitTimes:
        """Return a table of the waits that began no later than a time."""
        earlier = WaitTimes()
        for began_us, ended_us in self.rows():
            if began_us <= time_us:
                earlier.add(began_us, ended_us)
        return earlier

    def add(self, began_us: int, ended_us: int) -> None:
        """Insert a wait in the order of the ends, and update the longest wait and the index of the long ones."""
        ends_us, length_us = self.ends_us, ended_us - began_us
        if ends_us and ended_us < ends_us[-1]:
            index = bisect_right(ends_us, ended_us)
            ends_us.insert(index, ended_us)
            self.lengths_us.insert(index, length_us)
        else:
            ends_us.append(ended_us)
            self.lengths_us.append(length_us)
        if length_us > self.longest_us:
            self.longest_us, self.longest_end_us = length_us, ended_us
        if length_us >= OUTAGE_US:
            spans = self._long_spans
            if spans and spans[-1][0] <= began_us < spans[-1][1] <= ended_us:  # it prolongs the last span
                spans[-1] = spans[-1][0], ended_us
            else:
                spans.append((began_us, ended_us))

    @property
    def last_end_us(self) -> int:
        return self.ends_us[-1] if self.ends_us else 0

    def rows(self, after_us: float = -inf) -> Iterator[tuple[int, int]]:
        """Return the start and the end of each wait that ended after a time."""
        first = bisect_right(self.ends_us, after_us)
        ends_us = self.ends_us[first:]
        return zip(map(sub, ends_us, self.lengths_us[first:]), ends_us, strict=True)

    def longest_ending_in(self, window: Window) -> tuple[int, int] | None:
        """Return the start and the end of the longest wait that ended in a window."""
        first, end = bisect_right(self.ends_us, window.since_us), bisect_right(self.ends_us, window.until_us)
        if first >= end:
            return None
        index = self.lengths_us.index(max(self.lengths_us[first:end]), first)
        return self.ends_us[index] - self.lengths_us[index], self.ends_us[index]

    def lengths_in(self, window: Window, overdue_after_us: int) -> array[int]:
        """Return the lengths of the waits that a window includes."""
        first, end = bisect_right(self.ends_us, window.since_us), bisect_right(self.ends_us, window.until_us)
        lengths_us = self.lengths_us[first:end]
        for began_us, ended_us in self.rows(window.until_us):
            if window.includes(began_us, ended_us, overdue_after_us):
                lengths_us.append(ended_us - began_us)
        return lengths_us

    def longest_in(self, window: Window, overdue_after_us: int) -> int:
        """Return the length of the longest wait that a window includes, or -1 without any."""
        return self.longest_us if window == WHOLE_RUN else max(self.lengths_in(window, overdue_after_us), default=-1)

    def ages_us(self, edges_us: Sequence[int]) -> list[int | None]:
        """Return the greatest age of a waiting record in each cell of a lane, or None if none waited in it.

        A cell lasts from one edge until the next. Every wait must end before the last edge.
        """
        end = len(self.ends_us)
        ages_us: list[int | None] = [None] * (len(edges_us) - 1)
        oldest_us = edges_us[-1]  # the earliest start of the waits that end in later cells
        for index in reversed(range(len(ages_us))):
            cell_us, next_us = edges_us[index], edges_us[index + 1]
            if oldest_us < next_us:
                ages_us[index] = next_us - oldest_us
            if end and self.ends_us[end - 1] >= cell_us:
                first = bisect_left(self.ends_us, cell_us, hi=end)
                lengths_us = self.lengths_us[first:end]
                ages_us[index] = max(ages_us[index] or 0, *lengths_us)
                oldest_us = min(oldest_us, *map(sub, self.ends_us[first:end], lengths_us))
                end = first
        return ages_us


class PartitionWaits(WaitTimes):
    """A producer's or a reader's waits in one partition. It stalls while some record waits, and none is served."""

    __slots__ = ("moved_back_us", "other_waits", "served_us")

    def __init__(self) -> None:
        super().__init__()
        self.served_us = array("q")
        """In order: when a send was acknowledged, or the reader moved on."""
        self.moved_back_us: tuple[int, ...] = ()
        """Those of `served_us` at which an election moved the reader back, which ends no stall."""
        self.other_waits: list[Period] = []
        """The past waits that are not one record's, such as failures in a row."""

    def progress_us(self) -> Sequence[int]:
        """Return the times at which a stall would end, in order."""
        if not self.moved_back_us:
            return self.served_us
        return [time_us for time_us in self.served_us if time_us not in self.moved_back_us]

    def stalls(self, key: TopicPartition, more_waits: Iterable[Period], shortest_us: int) -> Iterator[Period]:
        """Yield the stalls of at least `shortest_us`. `more_waits` are not in the table, such as those in progress."""
        progress_us = self.progress_us()
        for wait in union([*self.other_waits, *more_waits, *(Period(*span) for span in self._long_spans)]):
            yield from replace(wait, partition=key).split_at(progress_us, shortest_us)

    def longest_stall_us(self) -> int:
        """Return the length of the longest finished stall, even if it is too short for an outage.

        A stall is a part of a wait in which nothing was served. A wait from 0 s to 5 s, with another record served at
        2 s, has stalls of 2 s and 3 s.
        """
        longest_us = measured_until_us = 0
        for began_us, ended_us in sorted(
            [*((wait.began_us, wait.ended_us) for wait in self.other_waits), *self.rows()]
        ):
            if ended_us - began_us > longest_us and ended_us > measured_until_us:
                # An older wait has covered the time up to the last service before its end.
                served = bisect_right(self.served_us, measured_until_us)
                rest = Period(max(began_us, self.served_us[served - 1]) if served else began_us, ended_us)
                longest_us = max(
                    (part.length_us for part in rest.split_at(self.served_us, longest_us)), default=longest_us
                )
                measured_until_us = ended_us
        return longest_us
