"""The searches of a study with a range, which request their runs in rounds."""

from __future__ import annotations

from dataclasses import dataclass, field
from decimal import Decimal

from fencepost.analysis.verdicts import PASS
from fencepost.scenario.study.combinations import Combination, with_range_value
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.ranges.search import Runs, Window, Windows, common_windows, next_step
from fencepost.scenario.study.study import Study


@dataclass
class Search:
    """The search of one combination of the other settings. `start` is that combination at the range's low end."""

    start: Combination
    combinations: dict[Decimal, Combination] = field(default_factory=dict)
    outcomes: dict[Decimal, dict[int, bool]] = field(default_factory=dict)
    answer: Windows | None = None


class Searches:
    """The state of a study with a range. The last run of a round schedules the next round."""

    def __init__(self, study: Study) -> None:
        assert study.span is not None
        self._study, self.span = study, study.span
        low = self.span.text(self.span.low)
        self.all = [Search(each) for each in study.combinations if each.values[study.range_index] == low]
        self.pending: dict[tuple[Combination, int], tuple[Search, Decimal]] = {}
        self._schedule()

    def add(self, run: Outcome) -> None:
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
        return max(len(self.pending), sum(len(self._study.seeds) for search in self.all if search.answer is None))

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
            step = next_step(self.span, self._study.seeds, search.outcomes)
            search.answer = step if isinstance(step, Windows) else None
            if not isinstance(step, Windows):
                self._request(search, step)
        for searches, windows in self.across_variants:  # an edge of one variant is yet to be tried in the others
            ends = {end for window in windows for end in (window.low, window.high)}
            edges = sorted(ends - {self.span.low, self.span.high})
            for search in searches:
                runs = ((edge, seed) for edge in edges for seed in self._study.seeds)
                self._request(
                    search, [(edge, seed) for edge, seed in runs if seed not in search.outcomes.get(edge, ())]
                )

    def _request(self, search: Search, runs: Runs) -> None:
        for value, seed in runs:
            if value not in search.combinations:
                search.combinations[value] = with_range_value(
                    self._study.document, search.start, self._study.range_index, self.span.text(value)
                )
            self.pending[search.combinations[value], seed] = search, value
            search.answer = None
