"""On an external cluster, client and admin operations work, and everything else is rejected before the run."""

import asyncio

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient

from dead_port import DEAD_ADDRESS
from fencepost import Cluster
from fencepost.base.trace.events import PhaseBegan
from fencepost.lab import LabError, numbered_cluster
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in

pytestmark = [pytest.mark.live, pytest.mark.thorough]

SCENARIO = """
lab: v1
name: attached
duration: 8s
cluster: {brokers: 2, topics: {run-orders: {partitions: 1, replication-factor: 2}}}
clients: {p1: {produce: run-orders, rate: 20/s, acks: all}}
steps:
  - {id: move, at: 0s, reassign: {partition: run-orders-0, to: [b2, b1]}}
  - {id: home, after: move + 1s, elect: {preferred: run-orders-0}}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: moved, eventually: leader(run-orders-0) == b2}
  - {id: same-log, finally: replicas-identical-below-high-watermark, optional: true}
"""


def test_run_leaves_external_cluster_unchanged():
    async def with_cluster():
        target = LocalTarget(numbered_cluster(2, 1, combined=True))
        try:
            await target.start()
            plan = make_plan(read_document(SCENARIO))
            run = await asyncio.to_thread(run_in, "kafka", plan, 1, "", bootstrap=target.bootstrap)
            return run.result, (await target.observe()).topics()
        finally:
            await target.close()

    result, topics = asyncio.run(with_cluster())
    assert result.verdict == "as-expected", result
    assert {check.id for check in result.checks if check.unseen} == {"same-log", "invariants"}
    assert "run-orders" not in topics


def test_records_behind_an_open_transaction_are_blocked_and_not_lost():
    text = """
lab: v2
name: blocked
duration: 3s
cluster: {brokers: 1, topics: {ledger: {partitions: 1, replication-factor: 1}}}
clients: {p1: {produce: ledger, rate: 5/s}}
expect: [{id: durable, finally: no-lost-acks}]
"""
    with Cluster(brokers=1, controllers=1, profile="kafka") as cluster:
        other = Producer(
            {"bootstrap.servers": cluster.bootstrap, "transactional.id": "other", "transaction.timeout.ms": 600_000}
        )
        other.init_transactions(60)

        def open_transaction(traced):
            if traced.event == PhaseBegan("faults"):
                other.begin_transaction()
                other.produce("ledger", b"undecided")
                assert other.flush(60) == 0

        plan = make_plan(read_document(text))
        result = run_in("kafka", plan, 1, "", open_transaction, bootstrap=cluster.bootstrap).result
    (ledger,) = result.records
    assert (result.lost, ledger.lost) == (0, 0) and ledger.blocked > 0
    assert [(anomaly.name, anomaly.permitted) for anomaly in result.anomalies] == [("blocked", True)]


def test_faults_and_unreachable_cluster_are_rejected():
    plan = make_plan(read_document(SCENARIO.replace("reassign: {partition: run-orders-0, to: [b2, b1]}", "kill: b1")))
    with pytest.raises(ScenarioError, match="accepts operator steps only"):
        run_in("kafka", plan, 1, "", bootstrap=DEAD_ADDRESS)
    with pytest.raises(LabError, match="No response from a broker"):
        run_in("kafka", make_plan(read_document(SCENARIO)), 1, "", bootstrap=DEAD_ADDRESS)


def test_an_existing_topic_is_kept_when_a_metadata_response_is_lost():
    plan = make_plan(read_document(SCENARIO))
    config = {"fencepost.safeguards.enable": True}  # a request sees the admin change before it
    with Cluster(brokers=2, controllers=1, profile="kafka", topics={"run-orders": 1}, config=config) as cluster:
        cluster.fault("lose-reply", "b1", apis=["Metadata"], count=1)
        bootstrap = cluster.bootstrap.split(",")[-1]
        with pytest.raises(LabError, match="run-orders exists"):
            run_in("kafka", plan, 1, "", bootstrap=bootstrap)
        assert "run-orders" in AdminClient({"bootstrap.servers": bootstrap}).list_topics(timeout=30).topics
