"""aborted-never-read: a read_committed consumer never receives an aborted record."""

from __future__ import annotations

from fencepost.analysis.checks.client_invariant import ClientInvariant
from fencepost.analysis.checks.evidence import Evidence
from fencepost.analysis.checks.history import Finding
from fencepost.analysis.checks.subjects import Observations, Subject
from fencepost.base.trace.events import RecordConsumed
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionResolved


def _reported_reads(evidence: Evidence) -> Observations:
    """Consumers drop aborted records themselves, so only built-in workloads can give evidence."""
    if not any(select(evidence.trace, TransactionResolved)):
        return ()
    reads = select(evidence.trace, RecordConsumed)
    return ((one.time_us, 1) for one in reads if evidence.setting.client(one.node).isolation == "read_committed")


class AbortedNeverRead(ClientInvariant):
    """No consumer of committed records is given an aborted one, whenever it became known that it was."""

    name = "aborted-never-read"
    subject = Subject("read_committed record", _reported_reads)
    anomalies = ("aborted-read",)

    def concerns(self, finding: Finding) -> bool:
        """Other consumers may be given anything."""
        return self.setting.client(finding.process).isolation == "read_committed"
