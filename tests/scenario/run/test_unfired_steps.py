"""A run reports the steps that did not fire, so that a fault that never happened is not mistaken for a tested one.

Such a run is inconclusive, unless those steps are optional or only mark a point in time.
"""

from __future__ import annotations

import re

import pytest

from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.report import CheckOutcome, CheckResult, terminal_text
from fencepost.base.trace.events import StepFired
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in
from fencepost.scenario.language.conditions.expressions import Scope
from fencepost.scenario.run.checks.doubts import Found, RunFacts, settle
from fencepost.scenario.run.checks.lower_bounds import LongerWaits
from fencepost.scenario.run.checks.verdicts import checks_of_steps
from fencepost.testing.html_report import render_report

SCENARIO = """
lab: v1
name: in-vain
duration: 4s
cluster: {controllers: 1, profile: fast, topics: {orders: {partitions: 1, replication-factor: 3}}}
steps:
  - {id: seven, when: isr(orders-0).size == 7, timeout: 1s}
  - {id: crash, after: seven, kill: leader(orders-0)}
  - {id: lag, at: 1s, slow: followers(orders-0) -> leader(orders-0), latency: 5ms, for: 1s}
  - {id: wrong-way, at: 1s, kill: elr(orders-0), timeout: 1s}
"""


@pytest.mark.thorough
def test_unfired_steps_are_reported_with_reason() -> None:
    document = read_document(SCENARIO)
    run = run_in("sim", make_plan(document), 1, "replay")
    assert run.result.unfired == (
        "step seven did not fire: isr(orders-0).size == 7 was never true in 1.0s",
        "step crash did not fire: its trigger never occurred",
        "step wrong-way did not fire: its selector matched nothing in 1.0s",
    )
    assert run.result.verdict == "inconclusive"
    reported = terminal_text(run.result)
    assert "○ step crash did not fire" in reported
    assert "? steps: finally every required step ran" in reported and "without crash, wrong-way" in reported
    page = render_report(document, run)
    assert "step crash did not fire" in page
    assert re.search(r"slow b\d, b\d → b\d", page), "a link's two ends are shown separately"


def test_rejected_step_makes_run_inconclusive() -> None:
    steps = "steps: [{id: move, at: 1s, reassign: {partition: orders-0, to: [b1, b1]}}]\n"
    result = run_in("sim", make_plan(read_document(SCENARIO.partition("steps:")[0] + steps)), 1, "replay").result
    assert result.unfired == ("step move was refused: INVALID_REPLICA_ASSIGNMENT",)
    assert result.verdict == "inconclusive"


def test_repeated_step_counts_as_fired_if_first_firing_had_no_target() -> None:
    steps = """steps:
  - {id: gone, at: 2s, clock: b2, bump: 1ms, as: victim}
  - {id: again, at: 500ms, every: {period: 1s, count: 3}, isolate: $victim, timeout: 100ms, for: 500ms}
expect:
  - {id: begun, sometimes: leader(orders-0) != none, within: 1s, of: again}
"""
    result = run_in("sim", make_plan(read_document(SCENARIO.partition("steps:")[0] + steps)), 1, "replay").result
    assert (result.unfired, result.verdict) == ((), "as-expected")


@pytest.mark.thorough
def test_step_waits_for_variable_bound_by_later_step() -> None:
    steps = """steps:
  - {id: back, at: 1s, start: $victim}
  - {id: gone, at: 2s, kill: b2, as: victim}
"""
    run = run_in("sim", make_plan(read_document(SCENARIO.partition("steps:")[0] + steps)), 1, "replay")
    fired = [traced.event.step for traced in run.trace if isinstance(traced.event, StepFired)]
    assert (run.result.unfired, fired) == ((), ["gone", "back"])


@pytest.mark.thorough
def test_loss_is_reported_as_unknown_without_read_back() -> None:
    document = read_document(SCENARIO.replace("steps:", "steps:\n  - {id: gone, at: 2s, remove-broker: 'b1,b2,b3'}"))
    run = run_in("sim", make_plan(document), 1, "replay")
    assert not run.result.is_read_back
    assert [run.result.to_json()[name] for name in ("lost", "duplicates")] == [None, None]
    assert "lost acked ? (not read)" in terminal_text(run.result)


def test_unfired_optional_or_marker_steps_do_not_affect_verdict() -> None:
    optional = SCENARIO.replace("leader(orders-0)}\n", "leader(orders-0), optional: true}\n", 1)
    optional = optional.replace("kill: elr(orders-0)", "kill: elr(orders-0), optional: true")
    result = run_in("sim", make_plan(read_document(optional)), 1, "replay").result
    assert (result.verdict, len(result.unfired)) == ("as-expected", 3)
    with pytest.raises(ScenarioError, match="optional is for a step that does something"):
        make_plan(read_document(SCENARIO.replace("timeout: 1s}", "timeout: 1s, optional: true}", 1)))


@pytest.mark.parametrize(
    ("kind", "outcome", "expected", "reported"),
    [
        ("finally", "violated", "holds", "violated"),
        ("never", "violated", "holds", "violated"),
        ("finally", "holds", "violated", "unknown"),
        ("sometimes", "violated", "holds", "unknown"),
        ("eventually", "violated", "holds", "unknown"),
        ("sometimes", "holds", "holds", "holds"),
        ("eventually", "unknown", "holds", "unknown"),
        ("finally", "violated", "violated", "violated"),
        ("finally", "holds", "any", "holds"),
    ],
)
def test_unfired_fault_makes_unexpected_outcomes_unknown_except_safety_violations(
    kind: str, outcome: CheckOutcome, expected: str, reported: CheckOutcome
) -> None:
    check = CheckResult("it", kind, "lost == 0", outcome, expected, "seen")
    longer = LongerWaits((), Scope(ClusterState(), {}))
    evaluated = settle(Found(check, None, None, None, RunFacts(longer, missed_steps="without crash")))
    (steps,) = checks_of_steps(["crash"], [], [])
    assert evaluated.outcome == reported
    assert evaluated == check or evaluated.detail == f"{outcome}, but without crash"
    assert (steps.id, steps.outcome, steps.is_as_expected) == ("steps", "unknown", False)
    assert steps.detail == "without crash. Correct the step, or mark it `optional`"
    assert (settle(Found(check, None, None, None, RunFacts(longer))), checks_of_steps([], [], [])) == (check, [])
