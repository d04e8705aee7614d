"""The timeouts of requests that a broker sends to the controller for its clients."""

from __future__ import annotations

import asyncio
from contextlib import suppress

FORWARDING_TIMEOUT_MS = 60_000
"""How long a request is retried. Kafka has no config for this; `controller.socket.timeout.ms` limits each attempt."""

HOLD_MS = 5_000
"""How long a client's request waits for a background request, where it does not get a retriable error at once."""


async def hold_until(is_done: asyncio.Event) -> None:
    """Wait for a background request, for at most `HOLD_MS`. The request continues afterwards."""
    with suppress(TimeoutError):
        async with asyncio.timeout(HOLD_MS / 1000):
            await is_done.wait()
