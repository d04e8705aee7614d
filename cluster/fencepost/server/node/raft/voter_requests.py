"""Serves AddRaftVoter and RemoveRaftVoter on the Raft leader, with the checks in Kafka's order (KIP-853)."""

from __future__ import annotations

import asyncio
from uuid import UUID

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.config.configs import Configs
from fencepost.base.config.quorum import INITIAL_VOTERS
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc.controller_pb2_grpc import ControllerStub
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.peers.link import PeerLink
from fencepost.server.node.peers.recipient import Recipient
from fencepost.server.node.raft.quorum import Quorum
from fencepost.server.node.runtime import Runtime
from fencepost.server.node.waiting.shared_future import result_of, retrieve_exception
from fencepost.server.raft import VoterDisk
from fencepost.server.raft.dynamic_leader import DynamicLeader

_UUID_BYTES = 16


class VoterRequests:
    """Each method raises KafkaError. After REQUEST_TIMED_OUT or NOT_LEADER_OR_FOLLOWER, the change may still commit."""

    def __init__(self, quorum: Quorum, config: NodeConfig, runtime: Runtime, configs: Configs) -> None:
        self._quorum = quorum
        self._config = config
        self._runtime = runtime
        self._timeout_s = configs.integer("controller.quorum.request.timeout.ms") / 1000
        self._is_probing = False

    @property
    def leads_dynamic_quorum(self) -> bool:
        """Whether this node is such a leader. It serves requests about the quorum before it becomes active."""
        return self._quorum.is_dynamic and self._quorum.is_leader

    async def add(self, request: rpc.ChangeVoterRequest) -> rpc.StatusReply:
        """Add an observer that responds and has caught up."""
        voter = self._voter_of(request)
        if not request.HasField("endpoint"):
            raise KafkaError(ErrorCode.INVALID_REQUEST, "The request has no endpoint for the listener CONTROLLER.")
        self._leader().check_addition(voter)
        deadline_s = asyncio.get_running_loop().time() + self._timeout_s
        self._is_probing = True
        try:
            await self._probe(voter.node_id, request.endpoint.host, request.endpoint.port)
        finally:
            self._is_probing = False
        committed = self._replicate(self._leader().add_voter(voter))
        if not request.responds_before_commit:
            await self._wait(committed, deadline_s)
        return rpc.StatusReply()

    async def remove(self, request: rpc.ChangeVoterRequest) -> rpc.StatusReply:
        """Remove a voter, which may be this leader."""
        voter = self._voter_of(request)
        committed = self._replicate(self._leader().remove_voter(voter))
        await self._wait(committed, asyncio.get_running_loop().time() + self._timeout_s)
        return rpc.StatusReply()

    def _voter_of(self, request: rpc.ChangeVoterRequest) -> VoterDisk:
        cluster_id = self._config.cluster_id
        if request.HasField("cluster_id") and request.cluster_id != cluster_id:
            problem = f"The request is for cluster {request.cluster_id!r}, but this is {cluster_id!r}."
            raise KafkaError(ErrorCode.INCONSISTENT_CLUSTER_ID, problem)
        if request.voter_id < 0 or len(request.directory_id) != _UUID_BYTES:
            raise KafkaError(ErrorCode.INVALID_REQUEST, "The request needs the voter's node ID and directory ID.")
        return VoterDisk(NodeId(request.voter_id), UUID(bytes=request.directory_id))

    def _leader(self) -> DynamicLeader:
        if not self._quorum.is_dynamic:
            problem = f"The quorum is static. Create the cluster with {INITIAL_VOTERS} to make it dynamic."
            raise KafkaError(ErrorCode.UNSUPPORTED_VERSION, problem)
        leader = self._quorum.voter_changes()
        if self._is_probing:
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, "Another change of the voters is in progress.")
        return leader

    async def _probe(self, node_id: NodeId, host: str, port: int) -> None:
        """Check that the new voter responds, as Kafka does with ApiVersions. Only configured addresses are used."""
        controller = next((candidate for candidate in self._quorum.controllers if candidate.node_id == node_id), None)
        if controller is None:
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, f"Node {node_id} is not a controller of this cluster.")
        if (controller.host, controller.rpc_port) != (host, port):
            address = host_and_port(controller.host, controller.rpc_port)
            problem = f"Controller {node_id} is at {address}, not at {host_and_port(host, port)}."
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, problem)
        link = PeerLink.of(
            self._runtime, Recipient(self._config.cluster_id, node_id), controller.host, controller.rpc_port
        )
        try:
            await link.call(ControllerStub, "Handshake", rpc.HandshakeRequest(), self._timeout_s)
        except self._runtime.rpc_error:
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, f"Controller {node_id} does not respond.") from None
        finally:
            await link.close()

    def _replicate(self, index: int) -> asyncio.Future[int]:
        committed = self._quorum.replicate(index)
        committed.add_done_callback(retrieve_exception)
        return committed

    async def _wait(self, committed: asyncio.Future[int], deadline_s: float) -> None:
        try:
            async with asyncio.timeout_at(deadline_s):
                await result_of(committed)
        except TimeoutError:
            problem = "The change is in the leader's log, but a majority of the new voters does not have it yet."
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, problem) from None
        except KafkaError as error:
            raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, error.message) from None
