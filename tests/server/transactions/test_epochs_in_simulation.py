"""Version 2 transactions (KIP-890) in the simulator, while leaders and both coordinators fail.

After a successful EndTxn, every partition and the group's offset must reflect its result. No producer may get a fatal
error, and after healing no transaction may block consumers.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import aiokafka
import pytest
from epoch_producers import PARTITIONS, EpochProducer, expected
from tests.doubles.waiting import until

from fencepost.base.trace.events import BatchAppended, CoordinatorLoaded, PartitionRoleChanged, Traced
from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.targets.sim import SimTarget
from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import Simulation, run_simulation
from fencepost.server.broker.coordinator.hosted_shard import HostedShard

SPEC = replace(
    numbered_cluster(3, 3, combined=True),
    profile="fast",
    topics=(TopicSpec("orders", PARTITIONS, 3, {"min.insync.replicas": "2"}),),
    properties={
        "offsets.topic.num.partitions": "1",
        "transaction.state.log.num.partitions": "1",
        "min.insync.replicas": "2",
    },
)
ROLES = {"leader": "orders", "group": "__consumer_offsets", "transaction": "__transaction_state"}


class FaultyCluster:
    """The simulated brokers and the current leader of each topic's first partition."""

    def __init__(self, target: SimTarget) -> None:
        self.target = target
        self.leaders: dict[str, str] = {}
        target.subscribe(self._on_event)

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        if isinstance(event, PartitionRoleChanged) and event.role == "leader" and event.partition == 0:
            self.leaders[event.topic] = traced.node
        if isinstance(event, CoordinatorLoaded):
            self.leaders[event.topic] = traced.node

    async def fail_and_recover(self, victim: str, fault: str) -> None:
        if fault == "isolate":
            others = [name for name in self.target.node_names if name != victim]
            rules = [LinkRule(*pair, cut=True) for other in others for pair in ((victim, other), (other, victim))]
            await self.target.set_link_rule("isolate", rules)  # clients can still reach it
        else:
            await self.target.kill(victim)
        await asyncio.sleep(4)
        if fault == "isolate":
            await self.target.clear_link_rule("isolate")
        else:
            await self.target.start_node(victim)
        await asyncio.sleep(1)  # it is back in every ISR in less than half of that


async def more_commits(producers: Sequence[EpochProducer], count: int) -> None:
    """Wait until each producer has committed `count` more transactions, or has failed."""
    targets = {producer: len(producer.committed) + count for producer in producers}
    await until(lambda: all(len(one.committed) >= target or one.has_ended for one, target in targets.items()))


async def read_committed(target: SimTarget, partition: int) -> list[str]:
    """Return the committed values up to the log end. Raises TimeoutError if a transaction stays open."""
    settings = {"isolation_level": "read_committed", "auto_offset_reset": "earliest"}
    consumer = aiokafka.AIOKafkaConsumer(bootstrap_servers=target.bootstrap, **settings)
    await consumer.start()
    topic_partition = aiokafka.TopicPartition("orders", partition)
    consumer.assign([topic_partition])
    (end,) = (await consumer.end_offsets([topic_partition])).values()
    values: list[str] = []
    async with asyncio.timeout(30):
        while await consumer.position(topic_partition) < end:
            for records in (await consumer.getmany(topic_partition, timeout_ms=100)).values():
                values += [(record.value or b"").decode() for record in records]
    await consumer.stop()
    return sorted(values)


async def committed_offset(target: SimTarget, group: str) -> int:
    consumer = aiokafka.AIOKafkaConsumer(bootstrap_servers=target.bootstrap, group_id=group, enable_auto_commit=False)
    await consumer.start()
    found = await consumer.committed(aiokafka.TopicPartition("orders", 0))
    await consumer.stop()
    return -1 if found is None else int(found)


@pytest.mark.thorough
def test_next_transaction_can_start_before_markers_are_written() -> None:
    """Its first records can reach a leader before the previous transaction's marker."""

    async def main(simulation: Simulation) -> list[str]:
        target = SimTarget(simulation, SPEC)
        await target.start()
        apis = ("AddPartitions", "WriteMarkers")
        names = target.node_names
        await target.set_link_rule("slow", [LinkRule(a, b, jitter_ms=30, apis=apis) for a in names for b in names])
        producer = EpochProducer(target, "t1", pause_s=0)
        target.spawn_client(producer.name, producer.run)
        await until(lambda: len(producer.committed) >= 100 or producer.has_ended)
        producer.is_over = True
        await until(lambda: producer.has_ended)
        await target.close()
        return producer.errors

    result = run_simulation(main, 1, virtual_time_limit_s=300)
    assert result.errors == ()
    assert result.value == []


@pytest.mark.thorough
def test_markers_are_written_once_despite_frequent_timeout_checks() -> None:
    """A second marker could end the producer's next transaction, or invalidate its verification."""

    async def main(simulation: Simulation) -> tuple[list[str], int, set[int]]:
        short_interval = {"transaction.abort.timed.out.transaction.cleanup.interval.ms": "1"}
        target = SimTarget(simulation, replace(SPEC, properties={**SPEC.properties, **short_interval}))
        ends: dict[int, int] = {}

        def on_event(traced: Traced) -> None:
            event = traced.event
            if isinstance(event, BatchAppended) and event.topic == "orders":
                ends[event.partition] = event.last_offset + 1

        target.subscribe(on_event)
        await target.start()
        producer = EpochProducer(target, "t1", pause_s=0)
        target.spawn_client(producer.name, producer.run)
        await until(lambda: len(producer.committed) >= 100 or producer.has_ended)
        producer.is_over = True
        await until(lambda: producer.has_ended)
        await asyncio.sleep(1)
        await target.close()
        return producer.errors, len(producer.committed + producer.aborted), set(ends.values())

    result = run_simulation(main, 1, virtual_time_limit_s=300)
    assert result.errors == ()
    errors, count, ends = result.value
    assert errors == []
    assert ends == {2 * count}, "a record and a marker each"


def run_with_faults(faults: Sequence[tuple[str, str]], seed: int, *, caches_coordinator: bool = False) -> list[str]:
    """Run producers through a sequence of faults, and return each discrepancy from their acknowledged results."""

    async def main(simulation: Simulation) -> list[str]:
        target = SimTarget(simulation, SPEC)
        cluster = FaultyCluster(target)
        await target.start()
        producers = [EpochProducer(target, name, caches_coordinator=caches_coordinator) for name in ("t1", "t2")]
        for producer in producers:
            target.spawn_client(producer.name, producer.run)
        await more_commits(producers, 5)
        for role, fault in faults:
            await cluster.fail_and_recover(cluster.leaders[ROLES[role]], fault)
            await more_commits(producers, 2)
        for producer in producers:
            producer.is_over = True
        await until(lambda: all(producer.has_ended for producer in producers))
        violations = [error for producer in producers for error in producer.errors]
        for failed in (producer for producer in producers if producer.errors):
            successor = EpochProducer(target, failed.name)  # its InitProducerId aborts the open transaction
            successor.is_over = True
            await target.spawn_client(f"{failed.name}-successor", successor.run).wait()

        async def verify() -> None:
            for partition in range(PARTITIONS):
                found, committed = await read_committed(target, partition), expected(producers)
                violations.append(f"orders-{partition} has {found}, not {committed}" if found != committed else "")
            for producer in producers:
                offset, last = await committed_offset(target, producer.name), max(producer.committed)
                violations.append(f"the offset of {producer.name} is {offset}, not {last}" if offset != last else "")

        await asyncio.sleep(2)  # the last markers are written after the response
        await target.spawn_client("reader", verify).wait()
        await target.close()
        return list(filter(None, violations))

    result = run_simulation(main, seed, virtual_time_limit_s=300)
    assert result.errors == ()
    return result.value


@pytest.mark.thorough
@pytest.mark.extended_except("leader-kill|group-isolate|transaction-isolate")  # the next test has the other three
@pytest.mark.parametrize("fault", ["kill", "isolate"])
@pytest.mark.parametrize("role", ROLES)
def test_transaction_results_survive_single_failure(role: str, fault: str) -> None:
    assert run_with_faults([(role, fault)], 1) == []


@pytest.mark.soak_except(r"\[1")
@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(1, 5))
def test_transaction_results_survive_successive_failures(seed: int) -> None:
    assert run_with_faults([("transaction", "kill"), ("leader", "isolate"), ("group", "kill")], seed) == []


@pytest.mark.thorough
@pytest.mark.soak_except(r"\[1")
@pytest.mark.parametrize("seed", range(1, 4))
def test_stale_coordinator_may_reject_end_txn_but_results_stay_correct(seed: int) -> None:
    """Leaders add partitions at the new coordinator, while the producer still sends EndTxn to the old one.

    As in Kafka, the old one responds from its cached state.
    """
    violations = run_with_faults([("transaction", "isolate")], seed, caches_coordinator=True)
    assert [text for text in violations if not text.endswith("got INVALID_TXN_STATE from API 26")] == []


@pytest.mark.thorough
def test_response_before_commit_is_detected(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The injected bug: EndTxn responds before its decision is committed, so an isolated coordinator can lose it."""

    def respond_at_once(self: HostedShard[Any], decision: Any) -> None:
        self._respond(decision.completions)

    monkeypatch.setattr(HostedShard, "_respond_when_committed", respond_at_once)
    assert any(run_with_faults([("transaction", "isolate")], seed) for seed in range(1, 40))
