"""A node sends nothing on an idle RPC connection, so that an outage leaves no TCP backoff on it."""

import asyncio

import grpc.aio
import pytest

from fencepost.runtime.live.peers import server

PREFACE_AND_SETTINGS = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
FRAME_HEADER_BYTES = 9
PING, GOAWAY = 6, 7


async def frame_types_until_goaway():
    listening = grpc.aio.server(options=server._keepalive_options())
    port = listening.add_insecure_port("127.0.0.1:0")
    await listening.start()
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    frame_types = []
    try:
        writer.write(PREFACE_AND_SETTINGS)
        while GOAWAY not in frame_types:
            header = await reader.readexactly(FRAME_HEADER_BYTES)
            await reader.readexactly(int.from_bytes(header[:3]))
            frame_types.append(header[3])
    finally:
        writer.close()
        await listening.stop(None)
    return frame_types


@pytest.mark.live
@pytest.mark.thorough
def test_idle_connection_is_closed_without_having_been_pinged(monkeypatch):
    monkeypatch.setattr(server, "_PING_INTERVAL_MS", 50)
    monkeypatch.setattr(server, "IDLE_CONNECTION_MS", 400)
    assert PING not in asyncio.run(frame_types_until_goaway())
