"""Tries a candidate in every variant, at the full load.

A failure wastes all runs before it. So the runs come in *passes*, and those that are likeliest to fail are first.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import NamedTuple

from fencepost.scenario.tune.cases import SearchSpace, plain_cases
from fencepost.scenario.tune.probing import EARLY_SEEDS, Probe, cases_of
from fencepost.scenario.tune.settings import Configuration, assignments_of
from fencepost.scenario.tune.trials import Case, TuneTrial

BRIEF_SEEDS = 3
"""They confirm a kind of standard failure whose waits stay below half of their limits."""

_Variants = list[str | None]


class Representatives(NamedTuple):
    """The tightest case of each variant or kind of failure that the search did not need."""

    close: Sequence[Case]
    """Those that are near a limit, with the candidate or without it."""
    distant: Sequence[Case]


class Confirmation:
    """The runs that a `candidate` must pass. `searched` are the cases on which it was found."""

    def __init__(self, space: SearchSpace, probe: Probe, candidate: Configuration, searched: Sequence[Case]) -> None:
        self._space, self._probe, self._candidate, self._searched = space, probe, candidate, searched
        self._added = space.added_failures(assignments_of(candidate))
        self._kinds = {**space.failure_kinds, **self._added}

    def first_failures(self) -> list[TuneTrial]:
        """Return the trials that fail first, the worst first. There are none if the candidate is confirmed."""
        for cases in self._passes():
            if failure := self._probe.first_failure(self._candidate, cases):
                return [failure]
        return []

    def _passes(self) -> Iterator[list[Case]]:
        """Each pass may assume that those before it had no failure. The last three define a confirmation."""
        seeds = self._space.seeds
        yield cases_of(self._suspect(), seeds[:BRIEF_SEEDS])
        yield cases_of(self._tight_suspects(), seeds[:EARLY_SEEDS])
        yield cases_of(self._failing_or_untried_as_written(), seeds[:1])
        yield cases_of(self._all(), seeds[:1])
        yield cases_of(self._tight_suspects_and_their_kinds(), seeds)
        yield cases_of(self._all(), seeds[:BRIEF_SEEDS])
        yield plain_cases(self._space, self._candidate)
        yield cases_of(self._near_limits(), seeds)

    def _all(self) -> _Variants:
        """Those of the scenario as written, and the standard failures that only the candidate has."""
        return [*self._space.variants, *self._added]

    def _needed(self) -> _Variants:
        """All but the redundant variants that have never failed."""
        searched = {case.variant for case in self._searched}
        return [each for each in self._all() if each in searched or each not in self._space.redundant_variants]

    def _suspect(self) -> _Variants:
        """The variants of the search, and the scenario's own, which its author expects to be hard."""
        searched = {case.variant for case in self._searched}
        return [each for each in self._needed() if each in searched or each not in self._kinds]

    def _failing_or_untried_as_written(self) -> _Variants:
        return [*self._failing_as_written(), *self._added]

    def _failing_as_written(self) -> _Variants:
        failed = self._probe.failed({}, cases_of(self._space.variants, self._space.seeds[:1]))
        return [trial.run.case.variant for trial in failed]

    def _tight_suspects(self) -> _Variants:
        return self._tight(self._suspect())

    def _tight_suspects_and_their_kinds(self) -> _Variants:
        """A rare failure of one target can strike another target of that kind on a later seed."""
        suspects = self._suspect()
        kinds = {self._kinds[each] for each in suspects if each in self._kinds}
        return self._tight([each for each in self._all() if each in suspects or self._kinds.get(each) in kinds])

    def _near_limits(self) -> _Variants:
        """The needed variants, without the brief kinds of failure."""
        brief_kinds = self.brief_kinds()
        return [each for each in self._needed() if self._kinds.get(each) not in brief_kinds]

    def _tight(self, variants: _Variants) -> _Variants:
        """Return those that are not known to be far from their limits."""
        tight = {trial.run.case.variant for trial in self._brief_trials(variants) if not trial.is_far_from_limits}
        return [each for each in variants if each in tight]

    def _brief_trials(self, variants: _Variants) -> list[TuneTrial]:
        return self._probe.trials(self._candidate, cases_of(variants, self._space.seeds[:BRIEF_SEEDS]))

    def brief_kinds(self) -> set[str]:
        """Return the kinds of failure that are far from every limit. One that has failed on a later seed is not."""
        failed_late = [case.variant for case in self._searched if case.seed not in self._space.seeds[:BRIEF_SEEDS]]
        near = [*self._tight(list(self._kinds)), *failed_late]
        return set(self._kinds.values()) - {self._kinds.get(variant) for variant in near}

    def representatives(self) -> Representatives:
        """Return the cases that may limit a window, besides those of the search."""
        loosest_first = sorted(self._brief_trials(self._needed()), key=attrgetter("limit_share"))
        tightest = {self._group_of(trial.run.case.variant): trial.run.case for trial in loosest_first}
        searched = {self._group_of(case.variant) for case in self._searched}
        others = [case for group, case in tightest.items() if group not in searched]
        far_kinds = self.brief_kinds() - set(map(self._group_of, self._failing_as_written()))
        distant = [case for case in others if self._kinds.get(case.variant) in far_kinds]
        return Representatives([case for case in others if case not in distant], distant)

    def _group_of(self, variant: str | None) -> str | None:
        """Return the kind of a standard failure, or else the variant itself."""
        return self._kinds.get(variant, variant)
