"""Gives a check's result its figure and its limit. They explain a verdict, and never decide one."""

from __future__ import annotations

from dataclasses import replace
from math import isfinite
from typing import Literal

from fencepost.analysis.report.result import CheckResult, Margin
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import Scope, Term
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.recovery_watch import RecoveryWatch
from fencepost.scenario.run.checks.verdicts import CheckEvaluator
from fencepost.scenario.run.checks.watches import Watch, scope_of

_GROWING_COUNTS = ("failed", "unknown", "lost", "duplicates", "rebalances", "moved")
"""The final value of such a count is also its highest."""


def margin_of_invariant(result: CheckResult) -> Margin | None:
    """Return the number of violations, with a limit of 0."""
    return None if result.outcome == "unknown" else Margin(result.violation_count, 0)


def margin_of_condition(
    result: CheckResult, check: PlannedCheck, watch: Watch | None, scope: Scope, evaluator: CheckEvaluator
) -> Margin | None:
    """Return the margin of a deadline, or of a comparison of one number with a constant."""
    if result.outcome == "unknown":
        return None
    if isinstance(watch, RecoveryWatch):
        return _of_deadline(result, check, watch, evaluator)
    condition = check.expression
    assert condition is not None
    if len(condition.terms) != 1 or len(condition.constants) != 1:
        return None
    term = condition.terms[0]
    figure, limit = _figure(result, check, term, scope), condition.constants[0](scope)
    if not isinstance(figure, int | float) or not isinstance(limit, int | float) or not isfinite(figure):
        return None
    is_equal = (figure == limit) == (result.outcome == "holds")
    if not term.limit and not is_equal:  # the check excludes one value, which is no limit
        return None
    is_strict = bool(term.limit) and condition.is_strict != (check.kind == "never")
    if term.is_duration:
        return Margin(round(figure / 1000, 6), limit / 1000, "s", _bound(check, term), is_strict)
    return Margin(figure, limit, "", _bound(check, term), is_strict)


def endless_margin(result: CheckResult) -> Margin | None:
    """Return the margin of a limit on a wait that never ends. That of a deadline does not measure the wait."""
    if result.margin is None or result.kind == "eventually":
        return None
    return replace(result.margin, is_lower_bound=True, is_endless=True)


def _figure(result: CheckResult, check: PlannedCheck, term: Term, scope: Scope) -> Value:
    if result.term_values:
        return result.term_values[0][1]
    covers_whole_run = check.kind in ("always", "never") and not check.moments
    if check.kind == "finally" or (covers_whole_run and term.function in _GROWING_COUNTS):
        return term.read(replace(scope, unknown_as_failed="reported"))
    return None


def _bound(check: PlannedCheck, term: Term) -> Literal["upper", "lower", "exact"]:
    if not term.limit:
        return "exact"
    is_upper = (term.limit == "upper") != (check.kind == "never")
    return "upper" if is_upper else "lower"


def _of_deadline(
    result: CheckResult, check: PlannedCheck, watch: RecoveryWatch, evaluator: CheckEvaluator
) -> Margin | None:
    start_us, deadline_us = scope_of(check, evaluator.moments)
    if start_us is None or deadline_us is None:
        return None
    if result.outcome == "holds":
        recovered_us: int | None = watch.recovered_us or start_us  # it may never have been disturbed
    elif watch.recovered_us is None:
        recovered_us = watch.recovered_late_us
    else:
        return None  # it was true in time, but only in a dip
    end_us = max(deadline_us, evaluator.faults_end_us) if recovered_us is None else recovered_us
    figure_s, limit_s = ((time_us - start_us) / US_PER_SECOND for time_us in (end_us, deadline_us))
    return Margin(figure_s, limit_s, "s", is_lower_bound=recovered_us is None)
