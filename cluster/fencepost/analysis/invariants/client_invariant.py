"""The base class of invariants that rule out some anomalies of the client history."""

from __future__ import annotations

from typing import ClassVar

from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.findings import Finding


class ClientInvariant(Invariant):
    """An invariant that holds if clients see none of its `anomalies`."""

    needs_insight = False
    anomalies: ClassVar[tuple[str, ...]]

    def concerns(self, finding: Finding) -> bool:
        """Whether a finding counts as a violation. By default, all do."""
        return True

    def probe_findings(self, evidence: Evidence) -> list[Finding]:
        """Return the findings about probes that violate it, although they are in no count. By default, none do."""
        return []

    def at_end(self, evidence: Evidence) -> None:
        """Report each finding of the anomalies that this invariant forbids, such as a lost record, in order of time.

        The reasons why one of those anomalies could not be ruled out become the reasons for an inconclusive result.
        """
        findings = evidence.findings
        kept = [finding for anomaly in self.anomalies for finding in findings.kept.get(anomaly, ())]
        for finding in sorted(filter(self.concerns, kept), key=lambda finding: finding.time_us):
            self.violated(_violation(finding, evidence.since_us))
        for finding in self.probe_findings(evidence):
            self.violations.append(_violation(finding, evidence.since_us))
        self.inconclusive = [reason for anomaly in self.anomalies for reason in findings.inconclusive.get(anomaly, ())]


def _violation(finding: Finding, mark_us: int) -> Violation:
    """Convert a finding, which is an anomaly in some consecutive records, to a violation.

    `mark_us` is when the current test began on a cluster that tests share. If the leader that appended the finding's
    records (its `appender`) had all of them by then, they belong to an earlier test.
    """
    end_offset = finding.offset + finding.count
    return Violation(
        time_us=finding.time_us,
        message=finding.message,
        partition=finding.partition,
        offset=finding.offset,
        value=str(finding.value),
        count=finding.count,
        clients=tuple(filter(None, (finding.process, *finding.owners))),
        group=finding.consumer_group,
        is_pending=finding.is_pending,
        is_before_mark=finding.appender is not None and end_offset <= finding.appender.end_before(mark_us),
    )
