"""A stand-in for a node that is being watched."""

from __future__ import annotations

import asyncio
from functools import partial, wraps
from pathlib import Path
from typing import Any

from fencepost.base.ids import NodeId
from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin
from fencepost.base.trace.events import NodeStarted
from fencepost.rpc.inspect_pb2 import DescribeReply
from fencepost.rpc.inspect_pb2_grpc import InspectServicer, add_InspectServicer_to_server
from fencepost.runtime.live.runtime import LiveRuntime
from fencepost.server.metadata import MetadataImage
from fencepost.server.node.config import NodeConfig, Voter
from reserved_ports import reserved_port

HOST = "127.0.0.1"


def in_event_loop(test: Any) -> Any:
    @wraps(test)
    def run(**fixtures: Any) -> None:
        asyncio.run(asyncio.wait_for(test(**fixtures), 60))

    return run


class StubNode(InspectServicer):
    """A combined node that has only the runtime's services."""

    has_joined = False

    def __init__(
        self,
        directory: Path,
        number: int = 0,
        *,
        name: str = "",
        cluster: str = "one",
        key: str = "",
        peer: Any = None,
        login: RpcLogin = NO_LOGIN,
    ) -> None:
        self.port = reserved_port()
        self.address = f"{HOST}:{self.port}"
        voters = (Voter(NodeId(number), HOST, self.port), *(peer.config.voters if peer else ()))
        self.config = NodeConfig(cluster, NodeId(number), name or f"n{number}", True, True, HOST, self.port, voters, 1)
        self.image = MetadataImage.empty(cluster)
        self.runtime = LiveRuntime(self.config.name, directory / str(number), names={}, identity=key, login=login)
        self.runtime.watch.node = self
        self.tracer = self.runtime.tracer

    def trace_state(self) -> None:
        self.tracer.emit(NodeStarted(self.config.node_id, self.config.roles))

    async def Describe(self, _request: object, _context: object) -> DescribeReply:
        return DescribeReply(node_id=self.config.node_id, active_controller=-1)

    async def __aenter__(self) -> StubNode:
        self._server = await self.runtime.serve_rpc(HOST, self.port, partial(add_InspectServicer_to_server, self))
        return self

    async def __aexit__(self, *_error: object) -> None:
        await self._server.stop(None)
