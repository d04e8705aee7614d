"""Generates a producer's records: names, keys, partitions, values and timestamps."""

from __future__ import annotations

import json
import math
import time
from random import Random
from typing import Any

from msgspec import Struct

from fencepost.base.own_clients import POISON, probe_name
from fencepost.base.trace.events import RecordSent
from fencepost.scenario.language.keys.clients import Client, numbered_key
from fencepost.scenario.language.planning.keyed_records import NAME_HEADER, key_text
from fencepost.scenario.workloads.padding import padded
from fencepost.scenario.workloads.value_formats import sample_order, serialize

_PAYLOAD_BYTES_MAX = 256


class Outgoing(Struct, frozen=True):
    """A record's trace event, and the keyword arguments for the producer's `send`."""

    event: RecordSent
    arguments: dict[str, Any]


def outgoing(topic: str, partition: int, name: str, key: str, value: bytes | None, *, decoded: str = "") -> Outgoing:
    """Return a record. Its name goes into a header unless the value is the name."""
    key_bytes = key.encode() if key else None
    arguments: dict[str, Any] = {"partition": partition, "value": value, "key": key_bytes}
    size = (len(key_bytes) if key_bytes else 0) + len(value or b"")
    if value == name.encode():
        return Outgoing(RecordSent(topic, partition, name, key, size=size), arguments)
    arguments["headers"] = [(NAME_HEADER, name.encode())]
    headers, payload = (f"{NAME_HEADER}={name}",), (value or b"")[:_PAYLOAD_BYTES_MAX].hex()
    event = RecordSent(
        topic, partition, name, key, value is None, size=size, headers=headers, payload=payload, decoded=decoded
    )
    return Outgoing(event, arguments)


def copy_of(record: Any, topic: str, partition: int, name: str) -> Outgoing:
    """Return a copy of a consumed record, with its key and its size."""
    start = name.encode()  # the rest is kept, so that the copy compresses like the original
    is_tombstone = record.key is not None and record.value is None
    value = None if is_tombstone else start + (record.value or b"")[len(start) :]
    return outgoing(topic, partition, name, key_text(record.key), value)


class RecordSource:
    """The records of one producer. It outlives restarts, so names such as `p1-000123` are unique in a run."""

    def __init__(self, name: str, client: Client, seed: int) -> None:
        self._name = name
        self._rng = Random(f"{seed}/keys/{name}")
        self._number = 0
        self.reconfigure(client)

    def reconfigure(self, client: Client) -> None:
        """Use new settings for the following records."""
        self._client = client
        self._hash = client.key_hash
        self.topic = client.topic
        self.remaining = math.inf if client.count is None else client.count - self._number
        """How many more records the client's `count` allows. Probes at the end of a run can make it negative."""

    @property
    def _key_count(self) -> int:
        keys = self._client.keys
        return len(keys) if isinstance(keys, list) else keys or 0

    def next(
        self,
        partitions: int,
        suffix: str = "",
        prefer: int | None = None,
        sticky: int | None = None,
        *,
        is_probe: bool = False,
    ) -> Outgoing:
        """Return the next record, for the partition `prefer` if one of the keys belongs there.

        The partition is chosen here, so that the trace has it before the record is sent. `sticky` is the partition
        that the producer's own partitioner is going to choose.
        """
        client, number = self._client, self._number
        self._number += 1
        self.remaining -= 1
        name = f"{self._name}-{number:06d}{suffix}"
        if is_probe:
            name = probe_name(name)
        key, hashed = ("", number) if client.keys is None else self._key(number)
        if prefer is not None:
            fitting = (
                candidate
                for candidate in map(self._key_at, range(self._key_count or partitions))
                if candidate[1] % partitions == prefer
            )
            key, hashed = next(fitting, (key, hashed))
        if key and client.ignores_keys:
            hashed = self._rng.randrange(partitions) if prefer is None else prefer
        partition = hashed % partitions if client.partition is None else client.partition
        value, decoded = self._value(name, key, number)
        record = outgoing(self.topic, partition if sticky is None else sticky, name, key, value, decoded=decoded)
        if sticky is not None:
            record.arguments["partition"] = None
        if client.timestamp:
            record.arguments["timestamp_ms"] = max(1, int(time.time() * 1000) + client.timestamp // 1000)
        return record

    def _key(self, number: int) -> tuple[str, int]:
        if isinstance(self._client.keys, int):
            # Skew the distribution, so that some keys go without updates long enough for compaction to reach their last
            # value.
            return self._key_at(int(self._key_count * self._rng.random() ** 2))
        return self._key_at(number)

    def _key_at(self, index: int) -> tuple[str, int]:
        """Return a key and its hash. Named keys are hashed as the client's library does."""
        keys = self._client.keys
        if isinstance(keys, list):
            key = keys[index % len(keys)]
            return key, self._hash(key.encode())
        return "" if keys is None else numbered_key(index), index

    def _value(self, name: str, key: str, number: int) -> tuple[bytes | None, str]:
        client = self._client
        if number in client.poison:
            return POISON + name.encode(), ""
        if key and self._rng.random() < client.tombstones:
            return None, ""
        if client.values:
            text = client.values[number % len(client.values)]
            return (None, "") if text is None else (text.encode(), text)
        if client.format == "text":
            return padded(name, client.size, client.compression_ratio) if client.size else name.encode(), ""
        order = sample_order(name, key, number)
        return serialize(order, client.format), json.dumps(order)
