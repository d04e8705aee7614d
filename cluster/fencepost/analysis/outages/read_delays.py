"""Measures how long each record of one partition waited for one group or consumer.

A record waits from its send, or from the reader's start if that is later, until the reader first finishes it. If the
reader skips it, its wait ends then. The records before a new reader's first position were never meant for it.
"""

from __future__ import annotations

from array import array
from bisect import bisect_right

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
        self._unfinished: set[int] = set()
        """The records below `_next` that still wait, because the reader finishes records out of order."""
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
        if offset >= self._next:
            self._unfinished.update(range(self._next, offset + 1))
            self._add(self._backlog.sent.oldest_us(self._next, offset + 1), now_us)  # they have waited at least so long
            self._advance(offset + 1, now_us)
        if offset in self._unfinished and not is_released:
            self._unfinished.remove(offset)
            self._finish(offset, now_us)

    def skip_to(self, offset: int, now_us: int) -> None:
        """End the waits of the records below an offset, which the reader is not going to get."""
        if not self.has_start:
            self.start_at(offset)
        for skipped in [unfinished for unfinished in self._unfinished if unfinished < offset]:
            self._unfinished.remove(skipped)
            self._add(self._backlog.sent.at(skipped), now_us)
        if offset > self._next:
            self._add(self._backlog.sent.oldest_us(self._next, offset), now_us)
            self._advance(offset, now_us)

    def truncate(self, end: int) -> None:
        """Wait again for the offsets that a new leader is going to reuse."""
        if end < self._next:
            self._start, self._next = min(self._start, end), end
            self._unfinished = {offset for offset in self._unfinished if offset < end}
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
        return self._times_us[index - 1] if index else self._began_us, self._times_us[index]

    def pending(self, *, committed_only: bool, intact_from: int) -> tuple[int, int]:
        """Return how many records still wait, and since when the oldest has.

        Below the offset `intact_from`, a record that the reader has passed may have been deleted or compacted instead.
        """
        if not self.has_start:
            return 0, NO_RECORD
        sent, ranges = self._backlog.sent, self._backlog.awaited(self._next, committed_only=committed_only)
        passed_us = [sent.at(offset) for offset in self._unfinished if offset >= intact_from]
        count = sum(sent.count(*offsets) for offsets in ranges) + len(passed_us) - passed_us.count(NO_RECORD)
        oldest_us = min([*passed_us, *(sent.oldest_us(*offsets) for offsets in ranges)], default=NO_RECORD)
        return count, max(oldest_us, self._began_us)

    def _finish(self, offset: int, now_us: int) -> None:
        sent_us = self._backlog.sent.at(offset)
        if sent_us != NO_RECORD:
            self.finished += 1
            self._waits.add(max(sent_us, self._began_us), now_us)

    def _add(self, sent_us: int, now_us: int) -> None:
        if sent_us != NO_RECORD:
            self._waits.add(max(sent_us, self._began_us), now_us)

    def _advance(self, offset: int, now_us: int) -> None:
        self._next = offset
        self._ends.append(offset)
        self._times_us.append(now_us)
        self._backlog.passed_end = max(self._backlog.passed_end, offset)
