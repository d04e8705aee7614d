"""A value from before a fault took effect satisfies neither `eventually` nor a wait. Kafka's real timeouts apply."""

import asyncio

import pytest
from aiokafka import AIOKafkaConsumer

from fencepost import Sim, simulated
from fencepost.analysis.cluster.steps import Steps
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

CLUSTER = """
lab: v2
name: recovery
cluster:
  brokers: 3
  controllers: 1
  config: {offsets.topic.num.partitions: 1, group.initial.rebalance.delay.ms: 0}
  topics: {orders: {replicas: [[b1, b2]]}, single: {replicas: [[b3]]}}
"""
PRODUCER = "shop: {produce: orders, rate: 4/s}"
GROUP = f"{PRODUCER}, r1: {{consume: orders, group: g, commit: after, config: {{session.timeout.ms: 6000}}}}"
IN_SYNC = ("isr-full", "isr(orders-0).size == 2", "b2 in isr(orders-0)", "metric(UnderReplicatedPartitions) == 0")
LED = "all-partitions-led"


def run(duration_s, steps, checks=(), clients=PRODUCER):
    """Run steps, of which the first is named `fault` and fires at 2 s."""
    listed = ", ".join(f"{{{step}}}" for step in (f"id: fault, at: 2s, {steps[0]}", *steps[1:]))
    expected = ", ".join(f"{{{check}}}" for check in checks)
    text = f"{CLUSTER}duration: {duration_s}s\nclients: {{{clients}}}\nsteps: [{listed}]\nexpect: [{expected}]"
    return run_in_simulation(make_plan(read_document(text)), 1, "")


def assert_outcomes(duration_s, steps, expected, clients=PRODUCER):
    checks = run(duration_s, steps, expected, clients).result.checks
    found = [check.outcome for check in checks]
    assert dict(zip(expected, found, strict=False)) == expected


def within(seconds, condition, of="fault"):
    return f"eventually: {condition}, within: {seconds}s, of: {of}"


@pytest.mark.extended_except(r"\[(?!15-)")
@pytest.mark.parametrize("fault", ["kill: b2", "pause: b2", "isolate: b2", "partition: [[b2], [rest]]"])
@pytest.mark.parametrize("duration_s", [6, 15])
def test_follower_that_stays_away_is_not_in_sync(fault, duration_s):
    scopes = [(3, "fault"), (12, "fault"), (2, "fault + 1s")]
    checks = [within(seconds, condition, of) for condition in IN_SYNC for seconds, of in scopes]
    expected = dict.fromkeys([*checks, "eventually: isr-full"], "violated")
    expected |= {within(3, LED): "holds", "always: isr-full, within: 3s, of: fault": "holds"}
    assert_outcomes(duration_s, [fault], expected)


@pytest.mark.parametrize(
    ("verb", "duration_s", "outcome"),
    [("kill", 6, "violated"), ("stop", 6, "violated"), ("pause", 6, "violated"), ("isolate", 15, "violated")],
)
def test_only_replica_that_stays_away_does_not_lead(verb, duration_s, outcome):
    checks = [within(3, LED), within(3, "leader(single-0) != none"), f"eventually: {LED}, between: [fault, fault.end]"]
    assert_outcomes(duration_s, [f"{verb}: b3"], dict.fromkeys(checks, outcome))


def test_recovery_is_timed_from_the_fault_and_outlives_a_later_fault():
    checks = [within(20, LED), within(3, LED), within(1, LED, of="fault + 12s")]
    timely, late, earlier = run(18, ["pause: b1", "at: 16s, kill: b3"], checks).result.checks[:3]
    assert timely.outcome == earlier.outcome == "holds"
    assert 7 <= float(timely.detail.partition("s")[0]) <= 11
    assert late.outcome == "violated"


def test_restarted_broker_is_not_in_sync_by_its_old_membership():
    expected = {within(2, "isr-full", of="fault.end"): "violated", within(15, "isr-full", of="fault.end"): "holds"}
    assert_outcomes(18, ["kill: b2, for: 1s"], expected)


def test_later_fault_neither_fails_an_undisturbed_condition_nor_hides_a_late_effect():
    expected = {within(3, condition): "unknown" for condition in IN_SYNC}
    expected |= {within(3, LED): "holds", f"eventually: {LED}, between: [fault, other]": "holds"}
    assert_outcomes(15, ["kill: b2", "id: other, at: 6s, kill: b3"], expected)


def test_pause_that_ends_unnoticed_disturbs_nothing():
    check = run(6, ["pause: b2, for: 1s"], [within(10, "isr-full")]).result.checks[0]
    assert check.outcome == "holds"
    assert check.detail == "never disturbed: true from 2.0s until 6.0s"


def test_held_fetches_shrink_the_isr_after_the_duration():
    assert_outcomes(6, ["hold: b2 -> b1, apis: [Fetch]"], {within(3, "isr-full"): "violated"})


@pytest.mark.parametrize("duration_s", [5, 10])
def test_dead_consumer_is_not_a_member(duration_s):
    expected = {within(2, "members(g) == 1"): "violated", within(2, "group-state(g) == Stable"): "violated"}
    expected |= {within(1, "lag(group:g) < 8"): "violated", within(1, "lag(r1) < 8"): "violated"}
    assert_outcomes(duration_s, ["kill: r1"], expected, GROUP)


def test_pass_from_before_the_fault_says_that_the_condition_did_not_last():
    check = run(10, ["kill: r1"], ["eventually: members(g) == 1"], GROUP).result.checks[0]
    assert check.outcome == "holds"
    assert ", and false again from " in check.detail


def test_election_of_a_broker_that_is_cut_off_is_no_failover():
    assert_outcomes(18, ["kill: b1", "at: 6s, isolate: b2"], {within(15, "leader(orders-0) == b2"): "unknown"})


def test_dead_last_replica_is_not_in_sync_although_the_isr_keeps_it():
    steps = ["feature: {downgrade: eligible.leader.replicas.version, to: 0}", "id: crash, at: 3s, kill: b3"]
    assert_outcomes(16, steps, {within(12, "isr-full", of="crash"): "violated"})


def test_paused_controller_is_not_active():
    assert_outcomes(6, ["pause: c1"], {within(3, "active-controller != none"): "unknown"})


@pytest.mark.parametrize("fault", ["kill: b2, for: 1s", "pause: b2, for: 12s"])
def test_step_waits_for_the_replica_to_rejoin(fault):
    waits = [f"id: w{number}, after: fault, when: {condition}" for number, condition in enumerate((LED, *IN_SYNC))]
    steps = Steps.of(run(20, [fault, *waits]).trace)
    undisturbed, *disturbed = (steps.fired_us(f"w{number}") - steps.fired_us("fault") for number in range(len(waits)))
    assert undisturbed < 100_000
    assert min(disturbed) > 7_000_000


def test_step_does_not_fire_while_the_replica_is_down():
    result = run(6, ["kill: b2", "after: fault, when: isr-full, timeout: 2s, kill: b1"]).result
    assert result.verdict == "inconclusive"
    assert "isr-full was never true in 2.0s" in result.unfired[0]


@pytest.mark.parametrize("verb", ["kill", "pause", "isolate"])
@simulated(brokers=1, controllers=1, topics={"t": 2}, seeds=1)
async def test_failed_application_with_the_default_client_id_ends_no_wait(sim: Sim, verb: str) -> None:
    async def consume() -> None:
        async with AIOKafkaConsumer("t", bootstrap_servers=sim.bootstrap, group_id="g") as consumer:
            await consumer.getone()

    applications = [asyncio.create_task(sim.client(name, consume)) for name in ("billing", "survivor")]
    await sim.wait("lag(group:g) == 0", "30s")
    await sim.fault(verb, "billing")
    for condition in ("members(g) == 2", "group-state(g) == Stable", "lag(group:g) == 0", "assigned(billing) > 0"):
        with pytest.raises(TimeoutError, match="had not noticed"):
            await sim.wait(condition, "500ms")
    await sim.wait("group-state(g) == Stable", "30s")
    assert sim.is_true("members(g) == 1")
    for application in applications:
        application.cancel()
