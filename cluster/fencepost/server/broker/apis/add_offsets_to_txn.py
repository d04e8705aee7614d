"""AddOffsetsToTxn (API 25), versions 0 to 4: add a group's offsets to a transaction.

The partition of `__consumer_offsets` in which the group lies becomes part of the transaction, as by
AddPartitionsToTxn. The topic is created when there is none. Producers with transaction.version 2 leave this request
out (KIP-890): TxnOffsetCommit does both. Version 2 says PRODUCER_FENCED where older ones say INVALID_PRODUCER_EPOCH.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import CONSUMER_OFFSETS
from fencepost.server.broker.topic_creation import ensure_topic
from fencepost.server.broker.transaction_requests import answer_for_partitions
from fencepost.server.transactions import AddRequest

FENCED_SINCE = 2


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Add the group's partition."""
    await ensure_topic(context, CONSUMER_OFFSETS)
    number = CONSUMER_OFFSETS.partition_for(message.group_id, context.image())
    if number is None:
        return {"error_code": ErrorCode.COORDINATOR_NOT_AVAILABLE}
    partition = TopicPartition(CONSUMER_OFFSETS.name, number)
    request = AddRequest(message.transactional_id, message.producer_id, message.producer_epoch, [partition])
    error = (await answer_for_partitions(context, request, verify_only=False))[partition]
    if error is ErrorCode.PRODUCER_FENCED and version < FENCED_SINCE:
        error = ErrorCode.INVALID_PRODUCER_EPOCH
    return {"error_code": error}
