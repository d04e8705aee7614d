"""The values that a condition can read, each with the events that can change it."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from fencepost.analysis.model import ClusterState
from fencepost.analysis.model.changes import (
    CLIENT_CHANGES,
    COMPACTION_CHANGES,
    LOG_CHANGES,
    MEMBER_CHANGES,
    OFFSET_CHANGES,
    PRODUCE_CHANGES,
    STABLE_OFFSET_CHANGES,
    STATE_CHANGES,
    WATERMARK_CHANGES,
)
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordsFetched, ShareRecordsFetched
from fencepost.base.trace.events import (
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
)
from fencepost.base.trace.groups import GroupStateChanged
from fencepost.base.trace.shares import ShareRecordProcessed
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.lab.selectors import coordinator
from fencepost.scenario.language.comparisons import Value, size_of

OF_PARTITION: Mapping[str, tuple[Callable[[ClusterState, TopicPartition], Value], tuple[str, ...]]] = {
    "leader": (lambda view, tp: view.leader(tp), STATE_CHANGES),
    "leader-epoch": (lambda view, tp: view.leader_epoch(tp), STATE_CHANGES),
    "isr": (lambda view, tp: view.isr(tp), STATE_CHANGES),
    "elr": (lambda view, tp: view.elr(tp), STATE_CHANGES),
    "replicas": (lambda view, tp: view.replicas(tp), STATE_CHANGES),
    "preferred": (lambda view, tp: next(iter(view.replicas(tp)), None), STATE_CHANGES),
    "followers": (lambda view, tp: tuple(name for name in view.replicas(tp) if name != view.leader(tp)), STATE_CHANGES),
    "zombie-leader": (lambda view, tp: view.zombie_leader(tp), STATE_CHANGES),
    "hw": (lambda view, tp: _leaders_replica(view, tp, "high_watermark"), WATERMARK_CHANGES),
    "leo": (lambda view, tp: _leaders_replica(view, tp, "log_end_offset"), LOG_CHANGES),
    "compacting": (lambda view, tp: view.compacting(tp), COMPACTION_CHANGES),
    "compactions": (lambda view, tp: view.compactions(tp), COMPACTION_CHANGES),
    "lso": (lambda view, tp: view.last_stable_offset(tp), STABLE_OFFSET_CHANGES),
    "log-start": (lambda view, tp: _leaders_replica(view, tp, "log_start_offset"), LOG_CHANGES),
}

OF_KEY: Mapping[str, tuple[Callable[[ClusterState, str], Value], tuple[str, ...]]] = {
    "group-state": (lambda view, key: _of_group(view, key, "state"), (GroupStateChanged.kind,)),
    "generation": (lambda view, key: _of_group(view, key, "generation"), (GroupStateChanged.kind,)),
    "members": (lambda view, key: size_of(_of_group(view, key, "members")), MEMBER_CHANGES),
    "committed": (lambda view, key: _committed(view, key.removeprefix("group:")), (*MEMBER_CHANGES, *OFFSET_CHANGES)),
    "txn-state": (lambda view, key: view.transaction_state(key), (TransactionStateChanged.kind,)),
    "coordinator": (lambda view, key: coordinator(key, view), STATE_CHANGES),
}
"""Values of groups and transactional IDs, looked up by name. The group or ID need not exist yet."""

OF_VIEW: Mapping[str, tuple[Callable[[ClusterState, str, TopicPartition], Value], tuple[str, ...]]] = {
    "leader": (lambda view, node, tp: view.believed_leader(node, tp), STATE_CHANGES),
    "leader-epoch": (lambda view, node, tp: _believed(view, node, tp, "leader_epoch"), STATE_CHANGES),
    "isr": (lambda view, node, tp: _believed_names(view, node, tp, "isr"), STATE_CHANGES),
    "elr": (lambda view, node, tp: _believed_names(view, node, tp, "elr"), STATE_CHANGES),
    "role": (lambda view, node, tp: _of_replica(view, node, tp, "role"), STATE_CHANGES),
    "hw": (lambda view, node, tp: _of_replica(view, node, tp, "high_watermark"), WATERMARK_CHANGES),
    "leo": (lambda view, node, tp: _of_replica(view, node, tp, "log_end_offset"), LOG_CHANGES),
}

COUNTERS: Mapping[str, tuple[str, ...]] = {
    "sent": (*PRODUCE_CHANGES, RecordSent.kind),
    "acked": (*PRODUCE_CHANGES, RecordAcknowledged.kind),
    "failed": (*PRODUCE_CHANGES, RecordFailed.kind),
    "unknown": (*PRODUCE_CHANGES, RecordUnknown.kind),
    "consumed": (
        *CLIENT_CHANGES,
        RecordsFetched.kind,
        ShareRecordsFetched.kind,
        RecordConsumed.kind,
        ShareRecordProcessed.kind,
    ),
}

OF_CLIENT = ("batches", "bytes", "assigned", "errors", "latency")
"""Numbers that, unlike the counters, have no total over all clients."""

PLAIN: Mapping[str, tuple[Callable[[ClusterState], Value], tuple[str, ...]]] = {
    "active-controller": (lambda view: view.active_controller(), STATE_CHANGES),
    "controller-epoch": (lambda view: view.controller_epoch(), STATE_CHANGES),
    "brokers": (lambda view: view.brokers, ()),
    "controllers": (lambda view: view.controllers, ()),
    "all-partitions-led": (lambda view: int(view.all_partitions_led()), STATE_CHANGES),
    "isr-full": (lambda view: int(view.isr_full()), STATE_CHANGES),
}

NEEDING_INSIGHT = (
    "zombie-leader",
    "compacting",
    "compactions",
    "lso",
    "log-start",
    "txn-state",
    "batches",
    "errors",
    "metric",
)
"""Values that need the nodes' own trace events, which not every backend provides."""

STATES = (
    "Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "Stable", "Dead",
    "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort",
    "leader", "follower", "offline",
)  # fmt: skip
"""The states of groups and transactions, and the roles of replicas, in Kafka's spelling."""

TOTALS = ("lost", "duplicates")
"""A scenario counts these when it reads everything back. A running cluster knows `lost` from its leaders' logs."""

NUMBERS = (
    "leader-epoch", "controller-epoch", "generation", "hw", "leo", "lso", "lag", "compactions", "rate",
    "all-partitions-led", "isr-full", "true", "false", *COUNTERS, *TOTALS,
    "log-start", "members", "committed", "metric", *OF_CLIENT,
)  # fmt: skip
"""Values that are numbers, or true or false; all others are names."""


def _leaders_replica(view: ClusterState, partition: TopicPartition, what: str) -> Value:
    leader = view.leader(partition)
    return None if leader is None else _of_replica(view, leader, partition, what)


def _of_replica(view: ClusterState, node: str, partition: TopicPartition, what: str) -> Value:
    replica = view.replica(node, partition)
    value: Value = None if replica is None else getattr(replica, what)
    return value


def _believed(view: ClusterState, node: str, partition: TopicPartition, what: str) -> Value:
    known = view.nodes[node].beliefs.get(partition)
    value: Value = None if known is None else getattr(known, what)
    return value


def _believed_names(view: ClusterState, node: str, partition: TopicPartition, what: str) -> Value:
    known = view.nodes[node].beliefs.get(partition)
    return None if known is None else view.named(getattr(known, what))


def _of_group(view: ClusterState, group: str, what: str) -> Value:
    known = view.groups.get(group) or view.groups.get(group.removeprefix("group:"))
    value: Value = None if known is None or not known.state else getattr(known, what)
    return value


def _committed(view: ClusterState, group: str) -> Value:
    known = view.groups.get(group)
    return None if known is None else sum(known.committed.values())


def lost(view: ClusterState) -> Value:
    """Count the acknowledged records that are currently missing from the leaders' logs."""
    batches = view.lost_batches()
    return None if batches is None else sum(each.end - each.first for ranges in batches.values() for each in ranges)
