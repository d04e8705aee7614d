"""The event loop's waiting primitives: conditions, shared futures and idle timeouts."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from fencepost.server.node.waiting.condition import Condition
from fencepost.server.node.waiting.idle_timeout import IdleTimeout
from fencepost.server.node.waiting.shared_future import result_of


def test_notify_all_wakes_current_waiters_in_order() -> None:
    async def main() -> list[tuple[str, bool]]:
        condition = Condition()
        woken: list[tuple[str, bool]] = []

        async def wait(name: str, timeout_ms: float | None) -> None:
            woken.append((name, await condition.wait(timeout_ms)))

        tasks = [
            asyncio.create_task(wait(name, ms)) for name, ms in (("first", None), ("second", 60_000), ("third", 1))
        ]
        await tasks[2]
        condition.notify_all()
        await asyncio.gather(*tasks)
        condition.notify_all()
        return woken

    assert asyncio.run(main()) == [("third", False), ("first", True), ("second", True)]


def test_wait_for_checks_predicate_immediately_and_on_notify_and_times_out() -> None:
    async def main() -> tuple[bool, bool, bool]:
        condition = Condition()
        checks: list[None] = []

        def is_third_check() -> bool:
            checks.append(None)
            return len(checks) == 3

        waiting = asyncio.create_task(condition.wait_for(is_third_check, 60_000))
        for _ in range(2):
            await asyncio.sleep(0)
            condition.notify_all()
        return await condition.wait_for(lambda: True, 0), await waiting, await condition.wait_for(lambda: False, 1)

    assert asyncio.run(main()) == (True, True, False)


def test_cancelled_waiter_does_not_cancel_shared_future_or_log_its_failure() -> None:
    logged: list[dict[str, Any]] = []

    async def main() -> None:
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(lambda _, context: logged.append(context))
        shared: asyncio.Future[int] = loop.create_future()
        waiting = asyncio.create_task(result_of(shared))
        await asyncio.sleep(0)
        waiting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await waiting
        assert not shared.cancelled()
        shared.set_exception(ValueError("no waiter"))
        await asyncio.sleep(0)
        with pytest.raises(ValueError, match="no waiter"):
            await result_of(shared)

    asyncio.run(main())
    assert logged == []


def test_idle_timeout_cancels_call_unless_paused() -> None:
    class Call:
        def __init__(self) -> None:
            self.cancelled = asyncio.Event()

        def cancel(self) -> bool:
            self.cancelled.set()
            return True

    async def main() -> tuple[bool, str]:
        call = Call()
        idle_timeout = IdleTimeout(call, 1)
        idle_timeout.pause()
        await asyncio.sleep(0.01)
        was_cancelled_in_pause = call.cancelled.is_set()
        idle_timeout.reset()
        await call.cancelled.wait()
        return was_cancelled_in_pause, idle_timeout.cancellation_reason(asyncio.CancelledError())

    assert asyncio.run(main()) == (False, "no response within 1 ms")
