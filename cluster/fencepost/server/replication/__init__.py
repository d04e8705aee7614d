"""Partition replication: leader and follower roles, the ISR, high watermarks and truncation by leader epoch.

Start with `partition.py`. This package does no network I/O; `server/node/replication/shell.py` drives it.
"""

from fencepost.server.replication.fetcher_state import FetcherState
from fencepost.server.replication.follower_session import FollowerSession
from fencepost.server.replication.log_directories import LogDirectories
from fencepost.server.replication.log_directory import LogDirectory, future_name
from fencepost.server.replication.outcomes import (
    AppendOutcome,
    EpochOutcome,
    IsrProposal,
    IsrResponse,
    OffsetOutcome,
    ReadOutcome,
)
from fencepost.server.replication.partition import ACKS_ALL, Partition
from fencepost.server.replication.reads import READ_ALL, READ_COMMITTED
from fencepost.server.replication.replica_moves import FutureReplica
from fencepost.server.replication.replicas import Replicas
from fencepost.server.replication.roles import PartitionRole
from fencepost.server.replication.waiters import PartitionWatch, Waiter

__all__ = [
    "ACKS_ALL",
    "READ_ALL",
    "READ_COMMITTED",
    "AppendOutcome",
    "EpochOutcome",
    "FetcherState",
    "FollowerSession",
    "FutureReplica",
    "IsrProposal",
    "IsrResponse",
    "LogDirectories",
    "LogDirectory",
    "OffsetOutcome",
    "Partition",
    "PartitionRole",
    "PartitionWatch",
    "ReadOutcome",
    "Replicas",
    "Waiter",
    "future_name",
]
