"""Reduces a run's outages to periods that mean the same on Apache Kafka and in the simulator."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from math import inf

from fencepost.analysis.model.outages.outage import CLIENT_KINDS
from fencepost.analysis.model.outages.thresholds import OUTAGE_US
from fencepost.base.trace.events import ABORTED, PhaseBegan, RecordAcknowledged, RecordFailed, RecordSent, Traced
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadBlocked
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.plan import Plan
from fencepost.scenario.parity.outcome import faults_began_s
from fencepost.scenario.parity.tolerances import TOLERANCE_S
from fencepost.scenario.run.runner import Run
from fencepost.scenario.workloads.waits import started

Period = tuple[float, float]
"""A start and an end, in seconds since the faults began. Runs differ in length, so one that never ended has inf."""


def outage_periods(plan: Plan, run: Run) -> Mapping[str, Sequence[Period]]:
    """Return each subject's periods in order.

    Polling shows neither open transactions nor the progress of internal topics, but only their effect on clients.
    """
    periods: defaultdict[str, list[Period]] = defaultdict(list)
    for one in run.result.outages:
        if one.problem != "blocked" and not one.is_internal:
            subject = f"group {one.name}" if one.kind == "group" else one.name  # a copier is also a producer
            periods[subject].append((one.start_s, inf if one.ended == "never" else one.end_s))
    for name, period in _unlisted_downtime(run):
        periods[name].append(period)
    for name, client in plan.clients.items():
        workload = started(name, client)
        if workload.transactional_id:
            usual_us = workload.transaction_us + workload.send_delay_us
            periods[name] = list(_overdue_transactions(run.trace, name, usual_us))
    return {name: sorted(own) for name, own in periods.items()}


def optional_periods(run: Run) -> set[tuple[str, Period]]:
    """Return the periods that the other run need not have."""
    return {*_near_healing(run), *_unlisted_downtime(run)}


def _near_healing(run: Run) -> Iterator[tuple[str, Period]]:
    """Yield the cluster's outages that began just before the final healing. A result leaves out those just after."""
    healed_us = next((one.time_us for one in select(run.trace, PhaseBegan) if one.event.phase == "heal"), inf)
    since_s = healed_us / US_PER_SECOND - faults_began_s(run.trace) - TOLERANCE_S
    late = (one for one in run.result.outages if one.start_s >= since_s and one.ended != "never")
    return ((one.name, (one.start_s, one.end_s)) for one in late if one.kind not in CLIENT_KINDS)


def _unlisted_downtime(run: Run) -> Iterator[tuple[str, Period]]:
    """Yield when a broker was down, if the result omits that because the broker then returned within a second.

    A JVM starts in about that time, so only one of two runs that agree may list the period.
    """
    began_s = faults_began_s(run.trace)
    for name, periods in run.downtime.items():
        listed = [one for one in run.result.outages if (one.kind, one.name) == ("broker", name)]
        for period in periods:
            start_s, end_s = (time_us / US_PER_SECOND - began_s for time_us in (period.began_us, period.ended_us))
            if not any(one.start_s < (start_s + end_s) / 2 < one.end_s for one in listed):
                yield name, (start_s, end_s)


def _overdue_transactions(trace: Sequence[Traced], producer: str, usual_us: int) -> Iterator[Period]:
    """Yield when a producer waited for a transaction to end as it intended.

    A result has the waits within a transaction only if brokers trace their responses, which Kafka's do not.
    """
    waits: list[list[float]] = []
    is_waiting = False
    for traced in select(trace, RecordSent, WorkloadBlocked, RecordAcknowledged, RecordFailed):
        if traced.node != producer:
            continue
        event = traced.event
        if is_waiting:
            waits[-1][1] = traced.time_us
        else:
            waits.append([traced.time_us + usual_us, traced.time_us])
        is_intended_abort = isinstance(event, RecordFailed) and event.error == ABORTED
        is_waiting = not (isinstance(event, RecordAcknowledged) or is_intended_abort)
    if is_waiting:
        waits[-1][1] = inf
    began_s = faults_began_s(trace)
    for start_us, end_us in waits:
        if end_us - start_us >= OUTAGE_US:
            yield start_us / US_PER_SECOND - began_s, end_us / US_PER_SECOND - began_s
