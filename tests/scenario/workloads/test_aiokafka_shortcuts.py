"""The work that the built-in aiokafka clients skip makes no difference to a run's verdict."""

import pytest
from aiokafka import AIOKafkaConsumer

from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.workloads.libraries import aiokafka_clients

WIDE = """
lab: v1
name: wide
duration: 4s
cluster:
  profile: fast
  controllers: 1
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  config: {replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector}
  topics: {t: {partitions: 18, replication-factor: 2}}
clients:
  p1: {produce: t, rate: 20/s}
steps: [{id: crash, at: 1s, kill: [b1, b2], for: 2s}]
"""

GAP = """
lab: v1
name: gap
duration: 8s
cluster: {profile: fast, brokers: 2, controllers: 1, topics: {t: {partitions: 1, replication-factor: 1}}}
clients: {p1: {produce: t, rate: 5/s, acks: all, config: {enable.idempotence: true}}}
steps: [{id: crash, at: 1s, kill: leader(t-0)}]
"""


@pytest.mark.parametrize("options", ["", "group: g, work: 150ms", "config: {client.rack: c}"])
def test_skipping_idle_partitions_sends_the_same_requests(monkeypatch, options):
    plan = make_plan(read_document(WIDE), None, [f"clients/r1={{consume: t, {options}}}"])
    skipping = run_in_simulation(plan, 1, "")
    monkeypatch.setattr(aiokafka_clients, "IdleSkippingConsumer", AIOKafkaConsumer)
    original = run_in_simulation(plan, 1, "")
    assert any(one.node == "r1" and one.event.kind == "RecordConsumed" for one in skipping.trace)
    assert (skipping.result.trace_hash, skipping.trace) == (original.result.trace_hash, original.trace)


def test_a_sequence_gap_fails_the_run_without_waiting_for_the_recovery_timeout():
    result = run_in_simulation(make_plan(read_document(GAP)), 1, "").result
    (check,) = [one for one in result.checks if not one.is_as_expected]
    assert check.id == "clients-recover" and "OutOfOrderSequenceNumber" in check.violations[0]
    assert result.virtual_s < 20
