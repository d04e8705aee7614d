"""Assembles a node's controller components: a Raft voter and the controller on top of it."""

from __future__ import annotations

import asyncio
import logging

from fencepost.base.config.configs import Configs
from fencepost.base.config.quorum import FAULT_TOLERANT_VOTERS
from fencepost.base.ids import NO_NODE, NodeId
from fencepost.rpc.controller_pb2_grpc import add_ControllerServicer_to_server
from fencepost.rpc.raft_pb2_grpc import add_RaftServicer_to_server
from fencepost.server.node import rpc_types
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.controller.active_controller import ActiveController
from fencepost.server.node.controller.admin_listener import AdminListener
from fencepost.server.node.controller.service import ControllerService
from fencepost.server.node.raft.quorum import Quorum
from fencepost.server.node.raft.voter_requests import VoterRequests
from fencepost.server.node.runtime import Runtime
from fencepost.server.raft.majority import majority
from fencepost.server.rules import KAFKA_RULES, ReplicationRules

_logger = logging.getLogger(__name__)

_JOINT_STOP_MS = 1_000
"""Brokers that are stopped together have all begun to stop by then. They keep their votes."""
_LEAVE_MS = 2_500


class ControllerRole:
    """The components of a node with `process.roles=controller`."""

    def __init__(
        self, config: NodeConfig, runtime: Runtime, configs: Configs, rules: ReplicationRules = KAFKA_RULES
    ) -> None:
        configs = Configs({**configs.values, "node.id": str(config.node_id)})  # it selects the node's dynamic configs
        self.controller = ActiveController(config, runtime, configs, rules)
        self.quorum = Quorum(config, runtime, configs, self.controller, rules.raft)
        self.controller.attach(self.quorum)
        self.quorum.live_brokers = self._active_brokers
        self._config = config
        runtime.request_faults.expire_election_timer = self.quorum.expire_election_timer
        voters = VoterRequests(self.quorum, config, runtime, configs)
        self._service = ControllerService(self.controller, voters, runtime, configs)
        listener = config.controller_listener
        self.admin_listener = (
            None if listener is None else AdminListener(listener, config, runtime, self.controller, self._service)
        )
        self._started_empty = self.quorum.last_index == 0
        self._skip_handoff = asyncio.Event()

    def _active_brokers(self) -> list[NodeId]:
        return [NodeId(node_id) for node_id, broker in self.controller.committed.brokers.items() if broker.is_active]

    def register(self, server: rpc_types.Server) -> None:
        """Add the controller's services to the node's gRPC server."""
        add_RaftServicer_to_server(self.quorum.servicer, server)
        add_ControllerServicer_to_server(self._service, server)

    async def run(self) -> None:
        """Participate in the quorum until cancelled."""
        await self.quorum.run()

    async def wait_for_log(self, index: int, timeout_ms: int) -> None:
        """Wait until a voter with a new disk has copied the log up to `index`.

        In Kafka, a combined node has one metadata log, so its broker cannot rejoin before its voter. An operator takes
        a full ISR as the sign that the next node may fail. The wait is limited, because here the leader must connect
        to the voter, and Kafka's would also work with a wrong address.
        """

        def has_log() -> bool:
            is_copying = self._started_empty and self.quorum.last_index < index
            return not is_copying and not self.quorum.is_replaced

        if not await self.controller.progress.wait_for(has_log, timeout_ms):
            _logger.warning("this node's voter lacks the metadata log: check that the other controllers can reach it")

    async def stop(self) -> None:
        """Transfer leadership to another voter before shutting down."""
        transfer = asyncio.create_task(self._hand_over())
        skipped = asyncio.create_task(self._skip_handoff.wait())
        try:
            await asyncio.wait((transfer, skipped), return_when=asyncio.FIRST_COMPLETED)
        finally:
            transfer.cancel()
            skipped.cancel()

    async def _hand_over(self) -> None:
        if self._config.auto_join and len(self.quorum.controllers) >= FAULT_TOLERANT_VOTERS:
            await self._leave_if_needed()
        await self.quorum.transfer_leadership()

    async def _leave_if_needed(self) -> None:
        """Shrink the quorum only if this stop would end its majority, because fewer voters survive fewer failures."""
        progress = self.controller.progress
        if self.quorum.leader_id == NO_NODE and self._config.node_id in self._active_brokers():
            return  # the majority was already gone when the broker asked to shut down
        if await progress.wait_for(self._can_be_spared, _JOINT_STOP_MS):
            return
        self.quorum.leave()
        if not await progress.wait_for(self._can_be_spared, _LEAVE_MS):
            _logger.warning("the remaining brokers may have no majority until this one returns")

    def _can_be_spared(self) -> bool:
        brokers = self.controller.committed.brokers
        remaining = {node_id for node_id, broker in brokers.items() if not broker.fenced} - {self._config.node_id}
        if not remaining:
            return True
        if self.quorum.commit_index < self.quorum.last_index:
            return False  # the pending entries may fence a broker or change the voters
        event = self.quorum.voters_event()
        if event is None or event.directory not in event.directories:
            return True
        return len(remaining.intersection(event.voters)) >= majority(len(event.voters))

    def skip_handoff(self) -> None:
        """Stop waiting for the leadership transfer."""
        self._skip_handoff.set()
