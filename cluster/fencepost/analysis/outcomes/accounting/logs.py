"""The outcome of each record in its log, from the brokers' trace and what is on their disks.

A deleted record counts as stored again if a new leader still has it, as can happen after a power loss.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.attempts import counted_elsewhere, is_retried
from fencepost.analysis.logs.timeline import PartitionLog
from fencepost.analysis.outcomes.checker.versions import KeyVersions
from fencepost.analysis.outcomes.counts import LogOutcome
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.explanations import Deletions
from fencepost.analysis.outcomes.findings import Finding
from fencepost.analysis.wording import span
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import PROBE
from fencepost.base.plain_text import shown
from fencepost.protocol.records import Record

Counts = defaultdict[str, Counter[str]]
"""Records by topic and outcome."""


def stored_records(evidence: Evidence) -> dict[LedgerBatch, Sequence[Record]]:
    """Return the records of each observed batch that is intact on a replica's disk.

    An observed batch is one of a user's client. It is matched by partition, base offset and leader epoch. A batch of a
    deleted topic, or one that the leader discarded as a retry, is on no disk.
    """
    in_current_logs = (batch for batch in evidence.observed if batch.log.removal is None and not batch.is_discarded)
    by_position = {
        (batch.log.key, batch.event.base_offset, batch.event.leader_epoch): batch for batch in in_current_logs
    }
    records_by_batch: dict[LedgerBatch, Sequence[Record]] = {}
    if by_position:
        for partition, replicas in evidence.replicas.items():
            for replica in replicas.values():
                for stored in replica.batches:
                    batch = by_position.get((partition, stored.base_offset, stored.leader_epoch))
                    if batch is not None and batch not in records_by_batch and stored.is_intact:
                        records_by_batch[batch] = stored.records
    return records_by_batch


def compacted(evidence: Evidence, log: PartitionLog, candidates: Ranges) -> Ranges | None:
    """Return the records that compaction has replaced, which no consumer needs, or None if the log cannot be read.

    Each replica compacts on its own, so these are the candidates that at least one replica lacks.
    """
    replicas = list(evidence.replicas.get(log.key, {}).values())
    if log.removal or not replicas:  # after a deletion, any replicas are those of a new topic with the same name
        return None
    on_every_replica = candidates
    for replica in replicas:
        batches = (batch for batch in replica.batches if batch.base_offset < candidates.end and batch.is_intact)
        on_every_replica &= Ranges.of(record.offset for batch in batches for record in batch.records)
    return candidates - on_every_replica


def batch_finding(
    evidence: Evidence, anomaly: str, message: str, batch: LedgerBatch, offsets: Sequence[int]
) -> Finding:
    """Return a finding about some records of a batch."""
    event = batch.event
    return Finding(
        anomaly,
        message,
        key=str(batch.log.key),
        offset=offsets[0],
        value=shown(event.value) if event.value and offsets[0] == event.base_offset else "",  # only the first is traced
        process=event.client,
        time_us=batch.acknowledged_us or batch.appended_us,
        acknowledged=batch.acknowledged_us is not None,
        count=len(offsets),
        batch=batch,
        owners=evidence.ledger.connections.names(batch.connection),
    )


def inconclusive_batch(
    evidence: Evidence, reason: str, batch: LedgerBatch, *, is_pending: bool = False
) -> InconclusiveReason:
    """Return an inconclusive reason for the topic and the client of a batch."""
    return InconclusiveReason(
        reason,
        is_pending=is_pending,
        topic=batch.event.topic,
        clients=evidence.ledger.connections.names(batch.connection),
    )


class LogAccounting:
    """Computes the outcomes of records in their logs. `versions` has the results of the read-back."""

    def __init__(self, evidence: Evidence, versions: Mapping[str, KeyVersions], deletions: Deletions) -> None:
        """Keep the sources from which the outcomes of records are derived.

        `versions` has what clients saw in each partition, including the final read of the log. `deletions` tells
        whether a record was deleted on purpose.
        """
        self._evidence = evidence
        self._writes = evidence.ledger.writes
        self._transactions = evidence.ledger.transactions
        self._model = evidence.ledger.timeline.model
        self._versions = versions
        self._deletions = deletions

    def count(self, counts: Counts) -> None:
        """Count the records of users' clients by outcome, and add findings for those that are not known to be stored.

        These clients are `observed`: only the brokers' trace shows their records. Fencepost's own clients report each
        record themselves, and are counted elsewhere.
        """
        for batch in self._evidence.observed:
            self._count_batch(batch, counts)
        for name, client in self._model.observed.items():
            for topic, rejected in client.outcomes.rejected.items():
                if rejected and self._writes.is_observed(name, topic):
                    counts[topic]["rejected"] += rejected
        self._count_untraced_appends(counts)
        self._check_sends_without_batch()
        self._check_batches_without_acks()

    def _count_batch(self, batch: LedgerBatch, counts: Counts) -> None:
        """Count a batch's records by outcome, and report those that were acknowledged and are not simply stored."""
        is_acknowledged = batch.acknowledged_us is not None
        # If an unacknowledged batch was dropped and retried, its records are counted once, with the retry.
        is_counted_with_retry = not is_acknowledged and not batch.survives and is_retried(batch)
        for outcome, offsets in self.outcomes(batch):
            if not is_counted_with_retry:
                counts[batch.event.topic][outcome] += len(offsets)
            if is_acknowledged and outcome != "stored":
                self._add_finding_or_inconclusive(batch, outcome, offsets)
        if is_acknowledged and not batch.survives:
            self._check_reused_offset(batch)

    def _count_untraced_appends(self, counts: Counts) -> None:
        """Count records as unknown if the trace has their acknowledgement but not their append."""
        for time_us, event in self._writes.unmatched:
            if time_us >= self._evidence.since_us and self._writes.is_observed(event.client, event.topic):
                counts[event.topic]["unknown"] += event.count
                place = f"{event.topic}-{event.partition}@{event.base_offset}"
                reason = f"{place} was acknowledged, but its append is not in the trace. {remedies.READ_BACK}"
                inconclusive = InconclusiveReason(reason, topic=event.topic, clients=(event.client,))
                self._evidence.findings.add_inconclusive("unseen", inconclusive)

    def _check_batches_without_acks(self) -> None:
        """Report the committed records with acks=0 that are missing when the log is read back at the end of the run.

        This covers Fencepost's own producers too. With acks=0 they never learn an offset, so only the brokers' trace
        shows where their records were stored.
        """
        for batch in self._writes.batches:
            if batch.event.acks != 0 or not self._transactions.is_visible(batch):
                continue
            if missing := self._not_read_back(batch):
                message = f"{batch.log.key}@{missing.first} was committed, and the read-back did not return it"
                first_gap = next(iter(missing))
                self._evidence.findings.add(batch_finding(self._evidence, "vanished", message, batch, first_gap))

    def _check_sends_without_batch(self) -> None:
        """Be inconclusive if a producer's recorded calls show a successful send that no broker is seen to acknowledge.

        Nothing then shows whether the record is stored. Topics that were written with acks=0 are left out, because such
        a send succeeds without an acknowledgement.
        """
        evidence = self._evidence
        without_acks = {batch.event.topic for batch in evidence.observed if batch.event.acks == 0}
        for send in evidence.ledger.histories.sends.values():
            has_succeeded = send.is_acknowledged and send.reported_partition >= 0
            if has_succeeded and send.batch is None and send.partition.topic not in without_acks:
                producer, topic = send.producer, send.partition.topic
                names = tuple(filter(None, (producer.client_id, producer.host)))
                reason = (
                    f"a send of {shown(producer.name)} to {shown(topic)} succeeded, but no broker acknowledged it. "
                    f"{remedies.READ_BACK}"
                )
                evidence.findings.add_inconclusive("unseen", InconclusiveReason(reason, topic=topic, clients=names))

    def outcomes(self, batch: LedgerBatch) -> Iterator[tuple[LogOutcome, range]]:
        """Split a batch's offsets by what became of their records.

        A missing record is `lost` if it was acknowledged, `dropped` if it was not, and `removed` if it was deleted on
        purpose.
        """
        log, offsets = batch.log, batch.offsets
        gone: LogOutcome = "dropped" if batch.acknowledged_us is None else "lost"

        # An election or an abort has taken the whole batch.
        if absence := self._transactions.absence(batch, is_final=self._evidence.read_back):
            by_absence: dict[str, LogOutcome] = {"gone": gone, "undecided": "unknown", "aborted": "aborted"}
            # Its first records may also be in another attempt to send them, and are then counted only with that one.
            count_in_other_attempt = counted_elsewhere(batch, lambda attempt: attempt.log is log and attempt.survives)
            if remaining := offsets[count_in_other_attempt:]:
                yield by_absence[absence], remaining
            return
        if self.has_lost_marker(batch):  # without its commit marker, no read_committed consumer gets it
            yield "lost", offsets
            return

        # Otherwise, deletion or compaction may have taken some of its records, or the read-back may lack them.
        rest = Ranges(offsets)
        if log.deletions or log.removal or log.compacted_below:
            for deleted in rest.below(batch.deleted_below):
                yield "removed" if self.is_removed(batch, deleted[-1]) else gone, deleted
            rest = rest.within(first=batch.deleted_below)
            compacted = self._compacted(batch, rest)
            keyless = Ranges.of(offset for run in compacted for offset in run if batch.compaction_without_key(offset))
            yield from ((gone, run) for run in keyless)  # no later record replaces them
            yield from (("removed", run) for run in compacted - keyless)
            rest -= compacted
        is_visible = self._transactions.is_visible(batch)
        if rest and is_visible and (missing := self._not_read_back(batch)):
            yield from ((gone, run) for run in missing)
            rest -= missing
        yield from ((self._outcome_in_log(batch, is_visible), run) for run in rest)

    def is_removed(self, batch: LedgerBatch, offset: int) -> bool:
        """Whether a record was deleted on purpose: by a request, with its topic, or by retention that was due."""
        return self._deletions.deleted(batch, offset, self._evidence.time_us) is not None

    def is_blocked(self, batch: LedgerBatch) -> bool:
        """Whether a batch is in the log, but a read_committed consumer cannot reach it.

        That is so if its partition has no leader, or if it is at or behind an open transaction.
        """
        partition = batch.log.key
        if not batch.survives or batch.log.removal is not None:
            return False
        last_stable_offset = self._evidence.stable_offsets.get(partition)
        if last_stable_offset is not None:
            return batch.event.base_offset >= last_stable_offset
        if not self._has_leader(partition):
            return True
        open_transactions = self._model.partitions[partition].transactions.unstable
        return bool(open_transactions) and batch.event.base_offset >= open_transactions[0].first_offset

    def has_lost_marker(self, batch: LedgerBatch) -> bool:
        """Whether an acknowledged batch of a committed transaction has lost its commit marker for good.

        That is certain only after the final read-back. If its topic was deleted, there may only have been no time to
        write the marker again.
        """
        is_final = self._evidence.read_back and batch.log.removal is None
        return is_final and batch.acknowledged_us is not None and self._transactions.has_lost_marker(batch)

    def _outcome_in_log(self, batch: LedgerBatch, is_visible: bool | None) -> LogOutcome:
        """Return the outcome of records that are in the log according to the trace.

        They are `blocked` if a read_committed consumer cannot reach them: their own transaction or an earlier one is
        open, or the partition has no leader. They are `unknown` if they may still be lost, and otherwise `stored`.
        """
        is_transaction_open = is_visible is None
        if is_transaction_open or not self._has_leader(batch.log.key):
            return "blocked"
        if self._why_it_may_be_lost(batch):
            return "unknown"
        return "blocked" if self.is_blocked(batch) else "stored"

    def _has_leader(self, partition: TopicPartition) -> bool:
        """Whether a broker acts as a partition's leader in the epoch of the newest metadata."""
        leader = self._model.acting_leader(partition)
        return leader is not None and leader.leader_epoch == self._model.leader_epoch(partition)

    def _why_it_may_be_lost(self, batch: LedgerBatch) -> str:
        """Return why a batch that is in the log may still be lost, or an empty string."""
        log, first = batch.log, batch.event.base_offset
        if not batch.survives:
            return f"{log.key}@{first} is gone, and is lost if its open transaction commits. {remedies.END_TRANSACTION}"
        if not self._has_leader(log.key):
            return f"{log.key} has no leader, so it is not known yet which records survive. {remedies.WAIT}"
        if self._transactions.has_lost_marker(batch):
            return (
                f"{log.key}@{first} has lost its commit marker, and is lost unless the marker is written again. "
                f"{remedies.WAIT}"
            )
        if not log.was_committed(batch.leader, batch.offsets[-1]):
            return f"{log.key}@{first} was acknowledged but is not replicated yet. {remedies.WAIT}"
        # If no consumer has read the partition back, its disks decide. `records` has the batches found intact on them.
        was_read_back = log.key in self._evidence.stable_offsets
        if not was_read_back and self._evidence.replicas.get(log.key) and batch not in self._evidence.records:
            return f"{log.key}@{first} is missing or corrupt on the disk of its leader. {remedies.WAIT}"
        return ""

    def _compacted(self, batch: LedgerBatch, offsets: Ranges) -> Ranges:
        """Return those of a batch's offsets that compaction has covered, and whose records are no longer on disk."""
        candidates = offsets.below(batch.log.compacted_below)
        if not candidates:
            return candidates
        return candidates - Ranges.of(record.offset for record in self._evidence.records.get(batch, ()))

    def _not_read_back(self, batch: LedgerBatch) -> Ranges:
        """Return the offsets of a batch that the final read of the log should have returned, and did not.

        That read-back is made by a new consumer at the end of the run. Without one, or if the topic was deleted,
        nothing is known to be missing.
        """
        log, end = batch.log, self._evidence.stable_offsets.get(batch.log.key)
        if end is None or not self._evidence.read_back or log.removal is not None:
            return Ranges()
        # It should return the records above what was compacted or deleted, and below the last stable offset.
        start = max(log.compacted_below, batch.deleted_below) if log.deletions else log.compacted_below
        versions = self._versions.get(str(log.key))
        returned = {} if versions is None else versions.final_read_at
        return Ranges.of(offset for offset in batch.offsets if start <= offset < end and offset not in returned)

    def _was_fetched(self, batch: LedgerBatch, offsets: range) -> bool:
        """Whether consumers, taken together, have fetched all of these records of a batch."""
        reads, unread = self._evidence.ledger.reads, Ranges(offsets)
        for cursor in (*reads.cursors[batch.log.key].values(), *reads.ungrouped[batch.log.key].values()):
            unread -= cursor.delivered.get(batch.leader, Ranges())
        return not unread

    def _check_reused_offset(self, batch: LedgerBatch) -> None:
        """Add a finding if an acknowledged batch has left the log, and its offset was acknowledged for another too.

        A batch whose transaction was aborted or is still open does not count, because it is not known to be lost.
        """
        evidence, partition, offsets = self._evidence, batch.log.key, batch.offsets
        if self._transactions.absence(batch, is_final=evidence.read_back) != "gone":
            return
        others = [
            other
            for other in self._writes.at(partition, offsets.start)
            if other is not batch and other.log is batch.log
        ]
        # The probe is a record that the run itself wrote after its clients had stopped, so no client saw that conflict.
        if any(other.acknowledged_us is not None and other.event.client != PROBE for other in others):
            client = shown(batch.event.client)
            message = f"{partition}@{offsets.start} was acknowledged to {client}, and for another record too"
            evidence.findings.add(batch_finding(evidence, "inconsistent-offsets", message, batch, offsets[:1]))

    def _add_finding_or_inconclusive(self, batch: LedgerBatch, outcome: LogOutcome, offsets: range) -> None:
        """Add a finding or an inconclusive reason for acknowledged records whose outcome is not `stored`.

        Lost records get a finding of the anomaly `unseen`, and deleted ones a finding of `removed`. Records that
        compaction replaced need none: their outcome is `removed` too, but they are not below `deleted_below`. Records
        that cannot be read yet, or whose outcome is unknown, make the check inconclusive if they may still be lost. So
        do records that were deleted with their topic before any consumer had read them.
        """
        evidence, partition, client = self._evidence, batch.log.key, shown(batch.event.client)
        place = f"{partition}@{span(offsets.start, offsets.stop)}"
        if outcome == "lost":
            message = f"{place} was acknowledged to {client} and is gone"
            evidence.findings.add(batch_finding(evidence, "unseen", message, batch, offsets))
        elif outcome == "removed" and offsets.start < batch.deleted_below:
            message = f"{place} was acknowledged to {client} and deleted later"
            evidence.findings.add(batch_finding(evidence, "removed", message, batch, offsets))
            # A deleted topic cannot be read back, so only a fetch shows that the records had been stored.
            if batch.log.removal is not None and not self._was_fetched(batch, offsets):
                reason = (
                    f"{place} is gone with its topic, and no consumer had read it. "
                    "To decide it, consume the topic before it is deleted"
                )
                evidence.findings.add_inconclusive("unseen", inconclusive_batch(evidence, reason, batch))
        elif outcome in ("blocked", "unknown") and (reason := self._why_it_may_be_lost(batch)):
            evidence.findings.add_inconclusive("unseen", inconclusive_batch(evidence, reason, batch, is_pending=True))
