"""Compares the round-trip time of gRPC and of a plain socket, both on asyncio and with raw bytes."""

from __future__ import annotations

import asyncio
import statistics
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from struct import Struct

import grpc
import grpc.aio

MESSAGE = bytes(300)
"""The size of a follower's fetch request, or of a response with one small record."""

EXCHANGES = 3000
METHOD = "/bench.Echo/Echo"

_SIZE = Struct(">i")


def round_trip_ms() -> dict[str, float]:
    """Return the median round-trip time for each transport."""
    return {way: asyncio.run(_measure(way)) for way in SERVERS}


async def _echo(messages: AsyncIterator[bytes], _: object) -> AsyncIterator[bytes]:
    async for message in messages:
        yield message


async def _serve_grpc() -> None:
    server = grpc.aio.server()
    service, method = METHOD.strip("/").split("/")
    handlers = {method: grpc.stream_stream_rpc_method_handler(_echo)}
    server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler(service, handlers),))
    _announce_port(server.add_insecure_port("127.0.0.1:0"))
    await server.start()
    await server.wait_for_termination()


async def _serve_socket() -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while True:
            await _send(writer, await _receive(reader))

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    _announce_port(server.sockets[0].getsockname()[1])
    await server.serve_forever()


async def _send(writer: asyncio.StreamWriter, message: bytes) -> None:
    writer.write(_SIZE.pack(len(message)))
    writer.write(message)
    await writer.drain()


async def _receive(reader: asyncio.StreamReader) -> bytes:
    (size_bytes,) = _SIZE.unpack(await reader.readexactly(_SIZE.size))
    return await reader.readexactly(size_bytes)


def _announce_port(port: int) -> None:
    print(port, flush=True)


async def _measure(way: str) -> float:
    server = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "tests.bench.transport", way, stdout=asyncio.subprocess.PIPE
    )
    assert server.stdout is not None
    port = int(await server.stdout.readline())
    try:
        if way == "a plain socket":
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            return await _median_ms(lambda: _send(writer, MESSAGE), lambda: _receive(reader))
        async with grpc.aio.insecure_channel(f"127.0.0.1:{port}") as channel:
            call = channel.stream_stream(METHOD)()
            return await _median_ms(lambda: call.write(MESSAGE), call.read)
    finally:
        server.kill()
        await server.wait()


async def _median_ms(send: Callable[[], Awaitable[None]], receive: Callable[[], Awaitable[bytes]]) -> float:
    times = []
    for _ in range(EXCHANGES):
        begun = time.perf_counter()
        await send()
        assert await receive() == MESSAGE
        times.append(time.perf_counter() - begun)
    return statistics.median(times) * 1000


SERVERS = {"gRPC": _serve_grpc, "a plain socket": _serve_socket}

if __name__ == "__main__":
    asyncio.run(SERVERS[sys.argv[1]]())
