"""What has become of the acknowledged records so far, for conditions and views that ask while the cluster runs.

This is the source of `lost`, and of the acknowledged and aborted records in the model's counts for each client.

Acknowledged offsets are ranges per leader, so the records that an election dropped are one subtraction. A batch in a
transaction also depends on its marker. It is evaluated until that marker exists, and again after each election.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from itertools import islice
from typing import Any, NamedTuple

from msgspec import Struct, field

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.epoch_runs import EpochRuns
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.attempts import counted_elsewhere
from fencepost.analysis.logs.batch import LedgerBatch
from fencepost.analysis.logs.timeline import Leadership, LogTimeline, PartitionLog
from fencepost.analysis.logs.transactions import LedgerTransactions
from fencepost.analysis.logs.writes import Writes
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.trace.events import PartitionRoleChanged, PhaseBegan, RecordAcknowledged, Traced
from fencepost.base.trace.transactions import TransactionAcknowledged, TransactionEnded, TransactionStateChanged

_TRANSACTIONAL_BATCHES_KEPT = 1000
"""Per partition. A new leader that lacks an older marker also lacks these batches, so the loss does not go unseen."""

_RANGES_KEPT = 10_000
"""Per leader, whose markers each end a range. A log is truncated from its end, so a loss also includes these."""

_ByLeader = defaultdict[Leadership, Ranges]


class LostRange(NamedTuple):
    """The records from `first` up to `end` that were sent to the leader of an epoch."""

    leader_epoch: int
    first: int
    end: int


class _AcknowledgedOffsets(Struct):
    """One log's acknowledgements since the last mark."""

    acknowledged: _ByLeader = field(default_factory=lambda: defaultdict(Ranges))
    released_end: dict[Leadership, int] = field(default_factory=dict)
    """By leader: the end of the old offsets that `compact` has removed from `acknowledged`."""
    has_workload: bool = False
    transactional: list[LedgerBatch] = field(default_factory=list)
    unsettled: dict[int, list[LedgerBatch]] = field(default_factory=dict)
    """By producer ID: the part of `transactional` that is neither committed nor aborted."""
    aborted: dict[LedgerBatch, None] = field(default_factory=dict)
    aborted_offsets: _ByLeader = field(default_factory=lambda: defaultdict(Ranges))

    def unsettled_batches(self) -> list[LedgerBatch]:
        """Return the acknowledged batches whose transactions are not known to be committed or aborted."""
        return [batch for batches in self.unsettled.values() for batch in batches]


class Acknowledgements:
    """Built-in workloads report their own acknowledgements, and brokers report those of all other clients."""

    def __init__(self, timeline: LogTimeline, writes: Writes, transactions: LedgerTransactions) -> None:
        self._timeline = timeline
        self._writes = writes
        self._transactions = transactions
        self._by_log: defaultdict[PartitionLog, _AcknowledgedOffsets] = defaultdict(_AcknowledgedOffsets)
        """The acknowledged offsets and transactional batches of each log, since the current test began."""
        self._has_forgotten = False
        """Whether the current test also had acknowledgements in topics that have been forgotten."""
        self._is_final = False
        """Whether the run's clients have stopped, so that an open transaction can no longer commit."""
        self.changed: dict[TopicPartition, None] = {}
        """The partitions whose lost records may have changed without an election. Its user clears it."""
        writes.on_acknowledgement = self._on_response
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            RecordAcknowledged.kind: self._on_acknowledged,
            PartitionRoleChanged.kind: self._on_role,
            TransactionEnded.kind: self._on_marker,
            TransactionStateChanged.kind: self._on_transaction,
            TransactionAcknowledged.kind: self._on_transaction,
            PhaseBegan.kind: self._on_phase,
        }

    def lost_total(self) -> int | None:
        """Count the lost records. None if nothing was acknowledged, or a partition with such records has no leader.

        It is also None if a loss reaches back to records that are no longer remembered.
        """
        partitions = (log.key for log in self._by_log if log.removal is None)
        has_acknowledged = bool(self._by_log) or self._has_forgotten
        if not has_acknowledged or any(self._timeline.model.acting_leader(key) is None for key in partitions):
            return None
        for log, acked in self._by_log.items():
            if any(end - 1 not in log.surviving(leader) for leader, end in acked.released_end.items()):
                return None
        return sum(lost.end - lost.first for log in self._by_log for lost in self._lost(log))

    def lost(self, key: TopicPartition, elected: EpochRuns | None = None) -> list[LostRange]:
        """Return a partition's lost records. `elected` is the log of a replica that is about to lead."""
        log = self._timeline.current(key)
        return [] if log is None or log not in self._by_log else self._lost(log, elected)

    def _lost(self, log: PartitionLog, elected: EpochRuns | None = None) -> list[LostRange]:
        """Return the acknowledged records that a log no longer has, or whose committed transaction it has lost.

        `elected` is the log of a replica that is about to lead. If it is given, that log counts as the current one.
        """
        acked = self._by_log[log]
        missing = {
            leader: offsets - log.surviving(leader, elected) - acked.aborted_offsets[leader]
            for leader, offsets in acked.acknowledged.items()
        }
        self._exclude_retried_records(log, missing, elected)

        # A batch in a transaction can be lost although it is in the log, and absent without being lost yet.
        never_appended = []
        for batch in acked.unsettled_batches():  # those that are not known to be committed or aborted
            first, end = batch.offsets.start, batch.offsets.stop
            is_lost = self._transactions.absence(batch, is_final=self._is_final) == "gone"
            if batch.is_discarded:  # its leader mistook it for a retry, so its offsets are those of another batch
                if is_lost:
                    never_appended.append(LostRange(batch.leader.epoch, first, end))
            elif batch.leader not in missing:  # nothing that this leader appended counts as acknowledged
                continue
            elif is_lost or (self._is_final and self._transactions.has_lost_marker(batch)):
                missing[batch.leader] |= acked.acknowledged[batch.leader].within(first, end)
            elif self._transactions.is_undecided(batch):
                missing[batch.leader].remove(first, end)
        dropped = [LostRange(leader.epoch, gap.start, gap.stop) for leader, gaps in missing.items() for gap in gaps]
        return dropped + never_appended

    def _exclude_retried_records(
        self, log: PartitionLog, missing: dict[Leadership, Ranges], elected: EpochRuns | None
    ) -> None:
        """Remove from `missing` the records that are not lost, because their client made another attempt to write them.

        `missing` has the acknowledged offsets that elections dropped, by the leader that appended them. A record is not
        lost with its batch if another attempt is still in the log, or if its client never saw the response and retried
        it. `elected` is the log of a replica that is about to lead, and then counts as the current one.
        """
        if not any(missing.values()):
            return

        def survives(batch: LedgerBatch) -> bool:
            return batch.log is log and batch.event.base_offset in log.surviving(batch.leader, elected)

        for batch in self._writes.retried[log]:
            if batch.event.base_offset in missing.get(batch.leader, ()):
                first = batch.event.base_offset
                # `counted_elsewhere` returns the number of such records, which are the first ones of the batch.
                missing[batch.leader].remove(first, first + counted_elsewhere(batch, survives))

    def held_by(self, key: TopicPartition, replica: EpochRuns, first: int) -> int:
        """Count the acknowledged records that a replica has from an offset on.

        The web UI and the report show this for the records that only one replica has. The result is 0 unless one of
        Fencepost's built-in producers has written to the partition. Other clients may be writing to a live cluster,
        which reports its followers' appends late. Their acknowledged records would then wrongly seem to exist only on
        the leader.
        """
        log = self._timeline.current(key)
        acked = None if log is None else self._by_log.get(log)
        if acked is None or not acked.has_workload:
            return 0
        return sum(
            len(offsets.within(max(first, start), end))
            for leader, offsets in acked.acknowledged.items()
            if offsets.end > first
            for start, end, epoch in replica.runs()
            if leader.epoch == epoch and end > first
        )

    def compact(self) -> None:
        """Release the batches that no later query needs, so that memory does not grow with the number of records."""
        for log, acked in self._by_log.items():
            for leader, offsets in acked.aborted_offsets.items():
                # Aborted records cannot be lost, so they need not be remembered as acknowledged.
                acked.acknowledged[leader] -= offsets
            recent = (
                batch for batch in acked.transactional[-_TRANSACTIONAL_BATCHES_KEPT:] if batch not in acked.aborted
            )
            acked.transactional = list(dict.fromkeys([*acked.unsettled_batches(), *recent]))
            acked.aborted.clear()
            acked.aborted_offsets.clear()
            for leader, offsets in acked.acknowledged.items():
                # Keep the newest `_RANGES_KEPT` ranges. Of the older ones, forget only what is still in the log, so
                # that lost records stay counted. Also keep the batches in `transactional`, which are still tracked.
                if newest_beyond_limit := next(islice(reversed(offsets), _RANGES_KEPT, None), None):
                    needed = Ranges(*(batch.offsets for batch in acked.transactional if batch.leader is leader))
                    old_and_still_stored = log.surviving(leader).below(newest_beyond_limit.stop)
                    if released := offsets & (old_and_still_stored - needed):
                        acked.released_end[leader] = max(released.end, acked.released_end.get(leader, 0))
                        acked.acknowledged[leader] -= released
        self._writes.compact([batch for acked in self._by_log.values() for batch in acked.transactional])
        self._timeline.compact()

    def deleted_topics_with_losses(self) -> set[tuple[str, int]]:
        """Return the name and incarnation of each deleted topic that has lost a record in the current test."""
        return {(log.key.topic, log.incarnation) for log in self._by_log if log.removal and self._lost(log)}

    def forget(self, gone: DeletedNames) -> None:
        """Release the acknowledgements of deleted topics, and the transactions that no others need."""
        self._has_forgotten |= any(log.is_among(gone) for log in self._by_log)
        drop_keys(lambda log: log.is_among(gone), self._by_log)
        drop_keys(lambda key: key.topic in gone.topics, self.changed)
        needed = {batch.event.producer_id for acked in self._by_log.values() for batch in acked.transactional}
        self._transactions.forget(gone, needed)

    def _settle(self, acked: _AcknowledgedOffsets, producer_id: int) -> None:
        """Count a producer's unsettled batches that are now aborted, and stop tracking those and the committed ones.

        The others stay in `unsettled`: their transaction is still open, or the log has lost them.
        """
        still_unsettled = []
        for batch in acked.unsettled.pop(producer_id, ()):
            if self._transactions.absence(batch, is_final=self._is_final) == "aborted":
                acked.aborted[batch] = None
                self._count_aborted(batch, batch.event.count)
                if not batch.is_discarded:
                    acked.aborted_offsets[batch.leader].add(batch.offsets.start, batch.offsets.stop)
            elif not self._transactions.is_visible(batch):
                still_unsettled.append(batch)
        if still_unsettled:
            acked.unsettled[producer_id] = still_unsettled

    def _settle_all_transactions(self, acked: _AcknowledgedOffsets) -> None:
        """Evaluate all transactional batches, because a new leader may lack any of their markers."""
        for batch in acked.aborted:
            self._count_aborted(batch, -batch.event.count)
        acked.aborted, acked.unsettled = {}, {}
        acked.aborted_offsets.clear()
        for batch in acked.transactional:
            acked.unsettled.setdefault(batch.event.producer_id, []).append(batch)
        for producer_id in list(acked.unsettled):
            self._settle(acked, producer_id)

    def _count_aborted(self, batch: LedgerBatch, count: int) -> None:
        self._timeline.model.observed_client(batch.event.client).aborted += count

    def _on_response(self, batch: LedgerBatch) -> None:
        """Count a batch as acknowledged, or stop counting it if the acknowledgement did not reach its client.

        This is called when a broker sends the response, or when later evidence shows whether the client got it. The
        offsets are added only for a user's client, because a built-in producer reports each record itself. A batch in a
        transaction is also tracked until that transaction has ended.

        A batch `is_discarded` if its leader mistook it for a retry, and acknowledged it without appending it. Its
        offsets belong to another batch, so they are not added. If it is from a user's client, it is still tracked with
        its transaction, so that `_lost` can report it.
        """
        event, log = batch.event, batch.log
        client = self._timeline.model.observed_client(event.client)
        is_from_users_client = self._writes.is_observed(event.client, event.topic)
        if batch.acknowledged_us is None:  # it was withdrawn
            if is_from_users_client:
                self._withdraw(batch)
            return
        client.acks.mark(batch.acknowledged_us, event.count)
        if is_from_users_client and not batch.is_discarded:
            self._by_log[log].acknowledged[batch.leader].add(event.base_offset, event.base_offset + event.count)
        if event.transactional_id and (is_from_users_client or not batch.is_discarded):
            acked = self._by_log[log]
            acked.transactional.append(batch)
            acked.unsettled.setdefault(event.producer_id, []).append(batch)
            if self._transactions.marker(batch) is not None:  # its transaction has ended already
                self._settle(acked, event.producer_id)
        if batch.leader is not log.leaders[-1]:  # a former leader's records may be lost already
            self.changed[log.key] = None

    def _withdraw(self, batch: LedgerBatch) -> None:
        """Stop counting an acknowledgement that did not reach its client.

        Its records can then no longer count as lost. They are also added to the client's `resent` count, which is
        subtracted from its total of acknowledged records.
        """
        acked = self._by_log.get(batch.log)
        if acked is None or batch.event.base_offset not in acked.acknowledged[batch.leader]:
            return  # it was never counted, or belongs to an earlier test
        acked.acknowledged[batch.leader].remove(batch.offsets.start, batch.offsets.stop)
        self._timeline.model.observed_client(batch.event.client).resent += batch.event.count
        if batch.event.transactional_id:
            acked.transactional = [other for other in acked.transactional if other is not batch]
            self._settle_all_transactions(acked)
        self.changed[batch.log.key] = None

    def _on_acknowledged(self, traced: Traced, event: RecordAcknowledged) -> None:
        """Add a record that a built-in producer saw acknowledged, under the leader that appended it."""
        offset, log = event.offset, self._timeline.log_of(traced)
        if log is None or not (appenders := log.appenders(offset)):
            return
        acked, leader = self._by_log[log], appenders[-1]
        if len(appenders) > 1:
            # After a truncation, several leaders have appended a record at this offset. Choose the latest one that has
            # acknowledged its record and is not counted for it yet. If there is none, keep the latest of all.
            not_yet_counted = [appender for appender in appenders if offset not in acked.acknowledged[appender]]
            batches = filter(
                None, (self._writes.appended_by(appender, offset) for appender in reversed(not_yet_counted))
            )
            leader = next((batch.leader for batch in batches if batch.acknowledged_us is not None), leader)
        acked.has_workload = True
        acked.acknowledged[leader].add(offset, offset + 1)
        if leader is not log.leaders[-1]:  # a former leader's records may be lost already
            self.changed[log.key] = None

    def _on_role(self, traced: Traced, event: PartitionRoleChanged) -> None:
        if event.role == "leader" and (acked := self._offsets_of_leader(traced.node, event)):
            self._settle_all_transactions(acked)

    def _on_marker(self, traced: Traced, event: TransactionEnded) -> None:
        """Evaluate a producer's batches in a partition again, because a commit or abort marker now follows them."""
        if acked := self._offsets_of_leader(traced.node, event):
            self._settle(acked, event.producer_id)
            self.changed[partition_key(event.topic, event.partition)] = None

    def _offsets_of_leader(
        self, node: str, event: PartitionRoleChanged | TransactionEnded
    ) -> _AcknowledgedOffsets | None:
        """Return the acknowledgements in the log that a node leads, or has led, in an event's partition."""
        leading = self._timeline.leading(node, event.topic, event.partition)
        return None if leading is None else self._by_log.get(leading[0])

    def _on_transaction(self, traced: Traced, event: TransactionStateChanged | TransactionAcknowledged) -> None:
        """Evaluate a producer's open batches again after its coordinator has acted on their transaction.

        These are the batches in `unsettled`: acknowledged, but not yet known to be committed or aborted. Only a log
        that has changed its leader needs this, because it may have lost them. In any other log they are still stored,
        and `_on_marker` evaluates them when the commit or abort marker is written.
        """
        for log, acked in self._by_log.items():
            if event.producer_id in acked.unsettled and len(log.leaders) > 1:
                self._settle(acked, event.producer_id)
                self.changed[log.key] = None

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        """Evaluate the open transactions again when the run enters a new phase, or forget everything for a new test.

        In the phases `read-back` and `end`, the clients have stopped, so an open transaction can no longer commit.
        """
        self._is_final = event.phase in ("read-back", "end")
        self.changed |= {log.key: None for log in self._by_log}
        if event.phase == "test":  # tests share a cluster, and one must not be blamed for the records of another
            self._by_log.clear()
            self._has_forgotten = False
        for acked in self._by_log.values():
            for producer_id in list(acked.unsettled):
                self._settle(acked, producer_id)
