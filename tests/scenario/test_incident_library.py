"""Each incident shows its symptom and its metric, and its fix removes the symptom."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from fencepost.scenario import Plan, make_all_plans, read_document, run_in
from fencepost.scenario.library import known_scenarios

INCIDENTS = {
    one.name: make_all_plans(read_document(one.path.read_text())) for one in known_scenarios() if one.is_incident
}
QUICK = ("poison-record", "idle-connection-dropped", "late-end-txn")


@pytest.mark.thorough
@pytest.mark.parametrize(
    "plan",
    [plan for name in QUICK for plan in INCIDENTS[name]],  # tests/pinned runs all
    ids=lambda plan: f"{plan.scenario.name}-{plan.variant or 'symptom'}",
)
def test_an_incident_has_the_expected_verdicts(plan: Plan) -> None:
    result = run_in("sim", plan, plan.scenario.seed, "").result
    assert result.verdict == "as-expected", [check for check in result.checks if not check.is_as_expected]


@pytest.mark.parametrize("name", INCIDENTS)
def test_incident_has_source_metric_and_fix_for_every_symptom(name: str) -> None:
    plans = {plan.variant: plan for plan in INCIDENTS[name]}
    assert plans[None].scenario.incident.source
    assert any("metric(" in check.statement and check.expected == "holds" for check in plans[None].checks)
    symptoms = {check.id for check in plans[None].checks if check.expected == "violated"}
    assert symptoms and symptoms <= {check.id for check in plans["fix"].checks if check.expected == "holds"}


def test_the_manual_lists_every_incident() -> None:
    page = (Path(__file__).resolve().parents[2] / "docs/incidents.md").read_text()
    assert set(re.findall(r"^\| `([a-z-]+)` \|", page, flags=re.MULTILINE)) == set(INCIDENTS)
    assert len(INCIDENTS) >= 15
