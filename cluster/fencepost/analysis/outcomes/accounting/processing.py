"""Check what applications reported about their processing: its order, and records of aborted transactions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from msgspec import Struct, field

from fencepost.analysis.clients.cursor import ReadCursor, Report
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.batch import Attempt, record_at
from fencepost.analysis.logs.timeline import Leadership
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition

PROCESSING_ORDER = "processing-order"
"""The key of inconclusive reasons about the order of processing. It is no anomaly, because Kafka has no part in it."""


class ProcessingOrder(Struct, frozen=True):
    """The first report of each record of one partition by a consumer group or a share group."""

    group: str
    key: TopicPartition
    clients: tuple[str, ...]
    reports: Sequence[Report]
    delivered: Mapping[Leadership, Ranges]
    uncertain: Ranges = field(default_factory=Ranges)
    """The offsets whose reports may be for work that an abort undid."""

    @property
    def follows_log(self) -> bool:
        """Whether the records were processed in the order of the log."""
        positions = list(map(_log_position, self.reports))
        return positions == sorted(positions)


class LateReport(Struct, frozen=True):
    """A group processed `late` after `ahead`, which follows it in the log. `key` is None if a key cannot be read."""

    order: ProcessingOrder
    late: Report
    ahead: Report
    key: bytes | None


def reporting_cursors(evidence: Evidence) -> Iterator[ReadCursor]:
    """Yield the cursors of the user's groups that have reported processing."""
    return (cursor for cursor in evidence.cursors if cursor.first_reports)


def processing_orders(evidence: Evidence) -> Iterator[ProcessingOrder]:
    """Yield the order of processing for each partition and group whose application reports its processed records.

    Consumer groups come first, and then share groups. Only the first report of each record counts.
    """
    ledger = evidence.ledger
    for cursor in reporting_cursors(evidence):
        names = () if cursor.connection is None else ledger.connections.names(cursor.connection)
        clients = *cursor.clients, *names
        yield ProcessingOrder(
            cursor.group, cursor.key, clients, cursor.first_reports, cursor.fetched, cursor.ambiguity.maybe_aborted
        )
    for shared in ledger.shares.cursors.values():
        if shared.first_reports:
            delivered = {appender: records.acquired for appender, records in shared.records.items()}
            clients = ledger.shares.names(shared.group)
            yield ProcessingOrder(shared.group, shared.log.key, clients, shared.first_reports, delivered)


def late_reports(evidence: Evidence) -> Iterator[LateReport]:
    """Yield each record that was, or may have been, processed after a later one with the same key."""
    for order in processing_orders(evidence):
        if not order.follows_log:
            yield from _late_by_key(order, _record_keys(evidence, order))


def _log_position(report: Report) -> tuple[int, int]:
    """Return a key that sorts reports in the order of the log, also across a truncation."""
    return report.appender.began_us, report.offset


def _late_by_key(order: ProcessingOrder, keys: dict[tuple[Leadership, int], bytes | None]) -> Iterator[LateReport]:
    """Yield the reports that follow one of a later record with the same key.

    A record that is missing from `keys` could not be read, so it may have the key of any other.
    """
    # Among the reports so far, those of the records that are furthest in the log.
    furthest = order.reports[0]
    furthest_unreadable: Report | None = None
    furthest_by_key: dict[bytes, Report] = {}
    for report in order.reports:
        record = report.appender, report.offset
        furthest = max(furthest, report, key=_log_position)
        if record not in keys:
            furthest_unreadable = max(furthest_unreadable or report, report, key=_log_position)
            if furthest is not report:
                yield LateReport(order, report, furthest, key=None)
            continue
        key = keys[record]
        if key is None:  # records without a key have no order to keep
            continue
        furthest_by_key[key] = max(furthest_by_key.get(key, report), report, key=_log_position)
        if furthest_by_key[key] is not report:
            yield LateReport(order, report, furthest_by_key[key], key)
        elif furthest_unreadable is not None and _log_position(furthest_unreadable) > _log_position(report):
            yield LateReport(order, report, furthest_unreadable, key=None)


def _record_keys(evidence: Evidence, order: ProcessingOrder) -> dict[tuple[Leadership, int], bytes | None]:
    """Return the record keys in a group's partition, as read from the replicas' disks.

    An offset at which the group fetched two records, as it can after a truncation, is left out. The application reports
    a processed record only by its offset, so such a report may be for either.
    """
    log = evidence.ledger.timeline.current(order.key)
    leaders = {} if log is None else {leader.epoch: leader for leader in log.leaders}
    # The result is by appending leader and offset. A value of None is a record without a key.
    reused = reused_offsets(evidence, order.delivered)
    return {
        (leaders[batch.leader_epoch], record.offset): record.key
        for replica in evidence.replicas.get(order.key, {}).values()
        for batch in replica.batches
        if batch.is_intact and batch.leader_epoch in leaders
        for record in batch.records
        if record.offset not in reused
    }


def reused_offsets(evidence: Evidence, delivered: Mapping[Leadership, Ranges]) -> Ranges:
    """Return the offsets at which a group fetched more than one record, as it can after a truncation.

    `delivered` is by the leader that appended the records. Transaction markers do not count, because no application
    gets them.
    """
    seen, reused = Ranges(), Ranges()
    if len(delivered) > 1:
        for appender, fetched in delivered.items():
            offsets = fetched - evidence.ledger.transactions.marker_offsets(appender)
            reused |= seen & offsets
            seen |= offsets
    return reused


def uncommitted(evidence: Evidence, appender: Leadership, done: Ranges) -> Iterator[tuple[LedgerBatch, range, bool]]:
    """Yield (batch, offsets, is_aborted) for finished records whose transaction was aborted or is still open.

    `done` has the offsets that a group has finished, such as those it reported as processed, among the records that the
    leader `appender` wrote.
    """
    transactions = evidence.ledger.transactions
    for batch in evidence.ledger.writes.transactional(appender):
        offsets = done.within(batch.offsets.start, batch.offsets.stop)
        if not offsets or transactions.is_visible(batch):
            continue
        is_aborted = transactions.absence(batch, is_final=evidence.read_back) == "aborted"
        if is_aborted or transactions.is_undecided(batch):
            yield from ((batch, span, is_aborted) for span in offsets)


class ProcessedCopy(NamedTuple):
    """A report, with the cursor that it belongs to."""

    cursor: ReadCursor
    report: Report


def repeats_of_aborted(evidence: Evidence) -> Iterator[tuple[ProcessedCopy, ProcessedCopy]]:
    """Yield each aborted record that a group processed, with a later one that has its key and value.

    A producer sends the records of an aborted transaction again, so such a group does their work twice.
    """
    groups = {part.records.group for part in evidence.consumption if part.records.aborted}
    cursors = [cursor for cursor in reporting_cursors(evidence) if cursor.group in groups]
    copies = [ProcessedCopy(cursor, report) for cursor in cursors for report in cursor.first_reports]
    aborted_by_content: dict[tuple[object, ...], ProcessedCopy] = {}
    for copy in sorted(copies, key=lambda copy: copy.report.time_us):
        batch = evidence.ledger.writes.appended_by(copy.report.appender, copy.report.offset)
        if batch is None or (record := record_at(evidence.records.get(batch, ()), copy.report.offset)) is None:
            continue
        content = copy.cursor.group, batch.event.topic, record.key, record.value
        if content in aborted_by_content:
            yield aborted_by_content[content], copy
        elif evidence.ledger.transactions.absence(batch, is_final=evidence.read_back) == "aborted":
            aborted_by_content[content] = copy


def repeats_of_lost(evidence: Evidence) -> Iterator[tuple[ProcessedCopy, ProcessedCopy]]:
    """Yield pairs of records that one group processed: one that the log lost, and one that was sent again in its place.

    The second batch is a library's retry of the first, or begins with the same key and value. The log has a single
    copy, so no check of duplicates shows that the work may have been done twice.
    """
    lost: dict[tuple[str, Attempt], ProcessedCopy] = {}
    kept: list[tuple[LedgerBatch, ProcessedCopy]] = []
    for cursor in reporting_cursors(evidence):
        for report in cursor.first_reports:
            batch = evidence.ledger.writes.appended_by(report.appender, report.offset)
            if batch is not None and batch.survives:
                kept.append((batch, ProcessedCopy(cursor, report)))
            elif batch is not None:
                for attempt in (batch, *batch.possible_retries):
                    lost.setdefault((cursor.group, attempt), ProcessedCopy(cursor, report))
    for batch, copy in kept:
        # The batch itself, the library's other attempts to send it, and batches that begin with the same record.
        same_records = (batch, *batch.attempts, *batch.equals)
        originals = (lost.get((copy.cursor.group, attempt)) for attempt in same_records)
        if original := next(filter(None, originals), None):
            yield original, copy
