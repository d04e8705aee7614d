"""Reads every change of a partition from Apache Kafka's metadata log. Polling would miss short states.

The layouts are those of TopicRecord, PartitionRecord, PartitionChangeRecord and ClearElrRecord in Kafka 4.2.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any
from uuid import UUID

from fencepost.protocol.records.record import read_records
from fencepost.protocol.wire import INT32, Cursor

PartitionChange = tuple[float, str, Mapping[str, Any]]
"""A time in seconds, a partition, and its leader, ISR, ELR and replicas."""

_TOPIC, _PARTITION, _PARTITION_CHANGE, _CLEAR_ELR = 2, 3, 5, 28
_LEADER_TAG = 1
_LIST_TAGS = {0: "isr", 2: "replicas", 6: "elr"}


def partition_changes(log: bytes) -> Iterator[PartitionChange]:
    """Yield the changes in the bytes of a metadata log. Their times are in seconds since 1970."""
    topics: dict[UUID, str] = {}
    states: dict[str, dict[str, Any]] = {}
    for record in read_records(log):
        cursor = Cursor(record.value or b"")
        _frame_version, kind, _version = (cursor.unsigned_varint() for _ in range(3))
        if kind == _TOPIC:
            name = cursor.text(flexible=True)
            topics[cursor.topic_id()] = name
        elif kind in (_PARTITION, _PARTITION_CHANGE):
            index = cursor.number(INT32)
            partition = f"{topics[cursor.topic_id()]}-{index}"
            states[partition] = _created(cursor) if kind == _PARTITION else states[partition] | _changed(cursor)
            yield record.timestamp / 1000, partition, states[partition]
        elif kind == _CLEAR_ELR:
            name = cursor.text(flexible=True)  # empty for all topics
            for partition, state in states.items():
                if state["elr"] and name in ("", partition.rpartition("-")[0]):
                    states[partition] = state | {"elr": ()}
                    yield record.timestamp / 1000, partition, states[partition]


def _created(cursor: Cursor) -> dict[str, Any]:
    replicas, isr, _removing, _adding = (_ids(cursor) for _ in range(4))
    return {"leader": cursor.number(INT32), "isr": isr, "elr": (), "replicas": replicas}


def _changed(cursor: Cursor) -> dict[str, Any]:
    changes: dict[str, Any] = {}
    for tag, field in cursor.tags():
        if tag == _LEADER_TAG:
            changes["leader"] = Cursor(field).number(INT32)
        elif tag in _LIST_TAGS:
            changes[_LIST_TAGS[tag]] = _ids(Cursor(field))
    return changes


def _ids(cursor: Cursor) -> tuple[int, ...]:
    return tuple(cursor.number(INT32) for _ in cursor.elements(flexible=True, nullable=True))
