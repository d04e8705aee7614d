"""Compacts a trace into a snapshot: a short list of events from which a reader learns the cluster's current state.

As in log compaction, most kinds of event have a key, and only the latest event of each key is kept. Replica logs are
described from the cluster's state instead, with one append for each leader epoch. To its reader, a snapshot looks like
the start of a cluster on existing data. Its size depends on the number of partitions, groups and clients, not on the
number of records.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from operator import attrgetter
from typing import Any

from msgspec.structs import replace

from fencepost.analysis.cluster.deleted_names import DeletedNames
from fencepost.analysis.cluster.entities import ObservedPartition, ObservedReplica
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import TopicPartition
from fencepost.base.limits import RAFT_ENTRIES_DESCRIBED
from fencepost.base.trace import clients, events, gaps, groups, log_dirs, restarts, shares, transactions
from fencepost.base.trace.events import Traced, TraceEvent

_RECENT_APPENDS = 16
"""Appends per partition that are kept after their response, because a producer may still retry them."""

_ENDED_STEPS_MAX = 200

_PARTITION = ("topic", "partition")
_COMMIT = ("group", *_PARTITION)

_NODE_KEYS: dict[type[TraceEvent], tuple[str, ...]] = {
    events.NodeStarted: (),
    events.NodeConfigured: (),
    restarts.BrokerPhaseBegan: (),
    events.NodeReady: (),
    events.NodeStopped: (),
    events.RaftRoleChanged: (),
    events.RaftVoted: (),
    events.RaftVotersChanged: (),
    events.RaftCommitted: (),
    events.RaftAppended: ("index", "term", "summary"),
    events.RaftSynced: ("term",),
    events.ControllerActivated: (),
    events.ControllerResigned: (),
    events.BrokerStateChanged: ("broker",),
    events.BrokerConfigApplied: ("broker",),
    events.FeatureApplied: ("name",),
    events.TopicConfigApplied: ("topic",),
    events.PartitionMetadataApplied: _PARTITION,
    events.CompactionBegan: _PARTITION,
    events.CompactionAbandoned: _PARTITION,
    events.LogCompacted: _PARTITION,
    events.CoordinatorLoaded: _PARTITION,
    events.CoordinatorUnloaded: _PARTITION,
    log_dirs.LogDirectoryChanged: ("directory",),
    log_dirs.ReplicaPlaced: _PARTITION,
    clients.ClientConnected: ("connection",),
}
"""The fields that form an event's key together with its node."""

_CLUSTER_KEYS: dict[type[TraceEvent], tuple[str, ...]] = {
    events.NodeFaulted: ("target",),
    gaps.TraceInterrupted: ("target",),
    gaps.TraceResumed: ("target",),
    events.StepFired: ("step",),
    events.StepEnded: ("step",),
    clients.ClientIdentified: ("name", "client"),
    clients.RecordsFetched: ("client", *_PARTITION),
    clients.OffsetListed: ("client", *_PARTITION),
    groups.GroupStateChanged: ("group",),
    groups.JoinRequested: ("group", "client"),
    groups.GroupAssigned: ("group", "member"),
    groups.ConsumerAssigned: ("group", "member"),
    groups.ConsumerReported: ("group", "member"),
    shares.ShareMemberAssigned: ("group", "member"),
    groups.OffsetFetched: _COMMIT,
    groups.OffsetLoaded: _COMMIT,
    groups.OffsetCommitAsked: _COMMIT,
    groups.OffsetCommitted: _COMMIT,
    groups.OffsetRemoved: _COMMIT,
    groups.TxnOffsetCommitted: _COMMIT,
    groups.TxnOffsetResolved: (*_COMMIT, "is_commit"),
    transactions.TransactionStateChanged: ("transactional_id",),
}
"""The fields that form the key of an event, whichever node emitted it."""

_KEYS: dict[type[TraceEvent], Callable[[TraceEvent], object]] = {
    kind: attrgetter("kind", *fields) for kind, fields in (_NODE_KEYS | _CLUSTER_KEYS).items()
}

_ReplicaKey = tuple[str, str, int]


class TraceCompactor:
    """Receives every event, after `state` has applied it."""

    def __init__(self, state: ClusterState) -> None:
        self._state = state
        self._latest: dict[object, Traced] = {}  # in the order of the trace
        self._in_flight: defaultdict[_ReplicaKey, dict[int, clients.ProduceAppended]] = defaultdict(dict)
        self._completed: defaultdict[_ReplicaKey, deque[clients.ProduceAppended]]
        self._completed = defaultdict(lambda: deque(maxlen=_RECENT_APPENDS))
        self._handlers: dict[type[TraceEvent], Callable[[str, Any], None]] = {
            clients.ProduceAppended: self._on_appended,
            clients.ProduceCompleted: self._on_completed,
            events.PartitionRoleChanged: self._on_role,
            events.TopicDeleted: self._on_topic_deleted,
        }

    def on_event(self, traced: Traced) -> None:
        """Keep an event if a snapshot needs it."""
        kind = type(traced.event)
        if (key_of := _KEYS.get(kind)) is not None:
            key = traced.node if kind in _NODE_KEYS else "", key_of(traced.event)
            if isinstance(traced.event, events.RaftAppended):  # the snapshot lacks the time of its commit
                traced = replace(traced, event=replace(traced.event, is_earlier=True))
            self._latest.pop(key, None)
            self._latest[key] = traced
        elif (handler := self._handlers.get(kind)) is not None:
            handler(traced.node, traced.event)

    def snapshot(self) -> list[Traced]:
        """Return the events that describe the current state, in order of time."""
        self._remove_obsolete()
        described = [
            Traced(self._state.now_us, replica.node, event)
            for partition in self._state.partitions.values()
            for replica in partition.replicas.values()
            for event in self._describe(partition, replica)
        ]
        return [*self._latest.values(), *described]

    def forget(self, gone: DeletedNames) -> None:
        """Remove the events about deleted names."""

        def is_forgotten(event: TraceEvent) -> bool:
            has_expired_id = getattr(event, "transactional_id", None) in gone.transactional_ids
            return has_expired_id or gone.has_either(getattr(event, "group", None), getattr(event, "topic", ""))

        self._latest = {key: traced for key, traced in self._latest.items() if not is_forgotten(traced.event)}
        self._remove_obsolete()

    def _remove_obsolete(self) -> None:
        obsolete_steps = self._obsolete_steps()
        self._latest = {key: traced for key, traced in self._latest.items() if self._is_current(traced, obsolete_steps)}

    def _on_appended(self, node: str, event: clients.ProduceAppended) -> None:
        self._in_flight[node, event.topic, event.partition][event.base_offset] = event

    def _on_completed(self, node: str, event: clients.ProduceCompleted) -> None:
        key = node, event.topic, event.partition
        in_flight = self._in_flight.get(key, {})
        if event.checksum or event.base_offset < 0:
            offsets = [event.base_offset] if event.base_offset in in_flight else []
        else:  # the trace has merged several responses
            offsets = [offset for offset in in_flight if 0 <= offset - event.base_offset < event.count]
        for offset in offsets:
            self._completed[key].append(in_flight.pop(offset))

    def _on_role(self, node: str, event: events.PartitionRoleChanged) -> None:
        for appends in (self._in_flight, self._completed):
            appends.pop((node, event.topic, event.partition), None)

    def _on_topic_deleted(self, _node: str, event: events.TopicDeleted) -> None:
        if self._state.partition_count(event.topic):
            return  # a slow node reports the deletion after the topic was created again
        self._latest = {
            key: traced for key, traced in self._latest.items() if getattr(traced.event, "topic", "") != event.topic
        }
        for appends in (self._in_flight, self._completed):
            for key in [key for key in appends if key[1] == event.topic]:
                del appends[key]

    def _obsolete_steps(self) -> set[str]:
        """Return the old steps, and the disk faults that replication has repaired: they must not excuse a loss."""
        fired = (traced.event for traced in self._latest.values() if isinstance(traced.event, events.StepFired))
        ended = [step for step in fired if step.step not in self._state.active_steps]
        obsolete = ended[:-_ENDED_STEPS_MAX]
        if self._state.isr_full():
            obsolete += [step for step in ended if step.action == "wipe" or _loses_only_unsynced(step.action)]
        return {step.step for step in obsolete}

    def _is_current(self, traced: Traced, obsolete_steps: set[str]) -> bool:
        state = self._state
        match event := traced.event:
            case (
                clients.ClientConnected() | clients.RecordsFetched() | clients.OffsetListed() | groups.JoinRequested()
            ) if event.client not in state.observed:  # it has been evicted
                return False
            case events.PartitionMetadataApplied():
                return not state.incarnations.is_of_deleted_topic(traced)
            case events.TopicConfigApplied():
                return state.incarnations.at_offset(event.topic, event.metadata_offset).deletion is None
            case events.RaftAppended():
                return event.index >= state.node(traced.node).voter.log.end - RAFT_ENTRIES_DESCRIBED
            case clients.ClientConnected():
                return (traced.node, event.connection) in state.observed[event.client].connections
            case groups.GroupAssigned() | groups.ConsumerAssigned() | groups.ConsumerReported():
                return event.member in state.groups[event.group].owned
            case shares.ShareMemberAssigned():
                return event.member in state.group(event.group).members
            case events.StepFired() | events.StepEnded():
                return event.step not in obsolete_steps
        return True

    def _describe(self, partition: ObservedPartition, replica: ObservedReplica) -> Iterator[TraceEvent]:
        """Yield the log that a replica had when it took its role, the role, and what it has appended as leader."""
        key, role, epoch = partition.key, replica.role, replica.leader_epoch
        runs = replica.log.runs()
        own = runs.pop() if role == "leader" and runs and runs[-1][2] == epoch else None
        for first, end, run_epoch in runs:
            yield events.BatchAppended(*key, "follower", first, end - 1, run_epoch)
        inherited_end = replica.log.end if own is None else own[0]
        watermark = min(replica.high_watermark, inherited_end)
        yield events.PartitionRoleChanged(*key, role, epoch, inherited_end, watermark, replica.log_start_offset)
        if own is not None:
            yield events.BatchAppended(*key, role, own[0], own[1] - 1, epoch)
        if replica is self._state.acting_leader(key):
            for transaction in partition.transactions.unstable:
                if transaction.marker_offset is None:
                    yield transactions.TransactionFound(*key, transaction.producer_id, transaction.first_offset)
        if own is not None:
            yield from self._recent_appends(replica.node, key, own[0])
        for follower, end in replica.followers.items():
            yield events.FollowerProgressed(*key, follower, end, epoch)
        if replica.high_watermark > watermark:
            yield events.HighWatermarkAdvanced(*key, role, replica.high_watermark, epoch)
        if replica.flushed_end:
            yield events.LogFlushed(*key, replica.flushed_end)

    def _recent_appends(self, node: str, partition: TopicPartition, first: int) -> list[clients.ProduceAppended]:
        """Return the appends that a later acknowledgement may refer to."""
        key = node, *partition
        appends = (*self._completed.get(key, ()), *self._in_flight.get(key, {}).values())
        return sorted((append for append in appends if append.base_offset >= first), key=attrgetter("base_offset"))


def _loses_only_unsynced(action: str) -> bool:
    return kind_of(action).loses_unsynced and not kind_of(action).damages_disk
