"""read-committed-below-lso: a read_committed consumer receives no record of an open transaction.

A record of a transaction is not given to such a reader before its producer has asked to end the transaction: below the
last stable offset there is nothing that is undecided.
"""

from __future__ import annotations

from fencepost.analysis.checks.invariant import Invariant, Violation
from fencepost.analysis.checks.subjects import COMMITTED_READS
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.events import RecordConsumed, RecordSent, Traced
from fencepost.base.trace.transactions import TransactionDecided


class ReadCommittedBelowLso(Invariant):
    """No consumer of committed records is ahead of the producer's decision."""

    name = "read-committed-below-lso"
    subject = COMMITTED_READS
    kinds = (TransactionDecided.kind, RecordConsumed.kind, RecordsFetched.kind, RecordSent.kind)
    needs_insight = False

    def __init__(self) -> None:
        super().__init__()
        self._decided: set[str] = set()
        self._sent: set[str] = set()

    def on_event(self, traced: Traced) -> None:
        """Compare what is given with what has been decided."""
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
