"""Over real gRPC, every type of call is served only by its recipient."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import grpc.aio
import pytest

from fencepost.base.ids import NodeId
from fencepost.rpc import controller_pb2, controller_pb2_grpc, raft_pb2, raft_pb2_grpc, replication_pb2_grpc
from fencepost.runtime.live.runtime import LiveRuntime
from fencepost.server.node.peers.link import Lease, PeerLink
from fencepost.server.node.peers.recipient import Recipient, RecipientCheckingServer
from reserved_ports import reserved_port

pytestmark = pytest.mark.live

SERVER = Recipient("café", NodeId(2))
METHODS = ["Probe", "Deliver", "FollowMetadata", "Fetch"]


class Services(
    raft_pb2_grpc.RaftServicer, controller_pb2_grpc.ControllerServicer, replication_pb2_grpc.ReplicationServicer
):
    """One method of each type of call."""

    def __init__(self) -> None:
        self.served: list[str] = []

    def register(self, server: Any) -> None:
        server = RecipientCheckingServer(server, SERVER)
        raft_pb2_grpc.add_RaftServicer_to_server(self, server)
        controller_pb2_grpc.add_ControllerServicer_to_server(self, server)
        replication_pb2_grpc.add_ReplicationServicer_to_server(self, server)

    async def Probe(self, _request: object, _context: object) -> raft_pb2.ProbeReply:
        self.served.append("Probe")
        return raft_pb2.ProbeReply()

    async def Deliver(self, _requests: object, _context: object) -> raft_pb2.DeliverReply:
        self.served.append("Deliver")
        return raft_pb2.DeliverReply()

    async def FollowMetadata(self, _request: object, _context: object) -> AsyncIterator[controller_pb2.MetadataUpdate]:
        self.served.append("FollowMetadata")
        yield controller_pb2.MetadataUpdate()

    async def Fetch(self, _requests: object, _context: object) -> None:
        self.served.append("Fetch")


async def call(lease: Lease, method: str) -> None:
    match method:
        case "Probe":
            await lease.stub(raft_pb2_grpc.RaftStub).Probe(raft_pb2.ProbeRequest())
        case "Deliver":
            await lease.stub(raft_pb2_grpc.RaftStub).Deliver()
        case "FollowMetadata":
            request = controller_pb2.FollowMetadataRequest()
            await lease.stub(controller_pb2_grpc.ControllerStub).FollowMetadata(request).read()
        case "Fetch":
            await lease.stub(replication_pb2_grpc.ReplicationStub).Fetch().read()


async def call_each_method(directory: Path, recipient: Recipient | None) -> tuple[list[str], list[str]]:
    """Return the methods that were served, and those that failed and retired their connection."""
    runtime, services, port = LiveRuntime("b1", directory, names={}), Services(), reserved_port()
    server = await runtime.serve_rpc("127.0.0.1", port, services.register)
    link = PeerLink.of(runtime, SERVER, "127.0.0.1", port)
    link.recipient = recipient
    retired = []
    for method in METHODS:
        try:
            async with link.lease() as lease:
                await call(lease, method)
        except grpc.aio.AioRpcError:
            async with link.lease() as next_lease:
                assert next_lease.channel is not lease.channel
            retired.append(method)
    await link.close()
    await server.stop(None)
    return services.served, retired


@pytest.mark.parametrize("recipient", [SERVER, None], ids=["named", "caller-of-an-earlier-release"])
def test_recipient_serves_its_calls(tmp_path: Path, recipient: Recipient | None) -> None:
    assert asyncio.run(call_each_method(tmp_path, recipient)) == (METHODS, [])


@pytest.mark.parametrize("recipient", [Recipient("café", NodeId(3)), Recipient("other", NodeId(2))])
def test_other_node_rejects_calls_and_caller_warns_once(
    tmp_path: Path, recipient: Recipient, caplog: pytest.LogCaptureFixture
) -> None:
    assert asyncio.run(call_each_method(tmp_path, recipient)) == ([], METHODS)
    (warning,) = [record.getMessage() for record in caplog.records if record.name == PeerLink.__module__]
    assert str(recipient) in warning
    assert str(SERVER) in warning
