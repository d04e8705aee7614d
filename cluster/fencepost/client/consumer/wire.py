"""Shapes that many of a consumer's messages share, and the data that classic members embed in theirs."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import timedelta
from typing import Any

from fencepost.base.ids import TopicPartition
from fencepost.client.consumer.assignors import STICKY, Member
from fencepost.protocol.wire import INT16, INT32, Cursor, Fields, Message, string

_VERSION = INT16.pack(3)
_NULL = INT32.pack(-1)


def ms(milliseconds: int) -> timedelta:
    """Return a duration as messages hold it."""
    return timedelta(milliseconds=milliseconds)


def by_topic(entries: Iterable[tuple[Any, Any]], key: str, values: str = "partitions") -> list[Fields]:
    """Nest pairs of a topic and a value, as requests do."""
    topics: dict[Any, list[Any]] = {}
    for topic, value in entries:
        topics.setdefault(topic, []).append(value)
    return [{key: topic, values: nested} for topic, nested in topics.items()]


def write_subscription(member: Member, user_data: bytes | None, rack: str) -> bytes:
    """Encode the `metadata` of a JoinGroup request (schema `ConsumerProtocolSubscription`)."""
    topics = INT32.pack(len(member.topics)) + b"".join(string(topic, False) for topic in member.topics)
    data = _NULL if user_data is None else INT32.pack(len(user_data)) + user_data
    return _VERSION + topics + data + write_ownership(member.owned, member.generation) + string(rack or None, False)


def read_subscription(member: Message, assignor: str) -> Member:
    """Decode a member of a JoinGroup response. Raises MalformedMessage."""
    cursor = Cursor(member.metadata)
    version = cursor.number(INT16)
    topics = [cursor.text(False) for _ in cursor.elements(False)]
    user_data = cursor.data(False)
    if assignor == STICKY and user_data:  # an eager member has revoked everything, and reports what it had here
        cursor, version = Cursor(user_data), 2
    owned = _read_partitions(cursor) if version >= 1 else []
    generation = cursor.number(INT32) if version >= 2 and cursor.position < len(cursor.buffer) else -1
    return Member(member.member_id, getattr(member, "group_instance_id", None), topics, owned, generation)


def write_ownership(partitions: Sequence[TopicPartition], generation: int) -> bytes:
    """Encode partitions, and the generation in which a member owned them."""
    return _write_partitions(partitions) + INT32.pack(generation)


def write_assignment(partitions: Sequence[TopicPartition]) -> bytes:
    """Encode an `assignment` of a SyncGroup request (schema `ConsumerProtocolAssignment`)."""
    return _VERSION + _write_partitions(partitions) + _NULL


def read_assignment(data: bytes) -> list[TopicPartition]:
    """Decode the `assignment` of a SyncGroup response. Raises MalformedMessage."""
    return _read_partitions(Cursor(data, INT16.size))


def _write_partitions(partitions: Sequence[TopicPartition]) -> bytes:
    topics = by_topic(partitions, "name")
    parts = [INT32.pack(len(topics))]
    for topic in topics:
        parts += (string(topic["name"], False), *map(INT32.pack, (len(topic["partitions"]), *topic["partitions"])))
    return b"".join(parts)


def _read_partitions(cursor: Cursor) -> list[TopicPartition]:
    partitions: list[TopicPartition] = []
    for _ in cursor.elements(False):
        topic = cursor.text(False)
        partitions += [TopicPartition(topic, cursor.number(INT32)) for _ in cursor.elements(False)]
    return partitions
