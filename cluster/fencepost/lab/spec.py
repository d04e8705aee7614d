"""The description of a cluster: its nodes, topics and topology, with their validation."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from fencepost.analysis.wording import count
from fencepost.base.config.configs import TOPIC_DEFINITIONS, Configs, check_config
from fencepost.base.config.initial_levels import INITIAL_RELEASE, LEVEL_CONFIGS, initial_levels
from fencepost.base.config.presets import preset_configs
from fencepost.base.config.quorum import INITIAL_VOTERS, controller_ports, initial_voters
from fencepost.base.config.releases import config_release
from fencepost.base.errors import KafkaError
from fencepost.base.features import (
    BROKER_VERSIONS,
    DEFAULT_VERSION,
    METADATA_FEATURE,
    VERSION_CONFIG,
    unsupported_level,
)
from fencepost.base.ids import NodeId, check_topic_name
from fencepost.base.kafka_releases import release_order
from fencepost.base.limits import BROKERS_MAX, CONTROLLERS_MAX, PARTITIONS_PER_TOPIC_MAX
from fencepost.base.log_dirs import LogDirs
from fencepost.base.security.listeners import PLAINTEXT, SASL_SSL, SSL
from fencepost.lab.errors import USAGE, LabError, sentence

CONTROLLER_ID_FIRST = 101
"""The first ID of dedicated controllers, chosen so that it cannot collide with a broker ID."""


@dataclass(frozen=True, slots=True)
class BrokerSpec:
    """One broker, by name (`b1`). `rack` is empty if racks are not used.

    One that `joins_later` has an ID and addresses, but is not started with the cluster. `disk_bytes` is the capacity of
    its disk, or of each of its log directories, and 0 for unlimited.
    """

    name: str
    rack: str = ""
    joins_later: bool = False
    disk_bytes: int = 0
    version: str = ""
    """The Kafka release as which it first starts, or empty for the cluster's."""
    is_removed: bool = False
    """Whether it was removed before this start of a stored cluster. It then also `joins_later`, if ever."""


@dataclass(frozen=True, slots=True)
class RackLatency:
    """The one-way latency between two racks, in both directions."""

    one: str
    other: str
    latency_ms: float
    jitter_ms: float = 0.0


@dataclass(frozen=True, slots=True)
class TopicSpec:
    """A topic that is created before any client starts. Configs use Kafka's topic-level names."""

    name: str
    partitions: int = 1
    replication_factor: int = 1
    configs: Mapping[str, str] = field(default_factory=dict)
    placement: tuple[tuple[str, ...], ...] = ()
    """The brokers of each partition, preferred leader first. When it is empty, the controller places the replicas."""

    def assignments(self, node_ids: Mapping[str, NodeId]) -> list[list[int]]:
        """Return the placement as node IDs."""
        return [[int(node_ids[name]) for name in replicas] for replicas in self.placement]

    def request_fields(self, node_ids: Mapping[str, NodeId]) -> dict[str, Any]:
        """Return the topic's entry in a CreateTopics request, which takes either counts or assignments."""
        return {
            "name": self.name,
            "num_partitions": -1 if self.placement else self.partitions,
            "replication_factor": -1 if self.placement else self.replication_factor,
            "assignments": [
                {"partition_index": index, "broker_ids": ids} for index, ids in enumerate(self.assignments(node_ids))
            ],
            "configs": [{"name": name, "value": value} for name, value in self.configs.items()],
        }

    @classmethod
    def parse(cls, text: str) -> TopicSpec:
        """Read `orders`, `orders:6` or `orders:6:3` (partitions, replication factor). Raises LabError (usage)."""
        name, *counts = text.split(":")
        if not name or len(counts) > 2 or not all(number.isdigit() and int(number) > 0 for number in counts):
            remedy = "Write it as name:partitions:replication-factor, such as orders:6:3."
            raise LabError(f"{text!r} is not a topic.", remedy, USAGE)
        partitions, replication_factor = ([int(number) for number in counts] + [1, 1])[:2]
        return cls(name, partitions, replication_factor)


@dataclass(frozen=True, slots=True)
class ClusterSpec:
    """The description of one cluster. In combined mode, `controllers` names the brokers that are also controllers.

    In the simulation only, `storage_writeback_ms` is how long unsynced data stays in the page cache, and `latency_ms`
    and `jitter_ms` apply to every link. `protocol` is the brokers' security protocol. `users` holds the SASL passwords;
    if it is empty, `up` generates users.
    """

    brokers: tuple[BrokerSpec, ...]
    controllers: tuple[str, ...]
    combined: bool = False
    profile: str = "kafka"
    properties: Mapping[str, str] = field(default_factory=dict)
    topics: tuple[TopicSpec, ...] = ()
    storage_writeback_ms: int = 30_000
    latency_ms: float = 0.0
    jitter_ms: float = 0.0
    protocol: str = PLAINTEXT
    users: Mapping[str, str] = field(default_factory=dict, repr=False)
    controller_racks: Mapping[str, str] = field(default_factory=dict)
    client_racks: Mapping[str, str] = field(default_factory=dict)
    rack_latencies: tuple[RackLatency, ...] = ()
    has_stable_bootstrap: bool = False
    """Whether clients bootstrap from addresses that follow the brokers, as DNS names do, and that none advertises."""
    grace_us: int | None = None
    """The grace period of each step that stops a node and states none."""
    rack_cycle: tuple[str, ...] = ()
    """The racks that the brokers have in turn. A broker that is added continues the cycle."""
    given_ids: Mapping[str, NodeId] = field(default_factory=dict)
    """The IDs of nodes that Fencepost did not start. Any of those may have both roles."""

    @property
    def controller_ports(self) -> Mapping[str, int]:
        """Each controller's port for admin tools, by name. Empty unless `fencepost.controller.port` is set."""
        names = {self.node_ids[name]: name for name in self.controllers}
        return {names[node_id]: port for node_id, port in controller_ports(self.properties, names).items()}

    @property
    def racks(self) -> Mapping[str, str]:
        """The rack of every broker, controller and client that has one."""
        brokers = {broker.name: broker.rack for broker in self.brokers if broker.rack}
        return {**brokers, **self.controller_racks, **self.client_racks}

    @property
    def presets(self) -> Mapping[str, str]:
        """The configs that every node gets in addition to `properties`."""
        return preset_configs(self.properties, sum(not broker.joins_later for broker in self.brokers))

    @property
    def version(self) -> str:
        """The Kafka release of the nodes that have none of their own. It is empty if none is stated."""
        return self.properties.get(VERSION_CONFIG, "")

    def release_properties(self, name: str) -> dict[str, str]:
        """Return the configs that a node needs in addition to `properties` if brokers have their own versions.

        The oldest of the first brokers decides the feature levels, and by default the release of dedicated controllers.
        """
        versions = {broker.name: broker.version or self.version for broker in self.brokers}
        # After an upgrade, a stated level would hide which release created the cluster.
        has_stated_level = bool(self.version) and LEVEL_CONFIGS[METADATA_FEATURE] in self.properties
        if set(versions.values()) <= {self.version} and not has_stated_level:
            return {}
        first = [versions[broker.name] or DEFAULT_VERSION for broker in self.brokers if not broker.joins_later]
        oldest = min(first, key=BROKER_VERSIONS.index, default=DEFAULT_VERSION)
        return {
            VERSION_CONFIG: versions.get(name, self.version or oldest) or DEFAULT_VERSION,
            INITIAL_RELEASE: self.properties.get(INITIAL_RELEASE, oldest),
        }

    @property
    def initial_levels(self) -> Mapping[str, int]:
        """The level of each feature when the cluster is created."""
        return initial_levels(Configs.of({**self.properties, **self.release_properties("")}))

    def delay_s(self, config: str) -> float:
        """Return the brokers' start-up time or shutdown time, given the name of its config."""
        return int(self.properties.get(config, 0)) / 1000

    @property
    def config_release(self) -> str:
        """The release against which configs are validated: the oldest as which a broker first starts."""
        shared = config_release(self.properties)
        return min((broker.version or shared for broker in self.brokers), key=release_order, default=shared)

    @property
    def log_dirs(self) -> LogDirs:
        """The log directories of every broker."""
        return LogDirs.of(self.properties)

    @property
    def uses_tls(self) -> bool:
        """Whether the client listeners use TLS."""
        return self.protocol in (SSL, SASL_SSL)

    @property
    def node_names(self) -> tuple[str, ...]:
        """Controllers first, because brokers wait for them; in combined mode there are brokers only."""
        brokers = tuple(broker.name for broker in self.brokers)
        return brokers if self.combined else tuple(dict.fromkeys(self.controllers + brokers))

    @property
    def first_names(self) -> tuple[str, ...]:
        """The nodes that start with the cluster, in the same order."""
        later = [broker.name for broker in self.brokers if broker.joins_later]
        return tuple(name for name in self.node_names if name not in later)

    @property
    def node_ids(self) -> Mapping[str, NodeId]:
        """Broker IDs start at 1, and those of dedicated controllers at 101."""
        if self.given_ids:
            return self.given_ids
        ids = {broker.name: NodeId(number) for number, broker in enumerate(self.brokers, start=1)}
        if not self.combined:
            ids |= {name: NodeId(CONTROLLER_ID_FIRST + number) for number, name in enumerate(self.controllers)}
        return ids

    @property
    def initial_voters(self) -> tuple[str, ...]:
        """The first voters of a dynamic quorum. Empty for a static one. Raises KafkaError(INVALID_CONFIG)."""
        ids = self.node_ids
        voters = initial_voters(self.properties, [ids[name] for name in self.controllers])
        return tuple(name for name in self.controllers if ids[name] in voters)

    def voters_config(self, voters: Sequence[str]) -> dict[str, str]:
        """Return the config for a dynamic quorum with these first voters. Raises LabError (usage)."""
        for name in voters:
            if name not in self.controllers or voters.count(name) > 1:
                problem = "is listed twice" if name in self.controllers else "is not a controller"
                raise LabError(f"The voter {name!r} {problem}.", f"Controllers: {', '.join(self.controllers)}.", USAGE)
        return {INITIAL_VOTERS: ",".join(str(self.node_ids[name]) for name in voters)}

    def check(self) -> None:
        """Raise LabError (usage) if the description is invalid."""
        _check_counts(len(self.brokers), len(self.controllers))
        names = [broker.name for broker in self.brokers] + ([] if self.combined else list(self.controllers))
        if len(set(names)) != len(names) and not self.given_ids:
            raise LabError("Two nodes have the same name.", "Give every broker and controller its own name.", USAGE)
        if self.combined and not set(self.controllers) <= set(names):
            cause = "In combined mode every controller is one of the brokers."
            raise LabError(cause, "Use at most as many controllers as brokers.", USAGE)
        topics = [topic.name for topic in self.topics]
        # A topic may exist already, with replicas on a broker that was removed since.
        hosts = [broker.name for broker in self.brokers if broker.is_removed or not broker.joins_later]
        for topic in self.topics:
            if topics.count(topic.name) > 1:
                raise LabError(f"The topic {topic.name} is listed twice.", "Name each topic once.", USAGE)
            check_topic(topic, len(hosts), self.config_release)
            check_placement(topic, hosts)
        self._check_racks()
        try:
            Configs.of(self.properties, self.profile)
            initial_voters(self.properties, [self.node_ids[name] for name in self.controllers])
        except KafkaError as error:
            raise LabError(sentence(error.message), "Use Kafka's own names and values.", USAGE) from None
        self._check_levels()

    def _check_levels(self) -> None:
        """Reject a feature level with which the controller would never register one of the first brokers."""
        levels = self.initial_levels
        for broker in self.brokers:
            version = broker.version or self.version or DEFAULT_VERSION
            if broker.joins_later:
                continue
            for name, config in LEVEL_CONFIGS.items():
                level = levels[name]
                if reason := unsupported_level(version, name, level):
                    cause = f"{broker.name} has version {version}, which {reason}, but {config} asks for level {level}."
                    raise LabError(cause, f"Change {config}, or use a newer version.", USAGE)

    def with_broker(self, name: str) -> ClusterSpec:
        """Return this cluster with one more broker, which is not started yet. Raises LabError (usage)."""
        expected = f"b{len(self.brokers) + 1}"  # running nodes derive the new broker's name from its ID
        if name != expected:
            raise LabError(f"A new broker cannot be called {name!r}.", f"The next broker is {expected}.", USAGE)
        rack = self.rack_cycle[len(self.brokers) % len(self.rack_cycle)] if self.rack_cycle else ""
        grown = replace(self, brokers=(*self.brokers, BrokerSpec(name, rack, joins_later=True)))
        grown.check()
        return grown

    def with_removed(self, names: Collection[str]) -> ClusterSpec:
        """Return this cluster with some brokers removed. They keep their names and IDs, but are not started."""
        brokers = (
            replace(broker, joins_later=True, is_removed=True) if broker.name in names else broker
            for broker in self.brokers
        )
        return replace(self, brokers=tuple(brokers))

    def _check_racks(self) -> None:
        for name in self.controller_racks:
            if self.combined or name not in self.controllers:
                raise LabError(f"{name} is not a dedicated controller.", "Set a broker's rack on the broker.", USAGE)
        racks = list(dict.fromkeys(self.racks.values()))
        for link in self.rack_latencies:
            for rack in (link.one, link.other):
                if rack not in racks:
                    raise LabError(f"Nothing is in rack {rack!r}.", f"Racks: {', '.join(racks) or 'none'}.", USAGE)


def check_placement(topic: TopicSpec, brokers: Sequence[str]) -> None:
    """Raise LabError (usage) if a topic's explicit placement does not fit its size or these brokers."""
    if topic.placement and len(topic.placement) != topic.partitions:
        cause = (
            f"{topic.name} has {count(topic.partitions, 'partition')}, but its placement lists {len(topic.placement)}."
        )
        raise LabError(cause, "List the brokers of every partition.", USAGE)
    for index, replicas in enumerate(topic.placement):
        where = f"{topic.name}-{index} is placed on {', '.join(replicas) or 'no broker'}"
        for name in replicas:
            if name not in brokers:
                raise LabError(f"{where}, but there is no broker {name}.", f"Brokers: {', '.join(brokers)}.", USAGE)
        if not len(replicas) == len(set(replicas)) == topic.replication_factor:
            cause = f"{where}, but its replication factor is {topic.replication_factor}."
            raise LabError(cause, "List that many different brokers for every partition.", USAGE)


def _check_counts(brokers: int, controllers: int) -> None:
    if not 1 <= brokers <= BROKERS_MAX:
        raise LabError(f"A cluster has 1 to {BROKERS_MAX} brokers, not {brokers}.", "Choose -n.", USAGE)
    if not 1 <= controllers <= CONTROLLERS_MAX:
        cause = f"A quorum has 1 to {CONTROLLERS_MAX} controllers, not {controllers}."
        raise LabError(cause, "Choose -c; 3 survive the loss of one.", USAGE)


def check_topic(topic: TopicSpec, broker_count: int, release: str) -> None:
    """Raise LabError (usage) if the topic is invalid for a cluster with this many brokers."""
    if topic.partitions > PARTITIONS_PER_TOPIC_MAX:
        cause = f"{topic.name} would have {topic.partitions} partitions; the limit is {PARTITIONS_PER_TOPIC_MAX}."
        raise LabError(cause, "Use fewer partitions.", USAGE)
    if topic.replication_factor > broker_count:
        are = "is" if broker_count == 1 else "are"
        cause = (
            f"{topic.name} needs {topic.replication_factor} replicas, but there {are} {count(broker_count, 'broker')}."
        )
        raise LabError(cause, "Start more brokers with -n, or lower the replication factor.", USAGE)

    try:
        check_topic_name(topic.name)
        for name, value in topic.configs.items():
            check_config(TOPIC_DEFINITIONS, name, value, release)
    except KafkaError as error:
        cause = sentence(f"{topic.name}: {error.message}")
        raise LabError(cause, "Use Kafka's topic names and configs.", USAGE) from None


def numbered_cluster(broker_count: int, controller_count: int, *, combined: bool = False) -> ClusterSpec:
    """Return a cluster of `b1`, `b2`, ... and `c1`, `c2`, ... If `combined`, the first brokers are the controllers.

    Raises LabError (usage) for invalid counts.
    """
    _check_counts(broker_count, controller_count)
    brokers = tuple(BrokerSpec(f"b{number}") for number in range(1, broker_count + 1))
    prefix = "b" if combined else "c"
    controllers = tuple(f"{prefix}{number}" for number in range(1, controller_count + 1))
    return ClusterSpec(brokers=brokers, controllers=controllers, combined=combined)
