"""Output of `topics --describe` (Kafka: `org.apache.kafka.tools.TopicCommand`), and parsing of its arguments."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache

from fencepost.base.ids import check_topic_name, is_internal_topic
from fencepost.base.limits import TOPIC_NAME_LENGTH_MAX
from fencepost.base.plain_text import shown
from fencepost.tools.errors import usage


@lru_cache(maxsize=1024)
def name_problem(name: str) -> str | None:
    """Return why a topic name is invalid, or None. The client would otherwise retry it until the timeout."""
    from fencepost.base.errors import KafkaError

    try:
        check_topic_name(name)
    except KafkaError as error:
        return shown(error.message, 2 * TOPIC_NAME_LENGTH_MAX)
    return None


@dataclass(frozen=True, slots=True)
class PartitionFacts:
    """A partition's description. `leader` is None if there is none; the ELR fields are None for older brokers."""

    partition: int
    leader: int | None
    replicas: tuple[int, ...]
    isr: tuple[int, ...]
    elr: tuple[int, ...] | None = None
    last_known_elr: tuple[int, ...] | None = None
    adding: tuple[int, ...] = ()
    removing: tuple[int, ...] = ()

    @property
    def replication_factor(self) -> int:
        """The number of replicas, without those that a reassignment is still adding."""
        return len({*self.replicas} - {*self.adding})


@dataclass(frozen=True, slots=True)
class TopicFacts:
    """A topic's description. `configs` contains only the values that differ from Kafka's defaults."""

    name: str
    topic_id: str
    partitions: tuple[PartitionFacts, ...]
    configs: Mapping[str, str]
    min_isr: int


@dataclass(frozen=True, slots=True)
class Report:
    """The partition filters of `--describe`. Without a filter, all partitions are shown."""

    under_replicated: bool = False
    unavailable: bool = False
    under_min_isr: bool = False
    at_min_isr: bool = False

    @property
    def is_chosen(self) -> bool:
        """Whether any filter is set, which also hides the topic summary lines."""
        return self.under_replicated or self.unavailable or self.under_min_isr or self.at_min_isr

    def shows(self, topic: TopicFacts, partition: PartitionFacts, live_brokers: Sequence[int]) -> bool:
        """Whether a partition is shown."""
        has_leader = partition.leader is not None
        in_sync = len(partition.isr)
        return (
            not self.is_chosen
            or (self.under_replicated and in_sync < partition.replication_factor)
            or (self.unavailable and (not has_leader or partition.leader not in live_brokers))
            or (self.under_min_isr and (not has_leader or in_sync < topic.min_isr))
            or (self.at_min_isr and in_sync == topic.min_isr)
        )


def describe_topic(
    topic: TopicFacts, report: Report, live_brokers: Sequence[int], *, with_partitions: bool
) -> list[str]:
    """Return the lines about one topic."""
    lines = []
    if not report.is_chosen:
        configs = ",".join(f"{name}={value}" for name, value in topic.configs.items())
        replicas = topic.partitions[0].replication_factor if topic.partitions else 0
        lines.append(
            f"Topic: {topic.name}\tTopicId: {topic.topic_id}\tPartitionCount: {len(topic.partitions)}"
            f"\tReplicationFactor: {replicas}\tConfigs: {configs}"
        )
    if with_partitions:
        ordered = sorted(topic.partitions, key=lambda partition: partition.partition)
        lines += [
            _partition(topic.name, partition) for partition in ordered if report.shows(topic, partition, live_brokers)
        ]
    return lines


def _partition(topic: str, partition: PartitionFacts) -> str:
    leader = "none" if partition.leader is None else partition.leader
    move = ""
    if partition.adding or partition.removing:
        move = f"\tAdding Replicas: {_joined(partition.adding)}\tRemoving Replicas: {_joined(partition.removing)}"
    return (
        f"\tTopic: {topic}\tPartition: {partition.partition}\tLeader: {leader}"
        f"\tReplicas: {_joined(partition.replicas)}\tIsr: {_joined(partition.isr)}"
        f"\tElr: {_joined(partition.elr)}\tLastKnownElr: {_joined(partition.last_known_elr)}{move}"
    )


def _joined(brokers: Sequence[int] | None) -> str:
    return "N/A" if brokers is None else ",".join(str(broker) for broker in brokers)


def matching(topics: Sequence[str], pattern: str | None, *, exclude_internal: bool) -> list[str]:
    """Return the sorted topics that match `--topic` (Kafka: `IncludeList`). Raises LabError (usage).

    The pattern is a comma-separated list of regular expressions, one of which must match the whole name.
    """
    chosen = sorted(topic for topic in topics if not (exclude_internal and is_internal_topic(topic)))
    if pattern is None:
        return chosen
    text = pattern.strip().replace(",", "|").replace(" ", "").strip("\"'")
    try:
        expression = re.compile(text)
    except re.error as error:
        raise usage(f"{pattern} is an invalid regex.", f"Correct it: {error}.") from error
    return [topic for topic in chosen if expression.fullmatch(topic)]


def parse_assignment(text: str) -> list[list[int]]:
    """Parse `--replica-assignment`, such as `1:2,2:3` for two partitions. Raises LabError (usage)."""
    try:
        assignment = [[int(broker) for broker in partition.split(":")] for partition in text.split(",")]
    except ValueError as error:
        raise usage(f"{text!r} is not an assignment.", "Write broker:broker,broker:broker, such as 1:2,2:3.") from error
    for number, brokers in enumerate(assignment):
        if len({*brokers}) != len(brokers):
            raise usage(
                f"Partition replica lists may not contain duplicate entries: {_joined(brokers)}",
                "Name each broker once.",
            )
        if len(brokers) != len(assignment[0]):
            raise usage(
                f"Partition {number} has different replication factor: {brokers}",
                "Give each partition the same number of replicas.",
            )
    return assignment


def parse_topic_configs(texts: Sequence[str]) -> dict[str, str]:
    """Read `--config name=value`. Raises LabError (usage)."""
    configs = {}
    for text in texts:
        name, equals, value = (part.strip() for part in text.partition("="))
        if not equals or not name or not value:
            raise usage(
                'Invalid topic config: all configs to be added must be in the format "key=val".', f"Correct {text!r}."
            )
        configs[name] = value
    return configs
