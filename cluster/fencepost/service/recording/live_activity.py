"""Follow one program in a trace, and answer the queries of `Activity` from the record ledger."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence

from fencepost.analysis.causes.contract import ACKS_0, ACKS_1
from fencepost.analysis.causes.loss_causes import LossCauses
from fencepost.analysis.clients.cursor import PositionChange, ReadCursor
from fencepost.analysis.clients.ledger import Ledger, LedgerBatch
from fencepost.analysis.logs.attempts import Repetition
from fencepost.analysis.outcomes.accounting.duplicates import find_duplicates
from fencepost.analysis.outcomes.accounting.logs import LogAccounting
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import NodeFaulted, PhaseBegan, StepEnded, StepFired, Traced
from fencepost.base.trace.faults import ClientFaulted, FaultHits
from fencepost.base.trace.groups import (
    ConsumerAssigned,
    GroupAssigned,
    GroupStateChanged,
    OffsetCommitted,
    OffsetFetched,
    TxnOffsetCommitted,
    TxnOffsetResolved,
)
from fencepost.base.trace.histories import LATEST
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.protocol.records import Record
from fencepost.service.recording.activity import (
    Activity,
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


class LiveActivity(Activity):
    """Call `on_event` after the ledger has seen the event.

    `owns` says whether a client ID is the program's. `recent` holds counts since `changed_us`, the latest step.
    """

    def __init__(self, name: str, owns: Callable[[str], bool], ledger: Ledger) -> None:
        super().__init__(name)
        self.owns = owns
        self.ledger = ledger
        self.recent: Counter[str] = Counter()
        self.client_ids: set[str] = set()
        self.groups: set[str] = set()
        self.changed_us = 0
        self._members: dict[str, set[str]] = defaultdict(set)
        self._writes: dict[LedgerBatch, Write] = {}
        self._originals: dict[Write, LedgerBatch] = {}
        self._cursors: dict[TopicPartition, list[Cursor]] = {}
        """The answers of `cursors` since the latest event."""
        self._recorded_changes: Mapping[ReadCursor, PositionChange] = {}

    def on_event(self, traced: Traced) -> None:
        """Index one event, unless it is about another client."""
        event, time_us = traced.event, traced.time_us
        client = getattr(event, "client", None)
        self._cursors.clear()
        if isinstance(event, StepFired | StepEnded | NodeFaulted | ClientFaulted):
            self.changed_us = time_us
            # A stopped program leaves its group before it exits, and that still counts for the step.
            self.recent = Counter(left=self.recent["left"] if isinstance(event, ClientFaulted) else 0)
        elif isinstance(event, ProgramStarted | ProgramExited) and traced.node != self.name:
            return
        elif client is not None:
            if not self.owns(client):
                return
            self.client_ids.add(client)
        self._trace.append(traced)
        match event:
            case GroupAssigned() | ConsumerAssigned() | TxnOffsetCommitted() | OffsetCommitted() | OffsetFetched():
                self.groups.add(event.group)
            case GroupStateChanged():
                before, self._members[event.group] = self._members[event.group], set(event.members)
                if event.group in self.groups:
                    self.recent["joined"] += len(set(event.members) - before)
                    self.recent["left"] += len(before - set(event.members))
            case PhaseBegan(phase="faults"):
                self.began_us = time_us
            case FaultHits(final=False):
                self.recent["hits"] += 1
            case ProduceAppended():
                self.recent["writes"] += 1
        self._index(traced)

    def _index(self, traced: Traced) -> None:
        """Update `batches` and `commits`."""
        match event := traced.event:
            case OffsetCommitted() | OffsetFetched() | TxnOffsetResolved() if event.group in self.groups:
                cursor = self.ledger.reads.cursor(event.group, event.topic, event.partition)
                if cursor.commits.latest is not None:
                    self._add_commit(cursor.key, Commit(cursor.commits.latest.offset, cursor.commits.latest.time_us))
            case ProduceAppended():
                self.batches += [
                    self._write(batch) for batch in self.ledger.writes.batches[-1:] if batch.event is event
                ]

    def _add_commit(self, partition: TopicPartition, commit: Commit) -> None:
        if commit.offset > (self.commits[partition][-1].offset if partition in self.commits else 0):
            self.commits.setdefault(partition, []).append(commit)
            self.recent["commits"] += 1

    # --- reads -------------------------------------------------------------------------------------

    def has_left_groups(self) -> bool:
        """Whether the program has joined groups, and none of them has a member now."""
        joined = {event.group for event in self.events(GroupStateChanged) if event.members} & self.groups
        return bool(joined) and not any(self._members[group] for group in joined)

    def partitions_read(self) -> list[TopicPartition]:
        reads = self.ledger.reads
        return [key for key in dict.fromkeys([*reads.cursors, *reads.ungrouped]) if self.cursors(key)]

    def cursors(self, partition: TopicPartition) -> Sequence[Cursor]:
        if partition not in self._cursors:
            reads = self.ledger.reads
            grouped = (cursor for group, cursor in reads.cursors[partition].items() if group in self.groups)
            ungrouped = (cursor for client, cursor in reads.ungrouped[partition].items() if self.owns(client))
            self._cursors[partition] = list(map(self._cursor, (*grouped, *ungrouped)))
        return self._cursors[partition]

    def set_recorded_changes(self, changes: Mapping[ReadCursor, PositionChange]) -> None:
        """Supply the last position change of some cursors from their consumers' histories."""
        self._recorded_changes = changes
        self._cursors.clear()

    def _cursor(self, cursor: ReadCursor) -> Cursor:
        changes = self.ledger.reads.changes(cursor)
        if cursor in self._recorded_changes:
            changes = [*changes, self._recorded_changes[cursor]]
        resets = (change for change in changes if change.lookup == LATEST)
        return Cursor(
            cursor.position,
            [Delivery(run.first, run.end, run.time_us) for run in cursor.deliveries],
            [Commit(commit.offset, commit.time_us) for commit in cursor.commits.since_mark],
            [Commit(change.offset, change.time_us) for change in resets],
            cursor.ownership.first_assigned_us,
            cursor.ownership.owner.since_us if cursor.ownership.owner else None,
            has_redeliveries=bool(cursor.redeliveries),
            was_replaced=bool(cursor.ownership.replaced_us),
        )

    # --- writes ------------------------------------------------------------------------------------

    def _write(self, batch: LedgerBatch) -> Write:
        if batch not in self._writes:
            self._writes[batch] = write = Write(batch.event, batch.appended_us, batch.leader.node)
            self._originals[write] = batch
        return self._writes[batch]

    def batch_at(self, partition: TopicPartition, offset: int) -> Write | None:
        return next(
            (self._write(batch) for batch in reversed(self.ledger.writes.at(partition, offset)) if batch.survives), None
        )

    def outcome(self, batch: Write) -> WriteOutcome:
        transactions, original = self.ledger.transactions, self._originals[batch]
        decided_us: int | None = 0
        if batch.event.transactional_id and (marker := transactions.marker(original)):
            decided_us = marker.time_us
        elif transactions.decision(original) is None:
            decided_us = None
        return WriteOutcome(
            original.survives, original.is_pending, transactions.is_visible(original) is not False, decided_us
        )

    def rejections(self) -> Sequence[tuple[int, ProduceCompleted]]:
        return [
            (rejection.arrived_us, rejection.event)
            for rejection in self.ledger.writes.rejections
            if self.owns(rejection.event.client)
        ]

    def lost_batches(self) -> Sequence[LostWrite]:
        timeline = self.ledger.timeline
        causes = LossCauses(timeline, timeline.model.setting, self.began_us)
        accounts = LogAccounting(Evidence(timeline.model.now_us, ledger=self.ledger), {}, causes)
        discarded = (batch for batch in self.ledger.writes.discarded if self.owns(batch.event.client))
        return [
            self._lost(batch, causes)
            for batch in (*(self._originals[write] for write in self.batches), *discarded)
            if not batch.survives
            for outcome, _ in accounts.outcomes(batch)
            if outcome == "lost" or (outcome == "dropped" and batch.event.acks == 0)
        ]

    def _lost(self, batch: LedgerBatch, causes: LossCauses) -> LostWrite:
        permitted = causes.dropped(batch.log, batch.leader, batch.event.base_offset, batch.event.acks)
        explanation = f"{permitted.reason}. {permitted.event}." if permitted else ""
        lost = LostWrite(
            self._write(batch), explanation, permitted is not None and permitted.code in (ACKS_0.code, ACKS_1.code)
        )
        droppers = batch.log.droppers(batch.leader, batch.event.base_offset)
        return lost._replace(new_leader=droppers[-1].node, dropped_us=droppers[-1].began_us) if droppers else lost

    def repeat(self, original: Write, offset: int, copy: Write, again_at: int) -> Repeat:
        return _repeat(
            self.ledger.repetitions.of_copy(self._originals[original], offset, self._originals[copy], again_at, {})
        )

    def copies(self, records: Mapping[Write, Sequence[Identity]]) -> Sequence[Copy]:
        stored = {
            self._originals[write]: [Record(*identity) for identity in identities]
            for write, identities in records.items()
        }
        evidence = Evidence(0, ledger=self.ledger, observed=list(stored), records=stored)
        find_duplicates(evidence)
        copies = []
        for duplicate in evidence.findings.kept.get("duplicate", ()):
            assert duplicate.repetition is not None
            earlier, holder = duplicate.repetition.earlier, self.batch_at(duplicate.partition, duplicate.again_at)
            is_in_one_batch = holder is not None and self._originals[holder] is earlier
            copies.append(
                Copy(
                    _repeat(duplicate.repetition),
                    earlier.arrived_us,
                    duplicate.time_us,
                    is_in_one_batch,
                    duplicate.message,
                )
            )
        return copies


def _repeat(repetition: Repetition) -> Repeat:
    earlier = repetition.earlier
    assert isinstance(earlier, LedgerBatch), "the original of a stored copy is stored too"
    return Repeat(repetition.kind, earlier.event, earlier.is_pending)
