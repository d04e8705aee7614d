"""Applies a check to each firing of a repeated step.

The stated check covers the first firing. Each later one adds a copy with its own window, which is watched, evaluated
and doubted like any other check. The worst of their results is the result of the stated check.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from operator import attrgetter

from fencepost.analysis.report import CheckResult
from fencepost.scenario.language.planning.plan import PlannedCheck, PlannedStep, StepTime
from fencepost.scenario.run.checks.checked_figures import with_window, worst_values
from fencepost.scenario.run.checks.doubts import Found, settle
from fencepost.scenario.run.checks.watches import StepTimes, scope_of

_WORST_FIRST = ("violated", "unknown", "holds")
_CUT_SHORT = "the run ended before its scope did. Raise `duration`"


def for_firing(
    check: PlannedCheck, firing: int, moments: StepTimes, steps: Sequence[PlannedStep]
) -> PlannedCheck | None:
    """Return a check's copy for a later firing of the step that opens its window, or None if it needs none."""
    start = replace(check.moments[0], firing=firing)
    copy = replace(check, id=f"{check.id}/{firing + 1}", repeats=check.id)
    if check.between is None:
        return replace(copy, of=start)
    end = check.between[1]
    if end is None:
        has_own_outcome = check.kind in ("eventually", "sometimes")  # the first window includes all later ones
        return replace(copy, between=(start, None)) if has_own_outcome else None
    if end.step == start.step:
        return replace(copy, between=(start, replace(end, firing=firing)))
    execution = moments.execution(start.step, firing)
    assert execution is not None
    end = _next_occurrence(end, execution.fired_us, moments)
    return replace(copy, between=(start, end)) if _may_occur(end, steps) else None


def _next_occurrence(moment: StepTime, after_us: int, moments: StepTimes) -> StepTime:
    """Return a moment for the first firing of its step with which it comes after a time. That may never happen."""
    while (time_us := moments.time_us(moment)) is not None and time_us <= after_us:
        moment = replace(moment, firing=moment.firing + 1)
        if not moment.step:  # a plain time occurs only once
            break
    return moment


def _may_occur(moment: StepTime, steps: Sequence[PlannedStep]) -> bool:
    if not moment.firing:
        return True
    every = next((step.every for step in steps if step.id == moment.step), None)
    return every is not None and (every.count is None or moment.firing < every.count)


def settle_firings(found: Sequence[Found], steps: Sequence[PlannedStep]) -> list[CheckResult]:
    """Return one result for each check that is not a copy, in order. A copy must follow its check."""
    endless = {step.id for step in steps if step.every is not None and step.every.count is None}
    timed = {step.id for step in steps if step.lasts_us is not None}
    checks: list[list[Found]] = []
    stated: dict[str, list[Found]] = {}  # a built-in check may have the ID of a stated one
    for own in found:
        if own.check is None or not own.check.repeats:
            checks.append([own])
            if own.check is not None:
                stated[own.check.id] = checks[-1]
            continue
        firing = own
        if _lacked_time(own, timed):
            firing = replace(own, result=replace(own.result, outcome="unknown", detail=_CUT_SHORT, observed=""))
        if firing.is_decided or not (own.check.moments[0].step in endless and _outlasts_run(own)):
            stated[own.check.repeats].append(firing)
    return [_worst(firings) for firings in checks]


def _outlasts_run(found: Found) -> bool:
    """Whether a run ended in a check's window. With a step that repeats for good, no duration avoids that."""
    assert found.check is not None
    start_us, end_us = scope_of(found.check, found.evaluator.moments)
    return start_us is None or end_us is None or end_us >= found.evaluator.faults_end_us


def _lacked_time(found: Found, timed_steps: Collection[str]) -> bool:
    """Whether a condition was awaited in vain in a `between` that the end of the load cut short."""
    check = found.check
    assert check is not None
    is_unmet = check.kind in ("eventually", "sometimes") and found.result.outcome == "violated"
    if not is_unmet or check.between is None or not _outlasts_run(found):
        return False
    start_us, _ = scope_of(check, found.evaluator.moments)
    end = check.between[1]
    has_stated_length = end is not None and (end.plus_us > 0 or end.step in timed_steps)
    began_without_load = start_us is not None and start_us >= found.evaluator.faults_end_us
    return has_stated_length or began_without_load


def _worst(firings: Sequence[Found]) -> CheckResult:
    results = [with_window(settle(found), found.check, found.evaluator) for found in firings]
    if len(results) == 1:
        return results[0]
    worst, check = min(results, key=lambda result: _WORST_FIRST.index(result.outcome)), firings[0].check
    assert check is not None
    step = check.moments[0].step
    if worst.outcome == "holds":
        detail = f"for each of {len(results)} firings of {step}"
    else:
        detail = f"firing {results.index(worst) + 1} of {step}: {worst.detail}"
    margin = max((result.margin for result in results if result.margin), key=attrgetter("excess"), default=None)
    return replace(worst, id=check.id, detail=detail, term_values=worst_values(check, results), margin=margin)
