"""Applies events about groups and transactions to the cluster's state."""

from __future__ import annotations

from bisect import bisect_left

from fencepost.analysis.cluster.cluster_view import ClusterView, Updates
from fencepost.analysis.cluster.entities import ObservedEpochMember, parse_partitions
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    Traced,
)
from fencepost.base.trace.groups import (
    ConsumerAssigned,
    ConsumerGone,
    ConsumerReported,
    GroupAssigned,
    GroupStateChanged,
    JoinRequested,
    OffsetCommitted,
    OffsetLoaded,
    OffsetRemoved,
    TxnOffsetResolved,
)
from fencepost.base.trace.shares import ShareMemberAssigned
from fencepost.base.trace.transactions import TransactionEnded, TransactionFound, TransactionStateChanged

_AFTER_FAULTS = ("heal", "recover", "read-back", "end")
"""The final healing restarts members, and the run then stops them. Those rebalances are not the scenario's."""


def _on_group(cluster: ClusterView, traced: Traced, event: GroupStateChanged) -> None:
    group = cluster.group(event.group)
    if event.state == "Stable" and (group.state, group.generation) != (event.state, event.generation):
        cluster.mark("group-completed-rebalance-count", traced.node)
    if cluster.phase not in _AFTER_FAULTS:
        group.rebalances.on_state(traced.time_us, event)
    group.state, group.generation = event.state, event.generation
    group.members, group.leader = event.members, event.leader
    if not event.members:
        group.owned.clear()
    if event.leader or not event.members:  # only a classic group has a leader
        group.epoch_members.clear()


def _on_join(cluster: ClusterView, traced: Traced, event: JoinRequested) -> None:
    group = cluster.groups.get(event.group)
    if group is not None and event.revoked_by in group.owned:
        group.owned[event.revoked_by] = ()


def _on_assigned(cluster: ClusterView, traced: Traced, event: GroupAssigned) -> None:
    group = cluster.group(event.group)
    if event.generation > group.assigned_in:
        group.assigned_in = event.generation  # the group leader has computed a new assignment
        group.owned.clear()
        group.clients.clear()
        group.hosts.clear()
    group.owned[event.member] = event.partitions
    _add_consumer(cluster, traced, event)


def _on_epoch_member(
    cluster: ClusterView, traced: Traced, event: ConsumerAssigned | ConsumerReported | ShareMemberAssigned
) -> None:
    group = cluster.group(event.group)
    member = group.epoch_members.setdefault(event.member, ObservedEpochMember())
    if isinstance(event, ConsumerReported):
        member.reported = event.partitions
    else:
        member.assigned = event.partitions
    group.owned[event.member] = tuple(dict.fromkeys((*member.assigned, *member.reported)))
    if isinstance(event, ConsumerAssigned):
        _add_consumer(cluster, traced, event)
    elif isinstance(event, ShareMemberAssigned):
        group.clients[event.member] = event.client


def _add_consumer(cluster: ClusterView, traced: Traced, event: GroupAssigned | ConsumerAssigned) -> None:
    group = cluster.group(event.group)
    if cluster.phase not in _AFTER_FAULTS:
        group.rebalances.on_assigned(traced.time_us, event)
    for key in parse_partitions(event.partitions):
        group.ever_assigned[key] = None
        group.ends_at_mark.pop(key, None)
    if event.client or event.client in cluster.observed:
        group.clients[event.member] = event.client
    if (client := cluster.observed.get(event.client)) is not None:
        client.groups[event.group] = None
        if host := client.connections.get((traced.node, event.connection)):
            group.hosts[event.member] = host


def _on_member_gone(cluster: ClusterView, traced: Traced, event: ConsumerGone) -> None:
    group = cluster.group(event.group)
    group.rebalances.on_gone(event.member)
    for by_member in (group.owned, group.epoch_members, group.clients, group.hosts):
        by_member.pop(event.member, None)


def _on_offset_committed(cluster: ClusterView, traced: Traced, event: OffsetCommitted | TxnOffsetResolved) -> None:
    group, key = cluster.group(event.group), TopicPartition(event.topic, event.partition)
    group.committed[key] = event.offset
    if key in group.ends_at_mark:
        del group.ends_at_mark[key]


def _on_offset_loaded(cluster: ClusterView, traced: Traced, event: OffsetLoaded) -> None:
    cluster.group(event.group).committed[TopicPartition(event.topic, event.partition)] = event.offset


def _on_txn_offset(cluster: ClusterView, traced: Traced, event: TxnOffsetResolved) -> None:
    if event.is_commit:
        _on_offset_committed(cluster, traced, event)


def _on_offset_removed(cluster: ClusterView, traced: Traced, event: OffsetRemoved) -> None:
    group, key = cluster.group(event.group), TopicPartition(event.topic, event.partition)
    group.committed.pop(key, None)
    group.ever_assigned.pop(key, None)


def _on_transaction_found(cluster: ClusterView, traced: Traced, event: TransactionFound) -> None:
    key = TopicPartition(event.topic, event.partition)
    replica = cluster.replica(traced.node, key)
    if replica is not None and replica.leader_epoch >= cluster.partitions[key].acting_epoch:
        cluster.partitions[key].transactions.appended(event.producer_id, event.first_offset, traced.time_us)


def _on_transaction_ended(cluster: ClusterView, traced: Traced, event: TransactionEnded) -> None:
    partition = cluster.partition(event.topic, event.partition)
    replica = partition.replicas.get(traced.node)
    if replica is not None and replica.leader_epoch < partition.acting_epoch:
        return  # a deposed leader's marker will be truncated
    partition.transactions.ended(event.producer_id, event.offset)
    if replica is not None:
        partition.transactions.committed(replica.high_watermark)
    del partition.markers[bisect_left(partition.markers, event.offset) :]  # drop markers that have since been truncated
    partition.markers.append(event.offset)


def _on_transaction_state(cluster: ClusterView, traced: Traced, event: TransactionStateChanged) -> None:
    cluster.transactions[event.transactional_id] = event


UPDATES: Updates = {
    GroupStateChanged.kind: _on_group,
    GroupAssigned.kind: _on_assigned,
    JoinRequested.kind: _on_join,
    ConsumerAssigned.kind: _on_epoch_member,
    ConsumerReported.kind: _on_epoch_member,
    ShareMemberAssigned.kind: _on_epoch_member,
    ConsumerGone.kind: _on_member_gone,
    OffsetCommitted.kind: _on_offset_committed,
    TransactionEnded.kind: _on_transaction_ended,
    TransactionStateChanged.kind: _on_transaction_state,
    TxnOffsetResolved.kind: _on_txn_offset,
    OffsetLoaded.kind: _on_offset_loaded,
    TransactionFound.kind: _on_transaction_found,
    OffsetRemoved.kind: _on_offset_removed,
}
