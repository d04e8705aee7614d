"""States what the searches of a range found."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal

from fencepost.analysis.cluster.wording import count, listed
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS, VerdictWords
from fencepost.base.plain_text import shown
from fencepost.scenario.sweep.combinations import Combination, SweepPlan
from fencepost.scenario.sweep.ranges import ValueRange
from fencepost.scenario.sweep.rounds import Search
from fencepost.scenario.sweep.runs import CRASHED, MeasuredRun
from fencepost.scenario.sweep.search import Answer

_VERDICTS = {"threshold": PASS, "all": PASS, "none": FAIL, "not monotonic": INCONCLUSIVE}


@dataclass(frozen=True, slots=True)
class RangeResult:
    """One search with its runs. `name` is the range's heading, and `label` names the other settings, if any."""

    name: str
    label: str
    span: ValueRange
    plan: SweepPlan
    search: Search
    runs: Mapping[Combination, Sequence[MeasuredRun]]

    @property
    def verdict(self) -> VerdictWords:
        """A search passes if it found values that work."""
        return INCONCLUSIVE if self.search.answer is None else _VERDICTS[self.search.answer.kind]

    @property
    def threshold(self) -> str:
        """The last value that works, or an empty string if there is no such boundary."""
        answer = self.search.answer
        return "" if answer is None or answer.working is None else self.span.text(answer.working)

    @property
    def working_runs(self) -> list[MeasuredRun]:
        """The runs of the values that work."""
        return [run for value in self._values(working=True) for run in self._runs_at(value)]

    @property
    def nearest_failure(self) -> MeasuredRun | None:
        """A run just beyond the threshold that did not end as expected."""
        answer = self.search.answer
        return None if answer is None or answer.failing is None else self._bad_runs(answer.failing)[0]

    def extent(self) -> str:
        """Return the values that work, such as `from linger.ms=5`. Only for a search that passed."""
        match self.search.answer:
            case Answer("threshold", Decimal() as working, Decimal() as failing):
                return f"{'from' if working > failing else 'up to'} {self.name}={self.threshold}"
        return f"throughout {self._whole_range}"

    def conclusion(self) -> str:
        """Return the reason for the verdict."""
        if self.search.answer is None:
            return f"the search of {self._whole_range} did not finish."
        if self.search.answer.kind == "none":
            return f"no value tried in {self._whole_range} works."
        if self.search.answer.kind == "not monotonic":
            return f"the results are not monotonic, so {self.name} has no threshold."
        return f"the checks {'end as expected' if self.plan.expects_violation else 'hold'} {self.extent()}."

    def headline(self) -> str:
        """Return the answer, the evidence against the next value, and the scenario's own value."""
        own = self.search.start.own_value
        own_text = f"The scenario has {own}." if own else "The scenario does not set it."
        text = f"{self._finding()} {own_text}"
        return shown(f"{self.label}: {text}" if self.label else text)

    def _finding(self) -> str:
        holds = "Every check ends as expected" if self.plan.expects_violation else "Every check holds"
        seeds, tried = len(self.plan.seeds), count(len(self.search.outcomes), "value")
        match self.search.answer:
            case None:
                return f"The search of {self._whole_range} has no answer yet."
            case Answer("threshold", _, Decimal() as failing):
                return f"{holds} {self.extent()}, on {seeds} of {seeds} seeds. With {self._failure(failing)}."
            case Answer("all"):
                return f"{holds} at all {tried} tried in {self._whole_range}, and at both ends on {seeds} seeds."
            case Answer("none"):
                ends = f"With {self._failure(self.span.low)} seeds, and with {self._failure(self.span.high)}."
                return f"No value works among the {tried} tried in {self._whole_range}. {ends}"
        confirmed = [value for value in self._values(working=True) if len(self.search.outcomes[value]) == seeds]
        good, bad = (listed([*map(self.span.text, values)]) for values in (confirmed, self._values(working=False)))
        return f"The results are not monotonic, so {self.name} has no threshold. {holds} with {good}, but not {bad}."

    def _failure(self, value: Decimal) -> str:
        """Such as `9500, no-errors fails on 1 of 20`."""
        bad = self._bad_runs(value)
        if bad[0].unexpected_checks:
            check, outcome = bad[0].unexpected_checks[0]
            bad = [run for run in bad if (check, outcome) in run.unexpected_checks]
            predicate = {"violated": "fails", "holds": "holds unexpectedly"}.get(outcome, "is inconclusive")
            problem = f"{check} {predicate}"
        else:
            bad = [run for run in bad if run.verdict == bad[0].verdict]
            problem = "the run crashes" if bad[0].verdict == CRASHED else "the run is inconclusive"
        return f"{self.span.text(value)}, {problem} on {len(bad)} of {len(self._runs_at(value))}"

    @property
    def _whole_range(self) -> str:
        return f"{self.name}={self.span.text(self.span.low)}..{self.span.text(self.span.high)}"

    def _values(self, *, working: bool) -> list[Decimal]:
        return [value for value in sorted(self.search.outcomes) if all(self.search.outcomes[value].values()) == working]

    def _runs_at(self, value: Decimal) -> Sequence[MeasuredRun]:
        return self.runs[self.search.combinations[value]]

    def _bad_runs(self, value: Decimal) -> list[MeasuredRun]:
        """Return a value's runs that did not end as expected, failures first."""
        bad = [run for run in self._runs_at(value) if run.verdict != PASS.run]
        return sorted(bad, key=lambda run: (run.verdict != FAIL.run, run.seed))


def conclusion_of(results: Sequence[RangeResult]) -> str:
    """Return the reason for the verdict of all searches."""
    if len(results) == 1:
        return shown(results[0].conclusion())
    passed = sum(result.verdict is PASS for result in results)
    return shown(f"{passed} of {len(results)} combinations have a safe range of {results[0].name}.")
