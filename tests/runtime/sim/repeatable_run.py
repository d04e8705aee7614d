"""A program that runs one simulation and prints its hash: started by tests in several environments.

Arguments: what to run (`toy`, `cluster` or `groups`) and the seed.
"""

from __future__ import annotations

import asyncio
import sys
import zlib
from dataclasses import replace
from functools import partial
from typing import Any

import aiokafka
from aiokafka.coordinator.assignors.range import RangePartitionAssignor
from aiokafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from aiokafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor
from toy_machines import ECHO_PORT, echo, start_services

from fencepost.base.ids import NodeId
from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.targets.sim import SimTarget
from fencepost.rpc import replication_pb2, replication_pb2_grpc
from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import Process, Simulation, run_simulation
from fencepost.runtime.sim.sorted_sets import SortedSet


async def toy(simulation: Simulation) -> Any:
    """Streams, RPCs, a task group that is cancelled, sets of strings, a lossy link and a kill."""
    simulation.run_process("a", echo)
    services = start_services(simulation, "b")
    await asyncio.sleep(0.1)
    simulation.network.set_rules("lossy", [LinkRule("p", "a", drop_rate=0.2, jitter_ms=5)])
    seen: list[str] = []

    async def talk(name: str) -> None:
        reader, writer = await asyncio.open_connection("a", ECHO_PORT)
        while True:
            writer.write(f"{name}\n".encode())
            seen.append((await reader.readline()).decode())

    async def client(process: Process) -> None:
        channel = simulation.runtime(process).channel(NodeId(1), "b", 9093)
        fetches = replication_pb2_grpc.ReplicationStub(channel).Fetch()
        async with asyncio.TaskGroup() as group:
            for name in SortedSet("xyzw") | {str(number) for number in range(9)}:
                group.create_task(talk(name))
            for number in range(200):
                await fetches.write(replication_pb2.FetchRequest(replica_id=number))
                await fetches.read()
            raise ValueError("enough")

    simulation.run_process("p", client, is_critical=False)
    await asyncio.sleep(3)
    simulation.machine("b").kill()
    await asyncio.sleep(1)
    return len(seen), len(services.events)


async def cluster(simulation: Simulation) -> Any:
    """A cluster of three under load, whose leader is killed."""
    spec = replace(numbered_cluster(3, 3), topics=(TopicSpec("orders", 2, 3),))
    target = SimTarget(simulation, spec)
    await target.start()
    counts = {"sent": 0, "read": 0}

    async def produce() -> None:
        producer = aiokafka.AIOKafkaProducer(bootstrap_servers=target.bootstrap, client_id="p1", acks="all")
        await producer.start()
        while True:
            await producer.send("orders", b"%d" % counts["sent"])
            counts["sent"] += 1
            await asyncio.sleep(0.05)

    async def consume() -> None:
        consumer = aiokafka.AIOKafkaConsumer(bootstrap_servers=target.bootstrap, client_id="c9")
        await consumer.start()
        consumer.assign([aiokafka.TopicPartition("orders", number) for number in (0, 1)])
        async for _ in consumer:
            counts["read"] += 1

    target.spawn_client("p1", produce)
    target.spawn_client("c9", consume)
    await asyncio.sleep(2)
    await target.kill("b1")
    await asyncio.sleep(12)
    await target.start_node("b1")
    await asyncio.sleep(2)
    await target.close()
    return counts


async def groups(simulation: Simulation) -> Any:
    """Transactions and consumer groups over several topics, which aiokafka keeps in sets."""
    names = ["orders", "invoices", "payments", "refunds"]
    properties = {"offsets.topic.num.partitions": "2", "transaction.state.log.num.partitions": "2"}
    topics = tuple(TopicSpec(name, 2, 3) for name in names)
    target = SimTarget(simulation, replace(numbered_cluster(3, 1), topics=topics, properties=properties))
    await target.start()
    seen = []

    async def produce() -> None:
        async with aiokafka.AIOKafkaProducer(bootstrap_servers=target.bootstrap, transactional_id="t") as producer:
            while True:
                async with producer.transaction():
                    for name in names:
                        await producer.send(name, b"x")
                await asyncio.sleep(2)

    async def consume(assignor: Any, subscription: dict[str, Any]) -> None:
        async with aiokafka.AIOKafkaConsumer(
            bootstrap_servers=target.bootstrap, group_id=assignor.name, partition_assignment_strategy=[assignor]
        ) as consumer:
            consumer.subscribe(**subscription)
            while True:
                record = await consumer.getone()
                seen.append((assignor.name, record.topic, record.offset, list(consumer.assignment())))

    target.spawn_client("p1", produce)
    for assignor in (RangePartitionAssignor, RoundRobinPartitionAssignor, StickyPartitionAssignor):
        target.spawn_client(f"{assignor.name}1", partial(consume, assignor, {"topics": set(names)}))
        target.spawn_client(f"{assignor.name}2", partial(consume, assignor, {"pattern": "[a-z]+"}))
    await asyncio.sleep(9)
    await target.stop("b1")
    await asyncio.sleep(4)
    await target.close()
    assert len({row[0] for row in seen}) == 3
    return seen


if __name__ == "__main__":
    result = run_simulation({"toy": toy, "cluster": cluster, "groups": groups}[sys.argv[1]], int(sys.argv[2]))
    print(result.trace_hash, result.steps, result.value, zlib.crc32(str(result.trace).encode()))
