"""A variant or an override can add steps and checks, but not by a misspelled id."""

import pytest

from fencepost.scenario import read_document
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.planner import make_plan

BASE = "lab: v2\nname: base\ncluster: {topics: {orders: {}}}\n"
CRASH = "steps: [{id: crash, at: 1s, kill: b1}]\n"


def plan_with(patch, steps=CRASH):
    return make_plan(read_document(f"{BASE}{steps}variants: {{more: {{patch: {patch}}}}}"), "more")


@pytest.mark.parametrize(
    ("patch", "steps", "expected"),
    [
        ("{freeze: {after: crash, pause: b2}}", CRASH, [("crash", "kill"), ("freeze", "pause")]),
        ("{freeze: {at: 1s, pause: b2}}", "", [("freeze", "pause")]),
        ("{crash: null, freeze: {at: 1s, pause: b2}}", CRASH, [("freeze", "pause")]),
        ("{crash-2: {id: crash-2, at: 2s, kill: b2}}", CRASH, [("crash", "kill"), ("crash-2", "kill")]),
    ],
)
def test_new_id_appends_a_step(patch, steps, expected):
    assert [(step.id, step.verb) for step in plan_with(f"{{steps: {patch}}}", steps).steps] == expected


def test_new_id_appends_a_check():
    assert "durable" in [check.id for check in plan_with("{expect: {durable: {finally: no-lost-acks}}}").checks]


def test_override_appends_a_step():
    plan = make_plan(read_document(BASE + CRASH), None, ("steps/freeze={at: 2s, pause: b2}",))
    assert [step.id for step in plan.steps] == ["crash", "freeze"]


@pytest.mark.parametrize(
    ("patch", "message"),
    [
        ("{krash: {at: 2s, kill: b2}}", r"did you mean crash\? To add it, write id: krash"),
        ("{other: {at: 2s}}", "'other', which does not exist"),
        ("{other: null}", "'other', which does not exist"),
        ("{other: 5}", "'other', which does not exist"),
    ],
)
def test_misspelled_or_incomplete_step_is_rejected(patch, message):
    with pytest.raises(ScenarioError, match=message):
        plan_with(f"{{steps: {patch}}}")
