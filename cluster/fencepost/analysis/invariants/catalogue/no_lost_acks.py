"""no-lost-acks: every acknowledged record is still in the log at the end.

Kafka guarantees this for acks=all "as long as at least one in sync replica is alive". A scenario may expect a
violation, for example to demonstrate acks=1. Jepsen calls the anomaly "unseen".

A record that retention, compaction or an operator removed is not lost, nor is one behind an open transaction.
"""

from __future__ import annotations

from fencepost.analysis.invariants.client_invariant import ClientInvariant
from fencepost.analysis.invariants.invariant import Violation
from fencepost.analysis.invariants.subjects import ACKNOWLEDGED
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.findings import Finding


class NoLostAcks(ClientInvariant):
    """Every acknowledged value is in its partition's read-back, or may have been compacted."""

    name = "no-lost-acks"
    subject = ACKNOWLEDGED
    scopes = ("topic", "client")
    anomalies = ("unseen", "vanished")
    needs_read_back = True

    def may_have_happened(self, violation: Violation, start_us: int, end_us: int) -> bool:
        """Whether a loss may belong to a period. It has the time of the acknowledgement, which came first."""
        return violation.time_us <= end_us

    def probe_findings(self, evidence: Evidence) -> list[Finding]:
        """Return the lost probes. The cluster acknowledged them like any other record."""
        return [own for own in evidence.findings.of_probes if own.anomaly in self.anomalies and self.concerns(own)]

    def concerns(self, finding: Finding) -> bool:
        """Count only acknowledged values. A vanished value may never have been acknowledged."""
        return finding.acknowledged
