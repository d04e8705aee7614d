"""The local backend: nodes are processes on this machine, with real sockets, files and signals.

The page cache outlives a process, so a power loss is emulated: the process records what it has synced and exits, and
the lab truncates the rest.
"""

from __future__ import annotations

import asyncio
import shutil
import signal
import tempfile
from collections.abc import Callable, Coroutine, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from fencepost.base.fault_hits import HitCounter
from fencepost.base.features import DEFAULT_VERSION, VERSION_CONFIG
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.base.limits import FREEZE_S
from fencepost.base.security.listeners import Listener
from fencepost.base.trace.events import NodeFaulted, Traced, TraceEvent
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import COULD_NOT_START, USAGE, LabError
from fencepost.lab.platform_support import require_posix
from fencepost.lab.security.credentials import prepare_access
from fencepost.lab.spec import ClusterSpec, TopicSpec
from fencepost.lab.targets import damage
from fencepost.lab.targets.client_task import ClientTask
from fencepost.lab.targets.interface import LAB
from fencepost.lab.targets.local.data_directory import DataDirectory
from fencepost.lab.targets.local.hit_collector import HitCollector
from fencepost.lab.targets.local.listeners import ListenerPlan
from fencepost.lab.targets.local.node_poller import NodePoller
from fencepost.lab.targets.local.node_status import Observation, OfflinePartition, unready_brokers
from fencepost.lab.targets.local.node_tracing import NodeTracing
from fencepost.lab.targets.local.ports import HeldPorts, assign_addresses, bootstrap_servers
from fencepost.lab.targets.local.processes import NodeProcesses
from fencepost.lab.targets.local.provisioning import CONTROLLER_S, Provisioner
from fencepost.lab.targets.local.rpc import NodeCalls
from fencepost.lab.targets.local.rule_table import RuleTable
from fencepost.lab.targets.local.start_errors import StartLogs
from fencepost.lab.targets.local.trace_stream import Subscription
from fencepost.lab.targets.node_directory import NodeDirectory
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
from fencepost.lab.targets.topology import apply_topology
from fencepost.runtime.links import LinkRule
from fencepost.runtime.live.processes.launch_spec import HALTS, LOG_UNREADABLE, LaunchSpec
from fencepost.runtime.live.processes.launcher import Launcher, NodeExit, NodeLauncher, ZygoteGone
from fencepost.runtime.live.processes.zygote_start import NODE, StartedZygote, start_zygote
from fencepost.runtime.node_rules import NodeRule
from fencepost.server.metadata import MetadataImage
from fencepost.server.restart_times import SHUTDOWN_TIME

if TYPE_CHECKING:
    from fencepost.lab.targets.stored_replica import StoredReplica

START_S = 60.0
"""The timeout for a starting cluster to accept acks=all writes."""

_CLEAR_RULES_S = 1.0

_REPORTED_EXITS = (*HALTS, COULD_NOT_START)


class LocalTarget:
    """A cluster of processes. Implements `Target`.

    Without a `directory`, the data is temporary and `close` deletes it. `name` identifies the data's owner.
    `kafka_port` is the first broker's port, or 0 for free ports, preferring `ports_before`. `listeners` replace it, and
    each further broker's ports are one higher. `addresses` are those of nodes that already listen, and `cluster_id` is
    theirs. `zygote` is one that was started early, and `launcher` starts nodes in another way. `users_file` has names
    and passwords. Brokers listen for clients on `kafka_host`, if that is not `host`.
    """

    kind = "local"
    start_s = START_S
    sees_inside = True
    sees_disks = True
    is_ours = True
    """Whether the nodes stop when the lab exits."""

    def __init__(
        self,
        spec: ClusterSpec,
        *,
        name: str = "",
        directory: Path | None = None,
        host: str = "127.0.0.1",
        kafka_host: str = "",
        kafka_port: int = 0,
        ports_before: Mapping[str, int] | None = None,
        trace: bool = True,
        zygote: StartedZygote | None = None,
        node: str = NODE,
        launcher: NodeLauncher | None = None,
        listeners: Sequence[Listener] = (),
        users_file: Path | None = None,
        addresses: Mapping[str, NodeAddress] | None = None,
        cluster_id: str = "",
    ) -> None:
        require_posix()
        spec.check()
        plan = ListenerPlan(spec, host, listeners)
        taken = plan.ports
        kafka_port = taken[0] if taken else kafka_port
        self._ports = HeldPorts()
        if addresses is None:
            kafka_host = listeners[0].reached_at(host) if listeners else kafka_host or host
            # Before anything is written: ports may be taken.
            addresses = assign_addresses(
                spec, host, kafka_port, ports_before, held=self._ports, taken=taken, kafka_host=kafka_host
            )
        self._scratch = None if directory else Path(tempfile.mkdtemp(prefix="fencepost-"))
        self._data = DataDirectory(directory or self._scratch or Path(), spec, name)
        self.spec = spec = spec.with_removed(self._data.removed_brokers)
        self.node_names: tuple[str, ...] = spec.node_names
        self.node_ids: Mapping[str, NodeId] = spec.node_ids
        self.cluster_id = cluster_id or self._data.cluster_id
        self.addresses = addresses
        self._first_kafka_port = kafka_port
        self.bootstrap = bootstrap_servers(spec, addresses)
        self.broker_addresses: Mapping[str, str] = {
            name: address.kafka for name, address in addresses.items() if address.kafka_port
        }
        self.access = prepare_access(
            self._security_folder(),
            plan.protocols,
            users_file=users_file,
            given=spec.properties,
            hosts=plan.certificate_hosts,
            users=spec.users,
        )
        if node_key := self._separate_node_key():
            self.access = replace(self.access, identity=node_key)
        self.authority = self.access.authority
        self._has_given_users = users_file is not None
        secured = replace(spec, properties={**self.access.broker_configs, **spec.properties})
        own_listeners = plan.by_broker(addresses, kafka_host)
        self._configs = {
            config.name: replace(config, listeners=own_listeners.get(config.name, ()))
            for config in layout(secured, addresses, self.cluster_id)
        }
        if spec.has_stable_bootstrap and self.kind == "local":
            for broker in spec.brokers:
                self._use_free_port(broker.name)
        self._launcher: NodeLauncher = launcher or Launcher(zygote or start_zygote(node))
        self._launcher.on_exit = self._on_exit
        self._launcher.on_gone = self._on_launcher_exit
        self._calls = NodeCalls(addresses, self.node_ids, self.access.identity, self.access.rpc_login.token)
        self._poller = NodePoller(self._calls, self._is_awake)
        subscription = Subscription(self.cluster_id, self.is_paused, self._is_exit_expected)
        self.tracing = NodeTracing(
            self._calls,
            self.node_names,
            subscription,
            directory=self.directory,
            is_complete=trace,
            is_remote=self.kind != "local",
        )
        self._trace = self.tracing.merge
        self._processes = NodeProcesses(self._launcher, self._trace, self.directory, keeps_logs=self._scratch is None)
        self.paused, self.crashes, self.lost = self._processes.paused, self._processes.crashes, self._processes.lost
        self.last_exits, self.failed_stops = self._processes.last_exits, self._processes.failed_stops
        self.hits = HitCounter()
        self._collector = HitCollector(self.hits, self._calls, self._awake_nodes)
        self._rules = RuleTable(
            self._calls,
            self._collector,
            awake=self._awake_nodes,
            is_stopping=self._processes.is_exit_expected,
            log_remedy=self._processes.log_remedy,
            shares_files=self.kind == "local",
        )
        self.offline_at_start: Sequence[OfflinePartition] = ()
        self._clients: list[ClientTask] = []
        self._closed = False
        self.on_crash: Callable[[NodeExit], None] = lambda _end: None

    def _security_folder(self) -> Path:
        """Return the folder with this cluster's keys and passwords."""
        return self._data.path.absolute() / "security"

    def _separate_node_key(self) -> str:
        """Return the key file for the RPC ports, if they use TLS although the lab's Kafka clients do not."""
        return ""

    # --- lifecycle --------------------------------------------------------------------------------

    async def start(self) -> None:
        """Start all nodes, and create the missing topics with full ISRs. Raises LabError when that fails.

        Stored partitions may stay offline, because most repairs need a running cluster. A broker that cannot open
        one may stay down.
        """
        await self._launcher.connect()
        self._trace.start()
        logs = StartLogs(map(self.directory, self.node_names))
        try:
            async with asyncio.timeout(self.start_s):
                await asyncio.gather(*(self._spawn(name, with_cluster=True) for name in self.spec.first_names))
                provisioner = self._provisioner()
                await provisioner.wait_for_brokers()
                if self.access.users:
                    await provisioner.set_users(self.access.users, keep_existing=not self._has_given_users)
                retry_for_s = self.start_s * 0.75  # in time to report the actual error
                await provisioner.create_initial_topics(retry_for_s)
                await apply_topology(self)
            self.offline_at_start = await provisioner.wait_for_leaders(self.start_s)
        except TimeoutError:
            observation, is_kept = await self.observe(), self._scratch is None
            silent = [name for name in self.spec.first_names if name not in observation.replies]
            unready = unready_brokers(observation) or silent
            raise logs.timeout_error(self.start_s, unready, is_kept=is_kept, profile=self.spec.profile) from None
        except ZygoteGone:
            cause = f"The node launcher exited during startup.\n{self._launcher.last_words()}"
            raise LabError(cause.rstrip(), "Check Fencepost's dependencies with `pip check`.") from None

    async def stop_all(self) -> None:
        """Stop every node gracefully: brokers hand over their partitions while the controllers still run."""
        for name in list(self.paused):
            await self.resume(name)
        with suppress(LabError, TimeoutError):
            async with asyncio.timeout(_CLEAR_RULES_S):
                await self._rules.clear()  # a node that is cut off could not shut down gracefully
        await self._processes.stop_cluster(self.spec)

    async def close(self) -> None:
        """Kill all processes, and delete temporary data. Raises the error if the trace could not be read."""
        if self._closed:
            return
        self._closed = True
        for client in self._clients:
            await client.end()
        await self._collector.close()
        await self.tracing.close()
        await self._calls.close()
        await self._launcher.close()
        try:
            await self._trace.close()
        finally:
            self._data.close()
            self._ports.close()
            self._rules.close()
            if self._scratch is not None:
                shutil.rmtree(self._scratch, ignore_errors=True)

    def provision_broker(self, name: str) -> None:
        """Give a new broker its ID, ports and configuration, without starting it. Raises LabError."""
        if self.kind != "local":
            raise LabError("A running cluster of containers cannot grow.", "Use add-broker in a scenario file.", USAGE)
        spec, first = self.spec.with_broker(name), self.spec.brokers[0].name
        port = self._first_kafka_port and self._first_kafka_port + len(self.spec.brokers)
        model = self.addresses[first]
        alone = ClusterSpec(spec.brokers[-1:], ())
        added = assign_addresses(alone, model.host, port, held=self._ports, kafka_host=model.kafka_host)
        self._data.record_shape(spec)
        self.spec, self.node_names, self.node_ids = spec, spec.node_names, spec.node_ids
        self.addresses = {**self.addresses, **added}
        self.broker_addresses = {**self.broker_addresses, name: added[name].kafka}
        self._configs[name] = new_broker_config(self._configs[first], spec, added[name])
        self._calls.add(name, spec.node_ids[name], added[name])
        self.tracing.add_node(name)

    def record_removed(self, brokers: tuple[str, ...]) -> None:
        """Store which brokers are removed now, so that the cluster's next start leaves them down."""
        if self.is_ours and brokers != self._data.removed_brokers:
            self._data.removed_brokers = brokers
            self._data.record_shape(self.spec)

    def readdress(self, name: str) -> None:
        """Give a broker a new port for clients, from its next start on. Raises LabError."""
        old = address_of_broker(self.broker_addresses, name)
        self._use_free_port(name)
        self.bootstrap = with_address_replaced(self.bootstrap, old, self.broker_addresses[name])

    def version_of(self, name: str) -> str | None:
        """Return the Kafka release of a node, if it is known."""
        return self._configs[name].properties.get(VERSION_CONFIG) or DEFAULT_VERSION

    def set_version(self, name: str, version: str) -> None:
        """Give a node another version from its next start on."""
        self._configs[name] = with_version(self._configs[name], version)

    def _use_free_port(self, name: str) -> None:
        old = self.addresses[name]
        address = replace(old, kafka_port=self._ports.choose(old.kafka_host or old.host))
        is_stable = self.spec.has_stable_bootstrap
        self._configs[name] = readdressed(self._configs[name], address.kafka_port, has_stable_bootstrap=is_stable)
        self._ports.hold({name: address})
        self.addresses = {**self.addresses, name: address}
        self.broker_addresses = {**self.broker_addresses, name: address.kafka}

    def is_running(self, name: str) -> bool:
        """Whether a node has a process, paused or not."""
        return self._processes.is_running(name)

    def is_unreachable(self, name: str) -> bool:
        """Whether the lab cannot reach a node that is not known to be down or paused."""
        return self.is_running(name) and name not in self.paused and not self._is_awake(name)

    def has_halted(self, name: str) -> bool:
        """Whether a node is down because it exited where Kafka's would."""
        return name in self.crashes and self._is_halt(self.crashes[name])

    def has_crashed(self, name: str) -> bool:
        """Whether a node is down because of a bug or a signal."""
        return name in self.crashes and self.crashes[name].status not in _REPORTED_EXITS

    def crashes_since(self, since_us: int) -> list[NodeExit]:
        """Return the crashes from a time on. Users break a running cluster with `kill -9`, so that is not one."""
        exits = (end for time_us, end in self._processes.unrequested_exits if time_us >= since_us)
        return [end for end in exits if end.status not in (0, -signal.SIGKILL, *_REPORTED_EXITS)]

    def _is_halt(self, end: NodeExit) -> bool:
        return end.status in HALTS

    def roles(self, name: str) -> tuple[str, ...]:
        """Kafka's `process.roles` of a node."""
        of_role = {"broker": [broker.name for broker in self.spec.brokers], "controller": self.spec.controllers}
        return tuple(role for role, names in of_role.items() if name in names)

    def pid(self, name: str) -> int | None:
        """Return the process ID of a running node."""
        return self._launcher.pid(name)

    def directory(self, name: str) -> Path:
        """Return where a node keeps its data, its log and its trace."""
        return self._data.node(name)

    async def fetch_logs(self) -> None:
        """Bring the log in each node's `directory` up to date. A local node writes it itself."""

    # --- state and topics --------------------------------------------------------------------------

    async def observe(self, clients: Sequence[str] = ()) -> Observation:
        """Return the state that the responsive nodes report."""
        return Observation(self.spec, await self._poller.describe(self._awake_nodes()), clients)

    def is_silent(self, name: str) -> bool:
        """Whether a node runs and is not paused, but did not respond to the last `observe`."""
        return self._poller.is_silent(name)

    async def activity(self) -> dict[str, bytes]:
        """Return the serialized `Activity` message of each running node."""
        names = self._awake_nodes()
        responses = await asyncio.gather(*map(self._calls.activity, names))
        return {name: response.SerializeToString() for name, response in zip(names, responses, strict=True)}

    async def create_topics(self, topics: Sequence[TopicSpec]) -> None:
        """Create topics; return when every broker knows them and every ISR is full. Raises LabError."""
        await self._provisioner().create_topics(topics)

    async def request_topics(self, topics: Sequence[TopicSpec]) -> None:
        """Create topics; return when the controller has committed them. Raises LabError."""
        await self._calls.create_topics(self._awake_nodes(), topics, CONTROLLER_S)

    async def read_metadata(self) -> MetadataImage:
        """Return the active controller's committed metadata. Raises LabError if there is none."""
        return await self._calls.read_metadata(self._awake_nodes(), CONTROLLER_S)

    async def delete_topics(self, topics: Sequence[str]) -> None:
        """Delete topics. Raises LabError."""
        await self._calls.delete_topics(self.node_names, topics, CONTROLLER_S)

    def _provisioner(self) -> Provisioner:
        return Provisioner(self.spec, self._calls, self._processes, self._awake_nodes, self._left_out)

    def _left_out(self) -> list[str]:
        """Return the brokers that have exited because of an unreadable log, if the cluster can serve without them."""
        halted = [name for name, end in self.crashes.items() if end.status == LOG_UNREADABLE]
        remaining = [name for name in self.spec.first_names if name not in halted]
        voters = self.spec.initial_voters or self.spec.controllers
        has_broker = any(broker.name in remaining for broker in self.spec.brokers)
        has_quorum = 2 * sum(name in remaining for name in voters) > len(voters)
        return halted if has_broker and has_quorum else []

    # --- process faults ----------------------------------------------------------------------------

    async def kill(self, name: str) -> None:
        """Kill the process. Its writes stay in the page cache."""
        await self._collector.collect(name)
        await self.tracing.freeze(name)
        await self._processes.kill(name)

    async def stop(self, name: str) -> None:
        """Stop a node gracefully, and kill it if that times out."""
        await self._collector.collect(name)
        await self._processes.stop(name, self.spec.delay_s(SHUTDOWN_TIME))

    async def stop_within(self, name: str, grace_us: int) -> None:
        """Stop a node gracefully, and kill it at the end of its grace period."""
        await self._collector.collect(name)
        await self._processes.stop_within(name, grace_us)

    async def start_node(self, name: str) -> None:
        """Start a node that is not running; return when its process runs."""
        if self.is_running(name):
            raise LabError(f"{name} is running.", "Only a node that was killed or stopped can be started.")
        await self._calls.reconnect(name)  # gRPC may not have noticed yet that the old process closed its connection
        await self._spawn(name)
        self._trace.emit(LAB, NodeFaulted(name, "started"))
        if self._rules.rules_of(name):
            await self._push_rules([name])

    async def pause(self, name: str) -> None:
        """Freeze a node: sockets stay open, nothing responds."""
        await self._collector.collect(name)
        await self.tracing.drain(name)
        await self._processes.pause(name)

    async def resume(self, name: str) -> None:
        """Resume a paused node."""
        await self._processes.resume(name)
        await self._push_rules([name])  # it has missed the updates while it was paused

    async def expire_election_timer(self, name: str) -> bool:
        """Expire a responsive node's election timer, and return whether it had one."""
        return await self._calls.expire_election_timer(name)

    async def power_off(self, name: str) -> None:
        """End the process and truncate what it had not synced. A node that is already down loses nothing."""
        if self.is_running(name):
            await self._crash(name, "powered-off")
            await self._cut_unsynced(name)
        else:
            self._trace.emit(LAB, NodeFaulted(name, "powered-off"))

    async def _cut_unsynced(self, name: str) -> None:
        damage.cut_unsynced(self.files(name))

    async def crash(self, name: str) -> None:
        """Kill the process so that `files` can report what it had synced. Raises LabError if it hangs."""
        await self._crash(name, "killed")

    async def _crash(self, name: str, state: str) -> None:
        await self._collector.collect(name)
        self._processes.require_running(name)
        if name in self.paused:
            await self.resume(name)  # it must run to record its synced sizes
        if await self.tracing.freeze_for_power_loss(name):
            frozen_us = self.now_us()
            await self._processes.kill(name, state)
            if self.now_us() - frozen_us >= FREEZE_S * US_PER_SECOND:  # it may have synced more since
                cause = f"Killing {name} took over {FREEZE_S:g} s, so its unsynced data is not known, and was kept."
                raise LabError(cause, "Try again when the Docker engine has less load.")
        else:
            await self.tracing.drain(name)
            await self._processes.exit_on(self._calls.lose_power, name, state)

    def is_paused(self, name: str) -> bool:
        """Whether a node is frozen."""
        return name in self.paused

    def files(self, name: str) -> damage.NodeFiles:
        """Return a node's files, for disk faults."""
        return NodeDirectory(self.directory(name))

    def expired_keystores(self, names: Sequence[str]) -> Mapping[str, str]:
        """Return the brokers among some nodes, each with a file that has an expired certificate. Raises LabError."""
        keystore = self.access.expired_keystore()
        return {broker.name: keystore for broker in self.spec.brokers if broker.name in names}

    # --- rules about nodes and links ---------------------------------------------------------------

    async def set_node_rules(self, rule_id: str, rules: Sequence[NodeRule]) -> None:
        """Apply disk, clock and request rules under an ID, replacing those that had it."""
        await self._rules.set_node_rules(rule_id, rules)

    async def clear_node_rules(self, rule_id: str) -> None:
        """Remove the node rules with this ID."""
        await self._rules.set_node_rules(rule_id, ())

    async def set_link_rule(self, rule_id: str, rules: Sequence[LinkRule]) -> None:
        """Apply link rules under an ID, replacing those that had it."""
        await self._rules.set_link_rules(rule_id, rules)

    async def clear_link_rule(self, rule_id: str) -> None:
        """Remove the link rules with this ID; messages that were held are delivered."""
        await self._rules.set_link_rules(rule_id, ())

    async def refresh_hits(self) -> None:
        """Read the nodes' hit counts."""
        await self._collector.collect()

    async def _push_rules(self, names: Sequence[str]) -> None:
        await self._rules.push(names)

    def _is_awake(self, name: str) -> bool:
        return self.is_running(name) and name not in self.paused

    def _awake_nodes(self) -> list[str]:
        return [name for name in self.node_names if self._is_awake(name)]

    # --- clients and the trace ---------------------------------------------------------------------

    def spawn_client(self, name: str, main: Callable[[], Coroutine[Any, Any, None]]) -> ClientTask:
        """Run a client as a task of this process. Link rules match its Kafka client.id."""
        client = ClientTask(name, main())
        self._clients.append(client)
        return client

    def now_us(self) -> int:
        """Return the time on the clock that stamps trace events: microseconds since this target was created."""
        return self._trace.now_us()

    def subscribe(self, on_event: Callable[[Traced], None]) -> None:
        """Call back with every trace event, in order of time."""
        self._trace.subscribe(on_event)

    def previewing(self, on_event: Callable[[Traced], None]) -> AbstractContextManager[None]:
        """Call back with the nodes' events as soon as they are written, in any order."""
        return self._trace.previewing(on_event)

    def unsubscribe(self, on_event: Callable[[Traced], None]) -> None:
        """Remove a callback."""
        self._trace.unsubscribe(on_event)

    def emit(self, node: str, event: TraceEvent) -> None:
        """Add a client's or the lab's event to the trace."""
        self._trace.emit(node, event)

    async def read_replica(self, name: str, topic_partition: TopicPartition, from_offset: int = 0) -> StoredReplica:
        """Read a replica straight from the node's disk. Batches before `from_offset` may be left out."""
        from fencepost.lab.targets.replica_files import read_stored_batches  # `up` does not need the storage code

        return read_stored_batches(self.directory(name), topic_partition, from_offset)

    async def settle(self) -> None:
        """Wait until subscribers have received every earlier event."""
        await self._trace.settle()

    # --- processes ---------------------------------------------------------------------------------

    async def _spawn(self, name: str, *, with_cluster: bool = False) -> None:
        self._processes.record_start(name)
        self._collector.restarted(name)
        self._poller.restarted(name)
        names = {node_id: other for other, node_id in self.node_ids.items()}
        directory = str(self.directory(name))
        config = without_start_delays(self._configs[name]) if with_cluster else self._configs[name]
        launch = LaunchSpec(
            replace(config, starts_with_cluster=with_cluster),
            directory,
            names,
            self._rules.link_rules,
            trace=self.tracing.uses_files,
            is_watched=self.tracing.is_watched,
            identity=self.access.identity,
            login=self.access.rpc_login,
        )
        since_us = self.now_us()
        await self._launcher.spawn(launch)
        await self._refresh_address(name)
        if self.is_running(name):
            self.tracing.node_runs(name, is_starting=True, since_us=since_us)

    async def _refresh_address(self, name: str) -> None:
        """Update a node's RPC address, on a backend where that can change."""

    def _is_exit_expected(self, name: str) -> bool:
        return self._processes.is_exit_expected(name)

    def _on_exit(self, end: NodeExit) -> None:
        self.tracing.node_exited(end.name)
        if not self._processes.is_exit_expected(end.name) and not self._closed:
            if end.cause or self._is_halt(end):  # a container reports no cause
                for fault in self._rules.disk_errors_of(end.name):
                    self.hits.add(fault, ())  # a disk error ends a node before its hits can be read
            self._processes.record_crash(end)
            self.on_crash(end)

    def _on_launcher_exit(self) -> None:
        if not self._closed:
            self.lost.set()
