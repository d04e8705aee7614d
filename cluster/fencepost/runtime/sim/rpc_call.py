"""The client side of a simulated RPC, with the interface of grpc.aio calls. Messages are always serialized."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable, Generator
from typing import Any
from zlib import crc32

from msgspec import Struct

from fencepost.base.rpc import StatusCode
from fencepost.runtime.links import RAFT_STREAM, discarding_rule, raft_message_name, rules_naming
from fencepost.runtime.sim.handles import SimTimer
from fencepost.runtime.sim.loop import SimLoop
from fencepost.runtime.sim.network import End, Pipe

WINDOW_BYTES = 64 * 1024
"""Bytes of one direction of a call that may be sent and not read before a writer waits (HTTP/2's default window)."""

EOF = object()
"""What `read` returns after the last message of a stream."""


class Method(Struct, frozen=True):
    """The description of one RPC method, from the generated stub."""

    path: str
    serialize: Callable[[Any], bytes]
    deserialize: Callable[[bytes], Any]
    request_streaming: bool
    response_streaming: bool
    api: str
    """The unqualified method name, which link rules match."""


class CallOutcome(Struct, frozen=True):
    """How a call ended."""

    code: StatusCode
    details: str = ""
    is_local_cancellation: bool = False


class SimRpcError(Exception):
    """A call ended with a status other than OK."""

    def __init__(self, outcome: CallOutcome) -> None:
        super().__init__(outcome)
        self._outcome = outcome

    def code(self) -> StatusCode:
        return self._outcome.code

    def details(self) -> str:
        return self._outcome.details


def send(lane: Pipe, deliver: Callable[..., None], data: bytes, *arguments: Any, is_independent: bool = False) -> None:
    """Send bytes over a pipe, and add them to the run's hash."""
    recorder = lane.network.recorder
    if recorder.is_hashing:
        recorder.notes += lane.step_label, crc32(data)
    if lane.link.rules or lane.is_capturing:
        lane.send_message(deliver, data, *arguments, is_independent=is_independent)
    else:
        lane.send(deliver, data, *arguments)


def send_unordered(lane: Pipe, deliver: Callable[..., None], data: bytes, *arguments: Any) -> None:
    """Send an independent message, such as a unary request, which rules may duplicate or reorder."""
    recorder = lane.network.recorder
    if recorder.is_hashing:
        recorder.notes += lane.step_label, crc32(data)
    if not lane.link.rules and not lane.is_capturing:
        lane.send(deliver, data, *arguments)
    elif wait_s := lane.reorder_delay_s():
        # The message has already left, so killing or pausing its sender must not delay it.
        lane.loop.call_later(wait_s, lane.send_unordered, deliver, data, *arguments, context=lane.network.kernel)
    else:
        lane.send_unordered(deliver, data, *arguments)


def deliver_request(data: bytes, end: End, number: int) -> None:
    """Pass a streamed request to its call, unless that has ended. Runs on the server's machine."""
    calls = end.peer.carrier.calls
    if number in calls:
        calls[number].request_arrived(data)


def deliver_to_server(data: bytes, end: End, action: str, *arguments: Any) -> None:
    """Dispatch a message to the server side of its connection. Runs on the server's machine."""
    getattr(end.peer.carrier, action)(data, *arguments)


class SimCall:
    """One RPC from the client's point of view."""

    def __init__(self, loop: SimLoop, method: Method, timeout: float | None, metadata: Any) -> None:
        self.method = method
        self.metadata = tuple(metadata or ())
        self.loop = loop
        self.number = self.loop.next_number()
        self.deadline = None if timeout is None else loop.now + timeout
        self.first_request = b""  # a unary request is sent with the start of the call
        self.outcome: CallOutcome | None = None
        self.is_writer_waiting = False
        self._end: End | None = None
        self._up: Pipe | None = None
        self._waiters: list[asyncio.Future[None]] = []
        self._received: deque[bytes] = deque()
        self.outstanding_bytes = 0
        """Bytes of requests that were sent. The server subtracts those that its handler reads."""
        self._is_done_writing = not method.request_streaming
        self._callbacks: list[Callable[[Any], None]] = []
        self._feeder: asyncio.Task[None] | None = None
        self._timer: SimTimer | None = None
        if self.deadline is not None:
            self._timer = loop.set_timer(self.deadline, self._expire, (), None)

    # --- called by the channel ---

    def begin(self, end: End) -> None:
        """Start the call on an open connection."""
        self._end = end
        self._up = end.lane(self.method.api)
        begin = send if self.method.request_streaming or self.method.response_streaming else send_unordered
        begin(self._up, deliver_to_server, self.first_request, end, "begin", self)
        self._wake()

    def fail(self, code: StatusCode, details: str) -> None:
        """Fail the call locally."""
        self._finish(CallOutcome(code, details))

    # --- messages from the server, handled in the client's process ---

    def message_arrived(self, data: bytes) -> None:
        """Queue a streamed response."""
        if self.outcome is None:
            self._received.append(data)
            self._wake()

    def end_arrived(self, data: bytes, outcome: CallOutcome) -> None:
        """Finish the call with its status and, unless responses are streamed, its response."""
        if not self.method.response_streaming and outcome.code is StatusCode.OK:
            self._received.append(data)
        self._finish(outcome)

    def window_opened(self) -> None:
        """Wake a blocked writer, because the server has read enough."""
        self._wake()

    # --- the grpc.aio interface ---

    def __await__(self) -> Generator[Any, None, Any]:
        return self._response().__await__()

    async def _response(self) -> Any:
        while self.outcome is None:
            await self._wait()
        if self.outcome.code is not StatusCode.OK:
            raise self._error()
        return self.method.deserialize(self._received[0])

    def __aiter__(self) -> AsyncIterator[Any]:
        return self._responses()

    async def _responses(self) -> AsyncIterator[Any]:
        while (response := await self.read()) is not EOF:
            yield response

    async def read(self) -> Any:
        """Return the next response, or EOF after the last. Raises SimRpcError when the call failed."""
        while not self._received:
            if self.outcome is not None:
                if self.outcome.code is StatusCode.OK:
                    return EOF
                raise self._error()
            await self._wait()
        data = self._received.popleft()
        assert self._end is not None
        calls = self._end.peer.carrier.calls
        if self.number in calls:
            calls[self.number].response_read(len(data))
        return self.method.deserialize(data)

    async def write(self, request: Any) -> None:
        """Send a request; wait while the server does not keep up. Raises SimRpcError when the call failed."""
        if self._is_done_writing:
            raise asyncio.InvalidStateError("RPC is half closed after calling done_writing().")
        if self._end is None:
            await self._connected()
        if self.outcome is not None:
            self._raise_when_done()
        assert self._up is not None
        data = self.method.serialize(request)
        is_raft = self.method.api == RAFT_STREAM
        if is_raft and self._up.link.rules and self._divert(self._up, raft_message_name(request), data):
            return
        self.outstanding_bytes += len(data)
        post = send_unordered if is_raft else send
        post(self._up, deliver_request, data, self._end, self.number)
        while self.outstanding_bytes > WINDOW_BYTES and self.outcome is None:
            self.is_writer_waiting = True
            await self._wait()
        self.is_writer_waiting = False
        if self.outcome is not None:
            self._raise_when_done()

    async def done_writing(self) -> None:
        """Half-close the request stream."""
        if not self._is_done_writing:
            await self._connected()
            self._is_done_writing = True
            if self.outcome is None and self._up is not None:
                send(self._up, deliver_to_server, b"", self._end, "half_close", self.number)

    def cancel(self) -> bool:
        """Cancel the call and its handler on the server."""
        if self.outcome is not None:
            return False
        self._abandon(
            CallOutcome(StatusCode.CANCELLED, "Locally cancelled by application!", is_local_cancellation=True)
        )
        return True

    def done(self) -> bool:
        return self.outcome is not None

    def add_done_callback(self, callback: Callable[[Any], None]) -> None:
        if self.outcome is not None:
            callback(self)
        else:
            self._callbacks.append(callback)

    async def code(self) -> StatusCode:
        """Wait for the call to finish and return its status code."""
        return (await self._ended()).code

    # --- internals ---

    def _divert(self, stream: Pipe, name: str, data: bytes) -> bool:
        """Send a Raft message if a rule may single it out, and return whether one may.

        A kind of message that a rule names gets a pipe of its own.
        """
        link = stream.link
        rules = rules_naming(link.rules, link.source, link.target, name)
        if not rules and not stream.network.has_single_message_rules:
            return False
        lane = stream.sender.lane(name) if rules else stream
        if (rule := discarding_rule(rules, link.dice)) is not None:
            lane.discard(rule.fault, self._diverted_arrived, data)
        else:
            lane.last_arrival = max(lane.last_arrival, stream.last_arrival)  # it must not overtake the call's start
            send_unordered(lane, self._diverted_arrived, data)
        return True

    def _diverted_arrived(self, data: bytes) -> None:
        """Deliver a diverted message. It uses the window only now, so that held messages do not block the others."""
        assert self._end is not None
        self.outstanding_bytes += len(data)
        deliver_request(data, self._end, self.number)

    def feed(self, requests: AsyncIterator[Any]) -> None:
        """Send all requests of an iterator, from a task of its own."""
        self._feeder = asyncio.ensure_future(self._feed(requests))

    async def _feed(self, requests: AsyncIterator[Any]) -> None:
        try:
            async for request in requests:
                await self.write(request)
            await self.done_writing()
        except (SimRpcError, asyncio.InvalidStateError):
            pass  # the reader of the responses gets the error

    async def _connected(self) -> None:
        while self._end is None and self.outcome is None:
            await self._wait()

    async def _ended(self) -> CallOutcome:
        while self.outcome is None:
            await self._wait()
        return self.outcome

    async def _wait(self) -> None:
        waiter: asyncio.Future[None] = asyncio.Future(loop=self.loop)  # never put in a set, so it needs no fixed hash
        self._waiters.append(waiter)
        try:
            await waiter
        except asyncio.CancelledError:
            self.cancel()  # as in grpc.aio, cancelling the waiter cancels the call
            raise

    def _wake(self) -> None:
        waiters, self._waiters = self._waiters, []
        for waiter in waiters:
            if not waiter.done():
                waiter.set_result(None)

    def _raise_when_done(self) -> None:
        if self.outcome is not None:
            if self.outcome.code is StatusCode.OK:
                raise asyncio.InvalidStateError("RPC already finished.")
            raise self._error()

    def _error(self) -> BaseException:
        outcome = self.outcome
        assert outcome is not None
        if outcome.is_local_cancellation:
            return asyncio.CancelledError()
        return SimRpcError(outcome)

    def _expire(self) -> None:
        if self.outcome is None:
            self._abandon(CallOutcome(StatusCode.DEADLINE_EXCEEDED, "Deadline Exceeded"))

    def _abandon(self, outcome: CallOutcome) -> None:
        if self._up is not None:
            send(self._up, deliver_to_server, b"", self._end, "cancel", self.number)
        self._finish(outcome)

    def _finish(self, outcome: CallOutcome) -> None:
        if self.outcome is not None:
            return
        self.outcome = outcome
        if self._timer is not None:
            self._timer.cancel()
        if self._feeder is not None and outcome.code is not StatusCode.OK:
            self._feeder.cancel()
        self._wake()
        callbacks, self._callbacks = self._callbacks, []
        for callback in callbacks:
            callback(self)
