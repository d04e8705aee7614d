"""Chooses the source of what clients did: their histories where those are complete, and inference elsewhere."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.inference.aborts import reported_before_abort
from fencepost.analysis.clients.inference.final_logs import FinalLogs
from fencepost.analysis.clients.inference.order import overtaken_records
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.clients.overtaken import Overtaken
from fencepost.analysis.clients.recorded.cursors import RecordedCursors
from fencepost.analysis.clients.recorded.run import RecordedRun
from fencepost.analysis.clients.recorded.sends import SentRecords
from fencepost.analysis.logs.timeline import PartitionLog
from fencepost.analysis.outcomes.accounting.groups import group_cursors
from fencepost.analysis.outcomes.evidence import Evidence


def with_client_activity(evidence: Evidence) -> Evidence:
    """Return the evidence with its `sent`, `overtaken`, `cursors` and `before_abort`."""
    histories, cursors = evidence.ledger.histories, group_cursors(evidence.ledger)
    if histories.instances:
        recorded = RecordedCursors(_recorded_run(evidence))
        cursors = [recorded.of(cursor) or cursor for cursor in cursors]
    sent = SentRecords(histories.sends.values(), evidence.records)
    logs = FinalLogs(evidence.ledger, evidence.observed, evidence.records, evidence.since_us)
    overtaken = list(_overtaken(evidence, sent, logs))
    before_abort = {cursor: reported_before_abort(logs, cursor) for cursor in cursors}
    return replace(evidence, sent=sent, overtaken=overtaken, cursors=cursors, before_abort=before_abort)


def _recorded_run(evidence: Evidence) -> RecordedRun:
    return RecordedRun(
        ledger=evidence.ledger,
        trace=evidence.trace,
        records=evidence.records,
        since_us=evidence.since_us,
        time_us=evidence.time_us,
        is_running=evidence.is_running,
        add_inconclusive=evidence.findings.add_inconclusive,
    )


def _overtaken(evidence: Evidence, sent: SentRecords, logs: FinalLogs) -> Iterator[Overtaken]:
    """Yield the records that are out of order: first by the histories, then by inference for the other batches."""
    visible = list(filter(evidence.ledger.transactions.is_visible, evidence.observed))
    by_log: defaultdict[PartitionLog, list[LedgerBatch]] = defaultdict(list)
    if evidence.ledger.histories.sends:
        for batch in visible:
            by_log[batch.log].append(batch)
    for batches in by_log.values():
        yield from sent.overtaken(sorted(batches, key=lambda batch: batch.event.base_offset))
    yield from sent.possible_resends()
    uncovered = {(batch.event.client, batch.log.key) for batch in visible if not sent.covers(batch)}
    for late in overtaken_records(logs, uncovered):
        if not (sent.covers(late.batch) and sent.covers(late.overtaker)):
            needs_history = evidence.is_running and not late.batch.is_confirmed
            remedy = remedies.WATCH_PRODUCER if needs_history else remedies.READ_BACK
            yield replace(late, uncertainty=f"{late.uncertainty}. {remedy}") if late.uncertainty else late
