"""The state keys of partitions and their replicas.

    partitions, health         all names, and the number of users' partitions in each state of health
    internal-health            the same for internal topics
    partition/orders-0/...     elected, leader, epoch, replicas, isr, elr, min-isr, health, waits, stalled, alone,
                               lost, main
    replica/orders-0/b1/...    role, epoch, epochs, start, end, hw, flushed, only, doomed, cut, sees, followers,
                               durable, compacted, segments, directory, moving-to

`elected` is the leader in the newest metadata, and `leader` the same while its process exists. `waits` names the
replicas that hold back the high watermark, which is `stalled` once that lasts. `alone` counts acknowledged records that
have a single copy, and `lost` has [first, end, epoch, count] of those that the leader lacks. `main` is the replica
whose log and high watermark stand for the partition: the elected one, or else that with the highest high watermark.

`epochs` are [first offset, epoch] pairs, as in Kafka's leader epoch checkpoint. `only` is [first, end, acknowledged] of
what no other replica has, `doomed` is [first, end] of what the leader does not have, and `cut` is [first, end, epoch,
cause] of what was removed last. `sees` is [leader, epoch] as the replica's node believes. `followers` has the
log end offsets that a leader knows of, by node. `compacted` is {from, end, kept}: between those two offsets, only the
[first, end] ranges of `kept` remain. What remains below `from` is not known. `segments` has the base offsets of
the newest segments as of the last roll. The broker has synced the records below `flushed`. Those below `durable` are
on disk, which includes what the operating system has written back.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from msgspec import Struct, field

from fencepost.analysis.cluster.entities import ObservedPartition, ObservedReplica
from fencepost.analysis.cluster.epoch_runs import EpochRuns
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.outages.write_waits import NO_WAITS
from fencepost.analysis.views.copies import alone_ranges, doomed_ranges
from fencepost.analysis.views.folds.frame import FrameBuilder
from fencepost.analysis.views.folds.headlines import HeadlineFold
from fencepost.analysis.views.headline.monitor import QUORUM_EVENTS, PartitionMonitor
from fencepost.analysis.views.headline.status import PartitionStatus
from fencepost.analysis.views.page_cache import PageCache
from fencepost.analysis.wording import count, span
from fencepost.base.ids import NO_NODE, TopicPartition, is_internal_partition
from fencepost.base.trace import events, log_dirs
from fencepost.base.trace.events import Traced

_ALONE_US = 100_000
"""An acknowledged record that has a single copy for longer than this makes the headline."""

_RISK_SHOWN_US = 1_000_000
"""How long that headline stays, because every fetch ends the risk for an instant."""

GROUP_KEYS = ("committed", "cursor", "owner", "redone", "repeated", "skipped", "share")
KEYS_BY_PARTITION = ("partition", "replica", "position", "span", *GROUP_KEYS)


def log_keys(log: EpochRuns) -> dict[str, Any]:
    """Return the keys that describe a log."""
    return {
        "epochs": [list(run) for run in zip(log.starts, log.epochs, strict=True)],
        "start": log.start,
        "end": log.end,
    }


def replica_keys(replica: ObservedReplica) -> dict[str, Any]:
    """Return the keys that depend only on the replica itself."""
    own = {"role": replica.role, "epoch": replica.leader_epoch, "hw": replica.high_watermark}
    return {**own, "flushed": replica.flushed_end, **log_keys(replica.log)}


def metadata_keys(cluster: ClusterState, partition: ObservedPartition) -> dict[str, Any]:
    """Return the keys that describe a partition's newest metadata."""
    metadata = partition.metadata
    assert metadata is not None
    elected = None if metadata.leader == NO_NODE else cluster.name(metadata.leader)
    reported = [name for name in cluster.named(metadata.replicas) if name in partition.replicas]
    furthest = max(reported, key=lambda name: partition.replicas[name].high_watermark, default=None)
    return {
        "elected": elected,
        "main": elected if elected in reported else furthest,
        "leader": cluster.leader(partition.key),
        "epoch": metadata.leader_epoch,
        "replicas": list(cluster.named(metadata.replicas)),
        "isr": list(cluster.named(metadata.isr)),
        "elr": list(cluster.named(metadata.elr)),
    }


class _Tracked(Struct, eq=False):
    """One partition, with derived values that are too costly to recompute for each record."""

    partition: ObservedPartition
    name: str
    leader: ObservedReplica | None = None
    followers: tuple[tuple[int, str], ...] = ()
    """The other members of the leader's ISR, by ID and name."""
    last_run: dict[str, int] = field(default_factory=dict)
    """By replica: the offset at which its last epoch begins."""
    caches: defaultdict[str, PageCache] = field(default_factory=lambda: defaultdict(PageCache))
    only: dict[str, list[int]] = field(default_factory=dict)
    doomed: dict[str, list[int]] = field(default_factory=dict)
    alone_first: int = -1
    alone_since_us: int = 0
    at_risk_us: int = -_RISK_SHOWN_US
    lost_marked: int = 0
    status: PartitionStatus | None = None


class PartitionFold:
    """Follows logs and leadership. Call `settle` after the events of each frame."""

    def __init__(self, out: FrameBuilder, monitor: PartitionMonitor, headlines: HeadlineFold) -> None:
        self._out = out
        self._monitor = monitor
        self._headlines = headlines
        self._put = out.put
        self._cluster = out.cluster
        self._acknowledgements = out.ledger.acknowledgements
        self._tracked: dict[tuple[str, int], _Tracked] = {}
        self._grown: dict[_Tracked, None] = {}  # their logs or acknowledgements changed in this frame
        self._changed: dict[_Tracked, None] = {}  # their leader, ISR or nodes changed
        self._dirty: dict[_Tracked, None] = {}  # a replica awaits its writeback
        self._created: dict[str, None] = {}
        self._can_elect = True

    @property
    def change_handlers(self) -> Handlers:
        """The handlers that `rank` and `describe` replace for a snapshot."""
        return {
            events.BatchAppended.kind: self._on_appended,
            events.HighWatermarkAdvanced.kind: self._on_high_watermark,
            events.FollowerProgressed.kind: self._on_follower,
            events.LogFlushed.kind: self._on_flushed,
            events.PartitionRoleChanged.kind: self._on_role,
            events.PartitionMetadataApplied.kind: self._on_metadata,
            **dict.fromkeys((*QUORUM_EVENTS, events.NodeReady.kind), self._on_node),
            events.StepFired.kind: self._on_step,
            events.StepEnded.kind: self._on_step,
        }

    @property
    def handlers(self) -> Handlers:
        return {
            **self.change_handlers,
            events.LogCompacted.kind: self._on_compacted,
            events.SegmentRolled.kind: self._on_rolled,
            log_dirs.ReplicaPlaced.kind: self._on_placed,
            events.LogTruncated.kind: self._on_truncated,
            events.LogStartMoved.kind: self._on_log_start,
            events.IsrChangeRequested.kind: self._on_isr,
            events.IsrChangeAnswered.kind: self._on_isr,
            events.TopicConfigApplied.kind: self._on_config,
            events.BrokerConfigApplied.kind: self._on_config,
            events.TopicDeleted.kind: self._on_topic_deleted,
            events.RecordAcknowledged.kind: self._on_acknowledged,
        }

    def _track(self, event: Any) -> _Tracked:
        tracked = self._tracked.get((event.topic, event.partition))
        if tracked is None:
            partition = self._cluster.partition(event.topic, event.partition)
            tracked = self._tracked[partition.key] = _Tracked(partition, str(partition.key))
        return tracked

    # --- snapshots ----------------------------------------------------------------------------------

    def rank(self) -> None:
        """Put only the keys that are needed to count a snapshot's partitions, and to choose those that are drawn."""
        self._can_elect = self._monitor.quorum.can_elect
        names = []
        for key in filter(self._cluster.metadata, self._cluster.partitions):
            tracked = self._track(key)
            status = tracked.status = self._monitor.status(key, self._out.frame.time_us)
            tracked.leader = self._cluster.acting_leader(key)
            self._put(f"partition/{tracked.name}/leader", self._cluster.leader(key))
            self._put(f"partition/{tracked.name}/isr", list(status.isr))
            self._headlines.rank(key, status)
            self._put_health(tracked, status.health)
            names.append(tracked.name)
        self._put("partitions", names or None)

    def describe(self, keys: Iterable[TopicPartition]) -> None:
        """Put all keys of some ranked partitions."""
        for key in keys:
            tracked = self._track(key)
            for name in tracked.partition.replicas:
                self._put_replica(tracked, name)
            for node in self._cluster.nodes.values():
                if key in node.beliefs:
                    self._put_belief(tracked, node.name, node.beliefs[key])
            tracked.status = None
            self._changed[tracked] = None
        self.settle()

    # --- logs ---------------------------------------------------------------------------------------

    def _on_appended(self, traced: Traced, event: events.BatchAppended) -> None:
        tracked, node = self._track(event), traced.node
        log = tracked.partition.replicas[node].log
        if tracked.last_run.get(node) == log.starts[-1]:
            self._put(f"replica/{tracked.name}/{node}/end", log.end)
            self._grown[tracked] = None
        else:
            self._put_replica(tracked, node)
        if (delay_us := self._out.state.get("writeback")) is not None:
            tracked.caches[node].dirty.append((traced.time_us + delay_us, log.end))
            self._dirty[tracked] = None
            self._put_durable(tracked, node)
        self._out.frame.records.append(
            (tracked.name, event.base_offset, event.last_offset + 1, event.leader_epoch, "", "store")
        )

    def _on_high_watermark(self, traced: Traced, event: events.HighWatermarkAdvanced) -> None:
        tracked = self._track(event)
        self._put(f"replica/{tracked.name}/{traced.node}/hw", event.high_watermark)
        if tracked.leader is None:
            self._changed[tracked] = None  # another replica may now be the main one
        if event.role == "leader":
            self._put_waits(tracked)
            status = tracked.status
            if status is not None and (status.waits is not NO_WAITS or len(status.isr) < status.min_isr):
                self._changed[tracked] = None

    def _on_follower(self, traced: Traced, event: events.FollowerProgressed) -> None:
        tracked = self._track(event)
        self._put_followers(tracked, traced.node)
        self._put_waits(tracked)

    def _put_followers(self, tracked: _Tracked, node: str) -> None:
        follower_ends = {
            self._cluster.name(number): end for number, end in tracked.partition.replicas[node].followers.items()
        }
        self._put(f"replica/{tracked.name}/{node}/followers", follower_ends or None)

    def _on_compacted(self, traced: Traced, event: events.LogCompacted) -> None:
        tracked = self._track(event)
        kept = [list(bounds) for bounds in zip(event.kept[::2], event.kept[1::2], strict=True)]
        known_from = event.end_offset if event.kept_from < 0 else event.kept_from
        self._put(
            f"replica/{tracked.name}/{traced.node}/compacted",
            {"from": known_from, "end": event.end_offset, "kept": kept},
        )
        if self._cluster.leader(tracked.partition.key) == traced.node:
            self._out.mark("cleanup", f"compacted below {event.end_offset}", tracked.name)

    def _on_log_start(self, traced: Traced, event: events.LogStartMoved) -> None:
        tracked = self._track(event)
        self._put_replica(tracked, traced.node)
        if event.role == "leader":
            self._out.mark("cleanup", f"deleted below {event.log_start_offset}", tracked.name)

    def _on_rolled(self, traced: Traced, event: events.SegmentRolled) -> None:
        self._put(f"replica/{event.topic}-{event.partition}/{traced.node}/segments", list(event.base_offsets))

    def _on_placed(self, traced: Traced, event: log_dirs.ReplicaPlaced) -> None:
        replica = f"replica/{event.topic}-{event.partition}/{traced.node}"
        self._put(f"{replica}/directory", event.directory)
        self._put(f"{replica}/moving-to", event.moving_to or None)
        self._out.topology_changed()

    def _on_flushed(self, traced: Traced, event: events.LogFlushed) -> None:
        tracked = self._track(event)
        self._put(f"replica/{tracked.name}/{traced.node}/flushed", event.end_offset)
        tracked.caches[traced.node].flush(event.end_offset)
        self._put_durable(tracked, traced.node)

    def _put_durable(self, tracked: _Tracked, node: str) -> None:
        cache = tracked.caches[node]
        cache.write_back(self._out.frame.time_us)
        self._put(f"replica/{tracked.name}/{node}/durable", cache.durable_end or None)

    def _on_truncated(self, traced: Traced, event: events.LogTruncated) -> None:
        tracked = self._track(event)
        self._put_removed(tracked, traced.node, event.to_offset, event.from_offset, "truncation")
        self._put_replica(tracked, traced.node)
        self._changed[tracked] = None

    def _put_removed(self, tracked: _Tracked, node: str, first: int, end: int, cause: str) -> None:
        tracked.caches[node].truncate(first)
        runs = self._out.state.get(f"replica/{tracked.name}/{node}/epochs") or []
        epoch = next((epoch for start, epoch in reversed(runs) if start <= first), -1)
        self._put(f"replica/{tracked.name}/{node}/cut", [first, end, epoch, cause])
        self._out.frame.records.append((tracked.name, first, end, epoch, "", "remove"))
        compacted = self._out.state.get(f"replica/{tracked.name}/{node}/compacted")
        if compacted and compacted["end"] > first:  # new records will take these offsets
            self._put(f"replica/{tracked.name}/{node}/compacted", {**compacted, "end": first})
        if segments := self._out.state.get(f"replica/{tracked.name}/{node}/segments"):
            self._put(f"replica/{tracked.name}/{node}/segments", [base for base in segments if base <= first] or None)
        verb = "restarts without" if cause == "disk" else "truncates"
        self._out.mark("cut", f"{node} {verb} {span(first, end)}", tracked.name)

    def _on_role(self, traced: Traced, event: events.PartitionRoleChanged) -> None:
        tracked = self._track(event)
        end = self._out.state.get(f"replica/{tracked.name}/{traced.node}/end") or 0
        if event.log_end_offset < end:
            self._put_removed(tracked, traced.node, event.log_end_offset, end, "disk")
        tracked.caches[traced.node].on_log_reported(event.log_end_offset)
        self._put_replica(tracked, traced.node)
        self._changed[tracked] = None
        if event.role == "leader" and event.leader_epoch >= tracked.partition.acting_epoch:
            self._out.mark("election", f"{traced.node} leads {tracked.name}", tracked.name)
            self._count_lost(tracked, tracked.partition.replicas[traced.node])

    def _on_isr(self, traced: Traced, event: events.IsrChangeRequested | events.IsrChangeAnswered) -> None:
        self._changed[self._track(event)] = None

    def _put_replica(self, tracked: _Tracked, node: str) -> None:
        replica = tracked.partition.replicas[node]
        for key, value in replica_keys(replica).items():
            self._put(f"replica/{tracked.name}/{node}/{key}", value)
        self._put_followers(tracked, node)
        tracked.caches[node].flush(replica.flushed_end)
        self._put_durable(tracked, node)
        tracked.last_run[node] = replica.log.starts[-1] if replica.log.starts else -1
        self._grown[tracked] = None

    def _put_waits(self, tracked: _Tracked) -> None:
        leader, waits = tracked.leader, []
        if leader is not None and leader.high_watermark < leader.log.end:
            fetched, high_watermark = leader.followers, leader.high_watermark
            waits = [name for number, name in tracked.followers if fetched.get(number, 0) <= high_watermark]
        self._put(f"partition/{tracked.name}/waits", waits)

    # --- acknowledgements ---------------------------------------------------------------------------

    def _on_acknowledged(self, traced: Traced, event: events.RecordAcknowledged) -> None:
        tracked = self._tracked.get((event.topic, event.partition))
        if tracked is None:
            return
        if event.offset >= 0 and tracked.only:
            self._grown[tracked] = None
        if tracked.status is not None and tracked.status.waits.producer_s:
            self._changed[tracked] = None

    def _count_lost(self, tracked: _Tracked, leader: ObservedReplica) -> None:
        self._monitor.count_lost(tracked.partition, leader)
        self._put_lost(tracked, is_final=leader.role == "leader")  # an elected follower may still receive records

    def _put_lost(self, tracked: _Tracked, *, is_final: bool) -> None:
        loss = self._monitor.loss(tracked.partition.key)
        ranges = [[first, end, epoch, end - first] for epoch, first, end in loss.ranges]
        total = loss.records
        if is_final:
            if total > tracked.lost_marked:
                self._out.mark("loss", f"{count(total, 'acknowledged record')} lost", tracked.name)
                self._out.frame.records += [(tracked.name, *place, "", "lose") for *place, _ in ranges]
            tracked.lost_marked = total
        if tracked.status is not None and total != tracked.status.lost:
            self._changed[tracked] = None
        self._put(f"partition/{tracked.name}/lost", ranges)

    # --- metadata and nodes -------------------------------------------------------------------------

    def _on_metadata(self, traced: Traced, event: events.PartitionMetadataApplied) -> None:
        if (event.topic, event.partition) not in self._cluster.partitions:
            return
        tracked = self._track(event)
        self._put_belief(tracked, traced.node, event)
        if tracked.leader is not None and tracked.leader.node == traced.node:
            self._changed[tracked] = None  # only now does the leader use the new ISR
        if tracked.partition.metadata is not event:
            return
        elected = tracked.partition.members.get(event.leader)
        if elected is not None and elected is not tracked.leader:
            self._count_lost(tracked, elected)
        self._changed[tracked] = None
        self._out.topology_changed()
        before = self._out.state.get(f"partition/{tracked.name}/isr")
        if before is None:
            self._created[tracked.name] = None
        elif sorted(before) != sorted(self._cluster.named(event.isr)):
            self._out.mark("isr", f"ISR {len(event.isr)} of {len(event.replicas)}", tracked.name)

    def _put_belief(self, tracked: _Tracked, node: str, metadata: events.PartitionMetadataApplied) -> None:
        if self._cluster.node(node).node_id in metadata.replicas:
            leader = None if metadata.leader == NO_NODE else self._cluster.name(metadata.leader)
            self._put(f"replica/{tracked.name}/{node}/sees", [leader, metadata.leader_epoch])

    def _on_config(self, traced: Traced, event: events.TopicConfigApplied | events.BrokerConfigApplied) -> None:
        for (topic, _), tracked in self._tracked.items():
            if isinstance(event, events.BrokerConfigApplied) or topic == event.topic:
                self._changed[tracked] = None

    def _on_topic_deleted(self, traced: Traced, event: events.TopicDeleted) -> None:
        deleted = [self._tracked.pop(key) for key in list(self._tracked) if key not in self._cluster.partitions]
        names = {tracked.name for tracked in deleted}
        for tracked in deleted:
            self._dirty.pop(tracked, None)
            self._grown.pop(tracked, None)
            self._changed.pop(tracked, None)
            self._created.pop(tracked.name, None)
            self._headlines.remove(tracked.partition.key.topic)
            self._put_health(tracked, None)
        if deleted:
            for key in list(self._out.state):
                kind, _, rest = key.partition("/")
                if kind in KEYS_BY_PARTITION and rest.partition("/")[0] in names:
                    self._put(key, None)
        self._put("partitions", [name for name in self._out.state.get("partitions", ()) if name not in names])

    def _on_step(self, traced: Traced, event: events.StepFired | events.StepEnded) -> None:
        self._can_elect = self._monitor.quorum.can_elect
        if "faults" in self._out.frame.changes:
            self._changed |= dict.fromkeys(self._tracked.values())

    def _on_node(self, traced: Traced, event: Any) -> None:
        name = getattr(event, "target", traced.node)
        could_elect, self._can_elect = self._can_elect, self._monitor.quorum.can_elect
        for tracked in self._tracked.values():
            replica = tracked.partition.replicas.get(name)
            if replica is not None:
                self._put(f"replica/{tracked.name}/{name}/role", replica.role)
                if isinstance(event, events.NodeFaulted) and event.state == "powered-off":
                    tracked.caches[name].lose_power(traced.time_us)
                    self._put_durable(tracked, name)
            if name in self._cluster.replicas(tracked.partition.key) or could_elect != self._can_elect:
                self._changed[tracked] = None

    # --- derived keys -------------------------------------------------------------------------------

    def refresh(self) -> None:
        """Note the partitions whose status changes with time alone, because a stalled one has no events."""
        self._write_back()
        waits, now_us = self._monitor.waits, self._out.frame.time_us
        for tracked in map(self._tracked.get, waits.progress):
            if tracked is None or (status := tracked.status) is None:
                continue
            has_loss = bool(status.lost or self._monitor.loss(tracked.partition.key).ranges)
            if has_loss:
                self._put_lost(tracked, is_final=tracked.leader is not None)
            may_expire = has_loss or status.alone or status.stale_leader or status.committing
            if may_expire or waits.measure(tracked.partition.key, now_us) != status.waits:
                self._changed[tracked] = None

    def _write_back(self) -> None:
        for tracked in list(self._dirty):
            for node in tracked.caches:
                self._put_durable(tracked, node)
            if not any(cache.dirty for cache in tracked.caches.values()):
                del self._dirty[tracked]

    def settle(self) -> None:
        """Update the derived keys, once for each partition that the frame touched."""
        while self._acknowledgements.changed:
            key, _ = self._acknowledgements.changed.popitem()
            if key in self._tracked and (leader := self._cluster.acting_leader(key)) is not None:
                self._count_lost(self._tracked[key], leader)
        if not (self._grown or self._changed):
            return
        if self._created:
            self._put("partitions", [*self._out.state.get("partitions", ()), *self._created])
            self._created.clear()
        for tracked in self._changed:
            leader = tracked.leader = self._cluster.acting_leader(tracked.partition.key)
            members = zip(leader.isr, self._cluster.named(leader.isr), strict=True) if leader else ()
            tracked.followers = tuple((number, name) for number, name in members if leader and name != leader.node)
            self._put_waits(tracked)
        for tracked in self._grown:
            self._put_waits(tracked)
            self._put_copies(tracked)
            status = tracked.status
            if status and self._alone(tracked) != status.alone:
                self._changed[tracked] = None
        for tracked in self._changed:
            if tracked.partition.metadata is not None:
                self._put_status(tracked)
        self._grown.clear()
        self._changed.clear()

    def _put_copies(self, tracked: _Tracked) -> None:
        doomed = doomed_ranges(tracked.partition, tracked.leader)
        if doomed != tracked.doomed:
            for name in {**tracked.doomed, **doomed}:
                self._put(f"replica/{tracked.name}/{name}/doomed", doomed.get(name))
            tracked.doomed = doomed
            self._changed[tracked] = None
        only = alone_ranges(tracked.partition, self._acknowledgements)
        if only == tracked.only:
            return
        for name in {**tracked.only, **only}:
            *_, acknowledged = only.get(name, (0,))
            self._put(f"replica/{tracked.name}/{name}/only", only[name] if acknowledged else None)
        tracked.only = only
        self._put(f"partition/{tracked.name}/alone", max((held for _, _, held in only.values()), default=0))
        first, _, held = only.get(tracked.leader.node if tracked.leader else "", (-1, -1, 0))
        if not held:
            tracked.alone_first = -1
        elif tracked.alone_first != first:
            tracked.alone_first, tracked.alone_since_us = first, self._cluster.now_us
        elif self._cluster.now_us - tracked.alone_since_us >= _ALONE_US:
            tracked.at_risk_us = self._cluster.now_us

    def _alone(self, tracked: _Tracked) -> int:
        """Count the acknowledged records that only the leader has. While it works as usual, return only 0 or 1."""
        if tracked.leader is not None and tracked.leader.node not in self._monitor.quorum.cut_off:
            now_us = self._out.frame.time_us
            is_at_risk = tracked.alone_first >= 0 and now_us - tracked.alone_since_us >= _ALONE_US
            return int(is_at_risk or now_us - tracked.at_risk_us < _RISK_SHOWN_US)
        metadata = tracked.partition.metadata
        return 0 if metadata is None else tracked.only.get(self._cluster.name(metadata.leader), (0, 0, 0))[2]

    def _put_status(self, tracked: _Tracked) -> None:
        key = tracked.partition.key
        status = self._monitor.status(key, self._out.frame.time_us, self._alone(tracked))
        keys = {**metadata_keys(self._cluster, tracked.partition), "min-isr": status.min_isr}
        for name, value in keys.items():
            self._put(f"partition/{tracked.name}/{name}", value)
        if status != tracked.status:
            tracked.status = status
            self._put(f"partition/{tracked.name}/stalled", bool(status.waits.uncommitted_s) or None)
            self._headlines.put(key, status)
            self._put_health(tracked, status.health)

    def _put_health(self, tracked: _Tracked, health: str | None) -> None:
        before = self._out.state.get(f"partition/{tracked.name}/health")
        if before == health:
            return
        self._put(f"partition/{tracked.name}/health", health)
        self._out.topology_changed()
        key = "internal-health" if is_internal_partition(tracked.name) else "health"
        counts = dict(self._out.state.get(key) or {})
        if health:
            counts[health] = counts.get(health, 0) + 1
        if before:
            counts[before] -= 1
        self._put(key, {name: partitions for name, partitions in counts.items() if partitions})
