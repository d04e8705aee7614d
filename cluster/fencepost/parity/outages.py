"""Compares the outages of a run on Apache Kafka with those of a simulated one.

A result lists a whole period only if a part of it exceeds a limit, such as a second for a broker's start. Two runs that
agree can be on either side of that limit. So a period is also matched by one that the other result omits.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from math import inf
from typing import NamedTuple

from fencepost.analysis.outages.outage import CLIENT_KINDS
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.base.trace.events import ABORTED, RecordAcknowledged, RecordFailed, RecordSent, Traced
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadBlocked
from fencepost.base.units import US_PER_SECOND
from fencepost.parity.outcome import faults_began_s, healing_began_us
from fencepost.parity.tolerances import TOLERANCE_S, Finding, is_covered
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.phases.runner import Run
from fencepost.scenario.workloads.waits import started

Period = tuple[float, float]
"""A start and an end, in seconds since the faults began. Runs differ in length, so one that never ended has inf."""


class Outages(NamedTuple):
    """One run's periods, by subject.

    The `required` ones need a counterpart among the other run's `known` ones. Those that begin `near_healing` may have
    none, because the final healing can prevent it.
    """

    required: Mapping[str, Sequence[Period]]
    near_healing: Mapping[str, Sequence[Period]]
    known: Mapping[str, Sequence[Period]]


def outages_of(plan: Plan, run: Run) -> Outages:
    """Return the periods that mean the same on both backends.

    Polling shows neither open transactions nor the progress of internal topics, but only their effect on clients.
    """
    began_s = faults_began_s(run.trace)
    healed_s = healing_began_us(run.trace) / US_PER_SECOND - began_s
    required, late, omitted = (defaultdict[str, list[Period]](list) for _ in range(3))

    def add(kind: str, name: str, period: Period) -> None:
        is_late = kind not in CLIENT_KINDS and period[0] >= healed_s - TOLERANCE_S and period[1] < inf
        (late if is_late else required)[_subject(kind, name)].append(period)

    for outage in run.result.outages:
        if outage.problem != "blocked" and not outage.is_internal and outage.kind != "broker":
            add(outage.kind, outage.name, (outage.start_s, inf if outage.ended == "never" else outage.end_s))
    for (kind, name), waits in run.waits.items():
        for wait in waits:
            start_s, end_s = (time_us / US_PER_SECOND - began_s for time_us in (wait.began_us, wait.ended_us))
            if kind == "broker":
                add(kind, name, (start_s, inf if wait.is_open else end_s))
            else:
                omitted[_subject(kind, name)].append((start_s, end_s))
    for name, client in plan.clients.items():
        workload = started(name, client)
        if workload.transactional_id:
            usual_us = workload.transaction_us + workload.send_delay_us
            required[name] = list(_overdue_transactions(run.trace, name, usual_us))
    all_periods = {name: sorted(required[name] + late[name] + omitted[name]) for name in required | late | omitted}
    return Outages(required, late, all_periods)


def _subject(kind: str, name: str) -> str:
    return f"group {name}" if kind == "group" else name  # a copier is also a producer


def outage_differences(kafka: Outages, simulated: Outages) -> Iterator[Finding]:
    """Find the subjects that have service in one run, and an outage in the other, for longer than the tolerance."""
    for name in {**kafka.known, **simulated.known}:
        theirs, ours = kafka.known.get(name, ()), simulated.known.get(name, ())
        on_kafka, in_simulator = _to_match(kafka, name, ours), _to_match(simulated, name, theirs)
        if not (is_covered(on_kafka, ours) and is_covered(in_simulator, theirs)):
            yield Finding(f"outage of {name}", f"{_text(on_kafka)} on Kafka; {_text(in_simulator)} in the simulator")


def _to_match(own: Outages, name: str, others: Sequence[Period]) -> list[Period]:
    late = own.near_healing.get(name, ())
    shared = (period for period in late if any(start_s < period[1] and period[0] < end_s for start_s, end_s in others))
    return sorted((*own.required.get(name, ()), *shared))


def _text(periods: Sequence[Period]) -> str:
    texts = (f"{start:.1f} to {end:.1f} s" if end < inf else f"from {start:.1f} s on" for start, end in periods)
    return ", ".join(texts) or "none"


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
