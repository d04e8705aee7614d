"""Serves long-running requests in time slices, so that they do not block other clients.

The request's connection processes nothing else meanwhile, so that its requests take effect in order.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TypeVar

from fencepost.protocol.long_work import LongWork
from fencepost.protocol.wire import Fields, Message, decode_request, encode_response
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.requests.request import Request, ResponseSlot, Serve

T = TypeVar("T")

PARTITIONS_PER_SLICE = 100
"""How many partitions a request processes before it yields to the event loop."""

LongHandler = Callable[[BrokerContext, int, Message], LongWork[Fields]]
"""A `Handler` that is a generator, and yields between time slices."""


def start_time_sliced(context: BrokerContext, slot: ResponseSlot, work: LongWork[None]) -> None:
    """Run the first slice of a request now, and the rest in later loop iterations."""
    try:
        next(work)
    except StopIteration:
        return
    release = slot.hold()

    async def resume() -> None:
        is_done = False
        try:
            await run_time_sliced(work)
            is_done = True
        finally:
            if not is_done:
                slot.close_on_error("a request was cancelled or its handler failed")
            release()

    context.spawn(resume())


async def run_time_sliced(work: LongWork[T]) -> T:
    """Run a generator to completion, yielding to the event loop between its slices."""
    while True:
        try:
            next(work)
        except StopIteration as end:
            result: T = end.value
            return result
        await asyncio.sleep(0)


def serve_time_sliced(handler: LongHandler) -> Serve:
    """Adapt a long-running handler to `Serve`."""

    def respond(context: BrokerContext, request: Request, slot: ResponseSlot) -> LongWork[None]:
        api_key, version = request.api_key, request.version
        response = yield from handler(context, version, decode_request(api_key, version, request.body))
        slot.respond([encode_response(api_key, version, response)])

    return lambda context, request, slot: start_time_sliced(context, slot, respond(context, request, slot))
