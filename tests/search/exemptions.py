"""Accepts the failed checks that would fail on Apache Kafka too, if the trace shows why."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise

from tests.search.stuck_clients import CLIENTS_RECOVER, stuck_as_on_kafka

from fencepost.analysis.causes.contract import LATE_END_TXN, MARKER_EXPIRED
from fencepost.analysis.cluster.incarnations import with_incarnations
from fencepost.analysis.report.result import CheckResult, RunResult, verdict_of
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import (
    BatchAppended,
    CoordinatorLoaded,
    LogCompacted,
    RecordAcknowledged,
    RecordSent,
    Traced,
)
from fencepost.base.trace.selection import select
from fencepost.scenario.run.runner import Run

_TORN = ("transactions-atomic", "aborted-never-read", "no-lost-acks", "copied-exactly-once")
_BROKEN_BY_CAUSE = {
    MARKER_EXPIRED.code: (*_TORN, "no-stuck-lso"),
    LATE_END_TXN.code: (*_TORN, "read-committed-below-lso"),
}
"""The checks that a proven cause explains. The check `contract` still fails if any other record has no cause."""


def exempting_known_patterns(run: Run, transaction_version: int = 2) -> RunResult:
    """Return a run's result, in which the exempt checks may have any outcome."""
    checks = tuple(
        check
        if check.is_as_expected or not _is_exempt(check, run, transaction_version)
        else replace(check, expected="any")
        for check in run.result.checks
    )
    return replace(run.result, checks=checks, verdict=verdict_of(checks))


def _is_exempt(check: CheckResult, run: Run, transaction_version: int) -> bool:
    if check.outcome != "violated":
        return False
    if check.id == CLIENTS_RECOVER:
        return check.violation_count == len(stuck_as_on_kafka(run.trace))
    if check.id == "compaction-keeps-the-latest":
        return _replica_missed_a_tombstone(run.trace)
    if check.id in (*_TORN, "read-committed-below-lso", "no-stuck-lso") and _wrote_in_forgotten_transaction(run.trace):
        return True
    causes = {anomaly.cause for anomaly in run.result.anomalies}
    if transaction_version >= 2:  # its epochs must fence a late request
        causes.discard(LATE_END_TXN.code)
    return any(check.id in _BROKEN_BY_CAUSE.get(cause, ()) for cause in causes)


def _wrote_in_forgotten_transaction(trace: Sequence[Traced]) -> bool:
    """Whether a producer wrote while its coordinator had loaded uncommitted state, which the next one lacks."""
    loads = [one for one in select(trace, CoordinatorLoaded) if one.event.topic == "__transaction_state"]
    writes_us = [one.time_us for one in select(trace, ProduceAppended) if one.event.transactional_id]
    return any(
        successor.event.log_end_offset < load.event.log_end_offset
        and any(load.time_us <= write_us <= successor.time_us for write_us in writes_us)
        for load, successor in pairwise(sorted(loads, key=lambda one: one.event.leader_epoch))
    )


def _replica_missed_a_tombstone(trace: Sequence[Traced]) -> bool:
    """Whether one replica removed a key's final tombstone before another had fetched it. That one keeps the value."""
    sends = {traced.event.value: traced.event for traced in select(trace, RecordSent)}
    latest = defaultdict(dict)  # by log and key: the highest offset, and whether it has a tombstone
    for traced, incarnation in with_incarnations(trace, RecordAcknowledged):
        event = traced.event
        by_key, sent = latest[event.topic, event.partition, incarnation], sends[event.value]
        by_key[sent.key] = max(by_key.get(sent.key, ()), (event.offset, sent.tombstone))
    last_offsets = defaultdict(dict)  # by log and broker
    for traced, incarnation in with_incarnations(trace, BatchAppended, LogCompacted):
        event = traced.event
        log = event.topic, event.partition, incarnation
        if isinstance(event, BatchAppended):
            last_offsets[log][traced.node] = event.last_offset
            continue
        kept = list(map(range, event.kept[::2], event.kept[1::2]))
        for offset, is_tombstone in latest[log].values():
            is_removed = 0 <= event.kept_from <= offset < event.end_offset and not any(offset in one for one in kept)
            if is_tombstone and is_removed and min(last_offsets[log].values()) < offset:
                return True
    return False
