"""Read the outcome of an application's future without changing what asyncio logs about it."""

from __future__ import annotations

import asyncio
from typing import Any


def error_of(future: asyncio.Future[Any]) -> BaseException | None:
    """Return the error of a finished future, which is CancelledError if it was cancelled.

    `exception()` would suppress asyncio's warning that the application never retrieved the error. So it is called only
    if the attribute behind it, which both of CPython's implementations have, is missing or empty.
    """
    if future.cancelled():
        return asyncio.CancelledError()
    return getattr(future, "_exception", None) or future.exception()
