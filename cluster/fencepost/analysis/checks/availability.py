"""Measures how long each topic could not be written with acks=all, or could not be read.

The cluster's state shows missing leaders, dead ISR members and ISRs below the minimum. It does not show every blocked
link, so a period in which writes were waiting and none completed counts as unwritable too. A transactional
write waits twice: until the broker responds, and from the request to end its transaction until the outcome.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple

from fencepost.analysis.model.handlers import Handlers
from fencepost.analysis.model.ledger.timeline import Timeline
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import (
    BrokerConfigApplied,
    NodeFaulted,
    NodeStarted,
    NodeStopped,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    RecordAcknowledged,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    StepEnded,
    StepFired,
    TopicConfigApplied,
    TopicDeleted,
    Traced,
)
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.transactions import TransactionDecided
from fencepost.base.units import US_PER_SECOND

STALL_US = US_PER_SECOND
"""How long writes may wait without any completing before their partition counts as unwritable."""

HANDOVER_US = 100_000
"""Shorter interruptions are ignored: a client's first retry, after retry.backoff.ms, covers a planned leader change."""


class Outage(NamedTuple):
    """A period without service. It lasted `until_healed` unless the cluster recovered while the fault was active.

    `healed_us` is when its fault ended, or else its own end.
    """

    began_us: int
    ended_us: int
    until_healed: bool
    healed_us: int


class Downtime(NamedTuple):
    """For how long at least one partition of a topic was down, and whether any outage lasted until it was healed.

    `after_healing_us` is the part of the total after the responsible faults had ended.
    """

    total_us: int
    until_healed: bool
    after_healing_us: int


class ActiveFaults(NamedTuple):
    """The nodes that are down, paused or isolated, and the steps whose faults are active.

    `restarting` are the targets of a restart, which return without being healed.
    """

    nodes: frozenset[str] = frozenset()
    steps: frozenset[str] = frozenset()
    restarting: frozenset[str] = frozenset()

    def includes(self, earlier: ActiveFaults) -> bool:
        """Whether the likely cause of an earlier outage is still active: a missing node, or else any fault."""
        return earlier.nodes - earlier.restarting <= self.nodes if earlier.nodes else earlier.steps <= self.steps


class Outages:
    """The periods in which partitions had some problem. Only those of at least `shortest_us` count."""

    def __init__(self, shortest_us: int) -> None:
        self._shortest_us = shortest_us
        self._open: dict[TopicPartition, tuple[int, ActiveFaults]] = {}
        self._healed_us: dict[TopicPartition, int] = {}
        self._closed: dict[str, list[Outage]] = {}

    def update(self, partition: TopicPartition, time_us: int, faults: ActiveFaults, *, is_down: bool) -> None:
        """Record the state of a partition, and the faults that may have caused it."""
        if is_down == (partition in self._open):
            return
        if is_down:
            self._open[partition] = time_us, faults
            return
        began_us, causes = self._open.pop(partition)
        healed_us = self._healed_us.pop(partition, time_us)
        if time_us - began_us >= self._shortest_us:
            outage = Outage(began_us, time_us, not faults.includes(causes), healed_us)
            self._closed.setdefault(partition.topic, []).append(outage)

    def on_faults_changed(self, time_us: int, faults: ActiveFaults) -> None:
        """Record for each outage in progress since when no fault has been active."""
        if faults.nodes or faults.steps:
            self._healed_us.clear()
        else:
            self._healed_us = dict.fromkeys(self._open, time_us) | self._healed_us

    def blame(self, partition: TopicPartition, faults: ActiveFaults) -> None:
        """Attribute an outage in progress to nodes that went missing after it began."""
        if partition in self._open and not self._open[partition][1].nodes:
            self._open[partition] = self._open[partition][0], faults

    def of(self, topic: str, end_us: int) -> list[Outage]:
        """Return the outages of a topic's partitions, which may overlap."""
        in_progress = (
            Outage(began_us, end_us, until_healed=True, healed_us=self._healed_us.get(key, end_us))
            for key, (began_us, _) in self._open.items()
            if key.topic == topic and end_us - began_us >= self._shortest_us
        )
        return [*self._closed.get(topic, ()), *in_progress]


class Availability:
    """Built while a trace is read: subscribe `handlers` to the model that owns the timeline."""

    def __init__(self, timeline: Timeline) -> None:
        self._timeline = timeline
        self._unreadable, self._unwritable = Outages(HANDOVER_US), Outages(HANDOVER_US)
        self._stalled = Outages(STALL_US)
        self._waiting: defaultdict[TopicPartition, dict[str, str]] = defaultdict(dict)
        """The client of each in-flight record."""
        self._in_transaction: defaultdict[str, dict[str, TopicPartition]] = defaultdict(dict)
        """By client: the partition of each record."""
        self._faults = ActiveFaults()
        self._restarting: set[str] = set()
        cluster_wide = (NodeFaulted, NodeStarted, NodeStopped, StepFired, StepEnded, BrokerConfigApplied)
        self.handlers: Handlers = {
            ClientFaulted.kind: self._on_client_faulted,
            ProduceCompleted.kind: self._on_completed,
            TransactionDecided.kind: self._on_transaction_ending,
            **{event.kind: self._on_cluster for event in cluster_wide},
            **{event.kind: self._on_topic for event in (TopicConfigApplied, TopicDeleted)},
            **{event.kind: self._on_partition for event in (PartitionMetadataApplied, PartitionRoleChanged)},
            RecordSent.kind: self._on_sent,
            **{event.kind: self._on_outcome for event in (RecordAcknowledged, RecordFailed, RecordUnknown)},
        }

    def topics(self) -> list[str]:
        """Return the topics that have existed, without internal ones."""
        return [name for name in dict.fromkeys(key.topic for key in self._timeline.logs) if not name.startswith("__")]

    def unwritable(self, topic: str, start_us: int, end_us: int) -> Downtime:
        """Return the time in a period in which a topic could not be written."""
        return _downtime(self._unwritable.of(topic, end_us) + self._stalled.of(topic, end_us), start_us, end_us)

    def unreadable(self, topic: str, start_us: int, end_us: int) -> Downtime:
        """Return the time in a period in which a partition of a topic had no reachable leader."""
        return _downtime(self._unreadable.of(topic, end_us), start_us, end_us)

    def _on_cluster(self, traced: Traced, event: object) -> None:
        model = self._timeline.model
        away = {name for step in model.active_steps.values() if step.action == "isolate" for name in step.targets}
        away.update(name for name, node in model.nodes.items() if not node.is_running or node.state == "paused")
        if isinstance(event, StepFired) and event.action == "restart":
            self._restarting.update(event.targets)
        elif isinstance(event, NodeStarted):
            self._restarting.discard(traced.node)
        rolling = (step for step in model.active_steps.values() if step.action == "rolling-restart")
        restarting = frozenset(self._restarting).union(*(step.targets for step in rolling))
        self._faults = ActiveFaults(frozenset(away), frozenset(model.active_steps), restarting)
        self._update(self._timeline.logs, traced.time_us)
        for outages in (self._unreadable, self._unwritable, self._stalled):
            outages.on_faults_changed(traced.time_us, self._faults)

    def _on_client_faulted(self, traced: Traced, event: ClientFaulted) -> None:
        """Discard the pending writes of a client that is down or paused, because they are not waiting for a broker."""
        for key, waiting in self._waiting.items():
            self._waiting[key] = {value: client for value, client in waiting.items() if client != event.client}
            self._stalled.update(key, traced.time_us, self._faults, is_down=bool(self._waiting[key]))

    def _on_topic(self, traced: Traced, event: TopicConfigApplied | TopicDeleted) -> None:
        self._update([key for key in self._timeline.logs if key.topic == event.topic], traced.time_us)

    def _on_partition(self, traced: Traced, event: PartitionMetadataApplied | PartitionRoleChanged) -> None:
        key = TopicPartition(event.topic, event.partition)
        is_recreated = len(self._timeline.logs.get(key, ())) > 1
        keys = [one for one in self._timeline.logs if one.topic == event.topic] if is_recreated else [key]
        self._update(keys, traced.time_us)

    def _on_sent(self, traced: Traced, event: RecordSent) -> None:
        client = self._timeline.model.setting.client(traced.node)
        if client.acks == "0":
            return  # its acknowledgements do not reflect the broker's latency
        key = partition_key(event.topic, event.partition)
        waiting = self._waiting[key]
        if traced.node not in self._faults.nodes:
            if client.transactional:
                self._in_transaction[traced.node][event.value] = key
            # Apache Kafka's brokers are not traced, so nothing would show that a transactional write has completed.
            if not client.transactional or traced.node in self._timeline.model.observed:
                waiting[event.value] = traced.node
        self._stalled.update(key, traced.time_us, self._faults, is_down=bool(waiting))

    def _on_outcome(self, traced: Traced, event: RecordAcknowledged | RecordFailed | RecordUnknown) -> None:
        if self._timeline.model.setting.client(traced.node).acks == "0":
            return
        key = partition_key(event.topic, event.partition)
        waiting = self._waiting[key]
        waiting.pop(event.value, None)
        if traced.node in self._in_transaction:
            self._in_transaction[traced.node].pop(event.value, None)
        is_stalled = bool(waiting) and not isinstance(event, RecordAcknowledged)
        self._stalled.update(key, traced.time_us, self._faults, is_down=is_stalled)

    def _on_completed(self, traced: Traced, event: ProduceCompleted) -> None:
        """End the first wait of transactional writes, which their workload reports only with the transaction."""
        if event.client not in self._in_transaction or not event.is_acknowledged:
            return
        key = partition_key(event.topic, event.partition)
        waiting = self._waiting[key]
        for value in [value for value, client in waiting.items() if client == event.client][: event.count]:
            del waiting[value]
        self._stalled.update(key, traced.time_us, self._faults, is_down=False)
        self._stalled.update(key, traced.time_us, self._faults, is_down=bool(waiting))

    def _on_transaction_ending(self, traced: Traced, event: TransactionDecided) -> None:
        if traced.node not in self._faults.nodes:
            for value, key in self._in_transaction.get(traced.node, {}).items():
                self._waiting[key][value] = traced.node
                self._stalled.update(key, traced.time_us, self._faults, is_down=True)

    def _update(self, partitions: Iterable[TopicPartition], time_us: int) -> None:
        model = self._timeline.model
        away = self._faults.nodes
        for key in partitions:
            if key.topic.startswith("__"):
                continue
            if model.metadata(key) is None and model.partition_count(key.topic):  # the recreated topic is smaller
                self._waiting.pop(key, None)
                for outages in (self._unreadable, self._unwritable, self._stalled):
                    outages.update(key, time_us, self._faults, is_down=False)
                continue
            leader, isr = model.acting_leader(key), model.isr(key)
            is_readable = is_writable = leader is not None and leader.node not in away
            if leader is not None and is_readable:
                needed = model.min_isr(leader.node, key.topic, len(model.replicas(key)))
                is_writable = len(isr) >= needed and away.isdisjoint(isr)
            elif away:
                self._stalled.blame(key, self._faults)
            self._unreadable.update(key, time_us, self._faults, is_down=not is_readable)
            self._unwritable.update(key, time_us, self._faults, is_down=not is_writable)


def _downtime(outages: Iterable[Outage], start_us: int, end_us: int) -> Downtime:
    within = sorted(one for one in outages if one.began_us < end_us and one.ended_us > start_us)
    return Downtime(
        _covered_us(((one.began_us, one.ended_us) for one in within), start_us, end_us),
        any(one.until_healed or one.ended_us >= end_us for one in within),
        _covered_us(((one.healed_us, one.ended_us) for one in within), start_us, end_us),
    )


def _covered_us(periods: Iterable[tuple[int, int]], start_us: int, end_us: int) -> int:
    total_us = 0
    for began_us, ended_us in sorted(periods):
        total_us += max(0, min(ended_us, end_us) - max(began_us, start_us))
        start_us = max(start_us, ended_us)
    return total_us
