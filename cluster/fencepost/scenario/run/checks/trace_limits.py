"""Withdraws the outcomes that a trace cannot support, because it has a gap or the order of its events is uncertain.

A run with a gap is evaluated twice. Loss, duplicates, order and clients' waits come from the clients' histories and the
read-back, as on Apache Kafka. The other checks come from the nodes' events, and stand unless they needed a missing one.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from fencepost.analysis.invariants.invariant import Invariant
from fencepost.analysis.invariants.registry import INVARIANTS, OF_CONTROLLERS
from fencepost.analysis.report import CheckResult, RunResult, verdict_of
from fencepost.analysis.report.remarks import Remark
from fencepost.base.trace import events, groups
from fencepost.base.trace.event import Traced
from fencepost.lab.targets.trace_recording import TraceGap
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.built_in_checks import check_invariants
from fencepost.scenario.run.checks.evaluation import Evaluation
from fencepost.scenario.run.checks.verdicts import require_one_observable
from fencepost.scenario.run.checks.watches import scope_of

_BROKER_INVARIANTS = "invariants"
_RECOVERED = "recovered"

_VISIBLE_FROM_OUTSIDE = (
    events.NodeStarted,
    events.NodeReady,
    events.NodeStopped,
    events.BrokerStateChanged,
    events.ControllerActivated,
    events.ControllerResigned,
    events.RaftVotersChanged,
    events.PartitionMetadataApplied,
    events.TopicDeleted,
    events.PartitionRoleChanged,
    events.BatchAppended,
    events.LogTruncated,
    events.HighWatermarkAdvanced,
    groups.GroupStateChanged,
    groups.OffsetCommitted,
    groups.OffsetLoaded,
)
"""What polling shows of Apache Kafka. The analysis does not assume that it has all of these events."""


def seen_from_outside(trace: Iterable[Traced], nodes: Collection[str]) -> list[Traced]:
    """Return the trace that a run on Apache Kafka would have."""
    return [traced for traced in trace if traced.node not in nodes or isinstance(traced.event, _VISIBLE_FROM_OUTSIDE)]


def with_gaps(of_clients: RunResult, of_nodes: RunResult, traced: Evaluation, gaps: Sequence[TraceGap]) -> RunResult:
    """Combine the two results of a run whose trace has gaps. `traced` is the evaluation behind `of_nodes`.

    A check takes its outcome from `of_clients`, which does not rely on a complete trace, unless it needs the nodes'
    events. It is then unknown if a gap could have changed it. An exempt check may be unknown in a run that passes.
    """
    results = {check.id: check for check in of_clients.checks}
    from_nodes = {check.id: check for check in of_nodes.checks}
    withdrawn = []

    def withdraw(check_id: str, relevant: Sequence[TraceGap], *, is_exempt: bool) -> None:
        detail = f"the trace has a gap: {_causes(relevant)}"
        results[check_id] = replace(_unknown(results[check_id], detail), unseen=is_exempt)
        withdrawn.append(check_id)

    for check in traced.checks:
        relevant = []
        if _needs_nodes(check):
            results[check.id] = from_nodes[check.id]
            relevant = _gaps_affecting(check, traced, gaps)
        elif of_clients.lost and _reads_consumers_waits(check, traced):
            # Those waits are followed by offset, and only a broker reports when a lost record's offset is reused.
            results[check.id] = from_nodes[check.id]
            relevant = [gap for gap in gaps if gap.node in traced.observer.view.brokers]
        if relevant:
            withdraw(check.id, relevant, is_exempt=check.is_optional or check.expected == "any")

    first_gap_us = min(gap.since_us for gap in gaps)
    results[_BROKER_INVARIANTS] = check_invariants(traced.invariants, traced.observer.phases["faults"], first_gap_us)
    if results[_BROKER_INVARIANTS].outcome != "violated":
        withdraw(_BROKER_INVARIANTS, gaps, is_exempt=True)

    # A node that never responded again may have recovered unseen.
    if results[_RECOVERED].outcome == "violated" and (unended := [gap for gap in gaps if gap.is_open]):
        withdraw(_RECOVERED, unended, is_exempt=False)

    results |= {result.id: result for result in require_one_observable(results[check.id] for check in traced.checks)}
    checks = tuple(results.values())
    unchecked = f" Not checked: {', '.join(withdrawn)}." if withdrawn else ""
    also_inexact = "consumers' waits and " if of_clients.lost else ""
    warning = (
        f"the trace has a gap: {_causes(gaps)}.{unchecked} Records are counted from the "
        f"clients' reports and the read-back, and {also_inexact}the outages of partitions and brokers may be inexact"
    )
    remarks = (Remark("unobserved", warning), *of_clients.run_remarks)
    return replace(of_clients, checks=checks, verdict=verdict_of(checks), run_remarks=remarks)


def _causes(gaps: Iterable[TraceGap]) -> str:
    return "; ".join(dict.fromkeys(gap.cause for gap in gaps))


def _needs_nodes(check: PlannedCheck) -> bool:
    if check.invariant is not None:
        return INVARIANTS[check.invariant].needs_insight
    return check.expression is not None and bool(check.expression.sources)


def _reads_consumers_waits(check: PlannedCheck, traced: Evaluation) -> bool:
    terms = () if check.expression is None else check.expression.terms
    return any(traced.outages.reads.named(term.subject_kind, term.subject) for term in terms if term.subject_kind)


def _gaps_affecting(check: PlannedCheck, traced: Evaluation, gaps: Sequence[TraceGap]) -> list[TraceGap]:
    """Return the gaps without which a check might have had another outcome."""
    if check.invariant is not None:
        invariant = traced.invariants.by_name.get(check.invariant)  # None if it needs the disks
        return [] if invariant is None else _gaps_affecting_invariant(check, invariant, traced, gaps)
    assert check.expression is not None
    watch = traced.watches.get(check.id)
    if watch is not None and watch.is_decided:
        return []
    missing = set() if watch is None else set(watch.missing_nodes)
    is_evaluated_at_end = watch is None or bool(check.expression.outages) or check.expression.counts_losses
    if is_evaluated_at_end:
        missing |= check.expression.missing_nodes(traced.observer.scope)
    return [gap for gap in gaps if gap.node in missing]


def _gaps_affecting_invariant(
    check: PlannedCheck, invariant: Invariant, traced: Evaluation, gaps: Sequence[TraceGap]
) -> list[TraceGap]:
    """Return the gaps that leave an invariant undecided. There are none if it was seen violated before the first.

    An invariant remembers earlier events, so it proves nothing from the start of a gap on.
    """
    start_us, end_us = scope_of(check, traced.observer.moments)
    needs_brokers = type(invariant) not in OF_CONTROLLERS
    relevant = [
        gap
        for gap in gaps
        if needs_brokers or gap.node in traced.observer.view.controllers
        if end_us is None or gap.since_us <= end_us
    ]
    first_us = max(start_us or 0, traced.invariants.evidence.since_us)
    first_gap_us = min((gap.since_us for gap in relevant), default=0)
    # An invariant that accounts for records decides at the end, and dates its violations back.
    is_checked_as_it_happens = type(invariant).at_end is Invariant.at_end and not check.scope.fields
    is_violated_before = any(first_us <= violation.time_us < first_gap_us for violation in invariant.violations)
    return [] if is_checked_as_it_happens and is_violated_before else relevant


def without_events(result: RunResult, detail: str) -> RunResult:
    """Return the result with every check unknown. It is for a cluster in use, whose records are not read back."""
    return replace(result, checks=tuple(_unknown(check, detail) for check in result.checks), verdict="inconclusive")


def with_uncertain_clocks(
    result: RunResult, planned: Sequence[PlannedCheck], error_us: int, *, is_causal: bool = False
) -> RunResult:
    """Return the result without the violations that could come from the wrong order of two hosts' events.

    Invariants hold in any order that `is_causal`. A condition that compares nodes at one instant still needs the times.
    """
    if not error_us:
        return result
    compares_nodes = {_BROKER_INVARIANTS, *(check.id for check in planned if _compares_nodes(check))}
    if is_causal:
        compares_nodes -= {_BROKER_INVARIANTS, *(check.id for check in planned if check.invariant is not None)}
    reason = f"the hosts' clocks are known only to {error_us / 1000:.1f} ms, so events may be out of order"
    checks = tuple(
        _unknown(check, f"{reason}. In this order: {check.detail}")
        if check.id in compares_nodes and check.outcome == "violated"
        else check
        for check in result.checks
    )
    return replace(result, checks=checks, verdict=verdict_of(checks))


def _compares_nodes(check: PlannedCheck) -> bool:
    if check.invariant is not None:
        return INVARIANTS[check.invariant].needs_insight
    is_about_every_moment = check.kind in ("always", "never")
    return is_about_every_moment and check.expression is not None and check.expression.needs_insight


def _unknown(check: CheckResult, detail: str) -> CheckResult:
    return CheckResult(check.id, check.kind, check.statement, "unknown", check.expected, detail)
