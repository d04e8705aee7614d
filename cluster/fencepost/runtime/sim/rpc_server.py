"""A simulated grpc.aio server, with cancellation and flow control. Generated servicers run unmodified."""

from __future__ import annotations

import asyncio
import inspect
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from typing import Any, NoReturn

from fencepost.base.rpc import StatusCode
from fencepost.runtime.sim.handles import SimTimer
from fencepost.runtime.sim.loop import SimLoop
from fencepost.runtime.sim.machines import Process
from fencepost.runtime.sim.network import End, SimulatedNetwork
from fencepost.runtime.sim.rpc_call import EOF, WINDOW_BYTES, CallOutcome, SimCall, send

OK = StatusCode.OK


class _Aborted(Exception):
    """Ends a handler that has called `abort`. Its arguments are the status code and the details."""


class SimRpcServer:
    """A gRPC server of one process. `listen` replaces grpc.aio's `add_insecure_port` and `start`."""

    def __init__(self, network: SimulatedNetwork, process: Process) -> None:
        self.network = network
        self.methods: dict[str, Any] = {}
        self.is_stopping = False
        self._process = process
        self._port = 0
        self._peers: dict[int, RpcConnection] = {}

    def add_generic_rpc_handlers(self, generic_rpc_handlers: Iterable[Any]) -> None:
        """Do nothing: generated code registers the same handlers by name as well."""

    def add_registered_method_handlers(self, service_name: str, method_handlers: Mapping[str, Any]) -> None:
        """Serve these methods."""
        for name, handler in method_handlers.items():
            self.methods[f"/{service_name}/{name}"] = handler

    def listen(self, port: int) -> None:
        """Accept connections. Raises OSError when the port is taken."""
        self._port = port
        self.network.listen(self._process, port, self._accept)

    def _accept(self, end: End) -> None:
        self._peers[end.number] = RpcConnection(self, end)

    def forget(self, end: End) -> None:
        """Remove a closed connection."""
        self._peers.pop(end.number, None)

    async def stop(self, grace: float | None) -> None:
        """Reject new calls, give running ones `grace` seconds, cancel the rest, and close all connections."""
        self.is_stopping = True
        self.network.stop_listening(self._process, self._port)
        tasks = [call.task for peer in self._peers.values() for call in peer.calls.values()]
        running = [task for task in tasks if task is not None and not task.done()]
        if running and grace:
            await asyncio.wait(running, timeout=grace)
        for task in running:
            task.cancel()
        if running:
            await asyncio.wait(running)
        for peer in list(self._peers.values()):
            peer.end.reset()
        self._peers.clear()


class RpcConnection:
    """One client's connection and its calls, by number. Incoming messages are dispatched to its methods."""

    def __init__(self, server: SimRpcServer, end: End) -> None:
        self.server = server
        self.end = end
        self.calls: dict[int, ServerCall] = {}
        end.carrier = self
        end.pings_peer = True
        end.on_reset = self._lost

    def begin(self, data: bytes, client: SimCall) -> None:
        """Start a call, whose responses go to `client`."""
        call = ServerCall(self, client)
        handler = self.server.methods.get(client.method.path)
        if self.server.is_stopping:
            call.finish(CallOutcome(StatusCode.UNAVAILABLE, "server is stopping"))
        elif handler is None:
            call.finish(CallOutcome(StatusCode.UNIMPLEMENTED, f"Method not found: {client.method.path}"))
        else:
            self.calls[client.number] = call
            call.run(handler, data)

    def half_close(self, _: bytes, number: int) -> None:
        """End a call's request stream."""
        call = self.calls.get(number)
        if call is not None:
            call.requests_ended()

    def cancel(self, _: bytes, number: int) -> None:
        """Cancel a call at the client's request."""
        call = self.calls.get(number)
        if call is not None:
            call.abandon()

    def _lost(self) -> None:
        self.server.forget(self.end)
        for call in list(self.calls.values()):
            call.abandon()


class ServerCall:
    """One RPC from the server's point of view; handlers get it as their context."""

    def __init__(self, connection: RpcConnection, client: SimCall) -> None:
        self.task: asyncio.Task[None] | None = None
        self._connection = connection
        self._client = client
        self._number = client.number
        self._metadata = client.metadata
        self._deadline = client.deadline
        self._loop: SimLoop = connection.server.network.loop
        self._down = connection.end.lane(client.method.api)
        self._handler: Any = None
        self._requests: deque[bytes] = deque()
        self._requests_ended = False
        self._outstanding_bytes = 0
        self._waiters: list[asyncio.Future[None]] = []
        self._is_writer_waiting = False
        self._is_abandoned = False
        self._outcome: CallOutcome | None = None
        self._timer: SimTimer | None = None

    # --- messages from the client ---

    def run(self, handler: Any, first_request: bytes) -> None:
        """Start the handler as a task of the server's process."""
        self._handler = handler
        self.task = self._loop.create_task(self._serve(handler, first_request), name=self._client.method.api)
        if self._deadline is not None:
            self._timer = self._loop.set_timer(self._deadline, self.abandon, (), None)

    def request_arrived(self, data: bytes) -> None:
        """Keep a request until the handler reads it."""
        self._requests.append(data)
        self._wake()

    def requests_ended(self) -> None:
        """Make `read` return EOF after the queued requests."""
        self._requests_ended = True
        self._wake()

    def abandon(self) -> None:
        """Cancel the handler, because the client no longer waits for its response."""
        if self._outcome is None and not self._is_abandoned:
            self._is_abandoned = True
            self._connection.calls.pop(self._number, None)
            if self.task is not None:
                self.task.cancel()

    def response_read(self, size_bytes: int) -> None:
        """Count the bytes that the client has read, and wake a blocked writer. Called in the client's process."""
        self._outstanding_bytes -= size_bytes
        if self._is_writer_waiting and self._outstanding_bytes <= WINDOW_BYTES:
            self._connection.end.peer.lane(self._client.method.api).send(self._wake)

    # --- running the handler ---

    async def _serve(self, handler: Any, first_request: bytes) -> None:
        outcome, response = CallOutcome(StatusCode.CANCELLED, "cancelled"), b""
        try:
            requests = self._iterate() if handler.request_streaming else handler.request_deserializer(first_request)
            result = function_of(handler)(requests, self)
            if handler.response_streaming and hasattr(result, "__aiter__"):
                async for message in result:
                    await self.write(message)
            elif handler.response_streaming or inspect.isawaitable(result):
                result = await result
            if not handler.response_streaming:
                response = bytes(handler.response_serializer(result))
            outcome = CallOutcome(OK)
        except _Aborted as aborted:
            outcome = CallOutcome(*aborted.args)
        except asyncio.CancelledError:
            if not self._is_abandoned and not self._connection.server.is_stopping:
                raise
        except Exception as error:  # noqa: BLE001  # as grpc.aio: the client gets UNKNOWN
            outcome = CallOutcome(StatusCode.UNKNOWN, f"Unexpected {type(error)}: {error}")
            self._loop.call_exception_handler({"message": f"handler of {handler_name(handler)}", "exception": error})
        finally:
            self.finish(outcome, response)

    def finish(self, outcome: CallOutcome, response: bytes = b"") -> None:
        """Send the status, unless the client is gone."""
        self._outcome = outcome
        self._connection.calls.pop(self._number, None)
        if self._timer is not None:
            self._timer.cancel()
        if not self._is_abandoned and self._connection.end.is_open:
            is_unary = not self._client.method.response_streaming
            send(self._down, self._client.end_arrived, response, outcome, is_independent=is_unary)

    async def _iterate(self) -> AsyncIterator[Any]:
        while (request := await self.read()) is not EOF:
            yield request

    # --- the part of the grpc.aio interface that handlers use ---

    async def read(self) -> Any:
        """Return the next request, or EOF after the last."""
        while not self._requests:
            if self._requests_ended:
                return EOF
            await self._waiter()
        data = self._requests.popleft()
        self._client.outstanding_bytes -= len(data)
        if self._client.is_writer_waiting and self._client.outstanding_bytes <= WINDOW_BYTES:
            self._down.send(self._client.window_opened)
        return self._handler.request_deserializer(data)

    async def write(self, message: Any) -> None:
        """Send a response; wait while the client does not keep up."""
        data = bytes(self._handler.response_serializer(message))
        self._outstanding_bytes += len(data)
        send(self._down, self._client.message_arrived, data)
        while self._outstanding_bytes > WINDOW_BYTES:
            self._is_writer_waiting = True
            await self._waiter()
        self._is_writer_waiting = False

    async def abort(self, code: StatusCode, details: str = "") -> NoReturn:
        """End the call with a status."""
        assert code is not OK, "cannot abort with status OK"
        raise _Aborted(code, details)

    def invocation_metadata(self) -> Any:
        """Return the metadata that the client sent."""
        return tuple(self._metadata)

    # --- internals ---

    def _waiter(self) -> asyncio.Future[None]:
        waiter: asyncio.Future[None] = asyncio.Future(loop=self._loop)  # never put in a set, so it needs no fixed hash
        self._waiters.append(waiter)
        return waiter

    def _wake(self) -> None:
        waiters, self._waiters = self._waiters, []
        for waiter in waiters:
            if not waiter.done():
                waiter.set_result(None)


def function_of(handler: Any) -> Callable[..., Any]:
    """Return the servicer's method that a handler wraps."""
    function = handler.unary_unary or handler.unary_stream or handler.stream_unary or handler.stream_stream
    assert function is not None
    return function  # type: ignore[no-any-return]  # handlers are namedtuples of generated code


def handler_name(handler: Any) -> str:
    """Return the servicer's method name, for error reports."""
    return getattr(function_of(handler), "__qualname__", "a servicer")
