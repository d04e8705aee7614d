"""Allocates a producer ID from this broker's block, requesting a new block when needed (KIP-730)."""

from __future__ import annotations

import asyncio
import logging

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.errors import KafkaError
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import call_controller
from fencepost.server.broker.forwarding.timeouts import FORWARDING_TIMEOUT_MS, hold_until

log = logging.getLogger(__name__)


async def new_producer_id(context: BrokerContext) -> int | None:
    """Return an unused producer ID; None until a block is allocated. Only the safeguards wait for that."""
    block = context.producer_ids
    producer_id = block.take()
    if block.is_low and block.allocation is None:
        block.allocation = asyncio.Event()
        context.spawn(_allocate(context, block.allocation))
    if producer_id is None and block.allocation is not None and context.configs.flag(SAFEGUARDS):
        await hold_until(block.allocation)
        return block.take()
    return producer_id


async def _allocate(context: BrokerContext, is_done: asyncio.Event) -> None:
    request = controller_pb2.AllocateProducerIdsRequest(broker_id=context.node_id, broker_epoch=context.broker_epoch())
    try:
        response = await call_controller(context, "AllocateProducerIds", request, FORWARDING_TIMEOUT_MS)
        context.producer_ids.refill(response.producer_id_start, response.producer_id_len)
    except KafkaError as error:
        log.warning("could not allocate producer IDs: %s", error)
    finally:
        context.producer_ids.allocation = None
        is_done.set()
