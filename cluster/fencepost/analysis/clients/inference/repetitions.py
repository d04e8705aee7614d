"""Decides who sent a stored record again: the client library, as a retry, or the application.

`attempts` links batches as they arrive. This completes the decision for single records, with two kinds of evidence that
a running cluster does not keep: the records on disk, and the steps that may have cost a client its response.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.cluster.retries import Match, compare
from fencepost.analysis.cluster.steps import StepExecution, Steps
from fencepost.analysis.logs.attempts import Repetition, StoredRecords, is_final_error, may_be_retry
from fencepost.analysis.logs.batch import LedgerBatch, Rejection
from fencepost.analysis.logs.connections import Connections
from fencepost.base.fault_catalogue import kind_of

_ACTIONS_WITHOUT_FAULT = ("", "note", "when")


class Repetitions:
    """Causes and the verdicts on services read these decisions, and add no conditions of their own."""

    def __init__(self, connections: Connections) -> None:
        self._connections = connections
        self._steps = Steps()
        self.handlers = self._steps.handlers

    def of_copy(
        self, original: LedgerBatch, offset: int, copy: LedgerBatch, again_at: int, records: StoredRecords
    ) -> Repetition:
        """Return whether the second copy of a stored record is the library's retry or the application's resend.

        The record is at `offset` in `original`, and at `again_at` in `copy`. A library retries only if it may have
        missed the response, and most libraries keep the record's timestamp.
        """
        if original.log is not copy.log or not may_be_retry(original, copy):
            return Repetition("resend", original)
        if not self._may_lack_response(original, copy):
            return Repetition("resend", original)
        if original in copy.attempts:
            return Repetition("retry", original)
        original_timestamp, copy_timestamp = _timestamp(original, offset, records), _timestamp(copy, again_at, records)
        if original_timestamp is None or copy_timestamp is None:
            return Repetition("unknown", original)
        if original_timestamp == copy_timestamp:
            return Repetition("retry", original)
        # Without idempotence, some libraries build a retry from scratch. Sarama gives it a new timestamp.
        return Repetition("unknown" if copy.event.producer_id < 0 else "resend", original)

    @staticmethod
    def of_late_record(found: Repetition, late: LedgerBatch) -> Repetition:
        """Return who sent a record again after its first attempt had failed: the library or the application.

        `found` is a first answer, which takes a new timestamp for the application's resend. But without idempotence,
        some libraries give a retry a new timestamp too. The answer is then unknown, unless the first attempt got an
        error that no library retries.
        """
        first = found.earlier
        is_final = isinstance(first, Rejection) and is_final_error(first)
        is_idempotent = late.event.producer_id >= 0
        if found.kind == "resend" and not is_idempotent and not is_final:
            return Repetition("unknown", first)
        return found

    def is_retry_by_workload(
        self, original: LedgerBatch, offset: int, copy: LedgerBatch, again_at: int, ended_us: int | None
    ) -> bool:
        """Whether the second copy of a record is a retry by the library of a workload, Fencepost's built-in producer.

        A workload never sends a record twice itself, so any other copy is a bug. The record is at `offset` in
        `original`, and at `again_at` in `copy`. `ended_us` is when the workload got the send's outcome, if that is
        known.
        """
        if not may_be_retry(original, copy):
            return False
        if compare(original.event, copy.event) is Match.CHECKSUM:
            # The batches are identical, so the record must have the same place in both.
            return offset - original.offsets[0] == again_at - copy.offsets[0]
        # librdkafka builds a new batch for a retry. It cannot have been sent after the record's outcome was known.
        are_first = (offset, again_at) == (original.offsets[0], copy.offsets[0])
        if are_first and original.event.first_record != copy.event.first_record:
            return False  # the CRCs of their keys and values differ
        if ended_us is None or copy.appended_us <= ended_us or copy.is_pending:
            return True
        if original.event.acks == 0:  # its send ended once it was written, so nothing retried it
            return False
        # After a fault or a throttle, a broker can read a request long after the client has given up on its connection.
        # A fault that began after the send had ended cannot have delayed that connection.
        had_fault_while_pending = self._had_fault_between(copy, original.created_us, ended_us)
        may_be_delayed = copy.connection.opened_us <= ended_us or had_fault_while_pending
        return copy.connection is not original.connection and may_be_delayed

    def is_late_retry_by_workload(
        self, overtaker: LedgerBatch, late: LedgerBatch, rejections: Sequence[Rejection]
    ) -> bool:
        """Whether a batch of a built-in producer may be stored after a newer one because its library retried it.

        A connection preserves order, so that takes a reconnection or a failure. `late.attempts` is empty unless brokers
        saw several attempts to write its records.
        """
        if may_be_retry(overtaker, late) or late.attempts:
            return True
        # Brokers may have missed the first attempt: a request is not traced if its connection breaks while it waits
        # behind another. That is possible if the batch is older than its connection or its leader, and a fault was
        # injected at any time before its append.
        predates_connection_or_leader = late.created_us < max(late.connection.opened_us, late.leader.began_us)
        if predates_connection_or_leader and self.had_fault(late, since_us=0):
            return True
        # A newer batch may have gone to the previous leader too, if a fault kept that broker from rejecting it.
        earlier_leaders = (leader for leader in late.log.leaders if leader.began_us < late.leader.began_us)
        has_moved = any(leader.node != late.leader.node for leader in earlier_leaders)
        if has_moved and self.had_fault(late, since_us=late.created_us):
            return True
        # A rejection of any earlier batch of this client and partition may have caused a retry too.
        client_and_partition = late.event.client, late.event.topic, late.event.partition
        earlier_rejections = (
            rejection.event for rejection in rejections if rejection.arrived_us <= overtaker.appended_us
        )
        return any((event.client, event.topic, event.partition) == client_and_partition for event in earlier_rejections)

    def _may_lack_response(self, original: LedgerBatch, copy: LedgerBatch) -> bool:
        """Whether the process that sent a copy may still have waited for the response to the original.

        It did not if the client was terminated between the original's append and the opening of the copy's connection,
        because the copy then comes from a new process. Otherwise it may have, if the broker never acknowledged the
        original, or if a fault may have lost that response.
        """
        between = range(original.appended_us, copy.connection.opened_us + 1)
        if any(fault.fired_us in between and self._terminates_client(fault, copy) for fault in self._faults()):
            return False
        return original.acknowledged_us is None or self.had_fault(copy, original.appended_us)

    def had_fault(self, batch: LedgerBatch, since_us: int) -> bool:
        """Whether a fault that a batch's client survived was active between a time and the batch's append."""
        return self._had_fault_between(batch, since_us, batch.appended_us)

    def _had_fault_between(self, batch: LedgerBatch, since_us: int, until_us: int) -> bool:
        return any(
            step.fired_us <= until_us and (step.ended_us is None or step.ended_us >= since_us)
            for step in self._faults()
            if not self._terminates_client(step, batch)
        )

    def _faults(self) -> list[StepExecution]:
        return [step for step in self._steps.executions.values() if step.event.action not in _ACTIONS_WITHOUT_FAULT]

    def _terminates_client(self, execution: StepExecution, batch: LedgerBatch) -> bool:
        """Whether a step terminated a batch's client."""
        step, names = execution.event, self._connections.names(batch.connection)
        return kind_of(step.action).ends_process != "no" and not set(step.targets).isdisjoint(names)


def _timestamp(batch: LedgerBatch, offset: int, records: StoredRecords) -> int | None:
    """Return the timestamp that the client gave a record. With LogAppendTime, only the trace has it."""
    if offset == batch.event.base_offset and batch.event.first_timestamp >= 0:
        return batch.event.first_timestamp
    return next((record.timestamp for record in records.get(batch, ()) if record.offset == offset), None)
