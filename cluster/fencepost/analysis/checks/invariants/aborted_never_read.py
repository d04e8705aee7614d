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
    """Return the reads of built-in workloads, the only evidence, because clients filter aborted records themselves."""
    if not any(select(evidence.trace, TransactionResolved)):
        return ()
    reads = select(evidence.trace, RecordConsumed)
    return ((one.time_us, 1) for one in reads if evidence.setting.client(one.node).isolation == "read_committed")


class AbortedNeverRead(ClientInvariant):
    """No read_committed consumer receives an aborted record, even if the abort came later."""

    name = "aborted-never-read"
    subject = Subject("read_committed record", _reported_reads)
    anomalies = ("aborted-read",)

    def concerns(self, finding: Finding) -> bool:
        """Count only read_committed consumers. Others may receive aborted records."""
        return self.setting.client(finding.process).isolation == "read_committed"
