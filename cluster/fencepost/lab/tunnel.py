"""Carries many TCP connections over one pair of streams, in both directions.

Fencepost runs one end. The relay container runs this file as a script, with the other end on its standard input and
output, so the file imports only the standard library.

A frame is a kind, a connection number and a payload. Each DATA frame is acknowledged once its receiver has written it,
and only a few may be unacknowledged. A connection that is not being read therefore delays no other.
"""

from __future__ import annotations

import asyncio
import itertools
import socket
import struct
import sys
from collections.abc import Callable
from contextlib import suppress
from enum import IntEnum
from functools import partial

_HEADER = struct.Struct("!BII")
_CHUNK_BYTES = 1 << 16
_UNACKNOWLEDGED_MAX = 16
_RESET_ON_CLOSE = struct.pack("ii", 1, 0)


class _Kind(IntEnum):
    LISTEN = 0  # the number is a port
    LISTENING = 1
    OPEN = 2
    DATA = 3  # without a payload, the end of one direction
    ACKNOWLEDGE = 4
    RESET = 5


class _Connection:
    def __init__(self) -> None:
        self.received: asyncio.Queue[bytes] = asyncio.Queue()
        self.window = asyncio.Semaphore(_UNACKNOWLEDGED_MAX)
        self.task: asyncio.Task[None]


class Tunnel:
    """One end. `resolve` returns the address to connect to for a destination that the other end names.

    Only the relay's end has a `listen_host`, on which it opens the ports that the other end requests.
    """

    def __init__(
        self,
        reader: asyncio.StreamReader,
        write: Callable[[bytes], object],
        resolve: Callable[[str], tuple[str, int]],
        listen_host: str = "",
    ) -> None:
        self._reader = reader
        self._write = write
        self._resolve = resolve
        self._listen_host = listen_host
        self._numbers = itertools.count(bool(listen_host), 2)  # the relay's connections are odd
        self._connections: dict[int, _Connection] = {}
        self._listening: dict[int, asyncio.Future[str]] = {}
        self._servers: list[asyncio.Server] = []

    async def run(self) -> None:
        """Serve until the other end closes its stream, and then reset all connections."""
        try:
            with suppress(asyncio.IncompleteReadError):
                while True:
                    kind, number, size = _HEADER.unpack(await self._reader.readexactly(_HEADER.size))
                    await self._handle(_Kind(kind), number, await self._reader.readexactly(size))
        finally:
            for server in self._servers:
                server.close()
            if tasks := [connection.task for connection in self._connections.values() if connection.task.cancel()]:
                await asyncio.wait(tasks)

    async def listen_there(self, port: int) -> str:
        """Make the relay listen on a port, and return its IP address. Its destination is the port as text."""
        self._listening[port] = asyncio.get_running_loop().create_future()
        self._send(_Kind.LISTEN, port)
        return await self._listening[port]

    async def listen_here(self, host: str, port: int, destination: str) -> int:
        """Forward a local port to a destination at the other end, and return the port. Raises OSError."""
        self._servers.append(await asyncio.start_server(partial(self._accept, destination), host, port))
        return int(self._servers[-1].sockets[0].getsockname()[1])

    async def _handle(self, kind: _Kind, number: int, payload: bytes) -> None:
        if kind == _Kind.LISTEN and self._listen_host:
            await self.listen_here(self._listen_host, number, str(number))
            self._send(_Kind.LISTENING, number, self._listen_host.encode())
        elif kind == _Kind.LISTENING:
            self._listening.pop(number).set_result(payload.decode())
        elif kind == _Kind.OPEN:
            connection = self._connections[number] = _Connection()
            connection.task = asyncio.create_task(self._connect(number, payload.decode()))
            connection.task.add_done_callback(partial(self._finish, number))
        elif number not in self._connections:
            return  # it ended here while the frame was in flight
        elif kind == _Kind.DATA:
            self._connections[number].received.put_nowait(payload)
        elif kind == _Kind.ACKNOWLEDGE:
            self._connections[number].window.release()
        elif kind == _Kind.RESET:
            self._connections[number].task.cancel()

    def _accept(self, destination: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        number = next(self._numbers)
        self._send(_Kind.OPEN, number, destination.encode())
        connection = self._connections[number] = _Connection()
        connection.task = asyncio.create_task(self._carry(number, reader, writer))
        connection.task.add_done_callback(partial(self._finish, number))
        connection.task.add_done_callback(lambda _: reset(writer))  # also if it is cancelled before its first step

    async def _connect(self, number: int, destination: str) -> None:
        reader, writer = await asyncio.open_connection(*self._resolve(destination))
        try:
            await self._carry(number, reader, writer)
        finally:
            reset(writer)

    async def _carry(self, number: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        async with asyncio.TaskGroup() as directions:
            directions.create_task(self._send_data(number, reader))
            directions.create_task(self._deliver_data(number, writer))
        writer.close()

    async def _send_data(self, number: int, reader: asyncio.StreamReader) -> None:
        while data := await reader.read(_CHUNK_BYTES):
            await self._connections[number].window.acquire()
            self._send(_Kind.DATA, number, data)
        self._send(_Kind.DATA, number)

    async def _deliver_data(self, number: int, writer: asyncio.StreamWriter) -> None:
        while data := await self._connections[number].received.get():
            writer.write(data)
            await writer.drain()
            self._send(_Kind.ACKNOWLEDGE, number)
        writer.write_eof()

    def _finish(self, number: int, task: asyncio.Task[None]) -> None:
        """A connection that was rejected or reset at one end is reset at the other."""
        del self._connections[number]
        if task.cancelled() or task.exception():
            self._send(_Kind.RESET, number)

    def _send(self, kind: _Kind, number: int, payload: bytes = b"") -> None:
        self._write(_HEADER.pack(kind, number, len(payload)) + payload)


def reset(writer: asyncio.StreamWriter) -> None:
    """Close a connection with a TCP reset, unless it is closing already."""
    if not writer.is_closing():
        with suppress(OSError):  # the peer may have reset it already
            writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)
        writer.transport.abort()


def _host_and_port(destination: str) -> tuple[str, int]:
    host, _, port = destination.rpartition(":")
    return host, int(port)


async def _relay(host: str) -> None:
    loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    output, _ = await loop.connect_write_pipe(asyncio.Protocol, sys.stdout)
    await Tunnel(reader, output.write, _host_and_port, socket.gethostbyname(host)).run()


if __name__ == "__main__":
    asyncio.run(_relay(sys.argv[1]))
