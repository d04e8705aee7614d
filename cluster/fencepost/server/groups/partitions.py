"""Partitions identified by topic ID. Sets are sorted before iteration, to keep runs deterministic."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from fencepost.base.ids import TopicId, TopicPartition
from fencepost.server.metadata import MetadataImage


class TopicIdPartition(NamedTuple):
    """A partition identified by topic ID, which distinguishes a recreated topic from the old one (KIP-516)."""

    topic_id: TopicId
    partition: int


Partitions = frozenset[TopicIdPartition]

NO_PARTITIONS: Partitions = frozenset()


def by_topic(partitions: Iterable[TopicIdPartition]) -> dict[TopicId, list[int]]:
    """Return partition numbers by topic ID, both sorted."""
    topics: dict[TopicId, list[int]] = {}
    for topic_id, number in sorted(partitions):
        topics.setdefault(topic_id, []).append(number)
    return topics


def named(partitions: Iterable[TopicIdPartition], image: MetadataImage) -> tuple[TopicPartition, ...]:
    """Convert topic IDs to names, sorted. Partitions of deleted topics are omitted."""
    names = image.topic_names
    return tuple(sorted(TopicPartition(names[key.topic_id], key.partition) for key in partitions if key[0] in names))


def identified(partitions: Iterable[TopicPartition], image: MetadataImage) -> Partitions:
    """Convert topic names to IDs. Partitions of unknown topics are omitted."""
    topics = image.topics
    return frozenset(
        TopicIdPartition(topics[key.topic].topic_id, key.partition) for key in partitions if key.topic in topics
    )
