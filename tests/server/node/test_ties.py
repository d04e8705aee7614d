"""A race on Kafka has no fixed winner in the simulator."""

from random import Random

import pytest

from fencepost.base.trace.events import BrokerStateChanged, PartitionMetadataApplied
from fencepost.base.trace.groups import GroupStateChanged
from fencepost.base.trace.selection import select
from fencepost.scenario import make_plan, read_document, run_in
from fencepost.server.ties import Ties


def outcomes(text, outcome_of, wanted):
    """Return the outcomes of a scenario, trying seeds until there are `wanted` different ones."""
    plan, found = make_plan(read_document(f"lab: v2\nname: race\n{text}")), set()
    for seed in range(1, 25):
        found.add(outcome_of(run_in("sim", plan, seed, "").trace))
        if len(found) == wanted:
            break
    return found


def fenced(trace):
    events = (traced.event for traced in select(trace, BrokerStateChanged) if traced.time_us > 1_000_000)
    return tuple(dict.fromkeys(event.broker for event in events if event.state == "fenced"))


def test_nothing_is_drawn_without_a_race():
    rng = Random(1)
    before, ties = rng.getstate(), Ties(rng)
    assert (ties.first_of(["b1"]), ties.timer_loses(20), rng.getstate()) == ("b1", False, before)


@pytest.mark.thorough
def test_paused_controller_fences_any_broker_or_none():
    text = """
duration: 13s
cluster: {brokers: 3, controllers: 1}
steps: [{id: freeze, at: 1s, pause: c1, for: 11s}]
"""
    assert outcomes(text, fenced, 4) == {(), (1,), (2,), (3,)}


@pytest.mark.thorough
def test_brokers_that_die_together_are_fenced_in_any_order():
    text = """
duration: 13s
cluster: {brokers: 3, controllers: 1, config: {broker.heartbeat.interval.ms: 100}}
steps: [{id: crash, at: 1500ms, kill: [b1, b2]}]
"""
    assert outcomes(text, fenced, 2) == {(1, 2), (2, 1)}


@pytest.mark.thorough
def test_paused_leader_may_keep_its_isr():
    text = """
duration: 8s
cluster:
  brokers: 2
  controllers: 1
  config: {replica.lag.time.max.ms: 3000}
  topics: {orders: {replicas: [[b1, b2]]}}
clients: {p1: {produce: orders, rate: 5/s}}
steps: [{id: freeze, at: 2s, pause: b1, for: 5s}]
"""

    def smallest_isr(trace):
        return min(len(traced.event.isr) for traced in select(trace, PartitionMetadataApplied))

    assert outcomes(text, smallest_isr, 2) == {1, 2}


@pytest.mark.thorough
def test_paused_coordinator_may_keep_a_member():
    text = """
duration: 11s
cluster:
  brokers: 1
  controllers: 1
  config: {broker.session.timeout.ms: 30000, group.initial.rebalance.delay.ms: 0, offsets.topic.num.partitions: 1}
  topics: {orders: {replication-factor: 1}}
clients: {r1: {consume: orders, group: billing, config: {session.timeout.ms: 6000, heartbeat.interval.ms: 2000}}}
steps: [{id: freeze, at: 3s, pause: b1, for: 7s}]
"""

    def has_rebalanced(trace):
        changes = select(trace, GroupStateChanged)
        return any(10_000_000 < traced.time_us < 11_000_000 for traced in changes)

    assert outcomes(text, has_rebalanced, 2) == {False, True}
