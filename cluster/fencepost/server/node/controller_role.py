"""Assembles a node's controller components: a Raft voter and the controller on top of it."""

from __future__ import annotations

import asyncio

import grpc.aio

from fencepost.base.config.configs import Configs
from fencepost.rpc.controller_pb2_grpc import add_ControllerServicer_to_server
from fencepost.rpc.raft_pb2_grpc import add_RaftServicer_to_server
from fencepost.server.node.active_controller import ActiveController
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.controller_service import ControllerService
from fencepost.server.node.quorum import Quorum
from fencepost.server.node.runtime import Runtime


class ControllerRole:
    """Everything that `process.roles=controller` adds to a node."""

    def __init__(self, config: NodeConfig, runtime: Runtime, configs: Configs) -> None:
        self.controller = ActiveController(config, runtime, configs)
        self.quorum = Quorum(config, runtime, configs, self.controller)
        self.controller.attach(self.quorum)
        self._service = ControllerService(self.controller, config, runtime, configs)
        self._hurry = asyncio.Event()

    def register(self, server: grpc.aio.Server) -> None:
        """Add the services of this half to the node's gRPC server."""
        add_RaftServicer_to_server(self.quorum.servicer, server)
        add_ControllerServicer_to_server(self._service, server)

    async def run(self) -> None:
        """Take part in the quorum until cancelled."""
        await self.quorum.run()

    async def stop(self) -> None:
        """Let another voter lead before this one goes."""
        handing_over = asyncio.create_task(self.quorum.transfer_leadership())
        hurrying = asyncio.create_task(self._hurry.wait())
        try:
            await asyncio.wait((handing_over, hurrying), return_when=asyncio.FIRST_COMPLETED)
        finally:
            handing_over.cancel()
            hurrying.cancel()

    def hurry(self) -> None:
        """Wait no longer for another voter to take over."""
        self._hurry.set()
