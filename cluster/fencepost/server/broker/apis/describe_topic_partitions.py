"""DescribeTopicPartitions (API 75), version 0: paginated topic metadata, with eligible leader replicas (KIP-966).

Topics are sorted by name, and an empty list selects all. A page has as many partitions as the request allows: at least
one, and at most `max.request.partition.size.limit`. Its cursor points to the next page. Unknown topics are listed only
if they were requested by name. A cursor with an unrequested topic or a negative partition fails the whole request with
INVALID_REQUEST. A leaderless partition is not an error.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import is_legal_topic_name
from fencepost.base.security.acls import Operation, Resource
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.metadata import (
    OPERATIONS_OMITTED,
    TOPIC_OPERATIONS,
    partition_fields,
)
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import INTERNAL_TOPICS
from fencepost.server.metadata import MetadataImage, TopicState

_LATEST_METADATA_VERSION = 13
"""Partitions have the fields of this Metadata version, plus the ELR."""


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Return the page that the cursor points to."""
    image = context.image()
    cursor = message.cursor
    named = dict.fromkeys(topic.name for topic in message.topics)
    if cursor is not None and (cursor.partition_index < 0 or (named and cursor.topic_name not in named)):
        failure = {"error_code": ErrorCode.INVALID_REQUEST, "topic_authorized_operations": OPERATIONS_OMITTED}
        return {"topics": [{"name": name, **failure} for name in named], "next_cursor": None}
    limit = context.configs.integer("max.request.partition.size.limit")
    left = max(min(limit, message.response_partition_limit), 1)
    topics: list[Fields] = []
    for name in sorted(named) or image.topics:
        if cursor is not None and name < cursor.topic_name:
            continue
        if not context.is_authorized(
            Operation.DESCRIBE, Resource.TOPIC, name
        ):  # an unauthorized topic must not fill the page or become the cursor
            continue
        if left == 0:
            return {"topics": topics, "next_cursor": {"topic_name": name, "partition_index": 0}}
        topic = image.topics.get(name)
        if topic is None:
            topics.append(_unknown(name))
            continue
        first = cursor.partition_index if cursor is not None and name == cursor.topic_name else 0
        end = min(first + left, len(topic.partitions))
        topics.append(_topic(image, topic, range(first, end)))
        if end < len(topic.partitions):
            return {"topics": topics, "next_cursor": {"topic_name": name, "partition_index": end}}
        left -= max(end - first, 0)
    return {"topics": topics, "next_cursor": None}


def _topic(image: MetadataImage, topic: TopicState, numbers: range) -> Fields:
    return {
        "name": topic.name,
        "topic_id": topic.topic_id,
        "is_internal": topic.name in INTERNAL_TOPICS,
        "topic_authorized_operations": TOPIC_OPERATIONS,
        "partitions": [
            {
                **partition_fields(image, number, topic.partitions[number], _LATEST_METADATA_VERSION),
                "error_code": ErrorCode.NONE,
                "eligible_leader_replicas": topic.partitions[number].eligible_leader_replicas,
                "last_known_elr": topic.partitions[number].last_known_elr,
            }
            for number in numbers
        ],
    }


def _unknown(name: str) -> Fields:
    legal = is_legal_topic_name(name)
    return {
        "name": name,
        "error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION if legal else ErrorCode.INVALID_TOPIC_EXCEPTION,
        "is_internal": name in INTERNAL_TOPICS,
        "topic_authorized_operations": TOPIC_OPERATIONS if name else OPERATIONS_OMITTED,
    }
