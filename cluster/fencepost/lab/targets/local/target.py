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
from typing import Any

from fencepost.base.fault_hits import HitCounter
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.base.security.listeners import Listener
from fencepost.base.trace.events import NodeFaulted, Traced, TraceEvent
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.platform_support import require_posix
from fencepost.lab.security.credentials import prepare_access
from fencepost.lab.spec import ClusterSpec, TopicSpec
from fencepost.lab.targets import damage
from fencepost.lab.targets.client_task import ClientTask
from fencepost.lab.targets.interface import LAB
from fencepost.lab.targets.local.data_directory import DataDirectory
from fencepost.lab.targets.local.hit_collector import HitCollector
from fencepost.lab.targets.local.node_status import (
    Observation,
    leaderless_partitions,
    unready_brokers,
    unready_partitions,
)
from fencepost.lab.targets.local.node_tracing import NodeTracing
from fencepost.lab.targets.local.ports import HeldPorts, assign_addresses, bootstrap_servers, with_free_kafka_port
from fencepost.lab.targets.local.rpc import ClusterStateError, NodeCalls
from fencepost.lab.targets.local.rule_table import RuleTable
from fencepost.lab.targets.local.start_errors import StartLogs, crash_error
from fencepost.lab.targets.node_directory import LiveFiles, NodeDirectory
from fencepost.lab.targets.node_layout import (
    NodeAddress,
    address_of_broker,
    layout,
    new_broker_config,
    readdressed,
    with_address_replaced,
)
from fencepost.lab.targets.replica_files import read_stored_batches
from fencepost.lab.targets.stored_replica import StoredReplica
from fencepost.lab.targets.topology import apply_topology
from fencepost.runtime.links import LinkRule
from fencepost.runtime.live.launch_spec import LaunchSpec
from fencepost.runtime.live.launcher import Launcher, NodeExit, NodeLauncher, ZygoteGone
from fencepost.runtime.live.zygote_start import NODE, StartedZygote, start_zygote
from fencepost.runtime.node_rules import NodeRule

START_S = 60.0
"""The timeout for a starting cluster to accept acks=all writes."""

_CONTROLLER_S = 15.0  # longer than any election takes: without a controller by then there is no quorum
_DESCRIBE_S = 5.0  # so that a slow response on a busy machine is not mistaken for an unready node
_POLL_S = 0.015
_STOP_S = 20.0  # a controlled shutdown that takes longer is ended by force
_STOP_ALL_S = 5.0
_HAND_OVER_S = 2.0  # when all brokers stop, a handoff only helps the next start
_CLEAR_RULES_S = 1.0
_CRASH_S = 10.0


class LocalTarget:
    """A cluster of processes: starts and stops them, and applies process faults.

    Without a `directory`, the data is temporary and `close` deletes it. `name` identifies the data's owner.
    `kafka_port` is the first broker's port, or 0 for free ports, preferring `ports_before`. `listeners` replace it, and
    each further broker's ports are one higher. `addresses` are those of nodes that already listen. `zygote` is one
    that was started early, and `launcher` starts nodes in another way. `users_file` has names and passwords.
    Brokers listen for clients on `kafka_host`, if that is not `host`.
    """

    kind = "local"
    start_s = START_S
    sees_inside = True
    sees_disks = True
    is_ours = True
    """Whether the nodes end with the lab."""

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
    ) -> None:
        require_posix()
        spec.check()
        several = [[each.up_by(number) for each in listeners] for number in range(len(spec.brokers))]
        taken = [listener.port for own in several for listener in own]
        kafka_port = taken[0] if taken else kafka_port
        if addresses is None:
            kafka_host = listeners[0].reached_at(host) if listeners else kafka_host or host
            # Before anything is written: ports may be taken.
            addresses = assign_addresses(spec, host, kafka_port, ports_before, taken=taken, kafka_host=kafka_host)
        self._scratch = None if directory else Path(tempfile.mkdtemp(prefix="fencepost-"))
        self._data = DataDirectory(directory or self._scratch or Path(), spec, name)
        self.spec = spec
        self.node_names: tuple[str, ...] = spec.node_names
        self.node_ids: Mapping[str, NodeId] = spec.node_ids
        self.cluster_id = self._data.cluster_id
        self.addresses = addresses
        self._first_kafka_port = kafka_port
        self._ports = HeldPorts(addresses)
        self.bootstrap = bootstrap_servers(spec, addresses)
        self.broker_addresses: Mapping[str, str] = {
            name: one.kafka for name, one in addresses.items() if one.kafka_port
        }
        protocols = [listener.protocol for listener in listeners] or [spec.protocol]
        reached = [name for each in listeners for name in (each.reached_at(host), each.advertised(host)[0])]
        hosts = [host, *(broker.name for broker in spec.brokers), *reached]
        self.access = prepare_access(
            self._security_folder(),
            protocols,
            users_file=users_file,
            given=spec.properties,
            hosts=hosts,
            users=spec.users,
        )
        self.authority = self.access.authority
        self._has_given_users = users_file is not None
        secured = replace(spec, properties={**self.access.broker_configs, **spec.properties})
        own_listeners = {broker.name: tuple(own) for broker, own in zip(spec.brokers, several, strict=True)}
        if kafka_host and not listeners and kafka_host != host:
            for broker in spec.brokers:
                port = addresses[broker.name].kafka_port
                own_listeners[broker.name] = (Listener(spec.protocol, port, spec.protocol, host=kafka_host),)
        self._configs = {
            config.name: replace(config, listeners=own_listeners.get(config.name, ()))
            for config in layout(secured, addresses, self.cluster_id)
        }
        for broker in spec.brokers if spec.has_stable_bootstrap and self.kind == "local" else ():
            self._use_free_port(broker.name)
        self._launcher: NodeLauncher = launcher or Launcher(zygote or start_zygote(node))
        self._launcher.on_exit = self._exited
        self._launcher.on_gone = self._gone
        self._calls = NodeCalls(addresses, self.node_ids, self.access.identity)
        self.tracing = NodeTracing(
            self._calls, self.node_names, awake=self._awake_nodes, directory=self.directory, is_complete=trace
        )
        self._trace = self.tracing.merge
        self.hits = HitCounter()
        self._collector = HitCollector(self.hits, self._calls, self._awake_nodes)
        self._rules = RuleTable(
            self._calls,
            self._collector,
            awake=self._awake_nodes,
            is_stopping=lambda name: name in self._expected,
            directory=self.directory,
            shares_files=self.kind == "local",
        )
        self._clients: list[ClientTask] = []
        self._expected: dict[str, None] = {}  # nodes that the lab is stopping or has stopped
        self._closed = False
        self.paused: dict[str, None] = {}
        self.crashes: dict[str, NodeExit] = {}
        self.lost = asyncio.Event()
        self.on_crash: Callable[[NodeExit], None] = lambda _end: None

    def _security_folder(self) -> Path:
        """Return the folder with this cluster's keys and passwords."""
        return self._data.path.absolute() / "security"

    # --- lifecycle --------------------------------------------------------------------------------

    async def start(self) -> None:
        """Start all nodes and topics; return when every ISR is full. Raises LabError when that fails."""
        await self._launcher.connect()
        self._trace.start()
        logs = StartLogs(map(self.directory, self.node_names))
        try:
            async with asyncio.timeout(self.start_s):
                await asyncio.gather(*(self._spawn(name, with_cluster=True) for name in self.spec.first_names))
                await self._until(unready_brokers)
                if self.access.users:
                    keep = not self._has_given_users
                    await self._calls.set_users(self.node_names, self.access.users, keep, _CONTROLLER_S)
                await self._prepare_topics()
                await apply_topology(self)
        except TimeoutError:
            unready, is_kept = unready_brokers(await self.observe()), self._scratch is None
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
        brokers = [broker.name for broker in self.spec.brokers if self.is_running(broker.name)]
        self._expected.update(dict.fromkeys(brokers))
        for name in brokers if self.kind == "local" else ():  # an older image may not handle the signal
            await self._launcher.signal(name, signal.SIGUSR1)
        await self._stop_together(brokers)
        voters = [name for name in self.spec.controllers if self.is_running(name)]
        self._expected.update(dict.fromkeys(voters))
        for name in voters:
            # A second request skips the leadership transfer. Two of the same signal could be merged into one.
            await self._launcher.signal(name, signal.SIGINT)
        await asyncio.gather(*(self._terminate(name, _STOP_ALL_S) for name in voters))

    async def _stop_together(self, names: Sequence[str]) -> None:
        """Stop nodes concurrently. Once the quorum is gone, the rest skip their controlled shutdown."""
        ending = {
            name: asyncio.create_task(self._terminate(name, _STOP_ALL_S)) for name in names if self.is_running(name)
        }
        deadline_s = asyncio.get_running_loop().time() + _HAND_OVER_S
        while not all(task.done() for task in ending.values()):
            left_s = deadline_s - asyncio.get_running_loop().time()
            voters_running = sum(self.is_running(name) for name in self.spec.controllers)
            if left_s <= 0 or 2 * voters_running <= len(self.spec.controllers):
                for name in filter(self.is_running, ending):
                    await self._launcher.signal(name, signal.SIGTERM)  # a second signal skips the leadership transfer
                break
            waiting = [task for task in ending.values() if not task.done()]
            await asyncio.wait(waiting, timeout=left_s, return_when=asyncio.FIRST_COMPLETED)
        await asyncio.gather(*ending.values())

    async def close(self) -> None:
        """Kill all processes, and delete temporary data. Raises the error if the trace could not be read."""
        if self._closed:
            return
        self._closed = True
        for client in self._clients:
            await client.end()
        await self._collector.close()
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
        added = assign_addresses(ClusterSpec(spec.brokers[-1:], ()), model.host, port, kafka_host=model.kafka_host)
        self._data.record_shape(spec)
        self.spec, self.node_names, self.node_ids = spec, spec.node_names, spec.node_ids
        self.addresses = {**self.addresses, **added}
        self.broker_addresses = {**self.broker_addresses, name: added[name].kafka}
        self._ports.hold(added)
        self._configs[name] = new_broker_config(self._configs[first], spec, added[name])
        self._calls.add(name, spec.node_ids[name], added[name])
        self.tracing.add_node(name)

    def readdress(self, name: str) -> None:
        """Give a broker a new port for clients, from its next start on. Raises LabError."""
        old = address_of_broker(self.broker_addresses, name)
        self._use_free_port(name)
        self.bootstrap = with_address_replaced(self.bootstrap, old, self.broker_addresses[name])

    def _use_free_port(self, name: str) -> None:
        address = with_free_kafka_port(self.addresses[name])
        is_stable = self.spec.has_stable_bootstrap
        self._configs[name] = readdressed(self._configs[name], address.kafka_port, has_stable_bootstrap=is_stable)
        self._ports.hold({name: address})
        self.addresses = {**self.addresses, name: address}
        self.broker_addresses = {**self.broker_addresses, name: address.kafka}

    def is_running(self, name: str) -> bool:
        """Whether a node has a process, paused or not."""
        return self._launcher.pid(name) is not None

    def roles(self, name: str) -> tuple[str, ...]:
        """Kafka's `process.roles` of a node."""
        return self._configs[name].roles

    def pid(self, name: str) -> int | None:
        """Return the process ID of a running node."""
        return self._launcher.pid(name)

    def directory(self, name: str) -> Path:
        """Return where a node keeps its data, its log and its trace."""
        return self._data.node(name)

    # --- state and topics --------------------------------------------------------------------------

    async def observe(self, clients: Sequence[str] = (), timeout_s: float = 1.0) -> Observation:
        """Return the state that the responsive nodes report."""
        return Observation(self.spec, await self._calls.describe_all(self._awake_nodes(), timeout_s), clients)

    async def create_topics(self, topics: Sequence[TopicSpec]) -> None:
        """Create topics; return when every broker knows them and every ISR is full. Raises LabError."""
        await self._calls.create_topics(self.node_names, topics, _CONTROLLER_S)
        names = [topic.name for topic in topics]
        await self._until(lambda observation: unready_partitions(observation, names))

    async def _prepare_topics(self) -> None:
        """Create the missing topics. Those of an earlier start must have the same number of partitions."""
        there = (await self.observe()).topics()
        for topic in self.spec.topics:
            if there.get(topic.name, topic.partitions) != topic.partitions:
                cause = f"{topic.name} exists with {there[topic.name]} partitions, not {topic.partitions}."
                raise LabError(
                    cause, "Leave its --topic out, choose another --data-dir, or `fencepost down --purge --name NAME`."
                )
        await self._create_first_topics([topic for topic in self.spec.topics if topic.name not in there])
        if there:
            await self._until(leaderless_partitions)

    async def _create_first_topics(self, topics: Sequence[TopicSpec]) -> None:
        """Retry, because a busy machine fences brokers, deposes controllers and times out requests that succeeded."""
        names = [topic.name for topic in topics]
        deadline_s = asyncio.get_running_loop().time() + self.start_s * 0.75  # in time to report the actual error
        while topics:
            try:
                await self._calls.create_topics(self.node_names, topics, _CONTROLLER_S)
                break
            except ClusterStateError:
                if asyncio.get_running_loop().time() > deadline_s:
                    raise
            self._raise_crash()
            await asyncio.sleep(_POLL_S)
            there = (await self.observe()).topics()
            topics = [topic for topic in topics if topic.name not in there]
        await self._until(lambda observation: unready_partitions(observation, names))

    async def delete_topics(self, topics: Sequence[str]) -> None:
        """Delete topics. Raises LabError."""
        await self._calls.delete_topics(self.node_names, topics, _CONTROLLER_S)

    async def _until(self, unready: Callable[[Observation], list[str]]) -> None:
        while True:
            awake = [broker.name for broker in self.spec.brokers if self._is_awake(broker.name)]
            if not unready(Observation(self.spec, await self._calls.describe_all(awake, _DESCRIBE_S, brief=True))):
                return
            self._raise_crash()
            await asyncio.sleep(_POLL_S)

    # --- faults of machines ------------------------------------------------------------------------

    async def kill(self, name: str) -> None:
        """Kill the process. Its writes stay in the page cache."""
        await self._collector.collect(name)
        self._must_run(name)
        self._expected[name] = None
        await self._launcher.signal(name, signal.SIGKILL)
        await self._launcher.ended(name)
        self._ended(name, "killed")

    async def stop(self, name: str) -> None:
        """Stop a node gracefully, and kill it if that times out."""
        await self._collector.collect(name)
        self._must_run(name)
        if name in self.paused:
            raise LabError(f"{name} is paused and cannot stop gracefully.", "Resume it first, or kill it.")
        await self._terminate(name)

    async def start_node(self, name: str) -> None:
        """Start a node that is not running; return when its process runs."""
        if self.is_running(name):
            raise LabError(f"{name} is running.", "Only a node that was killed or stopped can be started.")
        self.files(name).forget_note()
        await self._spawn(name)
        self._trace.emit(LAB, NodeFaulted(name, "started"))
        if self._rules.rules_of(name):
            await self._push_rules([name])

    async def pause(self, name: str) -> None:
        """Freeze it: sockets stay open, nothing responds."""
        await self._collector.collect(name)
        self._must_run(name)
        if name in self.paused:
            raise LabError(f"{name} is already paused.", "Resume it first.")
        await self._launcher.signal(name, signal.SIGSTOP)
        self.paused[name] = None
        self._trace.emit(LAB, NodeFaulted(name, "paused"))

    async def resume(self, name: str) -> None:
        """Resume a paused node."""
        if name not in self.paused:
            raise LabError(f"{name} is not paused.", "`fencepost ps` shows the state of every node.")
        del self.paused[name]
        await self._launcher.signal(name, signal.SIGCONT)
        self._trace.emit(LAB, NodeFaulted(name, "resumed"))
        await self._push_rules([name])  # it has missed the updates while it was paused

    async def power_off(self, name: str) -> None:
        """End the process and truncate what it had not synced. A node that is already down loses nothing."""
        if self.is_running(name):
            await self._crash(name, "powered-off")
            damage.cut_unsynced(self.files(name))
        else:
            self._trace.emit(LAB, NodeFaulted(name, "powered-off"))

    async def crash(self, name: str) -> None:
        """Kill the process so that `files` can report what it had synced. Raises LabError if it hangs."""
        await self._crash(name, "killed")

    async def _crash(self, name: str, state: str) -> None:
        await self._collector.collect(name)
        self._must_run(name)
        if name in self.paused:
            await self.resume(name)  # it must run to record its synced sizes
        self._expected[name] = None
        await self._calls.lose_power(name)
        try:
            async with asyncio.timeout(_CRASH_S):
                await self._launcher.ended(name)
        except TimeoutError:
            raise LabError(f"{name} did not respond.", f"See its log in {self.directory(name)}.") from None
        self._ended(name, state)

    def is_paused(self, name: str) -> bool:
        """Whether a node is frozen."""
        return name in self.paused

    def files(self, name: str) -> LiveFiles:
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
        """Return the time on the clock that stamps trace events: microseconds since this target was made."""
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

    def follow_nodes(self) -> None:
        """Deliver the nodes' events to subscribers, also without a full trace. Raises LabError if a backend cannot."""
        self.tracing.follow()

    async def read_replica(self, name: str, topic_partition: TopicPartition, from_offset: int = 0) -> StoredReplica:
        """Read a replica straight from the node's disk. Batches before `from_offset` may be left out."""
        return read_stored_batches(self.directory(name), topic_partition, from_offset)

    async def settle(self) -> None:
        """Wait until subscribers have received every earlier event."""
        await self._trace.settle()

    # --- processes ---------------------------------------------------------------------------------

    async def _spawn(self, name: str, *, with_cluster: bool = False) -> None:
        self._expected.pop(name, None)
        self.crashes.pop(name, None)
        self._collector.restarted(name)
        names = {node_id: other for other, node_id in self.node_ids.items()}
        directory = str(self.directory(name))
        order = LaunchSpec(
            replace(self._configs[name], starts_with_cluster=with_cluster),
            directory,
            names,
            self._rules.link_rules,
            trace=self.tracing.is_complete,
            is_watched=self.tracing.is_watched,
            identity=self.access.identity,
        )
        self.tracing.node_starting(name)
        await self._launcher.spawn(order)

    async def _terminate(self, name: str, timeout_s: float = _STOP_S) -> None:
        self._expected[name] = None
        for wait_s in (timeout_s, _STOP_ALL_S):  # the second signal skips the handoff, and still closes the logs
            await self._launcher.signal(name, signal.SIGTERM)
            with suppress(TimeoutError):
                async with asyncio.timeout(wait_s):
                    await self._launcher.ended(name)
                break
        else:
            await self._launcher.signal(name, signal.SIGKILL)
            await self._launcher.ended(name)
        self._ended(name, "stopped")

    def _ended(self, name: str, state: str) -> None:
        self.paused.pop(name, None)
        self._trace.emit(LAB, NodeFaulted(name, state))

    def _must_run(self, name: str) -> None:
        if not self.is_running(name):
            raise LabError(f"{name} is not running.", f"Start it first: fencepost break start {name}.")

    def _exited(self, end: NodeExit) -> None:
        self.tracing.node_exited(end.name)
        if end.name not in self._expected and not self._closed:
            self.crashes[end.name] = end
            for fault in self._rules.disk_errors_of(end.name) if end.cause else ():
                self.hits.add(fault, ())  # a disk error ends a node before its hits can be read
            self._ended(end.name, "killed")
            self.on_crash(end)

    def _gone(self) -> None:
        if not self._closed:
            self.lost.set()

    def _raise_crash(self) -> None:
        """Raise LabError if a node has exited unexpectedly."""
        for name, end in self.crashes.items():
            raise crash_error(end, self.directory(name))
        if self.lost.is_set():
            raise ZygoteGone
