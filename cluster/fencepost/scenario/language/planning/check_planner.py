"""Resolve a written check to an invariant or a condition, and to its time window."""

from __future__ import annotations

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.outcomes.scope import CheckScope
from fencepost.lab.quantities import parse_duration_us
from fencepost.lab.selectors import SelectorError, near_miss
from fencepost.scenario.language.conditions.expressions import Expression
from fencepost.scenario.language.keys.field_types import VerdictWord
from fencepost.scenario.language.keys.scenario import Check
from fencepost.scenario.language.planning.plan import PlannedCheck, StepTime
from fencepost.scenario.language.planning.step_planner import StepPlanner


def plan_check(
    check: Check, steps: StepPlanner, expected: VerdictWord | None = None, *, is_running: bool = False
) -> PlannedCheck:
    """Plan one check. `expected` overrides its verdict; `is_running` means that clients outlive the evaluation.

    Raises ValueError for an unknown name.
    """
    if check.under:  # a case of the standard failures has removed it
        raise ValueError("under is only for a scenario with `failures`")
    kind = check.kinds[0]
    statement = check.statement(kind)
    assert statement is not None
    is_invariant = statement in INVARIANTS
    if is_invariant and kind not in ("always", "finally"):
        raise ValueError(f"{statement} is an invariant: use always or finally, not {kind}")
    expression = None
    if not is_invariant:
        expression = _condition(statement, steps).with_timeouts_as_failures(wanted=kind != "never")
    if expression is not None and expression.at_end_only and kind != "finally":
        raise ValueError(f"{statement!r} is known at the end only: use finally")
    if expression is not None and expression.covers_scope and kind in ("sometimes", "eventually"):
        raise ValueError(f"{statement!r} covers all records of the check's scope: use finally, or always with between")
    if expression is not None and expression.of_running_clients and kind == "finally" and not is_running:
        raise ValueError(f"{statement!r}: clients have exited by the end; use eventually, with within and of")
    return PlannedCheck(
        id=check.id,
        kind=kind,
        statement=statement,
        invariant=statement if is_invariant else None,
        expression=expression,
        within_us=check.within,
        of=None if check.of is None else steps.moment(check.of),
        between=None if check.between is None else _window(*check.between, steps),
        expected=expected or check.verdict,
        is_optional=check.optional,
        scope=_scope(check, statement, steps),
        instances={name: each.names for name, each in steps.vocabulary.applications.items()},
    )


def _window(since: str, until: str, steps: StepPlanner) -> tuple[StepTime, StepTime | None]:
    def bound(text: str) -> StepTime:
        return StepTime("", plus_us=parse_duration_us(text)) if text[:1].isdigit() else steps.moment(text)

    if until == "end" and until not in steps.step_ids:
        return bound(since), None
    start, end = bound(since), bound(until)
    if not start.step and not end.step and start.plus_us >= end.plus_us:
        raise ValueError(f"between: {until} is not after {since}; write the earlier time first")
    return start, end


def _scope(check: Check, statement: str, steps: StepPlanner) -> CheckScope:
    application = steps.vocabulary.applications.get(check.client)
    scope = CheckScope(check.topic, check.client, check.group, instances=application.names if application else ())
    for key in scope.fields:
        if statement not in INVARIANTS or key not in INVARIANTS[statement].scopes:
            names = [name for name, invariant in INVARIANTS.items() if key in invariant.scopes]
            raise ValueError(f"{statement} cannot be limited to a {key}; these can: {', '.join(names)}")
    return scope


def _condition(text: str, steps: StepPlanner) -> Expression:
    try:
        return steps.expression(text, at_end=True)
    except SelectorError as error:
        if " " not in text and "(" not in text and (guess := near_miss(text, INVARIANTS)):
            raise SelectorError(f"unknown invariant {text!r}; did you mean {guess}?") from None
        raise SelectorError(str(error)) from None
