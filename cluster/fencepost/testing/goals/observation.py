"""The records of a goal's topics, and how far its group has come, from a trace and the leaders' logs."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import LAB, OWN_CLIENTS
from fencepost.base.trace.clients import RecordProcessed, RecordsFetched
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.lab import ClusterSpec, StoredReplica, Target
from fencepost.protocol.records import Record
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.recording.records import ServiceRecord
from fencepost.testing.goals.application_clients import ApplicationClients
from fencepost.testing.goals.goal import Goal


class Written(NamedTuple):
    """A record, and when a leader appended it."""

    record: ServiceRecord
    time_us: int


@dataclass(slots=True)
class TopicContents:
    """The records that this test has written to some topics, oldest first.

    `visible` are those that a read_committed consumer gets. `unsettled` says why more may become visible.
    `removed` have only their position, because retention or compaction has deleted them.
    """

    visible: list[Written] = field(default_factory=list)
    aborted: list[Written] = field(default_factory=list)
    removed: list[ServiceRecord] = field(default_factory=list)
    unsettled: str = ""


class Observation:
    """One test up to the end of `trace`. See `evaluate_trace` for `since_us` and `state_at_mark`."""

    def __init__(
        self,
        goal: Goal,
        spec: ClusterSpec,
        trace: Sequence[Traced],
        since_us: int,
        state_at_mark: ClusterState | None = None,
    ) -> None:
        self._goal, self._since_us = goal, since_us
        self.state = ClusterState(spec.node_ids, [broker.name for broker in spec.brokers], spec.controllers)
        model = TraceModel(self.state)
        self._ledger = model.ledger
        self._logs: dict[TopicPartition, StoredReplica] = {}
        self._first_fetched: dict[TopicPartition, int] = {}
        self.reported: set[tuple[str, int, int]] = set()
        """The topic, partition and offset of each record that the application has reported as processed."""
        self.read_uncommitted: set[TopicPartition] = set()
        """The partitions in which the application also gets aborted records."""
        self.activity = LiveActivity(goal.group, lambda client: client not in OWN_CLIENTS, model.ledger)

        start = bisect_left(trace, since_us, key=lambda traced: traced.time_us)
        model.apply(*trace[:start])
        if state_at_mark is not None:
            self.state.restore(state_at_mark)
        group = self.state.groups.get(goal.group)
        assigned = group.ever_assigned if group is not None and group.members else ()
        self._committed_at_mark = {**dict.fromkeys(assigned, 0), **self._committed}
        self._ends_at_mark = {key: partition.committed.end for key, partition in self.state.partitions.items()}
        self._clients = ApplicationClients(goal, trace, self._ledger)
        for traced in (Traced(since_us, LAB, PhaseBegan("faults")), *trace[start:]):
            model.apply(traced)
            self._follow(traced)

    def _follow(self, traced: Traced) -> None:
        event, is_own = traced.event, not self._clients.is_of_another(traced)
        if is_own:
            self.activity.on_event(traced)
        if is_own and isinstance(event, RecordProcessed):
            self.reported.add((event.topic, event.partition, event.offset))
        elif isinstance(event, RecordsFetched):
            key, first = TopicPartition(event.topic, event.partition), event.first_offset
            self._first_fetched[key] = min(first, self._first_fetched.get(key, first))
            if is_own and not event.committed_only and event.client not in OWN_CLIENTS:
                self.read_uncommitted.add(key)

    async def read_logs(self, target: Target) -> dict[TopicPartition, dict[str, StoredReplica]]:
        """Read the goal's partitions from the disks of their leaders, and return them by partition and node."""
        replicas = {}
        for key in sorted(self.state.partitions):
            if key.topic in self._goal.topics and (leader := self.state.acting_leader(key)) is not None:
                self._logs[key] = await target.read_replica(leader.node, key)
                replicas[key] = {leader.node: self._logs[key]}
        return replicas

    @property
    def leaderless(self) -> list[TopicPartition]:
        """The goal's partitions that could not be read."""
        return [
            key for key in sorted(self.state.partitions) if key.topic in self._goal.topics and key not in self._logs
        ]

    @property
    def _committed(self) -> Mapping[TopicPartition, int]:
        group = self.state.groups.get(self._goal.group)
        return {} if group is None else group.committed

    def is_committed(self, record: ServiceRecord) -> bool:
        """Whether the group's committed offset has passed a record."""
        return record.offset < self._committed.get(record.source, 0)

    def uncommitted_elsewhere(self) -> Iterator[ServiceRecord]:
        """Yield this test's records that wait for the group outside of the goal's input, as in a retry topic."""
        group = self.state.groups.get(self._goal.group)
        assigned = set() if group is None else {key.topic for key in group.ever_assigned}
        topics = assigned.union(key.topic for key in self._committed).difference(self._goal.input)
        for batch in self._ledger.writes.batches:
            if batch.event.topic in topics and self._is_current(batch):
                last = ServiceRecord(None, None, (), *batch.log.key, batch.offsets[-1])
                if self._ledger.transactions.is_visible(batch) is not False and not self.is_committed(last):
                    yield last

    def contents(self, topics: Collection[str]) -> TopicContents:
        """Return what this test has written to some topics. Each of their partitions must have a leader."""
        found = TopicContents()
        batches = [one for one in self._ledger.writes.batches if one.event.topic in topics and self._is_current(one)]
        stored = {
            (key, record.offset): record
            for key in dict.fromkeys(batch.log.key for batch in batches)
            for record in self._read(key, min(one.offsets.start for one in batches if one.log.key == key))
        }
        for batch in batches:
            key, is_visible = batch.log.key, self._ledger.transactions.is_visible(batch)
            leader = self.state.acting_leader(key)
            assert leader is not None
            if is_visible is None or batch.offsets.stop > self.state.partitions[key].stable_offset(leader):
                reason = "replication" if batch.offsets.stop > leader.high_watermark else "the end of a transaction"
                found.unsettled = found.unsettled or f"{key}@{batch.offsets.start} is waiting for {reason}"
                continue
            for offset in batch.offsets:
                if (record := stored.get((key, offset))) is not None:
                    (found.visible if is_visible else found.aborted).append(Written(record, batch.appended_us))
                elif is_visible:
                    found.removed.append(ServiceRecord(None, None, (), key.topic, key.partition, offset))
        return found

    def _is_current(self, batch: LedgerBatch) -> bool:
        return batch.appended_us >= self._since_us and batch.survives and batch.log.removal is None

    def leftovers(self) -> Iterator[ServiceRecord]:
        """Yield the input from before this test on which the application may have worked during it."""
        for key in self._logs:
            if key.topic in self._goal.input:
                end = self._ends_at_mark.get(key, 0)
                first = min(self._committed_at_mark.get(key, end), self._first_fetched.get(key, end))
                yield from (record for record in self._read(key, first) if record.offset < end)

    def had_records(self, topic: str) -> bool:
        """Whether a topic had records when this test began."""
        return any(end for key, end in self._ends_at_mark.items() if key.topic == topic)

    def _read(self, key: TopicPartition, first: int) -> Iterator[ServiceRecord]:
        for batch in self._logs[key]:
            if batch.last_offset >= first and batch.is_intact:
                yield from (_located(key, record) for record in batch.records if record.offset >= first)


def _located(key: TopicPartition, record: Record) -> ServiceRecord:
    position = key.topic, key.partition, record.offset
    return ServiceRecord(record.key, record.value, record.headers, *position, record.timestamp)
