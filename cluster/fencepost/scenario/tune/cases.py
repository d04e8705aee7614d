"""Chooses the few cases on which a search works, because trying each configuration in all of them would be slow."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from math import isclose
from typing import Protocol

from fencepost.scenario.tune.probing import Probe
from fencepost.scenario.tune.repair import Advisor
from fencepost.scenario.tune.settings import Assignments, Configuration, assignments_of
from fencepost.scenario.tune.trials import Case, TuneTrial

_SCREENING_TOLERANCE = 0.25


class SearchSpace(Advisor, Protocol):
    """What the search knows of a scenario."""

    seeds: Sequence[int]
    variants: Sequence[str | None]
    failure_kinds: Mapping[str | None, str]
    """The kind of each variant that is a standard failure."""
    redundant_variants: Collection[str | None]
    """Those without faults, and with no check that the standard failures lack. They are confirmed on `BRIEF_SEEDS`."""
    screenable_variants: Collection[str | None]

    def added_failures(self, assignments: Assignments) -> Mapping[str | None, str]:
        """Return the kind of each standard failure that is a variant only with some settings."""

    def plain_cases_of(self, variant: str | None) -> Sequence[Case]:
        """Return the cases in which `fencepost run` tries a variant by default."""


def plain_cases(space: SearchSpace, configuration: Configuration) -> list[Case]:
    """Return the cases of a *plain run*: all that `fencepost run` tries by default with a configuration.

    With standard failures, that omits the run without any.
    """
    variants = [each for each in space.variants if each is not None or not space.failure_kinds]
    variants += space.added_failures(assignments_of(configuration))
    return [case for variant in variants for case in space.plain_cases_of(variant)]


class WorkingCases:
    """The cases in which the scenario as it is, or a candidate, has failed."""

    def __init__(self, space: SearchSpace, probe: Probe) -> None:
        self._space, self._probe = space, probe
        self._is_screened: dict[str | None, bool] = {}
        self.all: Sequence[Case] = ()

    def add(self, configuration: Configuration, failed: Sequence[TuneTrial]) -> None:
        """Add the cases in which a configuration failed worst, at a lower load if it fails there too."""
        added = []
        for trial in self._probe.trials(configuration, self.cheapest(self._distinct(failed))):
            case = trial.run.case
            if not trial.failures:
                self._is_screened[case.variant] = False
                case = case._replace(is_screened=False)
            added.append(case)
        self.all = (*self.all, *added)

    def cheapest(self, cases: Sequence[Case]) -> list[Case]:
        """Screen a variant at a lower load only if its checks have about the same figures there."""
        space, variants = self._space, dict.fromkeys(case.variant for case in cases)
        new = [each for each in variants if each in space.screenable_variants and each not in self._is_screened]
        for screened in self._probe.trials({}, [Case(variant, space.seeds[0], is_screened=True) for variant in new]):
            (full,) = self._probe.trials({}, [screened.run.case._replace(is_screened=False)])
            self._is_screened[full.run.case.variant] = _is_alike(screened, full)
        return [case._replace(is_screened=self._is_screened.get(case.variant, False)) for case in cases]

    def _distinct(self, failed: Iterable[TuneTrial]) -> list[Case]:
        """Return each variant's first case. One standard failure stands for all with its check and its main cause."""
        own_variants = set(self._space.variants).difference(self._space.failure_kinds)
        first: dict[object, Case] = {}
        for trial in failed:
            case = trial.run.case
            if case.variant in own_variants:
                first.setdefault(case.variant, case)
                continue
            cause = trial.main_configs[0].name if trial.main_configs else ""
            for check in trial.failures:
                first.setdefault((check.id, cause), case)
        return list(dict.fromkeys(first.values()))


def _is_alike(screened: TuneTrial, full: TuneTrial) -> bool:
    def outcomes(trial: TuneTrial) -> list[tuple[str, bool, bool]]:
        return [(check.id, check.passes, bool(check.margin and check.margin.is_endless)) for check in trial.checks]

    if outcomes(screened) != outcomes(full):
        return False
    return all(
        isclose(one.margin.figure, other.margin.figure, abs_tol=_SCREENING_TOLERANCE * abs(other.margin.limit))
        or isclose(one.margin.figure, other.margin.figure, rel_tol=_SCREENING_TOLERANCE)
        for one, other in zip(screened.checks, full.checks, strict=True)
        if one.margin and other.margin
    )
