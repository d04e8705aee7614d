"""Derives the records of a consumer or share group from its old and new state, and replays them.

Handlers therefore cannot forget to write a change. As in Kafka, a member is written before its assignment and deleted
after it. Values use flexible version 0.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.decisions import LogRecord
from fencepost.protocol.wire import INT16, INT32, INT64, Cursor, MalformedMessage, length, string, tagged
from fencepost.server.groups.modern import Keys, ModernGroup, ModernMember
from fencepost.server.groups.partitions import Partitions, TopicIdPartition, by_topic
from fencepost.server.groups.record_codec import GroupKey, Subject, write_key

_VALUE_VERSION = 0
_METADATA_HASH_TAG = 0
NO_TAGS = tagged(())

M = TypeVar("M", bound=ModernMember)


class Layout(Struct, Generic[M], frozen=True):
    """How one kind of group is written. `own` is the key of records that only this kind has; `read_own` reads them.

    `make_group` returns a group with an id and what its own records say, by their keys' detail.
    """

    keys: Keys
    own: Subject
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
    layout: Layout[M], before: ModernGroup[M] | None, after: ModernGroup[M], own: Iterable[LogRecord] = ()
) -> list[LogRecord]:
    """Return the records that turn a group into another; None stands for no group. `own` follow the members."""
    keys, group_id = layout.keys, after.group_id
    members_before = {} if before is None else before.members
    targets_before = {} if before is None else before.targets
    found: list[LogRecord] = []
    for member_id in members_before:
        if member_id not in after.members:
            found += after.member_tombstones(member_id)
    for member_id, member in after.members.items():
        if _differs(layout.write_member, members_before.get(member_id), member):
            found.append((write_key(keys.member, group_id, member_id), layout.write_member(member)))
    found += own
    if before is None or (before.epoch, before.metadata_hash) != (after.epoch, after.metadata_hash):
        found.append((write_key(keys.group, group_id), layout.write_group(after.epoch, after.metadata_hash)))
    for member_id, target in after.targets.items():
        if targets_before.get(member_id) != target:
            found.append((write_key(keys.target, group_id, member_id), write_target(target)))
    if before is None or before.target_epoch != after.target_epoch:
        found.append((write_key(keys.target_epoch, group_id), write_target_epoch(after.target_epoch)))
    for member_id, member in after.members.items():
        if _differs(layout.write_current, members_before.get(member_id), member):
            found.append((write_key(keys.current, group_id, member_id), layout.write_current(member)))
    return found


def _differs(write: Callable[[M], bytes], was: M | None, member: M) -> bool:
    return was is not member and (was is None or write(was) != write(member))


# --- from records to groups -------------------------------------------------------------------------


@dataclass(slots=True)
class _Replayed:
    """A group in the making, from records that compaction may have left in any order."""

    epoch: int | None = None
    metadata_hash: int = 0
    target_epoch: int = 0
    members: dict[str, Any] = field(default_factory=dict)
    present: dict[str, None] = field(default_factory=dict)
    targets: dict[str, Partitions] = field(default_factory=dict)
    own: dict[str, Any] = field(default_factory=dict)


class ReplayedGroups(Generic[M]):
    """The groups of one kind in a log while it is read."""

    def __init__(self, layout: Layout[M]) -> None:
        self._layout = layout
        self._groups: dict[str, _Replayed] = {}

    def replay(self, key: GroupKey, value: bytes | None) -> None:
        """Take one record in, if it is of this kind. Raises MalformedMessage; nothing has changed then."""
        layout, keys, member_id = self._layout, self._layout.keys, key.detail
        if key.subject not in (*keys, layout.own):
            return
        group = self._groups.setdefault(key.group_id, _Replayed())
        if value is None:
            self._forget(group, key)
            return
        member = group.members.get(member_id) or layout.make_member(member_id)
        if key.subject is keys.group:
            group.epoch, group.metadata_hash = layout.read_group(value)
        elif key.subject is keys.member:
            group.members[member_id] = layout.read_member(value, member)
            group.present[member_id] = None
        elif key.subject is keys.current:
            group.members[member_id] = layout.read_current(value, member)
        elif key.subject is keys.target:
            group.targets[member_id] = read_target(value)
        elif key.subject is keys.target_epoch:
            group.target_epoch = read_target_epoch(value)
        else:
            group.own[key.detail] = layout.read_own(value)

    def _forget(self, group: _Replayed, key: GroupKey) -> None:
        layout, keys, member_id = self._layout, self._layout.keys, key.detail
        if key.subject is keys.group:
            del self._groups[key.group_id]
        elif key.subject is keys.member:
            group.members.pop(member_id, None)
            group.present.pop(member_id, None)
        elif key.subject is keys.current:
            if member_id in group.members:
                said = layout.write_member(group.members[member_id])
                group.members[member_id] = layout.read_member(said, layout.make_member(member_id))
        elif key.subject is keys.target:
            group.targets.pop(member_id, None)
        elif key.subject is keys.target_epoch:
            group.target_epoch = 0
        else:
            group.own.pop(key.detail, None)

    def finish(self) -> dict[str, Any]:
        """Return the groups that the log has told of to the end; what was never said or taken back is left out."""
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
    """Return the value of a group."""
    return value_head() + INT32.pack(epoch) + tagged([(_METADATA_HASH_TAG, INT64.pack(metadata_hash))])


def read_group(data: bytes) -> tuple[int, int]:
    """Return a group's epoch and the hash of its subscribed topics, 0 when there is none."""
    cursor = open_value(data)
    epoch = cursor.number(INT32)
    hashes = [Cursor(value).number(INT64) for tag, value in cursor.tags() if tag == _METADATA_HASH_TAG]
    return epoch, hashes[0] if hashes else 0


def write_target_epoch(epoch: int) -> bytes:
    """Return the value that says of which epoch the target assignment is."""
    return value_head() + INT32.pack(epoch) + NO_TAGS


def read_target_epoch(data: bytes) -> int:
    """Return of which epoch the target assignment is."""
    return open_value(data).number(INT32)


def write_target(partitions: Partitions) -> bytes:
    """Return the value of one member's target assignment."""
    return value_head() + write_partitions(partitions) + NO_TAGS


def read_target(data: bytes) -> Partitions:
    """Read one member's target assignment."""
    return read_partitions(open_value(data))


def value_head() -> bytes:
    """Return the version with which a value begins."""
    return INT16.pack(_VALUE_VERSION)


def open_value(data: bytes) -> Cursor:
    """Return a value after its version. Raises MalformedMessage for one that is not known."""
    cursor = Cursor(data)
    version = cursor.number(INT16)
    if version != _VALUE_VERSION:
        raise MalformedMessage(f"unsupported value version {version}; expected {_VALUE_VERSION}")
    return cursor


def write_texts(texts: Sequence[str]) -> bytes:
    """Return an array of strings."""
    return length(len(texts), True) + b"".join(string(text, True) for text in texts)


def read_texts(cursor: Cursor) -> tuple[str, ...]:
    """Read an array of strings."""
    return tuple(cursor.text(True) for _ in cursor.elements(True))


def write_partitions(partitions: Partitions) -> bytes:
    """Return partitions by topic."""
    topics = by_topic(partitions)
    parts = [length(len(topics), True)]
    for topic_id, numbers in topics.items():
        parts += (topic_id.bytes, length(len(numbers), True), *(INT32.pack(number) for number in numbers), NO_TAGS)
    return b"".join(parts)


def read_partitions(cursor: Cursor) -> Partitions:
    """Read partitions by topic."""
    found: list[TopicIdPartition] = []
    for _ in cursor.elements(True):
        topic_id = cursor.topic_id()
        found += [TopicIdPartition(topic_id, cursor.number(INT32)) for _ in cursor.elements(True)]
        cursor.tags()
    return frozenset(found)
