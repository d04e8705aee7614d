"""Parses the subscriptions and assignments embedded in the classic protocol (Kafka: `ConsumerProtocol`).

The coordinator forwards these bytes unchanged. It parses them to protect the offsets of subscribed topics, to trace
ownership, and to support groups with members of both protocols.
"""

from __future__ import annotations

from collections.abc import Iterable

from msgspec import Struct

from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import INT16, INT32, Cursor, MalformedMessage, string

CONSUMER_PROTOCOL = "consumer"
"""The protocol type of consumers. Other types, such as Kafka Connect's, embed different formats."""

Protocols = tuple[tuple[str, bytes], ...]
"""A member's supported assignors in order of preference, each with its encoded subscription.

The bytes belong to the clients (for example, KIP-429 data) and are forwarded unchanged.
"""

_NO_DATA = INT32.pack(-1)


class Subscription(Struct, frozen=True):
    """A classic consumer's subscription. Version 0 has no owned partitions."""

    version: int
    topics: tuple[str, ...]
    owned: tuple[TopicPartition, ...] = ()
    rack_id: str | None = None


def read_topics(metadata: bytes) -> list[str]:
    """Return the topics of a subscription, ignoring its other fields. Raises MalformedMessage."""
    cursor = Cursor(metadata)
    cursor.number(INT16)  # every version starts with the topics
    return [cursor.text(False) for _ in cursor.elements(False)]


def read_subscription(metadata: bytes) -> Subscription:
    """Decode a subscription. Raises MalformedMessage."""
    cursor = Cursor(metadata)
    version = cursor.number(INT16)
    if version < 0:
        raise MalformedMessage(f"unsupported subscription version {version}")
    topics = tuple(cursor.text(False) for _ in cursor.elements(False))
    cursor.data(False)
    owned = _partitions(cursor) if version >= 1 else ()
    rack_id = None
    if version >= 3:
        cursor.number(INT32)  # the generation of the owned partitions
        rack_id = cursor.string(False)
    return Subscription(version, topics, owned, rack_id)


def assigned_partitions(assignment: bytes) -> tuple[TopicPartition, ...]:
    """Return the sorted partitions of an assignment. Returns none if it is empty or not a consumer's."""
    try:
        return read_assignment(assignment)[0] if assignment else ()
    except MalformedMessage:
        return ()


def read_assignment(assignment: bytes) -> tuple[tuple[TopicPartition, ...], bytes]:
    """Return the sorted partitions and the user data of an assignment. Raises MalformedMessage."""
    cursor = Cursor(assignment)
    cursor.number(INT16)
    partitions = tuple(sorted(_partitions(cursor)))
    has_user_data = cursor.position < len(assignment)
    return partitions, bytes(cursor.data(False) or b"") if has_user_data else b""


def write_assignment(partitions: Iterable[TopicPartition], version: int) -> bytes:
    """Encode an assignment. `version` is that of the member's subscription."""
    topics: dict[str, list[int]] = {}
    for topic, number in partitions:
        topics.setdefault(topic, []).append(number)
    parts = [INT16.pack(version), INT32.pack(len(topics))]
    for topic, numbers in topics.items():
        parts += (string(topic, False), INT32.pack(len(numbers)), *(INT32.pack(number) for number in numbers))
    return b"".join((*parts, _NO_DATA))


def _partitions(cursor: Cursor) -> tuple[TopicPartition, ...]:
    partitions: list[TopicPartition] = []
    for _ in cursor.elements(False):
        topic = cursor.text(False)
        partitions += [TopicPartition(topic, cursor.number(INT32)) for _ in cursor.elements(False)]
    return tuple(partitions)
