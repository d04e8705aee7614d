"""An HTTP API that Fencepost serves in place of a payment or mail provider. Each request that it accepts is an output.

A sink stands behind the proxy of a dependency, which can reset connections, hold requests and lose responses. The sink
adds one fault of its own:

    kill: payments-errors    Requests get status 503, and have no effect.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import closing, suppress

import h11

from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.contract import Sink
from fencepost.service.processes.proxy import Address, ToggleTarget
from fencepost.service.recording.fields import field_text
from fencepost.service.recording.records import ServiceRecord

_CHUNK_BYTES = 1 << 16
_BODY_BYTES_MAX = 8 << 20
_NO_CONTENT, _TOO_LARGE, _UNAVAILABLE = 204, 413, 503
_READ_ONLY = (b"GET", b"HEAD", b"OPTIONS")
_NOT_RECORDED = (b"authorization", b"proxy-authorization", b"cookie", b"x-api-key")
"""A recording is often uploaded from CI, so it must not hold the service's credentials."""


class HttpSink:
    """An output has the request's method and path as its key, and the sink's name as its topic."""

    def __init__(self, name: str, settings: Sink) -> None:
        self.name = name
        self.errors = ToggleTarget()
        self._settings = settings
        self.on_request: Callable[[ServiceRecord], None] | None = None
        self.on_response: Callable[[ServiceRecord, int, bool], None] | None = None
        """Called with every request, its status, and whether it took effect."""
        self._count = 0
        self._rejected = 0
        self._keys: set[str] = set()
        self._server: asyncio.Server | None = None
        self._connections: set[asyncio.Task[None]] = set()

    @property
    def hits(self) -> int:
        """The requests that the active fault has rejected."""
        return 0 if self.errors.state == "running" else self._rejected

    async def listen(self, address: Address) -> Address:
        """Accept connections, and return the address with its port. Raises LabError."""
        try:
            self._server = await asyncio.start_server(self._accept, *address)
        except OSError as error:
            cause = f"Fencepost cannot serve {self.name} on {address}: {error.strerror or error}."
            raise LabError(cause, "Run the test again.") from None
        return Address(address.host, self._server.sockets[0].getsockname()[1])

    async def close(self) -> None:
        """Stop listening, and close all connections."""
        if self._server is not None:
            self._server.close()
        if open_connections := [task for task in self._connections if task.cancel()]:
            await asyncio.wait(open_connections)

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.create_task(self._serve(reader, writer))
        self._connections.add(task)
        task.add_done_callback(self._connections.discard)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connection = h11.Connection(h11.SERVER)
        # A request that a fault cuts short, or that is not HTTP, has no effect.
        with closing(writer), suppress(OSError, h11.RemoteProtocolError):
            while isinstance(request := await _next_event(connection, reader), h11.Request):
                if connection.they_are_waiting_for_100_continue:
                    writer.write(connection.send(h11.InformationalResponse(status_code=100, headers=[])))
                body = bytearray()
                while isinstance(part := await _next_event(connection, reader), h11.Data):
                    body += part.data if len(body) <= _BODY_BYTES_MAX else b""
                status = self._handle(request, bytes(body))
                has_body = status == self._settings.status and status != _NO_CONTENT
                content = self._settings.body.encode() if has_body else b""
                headers = [("content-type", "application/json"), ("content-length", str(len(content)))]
                response = connection.send(h11.Response(status_code=status, headers=headers))
                response += connection.send(h11.Data(data=b"" if request.method == b"HEAD" else content))
                writer.write(response + connection.send(h11.EndOfMessage()))
                await writer.drain()
                if connection.our_state is not h11.DONE or connection.their_state is not h11.DONE:
                    return
                connection.start_next_cycle()

    def _handle(self, request: h11.Request, body: bytes) -> int:
        """Apply a request, and return the status of its response."""
        headers = tuple((name.decode(), value) for name, value in request.headers if name not in _NOT_RECORDED)
        output = ServiceRecord(b"%s %s" % (request.method, request.target), body, headers, self.name, 0, self._count)
        status = self._apply(request, output)
        if self.on_response is not None:
            self.on_response(output, status, self._count > output.offset)
        return status

    def _apply(self, request: h11.Request, output: ServiceRecord) -> int:
        if self.errors.state != "running":
            self._rejected += 1
            return _UNAVAILABLE
        self._rejected = 0
        if len(output.value or b"") > _BODY_BYTES_MAX:
            return _TOO_LARGE
        name = self._settings.idempotency_key
        key = field_text(output, name) if name else None
        if request.method not in _READ_ONLY and key not in self._keys:
            self._count += 1
            self._keys.update([key] if key else [])
            if self.on_request is not None:  # a request of the set-up command is not the service's output
                self.on_request(output)
        return self._settings.status


async def _next_event(connection: h11.Connection, reader: asyncio.StreamReader) -> object:
    while (event := connection.next_event()) is h11.NEED_DATA:
        connection.receive_data(await reader.read(_CHUNK_BYTES))
    return event
