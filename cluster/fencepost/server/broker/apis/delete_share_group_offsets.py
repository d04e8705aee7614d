"""DeleteShareGroupOffsets (API 92), version 0: delete an empty share group's offsets for some topics (KIP-932).

A group with members gets NON_EMPTY_GROUP. A topic that does not exist, or that the group has not consumed, gets
UNKNOWN_TOPIC_OR_PARTITION.
"""

from __future__ import annotations

from collections.abc import Mapping

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicId
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.share.group_topics import NOT_HOSTED, change_shared_topics, check_empty, shared_topics
from fencepost.server.broker.share.states import delete_state
from fencepost.server.groups import SharedTopic
from fencepost.server.share import SharePartitionKey


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    try:
        await check_empty(context, message.group_id)
        shared = await shared_topics(context, message.group_id)
    except KafkaError as error:
        return {"error_code": error.code, "error_message": error.message or None, "responses": ()}
    return {
        "responses": [
            await _delete_topic_offsets(context, message.group_id, shared, topic.topic_name) for topic in message.topics
        ]
    }


async def _delete_topic_offsets(
    context: BrokerContext, group_id: str, shared: Mapping[TopicId, SharedTopic], name: str
) -> Fields:
    topic = context.image().topics.get(name)
    if topic is None or topic.topic_id not in shared:
        text = NOT_HOSTED if topic is None else "There is no offset information to delete."
        error = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        return {"topic_name": name, "topic_id": None, "error_code": error, "error_message": text}
    failed: ErrorCode = ErrorCode.NONE
    reason: str | None = None
    try:
        for number in range(len(topic.partitions)):
            await delete_state(context, SharePartitionKey(group_id, topic.topic_id, number))
        await change_shared_topics(context, group_id, {}, removed=(topic.topic_id,))
    except KafkaError as rejection:
        failed, reason = rejection.code, rejection.message or None
    return {"topic_name": name, "topic_id": topic.topic_id, "error_code": failed, "error_message": reason}
