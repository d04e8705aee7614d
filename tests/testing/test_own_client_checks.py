"""`check(...)` evaluates a test's own clients from the brokers' trace, without any bookkeeping in the test."""

from __future__ import annotations

import asyncio
import unittest
from contextlib import contextmanager
from pathlib import Path

import pytest
from aiokafka import AIOKafkaProducer
from confluent_kafka import Consumer, Producer, TopicPartition
from tests.doubles.waiting import eventually

from fencepost import CheckFailed, Cluster, FaultMissed, Inconclusive, LabError, Sim, simulated
from fencepost.testing import expectations

ACKS = pytest.mark.parametrize("acks", [1, "all"])


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory: pytest.TempPathFactory):
    config = {"offsets.topic.num.partitions": 1}
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))
        with Cluster(controllers=1, profile="steady", config=config) as cluster:
            yield cluster


@pytest.fixture
def fencepost_cluster(shared_cluster: Cluster) -> Cluster:
    """Replaces the plugin's fixture, whose cluster would run for the rest of the session."""
    shared_cluster.mark()
    return shared_cluster


@contextmanager
def loses_the_record_unless_all(acks: int | str, topic: str):
    if acks == "all":
        yield
        return
    with pytest.raises(CheckFailed) as failure:
        yield
    assert failure.value.result["lost"] == 1
    assert failure.value.result["history"]
    assert "acks=1" in str(failure.value) and f"{topic}-0" in str(failure.value)


async def lose_the_leader(cluster, topic: str, acks: int | str) -> None:
    """Kill the leader before a record is replicated. Works with both `Sim` and `AioCluster`."""
    async with AIOKafkaProducer(bootstrap_servers=cluster.bootstrap, acks=acks) as producer:
        await cluster.hold(f"leader({topic}-0) -> followers({topic}-0)")
        sent = await producer.send(topic, b"tea")
        await (sent if acks == 1 else cluster.wait(f"leo({topic}-0) == 1"))
        await cluster.kill(f"leader({topic}-0)")
        await cluster.wait(f"leader({topic}-0) != $victim")
        await sent
        await producer.send_and_wait(topic, b"coffee")  # until the new leader serves, healing could deliver the record


@pytest.mark.thorough
@ACKS
def test_simulated_leader_crash_loses_record_unless_acks_all(acks: int | str, tmp_path: Path) -> None:
    @simulated(seeds=1)
    async def test(sim: Sim) -> None:
        sim.report(tmp_path / "report.html")
        await sim.create_topic("orders")
        await lose_the_leader(sim, "orders", acks)
        sim.check("no-lost-acks")

    with loses_the_record_unless_all(acks, "orders"):
        test()
    assert "no-lost-acks" in (tmp_path / "report.html").read_text()


def test_a_simulated_check_without_evidence_is_inconclusive() -> None:
    @simulated(brokers=1, topics={"orders": 1}, seeds=1)
    async def test(sim: Sim) -> None:
        sim.check("durable", finally_="no-lost-acks")

    with pytest.raises(Inconclusive):
        test()


@pytest.mark.thorough
def test_a_simulated_fault_that_hits_nothing_is_inconclusive_unless_optional() -> None:
    @simulated(brokers=1, seeds=1)
    async def test(sim: Sim, optional: bool) -> None:
        await sim.isolate("app", optional=optional)

    test(optional=True)
    with pytest.raises(Inconclusive, match="hit nothing"):
        test(optional=False)


@pytest.mark.live
@pytest.mark.thorough
class TestOnProcesses:
    """These tests share a cluster: the loss under acks=1 must not count in the test after it."""

    @pytest.mark.extended_except("1")
    @ACKS
    def test_confluent_kafka_loses_record_unless_acks_all(
        self, fencepost_faults: Cluster, fencepost_topic: str, acks, tmp_path: Path
    ) -> None:
        cluster, topic = fencepost_faults, fencepost_topic
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "acks": acks, "log_level": 0})
        cluster.hold(f"leader({topic}-0) -> followers({topic}-0)")
        producer.produce(topic, b"tea")
        producer.flush(30) if acks == 1 else cluster.wait(f"leo({topic}-0) == 1")
        cluster.kill(f"leader({topic}-0)")
        producer.flush(60)
        with loses_the_record_unless_all(acks, topic):
            cluster.check("no-lost-acks")
        assert topic in cluster.report(tmp_path / "new" / "report.html").read_text()

    @pytest.mark.extended_except("all")
    @ACKS
    def test_aiokafka_loses_record_unless_acks_all(self, fencepost_faults: Cluster, fencepost_topic: str, acks) -> None:
        asyncio.run(lose_the_leader(fencepost_faults.aio, fencepost_topic, acks))
        with loses_the_record_unless_all(acks, fencepost_topic):
            asyncio.run(fencepost_faults.aio.check("durable", finally_="no-lost-acks"))

    def test_records_of_earlier_tests_are_not_evidence(self, fencepost_cluster: Cluster) -> None:
        with pytest.raises(Inconclusive):
            fencepost_cluster.check()
        with pytest.raises(LabError, match="no-lost-acks"):
            fencepost_cluster.check("no-lost-ack")

    def test_conditions_are_checked_and_missed_fault_is_inconclusive(
        self, fencepost_faults: Cluster, fencepost_topic: str
    ) -> None:
        cluster = fencepost_faults
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "client.id": "shop"})
        for number in range(3):
            producer.produce(fencepost_topic, b"%d" % number)
        cluster.wait("acked(shop) == 3")
        consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "g"})
        consumer.committed([TopicPartition(fencepost_topic, 0)], 60)
        consumer.commit(offsets=[TopicPartition(fencepost_topic, 0, 1)], asynchronous=False)
        consumer.close()
        cluster.wait("lag(group:g) == 2")
        cluster.check("no-lost-acks", "no-duplicates", "lag(group:g) == 2")
        cluster.check("few", always="acked <= 3")
        with pytest.raises(CheckFailed):
            cluster.check("none", never="acked(shop) > 0")
        with pytest.raises(CheckFailed):
            cluster.check("lag(group:g) == 0")
        fault = cluster.lose_reply("brokers", apis=["EndTxn"])
        with pytest.raises(Inconclusive, match="hit nothing"):
            cluster.check("no-lost-acks")
        assert fault.hits == 0

    def test_operator_steps_configure_reassign_and_elect(self, fencepost_faults: Cluster, fencepost_topic: str) -> None:
        cluster, partition = fencepost_faults, f"{fencepost_topic}-0"
        cluster.config(topic=fencepost_topic, set={"min.insync.replicas": 1})
        cluster.reassign(partition=partition, to=["b3", "b2"])
        cluster.wait(f"isr({partition}).size == 2")
        cluster.fault("elect", {"preferred": partition})
        cluster.wait(f"leader({partition}) == b3")

    def test_optional_fault_may_miss_and_unchecked_fault_is_inconclusive(self, fencepost_faults: Cluster) -> None:
        cluster = fencepost_faults
        cluster.lose_reply("brokers", apis=["EndTxn"], optional=True)
        assert cluster.check("brokers.size == 3")["warnings"]
        cluster.disk_error("b1", files=["*.none"])
        with pytest.raises(FaultMissed, match="hit no disk operation on b1"):
            cluster.raise_if_missed()

    def test_second_direction_of_a_cut_needs_no_hit_while_the_first_lasts(
        self, fencepost_faults: Cluster, fencepost_topic: str
    ) -> None:
        cluster = fencepost_faults
        requests = cluster.drop("visitor -> brokers", client_ids="visitor")
        cluster.drop("brokers -> visitor", client_ids="visitor")
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "client.id": "visitor"})
        producer.produce(fencepost_topic, b"tea")
        eventually(lambda: requests.hits)
        cluster.raise_if_missed()
        producer.purge()
        cluster.drop("brokers -> stranger", client_ids="stranger")
        with pytest.raises(FaultMissed, match="hit nothing"):
            cluster.raise_if_missed()

    def test_a_rejected_step_does_not_affect_the_next_test(self, fencepost_cluster: Cluster, fencepost_topic) -> None:
        with pytest.raises(LabError):
            fencepost_cluster.abort_transaction(partition=f"{fencepost_topic}-0")
        fencepost_cluster.mark()
        assert fencepost_cluster.check("brokers.size == 3")["verdict"] == "as-expected"


@pytest.mark.thorough
@pytest.mark.live
def test_processed_rejects_an_unknown_partition_and_accepts_a_new_one(fencepost_cluster, fencepost_topic) -> None:
    with pytest.raises(LabError, match=f"no partition '{fencepost_topic}-7'"):
        fencepost_cluster.aio.processed(fencepost_topic, 7, 0)
    assert fencepost_cluster.processed(fencepost_topic, 0, 0, group="billing") is None


def test_missed_fault_at_the_end_of_a_block_fails_a_test_but_only_warns_a_script(monkeypatch) -> None:
    def miss():
        raise FaultMissed("slow f1 hit nothing")

    cluster = Cluster()
    monkeypatch.setattr(cluster, "raise_if_missed", miss)  # not the class, because the plugin checks its own clusters
    with pytest.raises(FaultMissed):
        cluster.__exit__(None)
    with pytest.raises(FaultMissed):
        asyncio.run(asyncio.to_thread(cluster.__exit__, None))
    # unittest is imported, as by many libraries, but runs no test.
    monkeypatch.setattr("fencepost.testing.cluster._TEST_RUNNERS", ("unittest.case",))
    with pytest.raises(FaultMissed):
        unittest.FunctionTestCase(lambda: cluster.__exit__(None)).debug()
    with pytest.warns(FaultMissed, match="hit nothing"):
        cluster.__exit__(None)


@pytest.mark.parametrize(("evidence_count", "printed"), [(10, ["worked holds. g fetched all"]), (None, [])])
def test_extent_of_a_passing_invariant_is_kept_for_the_summary(monkeypatch, evidence_count, printed) -> None:
    monkeypatch.setattr(expectations, "extents", {})
    check = {"statement": "worked", "outcome": "holds", "evidence_count": evidence_count, "detail": "g fetched all"}
    expectations.note_extents({"checks": [check]})
    assert list(expectations.extents) == printed
    expectations.extents.clear()
