"""The keys and offset values of `__consumer_offsets`, in Kafka's format.

A key's version identifies its record type. Offsets are written in version 3, or 1 if they have their own expiry, and
read up to version 4. As in Kafka 4.1, `ConsumerGroupPartitionMetadata` (key 4) is not written. It is skipped on replay,
like unknown keys.
"""

from __future__ import annotations

from enum import IntEnum

from msgspec import Struct

from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.protocol.wire import INT16, INT32, INT64, Cursor, MalformedMessage, string
from fencepost.server.groups.requests import NO_TIMESTAMP, CommitOffset

OFFSET_KEY_VERSIONS = (0, 1)
_OFFSET_VALUE_VERSION = 3
_EXPIRING_OFFSET_VALUE_VERSION = 1
_VALUE_VERSION_MAX = 4

FLEXIBLE_FROM = 4
"""The first version of offsets' and classic groups' values that is flexible."""


class Subject(IntEnum):
    """What a group's record is about; the numbers are the versions of the keys (Kafka: `CoordinatorRecordType`)."""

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
    Subject.MEMBER,
    Subject.TARGET,
    Subject.CURRENT,
    Subject.REGEX,
    Subject.SHARE_MEMBER,
    Subject.SHARE_TARGET,
    Subject.SHARE_CURRENT,
)


class OffsetKey(Struct, frozen=True):
    """What an offset is for."""

    group_id: str
    partition: TopicPartition


class GroupKey(Struct, frozen=True):
    """What a value says: of a group, and for some subjects of one of its members or regular expressions."""

    subject: Subject
    group_id: str
    detail: str = ""


def write_offset_key(group_id: str, partition: TopicPartition) -> bytes:
    """Return the key of a committed offset."""
    return b"".join(
        (INT16.pack(1), string(group_id, False), string(partition.topic, False), INT32.pack(partition.partition))
    )


def write_key(subject: Subject, group_id: str, detail: str = "") -> bytes:
    """Return the key of a group's record."""
    head = INT16.pack(subject) + string(group_id, False)
    return head + string(detail, False) if subject in _WITH_DETAIL else head


def read_key(data: bytes) -> OffsetKey | GroupKey | None:
    """Return what a key stands for; None for one that is no business of this coordinator. Raises MalformedMessage."""
    cursor = Cursor(data)
    version = cursor.number(INT16)
    if version in OFFSET_KEY_VERSIONS:
        group_id = cursor.text(False)
        return OffsetKey(group_id, TopicPartition(cursor.text(False), cursor.number(INT32)))
    if version not in Subject.__members__.values():
        return None
    subject = Subject(version)
    group_id = cursor.text(False)
    return GroupKey(subject, group_id, cursor.text(False) if subject in _WITH_DETAIL else "")


def write_offset(commit: CommitOffset) -> bytes:
    """Return the value of a committed offset. Only the version that can expire has no place for the leader epoch."""
    if commit.expires_ms != NO_TIMESTAMP:
        head = INT16.pack(_EXPIRING_OFFSET_VALUE_VERSION) + INT64.pack(commit.offset)
        times = INT64.pack(commit.commit_timestamp_ms) + INT64.pack(commit.expires_ms)
        return head + string(commit.metadata, False) + times
    head = INT16.pack(_OFFSET_VALUE_VERSION) + INT64.pack(commit.offset) + INT32.pack(commit.leader_epoch)
    return head + string(commit.metadata, False) + INT64.pack(commit.commit_timestamp_ms)


def read_offset(data: bytes) -> CommitOffset:
    """Read the value of a committed offset, versions 0 to 4. Raises MalformedMessage."""
    cursor = Cursor(data)
    version = read_version(cursor)
    flexible = version >= FLEXIBLE_FROM
    offset = cursor.number(INT64)
    leader_epoch = cursor.number(INT32) if version >= 3 else NO_EPOCH
    metadata = cursor.text(flexible)
    committed_ms = cursor.number(INT64)
    expires_ms = cursor.number(INT64) if version == 1 else NO_TIMESTAMP
    return CommitOffset(offset, leader_epoch, metadata, committed_ms, expires_ms)


def read_version(cursor: Cursor) -> int:
    """Return the version with which a value begins. Raises MalformedMessage for one that is not known."""
    version = cursor.number(INT16)
    if not 0 <= version <= _VALUE_VERSION_MAX:
        raise MalformedMessage(f"unsupported value version {version}; expected 0 to {_VALUE_VERSION_MAX}")
    return version
