"""The outcome of each record of a built-in workload.

The ledger decides what became of a batch: whether it is stored, removed, blocked or lost. But it has only the brokers'
word, and knows only the first record of each batch. A workload also reports every value that it sent and received, and
comparing those shows what no broker can trace:

    a value that the read-back lacks, or has twice, whatever the brokers claim
    two values at one offset
    the order in which a producer was given its records
    what a consumer's library returned: an aborted record, a gap, or an earlier offset

Apache Kafka's brokers are not traced. There the history checker finds every anomaly, and the configuration explains it.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.ledger import Ledger, LedgerBatch
from fencepost.analysis.outcomes.accounting.logs import Counts, LogAccounting
from fencepost.analysis.outcomes.checker import HistoryOperation, HistoryReport, reads, writes
from fencepost.analysis.outcomes.checker.operations import FAIL, OK
from fencepost.analysis.outcomes.checker.versions import Versions
from fencepost.analysis.outcomes.counts import LogOutcome
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.explanations import REMOVALS, Explain
from fencepost.analysis.outcomes.findings import REORDERINGS, Finding, Findings, Value
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import is_probe
from fencepost.base.trace.events import TopicDeleted
from fencepost.base.trace.selection import select

_MISSING = ("unseen", "vanished", "lost-write")
_SAME_IN_ANY_TOPIC = ("removed", "blocked", "aborted-read", "group-repeat")
_OUTCOMES: dict[str, LogOutcome] = {"unseen": "lost", "vanished": "lost", "removed": "removed", "blocked": "blocked"}
_OUTCOME_TEXTS: dict[LogOutcome, str] = {"removed": "was deleted later", "blocked": "is stored, but cannot be read"}


def compare_reports(
    evidence: Evidence, operations: list[HistoryOperation], versions: Versions, logs: LogAccounting, incarnation: int
) -> Iterator[Finding]:
    """Yield findings where the values that Fencepost's own clients sent and received in an incarnation disagree.

    The values show only that a record is missing. The brokers' trace (the ledger) then says whether it was lost,
    removed on purpose, or is stored where no consumer can reach it (blocked).
    """
    missing, others = Findings(), Findings()
    writes.lost_writes(versions, missing)
    # These two checks need a final read of the logs.
    if evidence.read_back or any(order.final_read_at for order in versions.values()):
        writes.unseen(versions, missing)
        writes.vanished(versions, missing)
    for finding in (replace(finding, incarnation=incarnation) for finding in missing.all()):
        yield from _with_outcome(finding, _missing_value_outcome(evidence.ledger, versions, logs, finding))
    writes.inconsistent_offsets(versions, others)
    writes.duplicates(versions, others, needs_sender=True)
    writes.aborted_reads(versions, operations, others)
    reads.poll_orders(versions, operations, others)
    for finding in _send_orders(evidence.ledger, operations, versions, incarnation):
        others.add(finding)
    for finding in (replace(finding, incarnation=incarnation) for finding in others.all()):
        if not _has_cleaned_original(evidence.ledger, finding):
            yield finding


def _send_orders(
    ledger: Ledger, operations: list[HistoryOperation], versions: Versions, incarnation: int | None
) -> list[Finding]:
    """Compare the order of sending with the offsets that clients saw, and with those that the log kept.

    They differ after a loss: later records reuse the lost offsets, and a retry stores a lost record at another one.
    """

    def is_lost(partition: str, value: Value, offset: int) -> bool:
        if offset in versions[partition].final_read_at:
            return versions[partition].final_read_at[offset] != value
        record = Finding("vanished", "", partition, offset, value, "", 0, incarnation=incarnation)
        batches = batches_of(ledger, versions, record, offset)
        return bool(batches) and not any(batch.survives for batch in batches)

    def stored_rank(partition: str, value: Value) -> int:
        seen = versions[partition]
        if value not in seen.offset_of:
            return -1
        offsets = seen.duplicate_offsets.get(value) or [seen.offset_of[value]]
        kept = [offset for offset in offsets if not is_lost(partition, value, offset)]
        return seen.rank_of_offset[min(kept)] if kept else -1

    as_seen, as_stored = Findings(), Findings()
    writes.send_orders(versions, operations, as_seen)
    if not as_seen.kept and not any(seen.duplicate_offsets for seen in versions.values()):
        return []
    writes.send_orders(versions, operations, as_stored, stored_rank)
    findings = [replace(finding, involves_lost_record=finding.anomaly in REORDERINGS) for finding in as_seen.all()]
    findings += [finding for finding in as_stored.all() if finding.anomaly in REORDERINGS]
    # For a record that is out of order in both respects, keep the finding about the stored order.
    return list({(finding.anomaly, finding.key, finding.value): finding for finding in findings}.values())


def history_findings(evidence: Evidence, history: HistoryReport, explain: Explain) -> Iterator[Finding]:
    """Yield the findings of a run whose brokers were not traced, and note those that are inconclusive instead.

    A recreated topic reuses its offsets, and a late broker still writes to the old one. Nothing shows which of the two
    had a record, or whether a later record with its key has made it obsolete.
    """
    deleted = {deletion.event.topic for deletion in select(evidence.trace, TopicDeleted)}
    recreated = [topic for topic in sorted(deleted) if evidence.ledger.timeline.model.partition_count(topic)]
    doubted = [("vanished", topic) for topic in recreated if evidence.setting.topic(topic).is_compacted]
    for finding in _classified(evidence, history, explain, deleted):
        if finding.partition.topic in recreated and finding.anomaly not in _SAME_IN_ANY_TOPIC:
            doubted.append((finding.anomaly, finding.partition.topic))
        else:
            yield finding
    for anomaly, topic in dict.fromkeys(doubted):
        reason = f"{topic} was created again, and these brokers do not show which of the two topics had a record"
        evidence.findings.add_inconclusive(anomaly, InconclusiveReason(reason, topic=topic))


def _classified(
    evidence: Evidence, history: HistoryReport, explain: Explain, deleted_topics: set[str]
) -> Iterator[Finding]:
    """Yield the findings of a history, with the outcome of each missing record.

    A missing record is lost, unless it is `blocked` behind its partition's last stable offset, or was `removed` on
    purpose. The order of sends is compared as with traced brokers. Other findings pass through unchanged.
    """
    findings = [finding for finding in history.findings.all() if finding.anomaly not in REORDERINGS]
    orders = _send_orders(evidence.ledger, history.history, history.versions, None)
    # Without the brokers' trace, the records of a deleted topic look lost, which would excuse their order.
    findings += [
        replace(finding, involves_lost_record=False) if finding.partition.topic in deleted_topics else finding
        for finding in orders
        if finding.anomaly in REORDERINGS
    ]
    for finding in findings:
        is_missing = finding.anomaly in _MISSING
        blocked = evidence.blocked.get(finding.partition)
        if is_missing and blocked is not None and finding.value in blocked.values:
            yield from _with_outcome(finding, "blocked")
            continue
        cause = explain(finding) if is_missing else None
        yield from _with_outcome(finding, "removed" if cause is not None and cause.code in REMOVALS else "lost")


def batches_of(ledger: Ledger, versions: Versions, finding: Finding, offset: int) -> list[LedgerBatch]:
    """Return the batches that may have held a finding's record at an offset: one, if it was acknowledged there.

    After a truncation, several leaders may have appended a batch at the same offset. These candidates are narrowed down
    by the final read of the log (the read-back), and by the client and the times of the record's send.
    """
    candidates = ledger.writes.at(finding.partition, offset, finding.incarnation)
    # A finding about a user's client names its batch. If that batch is not at this offset, as for the second copy of a
    # duplicate, take the latest batch there.
    if finding.batch is not None:
        return [finding.batch] if finding.batch in candidates else candidates[-1:]
    seen_in_partition = versions[finding.key]
    was_read_back_there = seen_in_partition.final_read_at.get(offset) == finding.value
    if was_read_back_there:
        candidates = [batch for batch in candidates if batch.survives and batch.log.removal is None]
    sender = seen_in_partition.senders.get(finding.value)
    if sender is None:
        return candidates

    # The record cannot be in a batch from before it was sent. Prefer the batches of its own client.
    candidates = [batch for batch in candidates if batch.appended_us >= sender.invoked_us]
    candidates = [batch for batch in candidates if batch.event.client == sender.process] or candidates
    acknowledged = [
        batch for batch in candidates if batch.acknowledged_us is not None and batch.appended_us <= sender.ended_us
    ]
    was_acknowledged_there = (finding.key, finding.value, offset) in sender.sends
    if acknowledged and was_acknowledged_there:
        return [max(acknowledged, key=lambda batch: batch.appended_us)]
    return candidates


def _missing_value_outcome(ledger: Ledger, versions: Versions, logs: LogAccounting, finding: Finding) -> LogOutcome:
    """Return what became of a value that a client missed, according to the brokers' trace (the ledger).

    The value is looked up at the offset where it was acknowledged, or else first seen. It is `removed` if it was
    deleted on purpose, `blocked` if it is committed but a consumer cannot reach it, and otherwise `lost`.
    """
    seen_in_partition = versions[finding.key]
    sender = seen_in_partition.senders.get(finding.value)
    acknowledged_at = -1
    if sender is not None:
        _, _, acknowledged_at = sender.sends[0]  # a built-in producer sends one record at a time
    offset = acknowledged_at if acknowledged_at >= 0 else finding.offset
    batches = batches_of(ledger, versions, finding, offset) if offset >= 0 else []
    if not batches or not batches[0].survives:  # any later batch at that offset has other records
        return "lost"
    batch = batches[0]
    # A transactional record is lost if no read_committed consumer will get it, although it was not aborted.
    if logs.has_lost_marker(batch) or ledger.transactions.absence(batch, is_final=True) == "gone":
        return "lost"
    if not logs.is_removed(batch, offset):  # it should still be in the log, and yet the client missed it
        return "blocked" if logs.is_blocked(batch) and ledger.transactions.is_visible(batch) else "lost"
    # The record was deleted on purpose. But the read-back must still have returned any other copy of it.
    for other_offset in seen_in_partition.duplicate_offsets.get(finding.value, ()):
        copies = batches_of(ledger, versions, finding, other_offset) if other_offset != offset else []
        if copies and copies[0].survives and not logs.is_removed(copies[0], other_offset):
            return "lost"
    return "removed"


def _with_outcome(finding: Finding, outcome: LogOutcome) -> Iterator[Finding]:
    """Yield a finding unchanged if its record is lost, or else as the anomaly `removed` or `blocked`.

    A record that is not lost gets a finding only if it was acknowledged.
    """
    if outcome == "lost":
        yield finding
    elif finding.acknowledged:
        message = f"{finding.value} was acknowledged to {finding.process} and {_OUTCOME_TEXTS[outcome]}"
        yield replace(finding, anomaly=outcome, message=message)


def _has_cleaned_original(ledger: Ledger, finding: Finding) -> bool:
    """Whether a record seems overtaken only because its first copy was compacted or deleted before any client saw it.

    For example, a retry stores `a b a b`, and compaction leaves `b a b`. The finding then has `offset` 1 for the
    overtaker, and `previous` 2 for the record that seems late. But a record's first offset decides its order.
    """
    if finding.anomaly != "nonmonotonic-send":
        return False
    for copy in ledger.writes.at(finding.partition, finding.previous, finding.incarnation):
        for original in copy.attempts if copy.survives else ():
            if isinstance(original, LedgerBatch) and original.log is copy.log:
                offset = original.event.base_offset + finding.previous - copy.event.base_offset
                if offset in original.offsets and offset < finding.offset and original.is_cleaned(offset):
                    return True
    return False


def count_workloads(evidence: Evidence, by_partition: Versions, counts: Counts) -> None:
    """Add the outcome of each record that one of Fencepost's own producers (a workload) sent to its topic's counts.

    A value that the final read of the log returned is stored. Any other has the outcome of its finding, or else one by
    how its send ended. An extra copy of a value counts as another record.
    """

    def findings_of_workloads(anomaly: str) -> Iterator[Finding]:
        """The findings with a batch come from the brokers' trace, and are about other clients' records."""
        return (finding for finding in evidence.findings.kept.get(anomaly, ()) if finding.batch is None)

    outcome_by_finding = {
        (finding.key, finding.value): outcome
        for anomaly, outcome in _OUTCOMES.items()
        for finding in findings_of_workloads(anomaly)
        if finding.acknowledged
    }
    for partition_name, versions in by_partition.items():
        partition = TopicPartition.parse(partition_name)
        sent = versions.senders
        if evidence.ledger.clients.workloads.probe_counts:
            sent = {value: send for value, send in sent.items() if not is_probe(value)}
        unread = sent.keys() - versions.values_in_final_read.keys()
        topic_counts = counts[partition.topic]
        topic_counts["stored"] += len(sent) - len(unread)
        for value in unread:
            outcome_of_finding = outcome_by_finding.get((partition_name, value))
            outcome = outcome_of_finding or _unread_outcome(evidence, partition, versions.senders[value])
            evidence.unread_outcomes[partition, value] = outcome
            topic_counts[outcome] += 1
    for duplicate in findings_of_workloads("duplicate"):
        is_read_back = duplicate.again_at in by_partition[duplicate.key].final_read_at
        counts[duplicate.partition.topic]["stored" if is_read_back else "removed"] += 1


def _unread_outcome(evidence: Evidence, partition: TopicPartition, send: HistoryOperation) -> LogOutcome:
    """Return the outcome of a sent record that the final read of the log did not return, and that has no finding."""
    is_transactional = evidence.setting.client(send.process).transactional
    if send.outcome == FAIL:
        return "aborted" if is_transactional else "rejected"
    timeline = evidence.ledger.timeline
    was_partition_read = evidence.read_back or partition in evidence.stable_offsets
    if not was_partition_read:
        is_waiting_for_leader = send.outcome == OK and timeline.model.leader(partition) is None
        return "blocked" if is_waiting_for_leader else "unknown"
    if send.outcome == OK:
        # After a complete read, an acknowledged record that is missing has a finding, unless compaction removed it.
        return "removed" if evidence.read_back else "unknown"

    # Its producer never learned the outcome. Its absence shows that it was not stored, unless something else hides it.
    logs = timeline.logs.get(partition, ())
    was_deleted_or_compacted = any(log.deletions or log.removal or log.compacted_below for log in logs)
    has_open_transaction = evidence.stable_offsets.get(partition, 0) < evidence.high_watermarks.get(partition, 0)
    if was_deleted_or_compacted or has_open_transaction:
        return "unknown"
    return "aborted" if is_transactional else "dropped"
