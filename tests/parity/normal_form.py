"""Normalizes responses by removing IDs, times and ports, and lists their differences."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, fields, is_dataclass
from datetime import timedelta
from enum import Enum
from typing import Any
from uuid import UUID

from fencepost.base.errors import KafkaError
from fencepost.protocol.records import iterate_headers, read_batch_records
from fencepost.protocol.records.header import HEADER, BatchHeader, HeaderFields

DAY_MS = 86_400_000
ABSENT = "absent"

_LOG_DIRECTORY = re.compile(r"/\S+/(?:node-\d+/data|data/b\d+)")
_UUID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_NUMBERED = {
    "producer_id": "producer",
    "last_producer_id": "producer",
    "cluster_id": "cluster",
    "member_id": "member",
    "session_id": "session",
    "voter_directory_id": "directory",
    "replica_directory_id": "directory",
    "log_dir": "log directory",
}
"""Fields whose values the broker generates, and the label for each."""

_A_BROKER = {("FindCoordinator", "node_id"), ("Metadata", "controller_id"), ("DescribeCluster", "controller_id")}
"""Fields that may name any broker."""

_OF_THE_MOMENT = {
    "finalized_features_epoch": "an offset",
    ("DescribeQuorum", "leader_id"): "a controller",
    ("DescribeQuorum", "leader_epoch"): "an epoch",
    ("DescribeQuorum", "high_watermark"): "an offset",
    ("DescribeQuorum", "log_end_offset"): "an offset",
    ("DescribeQuorum", "port"): "a port",
}
"""Fields whose values legitimately differ between two clusters."""

_KEYS = (
    *(("name",), ("topic_name",), ("topic",), ("topic_id",), ("partition_index",), ("partition",), ("index",)),
    *(("group_id",), ("key",), ("api_key",), ("node_id",), ("broker_id",), ("member_id",), ("transactional_id",)),
    *(("resource_type", "resource_name"), ("entity_type",), ("producer_id",), ("feature",), ("user",), ("log_dir",)),
    ("resource_name",),
)
"""Candidate keys for the elements of an array. The first that is unique is used."""

_OF_A_RECORD = ("offset", "timestamp", "key", "value", "headers")


@dataclass(frozen=True)
class Difference:
    """A field whose value differs between the two clusters."""

    conversation: str
    step: str
    api: str
    field: str
    kafka: Any
    fencepost: Any


class NormalForm:
    """Normalizes one cluster's responses in one conversation. A generated ID keeps its label across responses."""

    def __init__(self, ports: Mapping[int, int], own: str) -> None:
        self._ports = ports
        self._own = own
        self._names: dict[tuple[str, Any], str] = {}

    def learn(self, made_up: UUID, name: str) -> None:
        """Label a topic ID with the name of its topic."""
        self._names["id", made_up] = f"id of {name.replace(self._own, '')}"

    def of(self, api: str, reply: Any) -> Any:
        """Return a response as dicts, lists, strings and numbers."""
        return self._number(self._plain(api, "", reply))

    def _plain(self, api: str, name: str, value: Any) -> Any:
        """Normalize everything except generated IDs, which are numbered later, in the same order for both clusters."""
        if is_dataclass(value):
            return {each.name: self._plain(api, each.name, getattr(value, each.name)) for each in fields(value)}
        if name == "isr_nodes":
            return sorted(value)  # the order of the ISR has no meaning
        if isinstance(value, tuple | list):
            return _keyed([self._plain(api, name, each) for each in value])
        if (api, name) in _A_BROKER and value in self._ports.values():
            return "a broker"
        if isinstance(value, Enum):
            return value.name
        if isinstance(value, timedelta):
            return round(value.total_seconds() * 1000)
        if isinstance(value, bytes | memoryview):
            return self._records(api, bytes(value)) if name == "records" else bytes(value).hex()
        return self._scalar(api, name, value)

    def _scalar(self, api: str, name: str, value: Any) -> Any:
        if isinstance(value, UUID):
            return self._made_up("id", value)
        if name in _NUMBERED and value not in (None, "", -1, 0):
            return self._made_up(_NUMBERED[name], value)
        if isinstance(value, bool) or value is None:
            return value
        if isinstance(value, int):
            if name == "port" and value in self._ports:
                return "a port" if api == "FindCoordinator" else f"port of {self._ports[value]}"
            if name in ("total_bytes", "usable_bytes") and value > 0:
                return "bytes of the disk"
            if value > 0 and (reported := _OF_THE_MOMENT.get(name) or _OF_THE_MOMENT.get((api, name))):
                return reported
            return "now" if abs(value - time.time() * 1000) < DAY_MS else value
        if isinstance(value, str):
            return _UUID.sub("UUID", _LOG_DIRECTORY.sub("a directory", value.replace(self._own, "")))
        return value

    def _made_up(self, kind: str, value: Any) -> Any:
        """Return the label that a value got in an earlier response, or a placeholder that is labeled later."""
        return self._names.get((kind, value)) or _MadeUp(kind, value)

    def _records(self, api: str, content: bytes) -> Any:
        return [
            {
                **{
                    name: self._plain(api, name, getattr(header, name))
                    for name in HeaderFields.__struct_fields__
                    if name != "crc"
                },
                "records": self._records_of(api, content, position, header),
            }
            for position, header in iterate_headers(content)
        ]

    def _records_of(self, api: str, content: bytes, position: int, header: BatchHeader) -> Any:
        try:
            records = list(read_batch_records(content, position, header))
        except KafkaError:
            return content[position + HEADER.size : position + header.size_bytes].hex()
        return [{name: self._plain(api, name, getattr(each, name)) for name in _OF_A_RECORD} for each in records]

    def _number(self, value: Any) -> Any:
        if isinstance(value, dict):
            return type(value)((self._number(key), self._number(each)) for key, each in value.items())
        if isinstance(value, list):
            return [self._number(each) for each in value]
        if isinstance(value, _MadeUp):
            number = sum(kind == value.kind for kind, _ in self._names) + 1
            return self._names.setdefault((value.kind, value.value), f"{value.kind} {number}")
        return value


@dataclass(frozen=True)
class _MadeUp:
    """An ID that a cluster generated. Its repr omits the value, so that it does not affect sorting."""

    kind: str
    value: Any = field(repr=False)


class Keyed(dict[Any, Any]):
    """An array of structures, indexed by their unique key."""


def _keyed(values: list[Any]) -> Any:
    """Return an array of structures as a dict sorted by key. Other arrays are returned unchanged."""
    if not values or not isinstance(values[0], dict):
        return values
    for names in _KEYS:
        if all(name in values[0] for name in names):
            keys = [tuple(value[name] for name in names) for value in values]
            if len(set(map(str, keys))) == len(values) and not any(isinstance(part, dict | list) for part in keys[0]):
                order = sorted(range(len(values)), key=lambda at: str(keys[at]))
                return Keyed(
                    (keys[at][0] if len(names) == 1 else "/".join(map(str, keys[at])), values[at]) for at in order
                )
    return values


def differences(kafka: Any, fencepost: Any, path: str = "") -> Iterator[tuple[str, Any, Any]]:
    """Yield the path of every field that differs, with both values."""
    if isinstance(kafka, dict) and isinstance(fencepost, dict):
        for name in {**kafka, **fencepost}:
            inner = f"{path}[{name}]" if isinstance(kafka, Keyed) else f"{path}.{name}" if path else name
            yield from differences(kafka.get(name, ABSENT), fencepost.get(name, ABSENT), inner)
    elif isinstance(kafka, list) and isinstance(fencepost, list) and len(kafka) == len(fencepost):
        for at, (one, other) in enumerate(zip(kafka, fencepost, strict=True)):
            yield from differences(one, other, f"{path}[{at}]")
    elif kafka != fencepost or type(kafka) is not type(fencepost):
        yield path, kafka, fencepost
