"""A hand-written codec for Produce v0-13. Records are views of the receive buffer and are never copied.

Version 1 adds the throttle time, 2 log_append_time, 3 the transactional ID, 5 log_start_offset, 8 record_errors and
error_message, 9 flexible encoding, 10 the current leader (KIP-951) and 13 topic IDs (KIP-516).
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from struct import Struct

import msgspec

from fencepost.base.errors import NO_ERROR, ErrorCode, RecordErrors
from fencepost.base.ids import TopicId, topic_id_of
from fencepost.protocol.wire.primitives import (
    INT32,
    NO_TAGS,
    length,
    request_cursor,
    string,
    tagged,
    unsigned_varint,
)

BATCHES_FROM = 3
"""Older versions have message sets."""
FLEXIBLE_FROM = 9
LEADER_HINTS_FROM = 10
TOPIC_IDS_FROM = 13

TopicKey = str | TopicId
"""A topic name or, in newer versions, a topic ID."""

_ACKS_AND_TIMEOUT = Struct(">hi")
_RESULT_0 = Struct(">ihq")
_RESULT_2 = Struct(">ihqq")
_RESULT_5 = Struct(">ihqqq")


class ProduceRequest(msgspec.Struct, frozen=True):
    """A decoded produce request. Each partition's records are a writable view of the receive buffer, or None."""

    transactional_id: str | None
    acks: int
    timeout_ms: int
    topics: list[tuple[TopicKey, list[tuple[int, memoryview | None]]]]


class ProduceResult(msgspec.Struct):
    """A partition in a produce response. It is mutable, because it is completed when the batches are committed."""

    partition: int
    error: ErrorCode = NO_ERROR
    base_offset: int = -1
    log_append_time_ms: int = -1
    log_start_offset: int = -1
    record_errors: RecordErrors = ()
    error_message: str | None = None
    current_leader: tuple[int, int] | None = None
    """The leader's ID and epoch, if the leader is known and is another broker."""


class NodeEndpoint(msgspec.Struct, frozen=True):
    """A broker's address, sent with errors that name another leader (KIP-951)."""

    node_id: int
    host: str
    port: int
    rack: str | None


def decode_produce_request(version: int, body: memoryview) -> ProduceRequest:
    """Decode a request body without copying its records. Raises MalformedMessage."""
    flexible = version >= FLEXIBLE_FROM
    by_id = version >= TOPIC_IDS_FROM
    cursor = request_cursor(body)
    transactional_id = cursor.string(flexible) if version >= BATCHES_FROM else None
    acks, timeout_ms = cursor.numbers(_ACKS_AND_TIMEOUT)
    topics: list[tuple[TopicKey, list[tuple[int, memoryview | None]]]] = []
    for _ in cursor.elements(flexible):
        key: TopicKey = topic_id_of(bytes(cursor.take(16))) if by_id else cursor.text(flexible)
        partitions: list[tuple[int, memoryview | None]] = []
        for _ in cursor.elements(flexible):
            partitions.append((cursor.number(INT32), cursor.data(flexible)))
            if flexible:
                cursor.tags()
        topics.append((key, partitions))
        if flexible:
            cursor.tags()
    if flexible:
        cursor.tags()
    return ProduceRequest(transactional_id, acks, timeout_ms, topics)


def encode_produce_response(
    version: int,
    topics: Sequence[tuple[TopicKey, Sequence[ProduceResult]]],
    node_endpoints: Sequence[NodeEndpoint] = (),
    throttle_ms: int = 0,
) -> bytes:
    """Encode a response body."""
    flexible = version >= FLEXIBLE_FROM
    no_tags = NO_TAGS if flexible else b""
    parts = [length(len(topics), flexible)]
    for key, results in topics:
        parts += (topic_key(key, flexible), length(len(results), flexible))
        for result in results:
            parts.append(_encode_result(version, result))
        parts.append(no_tags)
    has_hints = version >= LEADER_HINTS_FROM and node_endpoints
    throttle = INT32.pack(throttle_ms) if version >= 1 else b""
    parts += (throttle, tagged([(0, encode_endpoints(node_endpoints))]) if has_hints else no_tags)
    return b"".join(parts)


def _encode_result(version: int, result: ProduceResult) -> bytes:
    if version < 2:
        return _RESULT_0.pack(result.partition, result.error, result.base_offset)
    flexible = version >= FLEXIBLE_FROM
    no_tags = NO_TAGS if flexible else b""
    values = (result.partition, result.error, result.base_offset, result.log_append_time_ms)
    encoded = _RESULT_5.pack(*values, result.log_start_offset) if version >= 5 else _RESULT_2.pack(*values)
    if version >= 8:
        has_details = result.record_errors or result.error_message is not None
        encoded += _encode_error_details(result, flexible) if has_details else _NO_ERROR_DETAILS[flexible]
    leader = result.current_leader if version >= LEADER_HINTS_FROM else None
    return encoded + (no_tags if leader is None else tagged([(0, encode_leader(leader))]))


def _encode_error_details(result: ProduceResult, flexible: bool) -> bytes:
    """Encode the invalid records and the error message (KIP-467)."""
    no_tags = NO_TAGS if flexible else b""
    errors = [INT32.pack(index) + string(text, flexible) + no_tags for index, text in result.record_errors]
    return length(len(errors), flexible) + b"".join(errors) + string(result.error_message, flexible)


_NO_ERROR_DETAILS = {flexible: _encode_error_details(ProduceResult(0), flexible) for flexible in (False, True)}


@lru_cache(maxsize=256)
def topic_key(key: TopicKey, flexible: bool) -> bytes:
    """Encode a topic name or ID. Cached, because responses repeat the same topics."""
    return string(key, flexible) if isinstance(key, str) else key.bytes


_LEADER = Struct(">iix")


def encode_leader(leader: tuple[int, int]) -> bytes:
    """Encode a leader's ID and epoch (KIP-951)."""
    return _LEADER.pack(*leader)


def encode_endpoints(endpoints: Sequence[NodeEndpoint]) -> bytes:
    """Encode the endpoints of the leaders that a response names (KIP-951)."""
    parts = [unsigned_varint(len(endpoints) + 1)]
    for endpoint in endpoints:
        parts += (INT32.pack(endpoint.node_id), string(endpoint.host, True), INT32.pack(endpoint.port))
        parts += (string(endpoint.rack, True), NO_TAGS)
    return b"".join(parts)
