"""Ends a set of asyncio tasks together, without losing their errors."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any


@asynccontextmanager
async def cancel_on_exit(*tasks: asyncio.Future[Any]) -> AsyncIterator[None]:
    """Cancel and await the tasks when the block ends. Raises the block's error, or else the first of theirs."""
    try:
        yield
    finally:
        for task in tasks:
            task.cancel()
        outcomes = await asyncio.gather(*tasks, return_exceptions=True)
    for outcome in outcomes:
        if isinstance(outcome, Exception):
            raise outcome
