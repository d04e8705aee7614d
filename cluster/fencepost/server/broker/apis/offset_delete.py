"""OffsetDelete (API 47), version 0: delete a group's committed offsets (KIP-496).

A subscribed topic gets GROUP_SUBSCRIBED_TO_TOPIC, a group with members that are not consumers NON_EMPTY_GROUP, and an
unknown partition UNKNOWN_TOPIC_OR_PARTITION. Deleting an offset that does not exist succeeds.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    group_id: str = message.group_id
    if not group_id:
        return {"error_code": ErrorCode.INVALID_GROUP_ID}
    image = context.image()
    requested = [
        TopicPartition(topic.name, part.partition_index) for topic in message.topics for part in topic.partitions
    ]
    existing = [key for key in requested if image.partition(key) is not None]
    try:
        errors: ErrorCode | dict[TopicPartition, ErrorCode] = await context.groups.submit(
            group_id, lambda shard, token, now: shard.delete_offsets(token, group_id, existing)
        )
    except KafkaError as error:
        return {"error_code": error.code}
    if isinstance(errors, ErrorCode):
        return {"error_code": errors}

    def error_of(topic: str, number: int) -> ErrorCode:
        return errors.get(TopicPartition(topic, number), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)

    return {
        "topics": [
            {
                "name": topic.name,
                "partitions": [
                    {"partition_index": part.partition_index, "error_code": error_of(topic.name, part.partition_index)}
                    for part in topic.partitions
                ],
            }
            for topic in message.topics
        ]
    }
