"""read-committed-below-lso: a read_committed consumer receives no record of an open transaction.

Such a consumer must not receive a transactional record before its producer has requested a commit or an abort, because
every transaction below the last stable offset is decided.
"""

from __future__ import annotations

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import COMMITTED_READS
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.events import RecordConsumed, RecordSent, Traced
from fencepost.base.trace.transactions import TransactionDecided


class ReadCommittedBelowLso(Invariant):
    """No read_committed consumer receives a record before its producer has decided the transaction."""

    name = "read-committed-below-lso"
    subject = COMMITTED_READS
    needs_insight = False

    def __init__(self) -> None:
        super().__init__()
        self._decided: set[str] = set()
        self._sent: set[str] = set()

    @property
    def handlers(self) -> Handlers:
        return {
            TransactionDecided.kind: self._on_decided,
            RecordSent.kind: self._on_sent,
            RecordsFetched.kind: self._on_fetched,
            RecordConsumed.kind: self._on_consumed,
        }

    def _on_decided(self, traced: Traced, event: TransactionDecided) -> None:
        """Note that a producer has requested a commit or an abort, under the name that its records' values carry."""
        self._decided.add(f"{event.transactional_id}.{event.attempt}")

    def _on_sent(self, traced: Traced, event: RecordSent) -> None:
        self._sent.add(event.value)

    def _on_fetched(self, traced: Traced, event: RecordsFetched) -> None:
        """Report a read_committed fetch that returned a record at or beyond the last stable offset."""
        if event.committed_only and event.last_offset >= event.last_stable_offset:
            partition = TopicPartition(event.topic, event.partition)
            message = f"{event.client} received {partition}@{event.last_offset}, beyond the last stable offset"
            self.violated(Violation(traced.time_us, message, partition, event.last_offset))

    def _on_consumed(self, traced: Traced, event: RecordConsumed) -> None:
        """Report a record that a built-in read_committed consumer received before its transaction was decided.

        A built-in producer names the transaction in each value, after an `@`.
        """
        if not (event.committed_only or event.final):  # the final read of all topics uses read_committed too
            return
        _, separator, transaction = event.value.rpartition("@")
        if separator and event.value in self._sent and transaction not in self._decided:
            partition = TopicPartition(event.topic, event.partition)
            message = f"{traced.node} received {event.value} at {partition}@{event.offset} before its transaction ended"
            self.violated(Violation(traced.time_us, message, partition, event.offset, event.value))
