"""read-committed-below-lso: a read_committed consumer receives no record of an open transaction.

Such a consumer must not receive a transactional record before its producer has requested a commit or an abort, because
every transaction below the last stable offset is decided.
"""

from __future__ import annotations

from fencepost.analysis.checks.invariant import Invariant, Violation
from fencepost.analysis.checks.subjects import COMMITTED_READS
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.events import RecordConsumed, RecordSent, Traced
from fencepost.base.trace.transactions import TransactionDecided


class ReadCommittedBelowLso(Invariant):
    """No read_committed consumer receives a record before its producer has decided the transaction."""

    name = "read-committed-below-lso"
    subject = COMMITTED_READS
    kinds = (TransactionDecided.kind, RecordConsumed.kind, RecordsFetched.kind, RecordSent.kind)
    needs_insight = False

    def __init__(self) -> None:
        super().__init__()
        self._decided: set[str] = set()
        self._sent: set[str] = set()

    def on_event(self, traced: Traced) -> None:
        """Track decided transactions, and check each fetch and consumed record."""
        event = traced.event
        if isinstance(event, TransactionDecided):
            self._decided.add(f"{event.transactional_id}.{event.attempt}")
        elif isinstance(event, RecordSent):
            self._sent.add(event.value)
        elif isinstance(event, RecordsFetched):
            if event.committed_only and event.last_offset >= event.last_stable_offset:
                partition = TopicPartition(event.topic, event.partition)
                message = f"{event.client} received {partition}@{event.last_offset}, beyond the last stable offset"
                self.violated(Violation(traced.time_us, message, partition, event.last_offset))
        elif isinstance(event, RecordConsumed) and (event.committed_only or event.final):
            _, at, attempt = event.value.rpartition("@")
            if at and event.value in self._sent and attempt not in self._decided:
                partition = TopicPartition(event.topic, event.partition)
                message = (
                    f"{traced.node} received {event.value} at {partition}@{event.offset} before its transaction ended"
                )
                self.violated(Violation(traced.time_us, message, partition, event.offset, event.value))
