"""What every client wrote, fetched and committed, as the brokers traced it, indexed by partition and offset."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from fencepost.analysis.checks.timeline import Leadership, PartitionLog, Timeline
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import INPUT_WRITER, PROBE
from fencepost.base.trace.clients import OffsetListed, ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import ConsumerPlaced, PhaseBegan, RecordAcknowledged, RecordSent, Traced
from fencepost.base.trace.groups import (
    ConsumerAssigned,
    GroupAssigned,
    OffsetCommitAsked,
    OffsetCommitted,
    OffsetFetched,
    OffsetRemoved,
    TxnOffsetCommitted,
    TxnOffsetResolved,
)
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged


@dataclass(slots=True, eq=False)
class Batch:
    """A batch that a leader appended. `transaction` numbers the transactions of its producer ID."""

    event: ProduceAppended
    appended_us: int
    log: PartitionLog
    leader: Leadership
    transaction: int
    acknowledged_us: int | None = None

    @property
    def offsets(self) -> range:
        """The offsets of its records."""
        return range(self.event.base_offset, self.event.base_offset + self.event.count)

    @property
    def survives(self) -> bool:
        """Whether no election has dropped it."""
        return self.log.survives(self.leader, self.event.base_offset)

    @property
    def deleted_below(self) -> int:
        """The offset below which retention or an operator has deleted its log since it was appended."""
        later = [one for one in self.log.deletions if one.time_us >= self.appended_us]
        return max((one.below for one in filter(None, [*later, self.log.removal])), default=0)

    def is_cleaned(self, offset: int) -> bool:
        """Whether deletion or compaction, and not an election, may have removed one of its records."""
        return self.survives and offset < max(self.log.compacted_below, self.deleted_below)


@dataclass(frozen=True, slots=True)
class Marker:
    """The end of a transaction in one partition."""

    time_us: int
    leader: Leadership
    event: TransactionEnded


class Ledger:
    """Built while a trace is read: call `handlers[kind]` after the timeline has seen the event."""

    def __init__(self, timeline: Timeline) -> None:
        self.timeline = timeline
        self.batches: list[Batch] = []
        self.rejected: list[tuple[int, ProduceCompleted]] = []
        self.unmatched: list[tuple[int, ProduceCompleted]] = []
        """Acknowledgements whose append is not in the trace."""
        self.fetches: defaultdict[TopicPartition, list[tuple[int, RecordsFetched]]] = defaultdict(list)
        self.positions: defaultdict[TopicPartition, list[tuple[int, OffsetFetched | OffsetListed]]] = defaultdict(list)
        """The offsets that brokers gave consumers to start from."""
        self.commits: defaultdict[tuple[str, TopicPartition], list[Traced]] = defaultdict(list)
        """By group and partition: requests to commit, commits, and removals of the committed offset."""
        self.owners: defaultdict[tuple[str, TopicPartition], list[tuple[int, str]]] = defaultdict(list)
        """By group and partition: each member that took it over, and when."""
        self.members: defaultdict[tuple[str, TopicPartition], dict[str, None]] = defaultdict(dict)
        """By group and partition: the client IDs that used it."""
        self.assignments_us: defaultdict[str, list[int]] = defaultdict(list)
        """When each built-in consumer started or was assigned partitions."""
        self._by_leader: defaultdict[Leadership, list[Batch]] = defaultdict(list)
        self._markers: defaultdict[tuple[PartitionLog, int], list[Marker]] = defaultdict(list)
        self._transactions: defaultdict[int, int] = defaultdict(int)
        self._self_reported: set[tuple[str, str]] = set()
        self._probe_from_us: float = float("inf")
        commits = (OffsetCommitAsked, OffsetCommitted, OffsetRemoved, TxnOffsetCommitted, TxnOffsetResolved)
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            ProduceAppended.kind: self._on_appended,
            ProduceCompleted.kind: self._on_completed,
            RecordsFetched.kind: self._on_fetched,
            OffsetListed.kind: self._on_position,
            OffsetFetched.kind: self._on_position,
            GroupAssigned.kind: self._on_assigned,
            ConsumerAssigned.kind: self._on_assigned,
            TransactionEnded.kind: self._on_marker,
            TransactionStateChanged.kind: self._on_transaction,
            ConsumerPlaced.kind: lambda traced, _: self.assignments_us[traced.node].append(traced.time_us),
            RecordSent.kind: self._on_sent,
            PhaseBegan.kind: self._on_phase,
            **{event.kind: self._on_commit for event in commits},
        }

    def is_observed(self, event: ProduceAppended | ProduceCompleted, time_us: int) -> bool:
        """Whether only the brokers report a batch. Built-in workloads report each record, which is more exact."""
        is_probe = event.client == PROBE and time_us >= self._probe_from_us
        return not is_probe and event.client != INPUT_WRITER and (event.client, event.topic) not in self._self_reported

    def observed(self, since_us: int = 0) -> list[Batch]:
        """Return the batches that only the brokers report."""
        batches = (one for one in self.batches if one.appended_us >= since_us)
        return [one for one in batches if self.is_observed(one.event, one.appended_us)]

    def at(self, partition: TopicPartition, offset: int) -> list[Batch]:
        """Return every batch that ever held an offset, oldest leader first."""
        found = []
        for log in self.timeline.logs.get(partition, ()):
            for leader in log.appenders(offset):
                batches = self._by_leader[leader]
                count = bisect_right(batches, offset, key=lambda one: one.event.base_offset)
                if count and offset in batches[count - 1].offsets:
                    found.append(batches[count - 1])
        return found

    def is_cleaned(self, record: RecordAcknowledged, time_us: int) -> bool:
        """Whether deletion or compaction may have removed a record that a workload saw acknowledged at a time."""
        batches = self.at(TopicPartition(record.topic, record.partition), record.offset)
        latest = [one for one in batches if one.appended_us <= time_us][-1:]
        return any(one.is_cleaned(record.offset) for one in latest)

    def decision(self, batch: Batch) -> bool | None:
        """Whether the coordinator committed a batch's transaction; None while it is open, True without one."""
        if not batch.event.transactional_id:
            return True
        marker = self.marker(batch)
        return None if marker is None else marker.event.is_commit

    def marker(self, batch: Batch) -> Marker | None:
        """Return the first marker that any leader wrote for a batch's producer after the batch."""
        markers = self._markers[batch.log, batch.event.producer_id]
        index = bisect_right(markers, batch.appended_us - 1, key=lambda one: one.time_us)
        return markers[index] if index < len(markers) else None

    def is_visible(self, batch: Batch) -> bool | None:
        """Whether a read_committed consumer gets a batch, unless it was deleted; None while its transaction is open."""
        if not batch.survives or not batch.event.transactional_id:
            return batch.survives
        markers = self._markers[batch.log, batch.event.producer_id]
        for index in range(bisect_right(markers, batch.appended_us - 1, key=lambda one: one.time_us), len(markers)):
            marker = markers[index]
            if marker.event.offset > batch.event.base_offset and batch.log.survives(marker.leader, marker.event.offset):
                return marker.event.is_commit
        return None

    def _on_appended(self, traced: Traced, event: ProduceAppended) -> None:
        leading = self.timeline.leading(traced.node, event.topic, event.partition)
        if leading is not None:
            batch = Batch(event, traced.time_us, *leading, self._transactions[event.producer_id])
            self.batches.append(batch)
            self._by_leader[batch.leader].append(batch)

    def _on_completed(self, traced: Traced, event: ProduceCompleted) -> None:
        if event.base_offset < 0:
            self.rejected.append((traced.time_us - event.latency_us, event))
        elif event.is_acknowledged:
            for batch in reversed(self.at(TopicPartition(event.topic, event.partition), event.base_offset)):
                if batch.event.leader_epoch == event.leader_epoch:
                    batch.acknowledged_us = batch.acknowledged_us or traced.time_us
                    return
            self.unmatched.append((traced.time_us, event))

    def _on_fetched(self, traced: Traced, event: RecordsFetched) -> None:
        self.fetches[TopicPartition(event.topic, event.partition)].append((traced.time_us, event))

    def _on_position(self, traced: Traced, event: OffsetFetched | OffsetListed) -> None:
        self.positions[TopicPartition(event.topic, event.partition)].append((traced.time_us, event))

    def _on_commit(self, traced: Traced, event: OffsetCommitAsked | OffsetCommitted | OffsetRemoved) -> None:
        key = event.group, TopicPartition(event.topic, event.partition)
        self.commits[key].append(traced)
        if isinstance(event, OffsetCommitted):  # a consumer that assigns partitions to itself is known only by this
            self.members[key][event.client] = None

    def _on_assigned(self, traced: Traced, event: GroupAssigned | ConsumerAssigned) -> None:
        for name in event.partitions:
            key = event.group, TopicPartition.parse(name)
            self.members[key][event.client] = None
            if not self.owners[key] or self.owners[key][-1][1] != event.member:
                self.owners[key].append((traced.time_us, event.member))

    def _on_marker(self, traced: Traced, event: TransactionEnded) -> None:
        if leading := self.timeline.leading(traced.node, event.topic, event.partition):
            self._markers[leading[0], event.producer_id].append(Marker(traced.time_us, leading[1], event))

    def _on_transaction(self, traced: Traced, event: TransactionStateChanged) -> None:
        self._transactions[event.producer_id] += event.state in ("PrepareCommit", "PrepareAbort")

    def _on_sent(self, traced: Traced, event: RecordSent) -> None:
        self._self_reported.add((traced.node, event.topic))

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        if event.phase == "recover":
            self._probe_from_us = traced.time_us
