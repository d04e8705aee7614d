"""The lab's gRPC calls to running nodes. They carry no node name, so link faults do not affect them."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

import grpc
import grpc.aio

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId
from fencepost.base.limits import RPC_MESSAGE_SIZE_BYTES_MAX
from fencepost.base.security.scram import ScramMechanism
from fencepost.lab.client.attempts import Attempts
from fencepost.lab.client.existing_topic import is_as_requested
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.spec import TopicSpec
from fencepost.lab.targets.active_controller import ClusterStateError, call_active_controller
from fencepost.lab.targets.node_layout import NodeAddress
from fencepost.lab.targets.topic_calls import create_topics_request
from fencepost.lab.targets.user_calls import set_users_requests
from fencepost.protocol.wire import ApiKey
from fencepost.rpc import controller_pb2, controller_pb2_grpc, inspect_pb2, lab_pb2, metadata_pb2, watch_pb2
from fencepost.rpc.inspect_pb2_grpc import InspectStub
from fencepost.rpc.lab_pb2_grpc import LabStub
from fencepost.rpc.watch_pb2_grpc import WatchStub
from fencepost.runtime.links import LinkRule
from fencepost.runtime.live.faults.lab_service import node_rules_to_message, rule_to_message
from fencepost.runtime.live.peers.connecting import connecting_options
from fencepost.runtime.live.peers.identity import open_link
from fencepost.runtime.node_rules import NodeRule
from fencepost.server.metadata import MetadataImage, TopicState, apply_batch, read_snapshot
from fencepost.server.node.peers.link import PeerLink

_OPTIONS = (
    ("grpc.max_receive_message_length", RPC_MESSAGE_SIZE_BYTES_MAX),
    *connecting_options(20, 100),
    ("grpc.enable_http_proxy", 0),
    ("grpc.use_local_subchannel_pool", 1),  # two clusters in one process share nothing
)
_CALL_S = 2.0
_RULES_S = 10.0  # a node that has just started responds only once it listens


def open_lab_channel(identity: str, host: str, port: int, token: str = "") -> grpc.aio.Channel:
    """Open a channel to a node, with a connection of its own."""
    return open_link(host_and_port(host, port), identity, _OPTIONS, token)


class NodeCalls:
    """Links from the lab to all nodes of one cluster, authenticated with their shared `identity` or a `token`."""

    def __init__(
        self, addresses: Mapping[str, NodeAddress], node_ids: Mapping[str, NodeId], identity: str = "", token: str = ""
    ) -> None:
        self._identity = identity
        self.token = token
        self.node_tokens: dict[str, str] = {}
        """By name, in place of `token`. A change applies to new connections."""
        self._addresses = {name: (address.host, address.rpc_port) for name, address in addresses.items()}
        self._links = {name: self._new_link(name) for name in addresses}
        self._node_ids = node_ids
        self._names = {node_id: name for name, node_id in node_ids.items()}

    def add(self, name: str, node_id: NodeId, address: NodeAddress) -> None:
        """Add a link to a new node."""
        self._addresses[name] = address.host, address.rpc_port
        self._links[name] = self._new_link(name)
        self._node_ids = {**self._node_ids, name: node_id}
        self._names[node_id] = name

    def move(self, name: str, host: str, rpc_port: int) -> None:
        """Send a node's later requests to a new address."""
        self._addresses[name] = host, rpc_port
        self._links[name].move(host, rpc_port)

    async def reconnect(self, name: str) -> None:
        """Use a new connection for a node's later requests, because the current one may be dead."""
        async with self._links[name].lease() as lease:
            lease.retire()

    def node_id(self, name: str) -> NodeId:
        """Return a node's ID."""
        return self._node_ids[name]

    def new_channel(self, name: str) -> grpc.aio.Channel:
        """Open a channel with a connection of its own, which the caller closes."""
        return self._open_channel(name, *self._addresses[name])

    def _open_channel(self, name: str, host: str, port: int) -> grpc.aio.Channel:
        return open_lab_channel(self._identity, host, port, self.token_for(name))

    def token_for(self, name: str) -> str:
        """Return the bearer token that is sent to a node."""
        return self.node_tokens.get(name, self.token)

    def _new_link(self, name: str) -> PeerLink:
        return PeerLink(partial(self._open_channel, name), *self._addresses[name], rpc_error=grpc.aio.AioRpcError)

    async def _call(
        self, name: str, stub: Any, method: str, request: Any, timeout_s: float = _CALL_S, **options: Any
    ) -> Any:
        """Return a node's response, or None if there is none."""
        try:
            return await self._links[name].call(stub, method, request, timeout_s, **options)
        except grpc.aio.AioRpcError:
            return None

    async def describe(
        self, name: str, timeout_s: float = _CALL_S, *, brief: bool = False
    ) -> inspect_pb2.DescribeReply | None:
        """Return a node's state, or None if it does not respond."""
        request = inspect_pb2.DescribeRequest(brief=brief)
        reply: inspect_pb2.DescribeReply | None = await self._call(name, InspectStub, "Describe", request, timeout_s)
        return reply

    async def describe_all(
        self, names: Sequence[str], timeout_s: float = _CALL_S, *, brief: bool = False
    ) -> dict[str, inspect_pb2.DescribeReply]:
        """Return the state of each node that responds, by name."""
        replies = await asyncio.gather(*(self.describe(name, timeout_s, brief=brief) for name in names))
        return {name: reply for name, reply in zip(names, replies, strict=True) if reply is not None}

    async def identify_all(self, names: Sequence[str]) -> dict[str, watch_pb2.Identity]:
        """Return the identity of each node that responds, by name."""
        request = watch_pb2.IdentifyRequest()
        replies = await asyncio.gather(*(self._call(name, WatchStub, "Identify", request) for name in names))
        return {name: reply for name, reply in zip(names, replies, strict=True) if reply is not None}

    async def activity(self, name: str) -> inspect_pb2.Activity:
        """Return a node's activity, which is empty if it does not respond."""
        reply = await self._call(name, InspectStub, "DescribeActivity", inspect_pb2.ActivityRequest())
        return reply or inspect_pb2.Activity()

    async def read_log(self, name: str, previous: watch_pb2.LogLines) -> watch_pb2.LogLines | None:
        """Return the log lines after those of a previous response, or None if the node does not respond."""
        request = watch_pb2.ReadLogRequest(process=previous.process, start=previous.end)
        reply: watch_pb2.LogLines | None = await self._call(name, WatchStub, "ReadLog", request)
        return reply

    async def end_trace(self, name: str, watcher: str) -> None:
        """Let a node discard the events that it keeps for a watcher. Without this request, they expire."""
        await self._call(name, WatchStub, "EndTrace", watch_pb2.EndTraceRequest(watcher=watcher))

    async def set_fault_note(self, name: str, note: watch_pb2.FaultNote) -> bool:
        """Store the list of active faults in a node. Returns whether it responded."""
        return await self._call(name, WatchStub, "SetFaultNote", note) is not None

    async def set_rules(
        self,
        name: str,
        links: Sequence[LinkRule],
        node: Sequence[NodeRule] = (),
        remaining_s: Mapping[str, float] | None = None,
        timeout_s: float = _RULES_S,
    ) -> bool:
        """Replace all rules in one node's process. Returns whether it responded.

        The node itself ends each fault of `remaining_s` after that time.
        """
        request = lab_pb2.SetLinkRulesRequest(rules=[rule_to_message(rule) for rule in links], remaining_s=remaining_s)
        node_request = node_rules_to_message(node)
        node_request.remaining_s.update(request.remaining_s)
        # Both requests wait, because the link may replace its connection between them.
        send = partial(self._call, name, LabStub, timeout_s=timeout_s, wait_for_ready=True)
        if await send("SetLinkRules", request) is None:
            return False
        return await send("SetNodeRules", node_request) is not None

    async def read_hits(self, name: str, ended: Sequence[str]) -> Sequence[lab_pb2.FaultHits]:
        """Return a node's running hit counts. Without a response there are none, which can only understate hits."""
        reply = await self._call(name, LabStub, "ReadHits", lab_pb2.ReadHitsRequest(ended=ended), _RULES_S)
        return () if reply is None else reply.faults

    async def expire_election_timer(self, name: str) -> bool:
        """Make a controller time out. Returns whether it confirmed that."""
        request = lab_pb2.ExpireElectionTimerRequest()
        reply = await self._call(name, LabStub, "ExpireElectionTimer", request, _RULES_S, wait_for_ready=True)
        return reply is not None and bool(reply.has_expired)

    async def lose_power(self, name: str) -> None:
        """Make a process record its synced sizes and exit. There is no response; the launcher reports the exit."""
        await self._call(name, LabStub, "LosePower", lab_pb2.LosePowerRequest(), _RULES_S, wait_for_ready=True)

    async def existing_topics(self, names: Sequence[str], topics: Sequence[str], timeout_s: float) -> set[str]:
        """Return those of some topics that the active controller has. Raises LabError if there is none."""
        request = create_topics_request([TopicSpec(topic) for topic in topics], self._node_ids)
        request.validate_only = True
        results = (await self._call_controller(names, "CreateTopics", request, timeout_s)).topics
        return {result.name for result in results if result.error_code == ErrorCode.TOPIC_ALREADY_EXISTS}

    async def create_topics(self, names: Sequence[str], topics: Sequence[TopicSpec], timeout_s: float) -> None:
        """Create topics through the active controller. Raises LabError if there is none or it rejects the request."""
        request = create_topics_request(topics, self._node_ids)
        existing = await self.existing_topics(names, [topic.name for topic in topics], timeout_s)
        attempts = Attempts(ApiKey.CREATE_TOPICS, is_needed=not existing)
        results = (await self._call_controller(names, "CreateTopics", request, timeout_s, attempts)).topics
        if retried := {result.name for result in results if result.error_code in attempts.own_effects}:
            image = await self.read_metadata(names, timeout_s)
            created = {topic.name for topic in topics if topic.name in retried and self._has_topic(image, topic)}
            results = [result for result in results if result.name not in created]
        for result in results:
            if result.error_code != ErrorCode.NONE:
                raise _topic_error(result.name, ErrorCode(result.error_code), result.error_message)

    def _has_topic(self, image: MetadataImage, topic: TopicSpec) -> bool:
        if topic.name not in image.topics:
            return False
        replicas = [partition.replicas for partition in image.topics[topic.name].partitions]
        return is_as_requested(topic.request_fields(self._node_ids), replicas, image.topic_configs(topic.name))

    async def delete_topics(self, names: Sequence[str], topics: Sequence[str], timeout_s: float) -> None:
        """Delete topics through the active controller. Raises LabError if there is none, or a topic does not exist."""
        existing = (await self.read_metadata(names, timeout_s)).topics
        for topic in topics:
            if topic not in existing or not await self._delete_by_id(names, existing[topic], timeout_s):
                raise _topic_error(topic, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"There is no topic '{topic}'.")

    async def _delete_by_id(self, names: Sequence[str], topic: TopicState, timeout_s: float) -> bool:
        """Return False if another client has deleted the topic first. Raises LabError for any other error."""
        request = controller_pb2.DeleteTopicsRequest(topics=[controller_pb2.DeleteTopic(topic_id=topic.topic_id.bytes)])
        attempts = Attempts(ApiKey.DELETE_TOPICS, is_needed=True)
        (result,) = (await self._call_controller(names, "DeleteTopics", request, timeout_s, attempts)).topics
        if result.error_code not in (ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_ID):
            raise _topic_error(topic.name, ErrorCode(result.error_code), result.error_message)
        return result.error_code in (ErrorCode.NONE, *attempts.own_effects)

    async def read_metadata(self, names: Sequence[str], timeout_s: float) -> MetadataImage:
        """Return the active controller's committed metadata. `describe` has neither topic IDs nor configs."""
        image = MetadataImage.empty("")
        while True:
            request = controller_pb2.FollowMetadataRequest(next_offset=image.offset + 1)
            update = await self._call_controller(names, "FollowMetadata", request, timeout_s)
            if update.snapshot:
                image = read_snapshot(update.snapshot, update.snapshot_offset, update.snapshot_epoch)
            for entry in update.entries:
                records = metadata_pb2.MetadataBatch.FromString(entry.batch).records
                image, _ = apply_batch(image, records, entry.offset, entry.epoch)
                await asyncio.sleep(0)  # the log can be long
            if image.offset >= update.high_watermark:
                return image

    async def set_users(
        self,
        names: Sequence[str],
        users: Mapping[str, str],
        keep_existing: bool,
        timeout_s: float,
        only: ScramMechanism | None = None,
    ) -> None:
        """Set users' passwords through the active controller. Raises LabError if there is none.

        With `keep_existing`, a user that already has a password keeps it. `only` limits them to one mechanism.
        """
        for request in set_users_requests(users, keep_existing, lambda: os.urandom(16), only):
            await self._call_controller(names, "AlterUserScramCredentials", request, timeout_s)

    async def close(self) -> None:
        """Close all channels."""
        await asyncio.gather(*(link.close() for link in self._links.values()))

    async def _call_controller(
        self, names: Sequence[str], method: str, request: Any, timeout_s: float, attempts: Attempts | None = None
    ) -> Any:
        candidates = partial(self._controller_candidates, names)
        return await call_active_controller(
            candidates, method, request, rpc_error=grpc.aio.AioRpcError, timeout_s=timeout_s, attempts=attempts
        )

    async def _controller_candidates(self, names: Sequence[str]) -> Sequence[Any]:
        """Return stubs for the controllers that nodes consider active, highest epoch first."""
        replies = await self.describe_all(names, brief=True)
        views = sorted(replies.values(), key=lambda reply: reply.controller_epoch, reverse=True)
        candidates = [
            self._names[NodeId(view.active_controller)] for view in views if view.active_controller in self._names
        ]
        return [_ControllerCalls(self._links[name]) for name in dict.fromkeys(candidates)]


class _ControllerCalls:
    """A controller's stub whose calls use a link."""

    def __init__(self, link: PeerLink) -> None:
        self._link = link

    def __getattr__(self, method: str) -> Any:
        return lambda request, timeout: self._link.call(controller_pb2_grpc.ControllerStub, method, request, timeout)

    async def FollowMetadata(self, request: Any, timeout: float) -> Any:  # noqa: N802, ASYNC109
        """Return the stream's first update, or a retriable error if it ends without one."""
        async with self._link.lease() as lease:
            call = lease.stub(controller_pb2_grpc.ControllerStub).FollowMetadata(request, timeout=timeout)
            try:
                update = await call.read()
            finally:
                call.cancel()
        if update is grpc.aio.EOF:
            return controller_pb2.MetadataUpdate(status=controller_pb2.Status(error_code=ErrorCode.NETWORK_EXCEPTION))
        return update


class TooFewBrokers(ClusterStateError):
    """A topic needs more replicas than there are usable brokers."""


def _topic_error(topic: str, error: ErrorCode, message: str) -> LabError:
    remedies = {
        ErrorCode.TOPIC_ALREADY_EXISTS: "Look at it with `fencepost topic describe [--name NAME]`.",
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: "`fencepost topic ls [--name NAME]` lists the topics.",
    }
    kinds: dict[ErrorCode, type[LabError]] = {
        ErrorCode.INVALID_REPLICATION_FACTOR: TooFewBrokers,
        ErrorCode.INVALID_REPLICA_ASSIGNMENT: ClusterStateError,
        ErrorCode.TOPIC_ALREADY_EXISTS: ClusterStateError,
    }
    cause = f"{topic}: {message or error.name} ({error.name})."
    return kinds.get(error, LabError)(cause, remedies.get(error, "Change the request."), USAGE)
