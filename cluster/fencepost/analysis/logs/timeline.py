"""The timeline of each partition: its leaders and their logs, elections, deletions and disk faults.

A record is identified by its offset and the leader that appended it. It leaves the log in one of three ways: a later
leader starts without it, the log start offset passes it, or its topic is deleted. (Compaction is checked by key.)
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable, Iterable, Iterator, MutableSequence
from dataclasses import dataclass
from itertools import pairwise, takewhile
from typing import Any, NamedTuple

from msgspec import Struct, field

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.epoch_runs import EpochRuns, holdings
from fencepost.analysis.cluster.handlers import LeaderOnly
from fencepost.analysis.cluster.ranges import END_OF_LOG, Ranges
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.cluster.skips import Skips
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.logs.config_timeline import ConfigTimeline
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import NO_NODE, TopicPartition, partition_key
from fencepost.base.key_hash import key_hash
from fencepost.base.trace.events import (
    BatchAppended,
    BrokerStateChanged,
    CompactionBegan,
    ElectionRequested,
    FeatureApplied,
    HighWatermarkAdvanced,
    KeylessRecordsCompacted,
    LogStartMoved,
    NodeFaulted,
    NodeStarted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    StepFired,
    TopicDeleted,
    Traced,
)
from fencepost.base.trace.faults import TimeSkipped
from fencepost.base.units import US_PER_SECOND

_ABOVE_ALL_OFFSETS = 2**63
_ELECTION_REQUEST_US = 60 * US_PER_SECOND
"""How long after an ElectLeaders request an election is attributed to it. This is Kafka's default request timeout."""


class Leadership(Struct, eq=False):
    """One broker leading one partition in one epoch: the log that it inherited, and what it appended and committed."""

    node: str
    epoch: int
    began_us: int
    inherited: EpochRuns
    high_watermark: int = 0
    batch_ends: MutableSequence[int] = field(default_factory=lambda: array("q"))
    batch_times_us: MutableSequence[int] = field(default_factory=lambda: array("q"))
    end: int = 0
    """The leader's log end offset."""

    def __post_init__(self) -> None:
        self.end = self.batch_ends[-1] if self.batch_ends else self.inherited.end

    def appended_us(self, offset: int) -> int:
        """Return when this leader appended an offset, which must be one that it wrote."""
        return self.batch_times_us[bisect_right(self.batch_ends, offset)]

    def end_before(self, time_us: int) -> int:
        """Return the leader's log end offset just before a time."""
        count = bisect_left(self.batch_times_us, time_us)
        return self.batch_ends[count - 1] if count else self.inherited.end


@dataclass(frozen=True, slots=True)
class FollowerLog:
    """A replica's log when it learned of a leader epoch, before it truncated. Its process began at `started_us`."""

    node: str
    epoch: int
    started_us: int
    log: EpochRuns


class MetadataVersion(Struct, frozen=True):
    """One version of a partition's metadata, with the node that applied it first."""

    time_us: int
    node: str
    state: PartitionMetadataApplied


class Deletion(Struct, frozen=True):
    """A node deleted the records below an offset. `reason` is that of `LogStartMoved`, topic-deleted or keyless."""

    time_us: int
    node: str
    below: int
    reason: str


def _removal(deleted: Traced) -> Deletion:
    return Deletion(deleted.time_us, deleted.node, below=_ABOVE_ALL_OFFSETS, reason="topic-deleted")


class DiskEvent(Struct, frozen=True):
    """A fault after which a node may lack data. Unless it `is_damage`, only unsynced data is affected."""

    time_us: int
    node: str
    action: str
    is_damage: bool
    directory: str = ""
    """The only log directory that it affected, if it names one."""

    @property
    def is_latent(self) -> bool:
        """Whether the damage can surface after the node has caught up again."""
        return self.is_damage and self.action != "wipe"


class DiskFault(Struct, frozen=True):
    """The number of nodes relevant to a finding that had a disk fault.

    - `power_losses`: replicas that lost unsynced data.
    - `damaged_disks`: other replicas whose disk lost or corrupted stored data.
    - `damaged_voters`: controllers whose disk lost or corrupted stored data.
    """

    power_losses: int = 0
    damaged_disks: int = 0
    damaged_voters: int = 0


def _held_after(appender: Leadership, held: Ranges, later_logs: Iterable[EpochRuns]) -> Ranges:
    """Follow the offsets at which a log has the records of `appender` through the logs of further leaders."""
    *_, held_by_last = holdings(appender.epoch, Ranges(range(END_OF_LOG)), later_logs, held)
    return held_by_last


class PartitionLog(Struct, eq=False):
    """One partition from the creation of its topic to the deletion. `leaders` are ordered by epoch."""

    key: TopicPartition
    versions: list[MetadataVersion] = field(default_factory=list)
    leaders: list[Leadership] = field(default_factory=list)
    deletions: list[Deletion] = field(default_factory=list)
    removal: Deletion | None = None
    compacted_below: int = 0
    keyless: dict[int, Deletion] = field(default_factory=dict)
    """By offset: the latest compaction that left out a record for having no key."""
    restored_from: dict[Deletion, int] = field(default_factory=dict)
    """The deletions that the latest leader had not applied in full, as after a power loss, with its start offset."""
    incarnation: int = 0
    """The number of its topic's incarnation."""
    followers: list[FollowerLog] = field(default_factory=list)
    """Recorded only with the safeguards, whose promise depends on them."""
    _surviving: dict[Leadership, tuple[int, Ranges]] = field(default_factory=dict)
    """By appender: how many of `leaders` its records have been followed through, and what the last of those has."""

    def add_leader(self, leadership: Leadership) -> None:
        """Add a leader in the order of epochs. One that was cut off may take over after its successor."""
        insort(self.leaders, leadership, key=lambda leader: leader.epoch)
        if leadership is not self.leaders[-1]:
            self._surviving.clear()

    def is_among(self, gone: DeletedNames) -> bool:
        """Whether its topic is being forgotten."""
        return self.key.topic in gone.topics or (self.key.topic, self.incarnation) in gone.replaced

    def appenders(self, offset: int) -> list[Leadership]:
        """Return the leaders that appended a record at an offset."""
        return [leader for leader in self.leaders if leader.inherited.end <= offset < leader.end]

    @property
    def start_offset(self) -> int:
        """The offset below which the latest deletion removed the records."""
        return self.still_deleted_below(self.deletions[-1]) if self.deletions else 0

    def still_deleted_below(self, deletion: Deletion) -> int:
        """Return the offset below which a deletion holds. An election can bring deleted records back."""
        return self.restored_from.get(deletion, deletion.below)

    def by_appender(self, last_epoch: int, first: int, end: int) -> list[tuple[Leadership, range]]:
        """Split the fetched offsets from `first` up to `end` by the leaders that appended them.

        The trace has only the leader epoch of the fetch's last batch, so this works backwards from that leader. It
        appended the offsets from the end of the log that it inherited. That inherited log has the epoch of the record
        just before them, which identifies the previous leader, and so on.
        """
        parts = []
        for leader in reversed(self.leaders):
            start = max(first, leader.inherited.end)
            if leader.epoch <= last_epoch and start < end:
                parts.append((leader, range(start, end)))
                end = start
                if end == first:
                    break
                inherited_epoch = leader.inherited.epoch_at(end - 1)
                if inherited_epoch >= 0:  # it is negative if the trace does not show it
                    last_epoch = inherited_epoch
        if first < end and self.leaders:  # they were appended before the trace began
            parts.append((self.leaders[0], range(first, end)))
        return parts[::-1]

    def holdings(self, appender: Leadership, offsets: Ranges) -> Iterator[tuple[Leadership, Ranges]]:
        """Yield the leader that appended some records and every later one, each with those that it has."""
        leaders = self.leaders[self.leaders.index(appender) :]
        return zip(
            leaders, holdings(appender.epoch, offsets, (leader.inherited for leader in leaders[1:])), strict=True
        )

    def surviving(self, appender: Leadership, elected: EpochRuns | None = None) -> Ranges:
        """Return the offsets at which the latest leader's log still has the record that `appender` wrote.

        A record that one election dropped and a later one brought back is included. The result is not limited to the
        offsets that `appender` wrote, so use it only to filter those. With `elected`, the log of a replica that is
        about to lead, that replica counts as the latest leader.
        """
        if appender not in self._surviving:
            self._surviving[appender] = self.leaders.index(appender) + 1, Ranges(range(END_OF_LOG))
        followed, held = self._surviving[appender]
        if followed < len(self.leaders):
            held = _held_after(appender, held, (leader.inherited for leader in self.leaders[followed:]))
            self._surviving[appender] = len(self.leaders), held
        return held if elected is None else _held_after(appender, held, [elected])

    def possession(self, appender: Leadership, offset: int) -> Iterator[tuple[Leadership, bool]]:
        """Yield the leader that appended a record and every later one, each with whether it has the record."""
        return ((leader, bool(held)) for leader, held in self.holdings(appender, Ranges(range(offset, offset + 1))))

    def droppers(self, appender: Leadership, offset: int) -> list[Leadership]:
        """Return the leaders that started without a record that their predecessor had."""
        return [later for (_, had), (later, has) in pairwise(self.possession(appender, offset)) if had and not has]

    def first_without(self, appender: Leadership, offset: int, dropper: Leadership) -> Leadership:
        """Return the leader that took over first, of a dropper and those that lacked a record directly after it.

        A broker that is cut off may learn of its election only after a later one has taken effect.
        """
        later = (held for held in self.possession(appender, offset) if held[0].epoch >= dropper.epoch)
        lacking = (leader for leader, _ in takewhile(lambda held: not held[1], later))
        return min(lacking, key=lambda leader: leader.began_us, default=dropper)

    def survives(self, appender: Leadership, offset: int) -> bool:
        """Whether every election has kept a record, or the last one brought it back."""
        if appender is self.leaders[-1]:  # there has been no election since
            return offset >= 0
        return offset in self.surviving(appender)

    def was_truncated(self, offset: int) -> bool:
        """Whether the log has lost a record at an offset."""
        return any(not self.survives(leader, offset) for leader in self.appenders(offset))

    def was_committed(self, appender: Leadership, offset: int) -> bool:
        """Whether the high watermark of a leader that had a record passed it."""
        if appender.high_watermark > offset:
            return True
        return any(has and leader.high_watermark > offset for leader, has in self.possession(appender, offset))

    def dropped_commits(self) -> Iterator[tuple[Leadership, int]]:
        """Yield the appender and the offset of the last record in each committed range that an election dropped."""
        for appender in self.leaders:
            # For each leader: the last of the appender's offsets below that leader's high watermark.
            last_committed = (min(appender.end, leader.high_watermark) - 1 for leader in self.leaders)
            for offset in dict.fromkeys(last_committed):
                if offset >= appender.inherited.end and self._is_dropped_after_commit(appender, offset):
                    yield appender, offset

    def _is_dropped_after_commit(self, appender: Leadership, offset: int) -> bool:
        """Whether some leader started without a record that an earlier leader had committed.

        A leader that lacked the record before its commit does not count, because a later one may bring it back.
        """
        is_committed = False
        for leader, has_it in self.possession(appender, offset):
            if is_committed and not has_it:
                return True
            is_committed = is_committed or (has_it and leader.high_watermark > offset)
        return False

    def unclean_elections(self) -> Iterator[tuple[MetadataVersion, MetadataVersion]]:
        """Yield the metadata before and after each election of a replica that was in neither the ISR nor the ELR."""
        for before, after in pairwise(self.versions):
            leader = after.state.leader
            if leader not in (NO_NODE, *before.state.isr, *before.state.elr) and after.state.isr == (leader,):
                yield before, after

    def versions_during(self, since_us: int, until_us: int) -> list[MetadataVersion]:
        """Return the versions of the metadata that were current in a period."""
        first, end = (
            bisect_right(self.versions, at, key=lambda version: version.time_us) for at in (since_us, until_us)
        )
        return self.versions[max(first - 1, 0) : end]


class _ElrChange(NamedTuple):
    """Eligible leader replicas were turned on or off."""

    time_us: int
    metadata_offset: int
    is_enabled: bool


class LogTimeline:
    """Built while a trace is read: call `handlers[kind]` after `model` has applied the event."""

    def __init__(self, setting: Setting, model: ClusterState) -> None:
        self.model = model
        self.setting = setting
        self.configs = ConfigTimeline(setting)
        self.logs: dict[TopicPartition, list[PartitionLog]] = {}
        """A partition has several logs if its topic was deleted and created again."""
        self.disk_events: list[DiskEvent] = []
        """The faults that may have cost a node stored data, in order."""
        self.unclean_requests: list[tuple[int, ElectionRequested]] = []
        """Each request for an unclean election, with its time."""
        self.broker_states: dict[int, list[Traced[BrokerStateChanged]]] = {}
        """By broker ID: each change of its registration, as first applied."""
        self.skips = Skips()
        self.clock_faults: dict[str, int] = {}
        """By node: when a fault first changed its clock."""
        self._elr_changes = [_ElrChange(time_us=-1, metadata_offset=-1, is_enabled=setting.eligible_leader_replicas)]
        """When eligible leader replicas (KIP-966) were turned on or off. The first entry is the initial setting."""
        self._deleted_by_follower: dict[tuple[PartitionLog, str], Deletion] = {}
        """By log and node: its latest deletion as a follower. Clients notice that only once the node leads."""
        self._starts_us: dict[str, list[int]] = {}
        """By node: each time that it started."""
        self._leading: dict[tuple[str, str, int], tuple[PartitionLog, Leadership]] = {}
        """By node, topic and partition: the node's most recent leadership, which it may since have lost."""
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            PartitionMetadataApplied.kind: self._on_metadata,
            PartitionRoleChanged.kind: self._on_role,
            BatchAppended.kind: LeaderOnly(self._on_append),
            HighWatermarkAdvanced.kind: LeaderOnly(self._on_high_watermark),
            LogStartMoved.kind: self._on_log_start,
            CompactionBegan.kind: self._on_compaction,
            KeylessRecordsCompacted.kind: self._on_keyless,
            TopicDeleted.kind: self._on_topic_deleted,
            ElectionRequested.kind: self._on_election_request,
            FeatureApplied.kind: self._on_feature,
            NodeStarted.kind: self._on_node_started,
            NodeFaulted.kind: self._on_node_faulted,
            StepFired.kind: self._on_step,
            TimeSkipped.kind: self.skips.add,
            BrokerStateChanged.kind: self._on_broker_state,
            **self.configs.handlers,
        }

    def current(self, key: TopicPartition) -> PartitionLog | None:
        """Return a partition's log, unless its topic was deleted."""
        logs = self.logs.get(key)
        return logs[-1] if logs and logs[-1].removal is None else None

    def logs_in(self, key: TopicPartition, incarnation: int | None) -> list[PartitionLog]:
        """Return a partition's log in one incarnation of its topic, or in all if that is None."""
        logs = self.logs.get(key, [])
        return logs if incarnation is None else [log for log in logs if log.incarnation == incarnation]

    def log_of(self, traced: Traced[Any]) -> PartitionLog | None:
        """Return the log that the current event is about. Its topic may have been deleted."""
        topic, incarnation, partition = self.model.incarnations.partition_of(traced)
        for log in self.logs.get(partition_key(topic, partition), ()):
            if log.incarnation == incarnation:
                return log
        return None

    def coordinating(self, topic: str, names: Iterable[str]) -> set[TopicPartition]:
        """Return the partitions of a coordinator's topic that hold the state of some groups or transactional IDs."""
        partitions = sum(key.topic == topic for key in self.logs)
        return {TopicPartition(topic, key_hash(name) % partitions) for name in names} if partitions else set()

    def offsets_partitions(self, group: str) -> set[TopicPartition]:
        """Return the partition that holds a group's committed offsets, if the trace shows it."""
        return self.coordinating("__consumer_offsets", [group])

    def leading(self, node: str, topic: str, partition: int) -> tuple[PartitionLog, Leadership] | None:
        """Return the most recent leadership of a node, which it may since have lost."""
        return self._leading.get((node, topic, partition))

    def compact(self) -> None:
        """Release append times, keyless records and followers' logs, which only reads, outcomes and causes need."""
        for log in (log for logs in self.logs.values() for log in logs):
            log.keyless.clear()
            log.followers.clear()
            for leader in log.leaders:
                del leader.batch_ends[:-1], leader.batch_times_us[:-1]

    def was_election_requested(self, partition: TopicPartition, elected_us: int) -> bool:
        """Whether an operator had just asked for an unclean election, in this partition or in all."""
        all_partitions = "", -1
        return any(
            0 <= elected_us - requested_us <= _ELECTION_REQUEST_US
            and (request.topic, request.partition) in (partition, all_partitions)
            for requested_us, request in self.unclean_requests
        )

    def forget(self, gone: DeletedNames) -> None:
        """Remove the logs of deleted topics."""
        for logs in self.logs.values():
            logs[:] = [log for log in logs if not log.is_among(gone)]
        drop_keys(lambda key: not self.logs[key], self.logs)
        drop_keys(lambda key: key[0].is_among(gone), self._deleted_by_follower)
        drop_keys(lambda key: self._leading[key][0].is_among(gone), self._leading)
        self.configs.forget(gone)

    def has_elr(self, since_us: int, until_us: int) -> bool:
        """Whether eligible leader replicas (KIP-966) were enabled throughout a period."""
        first = bisect_right(self._elr_changes, since_us, key=lambda change: change.time_us) - 1
        return all(change.is_enabled for change in self._elr_changes[first:] if change.time_us <= until_us)

    def unrepaired(self, log: PartitionLog, time_us: int) -> list[DiskEvent]:
        """Return the disk faults of a partition's replicas that replication had not repaired by a time.

        Faults in sequence lose nothing if each replica catches up before the next one is hit (KIP-966).
        """
        faults = []
        for fault in self.disk_events:
            # Damage other than a wipe is latent: it may surface at any later time. So it also affects a replica that is
            # placed on the disk after the fault.
            since_us = fault.time_us
            until_us = time_us if fault.is_latent else fault.time_us
            versions = log.versions_during(since_us, until_us)
            is_replica = any(fault.node in self.model.named(version.state.replicas) for version in versions)
            was_on_faulty_disk = self.model.directories.may_have_held(
                fault.node, log.key, fault.directory, since_us, until_us
            )
            if (
                is_replica
                and was_on_faulty_disk
                and fault.time_us <= time_us
                and not self._is_repaired(log, fault, time_us)
            ):
                faults.append(fault)
        return faults

    def damaged_voters(self, time_us: int) -> list[DiskEvent]:
        """Return the damage to controllers' disks up to a time.

        A dynamic quorum stays safe when disks are wiped, unless all are: then it starts again from an empty log.
        """
        damages = [
            fault
            for fault in self.disk_events
            if fault.is_damage and fault.time_us <= time_us and fault.node in self.setting.voters
            if self.model.directories.may_hold_metadata(fault.directory)
        ]
        if self.setting.has_dynamic_quorum and {fault.node for fault in damages} != set(self.setting.voters):
            return [fault for fault in damages if fault.action != "wipe"]
        return damages

    def count(self, faults: list[DiskEvent], time_us: int) -> DiskFault:
        """Count the replicas that some faults affected, and the controllers that were damaged by a time."""
        damaged = {fault.node for fault in faults if fault.is_damage}
        voters = {fault.node for fault in self.damaged_voters(time_us)}
        lost_unsynced_data = {fault.node for fault in faults} - damaged
        return DiskFault(power_losses=len(lost_unsynced_data), damaged_disks=len(damaged), damaged_voters=len(voters))

    def _is_repaired(self, log: PartitionLog, fault: DiskEvent, time_us: int) -> bool:
        """Whether a node restarted after a disk fault, and became the leader or rejoined the ISR before a time.

        Latent damage is never repaired, because it can surface after the node has caught up.
        """
        started_us = next((at for at in self._starts_us.get(fault.node, ()) if at >= fault.time_us), None)
        if fault.is_latent or started_us is None:
            return False
        if any(leader.node == fault.node and started_us <= leader.began_us < time_us for leader in log.leaders):
            return True  # its log became the reference, so this fault can cause no further loss
        for before, after in pairwise(log.versions_during(started_us, time_us)):
            joined = [
                replica
                for replica in after.state.isr
                if replica not in before.state.isr and replica != after.state.leader
            ]
            if fault.node in self.model.named(joined):
                return True
        return False

    def _log_of_event(self, traced: Traced[Any]) -> PartitionLog:
        """Return the log that an event is about, and create it if it is new."""
        log = self.log_of(traced)
        if log is None:
            incarnation = self.model.incarnations.of(traced)
            log = PartitionLog(
                TopicPartition(traced.event.topic, traced.event.partition), incarnation=incarnation.number
            )
            logs = self.logs.setdefault(log.key, [])
            if incarnation.deletion is None:
                logs.append(log)
            else:
                log.removal = _removal(incarnation.deletion)
                logs.insert(0, log)
        return log

    def _on_metadata(self, traced: Traced, event: PartitionMetadataApplied) -> None:
        """Record a version of a partition's metadata once, although every node reports that it has applied it."""
        is_newest = self.model.metadata(TopicPartition(event.topic, event.partition)) is event
        if is_newest:
            log = self._log_of_event(traced)
            log.versions.append(MetadataVersion(traced.time_us, traced.node, event))

    def _on_role(self, traced: Traced, event: PartitionRoleChanged) -> None:
        if event.role == "leader":
            self._add_leadership(traced, event, event.log_end_offset)
        elif event.role == "follower" and self.setting.has_safeguards:
            log = self._log_of_event(traced)
            if log.removal is None and (replica := self.model.replica(traced.node, log.key)):
                started_us = self._starts_us.get(traced.node, [0])[-1]
                log.followers.append(FollowerLog(traced.node, event.leader_epoch, started_us, replica.log.copy()))

    def _on_broker_state(self, traced: Traced[Any], event: BrokerStateChanged) -> None:
        """Record a change once. Every node reports it, and one that loads a snapshot repeats the registration."""
        states = self.broker_states.setdefault(event.broker, [])
        is_newest = self.model.broker_states.get(event.broker) is event
        is_known_epoch = bool(states) and states[-1].event.broker_epoch == event.broker_epoch
        if is_newest and not (is_known_epoch and event.state == "registered"):
            states.append(traced)

    def _add_leadership(self, traced: Traced, event: PartitionRoleChanged | BatchAppended, end: int) -> Leadership:
        """Record that a node has become a partition's leader, with a log that ends at `end`.

        Clients now see this node's log, which may start at another offset than the previous leader's. Records that the
        node deleted as a follower count as deleted from now on. Records that earlier leaders deleted, but that this
        node still has, are readable again, which `restored_from` records.
        """
        log = self._log_of_event(traced)
        replica = None if log.removal else self.model.replica(traced.node, log.key)
        inherited = EpochRuns(end) if replica is None else replica.log.copy()
        inherited.truncate(end)
        leadership = Leadership(traced.node, event.leader_epoch, traced.time_us, inherited)
        deleted_as_follower = self._deleted_by_follower.pop((log, traced.node), None)
        if deleted_as_follower is not None and deleted_as_follower.below > log.start_offset:
            log.deletions.append(deleted_as_follower)
        log.add_leader(leadership)
        if isinstance(event, PartitionRoleChanged) and leadership is log.leaders[-1]:
            start = event.log_start_offset
            log.restored_from = {deleted: start for deleted in log.deletions if deleted.below > start}
        self._leading[traced.node, event.topic, event.partition] = log, leadership
        return leadership

    def _on_append(self, traced: Traced, event: BatchAppended) -> None:
        """Advance a leader's log end offset past a new batch, and record the time of that append."""
        _, leadership = self._leading.get((traced.node, event.topic, event.partition), (None, None))
        if leadership is None or leadership.epoch != event.leader_epoch:  # tracing began after the election
            leadership = self._add_leadership(traced, event, event.base_offset)
        leadership.end = event.last_offset + 1
        leadership.batch_ends.append(leadership.end)
        leadership.batch_times_us.append(traced.time_us)

    def _on_high_watermark(self, traced: Traced, event: HighWatermarkAdvanced) -> None:
        if leading := self._leading.get((traced.node, event.topic, event.partition)):
            _, leadership = leading
            leadership.high_watermark = event.high_watermark

    def _on_log_start(self, traced: Traced, event: LogStartMoved) -> None:
        """Record that a node deleted the records below its new log start offset."""
        if event.reason != "leader":  # a follower that adopts its leader's start offset deletes nothing new
            deletion = Deletion(traced.time_us, traced.node, event.log_start_offset, event.reason)
            log = self._log_of_event(traced)
            if event.role == "follower":  # clients can still read the records, until this node becomes the leader
                self._deleted_by_follower[log, traced.node] = deletion
            else:
                log.deletions.append(deletion)

    def _on_compaction(self, traced: Traced, event: CompactionBegan) -> None:
        settings = self.configs.during(event.topic, traced.node, traced.time_us, traced.time_us)
        if any(setting.is_compacted for setting in settings):
            log = self._log_of_event(traced)
            log.compacted_below = max(log.compacted_below, event.end_offset)

    def _on_keyless(self, traced: Traced, event: KeylessRecordsCompacted) -> None:
        """Record the offsets of the records that compaction removed because they had no key."""
        deletion = Deletion(traced.time_us, traced.node, event.offsets[-1] + 1, "keyless")
        self._log_of_event(traced).keyless |= dict.fromkeys(event.offsets, deletion)

    def _on_topic_deleted(self, traced: Traced, event: TopicDeleted) -> None:
        if self.model.incarnations.is_first_report(traced):
            for key, logs in self.logs.items():
                if key.topic == event.topic and logs[-1].removal is None:
                    logs[-1].removal = _removal(traced)
        for replica in [replica for replica in self._leading if replica[:2] == (traced.node, event.topic)]:
            if self._leading[replica][0].removal is not None:
                del self._leading[replica]

    def _on_election_request(self, traced: Traced, event: ElectionRequested) -> None:
        if event.unclean:
            self.unclean_requests.append((traced.time_us, event))

    def _on_feature(self, traced: Traced, event: FeatureApplied) -> None:
        """Record that eligible leader replicas were turned on or off, when the first node applies that change."""
        if (
            event.name == "eligible.leader.replicas.version"
            and event.metadata_offset > self._elr_changes[-1].metadata_offset
        ):
            self._elr_changes.append(_ElrChange(traced.time_us, event.metadata_offset, event.level > 0))

    def _on_node_started(self, traced: Traced, event: NodeStarted) -> None:
        self._starts_us.setdefault(traced.node, []).append(traced.time_us)

    def _on_node_faulted(self, traced: Traced, event: NodeFaulted) -> None:
        if event.state == "powered-off":
            self.disk_events.append(DiskEvent(traced.time_us, event.target, "power-off", is_damage=False))

    def _on_step(self, traced: Traced, event: StepFired) -> None:
        """Record the injected faults that may have cost a node stored data, and each node's first clock fault."""
        kind = kind_of(event.action)
        for node in event.targets:
            if kind.damages_disk or kind.loses_unsynced:
                self.disk_events.append(
                    DiskEvent(traced.time_us, node, event.action, kind.damages_disk, event.directory)
                )
            elif event.action == "clock":
                self.clock_faults.setdefault(node, traced.time_us)
