"""The result of `kill(...)` and the other fault methods in the asynchronous APIs."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine, Generator
from typing import Any, TypeVar

F = TypeVar("F")


class PendingFault(Coroutine[Any, Any, F]):
    """A coroutine that injects a fault. With `await` the fault stays; `async with` heals it after the block."""

    def __init__(self, inject: Coroutine[Any, Any, F], heal: Callable[[F], Awaitable[None]]) -> None:
        self._inject = inject
        self._heal = heal

    def __await__(self) -> Generator[Any, None, F]:
        return self._inject.__await__()

    def send(self, value: Any) -> Any:
        return self._inject.send(value)

    def throw(self, *error: Any) -> Any:
        return self._inject.throw(*error)

    def close(self) -> None:
        self._inject.close()

    async def __aenter__(self) -> F:
        self._fault = await self._inject
        return self._fault

    async def __aexit__(self, *_: object) -> None:
        await self._heal(self._fault)
