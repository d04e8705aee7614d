"""The base class of invariants that rule out some anomalies of the client history."""

from __future__ import annotations

from typing import ClassVar

from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.history import Finding


class ClientInvariant(Invariant):
    """An invariant that holds if clients see none of its `anomalies`."""

    needs_insight = False
    anomalies: ClassVar[tuple[str, ...]]

    def concerns(self, finding: Finding) -> bool:
        """Whether a finding counts as a violation. By default, all do."""
        return True

    def at_end(self, evidence: Evidence) -> None:
        """Report the findings in order of time, and the doubts."""
        findings = evidence.findings
        kept = [finding for anomaly in self.anomalies for finding in findings.kept.get(anomaly, ())]
        for one in sorted(filter(self.concerns, kept), key=lambda finding: finding.time_us):
            record = one.partition, one.offset, str(one.value)
            clients = tuple(filter(None, (one.process, *one.owners)))
            owners = clients, one.consumer_group
            is_before_mark = one.origin is not None and one.offset + one.count <= one.origin.end_before(
                evidence.since_us
            )
            self.violated(
                Violation(one.time_us, one.message, *record, one.count, *owners, one.is_pending, is_before_mark)
            )
        self.doubts = [doubt for anomaly in self.anomalies for doubt in findings.doubts.get(anomaly, ())]
