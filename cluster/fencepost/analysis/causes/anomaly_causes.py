"""Explain each anomaly that a client saw by a trace event that concerns the same record.

A configuration alone permits nothing here: acks=1 explains a loss only if a new leader started without the record
before it was committed, and retention only if the log start offset passed it. `Causes.explain` finds the batches that
held the record, and looks for the event that affected them. An anomaly without such an event fails the run.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Mapping
from functools import cache, cached_property
from typing import NamedTuple

from fencepost.analysis.causes import contract, facts
from fencepost.analysis.causes.contract import Circumstances, PermittedAnomaly, permission
from fencepost.analysis.causes.loss_causes import LossCauses, first_permission
from fencepost.analysis.causes.observed_causes import ObservedCauses
from fencepost.analysis.causes.producer_causes import ProducerCauses
from fencepost.analysis.causes.recorded_causes import RecordedCauses
from fencepost.analysis.causes.share_causes import ShareCauses
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.clients.recorded.cursors import RecordedCursor
from fencepost.analysis.cluster.setting import TopicSetting
from fencepost.analysis.logs.batch import Attempt, Rejection
from fencepost.analysis.logs.timeline import DiskFault, Leadership
from fencepost.analysis.outcomes.accounting.workloads import batches_of
from fencepost.analysis.outcomes.checker.operations import OK
from fencepost.analysis.outcomes.checker.versions import KeyVersions
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.findings import Finding
from fencepost.base.ids import TRANSACTION_TOPIC, TopicPartition
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import (
    BatchAppended,
    KeylessRecordsCompacted,
    MarkersCompacted,
    PhaseBegan,
    RecordSent,
    StepFired,
)
from fencepost.base.trace.faults import FaultHits
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionDecided, TransactionEnded, TransactionStateChanged

_UNREADABLE_VALUE = ""
"""What the trace has as the first value of a compressed batch."""


class _StoredRecord(NamedTuple):
    batch: LedgerBatch
    offset: int


class Causes:
    """Explains the findings of one run whose brokers were traced."""

    def __init__(self, evidence: Evidence, versions: Mapping[str, KeyVersions], losses: LossCauses) -> None:
        """Create the objects that explain each kind of finding, and map each anomaly's name to its explainer.

        `versions` has the values that clients saw at each offset, by partition. `_consumers` explains a consumer by the
        requests that brokers saw, and `_recorded` by the calls that it recorded itself.
        """
        self._evidence = evidence
        self._writes = evidence.ledger.writes
        self._transactions = evidence.ledger.transactions
        self._timeline = evidence.ledger.timeline
        self._setting = evidence.setting
        self._versions = versions
        self._losses = losses
        self._consumers = consumers = ObservedCauses(evidence, versions, losses)
        self._recorded = RecordedCauses(evidence, losses)
        self._cursors = {(cursor.group, cursor.key): cursor for cursor in evidence.cursors}
        self._producers = ProducerCauses(evidence, versions, losses)
        self._missed_marker = cache(self._find_missed_marker)  # one transaction can block thousands of records
        shares = ShareCauses(evidence, losses)
        self._explainers: dict[str, Callable[[Finding], PermittedAnomaly | None]] = {
            **dict.fromkeys(("lost-write", "unseen", "vanished", "removed"), self._lost),
            **dict.fromkeys(("poll-skip", "int-poll-skip"), consumers.jumped),
            **dict.fromkeys(("nonmonotonic-poll", "int-nonmonotonic-poll"), consumers.rewound),
            "inconsistent-offsets": self._overwritten,
            "duplicate": self._duplicated,
            "moved": lambda finding: self._missing_at(finding, finding.offset),
            "nonmonotonic-send": self._producers.reordered,
            "aborted-read": self._aborted_or_failed,
            **dict.fromkeys(("group-skip", "group-repeat"), self._skipped_or_repeated),
            "blocked": self._blocked,
            "share-aborted-read": lambda finding: shares.read_uncommitted(finding) or self._broken_transaction(finding),
            **shares.explainers,
        }

    def explain(self, finding: Finding) -> PermittedAnomaly | None:
        """Return why a finding is permitted, or None if nothing explains it."""
        return self._explainers.get(finding.anomaly, self._by_client_config)(finding)

    def _skipped_or_repeated(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a group's skip or repeat by its members' recorded calls, or without them by its fetches."""
        cursor = self._cursors.get((finding.consumer_group, finding.partition))
        if isinstance(cursor, RecordedCursor):
            return self._recorded.explain(finding, cursor)
        return (self._consumers.skipped if finding.anomaly == "group-skip" else self._consumers.repeated)(finding)

    def _by_client_config(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain anomalies that need no fault, such as a read_uncommitted consumer that sees an aborted record."""
        client = self._setting.client(finding.process)
        return permission(finding.anomaly, Circumstances(client, TopicSetting(), self._setting, DiskFault()))

    def _aborted_or_failed(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain why a consumer received a record whose send failed, or whose transaction was aborted."""
        retried = first_permission(map(self._producers.failed_retry, self._batches(finding, finding.offset)))
        return retried or self._read_uncommitted(finding) or self._broken_transaction(finding)

    def _read_uncommitted(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain the read of an aborted record by a fetch that returned it with isolation.level=read_uncommitted."""
        if finding.committed_only:
            return None
        fetches = self._consumers.events.fetches(finding.partition, finding.offset, [finding.process], finding.time_us)
        if not fetches:  # the trace lacks them, so only the configuration is known
            by_setting = self._by_client_config(finding)
            return by_setting and by_setting.unproven()
        for fetch in fetches:
            if not fetch.committed_only:
                return contract.READ_UNCOMMITTED.because(fetch.fact)
        return None

    def _batches(self, finding: Finding, offset: int) -> list[LedgerBatch]:
        """Return the batches that may have held a finding's record at an offset. A truncation lets it be reused."""
        return batches_of(self._evidence.ledger, self._versions, finding, offset)

    def _lost(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a missing record. If it was stored several times, each copy needs a cause.

        A built-in producer's values are unique, so its copies are found by value. A finding with a `batch` is about a
        user's client, and only its own offset is examined. If a copy has no cause, the leader may have mistaken the
        record for a retry, and never appended it.
        """
        if finding.offset < 0:  # its producer got no offset
            return self._lost_without_offset(finding)
        copies = () if finding.batch else self._versions[finding.key].duplicate_offsets.get(finding.value, ())
        causes = [self._missing_at(finding, offset) for offset in copies or [finding.offset]]
        return causes[0] if all(causes) else self._taken_for_retry(finding)

    def _lost_without_offset(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a missing record whose send succeeded without an offset: with acks=0, or as a supposed duplicate."""
        if self._setting.client(finding.process).acks == "0":
            return self._lost_without_acks(finding)
        sender = self._versions[finding.key].senders.get(finding.value)
        if sender is None:
            return None
        return self._consumers.injected(finding, "DUPLICATE_SEQUENCE_NUMBER", sender.invoked_us, sender.ended_us)

    def _lost_without_acks(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a missing record that was sent with acks=0. It has no offset, so any later batch may have held it."""
        sender = self._versions[finding.key].senders.get(finding.value)
        if sender is None:
            return contract.ACKS_0.unproven()
        client_partition = finding.process, finding.partition

        # If it was committed before an election dropped it, any setting of acks would have lost it.
        committed = self._committed_acks_0_losses.get(client_partition, {})
        if stored := committed.get(finding.value):
            return self._producers.dropped(stored.batch, stored.offset)
        # It may also be in such a batch whose values the trace lacks, so acks=0 is not proven to be the cause.
        unreadable = committed.get(_UNREADABLE_VALUE)
        if unreadable and unreadable.batch.appended_us >= sender.invoked_us:
            return contract.ACKS_0.unproven()

        when = self._losses.at(sender.invoked_us, RecordSent, node=finding.process, value=finding.value)
        may_be_deleted = self._last_cleaned_append_us.get(client_partition, -1) >= sender.invoked_us
        reason = contract.ACKS_0_OR_DELETED if may_be_deleted else contract.ACKS_0
        cause = reason.because(facts.SentWithoutAcks(when, str(finding.value)))

        # If a broker rejected the first batch that arrived after the send, add that to the proof.
        attempts = self._attempts.get(client_partition, [])
        next_index = bisect_left(attempts, sender.invoked_us, key=lambda attempt: attempt.arrived_us)
        if next_index < len(attempts) and isinstance(rejection := attempts[next_index], Rejection):
            return cause.because(self._producers.attempted("the next batch", rejection))
        return cause

    @cached_property
    def _committed_acks_0_losses(self) -> Mapping[tuple[str, TopicPartition], dict[object, _StoredRecord]]:
        """By client, partition and value: the acks=0 records that an election dropped after they were committed.

        The trace has only a batch's first value. Its other records are the ones that the client sent next.
        """
        by_client_partition: dict[tuple[str, TopicPartition], dict[object, _StoredRecord]] = {}
        for (client, partition), attempts in self._attempts.items():
            batches = (batch for batch in attempts if isinstance(batch, LedgerBatch) and batch.event.acks == 0)
            dropped = (batch for batch in batches if not batch.survives)
            lost = [batch for batch in dropped if batch.log.was_committed(batch.leader, batch.offsets[0])]
            if not lost or str(partition) not in self._versions:
                continue
            senders = self._versions[str(partition)].senders
            sent_values = [value for value, send in senders.items() if send.process == client and send.outcome == OK]
            index_of = {value: index for index, value in enumerate(sent_values)}
            by_value = by_client_partition[client, partition] = {}
            for batch in lost:
                first = index_of.get(batch.event.value)
                values = [_UNREADABLE_VALUE] if first is None else sent_values[first : first + batch.event.count]
                for value, offset in zip(values, batch.offsets, strict=False):
                    by_value[value] = _StoredRecord(batch, offset)
        return by_client_partition

    @cached_property
    def _attempts(self) -> Mapping[tuple[str, TopicPartition], list[Attempt]]:
        """The batches that each client sent to each partition, in order of arrival."""
        by_producer = defaultdict(list)
        attempts: list[Attempt] = [*self._writes.batches, *self._writes.rejections]
        for attempt in sorted(attempts, key=lambda attempt: attempt.arrived_us):
            by_producer[attempt.event.client, TopicPartition(attempt.event.topic, attempt.event.partition)].append(
                attempt
            )
        return by_producer

    @cached_property
    def _last_cleaned_append_us(self) -> Mapping[tuple[str, TopicPartition], int]:
        """By client and partition: when the last batch that deletion or compaction may have removed was appended."""
        cleaned = (batch for batch in self._writes.batches if batch.is_cleaned(batch.event.base_offset))
        return {(batch.event.client, batch.log.key): batch.appended_us for batch in cleaned}

    def _missing_at(self, finding: Finding, offset: int) -> PermittedAnomaly | None:
        """Explain why the record at an offset cannot be read: an election dropped it, or it is deleted or hidden."""
        for batch in self._batches(finding, offset):
            if batch.survives:
                cause = self._deleted_or_hidden(finding, batch, offset)
            else:
                cause = self._producers.dropped(batch, offset)
            if cause is not None:
                return cause
        return None

    def _deleted_or_hidden(self, finding: Finding, batch: LedgerBatch, offset: int) -> PermittedAnomaly | None:
        """Explain a missing record that every leader had: by a deletion, or by the state of a transaction."""
        is_visible = self._transactions.is_visible(batch)  # to read_committed consumers; None if no marker follows it
        is_committed = self._transactions.decision(batch)
        lacks_commit_marker = is_committed and not is_visible
        # A committed record without its commit marker was unreadable anyway, so a later deletion does not explain that
        # it is missing. The exception is the anomaly "removed", which is about the deletion itself.
        if finding.anomaly == "removed" or not lacks_commit_marker:
            deleted = self._losses.deleted(batch, offset, self._evidence.time_us)
            if cause := deleted or self._compacted_without_key(batch, offset):
                return cause
        is_behind_open_transaction = offset >= self._evidence.stable_offsets.get(batch.log.key, offset + 1)
        # If a read_committed consumer could have read it, nothing explains that it is missing.
        if is_visible and not is_behind_open_transaction:
            return None
        # Normally the coordinator's loss of its state matters only if it came after the append. But if an older
        # transaction may be at fault, a loss at any time does.
        may_be_due_to_earlier_loss = is_behind_open_transaction or self._transactions.missed_commit_marker(batch)
        return self._broken_transaction(finding, since_us=0 if may_be_due_to_earlier_loss else batch.appended_us)

    def _compacted_without_key(self, batch: LedgerBatch, offset: int) -> PermittedAnomaly | None:
        """Explain a record without a key, in a topic that was changed to compaction afterwards."""
        partition, compaction = batch.log.key, batch.compaction_without_key(offset)
        if compaction is None:
            return None
        when = self._losses.at(compaction.time_us, KeylessRecordsCompacted, node=compaction.node, **partition._asdict())
        return contract.KEYLESS_COMPACTED.because(facts.Compacted(when, partition, compaction.below))

    def _blocked(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain records that read_committed consumers cannot reach, because an earlier transaction is open.

        If its coordinator also has it as ongoing, its producer has left it open. Otherwise the transaction hangs.
        """
        model = self._timeline.model
        partition = model.partitions.get(finding.partition)
        if partition is not None and partition.transactions.unstable:
            oldest = partition.transactions.unstable[0]
            if batches := self._writes.at(finding.partition, oldest.first_offset, finding.incarnation):
                state = model.transactions.get(batches[-1].event.transactional_id)
                if state is not None and (state.producer_id, state.state) == (oldest.producer_id, "Ongoing"):
                    append = self._producers.append_of(batches[-1])
                    left_open = facts.LeftOpen(append, state.transactional_id, oldest.first_offset)
                    return contract.OPEN_TRANSACTION.because(left_open)
        return self._open_until_read_back(finding) or self._broken_transaction(finding)

    def _open_until_read_back(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain records behind a transaction that its coordinator ended only during the read-back."""
        stable_offset = self._evidence.stable_offsets.get(finding.partition)
        if stable_offset is None:
            return None
        batches = self._writes.at(finding.partition, stable_offset, finding.incarnation)
        if not batches:
            return None
        first_batch, is_reading_back = batches[-1], False
        state = self._timeline.model.transactions.get(first_batch.event.transactional_id)
        is_writing_markers = state is not None and state.state in ("PrepareAbort", "PrepareCommit")
        has_marker = self._transactions.marker(first_batch) is not None
        if not has_marker and not is_writing_markers:
            return None  # the transaction hangs
        for traced in select(self._evidence.trace, PhaseBegan, TransactionStateChanged):
            match traced.event:
                case PhaseBegan(phase="read-back"):
                    is_reading_back = True
                case TransactionStateChanged(state="PrepareAbort" | "PrepareCommit") as decision:
                    is_of_producer = decision.producer_id == first_batch.event.producer_id
                    if is_of_producer and traced.time_us >= first_batch.appended_us:
                        append = self._producers.append_of(first_batch)
                        left_open = facts.LeftOpen(append, decision.transactional_id, stable_offset)
                        return contract.OPEN_TRANSACTION.because(left_open) if is_reading_back else None
        return None

    def _overwritten(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain why clients saw two different records at one offset.

        Either the first one left the log, or a leader acknowledged one of them without appending it.
        """
        batches = self._writes.at(finding.partition, finding.offset, finding.incarnation)
        dropped = first_permission(self._producers.dropped(batch, finding.offset) for batch in batches)
        return dropped or self._taken_for_retry(finding)

    def _taken_for_retry(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a record that a leader took for a retry, because its producer was given an epoch that was in use.

        Only a loss of the transaction coordinator's state permits that.
        """
        for batch in self._writes.discarded:
            if batch.log.key == finding.partition and finding.offset in batch.offsets:
                state_partitions = self._timeline.coordinating(TRANSACTION_TOPIC, [batch.event.transactional_id])
                loss = self._losses.state_lost(state_partitions, since_us=0)
                when = self._losses.at(batch.appended_us, ProduceCompleted, duplicate=True, **batch.log.key._asdict())
                return loss and loss.because(facts.TakenForRetry(when))
        return None

    def _broken_transaction(self, finding: Finding, since_us: int = 0) -> PermittedAnomaly | None:
        """Explain a transaction that hangs or has the wrong outcome, or a record that is behind such a transaction.

        A loss of the coordinator's state counts only if it happened after `since_us`.
        """
        record_batches = self._batches(finding, finding.offset)
        suspects = [batch for batch in record_batches if batch.event.transactional_id]
        suspects += self._blocking_batches(finding)
        # A scenario can restore old Kafka behavior. In this legacy mode, a leader does not verify that a batch belongs
        # to an ongoing transaction.
        is_unverified = "transaction-verification" in self._setting.legacy
        if is_unverified and (late := next(filter(self._is_outside_transaction, suspects), None)):
            appended = self._producers.appended("a late record", late, late.offsets[0])
            return contract.UNVERIFIED_TRANSACTION.because(appended)
        transactional_ids = (batch.event.transactional_id for batch in suspects)
        state_partitions = self._timeline.coordinating(TRANSACTION_TOPIC, transactional_ids)
        return (
            first_permission(map(self._aborted_by_operator, record_batches))
            or first_permission(map(self._ended_early, record_batches))
            or first_permission(map(self._missed_marker, suspects))
            or first_permission(map(self._marker_lost, suspects))
            or self._losses.state_lost({*state_partitions, finding.partition}, since_us)
            or (contract.UNVERIFIED_TRANSACTION.unproven() if is_unverified else None)
        )

    def _blocking_batches(self, finding: Finding) -> list[LedgerBatch]:
        """Return the first batches of the transactions that are still open ahead of a finding's record."""
        partition = self._timeline.model.partitions.get(finding.partition)
        open_from = [transaction.first_offset for transaction in partition.transactions.unstable] if partition else []
        stable_offset = self._evidence.stable_offsets.get(finding.partition, finding.offset)
        ahead = (offset for offset in (*open_from, stable_offset) if offset < finding.offset)
        return [batch for offset in ahead for batch in self._writes.at(finding.partition, offset, finding.incarnation)]

    def _marker_lost(self, batch: LedgerBatch) -> PermittedAnomaly | None:
        """Explain a transaction whose records are in the log, although an election dropped its replicated marker."""
        marker, log = self._transactions.marker(batch), batch.log
        if marker is None or not batch.survives or log.survives(marker.leader, marker.event.offset):
            return None
        was_marker_replicated = log.was_committed(marker.leader, marker.event.offset)
        return self._losses.dropped(log, marker.leader, marker.event.offset) if was_marker_replicated else None

    def _find_missed_marker(self, batch: LedgerBatch) -> PermittedAnomaly | None:
        """Explain a transaction whose marker never reached a replica that later became the leader.

        The replica copied the transaction's records, and then fell behind. By the time that it caught up, compaction
        had removed the marker from the log that it copied from.
        """
        marker, log = self._transactions.marker(batch), batch.log
        if marker is None or not log.survives(marker.leader, marker.event.offset):
            return None
        offset = marker.event.offset
        removed_us = {  # by node
            traced.node: traced.time_us
            for traced in select(self._evidence.trace, MarkersCompacted)
            if (traced.event.topic, traced.event.partition) == log.key and offset in traced.event.offsets
        }
        if not removed_us:
            return None

        # `source` is the node that led the partition when this leader, still a follower, passed the marker's offset.
        for leader in log.leaders:
            had_batch_us = self._copied_us(leader, log.key, batch.event.base_offset)
            passed_marker_us = self._copied_us(leader, log.key, offset)
            leaders_by_then = [earlier for earlier in log.leaders if earlier.began_us <= passed_marker_us]
            source = leaders_by_then[-1].node if leaders_by_then else ""
            missed_marker = source in removed_us and 0 <= had_batch_us < removed_us[source] < passed_marker_us
            if missed_marker:
                when = self._losses.at(removed_us[source], MarkersCompacted, node=source, **log.key._asdict())
                removed = facts.MarkerRemoved(when, log.key, offset, leader.node)
                return contract.MARKER_EXPIRED.because(removed, self._losses.took_over(log.key, leader, offset))
        return None

    def _copied_us(self, leader: Leadership, partition: TopicPartition, offset: int) -> int:
        """Return when a future leader's replica last grew past an offset before it took over, or -1 if it never did."""
        copied_us, log_end = -1, 0
        for traced in select(self._evidence.trace, BatchAppended):
            event = traced.event
            is_its_replica = traced.node == leader.node and (event.topic, event.partition) == partition
            if is_its_replica and traced.time_us <= leader.began_us:
                if min(log_end, event.base_offset) <= offset <= event.last_offset:  # a compacted log has gaps
                    copied_us = traced.time_us
                log_end = event.last_offset + 1
        return copied_us

    def _is_outside_transaction(self, batch: LedgerBatch) -> bool:
        """Whether a batch was created before its producer's last transaction ended, and appended afterwards.

        Such a batch arrived late, and belongs to a transaction that is already over.
        """
        # The trace rounds a batch's age down to whole milliseconds, so it may have been created up to 1 ms earlier.
        created_us = batch.created_us - 1000
        return any(
            traced.event.producer_id == batch.event.producer_id
            and traced.event.state in ("PrepareAbort", "PrepareCommit")
            and created_us <= traced.time_us <= batch.appended_us
            for traced in select(self._evidence.trace, TransactionStateChanged)
        )

    def _aborted_by_operator(self, batch: LedgerBatch) -> PermittedAnomaly | None:
        """Explain an abort marker that no coordinator had decided on, if it was the first after an operator's step."""
        marker = self._transactions.marker(batch)
        if marker is None or marker.event.is_commit:
            return None
        # A marker `is_replayed` if it was written although no coordinator had begun to end the transaction.
        is_from_coordinator_decision = not marker.is_replayed
        if is_from_coordinator_decision:
            return None

        # Follow the trace up to the marker, to see whether an operator's request was outstanding then.
        is_requested = False
        for traced in select(self._evidence.trace, StepFired, TransactionEnded):
            event = traced.event
            assert isinstance(event, StepFired | TransactionEnded)
            if event is marker.event:
                break
            if isinstance(event, StepFired):
                is_requested |= event.action == "abort-transaction"
            elif (event.producer_id, event.is_commit) == (marker.event.producer_id, False):
                is_requested = False  # an earlier abort marker has served that request
        if not is_requested:
            return None
        fields = {"offset": marker.event.offset, **batch.log.key._asdict()}
        when = self._losses.at(marker.time_us, TransactionEnded, node=marker.leader.node, **fields)
        return contract.OPERATOR_ABORT.because(facts.AbortedByOperator(when, batch.log.key, marker.event.offset))

    def _ended_early(self, batch: LedgerBatch) -> PermittedAnomaly | None:
        """Explain a transaction that got an earlier one's outcome after a fault had affected its producer's traffic.

        In version 1 of the transaction protocol, a delayed EndTxn request ends the producer's next transaction.
        """
        marker, client = self._transactions.marker(batch), batch.event.client
        if marker is None or marker.event.producer_epoch != batch.event.producer_epoch:
            return None  # a timeout, a successor and protocol version 2 all raise the epoch
        events = select(self._evidence.trace, TransactionDecided, FaultHits)
        past = [traced for traced in events if traced.time_us <= marker.time_us]
        was_delayed = any(isinstance(traced.event, FaultHits) and client in traced.event.clients_hit for traced in past)
        requests_us = [
            traced.time_us
            for traced in past
            if isinstance(traced.event, TransactionDecided) and traced.node == client
            if traced.event.is_commit == marker.event.is_commit
        ]
        # The producer had asked for this outcome, but only for a transaction before that of the batch.
        was_requested_only_before = bool(requests_us) and requests_us[-1] <= batch.appended_us
        if not (was_delayed and was_requested_only_before):
            return None
        when = self._losses.at(marker.time_us, TransactionEnded, offset=marker.event.offset, **batch.log.key._asdict())
        return contract.LATE_END_TXN.because(facts.EndedByEarlierRequest(when, client, marker.event.is_commit))

    def _duplicated(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a record that is stored twice. Only a finding about a user's client comes with its batch."""
        if finding.batch is not None:
            return self._producers.duplicated_by_user(finding)
        return first_permission(
            self._producers.duplicated_by_workload(finding, original, copy)
            for original in self._batches(finding, finding.offset)
            for copy in self._batches(finding, finding.again_at)
        )
