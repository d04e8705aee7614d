"""The expected outcomes of a scenario with `what-if: true`.

An author states how a scenario fails. A change may cure that failure, so a changed run passes only if it is gone.
"""

from __future__ import annotations

from dataclasses import replace

from fencepost.scenario.language.keys.field_types import VerdictWord
from fencepost.scenario.language.keys.lesson import FIX_VARIANT, METRIC_CHECK
from fencepost.scenario.language.keys.scenario import Scenario
from fencepost.scenario.language.planning.plan import Plan, PlannedCheck

WHAT_IF = "what-if"


def without_expected_failures(plan: Plan) -> Plan:
    """Return the plan in which only a lesson's symptoms are meant to be violated."""
    checks = tuple(replace(check, expected=_expected(check, plan.scenario)) for check in plan.checks)
    return replace(plan, checks=checks, original_expects_violation=plan.expects_violation)


def describes_failure(plan: Plan) -> bool:
    """Whether `what-if` would change an expected outcome."""
    return any(check.expected != _expected(check, plan.scenario) for check in plan.checks)


def _expected(check: PlannedCheck, scenario: Scenario) -> VerdictWord:
    if scenario.lesson is not None and check.id in scenario.lesson.symptoms:
        return "violated"
    if _is_observation(check, scenario):
        return "any"
    return "holds" if check.expected == "violated" else check.expected


def _is_observation(check: PlannedCheck, scenario: Scenario) -> bool:
    """Whether a check records what happens in the author's run, rather than what should be true."""
    if scenario.lesson is not None and scenario.lesson.exercise is None:  # an exercise's checks are its goals
        return check.id in scenario.lesson.observations
    if check.invariant is not None:
        return False
    if scenario.incident is not None:
        fix = scenario.variants.get(FIX_VARIANT)
        is_violated_by_fix = fix is not None and fix.verdicts.get(check.id) == "violated"
        return check.id == METRIC_CHECK or is_violated_by_fix
    return check.kind == "sometimes" and check.expected == "violated"
