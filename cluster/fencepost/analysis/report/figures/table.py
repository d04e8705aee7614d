"""The table that compares variants, seeds, sweeps and backends: every figure that differs or is harmful."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import groupby
from statistics import median_high

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import (
    Figures,
    amounts_of,
    has_lower_bound,
    in_order,
    values_of,
)


@dataclass(frozen=True, slots=True)
class Row:
    """The runs of one variant, combination or backend, with a label for each heading of the table."""

    labels: Sequence[str]
    runs: Sequence[Figures]
    verdict: str = ""
    reason: str = ""
    """The checks or errors that kept its runs from passing."""
    was: Row | None = None
    """The same row of a base. A cell that differs from it then has both values."""

    @property
    def verdict_with_reason(self) -> str:
        """Such as `2 failed: fresh`."""
        return f"{self.verdict}: {self.reason}" if self.reason else self.verdict

    def values(self, figure: Figure) -> list[float]:
        """Return the known values of a figure."""
        return values_of(figure, self.runs)

    def median(self, figure: Figure) -> float | None:
        """Return the middle value. Of two it is the greater, so that it is always that of a run."""
        return median_high(values) if (values := self.values(figure)) else None

    def amounts(self, figure: Figure) -> list[Amount]:
        """Return the known values, which may be lower bounds."""
        return amounts_of(figure, self.runs)

    def typical(self, figure: Figure) -> Amount:
        """Return the median by which rows are compared. It is a lower bound if the figure is one in any run."""
        return replace(Amount.greatest(self.amounts(figure)), value=self.median(figure) or 0)

    def median_text(self, figure: Figure) -> str:
        """Format the median. A lower bound above it cannot change it."""
        median = self.median(figure) or 0
        lower_half = [amount for amount in self.amounts(figure) if amount.value <= median]
        return Amount.greatest(lower_half).text(figure.text)

    def has_unknown(self, figure: Figure) -> bool:
        """Whether a run crashed, or lacks the evidence for a figure."""
        return any(not run.values or run.values.get(figure, 0) is None for run in self.runs)

    def is_harmful(self, figure: Figure) -> bool:
        """Whether a figure is harm in any run."""
        return any(figure in run.harmful for run in self.runs)

    def has_changed(self, figure: Figure) -> bool:
        """Whether a figure differs from that of `was` by more than timing would cause, or is of another sort."""
        if self.was is None or not self.was.runs:
            return False
        extremes = [max(row.values(figure), default=0) for row in (self, self.was)]
        return self._sort_of(figure) != self.was._sort_of(figure) or figure.differs(extremes)

    def _sort_of(self, figure: Figure) -> tuple[bool, bool, bool]:
        is_endless = any(figure in run.endless for run in self.runs)
        return bool(self.values(figure)), has_lower_bound(figure, self.runs), is_endless

    def cell(self, figure: Figure, *, in_seconds: bool = False) -> str:
        """Return the range of a figure. `?` stands for unknown values, and `-` for nothing to measure."""
        own = self._own_cell(figure, in_seconds)
        return f"{self.was._own_cell(figure, in_seconds)} → {own}" if self.was and self.has_changed(figure) else own

    def _own_cell(self, figure: Figure, in_seconds: bool) -> str:
        if any(figure in run.endless for run in self.runs):
            return "no end"
        if not self.values(figure):
            return "?" if self.has_unknown(figure) else "-"
        text = figure.range_text(self.amounts(figure), in_seconds=in_seconds)
        periods = {run.periods[figure] for run in self.runs if figure in run.periods}
        if max(periods, default=0) > 1:
            text += f" in {'up to ' if len(periods) > 1 else ''}{max(periods)} periods"
        return f"{text} or ?" if self.has_unknown(figure) else text


@dataclass(frozen=True)
class Table:
    """`columns` are the figures to show, and `others` the remaining ones."""

    headings: Sequence[str]
    rows: Sequence[Row]
    columns: Sequence[Figure]
    others: Sequence[Figure] = ()
    leading: Collection[Figure] = ()
    """The first columns, which decided failed checks. They are never left out."""

    @property
    def runs(self) -> list[Figures]:
        """The runs of all rows."""
        return [run for row in self.rows for run in row.runs]

    @property
    def totals(self) -> list[Figure]:
        """The figure of the whole run for each kind of column."""
        return in_order({Figure(figure.kind) for figure in self.columns})

    def values(self, figure: Figure) -> list[float]:
        """Return the known values of a figure in all runs."""
        return [value for row in self.rows for value in row.values(figure)]

    def cells(self, figure: Figure) -> tuple[str, ...]:
        """Return the text of a figure in each row."""
        return tuple(row.cell(figure) for row in self.rows)

    def reaches_seconds(self, figure: Figure) -> bool:
        """Whether a column has a wait of a second or more. Milliseconds beside it would look larger."""
        is_wait = figure.definition.unit == "s" or figure.kind == "checked_time"
        return is_wait and figure.seconds(max(self.values(figure), default=0)) >= 1

    def differs(self, figure: Figure) -> bool:
        """Whether a figure differs between any two runs."""
        return figure.differs(self.values(figure))

    def is_worse(self, row: Row, figure: Figure) -> bool:
        """Whether a row has a harm that is, for a time, also a lower bound or longer than in some other row."""
        values = row.values(figure)
        if not values or not row.is_harmful(figure):
            return False
        least = replace(row.typical(figure), value=min(values))
        return not figure.is_time or figure.is_above(least, Amount(self._least[figure]))

    @cached_property
    def _least(self) -> dict[Figure, float]:
        figures = (*self.columns, *self.others, *self.totals)
        return {figure: min(self.values(figure), default=0) for figure in figures}


def table_of(headings: Sequence[str], rows: Sequence[Row], *, always: Collection[Figure] = ()) -> Table:
    """Return the table of some rows. It has the lost records and the figures in `always`, whatever their values."""
    runs = [run for row in rows for run in row.runs]
    harmful = {figure for run in runs for figure in run.harmful}
    if not any(map(_has_other_downtime, runs)):
        harmful.discard(Figure("downtime"))
    candidates = _candidates(runs)
    columns = {LOST, *always}
    for figure in candidates:
        differs = not figure.definition.is_secondary and figure.differs(values_of(figure, runs))
        if differs or figure in harmful:
            columns.add(figure)
    return Table(headings, rows, in_order(columns), [figure for figure in candidates if figure not in columns])


def _has_other_downtime(run: Figures) -> bool:
    """Whether a run's worst downtime is more than a part of that of a topic or of the controllers."""
    worst = Figure("downtime")
    return worst.exceeds(run.amount(worst), max(run.amount(Figure("unwritable")), run.amount(Figure("inactive"))))


def _candidates(runs: Sequence[Figures]) -> list[Figure]:
    """Return the figures of each subject. With one subject the total has a shorter title, but a wait needs a name."""
    measured = in_order({figure for run in runs for figure in run.values})
    candidates = []
    for total, figures in groupby(measured, lambda figure: Figure(figure.kind)):
        parts = [figure for figure in figures if figure.subject]
        needs_subject = total.is_time and not total.definition.is_windowed
        is_single = len(parts) == 1 and not needs_subject and total in measured
        candidates += [total] if is_single or not parts else parts
    return candidates
