"""The counts, findings and inconclusive reasons of each group, from the outcomes of the records in its partitions.

Brokers see fetches and commits, but not processing. So unless a group reports what it has processed, a record is at
most `delivered`, and anything that may have separated delivery from processing makes the check inconclusive.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import fields, replace
from itertools import pairwise
from typing import Any

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.cursor import LedgerCommit, ReadCursor, RecordRange
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.ledger import Ledger, LedgerBatch
from fencepost.analysis.clients.position_changes import passing_event
from fencepost.analysis.clients.remedies import how_to_report
from fencepost.analysis.cluster.built_in import is_workload
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.timeline import Leadership, PartitionLog
from fencepost.analysis.outcomes.accounting.logs import batch_finding, compacted
from fencepost.analysis.outcomes.accounting.processing import PROCESSING_ORDER, reused_offsets, uncommitted
from fencepost.analysis.outcomes.checker import HistoryReport
from fencepost.analysis.outcomes.counts import GroupRecords
from fencepost.analysis.outcomes.evidence import Consumption, Evidence
from fencepost.analysis.outcomes.findings import Finding
from fencepost.analysis.outcomes.progress import GroupProgress, Outcomes
from fencepost.analysis.wording import span
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import is_probe
from fencepost.base.plain_text import shown
from fencepost.base.trace.histories import LATEST

_ANOMALIES_FROM_REPORTS = ("group-skip", "group-repeat", "aborted-read", PROCESSING_ORDER)
"""A report that fits no record makes all of these inconclusive."""


_NAME_GROUP = "To decide it, give the consumer that group.id, and call cluster.watch(consumer)"


def group_cursors(ledger: Ledger) -> list[ReadCursor]:
    """Return each group's progress in each partition of its topics, even one that it was never assigned."""
    reads = ledger.reads
    for group, topic in reads.members.assigned_us:
        for partition in ledger.timeline.logs:
            if partition.topic == topic:
                reads.cursor(group, *partition)  # creates it if it is missing
    return [cursor for by_group in reads.cursors.values() for cursor in by_group.values()]


def account_for_groups(evidence: Evidence) -> list[Consumption]:
    """Return each group's outcomes by partition, and add findings and inconclusive reasons about them."""
    reads, model, cursors = evidence.ledger.reads, evidence.ledger.timeline.model, evidence.cursors

    # A cursor is one group's progress in one partition. A group has a consumer if a member owns a partition, if one
    # that assigns itself partitions commits or reports its processing, or if one of Fencepost's own consumers reports.
    groups_with_consumers = {
        cursor.group
        for cursor in cursors
        if cursor.ownership.owner or (cursor.connection and _commits_or_reports(cursor))
    }
    built_in_groups = {client.group for client in evidence.setting.clients.values()}
    groups_with_consumers |= reads.reporting & built_in_groups
    _check_reports_without_group(evidence, groups_with_consumers)

    # Tests share a cluster, so a group counts only if it has been active in the current test, or still has members.
    current_groups = {cursor.group for cursor in cursors if cursor.is_active}
    current_groups |= {name for name, group in model.groups.items() if group.members}
    subscribed = (
        cursor
        for cursor in cursors
        if cursor.clients or cursor.processed or (cursor.group, cursor.key.topic) in reads.members.assigned_us
    )
    checked_groups = groups_with_consumers & current_groups
    return [_GroupAccounting(evidence, cursor).settle() for cursor in subscribed if cursor.group in checked_groups]


def _check_reports_without_group(evidence: Evidence, with_consumers: set[str]) -> None:
    """Be inconclusive if a report of processing names a group that has no consumer, or needs a group and names none."""
    reads = evidence.ledger.reads
    for group in sorted(reads.reporting - with_consumers):
        reason = (
            f"records were reported as processed by group {shown(group)}, which no consumer is a member of. "
            "Pass the consumer's group.id to processed()"
        )
        _add_inconclusive_reports(evidence, InconclusiveReason(reason))
    if reads.unattributed:
        report = reads.unattributed[0]
        place = f"{report.topic}-{report.partition}@{report.offset}"
        reason = f"{place} was reported as processed, but not by which group. Pass group= to processed()"
        _add_inconclusive_reports(evidence, InconclusiveReason(reason, topic=report.topic))


def account_for_workloads(evidence: Evidence, history: HistoryReport) -> list[Consumption]:
    """Return the outcomes of the groups of Fencepost's own consumers, from the record of their polls alone.

    This is for a run whose brokers are not traced, as on Apache Kafka. Such a consumer processes every record that it
    polls. Stored records after the last polled offset are pending, and those before the first precede the subscription.
    """
    processed: dict[tuple[str, str], Counter[int]] = {}  # by group and partition: how often each offset was polled
    clients: dict[str, dict[str, None]] = {}
    times_us: dict[tuple[str, str], list[tuple[int, int]]] = {}
    for operation in history.history:
        group = evidence.setting.client(operation.process).group if operation.polls else ""
        if group:
            for partition, records in operation.polls:
                counted = (offset for offset, value in records if not is_probe(value))
                processed.setdefault((group, partition), Counter()).update(counted)
                times_us.setdefault((group, partition), []).append((operation.ended_us, len(records)))
                clients.setdefault(group, {})[operation.process] = None
    skipped = Counter((skip.consumer_group, skip.key) for skip in evidence.findings.kept.get("group-skip", ()))
    consumption = []
    for (group, partition), offsets in processed.items():
        if not offsets:
            continue
        stored = [offset for offset, value in history.versions[partition].final_read_at.items() if not is_probe(value)]
        first, last = min(offsets), max(offsets)
        repeated = sum(count > 1 for count in offsets.values())
        outcomes = GroupRecords(
            group,
            processed=len(offsets) - repeated,
            repeated=repeated,
            pending=sum(offset > last for offset in stored),
            skipped=skipped[group, partition],
            before_subscription=sum(offset < first for offset in stored),
            is_reported=True,
        )
        topic = TopicPartition.parse(partition).topic
        consumption.append(
            Consumption(topic, tuple(clients[group]), outcomes, times_us[group, partition], is_built_in=True)
        )
    return consumption


def totals(consumption: Iterable[Consumption]) -> list[GroupRecords]:
    """Add up each group's partitions."""
    by_group: dict[str, list[GroupRecords]] = {}
    for part in consumption:
        by_group.setdefault(part.records.group, []).append(part.records)
    return [_total(parts) for _, parts in sorted(by_group.items())]


def _total(parts: Sequence[GroupRecords]) -> GroupRecords:
    """Return the sum of every count in some records of one group."""
    counts = (column.name for column in fields(parts[0]) if column.name not in ("group", "is_reported", "reset_config"))
    sums: dict[str, Any] = {name: sum(getattr(part, name) for part in parts) for name in counts}
    reset_configs = sorted({part.reset_config for part in parts if part.reset_config})
    return replace(parts[0], **sums, reset_config=", ".join(reset_configs))


def _commits_or_reports(cursor: ReadCursor) -> bool:
    """Whether a group commits or reports. Only then does a consumer that assigns itself partitions count as a group."""
    return bool(cursor.commits.latest or cursor.commits.removal or cursor.processed)


def _add_inconclusive_reports(evidence: Evidence, inconclusive: InconclusiveReason) -> None:
    """Make every check inconclusive that relies on an application's reports of the records that it processed."""
    for anomaly in _ANOMALIES_FROM_REPORTS:
        evidence.findings.add_inconclusive(anomaly, inconclusive)


class _GroupAccounting:
    """Counts the outcomes for one group in one partition, and reports its findings and inconclusive reasons."""

    def __init__(self, evidence: Evidence, cursor: ReadCursor) -> None:
        """Prepare to count one group's outcomes in one partition. `cursor` has its fetches, commits and reports."""
        self._evidence = evidence
        self._ledger = ledger = evidence.ledger
        self._cursor = cursor
        self._counts: Counter[str] = Counter()
        """The number of records with each outcome, such as `processed` or `skipped`."""
        self._progress = GroupProgress(ledger, cursor, evidence.since_us)
        names = () if cursor.connection is None else ledger.connections.names(cursor.connection)
        self._clients = (*cursor.clients, *names)
        """The group's client IDs, and the names of its machine and program. A check can be limited to any of them."""
        self._reported_before_abort, self._possibly_undone = evidence.before_abort[cursor]
        """The offsets that were processed but uncommitted at a transaction's abort, and those not seen to be redone."""
        self._redone_count = 0
        """The records that were processed both before an abort and after it."""
        self._older_done_count = 0
        """The finished records that were written before the current test began."""

    def settle(self) -> Consumption:
        """Assign an outcome to each record, and return the totals."""
        cursor = self._cursor
        for log, appender in self._progress.by_appender():
            self._count_committed_records(log, appender)
            self._count_aborted_records(appender)
        for repeat in cursor.repeats:
            # Work that is done again after an abort is no certain repeat, because the abort may have undone it.
            repeated = Ranges(repeat.offsets) - self._reported_before_abort
            for offsets in repeated - self._ledger.probes(cursor.key, repeat.appender):
                self._add_repeat_finding(repeat, offsets)
        self._check_reused_offsets()
        # The application may have reported an offset as processed that no record had at the time.
        if cursor.ambiguity.unwritten_report is not None:
            self._add_invalid_report(cursor.ambiguity.unwritten_report, "no record had that offset")
        # Fencepost's own clients are known to process what they get. For a user's group that does not report its
        # processing, some events leave that in doubt.
        is_built_in = self._progress.is_built_in or self._is_transact_workload()
        if not self._progress.is_reported and not is_built_in:
            self._check_unreported_processing()
        records = GroupRecords(
            cursor.group, **self._counts, is_reported=self._progress.is_reported, reset_config=self._reset_config()
        )
        # The time and size of each delivery. If none was traced, all finished records count at the time of the check.
        times_us = [(run.time_us, len(run.offsets)) for run in cursor.deliveries]
        times_us = times_us or [(self._evidence.time_us, records.done)]
        return Consumption(
            topic=cursor.key.topic,
            clients=self._clients,
            records=records,
            times_us=times_us,
            is_built_in=is_built_in,
            redone=self._redone_count,
            earlier=self._older_done_count,
        )

    def _reset_config(self) -> str:
        """Return the config by which the group started after some records. Brokers cannot see that of other clients."""
        client = self._evidence.setting.clients.get(self._progress.first_reset_by)
        if not self._counts["before_subscription"] or not self._progress.is_built_in or client is None:
            return ""
        # With `earliest`, those records had been deleted before the group started.
        return "" if client.offset_reset == "earliest" else f"auto.offset.reset={client.offset_reset}"

    def _is_transact_workload(self) -> bool:
        """Whether the group is that of `transact` workloads. One without a `group` names it after itself."""
        model, clients = self._ledger.timeline.model, self._cursor.clients
        has_only_workloads = bool(clients) and all(is_workload(model, client) for client in clients)
        return has_only_workloads or is_workload(model, self._cursor.group)

    def _count_committed_records(self, log: PartitionLog, appender: Leadership) -> None:
        """Count the committed records that one leader appended, and report those that were skipped."""
        cursor, outcomes = self._cursor, self._progress.outcomes(log, appender, compaction=self._compacted)
        self._check_unknown_records(log, outcomes)
        unfetched = self._reported_but_unfetched(appender)
        if unfetched:
            self._add_invalid_report(unfetched.first, "no client had fetched it")
        self._check_aborted_work(outcomes)

        # The application reports a processed record only by its offset. So a record that seems done counts as unknown
        # if nobody fetched it, if a truncation gave its offset to two records, or if an abort may have undone the work.
        possible_skips = self._possibly_skipped_at_reused_offsets()
        at_reused_offsets = (cursor.ambiguity.possible_repeats | possible_skips) - outcomes.repeated
        may_be_aborted = cursor.ambiguity.maybe_aborted | self._possibly_undone
        uncertain = outcomes.done & (unfetched | may_be_aborted | at_reused_offsets)
        # One that was reported before an abort and again after it was processed at least once, and perhaps twice.
        redone = (outcomes.repeated & self._reported_before_abort) - uncertain
        # Keep a separate count of the finished records that were written before the current test began.
        self._older_done_count += len((outcomes.done - uncertain).below(appender.end_before(self._evidence.since_us)))
        uncertain |= redone
        self._redone_count += len(redone)

        once = outcomes.done - outcomes.repeated - uncertain
        self._counts["processed" if self._progress.is_reported else "delivered"] += len(once)
        self._counts["repeated"] += len(outcomes.repeated - uncertain)
        self._counts["before_subscription"] += len(outcomes.before_subscription)
        self._counts["skipped"] += len(outcomes.skipped)
        self._counts["unknown"] += len(outcomes.unknown) + len(uncertain)
        self._counts["pending"] += len(outcomes.pending)
        self._add_skip_findings(log, appender, outcomes.skipped, outcomes.done)

    def _check_unknown_records(self, log: PartitionLog, outcomes: Outcomes) -> None:
        """Add an inconclusive reason for each kind of record that the group may or may not have skipped.

        `is_pending` marks the reasons that may go away if the group is given more time.
        """
        cursor = self._cursor
        if outcomes.overtaken:  # they precede a processed record, but may still be in the application's queue
            first = outcomes.overtaken.first
            is_consumer_known = cursor.ownership.owner or cursor.commits.latest or cursor.is_recorded
            remedy = remedies.CATCH_UP if is_consumer_known else _NAME_GROUP
            self._add_inconclusive(
                f"processed later records than {cursor.key}@{first}, but not that one. {remedy}", is_pending=True
            )
        if outcomes.before_subscription and self._may_have_subscribed_earlier(log):
            count = len(outcomes.before_subscription)
            self._add_inconclusive(
                f"started {cursor.key} after {count:,} earlier records. Its member is older than the topic, and "
                "skipped them if it had already subscribed, such as by a pattern. "
                "To decide it, set auto.offset.reset=earliest"
            )
        if outcomes.behind_commit:
            self._add_inconclusive(
                f"has not processed {cursor.key}@{outcomes.behind_commit.first}, and its committed offset has expired, "
                f"was lost, or is no longer in the log. {remedies.CATCH_UP}",
                is_pending=True,
            )
        if outcomes.behind_move:
            self._add_inconclusive(
                f"sought or looked up an offset beyond {cursor.key}@{outcomes.behind_move.first}, and has not "
                f"committed it. {remedies.CATCH_UP}",
                is_pending=True,
            )
        if outcomes.ambiguous:
            client = shown(next(iter(cursor.clients)))
            reason = f"shares the client ID {client} with another reader of {cursor.key}: give each its own"
            # Later fetches would be just as ambiguous, so waiting helps only if the group reports its processing.
            self._add_inconclusive(reason, is_pending=self._progress.is_reported)

    def _may_have_subscribed_earlier(self, log: PartitionLog) -> bool:
        """Whether a topic was created while its first member was in the group. The trace has no subscriptions."""
        since_us = self._ledger.reads.members.first_member_us.get((self._cursor.group, log.key.topic))
        return since_us is not None and bool(log.versions) and since_us < log.versions[0].time_us

    def _reported_but_unfetched(self, appender: Leadership) -> Ranges:
        """Return the offsets that the application reported as processed, although no client has fetched them.

        Records from before the current test are left out, because their fetches are forgotten. The comparison needs
        traced fetches. It is not made for Fencepost's own consumers, or for those whose polls were recorded.
        """
        cursor, reads = self._cursor, self._ledger.reads
        if self._progress.is_built_in or cursor.is_recorded or not self._ledger.writes.is_traced:
            return Ranges()
        unfetched = cursor.processed.get(appender, Ranges()).within(appender.end_before(self._evidence.since_us))
        for reader in (*reads.cursors[cursor.key].values(), *reads.ungrouped[cursor.key].values()):
            for offsets in reader.delivered.values():
                unfetched -= offsets
        return unfetched

    def _compacted(self, log: PartitionLog, candidates: Ranges) -> tuple[Ranges, Ranges]:
        """Return the records that compaction has replaced, which no consumer needs, and those that it may have."""
        replaced = compacted(self._evidence, log, candidates)
        if replaced is None:
            self._add_inconclusive(
                f"did not get {log.key}@{candidates.first}, which compaction may have removed. {remedies.KEEP_RECORDS}"
            )
            return Ranges(), candidates
        return replaced, Ranges()

    def _count_aborted_records(self, appender: Leadership) -> None:
        """Count and report the records that the group processed although their transaction did not commit.

        For one of Fencepost's own (built-in) consumers they are only counted, because the check of its polls in the
        module `workloads` already reports them. While a transaction is open, the check is inconclusive.
        """
        cursor, evidence = self._cursor, self._evidence
        reused = reused_offsets(evidence, cursor.fetched)
        for batch, offsets, is_aborted in uncommitted(evidence, appender, cursor.processed.get(appender, Ranges())):
            place = f"{cursor.key}@{span(offsets.start, offsets.stop)}"
            if self._progress.is_built_in:
                self._counts["aborted"] += len(offsets) if is_aborted else 0
            elif not is_aborted:
                self._add_inconclusive(
                    f"processed {place}, whose transaction is open. {remedies.END_TRANSACTION}",
                    anomaly="aborted-read",
                    is_pending=True,
                )
            else:
                # A report names only an offset. If the group fetched two records there, it may be for the other.
                for run in reused.within(offsets.start, offsets.stop):
                    reason = f"processed the aborted {cursor.key}@{span(run.start, run.stop)}"
                    self._add_inconclusive(
                        f"{reason}, or another record at that offset. {remedies.WATCH_CONSUMER}", anomaly="aborted-read"
                    )
                for run in Ranges(offsets) - reused:
                    self._counts["aborted"] += len(run)
                    self._add_aborted_read_finding(batch, run)

    # --- findings and inconclusive reasons -----------------------------------------------------------------------

    def _add_skip_findings(self, log: PartitionLog, appender: Leadership, skipped: Ranges, done: Ranges) -> None:
        """Add a finding for each range of skipped records that can have one cause."""
        if not skipped:
            return
        delivered = self._cursor.delivered.get(appender, Ranges())
        boundaries = self._cause_boundaries(log, delivered)
        for offsets in skipped:
            inner = sorted(boundary for boundary in boundaries if offsets.start < boundary < offsets.stop)
            for first, end in pairwise((offsets.start, *inner, offsets.stop)):
                resumed, was_fetched = done.next_from(end), first in delivered
                self._add_skip_finding(log, appender, range(first, end), resumed, was_fetched=was_fetched)

    def _cause_boundaries(self, log: PartitionLog, delivered: Ranges) -> set[int]:
        """Return the offsets at which the cause of a skip may differ from that of the record before.

        A range of skipped records is split at these offsets, so that each finding has a single cause. A jump is a
        change of the consumer's position other than by reading, such as a seek or a reset.
        """
        cursor, commits = self._cursor, self._cursor.commits.since_mark
        # The edges of what was fetched, and of what was processed only in aborted transactions.
        boundaries = {end for offsets in (*delivered, *cursor.rolled_back) for end in (offsets.start, offsets.stop)}

        # Where one reason for deleting records gives way to another.
        # A follower that only copies its leader's start offset has no reason of its own.
        deletions = (deletion for deletion in log.deletions if deletion.reason != "leader")
        boundaries.update(deletion.below for deletion, later in pairwise(deletions) if deletion.reason != later.reason)

        # For each jump: its target, and the log's start and the committed offset at that time.
        for change in self._progress.changes:
            earlier_deletions = (deletion for deletion in log.deletions if deletion.time_us <= change.time_us)
            log_start = max((deletion.below for deletion in earlier_deletions), default=0)
            boundaries.update((change.offset, log_start))
            if earlier_commits := bisect_left(commits, change.time_us, key=lambda commit: commit.time_us):
                boundaries.add(commits[earlier_commits - 1].offset)
        return boundaries

    def _add_skip_finding(
        self, log: PartitionLog, appender: Leadership, offsets: range, resumed: int | None, *, was_fetched: bool
    ) -> None:
        """Add the finding for consecutive skipped records. `resumed` is the next offset that the group finished."""
        cursor, evidence = self._cursor, self._evidence
        batch = self._ledger.writes.appended_by(appender, offsets.start)
        appended_us = appender.appended_us(offsets.start) if batch is None else batch.appended_us
        # The commit or jump that took the group past these records gives the finding its client and its time.
        passing = passing_event(cursor, self._progress.changes, offsets.start, appended_us, log)
        place = f"{cursor.key}@{span(offsets.start, offsets.stop)}"
        delivery_verb = "received" if cursor.is_recorded else "fetched"
        missing_step = "processed" if was_fetched else delivery_verb
        # The trace has the value of a batch's first record only.
        value = shown(batch.event.value) if batch is not None and batch.event.base_offset == offsets.start else ""
        may_yet_be_processed = evidence.is_running and was_fetched and self._progress.is_running and resumed is None
        finding = Finding(
            "group-skip",
            f"group {shown(cursor.group)} skipped {place}, which no member {missing_step}",
            key=str(cursor.key),
            offset=offsets.start,
            value=value,
            process=(passing.client if passing else "") or next(iter(cursor.clients), ""),
            time_us=max(evidence.since_us, passing.time_us) if passing else evidence.time_us,
            again_at=-1 if resumed is None else resumed,
            consumer_group=cursor.group,
            count=len(offsets),
            appender=appender,
            appended_us=appended_us,
            is_by_commit=isinstance(passing, LedgerCommit),
            owners=self._clients,
            is_pending=may_yet_be_processed,
        )
        evidence.findings.add(finding)

    def _add_repeat_finding(self, repeat: RecordRange, offsets: range) -> None:
        """Add the finding that the group processed some `offsets` of a range a second time."""
        cursor = self._cursor
        member = f"{shown(repeat.client)} of " if repeat.client else ""
        finding = Finding(
            "group-repeat",
            f"{member}group {shown(cursor.group)} processed {cursor.key}@{span(offsets.start, offsets.stop)} again",
            key=str(cursor.key),
            offset=offsets.start,
            value="",
            process=repeat.client,
            time_us=repeat.time_us,
            consumer_group=cursor.group,
            count=len(offsets),
            appender=repeat.appender,
            owners=self._clients,
        )
        self._evidence.findings.add(finding)

    def _add_aborted_read_finding(self, batch: LedgerBatch, offsets: range) -> None:
        """Add the finding that the group processed some records of a batch whose transaction was aborted."""
        cursor, first = self._cursor, offsets.start
        fetches = [fetch for fetch in cursor.deliveries if fetch.appender is batch.leader and first in fetch.offsets]
        reports = (report for report in cursor.first_reports if report.appender is batch.leader)
        report = next(report for report in reports if report.offset == first)
        place = f"{cursor.key}@{span(first, offsets.stop)}"
        message = f"group {shown(cursor.group)} processed {place}, whose transaction was aborted"
        finding = replace(
            batch_finding(self._evidence, "aborted-read", message, batch, offsets),
            process=fetches[0].client if fetches else "",
            time_us=report.time_us,
            consumer_group=cursor.group,
            owners=self._clients,
            committed_only=bool(fetches) and all(fetch.committed_only for fetch in fetches),
        )
        self._evidence.findings.add(finding)

    def _add_invalid_report(self, offset: int, flaw: str) -> None:
        """Make every check that reads reports inconclusive, because one names an offset that it cannot be for."""
        reason = f"reported {self._cursor.key}@{offset} as processed, but {flaw}. Report the consumed record's offset"
        for anomaly in _ANOMALIES_FROM_REPORTS:
            self._add_inconclusive(reason, anomaly=anomaly)

    def _check_aborted_work(self, outcomes: Outcomes) -> None:
        """Be inconclusive about records that the application reported as processed before a transaction aborted.

        The brokers cannot see whether that work was part of the transaction. If it was, the abort undid it: a record
        that was committed without being done again is then skipped, and one that was reported twice is no repeat.
        """
        cursor = self._cursor
        committed = 0 if cursor.commits.latest is None else cursor.commits.latest.offset
        possibly_skipped = (outcomes.done & self._possibly_undone).below(committed)
        for anomaly, at_risk in (("group-skip", possibly_skipped), ("group-repeat", outcomes.repeated)):
            if affected := at_risk & self._reported_before_abort:
                self._add_inconclusive(
                    f"reported {cursor.key}@{affected.first} before an abort, which may have undone that work. To "
                    "decide it, call cluster.watch(consumer) and cluster.watch(producer)",
                    anomaly=anomaly,
                )

    def _check_reused_offsets(self) -> None:
        """Add an inconclusive reason if an outcome depends on which of two records at one offset a report was for.

        A truncation lets a new record take the offset of a lost one, and a report of processing names only the offset.
        """
        cursor = self._cursor
        if cursor.ambiguity.possible_repeats:
            offset = cursor.ambiguity.possible_repeats.first
            reason = f"processed {cursor.key}@{offset} twice, or two records that had that offset"
            self._add_inconclusive(f"{reason}. {remedies.WATCH_CONSUMER}", anomaly="group-repeat")
        if skips := self._possibly_skipped_at_reused_offsets():
            reason = f"may have processed only a lost record at {cursor.key}@{skips.first}, and not its successor"
            self._add_inconclusive(f"{reason}. {remedies.WATCH_CONSUMER}")

    def _possibly_skipped_at_reused_offsets(self) -> Ranges:
        """Return the committed offsets at which the group may have processed only a record that a truncation removed.

        A new record took each offset, and the application reported that offset as processed only once. If the member
        then ended, the group may have committed past the new record without ever processing it.
        """
        cursor, members = self._cursor, self._ledger.reads.members
        end = 0 if cursor.commits.latest is None else cursor.commits.latest.offset
        reports = sorted(cursor.ambiguity.possible_skips.items())
        return Ranges.of(
            offset for offset, time_us in reports if offset < end and members.was_interrupted(cursor, time_us)
        )

    def _check_unreported_processing(self) -> None:
        """Be inconclusive about each event after which a delivered record may not have been processed exactly once.

        This is for a group that does not report its processing, so that only its fetches and commits are known.
        """
        cursor, reads = self._cursor, self._ledger.reads
        remedy = f"Brokers cannot see processing: {how_to_report(cursor.group)}"
        # A plain commit may precede the processing that it covers. One in a transaction takes effect with the output.
        commits = cursor.commits
        is_atomic = commits.has_transactional and not commits.has_plain
        may_have_committed_early = commits.first_request_us is not None and commits.latest is not None and not is_atomic
        if may_have_committed_early and reads.members.was_interrupted(cursor, commits.first_request_us or 0):
            self._add_inconclusive(f"lost or replaced a member after a commit of {cursor.key}. {remedy}")
        if self._has_reset_past_deliveries():
            self._add_inconclusive(f"replaced a member, and the next one went to the end of {cursor.key}. {remedy}")
        # Even a transactional commit for records that a truncation removed also passes those that took their offsets.
        if is_atomic and (lost := self._lost_delivery()) and reads.members.was_interrupted(cursor, lost.time_us):
            self._add_inconclusive(
                f"lost or replaced a member after {cursor.key} reused offsets that it had read. {remedy}"
            )

        # After an abort, the application must do that work again. Without a new fetch, nothing shows that it did.
        fetched_again = Ranges(*(run.offsets for run in cursor.redeliveries))
        for producer_id, offset, _ in cursor.commits.aborts:
            is_committed = cursor.commits.latest is not None and offset < cursor.commits.latest.offset
            if is_committed and offset not in fetched_again and reads.commits_with(producer_id, cursor):
                self._add_inconclusive(
                    f"aborted a transaction and committed {cursor.key}@{offset} without a new fetch. {remedy}"
                )
        if self._counts["before_subscription"]:
            self._add_inconclusive(
                f"started {cursor.key} after {self._counts['before_subscription']:,} earlier records. {remedy}"
            )
        for again in self._second_fetches():
            self._add_inconclusive(f"may have fetched {cursor.key}@{again} twice. {remedy}", anomaly="group-repeat")

    def _has_reset_past_deliveries(self) -> bool:
        """Whether a new member began at the log end, so that no member finishes what its predecessor had fetched."""
        first_us = next((run.time_us for run in self._cursor.deliveries), None)
        resets = (change for change in self._progress.changes if change.is_new_owner and change.lookup == LATEST)
        return first_us is not None and any(change.time_us > first_us for change in resets)

    def _lost_delivery(self) -> RecordRange | None:
        """Return a fetch of records that were lost. A commit for them also passes the records that replace them."""
        logs = {appender: log for log, appender in self._progress.by_appender()}
        runs = (run for run in self._cursor.deliveries if run.appender in logs)
        return next((run for run in runs if not logs[run.appender].survives(run.appender, run.end - 1)), None)

    def _second_fetches(self) -> Iterator[int]:
        """Yield offsets that the group may have fetched twice, as examples for an inconclusive reason.

        One is its own first redelivery. The others are the first offsets that it has in common with a reader that has
        its client ID and no known group, because that reader may be one of this group's consumers.
        """
        cursor = self._cursor
        if cursor.redeliveries:
            yield cursor.redeliveries[0].first
        for other in (reader for reader in self._progress.same_id_readers if not reader.group):
            overlaps = (
                offsets & other.delivered.get(appender, Ranges()) for appender, offsets in cursor.delivered.items()
            )
            yield from (overlap.first for overlap in overlaps if overlap)

    def _add_inconclusive(self, reason: str, *, anomaly: str = "group-skip", is_pending: bool = False) -> None:
        """Record why an anomaly cannot be ruled out for this group. `is_pending`: waiting may still decide it."""
        cursor = self._cursor
        inconclusive = InconclusiveReason(
            f"group {shown(cursor.group)} {reason}",
            is_pending=is_pending,
            topic=cursor.key.topic,
            clients=self._clients,
            group=cursor.group,
        )
        self._evidence.findings.add_inconclusive(anomaly, inconclusive)
