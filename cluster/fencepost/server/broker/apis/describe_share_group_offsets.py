"""DescribeShareGroupOffsets (API 90), versions 0 and 1: the start offsets of share groups (KIP-932).

Offsets come from the share coordinator. The offset is -1 if the group has not consumed the partition, or if either does
not exist. A null topic list selects all topics that the group has consumed. Version 1 adds the lag (KIP-1226).
As in Kafka, a partition whose leader is unavailable gets an error in either version.
"""

from __future__ import annotations

import asyncio
from typing import Any

from fencepost.base.errors import KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.share.group_topics import shared_topics
from fencepost.server.broker.share.lag import lag_of
from fencepost.server.broker.share.states import read_state
from fencepost.server.metadata import TopicState
from fencepost.server.share import SharePartitionKey

_READ_ONLY_EPOCH = -1


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    return {"groups": [await _describe(context, group) for group in message.groups]}


async def _describe(context: BrokerContext, group: Any) -> Fields:
    try:
        shared = await shared_topics(context, group.group_id)
    except KafkaError as error:
        message = error.message or None
        return {"group_id": group.group_id, "topics": (), "error_code": error.code, "error_message": message}
    image = context.image()  # read once, because a topic can be recreated while another one's state is being read
    if group.topics is None:
        existing = image.topic_names  # by ID, because a new topic can have a deleted one's name
        requested = {topic.name: list(topic.partitions) for topic_id, topic in shared.items() if topic_id in existing}
    else:
        requested = {str(topic.topic_name): list(topic.partitions) for topic in group.topics}
    return {
        "group_id": group.group_id,
        "topics": [
            await _topic(context, group.group_id, name, image.topics.get(name), numbers)
            for name, numbers in requested.items()
        ],
    }


async def _topic(
    context: BrokerContext, group_id: str, name: str, topic: TopicState | None, numbers: list[int]
) -> Fields:
    parts = await asyncio.gather(*(_partition(context, group_id, topic, number) for number in numbers))
    return {"topic_name": name, "topic_id": None if topic is None else topic.topic_id, "partitions": parts}


async def _partition(context: BrokerContext, group_id: str, topic: TopicState | None, number: int) -> Fields:
    part: Fields = {"partition_index": number, "start_offset": -1, "leader_epoch": 0}
    if topic is None or not 0 <= number < len(topic.partitions):
        return part
    key = SharePartitionKey(group_id, topic.topic_id, number)
    try:
        state = await read_state(context, key, _READ_ONLY_EPOCH)
        lag = await lag_of(context, key, state)
    except KafkaError as error:
        return {**part, "error_code": error.code, "error_message": error.message or None}
    return {**part, "start_offset": state.start_offset, "leader_epoch": max(state.leader_epoch, 0), "lag": lag}
