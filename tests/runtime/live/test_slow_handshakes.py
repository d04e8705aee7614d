"""Nodes on an overloaded machine connect despite slow handshakes: gRPC's backoff must not act as a timeout."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from fencepost.base.ids import NodeId
from fencepost.lab.targets.local.rpc import NodeCalls
from fencepost.lab.targets.node_layout import NodeAddress
from fencepost.rpc import inspect_pb2, inspect_pb2_grpc
from fencepost.runtime.live.runtime import LiveRuntime
from reserved_ports import reserved_port

pytestmark = pytest.mark.live

NAMES = {NodeId(1): "b1", NodeId(2): "b2"}
HANDSHAKE_S = 0.7  # longer than the maximum reconnect backoff


class Inspected(inspect_pb2_grpc.InspectServicer):
    async def Describe(self, _request: object, _context: object) -> inspect_pb2.DescribeReply:
        return inspect_pb2.DescribeReply(node_id=2)


@asynccontextmanager
async def slow_server(directory: Path) -> AsyncIterator[int]:
    """A node behind a relay that delays the first bytes of each connection, like a process that is starved of CPU."""
    runtime = LiveRuntime("b2", directory, names=NAMES)
    port, slow_port = reserved_port(), reserved_port()
    listening = await runtime.serve_rpc(
        "127.0.0.1", port, lambda server: inspect_pb2_grpc.add_InspectServicer_to_server(Inspected(), server)
    )

    async def pass_on(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while data := await reader.read(1 << 16):
            writer.write(data)
        writer.close()

    async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await asyncio.sleep(HANDSHAKE_S)
        behind_reader, behind_writer = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(pass_on(reader, behind_writer), pass_on(behind_reader, writer), return_exceptions=True)

    async with await asyncio.start_server(relay, "127.0.0.1", slow_port):
        yield slow_port
        await listening.stop(None)


def with_slow_server(directory: Path, claim: Callable[[int], Awaitable[None]]) -> None:
    async def main() -> None:
        async with asyncio.timeout(30), slow_server(directory) as port:
            await claim(port)

    asyncio.run(main())


@pytest.mark.thorough
def test_node_connects_to_peer_with_slow_handshake(tmp_path: Path) -> None:
    async def claim(port: int) -> None:
        async with LiveRuntime("b1", tmp_path / "b1", names=NAMES).channel(NodeId(2), "127.0.0.1", port) as channel:
            stub = inspect_pb2_grpc.InspectStub(channel)
            reply = await stub.Describe(inspect_pb2.DescribeRequest(), timeout=10, wait_for_ready=True)
            assert reply.node_id == 2

    with_slow_server(tmp_path / "b2", claim)


@pytest.mark.thorough
def test_lab_connects_to_node_with_slow_handshake(tmp_path: Path) -> None:
    async def claim(port: int) -> None:
        calls = NodeCalls({"b2": NodeAddress("127.0.0.1", port)}, {"b2": NodeId(2)})
        reply = await calls.describe("b2", timeout_s=10)
        await calls.close()
        assert reply is not None and reply.node_id == 2

    with_slow_server(tmp_path / "b2", claim)
