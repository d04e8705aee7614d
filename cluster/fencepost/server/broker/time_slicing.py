"""Serves long-running requests in time slices, so that they do not block other clients.

The connection of such a request serves nothing else meanwhile, so that its requests are carried out in their order.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TypeVar

from fencepost.base.long_work import LongWork
from fencepost.protocol.wire import Fields, Message, decode_request, encode_response
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.request import Request, Serve, Slot

T = TypeVar("T")

PARTITIONS_PER_TURN = 100
"""How many partitions a request may ask about in one turn."""

LongHandler = Callable[[BrokerContext, int, Message], LongWork[Fields]]
"""A `Handler` that stops where others may go on."""


def serve_in_turns(context: BrokerContext, slot: Slot, work: LongWork[T], done: Callable[[T], None]) -> None:
    """Do a request's work up to its first pause, the rest in later turns of the loop; `done` gets the result."""
    try:
        next(work)
    except StopIteration as end:
        done(end.value)
        return
    let_go = slot.hold()

    async def go_on() -> None:
        is_done = False
        try:
            done(await run_time_sliced(work))
            is_done = True
        finally:
            if not is_done:
                slot.refuse("its handler failed")
            let_go()

    context.spawn(go_on())


async def run_time_sliced(work: LongWork[T]) -> T:
    """Do long work, and let others go on wherever it pauses."""
    while True:
        try:
            next(work)
        except StopIteration as end:
            result: T = end.value
            return result
        await asyncio.sleep(0)


def answer_in_turns(handler: LongHandler) -> Serve:
    """Make a handler that may take long into one that serves requests."""

    def serve(context: BrokerContext, request: Request, slot: Slot) -> None:
        api_key, version = request.api_key, request.version
        work = handler(context, version, decode_request(api_key, version, request.body))
        serve_in_turns(context, slot, work, lambda reply: slot.answer([encode_response(api_key, version, reply)]))

    return serve
