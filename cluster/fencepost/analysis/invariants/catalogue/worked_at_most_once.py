"""worked-at-most-once: a consumer group processes no record twice.

This is Kafka's at-most-once delivery, which a group has if its members commit before processing. An aborted record
and the copy that its producer sent next count as one record.
"""

from __future__ import annotations

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.cursor import ReadCursor
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.invariants.client_invariant import ClientInvariant
from fencepost.analysis.invariants.invariant import Violation
from fencepost.analysis.invariants.subjects import DELIVERED
from fencepost.analysis.outcomes.accounting.processing import repeats_of_aborted, repeats_of_lost
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.plain_text import shown


class WorkedAtMostOnce(ClientInvariant):
    """No record is processed twice, by one member or by two."""

    name = "worked-at-most-once"
    subject = DELIVERED
    scopes = ("topic", "client", "group")
    anomalies = ("group-repeat", "share-repeat")

    def at_end(self, evidence: Evidence) -> None:
        """Also report a record that was processed once from an aborted transaction, and again from its resent copy.

        If the first record was lost from the log instead, the second is not certain to be a copy of it, so that is only
        inconclusive.
        """
        super().at_end(evidence)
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


def _clients(evidence: Evidence, cursor: ReadCursor) -> tuple[str, ...]:
    """Return every name by which a check may refer to the consumers of a cursor."""
    names = () if cursor.connection is None else evidence.ledger.connections.names(cursor.connection)
    return *cursor.clients, *names
