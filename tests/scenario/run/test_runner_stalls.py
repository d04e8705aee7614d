"""A stall of the runner is not blamed on the cluster, and proves nothing in its favor."""

import asyncio

import pytest
import yaml

from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.launch import run_in
from fencepost.scenario.run.checks.runner_stalls import RunnerStall, recording_stalls, with_runner_stalls
from fencepost.scenario.run.phases import runner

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
    calls = []
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(runner, "with_runner_stalls", lambda *arguments: calls.append(arguments) or arguments[0])
        run_in("sim", make_plan(yaml.safe_load(SCENARIO)), 1, "")
    return calls[0][:2]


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
    before, evaluation = finished
    stall = RunnerStall(evaluation.observer.phases["faults"] + at_s * 10**6, int(length_s * 10**6))
    result = with_runner_stalls(before, evaluation, [stall])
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
