"""Follow one program on Apache Kafka, from what the proxies saw.

The record ledger needs each leader's appends in order, which polling cannot give it. Here a write counts as dropped
once another batch has taken its offset, or once both its old and its new leader were seen without it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from fencepost.analysis.causes.contract import ACKS_0, ACKS_1
from fencepost.analysis.clients.ledger import Ledger
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import OffsetListed, ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import LogTruncated, PartitionRoleChanged, Traced
from fencepost.base.trace.groups import ConsumerAssigned, GroupAssigned, OffsetCommitted, TxnOffsetResolved
from fencepost.base.trace.histories import LATEST
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged
from fencepost.service.recording.activity import (
    Commit,
    Copy,
    Cursor,
    Delivery,
    Identity,
    LostWrite,
    Repeat,
    Write,
    WriteOutcome,
)
from fencepost.service.recording.live_activity import LiveActivity


@dataclass(slots=True)
class _Group:
    """One group in one partition. `assignments` are the times and the members."""

    assignments: list[tuple[int, str]] = field(default_factory=list)
    commits: list[Commit] = field(default_factory=list)


@dataclass(slots=True)
class _Reads:
    """The reads of one partition. A Fetch request names no group, so the groups share them."""

    groups: defaultdict[str, _Group] = field(default_factory=lambda: defaultdict(_Group))
    deliveries: list[Delivery] = field(default_factory=list)
    resets: list[Commit] = field(default_factory=list)
    lookups_us: dict[int, int] = field(default_factory=dict)
    """When each offset was returned as the latest."""

    has_redeliveries: bool = False

    @property
    def position(self) -> int:
        return self.deliveries[-1].end if self.deliveries else 0

    def on_fetch(self, time_us: int, first: int, end: int) -> None:
        if self.deliveries and first == self.position:
            self.deliveries[-1] = self.deliveries[-1]._replace(end=end)
            return
        if first in self.lookups_us:
            self.resets.append(Commit(first, self.lookups_us[first]))
        self.has_redeliveries |= first < self.position
        self.deliveries.append(Delivery(first, end, time_us))


class ProxiedActivity(LiveActivity):
    """Answers the queries of `Activity` without the ledger's batches and cursors."""

    def __init__(self, name: str, owns: Callable[[str], bool], ledger: Ledger) -> None:
        super().__init__(name, owns, ledger)
        self._reads: defaultdict[TopicPartition, _Reads] = defaultdict(_Reads)
        self._holders: dict[tuple[TopicPartition, int], Write] = {}
        self._drops: dict[Write, tuple[str, int]] = {}
        """For each dropped write, the new leader that lacked it, and when that was seen."""
        self._elections: dict[TopicPartition, Traced[PartitionRoleChanged]] = {}
        self._follower_ends: dict[tuple[TopicPartition, str], int] = {}
        """Where each follower's log ended when it took that role, or was last truncated."""
        self._acknowledged: set[tuple[str, int, int, int]] = set()
        self._undecided: list[Write] = []
        self._decisions: dict[Write, tuple[int, bool]] = {}

    def _index(self, traced: Traced) -> None:
        event, time_us = traced.event, traced.time_us
        match event:
            case ProduceAppended():
                self._on_write(Write(event, time_us, traced.node))
            case ProduceCompleted() if event.is_acknowledged:
                self._acknowledged.add(_place(event))
            case PartitionRoleChanged(role="leader"):
                key = TopicPartition(event.topic, event.partition)
                self._elections[key] = Traced(time_us, traced.node, event)
                self._follower_ends.pop((key, traced.node), None)
                self._drop_truncated(key)
            case PartitionRoleChanged(role="follower", log_end_offset=end) | LogTruncated(to_offset=end):
                key = TopicPartition(event.topic, event.partition)
                self._follower_ends[key, traced.node] = end
                self._drop_truncated(key)
            case TransactionEnded():
                self._on_transaction_ended(time_us, event)
            case TransactionStateChanged():  # a new instance ends what its predecessor left open
                for write in self._open_writes(event.producer_id):
                    self._decisions.setdefault(write, (time_us, False))
            case RecordsFetched():
                reads = self._reads[TopicPartition(event.topic, event.partition)]
                reads.on_fetch(time_us, event.first_offset, event.last_offset + 1)
            case OffsetListed() if event.timestamp == LATEST:
                self._reads[TopicPartition(event.topic, event.partition)].lookups_us[event.offset] = time_us
            case GroupAssigned() | ConsumerAssigned():
                for topic, _, number in (name.rpartition("-") for name in event.partitions):
                    group = self._reads[TopicPartition(topic, int(number))].groups[event.group]
                    group.assignments.append((time_us, event.member))
            case OffsetCommitted() | TxnOffsetResolved(is_commit=True) if event.group in self.groups:
                key, commit = TopicPartition(event.topic, event.partition), Commit(event.offset, time_us)
                self._reads[key].groups[event.group].commits.append(commit)
                self._add_commit(key, commit)

    def _on_write(self, write: Write) -> None:
        if replaced := [earlier for offset in write.offsets if (earlier := self.batch_at(write.key, offset))]:
            first = replaced[0]  # the log was truncated there, so what its leader appended after it is gone too
            same_leader = (write for write in self.batches if (write.key, write.leader) == (first.key, first.leader))
            for later in (*replaced, *(write for write in same_leader if write.offsets.start >= first.offsets.start)):
                self._drops.setdefault(later, (write.leader, write.appended_us))
        self.batches.append(write)
        self._holders |= {(write.key, offset): write for offset in write.offsets}
        self._undecided += [write] if write.event.transactional_id else []

    def _drop_truncated(self, key: TopicPartition) -> None:
        """Drop the writes that the partition's leader lacked at its election, and that their own broker has removed.

        The leader's end offset is not enough, because it may have been polled just before its last fetch as a follower.
        """
        if (election := self._elections.get(key)) is None:
            return
        for write in (write for write in self.batches if write.key == key and write.appended_us < election.time_us):
            own_end = self._follower_ends.get((key, write.leader))
            if own_end is not None and write.offsets.start >= max(own_end, election.event.log_end_offset):
                self._drops.setdefault(write, (election.node, election.time_us))

    def _open_writes(self, producer_id: int) -> list[Write]:
        return [write for write in self._undecided if write.event.producer_id == producer_id]

    def _on_transaction_ended(self, time_us: int, end: TransactionEnded) -> None:
        for write in self._open_writes(end.producer_id):
            is_confirmed = end.offset < 0 and write not in self._decisions
            is_marked = write.key == (end.topic, end.partition) and write.offsets.start < end.offset
            if is_confirmed or is_marked:
                self._decisions[write] = time_us, end.is_commit
                self._undecided.remove(write)

    def partitions_read(self) -> list[TopicPartition]:
        return [key for key in self._reads if self.cursors(key)]

    def cursors(self, partition: TopicPartition) -> Sequence[Cursor]:
        reads = self._reads.get(partition) or _Reads()
        groups = list(reads.groups.values()) or ([_Group()] if reads.deliveries else [])
        return [
            Cursor(
                reads.position,
                reads.deliveries if group is groups[0] else [],
                group.commits,
                reads.resets,
                group.assignments[0][0] if group.assignments else None,
                group.assignments[-1][0] if group.assignments else None,
                has_redeliveries=reads.has_redeliveries and len(groups) == 1,
                was_replaced=len({member for _, member in group.assignments}) > 1,
            )
            for group in groups
        ]

    def batch_at(self, partition: TopicPartition, offset: int) -> Write | None:
        write = self._holders.get((partition, offset))
        return None if write in self._drops else write

    def outcome(self, batch: Write) -> WriteOutcome:
        survives = batch not in self._drops
        is_pending = batch.event.acks != 0 and _place(batch.event) not in self._acknowledged
        decided_us, may_commit = self._decisions.get(batch, (None if batch.event.transactional_id else 0, True))
        return WriteOutcome(survives, is_pending, survives and may_commit, decided_us)

    def rejections(self) -> Sequence[tuple[int, ProduceCompleted]]:
        rejected = (completed for completed in self.select(ProduceCompleted) if completed.event.base_offset < 0)
        return [(rejection.time_us - rejection.event.latency_us, rejection.event) for rejection in rejected]

    def lost_batches(self) -> Sequence[LostWrite]:
        return [
            self._dropped(write, *drop) for write, drop in self._drops.items() if not self.outcome(write).is_pending
        ]

    def _dropped(self, write: Write, new_leader: str, seen_us: int) -> LostWrite:
        elections_us = [
            change.time_us
            for change in self.select(PartitionRoleChanged)
            if (change.node, change.event.role) == (new_leader, "leader") and change.time_us > write.appended_us
            if (change.event.topic, change.event.partition) == write.key
        ]
        reason = {0: ACKS_0.reason, 1: ACKS_1.reason}.get(write.event.acks)
        event = f"{new_leader} became leader of {write.key} without offset {write.offsets.start}."
        dropped_us = min([seen_us, *elections_us])
        return LostWrite(write, f"{reason}. {event}" if reason else "", bool(reason), new_leader, dropped_us)

    def repeat(self, original: Write, offset: int, copy: Write, again_at: int) -> Repeat:
        first, second, is_pending = original.event, copy.event, self.outcome(original).is_pending
        if not is_pending or first.producer_id >= 0:
            return Repeat("resend", first, is_pending)
        is_same = (first.first_record, first.first_timestamp) == (second.first_record, second.first_timestamp)
        return Repeat("retry" if is_same else "unknown", first, is_pending)

    def copies(self, records: Mapping[Write, Sequence[Identity]]) -> Sequence[Copy]:
        latest: dict[tuple[str, bytes, bytes | None], tuple[Write, int]] = {}
        repeats = []
        for write, record in ((write, record) for write, stored in records.items() for record in stored):
            if (content := (write.event.topic, record.key, record.value)) in latest:
                original, offset = latest[content]
                repeat = self.repeat(original, offset, write, record.offset)
                text = f"the record at {original.key}@{offset} is stored again at {write.key}@{record.offset}"
                repeats.append(Copy(repeat, original.appended_us, write.appended_us, original is write, text))
            latest[content] = write, record.offset
        return repeats


def _place(event: ProduceAppended | ProduceCompleted) -> tuple[str, int, int, int]:
    return event.topic, event.partition, event.base_offset, event.checksum
