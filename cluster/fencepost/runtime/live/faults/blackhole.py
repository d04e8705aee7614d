"""Applies `blackhole` to a connection between nodes, in the process that opened it.

The real calls of a silenced channel are cancelled, and replaced by calls that send and receive nothing.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Generator
from typing import Any
from weakref import WeakSet

import grpc
import grpc.aio

from fencepost.runtime.live.faults.link_table import LinkTable
from fencepost.server.node.waiting.idle_timeout import reraise_if_task_cancelled
from fencepost.server.node.waiting.shared_future import result_of

_READY = grpc.ChannelConnectivity.READY


class ChannelBlackhole:
    """Follows the blackhole faults of one channel. A fault silences it only if it is connected at that time."""

    def __init__(self, table: LinkTable, peer: str, channel: grpc.aio.Channel) -> None:
        self._table = table
        self._ends = (table.name, peer)
        self._channel: grpc.aio.Channel | None = channel
        self._active = table.blackholes(*self._ends)
        self._calls: WeakSet[_Call] = WeakSet()
        self.silenced_by: dict[str, bool] = {}
        table.watch(self)

    def wrap(self, method: Callable[..., Any], *, awaits_response: bool) -> Callable[..., Any]:
        """Return an RPC method whose calls can be silenced. `awaits_response` is false for a one-way stream."""

        def start(*request: Any, timeout: float | None = None, **options: Any) -> _Call:
            real = None if self.silenced_by else method(*request, timeout=timeout, **options)
            call = _Call(real, timeout, self._count_hit, awaits_response=awaits_response)
            self._calls.add(call)
            return call

        return start

    def rules_changed(self) -> None:
        """Fall silent under a new fault, and fail all calls once the faults have ended with a reset."""
        before, self._active = self._active, self._table.blackholes(*self._ends)
        new = {fault: stays_silent for fault, stays_silent in self._active.items() if fault not in before}
        if new and self._channel is not None and self._channel.get_state() is _READY:
            self.silenced_by |= new
            for call in list(self._calls):
                call.silence()
        elif self._table.has_reset(self.silenced_by):
            self.silenced_by = {}
            for call in list(self._calls):
                call.end(grpc.StatusCode.UNAVAILABLE)

    def close(self) -> None:
        """Cancel the silent calls. The channel cancels the real ones."""
        self._channel = None
        for call in list(self._calls):
            call.end(grpc.StatusCode.CANCELLED)

    def _count_hit(self) -> None:
        for fault in self.silenced_by.keys() & self._active.keys():
            self._table.hits.add(fault, self._ends)


class _Call:
    """A grpc.aio call. Once it is silent, it ends only by its deadline, a cancellation or a reset."""

    def __init__(
        self, real: Any, timeout_s: float | None, count_hit: Callable[[], None], *, awaits_response: bool
    ) -> None:
        self._real = real
        self._loop = asyncio.get_running_loop()
        self._deadline_s = None if timeout_s is None else self._loop.time() + timeout_s
        self._count_hit = count_hit
        self._awaits_response = awaits_response
        self._silence: asyncio.Future[grpc.StatusCode] | None = None  # resolves to the status of a silent call
        if real is None:
            self.silence()

    def silence(self) -> None:
        if self._silence is not None or (self._real is not None and self._real.done()):
            return
        self._silence = self._loop.create_future()
        if self._deadline_s is not None:
            self._loop.call_at(self._deadline_s, self.end, grpc.StatusCode.DEADLINE_EXCEEDED)
        if self._real is not None:
            self._real.cancel()

    def end(self, code: grpc.StatusCode) -> bool:
        """End the call if it is silent and in progress, and return whether it was."""
        if self._silence is None or self._silence.done():
            return False
        self._silence.set_result(code)
        return True

    def __await__(self) -> Generator[Any, None, Any]:
        return self.read(is_stream=False).__await__()

    async def __aiter__(self) -> AsyncIterator[Any]:
        while (response := await self.read()) is not grpc.aio.EOF:
            yield response

    async def read(self, *, is_stream: bool = True) -> Any:
        """Return the next response of a stream, or the only response of another call."""
        if self._silence is None:
            try:
                return await (self._real.read() if is_stream else self._real)
            except (asyncio.CancelledError, grpc.aio.AioRpcError) as error:
                self._reraise_unless_silenced(error)
        if self._awaits_response:
            self._count_hit()
        raise await self._error()

    async def write(self, request: Any) -> None:
        if self._silence is None:
            try:
                await self._real.write(request)
            except (asyncio.CancelledError, asyncio.InvalidStateError, grpc.aio.AioRpcError) as error:
                self._reraise_unless_silenced(error)
        elif self._silence.done():
            raise await self._error()
        else:
            self._count_hit()

    async def done_writing(self) -> None:
        if self._silence is None:
            await self._real.done_writing()

    async def code(self) -> Any:
        code = await self._real.code() if self._silence is None else None
        return code if self._silence is None else await result_of(self._silence)

    def cancel(self) -> bool:
        return self._real.cancel() if self._silence is None else self.end(grpc.StatusCode.CANCELLED)

    def done(self) -> bool:
        return self._real.done() if self._silence is None else self._silence.done()

    def add_done_callback(self, callback: Callable[[Any], None]) -> None:
        def on_real_call_done(_call: Any) -> None:
            if self._silence is None:
                callback(self)
            else:
                self._silence.add_done_callback(lambda _code: callback(self))

        if self._silence is None:
            self._real.add_done_callback(on_real_call_done)
        else:
            on_real_call_done(None)

    def _reraise_unless_silenced(self, error: BaseException) -> None:
        if self._silence is None:
            raise error
        if isinstance(error, asyncio.CancelledError):
            reraise_if_task_cancelled(error)

    async def _error(self) -> BaseException:
        """Wait for the end of a silent call, and return what gRPC would raise."""
        code = await self.code()
        if code is grpc.StatusCode.CANCELLED:
            return asyncio.CancelledError()
        empty = grpc.aio.Metadata()
        return grpc.aio.AioRpcError(code, empty, empty, details="a blackhole fault silenced the connection")
