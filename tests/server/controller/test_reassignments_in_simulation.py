"""Reassignments complete and lose no acknowledged record while brokers and the active controller are killed.

Real brokers, controllers and a continuously writing client run in virtual time, while an operator starts, replaces and
cancels reassignments.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from random import Random

import aiokafka
import pytest
from controlled_cluster import following_client
from tests.doubles.waiting import until

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.base.trace.events import ControllerActivated, PartitionMetadataApplied, Traced
from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.targets.sim import CLUSTER_ID, RPC_PORT, SimTarget
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.runtime.sim import Simulation, run_simulation
from fencepost.server.node.config import NodeConfig, Voter

ORDERS = TopicPartition("orders", 0)
SPEC = replace(
    numbered_cluster(5, 3), profile="fast", topics=(TopicSpec("orders", 1, 3, {"min.insync.replicas": "2"}),)
)


class Operator:
    """Reassigns the partition, and tracks its state from the trace."""

    def __init__(self, simulation: Simulation, target: SimTarget, seed: int) -> None:
        self.simulation = simulation
        self.target = target
        self.rng = Random(seed)
        self.acknowledged: list[str] = []
        self.controller = ""
        self.elections = 0
        self.state: PartitionMetadataApplied | None = None
        self.invariants = [INVARIANTS[name]() for name in ("one-leader-per-epoch", "single-value-per-offset")]
        target.subscribe(self._on_event)
        process = simulation.machine("operator").start()
        voters = tuple(Voter(target.node_ids[name], name, RPC_PORT) for name in target.spec.controllers)
        config = NodeConfig(
            CLUSTER_ID, NodeId(999), "operator", True, False, "operator", RPC_PORT, voters, profile="fast"
        )
        self.client = following_client(simulation, process, config)

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        if isinstance(event, ControllerActivated):
            self.controller = traced.node
            self.elections += 1
        newer = isinstance(event, PartitionMetadataApplied) and event.topic == "orders"
        if newer and (self.state is None or event.metadata_offset > self.state.metadata_offset):
            self.state = event
        for invariant in self.invariants:
            if event.kind in invariant.handlers:
                invariant.handlers[event.kind](traced, event)

    async def reassign(self, nodes: list[int]) -> ErrorCode:
        """Reassign to `nodes`, or cancel if it is empty. Retry until a controller responds."""
        request = rpc.AlterPartitionReassignmentsRequest(
            partitions=[rpc.PartitionReassignment(topic="orders", target=pb.Replicas(ids=nodes) if nodes else None)],
            allow_replication_factor_change=True,
        )
        while True:
            try:
                reply = await self.client.call("AlterPartitionReassignments", request, timeout_ms=5_000)
            except KafkaError:
                continue
            assert reply.status.error_code == ErrorCode.NONE
            return ErrorCode(reply.partitions[0].error_code)

    async def produce(self) -> None:
        producer = aiokafka.AIOKafkaProducer(
            bootstrap_servers=self.target.bootstrap, client_id="p1", acks="all", request_timeout_ms=3_000
        )
        await producer.start()
        number = 0
        while True:
            number += 1
            try:
                await producer.send_and_wait("orders", b"%d" % number)
            except aiokafka.errors.KafkaError:
                continue
            self.acknowledged.append(str(number))
            await asyncio.sleep(0.02)

    async def until(self, predicate: Callable[[], bool], timeout_s: float = 60.0) -> None:
        await until(predicate, lambda: self.state, timeout_s=timeout_s)

    @property
    def replicas(self) -> list[int]:
        assert self.state is not None
        return list(self.state.replicas)


async def kill_random_node(operator: Operator) -> str:
    """Kill the active controller, or one broker; return its name."""
    victims = [operator.controller, *(broker.name for broker in SPEC.brokers)]
    victim = operator.rng.choice([name for name in victims if name])
    await operator.target.kill(victim)
    return victim


async def scenario(simulation: Simulation, seed: int) -> Operator:
    target = SimTarget(simulation, SPEC)
    operator = Operator(simulation, target, seed)
    await target.start()
    target.spawn_client("p1", operator.produce)
    await operator.until(lambda: len(operator.acknowledged) > 10)
    for _ in range(5):
        await operator.reassign(operator.rng.sample(range(1, 6), 3))
        await asyncio.sleep(operator.rng.random() * 0.3)
        victim = await kill_random_node(operator)
        await asyncio.sleep(operator.rng.random() * 2)
        if operator.rng.random() < 0.4:
            await operator.reassign([])
        await target.start_node(victim)
        await asyncio.sleep(operator.rng.random() * 3)
    final = operator.rng.sample(range(1, 6), 3)
    assert await operator.reassign(final) is ErrorCode.NONE
    await operator.until(lambda: operator.replicas == final)
    enough = len(operator.acknowledged) + 20
    await operator.until(lambda: len(operator.acknowledged) >= enough)
    await target.kill("p1")
    await asyncio.sleep(3)
    for broker in SPEC.brokers:
        values = [value for batch in await target.read_replica(broker.name, ORDERS) for value in batch.values]
        if target.node_ids[broker.name] in final:
            assert [value for value in operator.acknowledged if value not in values] == [], f"lost on {broker.name}"
        else:
            assert values == [], f"{broker.name} still has a removed replica"
    await operator.client.close()
    await target.close()
    return operator


@pytest.mark.soak_except(r"\[[01]")
@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!1\])")
@pytest.mark.parametrize("seed", range(6))
def test_reassignment_with_node_kills_loses_no_acknowledged_record(seed: int) -> None:
    operators: list[Operator] = []

    async def main(simulation: Simulation) -> None:
        operators.append(await scenario(simulation, seed))

    result = run_simulation(main, seed, virtual_time_limit_s=300)
    assert result.errors == ()
    (operator,) = operators
    for invariant in operator.invariants:
        invariant.at_end(Evidence(0))
        assert invariant.violations == []
    assert len(operator.acknowledged) > 50
