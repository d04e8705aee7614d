"""every-send-answered: every send of a workload ends with an acknowledgement, an error or a timeout.

Liveness in the KIP-966 specification. It is checked at the end of a run in which the cluster recovered.
"""

from __future__ import annotations

from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import each
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.trace.events import (
    RecordSent,
)


class EverySendAnswered(Invariant):
    """Every record has an outcome at the end. "unknown" counts as one: the client gave up."""

    name = "every-send-answered"
    subject = each("sent record", RecordSent)
    needs_read_back = True
    needs_insight = False

    def at_end(self, evidence: Evidence) -> None:
        """Report each send of a built-in producer that still has no outcome at the end of the run.

        A client whose process a fault has ended has no pending sends. One without a `record` is a call that still
        blocks.
        """
        for name, workload in evidence.ledger.clients.workloads.clients.items():
            if name in evidence.stalled:
                continue  # it never recovered from the faults, which `clients-recover` reports
            for send in workload.pending.values():
                if send.record is not None:
                    message = f"{send.record.value} was sent by {name} to {send.partition} and got no response"
                    self.violated(Violation(send.queued_us, message, send.partition, value=send.record.value))
