"""Follows a trace, and reports the status of any partition at any time.

A watcher that opens late has not seen when a wait began, or what was lost. It gets that as a `MonitorMemory` from the
supervisor's monitor, so that all watchers of a cluster show the same headline.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, replace
from typing import Any

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.entities import ObservedPartition, ObservedReplica
from fencepost.analysis.cluster.epoch_runs import EpochRuns
from fencepost.analysis.outages.write_waits import NO_WAITS, ProduceErrors, Waits, WriteWaits
from fencepost.analysis.views.headline.losses import NO_LOSS, PartitionLoss, missing_from
from fencepost.analysis.views.headline.status import PartitionStatus
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.ids import NO_NODE, TopicPartition
from fencepost.base.trace import events, gaps
from fencepost.base.trace.events import Traced
from fencepost.base.units import US_PER_SECOND

_LOSS_BEFORE_WAITS_US = 2 * US_PER_SECOND
"""A loss leads the headline for this long even if producers wait, as they do after every election."""

_LIVE_LOSS_US = 30 * US_PER_SECOND
"""A loss is new until the next fault. On a running cluster, it is new for no longer than this."""

_REPAIRS = ("start", "resume", "produce")
_REMEMBERED_APPENDS_MAX = 100

QUORUM_EVENTS = (
    events.NodeStarted.kind,
    events.NodeStopped.kind,
    events.NodeFaulted.kind,
    gaps.TraceInterrupted.kind,
    events.ControllerActivated.kind,
    events.ControllerResigned.kind,
    events.RaftVotersChanged.kind,
    events.StepFired.kind,
    events.StepEnded.kind,
)
"""The kinds of event that can change a `QuorumStatus`."""


@dataclass(frozen=True, slots=True)
class QuorumStatus:
    """The controllers. `cut_off` are all nodes that a fault separates from a majority of them."""

    voters: int = 0
    available: int = 0
    has_active: bool = False
    cut_off: tuple[str, ...] = ()

    @property
    def has_majority(self) -> bool:
        return 2 * self.available > self.voters

    @property
    def can_elect(self) -> bool:
        """Whether leaders and ISRs can change. That is assumed of a trace without controllers."""
        return not self.voters or (self.has_majority and self.has_active)


@dataclass(frozen=True, slots=True)
class PartitionMemory:
    """A partition's loss, and the fields of its `WriteProgress` that brokers observe."""

    key: TopicPartition
    loss: PartitionLoss
    leader_epoch: int
    uncommitted: list[tuple[int, int]]
    errors: dict[str, ProduceErrors]
    served: dict[str, tuple[str, int]]


@dataclass(frozen=True, slots=True)
class MonitorMemory:
    """What a monitor knows beyond the cluster's current state."""

    now_us: int
    last_fault_us: int | None
    partitions: list[PartitionMemory]


class PartitionMonitor:
    """Subscribe `handlers` to the model, and call `count_lost` when a leader or an acknowledgement has changed."""

    def __init__(self, model: TraceModel) -> None:
        self._cluster = model.state
        self._acknowledgements = model.ledger.acknowledgements
        self.waits = WriteWaits(model)
        self._losses: dict[TopicPartition, PartitionLoss] = {}
        self._restored_losses: dict[TopicPartition, PartitionLoss] = {}
        self._committed_before: dict[TopicPartition, EpochRuns] = {}
        self._last_fault_us: int | None = None
        self.quorum = self._current_quorum()
        self.handlers = {
            **self.waits.handlers,
            **dict.fromkeys(QUORUM_EVENTS, self._on_quorum_event),
            events.TopicDeleted.kind: self._on_topic_deleted,
        }

    def include_committed(self) -> None:
        """Count the offsets that are committed now as acknowledged, in a trace that may have begun after them."""
        for key in self._cluster.partitions:
            if (leader := self._cluster.acting_leader(key)) is not None and leader.high_watermark:
                committed = self._committed_before[key] = leader.log.copy()
                committed.truncate(leader.high_watermark)

    def count_lost(self, partition: ObservedPartition, leader: ObservedReplica) -> None:
        """Update a partition's loss. `leader` may be elected and not have taken over yet."""
        ranges = tuple(self._acknowledgements.lost(partition.key, None if leader.role == "leader" else leader.log))
        if partition.key in self._committed_before:
            ranges = (
                PartitionLoss(ranges).merged(missing_from(leader.log, self._committed_before[partition.key])).ranges
            )
        before = self._losses.get(partition.key, NO_LOSS)
        if ranges != before.ranges:
            self._losses[partition.key] = before.updated(ranges, partition, leader, self._cluster.now_us)

    def loss(self, key: TopicPartition) -> PartitionLoss:
        """Return all that a partition has lost."""
        own = self._losses.get(key, NO_LOSS)
        return own.merged(self._restored_losses[key]) if key in self._restored_losses else own

    def status(self, key: TopicPartition, now_us: int, alone: int = 0) -> PartitionStatus:
        """Return the status of a partition that has metadata."""
        cluster, partition = self._cluster, self._cluster.partitions[key]
        assert partition.metadata is not None
        leader = None if partition.metadata.leader == NO_NODE else cluster.name(partition.metadata.leader)
        replicas, isr, stale_leader = cluster.replicas(key), cluster.isr(key), cluster.zombie_leader(key)
        nodes = [cluster.node(name) for name in replicas]
        serving = {name: replica for name, replica in partition.replicas.items() if replica.is_open}
        down = [node for node in nodes if node.is_restarting and node.name not in serving]
        min_isr = cluster.min_isr(cluster.active_controller() or leader or replicas[0], key.topic, len(replicas))
        if stale_leader is not None and cluster.node(stale_leader).state in ("paused", "unreachable"):
            stale_leader = None
        has_old_isr = len(isr) < min_isr and leader in serving and len(serving[str(leader)].isr) >= min_isr
        has_old_metadata = stale_leader is not None or has_old_isr
        network = cluster.network()
        waits, loss = self.waits.measure(key, now_us), self.loss(key)
        return PartitionStatus(
            partition=str(key),
            leader=leader,
            replicas=replicas,
            isr=isr,
            elr=cluster.elr(key),
            min_isr=min_isr,
            down=[node.name for node in down],
            starting=[node.name for node in down if node.is_running],
            paused=[node.name for node in nodes if node.state == "paused"],
            unobserved=[node.name for node in nodes if node.state == "unreachable"],
            cut_off=[name for name in replicas if name in self.quorum.cut_off],
            apart=[name for name in replicas if leader and not network.can_call(name, leader)],
            can_elect=self.quorum.can_elect,
            stale_leader=stale_leader,
            diverged=self._diverged(key, [replica for name, replica in serving.items() if name in isr]),
            waits=waits,
            committing=self.waits.committing_leaders(key, now_us) if has_old_metadata else (),
            alone=alone,
            doomed=loss.held_by(partition.replicas[stale_leader].log) if stale_leader and leader else 0,
            lost=loss.records,
            loss_cause=loss.cause,
            lost_us=loss.at_us,
            is_loss_new=bool(loss.ranges) and self._is_new(loss, waits, now_us),
        )

    def memory(self, now_us: int) -> MonitorMemory:
        """Return what a monitor that starts now cannot observe."""
        partitions = []
        for key in map(TopicPartition._make, list(self.waits.progress)):
            progress, loss = self.waits.progress[key], self.loss(key)
            if loss.ranges or progress.uncommitted or progress.errors or progress.served:
                oldest = list(progress.uncommitted)[:_REMEMBERED_APPENDS_MAX]
                partitions.append(
                    PartitionMemory(key, loss, progress.leader_epoch, oldest, progress.errors, progress.served)
                )
        return MonitorMemory(now_us, self._last_fault_us, partitions)

    def restore_losses(self, memory: MonitorMemory, origin_us: int) -> None:
        """Add another monitor's losses. `origin_us` is this monitor's time zero on the other's clock."""
        self._restored_losses = {
            partition.key: replace(partition.loss, at_us=partition.loss.at_us - origin_us)
            for partition in memory.partitions
            if partition.loss.ranges
        }

    def restore_waits(self, memory: MonitorMemory, origin_us: int) -> None:
        """Correct the times of a snapshot, in which everything has just happened."""
        self._last_fault_us = None if memory.last_fault_us is None else memory.last_fault_us - origin_us
        for progress in self.waits.progress.values():
            progress.committed_us, progress.elected_us = {}, -origin_us
        for remembered in memory.partitions:
            progress = self.waits.progress[remembered.key]
            if max(remembered.leader_epoch, 0) >= progress.leader_epoch:
                earlier = [(end, at_us - origin_us) for end, at_us in remembered.uncommitted]
                progress.uncommitted = deque([*earlier, *progress.uncommitted])
            progress.served = {client: (node, at_us - origin_us) for client, (node, at_us) in remembered.served.items()}
            progress.errors = {
                client: ProduceErrors(errors.name, errors.first_us - origin_us, errors.last_us - origin_us)
                for client, errors in remembered.errors.items()
            }

    def _is_new(self, loss: PartitionLoss, waits: Waits, now_us: int) -> bool:
        age_us = now_us - loss.at_us
        is_before_last_fault = self._last_fault_us is not None and loss.at_us < self._last_fault_us
        would_hide_a_wait = waits != NO_WAITS and age_us >= _LOSS_BEFORE_WAITS_US
        has_expired = self._cluster.phase in ("", "test") and age_us >= _LIVE_LOSS_US
        return not (is_before_last_fault or would_hide_a_wait or has_expired)

    def _diverged(self, key: TopicPartition, in_sync: list[ObservedReplica]) -> list[str]:
        leader = self._cluster.acting_leader(key)
        if leader is None:
            return []
        return [
            replica.node
            for replica in in_sync
            if replica.log.first_difference(leader.log, replica.high_watermark) is not None
        ]

    def _on_quorum_event(self, traced: Traced, event: Any) -> None:
        self.quorum = self._current_quorum()
        if isinstance(event, events.StepFired):
            is_change = event.action in BY_VERB or event.action in ("reconfigure", "scale")
            if is_change and event.action not in _REPAIRS:
                self._last_fault_us = traced.time_us

    def _current_quorum(self) -> QuorumStatus:
        cluster, network = self._cluster, self._cluster.network()
        voters = [node.name for node in cluster.nodes.values() if "controller" in node.roles]
        if cluster.voter_set is not None:
            voters = list(cluster.voters())
        nodes = cluster.nodes if voters and network.cuts else ()
        cut_off = tuple(name for name in nodes if not network.reaches_majority(name, voters))
        unable = (*cut_off, *cluster.observers())
        available = [voter for voter in voters if cluster.node(voter).is_up and voter not in unable]
        return QuorumStatus(len(voters), len(available), cluster.active_controller() in available, cut_off)

    def _on_topic_deleted(self, traced: Traced, event: events.TopicDeleted) -> None:
        for key in map(TopicPartition._make, [*self.waits.progress, *self._committed_before]):
            if key.topic == event.topic and key not in self._cluster.partitions:
                self.waits.progress.pop(key, None)
                self._committed_before.pop(key, None)
                self._losses.pop(key, None)
                self._restored_losses.pop(key, None)
