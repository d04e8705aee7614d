"""AddPartitionsToTxn (API 24), versions 0 to 5: add partitions to a transaction, or verify that they are in it.

Versions 0 to 3 are producers': all partitions of the request are added, or none. A partition that does not exist is
UNKNOWN_TOPIC_OR_PARTITION and the others are OPERATION_NOT_ATTEMPTED. While the markers of the last transaction are
being written: CONCURRENT_TRANSACTIONS, upon which producers ask again.
From version 4 on the request is a broker's, for several transactions at once, and may only ask (KIP-890):
TRANSACTION_ABORTABLE for a partition that is not part of the transaction. Brokers here ask over gRPC
(`transaction_membership`); it is served for every client that speaks it.
A producer that was fenced is told PRODUCER_FENCED; before version 2 INVALID_PRODUCER_EPOCH.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.transaction_requests import answer_for_partitions
from fencepost.server.transactions import EPOCH_PER_TRANSACTION, AddRequest

BROKERS_SINCE = 4
FENCED_SINCE = 2


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Answer for one transaction, or for each of several."""
    if version < BROKERS_SINCE:
        request = AddRequest(
            message.v3_and_below_transactional_id,
            message.v3_and_below_producer_id,
            message.v3_and_below_producer_epoch,
            _partitions(message.v3_and_below_topics),
        )
        errors = await answer_for_partitions(context, request, verify_only=False)
        return {"results_by_topic_v3_and_below": _topics(message.v3_and_below_topics, errors, version)}
    return {
        "results_by_transaction": [
            {
                "transactional_id": each.transactional_id,
                "topic_results": _topics(each.topics, await _answer_broker(context, each), version),
            }
            for each in message.transactions
        ]
    }


async def _answer_broker(context: BrokerContext, asked: Any) -> Mapping[TopicPartition, ErrorCode]:
    request = AddRequest(
        asked.transactional_id,
        asked.producer_id,
        asked.producer_epoch,
        _partitions(asked.topics),
        EPOCH_PER_TRANSACTION,
    )
    return await answer_for_partitions(context, request, verify_only=asked.verify_only)


def _partitions(topics: Sequence[Any]) -> list[TopicPartition]:
    return [TopicPartition(topic.name, number) for topic in topics for number in topic.partitions]


def _topics(topics: Sequence[Any], errors: Mapping[TopicPartition, ErrorCode], version: int) -> list[Fields]:
    return [
        {
            "name": topic.name,
            "results_by_partition": [
                {
                    "partition_index": number,
                    "partition_error_code": _told(errors[TopicPartition(topic.name, number)], version),
                }
                for number in topic.partitions
            ],
        }
        for topic in topics
    ]


def _told(error: ErrorCode, version: int) -> ErrorCode:
    is_unknown = error is ErrorCode.PRODUCER_FENCED and version < FENCED_SINCE
    return ErrorCode.INVALID_PRODUCER_EPOCH if is_unknown else error
