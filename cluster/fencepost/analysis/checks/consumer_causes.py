"""Explain what a consumer skipped, repeated or read again by the event that moved its position.

A user's consumer may seek freely, so its moves are only described. A built-in consumer never seeks on its own, so an
unexplained move is a bug in the cluster or in the client library.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from fencepost.analysis.checks import contract
from fencepost.analysis.checks.contract import Circumstances, PermittedAnomaly, permission
from fencepost.analysis.checks.evidence import Evidence
from fencepost.analysis.checks.history import Finding
from fencepost.analysis.checks.history.versions import KeyVersions
from fencepost.analysis.checks.loss_causes import LossCauses, first_permission
from fencepost.analysis.checks.read_events import ENDS, ReadEvents
from fencepost.analysis.model.ledger.cursor import LedgerCommit, Move, ReadCursor, RecordRange
from fencepost.analysis.model.ledger.moves import passing_event
from fencepost.analysis.model.ledger.timeline import DiskFault
from fencepost.analysis.model.setting import TopicSetting

_RESET_REASONS = {
    "no-offset": "the group had no committed offset",
    "offset-expired": "the group's committed offset had expired",
    "offset-deleted": "the group's committed offset had been deleted",
    "offset-lost": "the coordinator had lost the group's committed offset",
    "out-of-range": "the consumer's position was outside the log",
}
_COORDINATOR_BEHIND = "a coordinator did not have the group's commit"
_FOLLOWER_BEHIND = "a follower that was behind rejected the consumer's position"


class ConsumerCauses:
    """Each public method explains the findings of some anomalies, or returns None."""

    def __init__(self, evidence: Evidence, versions: Mapping[str, KeyVersions], losses: LossCauses) -> None:
        self._evidence = evidence
        self._writes, self._reads = evidence.ledger.writes, evidence.ledger.reads
        self._transactions = evidence.ledger.transactions
        self._setting = evidence.setting
        self._versions = versions
        self._losses = losses
        self.events = ReadEvents(evidence, losses)

    def skipped(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain records that a group did not process. The next one that it did is at `again_at`, if there is one."""
        cursor, offset = self._cursor(finding), finding.offset
        if cursor.is_shared:
            return contract.SHARED_CLIENT_ID
        event = passing_event(cursor, self._reads.moves(cursor), offset, finding.appended_us)
        batches = [one for one in self._writes.at(cursor.key, offset) if one.appended_us == finding.appended_us]
        was_fetched = any(offset in cursor.delivered.get(one.leader, ()) for one in batches)
        deleted = first_permission(self._losses.deleted(one, offset, finding.time_us) for one in batches)
        is_reset = isinstance(event, Move) and event.lookup is not None
        if deleted and (not was_fetched or event is None or is_reset):
            return self._then(deleted, cursor, event)
        is_by_operator = event.cause == "operator-reset" if isinstance(event, Move) else event and event.is_by_operator
        kept_position = not is_reset and not is_by_operator and (not was_fetched or self._is_stale(cursor, event))
        if kept_position and (reused := self._losses.rewritten(cursor.key, offset, finding.appended_us)):
            if reused.code == contract.TOPIC_DELETED.code:
                reused = contract.TOPIC_RECREATED.because(*reused.proof)
            code = reused.code if reused.code in contract.REMOVALS else "truncation"
            return self._then(replace(reused, code=code), cursor, event)
        if isinstance(event, Move) and event.cause != "committed-offset":
            return self._moved(finding, cursor, event)
        if event is None:
            return None if self._reads.is_built_in(cursor) else contract.UNPROCESSED
        return self._committed_ahead(finding, cursor, event)

    def repeated(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain records that a group processed again."""
        cursor = self._cursor(finding)
        if cursor.is_shared:
            return contract.SHARED_CLIENT_ID
        runs = [one for one in cursor.redeliveries if finding.offset in one.offsets and one.time_us <= finding.time_us]
        moves = [
            one for one in cursor.moves if one.offset <= finding.offset and runs and one.time_us <= runs[-1].time_us
        ]
        move = next((one for one in reversed(moves) if one.cause != "refetch" and one.previous >= 0), None)
        if move is None or not _may_cause_repeat(cursor, move, runs[-1], finding.offset):
            return self._repeated_without_move(finding, cursor)
        if unexplained := self._processed_twice_by_successor(finding, cursor):
            return unexplained
        if move.cause == "committed-offset":
            is_replayed = self.events.was_processed(cursor, finding.offset, move.time_us)
            former_owner = None if is_replayed else self._by_former_owner(finding, cursor)
            return former_owner or self._redelivered(finding, cursor, move)
        found = self._moved(finding, cursor, move)
        if found is None and move.cause == "offset-lost":  # at-least-once delivery allows a stale coordinator
            committed = self.events.last_commit(cursor, move.cause_us)
            return contract.STALE_OFFSET.because(committed, self.events.positioned(cursor, move))
        return found

    def _processed_twice_by_successor(self, finding: Finding, cursor: ReadCursor) -> PermittedAnomaly | None:
        """Describe a repeat that only resembles a redelivery: the first consumer had closed without processing it."""
        processed = self.events.earlier_report(cursor, finding.offset, finding.time_us)
        if processed is None:
            return None
        fetches = self.events.fetches_by_members(cursor, finding.offset, finding.time_us)
        if len(fetches) < 2 or processed.when.time_us < fetches[-1].fact.when.time_us:
            return None
        *earlier, last = fetches
        is_only_reader = all(self.events.has_closed(one, last.fact.when.time_us) for one in earlier)
        return contract.FETCHED_TWICE.because(earlier[-1].fact, last.fact, processed) if is_only_reader else None

    def _redelivered(self, finding: Finding, cursor: ReadCursor, move: Move) -> PermittedAnomaly:
        """Explain a repeat after a return to the committed offset, by the order of that commit and the processing."""
        resumed = self.events.positioned(cursor, move)
        committed = self.events.last_commit(cursor, move.cause_us, move.offset)
        if committed is None:
            return contract.REDELIVERY.because(resumed)
        commit_us = committed.when.time_us
        if undone := self.events.commit_beyond(cursor, finding.offset, commit_us):
            return contract.COMMIT_BEHIND.because(undone, committed, resumed)
        processed = self.events.earlier_report(cursor, finding.offset, finding.time_us)
        if processed is not None and processed.when.time_us < commit_us:
            return contract.COMMIT_BEHIND.because(processed, committed, resumed)
        return contract.REDELIVERY.because(committed, resumed)

    def _by_former_owner(self, finding: Finding, cursor: ReadCursor) -> PermittedAnomaly | None:
        """Explain a repeat by two members that both fetched a record, one of which lost the partition to the other."""
        fetches = self.events.fetches_by_members(cursor, finding.offset, finding.time_us)[-2:]
        if not fetches[1:] or not fetches[0].is_of_other_instance(fetches[1]):
            return None
        assigned = self.events.reassignment(cursor, {one.fact.client for one in fetches}, finding.time_us)
        return None if assigned is None else contract.FORMER_OWNER.because(assigned, *(one.fact for one in fetches))

    def _repeated_without_move(self, finding: Finding, cursor: ReadCursor) -> PermittedAnomaly | None:
        """Explain a repeat that no change of the group's position accounts for."""
        fetches = self.events.fetches_by_members(cursor, finding.offset, finding.time_us)[-2:]
        observed = [one.fact for one in fetches]
        if former_owner := self._by_former_owner(finding, cursor):
            return former_owner
        if self._reads.is_built_in(cursor):
            return None
        if not any(finding.offset in one.offsets and one.time_us <= finding.time_us for one in cursor.redeliveries):
            return contract.PROCESSED_TWICE.because(*observed[-1:])
        processed = self.events.earlier_report(cursor, finding.offset, finding.time_us)
        is_one_instance = fetches[1:] and not fetches[0].is_of_other_instance(fetches[1])
        if is_one_instance and processed is not None and processed.when.time_us <= observed[1].when.time_us:
            # A library fetches again only what it has not handed to the application yet.
            return contract.SEEK.because(processed, observed[1])
        return contract.FETCHED_TWICE.because(*observed)

    def jumped(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a built-in consumer that continued at `offset` after `previous`, and left records out."""
        cursor = self._cursor(finding)
        skipped = self._versions[finding.key].expected_between(finding.previous, finding.offset)
        causes = [self._withheld(finding, cursor, offset) for offset in skipped]
        if causes and all(causes):
            return causes[0]
        last = max(skipped, default=finding.previous)
        moves = (one for one in self._own_moves(finding, cursor) if one.offset > last)
        return first_permission(self._moved(finding, cursor, one) for one in moves) or self._by_legacy(finding)

    def rewound(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a built-in consumer that went back to `offset` after `previous`."""
        cursor = self._cursor(finding)
        moves = [one for one in self._own_moves(finding, cursor) if one.previous > one.offset]
        found = first_permission(self._moved(finding, cursor, one) for one in moves[:1])
        return found or self._invalidated(finding, finding.previous + 1) or self._by_legacy(finding)

    def injected(self, finding: Finding, error: str, since_us: int, until_us: int) -> PermittedAnomaly | None:
        """Explain a finding by an error that a fault sent to its client in a period."""
        sent = self.events.injected_error(finding.process, error, since_us, until_us)
        return None if sent is None else contract.INJECTED_ERROR.because(sent)

    def _cursor(self, finding: Finding) -> ReadCursor:
        if finding.consumer_group:
            return self._reads.cursor(finding.consumer_group, *finding.partition)
        return self._reads.cursor_of_client(finding.process, finding.partition)

    def _own_moves(self, finding: Finding, cursor: ReadCursor) -> list[Move]:
        """Return the moves that can have led a finding's consumer to its record, latest first."""
        return [
            one
            for one in reversed(self._reads.moves(cursor))
            if one.client == finding.process and one.time_us <= finding.time_us and one.offset <= finding.offset
            if one.cause != "refetch"
        ]

    # --- moves -------------------------------------------------------------------------------------

    def _moved(self, finding: Finding, cursor: ReadCursor, move: Move) -> PermittedAnomaly | None:
        """Return the cause of a move."""
        resumed = self.events.positioned(cursor, move)
        match move.cause:
            case "committed-offset":
                return (contract.REBALANCE if move.is_new_owner else contract.RESUMED).because(resumed)
            case "operator-reset":
                return contract.OPERATOR_RESET.because(self.events.operator_reset(cursor, move.offset, move.cause_us))
            case "no-offset":
                return self._reset(cursor, move).because(self.events.no_offset(cursor, move), resumed)
            case "offset-expired" | "offset-deleted":
                return self._reset(cursor, move).because(self.events.offset_gone(cursor, move), resumed)
            case "offset-lost":
                state = self._evidence.ledger.timeline.offsets_partitions(cursor.group)
                loss = self._losses.state_lost(state, move.cause_us)
                if loss is not None:
                    return self._reset(cursor, move).because(*loss.proof, resumed)
                return self._stale(cursor, move)
            case "out-of-range" | "truncation":
                return self._left_the_log(finding, cursor, move)
            case _:
                return self._sought(finding, cursor, move)

    def _stale(self, cursor: ReadCursor, move: Move) -> PermittedAnomaly | None:
        """Explain a move by the response of a coordinator that did not have the group's last commit."""
        response = self.events.stale_offset(cursor, move)
        if response is None:
            return None
        found = contract.STALE_OFFSET
        if response.offset < 0:
            found = replace(self._reset(cursor, move, _COORDINATOR_BEHIND), code=found.code)
        committed, resumed = self.events.last_commit(cursor, move.cause_us), self.events.positioned(cursor, move)
        return found.because(committed, response, resumed)

    def _left_the_log(self, finding: Finding, cursor: ReadCursor, move: Move) -> PermittedAnomaly | None:
        resumed = self.events.positioned(cursor, move)
        found = self._invalidated(replace(finding, time_us=move.time_us), move.previous)
        if found is None and move.cause == "out-of-range":
            fetched_us = max((one.time_us for one in cursor.deliveries if one.time_us < move.time_us), default=0)
            if injected := self.injected(finding, "OFFSET_OUT_OF_RANGE", fetched_us, move.time_us):
                return injected.because(resumed)
            if rejection := self.events.rejection_by_follower(cursor, move, fetched_us):
                return self._reset(cursor, move, _FOLLOWER_BEHIND).because(rejection, resumed)
        if found is None:
            return None if self._reads.is_built_in(cursor) else self._reset(cursor, move).because(resumed)
        if move.cause == "out-of-range" and finding.consumer_group:
            return self._reset(cursor, move).because(*found.proof, resumed)
        return replace(found, code=move.cause).because(resumed)

    def _sought(self, finding: Finding, cursor: ReadCursor, move: Move) -> PermittedAnomaly | None:
        # aiokafka treats an OffsetFetch error as a missing offset, so even a built-in consumer may look one up.
        if not self._reads.is_built_in(cursor) or (cursor.group and move.lookup in ENDS):
            lookups = [one for one in self.events.lookups(cursor, move) if one.end == ENDS.get(move.lookup or 0)]
            return contract.SEEK.because(*lookups[-1:], self.events.positioned(cursor, move))
        return self._invalidated(replace(finding, time_us=move.time_us), move.previous)

    def _reset(self, cursor: ReadCursor, move: Move, reason: str = "") -> PermittedAnomaly:
        """Return the cause of a reset. It names the policy only if that is known, or is all that the lookups show."""
        reason = reason or _RESET_REASONS.get(move.cause, "the log no longer had the consumer's last record")
        if policy := ENDS.get(move.lookup or 0):
            if self._reads.is_built_in(cursor):
                reason += f", so auto.offset.reset={policy} applied"
            elif {one.end for one in self.events.lookups(cursor, move)} == {policy}:
                reason += f", and the consumer went to the {policy} offset, as it does with auto.offset.reset={policy}"
            else:
                reason += f", and the consumer went to the {policy} offset"
        return PermittedAnomaly(move.cause, reason, contract.RESET_TO_LATEST.source)

    def _then(self, found: PermittedAnomaly, cursor: ReadCursor, event: Move | LedgerCommit | None) -> PermittedAnomaly:
        if isinstance(event, Move) and event.client:
            return found.because(self.events.positioned(cursor, event))
        return found

    # --- commits -----------------------------------------------------------------------------------

    def _is_stale(self, cursor: ReadCursor, event: Move | LedgerCommit | None) -> bool:
        """Whether a committed offset follows a record that a member had fetched before the log lost it."""
        batches = [] if event is None else self._writes.at(cursor.key, event.offset - 1)
        gone = (one for one in batches if not one.survives or one.log.removal is not None)
        return event is not None and any(event.offset - 1 in cursor.delivered.get(one.leader, ()) for one in gone)

    def _committed_ahead(
        self, finding: Finding, cursor: ReadCursor, event: Move | LedgerCommit
    ) -> PermittedAnomaly | None:
        if isinstance(event, LedgerCommit) and event.is_by_operator:
            return contract.OPERATOR_RESET.because(self.events.operator_reset(cursor, event.offset, event.time_us))
        commit_us = event.time_us if isinstance(event, LedgerCommit) else event.cause_us
        commit = self.events.last_commit(cursor, commit_us, event.offset)
        if not self._reads.is_built_in(cursor):
            # Empty fetches are not traced, so a seek may show only after the commit of its position.
            later = (one for one in self._reads.moves(cursor) if one.time_us > commit_us and one.cause != "refetch")
            seek = next(later, None)
            if seek is not None and seek.cause == "seek" and seek.previous <= finding.offset < seek.offset:
                return self._sought(finding, cursor, seek)
            lookup = None if commit is None else self.events.end_lookup(cursor, commit)
            if lookup is not None and cursor.latest_delivery(finding.offset) is None:
                return contract.END_COMMITTED.because(lookup, commit)
            # A seek over a prefetched record looks the same as a record that the application dropped.
            skipped, resumed = cursor.latest_delivery(finding.offset), cursor.latest_delivery(finding.again_at)
            is_one_read = skipped is not None and resumed is not None and skipped.move is resumed.move
            # That also holds if the seek's target was prefetched too, and is fetched again after the commit.
            is_sought = seek is not None and (seek.cause, seek.offset, seek.is_new_owner) == (
                "seek",
                event.offset,
                False,
            )
            may_be_seek = is_one_read or (is_sought and skipped is not None and resumed is not None)
            return (contract.PASSED_OVER if may_be_seek else contract.UNPROCESSED_COMMIT).because(commit)
        members = [one for one in self._setting.clients.values() if one.group == cursor.group]
        # A workload abandons records only when it exits, so another member must resume before any record is processed.
        resumptions = [one for one in self._reads.moves(cursor) if finding.offset < one.offset <= finding.again_at]
        if any(one.commit == "before" for one in members) and (finding.again_at < 0 or resumptions):
            return self._then(contract.EARLY_COMMIT.because(commit), cursor, next(iter(resumptions), None))
        return None

    # --- records that a consumer could not get -----------------------------------------------------

    def _invalidated(self, finding: Finding, position: int) -> PermittedAnomaly | None:
        """Explain why a consumer could not continue at a position."""
        nearby = position, position + 1, position - 1, position - 2  # a marker may be next to the position
        return first_permission(self._unavailable(finding, offset) for offset in nearby)

    def _unavailable(self, finding: Finding, offset: int) -> PermittedAnomaly | None:
        batches = self._writes.at(finding.partition, offset)
        deleted = first_permission(self._losses.deleted(batch, offset, finding.time_us) for batch in batches)
        return deleted or self._losses.rewritten(finding.partition, offset, finding.time_us)

    def _withheld(self, finding: Finding, cursor: ReadCursor, offset: int) -> PermittedAnomaly | None:
        """Explain why a consumer skipped an offset.

        The loss of an earlier record at that offset is no explanation if the consumer fetched the new one.
        """
        batches = self._writes.at(finding.partition, offset)
        held = [one for one in batches if one.appended_us <= finding.time_us]
        if len(held) < len(batches) and all(self._transactions.decision(one) is False for one in held):
            # The consumer passed a marker or an aborted record, whose offset was reused later.
            return self._losses.rewritten(finding.partition, offset, batches[-1].appended_us)
        for batch in batches[1:][-1:]:
            runs = (one for one in cursor.deliveries if one.origin is batch.leader and one.time_us <= finding.time_us)
            if batch.appended_us <= finding.time_us and any(offset in one.offsets for one in runs):
                deleted = self._losses.deleted(batch, offset, finding.time_us)
                return deleted or self._losses.dropped(batch.log, batch.leader, offset, batch.event.acks)
        return self._unavailable(finding, offset) or self._commit_lost(finding, offset)

    def _commit_lost(self, finding: Finding, offset: int) -> PermittedAnomaly | None:
        """Explain a record that outlived its commit marker, and was aborted with its producer's next transaction."""
        if self._setting.client(finding.process).isolation == "read_committed":
            for batch in self._writes.at(finding.partition, offset):
                marker = self._transactions.marker(batch)
                if marker is not None and marker.event.is_commit and self._transactions.is_visible(batch) is False:
                    return self._losses.dropped(batch.log, marker.leader, marker.event.offset)
        return None

    def _by_legacy(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a finding by legacy consumer fencing, with which a consumer does not detect log truncation."""
        logs = self._evidence.ledger.timeline.logs.get(finding.partition, ())
        case = Circumstances(self._setting.client(finding.process), TopicSetting(), self._setting, DiskFault())
        return permission(finding.anomaly, case) if any(len(log.leaders) > 1 for log in logs) else None


def _may_cause_repeat(cursor: ReadCursor, move: Move, again: RecordRange, offset: int) -> bool:
    """Whether a move came after a record's first delivery, or left a former owner that fetched the record too."""
    first = next((one for one in cursor.deliveries if one.origin is again.origin and offset in one.offsets), again)
    if first is again or move.time_us > first.time_us:
        return True
    return move.is_new_owner and (first.client != again.client or len(cursor.clients) == 1)
