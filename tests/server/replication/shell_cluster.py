"""The replication tasks of three brokers in the simulator, with a stub controller."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any
from uuid import UUID

from msgspec.structs import replace

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.protocol.records import build_batch
from fencepost.rpc.controller_pb2 import AlterPartitionReply, AlterPartitionRequest
from fencepost.rpc.replication_pb2_grpc import add_ReplicationServicer_to_server
from fencepost.runtime.sim import Latency, Simulation, SimulationResult, run_simulation
from fencepost.server.broker.capacity.broker_capacity import BrokerCapacity
from fencepost.server.metadata import (
    BrokerRegistration,
    Endpoint,
    MetadataDelta,
    MetadataImage,
    PartitionState,
    TopicState,
    delta_between,
)
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.metadata.checkpoint import MetadataCheckpoint
from fencepost.server.node.replication.shell import ReplicationShell
from fencepost.server.replication import Partition, Replicas

PORT = 1000
LAG_MS = 1000
PROPERTIES = {"replica.lag.time.max.ms": str(LAG_MS), "broker.session.timeout.ms": "600"}


class Broker:
    """One broker process: its replicas and their replication tasks."""

    def __init__(self, lab: ShellCluster, number: int) -> None:
        self.name = f"b{number}"
        self.node_id = NodeId(number)
        self.lab = lab
        self.configs = Configs.of({**PROPERTIES, **lab.properties}, "kafka")
        self.process = lab.simulation.run_process(self.name, self._main)
        self.runtime = lab.simulation.runtime(self.process)
        self.replicas = Replicas(self.node_id, self.runtime.disk, self.configs, self.runtime.tracer)
        self.started = asyncio.Event()

    async def _main(self, _: Any) -> None:
        config = NodeConfig("c", self.node_id, self.name, True, False, self.name, PORT, ())
        self.shell = ReplicationShell(
            config,
            self.runtime,
            self.configs,
            self.replicas,
            self.lab,
            broker_epoch=lambda: self.lab.image.brokers[self.node_id].broker_epoch,
            capacity=BrokerCapacity(),
            metadata_checkpoint=MetadataCheckpoint(self.runtime.disk),
        )
        await self.runtime.serve_rpc(
            self.name, PORT, lambda server: add_ReplicationServicer_to_server(self.shell.servicer, server)
        )
        self.started.set()
        await self.shell.run()

    async def apply_image(self) -> None:
        """Apply the controller's current image."""
        await self.started.wait()
        await self.take(delta_between(self.replicas.image, self.lab.image))

    async def take(self, delta: MetadataDelta) -> None:
        """Apply one delta in this process."""
        await self.shell.prepare(delta)
        self.shell.on_delta(delta)

    def partition(self, topic: str = "orders") -> Partition:
        found = self.replicas.get(TopicPartition(topic, 0))
        assert found is not None, f"{self.name} has no {topic}"
        return found


class ShellCluster:
    """Brokers 1 to 3, and a stub controller with the ControllerClient interface that accepts ISR changes."""

    def __init__(self, simulation: Simulation, properties: dict[str, str]) -> None:
        self.simulation = simulation
        self.properties = properties
        self.requests: list[AlterPartitionRequest] = []
        self.failures = 0
        brokers = {
            number: BrokerRegistration(
                NodeId(number),
                UUID(int=number),
                number,
                Endpoint(f"b{number}", 1),
                Endpoint(f"b{number}", PORT),
                fenced=False,
            )
            for number in (1, 2, 3)
        }
        self.image = MetadataImage(1, 1, "c", brokers=brokers)
        self.brokers = {number: Broker(self, number) for number in (1, 2, 3)}

    def create(self, name: str = "orders", replicas: tuple[int, ...] = (1, 2, 3)) -> None:
        """Commit and publish a new topic, led by its first replica."""
        nodes = tuple(NodeId(node) for node in replicas)
        topic_id = UUID(int=100 + len(self.image.topics))
        self._commit(TopicState(name, topic_id, (PartitionState(topic_id, nodes, nodes, nodes[0]),)))

    def change(self, name: str = "orders", **changes: Any) -> None:
        """Commit and publish a change to a topic's only partition."""
        topic = self.image.topics[name]
        state = topic.partitions[0]
        changed = replace(state, **{"partition_epoch": state.partition_epoch + 1, **changes})
        self._commit(replace(topic, partitions=(changed,)))

    def elect(self, leader: int, isr: tuple[int, ...]) -> None:
        epoch = self.image.topics["orders"].partitions[0].leader_epoch + 1
        self.change(leader=NodeId(leader), isr=tuple(NodeId(node) for node in isr), leader_epoch=epoch)

    def _commit(self, topic: TopicState) -> None:
        topics = {**self.image.topics, topic.name: topic}
        names = {**self.image.topic_names, topic.topic_id: topic.name}
        self.image = replace(self.image, offset=self.image.offset + 1, topics=topics, topic_names=names)
        for broker in self.brokers.values():
            if broker.process.runs:
                broker.process.spawn(broker.apply_image())

    async def call(self, method: str, request: AlterPartitionRequest, *, timeout_ms: int) -> AlterPartitionReply:
        """Handle AlterPartition by committing the requested ISRs."""
        assert method == "AlterPartition"
        self.requests.append(AlterPartitionRequest.FromString(request.SerializeToString()))
        await asyncio.sleep(0.001)
        reply = AlterPartitionReply()
        if self.failures > 0:
            self.failures -= 1
            reply.status.error_code = ErrorCode.NOT_CONTROLLER
            return reply
        for row in request.partitions:
            name = self.image.topic_names[UUID(bytes=row.topic_id)]
            state = self.image.topics[name].partitions[0]
            if (row.leader_epoch, row.partition_epoch) != (state.leader_epoch, state.partition_epoch):
                reply.partitions.add(topic_id=row.topic_id, partition=0, error_code=ErrorCode.INVALID_UPDATE_VERSION)
                continue
            isr = tuple(NodeId(member.broker_id) for member in row.new_isr)
            self.change(name, isr=isr)
            reply.partitions.add(
                topic_id=row.topic_id,
                partition=0,
                leader_id=state.leader,
                leader_epoch=state.leader_epoch,
                isr=isr,
                partition_epoch=state.partition_epoch + 1,
            )
        return reply

    @property
    def isr(self) -> tuple[int, ...]:
        return self.image.topics["orders"].partitions[0].isr

    async def restart(self, number: int) -> None:
        self.brokers[number] = Broker(self, number)
        await self.brokers[number].started.wait()
        self.brokers[number].process.spawn(self.brokers[number].apply_image())

    async def produce(self, leader: int, value: str, topic: str = "orders", limit_s: float = 10) -> ErrorCode:
        """Append one record with acks=all and wait for the result."""
        broker = self.brokers[leader]
        batch = build_batch([(None, value.encode(), ())], timestamp_ms=broker.runtime.clock.wall_ms())
        result: asyncio.Future[ErrorCode] = asyncio.get_running_loop().create_future()

        async def append() -> None:
            clock = broker.runtime.clock
            partition = broker.partition(topic)
            outcome = partition.append(memoryview(batch), -1, clock.monotonic_ms(), clock.wall_ms())
            if outcome.error is not ErrorCode.NONE:
                result.set_result(outcome.error)
                return
            partition.when_committed(outcome.required_offset, result.set_result)
            if partition.flush_needed():
                await broker.shell.flush(partition)

        appending = broker.process.spawn(append())
        async with asyncio.timeout(limit_s):
            await appending
            return await result


def simulate(
    test: Callable[[ShellCluster], Awaitable[None]], seed: int = 1, **properties: str
) -> SimulationResult[None]:
    """Run a test in a simulated cluster whose topic `orders` exists."""

    async def main(simulation: Simulation) -> None:
        lab = ShellCluster(simulation, {name.replace("_", "."): value for name, value in properties.items()})
        for broker in lab.brokers.values():
            await broker.started.wait()
        lab.create()
        await asyncio.sleep(0.3)
        await test(lab)

    return run_simulation(main, seed, virtual_time_limit_s=600, latency=Latency())
