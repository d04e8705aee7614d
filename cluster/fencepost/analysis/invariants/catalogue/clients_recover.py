"""clients-recover: every workload makes progress again after the faults are healed.

A client library can stall permanently although the cluster is healthy (for example aio-libs/aiokafka#1017).
"""

from __future__ import annotations

from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import Subject
from fencepost.analysis.outcomes.evidence import Evidence


class ClientsRecover(Invariant):
    """Report the workloads that the runner found stalled."""

    name = "clients-recover"
    subject = Subject("workload", lambda evidence: [(evidence.time_us, len(evidence.workloads))])
    needs_read_back = True
    needs_insight = False

    def at_end(self, evidence: Evidence) -> None:
        """Report each stalled workload."""
        for client, reason in evidence.stalled.items():
            self.violated(Violation(evidence.time_us, f"{client} did not recover: {reason}"))
