"""Follows one trace of a running cluster, and adds what it shows to the recording."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import groupby
from operator import attrgetter

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.deleted_names import DeletedNames
from fencepost.analysis.cluster.handlers import LeaderOnly
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.write_waits import CLOSE_NOTICED_US
from fencepost.analysis.views.headline.monitor import PartitionMonitor
from fencepost.analysis.views.headline.status import Condition
from fencepost.base.config.configs import configs_by_name
from fencepost.base.ids import NO_NODE, TopicPartition, is_internal_topic
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.trace import events
from fencepost.base.trace.events import Traced
from fencepost.base.trace.gaps import TraceInterrupted, TraceResumed
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.experiment.duplicates import DuplicateCounter
from fencepost.lab.experiment.operations import OperationObserver
from fencepost.lab.experiment.recording import ClusterLayout, ExperimentRecording, ObservedWriter, TopicLayout
from fencepost.lab.experiment.traffic import TrafficObserver
from fencepost.rpc.inspect_pb2 import Activity

_ACTIVE_S = 6.0
"""A producer counts as blocked only if it wrote this recently when its partition's trouble was noticed."""

_STEADY_S = 2
"""A producer is steady if it also wrote in each of this many seconds before its last write."""

_BLOCK_ANY_WRITE = (
    Condition.NO_LEADER,
    Condition.LEADER_DOWN,
    Condition.LEADER_CUT_OFF,
    Condition.STALE_LEADER,
    Condition.FAILING,
    Condition.PRODUCER_WAITING,
)
_BLOCK_ACKS_ALL = (*_BLOCK_ANY_WRITE, Condition.REJECTING, Condition.STALLED, Condition.FOLLOWER_ABSENT)


class ExperimentObserver:
    """Subscribes itself to a model, whose past is in `snapshot`. Call `update` about once a second."""

    def __init__(
        self, model: TraceModel, snapshot: list[Traced], recording: ExperimentRecording, now_us: int, now_s: float
    ) -> None:
        self._cluster = model.state
        self._acknowledgements = model.ledger.acknowledgements
        self._recording = recording
        self._began_us = now_us
        self.origin_s = now_s - now_us / US_PER_SECOND
        """Time zero of the trace, in seconds since 1970."""
        self.is_summarized = True
        """Whether the nodes stream summaries. Unlike a complete trace, those do not report their own gaps."""
        self.monitor = PartitionMonitor(model)
        self.monitor.include_committed()
        self.traffic = TrafficObserver(model, self.monitor.waits, recording, self.origin_s, now_s)
        OperationObserver(model, recording, self.origin_s, self.traffic)
        self._duplicates = DuplicateCounter(model.ledger, recording, self.origin_s)
        self._lost: dict[TopicPartition, int] = {}
        self._silenced: dict[TopicPartition, tuple[str, tuple[str, ...]]] = {}
        """The leader whose last events may be missing, and its ISR at the time, until the next election."""
        applied = [traced.event for traced in snapshot if isinstance(traced.event, events.TopicConfigApplied)]
        self._configs = {event.topic: event for event in sorted(applied, key=attrgetter("metadata_offset"))}
        self._features: dict[str, events.FeatureApplied] = {}
        for traced in snapshot:
            if isinstance(traced.event, events.FeatureApplied):
                self._on_feature(traced, traced.event)
        self._forgotten_offset = -1
        """A restarted node replays the configs of deleted topics, up to this metadata offset."""
        model.subscribe(self.monitor.handlers)
        model.ledger.clients.on.attempted.append(lambda _: self._count_late_losses())
        model.subscribe_first({events.NodeFaulted.kind: self._on_node_faulted})
        model.subscribe(
            {
                events.PartitionRoleChanged.kind: LeaderOnly(self._on_elected),
                TraceInterrupted.kind: self._on_gap,
                TraceResumed.kind: self._on_gap,
                events.TopicConfigApplied.kind: self._on_config,
                events.FeatureApplied.kind: self._on_feature,
                events.TopicDeleted.kind: self._on_topic_deleted,
            }
        )
        model.on_forget.append(self._forget)

    def add_connected(self, activities: Mapping[str, Activity]) -> None:
        """Add the clients that each broker has at the beginning."""
        for broker, activity in activities.items():
            self.traffic.add_connected(activity)
            for write in activity.writes:
                key = TopicPartition(write.topic, write.partition)
                if write.client not in OWN_CLIENTS and self._cluster.leader(key) == broker:
                    self.monitor.waits.progress[key].served.setdefault(write.client, (broker, self._began_us))

    def update(self, now_us: int) -> None:
        """Record what no event reports: which clients are present, and which are waiting."""
        now_s = self._seconds(now_us)
        self._count_late_losses()
        self.traffic.record_waits(now_us - CLOSE_NOTICED_US)
        self.traffic.list_members(now_s)
        self.traffic.note_unfetched(now_s)
        for writer in self._recording.writers:
            if now_s - writer.last_s < _ACTIVE_S and not writer.has_left:
                self._update_blocked(writer, now_us)

    def is_loss_undecided(self) -> bool:
        """Whether a partition with records lacks a leader whose log can be seen."""
        for key, partition in self._cluster.partitions.items():
            leader = self._cluster.acting_leader(key)
            is_seen = leader is not None and self._cluster.node(leader.node).state != "unreachable"
            if not is_seen and partition.led.end and not is_internal_topic(key.topic):
                return True
        return False

    def layout(self, now_s: float) -> ClusterLayout:
        """Return the present layout."""
        cluster, topics = self._cluster, {}
        for topic, group in groupby(sorted(filter(cluster.metadata, cluster.partitions)), attrgetter("topic")):
            keys = list(group)
            leaders = filter(None, map(cluster.acting_leader, keys))
            topics[topic] = TopicLayout(
                configs_by_name(self._configs[topic].configs if topic in self._configs else ()),
                [list(cluster.replicas(key)) for key in keys],
                [cluster.leader(key) for key in keys],
                sum(leader.log.end - leader.log_start_offset for leader in leaders),
            )
        configs: dict[str, str] = {}
        for node in sorted(cluster.nodes.values(), key=lambda node: "broker" in node.roles):
            configs |= {**(node.static_configs or {}), **node.dynamic_configs.get(NO_NODE, {})}
        levels = {name: event.level for name, event in self._features.items()}
        last_change_s = max((change.at_s for change in self._recording.changes), default=0)
        return ClusterLayout(now_s, topics, configs, cluster.active_controller(), levels, last_change_s)

    def _forget(self, gone: DeletedNames) -> None:
        for topic in gone.topics:
            self._forget_configs(topic)

    def _forget_configs(self, topic: str) -> None:
        if (configs := self._configs.pop(topic, None)) is not None:
            self._forgotten_offset = max(self._forgotten_offset, configs.metadata_offset)

    def _update_blocked(self, writer: ObservedWriter, now_us: int) -> None:
        """A steady producer stays blocked if it has given up, or is still backing off, when the trouble ends."""
        if writer.blocked_s is None and self._has_left(writer):
            writer.has_left = True
        elif (since_s := self._note_stalls(writer, now_us)) is not None:
            writer.blocked_s, writer.last_s = since_s, self._seconds(now_us)
        elif writer.blocked_s is not None:
            seconds_before = range(int(writer.blocked_s) - _STEADY_S, int(writer.blocked_s))
            was_steady = all(second in writer.sent for second in seconds_before)
            if not was_steady:
                writer.blocked_s = None

    def _has_left(self, writer: ObservedWriter) -> bool:
        """Whether a producer has closed all its connections, although the brokers that served it still lead."""
        for number in writer.partitions:
            key = TopicPartition(writer.topic, number)
            served = self.monitor.waits.last_served(key, writer.client)
            if served is None or served[0] != self._cluster.leader(key):
                return False
        client = self._cluster.observed.get(writer.client)
        return client is not None and not client.connections

    def _note_stalls(self, writer: ObservedWriter, now_us: int) -> float | None:
        """Record each partition that is in trouble and does not serve a producer. Return when the first stall began."""
        blocking = _BLOCK_ACKS_ALL if writer.acks == -1 else _BLOCK_ANY_WRITE
        since_s = []
        for key in filter(self._cluster.metadata, (TopicPartition(writer.topic, n) for n in writer.partitions)):
            served = self.monitor.waits.last_served(key, writer.client)
            served_us = round((writer.first_s - self.origin_s) * US_PER_SECOND) if served is None else served[1]
            if now_us - served_us >= OUTAGE_US and self.monitor.status(key, now_us).condition in blocking:
                self.monitor.waits.note_blocked(key, writer.client, served_us)
                writer.waits.stalls[self._seconds(served_us)] = self._seconds(now_us)
                since_s.append(self._seconds(served_us))
        return min(since_s, default=None)

    def _on_elected(self, traced: Traced, event: events.PartitionRoleChanged) -> None:
        partition = self._cluster.partitions.get(TopicPartition(event.topic, event.partition))
        if partition is not None and event.leader_epoch >= partition.acting_epoch:
            self._count_lost(partition.key, traced.node)
            self._duplicates.on_elected()
            silenced = self._silenced.pop(partition.key, None)
            if silenced is not None and (traced.node not in silenced[1] or self._may_have_lost_data(traced.node)):
                # Even a write with acks=all may be lost, and its acknowledgement may not have been seen.
                self._recording.incomplete_s = max(self._recording.incomplete_s, self._seconds(traced.time_us))

    def _may_have_lost_data(self, node: str) -> bool:
        return node in self._cluster.lost_unsynced or any(node == name for name, _ in self._cluster.damaged)

    def _on_node_faulted(self, traced: Traced, event: events.NodeFaulted) -> None:
        """A node sends its summary with a delay, so even an idle leader may have acknowledged a write unseen.

        This is called before the state has closed the node's replicas.
        """
        if event.state == "resumed":  # it sends the rest now
            self._silenced = {key: silence for key, silence in self._silenced.items() if silence[0] != event.target}
        if not self.is_summarized or event.state not in ("killed", "powered-off", "paused"):
            return
        for key, partition in self._cluster.partitions.items():
            replica = partition.replicas.get(event.target)
            if replica is not None and replica.role == "leader" and not is_internal_topic(key.topic):
                self._recording.leader_silenced_s = self._seconds(traced.time_us)
                if replica.leader_epoch >= partition.acting_epoch:
                    self._silenced[key] = event.target, tuple(self._cluster.named(replica.isr))

    def _on_gap(self, traced: Traced, event: TraceInterrupted | TraceResumed) -> None:
        """A broker that the watcher cannot reach may still serve clients."""
        if self.is_summarized and "broker" in self._cluster.node(event.target).roles:
            self._recording.incomplete_s = max(self._recording.incomplete_s, self._seconds(traced.time_us))

    def _count_late_losses(self) -> None:
        while self._acknowledgements.changed:
            key, _ = self._acknowledgements.changed.popitem()
            if (leader := self._cluster.acting_leader(key)) is not None:
                self._count_lost(key, leader.node)

    def _count_lost(self, key: TopicPartition, node: str) -> None:
        leader = self._cluster.replica(node, key)
        if leader is None or is_internal_topic(key.topic):
            return
        self.monitor.count_lost(self._cluster.partitions[key], leader)
        loss = self.monitor.loss(key)
        if change := loss.records - self._lost.get(key, 0):
            self._lost[key] = loss.records
            self._recording.losses.append((self._seconds(self._cluster.now_us), change))

    def _on_feature(self, traced: Traced, event: events.FeatureApplied) -> None:
        if event.metadata_offset >= self._features.get(event.name, event).metadata_offset:
            self._features[event.name] = event

    def _on_config(self, traced: Traced, event: events.TopicConfigApplied) -> None:
        previous = self._configs.get(event.topic)
        if event.metadata_offset <= (self._forgotten_offset if previous is None else previous.metadata_offset):
            return
        deletion = self._cluster.incarnations.at_offset(event.topic, event.metadata_offset).deletion
        if deletion is not None and event.metadata_offset < deletion.event.metadata_offset:
            return  # the topic was deleted before observing began
        self._configs[event.topic] = event
        before, after = configs_by_name(previous.configs if previous else ()), configs_by_name(event.configs)
        if changed := {name: after.get(name) for name in before | after if before.get(name) != after.get(name)}:
            self._recording.config_changes.append((self._seconds(traced.time_us), event.topic, changed))

    def _on_topic_deleted(self, traced: Traced, event: events.TopicDeleted) -> None:
        if not self._cluster.partition_count(event.topic):
            if event.topic in self._configs and self._configs[event.topic].metadata_offset <= event.metadata_offset:
                self._forget_configs(event.topic)
            self._lost = {key: lost for key, lost in self._lost.items() if key.topic != event.topic}
            self._silenced = {key: silence for key, silence in self._silenced.items() if key.topic != event.topic}

    def _seconds(self, time_us: int) -> float:
        return self.origin_s + time_us / US_PER_SECOND
