"""Choose the checks of a scenario file that also apply under random faults.

A guarantee, such as `no-lost-acks`, must hold under any schedule. A limit on an outage or a number of sends describes
the file's own faults and load, which exploration replaces.
"""

from __future__ import annotations

from dataclasses import dataclass

from fencepost.analysis.cluster.state import ClusterState
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.conditions.expressions import Expression, Scope
from fencepost.scenario.language.conditions.values import TOTALS
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.scenario import Check, Scenario
from fencepost.scenario.language.planning.check_planner import plan_check
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import cluster_spec, step_planner


@dataclass(frozen=True, slots=True)
class StatedChecks:
    """The checks that every seed has, and each other one with the reason for leaving it out."""

    kept: list[Check]
    left_out: list[tuple[Check, str]]

    def added_to(self, built_in: list[Document]) -> list[Document]:
        """Return exploration's own checks and the kept ones. One seed may leave any of them without evidence."""
        stated = {
            check.id: check.model_dump(by_alias=True, exclude_defaults=True) | {"id": check.id, "optional": True}
            for check in self.kept
        }
        others = []
        for check in built_in:
            if check not in stated.values():
                name = check["id"]
                while name in stated:
                    name = f"explore-{name}"
                others.append({**check, "id": name})
        return [*stated.values(), *others]


def stated_checks(scenario: Scenario, plan: Plan) -> StatedChecks:
    """Divide a file's checks. `plan` is the file without its steps. Raises ScenarioError for an invalid check."""
    reasons = [(check, _why_left_out(check, scenario, plan)) for check in scenario.expect]
    return StatedChecks(
        kept=[check for check, reason in reasons if not reason],
        left_out=[(check, reason) for check, reason in reasons if reason],
    )


def _why_left_out(check: Check, scenario: Scenario, plan: Plan) -> str:
    if check.verdict != "holds":
        return "the file does not require it to hold"
    if check.under and scenario.failures:
        return "it applies only under some kinds of failure"
    if check.of or check.between:
        return "its scope refers to the file's steps or times"
    lacks_topic = check.topic and check.topic not in plan.scenario.cluster.topics
    lacks_client = check.client and check.client not in (*plan.clients, *plan.stated_clients)
    if (lacks_topic or lacks_client) and not plan.programs:  # a program can create topics, and has its own client IDs
        return "its topic or client does not exist without the file's steps"
    try:
        condition = plan_check(check, step_planner(plan.scenario, plan.cluster)).expression
    except ValueError as error:
        _require_valid(check, scenario)
        return f"it is not valid without the file's steps: {error}"
    if condition is None or _limits_damage(condition):
        return ""
    return "it depends on the file's faults and load"


def _require_valid(check: Check, scenario: Scenario) -> None:
    """Reject a check that is invalid with the file's steps too, such as a misspelled guarantee."""
    try:
        plan_check(check, step_planner(scenario, cluster_spec(scenario)))
    except ValueError as error:
        raise ScenarioError([f"expect/{check.id}: {error}"]) from None


def _limits_damage(condition: Expression) -> bool:
    """Whether a condition is an upper limit on lost or duplicated records, such as `lost == 0`."""
    reads_only_totals = bool(condition.terms) and all(term.function in TOTALS for term in condition.terms)
    return reads_only_totals and condition.is_true(Scope(ClusterState(), {}, totals=dict.fromkeys(TOTALS, 0)))
