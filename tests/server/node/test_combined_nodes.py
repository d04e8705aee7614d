"""A combined node's broker follows the leader that its own voter knows, and does not rejoin before that voter."""

from __future__ import annotations

import pytest

from fencepost.scenario import read_document, try_document

ISOLATED_CONTROLLER = """
lab: v2
name: isolated-controller
step-jitter: 2s
duration: 20s
cluster:
  combined: true
  topics: {orders: {replication-factor: 3, config: {min.insync.replicas: 2}}}
steps:
  - {at: 3s, isolate: active-controller, for: 14s}
expect:
  - always: isr(orders-0).size >= 2
"""


@pytest.mark.thorough
def test_isolating_the_active_controller_leaves_the_other_brokers_in_sync():
    for seed in range(1, 11):
        trial = try_document(read_document(ISOLATED_CONTROLLER), seed, "", is_hashing=False)
        assert trial.failure is None, trial.text


WIPED_VOTER = """
lab: v2
name: wiped-voter
duration: 8s
cluster:
  combined: true
  profile: fast
  config: {fencepost.safeguards.enable: true}
  topics: {orders: {replication-factor: 3}}
steps:
  - {at: 100ms, drop: b1 -> b3, apis: [AppendEntries], for: 4s}
  - {id: wipe, at: 200ms, wipe: b3, for: 1500ms}
  - {id: next, after: wipe.end, when: isr(orders-0).size == 3, kill: b1}
expect:
  - {eventually: active-controller != none, between: [next + 100ms, next + 3s]}
"""


@pytest.mark.thorough
def test_quorum_survives_the_next_failure_once_a_wiped_node_is_in_the_isr():
    trial = try_document(read_document(WIPED_VOTER), 1, "", is_hashing=False)
    assert trial.failure is None, trial.text
