"""A format-independent description of the imported cluster."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

from fencepost.base.addresses import host_of
from fencepost.base.features import (
    DEFAULT_VERSION,
    ELR_FEATURE,
    TRANSACTION_FEATURE,
    UNKNOWN,
    supported_features,
    version_of_release,
)
from fencepost.importer.limits import NODES_MAX, too_large
from fencepost.importer.notes import Notes
from fencepost.importer.yaml_values import count
from fencepost.scenario.run.survival.classes import FAILURE_CONFIGS, INTERNAL_TOPICS
from fencepost.tools.errors import usage

_TOPIC_NAME = re.compile(r"[A-Za-z0-9._-]{1,249}")
_ONE_CLUSTER = "Import one cluster at a time. `docker compose config SERVICE...` prints only the given services."

Library = Literal["java", "librdkafka"]
Release = tuple[int, int]
_OLDEST_RELEASE = (3, 9)


@dataclass(slots=True)
class ImportedNode:
    """A broker, a KRaft controller, or both."""

    is_broker: bool = False
    is_controller: bool = False
    rack: str = ""
    config: dict[str, str] = field(default_factory=dict)
    is_described: bool = False
    """Whether a source gives its configs. Other nodes are known only from replica lists or the quorum."""

    is_ephemeral: bool = False
    """Whether a restart erases its storage."""

    grace_ms: int | None = None
    """How long its platform waits for it to stop before it is killed. None if no source says how it is run."""


@dataclass(slots=True)
class ImportedTopic:
    """A topic. A count of 0 means the broker default, and `replicas` is empty if the placement is unknown."""

    partitions: int = 0
    replication_factor: int = 0
    replicas: dict[int, tuple[int, ...]] = field(default_factory=dict)
    config: dict[str, str] = field(default_factory=dict)
    is_placement_assumed: bool = False
    """Whether `replicas` is a guess, or omits some. No reassignment can be based on it."""

    in_sync: dict[int, tuple[int, ...]] = field(default_factory=dict)
    """The ISR of each under-replicated partition. It is empty for one without a leader."""

    may_omit_inherited_configs: bool = False
    """Whether its description may be from `kafka-topics --zookeeper`, which lists only the topic's own configs."""

    cluster: str = ""
    """How its source names the cluster that it belongs to, if one source can describe several."""

    @property
    def placement(self) -> list[tuple[str, ...]]:
        """The brokers of each partition, by their names in the scenario."""
        return [broker_names(ids) for _, ids in sorted(self.replicas.items())]


@dataclass(frozen=True, slots=True)
class ImportedClient:
    """A producer or a consumer, with its properties under the library's own names."""

    library: Library
    config: Mapping[str, str] = field(default_factory=dict)


@dataclass(slots=True)
class Inventory:
    """Nodes by ID, topics by name, and clients."""

    nodes: dict[int, ImportedNode] = field(default_factory=dict)
    unnumbered: list[ImportedNode] = field(default_factory=list)
    """Nodes whose source does not give their ID."""

    assumed_ids: set[int] = field(default_factory=set)
    """The broker IDs that the import chose, which the real cluster may not have."""

    zookeepers: int = 0
    zookeeper_hosts: set[str] = field(default_factory=set)
    """The hosts in `zookeeper.connect`, until a source shows how many nodes are behind them."""

    voters: int = 0
    """The least size of the quorum. A dynamic one is configured by the addresses of some or all of its voters."""

    has_dynamic_quorum: bool = False
    is_running: bool = False
    """Whether the brokers' configs were read from a running cluster."""

    identities: dict[str, tuple[str, set[str]]] = field(default_factory=dict)
    """For each property that identifies a cluster, the first source that gave it and the values so far."""

    releases: set[Release] = field(default_factory=set)
    """The Kafka releases of the nodes, as far as the sources name them."""

    features: dict[str, int] = field(default_factory=dict)
    topics: dict[str, ImportedTopic] = field(default_factory=dict)
    library: Library = "java"
    """The library of the clients whose files do not settle it."""

    producers: list[ImportedClient] = field(default_factory=list)
    consumers: list[ImportedClient] = field(default_factory=list)
    notes: Notes = field(default_factory=Notes)

    @property
    def brokers(self) -> dict[int, ImportedNode]:
        """The brokers, in order of ID."""
        return {number: node for number, node in sorted(self.nodes.items()) if node.is_broker}

    @property
    def user_topics(self) -> dict[str, ImportedTopic]:
        """The topics without Kafka's internal ones."""
        return {name: topic for name, topic in self.topics.items() if name not in INTERNAL_TOPICS}

    @property
    def has_described_nodes(self) -> bool:
        """Whether a source has given the configs of a node."""
        return any(node.is_described for node in (*self.nodes.values(), *self.unnumbered))

    @property
    def has_elr(self) -> bool:
        """Whether the cluster has eligible leader replicas, as new ones do unless a source shows otherwise."""
        return not self.zookeepers and self.features.get(ELR_FEATURE) != 0

    @property
    def version(self) -> str:
        """The release to simulate: the one that is nearest to the oldest among the nodes."""
        return _nearest_version(min(self.releases)) if self.releases else DEFAULT_VERSION

    def set_release(self, release: Release) -> None:
        """Record the Kafka release of a node."""
        self.releases.add(release)
        self.limit_features(release)

    def limit_features(self, version: Release) -> None:
        """Turn off the features that a release or a metadata version does not have by default."""
        features = supported_features(_nearest_version(version))
        if not features.get(TRANSACTION_FEATURE, UNKNOWN).initial:
            self.features[TRANSACTION_FEATURE] = 0
        if not features.get(ELR_FEATURE, UNKNOWN).initial and ELR_FEATURE not in self.features:
            self.features[ELR_FEATURE] = 0
            self.notes.remark("Turned off eligible leader replicas, because the cluster is older than Kafka 4.1")

    def use_zookeeper(self, connect: str) -> None:
        """Record a broker's `zookeeper.connect`. The ensemble has at least as many nodes as that has addresses."""
        addresses = {address.strip() for address in connect.partition("/")[0].split(",")}
        self.zookeepers = max(self.zookeepers, len(addresses))
        self.zookeeper_hosts.update(map(host_of, addresses))

    def count_zookeepers(self, size: int) -> None:
        """Record how many nodes of the ensemble a source defines. Fewer than its addresses cannot be all of them."""
        if size >= self.zookeepers > 0:
            self.zookeepers = size
            self.zookeeper_hosts.clear()

    def require_same_cluster(self, what: str, values: set[str], source: str, remedy: str = _ONE_CLUSTER) -> None:
        """Raise LabError if a source has none of the values, such as quorum addresses, that earlier ones gave."""
        first, earlier_values = self.identities.setdefault(what, (source, set()))
        if earlier_values and values and earlier_values.isdisjoint(values):
            raise usage(f"{first} and {source} belong to different clusters: their {what} differ.", remedy)
        earlier_values |= values

    def node(self, number: int) -> ImportedNode:
        """Return a node, adding it if it is new. Raises LabError if there are too many."""
        if number not in self.nodes:
            self.add_node(ImportedNode(), number)
        return self.nodes[number]

    def add_node(self, node: ImportedNode, number: int | None) -> None:
        """Add a node, whose ID may be unknown. Raises LabError if there are too many."""
        if number is None:
            self.unnumbered.append(node)
        else:
            self.nodes[number] = node
        if len(self.nodes) + len(self.unnumbered) > NODES_MAX:
            raise too_large("it has", NODES_MAX, "nodes")

    def topic(self, name: str) -> ImportedTopic:
        """Return a topic, adding it if it is new. Raises LabError for an invalid name."""
        if not _TOPIC_NAME.fullmatch(name):
            raise usage(f"{name!r} is not a valid topic name.", "If the file is a template, render it first.")
        return self.topics.setdefault(name, ImportedTopic())

    def declare_topic(self, name: str, partitions: object, replication_factor: object) -> ImportedTopic:
        """Return a topic with the counts that a definition gives it. 0 or -1 is the default. Raises LabError."""
        topic = self.topic(name)
        earlier = (topic.partitions, topic.replication_factor)
        topic.partitions, topic.replication_factor = (
            0 if str(value) == "-1" else count(value, f"The {what} of {name}", most)
            for value, what, most in (
                (partitions, "partition count", 1_000_000),
                (replication_factor, "replication factor", 1000),
            )
        )
        if not topic.replicas and earlier not in ((0, 0), (topic.partitions, topic.replication_factor)):
            self.notes.cannot_apply(
                "topics that are defined with different counts; the last ones are used", name, unknown="topic-settings"
            )
        return topic

    def configure_topic(self, name: str, config: Mapping[str, str]) -> None:
        """Add the configs that a topic does not have yet. A topic with replicas already has all of its real ones."""
        topic = self.topic(name)
        for key in FAILURE_CONFIGS:
            is_known = key in topic.config or bool(topic.replicas)
            if key in config and is_known and topic.config.get(key) != config[key]:
                reason = "configs on which the sources disagree; the first value that is set is used"
                self.notes.cannot_apply(reason, f"{key} of {name}", unknown="topic-settings")
        topic.config = {**config, **topic.config}

    def add_partition(self, name: str, index: int, replicas: Sequence[int], isr: Sequence[int]) -> None:
        """Record where a partition is placed. Raises LabError if another source disagrees."""
        if self.topic(name).replicas.setdefault(index, tuple(replicas)) != tuple(replicas):
            raise usage(f"{name}-{index} is listed twice with different replicas.", "Import one cluster at a time.")
        for number in replicas:
            self.node(number).is_broker = True
        if set(replicas) - set(isr):
            self.topic(name).in_sync[index] = tuple(number for number in replicas if number in isr)
            self.notes.assume(
                "Currently under-replicated; the findings count that, but the simulated copy starts in sync",
                f"{name}-{index}",
            )


def broker_names(numbers: Sequence[int]) -> tuple[str, ...]:
    """Return the names that brokers have in the scenario."""
    return tuple(f"b{number}" for number in numbers)


def _nearest_version(release: Release) -> str:
    return version_of_release(max(release, _OLDEST_RELEASE))


def release_in(text: str) -> Release | None:
    """Return the release with which a version such as `4.1.0`, `3.9.x` or `4.0-IV3` begins."""
    match = re.match(r"(\d{1,2})\.(\d{1,2})", text)
    return (int(match[1]), int(match[2])) if match else None
