"""Turns a forgotten `await` into an error. Python only warns, so the test would pass without its fault or check."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar, cast

C = TypeVar("C", bound=Coroutine[Any, Any, Any])
M = TypeVar("M", bound=Callable[..., Coroutine[Any, Any, Any]])


class Unawaited:
    """The coroutines that an API has returned, and that have not started."""

    def __init__(self) -> None:
        self._calls: list[tuple[str, Coroutine[Any, Any, Any]]] = []

    def track(self, call: str, coroutine: C) -> C:
        """Track a coroutine, and return it."""
        self._calls = [*self._unstarted(), (call, coroutine)]
        return coroutine

    def take_error(self) -> RuntimeError | None:
        """Return an error for the first call that was never awaited, and clear the tracked calls."""
        missed, self._calls = self._unstarted(), []
        return RuntimeError(f"`{missed[0][0]}` had no effect, because it was never awaited.") if missed else None

    def _unstarted(self) -> list[tuple[str, Coroutine[Any, Any, Any]]]:
        return [call for call in self._calls if inspect.getcoroutinestate(call[1]) == inspect.CORO_CREATED]


def must_await(method: M) -> M:
    """Track the calls of an async method in its object's `unawaited`."""

    @functools.wraps(method)
    def call(self: Any, *arguments: Any, **keywords: Any) -> Any:
        return self.unawaited.track(f"{method.__name__}()", method(self, *arguments, **keywords))

    return cast(M, call)
