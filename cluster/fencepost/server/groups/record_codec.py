"""The keys and offset values of `__consumer_offsets`, in Kafka's format.

A key's version identifies its record type. Offsets are written in version 3, or 1 if they have their own expiry, and
read up to version 4. As in Kafka 4.1, `ConsumerGroupPartitionMetadata` (key 4) is not written. It is skipped on replay,
like unknown keys.
"""

from __future__ import annotations

from enum import IntEnum
from functools import lru_cache

from msgspec import Struct

from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.protocol.wire import INT16, INT32, INT64, Cursor, MalformedMessage, string, tagged
from fencepost.server.groups.requests import NO_TIMESTAMP, CommitOffset

OFFSET_KEY_VERSIONS = (0, 1)
_OFFSET_VALUE_VERSION = 3
_EXPIRING_OFFSET_VALUE_VERSION = 1
_VALUE_VERSION_MAX = 4
_TOPIC_ID_TAG = 0

FLEXIBLE_FROM = 4
"""The first flexible version of offset and classic group values."""


class RecordType(IntEnum):
    """The type of a group record. The value is its key version (Kafka: `CoordinatorRecordType`)."""

    CLASSIC_GROUP = 2
    GROUP = 3
    MEMBER = 5
    TARGET_EPOCH = 6
    TARGET = 7
    CURRENT = 8
    SHARE_MEMBER = 10
    SHARE_GROUP = 11
    SHARE_TARGET_EPOCH = 12
    SHARE_TARGET = 13
    SHARE_CURRENT = 14
    SHARE_TOPICS = 15
    REGEX = 16


_WITH_DETAIL = (
    RecordType.MEMBER,
    RecordType.TARGET,
    RecordType.CURRENT,
    RecordType.REGEX,
    RecordType.SHARE_MEMBER,
    RecordType.SHARE_TARGET,
    RecordType.SHARE_CURRENT,
)


class OffsetKey(Struct, frozen=True):
    """The key of a committed offset."""

    group_id: str
    partition: TopicPartition


class GroupKey(Struct, frozen=True):
    """The key of a group record. For some types, `detail` is a member ID or a regular expression."""

    record_type: RecordType
    group_id: str
    detail: str = ""


@lru_cache(maxsize=256)  # a group commits the same partitions again and again
def write_offset_key(group_id: str, partition: TopicPartition) -> bytes:
    """Encode the key of a committed offset."""
    return b"".join(
        (INT16.pack(1), string(group_id, False), string(partition.topic, False), INT32.pack(partition.partition))
    )


def write_key(record_type: RecordType, group_id: str, detail: str = "") -> bytes:
    """Encode the key of a group record."""
    head = INT16.pack(record_type) + string(group_id, False)
    return head + string(detail, False) if record_type in _WITH_DETAIL else head


@lru_cache(maxsize=256)
def read_key(data: bytes) -> OffsetKey | GroupKey | None:
    """Decode a key. Returns None for an unknown record type. Raises MalformedMessage."""
    cursor = Cursor(data)
    version = cursor.number(INT16)
    if version in OFFSET_KEY_VERSIONS:
        group_id = cursor.text(False)
        return OffsetKey(group_id, TopicPartition(cursor.text(False), cursor.number(INT32)))
    if version not in RecordType.__members__.values():
        return None
    record_type = RecordType(version)
    group_id = cursor.text(False)
    return GroupKey(record_type, group_id, cursor.text(False) if record_type in _WITH_DETAIL else "")


def write_offset(commit: CommitOffset) -> bytes:
    """Encode a committed offset. The version with an expiry timestamp has no leader epoch."""
    if commit.expires_ms != NO_TIMESTAMP:
        head = INT16.pack(_EXPIRING_OFFSET_VALUE_VERSION) + INT64.pack(commit.offset)
        times = INT64.pack(commit.commit_timestamp_ms) + INT64.pack(commit.expires_ms)
        return head + string(commit.metadata, False) + times
    position = INT64.pack(commit.offset) + INT32.pack(commit.leader_epoch)
    committed = INT64.pack(commit.commit_timestamp_ms)
    if commit.topic_id is None:
        return INT16.pack(_OFFSET_VALUE_VERSION) + position + string(commit.metadata, False) + committed
    tags = tagged([(_TOPIC_ID_TAG, commit.topic_id.bytes)])
    return INT16.pack(FLEXIBLE_FROM) + position + string(commit.metadata, True) + committed + tags


def read_offset(data: bytes) -> CommitOffset:
    """Decode a committed offset of version 0 to 4. Raises MalformedMessage."""
    cursor = Cursor(data)
    version = read_version(cursor)
    flexible = version >= FLEXIBLE_FROM
    offset = cursor.number(INT64)
    leader_epoch = cursor.number(INT32) if version >= 3 else NO_EPOCH
    metadata = cursor.text(flexible)
    committed_ms = cursor.number(INT64)
    expires_ms = cursor.number(INT64) if version == 1 else NO_TIMESTAMP
    tags = dict(cursor.tags()) if flexible else {}
    topic_id = Cursor(tags[_TOPIC_ID_TAG]).topic_id() if _TOPIC_ID_TAG in tags else None
    return CommitOffset(offset, leader_epoch, metadata, committed_ms, expires_ms, topic_id)


def read_version(cursor: Cursor) -> int:
    """Read a value's version. Raises MalformedMessage if it is unsupported."""
    version = cursor.number(INT16)
    if not 0 <= version <= _VALUE_VERSION_MAX:
        raise MalformedMessage(f"unsupported value version {version}; expected 0 to {_VALUE_VERSION_MAX}")
    return version
