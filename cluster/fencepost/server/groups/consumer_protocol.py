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
"""The protocol type of consumers; others, such as Kafka Connect's, put something else into the bytes."""

Protocols = tuple[tuple[str, bytes], ...]
"""The assignors that a member supports, best first, each with the member's subscription as that assignor reads it.

The bytes are the clients' own affair and are passed through untouched (KIP-429 and others live in them).
"""

_NO_DATA = INT32.pack(-1)


class Subscription(Struct, frozen=True):
    """What a consumer of the classic protocol says when it joins. Versions before 1 do not say what it owns."""

    version: int
    topics: tuple[str, ...]
    owned: tuple[TopicPartition, ...] = ()
    rack_id: str | None = None


def read_topics(metadata: bytes) -> list[str]:
    """Return the topics of a subscription; the rest is not looked at. Raises MalformedMessage."""
    cursor = Cursor(metadata)
    cursor.number(INT16)  # the version; all begin with the topics
    return [cursor.text(False) for _ in cursor.elements(False)]


def read_subscription(metadata: bytes) -> Subscription:
    """Read what a consumer says when it joins. Raises MalformedMessage."""
    cursor = Cursor(metadata)
    version = cursor.number(INT16)
    if version < 0:
        raise MalformedMessage(f"unsupported subscription version {version}")
    topics = tuple(cursor.text(False) for _ in cursor.elements(False))
    cursor.data(False)
    owned = _partitions(cursor) if version >= 1 else ()
    rack_id = None
    if version >= 3:
        cursor.number(INT32)  # the generation in which it owned them
        rack_id = cursor.string(False)
    return Subscription(version, topics, owned, rack_id)


def assigned_partitions(assignment: bytes) -> tuple[TopicPartition, ...]:
    """Return the partitions of an assignment, in order; nothing when it is empty or no consumer's."""
    try:
        return read_assignment(assignment)[0] if assignment else ()
    except MalformedMessage:
        return ()


def read_assignment(assignment: bytes) -> tuple[tuple[TopicPartition, ...], bytes]:
    """Return the partitions of an assignment, in order, and what its assignor put beside them.

    Raises MalformedMessage.
    """
    cursor = Cursor(assignment)
    cursor.number(INT16)
    partitions = tuple(sorted(_partitions(cursor)))
    says_more = cursor.position < len(assignment)
    return partitions, bytes(cursor.data(False) or b"") if says_more else b""


def write_assignment(partitions: Iterable[TopicPartition], version: int) -> bytes:
    """Return an assignment in the version of the subscription that it answers."""
    topics: dict[str, list[int]] = {}
    for topic, number in partitions:
        topics.setdefault(topic, []).append(number)
    parts = [INT16.pack(version), INT32.pack(len(topics))]
    for topic, numbers in topics.items():
        parts += (string(topic, False), INT32.pack(len(numbers)), *(INT32.pack(number) for number in numbers))
    return b"".join((*parts, _NO_DATA))


def _partitions(cursor: Cursor) -> tuple[TopicPartition, ...]:
    found: list[TopicPartition] = []
    for _ in cursor.elements(False):
        topic = cursor.text(False)
        found += [TopicPartition(topic, cursor.number(INT32)) for _ in cursor.elements(False)]
    return tuple(found)
