"""Encodes and decodes the member, current assignment and regular expression records of consumer groups."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from fencepost.protocol.wire import INT32, INT64, Cursor, MalformedMessage, length, string, tagged, unsigned_varint
from fencepost.server.coordination.decisions import LogRecord
from fencepost.server.groups.consumer.group import ConsumerGroup, ResolvedRegex
from fencepost.server.groups.consumer.member import ClassicMemberMetadata, ConsumerMember
from fencepost.server.groups.consumer.states import MemberState
from fencepost.server.groups.modern_records import (
    NO_TAGS,
    RecordLayout,
    changes,
    open_value,
    read_group,
    read_partitions_and_epochs,
    read_texts,
    value_version,
    write_group,
    write_partitions,
    write_texts,
)
from fencepost.server.groups.record_codec import RecordType, write_key

_CLASSIC_MEMBER_TAG = 0


def difference(before: ConsumerGroup | None, after: ConsumerGroup) -> list[LogRecord]:
    """Return the records that change `before` into `after`. `before` is None for a new group."""
    return changes(LAYOUT, before, after, _regex_records(before, after))


def _regex_records(before: ConsumerGroup | None, after: ConsumerGroup) -> Iterator[LogRecord]:
    regexes = {} if before is None else before.regexes
    for regex in regexes:
        if regex not in after.regexes:
            yield write_key(RecordType.REGEX, after.group_id, regex), None
    for regex, resolved in after.regexes.items():
        if regexes.get(regex) != resolved:
            yield write_key(RecordType.REGEX, after.group_id, regex), write_regex(resolved)


def write_current(member: ConsumerMember) -> bytes:
    """Encode a member's current assignment."""
    head = INT32.pack(member.epoch) + INT32.pack(member.previous_epoch) + bytes((member.state,))
    assigned, revoking = (
        write_partitions(part, member.assignment_epochs) for part in (member.assigned, member.revoking)
    )
    return value_version() + head + assigned + revoking + NO_TAGS


def read_current(data: bytes, member: ConsumerMember) -> ConsumerMember:
    """Decode a current assignment into `member`."""
    cursor = open_value(data)
    epoch, previous_epoch = cursor.number(INT32), cursor.number(INT32)
    state = cursor.take(1)[0]
    if state not in MemberState.__members__.values():
        raise MalformedMessage(f"unknown member state {state}; expected 0 to 2")
    assigned, assigned_epochs = read_partitions_and_epochs(cursor)
    revoking, revoking_epochs = read_partitions_and_epochs(cursor)
    return replace(
        member,
        epoch=epoch,
        previous_epoch=previous_epoch,
        state=MemberState(state),
        assigned=assigned,
        revoking=revoking,
        assignment_epochs=assigned_epochs | revoking_epochs,
    )


def write_member(member: ConsumerMember) -> bytes:
    """Encode a member's metadata."""
    parts = [
        value_version(),
        string(member.instance_id, True),
        string(member.rack_id, True),
        string(member.client_id, True),
        string(member.client_host, True),
        write_texts(member.topics),
        string(member.regex, True),
        INT32.pack(member.rebalance_timeout_ms),
        string(member.assignor, True),
    ]
    classic = () if member.classic is None else ((_CLASSIC_MEMBER_TAG, _write_classic(member.classic)),)
    return b"".join(parts) + tagged(classic)


def read_member(data: bytes, member: ConsumerMember) -> ConsumerMember:
    """Decode member metadata into `member`."""
    cursor = open_value(data)
    changed = replace(
        member,
        instance_id=cursor.string(True),
        rack_id=cursor.string(True),
        client_id=cursor.text(True),
        client_host=cursor.text(True),
        topics=read_texts(cursor),
        regex=cursor.string(True),
        rebalance_timeout_ms=cursor.number(INT32),
        assignor=cursor.string(True),
    )
    classic = [_read_classic(Cursor(value)) for tag, value in cursor.tags() if tag == _CLASSIC_MEMBER_TAG]
    return replace(changed, classic=classic[0] if classic else None)


def write_regex(resolved: ResolvedRegex) -> bytes:
    """Encode a resolved regular expression."""
    times = INT64.pack(resolved.version) + INT64.pack(resolved.timestamp_ms)
    return value_version() + write_texts(resolved.topics) + times + NO_TAGS


def read_regex(data: bytes) -> ResolvedRegex:
    """Decode a resolved regular expression."""
    cursor = open_value(data)
    return ResolvedRegex(read_texts(cursor), cursor.number(INT64), cursor.number(INT64))


def _write_classic(classic: ClassicMemberMetadata) -> bytes:
    parts = [unsigned_varint(1), INT32.pack(classic.session_timeout_ms), length(len(classic.protocols), True)]
    for name, metadata in classic.protocols:
        parts += (string(name, True), length(len(metadata), True), metadata, NO_TAGS)
    return b"".join((*parts, NO_TAGS))


def _read_classic(cursor: Cursor) -> ClassicMemberMetadata:
    if cursor.unsigned_varint() == 0:  # a nullable struct starts with a presence marker
        raise MalformedMessage("the classic member metadata is null")
    session_timeout_ms = cursor.number(INT32)
    protocols = []
    for _ in cursor.elements(True):
        name, metadata = cursor.text(True), bytes(cursor.data(True) or b"")
        cursor.tags()
        protocols.append((name, metadata))
    return ClassicMemberMetadata(session_timeout_ms, tuple(protocols))


LAYOUT = RecordLayout(
    ConsumerGroup.keys,
    RecordType.REGEX,
    lambda group_id, own: ConsumerGroup(group_id, regexes=own),
    ConsumerMember,
    write_member,
    read_member,
    write_current,
    read_current,
    read_regex,
    write_group,
    read_group,
)
"""The record layout of consumer groups."""
