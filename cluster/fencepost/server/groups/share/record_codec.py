"""Encodes the values of a share group in `__consumer_offsets`, in the layout of Kafka 4.2 (schemas `ShareGroup*`)."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec.structs import replace

from fencepost.base.ids import TopicId
from fencepost.protocol.wire import INT32, INT64, Cursor, length, string, tagged
from fencepost.server.coordination.decisions import LogRecord
from fencepost.server.groups.modern import ModernMember
from fencepost.server.groups.modern_records import (
    NO_TAGS,
    RecordLayout,
    changes,
    open_value,
    read_group,
    read_partitions,
    read_texts,
    value_version,
    write_partitions,
    write_texts,
)
from fencepost.server.groups.partitions import NO_PARTITIONS, Partitions
from fencepost.server.groups.record_codec import RecordType, write_key
from fencepost.server.groups.share.group import SharedTopic, ShareGroup

_LEGACY_GROUP_BYTES = 17
"""Earlier releases wrote a consumer group's value, which has the same version but is two bytes longer."""

_INITIALIZING_TAG = 10_000
"""Kafka has an array for the initializing partitions, but earlier releases wrote the initialized ones into it."""

_ALWAYS_STABLE = b"\0"
"""The member state Stable. Share group members never revoke partitions."""


def difference(before: ShareGroup | None, after: ShareGroup) -> list[LogRecord]:
    """Return the records that change `before` into `after`. `before` is None for a new group."""
    records = changes(LAYOUT, before, after)
    previous = before or ShareGroup(after.group_id)
    if after.shared != previous.shared or after.initializing != previous.initializing:
        records.append(
            (
                write_key(RecordType.SHARE_TOPICS, after.group_id),
                write_shared_topics(after.shared, frozenset(after.initializing)),
            )
        )
    return records


def write_share_group(epoch: int, metadata_hash: int) -> bytes:
    """Encode a share group's metadata. Unlike in a consumer group, the hash is not a tagged field."""
    return value_version() + INT32.pack(epoch) + INT64.pack(metadata_hash) + NO_TAGS


def read_share_group(data: bytes) -> tuple[int, int]:
    """Decode a share group's epoch and metadata hash."""
    if len(data) == _LEGACY_GROUP_BYTES:
        return read_group(data)
    cursor = open_value(data)
    return cursor.number(INT32), cursor.number(INT64)


def write_member(member: ModernMember) -> bytes:
    """Encode a member's metadata."""
    texts = (string(text, True) for text in (member.rack_id, member.client_id, member.client_host))
    return b"".join((value_version(), *texts, write_texts(member.topics), NO_TAGS))


def read_member(data: bytes, member: ModernMember) -> ModernMember:
    """Decode member metadata into `member`."""
    cursor = open_value(data)
    return replace(
        member,
        rack_id=cursor.string(True),
        client_id=cursor.text(True),
        client_host=cursor.text(True),
        topics=read_texts(cursor),
    )


def write_current(member: ModernMember) -> bytes:
    """Encode a member's current assignment."""
    head = INT32.pack(member.epoch) + INT32.pack(member.previous_epoch) + _ALWAYS_STABLE
    return value_version() + head + write_partitions(member.assigned) + NO_TAGS


def read_current(data: bytes, member: ModernMember) -> ModernMember:
    """Decode a current assignment into `member`."""
    cursor = open_value(data)
    epoch, previous_epoch = cursor.number(INT32), cursor.number(INT32)
    cursor.take(1)
    return replace(member, epoch=epoch, previous_epoch=previous_epoch, assigned=read_partitions(cursor))


def write_shared_topics(topics: Mapping[TopicId, SharedTopic], initializing: Partitions = NO_PARTITIONS) -> bytes:
    """Encode the group's initialized topics (`ShareGroupStatePartitionMetadataValue`)."""
    parts = [value_version(), length(0, True), length(len(topics), True)]
    for topic_id, topic in topics.items():
        numbers = map(INT32.pack, topic.partitions)
        parts += (topic_id.bytes, string(topic.name, True), length(len(topic.partitions), True), *numbers, NO_TAGS)
    tags = tagged([(_INITIALIZING_TAG, write_partitions(initializing))]) if initializing else NO_TAGS
    return b"".join((*parts, length(0, True), tags))  # no deleting topics


def read_shared_topics(data: bytes) -> tuple[dict[TopicId, SharedTopic], Partitions]:
    """Decode the group's initialized topics, and its initializing partitions."""
    cursor = open_value(data)
    topics: dict[TopicId, SharedTopic] = {}
    # The first two arrays are the initializing and the initialized topics. Earlier releases used the first one.
    for _ in range(2):
        for _ in cursor.elements(True):
            topic_id, name = cursor.topic_id(), cursor.text(True)
            numbers = tuple(cursor.number(INT32) for _ in cursor.elements(True))
            cursor.tags()
            topics[topic_id] = SharedTopic(name, numbers).merged_with(topics.get(topic_id))
    if cursor.position == len(data) - 1:  # earlier releases wrote no third array
        return topics, NO_PARTITIONS
    for _ in cursor.elements(True):  # the topics that are being deleted
        cursor.topic_id()
        cursor.text(True)
        cursor.tags()
    tag = dict(cursor.tags()).get(_INITIALIZING_TAG)
    return topics, NO_PARTITIONS if tag is None else read_partitions(Cursor(tag))


def _new_group(group_id: str, own: Mapping[str, tuple[dict[TopicId, SharedTopic], Partitions]]) -> ShareGroup:
    shared, initializing = own.get("", ({}, NO_PARTITIONS))
    return ShareGroup(group_id, shared=shared, initializing=dict.fromkeys(sorted(initializing), 0))


LAYOUT = RecordLayout(
    ShareGroup.keys,
    RecordType.SHARE_TOPICS,
    _new_group,
    ModernMember,
    write_member,
    read_member,
    write_current,
    read_current,
    read_shared_topics,
    write_share_group,
    read_share_group,
)
"""The record layout of share groups."""
