"""Attach to a running Compose cluster, inject faults into it, and leave it running.

Only the containers of nodes are ever changed. A restart may give one another address.
"""

from __future__ import annotations

import asyncio
import logging
import signal
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TypeVar

from fencepost.base.security.listeners import PLAINTEXT
from fencepost.lab.errors import COULD_NOT_START, USAGE, LabError
from fencepost.lab.private_files import write_privately
from fencepost.lab.targets import damage
from fencepost.lab.targets.attached.discovery import NodeUnreachable, NotANode, configs_of, identify
from fencepost.lab.targets.attached.target import AttachedTarget
from fencepost.lab.targets.docker.engine import ALIVE, engine_errors, open_engine
from fencepost.lab.targets.docker.launcher import Containers
from fencepost.lab.targets.docker.project import (
    SERVICE,
    ComposeNode,
    candidates,
    find_nodes,
    node_in,
    read_node_key,
    save_endpoints,
    saved_endpoints,
    spec_of,
    unpack_access,
    wait_for_access,
)
from fencepost.lab.targets.docker.routes import (
    LOOPBACK,
    ContainerRelay,
    check_can_reconnect,
    client_listeners,
    has_own_network,
    is_one_address,
    locate,
)
from fencepost.lab.targets.docker.target import DockerTarget
from fencepost.lab.targets.docker.volume_files import check_offline_access, container_files
from fencepost.lab.targets.local.node_status import Observation
from fencepost.lab.targets.node_layout import NodeAddress
from fencepost.rpc.watch_pb2 import Identity
from fencepost.runtime.live.processes.launch_spec import LOG_FILE, LaunchSpec
from fencepost.runtime.live.processes.launcher import NodeExit
from fencepost.server.node.waiting.shared_future import result_of

_POLL_S = 2.0
_LISTEN_TIMEOUT_S = 30.0
_LISTEN_POLL_S = 0.25
_CHANGE_FILES_WHILE_DOWN = ("power-off", "torn-write", "damage", "wipe")
_NOWHERE = LOOPBACK, 0
"""The route to a node without an address. Its last one may have gone to another container."""

_Result = TypeVar("_Result")


class ComposeContainers(Containers):
    """The nodes' containers in a project. They can be restarted, but are never created or removed.

    The constructor blocks, and raises LabError.
    """

    def __init__(self, project: str) -> None:
        super().__init__(open_engine())
        self.project = project
        self._watched_pids: dict[str, int] = {}
        nodes = find_nodes(self.engine, project)
        self.nodes = {node.record.name: node for node in nodes}
        self.containers = {name: node.container for name, node in self.nodes.items()}
        self.spec = spec_of(nodes)
        self.packed_access = b"" if self.spec.protocol == PLAINTEXT else wait_for_access(self.engine, project, nodes[0])
        self.node_key = read_node_key(nodes[0])
        brokers = [broker.name for broker in self.spec.brokers]
        listeners, self.is_published = client_listeners([self.nodes[name] for name in brokers], self.spec.protocol)
        self.listeners = dict(zip(brokers, listeners, strict=True))

    async def connect(self) -> None:
        """Do nothing: the project already has its network."""

    async def spawn(self, order: LaunchSpec) -> int:
        """Start a node, unless it is running."""
        return await self.start(order.config.name, Path(order.directory))

    async def start(self, name: str, directory: Path) -> int:
        """Start a node unless it is running, follow it, and return its process ID."""
        await asyncio.to_thread(self._start, name, directory)
        return self.watch(name, directory / LOG_FILE)

    def watch(self, name: str, log: Path) -> int:
        """Follow a running container, and record its process ID to detect a restart."""
        pid = self._watched_pids[name] = super().watch(name, log)
        return pid

    def restarted(self) -> list[ComposeNode]:
        """Return the nodes that Docker or its user has started, restarted or recreated since they were last watched."""
        services = {node.service for node in self.nodes.values()}
        started = [
            node_in(container)
            for container in candidates(self.engine, self.project)
            if container.labels[SERVICE] in services and container.status in ALIVE
            if container.attrs["State"]["Pid"] not in self._watched_pids.values()
        ]
        return [node for node in started if node is not None and node.record.name in self.nodes]

    def adopt(self, node: ComposeNode, directory: Path) -> None:
        """Watch a node that was started from outside."""
        name = node.record.name
        self.nodes[name], self.containers[name] = node, node.container
        directory.mkdir(parents=True, exist_ok=True)
        self.watch(name, directory / LOG_FILE)

    def _start(self, name: str, directory: Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        container = self.containers[name]
        with engine_errors(f"{name} could not start"):
            container.reload()
            if container.status == "restarting":  # its restart policy is backing off
                container.restart(timeout=0)
            elif container.status not in ALIVE:
                container.start()
        self.join_network(name)

    def _disconnect(self, name: str) -> None:
        save_endpoints(self.containers[name])
        super()._disconnect(name)

    def join_network(self, name: str) -> None:
        """Reconnect a container that a watcher disconnected before it was killed."""
        container = self.containers[name]
        with engine_errors(f"{name} could not be connected"):
            container.reload()
            if has_own_network(container) and not container.attrs["NetworkSettings"]["Networks"]:
                for network, endpoint in saved_endpoints(self.nodes[name]).items():
                    self.engine.networks.get(network).connect(container, **endpoint)
                container.reload()

    def locate(self, name: str) -> tuple[str, bool]:
        """Return a node's IP address, if it has one, and whether this machine has a route to it. Raises LabError."""
        with engine_errors(f"The address of {name} cannot be read"):
            return locate(self.engine, self.containers[name])

    def advertised(self, name: str) -> NodeAddress:
        """Return a node's address for the lab's clients. Its RPC address is not known yet."""
        if name not in self.listeners:
            return NodeAddress(*_NOWHERE)
        host, port = self.listeners[name].advertised(self.nodes[name].record.host)
        return NodeAddress(*_NOWHERE, port, host)

    def use_files(self, name: str, work: Callable[[damage.NodeFiles], _Result]) -> _Result:
        """Call `work` with a node's files. Raises LabError."""
        with container_files(self.engine, self.containers[name], self.nodes[name].record.directory) as files:
            return work(files)


class ComposeTarget(AttachedTarget, DockerTarget):
    """The cluster of a Compose project. Implements `HasRemoteFiles` and `RoutesClients`."""

    def __init__(self, containers: ComposeContainers, *, name: str, directory: Path | None, trace: bool) -> None:
        self._compose = containers
        self._starting = asyncio.Lock()
        self._is_identified = False
        self._file_locks = {name: asyncio.Lock() for name in containers.nodes}
        self._relay = ContainerRelay(containers.engine)
        self._inner_relays = {name: ContainerRelay(containers.engine, is_inside=True) for name in containers.nodes}
        super().__init__(
            containers.spec,
            name=name,
            directory=directory,
            trace=trace,
            engine=containers.engine,
            containers=containers,
            addresses={name: containers.advertised(name) for name in containers.nodes},
            cluster_id=next(iter(containers.nodes.values())).record.cluster_id,
        )
        if services := [f"{name} is {node.service}" for name, node in containers.nodes.items() if node.service != name]:
            self.remarks.append(f"Services: {', '.join(services)}")
        self.client_routes = {} if containers.is_published else dict.fromkeys(self.broker_addresses.values(), _NOWHERE)

    @property
    def attachment(self) -> Mapping[str, str]:
        """The arguments with which `find_target` attaches another process to this cluster."""
        return {"where": self._compose.project}

    def _security_folder(self) -> Path:
        """Return a local copy, because the folder itself is on a volume."""
        folder = super()._security_folder()
        if self._compose.packed_access:
            unpack_access(self._compose.packed_access, folder)
        return folder

    def _separate_node_key(self) -> str:
        if not self._compose.node_key:
            return ""
        folder = self._security_folder()
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        write_privately(folder / "nodes.pem", self._compose.node_key)
        return str(folder / "nodes.pem")

    def require_client_access(self) -> None:
        """Raise LabError if the lab's clients have no listener that they can use."""
        for name, listener in self._compose.listeners.items():
            if listener.protocol != self.spec.protocol:
                cause = (
                    f"This needs a Kafka client, and Fencepost has no credentials for {listener.protocol} on {name}."
                )
                raise LabError(cause, f"Add a {self.spec.protocol} listener. Its port need not be published.", USAGE)

    def check_fault(self, verb: str, names: Sequence[str]) -> None:
        """Also raise LabError if the way in which a container was set up rules out a fault."""
        super().check_fault(verb, names)
        if verb in self.unsupported_faults:
            raise _unsupported(verb)
        for node in (self._compose.nodes[name] for name in names if name in self._compose.nodes):
            if verb in _CHANGE_FILES_WHILE_DOWN:
                check_offline_access(node.container, node.record.directory)
            if verb == "disconnect":
                check_can_reconnect(node)

    def provision_broker(self, name: str) -> None:
        """Raise LabError, because the project's services are the user's."""
        raise _unsupported("add-broker")

    async def identify(self) -> None:
        """Follow the running containers, and read their configs. Raises LabError."""
        if self._is_identified:
            return
        alive = [name for name, container in self._compose.containers.items() if container.status in ALIVE]
        for name in alive:
            await self._compose.start(name, self.directory(name))
            await self._refresh_address(name)
            if self._compose.containers[name].status == "paused":
                self.paused[name] = None
        responses = await asyncio.gather(*(self._identify(name) for name in alive if name not in self.paused))
        if identity := max(filter(None, responses), key=lambda response: response.node.is_broker, default=None):
            self.cluster_id = self.tracing.subscription.cluster_id = identity.cluster_id
            self.spec = replace(self.spec, profile=identity.profile, properties=configs_of(identity))
            self.remarks += [
                f"Warning: node {peer.node_id} ({peer.host}) was not found in the project, so no fault selects it."
                for peer in identity.peers
                if peer.node_id not in self.node_ids.values()
            ]
        self._is_identified = True

    async def _identify(self, name: str) -> Identity | None:
        """Wait for a container that has just started, and check its release. Raises LabError."""
        address = self.addresses[name]
        deadline_s = time.monotonic() + _LISTEN_TIMEOUT_S
        while self.is_running(name):
            try:
                return await identify(address.host, address.rpc_port, self.access.identity, self._calls.token_for(name))
            except (NodeUnreachable, NotANode) as error:  # the relay accepts a connection before the node listens
                if time.monotonic() > deadline_s:
                    remedy = f"See `docker logs {self._compose.containers[name].name}`."
                    raise LabError(f"{name} does not respond. {error.cause}", remedy) from None
                await asyncio.sleep(_LISTEN_POLL_S)
        return None

    async def observe(self, clients: Sequence[str] = ()) -> Observation:
        """Query the nodes, including any that have just been started from outside."""
        if self._is_identified and not all(map(self.is_running, self.node_names)):
            await self._adopt_restarted()
        return await super().observe(clients)

    async def _follow_changes(self) -> None:
        while True:
            await asyncio.sleep(_POLL_S)
            await self._adopt_restarted()

    async def take_over_faults(self, adopt: Callable[[str], Awaitable[None]]) -> bool:
        """Also learn which containers the killed watcher has paused or disconnected since this one attached."""

        async def adopt_with_containers(faults: str) -> None:
            for name in filter(self.is_running, self.node_names):
                await asyncio.to_thread(self._compose.join_network, name)  # `adopt` disconnects it again
                if self._compose.containers[name].status == "paused":
                    self.paused[name] = None
            await adopt(faults)

        return await super().take_over_faults(adopt_with_containers)

    def _release_faults(self) -> None:
        self.paused.clear()
        self._disconnected.clear()
        super()._release_faults()

    async def _adopt_restarted(self) -> None:
        try:
            async with self._starting:
                restarted = await asyncio.to_thread(self._compose.restarted)
                for node in restarted:
                    self._processes.record_start(node.record.name)
                    self._collector.restarted(node.record.name)
                    self._compose.adopt(node, self.directory(node.record.name))
                    await self._refresh_address(node.record.name)
                    self.tracing.node_runs(node.record.name, is_starting=True)
                for name in filter(self.tracing.problem, self.node_names):
                    await self._refresh_address(name)  # another program may have reconnected it
        except LabError as error:
            logging.getLogger(__name__).warning("Cannot follow the project's containers: %s", error.cause)

    def _on_exit(self, end: NodeExit) -> None:
        self._cut_route(end.name)
        is_graceful = end.status in (0, -signal.SIGTERM)
        if is_graceful and not self._processes.is_exit_expected(end.name):  # `docker compose stop` or `restart`
            self._processes.record_external_stop(end.name)
        super()._on_exit(end)

    def _is_halt(self, end: NodeExit) -> bool:
        return end.status == COULD_NOT_START  # `fencepost node` has one exit code for both

    async def with_files(self, name: str, work: Callable[[damage.NodeFiles], _Result]) -> _Result:
        """Call `work` in another thread. Once it has begun, a cancellation waits for it. Raises LabError."""
        async with self._file_locks[name]:
            working = asyncio.create_task(asyncio.to_thread(self._compose.use_files, name, work))
            try:
                return await result_of(working)
            finally:
                await asyncio.wait([working])

    async def _cut_unsynced(self, name: str) -> None:
        await self.with_files(name, damage.cut_unsynced)

    async def close(self) -> None:
        """Stop watching the nodes."""
        try:
            await super().close()
        finally:
            for relay in (self._relay, *self._inner_relays.values()):
                await relay.close()

    async def disconnect(self, name: str) -> None:
        """Also cut the route of the lab's clients."""
        await super().disconnect(name)
        self._cut_route(name)

    async def _spawn(self, name: str, *, with_cluster: bool = False) -> None:
        async with self._file_locks[name], self._starting:
            await super()._spawn(name, with_cluster=with_cluster)

    def _cut_route(self, name: str) -> None:
        if self.broker_addresses.get(name) in self.client_routes:
            self.client_routes[self.broker_addresses[name]] = _NOWHERE

    async def _refresh_address(self, name: str) -> None:
        ip_address, has_route = await asyncio.to_thread(self._compose.locate, name)
        if not ip_address:
            return  # it is disconnected, or has exited
        node = self._compose.nodes[name]
        if node.record.token:
            self._calls.node_tokens[name] = node.record.token

        async def route_to(bind_host: str, port: int) -> tuple[str, int]:
            if is_one_address(bind_host):
                return await self._inner_relays[name].forward(node.container, bind_host, port)
            return (ip_address, port) if has_route else await self._relay.forward(node.container, ip_address, port)

        host, port = await route_to(node.record.rpc_bind_host, node.record.rpc_port)
        self._calls.move(name, host, port)
        self.addresses = {**self.addresses, name: replace(self.addresses[name], host=host, rpc_port=port)}
        if self.broker_addresses.get(name) in self.client_routes:
            listener = self._compose.listeners[name]
            self.client_routes[self.broker_addresses[name]] = await route_to(listener.host, listener.port)


def _unsupported(verb: str) -> LabError:
    if verb == "add-broker":
        remedy = "Add a service to the Compose file, and attach again."
        return LabError("Cannot add a broker to a Compose project.", remedy, USAGE)
    remedy = "Use a cluster started with `fencepost up --security both`."
    return LabError("Cannot expire the certificates of a Compose project.", remedy, USAGE)
