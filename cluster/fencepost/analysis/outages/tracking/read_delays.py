"""Measures how long each record of one partition waited for one group or consumer.

A record waits from its send, or from the reader's start if that is later, until the reader first finishes it. If the
reader skips it, the measurement ends then, and the ledger decides whether that violates a limit. The records before a
new reader's first position were never meant for it.
"""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections.abc import Iterable, Iterator

from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.outages.tracking.backlog import PartitionBacklog
from fencepost.analysis.outages.tracking.send_times import NO_RECORD
from fencepost.analysis.outages.wait_times import WaitTimes


class ReadDelays:
    """Adds the waits to `waits`, the reader's table for this partition."""

    def __init__(self, backlog: PartitionBacklog, waits: WaitTimes, start: int, began_us: int) -> None:
        """Begin to measure one partition's records for a reader, which is a group or a consumer without one.

        The reader starts at the offset `start`, and has existed since `began_us`. Each record's wait runs from its send
        until the reader finishes it, and is added to `waits`.
        """
        self._backlog, self._waits, self._began_us = backlog, waits, began_us
        self.is_start_known = True
        """False while the reader has yet to look up the latest offset, where it is going to start."""
        self.finished = 0
        """The number of records that it has finished."""
        self._start = self._read_end = start
        """No record from `_read_end` on has been finished or skipped."""
        self._unfinished = Ranges()
        """The records below `_read_end` that still wait, because the reader finishes records out of order."""
        self.passed = WaitTimes()
        """The ended waits of such records. They are delays, but no stalls, because the reader had moved on."""
        self._finished_before_append: dict[int, int] = {}
        """By offset: when a record was finished whose append is not in the trace yet, or never will be."""
        self._examined_log_end = 0
        """The end of the log when `_finished_before_append` was last compared with it."""
        self._past_read_ends, self._advance_times_us = array("q"), array("q")
        """Each value that `_read_end` has had, and since when."""
        self._skips: set[tuple[int, int]] = set()
        """Those pairs that ended a skip."""

    def start_at(self, offset: int) -> None:
        """Set the first position, unless the reader has moved already."""
        self.is_start_known = True
        if not self._past_read_ends:
            self._start = self._read_end = offset

    def finish_through(self, offset: int, now_us: int) -> None:
        """End the waits of a record and of all before it, for a reader that finishes records in order.

        `_read_end` is the first offset that it has not passed, so a lower one is a repeat. Of several records, only the
        oldest one's wait is added, because it is the longest.
        """
        if offset == self._read_end:
            self._finish(offset, now_us, self._waits)
        elif offset > self._read_end:
            self.finished += self._backlog.sent.count(self._read_end, offset + 1)
            self._add_wait(self._backlog.sent.oldest_us(self._read_end, offset + 1), now_us)
        else:
            return
        self._advance(offset + 1, now_us)

    def finish_only(self, offset: int, now_us: int, *, is_released: bool = False) -> None:
        """End the wait of one record, for a reader that may finish records in any order.

        The earlier records that it has passed over continue to wait. So does the record itself if a share consumer has
        released it. A record whose append is not in the trace yet is put aside until it is.
        """
        if not self.is_start_known:
            self.start_at(offset)
        if self._finished_before_append:
            self._finish_newly_appended()
        if offset >= self._backlog.sent.end:
            if not is_released:
                self._finished_before_append.setdefault(offset, now_us)
            return
        if offset >= self._read_end:
            self._unfinished.add(self._read_end, offset + 1)
            # The records that it passes over have waited at least until now.
            self._add_wait(self._backlog.sent.oldest_us(self._read_end, offset + 1), now_us)
            self._advance(offset + 1, now_us)
        if offset in self._unfinished and not is_released:
            self._unfinished.remove(offset, offset + 1)
            self._finish(offset, now_us, self.passed)

    def skip_to(self, offset: int, now_us: int) -> None:
        """End the waits of the records below an offset, which the reader is not going to get.

        These are the records that it had passed without finishing them, and those from its furthest position
        (`_read_end`) on. Of each range, only the oldest record's wait is added, because it is the longest.
        """
        if not self.is_start_known:
            self.start_at(offset)
        for skipped in self._unfinished.below(offset):
            self._add_wait(self._backlog.sent.oldest_us(skipped.start, skipped.stop), now_us, self.passed)
        self._unfinished = self._unfinished.within(offset)
        if offset > self._read_end:
            self._add_wait(self._backlog.sent.oldest_us(self._read_end, offset), now_us)
            self._skips.add((offset, now_us))
            self._advance(offset, now_us)

    def lose(self, first: int, end: int, now_us: int) -> None:
        """End the waits of the readable records in a range of offsets, which a new leader lacks."""
        if self.is_start_known:
            for passed in self._unfinished.within(first):  # those that it has passed, and then those ahead of it
                self._add_wait(self._backlog.sent.oldest_us(passed.start, passed.stop), now_us, self.passed)
            self._add_wait(self._backlog.sent.oldest_us(max(first, self._read_end), end), now_us)

    def truncate(self, end: int) -> None:
        """Forget the consumer's progress from the offset `end` on, where a new leader's log ends.

        Other records are going to get those offsets, and their waits must be measured too.
        """
        if end < self._read_end:
            self._start, self._read_end = min(self._start, end), end
            self._unfinished = self._unfinished.below(end)
            kept = bisect_right(self._past_read_ends, end)
            del self._past_read_ends[kept:], self._advance_times_us[kept:]

    def restore(self, end: int, late_reads: Iterable[tuple[int, int]], measured_end: int, now_us: int) -> None:
        """Pass the finished records below `end`, which one election dropped and another has brought back.

        Those below `measured_end` were finished before their loss. The others have waited until their `late_reads`,
        each of which is a last offset and a time.
        """
        first = max(self._read_end, measured_end)
        for last, read_us in late_reads:
            if first <= last < end:
                self._add_wait(self._backlog.sent.oldest_us(first, last + 1), read_us)
                first = last + 1
        self._advance(end, now_us)

    def correct(self, offset: int, called_us: int) -> None:
        """Measure a record's wait again, if the consumer finished it before its producer learned its offset.

        Without the offset, the record could not be matched with its send, so its wait was counted from the append. It
        now counts from the call of send, at `called_us`.
        """
        if self._start <= offset < self._read_end and (passed_us := self.passed_us(offset)) is not None:
            self._add_wait(called_us, passed_us)

    def passed_us(self, offset: int) -> int | None:
        """Return when the reader first went beyond an offset, if it has."""
        index = bisect_right(self._past_read_ends, offset)
        return self._advance_times_us[index] if index < len(self._past_read_ends) else None

    def has_started_beyond(self, offset: int) -> bool:
        """Whether the reader's first position was after a record."""
        return offset < self._start

    def finished_waits(self) -> Iterator[tuple[int, int, int]]:
        """Yield the start and the end of the wait of every finished record, and how many records had that wait.

        The reader's table has only the longest wait of the records that it finished together.
        """
        if self.passed.ends_us:
            yield from ((*row, 1) for row in self.passed.rows())
            return
        sent, first = self._backlog.sent, self._start
        for end, ended_us in zip(self._past_read_ends, self._advance_times_us, strict=True):
            if (end, ended_us) not in self._skips:
                for sent_us, count in sent.between(first, end):
                    yield min(max(sent_us, self._began_us), ended_us), ended_us, count
            first = end

    def pending(self, *, committed_only: bool, intact_from: int, end: int = NO_RECORD) -> tuple[int, int]:
        """Return how many records below the offset `end` still wait, and since when the oldest has.

        These are the records from the consumer's position on, and those that it has passed without finishing them. A
        passed offset is left out if it may have had no record to finish. Below `intact_from`, the record may have been
        deleted or compacted. Below `existing_end`, the log's end when measuring began, the offset may have held a
        transaction marker or an aborted record.
        """
        if not self.is_start_known:
            return 0, NO_RECORD
        self._finish_newly_appended()
        sent, ranges = self._backlog.sent, self._backlog.awaited(self._read_end, committed_only=committed_only)
        ranges += [
            (passed.start, passed.stop) for passed in self._unfinished.within(max(intact_from, sent.existing_end))
        ]
        ranges = [(first, min(stop, end)) for first, stop in ranges]
        oldest_us = min(sent.oldest_us(*offsets) for offsets in ranges)
        return sum(sent.count(*offsets) for offsets in ranges), max(oldest_us, self._began_us)

    def _finish_newly_appended(self) -> None:
        """Finish, at their original times, the records that were reported before the trace had their appends."""
        if self._examined_log_end == self._backlog.sent.end:
            return
        self._examined_log_end = self._backlog.sent.end
        reports, self._finished_before_append = self._finished_before_append, {}
        for offset, time_us in reports.items():
            self.finish_only(offset, time_us)  # it puts the others aside again

    def _finish(self, offset: int, now_us: int, table: WaitTimes) -> None:
        """Count one record as finished, and end its wait. A marker or an aborted record has no send time."""
        sent_us = self._backlog.sent.at(offset)
        self.finished += sent_us != NO_RECORD
        self._add_wait(sent_us, now_us, table)

    def _add_wait(self, sent_us: int, now_us: int, table: WaitTimes | None = None) -> None:
        """Add a wait that ends now. It begins with the send, but not before the reader began."""
        if sent_us != NO_RECORD:
            began_us = sent_us if sent_us > self._began_us else self._began_us
            (table or self._waits).add(min(began_us, now_us), now_us)

    def _advance(self, offset: int, now_us: int) -> None:
        """Move the reader's furthest position, and remember when, so that `correct` can date its records."""
        self._read_end = offset
        self._past_read_ends.append(offset)
        self._advance_times_us.append(now_us)
        self._backlog.furthest_read_end = max(self._backlog.furthest_read_end, offset)
