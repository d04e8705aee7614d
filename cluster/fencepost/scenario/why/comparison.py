"""Decides whether a change made a difference, from the runs with and without it on the same seeds.

A change also moves later random choices, so one pair of runs proves nothing. A change reduces a harm only if several
runs as written are each worse than every run with the change (Rosenbaum's test). With five such runs, chance gives that
result once in 252 tries if there are five seeds, and less than once in 32 however many there are.

A lower bound can show that a run is worse than another, but never that it is better.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from statistics import fmean

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.report.figures.definitions import SHARE_MIN, Figure
from fencepost.analysis.report.figures.measurement import Figures, amounts_of, values_of

RECURRENCE_SHARE = 0.25
"""A harm recurs in another run if it is at least this share of the original."""


@dataclass(frozen=True, slots=True)
class Baseline:
    """The runs as written. The first is the one to explain. `required` of them must be worse than a change's runs."""

    runs: Sequence[Figures]
    required: int

    def recurs(self, figure: Figure, run: Figures) -> bool:
        """Whether a run has a harm of the original."""
        share = run.amount(figure) / self.runs[0].amount(figure)
        is_just_below_threshold = figure.role == "producer" and share >= 0.5  # a group's can be its first join
        return share >= RECURRENCE_SHARE and (
            figure in run.harmful or figure.kind == "stall" or is_just_below_threshold
        )

    def recurrences(self, figure: Figure) -> int:
        """Return how many of the runs as written have a harm."""
        return sum(self.recurs(figure, run) for run in self.runs)

    def is_reduced(self, figure: Figure, changed: Sequence[Figures]) -> bool:
        """Whether the runs with a change have less of a harm. More runs can only turn this to false."""
        before, after = sorted(values_of(figure, self.runs), reverse=True), amounts_of(figure, changed)
        if len(before) < self.required or not after or len(after) < len(changed):
            return False
        return figure.is_above(Amount(before[self.required - 1]), max(after))

    def is_increased(self, figure: Figure, changed: Sequence[Figures]) -> bool:
        """Whether some run with a change has a harm beyond every run as written. One is enough to warn of it."""
        harmful = values_of(figure, [run for run in changed if figure in run.harmful])
        before, after = (Amount.greatest(amounts_of(figure, runs)) for runs in (self.runs, changed))
        if not any(figure in run.harmful for run in self.runs):
            return bool(harmful) and figure.exceeds(max(harmful), before.value)
        if not after.is_as_exact_as(before):
            return after > before
        return len(harmful) == len(changed) and figure.is_above(Amount(min(harmful)), before)

    def may_be_increased(self, figure: Figure, changed: Sequence[Figures]) -> bool:
        """Whether the worst run with a change has more of a harm than the worst run as written. That can be chance."""
        if not any(figure in run.harmful for run in changed):
            return False
        before, after = (Amount.greatest(amounts_of(figure, runs)) for runs in (self.runs, changed))
        return figure.is_above(after, before)

    def is_unaffected(self, harms: Sequence[Figure], run: Figures) -> bool:
        """Whether a run has no less of any harm, and no more of the first, than the runs as written."""
        worst = harms[0]
        if not self.recurs(worst, run) or run.lower_bounds != self.runs[0].lower_bounds:
            return False
        at_best = replace(run, lower_bounds=frozenset())
        has_more = worst.exceeds(run.amount(worst), max(values_of(worst, self.runs)))
        return not has_more and not any(self.is_reduced(figure, [at_best]) for figure in harms)

    def reduction(self, figure: Figure, changed: Sequence[Figures]) -> float:
        """Return the share of a harm that a change removes, in steps of `SHARE_MIN`."""
        if not self.is_reduced(figure, changed):
            return 0.0
        share = 1 - fmean(values_of(figure, changed)) / fmean(values_of(figure, self.runs))
        return max(1, round(share / SHARE_MIN)) * SHARE_MIN
