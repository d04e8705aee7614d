"""Apply link rules to Kafka client connections, between the socket and the broker's protocol.

The layer learns the client ID from the first request and then removes itself. While no rule covers the client, the
broker reads from and writes to the bare transport.
"""

from __future__ import annotations

import asyncio
import struct
from collections.abc import Callable
from typing import Any, cast

from fencepost.runtime.live.faults.link_table import ClientConnection, LinkTable, Outbox

_HELD_BYTES_MAX = 1 << 20
_HEADER = struct.Struct(">ihhih")  # size, API key, API version, correlation id, length of the client id


def linked_factory(
    table: LinkTable, protocol_factory: Callable[[], asyncio.BaseProtocol]
) -> Callable[[], asyncio.BaseProtocol]:
    """Wrap a protocol factory so that its connections apply link rules."""
    return lambda: UnidentifiedConnection(table, protocol_factory())


class UnidentifiedConnection(asyncio.Protocol):
    """The protocol of a new connection until its client ID is known."""

    def __init__(self, table: LinkTable, inner: asyncio.BaseProtocol) -> None:
        self._table = table
        self._inner = inner
        self._first = bytearray()
        self._transport: asyncio.Transport | None = None
        self._linked: LinkedTransport | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Give the broker a transport whose writes can be intercepted."""
        transport = cast(asyncio.Transport, transport)
        self._transport = transport
        self._linked = LinkedTransport(transport)
        self._inner.connection_made(self._linked)

    def data_received(self, data: bytes) -> None:
        """Forward the bytes, and hand the connection to a `LinkFilter` once the client ID has arrived."""
        assert self._transport is not None and self._linked is not None
        self._first += data
        client_id = _client_id(self._first)
        if client_id is None:
            feed(self._inner, data)
            return
        gate = LinkFilter(self._table, client_id, self._transport, self._linked, self._inner)
        if gate.attach():
            gate.data_received(data)
        else:
            feed(self._inner, data)

    def eof_received(self) -> bool | None:
        return _eof(self._inner)

    def connection_lost(self, exc: Exception | None) -> None:
        self._inner.connection_lost(exc)

    def pause_writing(self) -> None:
        self._inner.pause_writing()

    def resume_writing(self) -> None:
        self._inner.resume_writing()


def _client_id(first: bytearray) -> str | None:
    """Return the client ID of the first request: None until it has arrived, and empty if its length is invalid."""
    if len(first) < _HEADER.size:
        return None
    length = _HEADER.unpack_from(first)[4]
    if length <= 0 or length > 1024:
        return ""
    end = _HEADER.size + length
    return first[_HEADER.size : end].decode("utf-8", "replace") if len(first) >= end else None


def feed(protocol: asyncio.BaseProtocol, data: bytes) -> None:
    """Deliver bytes to a plain or buffered protocol, as its transport would."""
    if not isinstance(protocol, asyncio.BufferedProtocol):
        assert isinstance(protocol, asyncio.Protocol)
        protocol.data_received(data)
        return
    left = memoryview(data)
    while left:
        buffer = memoryview(protocol.get_buffer(len(left)))
        size = min(len(buffer), len(left))
        assert size > 0, "get_buffer() returned an empty buffer"
        buffer[:size] = left[:size]
        protocol.buffer_updated(size)
        left = left[size:]


def _eof(protocol: asyncio.BaseProtocol) -> bool | None:
    assert isinstance(protocol, asyncio.Protocol | asyncio.BufferedProtocol)
    return protocol.eof_received()


class LinkedTransport(asyncio.Transport):
    """A transport that writes directly to the socket until a `LinkFilter` intercepts its writes."""

    def __init__(self, bare: asyncio.Transport) -> None:
        super().__init__()
        self.bare = bare
        self.gate: LinkFilter | None = None
        self.reading_paused = False
        self.open()

    def open(self) -> None:
        """Send writes directly to the socket."""
        # Instance attributes take precedence over the class's methods, so this adds no call.
        self.__dict__.update(write=self.bare.write, writelines=self.bare.writelines)

    def hold(self, write: Callable[[Any], None]) -> None:
        """Redirect all writes to `write`."""
        self.__dict__.update(write=write, writelines=lambda chunks: write(b"".join(chunks)))

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return self.bare.get_extra_info(name, default)

    def is_closing(self) -> bool:
        return self.bare.is_closing()

    def close(self) -> None:
        """Close after the delayed bytes have been sent."""
        if self.gate is None or not self.gate.close_later():
            self.bare.close()

    def abort(self) -> None:
        """Close at once."""
        self.bare.abort()

    def pause_reading(self) -> None:
        self.reading_paused = True
        self.bare.pause_reading()

    def resume_reading(self) -> None:
        self.reading_paused = False
        self.bare.resume_reading()


class LinkFilter(asyncio.Protocol):
    """Sits between the socket and the broker while a rule applies to the client."""

    def __init__(
        self,
        table: LinkTable,
        client_id: str,
        bare: asyncio.Transport,
        linked: LinkedTransport,
        inner: asyncio.BaseProtocol,
    ) -> None:
        self._table = table
        self._client_id = client_id
        self._bare = bare
        self._linked = linked
        self._inner = inner
        self._inward = Outbox(table, client_id, table.name, None)
        self._outward = Outbox(table, table.name, client_id, None)
        self._connection = ClientConnection(table, client_id, table.name, bare)
        self._held_bytes = 0
        self._closing = False

    def attach(self) -> bool:
        """Take over from `UnidentifiedConnection`, and return whether bytes must pass through this filter."""
        self._linked.gate = self
        self._table.watch(self)
        self.rules_changed()
        return self._bare.get_protocol() is self

    def rules_changed(self) -> None:
        """Intercept traffic if a rule applies to this client. Stop once none does and the queues are empty."""
        if self._bare.is_closing():
            return
        if self._table.names(self._client_id):
            self._bare.set_protocol(self)
            self._linked.hold(self._write)
        elif self._inward.is_empty and self._outward.is_empty:
            self._bare.set_protocol(self._inner)
            self._linked.open()

    def data_received(self, data: bytes) -> None:
        """Delay or drop the client's bytes according to the rules."""
        if not self._connection.admit(self._client_id):
            return
        self._held_bytes += len(data)
        if self._held_bytes > _HELD_BYTES_MAX:
            self._bare.pause_reading()
        self._inward.post(lambda: self._deliver_inward(data), len(data))

    def _write(self, data: Any) -> None:
        if not self._connection.admit(self._table.name):
            return
        content = bytes(data)  # the broker may reuse its buffer
        self._outward.post(lambda: self._deliver_outward(content), len(content))

    async def _deliver_inward(self, data: bytes) -> None:
        self._held_bytes -= len(data)
        if self._held_bytes <= _HELD_BYTES_MAX and not self._linked.reading_paused:
            self._bare.resume_reading()
        feed(self._inner, data)
        self._schedule_recheck()

    async def _deliver_outward(self, content: bytes) -> None:
        if not self._bare.is_closing():
            self._bare.write(content)
        self._schedule_recheck()

    def _schedule_recheck(self) -> None:
        """Re-evaluate the rules in the next loop iteration, once the delivered message has left its queue."""
        asyncio.get_running_loop().call_soon(self._after_delivery)

    def _after_delivery(self) -> None:
        if self._closing and self._outward.is_empty:
            self._bare.close()
        else:
            self.rules_changed()

    def close_later(self) -> bool:
        """Schedule a close after the last delayed byte, and return whether the close is deferred."""
        if self._connection.silenced_by:  # the client must not see the close either
            return True
        self._closing = not self._outward.is_empty and not self._bare.is_closing()
        return self._closing

    def eof_received(self) -> bool | None:
        """Forward the EOF immediately, regardless of the rules."""
        return _eof(self._inner)

    def connection_lost(self, exc: Exception | None) -> None:
        """Discard the delayed bytes and notify the broker's protocol."""
        self._inward.close()
        self._outward.close()
        self._inner.connection_lost(exc)

    def pause_writing(self) -> None:
        self._inner.pause_writing()

    def resume_writing(self) -> None:
        self._inner.resume_writing()
