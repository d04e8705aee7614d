"""Says which tallies of partitions an event outdates. An event that is not listed here outdates all of them."""

from __future__ import annotations

from typing import Any

from fencepost.analysis.cluster.cluster_view import ClusterView, Update
from fencepost.base.ids import partition_key
from fencepost.base.trace import capacity, clients, events, groups, log_dirs, shares, transactions
from fencepost.base.trace.event import Traced

_OF_ONE_PARTITION = frozenset(
    event.kind
    for event in (
        clients.OffsetListed,
        clients.ProduceAppended,
        clients.RecordsFetched,
        events.BatchAppended,
        events.CompactionAbandoned,
        events.CompactionBegan,
        events.FollowerProgressed,
        events.HighWatermarkAdvanced,
        events.IsrChangeAnswered,
        events.IsrChangeRequested,
        events.LogCompacted,
        events.LogFlushed,
        events.LogStartMoved,
        events.LogTruncated,
        events.PartitionMetadataApplied,
        events.PartitionRoleChanged,
        groups.OffsetCommitted,
        groups.OffsetLoaded,
        groups.TxnOffsetResolved,
        log_dirs.ReplicaPlaced,
        transactions.TransactionEnded,
        transactions.TransactionFound,
    )
)
"""These change only the partition that they name, and never remove it from a tally."""

_IGNORED = frozenset(
    event.kind
    for event in (
        capacity.LoadMeasured,
        capacity.RequestsDequeued,
        clients.ClientConnected,
        clients.ClientDisconnected,
        clients.ProduceCompleted,
        clients.RequestFailed,
        clients.RequestsServed,
        clients.ShareRecordsFetched,
        events.RaftAppended,
        events.RaftCommitted,
        events.RaftSynced,
        shares.SharePartitionLoaded,
        shares.ShareRecordProcessed,
        shares.ShareRecordsAcknowledged,
        transactions.TransactionStateChanged,
    )
)
"""No tally may read what these change: meters, load, connections, Raft logs and the coordinators' transactions."""


def with_outdating(kind: str, update: Update) -> Update:
    """Return an update that also outdates the tallies that it can change."""

    def of_one(cluster: ClusterView, traced: Traced, event: Any) -> None:
        update(cluster, traced, event)
        if cluster.tallies.by_name:
            cluster.tallies.outdate(partition_key(event.topic, event.partition))

    def of_several(cluster: ClusterView, traced: Traced, event: events.LogSizesChanged) -> None:
        update(cluster, traced, event)
        for number in event.partitions:
            cluster.tallies.outdate(partition_key(event.topic, number))

    def of_all(cluster: ClusterView, traced: Traced, event: Any) -> None:
        update(cluster, traced, event)
        cluster.tallies.outdate_all()

    if kind in _IGNORED:
        return update
    if kind == events.LogSizesChanged.kind:
        return of_several
    return of_one if kind in _OF_ONE_PARTITION else of_all
