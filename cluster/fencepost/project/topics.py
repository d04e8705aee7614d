"""Compares a stated topic with the cluster's metadata, and plans the changes. Sends no request."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace

from fencepost.analysis.wording import count
from fencepost.base.config.configs import Configs, canonical_value
from fencepost.base.ids import TopicPartition
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.spec import ClusterSpec, TopicSpec
from fencepost.project.progress import Step
from fencepost.server.broker.coordinator.topic import INTERNAL_TOPICS
from fencepost.server.controller.decision import topic_settings
from fencepost.server.controller.topics import collision_key
from fencepost.server.metadata import MetadataImage, PartitionState

Replicas = tuple[str, ...]

_SEGMENT_BYTES, _SMALL_SEGMENT_BYTES = "segment.bytes", "internal.segment.bytes"
_DELETING_CONFIGS = frozenset({"retention.ms", "retention.bytes", "cleanup.policy"})
_THROTTLES = ("leader.replication.throttled.replicas", "follower.replication.throttled.replicas")
"""These belong to a reassignment in progress, which removes them itself."""

_HEAL = "`fencepost ps [--name NAME]` and `fencepost faults [--name NAME]` show why. Heal the cluster, and try again."


@dataclass(frozen=True, slots=True)
class TopicChange:
    """What a topic needs. In `configs`, None restores the default.

    `interim_configs` are set before the brokers' defaults change, and `configs` replaces them.
    """

    topic: TopicSpec
    is_new: bool = False
    adds_partitions: bool = False
    moves: Mapping[TopicPartition, Replicas] = field(default_factory=dict)
    configs: Mapping[str, str | None] = field(default_factory=dict)
    descriptions: tuple[tuple[Step, str], ...] = ()
    interim_configs: Mapping[str, str] = field(default_factory=dict)

    @property
    def validated_configs(self) -> Mapping[str, str | None]:
        """The configs that can be validated as they are. A small segment size is sent under another name."""
        return {name: value for name, value in self.configs.items() if name != _SEGMENT_BYTES}


def config_change_text(name: str, before: str | None, after: str | None) -> str:
    """Describe a change such as `retention.ms 1000 → default`."""
    return f"{name} {'default' if before is None else before} → {'default' if after is None else after}"


class TopicPlanner:
    """`usable` has the rack of each broker that can take a replica, including those that are about to be added."""

    def __init__(self, image: MetadataImage, spec: ClusterSpec, usable: Mapping[str, str]) -> None:
        self._image = image
        self._spec = spec
        self._usable = usable
        self._taken = {collision_key(name): name for name in image.topics}
        self._absent = [broker.name for broker in spec.brokers if broker.name not in usable]
        self._names = {node_id: name for name, node_id in spec.node_ids.items()}
        self._load = Counter(name for _, state in image.partitions() for name in self._assigned(state))

    def completed(self, topic: TopicSpec, stated: Collection[str]) -> TopicSpec:
        """Return a topic with the existing topic's configs, and with its counts unless they are `stated`."""
        if topic.name not in self._image.topics:
            return topic
        partitions = self._image.topics[topic.name].partitions
        return replace(
            topic,
            partitions=topic.partitions if "partitions" in stated else len(partitions),
            replication_factor=(
                topic.replication_factor if "replication_factor" in stated else len(self._assigned(partitions[0]))
            ),
            configs=self._own_configs(topic),
        )

    def with_coordinator_configs(self, topic: TopicSpec) -> TopicSpec:
        """Keep the configs that an internal topic was created with. Without compaction, it would lose its state."""
        if topic.name not in INTERNAL_TOPICS or topic.name not in self._image.topics:
            return topic
        return replace(topic, configs={**self._own_configs(topic), **topic.configs})

    def partition_count(self, topic: str) -> int:
        """Return 0 for a topic that does not exist."""
        return len(self._image.topics[topic].partitions) if topic in self._image.topics else 0

    def plan(self, topic: TopicSpec) -> TopicChange:
        """Raises LabError if the cluster cannot make the change."""
        existing = self.partition_count(topic.name)
        if topic.partitions < existing:
            cause = (
                f"{topic.name} has {count(existing, 'partition')}, and Kafka cannot reduce them to {topic.partitions}."
            )
            command = f"fencepost topic delete {topic.name} [--name NAME]"
            raise LabError(cause, f"State {existing} or more, or delete it with its records: `{command}`.", USAGE)
        # The controller also places replicas on brokers that are down, as long as they are registered.
        fits_registered_brokers = not topic.placement and topic.replication_factor <= len(self._image.brokers)
        if topic.partitions > existing and not fits_registered_brokers:
            self._require_brokers(topic, [name for replicas in topic.placement[existing:] for name in replicas])
        if not existing:
            if other := self._taken.get(collision_key(topic.name)):
                cause = f"{topic.name} collides with the topic {other}, because Kafka treats '.' and '_' alike."
                raise LabError(cause, "Choose another name.", USAGE)
            return TopicChange(topic, is_new=True, descriptions=((Step.CREATE_TOPIC, "created"),))
        moves, configs = self.moves(topic), _changed_configs(topic, self._own_configs(topic))
        descriptions = self._describe(topic, moves, configs)
        return TopicChange(topic, False, topic.partitions > existing, moves, configs, tuple(descriptions))

    def protected(self, change: TopicChange, changed_defaults: Collection[str]) -> TopicChange:
        """Keep new broker defaults away from a topic until it has its own new retention and cleanup policy.

        They take separate requests. In between, the brokers could delete records that both states keep.
        """
        if _DELETING_CONFIGS.isdisjoint(change.configs):
            return change
        name, static = change.topic.name, Configs.of(self._spec.properties, self._spec.profile)
        policy = topic_settings(self._image, static, name).text("log.cleanup.policy")
        safe = {"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": policy}
        own = self._image.topic_configs(name)
        interim = {key: value for key, value in safe.items() if f"log.{key}" in changed_defaults and key not in own}
        return replace(change, interim_configs=interim, configs={**dict.fromkeys(interim), **change.configs})

    def differences(self, topic: TopicSpec) -> list[str]:
        """Describe how an existing topic changes if it is created again as stated."""
        states = self._image.topics[topic.name].partitions
        every = [TopicPartition(topic.name, index) for index in range(len(states))]
        resized = [each for each in every if len(self._assigned(states[each.partition])) != topic.replication_factor]
        return [text for _, text in self._describe(topic, resized, _changed_configs(topic, self._own_configs(topic)))]

    def moves(self, topic: TopicSpec) -> dict[TopicPartition, Replicas]:
        """Return the new replicas of each existing partition that needs others. Raises LabError."""
        moves = {}
        for index, state in enumerate(self._image.topics[topic.name].partitions):
            partition, current = TopicPartition(topic.name, index), self._assigned(state)
            wanted = topic.placement[index] if topic.placement else self._resized(state, topic)
            if wanted != current:
                if not state.has_leader:
                    raise LabError(f"{partition} has no leader, so its replicas cannot change.", _HEAL)
                self._require_brokers(topic, [name for name in wanted if name not in current])
                moves[partition] = wanted
        return moves

    def _assigned(self, state: PartitionState) -> Replicas:
        """Return a partition's replicas as they are once a reassignment in progress has finished."""
        return tuple(self._names.get(node, str(node)) for node in state.replicas if node not in state.removing_replicas)

    def _resized(self, state: PartitionState, topic: TopicSpec) -> Replicas:
        """Move as little as possible: keep the leader and the ISR, and add replicas on new racks and idle brokers."""
        replicas = list(self._assigned(state))
        in_sync = {self._names.get(node) for node in state.isr}
        leader = self._names.get(state.leader)

        def is_alone_in_rack(name: str) -> bool:
            return all(self._usable.get(other) != self._usable.get(name) for other in replicas if other != name)

        def worth(name: str) -> tuple[bool, bool, bool, int]:
            return name == leader, name in in_sync, is_alone_in_rack(name), -self._load[name]

        while len(replicas) > topic.replication_factor:
            dropped = min(reversed(replicas), key=worth)
            replicas.remove(dropped)
            self._load[dropped] -= 1
        while len(replicas) < topic.replication_factor:
            self._require_brokers(topic, ())
            added = max((name for name in self._usable if name not in replicas), key=worth)
            replicas.append(added)
            self._load[added] += 1
        return tuple(replicas)

    def _require_brokers(self, topic: TopicSpec, named: Collection[str]) -> None:
        if missing := [name for name in named if name not in self._usable]:
            cause = f"{topic.name} needs a replica on {missing[0]}, which is down or removed."
            raise LabError(cause, "Start or add that broker, or change `replicas`.", USAGE)
        if topic.replication_factor > len(self._usable):
            running = f"only {count(len(self._usable), 'broker')} can take one"
            absent = f" (down or removed: {', '.join(self._absent)})" if self._absent else ""
            cause = f"{topic.name} needs {topic.replication_factor} replicas, but {running}{absent}."
            raise LabError(cause, "Start or add brokers, or lower the replication factor.", USAGE)

    def _describe(
        self, topic: TopicSpec, moved: Collection[TopicPartition], configs: Mapping[str, str | None]
    ) -> Iterator[tuple[Step, str]]:
        existing, before = self.partition_count(topic.name), self._own_configs(topic)
        if topic.partitions != existing:
            yield Step.ADD_PARTITIONS, f"partitions {existing} → {topic.partitions}"
        for text in self._describe_moves(topic, moved):
            yield Step.REASSIGN, text
        for name, value in configs.items():
            yield Step.TOPIC_CONFIGS, config_change_text(name, before.get(name), value)

    def _describe_moves(self, topic: TopicSpec, moves: Collection[TopicPartition]) -> Iterator[str]:
        states = self._image.topics[topic.name].partitions
        sizes = {len(self._assigned(states[partition.partition])) for partition in moves}
        if other_sizes := sorted(sizes - {topic.replication_factor}):
            yield f"replication factor {'/'.join(map(str, other_sizes))} → {topic.replication_factor}"
        elif moves:
            yield f"{count(len(moves), 'partition')} reassigned"

    def _own_configs(self, topic: TopicSpec) -> dict[str, str]:
        """Return the topic's overrides, under the names that a file uses."""
        configs = dict(self._image.topic_configs(topic.name))
        if _SMALL_SEGMENT_BYTES in configs and _SMALL_SEGMENT_BYTES not in topic.configs:
            configs[_SEGMENT_BYTES] = configs.pop(_SMALL_SEGMENT_BYTES)
        return {name: value for name, value in configs.items() if name in topic.configs or name not in _THROTTLES}


def _changed_configs(topic: TopicSpec, before: Mapping[str, str]) -> dict[str, str | None]:
    removed: dict[str, str | None] = {name: None for name in before if name not in topic.configs}
    return removed | {
        name: value
        for name, value in topic.configs.items()
        if canonical_value(name, value) != canonical_value(name, before.get(name))
    }
