"""A client may need a session timeout after each kind of error, but repeating an error buys it no time."""

from unittest.mock import MagicMock

import pytest
from tests.service.service_traces import COMMIT, FETCH, activity_of

from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.events import StepFired, Traced
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.running.pace import Pace
from fencepost.service.running.steps import StepProgress
from fencepost.service.running.verifier import TICK_S, Verifier
from fencepost.service.suite.catalogue import STANDARD_SUITE, schedule_text
from fencepost.service.suite.schedules import parse_schedule

MOVED = RequestFailed("app", "JoinGroup", "NOT_COORDINATOR")


@pytest.mark.parametrize(
    ("second", "is_stalled"),
    [
        (MOVED, True),
        (RequestFailed("app", "JoinGroup", "COORDINATOR_NOT_AVAILABLE"), False),
        (RequestFailed("app", "SyncGroup", "NOT_COORDINATOR"), False),
        (RequestFailed("another", "SyncGroup", "NOT_COORDINATOR"), True),
    ],
)
def test_only_a_new_kind_of_error_restarts_the_wait(second, is_stalled):
    activity, target, steps, traffic = activity_of([MOVED]), MagicMock(), MagicMock(), MagicMock(pace=Pace())
    target.now_us.return_value = 0
    traffic.seen.output_times_us = [0]
    steps.is_over.return_value = False
    steps.is_waiting_for = lambda value: value.startswith("working(")
    verify = Verify.model_validate({"output": "out", "stall-timeout": "3s"})
    verifier = Verifier(verify, target, MagicMock(), activity=activity, steps=steps, traffic=traffic)

    def stalls_within_two_seconds():
        return any(verifier.watch() for _ in range(round(2 / TICK_S)))

    assert not stalls_within_two_seconds()
    activity.on_event(Traced(2, "b2", second))
    assert stalls_within_two_seconds() == is_stalled
    assert stalls_within_two_seconds()


@pytest.mark.parametrize(
    ("in_baseline", "waits"), [({}, False), ({"in-0": 1}, False), ({"in-0": 2}, True), ({"in-0": 1, "in-1": 1}, True)]
)
def test_faults_wait_for_the_commits_of_the_baseline_but_not_forever(in_baseline, waits):
    target, steps, traffic = MagicMock(), MagicMock(), MagicMock(pace=Pace())
    target.now_us.return_value = 0
    traffic.seen.output_times_us = traffic.seen.fresh_outputs_us.return_value = [0, 0, 0]
    steps.is_waiting_for.return_value = False
    verify = Verify.model_validate({"input": "in", "output": "out", "learned": {"committing-groups": in_baseline}})
    verifier = Verifier(
        verify, target, MagicMock(), activity=activity_of([FETCH, COMMIT]), steps=steps, traffic=traffic
    )
    verifier.watch()
    assert verifier.is_working() != waits
    for _ in range(round(16 / TICK_S)):
        verifier.watch()
    assert verifier.is_working()


def test_condition_counts_as_awaited_once_its_step_has_fired():
    path = STANDARD_SUITE / "12-broker-gone.yaml"
    steps = StepProgress(parse_schedule(path, schedule_text(path)).steps)
    assert not steps.has_awaited("electable-partitions-led")
    steps.on_event(Traced(1, "lab", StepFired("moved", "wait", ())))
    assert steps.has_awaited("electable-partitions-led")
