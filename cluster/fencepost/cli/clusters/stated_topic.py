"""A topic on the command line, such as `orders:6`, which may leave out its counts."""

from __future__ import annotations

from typing import NamedTuple

from fencepost.lab.spec import TopicSpec


class StatedTopic(NamedTuple):
    """`fields` are the counts of `spec` that were given. The others have their defaults."""

    spec: TopicSpec
    fields: tuple[str, ...]


def parse_topic(text: str) -> StatedTopic:
    """Raises LabError (usage)."""
    return StatedTopic(TopicSpec.parse(text), ("partitions", "replication_factor")[: text.count(":")])
