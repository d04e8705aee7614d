"""Simulated controllers and minimal brokers, without replicas or clients."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from tests.doubles.waiting import until

from fencepost.base.config.configs import Configs
from fencepost.base.ids import NodeId
from fencepost.rpc import controller_pb2 as rpc
from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import Process, Simulation
from fencepost.server.metadata import MetadataDelta, MetadataImage
from fencepost.server.node.config import NodeConfig, Voter
from fencepost.server.node.controller.role import ControllerRole
from fencepost.server.node.metadata.broker_lifecycle import BrokerLifecycle
from fencepost.server.node.metadata.controller_client import ControllerClient
from fencepost.server.node.metadata.follower import MetadataFollower
from fencepost.server.node.runtime import Runtime

CLUSTER_ID = "controlled"
PORT = 9000


class BareBroker:
    """The parts of a broker that communicate with the controller."""

    def __init__(self, config: NodeConfig, runtime: Runtime, configs: Configs) -> None:
        self.client = ControllerClient(config, runtime, configs)
        self.follower = MetadataFollower(config, runtime, configs, self.client)
        self.follower.listen(self._check, self._prepare_nothing)
        self.lifecycle = BrokerLifecycle(config, runtime, configs, self.client, self.follower)
        self.deltas: list[MetadataDelta] = []

    def _check(self, delta: MetadataDelta) -> None:
        """Check that each delta starts at the previous image."""
        before = self.deltas[-1].image_after if self.deltas else None
        assert before is None or delta.image_before is before
        self.deltas.append(delta)

    async def _prepare_nothing(self, delta: MetadataDelta) -> None:
        """There are no logs to create."""

    async def _start_no_listeners(self) -> None:
        """There are no client listeners."""

    async def run(self) -> None:
        following = asyncio.create_task(self.follower.run())
        try:
            await self.lifecycle.run(self._start_no_listeners)
        finally:
            following.cancel()
            await self.client.close()


class ControlledCluster:
    """Controllers c1.. and brokers b1.., each a process on its own machine."""

    def __init__(self, simulation: Simulation, controllers: int = 3, brokers: int = 3, **properties: str) -> None:
        self.simulation = simulation
        self.properties = {name.replace("_", "."): value for name, value in properties.items()}
        self.voters = tuple(Voter(NodeId(100 + n), f"c{n}", PORT) for n in range(1, controllers + 1))
        self.controllers: dict[str, ControllerRole] = {}
        self.brokers: dict[str, BareBroker] = {}
        for voter in self.voters:
            self.start(voter.host)
        self._broker_names = tuple(f"b{number}" for number in range(1, brokers + 1))
        for name in self._broker_names:
            self.start(name)

    def start(self, name: str) -> None:
        """Start or restart a node."""
        self.controllers.pop(name, None)
        self.brokers.pop(name, None)
        config = NodeConfig(
            cluster_id=CLUSTER_ID,
            node_id=NodeId(int(name[1:]) + (100 if name[0] == "c" else 0)),
            name=name,
            is_broker=name[0] == "b",
            is_controller=name[0] == "c",
            host=name,
            rpc_port=PORT,
            voters=self.voters,
            profile="fast",
            properties=self.properties,
        )
        main = self._run_broker if config.is_broker else self._run_controller
        self.simulation.run_process(name, lambda process: main(config, process), is_critical=True)

    async def _run_controller(self, config: NodeConfig, process: Process) -> None:
        runtime = self.simulation.runtime(process)
        role = ControllerRole(config, runtime, config.configs())
        self.controllers[config.name] = role
        await runtime.serve_rpc(config.host, config.rpc_port, role.register)
        await role.run()

    async def _run_broker(self, config: NodeConfig, process: Process) -> None:
        broker = BareBroker(config, self.simulation.runtime(process), config.configs())
        self.brokers[config.name] = broker
        await broker.run()

    def kill(self, name: str) -> None:
        """SIGKILL a node."""
        self.simulation.machine(name).kill()
        self.controllers.pop(name, None)
        self.brokers.pop(name, None)

    def isolate(self, *names: str) -> None:
        """Partition nodes from all others by dropping their packets."""
        others = [other for other in (*self.controllers, *self.brokers) if other not in names]
        rules = [LinkRule(name, other, cut=True) for name in names for other in others]
        rules += [LinkRule(other, name, cut=True) for name in names for other in others]
        self.simulation.network.set_rules(f"isolate {' '.join(names)}", rules)

    def heal(self, name: str) -> None:
        """Undo an isolation."""
        self.simulation.network.clear_rules(f"isolate {name}")

    @property
    def active(self) -> str:
        """The active controller with the highest term. A deposed one may not have resigned yet."""
        active = [(role.controller.term, name) for name, role in self.controllers.items() if role.controller.term]
        return max(active)[1] if active else ""

    async def until(self, predicate: Callable[[], bool], limit_s: float = 20.0) -> None:
        await until(predicate, timeout_s=limit_s, pause_s=0.01)

    async def until_ready(self, *names: str) -> None:
        """Wait until the named brokers, or all of them, have been unfenced."""
        wanted = names or self._broker_names
        await self.until(
            lambda: all(name in self.brokers and self.brokers[name].lifecycle.ready.is_set() for name in wanted)
        )

    def image(self) -> MetadataImage:
        """Return the active controller's committed image."""
        return self.controllers[self.active].controller.committed

    def client(self, name: str) -> ControllerClient:
        """Return a new controller client on its own machine."""
        process = self.simulation.machine(name).process or self.simulation.machine(name).start()
        config = NodeConfig(CLUSTER_ID, NodeId(999), name, True, False, name, PORT, self.voters, profile="fast")
        return following_client(self.simulation, process, config)


def following_client(simulation, process, config):
    """Return a controller client that finds the active controller as a broker's does, by following the metadata."""
    runtime, configs = simulation.runtime(process), config.configs()
    client = ControllerClient(config, runtime, configs)
    process.spawn(MetadataFollower(config, runtime, configs, client).run())
    return client


def new_topic(name: str, factor: int = 3, partitions: int = 1) -> rpc.CreateTopicsRequest:
    """Build a CreateTopics request for one topic."""
    return rpc.CreateTopicsRequest(topics=[rpc.NewTopic(name=name, partitions=partitions, replication_factor=factor)])
