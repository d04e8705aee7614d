"""Explain duplicates and records out of order: who sent the record again, and why the broker accepted it.

The ledger decides between a library's retry and an application's resend. A built-in workload never resends, so its
anomaly is either a retry or a bug.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property
from itertools import product

from fencepost.analysis.causes import contract, facts
from fencepost.analysis.causes.contract import PermittedAnomaly
from fencepost.analysis.causes.loss_causes import LossCauses, first_permission
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.clients.model import Send
from fencepost.analysis.cluster.retries import Match, compare
from fencepost.analysis.logs.attempts import Repetition, is_final_error, may_be_retry
from fencepost.analysis.logs.batch import Attempt, Rejection, is_in_new_epoch
from fencepost.analysis.outcomes.checker.versions import KeyVersions
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.findings import Finding
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import LogTruncated, NodeStarted, RecordFailed, RecordUnknown, Traced
from fencepost.base.trace.histories import SendEnded
from fencepost.base.trace.selection import select

_PRODUCER_STATE_ERRORS = ("OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID", "INVALID_PRODUCER_EPOCH")
"""Errors about a producer's state. They explain nothing by themselves, because a broker's bug causes them too."""


class ProducerCauses:
    """Each public method that takes a finding explains it, or returns None."""

    def __init__(self, evidence: Evidence, versions: Mapping[str, KeyVersions], losses: LossCauses) -> None:
        self._evidence = evidence
        self._writes = evidence.ledger.writes
        self._repetitions = evidence.ledger.repetitions
        self._versions = versions
        self._losses = losses

    def append_of(self, batch: LedgerBatch) -> facts.Reference:
        """Refer to the event in which a leader appended a batch."""
        fields = {**batch.log.key._asdict(), "base_offset": batch.event.base_offset}
        return self._losses.at(batch.appended_us, ProduceAppended, node=batch.leader.node, **fields)

    def appended(self, role: str, batch: LedgerBatch, offset: int) -> facts.Appended:
        """Return the fact that a leader appended a record. `role` names the record in its text, such as `the copy`."""
        return facts.Appended(self.append_of(batch), role, batch.event.client, offset)

    def attempted(self, role: str, attempt: Attempt) -> facts.Fact:
        """Return the fact that a broker appended or rejected a batch. `role` names the batch in the fact's text."""
        if not isinstance(attempt, Rejection):
            return self.appended(role, attempt, attempt.event.base_offset)
        event, node = attempt.event, attempt.connection.node
        fields = {"client": event.client, "topic": event.topic, "partition": event.partition, "error": event.error}
        when = self._losses.at(attempt.arrived_us + event.latency_us, ProduceCompleted, node=node, **fields)
        return facts.Rejected(when, role, event.client, event.error)

    def dropped(self, batch: LedgerBatch, offset: int) -> PermittedAnomaly | None:
        """Explain why a new leader started without a batch's record."""
        return self._losses.dropped(batch.log, batch.leader, offset, batch.event.acks)

    def failed_retry(self, batch: LedgerBatch) -> PermittedAnomaly | None:
        """Explain a stored record whose send failed: it got no response, and its retry was rejected for good."""
        last = batch.attempts[-1] if batch.attempts else None
        if batch.event.transactional_id or not isinstance(last, Rejection) or not is_final_error(last):
            return None
        if last.event.error in _PRODUCER_STATE_ERRORS:  # a broker's bug causes these too
            return None
        return contract.FAILED_RETRY.because(self.attempted("its batch", batch), self.attempted("the retry", last))

    # --- duplicates --------------------------------------------------------------------------------

    def duplicated_by_user(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a stored copy of a record of a user's client.

        The finding has the client and the time of the copy's append, by which the copy's batch is found. Its
        `repetition` has the original, and says whether the client library retried it (`retry`), or the application sent
        it again (`resend`). If that is not known, the result is `SENT_AGAIN`, whose cause is unknown.
        """
        repetition = finding.repetition
        is_in_same_log = finding.again_at >= 0  # or else the finding has neither the copy's partition nor its offset
        partition_of_copy = finding.key if is_in_same_log else ""  # an empty name matches any partition
        copy = self._batches_by_arrival.get((finding.process, finding.time_us, partition_of_copy))
        if repetition is None or copy is None or not isinstance(original := repetition.earlier, LedgerBatch):
            return contract.SENT_AGAIN
        if original.log is copy.log and _has_same_sequence(original, copy):
            return self._not_deduplicated(finding, original, copy)

        if is_in_same_log:
            copy_appended: facts.Fact = self.appended("the copy", copy, finding.again_at)
        else:
            copy_appended = self.attempted("the copy's batch", copy)
        both_appends = self.appended("it", original, finding.offset), copy_appended
        if repetition.kind == "resend":
            return contract.SENT_TWICE.because(*both_appends)
        if by_reload := self._producer_reloaded(original, copy):
            return by_reload
        if repetition.kind == "retry" and not _is_idempotent(original):
            return contract.RETRIES.because(facts.Resent(self.append_of(copy), copy.event.client))
        if repetition.kind == "retry" and is_in_new_epoch(original, copy):
            return contract.RETRY_IN_NEW_EPOCH.because(*both_appends)
        return contract.SENT_AGAIN.because(*both_appends)

    @cached_property
    def _batches_by_arrival(self) -> Mapping[tuple[str, int, str], LedgerBatch]:
        """The batches of users' clients by client, time and partition. An empty partition stands for any."""
        batches = self._evidence.observed
        return {
            (batch.event.client, batch.appended_us, key): batch for batch in batches for key in (str(batch.log.key), "")
        }

    def duplicated_by_workload(
        self, finding: Finding, original: LedgerBatch, copy: LedgerBatch
    ) -> PermittedAnomaly | None:
        """Explain a record of a workload, one of Fencepost's built-in producers, that was seen in two batches.

        It is at `finding.offset` in `original`, and at `finding.again_at` in `copy`. A workload sends each value once,
        so only its library's retry can store it twice.
        """
        if not original.survives or not copy.survives or original.log is not copy.log:
            # The log has only one of them, so it is the loss of the other that needs a cause.
            return self.dropped(original, finding.offset) or self.dropped(copy, finding.again_at)
        if _has_same_sequence(original, copy):
            return self._not_deduplicated(finding, original, copy)
        sender = self._versions[finding.key].senders.get(finding.value)
        ended_us = None if sender is None else sender.ended_us
        is_retry = self._repetitions.is_retry_by_workload(original, finding.offset, copy, finding.again_at, ended_us)
        if not _is_idempotent(original) and is_retry:
            return contract.RETRIES.because(facts.Resent(self.append_of(copy), copy.event.client))

        # With idempotence, a retry is stored again only if its producer began a new epoch. Find out why it did.
        if may_be_retry(original, copy) and (overtaken := self._first_batch_overtaken(original, copy)):
            return overtaken.because(facts.Resent(self.append_of(copy), copy.event.client))
        if reloaded := self._producer_reloaded(original, copy):
            return reloaded
        if not (is_retry and is_in_new_epoch(original, copy)):
            return None
        sent_us = original.appended_us if sender is None else sender.invoked_us
        failure = self._final_rejection(original, copy) or self._gave_up(copy.event.client, sent_us, copy.appended_us)
        failure = failure or self._overtaken_rejection(original, copy)
        resent = facts.Resent(self.append_of(copy), copy.event.client)
        return None if failure is None else contract.RETRY_IN_NEW_EPOCH.because(failure, resent)

    def _rejections_between(self, original: LedgerBatch, copy: LedgerBatch) -> list[Rejection]:
        """Return the rejections between two appends, in any partition, of the producer epoch of the first."""
        producer = original.event.producer_id, original.event.producer_epoch
        return [
            rejection
            for rejection in self._writes.rejections
            if (rejection.event.producer_id, rejection.event.producer_epoch) == producer
            and original.appended_us <= rejection.arrived_us <= copy.appended_us
        ]

    def _final_rejection(self, original: LedgerBatch, copy: LedgerBatch) -> facts.Fact | None:
        """Find another batch that has failed for good, after which a producer begins a new epoch.

        An error about its sequence or its ID is no explanation, because a broker's bug causes those too.
        """
        for rejection in self._rejections_between(original, copy):
            if is_final_error(rejection) and rejection.event.error not in _PRODUCER_STATE_ERRORS:
                return self.attempted("another batch", rejection)
        return None

    def _overtaken_rejection(self, original: LedgerBatch, copy: LedgerBatch) -> facts.Fact | None:
        """Find a rejected batch whose successor was then out of order. librdkafka begins a new epoch after that."""
        rejected: dict[tuple[str, int, int, int], Rejection] = {}
        for rejection in self._rejections_between(original, copy):
            event, earlier = rejection.event, rejected.get(_sequence_owner(rejection.event))
            is_out_of_order = event.error == "OUT_OF_ORDER_SEQUENCE_NUMBER"
            if is_out_of_order and earlier is not None and earlier.event.base_sequence < event.base_sequence:
                return self.attempted("another batch", earlier)
            if event.error not in _PRODUCER_STATE_ERRORS:
                rejected.setdefault(_sequence_owner(event), rejection)
        return None

    @cached_property
    def _given_up(self) -> list[Traced[RecordFailed | RecordUnknown]]:
        ended: list[Traced[RecordFailed | RecordUnknown]] = [
            *select(self._evidence.trace, RecordFailed),
            *select(self._evidence.trace, RecordUnknown),
        ]
        return sorted((traced for traced in ended if traced.event.limits), key=lambda traced: traced.time_us)

    def _gave_up(self, client: str, from_us: int, until_us: int) -> facts.Fact | None:
        """Find a record that reached a limit of its producer. librdkafka begins a new epoch after that."""
        for traced in self._given_up:
            if traced.node == client and from_us <= traced.time_us <= until_us:
                when = self._losses.at(traced.time_us, type(traced.event), node=client, value=traced.event.value)
                return facts.GaveUp(when, client, traced.event.error)
        return None

    def _not_deduplicated(self, finding: Finding, original: LedgerBatch, copy: LedgerBatch) -> PermittedAnomaly | None:
        """Explain an idempotent retry that was stored: the producer's state was deleted, or had expired.

        The state goes with the producer's last batch when that is deleted. Kafka expires it by the timestamps of
        records, and never during an open transaction.
        """
        when, client = self.append_of(copy), copy.event.client
        if deleted := self._losses.deleted(original, finding.offset, copy.appended_us):
            return deleted.because(facts.Resent(when, client))
        configs, period = self._evidence.ledger.timeline.configs, (original.appended_us, copy.appended_us)
        limit_ms = configs.lowest("producer.id.expiration.ms", copy.leader.node, *period)
        if copy.event.transactional_id or copy.event.age_ms < limit_ms:
            return None
        return contract.PRODUCER_EXPIRED.because(facts.Resent(when, client, copy.event.age_ms))

    def _producer_reloaded(self, original: LedgerBatch, copy: LedgerBatch) -> PermittedAnomaly | None:
        """Explain a copy with a new producer epoch, after a leader that had reloaded its log rejected a retry."""
        first, second = original.event, copy.event
        has_new_epoch = 0 <= first.producer_id == second.producer_id and first.producer_epoch < second.producer_epoch
        if not has_new_epoch or not may_be_retry(original, copy):
            return None
        for rejection in self._writes.rejections:
            retry, node = rejection.event, rejection.connection.node
            is_unrecognized = (
                retry.error == "OUT_OF_ORDER_SEQUENCE_NUMBER"
                and _sequence_owner(retry) == _sequence_owner(first)
                and retry.base_sequence <= first.base_sequence
                and original.appended_us <= rejection.arrived_us <= copy.appended_us
            )
            if is_unrecognized and (reloaded := self._reload_before(retry, node, rejection.arrived_us)):
                when = self._losses.at(
                    rejection.arrived_us + retry.latency_us, ProduceCompleted, node=node, error=retry.error
                )
                resent = facts.Resent(self.append_of(copy), second.client)
                return contract.PRODUCER_STATE_RELOADED.because(reloaded, facts.RetryRejected(when), resent)
        return None

    def _first_batch_overtaken(self, in_old_epoch: LedgerBatch, in_new_epoch: LedgerBatch) -> PermittedAnomaly | None:
        """Explain why a producer began a new epoch, if the cause is that its first batch in a log was overtaken.

        Kafka accepts any sequence number from a producer that it does not know (`ProducerAppendInfo.checkSequence`). So
        if the batch with sequence 5 arrives before the one with sequence 0, it is stored. The broker then rejects
        sequence 0 as out of order, and the producer begins a new epoch to send its batches again.
        """
        if (
            in_old_epoch.log is not in_new_epoch.log
            or not in_old_epoch.survives
            or not is_in_new_epoch(in_old_epoch, in_new_epoch)
        ):
            return None
        of_producer = (
            batch for batch in self._writes.batches if batch.event.producer_id == in_old_epoch.event.producer_id
        )
        first_stored = next(
            (batch for batch in of_producer if batch.log is in_old_epoch.log and batch.survives), in_old_epoch
        )
        for rejection in self._writes.rejections:
            retry = rejection.event
            is_out_of_order = retry.error == "OUT_OF_ORDER_SEQUENCE_NUMBER"
            is_same_epoch = (
                _sequence_owner(retry) == _sequence_owner(first_stored.event) == _sequence_owner(in_old_epoch.event)
            )
            was_overtaken = is_same_epoch and retry.base_sequence < first_stored.event.base_sequence
            is_between = first_stored.appended_us <= rejection.arrived_us <= in_new_epoch.appended_us
            if is_out_of_order and was_overtaken and is_between:
                return contract.FIRST_BATCH_OVERTAKEN.because(
                    self.appended("a later batch", first_stored, first_stored.event.base_offset),
                    self.attempted("an earlier batch", rejection),
                )
        return None

    def _reload_before(self, retry: ProduceCompleted, node: str, until_us: int) -> facts.Reloaded | None:
        """Return a node's first reload of a log in which the retried batch was no longer its producer's last.

        A broker reloads a log when it starts, and when it truncates it. It then remembers only each producer's last
        batch, and does not recognize the retry of an earlier one.
        """
        has_successor = False
        for traced in select(self._evidence.trace, ProduceAppended, NodeStarted, LogTruncated):
            event = traced.event
            if traced.time_us > until_us:
                break
            if isinstance(event, ProduceAppended):
                is_own = _sequence_owner(event) == _sequence_owner(retry)
                has_successor |= is_own and event.base_sequence > retry.base_sequence
            elif has_successor and traced.node == node:
                is_other_log = isinstance(event, LogTruncated) and (
                    (event.topic, event.partition) != (retry.topic, retry.partition)
                )
                if not is_other_log:
                    return facts.Reloaded(self._losses.at(traced.time_us, type(event), node=node), node)
        return None

    # --- order -------------------------------------------------------------------------------------

    def reordered(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain two records of one producer that are stored in the opposite order to that of their sending.

        The late one was sent first, and is at the higher offset `finding.previous`. The one at `finding.offset`
        overtook it. A workload is one of Fencepost's built-in producers.
        """
        late_batches = self._writes.at(finding.partition, finding.previous, finding.incarnation)
        if finding.batch is None:  # only a finding about a user's client comes with its batch
            return self._reordered_by_workload(finding, late_batches)
        stored = _stored(late_batches)
        if finding.send is not None:  # its producer's calls were recorded
            return self._late_by_history(finding.send, finding.batch, stored[-1], finding.previous)
        # Without recorded calls, it takes a failed earlier attempt that brokers saw (`repetition`) to explain the
        # delay.
        return self._late_by_trace(finding, finding.repetition, stored[-1]) if finding.repetition and stored else None

    def _reordered_by_workload(self, finding: Finding, late_batches: list[LedgerBatch]) -> PermittedAnomaly | None:
        """Explain a built-in producer's reordered records: by a loss that reused their offsets, or by a retry.

        The record at `finding.offset` overtook the one at `finding.previous`. `late_batches` have held the latter
        offset.
        """
        overtakers = self._writes.at(finding.partition, finding.offset, finding.incarnation)
        at_either_offset = [(batch, finding.previous) for batch in late_batches]
        at_either_offset += [(batch, finding.offset) for batch in overtakers]
        # A lost batch is the likely cause only if the client got its offset. Others had merely held the same one.
        acknowledged = [
            (batch, offset)
            for batch, offset in at_either_offset
            if batch.event.client == finding.process and not batch.is_pending
        ]
        pairs = [*product(_stored(overtakers), _stored(late_batches)), *product(overtakers, late_batches)]
        return (
            first_permission(self.dropped(batch, offset) for batch, offset in acknowledged)
            or first_permission(self._overtaken(finding, ahead, late) for ahead, late in pairs)
            or first_permission(self.dropped(batch, offset) for batch, offset in at_either_offset)
        )

    def _late_by_history(
        self, send: Send, overtaker: LedgerBatch, late: LedgerBatch, offset: int
    ) -> PermittedAnomaly | None:
        """Explain a record that is stored after one that was sent later, by the calls that its producer recorded.

        The late record is at `offset` in the batch `late`, and the record that overtook it is in `overtaker`. `send` is
        the call by which the late record counts as sent first. The application may have repeated that call with the
        same record, so the stored record need not come from it.
        """
        appended, failure = self.appended("it", late, offset), None
        if send.has_failed:
            when = self._losses.at(send.ended_us, SendEnded, node=send.producer.name, serial=send.serial)
            failure = facts.SendFailed(when, late.event.client, send.error)
        possible_calls = self._evidence.sent.senders(late, offset)
        if send not in possible_calls:  # the stored record comes from a later call
            return contract.SENT_LATE.because(failure, appended)
        if len(possible_calls) > 1:  # it may come from either call
            return contract.SENT_AGAIN.because(failure, appended)

        # The application sent it once, so the library or the network delayed it.
        is_retry = bool(late.attempts) and late.attempts[0] is not late
        first_attempt = self.attempted("the first attempt", late.attempts[0]) if is_retry else None
        if is_in_new_epoch(overtaker, late):
            return contract.RETRY_IN_NEW_EPOCH.because(first_attempt, appended)
        if _is_idempotent(late):
            is_out_of_sequence = late.event.base_sequence < overtaker.event.base_sequence  # a broker must reject that
            return None if is_out_of_sequence else contract.ARRIVED_LATE.because(first_attempt, appended)
        # Without idempotence, a library's retry can reorder records. That is assumed if brokers saw an earlier attempt,
        # or if the call was acknowledged for a known batch (`send.batch`). With neither, the cause is unknown.
        if not is_retry and send.batch is None:
            return contract.ARRIVED_LATE.because(failure, appended)
        return contract.RETRIES.because(first_attempt, appended)

    def _late_by_trace(self, finding: Finding, repetition: Repetition, late: LedgerBatch) -> PermittedAnomaly:
        """Explain a record of a user's client that was stored after later ones, because its first attempt failed."""
        proof = self.attempted("the first attempt", repetition.earlier), self.appended("it", late, finding.previous)
        if repetition.kind == "resend":
            return contract.SENT_LATE.because(*proof)
        if repetition.kind == "retry" and not _is_idempotent(late):
            return contract.RETRIES.because(*proof)
        if repetition.kind == "retry" and is_in_new_epoch(repetition.earlier, late):
            return contract.RETRY_IN_NEW_EPOCH.because(*proof)
        return contract.SENT_AGAIN.because(*proof)

    def _overtaken(self, finding: Finding, overtaker: LedgerBatch, late: LedgerBatch) -> PermittedAnomaly | None:
        """Explain why one batch of a workload is stored before another that it had sent earlier."""
        is_of_sender = overtaker.event.client == late.event.client == finding.process
        if not is_of_sender or overtaker is late:
            return None
        if _is_idempotent(late):
            return self._first_batch_overtaken(overtaker, late)
        if self._repetitions.is_late_retry_by_workload(overtaker, late, self._writes.rejections):
            return contract.RETRIES.because(self.appended("an earlier batch", late, finding.previous))
        return None


def _stored(batches: list[LedgerBatch]) -> list[LedgerBatch]:
    """Of the batches that have held one offset, return those that the log still has, or else all."""
    return [batch for batch in batches if batch.survives and batch.log.removal is None] or batches


def _is_idempotent(batch: LedgerBatch) -> bool:
    """Whether a batch comes from an idempotent producer. Any other sends the producer ID -1."""
    return batch.event.producer_id >= 0


def _sequence_owner(batch: ProduceAppended | ProduceCompleted) -> tuple[str, int, int, int]:
    """Return what a batch's sequence numbers belong to: a partition and a producer's epoch."""
    return batch.topic, batch.partition, batch.producer_id, batch.producer_epoch


def _has_same_sequence(original: LedgerBatch, copy: LedgerBatch) -> bool:
    """Whether a broker should have recognized a batch as an idempotent producer's retry."""
    is_identical = compare(original.event, copy.event) is Match.CHECKSUM
    return original is not copy and _is_idempotent(original) and is_identical
