"""The options `topics` and `partitions`, which limit `fail` to a part of each request."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from fencepost.base.ids import TopicPartition, is_legal_topic_name

_PARTITION = re.compile(r"(?:(.+)-)?([0-9]{1,9})")


class TopicScope(NamedTuple):
    """The topics that fail as a whole, and the single partitions that do. Without either, whole requests fail."""

    topics: tuple[str, ...]
    partitions: tuple[TopicPartition, ...]


def parse_partitions(given: object) -> list[str]:
    """Read one or more partitions, each a name such as `orders-0` or a number. Raises ValueError."""
    partitions = given if isinstance(given, list | tuple) else [given]
    for partition in partitions:
        is_negative = str(partition).startswith("-")
        if is_negative or type(partition) not in (int, str) or not _PARTITION.fullmatch(str(partition)):
            raise ValueError(f"write a partition, such as orders-0, not {partition!r}")
    return list(map(str, partitions))


def topic_scope(settings: Mapping[str, Any]) -> TopicScope:
    """Return what a fault's options select. Raises ValueError.

    A number is a partition of each of the `topics`. A topic with listed partitions does not fail as a whole.
    """
    topics: Sequence[str] = settings.get("topics", ())
    if any(name in settings and not settings[name] for name in ("topics", "partitions")):
        raise ValueError("an empty list of topics or partitions affects nothing: leave it out to fail whole requests")
    partitions: list[TopicPartition] = []
    for text in settings.get("partitions", ()):
        topic, _, number = text.rpartition("-")
        if not topic and not topics:
            raise ValueError(f"partition {number} has no topic: write orders-{number}, for example, or add topics")
        partitions += [TopicPartition(name, int(number)) for name in ([topic] if topic else topics)]
    narrowed = [partition.topic for partition in partitions]
    for name in (*topics, *narrowed):
        if not is_legal_topic_name(name):
            raise ValueError(f"{name!r} is not the name of a topic")
    return TopicScope(tuple(name for name in topics if name not in narrowed), tuple(partitions))
