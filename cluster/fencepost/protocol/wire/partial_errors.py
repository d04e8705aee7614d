"""Fails some topics or partitions of a request, while the others are served.

The failed parts are removed from the request, so that they take no effect, and are added to its response with their
errors. Fetch and Metadata are served whole, because their responses cover more than the requests name.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ports import Buffer
from fencepost.protocol.wire.api_keys import ApiKey
from fencepost.protocol.wire.message_writer import write_message
from fencepost.protocol.wire.messages import (
    Message,
    as_fields,
    decode_request,
    encode_message,
    load_response_schema,
    read_response_body,
)
from fencepost.protocol.wire.produce import TopicKey

WHOLE_TOPIC = -1
"""The partition of a part, in an API that has no partitions."""

Part = tuple[TopicKey, int]
"""A topic, as the request refers to it, and a partition."""

PartErrors = Mapping[Part, ErrorCode]


class _Arrays(NamedTuple):
    """The names of a message's array of topics, of each topic's array of partitions, and of a partition's number."""

    topics: str
    partitions: str = ""
    number: str = "partition_index"


class _Layout(NamedTuple):
    """`unknown` are the fields of a failed part that have no value, where that is not the protocol's default."""

    request: _Arrays
    response: _Arrays
    unknown: Mapping[str, Any] = {}


_TOPICS = _Arrays("topics")
_PARTITIONS = _Arrays("topics", "partitions")
_EPOCHS = _Arrays("topics", "partitions", "partition")

_LAYOUTS: Mapping[int, _Layout] = {
    ApiKey.PRODUCE: _Layout(
        _Arrays("topic_data", "partition_data", "index"),
        _Arrays("responses", "partition_responses", "index"),
        {"base_offset": -1},
    ),
    ApiKey.FETCH: _Layout(_EPOCHS, _Arrays("responses", "partitions"), {"high_watermark": -1, "records": b""}),
    ApiKey.LIST_OFFSETS: _Layout(_PARTITIONS, _PARTITIONS),
    ApiKey.METADATA: _Layout(_TOPICS, _TOPICS),
    ApiKey.OFFSET_COMMIT: _Layout(_PARTITIONS, _PARTITIONS),
    ApiKey.CREATE_TOPICS: _Layout(_TOPICS, _TOPICS),
    ApiKey.DELETE_TOPICS: _Layout(_TOPICS, _Arrays("responses")),
    ApiKey.DELETE_RECORDS: _Layout(_PARTITIONS, _PARTITIONS, {"low_watermark": -1}),
    ApiKey.OFFSET_FOR_LEADER_EPOCH: _Layout(_EPOCHS, _EPOCHS),
    ApiKey.TXN_OFFSET_COMMIT: _Layout(_PARTITIONS, _PARTITIONS),
    ApiKey.CREATE_PARTITIONS: _Layout(_TOPICS, _Arrays("results")),
}

TOPIC_APIS = tuple(_LAYOUTS)
"""The APIs in which a single topic can fail."""

PARTITION_APIS = tuple(api_key for api_key, layout in _LAYOUTS.items() if layout.request.partitions)
"""The APIs in which a single partition can fail."""


def named_parts(api_key: int, version: int, body: Buffer, all_topics: Iterable[str] = ()) -> list[Part]:
    """Return the parts of a request. A Metadata request for every topic has `all_topics`. Raises MalformedMessage."""
    if api_key not in _LAYOUTS:
        return []
    request = decode_request(api_key, version, body)
    arrays = _request_arrays(api_key, request)
    topics = getattr(request, arrays.topics)
    if api_key == ApiKey.METADATA and (topics is None or (version == 0 and not topics)):
        topics = all_topics
    if not arrays.partitions:
        return [(topic_key(topic), WHOLE_TOPIC) for topic in topics]
    return [
        (topic_key(topic), getattr(partition, arrays.number))
        for topic in topics
        for partition in getattr(topic, arrays.partitions)
    ]


def without_parts(api_key: int, version: int, body: Buffer, failed: PartErrors) -> bytes:
    """Return the body of the request that is to be served. Raises MalformedMessage."""
    if api_key in (ApiKey.FETCH, ApiKey.METADATA):
        return bytes(body)
    request = decode_request(api_key, version, body)
    return encode_message(_without(request, _request_arrays(api_key, request), failed))


def with_errors(api_key: int, version: int, body: Buffer, failed: PartErrors) -> bytes:
    """Return the body of a response in which each failed part has its error. Raises MalformedMessage."""
    layout = _LAYOUTS[api_key]
    arrays = layout.response
    served = read_response_body(api_key, version, body)
    if api_key == ApiKey.FETCH and getattr(served, "error_code", NO_ERROR) is not NO_ERROR:
        return bytes(body)  # the session has failed, and such a response has no partitions
    served = _without(served, arrays, failed)
    response = as_fields(served)
    topics = response[arrays.topics]
    by_key = dict(zip(map(topic_key, getattr(served, arrays.topics)), topics, strict=True))
    for (key, partition), error in failed.items():
        if key not in by_key:
            by_key[key] = {"name": key, "topic": key} if isinstance(key, str) else {"topic_id": key}
            topics.append(by_key[key])
        failure = {"error_code": error, **layout.unknown}
        if arrays.partitions:
            by_key[key].setdefault(arrays.partitions, []).append({arrays.number: partition, **failure})
        else:
            by_key[key] |= failure
    return write_message(load_response_schema(api_key, version), response)


def topic_key(topic: Message) -> TopicKey:
    """Return the name by which an element of a message refers to its topic or, in newer versions, the ID."""
    if isinstance(topic, str):
        return topic
    key: TopicKey = getattr(topic, "name", "") or getattr(topic, "topic", "") or getattr(topic, "topic_id", "")
    return key


def _request_arrays(api_key: int, request: Message) -> _Arrays:
    has_only_names = hasattr(request, "topic_names")  # DeleteTopics before version 6
    return _Arrays("topic_names") if has_only_names else _LAYOUTS[api_key].request


def _without(message: Message, arrays: _Arrays, failed: PartErrors) -> Message:
    kept = []
    for topic in getattr(message, arrays.topics):
        key = topic_key(topic)
        if arrays.partitions:
            partitions = getattr(topic, arrays.partitions)
            if rest := tuple(part for part in partitions if (key, getattr(part, arrays.number)) not in failed):
                kept.append(replace(topic, **{arrays.partitions: rest}))
        elif (key, WHOLE_TOPIC) not in failed and (getattr(topic, "topic_id", None), WHOLE_TOPIC) not in failed:
            kept.append(topic)
    return replace(message, **{arrays.topics: tuple(kept)})
