"""The time that `skip-time` steps let pass, which the trace's clock leaves out."""

from __future__ import annotations

from fencepost.base.trace.event import Traced
from fencepost.base.trace.faults import TimeSkipped


class Skips(list[tuple[int, int]]):
    """The time and the length of each skip, in microseconds."""

    def add(self, traced: Traced, event: TimeSkipped) -> None:
        """Record a skip."""
        self.append((traced.time_us, 1000 * event.duration_ms))

    def total_us(self, since_us: float, until_us: float) -> int:
        """Return the time that was skipped in a period, including at its bounds."""
        return sum(length_us for at_us, length_us in self if since_us <= at_us <= until_us)

    def elapsed_us(self, since_us: int, until_us: int) -> int:
        """Return the length of a period on a wall clock."""
        return until_us - since_us + self.total_us(since_us, until_us)
