"""Partition selection and offset lookups of the `get-offsets` command."""

from __future__ import annotations

import re
import sys
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import ApiKey, Fields
from fencepost.tools.admin.topic_text import matching
from fencepost.tools.client.protocol_client import BrokerNode, ProtocolClient
from fencepost.tools.errors import usage

TIMES: Mapping[str, int] = {
    "latest": -1,
    "earliest": -2,
    "max-timestamp": -3,
    "earliest-local": -4,
    "latest-tiered": -5,
    "earliest-pending-upload": -6,
}
"""Special timestamps of ListOffsets, by name. Any other value is in ms."""

_CONSUMER = -1  # the replica ID that consumers send
_UNKNOWN = -1
_RULE = re.compile(r"(?P<topics>[^:,]*)(?::(?:(?P<only>\d*)|(?P<first>\d*)-(?P<end>\d*)))?")
_ALL_PARTITIONS = range(sys.maxsize)


class PartitionRule(NamedTuple):
    """A topic pattern (None matches all) and the partitions to select."""

    topics: str | None
    partitions: Container[int]


class OffsetResults(NamedTuple):
    """The offsets that were found, and the error for each partition that failed."""

    offsets: Mapping[TopicPartition, int]
    failed: Mapping[TopicPartition, str]


def parse_time(text: str) -> int:
    """Read `--time`. Raises LabError (usage)."""
    if text in TIMES:
        return TIMES[text]
    try:
        return int(text)
    except ValueError:
        named = ", ".join(f"{number} or {name}" for name, number in TIMES.items())
        raise usage(f"Malformed time argument {text}", f"Write {named}, or a time in ms since 1970.") from None


def parse_partitions(text: str) -> Container[int]:
    """Parse `--partitions`, a comma-separated list of numbers. Raises LabError (usage)."""
    try:
        return {int(number) for number in text.split(",")} if text else _ALL_PARTITIONS
    except ValueError:
        raise usage(f"{text!r} is not a list of partitions.", "Write comma-separated numbers, such as 0,1.") from None


def parse_rules(text: str) -> list[PartitionRule]:
    """Read `--topic-partitions`, such as `orders:1,events:0-3,all-of-it,:5-`. Raises LabError (usage)."""
    rules = []
    for part in text.split(","):
        match = _RULE.fullmatch(part)
        if match is None:
            raise usage(f"Invalid rule specification: {part}", "Write topic:1, topic:5-, or topic:0-3 for 0 to 2.")
        if match["only"]:
            partitions = range(int(match["only"]), int(match["only"]) + 1)
        else:
            partitions = range(int(match["first"] or 0), int(match["end"] or sys.maxsize))
        rules.append(PartitionRule(match["topics"] or None, partitions))
    return rules


def choose(
    partitions: Iterable[TopicPartition], rules: Sequence[PartitionRule], *, exclude_internal: bool
) -> set[TopicPartition]:
    """Return the partitions that match any rule. Raises LabError (usage)."""
    existing = {*partitions}
    topics = {key.topic for key in existing}
    chosen = set()
    for rule in rules:
        named = {*matching([*topics], rule.topics, exclude_internal=exclude_internal)}
        chosen |= {key for key in existing if key.topic in named and key.partition in rule.partitions}
    return chosen


def find_offsets(client: ProtocolClient, leaders: Mapping[TopicPartition, int], time: int) -> OffsetResults:
    """Send ListOffsets to the leaders. Partitions without a matching offset are omitted. Raises LabError."""
    nodes = {node.node_id: node for node in client.nodes()}
    offsets: dict[TopicPartition, int] = {}
    failed = {key: ErrorCode.LEADER_NOT_AVAILABLE.name for key, leader in leaders.items() if leader not in nodes}
    for leader in sorted({*leaders.values()} & {*nodes}):
        led = [key for key in leaders if leaders[key] == leader]
        for key, response in _list_offsets(client, nodes[leader], led, time):
            error = ErrorCode(response.error_code)
            if error is not ErrorCode.NONE:
                failed[key] = error.name
            elif response.offset != _UNKNOWN:
                offsets[key] = response.offset
    return OffsetResults(offsets, failed)


def list_offsets_request(partitions: Sequence[TopicPartition], timestamp: int) -> Fields:
    """Return a consumer's ListOffsets request, which also counts uncommitted records."""
    by_topic: dict[str, list[dict[str, int]]] = {}
    for topic, number in partitions:
        row = {"partition_index": number, "current_leader_epoch": -1, "timestamp": timestamp}
        by_topic.setdefault(topic, []).append(row)
    topics = [{"name": name, "partitions": rows} for name, rows in by_topic.items()]
    return {"replica_id": _CONSUMER, "isolation_level": 0, "topics": topics}


def _list_offsets(
    client: ProtocolClient, node: BrokerNode, partitions: Sequence[TopicPartition], time: int
) -> Iterator[tuple[TopicPartition, Any]]:
    response = client.send_to(node, ApiKey.LIST_OFFSETS, list_offsets_request(partitions, time))
    for topic in response.topics:
        for partition in topic.partitions:
            yield TopicPartition(topic.name, partition.partition_index), partition
