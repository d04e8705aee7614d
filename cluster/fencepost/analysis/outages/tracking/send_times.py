"""When the record at each offset of a partition was sent."""

from __future__ import annotations

from array import array
from collections.abc import Iterator

NO_RECORD = 2**62
"""Stands for the time of a marker or an aborted record, which no consumer waits for. It is later than any other."""


class SendTimes:
    """A record has the time of its append until a client reports the call that sent it.

    The records below `existing_end` were there when measuring began, at `existing_us`.
    """

    def __init__(self, existing_end: int = 0, existing_us: int = 0) -> None:
        self.existing_end, self._existing_us = existing_end, existing_us
        self._first = existing_end
        """The offset of the first of `_times_us`. On Apache Kafka, a topic may have billions of earlier records."""
        self._times_us = array("q")
        self.end = existing_end
        """The offset after the last record."""

    def at(self, offset: int) -> int:
        """Return when one record was sent, or NO_RECORD if the offset has none that a consumer waits for."""
        index = offset - self._first
        if self._first <= offset < self.end:
            return self._times_us[index]
        return self._existing_us if offset < self.existing_end else NO_RECORD

    def oldest_us(self, first: int, end: int) -> int:
        """Return the earliest send time in a range of offsets, or NO_RECORD if it has no record."""
        if first < min(self.existing_end, end):
            return self._existing_us
        return min(self._between(first, end), default=NO_RECORD)

    def count(self, first: int, end: int) -> int:
        """Return the number of records in a range of offsets."""
        times_us = self._between(first, end)
        return max(0, min(self.existing_end, end) - first) + len(times_us) - times_us.count(NO_RECORD)

    def between(self, first: int, end: int) -> Iterator[tuple[int, int]]:
        """Yield the send times in a range of offsets, each with its number of records."""
        if (existing := min(self.existing_end, end) - first) > 0:
            yield self._existing_us, existing
        yield from ((time_us, 1) for time_us in self._between(first, end) if time_us != NO_RECORD)

    def count_sent(self, since_us: int, until_us: int) -> int:
        """Return the number of records that were sent from one time to another."""
        return sum(since_us <= time_us <= until_us for time_us in self._times_us)

    def put(self, offset: int, count: int, time_us: int) -> None:
        """Set the send time of `count` records from an offset on, unless they existed when measuring began.

        `_times_us` has one entry for each offset from `_first` on. It grows at either end as needed, and the offsets in
        between are marked as having no record.
        """
        if offset < self.existing_end:
            return
        if not self._times_us:
            self._first = offset
        elif offset < self._first:
            self._first, self._times_us = offset, _gap(self._first - offset) + self._times_us
        elif offset > self.end:
            self._times_us += _gap(offset - self.end)
        index = offset - self._first
        self._times_us[index : index + count] = array("q", [time_us]) * count
        self.end = self._first + len(self._times_us)

    def backdate(self, offset: int, called_us: int) -> bool:
        """Move the send time of a record back to its call of send, and return whether that has changed it.

        Nothing changes if the time is already that early, or if the offset has no known record.
        """
        index = offset - self._first
        known_us = self._times_us[index] if self._first <= offset < self.end else NO_RECORD
        if known_us != NO_RECORD and called_us < known_us:
            self._times_us[index] = called_us
            return True
        return False

    def truncate(self, end: int) -> None:
        """Remove the records from an offset on."""
        self.existing_end, self._first = min(self.existing_end, end), min(self._first, end)
        del self._times_us[end - self._first :]
        self.end = self._first + len(self._times_us)

    def _between(self, first: int, end: int) -> array[int]:
        return self._times_us[max(0, first - self._first) : max(0, end - self._first)]


def _gap(count: int) -> array[int]:
    """Return the times for some offsets that have no known record."""
    return array("q", [NO_RECORD]) * count
