"""Build the lab's CreateTopics RPC, and tell retriable controller errors from fatal ones."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId
from fencepost.lab.errors import LabError
from fencepost.lab.spec import TopicSpec
from fencepost.rpc import controller_pb2

_PASSING = (ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NETWORK_EXCEPTION)
"""Retriable errors, which a controller may return during a failover."""


def create_topics_request(
    topics: Sequence[TopicSpec], node_ids: Mapping[str, NodeId]
) -> controller_pb2.CreateTopicsRequest:
    """Return the request that creates these topics."""
    return controller_pb2.CreateTopicsRequest(topics=[_new_topic(topic, node_ids) for topic in topics])


def raise_unless_passing(status: controller_pb2.Status) -> None:
    """Raise LabError if a controller rejected a whole request with an error that is not retriable."""
    error = ErrorCode(status.error_code)
    if error not in _PASSING:
        cause = f"The controller rejected the request: {error.name} {status.error_message}".rstrip()
        raise LabError(f"{cause}.", "See its log; `fencepost ps` shows the active controller.")


def _new_topic(topic: TopicSpec, node_ids: Mapping[str, NodeId]) -> controller_pb2.NewTopic:
    configs = [controller_pb2.ConfigEntry(name=name, value=value) for name, value in topic.configs.items()]
    if topic.placement:
        assignments = [
            controller_pb2.ManualAssignment(partition=index, replicas=replicas)
            for index, replicas in enumerate(topic.assignments(node_ids))
        ]
        return controller_pb2.NewTopic(
            name=topic.name, partitions=-1, replication_factor=-1, assignments=assignments, configs=configs
        )
    return controller_pb2.NewTopic(
        name=topic.name, partitions=topic.partitions, replication_factor=topic.replication_factor, configs=configs
    )
