"""Backends apply replica placement, rack latency, disk capacity and slow disks."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fault_scripts import Times, ack_delays_ms, events, run_fault_script
from fencepost.base.trace.events import BrokerStateChanged
from fencepost.lab import LabError, RackLatency, TopicSpec, numbered_cluster
from fencepost.scenario import Lab

BACKENDS = ["sim", pytest.param("local", marks=[pytest.mark.live, pytest.mark.thorough])]
ON_B1_B2 = "{orders: {replicas: [[b1, b2]]}}"


def test_racks_add_latency_and_fail_together() -> None:
    async def story(lab: Lab) -> None:
        await lab.sleep("3s")
        assert (await lab.kill("rack(west)")).targets == ("b2", "c1", "p1")

    run = run_fault_script(
        story,
        topics=ON_B1_B2,
        brokers="[{id: b1, rack: east}, {id: b2, rack: west}]\n  network: {rack-latency: 20ms}",
        controllers="[{id: c1, rack: west}]",
        clients="{p1: {produce: orders, rate: 2/s, rack: west}}",
    )
    assert 80 < min(ack_delays_ms(run, 0, 3_000_000)) < 90, "two round trips between the racks"


@pytest.mark.thorough
@pytest.mark.parametrize("on", BACKENDS)
@pytest.mark.extended_except("sim")
def test_acknowledgements_stop_at_disk_capacity(on: str) -> None:
    async def story(lab: Lab) -> None:
        assert await lab.wait("acked(p1) >= 8")
        await lab.sleep("2s")
        assert lab.is_true("acked(p1) < 10")

    run = run_fault_script(
        story,
        on=on,
        topics="{orders: {replicas: [[b1]]}}\n  storage: {capacity: 100KB}",
        clients="{p1: {produce: orders, rate: 10/s, size: 10KB}}",
    )
    assert run.result.verdict == "as-expected", run.result


@pytest.mark.thorough
@pytest.mark.parametrize(("broker", "operation"), [("b1", "write"), ("b2", "write"), ("b1", "read")])
def test_a_slow_disk_delays_acknowledgements(broker: str, operation: str) -> None:
    times = Times()
    story = times.story("disk-slow", broker, lasts="2s", operations=[operation], latency="200ms")
    run = run_fault_script(story, topics=ON_B1_B2, clients="{p1: {produce: orders, rate: 2/s}}")
    assert min(ack_delays_ms(run, times.began_us, times.healed_us)) >= 200
    assert max(ack_delays_ms(run, times.healed_us + 500_000, times.ended_us)) < 20


@pytest.mark.thorough
def test_a_follower_with_a_slow_disk_leaves_the_isr_without_being_fenced() -> None:
    async def story(lab: Lab) -> None:
        await lab.disk_slow("b2", operations=["write"], latency="6s")
        assert await lab.wait("isr(orders-0).size == 1")

    run = run_fault_script(story, topics=ON_B1_B2, clients="{p1: {produce: orders, rate: 5/s, acks: 1}}")
    assert "fenced" not in [each.event.state for each in events(run, BrokerStateChanged)]
    assert run.result.verdict == "as-expected"


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"topics": (TopicSpec("t", 2, 1, placement=(("b1",),)),)}, "its placement lists 1"),
        ({"topics": (TopicSpec("t", 1, 2, placement=(("b1", "b1"),)),)}, "different brokers"),
        ({"topics": (TopicSpec("t", 1, 1, placement=(("c1",),)),)}, "no broker c1"),
        ({"controller_racks": {"b1": "a"}}, "not a dedicated controller"),
        ({"rack_latencies": (RackLatency("a", "b", 1),)}, "Nothing is in rack"),
    ],
)
def test_an_impossible_topology_is_rejected(changes: dict, message: str) -> None:
    with pytest.raises(LabError, match=message):
        replace(numbered_cluster(2, 1), **changes).check()
