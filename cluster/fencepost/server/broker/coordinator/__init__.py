"""The coordinator runtime: state stored in an internal topic and hosted by each partition's leader."""

from fencepost.server.broker.coordinator.hosted_shard import HostedShard, ShardState
from fencepost.server.broker.coordinator.runtime import CoordinatorHost, CoordinatorRuntime
from fencepost.server.broker.coordinator.topic import (
    CONSUMER_OFFSETS,
    INTERNAL_TOPICS,
    SHARE_GROUP_STATE,
    TRANSACTION_STATE,
    InternalTopic,
)

__all__ = [
    "CONSUMER_OFFSETS",
    "INTERNAL_TOPICS",
    "SHARE_GROUP_STATE",
    "TRANSACTION_STATE",
    "CoordinatorHost",
    "CoordinatorRuntime",
    "HostedShard",
    "InternalTopic",
    "ShardState",
]
