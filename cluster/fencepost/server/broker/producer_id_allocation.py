"""Allocates a producer ID from this broker's block, requesting a new block when needed (KIP-730)."""

from __future__ import annotations

import logging

from fencepost.base.errors import KafkaError
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.controller_calls import call_controller

log = logging.getLogger(__name__)

ALLOCATION_TIMEOUT_MS = 5_000


async def new_producer_id(context: BrokerContext) -> int | None:
    """Return an unused producer ID; None if no block can be allocated now."""
    producer_id = context.producer_ids.take()
    return await _from_new_block(context) if producer_id is None else producer_id


async def _from_new_block(context: BrokerContext) -> int | None:
    block = context.producer_ids
    async with block.refilling:  # one request fetches a block for all waiting requests
        producer_id = block.take()
        if producer_id is not None:
            return producer_id
        request = controller_pb2.AllocateProducerIdsRequest(
            broker_id=context.node_id, broker_epoch=context.broker_epoch()
        )
        try:
            response = await call_controller(context, "AllocateProducerIds", request, ALLOCATION_TIMEOUT_MS)
        except KafkaError as error:
            log.warning("could not allocate producer IDs: %s", error)
            return None
        block.refill(response.producer_id_start, response.producer_id_len)
        return block.take()
