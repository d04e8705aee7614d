"""A stall of the runner is not blamed on the cluster, and proves nothing in its favor."""

import asyncio
from dataclasses import replace
from unittest.mock import patch

import pytest
import yaml

from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.launch import run_in
from fencepost.scenario.run.checks.doubts import Limits
from fencepost.scenario.run.checks.evaluation import Evaluation
from fencepost.scenario.run.checks.runner_stalls import RunnerStall, RunnerStalls, recording_stalls

SCENARIO = """
lab: v2
name: three-seconds
duration: 8s
cluster: {brokers: 1, controllers: 1, topics: {orders: {replicas: [[b1]]}}}
clients: {p1: {produce: orders, rate: 10/s, acks: all}}
steps: [{at: 2s, pause: b1, for: 3s}]
expect:
  - {id: far-too-slow, finally: delay(p1) < 500ms}
  - {id: too-slow, finally: delay(p1) < 2500ms}
  - {id: just-in-time, finally: delay(p1) < 4s}
  - {id: in-time, finally: delay(p1) < 30s}
  - {id: too-few, finally: acked > 1000}
  - {id: failed-early, always: acked < 3}
  - {id: durable, finally: no-lost-acks}
  - {id: loses, finally: lost > 0}
"""


@pytest.fixture(scope="module")
def finished():
    with patch.object(Evaluation, "result", autospec=True, side_effect=Evaluation.result) as result:
        run_in("sim", make_plan(yaml.safe_load(SCENARIO)), 1, "")
    return result.call_args_list[0].args


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("at_s", "length_s", "unknown"),
    [
        (-20, 14, None),
        (2, 0.5, []),
        (2, 1.5, ["too-slow", "just-in-time", "too-few"]),
        (2, 6, ["far-too-slow", "too-slow", "just-in-time", "too-few", "runner"]),
    ],
)
def test_stall_withdraws_only_the_outcomes_that_it_could_have_changed(finished, at_s, length_s, unknown):
    evaluation, found = finished
    before, phases = evaluation.result(found), evaluation.observer.phases
    stall = RunnerStall(phases["faults"] + at_s * 10**6, int(length_s * 10**6))
    run = replace(found[0].run, limits=Limits(stalls=RunnerStalls.of([stall], phases, is_read_back=True)))
    result = evaluation.result([replace(own, run=run) for own in found])
    if unknown is None:
        assert result == before
    else:
        assert [check.id for check in result.checks if check.outcome == "unknown"] == unknown
        assert result.warnings[0].startswith(f"the runner itself stalled for {length_s:.1f} s at 2.0s.")


def test_late_timer_is_recorded_once():
    async def main():
        stalls, now_us = [], 0
        with recording_stalls(stalls, lambda: now_us):
            now_us = 14_000_000
            await asyncio.sleep(0.06)
        return stalls

    assert asyncio.run(main()) == [RunnerStall(0, 14_000_000)]
