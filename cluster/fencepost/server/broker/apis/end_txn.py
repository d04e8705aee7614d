"""EndTxn (API 26), versions 0 to 5: commit or abort a transaction.

The response is sent once the decision is committed to `__transaction_state`, where it survives any failover. Markers
are written afterwards. Until they are, requests for the next transaction get CONCURRENT_TRANSACTIONS.

A retry gets CONCURRENT_TRANSACTIONS while the markers are being written, and then NONE. A request that conflicts with
the transaction's state gets INVALID_TXN_STATE.

Version 2 returns PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH. Version 5 bumps the producer epoch and returns it,
with a new producer ID if the epoch is exhausted (KIP-890).
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.trace.transactions import TransactionAcknowledged
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.transactions.producer_id_allocation import new_producer_id
from fencepost.server.transactions import EPOCH_PER_TRANSACTION, EndRequest

FENCED_SINCE = 2
EPOCH_RAISED_SINCE = 5


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    if not message.transactional_id:
        return {"error_code": ErrorCode.INVALID_REQUEST}
    bumps_epoch = version >= EPOCH_RAISED_SINCE
    spare = None
    if bumps_epoch and context.transactions.needs_producer_id(message.transactional_id):
        spare = await new_producer_id(context)
    request = EndRequest(
        message.transactional_id,
        message.producer_id,
        message.producer_epoch,
        message.committed,
        EPOCH_PER_TRANSACTION if bumps_epoch else 0,
        -1 if spare is None else spare,
    )
    try:
        response = await context.transactions.decide(
            message.transactional_id, lambda shard, token, now: shard.end(token, request, now)
        )
    except KafkaError as error:
        return {"error_code": error.code}
    error_code = response.error
    partition = context.transactions.partition_for(message.transactional_id)
    if error_code is ErrorCode.NONE and partition is not None and context.tracer.enabled:
        context.tracer.emit(
            TransactionAcknowledged(message.transactional_id, message.producer_id, message.committed, partition)
        )
    if error_code is ErrorCode.PRODUCER_FENCED and version < FENCED_SINCE:
        error_code = ErrorCode.INVALID_PRODUCER_EPOCH
    return {"error_code": error_code, "producer_id": response.producer_id, "producer_epoch": response.epoch}
