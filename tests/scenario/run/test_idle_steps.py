"""A `start` or `resume` that changes nothing gets a remark, and keeps the verdict."""

from __future__ import annotations

import pytest

from fencepost.scenario import make_plan, read_document, run_in

pytestmark = pytest.mark.thorough

SCENARIO = """\
lab: v2
name: back
duration: 4s
cluster:
  brokers: [{id: b1}, {id: b2}, {id: b3, joins-later: true}]
  controllers: 1
  profile: fast
  topics: {orders: {replicas: [[b1, b2]]}}
clients: {shop: {produce: orders, rate: 2/s}}
steps: [{id: fault, at: 1s, FAULT}, {id: back, at: 3s, REPAIR}]
"""


def remarks(fault: str, repair: str) -> list[str]:
    plan = make_plan(read_document(SCENARIO.replace("FAULT", fault).replace("REPAIR", repair)))
    result = run_in("sim", plan, 1, "").result
    assert result.verdict == "as-expected"
    return [remark.text for remark in result.remarks if remark.subject == "back"]


@pytest.mark.parametrize(
    ("fault", "repair", "reason"),
    [
        (
            "kill: leader(orders-0)",
            "start: leader(orders-0)",
            "b2 was already running, and b1 was still down. "
            "Add `for: 5s` to step fault, or add `as: victim` to it and write `start: $victim`",
        ),
        ("pause: b1, as: old", "resume: b2", "b2 was not paused, and b1 was still paused. Write `resume: $old`"),
        ("kill: b1, for: 1s", "start: b1", "b1 was already running"),
        ("kill: b1", "resume: b1", "resume does not undo kill. Write `start:` instead"),
        ("pause: shop", "start: shop", "start does not undo pause. Write `resume:` instead"),
        ("note: wait", "start: b3", "b3 was not in the cluster. Use add-broker"),
    ],
)
def test_step_that_changes_nothing_is_named(fault: str, repair: str, reason: str) -> None:
    assert remarks(fault, repair) == [f"step back did nothing: {reason}"]


@pytest.mark.parametrize(
    ("fault", "repair"),
    [
        ("kill: leader(orders-0), as: old", "start: $old"),
        ("kill: b1", "start: brokers"),
        ("kill: b1", "start: b1, every: 400ms"),
        ("pause: shop", "resume: shop"),
        ("note: wait", "start: b1, optional: true"),
    ],
)
def test_correct_use_has_no_remark(fault: str, repair: str) -> None:
    assert remarks(fault, repair) == []
