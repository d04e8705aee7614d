"""Link and request faults take effect in the simulation, and end when they are healed."""

from __future__ import annotations

import pytest

from fault_scripts import (
    CONSUMER,
    Times,
    ack_delays_ms,
    assert_recovered,
    between,
    consumed,
    events,
    run_fault_script,
)
from fencepost.base.trace.events import BatchAppended, RecordAcknowledged, RecordFailed
from fencepost.scenario import Lab


@pytest.mark.thorough
def test_exponential_latency_has_configured_mean() -> None:
    times = Times()
    link = "followers(orders-0) -> leader(orders-0)"
    run = run_fault_script(times.story("slow", link, "6s", jitter="100ms", distribution="exponential"))
    delays = ack_delays_ms(run, times.began_us, times.healed_us - 1_000_000)
    assert 60 < sum(delays) / len(delays) < 400
    assert max(ack_delays_ms(run, times.healed_us + 1_000_000, times.ended_us)) < 60
    assert_recovered(run)


@pytest.mark.thorough
def test_held_fetches_are_delivered_when_they_are_released() -> None:
    times = Times()
    link = "followers(orders-0) -> leader(orders-0)"
    run = run_fault_script(times.story("hold", link, "500ms", apis=["Fetch"]))
    acks = events(run, RecordAcknowledged)
    assert len(between(acks, times.began_us + 50_000, times.healed_us)) == 0
    assert between(acks, times.healed_us, times.healed_us + 60_000), (
        "held fetches should be delivered without a retransmission delay"
    )
    assert_recovered(run)


@pytest.mark.thorough
def test_throttled_link_delays_traffic() -> None:
    times = Times()
    run = run_fault_script(times.story("throttle", "leader(orders-0) -> followers(orders-0)", bandwidth="20KB/s"))
    slow = ack_delays_ms(run, times.began_us + 500_000, times.healed_us - 500_000)
    fast = ack_delays_ms(run, times.healed_us + 2_000_000, times.ended_us)
    assert sum(slow) / len(slow) > 2 * sum(fast) / len(fast)
    assert_recovered(run)


@pytest.mark.thorough
@pytest.mark.parametrize("verb", ["duplicate", "reorder"])
@pytest.mark.extended_except("reorder")
def test_raft_tolerates_duplicated_and_reordered_messages(verb: str) -> None:
    async def story(lab: Lab) -> None:
        async with lab.fault(verb, "nodes -> nodes", rate="40%"):
            await lab.sleep("2s")
            await lab.kill("leader(orders-0)", as_="victim")
            assert await lab.wait("leader(orders-0) != $victim", timeout="10s")
            await lab.start("$victim")
            await lab.sleep("2s")

    run = run_fault_script(story, controllers="3")
    calm = run_fault_script(Times().story("pause", "one(followers(orders-0))", "10ms"), controllers="3")
    assert run.result.trace_hash != calm.result.trace_hash
    assert_recovered(run)


@pytest.mark.thorough
@pytest.mark.parametrize(("direction", "request_arrives"), [("forward", True), ("backward", False)])
def test_one_way_partition_blocks_only_one_direction(direction: str, request_arrives: bool) -> None:
    times = Times()
    story = times.story("partition", {"servers": ["brokers"], "producer": ["p1"]}, "2s", direction=direction)
    run = run_fault_script(
        story, clients="{p1: {produce: orders, rate: 2/s, starts: 250ms}}"
    )  # idle when the fault begins
    start_us, end_us = times.began_us, times.healed_us
    assert bool(between(events(run, BatchAppended), start_us, end_us)) == request_arrives
    assert between(events(run, RecordAcknowledged), start_us, end_us) == []
    assert_recovered(run)


def test_partition_fault_waits_for_a_leader_to_target() -> None:
    async def story(lab: Lab) -> None:
        victim = await lab.kill("leader(orders-0)", as_="victim")
        split = await lab.partition({"cut": ["leader(orders-0)"], "main": ["rest"]}, as_="side")
        assert len(lab.bindings["side.cut"]) == 1
        assert lab.bindings["side.cut"] != victim.targets
        await lab.sleep("500ms")  # virtual time in which the partition blocks traffic
        await lab.heal(split.id)

    assert_recovered(run_fault_script(story))


@pytest.mark.thorough
def test_ring_leaves_each_node_two_neighbours() -> None:
    async def story(lab: Lab) -> None:
        await lab.sleep("1s")
        async with lab.fault("ring", "brokers"):
            assert await lab.wait("isr(orders-0).size == 3", timeout="10s")
            await lab.sleep("1s")
        assert await lab.wait("isr(orders-0).size == 5", timeout="10s")

    wide = "{orders: {partitions: 1, replication-factor: 5, config: {min.insync.replicas: 2}}}"
    run = run_fault_script(story, brokers="5", topics=wide)
    assert_recovered(run)


@pytest.mark.thorough
def test_a_client_can_be_cut_off_from_one_broker_only() -> None:
    times = Times()
    run = run_fault_script(times.story("drop", "p1 -> leader(orders-0)", rate="100%", direction="both"))
    assert len(between(events(run, RecordAcknowledged), times.began_us + 50_000, times.healed_us)) == 0
    assert run.result.leaderless_s == 0
    assert_recovered(run)


# --- requests of clients ---


@pytest.mark.thorough
def test_fail_fault_stops_after_its_count() -> None:
    options = {"apis": ["Produce"], "error": "MESSAGE_TOO_LARGE", "count": 7}
    run = run_fault_script(Times().story("fail", "leader(orders-0)", **options))
    assert len(events(run, RecordFailed)) == 7
    assert_recovered(run)


@pytest.mark.thorough
def test_client_recovers_from_retriable_errors() -> None:
    times = Times()
    options = {"apis": ["Produce"], "error": "NOT_LEADER_OR_FOLLOWER", "rate": "50%"}
    run = run_fault_script(times.story("fail", "leader(orders-0)", **options))
    assert run.result.failed == 0
    delays = ack_delays_ms(run, times.began_us, times.healed_us)
    assert max(delays) > 50, "the client should back off and retry"
    assert_recovered(run)


@pytest.mark.thorough
def test_lost_response_causes_duplicates_without_idempotence() -> None:
    run = run_fault_script(Times().story("lose-reply", "leader(orders-0)", apis=["Produce"], count=5))
    assert run.result.duplicates >= 5, "each retry should be appended again"


@pytest.mark.thorough
@pytest.mark.parametrize("verb", ["hold", "slow"])
@pytest.mark.extended_except("slow")
def test_fault_on_one_kafka_api_does_not_affect_others(verb: str) -> None:
    times = Times()
    options = {"latency": "2500ms"} if verb == "slow" else {}
    story = times.story(verb, "r1 -> leader(orders-0)", "2s", apis=["Fetch"], **options)
    run = run_fault_script(story, clients=CONSUMER)
    assert consumed(run, times.began_us + 200_000, times.healed_us) <= 30, "only one long poll was already in flight"
    assert consumed(run, times.healed_us, times.ended_us) > 150
    assert len(between(events(run, RecordAcknowledged), times.began_us, times.healed_us)) > 80
    assert_recovered(run)
