"""Encodes the records of `__share_group_state` in Kafka 4.2's layout (schemas `ShareSnapshot*`, `ShareUpdate*`).

Only snapshots are written: a state is small, and compaction keeps the newest. Updates can be read.
"""

from __future__ import annotations

from struct import Struct

import msgspec
from msgspec.structs import replace

from fencepost.protocol.wire import INT16, INT32, INT64, Cursor, MalformedMessage, length, string, tagged
from fencepost.server.share.record_states import RecordState
from fencepost.server.share.state import SharePartitionKey, ShareState, StateBatch

SNAPSHOT, UPDATE = 0, 1

_UINT16 = Struct(">H")
_VALUE_VERSION = 0
_DELIVERY_COMPLETE_TAG = 0
_BATCH_BYTES = 20
_NO_TAGS = tagged(())


class StateKey(msgspec.Struct, frozen=True):
    """A decoded key. `is_update` marks a ShareUpdate record, which modifies the last snapshot."""

    partition: SharePartitionKey
    is_update: bool = False


def write_key(key: SharePartitionKey) -> bytes:
    """Encode a snapshot key."""
    return INT16.pack(SNAPSHOT) + string(key.group_id, False) + key.topic_id.bytes + INT32.pack(key.partition)


def read_key(data: bytes) -> StateKey | None:
    """Decode a key. Returns None for an unknown version. Raises MalformedMessage."""
    cursor = Cursor(data)
    version = cursor.number(INT16)
    if version not in (SNAPSHOT, UPDATE):
        return None
    partition = SharePartitionKey(cursor.text(False), cursor.topic_id(), cursor.number(INT32))
    return StateKey(partition, version == UPDATE)


def write_snapshot(state: ShareState) -> bytes:
    """Encode a snapshot value."""
    parts = [
        INT16.pack(_VALUE_VERSION),
        INT32.pack(state.snapshot_epoch % 2**31),
        INT32.pack(state.state_epoch),
        INT32.pack(state.leader_epoch),
        INT64.pack(state.start_offset),
        INT64.pack(state.written_ms),  # created
        INT64.pack(state.written_ms),
        length(len(state.batches), True),
    ]
    for first, last, kind, count in state.batches:
        parts += (INT64.pack(first), INT64.pack(last), bytes((kind,)), INT16.pack(count), _NO_TAGS)
    return b"".join((*parts, tagged([(_DELIVERY_COMPLETE_TAG, INT32.pack(state.delivery_complete_count))])))


def read_snapshot(data: bytes) -> ShareState:
    """Decode a snapshot value. Raises MalformedMessage."""
    cursor = _open(data)
    # Earlier releases wrote the same version with a 16-bit epoch and no timestamps. Apart from the batches, such a
    # value has 22 or 23 bytes. Kafka's layout has 40 or 41, and 6 more with its tagged field.
    is_legacy = len(data) % _BATCH_BYTES in (2, 3)
    snapshot_epoch = cursor.number(_UINT16 if is_legacy else INT32)
    state_epoch, leader_epoch = cursor.number(INT32), cursor.number(INT32)
    start_offset = cursor.number(INT64)
    _, written_ms = (0, 0) if is_legacy else (cursor.number(INT64), cursor.number(INT64))
    batches = _read_batches(cursor)
    cursor.tags()
    if cursor.position != len(data):
        raise MalformedMessage("unexpected bytes after a share snapshot")
    return ShareState(state_epoch, leader_epoch, start_offset, batches, snapshot_epoch, written_ms)


def read_update(data: bytes, state: ShareState) -> ShareState:
    """Apply a ShareUpdate value to a state. Raises MalformedMessage."""
    cursor = _open(data)
    snapshot_epoch, leader_epoch = cursor.number(INT32), cursor.number(INT32)
    start_offset = cursor.number(INT64)
    changed = _read_batches(cursor)
    offsets: dict[int, StateBatch] = {}
    for batch in (*state.batches, *changed):
        offsets |= dict.fromkeys(range(batch.first_offset, batch.last_offset + 1), batch)
    start_offset = state.start_offset if start_offset < 0 else start_offset
    batches = tuple(
        StateBatch(offset, offset, offsets[offset].state, offsets[offset].delivery_count)
        for offset in sorted(offsets)
        if offset >= start_offset
    )
    return replace(
        state,
        leader_epoch=leader_epoch,
        start_offset=start_offset,
        batches=batches,
        snapshot_epoch=snapshot_epoch,
    )


def _open(data: bytes) -> Cursor:
    cursor = Cursor(data)
    version = cursor.number(INT16)
    if version != _VALUE_VERSION:
        raise MalformedMessage(f"unsupported value version {version}; expected {_VALUE_VERSION}")
    return cursor


def _read_batches(cursor: Cursor) -> tuple[StateBatch, ...]:
    batches: list[StateBatch] = []
    for _ in cursor.elements(True):
        first, last = cursor.number(INT64), cursor.number(INT64)
        state, count = cursor.take(1)[0], cursor.number(INT16)
        cursor.tags()
        if state not in RecordState.__members__.values() or last < first:
            raise MalformedMessage(f"offsets {first} to {last} in state {state}")
        batches.append(StateBatch(first, last, RecordState(state), count))
    return tuple(batches)
