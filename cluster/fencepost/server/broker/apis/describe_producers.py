"""DescribeProducers (API 61), version 0: a replica's active producers and their open transactions.

This is used to find hanging transactions (KIP-664). Followers also respond, from their own logs, so that all replicas
on a broker can be inspected. A partition without a local replica gets NOT_LEADER_OR_FOLLOWER, and an illegal topic name
INVALID_TOPIC_EXCEPTION.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import check_topic_name
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.partitions import find_partition
from fencepost.server.storage import ProducerState


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    return {"topics": [_topic(context, topic) for topic in message.topics]}


def _topic(context: BrokerContext, topic: Message) -> Fields:
    try:
        check_topic_name(topic.name)
        if topic.name not in context.image().topics:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "This server does not host this topic-partition.")
    except KafkaError as error:
        failure = {"error_code": error.code, "error_message": error.message}
        return {"name": topic.name, "partitions": [{"partition_index": n, **failure} for n in topic.partition_indexes]}
    return {"name": topic.name, "partitions": [_partition(context, topic.name, n) for n in topic.partition_indexes]}


def _partition(context: BrokerContext, topic: str, number: int) -> Fields:
    partition = find_partition(context, topic, number)
    if isinstance(partition, ErrorCode):
        return {"partition_index": number, "error_code": partition}
    if not partition.is_online:
        return {"partition_index": number, "error_code": ErrorCode.KAFKA_STORAGE_ERROR}
    partition.log.expire_producers(context.clock.wall_ms())
    producers = [_producer(producer_id, state) for producer_id, state in partition.log.producers]
    return {"partition_index": number, "active_producers": producers}


def _producer(producer_id: int, state: ProducerState) -> Fields:
    return {
        "producer_id": producer_id,
        "producer_epoch": state.epoch,
        "last_sequence": state.last_sequence,
        "last_timestamp": state.last_timestamp,
        "coordinator_epoch": state.coordinator_epoch,
        "current_txn_start_offset": state.transaction_start,
    }
