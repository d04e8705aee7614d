"""Timeouts for delayed produce and fetch requests, on one loop timer.

Nearly all are cancelled, so adding and cancelling must be cheap; Kafka uses a timing wheel for the same reason.
A deadline enters the heap only if it is still pending when the timer next fires.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from heapq import heappop, heappush

from msgspec import Struct

from fencepost.base.ports import Clock

_Pending = dict[int, tuple[int, Callable[[], None]]]
"""The due time and callback of each deadline, by its number. Numbers ascend."""


class Deadline(Struct, eq=False):
    """A handle for one scheduled callback."""

    _pending: _Pending
    _number: int

    def cancel(self) -> None:
        """Cancel the callback. Idempotent."""
        self._pending.pop(self._number, None)


class Deadlines:
    """The deadlines of all delayed requests on one broker."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._pending: _Pending = {}
        self._heap: list[tuple[int, int]] = []  # due times and numbers, possibly of cancelled deadlines
        self._first_unsorted = 0  # deadlines from this number on are not in the heap yet
        self._timer: asyncio.TimerHandle | None = None
        self._timer_ms = 0
        self._next_number = 0

    def __len__(self) -> int:
        return len(self._pending)

    def set(self, delay_ms: int, on_due: Callable[[], None]) -> Deadline:
        """Call `on_due` after `delay_ms`."""
        due_ms = self._clock.monotonic_ms() + max(delay_ms, 0)
        number, self._next_number = self._next_number, self._next_number + 1
        self._pending[number] = (due_ms, on_due)
        if self._timer is None or due_ms < self._timer_ms:
            self._arm(due_ms)
        return Deadline(self._pending, number)

    def close(self) -> None:
        """Cancel all deadlines."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self._pending.clear()
        self._heap.clear()

    def _arm(self, due_ms: int) -> None:
        if self._timer is not None:
            self._timer.cancel()
        # Wait at least 1 ms: the loop's clock may be a fraction ahead of ours, and a zero delay would spin.
        delay_ms = max(due_ms - self._clock.monotonic_ms(), 1)
        self._timer_ms = due_ms
        self._timer = asyncio.get_running_loop().call_later(delay_ms / 1000, self._on_timer)

    def _on_timer(self) -> None:
        self._timer = None
        now_ms = self._clock.monotonic_ms()
        while (earliest := self._earliest()) is not None:  # a callback may set and cancel others
            due_ms, number = earliest
            if due_ms > now_ms:
                self._arm(due_ms)
                return
            _call(self._pending.pop(number)[1])

    def _earliest(self) -> tuple[int, int] | None:
        """Return the due time and number of the next deadline. Of those due at the same time, the oldest is first."""
        pending, heap = self._pending, self._heap
        if self._first_unsorted < self._next_number:
            for number in reversed(pending):
                if number < self._first_unsorted:
                    break
                heappush(heap, (pending[number][0], number))
            self._first_unsorted = self._next_number
        while heap and heap[0][1] not in pending:
            heappop(heap)
        return heap[0] if heap else None


def _call(on_due: Callable[[], None]) -> None:
    """Run one callback. An exception must not keep the others that are due from running."""
    try:
        on_due()
    except Exception as error:  # noqa: BLE001 - reported like an exception in any other loop callback
        asyncio.get_running_loop().call_exception_handler({"message": "a deadline failed", "exception": error})
