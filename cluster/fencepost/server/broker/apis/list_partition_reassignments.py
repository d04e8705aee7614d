"""ListPartitionReassignments (API 46), version 0: list the reassignments in progress (KIP-455).

A null topic list selects all. Partitions that are unknown or not being reassigned are omitted. As in Kafka, the
request needs an active controller.
"""

from __future__ import annotations

from fencepost.base.errors import KafkaError
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import DEFAULT_TIMEOUT_MS, controller_image


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    try:
        image = await controller_image(context, DEFAULT_TIMEOUT_MS)
    except KafkaError as error:
        return {"error_code": error.code, "error_message": error.message, "topics": []}
    if message.topics is None:
        keys = [key for key, _ in image.partitions()]
    else:
        keys = [TopicPartition(topic.name, number) for topic in message.topics for number in topic.partition_indexes]
    by_topic: dict[str, list[Fields]] = {}
    for key in keys:
        state = image.partition(key)
        if state is not None and (state.adding_replicas or state.removing_replicas):
            by_topic.setdefault(key.topic, []).append(
                {
                    "partition_index": key.partition,
                    "replicas": state.replicas,
                    "adding_replicas": state.adding_replicas,
                    "removing_replicas": state.removing_replicas,
                }
            )
    topics = [{"name": topic, "partitions": partitions} for topic, partitions in by_topic.items()]
    return {"error_message": None, "topics": topics}
