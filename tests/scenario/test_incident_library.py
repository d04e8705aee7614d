"""Each incident shows its symptom and its metric, and its fix removes the symptom."""

from __future__ import annotations

import re
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import pytest

from fencepost.analysis.report.html.lane_chart import lane_chart
from fencepost.analysis.report.terminal import closing_line, headline
from fencepost.analysis.report.variants import verdict_label
from fencepost.scenario import Plan, make_all_plans, make_plan, read_document, run_in
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.library import known_scenarios
from fencepost.scenario.run.phases.incidents import with_incident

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
    written = plan.scenario.incident
    assert [text for _, text in result.incident.paragraphs] == [written.symptom, written.cause, written.fix]
    for verdict in (verdict_label(result), closing_line([result])):
        assert ("failed" in verdict) == (plan.variant is None)


@pytest.mark.thorough
def test_only_an_unchanged_run_has_the_story() -> None:
    plan, fixed = INCIDENTS["idle-connection-dropped"]
    result, document = run_in("sim", plan, 1, "").result, plan.document
    own = {**document, "duration": "30s", "incident": {**document["incident"], "cause": "Our firewall."}}

    def first_label(other: Plan) -> str | None:
        story = with_incident(result, other).incident
        return story and story.paragraphs[0][0]

    for unchanged in ({**document, "name": "copy"}, resolved_document(plan, 2), own):
        assert first_label(make_plan(unchanged)) == "Symptom"
    assert first_label(make_plan(resolved_document(fixed, 1))) == "Without the fix"
    overridden = make_plan(own, None, ("clients/p1/acks=1",))
    for changed in (overridden, make_plan({**document, "duration": "30s"})):
        assert first_label(changed) is None
    assert "incident" not in resolved_document(overridden, 1)
    assert with_incident(replace(result, verdict="different"), plan).incident is None


@pytest.mark.thorough
def test_outage_with_two_phases_has_separate_boxes_and_a_headline_about_the_last() -> None:
    result = run_in("sim", INCIDENTS["site-loss"][0], 1, "").result
    boxes = sorted(next(row.boxes for row in lane_chart(result).boxes if row.name == "orders-0"))
    assert [box.text for box in boxes if box.tone == "harm"] == ["offline", "acks=all blocked"]
    assert all(earlier.left + earlier.width <= later.left + 0.002 for earlier, later in pairwise(boxes[:3]))
    assert headline(result)[0].endswith("were waiting for b1 and b2 in orders-0.")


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
