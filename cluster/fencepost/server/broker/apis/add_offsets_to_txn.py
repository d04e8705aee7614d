"""AddOffsetsToTxn (API 25), versions 0 to 4: add a group's offsets to a transaction.

Adds the group's partition of `__consumer_offsets` to the transaction, like AddPartitionsToTxn, and creates that topic
if needed. With transaction version 2, producers skip this request, and TxnOffsetCommit adds the partition (KIP-890).
Version 2 returns PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import CONSUMER_OFFSETS
from fencepost.server.broker.forwarding.topic_creation import ensure_topic
from fencepost.server.broker.transactions.requests import add_or_verify_partitions
from fencepost.server.transactions import AddRequest

FENCED_SINCE = 2


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    await ensure_topic(context, CONSUMER_OFFSETS, must_wait=True)  # on Kafka, this request succeeds without the topic
    number = context.groups.partition_for(message.group_id)
    if number is None:
        return {"error_code": ErrorCode.COORDINATOR_NOT_AVAILABLE}
    partition = TopicPartition(CONSUMER_OFFSETS.name, number)
    request = AddRequest(message.transactional_id, message.producer_id, message.producer_epoch, [partition])
    error = (await add_or_verify_partitions(context, request, verify_only=False))[partition]
    if error is ErrorCode.PRODUCER_FENCED and version < FENCED_SINCE:
        error = ErrorCode.INVALID_PRODUCER_EPOCH
    return {"error_code": error}
