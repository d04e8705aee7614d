"""AlterShareGroupOffsets (API 91), version 0: set the start offsets of an empty share group (KIP-932).

The new start offset bumps the state epoch, so a leader with the old state is fenced and reloads it. Offset -1 defers to
`share.auto.offset.reset`. A missing group is created. A group with members gets NON_EMPTY_GROUP, and a group of another
type GROUP_ID_NOT_FOUND.
"""

from __future__ import annotations

import asyncio
from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_OFFSET, TopicId
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.share.group_topics import NOT_HOSTED, change_shared_topics
from fencepost.server.broker.share.states import reset_state
from fencepost.server.groups import SharedTopic
from fencepost.server.metadata import TopicState
from fencepost.server.share import SharePartitionKey


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    try:
        if not message.group_id:
            raise KafkaError(ErrorCode.INVALID_GROUP_ID, "The group id is invalid.")
        await change_shared_topics(context, message.group_id, _existing_partitions(context, message))
    except KafkaError as error:
        return {"error_code": error.code, "error_message": error.message or None, "responses": ()}
    existing = context.image().topics
    requested = [topic for topic in message.topics if topic.topic_name in existing or topic.partitions]
    return {"responses": [await _topic(context, message.group_id, topic) for topic in requested]}


def _existing_partitions(context: BrokerContext, message: Message) -> dict[TopicId, SharedTopic]:
    by_topic: dict[TopicId, SharedTopic] = {}
    for requested in message.topics:
        topic = context.image().topics.get(requested.topic_name)
        if topic is not None:
            numbers = {part.partition_index for part in requested.partitions if _exists(topic, part.partition_index)}
            by_topic[topic.topic_id] = SharedTopic(topic.name, tuple(sorted(numbers)))
    return by_topic


def _exists(topic: TopicState, number: int) -> bool:
    return 0 <= number < len(topic.partitions)


async def _topic(context: BrokerContext, group_id: str, requested: Any) -> Fields:
    topic = context.image().topics.get(requested.topic_name)
    parts = await asyncio.gather(*(_reset_partition(context, group_id, topic, part) for part in requested.partitions))
    topic_id = None if topic is None else topic.topic_id
    return {"topic_name": requested.topic_name, "topic_id": topic_id, "partitions": parts}


async def _reset_partition(context: BrokerContext, group_id: str, topic: TopicState | None, part: Any) -> Fields:
    number: int = part.partition_index
    error: ErrorCode = ErrorCode.NONE
    text: str | None = None
    if topic is None or not _exists(topic, number):
        error, text = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, NOT_HOSTED
    elif part.start_offset < NO_OFFSET:
        error, text = ErrorCode.INVALID_REQUEST, "The start offset is below -1."
    else:
        try:
            await reset_state(context, SharePartitionKey(group_id, topic.topic_id, number), part.start_offset)
        except KafkaError as failed:
            error, text = failed.code, failed.message or None
    return {"partition_index": number, "error_code": error, "error_message": text}
