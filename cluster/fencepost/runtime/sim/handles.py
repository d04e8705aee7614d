"""The handles that `call_soon` and `call_at` return in the simulator."""

from __future__ import annotations

from collections.abc import Callable
from contextvars import Context
from typing import Any

from msgspec import Struct


class SimHandle(Struct, eq=False):
    """A scheduled callback. Every step needs one, and a struct is built without running Python code."""

    callback: Callable[..., object] | None
    arguments: tuple[Any, ...]
    context: Context

    def cancel(self) -> None:
        """Never run the callback, and release its arguments."""
        self.callback = None
        self.arguments = ()

    def cancelled(self) -> bool:
        return self.callback is None

    def get_context(self) -> Context:
        """Return the context in which the callback runs."""
        return self.context


class SimTimer(SimHandle):
    """A callback to be run at a virtual time. A cancelled one stays in the heap until then."""

    due: float

    def when(self) -> float:
        """Return the time, in seconds of the loop's clock."""
        return self.due
