"""What counts as evidence for an invariant. One that has none is inconclusive: it could not have failed."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.invariants import coverage
from fencepost.analysis.outcomes.counts import ShareGroupRecords
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.plurals import noun_for
from fencepost.base.own_clients import is_probe
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.events import (
    HighWatermarkAdvanced,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    PhaseBegan,
    RecordAcknowledged,
    RecordConsumed,
    RecordSent,
    Traced,
)
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionEnded, TransactionResolved

Observations = Iterable[tuple[int, int]]
"""Pairs of a time and how many items were observed at it."""


class Subject(Struct, frozen=True):
    """The items that an invariant checks. One that `persists`, such as a leader, also counts in later time windows."""

    noun: str
    observations: Callable[[Evidence], Observations]
    persists: bool = False
    gaps: Callable[[Evidence], Iterable[str]] = lambda _: ()
    """Describes the clients in scope that have no such item. One client's items are no evidence about another."""
    extent: Callable[[Evidence], str] = lambda _: ""

    def count(self, evidence: Evidence, start_us: int | None = None, end_us: int | None = None) -> int:
        """Return the number of items in a time window. Items that persist count from the start of the trace."""
        first_us = 0 if self.persists else max(start_us or 0, evidence.since_us)
        observations = self.observations(evidence)
        return sum(number for at, number in observations if first_us <= at and (end_us is None or at <= end_us))

    def describe(self, count: int) -> str:
        """Describe a count, such as `3,000 acknowledged records checked`."""
        return f"{count:,} {noun_for(count, self.noun)} checked"


def each(
    noun: str, *kinds: type[TraceEvent], where: Callable[[Any], bool] | None = None, persists: bool = False
) -> Subject:
    """Return an invariant's subject, which is what it counts as checked: here, each event of some kinds.

    `noun` names one such event in a result, and `where` filters them. With `persists`, an event from before the checked
    time window counts too, as for the election of a leader that is still in office.
    """

    def observations(evidence: Evidence) -> Observations:
        return (
            (traced.time_us, 1) for traced in select(evidence.trace, *kinds) if where is None or where(traced.event)
        )

    return Subject(noun, observations, persists)


def _in_scope(evidence: Evidence) -> Iterable[LedgerBatch]:
    """Return the batches of users' clients that the check's topic and client cover."""
    names = evidence.ledger.connections.names
    if not evidence.scope.fields:
        return evidence.observed
    return (batch for batch in evidence.observed if evidence.scope.includes(batch.event.topic, names(batch.connection)))


def _reports(evidence: Evidence, *kinds: type[TraceEvent]) -> Iterable[Traced]:
    """Return what the workloads in scope reported about their own records, apart from probes."""
    reports: Iterable[Traced] = select(evidence.trace, *kinds)
    scope = evidence.scope
    if evidence.ledger.clients.workloads.probe_counts:
        reports = (report for report in reports if not is_probe(getattr(report.event, "value", "")))
    if not scope.fields:
        return reports
    return (report for report in reports if scope.includes(getattr(report.event, "topic", ""), (report.node,)))


def _acknowledged(evidence: Evidence, only_acks_all: bool = False) -> Iterator[tuple[int, int]]:
    """Yield the times and numbers of acknowledged records, except those of aborted transactions.

    Built-in clients report their own acknowledgements. Those of users' clients come from the batches that brokers saw.
    """
    for traced in _reports(evidence, RecordAcknowledged):
        is_counted = not only_acks_all or evidence.setting.client(traced.node).acks == "all"
        yield traced.time_us, int(is_counted)
    for batch in _in_scope(evidence):
        is_aborted = evidence.ledger.transactions.decision(batch) is False  # None would mean still open
        if batch.acknowledged_us is not None and not is_aborted:
            is_counted = not only_acks_all or batch.event.acks == -1
            yield batch.acknowledged_us, batch.event.count if is_counted else 0


def _stored(evidence: Evidence, only_keyed: bool = False) -> Iterator[tuple[int, int]]:
    """Yield pairs of a time and a number of records that are known to be stored.

    A built-in producer's record counts once a consumer has received it, at the time of its send. A record of a user's
    client counts if a read_committed consumer can get its batch, at the time of its append. With `only_keyed`, records
    without a key do not count.
    """
    sent_us_by_value = {
        sent.event.value: sent.time_us
        for sent in _reports(evidence, RecordSent)
        if type(sent.event) is RecordSent and (sent.event.key or not only_keyed)
    }
    if sent_us_by_value:
        for traced in select(evidence.trace, RecordConsumed):
            if traced.event.value in sent_us_by_value:
                yield sent_us_by_value.pop(traced.event.value), 1
    for batch in _in_scope(evidence):
        if evidence.ledger.transactions.is_visible(batch):
            keyed = sum(record.key is not None for record in evidence.records.get(batch, ())) if only_keyed else 0
            yield batch.appended_us, keyed if only_keyed else batch.event.count


def _consumed(evidence: Evidence) -> Iterator[tuple[int, int]]:
    """Yield the times and numbers of the records that groups consumed. Each counts once, at its first fetch.

    The records that a share group archived count too. On a cluster that tests share, a mark is the start of the current
    test, and a check since that mark leaves out the records that were written before it.
    """
    for consumption in coverage.consumption_in_scope(evidence):
        archived = consumption.records.archived if isinstance(consumption.records, ShareGroupRecords) else 0
        of_earlier_tests = consumption.earlier if evidence.scope.is_since_mark else 0
        yield from spread(consumption.done + archived - of_earlier_tests, consumption.times_us)


def spread(total: int, times_us: Sequence[tuple[int, int]]) -> Iterator[tuple[int, int]]:
    """Distribute `total` records over the times of some fetches, so that a time window can count its share.

    `times_us` has the time and size of each fetch. The sizes need not add up to `total`, as when records were fetched
    twice. So each fetch gets at most its size, and the last gets all that remain. For example, 5 records over three
    fetches of 3 records each become 3, 2 and 0.
    """
    *earlier, (last_us, _) = times_us
    remaining = total
    for time_us, size in earlier:
        taken = min(size, remaining)
        yield time_us, taken
        remaining -= taken
    yield last_us, remaining


def _fetched(evidence: Evidence, only_committed: bool = False) -> Observations:
    """Return the times and numbers of fetched records. With `only_committed`, only read_committed reads count.

    The brokers' trace shows the fetches. Without any there, the reports of built-in consumers are used instead.
    """
    fetches = [(traced.time_us, traced.event) for traced in select(evidence.trace, RecordsFetched)]
    if fetches:
        return ((time_us, fetch.count) for time_us, fetch in fetches if fetch.committed_only or not only_committed)
    # A `final` record is from the read of all topics at the end of the run, which uses read_committed.
    subject = each("", RecordConsumed, where=lambda event: event.committed_only or event.final or not only_committed)
    return subject.observations(evidence)


def _fetched_by_consumers(evidence: Evidence) -> Observations:
    """Return the fetched records, except those of the read-back, which reads an idle cluster."""
    phases = select(evidence.trace, PhaseBegan)
    end_us = next((traced.time_us for traced in phases if traced.event == PhaseBegan("read-back")), evidence.time_us)
    return ((at, count) for at, count in _fetched(evidence) if at <= end_us)


def _committed_reads(evidence: Evidence) -> Observations:
    """Return the records that were fetched with read_committed. They prove nothing in a run without transactions."""
    has_transactions = any(select(evidence.trace, TransactionEnded, TransactionResolved))
    return _fetched(evidence, only_committed=True) if has_transactions or TRANSACTIONAL.count(evidence) else ()


def _transactional(evidence: Evidence) -> Iterator[tuple[int, int]]:
    """Yield the records that workloads and users' clients sent in transactions."""
    for traced in _reports(evidence, RecordSent):
        if evidence.setting.client(traced.node).transactional:
            yield traced.time_us, 1
    yield from ((batch.appended_us, batch.event.count) for batch in _in_scope(evidence) if batch.event.transactional_id)


def _replicated(evidence: Evidence) -> Iterator[tuple[int, int]]:
    """Yield the number of replicas of each partition whose logs have any batch, all at time 0."""
    for replicas in evidence.replicas.values():
        yield 0, sum(len(replica.batches) > 0 for replica in replicas.values())


ACKNOWLEDGED = Subject("acknowledged record", _acknowledged, gaps=coverage.unacknowledged_producers)
ACKNOWLEDGED_BY_ALL = Subject("acks=all record", lambda evidence: _acknowledged(evidence, only_acks_all=True))
STORED = Subject("stored record", _stored, gaps=coverage.producers_without_records)
KEYED_IN_ORDER = Subject(
    "keyed record", partial(_stored, only_keyed=True), gaps=coverage.without_order, extent=coverage.unreported_order
)
STORED_IN_ORDER = replace(STORED, extent=coverage.unordered_processing)
_DELIVERED = Subject("consumer group record", _consumed, gaps=coverage.idle_groups)
DELIVERED_AT_LEAST_ONCE = replace(
    _DELIVERED, extent=partial(coverage.of_fetches, "fetched every record that it moved past")
)
DELIVERED_AT_MOST_ONCE = replace(_DELIVERED, extent=partial(coverage.of_fetches, "fetched no record twice"))
FETCHED = Subject("fetched record", _fetched_by_consumers)
COMMITTED_READS = Subject("read_committed record", _committed_reads)
TRANSACTIONAL = Subject("transactional record", _transactional)
REPLICA_LOGS = Subject("replica log", _replicated, persists=True)
LEADERS = each("leader election", PartitionRoleChanged, where=lambda event: event.role == "leader", persists=True)
METADATA = each("metadata update", PartitionMetadataApplied, persists=True)
COMMITS = each(
    "high watermark advance", HighWatermarkAdvanced, where=lambda event: event.role == "leader", persists=True
)
