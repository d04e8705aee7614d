"""How long each client's records waited, as a result states it. Times are seconds since the faults began."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from math import ceil, floor
from typing import Literal

from fencepost.analysis.clients.model import Source
from fencepost.analysis.outages.amount import Amount

DelayKind = Literal["producer", "group", "consumer"]
"""A `consumer` has no group."""


@dataclass(frozen=True, slots=True)
class Lane:
    """The age of a client's oldest waiting record over time. Until overtime, a cell is `step_s` wide."""

    step_s: float = 1.0
    waited_s: tuple[float | None, ...] = ()
    """The greatest age in each cell, or None if no record waited in it."""
    failed: tuple[int, ...] = ()
    """The sends that certainly failed in each cell, including probes."""
    unknown: tuple[int, ...] = ()
    """The sends that ended with an unknown outcome in each cell."""
    overtime_cell: int = 0
    """The first cell that begins in overtime, or 0 without overtime."""
    overtime_step_s: float = 0.0
    """The width of that cell and the later ones. A long overtime has wider cells than the duration."""

    @property
    def length_s(self) -> float:
        """The time that the cells cover."""
        return self.time_at(len(self.waited_s))

    def time_at(self, cell: float) -> float:
        """Return the time at which a cell begins. A fraction gives a time within the cell."""
        if not 0 < self.overtime_cell < cell:
            return cell * self.step_s
        return self.overtime_cell * self.step_s + (cell - self.overtime_cell) * self.overtime_step_s

    def _cell_at(self, time_s: float) -> float:
        overtime_s = self.time_at(self.overtime_cell)
        if not 0 < overtime_s < time_s:
            return time_s / self.step_s
        return self.overtime_cell + (time_s - overtime_s) / self.overtime_step_s

    def resampled(self, columns: int, length_s: float, time_at: Callable[[float], float] | None = None) -> Lane:
        """Return this time series redrawn with `columns` equal columns that cover `length_s`.

        Each present cell (interval) counts in the column that has its middle. A column gets the sum of its cells'
        failed sends, and their greatest wait. If the columns are narrower than the cells, a column that has no cell's
        middle shows the wait of the cell that it is in.

        For an axis that is not linear, `time_at` returns the time at a share of its width.
        """
        step_s = length_s / columns

        def cell_at(column: float) -> float:
            return self._cell_at(time_at(column / columns) if time_at else column * step_s)

        waited_s: list[float | None] = []
        failed: list[int] = []
        unknown: list[int] = []
        for column in range(columns):
            # The cells from `first` up to `end` have their middles in this column.
            first, end = (ceil(cell_at(edge) - 0.5) for edge in (column, column + 1))
            if column == columns - 1:
                end = max(end, ceil(self._cell_at(length_s)))
            failed.append(sum(self.failed[first:end]))
            unknown.append(sum(self.unknown[first:end]))
            if first == end:
                first = floor(cell_at(column + 0.5))
                end = first + 1
            waited_s.append(max((age_s for age_s in self.waited_s[first:end] if age_s is not None), default=None))
        return Lane(step_s, tuple(waited_s), tuple(failed), tuple(unknown))


@dataclass(frozen=True, slots=True)
class SendErrors:
    """The sends of one producer that ended with the same error."""

    error: str
    count: int
    first_s: float
    last_s: float


@dataclass(frozen=True, slots=True)
class Delay:
    """The waits of one client's records: from the call of send to the acknowledgement, or to their processing.

    A client ID stands for all of its instances.
    """

    name: str
    kind: DelayKind
    longest_s: float | None
    """None if it had no record, or sends with acks=0."""
    failed: int = 0
    """The sends that ended with an error, including `unknown`. Those that the run's end cut off are `pending`."""
    pending: int = 0
    """The records that still waited at the end. Their waits count until then."""
    records: int = 0
    """A producer's sends, or the records that a consumer finished or that still waited for it."""
    topics: tuple[str, ...] = ()
    errors: tuple[SendErrors, ...] = ()
    """The most frequent first."""
    source: Source = "workload"
    """With `brokers`, the client or the producer of some of its records has no history, so waits may be longer."""
    arrived: int | None = None
    """For a producer with acks=0 on traced brokers: how many of its records a leader appended."""
    longest_end_s: float = 0.0
    """When the longest wait ended."""
    unusual_s: float = 0.0
    """The longest wait, or 0 if the settings of workloads or a new group's first join account for it."""
    lane: Lane = Lane()
    unknown: int = 0
    """The sends among `failed` whose outcome the producer did not learn. They may be stored."""
    joined_s: float = 0.0
    """A wait that ended by then was for a group's first join, which took only as long as brokers are set to."""
    is_overdue: bool = False
    """Whether a `pending` record had waited longer than usual, and was not merely in flight."""
    stall_s: float = 0.0
    """The longest finished period without progress in a partition, even if it was too short for an outage."""
    after_startup_s: float | None = None
    """The longest wait after its start-up, if it had one and no wait was unusual."""
    unsent: int | None = None
    """For a built-in producer with a rate: the records that were due, and that it never sent."""
    is_short_of_rate: bool = False
    """Whether those are enough to be mentioned."""
    last_end_s: float = 0.0
    """When the last wait ended."""
    is_lower_bound: bool = False
    """Whether the final healing cut a wait short."""
    application: str = ""
    """The name that it shares with the other instances of a built-in client."""

    @property
    def stated_name(self) -> str:
        """The name under which tables show it."""
        return self.application or self.name

    @property
    def certainly_failed(self) -> int:
        """The sends that are known to have had no effect."""
        return self.failed - self.unknown

    @property
    def longest(self) -> Amount:
        """The longest wait in seconds, or 0 if there was none."""
        return Amount(self.longest_s or 0, self.is_lower_bound)

    @property
    def longest_after_startup(self) -> Amount:
        """The longest wait as a result shows it, which omits a usual start-up."""
        return self.longest if self.after_startup_s is None else Amount(self.after_startup_s, self.is_lower_bound)
