"""A scenario on Apache Kafka: start, inject faults, heal, read back, check, and clean up."""

import os
import tempfile

import pytest
from tests.doubles.apache_kafka import kafka_distribution

from fault_scripts import more_acks
from fencepost.base.own_clients import SET_UP
from fencepost.base.trace.events import NodeFaulted
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.lab.errors import LabError
from fencepost.lab.targets.kafka.reaper import processes_of
from fencepost.scenario import make_plan, read_document, run_in, run_story

pytestmark = [pytest.mark.live, pytest.mark.java, pytest.mark.thorough]

SCENARIO = """
lab: v1
name: on-kafka
duration: 20s
cluster:
  brokers: 2
  controllers: 1
  combined: true
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 2}}
clients: {p1: {produce: orders, rate: 20/s, acks: all}, r1: {consume: orders}}
steps:
  - {id: late, at: 1s, slow: b2 -> b1, apis: [Fetch], latency: 300ms, for: 3s}
  - {id: crash, at: 6s, kill: b2, as: victim, for: 2s}
  - {id: alone, after: crash, when: isr(orders-0).size == 1}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: same-log, finally: replicas-identical-below-high-watermark}
  - {id: one-leader, always: one-leader-per-epoch}
"""


@pytest.fixture(scope="module", autouse=True)
def distribution():
    """CI lets Maven fetch it for this test alone."""
    wanted = [os.environ.get(name, "") for name in ("FENCEPOST_FETCH_KAFKA", "FENCEPOST_JAVA_TESTS")]
    try:
        return kafka_distribution(fetch=any(each not in ("", "0") for each in wanted))
    except LabError as error:
        pytest.skip(f"{error.cause} {error.remedy} FENCEPOST_JAVA_TESTS=1 lets Maven fetch it.")


def test_broker_crash_scenario_passes_and_cleans_up(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    plan = make_plan(read_document(SCENARIO))
    run = run_in("kafka", plan, 1, "")
    checks = {check.id: (check.outcome, check.unseen) for check in run.result.checks}
    assert run.result.verdict == "as-expected", run.result
    assert run.result.acked > 100
    assert checks["durable"] == checks["same-log"] == checks["recovered"] == ("holds", False)
    assert checks["one-leader"] == checks["invariants"] == ("unknown", True)
    assert not list(tmp_path.iterdir())
    assert not processes_of(str(tmp_path))


SECURED = """
lab: v1
name: secured-on-kafka
duration: 120s
cluster: {brokers: 1, controllers: 1, combined: true, security: sasl, topics: {orders: {partitions: 1}}}
clients: {p1: {produce: orders, rate: 20/s}, p2: {produce: orders, rate: 20/s}}
"""


@pytest.mark.extended
def test_clients_authenticate_and_revoked_operations_are_denied():
    permission = {"user": "p1", "operation": "write", "topic": "orders"}

    async def story(lab):
        await more_acks(lab, 10)
        await lab.do("revoke", permission)
        assert await lab.wait("failed(p1) > 0")
        acked = lab.state.workloads["p1"].acked
        await more_acks(lab, 40, "p2")
        assert lab.state.workloads["p1"].acked == acked
        await lab.do("grant", permission)
        await more_acks(lab, 10)

    result = run_story(read_document(SECURED), story, on="kafka", seed=1).result
    assert result.verdict == "as-expected", result


OPERATED = """
lab: v2
name: operated-on-kafka
duration: 600s
cluster:
  brokers: 2
  controllers: 2
  combined: true
  voters: [b1]
  profile: fast
  config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 2}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
  w1: {consume: orders, group: g, committed: end}
expect: [{id: durable, finally: no-lost-acks}]
"""


@pytest.mark.extended
def test_node_is_paused_stopped_wiped_and_made_a_voter():
    async def story(lab):
        async with lab.fault("lose-reply", "leader(orders-0)", apis=["Produce"], count=1):
            await more_acks(lab, 5)
        for verb in ("pause", "wipe"):
            async with lab.fault(verb, "b2"):
                assert await lab.wait("isr(orders-0) == b1", timeout="120s")
            assert await lab.wait("isr(orders-0).size == 2", timeout="120s")
        await lab.heal((await lab.do("stop", "b2")).id)
        assert await lab.wait("isr(orders-0).size == 2", timeout="120s")
        await lab.do("add-controller", "b2")
        assert await lab.wait("voters.size == 2", timeout="120s")

    run = run_story(read_document(OPERATED), story, on="kafka", seed=1)
    assert run.result.verdict == "as-expected", run.result
    events = [traced.event for traced in run.trace]
    assert {"paused", "resumed", "stopped"} <= {event.state for event in events if isinstance(event, NodeFaulted)}
    assert next(event for event in events if isinstance(event, OffsetCommitted)).client == SET_UP
