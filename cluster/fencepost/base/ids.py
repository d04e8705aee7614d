"""Identifiers of nodes, topics and partitions."""

from __future__ import annotations

import re
from base64 import urlsafe_b64encode
from functools import lru_cache
from typing import NamedTuple, NewType
from uuid import UUID

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.limits import TOPIC_NAME_LENGTH_MAX

NodeId = NewType("NodeId", int)
"""A broker or a controller; ids are unique over both roles (Kafka's `node.id`)."""

TopicId = UUID
"""A topic's identity, which survives deletion and re-creation under the same name (KIP-516)."""

NO_NODE = NodeId(-1)
"""The leader of a partition that has no leader."""

NO_EPOCH = -1
"""An unknown leader epoch or producer epoch."""

NO_OFFSET = -1
"""An unknown or nonexistent offset."""

IDENTITY_PATH = "meta.properties"
"""The file in a data directory that has the IDs of its cluster and its node."""

LEGAL_NAME = re.compile(r"[a-zA-Z0-9._-]+")
"""The characters of a topic's name."""

METADATA_TOPIC = "__cluster_metadata"
"""The name of the controllers' metadata log. No topic may use it."""

OFFSETS_TOPIC = "__consumer_offsets"
"""The group coordinators' log."""

TRANSACTION_TOPIC = "__transaction_state"
"""The transaction coordinators' log."""

INTERNAL_TOPICS = (OFFSETS_TOPIC, TRANSACTION_TOPIC, "__share_group_state")
"""The coordinators' logs, which are Kafka's only internal topics (`Topic.isInternal`)."""


def is_legal_topic_name(name: str | None) -> bool:
    """Whether Kafka accepts a topic of that name (`Topic.validate`)."""
    return bool(name and len(name) <= TOPIC_NAME_LENGTH_MAX and name not in (".", "..") and LEGAL_NAME.fullmatch(name))


@lru_cache(maxsize=4096)
def topic_id_of(data: bytes) -> TopicId:
    """Convert 16 bytes to a topic ID. Equal IDs are usually one object, which a dictionary finds without comparing."""
    return UUID(bytes=data)


@lru_cache(maxsize=4096)
def id_text(uuid: UUID) -> str:
    """Format a topic or directory ID as Kafka's `Uuid` does: 22 characters of base64."""
    return urlsafe_b64encode(uuid.bytes).decode().rstrip("=")


class TopicPartition(NamedTuple):
    """A topic name and partition number, formatted as `topic-partition`."""

    topic: str
    partition: int

    def __str__(self) -> str:
        return f"{self.topic}-{self.partition}"

    @classmethod
    def parse(cls, text: str) -> TopicPartition:
        """Read `orders-0`. Raises ValueError when the text has no partition number."""
        topic, dash, number = text.rpartition("-")
        if not dash or not topic or not number.isdigit():
            raise ValueError(f"{text!r} is not a partition; write it as topic-number, such as orders-0")
        return cls(topic, int(number))


partition_key = lru_cache(maxsize=4096)(TopicPartition)
"""`TopicPartition`, several times cheaper for code that needs one per record."""


def is_internal_topic(topic: str) -> bool:
    """Whether a topic is one of the coordinators'. As in Kafka, a user's topic may also begin with `__`."""
    return topic in INTERNAL_TOPICS


def is_internal_partition(name: str) -> bool:
    """Whether a name such as `orders-0` is that of an internal topic's partition."""
    return is_internal_topic(name.rpartition("-")[0])


def check_topic_name(name: str) -> None:
    """Raise KafkaError(INVALID_TOPIC_EXCEPTION) for a name that Kafka does not allow."""
    problem = ""
    if not name:
        problem = "the empty string is not allowed"
    elif name in (".", ".."):
        problem = "'.' or '..' is not allowed"
    elif len(name) > TOPIC_NAME_LENGTH_MAX:
        problem = f"the length of '{name}' is longer than the max allowed length {TOPIC_NAME_LENGTH_MAX}"
    elif not LEGAL_NAME.fullmatch(name):
        problem = f"'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
    if problem:
        raise KafkaError(ErrorCode.INVALID_TOPIC_EXCEPTION, f"Topic name is invalid: {problem}")
