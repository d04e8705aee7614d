"""The values that a condition can read, each with the events that can change it.

`always` and `never` are evaluated only after a value's listed events, so an omitted event could hide a violation.
`latency`, `metric`, `rate`, `lost` and the values of programs need more than the cluster's state, so the parser builds
them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass
from enum import Enum, auto
from functools import partial

from fencepost.analysis.clients import client_values, group_values
from fencepost.analysis.cluster import crash_windows, quorum_values, unnoticed
from fencepost.analysis.cluster.changes import (
    CLIENT_CHANGES,
    COMPACTION_CHANGES,
    DIRECTORY_CHANGES,
    GROUP_LAG_CHANGES,
    LOG_CHANGES,
    MEMBER_CHANGES,
    OFFSET_CHANGES,
    PRODUCE_CHANGES,
    QUORUM_CHANGES,
    STABLE_OFFSET_CHANGES,
    STATE_CHANGES,
    WATERMARK_CHANGES,
)
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import (
    ProduceAppended,
    ProduceCompleted,
    RecordsFetched,
    RequestFailed,
    ShareRecordsFetched,
)
from fencepost.base.trace.events import (
    ConsumerPlaced,
    LogTruncated,
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
)
from fencepost.base.trace.groups import GroupStateChanged
from fencepost.base.trace.shares import ShareRecordProcessed, ShareRecordsAcknowledged
from fencepost.base.trace.transactions import TransactionAcknowledged, TransactionEnded, TransactionStateChanged
from fencepost.lab.selectors import COORDINATOR_TOPICS, PARTITION_ROLES, check_coordinated, coordinator, rack_members
from fencepost.scenario.language.conditions import sources
from fencepost.scenario.language.conditions.comparisons import Value, size_of


class Argument(Enum):
    """The kind of argument that a value takes.

    It determines the syntax, and the reader's parameters after the state.
    """

    NONE = auto()  # isr-full
    PARTITION = auto()  # hw(orders-0)
    KEY = auto()  # members(g1): a group or transactional ID, which need not exist yet
    RACK = auto()  # rack(a)
    CLIENT = auto()  # acked(p1)
    NODE = auto()  # view(b1).active-controller
    REPLICA = auto()  # view(b1).hw(orders-0): the reader receives the node and the partition


@dataclass(frozen=True, slots=True)
class ValueDefinition:
    """One value of the condition language."""

    name: str
    argument: Argument
    read: Callable[..., Value]
    kinds: tuple[str, ...]
    """The kinds of event that can change the value."""
    _: KW_ONLY
    is_number: bool = False
    """Whether the value is a number or a boolean. Other values are names."""
    is_duration: bool = False
    """Whether the number is in milliseconds."""
    needs_insight: bool = False
    """Whether the value needs the nodes' own trace events, which not every backend provides."""
    of_running_clients: bool = False
    """Whether the value can only be evaluated while clients are running."""


STATES = (
    "Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "Stable", "Dead",
    "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort",
    "leader", "follower", "offline",
)  # fmt: skip
"""The states of groups and transactions, and the roles of replicas, in Kafka's spelling."""

TOTALS = ("lost", "duplicates")
"""A scenario counts these when it reads everything back. While a cluster runs, the ledger knows `lost`."""


def _role(read: Callable[..., Value]) -> Callable[..., Value]:
    """Return a reader for which a vacant role is an empty set, so that its `.size` is 0 and not missing."""
    return lambda view, *arguments: read(view, *arguments) or ()


def _coordinator(view: ClusterState, key: str) -> Value:
    """Like a `_role`, but missing until the coordinators' topic exists."""
    kind, _ = check_coordinated(key)
    return coordinator(view, key) or (() if view.partition_count(COORDINATOR_TOPICS[kind]) else None)


def _isr_full(view: ClusterState) -> int:
    """Without eligible leader replicas, the ISR of an offline partition keeps a replica that is not in sync."""
    return int(view.isr_full() and view.all_leaders_elected())


def _leaders_replica(view: ClusterState, partition: TopicPartition, field: str) -> Value:
    leader = view.leader(partition)
    return None if leader is None else _of_replica(view, leader, partition, field)


def _of_replica(view: ClusterState, node: str, partition: TopicPartition, field: str) -> Value:
    replica = view.replica(node, partition)
    value: Value = None if replica is None else getattr(replica, field)
    return value


def _believed(view: ClusterState, node: str, partition: TopicPartition, field: str) -> Value:
    belief = view.nodes[node].beliefs.get(partition)
    value: Value = None if belief is None else getattr(belief, field)
    return value


def _believed_names(view: ClusterState, node: str, partition: TopicPartition, field: str) -> Value:
    belief = view.nodes[node].beliefs.get(partition)
    return None if belief is None else view.named(getattr(belief, field))


def _of_group(view: ClusterState, group: str, field: str) -> Value:
    observed = view.groups.get(group) or view.groups.get(group.removeprefix("group:"))
    value: Value = None if observed is None or not observed.state else getattr(observed, field)
    return value


def _brokers_in_rack(view: ClusterState, rack: str) -> Value:
    members = rack_members(view, rack)
    return tuple(name for name in view.brokers if name in members)


LOST_CHANGES = (
    *STATE_CHANGES,
    ProduceAppended.kind,
    ProduceCompleted.kind,
    RecordAcknowledged.kind,
    TransactionStateChanged.kind,
    TransactionAcknowledged.kind,
    TransactionEnded.kind,
)
_SENT_CHANGES = (*PRODUCE_CHANGES, RecordSent.kind)
_CONSUMED_CHANGES = (
    *CLIENT_CHANGES,
    RecordsFetched.kind,
    ShareRecordsFetched.kind,
    RecordConsumed.kind,
    ShareRecordProcessed.kind,
)
_POSITION_CHANGES = (*_CONSUMED_CHANGES, ConsumerPlaced.kind)
_COMMIT_LAG_CHANGES = (
    *GROUP_LAG_CHANGES,
    *_POSITION_CHANGES,
    *(event.kind for event in (RecordSent, RecordAcknowledged, RecordFailed, RecordUnknown)),
    ShareRecordsAcknowledged.kind,
)
_GROUP_CHANGES = (GroupStateChanged.kind,)
_GROUP_COUNTS = ("rebalances", "moved")

COUNTERS = {
    "sent": _SENT_CHANGES,
    "acked": (*PRODUCE_CHANGES, RecordAcknowledged.kind),
    "failed": (*PRODUCE_CHANGES, RecordFailed.kind),
    "unknown": (*PRODUCE_CHANGES, RecordUnknown.kind),
    "consumed": _CONSUMED_CHANGES,
}
"""The record counts and their events. Each is a value of one client, and a total over all clients."""

_RAFT_ROLES = {f"raft-{role}s": role for role in ("leader", "follower", "candidate", "pre-candidate")}
QUORUM_VALUES = ("voters", "observers", "overwritten-entries", *_RAFT_ROLES)

_names = ValueDefinition
_number = partial(ValueDefinition, is_number=True)
_raft_number = partial(_number, kinds=QUORUM_CHANGES, needs_insight=True)
_NONE, _PARTITION, _KEY, _RACK, _CLIENT, _NODE, _REPLICA = Argument

VALUES = (
    _names("active-controller", _NONE, _role(ClusterState.active_controller), STATE_CHANGES),
    _number("controller-epoch", _NONE, ClusterState.controller_epoch, STATE_CHANGES),
    _names("brokers", _NONE, lambda view: view.brokers, ()),
    _names("controllers", _NONE, lambda view: view.controllers, ()),
    _names("voters", _NONE, ClusterState.voters, STATE_CHANGES),
    _names("observers", _NONE, ClusterState.observers, STATE_CHANGES),
    *(_names(name, _NONE, partial(quorum_values.with_role, role=role), STATE_CHANGES, needs_insight=True)
      for name, role in _RAFT_ROLES.items()),
    _raft_number("overwritten-entries", _NONE, quorum_values.overwritten),
    _number("all-partitions-led", _NONE, lambda view: int(view.all_partitions_led()), STATE_CHANGES),
    _number("electable-partitions-led", _NONE, lambda view: int(view.electable_partitions_led()), STATE_CHANGES),
    _number("isr-full", _NONE, _isr_full, STATE_CHANGES),
    *(_number(name, _NONE, partial(client_values.total, counter=name), kinds) for name, kinds in COUNTERS.items()),

    *(_names(name, _PARTITION, _role(read), STATE_CHANGES) for name, read in PARTITION_ROLES.items()),
    _number("leader-epoch", _PARTITION, ClusterState.leader_epoch, STATE_CHANGES),
    _names("zombie-leader", _PARTITION, _role(ClusterState.zombie_leader), STATE_CHANGES, needs_insight=True),
    _number("hw", _PARTITION, partial(_leaders_replica, field="high_watermark"), WATERMARK_CHANGES),
    _number("leo", _PARTITION, partial(_leaders_replica, field="log_end_offset"), LOG_CHANGES),
    _number("log-start", _PARTITION, partial(_leaders_replica, field="log_start_offset"), LOG_CHANGES,
            needs_insight=True),
    _number("lso", _PARTITION, ClusterState.last_stable_offset, STABLE_OFFSET_CHANGES, needs_insight=True),
    _number("lag", _PARTITION, ClusterState.replica_lag, LOG_CHANGES),
    _names("compacting", _PARTITION, ClusterState.compacting, COMPACTION_CHANGES, needs_insight=True),
    _names("moving", _PARTITION, ClusterState.moving, DIRECTORY_CHANGES, needs_insight=True),
    _number("compactions", _PARTITION, ClusterState.compactions, COMPACTION_CHANGES, needs_insight=True),

    _names("group-state", _KEY, partial(_of_group, field="state"), _GROUP_CHANGES),
    _number("generation", _KEY, partial(_of_group, field="generation"), _GROUP_CHANGES),
    _number("members", _KEY, lambda view, key: size_of(_of_group(view, key, "members")), MEMBER_CHANGES),
    *(_number(name, _KEY, partial(group_values.changes, figure=name), MEMBER_CHANGES) for name in _GROUP_COUNTS),
    _number("committed", _KEY, group_values.committed, (*MEMBER_CHANGES, *OFFSET_CHANGES)),
    _number("lag", _KEY, group_values.lag, GROUP_LAG_CHANGES, of_running_clients=True),
    _names("txn-state", _KEY, ClusterState.transaction_state, (TransactionStateChanged.kind,), needs_insight=True),
    _number("txn-partitions", _KEY, crash_windows.transaction_partitions,
            (*STABLE_OFFSET_CHANGES, TransactionStateChanged.kind), needs_insight=True),
    _names("coordinator", _KEY, _coordinator, STATE_CHANGES),

    _names("rack", _RACK, _brokers_in_rack, ()),

    *(_number(name, _CLIENT, partial(client_values.count, counter=name), kinds) for name, kinds in COUNTERS.items()),
    _number("bytes", _CLIENT, partial(client_values.count, counter="size_bytes"), _SENT_CHANGES),
    _number("batches", _CLIENT, partial(client_values.count, counter="batches"), _SENT_CHANGES, needs_insight=True),
    _number("errors", _CLIENT, lambda view, client, *wanted: client_values.errors(view, client, wanted),
            (*CLIENT_CHANGES, RequestFailed.kind), needs_insight=True),
    _number("assigned", _CLIENT, client_values.assigned, (*MEMBER_CHANGES, *_POSITION_CHANGES),
            of_running_clients=True),
    _number("lag", _CLIENT, client_values.lag, (*GROUP_LAG_CHANGES, *_POSITION_CHANGES), of_running_clients=True),
    _number("commit-lag", _CLIENT, crash_windows.commit_lag, _COMMIT_LAG_CHANGES, of_running_clients=True),
    _number("unanswered", _CLIENT, crash_windows.unanswered, (*PRODUCE_CHANGES, *LOG_CHANGES), needs_insight=True),

    _names("leader", _REPLICA, _role(ClusterState.believed_leader), STATE_CHANGES, needs_insight=True),
    _number("leader-epoch", _REPLICA, partial(_believed, field="leader_epoch"), STATE_CHANGES, needs_insight=True),
    _names("isr", _REPLICA, partial(_believed_names, field="isr"), STATE_CHANGES, needs_insight=True),
    _names("elr", _REPLICA, partial(_believed_names, field="elr"), STATE_CHANGES, needs_insight=True),
    _names("role", _REPLICA, partial(_of_replica, field="role"), STATE_CHANGES, needs_insight=True),
    _number("hw", _REPLICA, partial(_of_replica, field="high_watermark"), (*WATERMARK_CHANGES, LogTruncated.kind),
            needs_insight=True),
    _number("leo", _REPLICA, partial(_of_replica, field="log_end_offset"), LOG_CHANGES, needs_insight=True),

    _names("active-controller", _NODE, _role(lambda view, node: view.names.get(view.nodes[node].voter.leader)),
           STATE_CHANGES, needs_insight=True),
    _raft_number("term", _NODE, quorum_values.term),
    _raft_number("last-index", _NODE, quorum_values.last_index),
    _raft_number("last-term", _NODE, quorum_values.last_term),
    _raft_number("commit-index", _NODE, quorum_values.commit_index),
    _raft_number("uncommitted", _NODE, quorum_values.uncommitted),
    _raft_number("copies", _NODE, quorum_values.copies),
    _raft_number("commit-ms", _NODE, quorum_values.commit_latency_ms, is_duration=True),
)  # fmt: skip

VALUES_OF = {
    argument: {definition.name: definition for definition in VALUES if definition.argument is argument}
    for argument in Argument
}
"""The values by argument and name."""

_SOURCES: dict[Argument, dict[str, sources.Source | None]] = {
    _NONE: {
        **dict.fromkeys((*COUNTERS, "brokers", "controllers")),
        **dict.fromkeys(("active-controller", "controller-epoch", "voters"), sources.active_controller),
        **dict.fromkeys(("observers", *_RAFT_ROLES), sources.controllers),
        **dict.fromkeys(("all-partitions-led", "electable-partitions-led"), sources.all_leaders),
        "isr-full": sources.metadata,
    },
    _PARTITION: {
        **dict.fromkeys(("preferred", "replicas", "isr", "elr", "leader-epoch"), sources.metadata),
        **dict.fromkeys(("leader", "followers", "hw", "leo", "log-start"), sources.leader),
        **dict.fromkeys(("zombie-leader", "lag"), sources.replicas),
        **dict.fromkeys(("lso", "compacting", "moving", "compactions"), sources.brokers_history),
    },
    _KEY: {
        **dict.fromkeys(VALUES_OF[_KEY], sources.brokers),
        **dict.fromkeys(_GROUP_COUNTS, sources.brokers_history),
    },
    _RACK: {"rack": None},
    _CLIENT: {
        **dict.fromkeys((*COUNTERS, "bytes")),
        **dict.fromkeys(("batches", "errors"), sources.brokers_history),
        **dict.fromkeys(("assigned", "lag"), sources.brokers),
    },
    _REPLICA: dict.fromkeys(VALUES_OF[_REPLICA], sources.own_node),
    _NODE: dict.fromkeys(VALUES_OF[_NODE].keys() - {"copies", "commit-ms"}, sources.own_node),
}


def source_of(definition: ValueDefinition) -> sources.Source | None:
    """Return which nodes' events a value needs, or None if it needs none. One that is not listed needs all."""
    return _SOURCES[definition.argument].get(definition.name, sources.whole_history)


Unnoticed = Callable[..., set[str]]
"""Given the state and a value's arguments, returns the failed nodes and clients that the value still counts."""

UNNOTICED: dict[tuple[Argument, str], Unnoticed] = {
    (_NONE, "active-controller"): unnoticed.as_controller,
    (_NONE, "raft-leaders"): unnoticed.as_controller,
    (_NONE, "all-partitions-led"): unnoticed.as_any_leader,
    (_NONE, "electable-partitions-led"): unnoticed.as_any_leader,
    (_NONE, "isr-full"): unnoticed.in_any_isr,
    (_PARTITION, "leader"): unnoticed.as_leader,
    (_PARTITION, "isr"): unnoticed.in_isr,
    (_KEY, "group-state"): unnoticed.in_group,
    (_KEY, "members"): unnoticed.in_group,
    **{(_KEY, name): unnoticed.in_group for name in _GROUP_COUNTS},
    (_CLIENT, "assigned"): lambda view, client: unnoticed.in_any_group(view).intersection(
        view.setting.instances(client) or [client]
    ),
}
"""The values that show a failure only after a timeout. A node's `view` is meant to be out of date."""

ISR_METRICS = (
    "InSyncReplicasCount", "AtMinIsr", "AtMinIsrPartitionCount", "UnderMinIsr", "UnderMinIsrPartitionCount",
    "UnderReplicated", "UnderReplicatedPartitions", "partition-in-sync-replica", "partition-under-replicated-partition",
)  # fmt: skip
_LIVENESS_METRICS = ("ActiveBrokerCount", "FencedBrokerCount", "OfflinePartitionsCount")
UNNOTICED_IN_METRIC: dict[str, Unnoticed] = {
    **dict.fromkeys((*ISR_METRICS, *_LIVENESS_METRICS), unnoticed.in_reported_isr),
    "ActiveControllerCount": unnoticed.as_controller,
    "members": unnoticed.in_any_group,
}
