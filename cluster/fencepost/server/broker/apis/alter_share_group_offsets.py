"""AlterShareGroupOffsets (API 91), version 0: set the start offsets of an empty share group (KIP-932).

The new start is kept under a higher state epoch: a leader that knows the old one is refused, and begins again. With -1
the group begins where `share.auto.offset.reset` says. A group that does not exist is created. NON_EMPTY_GROUP while
there are members, GROUP_ID_NOT_FOUND for a group of another kind.
"""

from __future__ import annotations

import asyncio
from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_OFFSET, TopicId
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.share_group_topics import NOT_HOSTED, change_shared_topics
from fencepost.server.broker.share_states import begin_state
from fencepost.server.groups import SharedTopic
from fencepost.server.metadata import TopicState
from fencepost.server.share import SharePartitionKey


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Move each partition."""
    try:
        if not message.group_id:
            raise KafkaError(ErrorCode.INVALID_GROUP_ID, "The group id is invalid.")
        await change_shared_topics(context, message.group_id, _known(context, message))
    except KafkaError as error:
        return {"error_code": error.code, "error_message": error.message or None, "responses": ()}
    known = context.image().topics
    asked = [topic for topic in message.topics if topic.topic_name in known or topic.partitions]
    return {"responses": [await _topic(context, message.group_id, topic) for topic in asked]}


def _known(context: BrokerContext, message: Message) -> dict[TopicId, SharedTopic]:
    found: dict[TopicId, SharedTopic] = {}
    for asked in message.topics:
        topic = context.image().topics.get(asked.topic_name)
        if topic is not None:
            numbers = {part.partition_index for part in asked.partitions if _exists(topic, part.partition_index)}
            found[topic.topic_id] = SharedTopic(topic.name, tuple(sorted(numbers)))
    return found


def _exists(topic: TopicState, number: int) -> bool:
    return 0 <= number < len(topic.partitions)


async def _topic(context: BrokerContext, group_id: str, asked: Any) -> Fields:
    topic = context.image().topics.get(asked.topic_name)
    parts = await asyncio.gather(*(_move(context, group_id, topic, part) for part in asked.partitions))
    topic_id = None if topic is None else topic.topic_id
    return {"topic_name": asked.topic_name, "topic_id": topic_id, "partitions": parts}


async def _move(context: BrokerContext, group_id: str, topic: TopicState | None, part: Any) -> Fields:
    number: int = part.partition_index
    error: ErrorCode = ErrorCode.NONE
    text: str | None = None
    if topic is None or not _exists(topic, number):
        error, text = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, NOT_HOSTED
    elif part.start_offset < NO_OFFSET:
        error, text = ErrorCode.INVALID_REQUEST, "The start offset is below -1."
    else:
        try:
            await begin_state(context, SharePartitionKey(group_id, topic.topic_id, number), part.start_offset)
        except KafkaError as failed:
            error, text = failed.code, failed.message or None
    return {"partition_index": number, "error_code": error, "error_message": text}
