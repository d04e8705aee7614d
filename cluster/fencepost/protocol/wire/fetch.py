"""A hand-written codec for Fetch v0-18. Responses are lists of chunks, so records are not copied.

Version 1 adds the throttle time, 3 a limit for the whole response (KIP-74), 4 transactions, 5 log start offsets,
7 sessions (KIP-227), 9 the leader epoch (KIP-320), 11 the rack (KIP-392), 12 flexible encoding and divergence detection
(KIP-595), 13 topic IDs (KIP-516), 15 a tagged replica ID (KIP-903) and 16 leader endpoints (KIP-951). The directory ID
of 17 (KIP-853) and the high watermark of 18 (KIP-1166) are ignored.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from struct import Struct

import msgspec

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ids import topic_id_of
from fencepost.base.ports import Buffer
from fencepost.protocol.wire.primitives import INT8, INT32, NO_TAGS, Cursor, length, request_cursor, tagged
from fencepost.protocol.wire.produce import NodeEndpoint, TopicKey, encode_endpoints, encode_leader, topic_key

RESPONSE_LIMIT_FROM = 3
BATCHES_FROM = 4
"""Older versions have message sets."""
FLEXIBLE_FROM = 12
TOPIC_IDS_FROM = 13
REPLICA_STATE_FROM = 15
NODE_ENDPOINTS_FROM = 16


class FetchPartition(msgspec.Struct, frozen=True):
    """A partition in a fetch request. Fields that an older version lacks are -1."""

    partition: int
    fetch_offset: int
    max_bytes: int
    current_leader_epoch: int = -1
    last_fetched_epoch: int = -1
    log_start_offset: int = -1


class FetchRequest(msgspec.Struct, frozen=True):
    """A decoded fetch request. `replica_id` is -1 for consumers."""

    replica_id: int
    max_wait_ms: int
    min_bytes: int
    max_bytes: int
    isolation_level: int
    session_id: int
    session_epoch: int
    topics: list[tuple[TopicKey, list[FetchPartition]]]
    forgotten: list[tuple[TopicKey, list[int]]]
    rack_id: str

    def partitions_in_session(self, before: Iterable[tuple[TopicKey, int]]) -> list[tuple[TopicKey, int]]:
        """Return the partitions that this request fetches, given those of its session until now."""
        named = [(key, requested.partition) for key, partitions in self.topics for requested in partitions]
        is_incremental = self.session_epoch > 0
        if not is_incremental:
            return named
        forgotten = {(key, number) for key, numbers in self.forgotten for number in numbers}
        return [partition for partition in dict.fromkeys((*before, *named)) if partition not in forgotten]


class FetchResult(msgspec.Struct):
    """A partition in a fetch response."""

    partition: int
    error: ErrorCode
    high_watermark: int = -1
    last_stable_offset: int = -1
    log_start_offset: int = -1
    records: Buffer = b""
    diverging: tuple[int, int] | None = None
    """The last epoch that both logs share, and its end offset (KIP-595)."""
    current_leader: tuple[int, int] | None = None
    aborted: Sequence[tuple[int, int]] | None = None
    """The producer ID and first offset of each aborted transaction. None for read_uncommitted."""
    preferred_read_replica: int = -1
    """The replica that the consumer should fetch from next (KIP-392), or -1 to stay with this one."""
    reused_in_version: int = -1
    """The version of the responses that share this result, which must then not change. Set only by `empty_result`."""
    encoded: bytes = b""
    """The entry of a shared result, from the first response that included it."""
    partial_batch: bytes = b""
    """The start of the batch after `records`. It is a separate chunk, so that the records are not copied."""


def empty_result(version: int, partition: int, end_offset: int, start_offset: int, read_committed: bool) -> FetchResult:
    """Return a reusable result for a consumer at the end of a log that has no open transactions."""
    aborted = () if read_committed else None
    return FetchResult(
        partition, NO_ERROR, end_offset, end_offset, start_offset, aborted=aborted, reused_in_version=version
    )


def decode_fetch_request(version: int, body: memoryview) -> FetchRequest:
    """Decode a request body. Raises MalformedMessage."""
    flexible = version >= FLEXIBLE_FROM
    cursor = request_cursor(body)
    replica_id = cursor.number(INT32) if version < REPLICA_STATE_FROM else -1
    limits_and_session = cursor.numbers(_LIMITS_AND_SESSION) if version >= 7 else (*_limits(cursor, version), 0, -1)
    max_wait_ms, min_bytes, max_bytes, isolation_level, session_id, session_epoch = limits_and_session
    topics: list[tuple[TopicKey, list[FetchPartition]]] = []
    for _ in cursor.elements(flexible):
        key = _topic(cursor, version)
        topics.append((key, _decode_partitions(cursor, version)))
        if flexible:
            cursor.tags()
    forgotten = _decode_forgotten(cursor, version) if version >= 7 else []
    rack_id = cursor.text(flexible) if version >= 11 else ""
    if flexible:
        for tag, value in cursor.tags():
            if tag == 1 and version >= REPLICA_STATE_FROM:
                replica_id = Cursor(value).number(INT32)
    return FetchRequest(
        replica_id,
        max_wait_ms,
        min_bytes,
        max_bytes,
        isolation_level,
        session_id,
        session_epoch,
        topics,
        forgotten,
        rack_id,
    )


def _limits(cursor: Cursor, version: int) -> tuple[int, int, int, int]:
    """Read the wait, the minimum and maximum size, and the isolation level."""
    max_wait_ms, min_bytes = cursor.number(INT32), cursor.number(INT32)
    max_bytes = cursor.number(INT32) if version >= RESPONSE_LIMIT_FROM else _UNLIMITED_BYTES
    return max_wait_ms, min_bytes, max_bytes, cursor.number(INT8) if version >= 4 else 0


def _topic(cursor: Cursor, version: int) -> TopicKey:
    if version >= TOPIC_IDS_FROM:
        return topic_id_of(bytes(cursor.take(16)))
    return cursor.text(version >= FLEXIBLE_FROM)


_UNLIMITED_BYTES = 2**31 - 1
_LIMITS_AND_SESSION = Struct(">iiibii")
_PARTITION_12 = Struct(">iiqiqi")
_UNTAGGED_PARTITION_12 = Struct(_PARTITION_12.format + "x")
_PARTITION_9 = Struct(">iiqqi")
_PARTITION_5 = Struct(">iqqi")
_PARTITION_4 = Struct(">iqi")


def _decode_partitions(cursor: Cursor, version: int) -> list[FetchPartition]:
    """A consumer without a session lists all its partitions in each request, so they are read at once if possible."""
    flexible = version >= FLEXIBLE_FROM
    indexes = cursor.elements(flexible)
    entries = cursor.untagged_entries(len(indexes), _UNTAGGED_PARTITION_12.size) if flexible else None
    if entries is None:
        return [_decode_partition(cursor, version) for _ in indexes]
    rows = _UNTAGGED_PARTITION_12.iter_unpack(entries)
    return [
        FetchPartition(partition, offset, max_bytes, leader_epoch, fetched_epoch, start_offset)
        for partition, leader_epoch, offset, fetched_epoch, start_offset, max_bytes in rows
    ]


def _decode_partition(cursor: Cursor, version: int) -> FetchPartition:
    if version >= 12:
        partition, leader_epoch, offset, fetched_epoch, start_offset, max_bytes = cursor.numbers(_PARTITION_12)
        cursor.tags()
        return FetchPartition(partition, offset, max_bytes, leader_epoch, fetched_epoch, start_offset)
    if version >= 9:
        partition, leader_epoch, offset, start_offset, max_bytes = cursor.numbers(_PARTITION_9)
        return FetchPartition(partition, offset, max_bytes, leader_epoch, -1, start_offset)
    if version >= 5:
        partition, offset, start_offset, max_bytes = cursor.numbers(_PARTITION_5)
        return FetchPartition(partition, offset, max_bytes, -1, -1, start_offset)
    partition, offset, max_bytes = cursor.numbers(_PARTITION_4)
    return FetchPartition(partition, offset, max_bytes)


def _decode_forgotten(cursor: Cursor, version: int) -> list[tuple[TopicKey, list[int]]]:
    flexible = version >= FLEXIBLE_FROM
    forgotten: list[tuple[TopicKey, list[int]]] = []
    for _ in cursor.elements(flexible):
        key = _topic(cursor, version)
        forgotten.append((key, [cursor.number(INT32) for _ in cursor.elements(flexible)]))
        if flexible:
            cursor.tags()
    return forgotten


_HEAD = Struct(">ihi")
_RESULT_0 = Struct(">ihqi")
_RESULT_4 = Struct(">ihqq")
_RESULT_5 = Struct(">ihqqq")
_ABORTED = Struct(">qq")
_EPOCH_END = Struct(">iqx")


def encode_fetch_response(
    version: int,
    error: ErrorCode,
    session_id: int,
    topics: Sequence[tuple[TopicKey, Sequence[FetchResult]]],
    node_endpoints: Sequence[NodeEndpoint] = (),
    *,
    throttle_ms: int = 0,
) -> list[Buffer]:
    """Encode a response body as chunks. The record buffers are included without copying."""
    flexible = version >= FLEXIBLE_FROM
    chunks: list[Buffer] = []
    if version >= 7:
        head = bytearray(_HEAD.pack(throttle_ms, error, session_id))
    else:
        head = bytearray(INT32.pack(throttle_ms) if version >= 1 else b"")
    head += length(len(topics), flexible)
    for key, results in topics:
        head += topic_key(key, flexible) + length(len(results), flexible)
        for result in results:
            if result.records:
                chunks += (head + _before_records(version, result), result.records)
                if result.partial_batch:
                    chunks.append(result.partial_batch)
                head = bytearray(_after_records(version, result))
            else:
                head += result.encoded or _without_records(version, result)
        if flexible:
            head += NO_TAGS
    if flexible:
        named = version >= NODE_ENDPOINTS_FROM and node_endpoints
        head += tagged([(0, encode_endpoints(node_endpoints))]) if named else NO_TAGS
    return [*chunks, head]


def _without_records(version: int, result: FetchResult) -> bytes:
    """Encode the entry of a partition that has no records."""
    encoded = _before_records(version, result) + _after_records(version, result)
    if result.reused_in_version == version:
        result.encoded = encoded
    return encoded


def _before_records(version: int, result: FetchResult) -> bytes:
    """Encode a partition's entry up to and including the length of its records."""
    if version < BATCHES_FROM:
        return _RESULT_0.pack(result.partition, result.error, result.high_watermark, len(result.records))
    flexible = version >= FLEXIBLE_FROM
    values = (result.partition, result.error, result.high_watermark, result.last_stable_offset)
    encoded = _RESULT_5.pack(*values, result.log_start_offset) if version >= 5 else _RESULT_4.pack(*values)
    encoded += length(-1 if result.aborted is None else len(result.aborted), flexible)
    if result.aborted:
        no_tags = NO_TAGS if flexible else b""
        encoded += b"".join([_ABORTED.pack(*transaction) + no_tags for transaction in result.aborted])
    if version >= 11:
        encoded += INT32.pack(result.preferred_read_replica)
    return encoded + length(len(result.records) + len(result.partial_batch), flexible)


def _after_records(version: int, result: FetchResult) -> bytes:
    """Encode the tagged fields that end a partition's entry."""
    if version < FLEXIBLE_FROM:
        return b""
    if result.diverging is None and result.current_leader is None:
        return NO_TAGS
    fields: list[tuple[int, bytes]] = []
    if result.diverging is not None:
        fields.append((0, _EPOCH_END.pack(*result.diverging)))
    if result.current_leader is not None:
        fields.append((1, encode_leader(result.current_leader)))
    return tagged(fields)
