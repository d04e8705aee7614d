"""Applies events about replica roles, logs and high watermarks to the cluster's state."""

from __future__ import annotations

from bisect import bisect_left

from fencepost.analysis.cluster.cluster_view import ClusterView, Updates
from fencepost.analysis.cluster.entities import (
    ObservedReplica,
)
from fencepost.analysis.cluster.updates.metadata import count_isr_change
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    BatchAppended,
    CompactionAbandoned,
    CompactionBegan,
    FollowerProgressed,
    HighWatermarkAdvanced,
    IsrChangeAnswered,
    IsrChangeRequested,
    LogCompacted,
    LogFlushed,
    LogSizesChanged,
    LogStartMoved,
    LogTruncated,
    PartitionRoleChanged,
    Traced,
)
from fencepost.base.trace.log_dirs import LogDirectoryChanged, ReplicaPlaced


def _on_role(cluster: ClusterView, traced: Traced, event: PartitionRoleChanged) -> None:
    replica = cluster.replica_of(event.topic, event.partition, traced.node)
    if event.log_end_offset < replica.log.end:
        if _may_lose_records(cluster, traced.node, TopicPartition(event.topic, event.partition)):
            replica.lost.append(replica.log.copy())
        replica.log.truncate(event.log_end_offset)  # only data loss on disk shortens a log without a truncation event
        replica.flushed_end = event.log_end_offset
    elif event.log_end_offset > replica.log.end:
        replica.log.restart(event.log_end_offset)
    replica.role, replica.leader_epoch = event.role, event.leader_epoch
    replica.high_watermark = event.high_watermark  # from the checkpoint; it may not advance until new records arrive
    replica.pending_isr, replica.followers = None, {}
    replica.log_start_offset = event.log_start_offset
    partition = cluster.partition(event.topic, event.partition)
    cluster.set_open(partition, replica, is_open=event.role != "offline")
    if event.role == "leader" and event.leader_epoch >= partition.acting_epoch:
        partition.acting_epoch = event.leader_epoch
        partition.inherited_end = min(partition.committed.end, event.log_end_offset)
        partition.transactions.truncated(event.log_end_offset)
        del partition.markers[bisect_left(partition.markers, event.log_end_offset) :]
    metadata = partition.metadata
    if metadata is not None:
        cluster.leader_gaps.look(partition.key, traced.time_us, is_led=cluster.is_led(partition.key))
    if metadata is not None and event.role == "leader" and not replica.isr:
        replica.isr = metadata.isr


def _may_lose_records(cluster: ClusterView, node: str, key: TopicPartition) -> bool:
    """Whether a fault or a reassignment may have removed acknowledged records from the end of a node's log."""
    metadata = cluster.partition(*key).metadata
    if metadata is not None and node in map(cluster.names.get, metadata.adding_replicas):
        return True  # it deleted its log when an earlier reassignment removed it
    is_synced = cluster.setting.topic(key.topic).flush_messages == 1
    is_damaged = any(
        name == node and cluster.directories.may_have_held(node, key, directory, since_us, cluster.now_us)
        for (name, directory), since_us in cluster.damaged.items()
    )
    return is_damaged or (node in cluster.lost_unsynced and not is_synced)


def _on_directory(cluster: ClusterView, traced: Traced, event: LogDirectoryChanged) -> None:
    cluster.directories.on_changed(traced.node, event)


def _on_placed(cluster: ClusterView, traced: Traced, event: ReplicaPlaced) -> None:
    cluster.directories.on_placed(traced.time_us, traced.node, event)


def _on_appended(cluster: ClusterView, traced: Traced, event: BatchAppended) -> None:
    partition = cluster.partition(event.topic, event.partition)
    replica = partition.replicas.get(traced.node)
    if replica is None:
        replica = partition.replicas[traced.node] = ObservedReplica(traced.node)
    replica.log.append(event.base_offset, event.last_offset, event.leader_epoch)
    if event.role == "leader":
        partition.led.truncate(event.base_offset)
        partition.led.append(event.base_offset, event.last_offset, event.leader_epoch)
        if event.last_offset >= partition.highest_end:
            partition.highest_end = event.last_offset + 1


def _on_flushed(cluster: ClusterView, traced: Traced, event: LogFlushed) -> None:
    cluster.mark("LogFlushRateAndTimeMs", traced.node)
    cluster.replica_of(event.topic, event.partition, traced.node).flushed_end = event.end_offset


def _on_truncated(cluster: ClusterView, traced: Traced, event: LogTruncated) -> None:
    replica = cluster.replica_of(event.topic, event.partition, traced.node)
    replica.log.truncate(event.to_offset)
    replica.high_watermark = min(replica.high_watermark, event.to_offset)
    replica.flushed_end = min(replica.flushed_end, event.to_offset)


def _on_log_start(cluster: ClusterView, traced: Traced, event: LogStartMoved) -> None:
    replica = cluster.replica_of(event.topic, event.partition, traced.node)
    partition = cluster.partition(event.topic, event.partition)
    if cluster.acting_leader(partition.key) is replica:
        del partition.markers[: bisect_left(partition.markers, event.log_start_offset)]
    replica.log.forget_below(event.log_start_offset)
    replica.log_start_offset = event.log_start_offset


def _on_log_sizes(cluster: ClusterView, traced: Traced, event: LogSizesChanged) -> None:
    for number, size_bytes in zip(event.partitions, event.sizes, strict=True):
        if (replica := cluster.replica(traced.node, TopicPartition(event.topic, number))) is not None:
            replica.size_bytes = size_bytes


def _on_compaction(
    cluster: ClusterView, traced: Traced, event: CompactionBegan | CompactionAbandoned | LogCompacted
) -> None:
    replica = cluster.replica_of(event.topic, event.partition, traced.node)
    replica.is_compacting = isinstance(event, CompactionBegan)
    replica.compactions += isinstance(event, LogCompacted)


def _on_high_watermark(cluster: ClusterView, traced: Traced, event: HighWatermarkAdvanced) -> None:
    partition = cluster.partition(event.topic, event.partition)
    partition.diverged_at = None
    replica = partition.replicas.get(traced.node)
    if replica is None:
        replica = partition.replicas[traced.node] = ObservedReplica(traced.node)
    replica.high_watermark = event.high_watermark
    if event.role != "leader":
        return
    if partition.transactions.unstable and event.leader_epoch >= partition.acting_epoch:
        partition.transactions.committed(event.high_watermark)
    committed = partition.committed
    overlap = min(event.high_watermark, committed.end)
    if overlap > 0 and replica.log.epoch_at(overlap - 1) != committed.epoch_at(overlap - 1):
        different = replica.log.first_difference(committed, overlap)
        if different is not None:
            partition.diverged_at = different
            if event.leader_epoch < partition.acting_epoch:
                return  # a deposed leader's records do not replace those of its successor
            committed.truncate(different)
    if event.high_watermark > committed.end:
        committed.extend_from(replica.log, event.high_watermark)


def _on_follower(cluster: ClusterView, traced: Traced, event: FollowerProgressed) -> None:
    replica = cluster.replica_of(event.topic, event.partition, traced.node)
    replica.followers[event.follower] = event.log_end_offset


def _on_isr_requested(cluster: ClusterView, traced: Traced, event: IsrChangeRequested) -> None:
    cluster.replica_of(event.topic, event.partition, traced.node).pending_isr = event.isr


def _on_isr_response(cluster: ClusterView, traced: Traced, event: IsrChangeAnswered) -> None:
    replica = cluster.replica_of(event.topic, event.partition, traced.node)
    if event.error != "NONE":
        cluster.mark("FailedIsrUpdatesPerSec", traced.node)
    if event.error == "NONE" and replica.pending_isr is not None:
        if event.partition_epoch > replica.partition_epoch:
            count_isr_change(cluster, replica, replica.pending_isr)
            replica.isr, replica.partition_epoch = replica.pending_isr, event.partition_epoch
        replica.pending_isr = None
    elif event.error in ("INELIGIBLE_REPLICA", "OPERATION_NOT_ATTEMPTED"):
        replica.pending_isr = None


UPDATES: Updates = {
    LogDirectoryChanged.kind: _on_directory,
    ReplicaPlaced.kind: _on_placed,
    PartitionRoleChanged.kind: _on_role,
    BatchAppended.kind: _on_appended,
    LogFlushed.kind: _on_flushed,
    LogTruncated.kind: _on_truncated,
    LogStartMoved.kind: _on_log_start,
    CompactionBegan.kind: _on_compaction,
    CompactionAbandoned.kind: _on_compaction,
    LogCompacted.kind: _on_compaction,
    HighWatermarkAdvanced.kind: _on_high_watermark,
    FollowerProgressed.kind: _on_follower,
    IsrChangeRequested.kind: _on_isr_requested,
    IsrChangeAnswered.kind: _on_isr_response,
    LogSizesChanged.kind: _on_log_sizes,
}
