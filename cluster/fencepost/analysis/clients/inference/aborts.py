"""Finds the reports that an abort may have undone, if no history shows which work was part of its transaction.

A record that was reported before the group's producer aborted is inconclusive, unless the next commit has the same
output. A later report of that record decides only `worked-at-least-once`.
"""

from __future__ import annotations

from collections import Counter

from fencepost.analysis.clients.cursor import Abort, BeforeAbort, ReadCursor
from fencepost.analysis.clients.inference.final_logs import FinalLogs
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.transactions import is_carried_over


def reported_before_abort(logs: FinalLogs, cursor: ReadCursor) -> BeforeAbort:
    """Return the offsets that the aborts of a group's producers leave uncertain."""
    reported, possibly_undone = Ranges(), Ranges()
    for abort in _unrecorded_aborts(logs, cursor):
        earlier = (report.offset for report in cursor.first_reports if report.time_us <= abort.time_us)
        offsets = Ranges.of(earlier).within(abort.offset)
        reported |= offsets
        offsets -= Ranges(*(run.offsets for run in cursor.repeats if run.time_us > abort.time_us))
        if offsets and not _is_written_again(logs, cursor, abort):
            possibly_undone |= offsets
    return BeforeAbort(reported, possibly_undone)


def _unrecorded_aborts(logs: FinalLogs, cursor: ReadCursor) -> list[Abort]:
    aborts = [abort for abort in cursor.commits.aborts if logs.ledger.reads.commits_with(abort.producer_id, cursor)]
    if not aborts:
        return []
    writers = {batch.event.producer_id for batch in logs.observed}
    if cursor.is_recorded:
        writers -= {batch.event.producer_id for batch in logs.observed if batch.is_confirmed}
    return [abort for abort in aborts if abort.producer_id in writers]


def _is_written_again(logs: FinalLogs, cursor: ReadCursor, abort: Abort) -> bool:
    """Whether the group's next commit came with the aborted output. Other input can have equal output."""
    commit_us = next(
        (commit.time_us for commit in cursor.commits.since_mark if commit.time_us > abort.time_us), abort.time_us
    )
    own = [batch for batch in logs.observed if batch.event.producer_id == abort.producer_id]
    last = max((batch.transaction for batch in own if batch.appended_us <= abort.time_us), default=-1)
    aborted: Counter[object] = Counter()
    committed: Counter[object] = Counter()
    for batch in own:
        records = ((batch.event.topic, record.key, record.value) for record in logs.records.get(batch, ()))
        if not logs.ledger.transactions.is_visible(batch):
            aborted.update(records if batch.transaction == last else ())
        elif abort.time_us < batch.appended_us <= commit_us:
            committed.update(records)
    has_new_input = any(abort.time_us < report.time_us < commit_us for report in cursor.first_reports)
    return bool(aborted) and (is_carried_over(aborted, committed) if has_new_input else aborted <= committed)
