"""The step `skip-time`. With SKIPPED_S=7200, it is compared with two simulated hours, which takes minutes."""

from __future__ import annotations

import asyncio
import os
import re
import time
from pathlib import Path

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from fencepost import Inconclusive, Sim, simulated
from fencepost.base.trace.events import LogCompacted, LogStartMoved
from fencepost.base.trace.faults import TimeSkipped
from fencepost.base.trace.groups import OffsetRemoved
from fencepost.base.trace.selection import select
from fencepost.lab import LabError
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.planning.target_support import unsupported_features
from fencepost.scenario.run.phases.runner import Run
from fencepost.scenario.why.experiment import Experiment
from fencepost.scenario.why.findings import findings_of

SKIPPED_S = int(os.environ.get("SKIPPED_S", "120"))
MANUAL = (Path(__file__).parents[3] / "docs/scenarios.md").read_text()
(RECIPE,) = re.findall(r"## Skipping days.*?```yaml\n(.*?)```", MANUAL, flags=re.DOTALL)
ABSENT_CONSUMER = """
lab: v2
name: absent
duration: 20s
cluster: {brokers: 1, controllers: 1, topics: {t: {partitions: 1, replication-factor: 1}}}
clients:
  p1: {produce: t, rate: 2/s, count: 16}
  p2: {produce: t, rate: 2/s, count: 6, starts: 11s}
  r1: {consume: t, group: g, config: {auto.offset.reset: earliest}}
"""


def simulate(text: str) -> Run:
    return run_in_simulation(make_plan(read_document(text)), 1, "")


def expired(run: Run) -> tuple[dict[str, int], set[str]]:
    """Return the log start offsets that have moved, and the groups that have lost offsets."""
    starts = {traced.event.topic: traced.event.log_start_offset for traced in select(run.trace, LogStartMoved)}
    return starts, {traced.event.group for traced in select(run.trace, OffsetRemoved)}


def idle_period(step: str, simulated_s: int) -> str:
    """Return a scenario whose check intervals are Kafka's defaults if the period lasts two hours."""
    period_ms = SKIPPED_S * 1000
    return f"""
lab: v2
name: idle
duration: {simulated_s + 9}s
cluster:
  brokers: 1
  controllers: 1
  config:
    offsets.retention.minutes: {SKIPPED_S // 120}
    offsets.retention.check.interval.ms: {period_ms // 12}
    log.retention.check.interval.ms: {period_ms // 24}
  topics:
    short: {{partitions: 1, replication-factor: 1, config: {{retention.ms: {period_ms // 2}}}}}
    long: {{partitions: 1, replication-factor: 1, config: {{retention.ms: {period_ms * 3 // 2}}}}}
    table:
      partitions: 1
      replication-factor: 1
      config: {{cleanup.policy: compact, segment.ms: 100, delete.retention.ms: {period_ms // 2}}}
clients:
  p1: {{produce: short, rate: 2/s, count: 12}}
  p2: {{produce: long, rate: 2/s, count: 12}}
  p3: {{produce: table, rate: 1/s, count: 7, keys: 2, values: [tea, null]}}
  late: {{produce: short, rate: 10/s, count: 3, starts: {simulated_s + 8}s}}
  r1: {{consume: short, group: leaves, config: {{auto.offset.reset: earliest}}}}
  r2: {{consume: long, group: stays, config: {{auto.offset.reset: earliest, fetch.max.wait.ms: 5000}}}}
steps:
  - {{at: 5s, stop: r1}}
  - {{at: 7s, {step}}}
"""


@pytest.mark.thorough
def test_skip_expires_the_same_as_simulating_that_time() -> None:
    skipped = simulate(idle_period(f"skip-time: {SKIPPED_S}s", 0))
    idled = simulate(idle_period("note: idle", SKIPPED_S))
    assert expired(skipped) == expired(idled) == ({"short": 12}, {"leaves"})
    kept = [[*select(run.trace, LogCompacted)][-1].event.kept for run in (skipped, idled)]
    assert kept[0] == kept[1]
    assert skipped.result.verdict == idled.result.verdict


@pytest.mark.thorough
@pytest.mark.parametrize(("duration", "expected"), [("8d", ({"t": 16}, {"g"})), ("6d", ({}, set()))])
def test_recipe_of_manual_expires_only_what_is_older_than_a_week(duration: str, expected: object) -> None:
    run = simulate(ABSENT_CONSUMER + RECIPE.replace("8d", duration))
    assert expired(run) == expected
    assert any(warning.startswith("skip-time") for warning in run.result.warnings)


@pytest.mark.thorough
def test_skip_runs_no_check_that_is_not_due() -> None:
    intervals = {f"{name}.retention.check.interval.ms": 10**14 for name in ("log", "offsets")}
    run = simulate(ABSENT_CONSUMER.replace("brokers: 1", f"brokers: 1, config: {intervals}") + RECIPE)
    assert expired(run) == ({}, set())


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("verb", "config"),
    [("kill", ""), ("stop", "group.instance.id: a-1, "), ("stop", "group.instance.id: a, group.protocol: consumer, ")],
)
def test_skip_is_rejected_while_an_absent_consumer_is_a_member(verb: str, config: str) -> None:
    run = simulate(ABSENT_CONSUMER.replace("auto.offset", f"{config}auto.offset") + RECIPE.replace("stop", verb))
    assert run.result.verdict == "inconclusive"
    assert not [*select(run.trace, TimeSkipped)]


@pytest.mark.thorough
def test_limit_on_a_wait_does_not_hold_merely_because_time_was_skipped() -> None:
    limits = """
expect:
  - {id: delay, finally: "delay(group:g) < 1m"}
  - {id: outage, always: "outage(group:g) < 1m"}
  - {id: spanning, always: "delay(group:g) < 1m", between: [back, end]}
  - {id: strict, finally: "delay(group:g) < 1s"}
  - {id: generous, finally: "delay(group:g) < 9d"}
  - {id: afterwards, always: "delay(p2) < 1s", between: [later, end]}
"""
    without_retention = ABSENT_CONSUMER.replace("replication-factor: 1", "config: {retention.ms: -1}")
    outcomes = {check.id: check.outcome for check in simulate(without_retention + RECIPE + limits).result.checks}
    assert outcomes["delay"] == outcomes["outage"] == outcomes["spanning"] == "unknown"
    assert (outcomes["strict"], outcomes["generous"], outcomes["afterwards"]) == ("violated", "holds", "holds")


@pytest.mark.thorough
def test_latencies_deadlines_and_timeouts_account_for_skipped_time() -> None:
    steps = """
steps:
  - {id: away, at: 6s, hold: p1 -> b1, for: 6s}
  - {id: just-before, at: 10s, note: at the same instant}
  - {id: later, after: just-before, skip-time: 8d}
expect:
"""
    expected = {
        'finally: "latency(p1, max) < 1m"': "unknown",
        'finally: "latency(p1, max) > 7d"': "unknown",
        'finally: "latency(p1, max) < 9d"': "holds",
        'finally: "latency(p1, max) < 1s"': "violated",
        'never: "latency(p1, max, 5s) > 1m", between: [13s, end]': "unknown",
        'never: "latency(p2, max, 5s) > 1m", between: [later, end]': "holds",
        'always: "latency(p1, max) < 1s", between: [1s, away]': "holds",
        'never: "metric(TotalTimeMs, Fetch) > 1m"': "unknown",
        "eventually: acked(p1) == 16, within: 10s, of: away": "unknown",
        "eventually: acked(p2) > 0, within: 10s, of: away": "unknown",
        "eventually: acked(p2) > 0, within: 9s, of: just-before": "unknown",
        "sometimes: acked(p2) > 0, between: [away, away + 10s]": "unknown",
        "never: acked(p2) > 0, within: 10s, of: away": "unknown",
        "eventually: acked(p2) > 0, within: 9d, of: away": "holds",
        "eventually: acked(p2) > 0, within: 9s, of: later": "holds",
        "eventually: sent(p1) == 16, within: 10s, of: away": "holds",
        "always: acked(p2) > 0, between: [away + 9s, end]": "unknown",
        "always: acked(p2) > 0, between: [later + 5s, end]": "holds",
        "always: acked(p2) == 0, between: [away + 9s, end]": "violated",
        "finally: failed == 0": "unknown",
        "finally: acked(p1) == sent(p1)": "unknown",
        "finally: failed(p2) == 0": "holds",
    }
    result = simulate(ABSENT_CONSUMER + steps + "".join(f"  - {{{check}}}\n" for check in expected)).result
    assert dict(zip(expected, (check.outcome for check in result.checks), strict=False)) == expected
    assert "step away lasted 691206s instead of 6s, including skipped time" in result.warnings


@pytest.mark.thorough
def test_fault_of_days_is_cut_short_only_without_a_skip() -> None:
    scenario = ABSENT_CONSUMER + "steps:\n  - {id: away, at: 6s, stop: r1, for: 8d}\n"
    assert any("lasted only" in warning and "skip-time" in warning for warning in simulate(scenario).result.warnings)
    skipped = simulate(scenario + "  - {at: 10s, skip-time: 8d}")
    assert not any("lasted" in warning for warning in skipped.result.warnings)


@pytest.mark.thorough
@pytest.mark.extended_except("pause|kill")
@pytest.mark.parametrize(
    "fault", ["kill: r1", "hold: r1 -> b1", "blackhole: r1 -> b1", "drop: r1 -> b1, rate: 100%", "pause: b1"]
)
def test_advice_of_a_rejected_skip_works(fault: str) -> None:
    scenario = ABSENT_CONSUMER + f"steps:\n  - {{id: away, at: 9s, {fault}}}\n  - {{at: 10s, skip-time: 8d}}"
    (trigger,) = re.findall("`(after: .*?)`", " ".join(simulate(scenario).result.unfired))
    run = simulate(scenario.replace("at: 10s", trigger.replace("FAULT", "away")).replace("20s", "70s"))
    assert [*select(run.trace, TimeSkipped)]
    assert expired(run)[1] == ({"g"} if "r1" in fault else set())


@pytest.mark.thorough
@pytest.mark.parametrize("verb", ["kill", "pause"])
@simulated(brokers=1, controllers=1, topics={"t": 1}, seeds=1)
async def test_failed_application_without_a_client_id_must_have_left_its_group(sim: Sim, verb: str) -> None:
    async def consume() -> None:
        async with AIOKafkaConsumer("t", bootstrap_servers=sim.bootstrap, group_id="g") as consumer:
            await consumer.getone()

    application = asyncio.create_task(sim.client("billing", consume))
    await asyncio.sleep(10)
    await sim.fault(verb, "billing")
    began_s = time.time()
    await sim.fault("skip-time", "8d", optional=True)
    assert time.time() - began_s < 60
    await sim.wait("members(g) <= 0", "2m")
    await sim.skip_time("8d")
    async with AIOKafkaConsumer(bootstrap_servers=sim.bootstrap, group_id="g") as reader:
        assert await reader.committed(TopicPartition("t", 0)) is None
    application.cancel()


@pytest.mark.thorough
def test_setting_that_prevents_the_skip_is_no_cure() -> None:
    scenario = ABSENT_CONSUMER + RECIPE
    experiment = Experiment(make_plan(read_document(scenario)), simulate(scenario).result, seeds=3)
    labels = ("with static membership", "without step later")
    experiment.tested = [tested for tested in experiment.tested if tested.change.label in labels]
    experiment.run(jobs=1)
    findings = findings_of(experiment)
    assert [row.label for row in findings.changes] == ["without step later"]
    assert any("static membership" in remark and "skip-time" in remark for remark in findings.remarks)


@pytest.mark.thorough
def test_expired_records_are_not_in_the_backlog() -> None:
    no_later_records = ABSENT_CONSUMER.replace("starts: 11s", "starts: 1s")
    result = simulate(no_later_records + RECIPE.replace("start: r1", "note: still away")).result
    assert [delay.pending for delay in result.delays if delay.name == "g"] == [0]


@pytest.mark.thorough
def test_offsets_expire_although_their_coordinator_is_just_moving() -> None:
    steps = """
steps:
  - {at: 4s, stop: r1}
  - {id: crash, at: 5s, kill: "coordinator(group:g)"}
  - {after: crash, when: "isr(t-0).size == 2", timeout: 12s, skip-time: 8d}
"""
    run = simulate(ABSENT_CONSUMER.replace("brokers: 1", "brokers: 3").replace("factor: 1", "factor: 3") + steps)
    assert [*select(run.trace, TimeSkipped)]
    assert expired(run)[1] == {"g"}


@pytest.mark.thorough
@simulated(brokers=3, controllers=1, topics={"t": 1}, seeds=1)
async def test_data_has_expired_when_the_call_returns(sim: Sim) -> None:
    partition = TopicPartition("t", 0)
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, acks="all") as producer:
        await producer.send_and_wait("t", b"tea")
    async with AIOKafkaConsumer(bootstrap_servers=sim.bootstrap, group_id="g", enable_auto_commit=False) as consumer:
        consumer.assign([partition])
        await consumer.commit({partition: 1})
        await sim.skip_time("8d")
        assert await consumer.committed(partition) is None
        assert await consumer.beginning_offsets([partition]) == {partition: 1}
    with pytest.raises(Inconclusive, match="skip-time"):
        sim.check("latency(app, max) < 1m")
    for condition in ("latency(app, max) < 1m", "delay(app) < 1m"):
        with pytest.raises(LabError, match="skip-time"):
            sim.is_true(condition)
        with pytest.raises(LabError, match="skip-time"):
            await sim.wait(condition)
    assert sim.is_true("delay(app) < 9d")
    assert sim.is_true("failed(app) == 0")
    await sim.wait("acked(app) == 1")


@pytest.mark.parametrize("backend", ["local", "docker", "kafka"])
def test_other_backends_reject_skip(backend: str) -> None:
    (problem,) = unsupported_features(make_plan(read_document(ABSENT_CONSUMER + RECIPE)), backend)
    assert f"skip-time is not available on {backend}" in problem


@pytest.mark.parametrize("duration", ["8", "-1d", "0s", "99999999d", "nodes"])
def test_invalid_duration_is_rejected(duration: str) -> None:
    with pytest.raises(ScenarioError, match="duration"):
        make_plan(read_document(ABSENT_CONSUMER + RECIPE.replace("8d", duration)))
