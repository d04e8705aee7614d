"""Every reason to doubt what a check saw, in one ordered list.

A check reports what it saw, and only `settle` changes that. The first doubt that applies decides the check.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace
from math import inf
from operator import attrgetter
from typing import NamedTuple

from fencepost.analysis.causes.skips import UnrequestedSkips
from fencepost.analysis.clients.group_values import has_been_active
from fencepost.analysis.clients.journeys import name_of
from fencepost.analysis.clients.model import Send
from fencepost.analysis.clients.remedies import WATCH_CONSUMER
from fencepost.analysis.cluster import unnoticed
from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.outages.queries.limits import unseen_latency_us
from fencepost.analysis.outages.queries.skipped_records import Skip, skips_among, skips_by_reset
from fencepost.analysis.outages.queries.unfinished import UnfinishedWait
from fencepost.analysis.outages.wait_times import WHOLE_RUN
from fencepost.analysis.report import CheckOutcome, CheckResult, ViolationLocation
from fencepost.analysis.wording import count, listed
from fencepost.base.plain_text import shown
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.quantities import seconds_text
from fencepost.scenario.language.conditions.expressions import Expression, Scope, Sensitivity
from fencepost.scenario.language.conditions.values import TOTALS
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.checked_figures import with_given_up_send
from fencepost.scenario.run.checks.lower_bounds import LongerWaits, untried_client
from fencepost.scenario.run.checks.margins import endless_margin
from fencepost.scenario.run.checks.run_end import RunEnd
from fencepost.scenario.run.checks.runner_stalls import RunnerStalls, may_have_changed
from fencepost.scenario.run.checks.skipped_time import doubt_about_check
from fencepost.scenario.run.checks.verdicts import CheckEvaluator
from fencepost.scenario.run.checks.watches import StepTimes, Watch, scope_of, window_of

CLIENTS_RECOVER = "clients-recover"
CAPACITY_LIFTED = "when the duration ended, so the run does not show that it recovers within cluster/capacity"
_NOT_SETTLED = "after 15 minutes, and the run had not settled. To run longer, write a time, such as `duration: 1h`"


@dataclass(frozen=True, slots=True)
class Limits:
    """What a backend could not show of a run."""

    missing_events: str = ""
    """Why the trace lacks the time that the checks are about."""
    stalls: RunnerStalls = field(default_factory=RunnerStalls)
    clock_error_us: int = 0
    """How far the clocks of the nodes' hosts may differ."""
    is_causal: bool = False
    """Whether each event follows its causes, whatever the clocks show."""


@dataclass(frozen=True, slots=True)
class RunFacts:
    """What the doubts read about a run. `end` is None for a condition that a test evaluates on the spot."""

    longer: LongerWaits
    end: RunEnd | None = None
    overloads: Sequence[UnfinishedWait] = ()
    has_capacity: bool = False
    missed_steps: str = ""
    """Describes the required steps that did not fire, or hit nothing."""
    limits: Limits = field(default_factory=Limits)
    unfinished_producers: Collection[str] = ()
    """The built-in producers that would have sent more in a longer run."""
    skips: UnrequestedSkips = field(default_factory=UnrequestedSkips)


@dataclass(frozen=True, slots=True)
class Found:
    """What one check saw. A built-in check that every run has is not planned, and has no `check`."""

    result: CheckResult
    check: PlannedCheck | None
    watch: Watch | None
    evaluator: CheckEvaluator
    run: RunFacts
    gaps: str = ""
    """The causes of the gaps in the trace that could have changed it."""
    is_exempt: bool = False
    """Whether a run can pass although a gap hides this check."""

    @property
    def holds(self) -> bool:
        """Whether it saw nothing wrong."""
        return self.result.outcome == "holds"

    @property
    def is_decided(self) -> bool:
        """Whether it holds or is violated. An unknown outcome keeps its own reason."""
        return self.result.outcome != "unknown"

    @property
    def condition(self) -> Expression | None:
        """Its condition, unless it is an invariant."""
        return None if self.check is None else self.check.expression

    @property
    def scope(self) -> Scope:
        """The final state, with the check's window."""
        scope = replace(self.run.longer.scope, now_us=self.evaluator.evidence.time_us)
        return scope if self.check is None else replace(scope, window=window_of(self.check, self.evaluator.moments))


class Doubt(NamedTuple):
    """`outcome` replaces the check's. `is_pending`: more time may remove the doubt."""

    reason: str
    outcome: CheckOutcome = "unknown"
    is_pending: bool = False
    is_endless: bool = False
    """Whether it violates a limit with a wait that never ends."""
    given_up: Send | None = None
    """The send that has this wait."""
    sightings: tuple[ViolationLocation, ...] = ()
    """Where the record that has this wait was last stored."""


def settle(found: Found) -> CheckResult:
    """Return a check's result with its doubts. A changed outcome keeps the scope, but not the violations."""
    for rule in DOUBTS:
        if (doubt := rule(found)) is not None and doubt.reason:
            result = replace(found.result, violations=(), violation_count=0, sightings=doubt.sightings, observed="")
            if doubt.is_endless:
                result = replace(result, margin=endless_margin(result))
            if doubt.given_up is not None:
                result = with_given_up_send(result, doubt.given_up, found.evaluator.start_us)
            return replace(
                result, outcome=doubt.outcome, detail=doubt.reason, pending=doubt.is_pending, unseen=found.is_exempt
            )
    return found.result


def missing_events(found: Found) -> Doubt:
    """The trace of a running cluster no longer has the events since the last mark."""
    return Doubt(found.run.limits.missing_events)


def trace_gap(found: Found) -> Doubt:
    """The check needs events that a node could not deliver."""
    return Doubt(found.gaps and f"the trace has a gap: {found.gaps}")


def unseen_rebalances(found: Found) -> Doubt | None:
    """Apache Kafka shows neither the assignments of built-in clients nor the epochs of the new protocol."""
    for term in found.condition.terms if found.condition else ():
        if term.function not in ("rebalances", "moved") or term.read(found.scope) is not None:
            continue
        if has_been_active(found.scope.view, term.subject) or not found.evaluator.sees_inside:
            return Doubt(f"no evidence: {shown(term.text)} cannot be observed for this group on this backend")
    return None


def no_records(found: Found) -> Doubt | None:
    """A condition such as `failed == 0` is true because nothing was sent."""
    if found.holds and found.condition is not None and found.condition.is_vacuous(found.scope):
        return Doubt("no evidence: no record was sent. Send one before the check")
    return None


def _unbroken_delay_limits(found: Found) -> list[Sensitivity]:
    """Return the `_delay_limits`, unless a measured wait has broken one."""
    return [] if found.result.outcome == "violated" else _delay_limits(found)


def _delay_limits(found: Found) -> list[Sensitivity]:
    """Return the `delay` terms that an endless wait would take beyond their limits."""
    check, condition = found.check, found.condition
    if check is None or condition is None or check.kind == "sometimes":
        return []
    scope, is_violated_if = found.scope, check.kind == "never"
    delays = (side for side in condition.sensitivities if side.term.measure == "delay")
    return [side for side in delays if side.is_true_at(scope, inf) == is_violated_if]


def given_up_send(found: Found) -> Doubt | None:
    """A delay lasts until a record is acknowledged, so a send that its producer gave up on exceeds every limit."""
    for side in _unbroken_delay_limits(found):
        scope, stalls = found.scope, found.run.limits.stalls
        if scope.outages is None:
            return None
        producers = scope.outages.sends.named(side.term.name) if "producer" in side.term.kinds else []
        given_up = (send for producer in producers for send in producer.given_up_in(scope.window))
        if side.term.chain is not None and scope.chains is not None:  # a record may arrive all the same
            arrived = {name_of(wait.path[0]) for wait in scope.chains.waits(side.term.chain, WHOLE_RUN)}
            given_up = (send for send in given_up if name_of(send) not in arrived)
        if sends := [send for send in given_up if not stalls.overlap(send.called_us, send.ended_us)]:
            first = min(sends, key=attrgetter("ended_us"))
            reason = f"{_giving_up(side.term.name, first, sends)}, so {shown(side.text)} has no end"
            may_be_repeated = first.producer.source == "history" and found.run.longer.heal_us is None
            return Doubt(reason, "violated", is_pending=may_be_repeated, is_endless=True, given_up=first)
    return None


def _giving_up(producer: str, first: Send, sends: Sequence[Send]) -> str:
    """Name the settings that ended the sends, or else the first one's error. A probe is in no count."""
    settings = dict.fromkeys(limit for send in sends for limit in send.limits)
    cause = f"due to {listed(list(settings))}" if settings else f"with {shown(first.error)}"
    counted = sum(not send.is_probe for send in sends)
    return f"{shown(producer)} gave up on {count(counted, 'send') if counted else 'a send in overtime'} {cause}"


def dropped_record(found: Found) -> Doubt | None:
    """An acknowledged record that never reaches the end of its chain exceeds every limit, at any percentile."""
    for side in _delay_limits(found):
        scope = found.scope
        if (chain := side.term.chain) is None or scope.chains is None:
            continue
        if dropped := [wait for wait in scope.chains.waits(chain, scope.window) if wait.state == "dropped"]:
            counted = [wait for wait in dropped if not wait.path[0].is_probe] or dropped
            stored = scope.chains.last_stored(counted[0])
            records = f"{count(len(counted), 'record')} of {shown(chain.source)}"
            reason = f"{records} never reached {chain.end_text}, so {shown(side.text)} has no end"
            reason += f". {name_of(counted[0].path[0])} got as far as {stored.partition}"
            if late := scope.chains.late_reader(chain, stored):
                config = "group.share.auto.offset.reset" if late.is_share_group else "auto.offset.reset"
                reason += f", and {late.kind} {shown(late.name)} started after it ({config}=latest)"
            at_s = (counted[0].ended_us - found.evaluator.start_us) / US_PER_SECOND
            place = ViolationLocation(at_s, str(stored.partition), stored.offset, name_of(stored))
            return Doubt(reason, "violated", is_endless=True, sightings=(place,))
    return None


def skipped_record(found: Found) -> Doubt | None:
    """A delay lasts until a record is processed, so one that its reader skipped exceeds every limit."""
    check, skips, doubt = found.check, found.run.skips, None
    for side in (side for side in _unbroken_delay_limits(found) if side.term.chain is None):
        scope = found.scope
        if check is None or scope.outages is None:
            return None
        for reader in scope.outages.reads.named("group" if side.term.kinds == ("group",) else "client", side.term.name):
            certain = (*skips_among(skips.certain, reader), *skips_by_reset(scope.outages, reader))
            if skip := _first_in_scope(certain, check, found.evaluator.moments):
                return Doubt(f"{skip.message}, so {shown(side.text)} has no end", "violated", is_endless=True)
            if skip := _first_in_scope(skips_among(skips.possible, reader), check, found.evaluator.moments):
                doubt = Doubt(f"{skip.message}, perhaps by a seek. {WATCH_CONSUMER}")
    return doubt


def _first_in_scope(skips: Iterable[Skip], check: PlannedCheck, moments: StepTimes) -> Skip | None:
    """Return the first skip in a check's scope. One in overtime counts, unless its records came after the duration."""
    since_us = window_of(check, moments).since_us
    end_us = scope_of(check, moments)[1] if check.moments else None
    in_scope = (skip for skip in skips if since_us < skip.time_us <= (inf if end_us is None else end_us))
    return next((skip for skip in in_scope if skip.appended_us <= moments.limits_until_us), None)


def endless_wait(found: Found) -> Doubt | None:
    """A wait without a bound exceeds every limit on it, although the run ended its load at some point."""
    condition, end = found.condition, found.run.end
    if condition is None or end is None or end.settlement is None or len(condition.sensitivities) != 1:
        return None
    (side,) = condition.sensitivities
    if side.term.measure not in ("outage", "delay", "latency", "lag"):
        return None
    if wait := _first_that_could_break(found, end.settlement.endless):
        return Doubt(f"{wait.no_end}, so {shown(side.text)} has no end", "violated", is_endless=True)
    return None


def unsettled_wait(found: Found) -> Doubt | None:
    """The run reached its limit before it had shown whether a wait ends."""
    end = found.run.end
    if end is None or end.settlement is None or not found.holds:
        return None
    if wait := _first_that_could_break(found, end.settlement.still_open):
        return Doubt(f"{wait.clause} {_NOT_SETTLED}")
    if wait := _first_that_could_break(found, end.settlement.endless):
        return Doubt(f"{wait.no_end}, and a longer run could change this")
    return None


def unsettled_run(found: Found) -> Doubt | None:
    """The run reached its limit while something other than a wait could still change a check."""
    check, end = found.check, found.run.end
    if check is None or end is None or end.settlement is None or not found.is_decided:
        return None
    can_break = found.holds and check.kind in ("always", "never", "finally")
    can_come_true = not found.holds and check.kind in ("sometimes", "eventually", "finally")
    cause = end.settlement.lacking_records.get(check.id) if can_break or can_come_true else None
    if can_break:
        cause = cause or end.settlement.open_checks.get(check.id)
    return Doubt(f"{cause} {_NOT_SETTLED}") if cause else None


def _first_that_could_break(found: Found, waits: Sequence[UnfinishedWait]) -> UnfinishedWait | None:
    if found.check is None or not waits:
        return None
    longer = replace(found.run.longer, waits=waits)
    return next(longer.that_could_change(found.check, found.evaluator.moments, found.watch, holds=True), None)


def running_timer(found: Found) -> Doubt | None:
    """Clients had not recovered, but each was still waiting for a throttle, or for a session to expire."""
    if found.result.statement != CLIENTS_RECOVER or found.result.outcome != "violated":
        return None
    evidence = found.evaluator.evidence
    if not evidence.stalled.keys() <= evidence.awaited_timers.keys():
        return None
    client = next(iter(evidence.stalled))
    watched = seconds_text(evidence.time_us - found.evaluator.start_us)
    timer = shown(evidence.awaited_timers[client])
    return Doubt(f"after {watched}, {shown(client)} still waited for {timer}. Raise `duration`")


def uncertain_outage(found: Found) -> Doubt | None:
    """A wait may have been longer than was measured, as with acks=0."""
    check, condition = found.check, found.condition
    if check is None or condition is None or not condition.outages or not found.evaluator.sees(check):
        return None
    if not found.is_decided and found.evaluator.missing_moment(check):
        return None
    is_final = found.watch is None or (check.kind in ("always", "never") and not found.watch.is_decided)
    outage = condition.uncertain_outage(found.scope)
    if outage is None or (outage.is_open and not is_final):
        return None
    return Doubt(f"no evidence: {outage.uncertainty}", is_pending=outage.is_open)


def skipped_time(found: Found) -> Doubt | None:
    """The time that `skip-time` did not simulate could change a wait, or the check's scope."""
    if found.check is None or not found.is_decided or not found.run.longer.scope.view.skips:
        return None
    reason = doubt_about_check(found.result, found.check, found.watch, found.evaluator.moments, found.scope)
    return Doubt(reason and f"no evidence: {reason}")


def overload(found: Found) -> Doubt | None:
    """The check is about the healed cluster. Unlike a fault, a capacity is meant to apply then too."""
    check, condition = found.check, found.condition
    if check is None or not (found.holds and found.run.overloads):
        return None
    if condition is None:
        is_about_recovery = check.invariant == CLIENTS_RECOVER
    else:
        is_about_waits = any(side.term.measure != "lag" for side in condition.sensitivities)
        is_about_totals = all(term.function in TOTALS for term in condition.terms)
        is_about_recovery = check.kind == "finally" and not (is_about_waits or is_about_totals)
    return _unfinished(found, found.run.overloads[0]) if is_about_recovery else None


def unfinished_wait(found: Found) -> Doubt | None:
    """A wait had not ended, and a longer one could change the outcome. One that would never end decides it."""
    check, condition, end = found.check, found.condition, found.run.end
    if check is None or condition is None or not found.is_decided:
        return None
    waits = found.run.longer.that_could_change(check, found.evaluator.moments, found.watch, holds=found.holds)
    wait = next((wait for wait in waits if end is None or end.leaves_open(check, wait)), None)
    if wait is None:
        return None
    if end is None or end.healing is None or not end.has_outlasted_timeouts:
        return _unfinished(found, wait)
    was_true_at_healing = check.id in end.healing.true_checks
    if condition.counts_progress and was_true_at_healing:  # a reader keeps up with a producer that has stalled
        return None
    if not (end.is_permanent and found.holds):
        return _unfinished(found, wait)
    if check.kind == "finally" and condition.measures_backlog and not was_true_at_healing:
        return Doubt(f"{end.healing.describe(check)} when the faults were healed, and {wait.clause}", "violated")
    term = condition.sensitivities[0].term
    # A final lag is low only because the healing let a group go on that had stopped for good.
    is_stuck_group = check.kind == "finally" and term.is_group_lag and wait.kind == "group" and not wait.lagging_in
    is_limit = len(condition.sensitivities) == 1 and (term.measure in ("outage", "delay") or is_stuck_group)
    spans_overtime = wait.period.began_us <= (end.outages.overtime_us or 0)
    if is_limit and spans_overtime and not wait.is_backlog:
        return Doubt(f"{wait.clause} after the timeouts had passed", "violated", is_endless=end.settlement is not None)
    return _unfinished(found, wait)


def _unfinished(found: Found, wait: UnfinishedWait) -> Doubt:
    longer = found.run.longer
    if found.run.has_capacity and (wait.overload or wait.is_backlog) and not wait.is_first_transaction:
        reason = f"{wait.clause} {CAPACITY_LIFTED}. Lower the load"
    elif longer.has_duration:
        reason = f"{wait.clause} when the run ended, and a longer wait could change this. End its cause earlier"
    else:
        reason = f"{wait.clause}, and a longer wait could change this. Heal the fault or wait for the recovery first"
    return Doubt(reason, is_pending=longer.heal_us is None)


def missed_step(found: Found) -> Doubt | None:
    """An unexpected outcome may be due to a fault that never came. A safety violation stands regardless."""
    result = found.result
    is_unsafe = result.outcome == "violated" and result.kind in ("always", "never", "finally")
    if found.run.missed_steps and found.is_decided and not (result.is_as_expected or is_unsafe):
        return Doubt(f"{result.outcome}, but {found.run.missed_steps}")
    return None


def runner_stall(found: Found) -> Doubt | None:
    """The runner's own process stalled, so that its clients waited through no fault of the cluster."""
    stalls = found.run.limits.stalls
    if stalls.long and found.is_decided and may_have_changed(found.result, found.check, found.scope, stalls.long):
        return Doubt(f"{stalls.text}. With that stall: {found.result.detail or 'it held'}")
    return None


def uncertain_clocks(found: Found) -> Doubt | None:
    """A violation could come from the wrong order of two hosts' events. Invariants hold in any causal order."""
    check, limits = found.check, found.run.limits
    if not limits.clock_error_us or found.result.outcome != "violated":
        return None
    if check is None:
        compares_nodes = found.result.id == "invariants" and not limits.is_causal
    elif check.expression is None:
        compares_nodes = INVARIANTS[check.invariant or ""].needs_insight and not limits.is_causal
    else:
        compares_nodes = check.kind in ("always", "never") and check.expression.needs_insight
    reason = f"the hosts' clocks are known only to {limits.clock_error_us / 1000:.1f} ms, so events may be out of order"
    return Doubt(f"{reason}. In this order: {found.result.detail}") if compares_nodes else None


def unseen_send_outcome(found: Found) -> Doubt | None:
    """Only brokers saw a producer, and its unacknowledged sends could break a limit on `failed`."""
    if not found.holds or found.condition is None or not found.condition.depends_on_unknown_sends(found.scope):
        return None
    if found.watch is not None and found.watch.is_decided:
        return None
    reason = "no evidence: some sends got no acknowledgement, and may have failed. Record their producer's history"
    return Doubt(reason, is_pending=found.run.longer.heal_us is None)


def unseen_latency(found: Found) -> Doubt | None:
    """Only brokers saw a producer, and a fault may have kept its sends waiting long enough to break a limit."""
    check, condition = found.check, found.condition
    if check is None or condition is None or not found.holds:
        return None
    scope = found.scope
    if scope.outages is None or check.kind not in ("always", "never", "finally"):
        return None
    for side in condition.sensitivities:
        measured_ms = side.read(scope) if side.term.measure == "latency" else None
        if isinstance(measured_ms, int | float):
            unseen_ms = unseen_latency_us(scope.outages, side.term.name, scope.now_us, scope.window) / 1000
            if side.is_true_at(scope, measured_ms + unseen_ms) != side.is_true_at(scope, measured_ms):
                reason = f"{shown(side.term.name)} may have waited outside the brokers during a fault"
                return Doubt(f"no evidence: {reason}. Record its history")
    return None


def unnoticed_failure(found: Found) -> Doubt | None:
    """The run ended in the window of an `always` or `never`, before a failure that it depends on could show."""
    check, watch = found.check, found.watch
    if check is None or watch is None or check.kind not in ("always", "never"):
        return None
    if not (found.holds and watch.unnoticed and found.run.longer.has_duration):
        return None
    _, end_us = scope_of(check, found.evaluator.moments)
    if end_us is not None and end_us < (found.run.longer.heal_us or inf):
        return None
    return Doubt(f"no evidence: when the run ended, {unnoticed.describe(watch.unnoticed)}. Raise `duration`")


def untried_fault(found: Found) -> Doubt | None:
    """A limit on a client's waits holds, but the run ended before that client's next record met the last fault."""
    check, outages = found.check, found.run.longer.scope.outages
    if check is None or check.moments or outages is None or not found.holds:
        return None
    if name := untried_client(check, outages, found.run.unfinished_producers):
        return Doubt(f"no evidence: {shown(name)} had no record after the last fault began. Raise `duration`")
    return None


DOUBTS: Sequence[Callable[[Found], Doubt | None]] = (
    missing_events,
    trace_gap,
    unseen_rebalances,
    no_records,
    given_up_send,
    dropped_record,
    skipped_record,
    endless_wait,
    unsettled_wait,
    unsettled_run,
    running_timer,
    uncertain_outage,
    skipped_time,
    overload,
    unfinished_wait,
    missed_step,
    runner_stall,
    uncertain_clocks,
    unseen_send_outcome,
    unseen_latency,
    unnoticed_failure,
    untried_fault,
)
"""A rule that returns None, or a doubt without a reason, does not apply."""
