"""Waits until a restarted broker is back in sync, as an operator does between the restarts of a roll."""

from __future__ import annotations

import asyncio

from fencepost.base.own_clients import OPERATOR
from fencepost.lab.client.kafka_client import KafkaClient, NoResponse
from fencepost.lab.client.security import ClientSecurity
from fencepost.lab.targets.admin_client import client_security
from fencepost.lab.targets.interface import Target
from fencepost.protocol.wire import ApiKey

_POLL_S = 0.5


async def has_rejoined(target: Target, broker: str, within_s: float, security: ClientSecurity | None) -> bool:
    """Wait until a broker is in the ISR of all its partitions. Return False on timeout."""
    with KafkaClient(OPERATOR, security or client_security(target)) as client:
        try:
            async with asyncio.timeout(within_s):
                while not await _is_in_sync(target, client, broker):  # noqa: ASYNC110 - Kafka has no notification
                    await asyncio.sleep(_POLL_S)
        except TimeoutError:
            return False
    return True


async def _is_in_sync(target: Target, client: KafkaClient, broker: str) -> bool:
    """Query the broker itself. After an unclean shutdown, the others list it as in sync until its session expires."""
    request = {"topics": None, "allow_auto_topic_creation": False}
    try:
        metadata = await client.request(target.broker_addresses[broker], ApiKey.METADATA, request)
    except NoResponse:
        return False
    node_id = target.node_ids[broker]
    is_unfenced = any(broker.node_id == node_id for broker in metadata.brokers)
    hosted = (
        partition for topic in metadata.topics for partition in topic.partitions if node_id in partition.replica_nodes
    )
    return is_unfenced and all(node_id in partition.isr_nodes for partition in hosted)
