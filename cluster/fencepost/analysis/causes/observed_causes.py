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
        if cursor.ambiguity.is_shared:  # its fetches cannot be told from those of another reader
            return contract.SHARED_CLIENT_ID
        cause = self._skipped(finding, cursor, self._reads.changes(cursor))
        return cause or self._read_in_deleted_topic(finding, cursor, finding.offset)

    def _read_in_deleted_topic(self, finding: Finding, cursor: ReadCursor, offset: int) -> PermittedAnomaly | None:
        """Explain an offset that a consumer passed on a broker that had not yet learned of the topic's deletion."""
        for batch in self._writes.at(finding.partition, offset):
            for fetch in cursor.deliveries:
                is_of_batch = fetch.appender is batch.leader and offset in fetch.offsets
                is_after_deletion = batch.log.removal is not None and batch.log.removal.time_us <= fetch.time_us
                if (
                    is_of_batch
                    and is_after_deletion
                    and (deleted := self._losses.deleted(batch, offset, fetch.time_us))
                ):
                    return contract.TOPIC_RECREATED.because(*deleted.proof)
        return None

    def repeated(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain records that a group processed again."""
        cursor = self._cursor(finding)
        if cursor.ambiguity.is_shared:  # its fetches cannot be told from those of another reader
            return contract.SHARED_CLIENT_ID
        change = repeating_change(cursor, finding.offset, finding.time_us)
        is_from_commit = change is None or change.cause in ("committed-offset", "no-offset")
        if is_from_commit and (revoked := self.events.revocation_in_batch(cursor, finding.offset, finding.time_us)):
            resumed = None if change is None else self.events.positioned(cursor, change)
            return contract.REVOKED_IN_BATCH.because(revoked, resumed)
        if change is None:
            return self._repeated_without_change(finding, cursor)
        if unexplained := self._processed_twice_by_successor(finding, cursor):
            return unexplained
        # If the record was not processed yet when the group resumed, two members worked on it at the same time.
        has_resumed = change.cause == "committed-offset" or change.is_new_owner
        is_concurrent = has_resumed and not self.events.was_processed(cursor, finding.offset, change.time_us)
        former_owner = self._by_former_owner(finding, cursor) if is_concurrent else None
        return replace(former_owner, code=change.cause) if former_owner else self._returned(finding, cursor, change)

    def _processed_twice_by_successor(self, finding: Finding, cursor: ReadCursor) -> PermittedAnomaly | None:
        """Return an unknown cause for a repeat that looks like a redelivery, but may be the work of one consumer.

        The application reports each record that it processes, and has reported this one twice. Suppose that both
        reports came after the last fetch of the record, and that the consumers that fetched it earlier had disconnected
        by then. Those may never have processed it, and the last consumer may have processed it twice.
        """
        first_report = self.events.earlier_report(cursor, finding.offset, finding.time_us)
        if first_report is None:
            return None
        fetches = self.events.fetches_by_members(cursor, finding.offset, finding.time_us)
        if len(fetches) < 2:
            return None
        *earlier, last = fetches
        last_fetch_us = last.fact.when.time_us
        are_both_reports_later = first_report.when.time_us >= last_fetch_us
        if are_both_reports_later and all(self.events.has_closed(fetch, last_fetch_us) for fetch in earlier):
            return contract.FETCHED_TWICE.because(earlier[-1].fact, last.fact, first_report)
        return None

    def _by_former_owner(self, finding: Finding, cursor: ReadCursor) -> PermittedAnomaly | None:
        """Explain a repeat by two members that both fetched a record, one of which lost the partition to the other."""
        fetches = self.events.fetches_by_members(cursor, finding.offset, finding.time_us)[-2:]
        if len(fetches) < 2 or not fetches[0].is_of_other_instance(fetches[1]):
            return None
        assigned = self.events.reassignment(cursor, {fetch.fact.client for fetch in fetches}, finding.time_us)
        return None if assigned is None else contract.FORMER_OWNER.because(assigned, *(fetch.fact for fetch in fetches))

    def _repeated_without_change(self, finding: Finding, cursor: ReadCursor) -> PermittedAnomaly | None:
        """Explain a repeat that no change of the group's position accounts for."""
        if former_owner := self._by_former_owner(finding, cursor):
            return former_owner
        if self._reads.is_built_in(cursor):  # it never repeats a record on its own, so this is a bug
            return None
        last_fetches = self.events.fetches_by_members(cursor, finding.offset, finding.time_us)[-2:]
        fetch_facts = [fetch.fact for fetch in last_fetches]
        was_fetched_again = any(
            finding.offset in fetch.offsets and fetch.time_us <= finding.time_us for fetch in cursor.redeliveries
        )
        if not was_fetched_again:
            return contract.PROCESSED_TWICE.because(*fetch_facts[-1:])

        # A library fetches again only what it has not handed to the application yet. So if one instance fetches a
        # record after it has processed it, the application sought back.
        processed = self.events.earlier_report(cursor, finding.offset, finding.time_us)
        if len(last_fetches) == 2 and processed is not None:
            first, second = last_fetches
            if not first.is_of_other_instance(second) and processed.when.time_us <= second.fact.when.time_us:
                return contract.SEEK.because(processed, second.fact)
        return contract.FETCHED_TWICE.because(*fetch_facts)

    def jumped(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a built-in consumer that continued at `offset` after `previous`, and left records out.

        Either the log withheld all of them, or one of the consumer's position changes passed them. Otherwise the
        scenario may have turned off consumers' detection of truncation (legacy fencing, before KIP-320).
        """
        cursor = self._cursor(finding)
        skipped = self._versions[finding.key].expected_between(finding.previous, finding.offset)
        causes = [
            self._withheld_by_log(finding, cursor, offset) or self._read_in_deleted_topic(finding, cursor, offset)
            for offset in skipped
        ]
        if causes and all(causes):
            return causes[0]  # the log withheld every one of them
        last_skipped = max(skipped, default=finding.previous)
        changes = (change for change in self._own_changes(finding, cursor) if change.offset > last_skipped)
        return first_permission(self._moved(finding, cursor, change) for change in changes) or self._by_legacy_fencing(
            finding
        )

    def rewound(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a built-in consumer that went back to `offset` after `previous`.

        The cause is that of its latest jump back, or else the deletion or loss of a record at its position. Otherwise
        the scenario may have turned off consumers' detection of truncation (legacy fencing, before KIP-320).
        """
        cursor = self._cursor(finding)
        rewind = next(
            (change for change in self._own_changes(finding, cursor) if change.previous > change.offset), None
        )
        by_rewind = None
        if rewind is not None:
            by_rewind = self._moved(finding, cursor, rewind)
            # That a group had no offset when it started explains its first position, and not a later return to it.
            logs = self._evidence.ledger.timeline.logs_in(cursor.key, finding.incarnation)
            leaders = {leader for log in logs for leader in log.leaders}
            first_fetch_us = next((fetch.time_us for fetch in cursor.deliveries if fetch.appender in leaders), 0)
            explains_only_start = rewind.cause in ("no-offset", "offset-deleted") and rewind.cause_us < first_fetch_us
            if by_rewind and not explains_only_start:
                return by_rewind
        return self._invalidated(finding, finding.previous + 1) or by_rewind or self._by_legacy_fencing(finding)

    def _cursor(self, finding: Finding) -> ReadCursor:
        """Return the progress in a finding's partition: of its group or, if it names none, of its client."""
        if finding.consumer_group:
            return self._reads.cursor(finding.consumer_group, *finding.partition)
        return self._reads.cursor_of_client(finding.process, finding.partition)

    def _own_changes(self, finding: Finding, cursor: ReadCursor) -> list[PositionChange]:
        """Return the position changes that can have led a finding's consumer to its record, latest first.

        A `refetch` is left out, because it only repeats the consumer's previous Fetch request.
        """
        return [
            change
            for change in reversed(self._reads.changes(cursor))
            if change.client == finding.process
            and change.time_us <= finding.time_us
            and change.offset <= finding.offset
            if change.cause != "refetch"
        ]

    def _sought(self, finding: Finding, cursor: ReadCursor, change: PositionChange) -> PermittedAnomaly | None:
        """Explain a jump that no broker asked for: as a seek, or for a built-in consumer by an invalid position.

        A user's consumer may seek freely. Fencepost's built-in ones do not, so their jump needs a deleted or lost
        record at the old position. `change.lookup` is the timestamp of the ListOffsets request behind the jump, if any.
        """
        # aiokafka treats an OffsetFetch error as a missing offset. So even a built-in member of a group may jump to the
        # start or the end of the log, although its position was valid.
        end = None if change.lookup is None else ENDS.get(change.lookup)  # "earliest", "latest" or None
        may_have_sought = not self._reads.is_built_in(cursor) or (cursor.group and end is not None)
        if not may_have_sought:
            return self._invalidated(replace(finding, time_us=change.time_us), change.previous)
        lookups = [lookup for lookup in self.events.lookups(cursor, change) if lookup.end == end]
        return contract.SEEK.because(*lookups[-1:], self.events.positioned(cursor, change))

    def _has_policy(self, cursor: ReadCursor) -> bool:
        """Only a built-in consumer's policy is known. A user's consumer may have sought to that end instead."""
        return self._reads.is_built_in(cursor)

    def _committed_ahead(
        self, finding: Finding, cursor: ReadCursor, event: PositionChange | LedgerCommit, commit: facts.Committed | None
    ) -> PermittedAnomaly | None:
        """Explain a record that a group skipped because it committed an offset beyond that record.

        `event` is that commit, or the position change of a consumer that resumed at it. `commit` is the fact that cites
        the commit in the explanation, if it was found in the trace.
        """
        if self._reads.is_built_in(cursor):
            return self._committed_before_processing(finding, cursor, commit)

        # Brokers notice a seek only at the next fetch that returns records, because empty fetches are not traced. So a
        # seek that appears just after the commit may have preceded it.
        seek = seek_after_commit(self._reads.changes(cursor), event)
        if seek is not None and seek.previous <= finding.offset < seek.offset:
            return self._sought(finding, cursor, seek)

        # The consumer may have looked up the end of the log, and committed that.
        end_lookup = None if commit is None else self.events.end_lookup(cursor, commit)
        was_fetched = cursor.latest_delivery(finding.offset) is not None
        if end_lookup is not None and not was_fetched:
            return contract.END_COMMITTED.because(end_lookup, commit)

        # A seek over prefetched records looks the same as an application that drops them, so that cause is unknown.
        may_be_seek = may_have_sought_over(cursor, finding.offset, finding.again_at, event.offset, seek)
        return (contract.PASSED_OVER if may_be_seek else contract.UNPROCESSED_COMMIT).because(commit)

    def _committed_before_processing(
        self, finding: Finding, cursor: ReadCursor, commit: facts.Committed | None
    ) -> PermittedAnomaly | None:
        """Explain a skip in a group of built-in consumers: a member committed before processing, and exited.

        `finding.offset` is the skipped record, and `again_at` the next one that the group processed, or -1.
        """
        members = (member for member in self._setting.clients.values() if member.group == cursor.group)
        early_committers = [member for member in members if member.commit == "before"]
        if not early_committers:
            return None
        # Such a member drops records only when it exits. So if a later record was processed, another member must have
        # resumed beyond the skipped one.
        changes = self._reads.changes(cursor)
        resumption = next((change for change in changes if finding.offset < change.offset <= finding.again_at), None)
        has_processed_later_record = finding.again_at >= 0
        if has_processed_later_record and resumption is None:
            return None
        is_by_library = all(member.stores_offsets_early for member in early_committers)
        cause = contract.EARLY_OFFSET_STORE if is_by_library else contract.EARLY_COMMIT
        return self._with_position(cause.because(commit), cursor, resumption)

    def _withheld_by_log(self, finding: Finding, cursor: ReadCursor, offset: int) -> PermittedAnomaly | None:
        """Explain why the log did not give a consumer the record at an offset: it was deleted, lost or hidden.

        Several batches may have held the offset in turn, because it is reused after a truncation. The loss of an
        earlier one is no explanation if the consumer fetched the newest.
        """
        batches = self._writes.at(finding.partition, offset, finding.incarnation)
        appended_by_then = [batch for batch in batches if batch.appended_us <= finding.time_us]
        was_reused_later = len(appended_by_then) < len(batches)
        are_aborted = (self._transactions.decision(batch) is False for batch in appended_by_then)
        if was_reused_later and all(are_aborted):
            # When the consumer passed the offset, it held only a transaction marker or an aborted record. The skipped
            # record was written there later, so the cause is whatever freed the offset for reuse.
            return self._losses.rewritten(finding.partition, offset, batches[-1].appended_us, finding.incarnation)
        if len(batches) > 1:  # the offset was reused
            newest = batches[-1]
            fetches = (fetch for fetch in cursor.deliveries if fetch.appender is newest.leader)
            was_fetched = any(offset in fetch.offsets and fetch.time_us <= finding.time_us for fetch in fetches)
            # If the consumer fetched the new record, only what happened to that record counts.
            if newest.appended_us <= finding.time_us and was_fetched:
                deleted = self._losses.deleted(newest, offset, finding.time_us)
                return deleted or self._losses.dropped(newest.log, newest.leader, offset, newest.event.acks)
        return self._unavailable(finding, offset) or self._commit_marker_lost(finding, offset)

    def _commit_marker_lost(self, finding: Finding, offset: int) -> PermittedAnomaly | None:
        """Explain a record that outlived its commit marker, and was aborted with its producer's next transaction.

        A later leader lacked the commit marker, so the next marker of that producer, an abort, decided the record's
        outcome. That hides it only from a read_committed consumer.
        """
        if self._setting.client(finding.process).isolation == "read_committed":
            for batch in self._writes.at(finding.partition, offset, finding.incarnation):
                marker = self._transactions.marker(batch)
                # The first marker that was written is a commit, but the one that now follows the batch is not.
                if marker is not None and marker.event.is_commit and self._transactions.is_visible(batch) is False:
                    return self._losses.dropped(batch.log, marker.leader, marker.event.offset)
        return None

    def _by_legacy_fencing(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain a finding by legacy consumer fencing, with which a consumer does not detect log truncation."""
        logs = self._evidence.ledger.timeline.logs.get(finding.partition, ())
        case = Circumstances(self._setting.client(finding.process), TopicSetting(), self._setting, DiskFault())
        return permission(finding.anomaly, case) if any(len(log.leaders) > 1 for log in logs) else None
