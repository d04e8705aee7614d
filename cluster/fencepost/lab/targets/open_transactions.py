"""Asks the brokers about the transaction that blocks a partition, as `kafka-transactions find-hanging` does."""

from __future__ import annotations

from contextlib import suppress

from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import READER
from fencepost.lab.client.kafka_client import NoResponse
from fencepost.lab.targets.admin_client import admin_client
from fencepost.lab.targets.interface import Target
from fencepost.protocol.wire import ApiKey, Fields, Message


async def is_blocked_by_ongoing_transaction(target: Target, partition: TopicPartition) -> bool:
    """Whether a coordinator confirms that the oldest open transaction of a partition is still in progress."""
    request = {"topics": [{"name": partition.topic, "partition_indexes": [partition.partition]}]}
    transactions = [
        (producer.current_txn_start_offset, producer.producer_id)
        for response in await _responses(target, ApiKey.DESCRIBE_PRODUCERS, request)
        for topic in response.topics
        for part in topic.partitions
        for producer in part.active_producers
        if producer.current_txn_start_offset >= 0
    ]
    if not transactions:
        return False
    _, producer_id = min(transactions)
    filters = {"state_filters": ["Ongoing"], "producer_id_filters": [producer_id]}
    return any(response.transaction_states for response in await _responses(target, ApiKey.LIST_TRANSACTIONS, filters))


async def _responses(target: Target, api: ApiKey, request: Fields) -> list[Message]:
    """Return the responses of the brokers that respond."""
    responses = []
    with admin_client(target, READER) as client:
        for address in target.broker_addresses.values():
            with suppress(NoResponse):
                responses.append(await client.request(address, api, request, version=0))
    return responses
