"""Starts and stops the roles of a node. A killed node recovers from its disk alone."""

from __future__ import annotations

import asyncio
import logging
from dataclasses import replace
from typing import cast

from fencepost.base.config.configs import DEFINITIONS
from fencepost.base.config.ignored import ignored_configs
from fencepost.base.ids import NO_EPOCH, NO_NODE, NodeId
from fencepost.base.trace.events import NodeConfigured, NodeStarted, NodeStopped
from fencepost.rpc.inspect_pb2_grpc import add_InspectServicer_to_server
from fencepost.server.metadata import MetadataImage
from fencepost.server.metadata.delta import without_secrets
from fencepost.server.node import rpc_types
from fencepost.server.node.broker_role import BrokerRole
from fencepost.server.node.config import NodeConfig, Voter
from fencepost.server.node.controller.role import ControllerRole
from fencepost.server.node.inspection.inspect_service import InspectService
from fencepost.server.node.inspection.state_trace import trace_state
from fencepost.server.node.peers.recipient import Recipient, RecipientCheckingServer
from fencepost.server.node.runtime import Runtime
from fencepost.server.replication import Replicas
from fencepost.server.rules import KAFKA_RULES, ReplicationRules
from fencepost.server.storage import check_identity

_logger = logging.getLogger(__name__)

_SHUTDOWN_POLL_SECONDS = 0.01
_RPC_GRACE_SECONDS = 0.2
"""How long in-flight RPCs may run when a node stops. It is short because peers retry elsewhere."""


class Node:
    """A broker, a controller, or both (combined mode)."""

    def __init__(self, config: NodeConfig, runtime: Runtime, rules: ReplicationRules = KAFKA_RULES) -> None:
        """Load the state on disk. Raises KafkaError if it is corrupt or another node's, or the config is invalid."""
        configs = config.configs()
        for warning in ignored_configs(DEFINITIONS, configs.values, configs.release):
            _logger.warning("%s", warning)
        check_identity(runtime.disk, config.cluster_id, config.node_id)
        self.config = config
        self._runtime = runtime
        self._configured = NodeConfigured(without_secrets(configs.values))
        self.controller_role = ControllerRole(config, runtime, configs, rules) if config.is_controller else None
        self.broker_role = BrokerRole(config, runtime, configs, rules) if config.is_broker else None
        if self.controller_role is not None and self.broker_role is not None:
            self.controller_role.quorum.on_leader_changed = self.broker_role.follower.on_quorum_leader
            if config.auto_join:  # such a leader may learn of this node only from its registration
                quorum = self.controller_role.quorum
                self.broker_role.lifecycle.has_joined_quorum = lambda: quorum.is_redundant_voter
                self.broker_role.auto_joining_quorum = quorum
            else:
                self.broker_role.lifecycle.wait_for_own_voter = self.controller_role.wait_for_log
        self._stop_requested = asyncio.Event()
        self._skips_handoff = False

    async def run(self) -> None:
        """Serve until a stop is requested, then shut down gracefully.

        Raises OSError if an address is in use, and propagates fatal errors such as a voter's disk failure.
        """
        if self._runtime.tracer.enabled:
            self._runtime.tracer.emit(NodeStarted(self.config.node_id, self.config.roles, self.config.rack))
            self._runtime.tracer.emit(self._configured)
        server = await self._runtime.serve_rpc(self.config.host, self.config.rpc_port, self._register)
        try:
            async with asyncio.TaskGroup() as tasks:
                roles = [tasks.create_task(role.run(), name=type(role).__name__) for role in self._roles]
                if self.controller_role is not None and self.controller_role.admin_listener is not None:
                    roles.append(tasks.create_task(self.controller_role.admin_listener.run(), name="admin-listener"))
                await self._stop_requested.wait()
                await self._stop_roles()
                for role in roles:
                    role.cancel()
        finally:
            await server.stop(None if self._skips_handoff else _RPC_GRACE_SECONDS)
        if self._runtime.tracer.enabled:
            self._runtime.tracer.emit(NodeStopped())

    def request_stop(self) -> None:
        """Request a shutdown. `run` returns when it is complete.

        A second request skips the leadership handoff, which cannot succeed if all nodes are stopping. The logs are
        still closed cleanly.
        """
        if self._stop_requested.is_set():
            self._skips_handoff = True
            for role in self._roles:
                role.skip_handoff()
        self._stop_requested.set()

    def expect_cluster_stop(self) -> None:
        """Note that all brokers are about to stop, so that this one does not take over from the others."""
        if self.broker_role is not None:
            self.broker_role.stops_with_cluster = True

    def set_controllers(self, controllers: tuple[Voter, ...]) -> None:
        """Give a combined node of an auto-joining quorum the addresses of all controllers, in order of ID."""
        assert self.controller_role is not None and self.broker_role is not None
        self.config = replace(self.config, voters=controllers)
        self.controller_role.quorum.set_controllers(controllers)
        self.broker_role.client.set_controllers(controllers)

    # --- inspection -------------------------------------------------------------------------------

    def trace_state(self) -> None:
        """Emit the current state as trace events, for a subscriber that attached late."""
        self._runtime.tracer.emit(NodeStarted(self.config.node_id, self.config.roles, self.config.rack))
        self._runtime.tracer.emit(self._configured)
        trace_state(self._runtime.tracer, self.image, self.controller_role, self.broker_role)

    @property
    def ready(self) -> bool:
        """Whether a broker has been unfenced, or a controller knows the quorum leader."""
        if self.broker_role is not None:
            return self.broker_role.lifecycle.ready.is_set()
        return self.active_controller != NO_NODE

    @property
    def is_unfenced(self) -> bool:
        """Whether this process serves as a broker.

        The metadata alone cannot tell. After a kill, it shows the previous process as unfenced until that one's session
        expires, and this one does not listen before then.
        """
        registration = self.image.brokers.get(self.config.node_id)
        return self.ready and registration is not None and not registration.fenced

    @property
    def has_joined(self) -> bool:
        """Whether the node serves in its roles, and is not stopping."""
        is_serving = self.is_unfenced if self.config.is_broker else self.ready
        return is_serving and not self._stop_requested.is_set()

    @property
    def replicas(self) -> Replicas | None:
        """The partition replicas of a broker; None on a controller."""
        return self.broker_role.replicas if self.broker_role is not None else None

    @property
    def image(self) -> MetadataImage:
        """The newest committed metadata that this node has applied."""
        if self.broker_role is not None:
            return self.broker_role.follower.image
        assert self.controller_role is not None, "a node has at least one role"
        return self.controller_role.controller.committed

    @property
    def active_controller(self) -> NodeId:
        """The quorum leader as known to this node, or NO_NODE."""
        if self.controller_role is not None:
            return self.controller_role.quorum.leader_id
        assert self.broker_role is not None, "a node has at least one role"
        return self.broker_role.follower.active_controller

    @property
    def controller_epoch(self) -> int:
        """The term of the newest metadata that this node knows."""
        return self.controller_role.quorum.term if self.controller_role is not None else self.image.epoch

    @property
    def voters(self) -> tuple[int, ...]:
        """The voters in a controller's log. Empty on a broker and in a static quorum."""
        event = None if self.controller_role is None else self.controller_role.quorum.voters_event()
        return () if event is None else event.voters

    @property
    def broker_epoch(self) -> int:
        """The epoch of a broker's registration; NO_EPOCH before there is one."""
        return self.broker_role.lifecycle.broker_epoch if self.broker_role is not None else NO_EPOCH

    # --- internals --------------------------------------------------------------------------------

    @property
    def _roles(self) -> tuple[ControllerRole | BrokerRole, ...]:
        return tuple(role for role in (self.controller_role, self.broker_role) if role is not None)

    def _register(self, server: rpc_types.Server) -> None:
        own_identity = Recipient(self.config.cluster_id, self.config.node_id)
        server = cast(rpc_types.Server, RecipientCheckingServer(server, own_identity))
        add_InspectServicer_to_server(InspectService(self), server)
        for role in self._roles:
            role.register(server)

    async def _stop_roles(self) -> None:
        """Stop the broker first: its controlled shutdown needs a controller, which may be in this process."""
        _logger.info("stopping %s", self.config.name)
        for role in reversed(self._roles):
            if role is self.controller_role:
                await self._wait_for_other_brokers()
            await role.stop()

    async def _wait_for_other_brokers(self) -> None:
        """If the whole cluster is stopping, keep the quorum up until every broker's shutdown is committed.

        A broker that is left unfenced would have to wait for its old session at the next start.
        """
        if self.broker_role is None or self.controller_role is None or not self.broker_role.stops_with_cluster:
            return
        controller = self.controller_role.controller
        while not self._skips_handoff:  # polled, because a standby controller has no listeners for commits
            if all(broker.fenced for broker in controller.committed.brokers.values()):
                return
            await asyncio.sleep(_SHUTDOWN_POLL_SECONDS)
