"""The controller's gRPC service, including the metadata stream. Standby controllers respond with a leader hint."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any, TypeVar

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.rpc import ACCEPTS_CHUNKS
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.rpc.controller_pb2_grpc import ControllerServicer
from fencepost.server.controller import (
    ControllerResult,
    allocate_producer_ids,
    alter_client_quotas,
    alter_configs,
    alter_partition_reassignments,
    alter_partitions,
    alter_scram_credentials,
    assign_replicas_to_directories,
    create_acls,
    create_partitions,
    create_topics,
    delete_acls,
    delete_topics,
    elect_leaders,
    unregister_broker,
    update_features,
)
from fencepost.server.controller.placement import PLACEMENT
from fencepost.server.metadata import MetadataImage
from fencepost.server.node.controller.active_controller import ActiveController
from fencepost.server.node.controller.metadata_reader import MetadataReader
from fencepost.server.node.raft.voter_requests import VoterRequests
from fencepost.server.node.runtime import Runtime
from fencepost.server.raft import VoterStatus
from fencepost.server.raft.codec import position_from_protobuf

_Reply = TypeVar("_Reply", bound="Any")  # any response type; all have a status
_Context = Any  # gRPC's or the simulator's


class ControllerService(ControllerServicer):
    """Runs on every voter. Standby controllers return NOT_CONTROLLER with a leader hint."""

    def __init__(
        self,
        controller: ActiveController,
        voter_requests: VoterRequests,
        runtime: Runtime,
        configs: Configs,
    ) -> None:
        self._voter_requests = voter_requests
        self._controller = controller
        self._reader = MetadataReader(controller)
        self._configs = configs
        self._runtime = runtime
        self._rng = runtime.rng
        # Two keep-alives per request timeout, after which a broker considers the controller lost.
        self._keep_alive_ms = max(configs.integer("controller.quorum.request.timeout.ms") // 2, 1)

    # --- brokers

    async def Handshake(self, request: rpc.HandshakeRequest, context: _Context) -> rpc.StatusReply:
        return rpc.StatusReply(status=self._status() if self._is_leader() else self._not_controller())

    async def RegisterBroker(self, request: rpc.RegisterBrokerRequest, context: _Context) -> rpc.RegisterBrokerReply:
        return await self._respond(rpc.RegisterBrokerReply, self._controller.register(request))

    async def BrokerHeartbeat(self, request: rpc.BrokerHeartbeatRequest, context: _Context) -> rpc.BrokerHeartbeatReply:
        return await self._respond(rpc.BrokerHeartbeatReply, self._controller.heartbeat(request))

    async def UnregisterBroker(self, request: rpc.UnregisterBrokerRequest, context: _Context) -> rpc.StatusReply:
        return await self._decide(rpc.StatusReply, lambda image: unregister_broker(image, self._configs, request))

    # --- partitions

    async def AlterPartition(self, request: rpc.AlterPartitionRequest, context: _Context) -> rpc.AlterPartitionReply:
        return await self._decide(
            rpc.AlterPartitionReply, lambda image: alter_partitions(image, self._configs, request)
        )

    async def AssignReplicasToDirs(
        self, request: rpc.AssignReplicasToDirsRequest, context: _Context
    ) -> rpc.StatusReply:
        return await self._decide(
            rpc.StatusReply, lambda image: assign_replicas_to_directories(image, self._configs, request)
        )

    async def ElectLeaders(self, request: rpc.ElectLeadersRequest, context: _Context) -> rpc.ElectLeadersReply:
        return await self._decide(rpc.ElectLeadersReply, lambda image: elect_leaders(image, self._configs, request))

    async def AlterPartitionReassignments(
        self, request: rpc.AlterPartitionReassignmentsRequest, context: _Context
    ) -> rpc.AlterPartitionReassignmentsReply:
        return await self._decide(
            rpc.AlterPartitionReassignmentsReply,
            lambda image: alter_partition_reassignments(image, self._configs, request),
        )

    # --- topics and configs

    async def CreateTopics(self, request: rpc.CreateTopicsRequest, context: _Context) -> rpc.CreateTopicsReply:
        return await self._decide(
            rpc.CreateTopicsReply,
            lambda image: create_topics(
                image, self._configs, request, self._rng, self._controller.sessions.shutting_down(image)
            ),
        )

    async def DeleteTopics(self, request: rpc.DeleteTopicsRequest, context: _Context) -> rpc.DeleteTopicsReply:
        return await self._decide(rpc.DeleteTopicsReply, lambda image: delete_topics(image, request))

    async def CreatePartitions(
        self, request: rpc.CreatePartitionsRequest, context: _Context
    ) -> rpc.CreatePartitionsReply:
        return await self._decide(
            rpc.CreatePartitionsReply,
            lambda image: create_partitions(
                image, request, self._rng, self._controller.sessions.shutting_down(image), self._configs.text(PLACEMENT)
            ),
        )

    async def IncrementalAlterConfigs(
        self, request: rpc.IncrementalAlterConfigsRequest, context: _Context
    ) -> rpc.IncrementalAlterConfigsReply:
        return await self._decide(
            rpc.IncrementalAlterConfigsReply, lambda image: alter_configs(image, self._configs, request)
        )

    async def UpdateFeatures(self, request: rpc.UpdateFeaturesRequest, context: _Context) -> rpc.StatusReply:
        return await self._decide(rpc.StatusReply, lambda image: update_features(image, self._configs, request))

    async def AlterClientQuotas(
        self, request: rpc.AlterClientQuotasRequest, context: _Context
    ) -> rpc.AlterClientQuotasReply:
        return await self._decide(rpc.AlterClientQuotasReply, lambda image: alter_client_quotas(image, request))

    async def AlterUserScramCredentials(
        self, request: rpc.AlterUserScramCredentialsRequest, context: _Context
    ) -> rpc.AlterUserScramCredentialsReply:
        return await self._decide(
            rpc.AlterUserScramCredentialsReply, lambda image: alter_scram_credentials(image, request)
        )

    async def CreateAcls(self, request: rpc.CreateAclsRequest, context: _Context) -> rpc.CreateAclsReply:
        return await self._decide(rpc.CreateAclsReply, lambda image: create_acls(image, request))

    async def DeleteAcls(self, request: rpc.DeleteAclsRequest, context: _Context) -> rpc.DeleteAclsReply:
        return await self._decide(rpc.DeleteAclsReply, lambda image: delete_acls(image, request))

    # --- producer IDs and the metadata log

    async def AllocateProducerIds(
        self, request: rpc.AllocateProducerIdsRequest, context: _Context
    ) -> rpc.AllocateProducerIdsReply:
        return await self._decide(rpc.AllocateProducerIdsReply, lambda image: allocate_producer_ids(image, request))

    async def AddRaftVoter(self, request: rpc.ChangeVoterRequest, context: _Context) -> rpc.StatusReply:
        return await self._respond(rpc.StatusReply, self._voter_requests.add(request))

    async def RemoveRaftVoter(self, request: rpc.ChangeVoterRequest, context: _Context) -> rpc.StatusReply:
        return await self._respond(rpc.StatusReply, self._voter_requests.remove(request))

    async def DescribeQuorum(self, request: rpc.DescribeQuorumRequest, context: _Context) -> rpc.DescribeQuorumReply:
        """Report the progress of controllers and brokers in the metadata log."""
        controller = self._controller
        if not self._is_leader():
            return rpc.DescribeQuorumReply(status=self._not_controller())
        clock = self._runtime.clock
        start_ms = clock.wall_ms() - clock.monotonic_ms()  # the wall-clock time of the monotonic clock's zero
        controllers = controller.quorum.status()
        voters = [_replica(controller, start_ms) for controller in controllers if controller.is_voter]
        observers = [_replica(controller, start_ms) for controller in controllers if not controller.is_voter]
        voter_ids = [voter.node_id for voter in controller.quorum.controllers]
        observers += [
            rpc.QuorumReplica(
                replica_id=broker_id,
                log_end_offset=session.metadata_offset + 1,
                last_fetch_timestamp_ms=start_ms + session.last_contact_ms,
                last_caught_up_timestamp_ms=start_ms + session.last_contact_ms,
            )
            for broker_id, session in controller.sessions.all()
            if broker_id not in voter_ids
        ]
        return rpc.DescribeQuorumReply(
            status=self._status(),
            high_watermark=-1 if controller.term is None else controller.quorum.commit_index + 1,
            voters=voters,
            observers=observers,
            nodes=[
                rpc.QuorumNode(node_id=voter.node_id, rpc=pb.Endpoint(host=voter.host, port=voter.rpc_port))
                for voter in controller.quorum.controllers
            ],
        )

    async def FollowMetadata(
        self, request: rpc.FollowMetadataRequest, context: _Context
    ) -> AsyncIterator[rpc.MetadataUpdate]:
        """Stream committed metadata from an offset while this controller is active.

        An idle stream gets empty updates as keep-alives, so the broker can detect a network partition. When the
        controller resigns, the final update has the status NOT_CONTROLLER.

        A broker that is far behind gets one chunk for each request. Streaming its whole backlog would fill the buffers
        of a slow link, and its other requests would time out behind them.
        """
        controller = self._controller
        term = controller.term
        next_offset = max(request.next_offset, 1)
        known_epoch = self._epoch_at(request.known_offset)
        may_send_chunk = ACCEPTS_CHUNKS in tuple(context.invocation_metadata())
        awaits_request = False
        while term is not None and controller.term == term:
            if awaits_request or next_offset > controller.committed.offset:
                update = rpc.MetadataUpdate()  # a keep-alive
            else:
                if may_send_chunk:
                    update = self._reader.read_chunk(next_offset, position_from_protobuf(request.received))
                else:
                    update = self._reader.read(next_offset)
                awaits_request = update.has_more
                next_offset = max(next_offset, _next_offset(update))
            update.status.CopyFrom(self._status())
            update.high_watermark = controller.committed.offset
            update.known_epoch = known_epoch
            known_epoch, may_send_chunk = 0, False  # both apply only to the first update
            yield update
            if awaits_request or next_offset > controller.committed.offset:
                await controller.progress.wait(self._keep_alive_ms)
        yield rpc.MetadataUpdate(status=self._not_controller())

    def _epoch_at(self, offset: int) -> int:
        """Return the epoch of a committed entry, or 0 if the log does not contain it."""
        is_committed = 0 < offset <= self._controller.committed.offset
        return (self._controller.quorum.term_at(offset) or 0) if is_committed else 0

    # --- statuses

    def _is_leader(self) -> bool:
        return self._controller.term is not None or self._voter_requests.leads_dynamic_quorum

    async def _decide(
        self, reply_type: Callable[..., _Reply], handler: Callable[[MetadataImage], ControllerResult[_Reply]]
    ) -> _Reply:
        return await self._respond(reply_type, self._controller.decide(handler))

    async def _respond(self, reply_type: Callable[..., _Reply], pending: Awaitable[_Reply]) -> _Reply:
        """Set the response's status, converting a KafkaError into an error status."""
        try:
            reply = await pending
        except KafkaError as error:
            if error.code is ErrorCode.NOT_CONTROLLER:
                return reply_type(status=self._not_controller())
            return reply_type(status=self._status(error.code, error.message))
        reply.status.CopyFrom(self._status())
        return reply

    def _status(self, error: ErrorCode = ErrorCode.NONE, message: str = "") -> rpc.Status:
        return rpc.Status(
            error_code=error,
            error_message=message,
            leader_id=self._controller.node_id,
            controller_epoch=self._controller.quorum.term,
        )

    def _not_controller(self) -> rpc.Status:
        quorum = self._controller.quorum
        return rpc.Status(
            error_code=ErrorCode.NOT_CONTROLLER,
            error_message=f"node {self._controller.node_id} is not the active controller",
            leader_id=quorum.leader_id,
            controller_epoch=quorum.term,
        )


def _replica(status: VoterStatus, start_ms: int) -> rpc.QuorumReplica:
    is_known = status.has_responded
    return rpc.QuorumReplica(
        replica_id=status.node_id,
        log_end_offset=status.match_index + 1 if is_known else -1,
        last_fetch_timestamp_ms=start_ms + status.last_contact_ms if is_known else -1,
        last_caught_up_timestamp_ms=start_ms + status.last_caught_up_ms if is_known else -1,
        directory_id=b"" if status.directory_id is None else status.directory_id.bytes,
    )


def _next_offset(update: rpc.MetadataUpdate) -> int:
    last = update.entries[-1].offset if update.entries else update.snapshot_offset
    return last + 1
