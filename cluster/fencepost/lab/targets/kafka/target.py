"""The Apache Kafka backend: KRaft nodes on this machine, with a proxy in front of each listener.

The trace holds only what admin requests reveal, so `sees_inside` is false.
"""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from random import Random

from fencepost.base.config.configs import DEFINITIONS, OWN_NAMES, PROFILES
from fencepost.base.features import (
    ELR_CONFIG,
    ELR_FEATURE,
    INITIAL_LEVEL_CONFIGS,
    supported_features,
    version_of_release,
)
from fencepost.base.ids import TopicPartition
from fencepost.base.security.scram import ScramMechanism
from fencepost.base.trace.events import NodeFaulted
from fencepost.base.trace.restarts import GracePeriodExpired
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.platform_support import require_posix
from fencepost.lab.security.credentials import ACL_CONFIGS, ADMIN, SASL_CONFIGS
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.interface import LAB
from fencepost.lab.targets.kafka import reaper
from fencepost.lab.targets.kafka.base import KafkaBackend
from fencepost.lab.targets.kafka.cluster import KafkaCluster, free_ports
from fencepost.lab.targets.kafka.distribution import KafkaDistribution
from fencepost.lab.targets.kafka.node import LOGIN_LISTENER, KafkaNode
from fencepost.lab.targets.kafka.node_files import Lifetime, observe
from fencepost.lab.targets.kafka.observations import KafkaObservations
from fencepost.lab.targets.kafka.proxy import KafkaProxy, ProxiedListener
from fencepost.lab.targets.local.ports import check_port, check_range
from fencepost.lab.targets.node_directory import NodeDirectory
from fencepost.lab.targets.replica_files import read_stored_batches
from fencepost.lab.targets.stored_replica import StoredReplica
from fencepost.lab.targets.topology import apply_topology
from fencepost.lab.targets.user_calls import new_password
from fencepost.protocol.wire import ApiKey, TopicKey
from fencepost.runtime.links import LinkRule
from fencepost.runtime.live.faults.link_table import LinkTable
from fencepost.runtime.node_rules import NodeRule
from fencepost.server.request_faults import RequestFaults, RequestRule

_STOP_S = 60.0
_EXIT_POLL_S = 0.05
_HOST = "127.0.0.1"
_ELR_SINCE = (4, 0)
_QUORUM_TIMEOUTS = "controller.quorum."
"""A profile's short quorum timeouts are omitted, because JVM pauses exceed them."""


class KafkaFiles(NodeDirectory):
    """The log directory of an Apache Kafka node."""

    def __init__(self, cluster: KafkaCluster, node: KafkaNode) -> None:
        super().__init__(node.data)
        self._wipe = partial(cluster.wipe, node)

    def clear(self) -> None:
        """Leave the disk as `kafka-storage format` would."""
        self._wipe()


class KafkaTarget(KafkaBackend):
    """A cluster of Apache Kafka that lives as long as its run. With `first_port`, its brokers have fixed ports."""

    sees_disks = True

    def __init__(self, spec: ClusterSpec, distribution: KafkaDistribution, first_port: int = 0) -> None:
        require_posix()
        spec.check()
        features = _features(spec, distribution.release)
        fixed_ports = {broker.name: first_port + at for at, broker in enumerate(spec.brokers) if first_port}
        check_range(first_port, len(fixed_ports))
        for name, port in fixed_ports.items():
            check_port(_HOST, port, name)
        self._directory = Path(tempfile.mkdtemp(prefix="fencepost-kafka-")).resolve()
        self._guard = subprocess.Popen(
            [sys.executable, "-IS", reaper.__file__, str(self._directory)],
            stdin=subprocess.PIPE, start_new_session=True,
        )  # fmt: skip
        self._nodes = _layout(spec, self._directory, fixed_ports)
        self._cluster = KafkaCluster(
            distribution,
            list(self._nodes.values()),
            configs=_configs(spec),
            features=features,
            initial_voters=[int(spec.node_ids[name]) for name in spec.initial_voters],
        )
        self._down = dict.fromkeys(spec.node_names)
        self._paused: dict[str, None] = {}
        self._exiting: set[str] = set()
        brokers = {broker.name: self._nodes[broker.name] for broker in spec.brokers}
        controllers = {name: f"{_HOST}:{self._nodes[name].controller_port}" for name in spec.controllers}
        super().__init__(spec, {name: node.address for name, node in brokers.items()}, controllers, spec.node_ids)
        fronts = {name: node.front_login_port or node.front_port for name, node in brokers.items()}
        self.broker_addresses: Mapping[str, str] = {name: f"{_HOST}:{port}" for name, port in fronts.items()}
        self.bootstrap = ",".join(self.broker_addresses[name] for name in fronts if name in spec.first_names)
        self._links = LinkTable(LAB, Random(0))
        self._links.emit = partial(self._trace.emit, LAB)
        self.hits = self._links.hits
        self._requests = {name: RequestFaults(Random(0), self.hits) for name in self.node_names}
        names = {number: name for name, number in self.node_ids.items()}
        self._proxies = {
            name: [
                KafkaProxy(listener, names, self._links, self._requests[name]) for listener in _listeners(name, node)
            ]
            for name, node in self._nodes.items()
        }
        topic_names: dict[TopicKey, str] = {}
        for proxies in self._proxies.values():
            for proxy in proxies:
                proxy.on_joined, proxy.topic_names = self._poller.on_joined, topic_names
        self._rules: dict[str, tuple[LinkRule, ...]] = {}
        self._node_rules: dict[str, tuple[RequestRule, ...]] = {}
        self._is_closed = False
        self._lifetimes: dict[str, list[Lifetime]] = {}
        self.observed: KafkaObservations | None = None
        """What the nodes' files showed when the cluster was closed."""

    # --- lifecycle ---------------------------------------------------------------------------------

    async def start(self) -> None:
        """Start all nodes and topics; return when every ISR is full. Raises LabError when that fails."""
        self._trace.start()
        await asyncio.to_thread(self._cluster.format)
        for name in self.spec.first_names:
            await self._run(name)
        await self._begin()
        await self._set_users()
        await apply_topology(self)

    async def _set_users(self) -> None:
        """Set the users' passwords. Raises LabError if Apache Kafka rejects them."""
        broker = next(iter(self._addresses.values()))
        if self.spec.users:
            for mechanism in ScramMechanism:
                given = [new_password(name, mechanism, password) for name, password in self.spec.users.items()]
                request = {"deletions": (), "upsertions": given}
                response = await self._admin.request(
                    broker, ApiKey.ALTER_USER_SCRAM_CREDENTIALS, request, timeout_s=15.0
                )
                errors = [result.error_code for result in response.results]
                if any(errors):
                    raise LabError(
                        f"Apache Kafka rejected the SCRAM credentials: {errors[0]}.",
                        "Its release must be 3.9 or later.",
                    )

    async def close(self) -> None:
        """End every process and remove all files. May be called twice."""
        if self._is_closed:
            return
        self._is_closed = True
        await self._end()
        self._admin.close()
        try:
            self.observed = observe(self._nodes, self._lifetimes, time.time() - self.now_us() / US_PER_SECOND)
            await asyncio.to_thread(self._cluster.stop)
        finally:
            await asyncio.to_thread(self._guard.communicate)  # the reaper kills the rest and removes the files
            for proxies in self._proxies.values():
                for proxy in proxies:
                    await proxy.close()
        await self._trace.close()

    def _raise_if_failed(self) -> None:
        """Raise the poller's error, or LabError if a node has exited unexpectedly."""
        super()._raise_if_failed()
        for name in self._nodes:
            if self._has_crashed(name):
                raise LabError(f"Apache Kafka node {name} exited.{self._log_tails([name])}", "Its log is shown above.")

    def _has_crashed(self, name: str) -> bool:
        is_exit_expected = name in self._down or name in self._exiting
        return not is_exit_expected and self._cluster.has_ended(self._nodes[name])

    def _log_tails(self, names: Sequence[str]) -> str:
        logs = [self._nodes[name].log for name in names]
        lines = [line for log in logs if log.exists() for line in log.read_text(errors="replace").splitlines()[-10:]]
        return "".join(f"\n{line}" for line in lines)

    # --- processes ---------------------------------------------------------------------------------

    def is_running(self, name: str) -> bool:
        """Whether a node has a process, paused or not."""
        return name not in self._down

    def is_paused(self, name: str) -> bool:
        """Whether a node is frozen."""
        return name in self._paused

    def _is_awake(self, name: str) -> bool:
        return self.is_running(name) and not self.is_paused(name)

    async def _run(self, name: str) -> None:
        life = Lifetime(time.time())
        await asyncio.to_thread(self._cluster.start_node, self._nodes[name])
        self._lifetimes.setdefault(name, []).append(life)
        self._down.pop(name, None)
        for proxy in self._proxies[name]:
            await proxy.open()

    async def _ended(self, name: str, state: str) -> None:
        life = self._lifetimes[name][-1]
        life.ended_s, life.was_killed = time.time(), state == "killed"
        self._down[name] = None
        self._exiting.discard(name)
        self._paused.pop(name, None)
        self._poller.forget(name)
        self._trace.emit(LAB, NodeFaulted(name, state))
        for proxy in self._proxies[name]:
            await proxy.close()

    async def kill(self, name: str) -> None:
        """Kill the process. Its writes stay in the page cache."""
        self._require_running(name)
        self._expect_exit(name)
        await asyncio.to_thread(self._cluster.kill_node, self._nodes[name])
        await self._ended(name, "killed")

    async def stop(self, name: str) -> None:
        """Stop a node with a controlled shutdown, and kill it if that times out."""
        await self.stop_within(name, round(_STOP_S * US_PER_SECOND))

    async def stop_within(self, name: str, grace_us: int) -> None:
        """Stop a node with a controlled shutdown, and kill it at the end of its grace period."""
        self._require_awake(name)
        self._expect_exit(name)
        node, deadline_us = self._nodes[name], self.now_us() + grace_us
        await asyncio.to_thread(self._cluster.stop_node, node, wait=False)
        while not self._cluster.has_ended(node):
            if self.now_us() >= deadline_us:
                self._trace.emit(LAB, GracePeriodExpired(name, grace_us))
                await self.kill(name)
                return
            await asyncio.sleep(_EXIT_POLL_S)
        await self._ended(name, "stopped")

    def _expect_exit(self, name: str) -> None:
        """Raise LabError if the node has crashed already, which the fault would otherwise hide."""
        if self._has_crashed(name):
            raise self._unexpected_exit(name)
        self._exiting.add(name)

    def _unexpected_exit(self, name: str) -> LabError:
        return LabError(f"{name} has exited unexpectedly.{self._log_tails([name])}", "Its log is shown above.")

    def _require_awake(self, name: str) -> None:
        self._require_running(name)
        if self.is_paused(name):
            raise LabError(f"{name} is paused and cannot stop gracefully.", "Resume it first, or kill it.")

    async def start_node(self, name: str) -> None:
        """Start a node that is not running; return when its process runs."""
        if self.is_running(name):
            raise LabError(f"{name} is running.", "Only a node that was killed or stopped can be started.")
        await self._run(name)
        self._trace.emit(LAB, NodeFaulted(name, "started"))

    async def pause(self, name: str) -> None:
        """Pause a node: sockets stay open, nothing responds."""
        self._require_running(name)
        if self.is_paused(name):
            raise LabError(f"{name} is already paused.", "Resume it first.")
        self._signal(name, signal.SIGSTOP)
        self._paused[name] = None
        self._trace.emit(LAB, NodeFaulted(name, "paused"))

    async def resume(self, name: str) -> None:
        """Resume a paused node."""
        if not self.is_paused(name):
            raise LabError(f"{name} is not paused.", "Only a paused node can be resumed.")
        self._signal(name, signal.SIGCONT)
        del self._paused[name]
        self._trace.emit(LAB, NodeFaulted(name, "resumed"))

    def _signal(self, name: str, number: signal.Signals) -> None:
        pid = self._cluster.pid(self._nodes[name])
        if pid is None:
            raise self._unexpected_exit(name)
        os.kill(pid, number)

    def _require_running(self, name: str) -> None:
        if not self.is_running(name):
            raise LabError(f"{name} is not running.", "Start it first.")

    async def power_off(self, name: str) -> None:
        """Raise LabError: Apache Kafka does not report what it has synced."""
        raise LabError(f"Apache Kafka node {name} does not report what it has synced.", "Kill it.")

    async def crash(self, name: str) -> None:
        """Raise LabError, as `power_off` does."""
        await self.power_off(name)

    def controller_listener(self, name: str) -> tuple[str, int]:
        """Return the host and port that a controller advertises."""
        return _HOST, self._nodes[name].front_controller_port

    def files(self, name: str) -> KafkaFiles:
        """Return a node's files, for disk faults."""
        return KafkaFiles(self._cluster, self._nodes[name])

    # --- rules about requests and links ------------------------------------------------------------

    async def set_node_rules(self, rule_id: str, rules: Sequence[NodeRule]) -> None:
        """Apply request rules under an ID. Raises LabError for those about disks and clocks."""
        requests = tuple(rule for rule in rules if isinstance(rule, RequestRule))
        if len(requests) < len(rules):
            raise LabError("Disk and clock faults are not available on Apache Kafka.", "Use --on sim or local.")
        self._node_rules[rule_id] = requests
        self._apply_node_rules()

    async def clear_node_rules(self, rule_id: str) -> None:
        """Remove the node rules with this ID."""
        self._node_rules.pop(rule_id, None)
        self._apply_node_rules()

    async def refresh_hits(self) -> None:
        """Return at once: the proxies count in this process."""

    def _apply_node_rules(self) -> None:
        for name, faults in self._requests.items():
            faults.replace(rule for rules in self._node_rules.values() for rule in rules if rule.node == name)

    async def set_link_rule(self, rule_id: str, rules: Sequence[LinkRule]) -> None:
        """Apply link rules under an ID, replacing those that had it."""
        self._rules[rule_id] = tuple(rules)
        self._links.replace(rule for rules in self._rules.values() for rule in rules)

    async def clear_link_rule(self, rule_id: str) -> None:
        """Remove the link rules with this ID; messages that were held are delivered."""
        self._rules.pop(rule_id, None)
        self._links.replace(rule for rules in self._rules.values() for rule in rules)

    # --- clients and the trace ---------------------------------------------------------------------

    async def read_replica(self, name: str, topic_partition: TopicPartition) -> StoredReplica:
        """Read a replica directly from the node's disk. Kafka uses the same file format as Fencepost."""
        node = self._nodes[name]
        holders = (
            directory
            for directory in self._cluster.log_directories(node).values()
            if (directory / str(topic_partition)).exists()
        )
        return read_stored_batches(next(holders, node.data), topic_partition)

    def log_directory(self, name: str, path: str) -> str:
        """Return a broker's own path for an entry of `log.dirs`."""
        return str(self._cluster.log_directories(self._nodes[name]).get(path, path))


def _layout(spec: ClusterSpec, directory: Path, fixed_ports: Mapping[str, int]) -> dict[str, KafkaNode]:
    """Return every node with its ports: its own, and those of the proxies in front of it."""
    ports = iter(free_ports(6 * len(spec.node_names)))
    racks = {broker.name: broker.rack for broker in spec.brokers}
    nodes = {}
    for name in spec.node_names:
        roles = [role for role, has in (("broker", name in racks), ("controller", name in spec.controllers)) if has]
        own_port, controller_port, front_port, front_controller_port, *login_ports = (next(ports) for _ in range(6))
        if spec.users:
            login_ports[1] = fixed_ports.get(name, login_ports[1])
        else:
            front_port = fixed_ports.get(name, front_port)
        nodes[name] = KafkaNode(
            int(spec.node_ids[name]), directory / name, own_port, controller_port, tuple(roles),
            racks.get(name, ""), front_port, front_controller_port, *(login_ports if spec.users else ()),
        )  # fmt: skip
    return nodes


def _listeners(name: str, node: KafkaNode) -> list[ProxiedListener]:
    listeners = []
    if "broker" in node.roles:
        listeners.append(ProxiedListener(name, _HOST, node.port, node.front_port, is_controller=False))
        if node.login_port:
            listeners.append(ProxiedListener(name, _HOST, node.login_port, node.front_login_port, is_controller=False))
    if node.is_controller:
        listeners.append(
            ProxiedListener(name, _HOST, node.controller_port, node.front_controller_port, is_controller=True)
        )
    return listeners


def kafka_profile(profile: str) -> dict[str, str]:
    """Return the values that the configs of a profile have on Apache Kafka."""
    return {
        name: DEFINITIONS[name].default
        if name.startswith(_QUORUM_TIMEOUTS) or name in OWN_NAMES
        else _at_least(name, value)
        for name, value in PROFILES[profile].items()
    }


def _configs(spec: ClusterSpec) -> dict[str, str]:
    """Return the configs of every node: the profile's values, without the Fencepost-only ones."""
    given = {**kafka_profile(spec.profile), **_login_configs(spec), **spec.presets, **spec.properties}
    return {name: value for name, value in given.items() if name not in OWN_NAMES}


def _login_configs(spec: ClusterSpec) -> dict[str, str]:
    """Return the configs of the SASL listener. Nodes and the lab use the other listeners, unauthenticated."""
    if not spec.users:
        return {}
    module = "org.apache.kafka.common.security"
    listener = f"listener.name.{LOGIN_LISTENER.lower()}"
    plain = " ".join(f'user_{name}="{password}"' for name, password in spec.users.items() if name == ADMIN)
    return {
        **SASL_CONFIGS,
        **ACL_CONFIGS,
        "super.users": f"{ACL_CONFIGS['super.users']};User:ANONYMOUS",
        "listener.security.protocol.map": f"CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,{LOGIN_LISTENER}:{spec.protocol}",
        f"{listener}.plain.sasl.jaas.config": f"{module}.plain.PlainLoginModule required {plain};",
        **{
            f"{listener}.{mechanism.sasl_name.lower()}.sasl.jaas.config": f"{module}.scram.ScramLoginModule required;"
            for mechanism in ScramMechanism
        },
    }


def _at_least(name: str, value: str) -> str:
    """Return a profile's value, raised to Apache Kafka's minimum, which may be higher than Fencepost's."""
    ranges = DEFINITIONS[name].ranges
    return str(max(int(value), ranges[0][0])) if ranges else value


def _features(spec: ClusterSpec, release: tuple[int, int]) -> dict[str, int]:
    """Return the feature levels to format with. Raises LabError (usage) for a feature that the release lacks."""
    given = spec.properties.get(ELR_CONFIG, "").lower()
    if release >= _ELR_SINCE:
        features = {ELR_FEATURE: int(given == "true")} if given else {}
        for name, config in INITIAL_LEVEL_CONFIGS.items():  # older releases have none of these features
            level = int(spec.properties.get(config, -1))
            if level > 0 or (level == 0 and name in supported_features(version_of_release(release))):
                features[name] = level
        return features
    if given == "true":
        cause = f"Apache Kafka {release[0]}.{release[1]} has no eligible leader replicas."
        raise LabError(cause, f"Use Kafka 4.0 or later, or remove {ELR_CONFIG}.", USAGE)
    return {}
