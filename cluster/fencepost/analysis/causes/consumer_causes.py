"""Explain what a consumer skipped, repeated or read again by the event that moved its position.

Only a loss in the group's own partition of `__consumer_offsets` explains a lost offset. A reason names
`auto.offset.reset` only for a consumer that is built in or has a history.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import replace

from fencepost.analysis.causes import contract, facts
from fencepost.analysis.causes.contract import PermittedAnomaly
from fencepost.analysis.causes.loss_causes import LossCauses, first_permission
from fencepost.analysis.causes.read_events import ENDS, ReadEvents
from fencepost.analysis.clients.cursor import LedgerCommit, PositionChange, ReadCursor
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.clients.position_changes import passing_event
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.explanations import REMOVALS
from fencepost.analysis.outcomes.findings import Finding

_RESET_REASONS = {
    "no-offset": "the group had no committed offset",
    "offset-expired": "the group's committed offset had expired",
    "offset-deleted": "the group's committed offset had been deleted",
    "offset-lost": "the coordinator had lost the group's committed offset",
    "lookup-failed": "the client library took an error for a missing committed offset",
    "out-of-range": "the consumer's position was outside the log",
}
_STARTED_OVER = "the group had no committed offset, so the consumer started over"
_START_COMMITTED = "to start from a group that has been running, give its consumers `committed: end`"
_COORDINATOR_BEHIND = "a coordinator did not have the group's commit"
_FOLLOWER_BEHIND = "a follower that was behind rejected the consumer's position"


class ConsumerCauses(ABC):
    """The causes that follow from a position change or a commit. A subclass decides which concerns a finding."""

    def __init__(self, evidence: Evidence, losses: LossCauses) -> None:
        self._evidence = evidence
        self._writes, self._reads = evidence.ledger.writes, evidence.ledger.reads
        self._transactions = evidence.ledger.transactions
        self._setting = evidence.setting
        self._losses = losses
        self.events = ReadEvents(evidence, losses)

    def _skipped(
        self, finding: Finding, cursor: ReadCursor, changes: Sequence[PositionChange]
    ) -> PermittedAnomaly | None:
        """Explain a skip: by what the log did to the record, or else by the jump or commit that passed it."""
        at_offset = self._writes.at(cursor.key, finding.offset)
        batches = [batch for batch in at_offset if batch.appended_us == finding.appended_us]
        log = batches[0].log if batches else None
        passing = passing_event(cursor, changes, finding.offset, finding.appended_us, log)
        if by_log := self._skipped_by_log(finding, cursor, batches, passing):
            return self._with_position(by_log, cursor, passing)
        if passing is None:  # a built-in consumer never skips on its own, so that would be a bug
            return None if self._reads.is_built_in(cursor) else contract.UNPROCESSED
        if isinstance(passing, PositionChange) and passing.cause != "committed-offset":
            return self._moved(finding, cursor, passing)

        # A commit passed the record, either directly or because a consumer resumed at it.
        if isinstance(passing, LedgerCommit) and passing.is_by_operator:
            return contract.OPERATOR_RESET.because(self.events.operator_reset(cursor, passing.offset, passing.time_us))
        commit_us = passing.time_us if isinstance(passing, LedgerCommit) else passing.cause_us
        commit = self.events.last_commit(cursor, commit_us, passing.offset)
        return self._committed_ahead(finding, cursor, passing, commit)

    def _skipped_by_log(
        self,
        finding: Finding,
        cursor: ReadCursor,
        batches: Sequence[LedgerBatch],
        event: PositionChange | LedgerCommit | None,
    ) -> PermittedAnomaly | None:
        """Explain a skip by the record's deletion, or by a loss that reused its offset.

        For example, a group is at offset 10 when an election truncates the log to 7. If it stays at 10, it never
        receives the new records at 7 to 9.

        The record is in one of `batches`, and `event` is the jump or commit that passed it. A jump is a reset if its
        offset came from a ListOffsets request, in which case it has a `lookup`.
        """
        offset = finding.offset
        was_fetched = any(offset in cursor.delivered.get(batch.leader, ()) for batch in batches)
        if isinstance(event, PositionChange):
            is_reset, is_by_operator = event.lookup is not None, event.cause == "operator-reset"
        else:
            is_reset, is_by_operator = False, event is not None and event.is_by_operator

        # A deletion does not explain a record that the group had fetched, and then passed by its own choice.
        deleted = first_permission(self._losses.deleted(batch, offset, finding.time_us) for batch in batches)
        removals = [batch.log.removal for batch in batches if batch.log.removal is not None]
        passed_in_own_topic = event is not None and all(event.time_us < removal.time_us for removal in removals)
        if deleted and (not was_fetched or not passed_in_own_topic or is_reset):
            return deleted

        # A loss explains the skip only if the group may have kept an offset from before it. A reset or an operator
        # sets a new one. If the group did fetch this record, the offset that passed it must follow a lost record.
        kept_position = (
            not is_reset and not is_by_operator and (not was_fetched or self._follows_lost_record(cursor, event))
        )
        loss = self._changed_by_loss(finding, batches) if kept_position else None
        if loss is None:
            return None
        if loss.code == contract.TOPIC_DELETED.code:
            loss = contract.TOPIC_RECREATED.because(*loss.proof)
        # A deliberate removal keeps its own code. To the group, any other loss is a truncation of its log.
        return loss if loss.code in REMOVALS else replace(loss, code="truncation")

    def _changed_by_loss(self, finding: Finding, batches: Sequence[LedgerBatch]) -> PermittedAnomaly | None:
        """Return the data loss that changed what a group finds at a skipped record's offset, if there is one.

        Either the log lost an earlier record at that offset, and this one took its place. Or this record, which is in
        one of `batches`, was aborted, and the log then lost the abort marker that had hidden it from the group.
        """
        if reused := self._losses.rewritten(finding.partition, finding.offset, finding.appended_us):
            return reused
        for batch in batches:
            marker = self._transactions.marker(batch)
            if marker is not None and not marker.event.is_commit:
                return self._losses.rewritten(finding.partition, marker.event.offset, self._evidence.time_us)
        return None

    def _returned(self, finding: Finding, cursor: ReadCursor, change: PositionChange) -> PermittedAnomaly | None:
        """Explain why a group processed a record again, by the position change that took it back to that record."""
        if change.cause == "committed-offset":
            return self._redelivered(finding, cursor, change)
        cause = self._moved(finding, cursor, change)
        # Nothing shows why the coordinator lacked the last commit. But the result is only a repeat, which
        # at-least-once delivery allows.
        if cause is None and change.cause == "offset-lost":
            committed = self.events.last_commit(cursor, change.cause_us)
            return contract.STALE_OFFSET.because(committed, self.events.positioned(cursor, change))
        return cause

    def _redelivered(self, finding: Finding, cursor: ReadCursor, change: PositionChange) -> PermittedAnomaly:
        """Explain why a record was processed again after the group returned to its committed offset.

        Normally the record was processed after the last commit, and is simply redelivered. In two cases the last commit
        was too low instead (COMMIT_BEHIND): the previous commit had already covered the record, or the record had
        already been processed at the time of the last commit.
        """
        resumed = self.events.positioned(cursor, change)
        committed = self.events.last_commit(cursor, change.cause_us, change.offset)
        if committed is None:
            return contract.REDELIVERY.because(resumed)
        commit_us = committed.when.time_us
        if higher_commit := self.events.commit_beyond(cursor, finding.offset, commit_us):
            return contract.COMMIT_BEHIND.because(higher_commit, committed, resumed)
        processed = self.events.earlier_report(cursor, finding.offset, finding.time_us)
        if processed is not None and processed.when.time_us < commit_us:
            return contract.COMMIT_BEHIND.because(processed, committed, resumed)
        return contract.REDELIVERY.because(committed, resumed)

    def injected(self, finding: Finding, error: str, since_us: int, until_us: int) -> PermittedAnomaly | None:
        """Explain a finding by an error that a fault sent to its client in a period."""
        sent = self.events.injected_error(finding.process, error, since_us, until_us)
        return None if sent is None else contract.INJECTED_ERROR.because(sent)

    # --- position changes --------------------------------------------------------------------------

    def _moved(self, finding: Finding, cursor: ReadCursor, change: PositionChange) -> PermittedAnomaly | None:
        """Explain a jump of a consumer's position, by the kind of cause that the ledger has given it."""
        resumed = self.events.positioned(cursor, change)
        match change.cause:
            case "committed-offset":
                return (contract.REBALANCE if change.is_new_owner else contract.RESUMED).because(resumed)
            case "operator-reset":
                return contract.OPERATOR_RESET.because(
                    self.events.operator_reset(cursor, change.offset, change.cause_us)
                )
            case "no-offset":
                return self._never_committed(finding, cursor, change).because(
                    self.events.no_offset(cursor, change), resumed
                )
            case "offset-expired" | "offset-deleted":
                return self._reset(cursor, change).because(self.events.offset_gone(cursor, change), resumed)
            case "offset-lost":
                # The group's partition of __consumer_offsets lost the commit, or its coordinator was behind.
                offsets_partitions = self._evidence.ledger.timeline.offsets_partitions(cursor.group)
                loss = self._losses.state_lost(offsets_partitions, change.cause_us, change.time_us)
                if loss is not None:
                    return self._reset(cursor, change).because(*loss.proof, resumed)
                return self._by_stale_coordinator(cursor, change)
            case "out-of-range" | "truncation":
                return self._position_outside_log(finding, cursor, change)
            case _:
                return self._sought(finding, cursor, change)

    def _never_committed(self, finding: Finding, cursor: ReadCursor, change: PositionChange) -> PermittedAnomaly:
        """Return the cause of a new group's reset. If that skipped records, name the key that prevents it."""
        cause = self._reset(cursor, change)
        if finding.anomaly == "group-repeat":  # with another auto.offset.reset, it would have skipped records instead
            return replace(cause, reason=_STARTED_OVER)
        went_to_end = ENDS.get(change.lookup or 0) == "latest"
        if went_to_end and self._reads.could_start_committed(cursor):
            return replace(cause, reason=f"{cause.reason}; {_START_COMMITTED}")
        return cause

    def _by_stale_coordinator(self, cursor: ReadCursor, change: PositionChange) -> PermittedAnomaly | None:
        """Explain a position change by the response of a coordinator that did not have the group's last commit."""
        response = self.events.stale_offset(cursor, change)
        if response is None:
            return None
        cause = contract.STALE_OFFSET
        if response.offset < 0:  # it returned no offset at all, so the consumer reset its position
            cause = replace(self._reset(cursor, change, _COORDINATOR_BEHIND), code=cause.code)
        committed, resumed = self.events.last_commit(cursor, change.cause_us), self.events.positioned(cursor, change)
        return cause.because(committed, response, resumed)

    def _position_outside_log(
        self, finding: Finding, cursor: ReadCursor, change: PositionChange
    ) -> PermittedAnomaly | None:
        """Explain a position change after the consumer's position was out of range, or was truncated.

        The causes are tried in this order: a record at or near the old position was deleted or lost, a fault injected
        OFFSET_OUT_OF_RANGE, or a follower that was behind returned that error.
        """
        resumed = self.events.positioned(cursor, change)
        was_out_of_range = change.cause == "out-of-range"
        finding_at_change = replace(finding, time_us=change.time_us)  # a later deletion or loss cannot be the cause
        if finding.incarnation is None:
            incarnation = self._incarnation_of(cursor, change.previous, change.time_us)
            finding_at_change = replace(finding_at_change, incarnation=incarnation)
        if deletion_or_loss := self._invalidated(finding_at_change, position=change.previous):
            # For a group's reset, the deletion or loss is only the proof. Otherwise it also gives the reason.
            if was_out_of_range and finding.consumer_group:
                return self._reset(cursor, change).because(*deletion_or_loss.proof, resumed)
            return replace(deletion_or_loss, code=change.cause).because(resumed)

        # The log still had that position, so look for the broker that rejected it since the last fetch.
        if was_out_of_range:
            earlier_fetches = (fetch for fetch in cursor.deliveries if fetch.time_us < change.time_us)
            fetched_us = max((fetch.time_us for fetch in earlier_fetches), default=0)
            if injected := self.injected(finding, "OFFSET_OUT_OF_RANGE", fetched_us, change.time_us):
                return injected.because(resumed)
            if rejection := self.events.rejection_by_follower(cursor, change, fetched_us):
                return self._reset(cursor, change, _FOLLOWER_BEHIND).because(rejection, resumed)
        # A user's consumer may have sought beyond the log. A built-in one never does, so that would be a bug.
        return None if self._reads.is_built_in(cursor) else self._reset(cursor, change).because(resumed)

    def _incarnation_of(self, cursor: ReadCursor, position: int, at_us: int) -> int | None:
        """Return the existing topic that a position refers to, or None if it may be left from a deleted one.

        That is the topic that last delivered the record before it.
        """
        fetches = [fetch for fetch in cursor.deliveries if position - 1 in fetch.offsets and fetch.time_us < at_us]
        for log in self._evidence.ledger.timeline.logs_in(cursor.key, None):
            exists = log.removal is None or at_us < log.removal.time_us
            if exists and fetches and fetches[-1].appender in log.leaders:
                return log.incarnation
        return None

    @abstractmethod
    def _sought(self, finding: Finding, cursor: ReadCursor, change: PositionChange) -> PermittedAnomaly | None:
        """Explain a position change that no broker asked for."""

    @abstractmethod
    def _has_policy(self, cursor: ReadCursor) -> bool:
        """Whether a reset to one end of the log is known to follow from auto.offset.reset."""

    def _reset(self, cursor: ReadCursor, change: PositionChange, reason: str = "") -> PermittedAnomaly:
        """Return the cause of a position that was reset to one end of the log.

        The reason names auto.offset.reset only if that is known to have applied, because a seek can look the same.
        """
        reason = reason or _RESET_REASONS.get(change.cause, "the log no longer had the consumer's last record")
        if policy := ENDS.get(change.lookup or 0):  # it looked up the earliest or the latest offset
            if self._has_policy(cursor):
                reason += f", so auto.offset.reset={policy} applied"
            else:
                reason += f", and the consumer went to the {policy} offset"
        return PermittedAnomaly(change.cause, reason, contract.RESET_TO_LATEST.source)

    def _with_position(
        self, anomaly: PermittedAnomaly, cursor: ReadCursor, event: PositionChange | LedgerCommit | None
    ) -> PermittedAnomaly:
        """Return a cause with the consumer's resulting position added to its proof, if the event shows one."""
        if isinstance(event, PositionChange) and event.client:
            return anomaly.because(self.events.positioned(cursor, event))
        return anomaly

    # --- commits -----------------------------------------------------------------------------------

    def _follows_lost_record(self, cursor: ReadCursor, event: PositionChange | LedgerCommit | None) -> bool:
        """Whether a commit or a new position directly follows a record that a member fetched and the log then lost.

        Such an offset refers to the log as it was before the loss.
        """
        if event is None:
            return False
        last_covered = event.offset - 1
        chosen_us = event.time_us
        if isinstance(event, PositionChange) and event.cause == "committed-offset":
            chosen_us = event.cause_us
        batches = self._writes.at(cursor.key, last_covered, self._incarnation_of(cursor, event.offset, chosen_us))
        gone = (batch for batch in batches if not batch.survives or batch.log.removal is not None)
        return any(last_covered in cursor.delivered.get(batch.leader, ()) for batch in gone)

    @abstractmethod
    def _committed_ahead(
        self, finding: Finding, cursor: ReadCursor, event: PositionChange | LedgerCommit, commit: facts.Committed | None
    ) -> PermittedAnomaly | None:
        """Explain a record that the group's own commit has passed."""

    # --- records that a consumer could not get -----------------------------------------------------

    def _invalidated(self, finding: Finding, position: int) -> PermittedAnomaly | None:
        """Explain why a consumer could not continue at a position: a record at or near it was deleted or lost."""
        nearby = position, position + 1, position - 1, position - 2  # a marker may be next to the position
        return first_permission(self._unavailable(finding, offset) for offset in nearby)

    def _unavailable(self, finding: Finding, offset: int) -> PermittedAnomaly | None:
        """Explain why the record at an offset had been deleted or replaced by the time of a finding."""
        batches = self._writes.at(finding.partition, offset, finding.incarnation)
        deleted = first_permission(self._losses.deleted(batch, offset, finding.time_us) for batch in batches)
        return deleted or self._losses.rewritten(finding.partition, offset, finding.time_us, finding.incarnation)
