"""share-no-record-skipped: a share group passes a record only by accepting or rejecting it, or at the delivery limit.

It concerns the records that are still in the log, between the group's first and latest start offsets. Later records are
lag. `worked-at-least-once` is stricter: it also fails for a record that reached the delivery limit or was deleted.
"""

from __future__ import annotations

from fencepost.analysis.invariants.client_invariant import ClientInvariant
from fencepost.analysis.invariants.coverage import consumption_in_scope
from fencepost.analysis.invariants.subjects import Observations, Subject, spread
from fencepost.analysis.outcomes.counts import ShareGroupRecords
from fencepost.analysis.outcomes.evidence import Evidence


def _passed_records(evidence: Evidence) -> Observations:
    """Yield the times and numbers of the records that share groups have finished, archived or skipped."""
    for part in consumption_in_scope(evidence):
        if isinstance(part.records, ShareGroupRecords):
            yield from spread(part.records.done + part.records.archived + part.records.skipped, part.times_us)


class ShareNoRecordSkipped(ClientInvariant):
    """A share group's start offset passes no record that is unfinished."""

    name = "share-no-record-skipped"
    subject = Subject("share group record", _passed_records)
    scopes = ("topic", "group")
    anomalies = ("share-skip",)
    needs_insight = True
    needs_read_back = True
