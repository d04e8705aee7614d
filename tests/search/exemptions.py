"""Accepts the failed checks that would fail on Apache Kafka too, if the trace shows why.

- A producer retries a first batch that its second has overtaken.
- A classic member waits to join at a coordinator that lost power.
- A member waits for the leader epoch of a deleted topic.
- A follower missed a tombstone or a transaction marker that had expired.
- With `transaction.version` 1, a late request ends the next transaction (KAFKA-17754).
- A transaction stays open, and its producer is stuck, because `transaction.version` was lowered to 0.
- A coordinator loaded an unreplicated transaction, which its successor lacks.
- Without the safeguards, a partition stays offline because ELR was switched on or off while it had no leader.
- Without the safeguards, a broker leaves the ELR because it was stopped before it had registered.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise

from tests.search.stuck_clients import CLIENTS_RECOVER, needs_a_disabled_transaction_version, stuck_as_on_kafka

from fencepost.analysis.causes.contract import LATE_END_TXN, MARKER_EXPIRED
from fencepost.analysis.clients.copy_names import original_name
from fencepost.analysis.cluster.incarnations import with_incarnations
from fencepost.analysis.report.result import CheckResult, RunResult, verdict_of
from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.features import ELR_FEATURE
from fencepost.base.ids import NO_EPOCH, NO_NODE
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import (
    BatchAppended,
    BrokerStateChanged,
    CoordinatorLoaded,
    FeatureApplied,
    LogCompacted,
    NodeConfigured,
    NodeFaulted,
    NodeReady,
    PartitionMetadataApplied,
    RecordAcknowledged,
    RecordConsumed,
    RecordSent,
    Traced,
)
from fencepost.base.trace.selection import select
from fencepost.scenario.run.phases.runner import Run

_BLOCKED = ("transactions-atomic", "no-stuck-lso", "copied-exactly-once")
_TORN = ("transactions-atomic", "aborted-never-read", "no-lost-acks", "copied-exactly-once")
_MISSING = ("lost-write", "unseen")
"""The anomalies of a commit that omits the partitions which its coordinator has forgotten."""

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
    if check.outcome != "violated":  # a partition that stays offline cannot be read back
        return check.outcome == "unknown" and _elr_switch_left_no_candidate(run.trace)
    if check.id in ("recovered", CLIENTS_RECOVER) and _elr_switch_left_no_candidate(run.trace):
        return True
    if check.id == CLIENTS_RECOVER:
        return check.violation_count == len(stuck_as_on_kafka(run.trace))
    if check.id == "compaction-keeps-the-latest":
        return _replica_missed_a_tombstone(run.trace)
    if check.id in (*_TORN, "read-committed-below-lso", "no-stuck-lso") and _wrote_in_forgotten_transaction(run.trace):
        return True
    if check.id in (*_TORN, "committed-offsets-kept") and _stop_during_startup_shrank_the_elr(run.trace):
        return True
    if check.id == "contract" and _wrote_in_forgotten_transaction(run.trace):
        return all(anomaly.permitted or anomaly.name in _MISSING for anomaly in run.result.anomalies)
    if check.id in _BLOCKED and _is_blocked_by_a_downgrade(check, run):
        return True
    causes = {anomaly.cause for anomaly in run.result.anomalies}
    if transaction_version >= 2:  # its epochs must fence a late request
        causes.discard(LATE_END_TXN.code)
    return any(check.id in _BROKEN_BY_CAUSE.get(cause, ()) for cause in causes)


def _elr_switch_left_no_candidate(trace: Sequence[Traced]) -> bool:
    """Whether ELR was switched on or off while a partition was offline, which then ended with an empty ISR and ELR.

    Kafka's `PartitionChangeBuilder` records and elects the last known leader only while ELR is enabled, so such a
    partition waits for an unclean election. The safeguards must recover it.
    """
    if _has_safeguards(trace):
        return False
    states, stranded, elr_level = {}, set(), None
    changes = (one.event for one in select(trace, PartitionMetadataApplied, FeatureApplied))
    for event in sorted(changes, key=lambda event: event.metadata_offset):
        if isinstance(event, PartitionMetadataApplied):
            states[event.topic, event.partition] = event
            if event.leader != NO_NODE:
                stranded.discard((event.topic, event.partition))
        elif event.name == ELR_FEATURE and event.level != elr_level:
            elr_level = event.level
            stranded |= {partition for partition, state in states.items() if state.leader == NO_NODE}
    return any(not states[partition].isr and not states[partition].elr for partition in stranded)


def _is_blocked_by_a_downgrade(check: CheckResult, run: Run) -> bool:
    """Whether a producer is stuck at transaction.version 0. That explains missing records, but no second copy."""
    if not any(needs_a_disabled_transaction_version(client, run.trace) for client in stuck_as_on_kafka(run.trace)):
        return False
    if check.id == "copied-exactly-once":
        stored = Counter(one.event.value for one in select(run.trace, RecordConsumed) if one.event.final)
        copies = Counter(filter(None, map(original_name, stored.elements())))
        return all(count <= stored[name] for name, count in copies.items() if name in stored)
    return any((other.id, other.outcome) == ("no-stuck-lso", "violated") for other in run.result.checks)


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


def _stop_during_startup_shrank_the_elr(trace: Sequence[Traced]) -> bool:
    """Whether an offline partition lost an eligible replica that was stopped before it had registered.

    Such a process has no broker epoch for its clean shutdown file, so Kafka treats the stop as a crash. The seed then
    has one more unclean shutdown than its checks allow for. The safeguards must keep the previous epoch.
    """
    if _has_safeguards(trace):
        return False
    starting, stopped_early, states, newest_epoch = set(), set(), {}, NO_EPOCH
    for traced in select(trace, NodeFaulted, NodeReady, BrokerStateChanged, PartitionMetadataApplied):
        match event := traced.event:
            case NodeFaulted(state="started"):
                starting.add(event.target)
            case NodeFaulted(state="stopped") if event.target in starting:
                stopped_early.add(event.target)
            case NodeReady():
                stopped_early.discard(traced.node)
            case BrokerStateChanged(state="registered") if event.broker_epoch > newest_epoch:
                newest_epoch = event.broker_epoch
                starting.discard(f"b{event.broker}")
            case PartitionMetadataApplied():
                before = states.get((event.topic, event.partition), event)
                if event.metadata_offset < before.metadata_offset:
                    continue
                states[event.topic, event.partition] = event
                dropped = {f"b{broker}" for broker in before.elr if broker not in (*event.isr, *event.elr)}
                if before.leader == NO_NODE and dropped & stopped_early:
                    return True
    return False


def _has_safeguards(trace: Sequence[Traced]) -> bool:
    return any(f"{SAFEGUARDS}=true" in one.event.configs for one in select(trace, NodeConfigured))
