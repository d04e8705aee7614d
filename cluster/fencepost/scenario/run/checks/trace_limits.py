"""Finds the checks that a gap in the trace could have changed.

A run with a gap is evaluated twice. Loss, duplicates, order and clients' waits come from the clients' histories and the
read-back, as on Apache Kafka. The other checks come from the nodes' events, and stand unless they needed a missing one.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from fencepost.analysis.invariants.invariant import Invariant
from fencepost.analysis.invariants.registry import INVARIANTS, OF_CONTROLLERS
from fencepost.analysis.report.remarks import Remark
from fencepost.base.trace import events, groups
from fencepost.base.trace.event import Traced
from fencepost.lab.targets.trace_recording import TraceGap
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.built_in_checks import check_invariants
from fencepost.scenario.run.checks.doubts import Found
from fencepost.scenario.run.checks.evaluation import Evaluation
from fencepost.scenario.run.checks.watches import scope_of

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


def with_gaps(
    of_clients: Sequence[Found],
    of_nodes: Sequence[Found],
    traced: Evaluation,
    gaps: Sequence[TraceGap],
    *,
    has_loss: bool,
) -> list[Found]:
    """Choose from the two evaluations of a run whose trace has gaps. `traced` is the one behind `of_nodes`.

    A check is taken from `of_clients`, which does not rely on a complete trace, unless it needs the nodes' events. It
    then names the gaps that could have changed it.
    """
    chosen = {found.result.id: found for found in of_clients}
    from_nodes = {found.result.id: found for found in of_nodes}

    def choose(found: Found, relevant: Sequence[TraceGap], *, is_exempt: bool) -> None:
        chosen[found.result.id] = replace(found, gaps=_causes(relevant), is_exempt=is_exempt and bool(relevant))

    for check in traced.checks:
        is_exempt = check.is_optional or check.expected == "any"
        if _needs_nodes(check):
            choose(from_nodes[check.id], _gaps_affecting(check, traced, gaps), is_exempt=is_exempt)
        elif has_loss and _reads_consumers_waits(check, traced):
            # Those waits are followed by offset, and only a broker reports when a lost record's offset is reused.
            of_brokers = [gap for gap in gaps if gap.node in traced.observer.view.brokers]
            choose(from_nodes[check.id], of_brokers, is_exempt=is_exempt)

    first_gap_us = min(gap.since_us for gap in gaps)
    before_gap = check_invariants(traced.invariants, traced.observer.phases["faults"], first_gap_us)
    hiding = () if before_gap.outcome == "violated" else gaps
    choose(replace(from_nodes[before_gap.id], result=before_gap), hiding, is_exempt=True)

    if chosen[_RECOVERED].result.outcome == "violated":  # a node that never responded again may have recovered unseen
        choose(chosen[_RECOVERED], [gap for gap in gaps if gap.is_open], is_exempt=False)
    return list(chosen.values())


def gap_warning(found: Sequence[Found], gaps: Sequence[TraceGap], *, has_loss: bool) -> Remark:
    """Describe the gaps, and what they hide."""
    hidden = [own.result.id for own in found if own.gaps]
    unchecked = f" Not checked: {', '.join(hidden)}." if hidden else ""
    also_inexact = "consumers' waits and " if has_loss else ""
    warning = (
        f"the trace has a gap: {_causes(gaps)}.{unchecked} Records are counted from the "
        f"clients' reports and the read-back, and {also_inexact}the outages of partitions and brokers may be inexact"
    )
    return Remark("unobserved", warning)


def _causes(gaps: Iterable[TraceGap]) -> str:
    return "; ".join(dict.fromkeys(gap.cause for gap in gaps))


def _needs_nodes(check: PlannedCheck) -> bool:
    if check.invariant is not None:
        return INVARIANTS[check.invariant].needs_insight
    return check.expression is not None and bool(check.expression.sources)


def _reads_consumers_waits(check: PlannedCheck, traced: Evaluation) -> bool:
    terms = () if check.expression is None else check.expression.terms
    of_waits = (term for term in terms if term.subject_kind)
    return any(term.chain or traced.outages.reads.named(term.subject_kind, term.subject) for term in of_waits)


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
