"""Decide which retriable errors Apache Kafka could return to a given request."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from fencepost.base.retriable_errors import RETRIABLE_ERRORS, RequestFeature
from fencepost.protocol.wire import (
    ApiKey,
    body_of,
    decode_fetch_request,
    decode_produce_request,
    decode_request,
    is_flexible,
    read_request_header,
    version_range,
)
from fencepost.protocol.wire.messages import api_name

_LATEST_TIMESTAMP = -1
_ACKS_ALL = -1


def retriable_errors_for(frame: memoryview, oldest_served: int | None = None) -> list[str]:
    """Return the names of the errors for a request, which is given without its size. Raises MalformedMessage.

    `oldest_served` is the broker's oldest version of the API, which is by default that of Kafka 4.2.
    """
    header = read_request_header(frame)
    api_key, version = header.api_key, header.version
    if (errors := RETRIABLE_ERRORS.get(api_name(api_key))) is None:
        return []
    oldest, newest = version_range(api_key)
    if not (oldest if oldest_served is None else oldest_served) <= version <= newest:
        return []
    features = _features(api_key, version, body_of(frame, header, is_flexible(api_key, version)))
    return [
        error.name
        for error in errors
        if error.since <= version <= error.until and (error.needs is None or features[error.needs])
    ]


def _features(api_key: int, version: int, body: memoryview) -> dict[RequestFeature, bool]:
    if api_key == ApiKey.PRODUCE:
        produce = decode_produce_request(version, body)
        return {"transactional-id": bool(produce.transactional_id), "acks-all": produce.acks == _ACKS_ALL}
    if api_key == ApiKey.FETCH:
        fetch = decode_fetch_request(version, body)
        has_epoch = _has_leader_epoch(partition for _, partitions in fetch.topics for partition in partitions)
        return {"leader-epoch": has_epoch, "fetch-session": fetch.session_epoch > 0}
    message = decode_request(api_key, version, body)
    if api_key == ApiKey.METADATA:
        has_ids = any(getattr(topic, "topic_id", None) for topic in message.topics or ())
        is_for_all = message.topics is None or (version == 0 and not message.topics)
        has_names = bool(message.topics) and not has_ids
        return {"topic-ids": has_ids, "topic-names": has_names, "topics": is_for_all or bool(message.topics)}
    if api_key in (ApiKey.SHARE_FETCH, ApiKey.SHARE_ACKNOWLEDGE):
        return {"fetch-session": message.share_session_epoch > 0, "new-session": message.share_session_epoch == 0}
    if api_key in (ApiKey.LIST_OFFSETS, ApiKey.OFFSET_FOR_LEADER_EPOCH):
        partitions = [partition for topic in message.topics for partition in topic.partitions]
        # A new leader knows its earliest offset at once. Other lookups wait for its high watermark (KIP-207).
        needs_high_watermark = api_key == ApiKey.LIST_OFFSETS and all(
            partition.timestamp >= _LATEST_TIMESTAMP for partition in partitions
        )
        return {"leader-epoch": _has_leader_epoch(partitions), "high-watermark": needs_high_watermark}
    return {
        "transactional-id": bool(getattr(message, "transactional_id", None)),
        "require-stable": getattr(message, "require_stable", False),
    }


def _has_leader_epoch(partitions: Iterable[Any]) -> bool:
    return any(getattr(partition, "current_leader_epoch", -1) >= 0 for partition in partitions)
