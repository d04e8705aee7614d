"""every-send-answered: every send of a workload ends with an acknowledgement, an error or a timeout.

Liveness in the KIP-966 specification. It is checked at the end of a run in which the cluster recovered.
"""

from __future__ import annotations

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import each
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    RecordAcknowledged,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    Traced,
)
from fencepost.base.trace.faults import ClientFaulted


class EverySendAnswered(Invariant):
    """Every record has an outcome at the end. "unknown" counts as one: the client gave up."""

    name = "every-send-answered"
    subject = each("sent record", RecordSent)
    needs_read_back = True
    needs_insight = False

    def __init__(self) -> None:
        super().__init__()
        self._open: dict[tuple[str, str], Traced] = {}

    @property
    def handlers(self) -> Handlers:
        return {
            RecordSent.kind: self._on_sent,
            RecordAcknowledged.kind: self._on_outcome,
            RecordFailed.kind: self._on_outcome,
            RecordUnknown.kind: self._on_outcome,
            ClientFaulted.kind: self._on_client_faulted,
        }

    def _on_sent(self, traced: Traced, event: RecordSent) -> None:
        self._open[(traced.node, event.value)] = traced

    def _on_outcome(self, traced: Traced, event: RecordAcknowledged | RecordFailed | RecordUnknown) -> None:
        self._open.pop((traced.node, event.value), None)

    def _on_client_faulted(self, traced: Traced, event: ClientFaulted) -> None:
        if event.state in ("killed", "stopped"):  # a dead client learns no outcome
            self._open = {key: sent for key, sent in self._open.items() if key[0] != event.client}

    def at_end(self, evidence: Evidence) -> None:
        """Report each send that still has no outcome."""
        for (node, value), sent in self._open.items():
            if node in evidence.stalled:
                continue  # `clients-recover` reports it
            event = sent.event
            assert isinstance(event, RecordSent)
            where = TopicPartition(event.topic, event.partition)
            message = f"{value} was sent by {node} to {where} and got no response"
            self.violated(Violation(sent.time_us, message, where, value=value))
