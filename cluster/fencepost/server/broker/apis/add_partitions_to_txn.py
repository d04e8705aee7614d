"""AddPartitionsToTxn (API 24), versions 0 to 5: add partitions to a transaction, or verify that they are in it.

Producers send versions 0 to 3. All partitions are added, or none: an unknown partition gets UNKNOWN_TOPIC_OR_PARTITION,
and the others OPERATION_NOT_ATTEMPTED. While the previous transaction's markers are being written, the error is
CONCURRENT_TRANSACTIONS, which producers retry.

Kafka's brokers send versions 4 and later, which batch transactions and may only verify (KIP-890). A partition that is
not in the transaction then gets TRANSACTION_ABORTABLE. Brokers here verify over gRPC (`transactions.membership`), but
any client may send these versions.

A fenced producer gets PRODUCER_FENCED, or INVALID_PRODUCER_EPOCH before version 2.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.transactions.requests import add_or_verify_partitions
from fencepost.server.transactions import EPOCH_PER_TRANSACTION, AddRequest

BROKERS_SINCE = 4
FENCED_SINCE = 2


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    if version < BROKERS_SINCE:
        request = AddRequest(
            message.v3_and_below_transactional_id,
            message.v3_and_below_producer_id,
            message.v3_and_below_producer_epoch,
            _partitions(message.v3_and_below_topics),
        )
        errors = await add_or_verify_partitions(context, request, verify_only=False)
        return {"results_by_topic_v3_and_below": _topics(message.v3_and_below_topics, errors, version)}
    return {
        "results_by_transaction": [
            {
                "transactional_id": transaction.transactional_id,
                "topic_results": _topics(transaction.topics, await _handle_transaction(context, transaction), version),
            }
            for transaction in message.transactions
        ]
    }


async def _handle_transaction(context: BrokerContext, transaction: Any) -> Mapping[TopicPartition, ErrorCode]:
    request = AddRequest(
        transaction.transactional_id,
        transaction.producer_id,
        transaction.producer_epoch,
        _partitions(transaction.topics),
        EPOCH_PER_TRANSACTION,
    )
    return await add_or_verify_partitions(context, request, verify_only=transaction.verify_only)


def _partitions(topics: Sequence[Any]) -> list[TopicPartition]:
    return [TopicPartition(topic.name, number) for topic in topics for number in topic.partitions]


def _topics(topics: Sequence[Any], errors: Mapping[TopicPartition, ErrorCode], version: int) -> list[Fields]:
    return [
        {
            "name": topic.name,
            "results_by_partition": [
                {
                    "partition_index": number,
                    "partition_error_code": _client_error(errors[TopicPartition(topic.name, number)], version),
                }
                for number in topic.partitions
            ],
        }
        for topic in topics
    ]


def _client_error(error: ErrorCode, version: int) -> ErrorCode:
    is_too_new = error is ErrorCode.PRODUCER_FENCED and version < FENCED_SINCE
    return ErrorCode.INVALID_PRODUCER_EPOCH if is_too_new else error
