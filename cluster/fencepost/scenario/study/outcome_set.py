"""Collects the outcomes of a study, in any order."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import replace
from typing import Any, TypeVar

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.measured_checks import MeasuredCheck
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.ranges.rounds import Searches
from fencepost.scenario.study.study import Study

_Value = TypeVar("_Value", bound=Hashable)


class OutcomeSet:
    """The finished runs of a study. With a range, `searches` has the values that it has tried."""

    def __init__(self, study: Study, outcomes: Iterable[Outcome] = ()) -> None:
        self.study = study
        self.searches = None if study.span is None else Searches(study)
        self.count = 0
        self.figures: set[Figure] = set()
        """Those that any run has measured."""
        self._by_combination: dict[Combination, list[Outcome]] = {}
        self._shared_values: dict[Hashable, Any] = {}
        for outcome in outcomes:
            self.add(outcome)

    def add(self, outcome: Outcome) -> None:
        """Keep a finished run."""
        outcome = self._compact(outcome)
        self.figures.update(outcome.figures.with_applications().values)
        self._by_combination.setdefault(outcome.combination, []).append(outcome)
        self.count += 1
        if self.searches is not None:
            self.searches.add(outcome)

    @property
    def expected_count(self) -> int:
        """The number of runs of the whole study. Until a range has its answers, it is an estimate."""
        return self.study.run_count if self.searches is None else self.count + self.searches.remaining_runs

    @property
    def is_complete(self) -> bool:
        """Whether all runs have finished."""
        return self.count == self.expected_count

    def by_combination(self) -> dict[Combination, list[Outcome]]:
        """Return the runs of each combination by seed, also of those that have none yet."""
        combinations = self.study.combinations if self.searches is None else self.searches.combinations
        return {each: sorted(self._by_combination.get(each, ()), key=lambda run: run.seed) for each in combinations}

    def all(self) -> list[Outcome]:
        """Return the runs by combination and seed."""
        return [outcome for outcomes in self.by_combination().values() for outcome in outcomes]

    def unfinished(self) -> Iterator[tuple[Combination, str]]:
        """Yield each combination with a run that crashed or is missing, and the reason."""
        for combination, outcomes in self.by_combination().items():
            if error := next((outcome.error for outcome in outcomes if outcome.error), ""):
                yield combination, error
            elif len(outcomes) < len(self.study.seeds):
                yield combination, "the command ended before this run did"

    def _compact(self, outcome: Outcome) -> Outcome:
        """A run arrives with its own copies of what all runs have in common, which would be most of its memory."""
        share, figures = self._shared, outcome.figures
        figures = replace(
            figures,
            values={share(figure): value for figure, value in figures.values.items()},
            periods={share(figure): periods for figure, periods in figures.periods.items()},
            harmful=share(figures.harmful),
            lower_bounds=share(figures.lower_bounds),
            endless=share(figures.endless),
            limited_waits=share(figures.limited_waits),
        )
        return replace(
            outcome,
            combination=share(outcome.combination),
            verdict=share(outcome.verdict),
            figures=figures,
            checks=tuple(map(self._compact_check, outcome.checks)),
            findings=share(outcome.findings),
            qualified_label=share(outcome.qualified_label),
            qualified_word=share(outcome.qualified_word),
            remarks=share(outcome.remarks),
        )

    def _compact_check(self, check: MeasuredCheck) -> MeasuredCheck:
        fields: Iterable[Any] = map(self._shared, check)
        return MeasuredCheck(*fields)

    def _shared(self, value: _Value) -> _Value:
        shared: _Value = self._shared_values.setdefault(value, value)
        return shared
