"""The Python API of the lab: the example in docs/scenarios.md runs on both backends, and invalid calls fail."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from fault_scripts import run_fault_script
from fencepost.base.trace.events import StepEnded, StepFired
from fencepost.scenario import Lab, Run, ScenarioError, make_plan, read_document, run_story

ROOT = Path(__file__).resolve().parents[3]


def readme_example() -> str:
    (example,) = re.findall(r"```python\n(.*?)```", (ROOT / "docs" / "scenarios.md").read_text(), flags=re.DOTALL)
    return str(example)


def play_readme(world: str) -> Run:
    names: dict[str, Any] = {}
    example = readme_example().replace('on="sim"', f'on="{world}"')
    exec(example, names)
    run = names["run"]
    assert isinstance(run, Run)
    return run


@pytest.mark.thorough
def test_documented_example_runs_in_simulation() -> None:
    run = play_readme("sim")
    assert [check.id for check in run.result.checks][:2] == ["durable", "one-leader"]
    fired = [traced.event.action for traced in run.trace if isinstance(traced.event, StepFired)]
    assert fired == ["kill", "when", "slow"] * 2
    assert play_readme("sim").result.trace_hash == run.result.trace_hash, "the same seed should give the same run"


@pytest.mark.extended
@pytest.mark.live
def test_documented_example_runs_on_processes() -> None:
    assert play_readme("local").result.target == "local"


@pytest.mark.thorough
def test_scenario_steps_and_equivalent_calls_give_same_events() -> None:
    head = """
lab: v1
name: both
duration: 10s
cluster: {controllers: 1, profile: fast, topics: {orders: {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders, rate: 20/s}}
"""
    steps = """
steps:
  - {id: crash, at: 1s, kill: leader(orders-0), as: victim}
  - {id: elected, after: crash, when: leader(orders-0) != $victim}
  - {id: lag, after: elected, slow: "followers(orders-0) -> leader(orders-0)", latency: 100ms, for: 2s}
"""

    async def story(lab: Lab) -> None:
        await lab.sleep("1s")
        await lab.kill("leader(orders-0)", id="crash", as_="victim")
        await lab.wait("leader(orders-0) != $victim", id="elected")
        async with lab.fault("slow", "followers(orders-0) -> leader(orders-0)", id="lag", latency="100ms"):
            await lab.sleep("2s")

    from fencepost.scenario import run_in  # noqa: PLC0415

    written = run_in("sim", make_plan(read_document(head + steps)), 1, "")
    called = run_story(read_document(head), story)
    kinds = (StepFired, StepEnded)
    reported = [
        [(traced.time_us // 20_000, traced.event) for traced in run.trace if isinstance(traced.event, kinds)][:4]
        for run in (written, called)
    ]
    assert reported[0] == reported[1]


@pytest.mark.thorough
def test_invalid_calls_raise_same_errors_as_scenario_files() -> None:
    async def story(lab: Lab) -> None:
        with pytest.raises(ScenarioError, match="did you mean leader"):
            await lab.kill("leeder(orders-0)")
        with pytest.raises(ScenarioError, match=r"\$victim is not set by any step"):
            await lab.start("$victim")
        with pytest.raises(ScenarioError, match="unknown key 'kil'"):
            await lab.do("kil", "b1")
        with pytest.raises(ScenarioError, match="slow needs latency or jitter"):
            await lab.do("slow", "b1 -> b2")
        with pytest.raises(ScenarioError, match="did you mean no-lost-acks"):
            lab.check("durable", finally_="no-lost-ack")
        with pytest.raises(ScenarioError, match="there is no step 'crash'"):
            lab.check("soon", eventually="isr-full", within="5s", of="crash")
        with pytest.raises(ScenarioError, match="must be in lower case, with dashes"):
            lab.check("A b", finally_="no-lost-acks")
        with pytest.raises(ScenarioError, match="there is no step 'crsh'"):
            await lab.heal("crsh")
        lab.check("durable", finally_="no-lost-acks")
        with pytest.raises(ScenarioError, match="'durable' appears twice"):
            lab.check("durable", finally_="no-duplicates")
        await lab.sleep("1s")  # virtual time, so that the check has records as evidence

    assert run_fault_script(story).result.verdict == "as-expected"


@pytest.mark.thorough
def test_remaining_faults_are_healed_and_story_exception_propagates() -> None:
    async def careless(lab: Lab) -> None:
        await lab.kill("one(brokers)")
        await lab.pause("active-controller")
        await lab.do("disk-full", "one(brokers)")
        await lab.sleep("1s")

    assert run_fault_script(careless).result.verdict == "as-expected"

    async def broken(lab: Lab) -> None:
        await lab.kill("one(brokers)")
        raise ValueError("mine")

    with pytest.raises(ValueError, match="mine"):
        run_fault_script(broken)


@pytest.mark.thorough
def test_check_scoped_to_timed_out_wait_is_unknown() -> None:
    async def story(lab: Lab) -> None:
        assert not await lab.wait("isr(orders-0).size == 7", timeout="1s", id="never")
        lab.check("scoped", eventually="isr-full", within="5s", of="never")

    run = run_fault_script(story)
    assert run.result.verdict == "inconclusive"
    outcomes = {check.id: check.outcome for check in run.result.checks}
    assert (outcomes["scoped"], outcomes["recovered"]) == ("unknown", "holds")


@pytest.mark.thorough
def test_condition_is_evaluated_when_check_is_added() -> None:
    async def story(lab: Lab) -> None:
        await lab.sleep("1s")
        lab.check("led", sometimes="leader(orders-0) != none")
        lab.check("never-so", sometimes="isr(orders-0).size == 7")

    outcomes = {check.id: check.outcome for check in run_fault_script(story).result.checks}
    assert (outcomes["led"], outcomes["never-so"]) == ("holds", "violated")


def test_unknown_backend_is_rejected() -> None:
    async def story(lab: Lab) -> None:
        await lab.sleep("1s")

    with pytest.raises(ScenarioError, match="unknown backend 'mars': choose sim or local"):
        run_story(read_document("lab: v1\nname: nowhere\n"), story, on="mars")  # type: ignore[arg-type]


@pytest.mark.thorough
@pytest.mark.extended
def test_lost_connections_print_nothing_without_logging_config() -> None:
    program = (
        "from fencepost.scenario import read_document, run_story\n"
        "async def story(lab):\n"
        "    await lab.kill('b1')\n"
        "    await lab.sleep('2s')\n"
        "run_story(read_document('lab: v1\\nname: quiet\\ncluster: {profile: fast, topics: {orders: {partitions: 3}}}"
        "\\nclients: {p1: {produce: orders}}'), story)\n"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stderr == ""


@pytest.mark.thorough
def test_hits_counts_the_requests_of_one_step() -> None:
    async def story(lab: Lab) -> None:
        await lab.fail("brokers", id="busy", apis=["Produce"], error="NOT_ENOUGH_REPLICAS", count=2)
        await lab.sleep("1s")
        assert (lab.hits("busy"), lab.hits("other")) == (2, 0)

    run_fault_script(story)


@pytest.mark.thorough
def test_note_is_traced_like_a_note_step_and_is_no_fault() -> None:
    async def story(lab: Lab) -> None:
        lab.note("kill")
        await lab.sleep("200ms")

    fired = [traced.event for traced in run_fault_script(story).trace if isinstance(traced.event, StepFired)]
    assert [(step.action, step.note) for step in fired] == [("note", "kill")]
