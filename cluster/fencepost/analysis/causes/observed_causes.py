"""Explain what a consumer without a history skipped, repeated or read again, by its fetches and lookups.

A user's consumer may seek freely, so its position changes are only described. A built-in consumer never seeks on
its own, so an unexplained one is a bug in the cluster or in the client library.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from fencepost.analysis.causes import contract, facts
from fencepost.analysis.causes.consumer_causes import ConsumerCauses
from fencepost.analysis.causes.contract import Circumstances, PermittedAnomaly, permission
from fencepost.analysis.causes.loss_causes import LossCauses, first_permission
from fencepost.analysis.causes.read_events import ENDS
from fencepost.analysis.clients.cursor import LedgerCommit, PositionChange, ReadCursor
from fencepost.analysis.clients.inference.jumps import may_have_sought_over, repeating_change, seek_after_commit
from fencepost.analysis.cluster.setting import TopicSetting
from fencepost.analysis.logs.timeline import DiskFault
from fencepost.analysis.outcomes.checker.versions import KeyVersions
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.findings import Finding


class ObservedCauses(ConsumerCauses):
    """Each public method explains the findings of some anomalies, or returns None."""

    def __init__(self, evidence: Evidence, versions: Mapping[str, KeyVersions], losses: LossCauses) -> None:
        super().__init__(evidence, losses)
        self._versions = versions

    def skipped(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain records that a group did not process. The next one that it did is at `again_at`, if there is one."""
        cursor = self._cursor(finding)
        if cursor.ambiguity.is_shared:
            return contract.SHARED_CLIENT_ID
        return self._skipped(finding, cursor, self._reads.changes(cursor))

    def repeated(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain records that a group processed again."""
        cursor = self._cursor(finding)
        if cursor.ambiguity.is_shared:
            return contract.SHARED_CLIENT_ID
        change = repeating_change(cursor, finding.offset, finding.time_us)
        if change is None:
            return self._repeated_without_move(finding, cursor)
        if unexplained := self._processed_twice_by_successor(finding, cursor):
            return unexplained
        is_concurrent = change.cause == "committed-offset" and not self.events.was_processed(
            cursor, finding.offset, change.time_us
        )
        former_owner = self._by_former_owner(finding, cursor) if is_concurrent else None
        return former_owner or self._returned(finding, cursor, change)

    def _processed_twice_by_successor(self, finding: Finding, cursor: ReadCursor) -> PermittedAnomaly | None:
        """Describe a repeat that only resembles a redelivery: the first consumer had closed without processing it."""
        processed = self.events.earlier_report(cursor, finding.offset, finding.time_us)
        if processed is None:
            return None
        fetches = self.events.fetches_by_members(cursor, finding.offset, finding.time_us)
        if len(fetches) < 2 or processed.when.time_us < fetches[-1].fact.when.time_us:
            return None
        *earlier, last = fetches
        is_only_reader = all(self.events.has_closed(fetch, last.fact.when.time_us) for fetch in earlier)
        return contract.FETCHED_TWICE.because(earlier[-1].fact, last.fact, processed) if is_only_reader else None

    def _by_former_owner(self, finding: Finding, cursor: ReadCursor) -> PermittedAnomaly | None:
        """Explain a repeat by two members that both fetched a record, one of which lost the partition to the other."""
        fetches = self.events.fetches_by_members(cursor, finding.offset, finding.time_us)[-2:]
        if len(fetches) < 2 or not fetches[0].is_of_other_instance(fetches[1]):
            return None
        assigned = self.events.reassignment(cursor, {fetch.fact.client for fetch in fetches}, finding.time_us)
        return None if assigned is None else contract.FORMER_OWNER.because(assigned, *(fetch.fact for fetch in fetches))

    def _repeated_without_move(self, finding: Finding, cursor: ReadCursor) -> PermittedAnomaly | None:
        """Explain a repeat that no change of the group's position accounts for."""
        fetches = self.events.fetches_by_members(cursor, finding.offset, finding.time_us)[-2:]
        observed = [fetch.fact for fetch in fetches]
        if former_owner := self._by_former_owner(finding, cursor):
            return former_owner
        if self._reads.is_built_in(cursor):
            return None
        refetches = (fetch for fetch in cursor.redeliveries if fetch.time_us <= finding.time_us)
        if not any(finding.offset in fetch.offsets for fetch in refetches):
            return contract.PROCESSED_TWICE.because(*observed[-1:])
        processed = self.events.earlier_report(cursor, finding.offset, finding.time_us)
        is_one_instance = len(fetches) == 2 and not fetches[0].is_of_other_instance(fetches[1])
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
        changes = (change for change in self._own_moves(finding, cursor) if change.offset > last)
        return first_permission(self._moved(finding, cursor, change) for change in changes) or self._by_legacy(finding)

    def rewound(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a built-in consumer that went back to `offset` after `previous`."""
        cursor = self._cursor(finding)
        changes = [change for change in self._own_moves(finding, cursor) if change.previous > change.offset]
        found = first_permission(self._moved(finding, cursor, change) for change in changes[:1])
        # That a group had no offset when it started explains its first position, and not a later return to it.
        began_us = cursor.deliveries[0].time_us if cursor.deliveries else 0
        cites_start = any(change.cause == "no-offset" and change.cause_us < began_us for change in changes[:1])
        if found and not cites_start:
            return found
        return self._invalidated(finding, finding.previous + 1) or found or self._by_legacy(finding)

    def _cursor(self, finding: Finding) -> ReadCursor:
        if finding.consumer_group:
            return self._reads.cursor(finding.consumer_group, *finding.partition)
        return self._reads.cursor_of_client(finding.process, finding.partition)

    def _own_moves(self, finding: Finding, cursor: ReadCursor) -> list[PositionChange]:
        """Return the position changes that can have led a finding's consumer to its record, latest first."""
        return [
            change
            for change in reversed(self._reads.changes(cursor))
            if change.client == finding.process
            and change.time_us <= finding.time_us
            and change.offset <= finding.offset
            if change.cause != "refetch"
        ]

    def _sought(self, finding: Finding, cursor: ReadCursor, change: PositionChange) -> PermittedAnomaly | None:
        # aiokafka treats an OffsetFetch error as a missing offset, so even a built-in consumer may look one up.
        if not self._reads.is_built_in(cursor) or (cursor.group and change.lookup in ENDS):
            lookups = [
                lookup for lookup in self.events.lookups(cursor, change) if lookup.end == ENDS.get(change.lookup or 0)
            ]
            return contract.SEEK.because(*lookups[-1:], self.events.positioned(cursor, change))
        return self._invalidated(replace(finding, time_us=change.time_us), change.previous)

    def _has_policy(self, cursor: ReadCursor, policy: str) -> bool:
        return self._reads.is_built_in(cursor)

    def _committed_ahead(
        self, finding: Finding, cursor: ReadCursor, event: PositionChange | LedgerCommit, commit: facts.Committed | None
    ) -> PermittedAnomaly | None:
        if not self._reads.is_built_in(cursor):
            seek = seek_after_commit(self._reads.changes(cursor), event)
            if seek is not None and seek.previous <= finding.offset < seek.offset:
                return self._sought(finding, cursor, seek)
            lookup = None if commit is None else self.events.end_lookup(cursor, commit)
            if lookup is not None and cursor.latest_delivery(finding.offset) is None:
                return contract.END_COMMITTED.because(lookup, commit)
            may_be_seek = may_have_sought_over(cursor, finding.offset, finding.again_at, event.offset, seek)
            return (contract.PASSED_OVER if may_be_seek else contract.UNPROCESSED_COMMIT).because(commit)
        members = [member for member in self._setting.clients.values() if member.group == cursor.group]
        # A workload abandons records only when it exits, so another member must resume before any record is processed.
        resumptions = [
            change for change in self._reads.changes(cursor) if finding.offset < change.offset <= finding.again_at
        ]
        if any(member.commit == "before" for member in members) and (finding.again_at < 0 or resumptions):
            return self._then(contract.EARLY_COMMIT.because(commit), cursor, next(iter(resumptions), None))
        return None

    def _withheld(self, finding: Finding, cursor: ReadCursor, offset: int) -> PermittedAnomaly | None:
        """Explain why a consumer skipped an offset.

        The loss of an earlier record at that offset is no explanation if the consumer fetched the new one.
        """
        batches = self._writes.at(finding.partition, offset)
        held = [batch for batch in batches if batch.appended_us <= finding.time_us]
        if len(held) < len(batches) and all(self._transactions.decision(batch) is False for batch in held):
            # The consumer passed a marker or an aborted record, whose offset was reused later.
            return self._losses.rewritten(finding.partition, offset, batches[-1].appended_us)
        if len(batches) > 1:  # the offset was reused
            batch = batches[-1]
            fetches = (fetch for fetch in cursor.deliveries if fetch.appender is batch.leader)
            was_fetched = any(offset in fetch.offsets and fetch.time_us <= finding.time_us for fetch in fetches)
            if batch.appended_us <= finding.time_us and was_fetched:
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
