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
    """Return the offsets that a group had reported and not yet committed when one of its producers aborted.

    The application reported these records as processed, but the abort discarded the output of its transaction, which
    may have included their results. Such work is possibly undone, unless the record was reported again or the aborted
    output was committed later.
    """
    reported, possibly_undone = Ranges(), Ranges()
    for abort in _unrecorded_aborts(logs, cursor):
        earlier = (report.offset for report in cursor.first_reports if report.time_us <= abort.time_us)
        uncommitted = Ranges.of(earlier).within(first=abort.offset)  # the group had committed those below
        reported |= uncommitted
        reported_again = Ranges(*(repeat.offsets for repeat in cursor.repeats if repeat.time_us > abort.time_us))
        not_repeated = uncommitted - reported_again
        if not_repeated and not _is_written_again(logs, cursor, abort):
            possibly_undone |= not_repeated
    return BeforeAbort(reported, possibly_undone)


def _unrecorded_aborts(logs: FinalLogs, cursor: ReadCursor) -> list[Abort]:
    """Return the aborts that may have discarded a group's output, and that no producer's recorded calls explain.

    The producer must have sent the group's offsets with its transactions, and must have written records.
    """
    aborts = [abort for abort in cursor.commits.aborts if logs.ledger.reads.commits_with(abort.producer_id, cursor)]
    if not aborts:
        return []
    writers = {batch.event.producer_id for batch in logs.observed}
    # A confirmed batch shows that its producer's calls were recorded. If the consumers' calls were too, those calls
    # show which work each transaction had, so that producer is left out.
    if cursor.is_recorded:
        writers -= {batch.event.producer_id for batch in logs.observed if batch.is_confirmed}
    return [abort for abort in aborts if abort.producer_id in writers]


def _is_written_again(logs: FinalLogs, cursor: ReadCursor, abort: Abort) -> bool:
    """Whether the producer wrote the output of an aborted transaction again before the group's next commit.

    If so, the abort has cost no results, although the application did not report its input as processed again. Records
    are compared by topic, key and value.
    """
    later_commits_us = (commit.time_us for commit in cursor.commits.since_mark if commit.time_us > abort.time_us)
    next_commit_us = next(later_commits_us, abort.time_us)
    batches = [batch for batch in logs.observed if batch.event.producer_id == abort.producer_id]
    aborted_transaction = max(
        (batch.transaction for batch in batches if batch.appended_us <= abort.time_us), default=-1
    )

    aborted: Counter[object] = Counter()
    committed: Counter[object] = Counter()
    for batch in batches:
        contents = ((batch.event.topic, record.key, record.value) for record in logs.records.get(batch, ()))
        if logs.ledger.transactions.is_visible(batch):
            if abort.time_us < batch.appended_us <= next_commit_us:
                committed.update(contents)
        elif batch.transaction == aborted_transaction:
            aborted.update(contents)
    if not aborted:  # none of its records was found on disk, so there is nothing to compare
        return False

    # The committed output must include all of the aborted output. If the group has processed new input since the abort,
    # a match could also come from that input. So `is_carried_over` also requires further output, for the new input,
    # and no two equal records, which would show that different inputs can give the same output.
    has_new_input = any(abort.time_us < report.time_us < next_commit_us for report in cursor.first_reports)
    return is_carried_over(aborted, committed) if has_new_input else aborted <= committed
