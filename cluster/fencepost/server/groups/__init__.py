"""The group coordinator's state machines: membership and committed offsets.

`classic`, `consumer` and `share` each implement one protocol, and `migration` converts between the first two. The other
modules are common to all three.
"""

from fencepost.server.groups.classic.requests import (
    DescribedGroup,
    DescribedMember,
    JoinRequest,
    JoinResponse,
    SyncRequest,
    SyncResponse,
)
from fencepost.server.groups.consumer.heartbeat import TIMEOUT_UNCHANGED, HeartbeatRequest
from fencepost.server.groups.consumer_protocol import CONSUMER_PROTOCOL, assigned_partitions
from fencepost.server.groups.operation import Topics
from fencepost.server.groups.partitions import Partitions, TopicIdPartition, by_topic, named
from fencepost.server.groups.requests import (
    NO_COMMIT,
    UNSTABLE,
    CommitOffset,
    DescribedConsumer,
    DescribedConsumerGroup,
    HeartbeatResponse,
    MemberIdentity,
)
from fencepost.server.groups.settings import GroupSettings
from fencepost.server.groups.shard import GroupShard
from fencepost.server.groups.share.group import SharedTopic
from fencepost.server.groups.share.heartbeat import ShareHeartbeat

__all__ = [
    "CONSUMER_PROTOCOL",
    "NO_COMMIT",
    "TIMEOUT_UNCHANGED",
    "UNSTABLE",
    "CommitOffset",
    "DescribedConsumer",
    "DescribedConsumerGroup",
    "DescribedGroup",
    "DescribedMember",
    "GroupSettings",
    "GroupShard",
    "HeartbeatRequest",
    "HeartbeatResponse",
    "JoinRequest",
    "JoinResponse",
    "MemberIdentity",
    "Partitions",
    "ShareHeartbeat",
    "SharedTopic",
    "SyncRequest",
    "SyncResponse",
    "TopicIdPartition",
    "Topics",
    "assigned_partitions",
    "by_topic",
    "named",
]
