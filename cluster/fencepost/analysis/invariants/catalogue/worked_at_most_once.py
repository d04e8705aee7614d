"""worked-at-most-once: a consumer group processes no record twice.

This is Kafka's at-most-once delivery, which a group has if its members commit before processing. An aborted record
and the copy that its producer sent next count as one record. A `transact` workload has processed a record once for each
copy that it has committed.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.copy_names import original_name
from fencepost.analysis.clients.cursor import ReadCursor
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.invariants.client_invariant import ClientInvariant
from fencepost.analysis.invariants.invariant import Violation
from fencepost.analysis.invariants.subjects import DELIVERED_AT_MOST_ONCE
from fencepost.analysis.outcomes.accounting.processing import repeats_of_aborted, repeats_of_lost
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import RecordConsumed, RecordSent
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadStarted


class WorkedAtMostOnce(ClientInvariant):
    """No record is processed twice, by one member or by two."""

    name = "worked-at-most-once"
    subject = DELIVERED_AT_MOST_ONCE
    scopes = ("topic", "client", "group")
    anomalies = ("group-repeat", "share-repeat")

    def at_end(self, evidence: Evidence) -> None:
        """Also report a record that was processed once from an aborted transaction, and again from its resent copy.

        If the first record was lost from the log instead, the second is not certain to be a copy of it, so that is only
        inconclusive.
        """
        super().at_end(evidence)
        for violation in _repeated_copies(evidence):
            self.violated(violation)
        for first, (cursor, report) in repeats_of_aborted(evidence):
            aborted = f"{first.cursor.key}@{first.report.offset}"
            message = (
                f"group {shown(cursor.group)} processed {cursor.key}@{report.offset} after its aborted copy {aborted}"
            )
            clients = _clients(evidence, cursor)
            self.violated(
                Violation(report.time_us, message, cursor.key, report.offset, clients=clients, group=cursor.group)
            )
        for first, (cursor, report) in repeats_of_lost(evidence):
            reason = (
                f"group {shown(cursor.group)} processed {first.cursor.key}@{first.report.offset}, which the log then "
                f"lost, and {cursor.key}@{report.offset}, which may be a second copy of it. {remedies.COMPARE_OUTPUT}"
            )
            clients = _clients(evidence, cursor)
            self.inconclusive.append(
                InconclusiveReason(reason, topic=cursor.key.topic, clients=clients, group=cursor.group)
            )


def _repeated_copies(evidence: Evidence) -> Iterator[Violation]:
    """Yield a violation for each copy by which a group of copiers exceeds the number of stored originals."""
    workloads = select(evidence.trace, WorkloadStarted)
    groups = {one.node: one.event.group for one in workloads if one.event.reads and one.event.transactional_id}
    if not groups:
        return
    copies = {one.event.value: one for one in select(evidence.trace, RecordSent) if one.node in groups}
    read_back = [one.event for one in select(evidence.trace, RecordConsumed) if one.event.final]
    stored, by_value = Counter(event.value for event in read_back), {event.value: event for event in read_back}
    copied: Counter[tuple[str, str]] = Counter()
    for value, sent in copies.items():
        original, group = by_value.get(original_name(value) or ""), groups[sent.node]
        if original is None or value not in stored:
            continue
        copied[group, original.value] += 1
        if copied[group, original.value] > stored[original.value]:
            key = TopicPartition(original.topic, original.partition)
            message = f"group {shown(group)} copied {key}@{original.offset} again, as {value}"
            yield Violation(sent.time_us, message, key, original.offset, clients=(sent.node,), group=group)


def _clients(evidence: Evidence, cursor: ReadCursor) -> tuple[str, ...]:
    """Return every name by which a check may refer to the consumers of a cursor."""
    names = () if cursor.connection is None else evidence.ledger.connections.names(cursor.connection)
    return *cursor.clients, *names
