"""WriteTxnMarkers (API 27), versions 0 to 2: end transactions in partitions that this broker leads.

Kafka's coordinators send this request. Coordinators here use gRPC, so it only serves admins that abort a hanging
transaction (KIP-664). The response waits until the markers are committed. Version 2 adds the transaction version, which
determines whether the marker must bump the epoch (KIP-890).

The partition errors are UNKNOWN_TOPIC_OR_PARTITION without a local replica, NOT_LEADER_OR_FOLLOWER,
INVALID_PRODUCER_EPOCH for a stale producer epoch, and TRANSACTION_COORDINATOR_FENCED for a stale coordinator epoch.
"""

from __future__ import annotations

from fencepost.base.ids import TopicPartition
from fencepost.protocol.records import EndMarker
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.transactions.requests import write_markers
from fencepost.server.transactions import EPOCH_PER_TRANSACTION


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    return {"markers": [await _write_marker(context, entry) for entry in message.markers]}


async def _write_marker(context: BrokerContext, entry: Message) -> Fields:
    marker = EndMarker(entry.producer_id, entry.producer_epoch, entry.transaction_result, entry.coordinator_epoch)
    partitions = [TopicPartition(topic.name, number) for topic in entry.topics for number in topic.partition_indexes]
    is_strict = getattr(entry, "transaction_version", 0) >= EPOCH_PER_TRANSACTION
    errors = await write_markers(context, marker, list(dict.fromkeys(partitions)), is_strict)
    return {
        "producer_id": entry.producer_id,
        "topics": [
            {
                "name": topic.name,
                "partitions": [
                    {"partition_index": number, "error_code": errors[TopicPartition(topic.name, number)]}
                    for number in topic.partition_indexes
                ],
            }
            for topic in entry.topics
        ],
    }
