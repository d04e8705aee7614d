"""Awaits a shared future without cancelling it when one waiter is cancelled.

`asyncio.shield` does the same, but since Python 3.14 it logs an exception that arrives after all waiters were
cancelled. Such exceptions are expected here: a deposed controller fails its proposals, and a failed disk fails its
syncs.
"""

from __future__ import annotations

import asyncio
from typing import Any, TypeVar

_T = TypeVar("_T")


async def result_of(future: asyncio.Future[_T]) -> _T:
    """Return the result of a future, or raise its exception, without cancelling it when this task is cancelled."""
    if not future.done():
        future.add_done_callback(retrieve_exception)
        await asyncio.wait((future,))
    return future.result()


def retrieve_exception(future: asyncio.Future[Any]) -> None:
    """Mark the future's exception as retrieved, so that asyncio does not log it if there is no waiter."""
    if not future.cancelled():
        future.exception()
