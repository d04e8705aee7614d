"""Completes a simulated run with what a second run of the same seed saw in `overtime`.

The first run heals at `duration`, because a scenario's story may depend on that, as when the healing delivers a held
message. Its trace and its counts of records stand. The two runs are identical until then, so the second shows how the
same waits would have ended. It supplies their lengths, and the outcomes of the checks that went on observing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import filterfalse
from operator import attrgetter
from typing import TypeVar

from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.outages.explanation import outage_rank
from fencepost.analysis.outages.outage import CLIENT_KINDS, Outage
from fencepost.analysis.report import CheckResult, RunResult, TopicResult, verdict_of
from fencepost.analysis.report.result import Overtime
from fencepost.analysis.report.timeline import StateLane, lane_rank
from fencepost.scenario.language.planning.plan import Plan, PlannedCheck
from fencepost.scenario.run.phases.runner import Run

_Measured = TypeVar("_Measured")
_subject = attrgetter("kind", "name")


def needs_second_run(plan: Plan, first: Run, *, measures_waits: bool) -> bool:
    """Whether something was waiting at the end. A lesson ends with its story, unless that leaves a check undecided."""
    if plan.script is not None or plan.programs:  # users' code runs only once
        return False
    if plan.scenario.lesson is not None:
        return any(check.id in first.open_checks and not check.is_as_expected for check in first.result.checks)
    return bool(first.open_checks) or (measures_waits and first.was_waiting and plan.scenario.imported is None)


def with_second_run(plan: Plan, first: Run, second: Run) -> Run:
    """Return the first run with the ends of its waits."""
    result, later = first.result, second.result
    assert result.healing_s is not None
    assert later.healing_s is not None
    checks = _checks(plan, first, later)
    verdict = verdict_of(checks)
    if plan.scenario.imported is not None:  # its findings match each outage with the steps in the first run's trace
        return replace(first, result=replace(result, checks=checks, verdict=verdict))
    overtime = Overtime(
        until_s=later.healing_s,
        backlog_s=_backlog_s(result, later),
        unacknowledged=max(0, later.failed + later.unknown - result.failed - result.unknown),
        lost=max(0, later.lost - result.lost),
        duplicates=max(0, later.duplicates - result.duplicates),
    )
    result = replace(
        _with_ended_waits(result, later),
        checks=checks,
        verdict=verdict,
        overtime=overtime,
        has_outlasted_timeouts=later.has_outlasted_timeouts,
        incident=result.incident if verdict == "as-expected" else None,
    )
    if any(delay.is_lower_bound and delay.kind == "producer" for delay in result.delays):
        return replace(first, result=result)
    return replace(first, result=replace(result, steady_state=later.steady_state), second_trace=second.trace)


def _checks(plan: Plan, first: Run, second: RunResult) -> tuple[CheckResult, ...]:
    """Return the first run's checks, each with the outcome that counts. A broken broker invariant always does."""
    checks = {check.id: check for check in first.result.checks}
    decided = [check for check in second.checks if check.id == "invariants" and check.outcome == "violated"]
    decided = [check for check in decided if checks[check.id].outcome == "holds"]
    for check, later in zip(plan.checks, second.checks, strict=False):  # the built-in checks come last
        own = checks[check.id]
        ends_with_story = plan.scenario.lesson is not None and own.is_as_expected
        if not ends_with_story and _is_decided_later(check, own, later, is_open=check.id in first.open_checks):
            decided.append(later)
        elif not ends_with_story and check.expression is not None and check.expression.waits:
            checks[check.id] = replace(own, term_values=later.term_values)  # the healing cut its own waits short
    for later in decided:
        detail = later.detail and f"run on without load until {second.healing_s:.1f}s: {later.detail}"
        checks[later.id] = replace(later, detail=detail)
    return tuple(checks.values())


def _is_decided_later(check: PlannedCheck, first: CheckResult, second: CheckResult, *, is_open: bool) -> bool:
    """Whether the second run's result of a check replaces the first's."""
    if first.outcome == first.expected == "violated":  # the scenario has shown what it set out to show
        return False
    condition = check.expression
    is_confirmed = first.outcome == second.outcome == "holds"
    if is_confirmed and condition is not None and condition.counts_progress:  # the first run's counts stand
        return False
    if is_open:
        return True
    if second.outcome == "unknown":
        return False
    if condition is not None and condition.waits:
        return (second.outcome, second.detail) != (first.outcome, first.detail)
    if second.outcome == first.outcome:
        return False
    if check.kind in ("eventually", "sometimes"):
        return True
    is_about_final_state = check.kind == "finally" and condition is not None and not _counts_harm(check)
    return second.outcome == "violated" and not is_about_final_state


def _counts_harm(check: PlannedCheck) -> bool:
    assert check.expression is not None
    counts_errors = any(side.term.measure == "errors" for side in check.expression.sensitivities)
    return counts_errors or check.expression.counts_losses or check.expression.at_end_only


def _backlog_s(first: RunResult, second: RunResult) -> float:
    """Return how long the clients that caught up needed for that after the load had stopped."""
    assert first.healing_s is not None
    waiting = {_subject(delay) for delay in first.delays if delay.is_lower_bound}
    stuck_producers = (delay for delay in second.delays if delay.kind == "producer" and delay.is_lower_bound)
    retried_topics = {topic for delay in stuck_producers for topic in delay.topics}

    def has_caught_up(delay: Delay) -> bool:
        # The reader of a stuck producer gets its retries until the end, without being behind.
        reads_retries = delay.kind != "producer" and not retried_topics.isdisjoint(delay.topics)
        return _subject(delay) in waiting and not delay.is_lower_bound and not reads_retries

    caught_up = filter(has_caught_up, second.delays)
    return round(max([0.0, *(delay.last_end_s - first.healing_s for delay in caught_up)]), 3)


def _with_ended_waits(first: RunResult, second: RunResult) -> RunResult:
    """Take the waits of each subject that recovered from the second run. The others stay lower bounds."""
    delays = {_subject(delay): delay for delay in second.delays}
    topics = {topic.topic: topic for topic in second.topics}
    services = {_subject(client): client for client in second.clients}
    out_only_later = _cut_short(second.outages) - _cut_short(first.outages)
    stuck = _cut_short([*first.delays, *first.outages]) & _cut_short([*second.delays, *second.outages])
    stuck -= out_only_later
    outages = _merged(first.outages, second.outages, lambda outage: _subject(outage) in stuck)
    stuck_lanes = {name for kind, name in stuck if kind not in CLIENT_KINDS}
    states = _merged(first.timeline.states, second.timeline.states, lambda lane: lane.name in stuck_lanes)
    states = tuple(_on_axis(lane, first.timeline.length_s) for lane in sorted(states, key=lane_rank))
    lacks_leader = any(topic.unreadable_is_lower_bound for topic in second.topics)
    return replace(
        first,
        outages=tuple(_with_events_of(first, outage) for outage in sorted(outages, key=outage_rank)),
        downtimes=_merged(first.downtimes, second.downtimes, lambda downtime: _subject(downtime) in stuck),
        delays=tuple(_delay(delay, delays.get(_subject(delay), delay), stuck) for delay in first.delays),
        topics=tuple(_topic(topic, topics.get(topic.topic, topic)) for topic in first.topics),
        clients=tuple(own if _subject(own) in stuck else services.get(_subject(own), own) for own in first.clients),
        timeline=replace(first.timeline, states=states),
        leaderless_s=first.leaderless_s if lacks_leader else second.leaderless_s,
        elections=first.elections if ("controllers", "controllers") in stuck else second.elections,
    )


def _cut_short(waits: Iterable[Delay | Outage]) -> set[tuple[str, str]]:
    return {(wait.kind, wait.name) for wait in waits if wait.is_lower_bound}


def _merged(
    first: Iterable[_Measured], second: Iterable[_Measured], is_stuck: Callable[[_Measured], bool]
) -> tuple[_Measured, ...]:
    return *filter(is_stuck, first), *filterfalse(is_stuck, second)


def _on_axis(lane: StateLane, length_s: float) -> StateLane:
    return lane._replace(leaders=tuple(state for state in lane.leaders if state.start_s <= length_s))


def _with_events_of(result: RunResult, outage: Outage) -> Outage:
    """Keep the first run's events of an outage that its healing did not end, because some show only under load.

    Any other outage loses its references to the obstacles that appeared in overtime.
    """
    for own in result.outages:
        is_same = (_subject(own), own.problem, own.start_s) == (_subject(outage), outage.problem, outage.start_s)
        if is_same and own.ended == "never":
            return replace(outage, events=own.events)
    known = range(len(result.obstacles))
    events = (event if event.obstacle in known else replace(event, obstacle=None) for event in outage.events)
    return replace(outage, events=tuple(events))


def _delay(first: Delay, second: Delay, stuck: set[tuple[str, str]]) -> Delay:
    if _subject(first) in stuck and first.is_lower_bound and second.is_lower_bound:
        return first
    return replace(
        first,
        longest_s=second.longest_s,
        longest_end_s=second.longest_end_s,
        unusual_s=second.unusual_s,
        stall_s=second.stall_s,
        after_startup_s=second.after_startup_s,
        is_lower_bound=second.is_lower_bound or second.failed > first.failed,
    )


def _topic(first: TopicResult, second: TopicResult) -> TopicResult:
    if first.unwritable_is_lower_bound and second.unwritable_is_lower_bound:
        return first
    return replace(second, acked=first.acked, lost=first.lost, lost_partitions=first.lost_partitions)
