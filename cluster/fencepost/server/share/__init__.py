"""Share partitions and the share coordinator's state (KIP-932)."""

from fencepost.server.share.record_states import RecordState
from fencepost.server.share.shard import ShareShard
from fencepost.server.share.share_partition import (
    ACCEPT,
    GAP,
    REJECT,
    RELEASE,
    RENEW,
    Acknowledgement,
    Acquired,
    Gap,
    ShareLimits,
    SharePartition,
    StateWrite,
)
from fencepost.server.share.state import SharePartitionKey, ShareState, StateBatch

__all__ = [
    "ACCEPT",
    "GAP",
    "REJECT",
    "RELEASE",
    "RENEW",
    "Acknowledgement",
    "Acquired",
    "Gap",
    "RecordState",
    "ShareLimits",
    "SharePartition",
    "SharePartitionKey",
    "ShareShard",
    "ShareState",
    "StateBatch",
    "StateWrite",
]
