"""Derives the records of a consumer or share group from its old and new state, and replays them.

Handlers therefore cannot forget to write a change. As in Kafka, a member is written before its assignment and deleted
after it. Values use flexible version 0.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Generic, TypeVar

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.protocol.wire import INT16, INT32, INT64, Cursor, MalformedMessage, length, string, tagged
from fencepost.server.coordination.decisions import LogRecord
from fencepost.server.groups.modern import GroupRecordTypes, ModernGroup, ModernMember
from fencepost.server.groups.partitions import Partitions, TopicIdPartition, by_topic
from fencepost.server.groups.record_codec import GroupKey, RecordType, write_key

_VALUE_VERSION = 0
_METADATA_HASH_TAG = 0
_EPOCHS_TAG = 0
NO_TAGS = tagged(())

M = TypeVar("M", bound=ModernMember)


class RecordLayout(Struct, Generic[M], frozen=True):
    """The record types and codecs of one group type.

    `own` is the record type that only this group type has, and `read_own` decodes it. `make_group` builds a group from
    its ID and those records, keyed by `GroupKey.detail`.
    """

    keys: GroupRecordTypes
    own: RecordType
    make_group: Callable[[str, dict[str, Any]], ModernGroup[M]]
    make_member: Callable[[str], M]
    write_member: Callable[[M], bytes]
    read_member: Callable[[bytes, M], M]
    write_current: Callable[[M], bytes]
    read_current: Callable[[bytes, M], M]
    read_own: Callable[[bytes], Any]
    write_group: Callable[[int, int], bytes]
    read_group: Callable[[bytes], tuple[int, int]]


def changes(
    layout: RecordLayout[M], before: ModernGroup[M] | None, after: ModernGroup[M], own: Iterable[LogRecord] = ()
) -> list[LogRecord]:
    """Return the records that change `before` (None for a new group) into `after`. `own` follows the members."""
    keys, group_id = layout.keys, after.group_id
    members_before = {} if before is None else before.members
    targets_before = {} if before is None else before.targets
    records: list[LogRecord] = []
    for member_id in members_before:
        if member_id not in after.members:
            records += after.member_tombstones(member_id)
    for member_id, member in after.members.items():
        if _differs(layout.write_member, members_before.get(member_id), member):
            records.append((write_key(keys.member, group_id, member_id), layout.write_member(member)))
    records += own
    if before is None or (before.epoch, before.metadata_hash) != (after.epoch, after.metadata_hash):
        records.append((write_key(keys.group, group_id), layout.write_group(after.epoch, after.metadata_hash)))
    for member_id, target in after.targets.items():
        if targets_before.get(member_id) != target:
            records.append((write_key(keys.target, group_id, member_id), write_target(target)))
    if before is None or before.target_epoch != after.target_epoch:
        records.append((write_key(keys.target_epoch, group_id), write_target_epoch(after.target_epoch)))
    for member_id, member in after.members.items():
        if _differs(layout.write_current, members_before.get(member_id), member):
            records.append((write_key(keys.current, group_id, member_id), layout.write_current(member)))
    return records


def _differs(write: Callable[[M], bytes], old: M | None, member: M) -> bool:
    return old is not member and (old is None or write(old) != write(member))


# --- replay -----------------------------------------------------------------------------------------


class _PartialGroup(Struct):
    """A partly replayed group. After compaction, its records can be in any order."""

    epoch: int | None = None
    metadata_hash: int = 0
    target_epoch: int = 0
    members: dict[str, Any] = field(default_factory=dict)
    present: dict[str, None] = field(default_factory=dict)
    targets: dict[str, Partitions] = field(default_factory=dict)
    own: dict[str, Any] = field(default_factory=dict)


class ReplayedGroups(Generic[M]):
    """Rebuilds the groups of one type from the log."""

    def __init__(self, layout: RecordLayout[M]) -> None:
        self._layout = layout
        self._groups: dict[str, _PartialGroup] = {}

    def replay(self, key: GroupKey, value: bytes | None) -> None:
        """Apply a record, if it belongs to this group type. Raises MalformedMessage without changing anything."""
        layout, keys, member_id = self._layout, self._layout.keys, key.detail
        if key.record_type not in (*keys, layout.own):
            return
        group = self._groups.setdefault(key.group_id, _PartialGroup())
        if value is None:
            self._replay_tombstone(group, key)
            return
        member = group.members.get(member_id) or layout.make_member(member_id)
        if key.record_type is keys.group:
            group.epoch, group.metadata_hash = layout.read_group(value)
        elif key.record_type is keys.member:
            group.members[member_id] = layout.read_member(value, member)
            group.present[member_id] = None
        elif key.record_type is keys.current:
            group.members[member_id] = layout.read_current(value, member)
        elif key.record_type is keys.target:
            group.targets[member_id] = read_target(value)
        elif key.record_type is keys.target_epoch:
            group.target_epoch = read_target_epoch(value)
        else:
            group.own[key.detail] = layout.read_own(value)

    def _replay_tombstone(self, group: _PartialGroup, key: GroupKey) -> None:
        layout, keys, member_id = self._layout, self._layout.keys, key.detail
        if key.record_type is keys.group:
            del self._groups[key.group_id]
        elif key.record_type is keys.member:
            group.members.pop(member_id, None)
            group.present.pop(member_id, None)
        elif key.record_type is keys.current:
            if member_id in group.members:
                metadata = layout.write_member(group.members[member_id])
                group.members[member_id] = layout.read_member(metadata, layout.make_member(member_id))
        elif key.record_type is keys.target:
            group.targets.pop(member_id, None)
        elif key.record_type is keys.target_epoch:
            group.target_epoch = 0
        else:
            group.own.pop(key.detail, None)

    def finish(self) -> dict[str, Any]:
        """Return the replayed groups, omitting groups and members that have no metadata record."""
        return {
            group_id: replace(
                self._layout.make_group(group_id, group.own),
                epoch=group.epoch,
                metadata_hash=group.metadata_hash,
                target_epoch=group.target_epoch,
                members={member_id: group.members[member_id] for member_id in group.present},
                targets={key: target for key, target in group.targets.items() if key in group.present},
            )
            for group_id, group in self._groups.items()
            if group.epoch is not None
        }


# --- values -----------------------------------------------------------------------------------------


def write_group(epoch: int, metadata_hash: int) -> bytes:
    """Encode a group's metadata."""
    return value_version() + INT32.pack(epoch) + tagged([(_METADATA_HASH_TAG, INT64.pack(metadata_hash))])


def read_group(data: bytes) -> tuple[int, int]:
    """Decode a group's epoch and metadata hash. A missing hash is 0."""
    cursor = open_value(data)
    epoch = cursor.number(INT32)
    hashes = [Cursor(value).number(INT64) for tag, value in cursor.tags() if tag == _METADATA_HASH_TAG]
    return epoch, hashes[0] if hashes else 0


def write_target_epoch(epoch: int) -> bytes:
    """Encode the target assignment's epoch."""
    return value_version() + INT32.pack(epoch) + NO_TAGS


def read_target_epoch(data: bytes) -> int:
    """Decode the target assignment's epoch."""
    return open_value(data).number(INT32)


def write_target(partitions: Partitions) -> bytes:
    """Encode a member's target assignment."""
    return value_version() + write_partitions(partitions) + NO_TAGS


def read_target(data: bytes) -> Partitions:
    """Decode a member's target assignment."""
    return read_partitions(open_value(data))


def value_version() -> bytes:
    """Return the version prefix of a value."""
    return INT16.pack(_VALUE_VERSION)


def open_value(data: bytes) -> Cursor:
    """Return a cursor after a value's version. Raises MalformedMessage for an unsupported version."""
    cursor = Cursor(data)
    version = cursor.number(INT16)
    if version != _VALUE_VERSION:
        raise MalformedMessage(f"unsupported value version {version}; expected {_VALUE_VERSION}")
    return cursor


def write_texts(texts: Sequence[str]) -> bytes:
    """Encode a compact array of strings."""
    return length(len(texts), True) + b"".join(string(text, True) for text in texts)


def read_texts(cursor: Cursor) -> tuple[str, ...]:
    """Decode a compact array of strings."""
    return tuple(cursor.text(True) for _ in cursor.elements(True))


def write_partitions(partitions: Partitions, epochs: Mapping[TopicIdPartition, int] | None = None) -> bytes:
    """Encode partitions, grouped by topic ID, with their assignment epochs if there are any (KIP-1251)."""
    topics = by_topic(partitions)
    parts = [length(len(topics), True)]
    for topic_id, numbers in topics.items():
        parts += (topic_id.bytes, length(len(numbers), True), *(INT32.pack(number) for number in numbers))
        if epochs:
            packed = b"".join(INT32.pack(epochs[TopicIdPartition(topic_id, number)]) for number in numbers)
            parts.append(tagged([(_EPOCHS_TAG, length(len(numbers), True) + packed)]))
        else:
            parts.append(NO_TAGS)
    return b"".join(parts)


def read_partitions(cursor: Cursor) -> Partitions:
    """Decode partitions that are grouped by topic ID."""
    return read_partitions_and_epochs(cursor)[0]


def read_partitions_and_epochs(cursor: Cursor) -> tuple[Partitions, dict[TopicIdPartition, int]]:
    """Decode partitions that are grouped by topic ID, and the assignment epochs of those that have one."""
    all_partitions: list[TopicIdPartition] = []
    epochs: dict[TopicIdPartition, int] = {}
    for _ in cursor.elements(True):
        topic_id = cursor.topic_id()
        partitions = [TopicIdPartition(topic_id, cursor.number(INT32)) for _ in cursor.elements(True)]
        all_partitions += partitions
        for tag, value in cursor.tags():
            if tag == _EPOCHS_TAG:
                array = Cursor(value)
                epochs.update(zip(partitions, [array.number(INT32) for _ in array.elements(True)], strict=False))
    return frozenset(all_partitions), epochs
