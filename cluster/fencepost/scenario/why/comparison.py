"""Decides whether a change made a difference, from the runs with and without it on the same seeds.

A change also moves later random choices, so one pair of runs proves nothing. A change reduces a harm only if several
runs as written are each worse than every run with the change (Rosenbaum's test). With five such runs, chance gives that
result once in 252 tries if there are five seeds, and less than once in 32 however many there are.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import fmean

from fencepost.scenario.why.harm import Harm, Measure

SHARE_MIN = 0.1
SECONDS_MIN = 0.1
"""Smaller differences are none. The seeds of a simulation can agree to the millisecond, so their spread is no floor."""

RECURRENCE_SHARE = 0.25
"""A harm recurs in another run if it is at least this share of the original."""


@dataclass(frozen=True, slots=True)
class Baseline:
    """The runs as written. The first is the one to explain. `required` of them must be worse than a change's runs."""

    runs: Sequence[Harm]
    required: int

    def recurs(self, measure: Measure, run: Harm) -> bool:
        """Whether a run has a harm of the original."""
        share = run.values.get(measure, 0) / self.runs[0].values[measure]
        is_just_below_threshold = measure.role == "producer" and share >= 0.5  # a group's can be its first join
        return share >= RECURRENCE_SHARE and (
            measure in run.harmful or measure.kind == "stall" or is_just_below_threshold
        )

    def recurrences(self, measure: Measure) -> int:
        """Return how many of the runs as written have a harm."""
        return sum(self.recurs(measure, run) for run in self.runs)

    def is_reduced(self, measure: Measure, changed: Sequence[Harm]) -> bool:
        """Whether the runs with a change have less of a harm. More runs can only turn this to false."""
        before, after = sorted(values_of(measure, self.runs), reverse=True), values_of(measure, changed)
        if len(before) < self.required or not after or len(after) < len(changed):
            return False
        return _exceeds(measure, before[self.required - 1], max(after))

    def is_increased(self, measure: Measure, changed: Sequence[Harm]) -> bool:
        """Whether some run with a change has a harm beyond every run as written. One is enough to warn of it."""
        harmful = values_of(measure, [run for run in changed if measure in run.harmful])
        before = values_of(measure, self.runs)
        if not any(measure in run.harmful for run in self.runs):
            return bool(harmful) and _exceeds(measure, max(harmful), max(before, default=0))
        return len(harmful) == len(changed) and _exceeds(measure, min(harmful), max(before))

    def reduction(self, measure: Measure, changed: Sequence[Harm]) -> float:
        """Return the share of a harm that a change removes, in steps of `SHARE_MIN`."""
        if not self.is_reduced(measure, changed):
            return 0.0
        share = 1 - fmean(values_of(measure, changed)) / fmean(values_of(measure, self.runs))
        return max(1, round(share / SHARE_MIN)) * SHARE_MIN


def values_of(measure: Measure, runs: Sequence[Harm]) -> list[float]:
    """Return a measure's value in each run that has one."""
    return [run.values[measure] for run in runs if measure in run.values]


def _exceeds(measure: Measure, larger: float, smaller: float) -> bool:
    return larger - smaller > max(SHARE_MIN * larger, SECONDS_MIN if measure.is_time else 0)
