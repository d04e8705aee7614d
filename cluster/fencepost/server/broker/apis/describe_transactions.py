"""DescribeTransactions (API 65), version 0: the coordinator's state of transactional IDs (KIP-664).

An unknown ID gets TRANSACTIONAL_ID_NOT_FOUND, and an ID with another coordinator NOT_COORDINATOR.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.transactions import Transaction

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    return {
        "transaction_states": [_describe(context, transactional_id) for transactional_id in message.transactional_ids]
    }


def _describe(context: BrokerContext, transactional_id: str) -> Fields:
    named = {"transactional_id": transactional_id, "transaction_start_time": EPOCH}
    if not transactional_id:
        return {"error_code": ErrorCode.INVALID_REQUEST, **named}
    try:
        transaction = context.transactions.look_up(transactional_id, lambda shard: shard.committed(transactional_id))
    except KafkaError as error:
        return {"error_code": error.code, **named}
    if transaction is None:
        return {"error_code": ErrorCode.TRANSACTIONAL_ID_NOT_FOUND, **named}
    return _described(transaction)


def _described(transaction: Transaction) -> Fields:
    topics: dict[str, list[int]] = {}
    for partition in transaction.partitions:
        topics.setdefault(partition.topic, []).append(partition.partition)
    return {
        "transactional_id": transaction.transactional_id,
        "transaction_state": transaction.state.value,
        "transaction_timeout": timedelta(milliseconds=transaction.timeout_ms),
        "transaction_start_time": EPOCH + timedelta(milliseconds=transaction.start_ms),
        "producer_id": transaction.producer_id,
        "producer_epoch": transaction.epoch,
        "topics": [{"topic": name, "partitions": numbers} for name, numbers in topics.items()],
    }
