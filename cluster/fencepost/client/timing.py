"""The client's clock, in whole milliseconds, and two ways to wait without polling."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import ContextVar

from fencepost.base.timer_phases import NEW_PROCESS, TimerPhases
from fencepost.base.units import NEVER

TIMER_GATE: ContextVar[Callable[[Callable[[], None]], None]] = ContextVar("timer_gate")
"""If set, alarms run through this function. It lets the lab pause or kill a client that shares its event loop."""

TIMER_PHASES: ContextVar[TimerPhases] = ContextVar("timer_phases", default=NEW_PROCESS)
"""The phases of the clients that are created in this context."""


def now_ms(loop: asyncio.AbstractEventLoop | None = None) -> int:
    """Return the event loop's time. Frequent callers pass the loop, because finding it can take a system call."""
    seconds = (loop or asyncio.get_running_loop()).time()
    return int(seconds * 1000 + 0.001)  # a timer for 7 ms must not read 6.999...


class Alarm:
    """Calls a function at the earliest time that was requested. The function then requests the next call.

    Deadlines usually move later, which costs nothing here: the function runs early, and finds nothing to do.
    """

    def __init__(self, callback: Callable[[], None]) -> None:
        gate = TIMER_GATE.get(None)
        self._callback = callback
        self._fire = self._call if gate is None else lambda: gate(self._call)
        self._loop = asyncio.get_running_loop()
        self._at_ms = NEVER
        self._handle: asyncio.Handle | None = None

    def set(self, at_ms: int) -> None:
        """Call the function at this time or earlier."""
        if at_ms < self._at_ms:
            if self._handle is not None:
                self._handle.cancel()
            self._at_ms = at_ms
            self._handle = self._loop.call_at(at_ms / 1000, self._fire) if at_ms else self._loop.call_soon(self._fire)

    def set_now(self) -> None:
        """Call the function in the event loop's next iteration."""
        self.set(0)

    def close(self) -> None:
        """Never call the function again."""
        if self._handle is not None:
            self._handle.cancel()
        self._at_ms = -NEVER

    def _call(self) -> None:
        if self._at_ms >= 0:
            self._at_ms, self._handle = NEVER, None
            self._callback()


class Signal:
    """Notifies callbacks and waiting tasks that some state has changed."""

    def __init__(self) -> None:
        self.callbacks: list[Callable[[], None]] = []
        self._loop = asyncio.get_running_loop()
        self._waiters: list[asyncio.Future[None]] = []

    def notify(self) -> None:
        """Run the callbacks, and wake every waiting task."""
        for callback in self.callbacks:
            callback()
        for waiter in self._waiters:
            _wake(waiter)

    async def wait(self, deadline_ms: int = NEVER) -> None:
        """Return at the next notification, or at the deadline."""
        waiter: asyncio.Future[None] = self._loop.create_future()
        timer = self._loop.call_at(deadline_ms / 1000, _wake, waiter) if deadline_ms < NEVER else None
        self._waiters.append(waiter)
        try:
            await waiter
        finally:
            self._waiters.remove(waiter)
            if timer is not None:
                timer.cancel()

    async def wait_for(self, condition: Callable[[], object], deadline_ms: int = NEVER) -> bool:
        """Wait until a condition holds. Return False if it does not by the deadline."""
        while not condition():
            if now_ms(self._loop) >= deadline_ms:
                return False
            await self.wait(deadline_ms)
        return True


def _wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)
