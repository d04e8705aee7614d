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
from fencepost.analysis.model.ledger.cursor import EARLIEST, LATEST, LedgerCommit, Move, ReadCursor, RecordRange
from fencepost.analysis.model.ledger.moves import passing_event
from fencepost.analysis.model.ledger.timeline import DiskFault
from fencepost.analysis.model.setting import TopicSetting
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.selection import select

_OFFSETS = "__consumer_offsets"
_RESET_POLICIES = {EARLIEST: "earliest", LATEST: "latest"}
_RESET_REASONS = {
    "no-offset": "the group had no committed offset",
    "offset-expired": "the group's committed offset had expired",
    "offset-deleted": "the group's committed offset had been deleted",
    "offset-lost": "the coordinator had lost the group's committed offset",
    "out-of-range": "the consumer's position was outside the log",
}


class ConsumerCauses:
    """Each public method explains the findings of some anomalies, or returns None."""

    def __init__(self, evidence: Evidence, versions: Mapping[str, KeyVersions], losses: LossCauses) -> None:
        self._evidence = evidence
        self._writes, self._reads = evidence.ledger.writes, evidence.ledger.reads
        self._transactions = evidence.ledger.transactions
        self._setting = evidence.setting
        self._versions = versions
        self._losses = losses

    def skipped(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain records that a group did not process. The next one that it did is at `again_at`, if there is one."""
        cursor, offset = self._cursor(finding), finding.offset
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
            code = reused.code if reused.code in contract.REMOVALS else "truncation"
            return self._then(replace(reused, code=code), cursor, event)
        if isinstance(event, Move) and event.cause != "committed-offset":
            return self._moved(finding, cursor, event)
        if event is None:
            return None if self._is_built_in(cursor) else contract.UNPROCESSED
        return self._committed_ahead(finding, cursor, event)

    def repeated(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain records that a group processed again."""
        cursor = self._cursor(finding)
        runs = [one for one in cursor.redeliveries if finding.offset in one.offsets and one.time_us <= finding.time_us]
        moves = [
            one for one in cursor.moves if one.offset <= finding.offset and runs and one.time_us <= runs[-1].time_us
        ]
        move = next((one for one in reversed(moves) if one.cause != "refetch" and one.previous >= 0), None)
        if move is None or not _may_cause_repeat(cursor, move, runs[-1], finding.offset):
            if self._is_built_in(cursor):
                return None
            return contract.SEEK if runs else contract.PROCESSED_TWICE
        redelivery = contract.REDELIVERY.because(self._resumed(cursor, move))
        if move.cause == "committed-offset":
            return redelivery
        # A coordinator that has been replaced may return an old offset, which at-least-once delivery allows.
        return self._moved(finding, cursor, move) or (redelivery if move.cause == "offset-lost" else None)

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
        for traced in select(self._evidence.trace, RequestFailed):
            event = traced.event
            assert isinstance(event, RequestFailed)
            is_match = event.injected and (event.client, event.error) == (finding.process, error)
            if is_match and since_us <= traced.time_us <= until_us:
                return contract.INJECTED_ERROR.because(f"{traced.node} sent {error} {self._losses.at(traced.time_us)}")
        return None

    def _cursor(self, finding: Finding) -> ReadCursor:
        if finding.consumer_group:
            return self._reads.cursor(finding.consumer_group, *finding.partition)
        return self._reads.cursor_of_client(finding.process, finding.partition)

    def _is_built_in(self, cursor: ReadCursor) -> bool:
        clients = self._setting.clients
        return any(name in cursor.clients or (one.group and one.group == cursor.group) for name, one in clients.items())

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
        resumed = self._resumed(cursor, move)
        match move.cause:
            case "committed-offset":
                return (contract.REBALANCE if move.is_new_owner else contract.RESUMED).because(resumed)
            case "operator-reset":
                return self._by_operator(cursor, move.offset, move.cause_us)
            case "no-offset":
                return self._reset(move, f"group {shown(cursor.group)} had not committed an offset; {resumed}")
            case "offset-expired" | "offset-deleted":
                fate = "expired" if move.cause == "offset-expired" else "was deleted"
                removal = f"the offset of group {shown(cursor.group)} {fate} {self._losses.at(move.cause_us)}"
                return self._reset(move, f"{removal}; {resumed}")
            case "offset-lost":
                loss = self._losses.state_lost(lambda key: key.topic == _OFFSETS, move.cause_us)
                return loss and self._reset(move, f"{loss.event}; {resumed}")
            case "out-of-range" | "truncation":
                return self._left_the_log(finding, cursor, move)
            case _:
                return self._sought(finding, cursor, move)

    def _left_the_log(self, finding: Finding, cursor: ReadCursor, move: Move) -> PermittedAnomaly | None:
        resumed = self._resumed(cursor, move)
        found = self._invalidated(replace(finding, time_us=move.time_us), move.previous)
        if found is None and move.cause == "out-of-range":
            fetched_us = max((one.time_us for one in cursor.deliveries if one.time_us < move.time_us), default=0)
            if injected := self.injected(finding, "OFFSET_OUT_OF_RANGE", fetched_us, move.time_us):
                return injected.because(f"{injected.event}; {resumed}")
        if found is None:
            return None if self._is_built_in(cursor) else self._reset(move, resumed)
        if move.cause == "out-of-range" and finding.consumer_group:
            return self._reset(move, f"{found.event}; {resumed}")
        return replace(found, code=move.cause, event=f"{found.event}; {resumed}")

    def _sought(self, finding: Finding, cursor: ReadCursor, move: Move) -> PermittedAnomaly | None:
        resumed = self._resumed(cursor, move)
        if not self._is_built_in(cursor):
            return contract.SEEK.because(resumed)
        if cursor.group and move.lookup in _RESET_POLICIES:  # aiokafka treats an OffsetFetch error as a missing offset
            return contract.SEEK.because(f"it looked up the {_RESET_POLICIES[move.lookup]} offset; {resumed}")
        return self._invalidated(replace(finding, time_us=move.time_us), move.previous)

    def _by_operator(self, cursor: ReadCursor, offset: int, time_us: int) -> PermittedAnomaly:
        return contract.OPERATOR_RESET.because(f"{cursor.key} was reset to offset {offset} {self._losses.at(time_us)}")

    def _reset(self, move: Move, event: str) -> PermittedAnomaly:
        policy = _RESET_POLICIES.get(move.lookup or 0)
        applied = f", so auto.offset.reset={policy} applied" if policy else ""
        reason = _RESET_REASONS.get(move.cause, "the log no longer had the consumer's last record") + applied
        return PermittedAnomaly(move.cause, reason, contract.RESET_TO_LATEST.source, event)

    def _resumed(self, cursor: ReadCursor, move: Move) -> str:
        verb = "continued" if move.cause in ("seek", "refetch") else "resumed"
        return f"{shown(move.client)} {verb} {cursor.key} at offset {move.offset} {self._losses.at(move.time_us)}"

    def _then(self, found: PermittedAnomaly, cursor: ReadCursor, event: Move | LedgerCommit | None) -> PermittedAnomaly:
        if isinstance(event, Move) and event.client:
            return found.because(f"{found.event}; {self._resumed(cursor, event)}")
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
            return self._by_operator(cursor, event.offset, event.time_us)
        committer = (
            shown(event.client) if isinstance(event, LedgerCommit) and event.client else f"group {shown(cursor.group)}"
        )
        commit_us = event.time_us if isinstance(event, LedgerCommit) else event.cause_us
        commit = f"{committer} committed offset {event.offset} {self._losses.at(commit_us)}"
        if not self._is_built_in(cursor):
            # A seek over a prefetched record looks the same as a record that the application dropped.
            skipped, resumed = cursor.latest_delivery(finding.offset), cursor.latest_delivery(finding.again_at)
            is_one_read = skipped is not None and resumed is not None and skipped.move is resumed.move
            return (contract.PASSED_OVER if is_one_read else contract.UNPROCESSED_COMMIT).because(commit)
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
