"""Looks up the trials that a search needs, and finds how far one setting can move.

No function of the search waits for a run. A lookup that lacks trials raises `MissingTrialsError`, and the search starts
again once they have run. So its result depends only on the trials, and never on the order in which they ended.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from decimal import Decimal
from typing import NamedTuple, TypeAlias, TypeVar

from fencepost.scenario.tune.settings import Configuration, Number, assignments_of, changed
from fencepost.scenario.tune.trials import Case, RunSpec, TuneTrial

EARLY_SEEDS = 8
"""Settings that fail usually do so on one of this many seeds, so these run before the others."""

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")

Trials: TypeAlias = Mapping[RunSpec, TuneTrial]


class CheckName(NamedTuple):
    """A check in one variant."""

    variant: str | None
    id: str


Penalties: TypeAlias = Mapping[CheckName, float]
"""The worst penalty of each check that fails."""


class Edge(NamedTuple):
    """A value that works. Its neighbor `beyond` fails in `case`, unless no value failed."""

    value: Decimal
    beyond: Decimal | None = None
    case: Case | None = None


class MissingTrialsError(Exception):
    """The search continues when it has the trials of `runs`. Each `series` among them may end at its first failure."""

    def __init__(self, runs: Iterable[RunSpec], series: Sequence[Sequence[RunSpec]] = ()) -> None:
        self.runs, self.series = list(dict.fromkeys(runs)), series


def in_parallel(function: Callable[[_Item], _Result], items: Iterable[_Item]) -> list[_Result]:
    """Call a function with each item, and request the trials that all calls lack in one round."""
    results: list[_Result] = []
    missing: list[RunSpec] = []
    series: list[Sequence[RunSpec]] = []
    for item in items:
        try:
            results.append(function(item))
        except MissingTrialsError as error:
            missing += error.runs
            series += error.series
    if missing:
        raise MissingTrialsError(missing, series)
    return results


def cases_of(variants: Collection[str | None], seeds: Iterable[int]) -> list[Case]:
    """Return some variants on some seeds, ordered by seed."""
    return [Case(variant, seed) for seed in seeds for variant in variants]


def siblings_of(case: Case, seeds: Iterable[int]) -> list[Case]:
    """Return a case on some seeds."""
    return [case._replace(seed=seed) for seed in seeds]


def penalties_of(trials: Iterable[TuneTrial]) -> Penalties:
    """Return the checks that fail in some trials."""
    penalties: dict[CheckName, float] = {}
    for trial in trials:
        for check in trial.failures:
            name = CheckName(trial.run.case.variant, check.id)
            penalties[name] = max(check.penalty, penalties.get(name, 0))
    return penalties


class Probe:
    """The trials so far. Each method raises MissingTrialsError."""

    def __init__(self, trials: Trials) -> None:
        self._trials = trials

    def trials(self, configuration: Configuration, cases: Iterable[Case]) -> list[TuneTrial]:
        """Return a configuration's trial in each case."""
        assignments = assignments_of(configuration)
        runs = [RunSpec(assignments, case) for case in cases]
        if missing := [run for run in runs if run not in self._trials]:
            raise MissingTrialsError(missing)
        return [self._trials[run] for run in runs]

    def failed(self, configuration: Configuration, cases: Iterable[Case]) -> list[TuneTrial]:
        """Return the trials that fail, the worst first."""
        failed = [trial for trial in self.trials(configuration, cases) if trial.failures]
        return sorted(failed, key=lambda trial: -max(check.penalty for check in trial.failures))

    def first_failure(self, configuration: Configuration, cases: Iterable[Case]) -> TuneTrial | None:
        """Return the trial of the first case that fails. The cases after it need not run."""
        assignments = assignments_of(configuration)
        missing = []
        for run in (RunSpec(assignments, case) for case in cases):
            if run not in self._trials:
                missing.append(run)
            elif self._trials[run].failures:
                if not missing:
                    return self._trials[run]
                break
        if missing:
            raise MissingTrialsError(missing, [missing])
        return None

    def penalties(self, configuration: Configuration, cases: Iterable[Case]) -> Penalties:
        """Return the checks that fail in some cases."""
        return penalties_of(self.trials(configuration, cases))


class Axis(NamedTuple):
    """The values of one setting, with the other settings as in `configuration`."""

    probe: Probe
    configuration: Configuration
    setting: Number

    @property
    def value(self) -> Decimal:
        """The setting's value in the configuration, which must have one."""
        return self.configuration[self.setting]

    def start_towards(self, target: Decimal) -> Decimal:
        """Return the value from which a move to `target` starts, also if the configuration leaves the setting alone."""
        is_changed = self.setting in self.configuration
        return self.setting.nearest(self.value) if is_changed else self.setting.origin(target)

    def at(self, value: Decimal) -> Configuration:
        """Return the configuration with a value."""
        return changed(self.configuration, self.setting, value)

    def failed(self, value: Decimal, cases: Iterable[Case]) -> list[TuneTrial]:
        """Return the trials that fail at a value, the worst first."""
        return self.probe.failed(self.at(value), cases)

    def edge(
        self,
        start: Decimal,
        end: Decimal,
        cases: Sequence[Case],
        *,
        seeds: Sequence[int] = (),
        counts: Callable[[CheckName], bool] = lambda _: True,
    ) -> Edge:
        """Move from `start`, which works, towards `end`, as far as every case passes.

        Only the worst case is bisected. The result is then tried in all cases, and on `seeds` in that case's variant.
        A failure there continues the bisection. `counts` selects the checks that must pass.
        """

        def worst_case(value: Decimal, among: Iterable[Case]) -> Case | None:
            failed = self.failed(value, among)
            return next((trial.run.case for trial in failed if any(map(counts, penalties_of([trial])))), None)

        edge = Edge(end)
        while edge.value != start:
            siblings = siblings_of(edge.case, seeds) if edge.case else []
            case = worst_case(edge.value, [*cases, *siblings[:EARLY_SEEDS]]) or worst_case(edge.value, siblings)
            if case is None:
                break
            good, bad = start, edge.value
            while (middle := self.setting.span.between(min(good, bad), max(good, bad))) is not None:
                good, bad = (good, middle) if worst_case(middle, [case]) else (middle, bad)
            edge = Edge(good, bad, case)
        return edge
