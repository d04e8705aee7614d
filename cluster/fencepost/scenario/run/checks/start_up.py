"""Finds the checks that fail only while clients start, and gives the window that excludes that time.

The verdict stays. A window is given only if the check holds with it on the same trace, and it never excludes a fault.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from math import ceil, inf
from typing import NamedTuple, Protocol

from fencepost.analysis.cluster.meters import RATE_WINDOW_US
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outages.wait_times import WaitTimes, Window
from fencepost.analysis.report import RunResult
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.conditions.expressions import Expression
from fencepost.scenario.language.planning.plan import PlannedCheck, StepTime
from fencepost.scenario.language.programs.program import PROGRAM_VALUES
from fencepost.scenario.run.checks.observer import Observer
from fencepost.scenario.run.checks.watches import Watch, scope_of


class EvaluatedRun(Protocol):
    """The parts of an `Evaluation` that the advice reads."""

    observer: Observer
    outages: OutageTracker

    @property
    def checks(self) -> Sequence[PlannedCheck]: ...

    @property
    def watches(self) -> Mapping[str, Watch]: ...


class _StartUp(NamedTuple):
    ended_us: int
    began_us: int
    activity: str
    names: set[str]


def with_start_up_advice(
    result: RunResult, evaluation: EvaluatedRun, evaluate_again: Callable[[Sequence[PlannedCheck]], RunResult]
) -> RunResult:
    """Add the advice to the details of such checks. `evaluate_again` evaluates other checks on the same trace."""
    violated = {check.id for check in result.checks if check.outcome == "violated" and check.expected != "any"}
    repeated = {check.repeats for check in evaluation.checks}  # one window cannot replace those of several firings
    failed = [check for check in evaluation.checks if check.id in violated and check.id not in repeated]
    advice = {check.id: text for check in failed if (text := _error_advice(check, evaluation))}
    if proposals := [proposal for check in failed if (proposal := _propose(check, evaluation))]:
        outcomes = {check.id: check.outcome for check in evaluate_again([check for check, _ in proposals]).checks}
        advice |= {check.id: text for check, text in proposals if outcomes[check.id] == "holds"}
    checks = (
        replace(check, detail=f"{check.detail}. {advice[check.id]}") if check.id in advice else check
        for check in result.checks
    )
    return replace(result, checks=tuple(checks))


def _error_advice(check: PlannedCheck, evaluation: EvaluatedRun) -> str:
    """Return the advice for a count of all errors of a client, if it got none after its start-up."""
    terms = () if check.expression is None else check.expression.terms
    counts_all_errors = len(terms) == 1 and terms[0].function == "errors" and not terms[0].options
    if not counts_all_errors or check.kind in ("sometimes", "eventually"):
        return ""
    client, tracker = terms[0].subject, evaluation.outages
    errors = [traced for traced in select(evaluation.observer.trace, RequestFailed) if traced.event.client == client]
    start_up = _last_start_up(tracker, {client})
    if not errors or start_up is None or errors[-1].time_us > min(start_up.ended_us, tracker.first_fault_us or inf):
        return ""
    return (
        f"All came during start-up, {start_up.activity}. A count ignores the scope, "
        f"so name an API or an error, as in `errors({shown(client)}, NOT_LEADER_OR_FOLLOWER)`"
    )


def _propose(check: PlannedCheck, evaluation: EvaluatedRun) -> tuple[PlannedCheck, str] | None:
    """Return a violated check with a window that begins after start-up, and the advice, if that may help.

    For example, if a group had caught up at 3.4 s, the window is `between: [4s, end]`. It begins no later than the
    first fault. A `finally` that only limits waits becomes an `always`. The caller evaluates the proposal again, so the
    condition must need nothing but the trace.
    """
    observer, condition = evaluation.observer, check.expression
    if condition is None:
        return None
    limits_waits = check.kind == "finally" and len(condition.waits) == len(condition.terms)
    reads_programs = any(term.function in PROGRAM_VALUES for term in condition.terms)
    is_in_trace = not (condition.variables or reads_programs or observer.scope.unobserved)
    if not is_in_trace or not (limits_waits or check.kind in ("always", "never")):
        return None
    if (start_up := _last_start_up(evaluation.outages, condition.subjects)) is None:
        return None

    origin_us = observer.phases["faults"]
    after_us = ceil((start_up.ended_us + _memory_us(condition) - origin_us) / US_PER_SECOND) * US_PER_SECOND
    unwatched_us = RATE_WINDOW_US if condition.has_rate else 0  # a rate is first evaluated this far into a window
    if (fault_us := evaluation.outages.first_fault_us) is not None:
        after_us = min(after_us, (fault_us - unwatched_us - origin_us) // 1000 * 1000)
    since_us, until_us = scope_of(check, observer.moments)
    is_narrower = (since_us or origin_us) < origin_us + after_us < (until_us or inf)
    if not is_narrower or not _may_hold_from(origin_us + after_us + unwatched_us, check, evaluation):
        return None

    if until_us is None and observer.moments.times_fired("end"):  # a step has taken that word
        until_us = observer.phases.get("heal", observer.view.now_us)
    start, end = StepTime("", plus_us=after_us), StepTime("", plus_us=until_us - origin_us) if until_us else None
    kind = "always" if limits_waits else check.kind
    advice = (
        f"It failed only during start-up, {start_up.activity}. "
        f"To exclude that, use `{kind}` with `between: [{_bound_text(start)}, {_bound_text(end)}]`"
    )
    return replace(check, kind=kind, within_us=None, of=None, between=(start, end), expected="holds"), advice


def _may_hold_from(since_us: int, check: PlannedCheck, evaluation: EvaluatedRun) -> bool:
    """Rule out most failures without a second pass over the trace."""
    assert check.expression is not None
    if check.kind == "finally":
        return check.expression.is_true(replace(evaluation.observer.scope, window=Window(since_us)))
    watch = evaluation.watches[check.id]
    failed_us = watch.first_true_us if check.kind == "never" else watch.first_false_us
    return failed_us is not None and failed_us < since_us


def _last_start_up(tracker: OutageTracker, subjects: set[str]) -> _StartUp | None:
    """Return the start-up that ended last among the clients in `subjects`, or else those that began with the run.

    A start-up lasts until a producer's first write or a group's first join, and then until that backlog is gone.
    """
    start_ups = []
    for producer in tracker.sends.producers.values():
        if first_wait := next(producer.delays.rows(), None) or next(producer.delays_without_acks.rows(), None):
            began_us, acked_us = first_wait
            activity = f"while {shown(producer.name)} made its first write"
            start_ups.append(_StartUp(_caught_up_us(producer.delays, acked_us), began_us, activity, {*producer.names}))
    first_writes = list(start_ups)
    for reader in tracker.reads.readers():
        if reader.was_running:
            continue
        name = shown(reader.name)
        activity = (
            f"while group {name} joined for the first time" if reader.kind == "group" else f"while {name} connected"
        )
        ended_us = _caught_up_us(WaitTimes.merged(reader.tables), reader.began_us + tracker.startup_us(reader))
        start_ups.append(_StartUp(ended_us, reader.began_us, f"{activity} and caught up", {reader.name, *reader.names}))
    named = [start_up for start_up in start_ups if start_up.names & subjects]
    is_running_group = any(
        reader.was_running and subjects & {reader.name, *reader.names} for reader in tracker.reads.readers()
    )
    awaited = first_writes if is_running_group else start_ups
    initial = [start_up for start_up in awaited if start_up.began_us < tracker.phases["faults"] + OUTAGE_US]
    return max(named or initial, default=None)


def _caught_up_us(waits: WaitTimes, ready_us: int) -> int:
    """Return when a client had finished the records that waited for it to be ready.

    More arrive meanwhile. They count too, as long as each such backlog takes less time than the one before.
    """
    previous_us = inf
    while True:
        rows = waits.rows(ready_us)
        took_us = max((ended_us - ready_us for began_us, ended_us in rows if began_us <= ready_us), default=0)
        if not 0 < took_us < previous_us:
            return ready_us
        ready_us, previous_us = ready_us + took_us, took_us


def _memory_us(condition: Expression) -> int:
    """Return how far back a term such as `latency(p1, max, 5s)` looks, whatever the check's window is."""
    return max((term.recent_us for term in condition.terms), default=0)


def _bound_text(bound: StepTime | None) -> str:
    return "end" if bound is None else f"{bound.plus_us / US_PER_SECOND:.12g}s"
