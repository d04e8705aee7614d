"""Chooses the source of what clients did: their histories where those are complete, and inference elsewhere."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.cursor import BeforeAbort, ReadCursor
from fencepost.analysis.clients.inference.aborts import reported_before_abort
from fencepost.analysis.clients.inference.final_logs import FinalLogs
from fencepost.analysis.clients.inference.order import overtaken_records
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.clients.overtaken import Overtaken
from fencepost.analysis.clients.recorded.cursors import RecordedCursors
from fencepost.analysis.clients.recorded.run import RecordedRun
from fencepost.analysis.clients.recorded.sends import SentRecords
from fencepost.analysis.logs.timeline import PartitionLog


class ClientActivity(NamedTuple):
    """What the users' clients sent and how far their groups got, each from the best source."""

    sent: SentRecords
    overtaken: Sequence[Overtaken]
    cursors: Sequence[ReadCursor]
    before_abort: Mapping[ReadCursor, BeforeAbort]


def client_activity(run: RecordedRun, observed: Sequence[LedgerBatch], cursors: Sequence[ReadCursor]) -> ClientActivity:
    """Return the activity of a run. `observed` and `cursors` are the batches and the progress that the brokers saw.

    Where clients recorded their own calls, those histories replace what was inferred from their requests. The result
    has the call behind each stored record, the records that are out of order, each group's progress, and the offsets
    that it had reported as processed before a transaction was aborted.
    """
    histories = run.ledger.histories
    if histories.instances:
        recorded = RecordedCursors(run)
        cursors = [recorded.of(cursor) or cursor for cursor in cursors]
    sent = SentRecords(histories.sends.values(), run.records)
    logs = FinalLogs(run.ledger, observed, run.records, run.since_us)
    overtaken = list(_overtaken(run, observed, sent, logs))
    before_abort = {cursor: reported_before_abort(logs, cursor) for cursor in cursors}
    return ClientActivity(sent, overtaken, cursors, before_abort)


def _overtaken(
    run: RecordedRun, observed: Sequence[LedgerBatch], sent: SentRecords, logs: FinalLogs
) -> Iterator[Overtaken]:
    """Yield the records that are stored after one that their producer sent later, or that may be.

    The histories come first, which are the calls that producers recorded themselves. They show the order of sending,
    and which records may be late resends of a failed send.

    A batch is covered if the histories give the order of all its records. Elsewhere, the order is inferred from the
    requests that brokers saw. If that is uncertain, the result gets advice: to record the producer's calls, if the
    cluster is running and no history has the batch's acknowledgement, and otherwise to read the topic back.
    """
    visible = list(filter(run.ledger.transactions.is_visible, observed))
    by_log: defaultdict[PartitionLog, list[LedgerBatch]] = defaultdict(list)
    if run.ledger.histories.sends:
        for batch in visible:
            by_log[batch.log].append(batch)
    for batches in by_log.values():
        yield from sent.overtaken(sorted(batches, key=lambda batch: batch.event.base_offset))
    yield from sent.possible_resends()
    uncovered = {(batch.event.client, batch.log.key) for batch in visible if not sent.covers(batch)}
    for late in overtaken_records(logs, uncovered):
        if not (sent.covers(late.batch) and sent.covers(late.overtaker)):
            needs_history = run.is_running and not late.batch.is_confirmed
            remedy = remedies.WATCH_PRODUCER if needs_history else remedies.READ_BACK
            yield replace(late, uncertainty=f"{late.uncertainty}. {remedy}") if late.uncertainty else late
