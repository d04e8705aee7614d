"""aborted-never-read: a read_committed consumer never receives an aborted record, and no application processes one.

A built-in workload is exempt if its scenario gives it read_uncommitted. The user's application is not, because that is
the default of most clients, and forgetting to change it is the usual mistake.
"""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.remedies import how_to_report
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.invariants.client_invariant import ClientInvariant
from fencepost.analysis.invariants.coverage import consumption_in_scope
from fencepost.analysis.invariants.subjects import Observations, Subject
from fencepost.analysis.outcomes.accounting.processing import uncommitted
from fencepost.analysis.outcomes.counts import ShareGroupRecords
from fencepost.analysis.outcomes.evidence import Consumption, Evidence
from fencepost.analysis.outcomes.findings import Finding
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import probe_value
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import RecordConsumed
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionResolved

_EXEMPT = "processed aborted records, as read_uncommitted allows"


def _reported_reads(evidence: Evidence) -> Observations:
    """Yield the times and numbers of the records that consumers reported, which are this invariant's evidence.

    A fetch is no evidence, because clients filter aborted records themselves. Built-in consumers count only with
    read_committed and in a run with transactions, and users' groups only if they report their processing.
    """
    if any(select(evidence.trace, TransactionResolved)):
        seen: set[tuple[str, int, str]] = set()
        for traced in select(evidence.trace, RecordConsumed):
            client, event = evidence.setting.client(traced.node), traced.event
            assert isinstance(event, RecordConsumed)
            is_group_in_scope = evidence.scope.group in ("", client.group)
            is_in_scope = is_group_in_scope and evidence.scope.includes(event.topic, (traced.node,))
            record = event.topic, event.partition, event.value
            # A `final` record is from the read of all topics at the end of the run.
            is_read_back_again = event.final and record in seen
            # A probe is a record that the runner writes. It counts only if no other record was read, because it then
            # shows that the reader has passed the aborted ones.
            is_probe = event.value == probe_value(str(TopicPartition(event.topic, event.partition)))
            is_redundant = is_read_back_again or (is_probe and bool(seen))
            if client.isolation == "read_committed" and is_in_scope and not is_redundant:
                seen.add(record)
                yield traced.time_us, 1
    # A user's group has only a total for each partition, so all its records count at the time of the last delivery.
    for consumption in _user_groups(evidence):
        if _reports_processing(consumption):
            last_delivery_us, _ = consumption.times_us[-1]
            yield last_delivery_us, consumption.done + consumption.records.aborted


def _user_groups(evidence: Evidence) -> list[Consumption]:
    """Return the outcomes of the user's groups and of read_committed share groups, in topics with transactions."""
    topics = {batch.event.topic for batch in evidence.ledger.writes.batches if batch.event.transactional_id}
    parts = (part for part in consumption_in_scope(evidence) if part.topic in topics)
    return [part for part in parts if not part.is_built_in or part.is_filtered_by_broker]


def _reports_processing(part: Consumption) -> bool:
    """Whether it is known which records a group processed. A share group's acknowledgements say so."""
    return part.records.is_reported or isinstance(part.records, ShareGroupRecords)


def _extent(evidence: Evidence) -> str:
    """State what holds for the first reader in scope that is exempt or reports no processing, if there is one."""
    for part in consumption_in_scope(evidence):
        if part.is_built_in and part.records.aborted and not part.is_filtered_by_broker:
            return f"Group {shown(part.records.group)} {_EXEMPT}"
    for finding in evidence.findings.kept.get("aborted-read", ()):
        client = evidence.setting.client(finding.process)
        topic = "" if finding.partition is None else finding.partition.topic
        is_exempt = not finding.consumer_group and client.isolation != "read_committed"
        if is_exempt and not evidence.scope.group and evidence.scope.includes(topic, (finding.process,)):
            return f"Consumer {shown(finding.process)} {_EXEMPT}"
    group = next((part.records.group for part in _user_groups(evidence) if not _reports_processing(part)), None)
    return "" if group is None else f"Group {shown(group)} fetched no aborted record with read_uncommitted"


def _unfiltered_fetches(evidence: Evidence) -> Iterator[InconclusiveReason]:
    """Yield an inconclusive reason for each group that fetched an aborted record with read_uncommitted.

    Its client library passed the record on. This concerns only groups that do not report their processing, for which it
    is not known whether they processed it.
    """
    unreported = {
        (part.records.group, part.topic): part for part in _user_groups(evidence) if not _reports_processing(part)
    }
    # A cursor is one group's progress in one partition, and each of its deliveries is a run of fetched offsets.
    for cursor in evidence.cursors:
        if (part := unreported.get((cursor.group, cursor.key.topic))) is None:
            continue
        aborted = (
            offsets.start
            for run in cursor.deliveries
            if not run.committed_only
            for _, offsets, is_aborted in uncommitted(evidence, run.appender, Ranges(run.offsets))
            if is_aborted
        )
        if (offset := next(aborted, None)) is not None:
            fact = f"group {shown(cursor.group)} fetched the aborted {cursor.key}@{offset} with read_uncommitted"
            reason = f"{fact}. Brokers cannot see processing: {how_to_report(cursor.group)}"
            yield InconclusiveReason(reason, topic=part.topic, clients=part.clients, group=cursor.group)


class AbortedNeverRead(ClientInvariant):
    """No read_committed consumer receives an aborted record, even if the abort came later."""

    name = "aborted-never-read"
    subject = Subject("read_committed record", _reported_reads, extent=_extent)
    scopes = ("topic", "client", "group")
    anomalies = ("aborted-read", "share-aborted-read")

    def at_end(self, evidence: Evidence) -> None:
        """Also be inconclusive if a group received an aborted record, and does not report what it processes."""
        super().at_end(evidence)
        self.inconclusive += _unfiltered_fetches(evidence)

    def concerns(self, finding: Finding) -> bool:
        """Count what an application reported, and what a read_committed workload received."""
        return bool(finding.consumer_group) or self.setting.client(finding.process).isolation == "read_committed"
