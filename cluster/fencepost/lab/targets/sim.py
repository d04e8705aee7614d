"""The simulated backend: every node and every client runs on a machine of its own.

A machine's host name is the name of its node. Brokers listen on 9092 for clients, and all nodes on 9093 for peers.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Any, Protocol

from fencepost.base.errors import ErrorCode, KafkaError, NodeHalted
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.base.security.listeners import PLAINTEXT, SASL_PLAINTEXT
from fencepost.base.timer_phases import NEW_PROCESS, TimerPhases
from fencepost.base.trace.clients import HandshakeFailed
from fencepost.base.trace.events import (
    NodeFaulted,
    NodeReady,
    NodeStarted,
    PartitionMetadataApplied,
    Traced,
    WritebackConfigured,
)
from fencepost.base.trace.faults import TimeSkipped
from fencepost.base.trace.restarts import GracePeriodExpired
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.client.attempts import Attempts
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.security.credentials import ACL_CONFIGS, SASL_CONFIGS
from fencepost.lab.spec import ClusterSpec, TopicSpec
from fencepost.lab.targets.active_controller import call_active_controller
from fencepost.lab.targets.damage import NodeFiles
from fencepost.lab.targets.interface import LAB
from fencepost.lab.targets.node_layout import (
    NodeAddress,
    address_of_broker,
    layout,
    new_broker_config,
    readdressed,
    with_address_replaced,
    with_version,
    without_start_delays,
)
from fencepost.lab.targets.sim_client import SimClient
from fencepost.lab.targets.stored_batches import read_batches
from fencepost.lab.targets.stored_replica import StoredReplica
from fencepost.lab.targets.topic_calls import create_topics_request
from fencepost.lab.targets.topology import apply_topology
from fencepost.lab.targets.user_calls import set_users_requests
from fencepost.protocol.wire import ApiKey
from fencepost.rpc import controller_pb2, inspect_pb2
from fencepost.rpc.controller_pb2_grpc import ControllerStub
from fencepost.rpc.inspect_pb2_grpc import InspectStub
from fencepost.runtime.links import LinkRule
from fencepost.runtime.node_rules import NodeRule
from fencepost.runtime.sim import Latency, Machine, Process, ProcessState, Simulation
from fencepost.runtime.sim.disk import WRITEBACK_AGE_MAX
from fencepost.runtime.sim.phases import seeded_phases
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.runtime import Runtime
from fencepost.server.restart_times import SHUTDOWN_TIME

KAFKA_PORT = 9092
RPC_PORT = 9093
CLUSTER_ID = "SimulatedClusterAAAAAA"

_TICK_S = 1e-6
_DESCRIBE_S = 1.0
_START_S = 120.0
_STOP_S = 330.0
"""How long a graceful stop may take before the node is killed. Kafka's controlled shutdown times out sooner."""


class SimulatedNode(Protocol):
    """The interface that the backend needs from a node."""

    async def run(self) -> None:
        """Serve until a stop is requested."""

    def request_stop(self) -> None:
        """Request a graceful stop."""


NodeFactory = Callable[[NodeConfig, Runtime], SimulatedNode]


def latency_of(spec: ClusterSpec) -> Latency | None:
    """Return the `latency` argument of `run_simulation` for a cluster, or None for the default."""
    if not spec.latency_ms and not spec.jitter_ms:
        return None
    return Latency(spec.latency_ms / 1000, spec.jitter_ms / 1000)


class SimTarget:
    """The cluster of one run. Use it from the run's main coroutine."""

    kind = "sim"
    sees_inside = True
    sees_disks = True
    authority = ""
    traces_raft_progress = False

    def __init__(self, simulation: Simulation, spec: ClusterSpec, node_factory: NodeFactory | None = None) -> None:
        spec.check()
        self._uses_tls = spec.uses_tls
        if spec.uses_tls:  # nothing is encrypted here
            spec = replace(spec, protocol=SASL_PLAINTEXT if spec.users else PLAINTEXT)
        self.spec = spec
        self.node_names: tuple[str, ...] = spec.node_names
        self.node_ids: Mapping[str, NodeId] = spec.node_ids
        brokers = [broker.name for broker in spec.brokers]
        self.broker_addresses: Mapping[str, str] = {name: f"{name}:{KAFKA_PORT}" for name in brokers}
        self.bootstrap = ",".join(self.broker_addresses[name] for name in brokers if name in spec.first_names)
        addresses = {
            name: NodeAddress(name, RPC_PORT, KAFKA_PORT if name in brokers else 0) for name in spec.node_names
        }
        self._simulation = simulation
        rejection = HandshakeFailed("certificate has expired")
        simulation.network.on_rejected_certificate = lambda name: simulation.emit(name, rejection)
        simulation.network.emit = simulation.emit
        self.hits = simulation.network.hits
        self.now_us = simulation.now_us
        self.emit = simulation.trace.emit
        simulation.writeback_ms = spec.storage_writeback_ms
        configs = {**SASL_CONFIGS, **ACL_CONFIGS} if spec.users else {}
        secured = replace(spec, properties={**configs, **spec.properties})
        self._configs = {config.name: config for config in layout(secured, addresses, CLUSTER_ID)}
        if spec.has_stable_bootstrap:
            for name in brokers:
                self._use_next_port(name)
        self._node_factory = node_factory or _new_node
        self._nodes: dict[str, SimulatedNode] = {}
        self._clients: list[SimClient] = []
        self._node_rules: dict[str, tuple[NodeRule, ...]] = {}
        self._ready: dict[str, bool] = {}
        self._isr_sizes: dict[TopicPartition, tuple[int, int]] = {}  # metadata offset, members
        self._phases: dict[str, TimerPhases] = {}
        self._is_closed = False
        self._changed = asyncio.Event()
        simulation.subscribe(self._on_event)
        simulation.on_crash = lambda name, reason: simulation.emit(LAB, NodeFaulted(name, "killed", reason))

    # --- lifecycle ---

    @contextmanager
    def drawing_phases(self) -> Iterator[None]:
        """Let the seed draw the phases of the timers that begin in this block. Later ones begin as in Kafka."""
        self._phases = {name: seeded_phases(self._simulation.seed, name) for name in self.spec.first_names}
        yield
        for phases in self._phases.values():
            phases.stop_drawing()
        self._backdate_sessions()

    def _backdate_sessions(self) -> None:
        """Age each broker's session by its heartbeat's phase, or an early fault would always meet a fresh session."""
        from fencepost.server.node.node import Node  # lazy, as in `_new_node`

        nodes = [node for node in self._nodes.values() if isinstance(node, Node)]
        controllers = [node.controller_role.controller for node in nodes if node.controller_role is not None]
        for node in nodes:
            if node.broker_role is not None:
                for controller in controllers:
                    controller.sessions.backdate(node.config.node_id, node.broker_role.lifecycle.heartbeat_phase_ms)

    async def start(self) -> None:
        """Start all nodes and topics; return when every ISR is full. Raises LabError when that takes too long."""
        delay_us = round(self.spec.storage_writeback_ms * 1000 * WRITEBACK_AGE_MAX)
        self._simulation.emit(LAB, WritebackConfigured(delay_us))
        for name in self.spec.first_names:
            self._simulation.machine(name).faults.requests.traces_raft_progress = self.traces_raft_progress
            self._boot(name, without_start_delays(self._configs[name]))
        try:
            async with asyncio.timeout(_START_S):
                await self._until(lambda: not self._unready())
                for request in set_users_requests(self.spec.users, True, lambda: b"simulated salt"):
                    await self._call_controller("AlterUserScramCredentials", request)
                if self.spec.topics:
                    await self._create_topics(self.spec.topics)
                await self._until(lambda: all(self._is_full(topic) for topic in self.spec.topics))
                self._simulation.unsubscribe(self._on_event)
                await apply_topology(self)
        except TimeoutError:
            waiting = self._unready()
            what = f"{', '.join(waiting)} did not become ready" if waiting else "the topics' replicas are not in sync"
            raise LabError(f"After {_START_S:g} virtual s {what}.", "See the run's trace.") from None

    async def close(self) -> None:
        """Heal every link and end every process; nothing outlives the run anyway."""
        if self._is_closed:
            return
        self._is_closed = True
        self._simulation.network.clear_all_rules()
        for client in self._clients:
            if not client.done:
                self._simulation.machine(client.name).kill()
        for name in self.node_names:
            machine = self._simulation.machine(name)
            if machine.is_alive:
                machine.kill()

    # --- machines ---

    def provision_broker(self, name: str) -> None:
        """Give a new broker its ID and configuration, without starting it. Raises LabError."""
        self.spec = spec = self.spec.with_broker(name)
        self.node_names, self.node_ids = spec.node_names, spec.node_ids
        address = NodeAddress(name, RPC_PORT, KAFKA_PORT)
        self.broker_addresses = {**self.broker_addresses, name: f"{name}:{KAFKA_PORT}"}
        self._configs[name] = new_broker_config(self._configs[spec.brokers[0].name], spec, address)

    def readdress(self, name: str) -> None:
        """Give a broker a new port for clients, from its next start on."""
        old = address_of_broker(self.broker_addresses, name)
        self._use_next_port(name)
        self.bootstrap = with_address_replaced(self.bootstrap, old, self.broker_addresses[name])

    def reuse_address(self, name: str, new_owner: str) -> None:
        """Lead the other nodes' new connections for `name` to `new_owner`, until `name` starts again."""
        self._simulation.machine(name).address_reused_by = new_owner

    def set_version(self, name: str, version: str) -> None:
        """Give a node another version from its next start on."""
        self._configs[name] = with_version(self._configs[name], version)

    def _use_next_port(self, name: str) -> None:
        config = self._configs[name]
        port = max(config.kafka_port, RPC_PORT) + 1
        self._configs[name] = readdressed(config, port, has_stable_bootstrap=self.spec.has_stable_bootstrap)
        self.broker_addresses = {**self.broker_addresses, name: f"{name}:{port}"}

    def is_running(self, name: str) -> bool:
        """Whether a node has a process, paused or not."""
        return self._simulation.machine(name).is_alive

    async def kill(self, name: str) -> None:
        """Kill the process of a node or client. Its writes stay in the page cache."""
        self._require_running(name).kill()
        self._faulted(name, "killed")

    async def stop(self, name: str) -> None:
        """Stop a node gracefully, and kill it if that times out."""
        await self.stop_within(name, round((_STOP_S + self.spec.delay_s(SHUTDOWN_TIME)) * US_PER_SECOND))

    async def stop_within(self, name: str, grace_us: int) -> None:
        """Stop a node gracefully, and kill it at the end of its grace period."""
        process = self._require_running(name).process
        assert process is not None and process.main is not None
        if await self._shut_down(name, grace_us / US_PER_SECOND):
            main = process.main
            has_crashed = main.done() and not main.cancelled() and main.exception() is not None
            if not has_crashed:  # a crash is already in the trace
                self._faulted(name, "stopped")
        else:
            self.emit(LAB, GracePeriodExpired(name, grace_us))
            await self.kill(name)

    async def _shut_down(self, name: str, timeout_s: float) -> bool:
        """Request a graceful stop, and return whether the process has ended in time."""
        machine = self._require_running(name)
        process = machine.process
        assert process is not None
        if process.state is ProcessState.PAUSED:
            raise LabError(f"{name} is paused and cannot stop gracefully.", "Resume it first, or kill it.")
        self._simulation.loop.call_soon(self._nodes[name].request_stop, context=process.context)
        deadline_s = self._simulation.loop.time() + timeout_s
        while machine.process is process and (left_s := deadline_s - self._simulation.loop.time()) > _TICK_S:
            assert process.main is not None
            await asyncio.wait([process.main], timeout=min(0.1, left_s))
        return machine.process is not process

    async def start_node(self, name: str) -> None:
        """Start a node that is not running, on the disk it had."""
        if self._simulation.machine(name).is_alive:
            raise LabError(f"{name} is running.", "Only a node that was killed, stopped or powered off can be started.")
        self._boot(name, self._configs[name])
        self._faulted(name, "started")

    async def pause(self, name: str) -> None:
        """Freeze a node or client. Its kernel keeps receiving, but it does not respond."""
        process = self._require_running(name).process
        assert process is not None
        if process.state is ProcessState.PAUSED:
            raise LabError(f"{name} is already paused.", "Resume it first.")
        process.pause()
        self._faulted(name, "paused")

    async def expire_election_timer(self, name: str) -> bool:
        """Expire a responsive node's election timer, and return whether it had one."""
        machine = self._require_running(name)
        assert machine.process is not None
        return machine.process.context.run(machine.faults.requests.expire_election_timer)

    def skip_time(self, duration_ms: int) -> None:
        """Move every wall clock forward, and start the expiry checks. A paused broker runs them when it resumes."""
        from fencepost.server.node.node import Node  # lazy, as in `_new_node`

        loop = self._simulation.loop
        loop.skipped_s += duration_ms / 1000
        self.emit(LAB, TimeSkipped(duration_ms))
        for name, node in self._nodes.items():
            process = self._simulation.machine(name).process
            if process is not None and isinstance(node, Node) and node.broker_role is not None:
                loop.call_soon(node.broker_role.on_time_skipped, duration_ms, context=process.context)

    async def resume(self, name: str) -> None:
        """Resume a paused node or client."""
        process = self._simulation.machine(name).process
        if process is None or process.state is not ProcessState.PAUSED:
            raise LabError(f"{name} is not paused.", "Only a paused node can be resumed.")
        process.resume()
        self._faulted(name, "resumed")

    async def power_off(self, name: str) -> None:
        """Cut a node's power. Peers get no response, and only synced or written-back data survives."""
        self._simulation.machine(name).power_off()
        self._faulted(name, "powered-off")

    def _require_running(self, name: str) -> Machine:
        machine = self._simulation.machine(name)
        if not machine.is_alive:
            raise LabError(f"{name} is not running.", "Start it first.")
        return machine

    def _boot(self, name: str, config: NodeConfig) -> None:
        async def run(process: Process) -> None:
            runtime = self._simulation.runtime(process)
            runtime.phases = self._phases.get(name, NEW_PROCESS)
            node = self._node_factory(config, runtime)
            self._nodes[name] = node
            await node.run()

        self._simulation.run_process(name, run)

    def _faulted(self, name: str, state: str) -> None:
        self._simulation.emit(LAB, NodeFaulted(name, state))

    async def crash(self, name: str) -> None:
        """Kill the process. The simulated disk tracks what was synced."""
        await self.kill(name)

    def is_paused(self, name: str) -> bool:
        """Whether a node is frozen."""
        process = self._simulation.machine(name).process
        return process is not None and process.state is ProcessState.PAUSED

    def expect_damage(self) -> None:
        """From now on, a node that halts over damaged state does not end the simulation."""
        self._simulation.has_damaged_disks = True

    def files(self, name: str) -> NodeFiles:
        """Return a node's files, for disk faults."""
        return self._simulation.machine(name).disk

    def expired_keystores(self, names: Sequence[str]) -> Mapping[str, str]:
        """Return every node without a keystore, because TLS is not simulated. Raises LabError if TLS is off."""
        if not self._uses_tls:
            raise LabError("Nodes of this cluster have no certificates.", "Give it security: both.", USAGE)
        return dict.fromkeys(names, "")

    # --- rules ---

    async def set_node_rules(self, rule_id: str, rules: Sequence[NodeRule]) -> None:
        """Apply disk, clock and request rules under an ID, replacing those that had it."""
        self._node_rules[rule_id] = tuple(rules)
        self._apply_node_rules()

    async def clear_node_rules(self, rule_id: str) -> None:
        """Remove the node rules with this ID."""
        self._node_rules.pop(rule_id, None)
        self._apply_node_rules()

    async def refresh_hits(self) -> None:
        """Return at once: hits are counted as they happen."""

    def _apply_node_rules(self) -> None:
        for name in self.node_names:
            mine = [rule for rules in self._node_rules.values() for rule in rules if rule.node == name]
            faults = self._simulation.machine(name).faults
            faults.requests.hits = self.hits
            faults.replace(mine)

    async def set_link_rule(self, rule_id: str, rules: Sequence[LinkRule]) -> None:
        """Apply link rules under an ID, replacing those that had it."""
        self._simulation.network.set_rules(rule_id, rules)

    async def clear_link_rule(self, rule_id: str) -> None:
        """Remove the link rules with this ID; messages that were held are delivered."""
        self._simulation.network.clear_rules(rule_id)

    # --- clients and the trace ---

    def spawn_client(self, name: str, main: Callable[[], Coroutine[Any, Any, None]]) -> SimClient:
        """Run a client on a machine of its own, so that its links can be cut and it can be killed."""
        process = self._simulation.run_process(name, lambda _: main(), is_critical=False)
        client = SimClient(name, self._simulation.machine(name), process)
        self._clients.append(client)
        return client

    def subscribe(self, on_event: Callable[[Traced], None]) -> None:
        """Call back with every trace event, as it happens."""
        self._simulation.subscribe(on_event)

    async def read_replica(self, name: str, topic_partition: TopicPartition) -> StoredReplica:
        """Read a replica straight from the machine's disk."""
        return read_batches(self._simulation.machine(name).disk, topic_partition)

    async def settle(self) -> None:
        """Return immediately, because events are delivered synchronously."""

    # --- topics ---

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        self._changed.set()
        if isinstance(event, PartitionMetadataApplied):
            name = TopicPartition(event.topic, event.partition)
            offset, _ = self._isr_sizes.get(name, (-1, 0))
            if event.metadata_offset >= offset:
                self._isr_sizes[name] = event.metadata_offset, len(event.isr) if event.leader >= 0 else 0
        elif isinstance(event, NodeReady | NodeStarted):
            self._ready[traced.node] = isinstance(event, NodeReady)

    async def _until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            self._changed.clear()
            await self._changed.wait()

    def _unready(self) -> list[str]:
        brokers = [broker.name for broker in self.spec.brokers if not broker.joins_later]
        return [name for name in brokers if not self._ready.get(name, False)]

    def _is_full(self, topic: TopicSpec) -> bool:
        names = (TopicPartition(topic.name, number) for number in range(topic.partitions))
        return all(self._isr_sizes.get(name, (-1, 0))[1] == topic.replication_factor for name in names)

    async def _create_topics(self, topics: Sequence[TopicSpec]) -> None:
        """Create topics. Raises LabError if the controller rejects them."""
        request = create_topics_request(topics, self.node_ids)
        attempts = Attempts(ApiKey.CREATE_TOPICS, is_needed=True)  # the cluster is new
        results = (await self._call_controller("CreateTopics", request, attempts)).topics
        _raise_topic_errors([result for result in results if result.error_code not in attempts.own_effects])

    async def describe_nodes(self) -> Mapping[str, inspect_pb2.DescribeReply]:
        """Return the state of each node that responds, by name."""
        runtime, states = self._lab_runtime(), {}

        async def describe(name: str) -> None:
            channel = runtime.channel(self.node_ids[name], name, RPC_PORT)
            with suppress(runtime.rpc_error):  # it is starting or stopping
                states[name] = await InspectStub(channel).Describe(inspect_pb2.DescribeRequest(), timeout=_DESCRIBE_S)
            await channel.close()

        awake = [name for name in self.node_names if self.is_running(name) and not self.is_paused(name)]
        await asyncio.gather(*map(describe, awake))
        return states

    async def call_one_controller(self, name: str, method: str, request: Any, timeout_s: float) -> Any:
        """Return a controller's response, whether or not it leads. Raises ConnectionError if there is none."""
        runtime = self._lab_runtime()
        channel = runtime.channel(self.node_ids[name], name, RPC_PORT)
        try:
            return await getattr(ControllerStub(channel), method)(request, timeout=timeout_s)
        except runtime.rpc_error as error:
            raise ConnectionError(f"{name} did not respond") from error
        finally:
            await channel.close()

    def _lab_runtime(self) -> Runtime:
        lab = self._simulation.machine(LAB).process
        assert lab is not None
        return self._simulation.runtime(lab)

    async def _call_controller(self, method: str, request: Any, attempts: Attempts | None = None) -> Any:
        """Try each controller until the active one responds. Raises LabError if it rejects the request."""
        runtime = self._lab_runtime()
        stubs = [ControllerStub(runtime.channel(self.node_ids[name], name, RPC_PORT)) for name in self.spec.controllers]

        async def voters() -> Sequence[Any]:
            return stubs

        return await call_active_controller(voters, method, request, rpc_error=runtime.rpc_error, attempts=attempts)


def _raise_topic_errors(results: Sequence[controller_pb2.TopicResult]) -> None:
    for result in results:
        if result.error_code != ErrorCode.NONE:
            why = result.error_message or ErrorCode(result.error_code).name
            raise LabError(f"{result.name}: {why}.", "Change the topic.")


def _new_node(config: NodeConfig, runtime: Runtime) -> SimulatedNode:
    from fencepost.server.node.node import Node  # lazy, so that runs with other node types do not load the broker

    try:
        return Node(config, runtime)
    except KafkaError as error:
        if error.code is ErrorCode.INVALID_CONFIG:  # an upgrade can make a value invalid
            raise NodeHalted(error.code, error.message) from None
        raise
