"""The read-only gRPC service that reports a node's state to the command line and the lab."""

from __future__ import annotations

from typing import Protocol

from fencepost.base.ids import NO_NODE, NodeId, TopicPartition
from fencepost.rpc import inspect_pb2, inspect_pb2_grpc
from fencepost.server.metadata import MetadataImage, PartitionState
from fencepost.server.node import rpc_types
from fencepost.server.node.broker_role import BrokerRole
from fencepost.server.node.config import NodeConfig
from fencepost.server.replication import Partition, Replicas


class Inspected(Protocol):
    """The node state that the service reports. Parts that the node's roles do not include are None."""

    config: NodeConfig
    broker_role: BrokerRole | None

    @property
    def image(self) -> MetadataImage:
        """The newest committed metadata that the node has applied."""

    @property
    def replicas(self) -> Replicas | None:
        """The partition replicas of a broker."""

    @property
    def active_controller(self) -> NodeId:
        """The quorum leader as known to this node."""

    @property
    def controller_epoch(self) -> int:
        """The current controller epoch as known to this node."""

    @property
    def broker_epoch(self) -> int:
        """The epoch of the broker's registration, or -1 before it registers."""

    @property
    def is_unfenced(self) -> bool:
        """Whether this process serves as a broker."""

    @property
    def voters(self) -> tuple[int, ...]:
        """The voters in a controller's log. Empty on a broker and in a static quorum."""


class InspectService(inspect_pb2_grpc.InspectServicer):
    """Reports the node's local view, which is deliberately allowed to be stale."""

    def __init__(self, node: Inspected) -> None:
        self._node = node

    async def Describe(
        self,
        request: inspect_pb2.DescribeRequest,
        context: rpc_types.ServicerContext[inspect_pb2.DescribeRequest, inspect_pb2.DescribeReply],
    ) -> inspect_pb2.DescribeReply:
        """Report this node's identity, its view of the cluster, and the state of its replicas."""
        node, image = self._node, self._node.image
        return inspect_pb2.DescribeReply(
            node_id=node.config.node_id,
            cluster_id=node.config.cluster_id,
            roles=node.config.roles,
            metadata_offset=image.offset,
            active_controller=node.active_controller,
            controller_epoch=node.controller_epoch,
            broker_epoch=node.broker_epoch,
            voters=node.voters,
            fenced=not node.is_unfenced,
            fenced_brokers=[broker.broker_id for broker in image.brokers.values() if broker.fenced],
            rejection=node.broker_role.lifecycle.rejection if node.broker_role else "",
            partitions=[]
            if request.brief
            else [_local_replica_state(replica, image) for replica in node.replicas or ()],
            known=_least_healthy(image) if request.brief else _all_partition_states(image),
        )

    async def DescribeActivity(
        self,
        request: inspect_pb2.ActivityRequest,
        context: rpc_types.ServicerContext[inspect_pb2.ActivityRequest, inspect_pb2.Activity],
    ) -> inspect_pb2.Activity:
        """Report a broker's segments, idle clients and share locks."""
        broker = self._node.broker_role
        return inspect_pb2.Activity() if broker is None else broker.activity()


def _local_replica_state(replica: Partition, image: MetadataImage) -> inspect_pb2.ReplicaState:
    state = image.partition(replica.topic_partition)
    followers = replica.leadership.followers.values() if replica.leadership else ()
    return inspect_pb2.ReplicaState(
        topic=replica.topic_partition.topic,
        partition=replica.topic_partition.partition,
        role=replica.role.name.lower(),
        leader=replica.leader,
        leader_epoch=replica.leader_epoch,
        partition_epoch=replica.partition_epoch,
        replicas=state.replicas if state else (),
        isr=replica.isr,
        elr=state.eligible_leader_replicas if state else (),
        log_start_offset=replica.log.log_start_offset,
        log_end_offset=replica.log.log_end_offset,
        high_watermark=replica.high_watermark,
        min_isr=replica.leadership.min_isr if replica.leadership else 0,
        awaits_follower=any(follower.log_end_offset < 0 for follower in followers),
    )


def _all_partition_states(image: MetadataImage) -> list[inspect_pb2.ReplicaState]:
    return [
        _partition_state(TopicPartition(name, number), state)
        for name in sorted(image.topics)
        for number, state in enumerate(image.topics[name].partitions)
    ]


def _least_healthy(image: MetadataImage) -> list[inspect_pb2.ReplicaState]:
    states = []
    for name, topic in image.topics.items():
        health = [(state.leader != NO_NODE, len(state.isr) - len(state.replicas)) for state in topic.partitions]
        number = health.index(min(health))
        states.append(_partition_state(TopicPartition(name, number), topic.partitions[number]))
    return states


def _partition_state(partition: TopicPartition, state: PartitionState) -> inspect_pb2.ReplicaState:
    return inspect_pb2.ReplicaState(
        topic=partition.topic,
        partition=partition.partition,
        role="offline" if state.leader == NO_NODE else "known",
        leader=state.leader,
        leader_epoch=state.leader_epoch,
        partition_epoch=state.partition_epoch,
        replicas=state.replicas,
        isr=state.isr,
        elr=state.eligible_leader_replicas,
        log_start_offset=-1,
        log_end_offset=-1,
        high_watermark=-1,
    )
