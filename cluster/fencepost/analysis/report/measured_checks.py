"""What a table of many runs needs of one run's checks: the figure that decided each, and why one failed."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.report.check_findings import is_limit
from fencepost.analysis.report.failures import blamed_settings, failures_of
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.report.result import CheckOutcome, CheckResult, Margin, RunResult


class Explanation(NamedTuple):
    """Why a check was not as expected. `finding` and `cause` are those of a `Failure`."""

    finding: str
    cause: str = ""
    observed: str = ""
    """The value or the violation alone."""
    settings: tuple[str, ...] = ()
    """Those that decided the longest part of its wait."""


class MeasuredCheck(NamedTuple):
    """One check of a run. It has an `explanation` unless it was as expected."""

    id: str
    outcome: CheckOutcome
    explanation: Explanation | None = None
    margin: Margin | None = None
    figures: tuple[Figure, ...] = ()
    """The figures that decided it. The first is that of its margin."""
    condition: str = ""
    limited_time: str = ""
    """If it limits a time, the title of that time."""
    replaced_figures: tuple[Figure, ...] = ()
    """If a column with its ID shows its margin, the figures of its terms."""

    @property
    def has_failed(self) -> bool:
        """Whether it was decided, and not as expected."""
        return self.explanation is not None and self.outcome != "unknown"

    @property
    def excess(self) -> float:
        """How far it is beyond its limit, as a share of that limit, so that different checks compare."""
        return 0 if self.margin is None else self.margin.excess / (abs(self.margin.limit) or 1)


def measured_checks(result: RunResult, figures: Figures) -> tuple[MeasuredCheck, ...]:
    """Return the checks that have a margin, or were not as expected. The undecided ones are last."""
    checks = (check for check in result.checks if check.expected != "any")
    kept = [check for check in checks if check.margin is not None or not check.is_as_expected]
    kept.sort(key=lambda check: check.outcome == "unknown")
    in_tables = figures.for_table()
    return tuple(_measured(check, result, in_tables) for check in kept)


def with_margins(figures: Figures, checks: Iterable[MeasuredCheck]) -> Figures:
    """Add what only the margins of some checks have: the time until a recovery, or that a wait has no end."""
    values, lower_bounds, endless = dict(figures.values), set(figures.lower_bounds), set(figures.endless)
    for check in checks:
        if check.margin is None or not check.figures:
            continue
        figure, margin = check.figures[0], check.margin
        if margin.is_endless:
            endless.add(figure)
        if figure not in values:
            values[figure] = round(margin.figure * 1000, 3) if figure.is_time else margin.figure
            lower_bounds.update([figure] if margin.is_lower_bound else [])
    return replace(figures, values=values, lower_bounds=frozenset(lower_bounds), endless=frozenset(endless))


def _measured(check: CheckResult, result: RunResult, figures: Figures) -> MeasuredCheck:
    explanation = None if check.is_as_expected else _explanation(check, result)
    condition = f"{check.kind} {check.statement}"
    return MeasuredCheck(
        check.id, check.outcome, explanation, check.margin, _figures(check, figures), condition, _limited_time(check)
    )


def _explanation(check: CheckResult, result: RunResult) -> Explanation:
    (failure,) = failures_of(replace(result, checks=(check,)))
    observed = check.observed or next(iter(check.violations), check.detail)
    return Explanation(failure.finding, failure.cause, observed, blamed_settings(check, result))


def _figures(check: CheckResult, measured: Figures) -> tuple[Figure, ...]:
    """A check's own terms are more exact than the figures that it is about."""
    if check.kind == "eventually" and check.margin is not None:
        return (Figure("checked_time", f"time until {check.id}"),)
    if check.term_values:
        return tuple(term for term, _ in check.term_values)
    if about := [figure for figure in check.figures if figure in measured.values]:
        return (about[0],)
    if check.margin is None:
        return ()
    if check.margin.unit == "s":
        return (Figure("checked_time", check.id),)
    return (Figure("checked_value", check.id),)


def _limited_time(check: CheckResult) -> str:
    margin = check.margin
    if margin is None or margin.unit != "s" or margin.limit <= 0 or not is_limit(check):
        return ""
    return check.limited_waits[-1][1].title if check.limited_waits else check.statement
