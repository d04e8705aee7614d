"""Builders for common request arguments. Fields that a version lacks are dropped when the request is sent."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from conversation import Probe
from msgspec.structs import astuple, replace

from fencepost.protocol.records import build_batch
from fencepost.protocol.records.header import CRC_OFFSET, HEADER, HeaderFields, compute_crc

TIME_MS = 1_700_000_000_000
"""The timestamp of all records: in the past, and the same for both clusters."""

Records = tuple[bytes | None, bytes | None, Sequence[tuple[str, bytes | None]]]


def batch(*values: bytes | Records, updates_crc: bool = True, **header: Any) -> bytes:
    """Build a batch. `header` holds arguments of `build_batch`, or overrides for fields of the finished header."""
    built = {name: header.pop(name) for name in list(header) if name in _BUILT}
    records = [each if isinstance(each, tuple) else (None, each, ()) for each in values]
    made = build_batch(records, **{"timestamp_ms": TIME_MS, **built})
    if header:
        first = HeaderFields(*HEADER.unpack_from(made))
        HEADER.pack_into(made, 0, *astuple(replace(first, **header)))
        if updates_crc:
            made[CRC_OFFSET : CRC_OFFSET + 4] = compute_crc(memoryview(made), 0, len(made)).to_bytes(4, "big")
    return bytes(made)


_BUILT = ("timestamp_ms", "compression", "producer_id", "producer_epoch", "base_sequence", "transactional", "control")


def produce(
    probe: Probe, topic: str, records: bytes | Mapping[int, bytes | None] | None, **values: Any
) -> dict[str, Any]:
    """Produce to partition 0, or to several."""
    partitions = records if isinstance(records, Mapping) else {0: records}
    data = [{"index": partition, "records": content} for partition, content in partitions.items()]
    requested = {"name": topic, "topic_id": probe.topic_ids.get(topic), "partition_data": data}
    return {"acks": -1, "topic_data": [requested], **values}


def fetch(probe: Probe, topic: str, offset: int | Mapping[int, int] = 0, **values: Any) -> dict[str, Any]:
    """Fetch from partition 0, or from several. Partition-level values apply to all of them."""
    offsets = offset if isinstance(offset, Mapping) else {0: offset}
    own = {name: values.pop(name) for name in list(values) if name in _OF_A_PARTITION}
    partitions = [
        {"partition": partition, "fetch_offset": start, "partition_max_bytes": 1 << 20, **own}
        for partition, start in offsets.items()
    ]
    requested = {"topic": topic, "topic_id": probe.topic_ids.get(topic), "partitions": partitions}
    return {"max_wait": 0, "min_bytes": 1, "replica_id": -1, "topics": [requested], **values}


_OF_A_PARTITION = ("current_leader_epoch", "last_fetched_epoch", "log_start_offset", "partition_max_bytes")


def offsets(topic: str, *timestamps: int, partition: int = 0, **values: Any) -> dict[str, Any]:
    """Return the arguments of a ListOffsets request that lists one partition once for each timestamp."""
    requested = [{"partition_index": partition, "timestamp": each, "current_leader_epoch": -1} for each in timestamps]
    return {"replica_id": -1, "topics": [{"name": topic, "partitions": requested}], **values}
