"""The expected outcomes of a scenario with `what-if: true`."""

from pathlib import Path

import pytest

from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.library import scenario_file

pytestmark = pytest.mark.thorough


def plan_of(name, variant=None):
    return make_plan(read_document(scenario_file(Path(name)).read_text()), variant, ("what-if=true",))


@pytest.mark.parametrize(
    ("name", "variant", "expected"),
    [
        ("demo", "acks-1", {"durable": "holds", "failover": "holds"}),
        ("poison-record", None, {"gets-past-it": "holds", "worker-recovers": "holds", "metric": "any"}),
        ("poison-record", "fix", {"gets-past-it": "holds", "worker-recovers": "holds", "metric": "any"}),
    ],
)
def test_goals_must_hold_and_symptoms_need_not(name, variant, expected):
    plan = plan_of(name, variant)
    saved = make_plan(resolved_document(plan, 1))
    for checks in (plan.checks, saved.checks):
        assert {check.id: check.expected for check in checks} == expected


def test_condition_that_a_lessons_own_change_violates_may_have_any_outcome():
    expected = {(check.kind, check.statement): check.expected for check in plan_of("high-watermark").checks}
    assert expected["never", "hw(orders-0) == leo(orders-0)"] == "any"


def test_run_keeps_the_timer_phases_of_the_original():
    assert not plan_of("demo", "acks-1").varies_phases(2)
    assert plan_of("demo").varies_phases(2)
