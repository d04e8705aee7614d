"""States what the searches of a range found."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal

from fencepost.analysis.report.measured_checks import MeasuredCheck
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS, VerdictWords
from fencepost.analysis.wording import count, listed
from fencepost.base.plain_text import shown
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.outcome import CRASHED, Outcome, severity
from fencepost.scenario.study.ranges.rounds import Search
from fencepost.scenario.study.ranges.search import Window
from fencepost.scenario.study.ranges.values import ValueRange
from fencepost.scenario.study.study import Study

_VERDICTS = {"threshold": PASS, "all": PASS, "none": FAIL, "not monotonic": INCONCLUSIVE}


@dataclass(frozen=True, slots=True)
class RangeResult:
    """One search with its runs. `name` is the range's heading, and `label` names the other settings, if any."""

    name: str
    label: str
    span: ValueRange
    study: Study
    search: Search
    runs: Mapping[Combination, Sequence[Outcome]]

    @property
    def verdict(self) -> VerdictWords:
        """A search passes if every value works, or every value on one side of a threshold."""
        return INCONCLUSIVE if self.search.answer is None else _VERDICTS[self.search.answer.kind]

    @property
    def threshold(self) -> str:
        """The last value that works, or an empty string if there is no such boundary."""
        answer = self.search.answer
        return self.edges[0] if answer is not None and answer.kind == "threshold" else ""

    @property
    def edges(self) -> list[str]:
        """The values that work next to one that does not."""
        return [self.span.text(working) for working, _ in self._boundaries]

    @property
    def windows(self) -> list[tuple[str, str]]:
        """The lowest and the highest value of each stretch that works."""
        windows = () if self.search.answer is None else self.search.answer.windows
        return [(self.span.text(window.low), self.span.text(window.high)) for window in windows]

    @property
    def working_runs(self) -> list[Outcome]:
        """The runs of the values that work."""
        working = (value for value, by_seed in sorted(self.search.outcomes.items()) if all(by_seed.values()))
        return [run for value in working for run in self._runs_at(value)]

    @property
    def nearest_failure(self) -> Outcome | None:
        """A run just beyond the first boundary that did not end as expected."""
        return next((self._bad_runs(failing)[0] for _, failing in self._boundaries), None)

    @property
    def worst_run(self) -> Outcome:
        """The worst run of any value. Only for a search that has an answer."""
        return max((run for value in self.search.outcomes for run in self._runs_at(value)), key=severity)

    @property
    def decisive_combinations(self) -> list[Combination]:
        """The ends of the range, and the values on both sides of each boundary."""
        values = {self.span.low, self.span.high}.union(*self._boundaries)
        return [combination for value, combination in self.search.combinations.items() if value in values]

    def extent(self) -> str:
        """Return the values that work, such as `from linger.ms=5`. Only for a search that found some."""
        match self._boundaries:
            case []:
                return f"throughout {self._whole_range}"
            case [(working, failing)]:
                return f"{'from' if working > failing else 'up to'} {self.name}={self.threshold}"
        return f"with {self.name}={listed([low if low == high else f'{low}..{high}' for low, high in self.windows])}"

    def conclusion(self) -> str:
        """Return the reason for the verdict."""
        if self.search.answer is None:
            return f"the search of {self._whole_range} did not finish."
        if self.search.answer.kind == "none":
            return f"no value tried in {self._whole_range} works."
        finding = f"the checks {'end as expected' if self.study.expects_violation else 'hold'} {self.extent()}"
        if self.search.answer.kind == "not monotonic":
            return f"the results are not monotonic, so there is no threshold: {finding}."
        return f"{finding}."

    def headline(self) -> list[str]:
        """Return the answer, and then its evidence with the scenario's own value."""
        own = self.search.start.own_value
        own_text = f"The scenario has {own}." if own else "The scenario does not set it."
        if self.search.start.is_default:
            own_text = f"The default is {own}."
        finding, evidence = self._finding()
        return [shown(f"{self.label}: {finding}" if self.label else finding), shown(f"{evidence} {own_text}".lstrip())]

    def _finding(self) -> tuple[str, str]:
        holds = "Every check ends as expected" if self.study.expects_violation else "Every check holds"
        seeds, tried = len(self.study.seeds), count(len(self.search.outcomes), "value")
        if self.search.answer is None:
            return f"The search of {self._whole_range} has no answer yet.", ""
        match self.search.answer.kind:
            case "all":
                return f"{holds} at all {tried} tried in {self._whole_range}, and at both ends on {seeds} seeds.", ""
            case "none":
                ends = f"With {self._failure(self.span.low)} seeds, and with {self._failure(self.span.high)}."
                return f"No value works among the {tried} tried in {self._whole_range}.", ends
        _, failing = self._boundaries[0]
        failure = f"With {self._failure(failing)}."
        if self.threshold:
            return f"{holds} {self.extent()}, on {seeds} of {seeds} seeds.", failure
        return f"The results are not monotonic. {holds} {self.extent()}.", failure

    def _failure(self, value: Decimal) -> str:
        """Such as `9500, no-errors fails on 1 of 20`."""
        bad = self._bad_runs(value)
        if bad[0].unexpected_checks:
            first = bad[0].unexpected_checks[0]
            bad = [run for run in bad if _has_same(run, first)]
            predicate = {"violated": "fails", "holds": "holds unexpectedly"}.get(first.outcome, "is inconclusive")
            problem = f"{first.id} {predicate}"
        else:
            bad = [run for run in bad if run.verdict == bad[0].verdict]
            problem = "the run crashes" if bad[0].verdict == CRASHED else "the run is inconclusive"
        return f"{self.span.text(value)}, {problem} on {len(bad)} of {len(self._runs_at(value))}"

    @property
    def _whole_range(self) -> str:
        return f"{self.name}={self.span.text(self.span.low)}..{self.span.text(self.span.high)}"

    @property
    def _boundaries(self) -> list[tuple[Decimal, Decimal]]:
        return [] if self.search.answer is None else self.search.answer.boundaries

    def _runs_at(self, value: Decimal) -> Sequence[Outcome]:
        return self.runs[self.search.combinations[value]]

    def _bad_runs(self, value: Decimal) -> list[Outcome]:
        """Return a value's runs that did not end as expected, the worst first."""
        bad = [run for run in self._runs_at(value) if run.verdict != PASS.run]
        return sorted(bad, key=severity, reverse=True)


def _has_same(run: Outcome, check: MeasuredCheck) -> bool:
    return any(own.id == check.id and own.outcome == check.outcome for own in run.unexpected_checks)


def common_sentence(name: str, span: ValueRange, windows: Sequence[Window], others: Sequence[str]) -> str:
    """Return where all variants work. `others` are the values of the other varied settings."""
    texts = ["..".join(dict.fromkeys(map(span.text, (window.low, window.high)))) for window in windows]
    finding = (
        f"All variants pass with {name}={listed(texts)}." if texts else f"No {name} that was tried suits all variants."
    )
    return shown(f"{', '.join(others)}: {finding}" if others else finding)


def conclusion_of(results: Sequence[RangeResult]) -> str:
    """Return the reason for the verdict of all searches."""
    if len(results) == 1:
        return shown(results[0].conclusion())
    passed = sum(result.verdict is PASS for result in results)
    return shown(f"{passed} of {len(results)} combinations have a safe range of {results[0].name}.")
