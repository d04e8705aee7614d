"""Awaits a shared future without cancelling it when one waiter is cancelled.

`asyncio.shield` does the same, and since Python 3.14 it reports a failure that comes when all have given up. That is
no news here: a deposed controller fails what it has proposed, a broken disk the syncs under way.
"""

from __future__ import annotations

import asyncio
from typing import Any, TypeVar

_T = TypeVar("_T")


async def result_of(future: asyncio.Future[_T]) -> _T:
    """Return the result of a future, or raise its exception, without cancelling it when this task is cancelled."""
    if not future.done():
        future.add_done_callback(hear_of_failure)
        await asyncio.wait((future,))
    return future.result()


def hear_of_failure(future: asyncio.Future[Any]) -> None:
    """Take note of an exception for which nobody may be waiting, or the loop complains."""
    if not future.cancelled():
        future.exception()
