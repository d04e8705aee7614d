"""Each incident states its symptom, its metric and a fix. tests/pinned runs them."""

from __future__ import annotations

import re

import pytest
from tests.doubles.manual import DOCS

from fencepost.scenario import make_all_plans, read_document
from fencepost.scenario.library import known_scenarios

INCIDENTS = {
    one.name: make_all_plans(read_document(one.path.read_text())) for one in known_scenarios() if one.is_incident
}


@pytest.mark.parametrize("name", INCIDENTS)
def test_incident_has_source_metric_and_fix_for_every_symptom(name: str) -> None:
    plans = {plan.variant: plan for plan in INCIDENTS[name]}
    assert plans[None].scenario.incident.source
    assert any("metric(" in check.statement and check.expected == "holds" for check in plans[None].checks)
    symptoms = {check.id for check in plans[None].checks if check.expected == "violated"}
    assert symptoms and symptoms <= {check.id for check in plans["fix"].checks if check.expected == "holds"}


def test_the_manual_lists_every_incident() -> None:
    page = (DOCS / "incidents.md").read_text()
    assert set(re.findall(r"^\| `([a-z-]+)` \|", page, flags=re.MULTILINE)) == set(INCIDENTS)
    assert len(INCIDENTS) >= 15
