"""The records that were due at a built-in producer's rate, and that it did not send.

A producer that is blocked in one call makes no others, and does not catch up. So an outage of any length may delay
only one record, which no percentile would show (coordinated omission).
"""

from __future__ import annotations

from math import inf

from fencepost.analysis.clients.model import Send
from fencepost.analysis.outages.thresholds import OUTAGE_US, UNSENT_SHARE
from fencepost.analysis.outages.wait_times import WaitTimes
from fencepost.base.units import US_PER_SECOND


class UnsentRecords:
    """Records are due from a process's first call until it is paused or exits, or the load stops."""

    def __init__(self) -> None:
        self.sent = self.missed = 0
        self.waits = WaitTimes()
        """For each missed record: from when it was due until the producer could send again."""
        self._interval_us = 0.0
        self._count: float = inf
        self._next_due_us: float | None = None
        self._waiting_us: list[int] = []
        """When the missed records were due whose waits have not ended."""

    def set_load(self, rate: float, count: int, now_us: int) -> None:
        """Apply a producer's settings, each of which is 0 if it has no limit. A blocked producer stays blocked."""
        is_blocked = self._miss_until(now_us)
        self._interval_us, self._count = US_PER_SECOND / rate if rate else 0, count or inf
        self._next_due_us = now_us if is_blocked and rate else None

    def called(self, send: Send, *, is_failing: bool) -> None:
        """Count a call of send, and as missed the records that the producer's rate made due while it was blocked.

        Their waits end now, unless this call is still blocked (it has no `count`) or the producer's sends are failing.
        """
        self.sent += send.count
        if not self._interval_us:
            return
        due_us = self._next_due_us or send.waiting_us or send.queued_us
        self._next_due_us = due_us + send.count * self._interval_us
        if send.queued_us > self._next_due_us:
            self._miss_until(send.queued_us)
        if self._waiting_us and send.count and not is_failing:
            self.end_waits(send.queued_us)

    def end_waits(self, now_us: int) -> None:
        """Record that the producer can send again."""
        while self._waiting_us:
            self.waits.add(self._waiting_us.pop(), now_us)

    def stop(self, now_us: int) -> None:
        """Expect no record until the next call."""
        self._miss_until(now_us)
        self.end_waits(now_us)
        self._next_due_us = None

    def waiting_since_us(self, now_us: int) -> list[int]:
        """Return when the missed records were due that still wait."""
        return self._waiting_us + self._overdue_us(now_us)

    @property
    def has_more(self) -> bool:
        """Whether the producer has not reached its `count`."""
        return self.sent < self._count

    @property
    def never_sent(self) -> int:
        """The missed records, apart from those that a producer with a `count` sent later."""
        return int(max(0, min(self.missed, self._count - self.sent)))

    @property
    def is_notable(self) -> bool:
        """Whether it was blocked for as long as an outage, or missed a large share of its load."""
        is_large_share = self.missed > UNSENT_SHARE * (self.sent + self.missed)
        return self.waits.longest_us >= OUTAGE_US or is_large_share

    def _overdue_us(self, now_us: int) -> list[int]:
        """A late record is missed only once the next one is due."""
        if self._next_due_us is None:
            return []
        count = int(min((now_us - self._next_due_us) // self._interval_us, self._count - self.sent - self.missed))
        return [round(self._next_due_us + index * self._interval_us) for index in range(count)]

    def _miss_until(self, now_us: int) -> bool:
        """Count the overdue records as missed, and return whether there were any."""
        if overdue_us := self._overdue_us(now_us):
            self._waiting_us += overdue_us
            self.missed += len(overdue_us)
            self._next_due_us = overdue_us[-1] + self._interval_us
        return bool(overdue_us)
