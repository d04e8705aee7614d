"""Measures how long each record of one partition waited for one group or consumer.

A record waits from its send, or from the reader's start if that is later, until the reader first finishes it. If the
reader skips it, its wait ends then. The records before a new reader's first position were never meant for it.
"""

from __future__ import annotations

from array import array
from bisect import bisect_right

from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.outages.backlog import PartitionBacklog
from fencepost.analysis.outages.send_times import NO_RECORD
from fencepost.analysis.outages.wait_times import WaitTimes


class ReadDelays:
    """Adds the waits to `waits`, which all partitions of the reader share."""

    def __init__(self, backlog: PartitionBacklog, waits: WaitTimes, start: int, began_us: int) -> None:
        self._backlog, self._waits, self._began_us = backlog, waits, began_us
        self.has_start = True
        """False while the reader has yet to look up the latest offset, where it is going to start."""
        self.finished = 0
        """The number of records that it has finished."""
        self._start = self._next = start
        """No record from `_next` on has been finished or skipped."""
        self._unfinished = Ranges()
        """The records below `_next` that still wait, because the reader finishes records out of order."""
        self._early: dict[int, int] = {}
        """By offset: when a record was finished whose append is not in the trace yet, or never will be."""
        self._examined_end = 0
        self._ends, self._times_us = array("q"), array("q")
        """Each value that `_next` has had, and since when."""

    def start_at(self, offset: int) -> None:
        """Set the first position, unless the reader has moved already."""
        self.has_start = True
        if not self._ends:
            self._start = self._next = offset

    def finish_through(self, offset: int, now_us: int) -> None:
        """Finish a record, and all before it."""
        if offset == self._next:
            self._finish(offset, now_us)
        elif offset > self._next:
            self.finished += self._backlog.sent.count(self._next, offset + 1)
            self._add(self._backlog.sent.oldest_us(self._next, offset + 1), now_us)
        else:
            return
        self._advance(offset + 1, now_us)

    def finish_only(self, offset: int, now_us: int, *, is_released: bool = False) -> None:
        """Finish one record. One that a share consumer `is_released` continues to wait."""
        if not self.has_start:
            self.start_at(offset)
        if self._early:
            self._finish_early()
        if offset >= self._backlog.sent.end:
            if not is_released:
                self._early.setdefault(offset, now_us)
            return
        if offset >= self._next:
            self._unfinished.add(self._next, offset + 1)
            self._add(self._backlog.sent.oldest_us(self._next, offset + 1), now_us)  # they have waited at least so long
            self._advance(offset + 1, now_us)
        if offset in self._unfinished and not is_released:
            self._unfinished.remove(offset, offset + 1)
            self._finish(offset, now_us)

    def skip_to(self, offset: int, now_us: int) -> None:
        """End the waits of the records below an offset, which the reader is not going to get."""
        if not self.has_start:
            self.start_at(offset)
        for skipped in self._unfinished.below(offset):
            self._add(self._backlog.sent.oldest_us(skipped.start, skipped.stop), now_us)
        self._unfinished = self._unfinished.within(offset)
        if offset > self._next:
            self._add(self._backlog.sent.oldest_us(self._next, offset), now_us)
            self._advance(offset, now_us)

    def lose(self, first: int, end: int, now_us: int) -> None:
        """End the waits of the readable records in a range of offsets, which a new leader lacks."""
        if self.has_start:
            for passed in self._unfinished.within(first):  # those that it has passed, and then those ahead of it
                self._add(self._backlog.sent.oldest_us(passed.start, passed.stop), now_us)
            self._add(self._backlog.sent.oldest_us(max(first, self._next), end), now_us)

    def truncate(self, end: int) -> None:
        """Wait again for the offsets that a new leader is going to reuse."""
        if end < self._next:
            self._start, self._next = min(self._start, end), end
            self._unfinished = self._unfinished.below(end)
            kept = bisect_right(self._ends, end)
            del self._ends[kept:], self._times_us[kept:]

    def correct(self, offset: int, called_us: int) -> tuple[int, int] | None:
        """Lengthen the wait of a record that was finished before its producer learned its offset.

        Returns when the reader last moved before it finished the record, and when it finished it.
        """
        index = bisect_right(self._ends, offset)
        if offset < self._start or index == len(self._ends):
            return None
        self._add(called_us, self._times_us[index])
        previous_move_us = self._times_us[index - 1] if index else self._began_us
        return previous_move_us, self._times_us[index]

    def pending(self, *, committed_only: bool, intact_from: int) -> tuple[int, int]:
        """Return how many records still wait, and since when the oldest has.

        Below the offset `intact_from`, a record that the reader has passed may have been deleted or compacted instead.
        Among those that existed when measuring began, it may have been a marker or an aborted one.
        """
        if not self.has_start:
            return 0, NO_RECORD
        self._finish_early()
        sent, ranges = self._backlog.sent, self._backlog.awaited(self._next, committed_only=committed_only)
        ranges += [
            (passed.start, passed.stop) for passed in self._unfinished.within(max(intact_from, sent.existing_end))
        ]
        oldest_us = min(sent.oldest_us(*offsets) for offsets in ranges)
        return sum(sent.count(*offsets) for offsets in ranges), max(oldest_us, self._began_us)

    def _finish_early(self) -> None:
        """Finish, at their original times, the records that were reported before the trace had their appends."""
        if self._examined_end == self._backlog.sent.end:
            return
        self._examined_end = self._backlog.sent.end
        traced = {offset: time_us for offset, time_us in self._early.items() if offset < self._backlog.sent.end}
        remaining = {offset: time_us for offset, time_us in self._early.items() if offset not in traced}
        self._early = {}
        for offset, time_us in traced.items():
            self.finish_only(offset, time_us)
        self._early = remaining

    def _finish(self, offset: int, now_us: int) -> None:
        sent_us = self._backlog.sent.at(offset)
        self.finished += sent_us != NO_RECORD
        self._add(sent_us, now_us)

    def _add(self, sent_us: int, now_us: int) -> None:
        """Add a wait that ends now. It begins with the send, but not before the reader began."""
        if sent_us != NO_RECORD:
            self._waits.add(min(max(sent_us, self._began_us), now_us), now_us)

    def _advance(self, offset: int, now_us: int) -> None:
        """Move the reader's furthest position, and remember when, so that `correct` can date its records."""
        self._next = offset
        self._ends.append(offset)
        self._times_us.append(now_us)
        self._backlog.passed_end = max(self._backlog.passed_end, offset)
