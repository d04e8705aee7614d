"""InitProducerId (API 22), versions 0 to 5: assign a producer ID and epoch (KIP-98).

As in Kafka, a request without a transactional ID always gets a new producer ID with epoch 0. Brokers take IDs from
blocks of a thousand that the controller allocates (KIP-730). While no block is available, the error is
COORDINATOR_LOAD_IN_PROGRESS, which producers retry.

With a transactional ID, the coordinator returns that ID's producer ID and a bumped epoch, which fences the previous
producer. An open transaction is aborted first, and the producer retries on CONCURRENT_TRANSACTIONS. From version 3 on,
a producer may send its current ID and epoch, and gets a bump only if they are the latest (KIP-360). Otherwise the error
is PRODUCER_FENCED, or INVALID_PRODUCER_EPOCH before version 4.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import milliseconds
from fencepost.server.broker.transactions.producer_id_allocation import new_producer_id
from fencepost.server.transactions import InitRequest

NO_ID: Fields = {"producer_id": -1, "producer_epoch": -1}
FENCED_SINCE = 4


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    if (getattr(message, "producer_id", -1) == -1) != (getattr(message, "producer_epoch", -1) == -1):
        return {"error_code": ErrorCode.INVALID_REQUEST, **NO_ID}
    if message.transactional_id is not None:
        return await _init_transactional(context, version, message)
    producer_id = await new_producer_id(context)
    if producer_id is None:
        return {"error_code": ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, **NO_ID}
    return {"producer_id": producer_id, "producer_epoch": 0}


async def _init_transactional(context: BrokerContext, version: int, message: Message) -> Fields:
    transactional_id: str = message.transactional_id
    if not transactional_id:
        return {"error_code": ErrorCode.INVALID_REQUEST, **NO_ID}
    if not 0 < milliseconds(message.transaction_timeout) <= context.configs.integer("transaction.max.timeout.ms"):
        return {"error_code": ErrorCode.INVALID_TRANSACTION_TIMEOUT, **NO_ID}
    spare = None
    if context.transactions.needs_producer_id(transactional_id):
        spare = await new_producer_id(context)
    request = InitRequest(
        transactional_id,
        milliseconds(message.transaction_timeout),
        getattr(message, "producer_id", -1),
        getattr(message, "producer_epoch", -1),
        -1 if spare is None else spare,
        context.transactions.transaction_version(),
    )
    try:
        response = await context.transactions.decide(
            transactional_id, lambda shard, token, now: shard.init_producer_id(token, request, now)
        )
    except KafkaError as error:
        return {"error_code": error.code, **NO_ID}
    error_code = response.error
    if error_code is ErrorCode.PRODUCER_FENCED and version < FENCED_SINCE:
        error_code = ErrorCode.INVALID_PRODUCER_EPOCH
    return {"error_code": error_code, "producer_id": response.producer_id, "producer_epoch": response.epoch}
