"""The outcome of each committed record for each share group, and the violations of delivery guarantees among them.

An acknowledgement is the application's own statement that it has finished a record. If the group also reports its
processing, a record that was accepted without a report counts as skipped.

Repeating an aborted or lost record is in no count, but still fails `worked-at-most-once`. After a truncation, new
records can lie below the last known start offset. They are pending until a leader loads that offset again, and
`worked-at-least-once` is inconclusive. So it is for a record that was deleted while it was locked, unless that was
reported as processed, because brokers ignore an acknowledgement below the start offset.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import groupby

from msgspec import Struct, field

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.cursor import TimedOffset
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.remedies import how_to_report
from fencepost.analysis.clients.shares import ShareCursor, SharedRecords
from fencepost.analysis.cluster.built_in import is_built_in
from fencepost.analysis.cluster.ranges import END_OF_LOG, Ranges
from fencepost.analysis.logs.timeline import Leadership
from fencepost.analysis.outcomes.accounting.logs import compacted
from fencepost.analysis.outcomes.accounting.processing import uncommitted
from fencepost.analysis.outcomes.counts import ShareGroupRecords
from fencepost.analysis.outcomes.evidence import Consumption, Evidence
from fencepost.analysis.outcomes.explanations import Explain
from fencepost.analysis.outcomes.findings import Finding
from fencepost.analysis.outcomes.progress import WHOLE_LOG, passed
from fencepost.analysis.wording import span
from fencepost.base.plain_text import shown

_ACKNOWLEDGEMENT_IGNORED = (
    "when it was deleted. Brokers ignore a later acknowledgement, so the member's decision is not known"
)


def account_for_share_groups(evidence: Evidence, explain: Explain) -> list[Consumption]:
    """Return each share group's outcomes by partition, and add findings and inconclusive reasons about them."""
    ledger = evidence.ledger
    shares, groups = ledger.shares, ledger.timeline.model.groups
    # Tests share a cluster. Leave out the groups that were only active, and the topics that were deleted, before this
    # test. A topic that was deleted before the group subscribed does not concern it either.
    current_groups = shares.active | {name for name, group in groups.items() if group.members}
    return [
        _ShareAccounting(evidence, explain, shares.cursor(group, log), subscribed_us).settle()
        for (group, topic), subscribed_us in shares.subscribed_us.items()
        if group in current_groups
        for partition, logs in ledger.timeline.logs.items()
        if partition.topic == topic
        for log in logs
        if log.removal is None or log.removal.time_us >= max(evidence.since_us, subscribed_us)
    ]


class _ShareAccounting(Struct):
    """Counts the outcomes for one share group in one log."""

    evidence: Evidence
    explain: Explain
    cursor: ShareCursor
    subscribed_us: int
    counts: Counter[str] = field(default_factory=Counter)

    @property
    def _clients(self) -> tuple[str, ...]:
        """The client IDs of the group's members, and the machines and programs that use them."""
        return self.evidence.ledger.shares.names(self.cursor.group)

    @property
    def _is_built_in(self) -> bool:
        """Whether all members are built in. A single member of the user's makes it the user's group."""
        ledger = self.evidence.ledger
        return all(is_built_in(ledger.timeline.model, client) for client in ledger.shares.clients[self.cursor.group])

    @property
    def _reports_processing(self) -> bool:
        """Whether the application reports each record that it has processed, in addition to acknowledging it."""
        return self.cursor.group in self.evidence.ledger.shares.reporting

    def settle(self) -> Consumption:
        """Assign an outcome to each record of one share group's partition, add the findings, and return the totals.

        A truncation lets offsets be reused, so an offset alone does not identify a record. The records that each leader
        appended are therefore counted separately. `seen` says which of them the group's members have acquired,
        acknowledged and reported as processed.
        """
        cursor = self.cursor
        for appender in cursor.log.leaders:
            seen = cursor.records[appender]
            records = self._in_scope(appender, seen) - self.evidence.ledger.probes(cursor.log.key, appender)
            self._count_finished(appender, seen, records)
            self._count_unfinished(appender, seen, records - seen.accepted - seen.rejected)
            self._count_repeats(appender, seen, records)
            self._count_aborted(appender, seen)

        # The application reports a processed record only by its offset. If no delivered record had that offset, or two
        # did, the checks that rely on reports are inconclusive.
        if cursor.undelivered_report is not None:
            flaw = f"reported {cursor.log.key}@{cursor.undelivered_report} as processed, but no member had received it"
            self._add_inconclusive("group-skip", flaw)
            self._add_inconclusive("group-repeat", flaw)
        if cursor.possible_repeat is not None:
            place = f"{cursor.log.key}@{cursor.possible_repeat}"
            self._add_inconclusive("group-repeat", f"processed {place} twice, or two records that had that offset")
        totals = ShareGroupRecords(cursor.group, **self.counts, is_reported=self._reports_processing, reset_config="")
        # These are pairs of a time and a number of records. Without deliveries, all count at the time of the check.
        times_us = cursor.deliveries_us or [(self.evidence.time_us, totals.done)]
        is_always_read_committed = not any(seen.unfiltered for seen in cursor.records.values())
        return Consumption(
            topic=cursor.log.key.topic,
            clients=self._clients,
            records=totals,
            times_us=times_us,
            is_built_in=self._is_built_in,
            is_filtered_by_broker=is_always_read_committed,
        )

    def _in_scope(self, appender: Leadership, seen: SharedRecords) -> Ranges:
        """Return a leader's committed records, except those that the group may have finished in an earlier test.

        Tests share a cluster, and the mark is the start of the current one. If the group had begun before the mark, a
        record from before the mark is included only if a member has acquired it since.
        """
        cursor = self.cursor
        records = self.evidence.ledger.writes.consumable(cursor.log, appender, WHOLE_LOG)
        end_at_mark = appender.end_before(self.evidence.since_us)
        partition = self.evidence.ledger.timeline.model.partitions.get(cursor.log.key)
        if partition is not None and not partition.markers and not partition.transactions.unstable:
            # `consumable` may lack the batches from before the mark. But in a partition without transactions, no offset
            # is a marker or aborted, so each acquired offset that the log has kept is a record to count.
            records |= seen.acquired.below(end_at_mark) & cursor.log.surviving(appender)
        if cursor.has_begun_before_mark:
            appended_since_mark = records.within(first=end_at_mark)
            return appended_since_mark | (records & seen.acquired)
        return records

    def _count_finished(self, appender: Leadership, seen: SharedRecords, records: Ranges) -> None:
        """Count the records that a member accepted or rejected.

        If the application reports its processing, a record that it accepted and did not report counts as skipped.
        """
        accepted = seen.accepted & records
        unprocessed = accepted - seen.processed if self._reports_processing else Ranges()
        self.counts["accepted"] += len(accepted - unprocessed)
        self.counts["rejected"] += len((seen.rejected & records) - accepted)
        text = "accepted {} without processing it"
        self._count_skipped("share-unprocessed", appender, unprocessed, text, is_pending=self.evidence.is_running)

    def _count_unfinished(self, appender: Leadership, seen: SharedRecords, rest: Ranges) -> None:
        """Count the records that no member accepted or rejected, and add findings for those that will stay unfinished.

        Each step removes the records with one outcome from `rest`, so a record gets the first outcome that fits. Those
        that remain count as `released` if they were delivered before, and otherwise as `pending`.
        """
        start = self._start_offset(appender)
        locked = self.cursor.locked(appender, self.evidence.time_us).within(first=start) & rest
        rest -= locked
        deleted_while_locked = rest & self._deleted_while_locked(appender, seen)
        rest -= deleted_while_locked
        archived = rest & seen.last_attempt  # their last delivery reached the delivery limit
        rest -= archived
        rest -= self._excuse_compacted(rest)
        before_subscription = (rest - seen.acquired).below(self._subscription_offset())
        rest -= before_subscription
        removed = rest.below(self._removed_below(appender))
        rest -= removed
        # Records below the group's start offset are never delivered. But the failure that truncated the log may also
        # have lost that start offset, and then they may still be.
        passed_over = Ranges() if self._may_have_lost_start_offset() else rest.below(start)
        rest -= passed_over

        self.counts["delivered"] += len(locked)
        self.counts["unknown"] += len(deleted_while_locked)
        self.counts["archived"] += len(archived)
        self.counts["before_subscription"] += len(before_subscription)
        self.counts["released"] += len(rest & seen.delivered)
        self.counts["pending"] += len(rest - seen.delivered)

        # A record that was processed, and whose acknowledgement failed, breaks no guarantee of the application.
        unprocessed = archived - seen.processed
        self._add_findings(
            "share-archived", appender, unprocessed, "never accepted {}, which reached the delivery limit"
        )
        self._count_skipped(
            "share-removed", appender, removed, "had not finished {} when it was deleted", done=seen.processed
        )
        self._count_passed_over(appender, passed_over)
        self._check_unfinished(deleted_while_locked - seen.processed, rest - seen.acquired, before_subscription)

    def _count_passed_over(self, appender: Leadership, passed_over: Ranges) -> None:
        """Count as skipped the unfinished records below the group's start offset, and add their findings.

        Either the start offset moved past a record, or it was already ahead when the record was appended.
        """
        appended_below = Ranges.of(
            offset for offsets in passed_over for offset in offsets if self._was_appended_below_start(appender, offset)
        )
        moved = "moved its start offset past {}, which no member had finished"
        self._count_skipped("share-skip", appender, passed_over - appended_below, moved)
        self._count_skipped(
            "share-skip", appender, appended_below, "never received {}, which was appended below its start offset"
        )

    def _check_unfinished(
        self, deleted_while_locked: Ranges, never_acquired: Ranges, before_subscription: Ranges
    ) -> None:
        """Add an inconclusive reason for each kind of unfinished record that the group may or may not have skipped."""
        cursor, partition = self.cursor, self.cursor.log.key
        if deleted_while_locked:
            reason = (
                f"held {partition}@{deleted_while_locked.first} {_ACKNOWLEDGEMENT_IGNORED}. {remedies.KEEP_RECORDS}"
            )
            self._add_inconclusive("group-skip", reason)
        # Records are left below the start offset if the log was truncated after that offset was last seen. Whether the
        # group skips them shows only when a leader loads the start offset again, which a member's poll causes.
        if cursor.starts and (behind := never_acquired.below(cursor.starts[-1].offset)):
            reason = (
                f"has not received {partition}@{behind.first}, which is below its last known start offset. "
                "Let a member poll again before the check"
            )
            self._add_inconclusive("group-skip", reason, is_pending=True)
        if before_subscription and not self._reports_processing:
            remedy = how_to_report(cursor.group)
            reason = f"started {partition} after {len(before_subscription):,} earlier records. To accept that, {remedy}"
            self._add_inconclusive("group-skip", reason)

    def _count_repeats(self, appender: Leadership, seen: SharedRecords, records: Ranges) -> None:
        """Count and report the records that were delivered or finished more than once."""
        partition = self.cursor.log.key
        verb = "processed" if self._reports_processing else "accepted"
        # `records` are the committed ones, and only they are counted. The findings also cover aborted and lost records,
        # because the application did their work twice all the same.
        repeated, redelivered = Ranges.of(self._repeats_us(seen)), seen.redelivered
        self.counts["redelivered"] += len(redelivered & records)
        self.counts["repeated"] += len(repeated & records)
        self.counts["processed"] += len((seen.processed & records) - repeated)
        repeated -= self.evidence.ledger.probes(partition, appender)
        self._add_findings("share-repeat", appender, repeated, f"{verb} {{}} again")
        if redelivered and not self._reports_processing:
            remedy = f"Brokers cannot see processing: {how_to_report(self.cursor.group)}"
            self._add_inconclusive("group-repeat", f"received {partition}@{redelivered.first} twice. {remedy}")

    def _count_aborted(self, appender: Leadership, seen: SharedRecords) -> None:
        """Count the finished records whose transaction was aborted, and add their findings.

        If the transaction is still open, it may yet commit, so the check is inconclusive.
        """
        finished = seen.processed if self._reports_processing else seen.accepted
        verb = "processed" if self._reports_processing else "accepted"
        delivered_with_read_uncommitted = seen.unfiltered
        for _, offsets, is_aborted in uncommitted(self.evidence, appender, finished):
            if is_aborted:
                self.counts["aborted"] += len(offsets)
            # Fencepost's own consumers are meant to get such records if the scenario asks for read_uncommitted.
            checked = Ranges(offsets) - delivered_with_read_uncommitted if self._is_built_in else Ranges(offsets)
            if is_aborted:
                text = f"{verb} {{}}, whose transaction was aborted"
                self._add_findings("share-aborted-read", appender, checked, text)
            elif checked:
                place = f"{self.cursor.log.key}@{checked.first}"
                self._add_inconclusive(
                    "aborted-read",
                    f"{verb} {place}, whose transaction is open. {remedies.END_TRANSACTION}",
                    is_pending=True,
                )

        # Brokers ignore the acknowledgement of a deleted record. So unless the application reports its processing,
        # nothing shows whether it accepted an uncommitted record that was deleted while it held the lock.
        if not self._reports_processing and not self._is_built_in:
            possibly_accepted = self._deleted_while_locked(appender, seen) - finished
            for _, offsets, _ in uncommitted(self.evidence, appender, possibly_accepted):
                place = f"{self.cursor.log.key}@{offsets.start}"
                reason = f"held the uncommitted {place} {_ACKNOWLEDGEMENT_IGNORED}. {remedies.KEEP_RECORDS}"
                self._add_inconclusive("aborted-read", reason)

    def _deleted_while_locked(self, appender: Leadership, seen: SharedRecords) -> Ranges:
        """Return the delivered records that were deleted before their lock expired, with no acknowledgement seen.

        Brokers ignore the acknowledgement of a deleted record, so the member may have sent one that left no trace.
        """
        unacknowledged_locks = seen.unanswered.items()
        return seen.delivered & Ranges.of(
            offset
            for offset, lock_expiry_us in unacknowledged_locks
            if offset < self._removed_below(appender, lock_expiry_us)
        )

    def _was_appended_below_start(self, appender: Leadership, offset: int) -> bool:
        """Whether the start offset was already beyond a record when it was appended, as after a truncation."""
        batch = self.evidence.ledger.writes.appended_by(appender, offset)
        return batch is not None and self.cursor.passed_us(offset, batch.appended_us) == batch.appended_us

    def _may_have_lost_start_offset(self) -> bool:
        """Whether the log has been truncated below the last known start offset, which no leader has loaded since."""
        if not self.cursor.starts:
            return False
        log, start = self.cursor.log, self.cursor.starts[-1]
        return start.time_us < log.leaders[-1].began_us and log.was_truncated(start.offset - 1)

    def _start_offset(self, appender: Leadership) -> int:
        """Return the offset below which the group never receives a leader's records."""
        start = self.cursor.starts[-1] if self.cursor.starts else None
        if start is not None and appender is self.cursor.log.leaders[-1] and appender.began_us <= start.time_us:
            return start.offset  # after a truncation it may be beyond the log end, and passes later records too
        return passed(appender, start)

    def _subscription_offset(self) -> int:
        """Return the offset below which records were written before the group subscribed, and were passed over.

        That is its first start offset. A partition that was created after the subscription has no such records.
        """
        log = self.cursor.log
        is_newer_partition = bool(log.versions) and log.versions[0].time_us > self.subscribed_us
        return 0 if is_newer_partition else self.cursor.first_start or 0

    def _removed_below(self, appender: Leadership, until_us: int = END_OF_LOG) -> int:
        """Return the offset below which a leader's records had been deleted by `until_us`.

        Deletions after the consumers stopped do not count. As a time, END_OF_LOG stands for no limit.
        """
        log, end_us = self.cursor.log, min(until_us, self.evidence.ledger.reads.members.end_us or END_OF_LOG)
        start = self._start_offset(appender)
        removed_below = 0
        for deletion in filter(None, (*log.deletions, log.removal)):
            if deletion.time_us <= end_us:
                # An election can bring deleted records back. Those below the group's start offset still count as
                # deleted, because the group will not receive them.
                below = max(log.still_deleted_below(deletion), min(deletion.below, start))
                # A deletion affects only the records that this leader had appended by then.
                removed_below = max(removed_below, passed(appender, TimedOffset(below, deletion.time_us)))
        return removed_below

    def _excuse_compacted(self, unfinished: Ranges) -> Ranges:
        """Return the unfinished records that do not count as skipped, because compaction has or may have removed them.

        The candidates are the records in the compacted part of the log, and the replicas' logs show which of them are
        gone. If no log can be read, as after the topic's deletion, all candidates count as unknown, and the check is
        inconclusive.
        """
        log = self.cursor.log
        candidates = unfinished.below(log.compacted_below)
        replaced = compacted(self.evidence, log, candidates) if candidates else candidates
        if replaced is None:
            self.counts["unknown"] += len(candidates)
            self._add_inconclusive(
                "group-skip",
                f"did not finish {log.key}@{candidates.first}, which compaction may have removed. "
                f"{remedies.KEEP_RECORDS}",
            )
            return candidates
        return replaced

    def _count_skipped(
        self,
        anomaly: str,
        appender: Leadership,
        records: Ranges,
        text: str,
        *,
        done: Ranges | None = None,
        is_pending: bool = False,
    ) -> None:
        """Count records as skipped, and add findings for them, except for those that the application has `done`.

        `text` says what the group did, and has a placeholder for the records.
        """
        self.counts["skipped"] += len(records)
        self._add_findings(anomaly, appender, records - (done or Ranges()), text, is_pending=is_pending)

    def _add_findings(
        self, anomaly: str, appender: Leadership, records: Ranges, text: str, *, is_pending: bool = False
    ) -> None:
        """Add a finding for each range of consecutive records that have the same cause.

        `text` says what the group did, and has a placeholder for the records.
        """
        partition, group = self.cursor.log.key, self.cursor.group
        template = Finding(
            anomaly,
            message="",
            key=str(partition),
            offset=0,
            value="",
            process="",
            time_us=0,
            consumer_group=group,
            owners=self._clients,
            is_pending=is_pending,
        )
        for offsets in records:
            per_record = (self._finding_for_record(template, appender, offset) for offset in offsets)
            for _, with_same_cause in groupby(per_record, self._cause_text):
                findings = list(with_same_cause)
                first, count = findings[0], len(findings)
                place = f"{partition}@{span(first.offset, first.offset + count)}"
                message = f"share group {shown(group)} {text.format(place)}"
                self.evidence.findings.add(replace(first, message=message, count=count))

    def _finding_for_record(self, finding: Finding, appender: Leadership, offset: int) -> Finding:
        """Return a copy of the template `finding` for one record, with its offset, its batch and a time.

        The time is when the record was finished again, was deleted, or was passed by the group's start offset,
        depending on the anomaly. The last two default to the time of the check, and are never before the current test
        began.
        """
        batch = self.evidence.ledger.writes.appended_by(appender, offset)
        if finding.anomaly == "share-repeat":
            time_us = self._repeats_us(self.cursor.records[appender])[offset]
        else:
            find_us = self._deleted_us if finding.anomaly == "share-removed" else self.cursor.passed_us
            passed_us = find_us(offset, 0 if batch is None else batch.appended_us)
            time_us = max(passed_us or self.evidence.time_us, self.evidence.since_us)
        return replace(finding, offset=offset, time_us=time_us, batch=batch)

    def _deleted_us(self, offset: int, appended_us: int) -> int | None:
        """Return when a record was first deleted, or None if it never was."""
        deletions = filter(None, (*self.cursor.log.deletions, self.cursor.log.removal))
        return next(
            (deletion.time_us for deletion in deletions if deletion.below > offset and deletion.time_us >= appended_us),
            None,
        )

    def _cause_text(self, finding: Finding) -> str:
        """Return the reason that explains a finding, or an empty string if there is none."""
        cause = self.explain(finding)
        return "" if cause is None else cause.reason

    def _repeats_us(self, seen: SharedRecords) -> dict[int, int]:
        """Return when each offset was finished for the second time: by the group's reports if it has any."""
        return seen.processed_again if self._reports_processing else seen.accepted_again

    def _add_inconclusive(self, anomaly: str, reason: str, *, is_pending: bool = False) -> None:
        """Record why an anomaly cannot be ruled out for this group. `is_pending`: waiting may still decide it."""
        group, topic = self.cursor.group, self.cursor.log.key.topic
        inconclusive = InconclusiveReason(
            f"share group {shown(group)} {reason}",
            is_pending=is_pending,
            topic=topic,
            clients=self._clients,
            group=group,
        )
        self.evidence.findings.add_inconclusive(anomaly, inconclusive)
