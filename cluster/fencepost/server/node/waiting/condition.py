"""A lock-free condition variable with a timeout, for one event loop.

An Event under `asyncio.timeout` cancels the task on expiry, which costs several times as much on this hot path.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable


class Condition:
    """`notify_all` wakes all current waiters."""

    def __init__(self) -> None:
        self._waiting: list[asyncio.Future[bool]] = []

    def notify_all(self) -> None:
        """Wake all current waiters in arrival order."""
        waiting, self._waiting = self._waiting, []
        for waiter in waiting:
            _wake(waiter, True)

    async def wait(self, timeout_ms: float | None = None) -> bool:
        """Return True when notified, False after `timeout_ms`."""
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[bool] = loop.create_future()
        self._waiting.append(waiter)
        timer = None if timeout_ms is None else loop.call_later(timeout_ms / 1000, _wake, waiter, False)
        try:
            return await waiter
        finally:
            if waiter in self._waiting:
                self._waiting.remove(waiter)
            if timer is not None:
                timer.cancel()

    async def wait_for(self, predicate: Callable[[], bool], timeout_ms: float | None = None) -> bool:
        """Wait until `predicate` is true, checking now and on each notification. Return False on timeout."""
        loop = asyncio.get_running_loop()
        deadline_s = None if timeout_ms is None else loop.time() + timeout_ms / 1000
        while not predicate():
            remaining_ms = None if deadline_s is None else (deadline_s - loop.time()) * 1000
            if remaining_ms is not None and remaining_ms <= 0:
                return False
            await self.wait(remaining_ms)
        return True


def _wake(waiter: asyncio.Future[bool], was_notified: bool) -> None:
    if not waiter.done():
        waiter.set_result(was_notified)
