"""Converts trace times to the times in reports: seconds since the fault phase began."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct

from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND


class RunClock(Struct, frozen=True):
    """The trace times, in microseconds, at which a run's faults began and were healed."""

    start_us: int
    heal_us: int

    @classmethod
    def of(cls, trace: Sequence[Traced]) -> RunClock:
        """Read the phase times from a trace. An aborted run ends at its last event."""
        phases = {began.event.phase: began.time_us for began in select(trace, PhaseBegan)}
        last_us = trace[-1].time_us if trace else 0
        start_us = phases.get("faults", trace[0].time_us if trace else 0)
        return cls(start_us, phases.get("heal", last_us))

    def seconds(self, time_us: int) -> float:
        """Seconds since the faults began."""
        return (time_us - self.start_us) / US_PER_SECOND
