"""On a cluster without faults, no invariant fails and the cluster is whole from the first moment."""

from __future__ import annotations

import asyncio

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

import fencepost
from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.scenario import make_plan, read_document, run_in_simulation

CONDITIONS = ("all-partitions-led", "isr-full", "active-controller != none", "leader(orders-2) != none")

HEALTHY = """
lab: v2
name: healthy
duration: 3s
cluster:
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 2, transaction.state.log.num.partitions: 2,
           share.coordinator.state.topic.num.partitions: 2}
  topics: {orders: {partitions: 3, replication-factor: 3}, copies: {partitions: 3, replication-factor: 3}}
clients:
  shop: {produce: orders, rate: 6/s, keys: 3}
  billing: {consume: orders, group: billing, config: {auto.offset.reset: earliest}}
  audit: {consume: orders, group: audit, config: {auto.offset.reset: earliest, group.protocol: consumer}}
  worker: {consume: orders, share-group: workers}
  copier: {transact: orders, to: copies}
expect:
"""

SEEDS = [1, 2, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(3, 6))]


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!2\])")
@pytest.mark.parametrize("seed", SEEDS)
def test_no_check_fails_in_a_scenario_without_faults(seed):
    checks = [f"finally: {name}" for name in INVARIANTS] + [f"always: '{one}'" for one in CONDITIONS]
    text = HEALTHY + "".join(f"  - {{id: c{number}, {check}}}\n" for number, check in enumerate(checks))
    result = run_in_simulation(make_plan(read_document(text)), seed, "").result
    assert [one for one in result.checks if one.outcome == "violated"] == []
    assert {one.outcome for one in result.checks if one.statement in CONDITIONS} == {"holds"}
    assert result.anomalies == ()
    assert result.leaderless_s == 0


@pytest.mark.thorough
@pytest.mark.parametrize("seed", SEEDS)
def test_no_check_fails_in_a_python_test_without_faults(seed, monkeypatch):
    monkeypatch.setenv("FENCEPOST_SEED", str(seed))

    @fencepost.simulated(topics={"orders": 3}, controllers=1, profile="fast")
    async def test(sim):
        for number, condition in enumerate(CONDITIONS):
            sim.check(f"c{number}", always=condition)
        for name in INVARIANTS:
            sim.check(name, finally_=name)
        options = {"bootstrap_servers": sim.bootstrap, "auto_offset_reset": "earliest"}
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, acks="all") as producer:
            await asyncio.gather(*[await producer.send("orders", b"%d" % n, key=b"%d" % (n % 3)) for n in range(9)])
        async with AIOKafkaConsumer("orders", group_id="billing", client_id="billing", **options) as consumer:
            for _ in range(9):
                sim.processed(await consumer.getone(), group="billing")

    with pytest.raises(fencepost.Inconclusive):  # and not CheckFailed: this test has no share group, for example
        test()
