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
from contextlib import suppress
from dataclasses import replace
from itertools import compress
from pathlib import Path
from typing import Any

from fencepost.base.fault_hits import HitCounter
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.base.request_faults import RequestRule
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
from fencepost.lab.targets.local.ports import HeldPorts, assign_addresses, bootstrap_servers
from fencepost.lab.targets.local.rpc import ClusterStateError, NodeCalls
from fencepost.lab.targets.node_directory import LiveFiles, NodeDirectory
from fencepost.lab.targets.node_layout import NodeAddress, layout, new_broker_config
from fencepost.lab.targets.replica_files import read_stored_batches
from fencepost.lab.targets.stored_replica import StoredReplica
from fencepost.lab.targets.topology import apply_topology
from fencepost.lab.targets.trace_merge import TraceGap, TraceMerge
from fencepost.runtime.faulty_disk import DiskRule
from fencepost.runtime.links import LinkRule
from fencepost.runtime.live.launch_spec import LOG_FILE, LaunchSpec
from fencepost.runtime.live.launcher import Launcher, NodeExit, NodeLauncher, ZygoteGone
from fencepost.runtime.live.trace_file import TRACE_FILE, remove_trace
from fencepost.runtime.live.zygote_start import NODE, StartedZygote, start_zygote
from fencepost.runtime.node_rules import NodeRule

START_S = 60.0
"""How long a cluster may take until it accepts acks=all."""

_CONTROLLER_S = 15.0  # longer than any election takes: without a controller by then there is no quorum
_DESCRIBE_S = 5.0  # on a busy machine a late response must not pass for a node that is not ready
_POLL_S = 0.015
_STOP_S = 20.0  # a controlled shutdown that takes longer is ended by force
_STOP_ALL_S = 5.0
_HAND_OVER_S = 2.0  # when all of them stop, what is handed over is of use for the next start only
_FORGET_RULES_S = 1.0
_CRASH_S = 10.0
_LOG_LINES_SHOWN = 15
_ERRORS_SHOWN = 5


class LocalTarget:
    """A cluster of processes.

    Without a directory the data lies in a temporary one, which goes with `close`. `kafka_port` is the first broker's
    port, 0 for free ones, of which `ports_before` are preferred. A zygote that was started early may be handed in.
    `name` says whose the data is: a cluster leaves that of others alone. With a `launcher` nodes are what it starts.
    `listeners` are those of the first broker, in place of one on `kafka_port`; each further broker's ports are one up.
    `users_file` has names and passwords. `addresses` are those of nodes that listen already.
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
            kafka_host = listeners[0].reached_at(host) if listeners else host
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
        reached = [name for each in listeners for name in (each.reached_at(host), each.told(host)[0])]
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
        self._configs = {
            config.name: replace(config, listeners=own_listeners.get(config.name, ()))
            for config in layout(secured, addresses, self.cluster_id)
        }
        self._launcher: NodeLauncher = launcher or Launcher(zygote or start_zygote(node))
        self._launcher.on_exit = self._exited
        self._launcher.on_gone = self._gone
        self._tracing = trace
        self._watched: dict[str, None] | None = None  # the nodes that trace what the UI shows, while there is one
        for node_name in self.node_names:  # of an earlier start, whose clock may have been ahead of this one's
            remove_trace(self.directory(node_name) / TRACE_FILE)
        self._trace = TraceMerge([self.directory(name) / TRACE_FILE for name in self.node_names] if trace else [])
        self._calls = NodeCalls(addresses, self.node_ids, self.access.identity)
        self.hits = HitCounter()
        self._collector = HitCollector(self.hits, self._calls, lambda: [*filter(self._is_awake, self.node_names)])
        self._ledgers: Path | None = None
        self._rules: dict[str, tuple[LinkRule, ...]] = {}
        self._node_rules: dict[str, tuple[NodeRule, ...]] = {}
        self._outdated: dict[str, None] = {}  # nodes that did not answer when they were told of other rules
        self._clients: list[ClientTask] = []
        self._expected: dict[str, None] = {}  # nodes whose end the lab has asked for
        self._closed = False
        self.paused: dict[str, None] = {}
        self.crashes: dict[str, NodeExit] = {}
        self.lost = asyncio.Event()
        self.on_crash: Callable[[NodeExit], None] = lambda _end: None

    def _security_folder(self) -> Path:
        """Return where the keys and passwords of this cluster lie."""
        return self._data.path.absolute() / "security"

    # --- the cluster's life ------------------------------------------------------------------------

    async def start(self) -> None:
        """Start all nodes and topics; return when every ISR is full. Raises LabError when that fails."""
        await self._launcher.connect()
        self._trace.start()
        logs = {self.directory(name) / LOG_FILE: 0 for name in self.node_names}
        logs = {path: path.stat().st_size if path.exists() else 0 for path in logs}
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
            waiting = unready_brokers(await self.observe())
            what = f"{', '.join(waiting)} did not become ready" if waiting else "the topics' replicas are not in sync"
            remedy = f"See the nodes' logs: {self._data.path}/*/{LOG_FILE}."
            if self._scratch is not None:  # it is about to be deleted
                remedy = "\n".join(f"The log of {path.parent.name} ends with:\n{_tail(path, 3)}" for path in logs)
            if self.spec.profile == "fast":
                remedy += "\nOn a busy machine, use the kafka profile: its timeouts are longer."
            raise LabError("\n".join([f"After {self.start_s:g} s {what}.", *_errors(logs)]), remedy) from None
        except ZygoteGone:
            cause = f"The node launcher exited during startup.\n{self._launcher.last_words()}"
            raise LabError(cause.rstrip(), "Check Fencepost's dependencies with `pip check`.") from None

    async def stop_all(self) -> None:
        """Stop every node gracefully: brokers hand over their partitions while controllers still answer."""
        for name in list(self.paused):
            await self.resume(name)
        await self._forget_rules()
        brokers = [broker.name for broker in self.spec.brokers if self.is_running(broker.name)]
        self._expected.update(dict.fromkeys(brokers))
        for name in brokers if self.kind == "local" else ():  # an image may be older, and die of the signal
            await self._launcher.signal(name, signal.SIGUSR1)
        await self._stop_together(brokers)
        voters = [name for name in self.spec.controllers if self.is_running(name)]
        self._expected.update(dict.fromkeys(voters))
        for name in voters:
            # A second request skips the leadership transfer. Two of the same signal could be merged into one.
            await self._launcher.signal(name, signal.SIGINT)
        await asyncio.gather(*(self._terminate(name, _STOP_ALL_S) for name in voters))

    async def _stop_together(self, names: Sequence[str]) -> None:
        """Stop nodes at the same time. Those that are left without a quorum have nobody to say goodbye to."""
        ending = {
            name: asyncio.create_task(self._terminate(name, _STOP_ALL_S)) for name in names if self.is_running(name)
        }
        deadline_s = asyncio.get_running_loop().time() + _HAND_OVER_S
        while not all(task.done() for task in ending.values()):
            left_s = deadline_s - asyncio.get_running_loop().time()
            voters_running = sum(self.is_running(name) for name in self.spec.controllers)
            if left_s <= 0 or 2 * voters_running <= len(self.spec.controllers):
                for name in filter(self.is_running, ending):
                    await self._launcher.signal(name, signal.SIGTERM)  # again: do not wait for a hand-over
                break
            waiting = [task for task in ending.values() if not task.done()]
            await asyncio.wait(waiting, timeout=left_s, return_when=asyncio.FIRST_COMPLETED)
        await asyncio.gather(*ending.values())

    async def _forget_rules(self) -> None:
        """Let nodes that were cut off say goodbye, unless that takes too long."""
        if self._rules or self._node_rules:
            self._rules.clear()
            self._node_rules.clear()
            with suppress(LabError, TimeoutError):
                async with asyncio.timeout(_FORGET_RULES_S):
                    await self._push_rules(self.node_names)

    async def close(self) -> None:
        """Stop everything at once; nothing is left behind but the data, unless that was temporary.

        Raises what kept the trace from being read.
        """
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
            for temporary in filter(None, (self._scratch, self._ledgers)):
                shutil.rmtree(temporary, ignore_errors=True)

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
        if self._tracing or self._watched is not None:
            self._trace.follow_also(self.directory(name) / TRACE_FILE)

    def is_running(self, name: str) -> bool:
        """Whether a node has a process, paused or not."""
        return self._launcher.pid(name) is not None

    def roles(self, name: str) -> tuple[str, ...]:
        """Kafka's `process.roles` of a node."""
        return self._configs[name].roles

    def pid(self, name: str) -> int | None:
        """Return the process id of a node that runs."""
        return self._launcher.pid(name)

    def directory(self, name: str) -> Path:
        """Return where a node keeps its data, its log and its trace."""
        return self._data.node(name)

    # --- looking and asking ------------------------------------------------------------------------

    async def observe(self, clients: Sequence[str] = (), timeout_s: float = 1.0) -> Observation:
        """Ask all nodes that can answer what they know."""
        awake = [name for name in self.node_names if self._is_awake(name)]
        return Observation(self.spec, await self._calls.describe_all(awake, timeout_s), clients)

    async def create_topics(self, topics: Sequence[TopicSpec]) -> None:
        """Create topics; return when every broker knows them and every ISR is full. Raises LabError."""
        await self._calls.create_topics(self.node_names, topics, _CONTROLLER_S)
        names = [topic.name for topic in topics]
        await self._until(lambda observation: unready_partitions(observation, names))

    async def _prepare_topics(self) -> None:
        """Create what is missing of the wanted topics; those of an earlier start are wanted as they are."""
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
        """End the process at once: what it wrote stays in the page cache."""
        await self._collector.collect(name)
        self._must_run(name)
        self._expected[name] = None
        await self._launcher.signal(name, signal.SIGKILL)
        await self._launcher.ended(name)
        self._ended(name, "killed")

    async def stop(self, name: str) -> None:
        """Stop it gracefully and wait for its end; by force when that takes too long."""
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
        if self._rules_about(name):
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
        """Let a paused node go on."""
        if name not in self.paused:
            raise LabError(f"{name} is not paused.", "`fencepost ps` shows the state of every node.")
        del self.paused[name]
        await self._launcher.signal(name, signal.SIGCONT)
        self._trace.emit(LAB, NodeFaulted(name, "resumed"))
        await self._push_rules([name])  # what changed meanwhile could not reach it

    async def power_off(self, name: str) -> None:
        """End the process and cut off what it had not synced. Of one that is down already nothing is known, or cut."""
        if self.is_running(name):
            await self._crash(name, "powered-off")
            damage.cut_unsynced(self.files(name))
        else:
            self._trace.emit(LAB, NodeFaulted(name, "powered-off"))

    async def crash(self, name: str) -> None:
        """End the process at once, so that `files` can tell what it had synced. Raises LabError when it hangs."""
        await self._crash(name, "killed")

    async def _crash(self, name: str, state: str) -> None:
        await self._collector.collect(name)
        self._must_run(name)
        if name in self.paused:
            await self.resume(name)  # it has to write its note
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
        """Return a node's files, for damage to be done to them."""
        return NodeDirectory(self.directory(name))

    def expired_keystores(self, names: Sequence[str]) -> Mapping[str, str]:
        """Return the brokers among some nodes, each with a file that has an expired certificate. Raises LabError."""
        keystore = self.access.expired_keystore()
        return {broker.name: keystore for broker in self.spec.brokers if broker.name in names}

    # --- rules about nodes and links ---------------------------------------------------------------

    async def set_node_rules(self, rule_id: str, rules: Sequence[NodeRule]) -> None:
        """Apply disk, clock and request rules under an ID, replacing those that had it."""
        before = self._node_rules.pop(rule_id, ())
        self._node_rules[rule_id] = tuple(map(self._with_ledger, rules))
        await self._push_rules([*self._outdated, *_nodes_of((*before, *rules))])

    def _with_ledger(self, rule: NodeRule) -> NodeRule:
        """Let brokers share a fault's count through a file. Containers have no common file system."""
        if not isinstance(rule, RequestRule) or not rule.count or self.kind != "local":
            return rule
        self._ledgers = self._ledgers or Path(tempfile.mkdtemp(prefix="fencepost-hits-"))
        return replace(rule, ledger=str(self._ledgers / rule.fault.replace("/", ".")))

    async def refresh_hits(self) -> None:
        """Read the nodes' hit counts."""
        await self._collector.collect()

    async def clear_node_rules(self, rule_id: str) -> None:
        """Remove the node rules with this ID."""
        await self._push_rules([*self._outdated, *_nodes_of(self._node_rules.pop(rule_id, ()))])
        if self._ledgers is not None:  # a story may use the ID again
            (self._ledgers / rule_id.replace("/", ".")).unlink(missing_ok=True)

    async def set_link_rule(self, rule_id: str, rules: Sequence[LinkRule]) -> None:
        """Apply link rules under an ID, replacing those that had it."""
        self._rules[rule_id] = tuple(rules)
        await self._push_rules(self.node_names)

    async def clear_link_rule(self, rule_id: str) -> None:
        """Remove the link rules with this ID; messages that were held are delivered."""
        self._rules.pop(rule_id, None)
        await self._push_rules(self.node_names)

    async def _push_rules(self, names: Sequence[str]) -> None:
        """Tell nodes of all rules. Raises LabError when one does not answer, which is outdated then."""
        awake = [name for name in dict.fromkeys(names) if self._is_awake(name)]
        rules = self._all_rules()
        self._collector.start_polling()
        self._outdated |= dict.fromkeys(awake)  # if this call is cancelled, the next one must reach them
        answers = await asyncio.gather(*(self._calls.set_rules(name, rules, self._rules_about(name)) for name in awake))
        silent = [name for name, answered in zip(awake, answers, strict=True) if not answered and self._is_awake(name)]
        silent = [name for name in silent if name not in self._expected]  # a stopping node closes its port first
        self._outdated = dict.fromkeys((*(name for name in self._outdated if name not in awake), *silent))
        if silent:
            raise LabError(f"{silent[0]} does not respond.", f"See its log in {self.directory(silent[0])}.")

    def _is_awake(self, name: str) -> bool:
        return self.is_running(name) and name not in self.paused

    def _rules_about(self, name: str) -> tuple[NodeRule, ...]:
        return tuple(rule for rules in self._node_rules.values() for rule in rules if rule.node == name)

    def _all_rules(self) -> tuple[LinkRule, ...]:
        return tuple(rule for rules in self._rules.values() for rule in rules)

    # --- clients and the trace ---------------------------------------------------------------------

    def spawn_client(self, name: str, main: Callable[[], Coroutine[Any, Any, None]]) -> ClientTask:
        """Run a client as a task of this process; link rules know it by its Kafka client.id."""
        client = ClientTask(name, main())
        self._clients.append(client)
        return client

    def now_us(self) -> int:
        """Return the time on the clock that stamps trace events: microseconds since this target was made."""
        return self._trace.now_us()

    def subscribe(self, on_event: Callable[[Traced], None]) -> None:
        """Call back with every trace event, in order of time."""
        self._trace.subscribe(on_event)

    def unsubscribe(self, on_event: Callable[[Traced], None]) -> None:
        """Call back no more."""
        self._trace.unsubscribe(on_event)

    def emit(self, node: str, event: TraceEvent) -> None:
        """Add a client's or the lab's event to the trace."""
        self._trace.emit(node, event)

    def follow_nodes(self) -> None:
        """Let the nodes that start from now on trace what the UI shows, and tell it to subscribers.

        Raises LabError where their traces cannot be read.
        """
        self._trace.batches_under_load = self._trace.tolerates_gaps = True
        if self._watched is None and not self._tracing:
            self._watched = {}
            paths = [self.directory(name) / TRACE_FILE for name in self.node_names]
            for path in paths:
                remove_trace(path)
            self._trace.follow(paths)

    async def watch(self) -> None:
        """Let the nodes that run already begin, too, with how things stand.

        Call it from time to time: it retries the nodes that were paused or did not respond.
        """
        if self._watched is not None:
            late = [name for name in self.node_names if self._is_awake(name) and name not in self._watched]
            watched = self._watched
            responded = await asyncio.gather(*(self._calls.watch(name, is_watched=True) for name in late))
            watched.update(dict.fromkeys(compress(late, responded)))

    async def unwatch(self) -> None:
        """Let the nodes trace nothing any more."""
        watched, self._watched = self._watched or {}, None
        await asyncio.gather(*(self._calls.watch(name, is_watched=False) for name in watched if self._is_awake(name)))
        if not self._tracing:
            self._trace.follow(())

    async def read_replica(self, name: str, topic_partition: TopicPartition, from_offset: int = 0) -> StoredReplica:
        """Read a replica straight from the node's disk. Batches before `from_offset` may be left out."""
        return read_stored_batches(self.directory(name), topic_partition, from_offset)

    @property
    def trace_gap(self) -> TraceGap | None:
        """The latest period in which the nodes' trace is incomplete."""
        return self._trace.gap

    @property
    def is_trace_delayed(self) -> bool:
        """Whether a node has events that it could not write."""
        return self._trace.is_delayed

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
            self._all_rules(),
            trace=self._tracing,
            is_watched=self._watched is not None,
            identity=self.access.identity,
        )
        if self._watched is not None:
            self._watched[name] = None
        await self._launcher.spawn(order)

    async def _terminate(self, name: str, timeout_s: float = _STOP_S) -> None:
        self._expected[name] = None
        await self._launcher.signal(name, signal.SIGTERM)
        try:
            async with asyncio.timeout(timeout_s):
                await self._launcher.ended(name)
        except TimeoutError:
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
        self._trace.writer_exited(self.directory(end.name) / TRACE_FILE)
        if end.name not in self._expected and not self._closed:
            self.crashes[end.name] = end
            for fault, rules in self._node_rules.items():  # a disk error ends a node before its hits can be read
                kinds = {rule.kind for rule in rules if isinstance(rule, DiskRule) and rule.node == end.name}
                if end.cause and kinds - {"slow", "lie"}:
                    self.hits.add(fault, ())
            self._ended(end.name, "killed")
            self.on_crash(end)

    def _gone(self) -> None:
        if not self._closed:
            self.lost.set()

    def _raise_crash(self) -> None:
        """Raise LabError when a node has ended that should run."""
        for name, end in self.crashes.items():
            log = self.directory(name) / LOG_FILE
            if end.cause:
                raise LabError(f"{name} could not start: {end.cause}.", f"Its log: {log}")
            raise LabError(f"{name} ended with {end.description}:\n{_tail(log)}", f"Full log: {log}")
        if self.lost.is_set():
            raise ZygoteGone


def _nodes_of(rules: Sequence[NodeRule]) -> list[str]:
    return list(dict.fromkeys(rule.node for rule in rules))


def _tail(path: Path, lines: int = _LOG_LINES_SHOWN) -> str:
    if not path.exists():
        return ""
    return "\n".join(path.read_text(errors="replace").splitlines()[-lines:])


def _errors(logs: Mapping[Path, int]) -> list[str]:
    """Return the last errors that nodes logged, each once. Of each log, only what lies behind a position is new."""
    found: dict[str, None] = {}
    for path, start in logs.items():
        if path.exists():
            with path.open("rb") as log:
                log.seek(start)
                lines = log.read().decode(errors="replace").splitlines()
            found |= {f"{path.parent.name}: {line}": None for line in lines if " ERROR " in line}
    return list(found)[-_ERRORS_SHOWN:]
