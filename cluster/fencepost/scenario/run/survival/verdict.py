"""Fails the run of an imported failure that the real cluster does not survive.

The reason is a violated check in the run's result, so every file and page that shows the result has the same verdict.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.report.result import CheckResult
from fencepost.analysis.wording import first_few_text
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.survival.findings import SurvivalResults
from fencepost.scenario.run.survival.observation import Observation

SURVIVAL_CHECK = "survival"

_NAMES_SHOWN_MAX = 3


def check_survival(plan: Plan, seen: Observation) -> CheckResult | None:
    """Return a violated check if the findings about a run fail it. Raises ScenarioError."""
    survival = SurvivalResults(plan)
    survival.add(plan.variant, seen)
    names = survival.unaccepted(survival.findings_without_fixes())
    if not names:
        return None
    return CheckResult(
        SURVIVAL_CHECK,
        kind="finally",
        statement="everything outside imported/accepted-outages survives",
        outcome="violated",
        expected="holds",
        violations=(outage_text(names),),
        violation_count=1,
        may_limit_outage=True,
    )


def outage_text(names: Sequence[str]) -> str:
    """Return the sentence about the topics, or the controllers, that did not survive."""
    return f"{first_few_text(names, _NAMES_SHOWN_MAX)} did not survive."
