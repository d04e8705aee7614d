"""A step that changed nothing, or that did not finish, makes a run inconclusive."""

from __future__ import annotations

from typing import Any

import pytest

from fault_scripts import SYNCED, run_fault_script, states
from fencepost.analysis.report import RunResult
from fencepost.scenario import Lab, make_plan, run_in_simulation

Step = dict[str, Any]


def run(steps: dict[str, Step], brokers: int = 2) -> RunResult:
    topics = {"t": {"replicas": [["b1"]], "config": {"flush.messages": 1}}}
    document = {
        "lab": "v1",
        "name": "effects",
        "duration": "2s",
        "cluster": {"brokers": brokers, "controllers": 1, "profile": "fast", "topics": topics},
        "clients": {"p1": {"produce": "t", "rate": "4/s"}, "p2": {"produce": "t", "rate": "10/s", "count": 1}},
        "steps": [{"id": name, "at": "1s", **step} for name, step in steps.items()],
    }
    return run_in_simulation(make_plan(document), 1, "", is_hashing=False).result


def misses(result: RunResult) -> set[str]:
    details = (check.detail.partition(". Correct the step")[0] for check in result.checks if check.id == "faults")
    found = {part for detail in details for part in detail.split("; ")}
    assert result.verdict == ("inconclusive" if found else "as-expected")
    return found


@pytest.mark.thorough
def test_process_faults_need_a_running_target():
    steps: dict[str, Step] = {"first": {"at": "500ms", "kill": "b2"}, "exited": {"kill": "p2"}}
    steps |= {verb: {verb: "b2"} for verb in ("kill", "stop", "pause", "torn-write", "power-off", "wipe")}
    steps |= {"loop": {"crash-loop": "p2"}, "partly": {"pause": "brokers"}, "may": {"kill": "b2", "optional": True}}
    steps |= {"repeated": {"kill": "p1", "every": "300ms"}}
    result = run(steps)
    assert misses(result) == {
        *(f"{verb} changed nothing: b2 was not running" for verb in ("kill", "stop", "pause", "torn-write")),
        *(f"{step} changed nothing: p2 was not running" for step in ("exited", "loop")),
    }
    assert result.warnings == ("optional step may changed nothing: b2 was not running",)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("step", "expected"),
    [
        ({"rolling-restart": "brokers", "for": "500ms"}, {"it did not reach b2"}),
        ({"rolling-restart": "brokers", "down": "10ms", "up": "10ms"}, set()),
        (
            {"restart": "brokers", "at": "1999999us"},
            {"the duration is too short: at its end, it had restarted 0 of 2. Raise `duration`"},
        ),
        ({"rolling-restart": "b2", "down": "10ms"}, set()),
    ],
)
def test_a_restart_must_reach_every_target(step, expected):
    assert misses(run({"it": step})) == expected


@pytest.mark.thorough
def test_an_operator_step_must_be_confirmed_before_the_end():
    result = run({"down": {"at": "500ms", "kill": "c1"}, "it": {"config": {"topic": "t", "set": {"flush.ms": 5}}}})
    assert misses(result) == {"it was interrupted before the cluster had confirmed it"}


@pytest.mark.thorough
def test_disk_faults_on_a_broker_without_the_partition_hit_nothing():
    files = {"files": ["t-0/*.log"]}
    rules: dict[str, Step] = {verb: {verb: "b2", **files} for verb in ("disk-error", "disk-lie", "disk-misread")}
    rules |= {"slow": {"disk-slow": "b2", "latency": "1s", **files}, "roomy": {"disk-full": "b1", "capacity": "1GB"}}
    stored = {verb: {verb: "b2", "at": "1900ms", **files} for verb in ("bit-rot", "damage")}
    assert misses(run(rules | stored)) == {
        *(f"{step} hit no disk operation on {'b1' if step == 'roomy' else 'b2'}" for step in rules),
        "bit-rot found no matching file on b2",
        "damage changed no file on b2",
    }


@pytest.mark.parametrize("backend", ["sim", pytest.param("local", marks=[pytest.mark.live, pytest.mark.thorough])])
@pytest.mark.extended_except("sim")
def test_disk_hits_are_counted_even_if_they_end_the_broker(backend):
    async def story(lab: Lab) -> None:
        async with lab.fault("disk-slow", "b1", latency="1ms") as slow, lab.fault("disk-lie", "b1") as lie:
            await lab.produce(topic="orders")
        async with lab.fault("disk-error", "b1", operations=["write"]) as error:
            assert await lab.wait("leader(orders-0) == none")
        assert all((slow.hits, lie.hits, error.hits))

    result = run_fault_script(
        story, on=backend, brokers="1", topics=SYNCED, clients="{p1: {produce: orders, rate: 4/s}}"
    ).result
    assert not misses(result)


def test_healing_does_not_start_a_broker_that_was_removed_while_down():
    async def story(lab: Lab) -> None:
        await lab.kill("b2")
        await lab.remove_broker("b2")

    ran = run_fault_script(story, brokers="2", topics="{orders: {replicas: [[b1]]}}", clients="{}")
    assert not misses(ran.result)
    assert states(ran, "b2") == ["killed"]
