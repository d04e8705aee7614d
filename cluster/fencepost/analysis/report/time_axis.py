"""The time axis of a run's pictures. A long overtime is compressed, so that the duration keeps most of the width."""

from __future__ import annotations

from math import ceil
from typing import NamedTuple

from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.timeline import StepLane


class TimeAxis(NamedTuple):
    """Covers `length_s`. The time up to `duration_s`, if there is one, gets at least `share_min` of the width."""

    length_s: float
    duration_s: float = 0.0
    share_min: float = 2 / 3

    @classmethod
    def of(cls, result: RunResult) -> TimeAxis:
        """Return the axis of a run's lanes. A result that 0.10.0 saved has no start of its overtime."""
        overtime_from_s = result.overtime.from_s if result.overtime else 0.0
        return cls(result.timeline.length_s, overtime_from_s or result.timeline.length_s)

    @property
    def is_compressed(self) -> bool:
        """Whether the time after the duration has a smaller scale."""
        return 0 < self.duration_s < self.share_min * self.length_s

    def in_columns(self, columns: int) -> TimeAxis:
        """Return this axis for a terminal, where a compression begins between two columns."""
        return self._replace(share_min=ceil(self.share_min * columns) / columns) if self.is_compressed else self

    def share(self, time_s: float) -> float:
        """Return the share of the width that lies before a time."""
        if not self.is_compressed:
            return time_s / self.length_s
        if time_s <= self.duration_s:
            return self.share_min * (time_s / self.duration_s)
        return 1 - (1 - self.share_min) * (self.length_s - time_s) / (self.length_s - self.duration_s)

    def percent(self, time_s: float) -> float:
        """Return a time's place as a percentage of the width, within the ends of the axis."""
        return 100 * min(max(self.share(time_s), 0.0), 1.0)

    def time_at(self, share: float) -> float:
        """Return the time at a share of the width of a compressed axis."""
        if share <= self.share_min:
            return self.duration_s * share / self.share_min
        return self.length_s - (self.length_s - self.duration_s) * (1 - share) / (1 - self.share_min)


def load_lanes(result: RunResult) -> list[StepLane]:
    """Return a lane that marks where the load stopped, if the run had overtime."""
    stop_s = result.overtime.load_until_s if result.overtime else 0.0
    return [StepLane("load", f"stopped at {wait_text(stop_s)}", ((stop_s, stop_s),))] if stop_s else []
