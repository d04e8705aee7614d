"""Resolves the partitions in a request to local replicas, or to an error with a leader hint."""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId
from fencepost.base.security.acls import Operation, Resource
from fencepost.protocol.wire import NodeEndpoint, TopicKey
from fencepost.server.broker.context import BrokerContext
from fencepost.server.replication import Partition

UNKNOWN_PARTITION_ERRORS = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID)
"""Errors for a partition that does not exist."""

LEADER_HINT_ERRORS = (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.FENCED_LEADER_EPOCH)
"""Errors that come with the current leader, if it is known (KIP-951)."""


def find_partition(
    context: BrokerContext, key: TopicKey, number: int, operation: Operation | None = None
) -> Partition | ErrorCode:
    """Return the local replica, or an error. With `operation`, also check the client's authorization."""
    if context.access is not None and operation is not None:
        named = key if isinstance(key, str) else context.image().topic_names.get(key)
        if named is not None and not context.is_authorized(operation, Resource.TOPIC, named):
            return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    partition = context.replicas.of_topic(key).get(number)
    if partition is not None:
        return partition
    image = context.image()
    topic = image.topics.get(key) if isinstance(key, str) else image.topic_by_id(key)
    if topic is None:
        return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION if isinstance(key, str) else ErrorCode.UNKNOWN_TOPIC_ID
    if not 0 <= number < len(topic.partitions):
        return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return ErrorCode.NOT_LEADER_OR_FOLLOWER


def current_leader(context: BrokerContext, key: TopicKey, number: int) -> tuple[int, int] | None:
    """Return a partition's leader and leader epoch from the metadata; None if the partition does not exist.

    A leaderless partition has leader -1 and its current epoch.
    """
    image = context.image()
    topic = image.topics.get(key) if isinstance(key, str) else image.topic_by_id(key)
    if topic is None or not 0 <= number < len(topic.partitions):
        return None
    state = topic.partitions[number]
    return state.leader, state.leader_epoch


def endpoints_of(context: BrokerContext, leaders: Iterable[tuple[int, int] | None]) -> list[NodeEndpoint]:
    """Return the endpoints of the given leaders, without duplicates, sorted by broker ID."""
    brokers = context.image().brokers
    ids = sorted({leader[0] for leader in leaders if leader is not None})
    return [
        NodeEndpoint(node_id, endpoint.host, endpoint.port, broker.rack)
        for node_id in ids
        if (broker := brokers.get(NodeId(node_id))) is not None and not broker.fenced
        if (endpoint := broker.endpoint(context.caller.listener))
    ]
