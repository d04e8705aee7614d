"""Runs a sweep in rounds. A list of values needs one, and a range as many as its searches ask for."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from decimal import Decimal

from fencepost.analysis.verdicts import PASS
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.study.combinations import Combination, SweepPlan, with_range_value
from fencepost.scenario.study.pools.choice import Pool
from fencepost.scenario.study.ranges.missing_check import missing_check_problem
from fencepost.scenario.study.ranges.search import Answer, Runs, Window, common_windows, next_step
from fencepost.scenario.study.runs import MeasuredRun, simulate


@dataclass
class Search:
    """The search of one combination of the other settings. `start` is that combination at the range's low end."""

    start: Combination
    combinations: dict[Decimal, Combination] = field(default_factory=dict)
    outcomes: dict[Decimal, dict[int, bool]] = field(default_factory=dict)
    answer: Answer | None = None


class Searches:
    """The state of a sweep with a range. The last run of a round schedules the next round."""

    def __init__(self, plan: SweepPlan) -> None:
        assert plan.span is not None
        self._plan, self.span = plan, plan.span
        low = self.span.text(self.span.low)
        self.all = [Search(each) for each in plan.combinations if each.values[plan.range_index] == low]
        self.pending: dict[tuple[Combination, int], tuple[Search, Decimal]] = {}
        self._schedule()

    def add(self, run: MeasuredRun) -> None:
        """Record a pending run. Raises ScenarioError if a value of the next round is invalid."""
        search, value = self.pending.pop((run.combination, run.seed))
        search.outcomes.setdefault(value, {})[run.seed] = run.verdict == PASS.run
        if not self.pending:
            self._schedule()

    @property
    def combinations(self) -> list[Combination]:
        """The rows of the table so far, with the values of each search in ascending order."""
        return [search.combinations[value] for search in self.all for value in sorted(search.combinations)]

    @property
    def remaining_runs(self) -> int:
        """An estimate, which is 0 only at the end."""
        return max(len(self.pending), sum(len(self._plan.seeds) for search in self.all if search.answer is None))

    @property
    def across_variants(self) -> list[tuple[list[Search], list[Window]]]:
        """The finished searches that differ only in their variant, with the windows in which all of them work."""
        by_values: dict[tuple[str, ...], list[Search]] = {}
        for search in self.all:
            by_values.setdefault(search.start.values, []).append(search)
        groups = []
        for searches in by_values.values():
            answers = [search.answer for search in searches if search.answer is not None]
            if len(answers) == len(searches) > 1:
                groups.append((searches, common_windows(answers)))
        return groups

    def _schedule(self) -> None:
        for search in self.all:
            step = next_step(self.span, self._plan.seeds, search.outcomes)
            search.answer = step if isinstance(step, Answer) else None
            if not isinstance(step, Answer):
                self._request(search, step)
        for searches, windows in self.across_variants:  # an edge of one variant is yet to be tried in the others
            ends = {end for window in windows for end in (window.low, window.high)}
            edges = sorted(ends - {self.span.low, self.span.high})
            for search in searches:
                runs = ((edge, seed) for edge in edges for seed in self._plan.seeds)
                self._request(
                    search, [(edge, seed) for edge, seed in runs if seed not in search.outcomes.get(edge, ())]
                )

    def _request(self, search: Search, runs: Runs) -> None:
        for value, seed in runs:
            if value not in search.combinations:
                search.combinations[value] = with_range_value(self._plan, search.start, self.span.text(value))
            self.pending[search.combinations[value], seed] = search, value
            search.answer = None


def run_all(
    sweep: SweepPlan, run_round: Callable[[Iterable[tuple[Combination, int]]], Iterable[MeasuredRun]]
) -> Iterator[MeasuredRun]:
    """Yield the runs as they end. Raises ScenarioError for a range that no check can decide."""
    if sweep.span is None:
        yield from run_round(sweep.runs())
        return
    if sweep.unchecked:
        samples = run_round((combination, sweep.seeds[0]) for combination in sweep.unchecked)
        plans = [make_plan(sweep.document, each.variant, each.overrides) for each in sweep.unchecked]
        raise ScenarioError([missing_check_problem(plans[0].variant, [run.figures for run in samples], plans)])
    searches = Searches(sweep)
    while searches.pending:
        for run in run_round(list(searches.pending)):
            yield run
            searches.add(run)


def simulate_all(sweep: SweepPlan, pool: Pool) -> Iterator[MeasuredRun]:
    """Like `run_all`, in the simulator."""
    return run_all(sweep, lambda runs: pool.map_unordered(simulate, ((sweep.document, *run) for run in runs)))
