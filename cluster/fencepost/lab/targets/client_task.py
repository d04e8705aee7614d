"""Run an asyncio client inside the lab's process, so that it can be paused and killed like a process of its own.

Cancelling a task is not a kill: the client's `finally` blocks would commit offsets and leave the group. So every task
that a client starts is stepped through a gate, and its connections are recorded. A context variable identifies the
client, as in the simulator.
"""

from __future__ import annotations

import asyncio
import types
from collections.abc import Callable, Coroutine, Generator
from contextlib import suppress
from contextvars import ContextVar, copy_context
from typing import Any

from fencepost.client.timing import TIMER_GATE

_CLIENT: ContextVar[ClientTask] = ContextVar("fencepost_client")
_END_S = 5.0
_READ_FIRST_S = 0.005


class ClientTask:
    """A client's main coroutine, with the tasks and connections that it opens."""

    def __init__(self, name: str, main: Coroutine[Any, Any, None]) -> None:
        self.name = name
        self._tasks: dict[asyncio.Task[Any], None] = {}
        self._transports: list[asyncio.Transport] = []
        self._held_timers: list[Callable[[], None]] = []
        self._runnable = asyncio.Event()
        self._runnable.set()
        self._ended = asyncio.Event()
        self._is_disposed = False
        loop = asyncio.get_running_loop()
        _instrument(loop)
        context = copy_context()
        context.run(_CLIENT.set, self)
        context.run(TIMER_GATE.set, self._run_timer)
        self._context = context
        self._main: asyncio.Task[None] = loop.create_task(main, name=name, context=context)
        self._main.add_done_callback(self._exited)

    @property
    def done(self) -> bool:
        """Whether the main coroutine has ended or the client was killed."""
        return self._ended.is_set()

    def _exited(self, main: asyncio.Task[None]) -> None:
        self._ended.set()
        if main.cancelling():  # it was stopped: its background tasks must not run beside its next start
            self.kill()

    def interrupt(self) -> None:
        """Cancel the main coroutine."""
        self._main.cancel()

    async def stop(self) -> None:
        """Cancel the client and wait for it to end. Its exception propagates."""
        self.interrupt()
        await self.wait()

    async def wait(self) -> None:
        """Wait until the main coroutine has ended or the client was killed. Its exception propagates."""
        await self._ended.wait()
        if self._main.done() and not self._main.cancelled():
            self._main.result()

    def kill(self) -> None:
        """Stop the client's tasks permanently, and close its connections."""
        self._runnable.clear()
        self._ended.set()
        for transport in self._open_transports():
            transport.abort()

    def pause(self) -> None:
        """Pause the client's tasks, timers and connections."""
        self._runnable.clear()
        for transport in self._open_transports():
            transport.pause_reading()

    def resume(self) -> None:
        """Resume the client. Buffered data is read before timers fire, or its requests would time out."""
        self._runnable.set()
        for transport in self._open_transports():
            self._context.copy().run(transport.resume_reading)
        held, self._held_timers = self._held_timers, []
        for callback in held:
            self._main.get_loop().call_later(_READ_FIRST_S, self._run_timer, callback, context=self._context.copy())

    def _run_timer(self, callback: Callable[[], None]) -> None:
        if self._runnable.is_set():
            callback()
        else:
            self._held_timers.append(callback)

    def _open_transports(self) -> list[asyncio.Transport]:
        return [transport for transport in self._transports if not transport.is_closing()]

    async def end(self) -> None:
        """Dispose of all the client's tasks when the cluster shuts down."""
        if self._runnable.is_set():
            self.interrupt()
            await asyncio.wait([self._main], timeout=_END_S)
        self.kill()
        self._is_disposed = True
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(self._main, *self._tasks, return_exceptions=True)

    def adopt_task(self, coroutine: Coroutine[Any, Any, Any], **options: Any) -> asyncio.Task[Any]:
        """Create a task that runs only while the client does."""

        async def gated() -> Any:
            return await self._step_through(coroutine)

        def forget(task: asyncio.Task[Any]) -> None:
            del self._tasks[task]
            with suppress(RuntimeError, asyncio.CancelledError):  # a killed coroutine's clean-up tried to await
                coroutine.close()

        task = asyncio.Task(gated(), **options)
        self._tasks[task] = None
        task.add_done_callback(forget)
        return task

    def adopt_connection(self, transport: asyncio.Transport) -> None:
        """Record a connection, so that a kill closes it."""
        self._transports = [*self._open_transports(), transport]

    @types.coroutine
    def _step_through(self, coroutine: Coroutine[Any, Any, Any]) -> Generator[Any, Any, Any]:
        advance: Callable[[Any], Any] = coroutine.send
        value: Any = None
        while True:
            while not self._runnable.is_set():
                if self._is_disposed:
                    raise asyncio.CancelledError
                try:
                    yield from self._runnable.wait().__await__()
                except asyncio.CancelledError as error:  # delivered when the client runs again
                    advance, value = coroutine.throw, error
            try:
                awaited = advance(value)
            except StopIteration as returned:
                return returned.value
            try:
                advance, value = coroutine.send, (yield awaited)
            except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001 - forwarded to the coroutine
                advance, value = coroutine.throw, error


def _create_task(loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> asyncio.Task[Any]:
    context = options.get("context")
    client = _CLIENT.get(None) if context is None else context.get(_CLIENT)
    if client is None:
        return asyncio.Task(coroutine, loop=loop, **options)
    return client.adopt_task(coroutine, loop=loop, **options)


def _instrument(loop: asyncio.AbstractEventLoop) -> None:
    """Make a loop attribute new tasks and connections to the client that opens them."""
    if loop.get_task_factory() is _create_task:
        return
    loop.set_task_factory(_create_task)
    connect = loop.create_connection

    async def create_connection(*arguments: Any, **options: Any) -> Any:
        transport, protocol = await connect(*arguments, **options)
        if (client := _CLIENT.get(None)) is not None:
            client.adopt_connection(transport)
        return transport, protocol

    vars(loop)["create_connection"] = create_connection
