"""Scenarios that Apache Kafka cannot run are rejected with a reason before anything starts."""

import pytest

from fencepost.scenario import ScenarioError, make_plan, read_document, run_in
from fencepost.scenario.language.planning.target_support import unsupported_features, with_few_controllers

pytestmark = pytest.mark.thorough

HEAD = """
lab: v1
name: on-kafka
cluster: {brokers: 3, controllers: 3, topics: {orders: {partitions: 1, replication-factor: 3}}%s}
clients: {p1: {produce: orders}}
"""


def plan(steps="", cluster=""):
    return make_plan(read_document(HEAD % cluster + steps))


@pytest.mark.parametrize(
    ("steps", "cluster", "reason"),
    [
        ("steps: [{id: dark, at: 1s, power-off: b1}]", "", "does not report what it has synced"),
        ("steps: [{id: torn, at: 1s, torn-write: b1}]", "", "does not report what it has synced"),
        ("steps: [{id: late, at: 1s, clock: b1, bump: 5m}]", "", "reads this machine's clock"),
        ("steps: [{id: seen, when: view(b1).leader(orders-0) == b2}]", "", "cannot be observed"),
        ("", ", legacy: {truncation: high-watermark}", "no legacy switches"),
    ],
)
def test_unsupported_scenario_is_rejected_with_reason(steps, cluster, reason):
    wanted = plan(steps, cluster)
    assert unsupported_features(wanted, "sim") == unsupported_features(wanted, "local") == []
    with pytest.raises(ScenarioError, match=reason):
        run_in("kafka", wanted, 1, "")


def test_controllers_that_no_fault_targets_run_as_one_process():
    assert with_few_controllers(plan("steps: [{id: crash, at: 1s, kill: b1}]")).cluster.controllers == ("c1",)
    for selector in ("c2", "active-controller", "one(controllers)", "nodes"):
        assert len(with_few_controllers(plan(f"steps: [{{id: x, at: 1s, kill: {selector}}}]")).cluster.controllers) == 3
