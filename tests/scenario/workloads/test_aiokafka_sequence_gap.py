"""A run ends early when aiokafka cannot recover from a sequence gap."""

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation

GAP = """
lab: v1
name: gap
duration: 8s
cluster: {profile: fast, brokers: 2, controllers: 1, topics: {t: {partitions: 1, replication-factor: 1}}}
clients: {p1: {produce: t, rate: 5/s, acks: all, config: {enable.idempotence: true}}}
steps: [{id: crash, at: 1s, kill: leader(t-0)}]
"""


@pytest.mark.thorough
def test_a_sequence_gap_fails_the_run_without_waiting_for_the_recovery_timeout():
    result = run_in_simulation(make_plan(read_document(GAP)), 1, "").result
    (check,) = [one for one in result.checks if not one.is_as_expected]
    assert check.id == "clients-recover" and "OutOfOrderSequenceNumber" in check.violations[0]
    assert result.virtual_s - result.healing_s < 12
