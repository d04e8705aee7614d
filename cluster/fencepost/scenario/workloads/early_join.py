"""A member's part in starting from a group that has been running: it joins during set-up, and works from time 0.

joining   It polls, because rebalances advance only then. Its consumer is suspended: it fetches and commits nothing.
ready     Its group has formed. It has looked up its positions, and waits for time 0.
failed    It got an error. It is stopped, and starts again at time 0, where the run reports what goes wrong.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Any, Literal

POLL_MS = 100
POSITIONS_TIMEOUT_S = 5.0


class EarlyJoin:
    """The state of one member, which the run reads and advances."""

    def __init__(self) -> None:
        self.state: Literal["joining", "ready", "failed"] = "joining"
        self.has_group_formed = False
        self._time_zero = asyncio.Event()

    async def wait_for_time_zero(self, consumer: Any) -> None:
        """Keep a consumer that has just subscribed in its group, without any work. Raises its library's error."""
        consumer.suspend_work()
        while not self.has_group_formed:
            await consumer.getmany(timeout_ms=POLL_MS)
        with suppress(TimeoutError):  # the lookup continues in the run
            async with asyncio.timeout(POSITIONS_TIMEOUT_S):
                for partition in sorted(consumer.assignment()):
                    await consumer.position(partition)
        await consumer.getmany(timeout_ms=POLL_MS)  # time to connect to the leaders
        if self.state == "joining":  # set-up may have stopped waiting for it
            self.state = "ready"
            await self._time_zero.wait()
            consumer.resume_work()

    def begin_run(self) -> None:
        """Let the member work."""
        self._time_zero.set()
