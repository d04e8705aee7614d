"""Simulated asyncio transports and servers. Some writes arrive in two parts, to exercise partial reads."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterable
from ssl import SSLCertVerificationError
from typing import Any
from zlib import crc32

from fencepost.runtime.sim.loop import SimLoop
from fencepost.runtime.sim.machines import PROCESS, Process
from fencepost.runtime.sim.network import End, Pipe, SimulatedNetwork

HIGH_WATER_BYTES = 64 * 1024
LOW_WATER_BYTES = 16 * 1024
"""asyncio's default watermarks for pausing and resuming a writer."""

SPLIT_ONE_IN = 16
"""On average, one write in this many arrives in two parts."""


class SimTransport(asyncio.Transport):
    """One end of a byte stream."""

    def __init__(self, end: End, protocol: asyncio.BaseProtocol, port: int, server: SimServer | None) -> None:
        super().__init__({"peername": (end.peer.machine_name, port), "sockname": (end.machine_name, port)})
        self._end = end
        self._lane = end.lane(None)
        self._loop = end.network.loop
        self._recorder = end.network.recorder
        self._server = server
        self._protocol = protocol
        self._buffered = isinstance(protocol, asyncio.BufferedProtocol)
        self._is_closing = False
        self._is_lost = False
        self._eof_sent = False
        self._reading = True
        self._received: deque[bytes | None] = deque()  # while reading is paused; None is the end of the stream
        self._outstanding_bytes = 0  # sent, but not yet consumed by the peer's protocol
        self._high, self._low = HIGH_WATER_BYTES, LOW_WATER_BYTES
        self._writing_paused = False
        end.on_reset = self._was_reset
        end.carrier = self
        end.serves_client = server is not None

    @property
    def lane(self) -> Pipe:
        """The pipe to the peer."""
        return self._lane

    def open(self) -> None:
        """Call the protocol's `connection_made`."""
        self._protocol.connection_made(self)

    # --- writing ---

    def write(self, data: bytes | bytearray | memoryview[Any]) -> None:
        """Send bytes; they are copied."""
        if self._is_closing or not data:  # after close(), which ends the stream too, asyncio drops what is written
            return
        assert not self._eof_sent, "write after write_eof"
        data = bytes(data)
        crc, size_bytes = crc32(data), len(data)
        if self._recorder.is_hashing:
            self._recorder.notes += self._lane.step_label, crc
        if self._end.idle_timers:
            for timer in self._end.idle_timers.values():
                timer.on_data(is_request=self._server is None)
        self._outstanding_bytes += size_bytes
        if size_bytes > 1 and crc % SPLIT_ONE_IN == 0:
            middle = 1 + crc % (size_bytes - 1)
            self._lane.send(self._arrived, data[:middle])
            data = data[middle:]
        if self._lane.link.rules or self._lane.is_capturing:
            self._lane.send_message(self._arrived, data)
        else:
            self._lane.send(self._arrived, data)
        if self._outstanding_bytes > self._high and not self._writing_paused:
            self._writing_paused = True
            self._protocol.pause_writing()

    def writelines(self, list_of_data: Iterable[bytes | bytearray | memoryview[Any]]) -> None:
        self.write(b"".join(list_of_data))

    def _arrived(self, data: bytes | None) -> None:
        """Pass bytes, or EOF if `data` is None, to the peer's transport. Runs in the peer's process."""
        receiver: SimTransport = self._end.peer.carrier
        if receiver._is_lost:
            return
        if receiver._received or not receiver._reading:
            receiver._received.append(data)
        else:
            receiver._deliver(data)

    def _on_consumed(self) -> None:
        """Resume a paused writer once the peer has consumed enough. Called in the peer's process."""
        if self._outstanding_bytes <= self._low and not self._is_lost:
            # The window update travels back over the network, like a TCP acknowledgement.
            self._end.peer.lane(None).send(self._acknowledged)

    def _acknowledged(self) -> None:
        if self._writing_paused and self._outstanding_bytes <= self._low and not self._is_lost:
            self._writing_paused = False
            self._protocol.resume_writing()

    def write_eof(self) -> None:
        """End this direction of the stream."""
        if not self._eof_sent and not self._is_closing:
            self._eof_sent = True
            self._lane.send(self._arrived, None)

    def can_write_eof(self) -> bool:
        return True

    def get_write_buffer_size(self) -> int:
        """Return the number of bytes that the peer has not consumed."""
        return self._outstanding_bytes

    def get_write_buffer_limits(self) -> tuple[int, int]:
        """Return the low and high watermarks."""
        return self._low, self._high

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Set the watermarks, with asyncio's defaults."""
        if high is None:
            high = HIGH_WATER_BYTES if low is None else 4 * low
        self._high, self._low = high, high // 4 if low is None else low

    # --- reading ---

    def _deliver(self, data: bytes | None) -> None:
        if data is None:
            keep_open = self._protocol.eof_received()  # type: ignore[attr-defined]  # all stream protocols have it
            if not keep_open:
                self.close()
            return
        sender: SimTransport = self._end.peer.carrier
        sender._outstanding_bytes -= len(data)
        if sender._writing_paused:
            sender._on_consumed()
        try:
            if self._buffered:
                self._fill_buffer(data)
            else:
                self._protocol.data_received(data)  # type: ignore[attr-defined]  # as above
        except BaseException:
            self.abort()  # as asyncio does with a protocol that raises
            raise

    def _fill_buffer(self, data: bytes) -> None:
        while data and not self._is_lost:
            protocol: Any = self._protocol
            size_bytes = len(data)
            buffer = protocol.get_buffer(size_bytes)
            if (room_bytes := len(buffer)) < size_bytes:
                size_bytes = room_bytes
            buffer[:size_bytes], data = data[:size_bytes], data[size_bytes:]
            protocol.buffer_updated(size_bytes)

    def is_reading(self) -> bool:
        return self._reading and not self._is_closing

    def pause_reading(self) -> None:
        """Buffer incoming bytes, which applies backpressure to the peer."""
        self._reading = False

    def resume_reading(self) -> None:
        """Schedule the delivery of the buffered bytes."""
        if not self._reading:
            self._reading = True
            self._loop.call_soon(self._drain)

    def _drain(self) -> None:
        while self._received and self._reading and not self._is_lost:
            self._deliver(self._received.popleft())

    # --- closing ---

    def is_closing(self) -> bool:
        """Whether the transport was closed, locally or by a reset."""
        return self._is_closing

    def close(self) -> None:
        """Close after everything that was written has been sent."""
        if self._is_closing:
            return
        self._is_closing = True
        if not self._eof_sent:
            self._eof_sent = True
            self._lane.send(self._arrived, None)
        self._end.forget()
        self._loop.call_soon(self._lose, None)

    def abort(self) -> None:
        """Close at once; the peer sees a reset."""
        if self._is_lost:
            return
        self._is_closing = True
        self._end.reset()
        self._loop.call_soon(self._lose, None)

    def _was_reset(self) -> None:
        self._is_closing = True
        self._lose(ConnectionResetError(104, "connection reset by peer"))

    def _lose(self, error: Exception | None) -> None:
        if self._is_lost:
            return
        self._is_lost = True
        self._received.clear()
        self._protocol.connection_lost(error)
        if self._server is not None:
            self._server.detach(self)

    def get_protocol(self) -> asyncio.BaseProtocol:
        return self._protocol

    def set_protocol(self, protocol: asyncio.BaseProtocol) -> None:
        self._protocol = protocol
        self._buffered = isinstance(protocol, asyncio.BufferedProtocol)


class SimServer(asyncio.AbstractServer):
    """A listening port."""

    def __init__(self, network: SimulatedNetwork, process: Process, port: int, factory: Callable[[], Any]) -> None:
        self._network = network
        self._process = process
        self._port = port
        self._factory = factory
        self._open: dict[SimTransport, None] = {}  # ordered, unlike a set
        self._is_serving = True
        self._closed: list[asyncio.Future[None]] = []
        self._serving_forever: asyncio.Future[None] | None = None
        network.listen(process, port, self._accept)

    def _accept(self, end: End) -> None:
        transport = SimTransport(end, self._factory(), self._port, self)
        self._open[transport] = None
        transport.open()

    def detach(self, transport: SimTransport) -> None:
        """Record that one of the server's connections has closed."""
        del self._open[transport]
        self._wake()

    def _wake(self) -> None:
        if not self._open and not self._is_serving:
            for waiter in self._closed:
                if not waiter.done():
                    waiter.set_result(None)
            self._closed.clear()

    def close(self) -> None:
        """Stop listening; open connections stay."""
        if self._is_serving:
            self._is_serving = False
            self._network.stop_listening(self._process, self._port)
            if self._serving_forever is not None:
                self._serving_forever.cancel()
            self._wake()

    def close_clients(self) -> None:
        """Close every open connection after its pending writes."""
        for transport in self._open:
            transport.close()

    def abort_clients(self) -> None:
        """Reset every open connection."""
        for transport in self._open:
            transport.abort()

    def get_loop(self) -> SimLoop:
        return self._network.loop

    def is_serving(self) -> bool:
        return self._is_serving

    async def start_serving(self) -> None:
        """Do nothing: the server accepts connections from its creation."""

    async def serve_forever(self) -> None:
        """Wait until cancelled. As in asyncio, that closes the server, and `close` cancels this call."""
        if not self._is_serving:
            raise RuntimeError(f"server {self!r} is closed")
        self._serving_forever = self._network.loop.create_future()
        try:
            await self._serving_forever
        except asyncio.CancelledError:
            self.close()
            raise

    async def wait_closed(self) -> None:
        """Wait until the server and its last connection are closed."""
        if self._is_serving or self._open:
            waiter = self._network.loop.create_future()
            self._closed.append(waiter)
            await waiter

    @property
    def sockets(self) -> tuple[Any, ...]:
        """Always empty: there are no real sockets."""
        return ()


async def connect(
    network: SimulatedNetwork, factory: Callable[[], Any], host: str, port: int
) -> tuple[asyncio.Transport, asyncio.BaseProtocol]:
    """Open a stream from the current process. Hangs if the host does not respond.

    Raises ConnectionRefusedError when nothing listens there, SSLCertVerificationError when a certificate there has
    expired, OSError when there is no such machine.
    """
    opened: asyncio.Future[tuple[SimTransport, asyncio.BaseProtocol]] = network.loop.create_future()

    def on_open() -> None:
        if opened.done():
            end.reset()
            return
        protocol = factory()
        transport = SimTransport(end, protocol, port, None)
        transport.open()
        opened.set_result((transport, protocol))

    def on_refused() -> None:
        if opened.done():
            return
        if end.has_rejected_certificate:
            opened.set_exception(SSLCertVerificationError(1, "certificate verify failed: certificate has expired"))
        else:
            opened.set_exception(ConnectionRefusedError(111, f"connection refused by {host}:{port}"))

    end = network.dial(PROCESS.get(), host, port, on_open)
    end.on_reset = on_refused
    try:
        return await opened
    except asyncio.CancelledError:
        end.reset()
        raise


async def listen(network: SimulatedNetwork, factory: Callable[[], Any], port: int) -> SimServer:
    """Listen on a port of the current process's machine. Raises OSError when it is taken."""
    return SimServer(network, PROCESS.get(), port, factory)
