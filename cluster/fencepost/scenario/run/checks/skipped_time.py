"""Keeps `skip-time` from deciding a verdict through what it does not simulate.

No wait is measured in skipped time, and no session or send times out. So a check is unknown if that time could change
its outcome, and the step is rejected while a session is about to expire.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from math import inf

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.cluster import unnoticed
from fencepost.analysis.cluster.meters import TIMER_WINDOW_US_MAX
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.wait_times import Window
from fencepost.analysis.report import CheckResult
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import selectors
from fencepost.scenario.language.conditions.expressions import Expression, Scope, Sensitivity
from fencepost.scenario.language.planning.plan import PlannedCheck, StepTime
from fencepost.scenario.run.checks.recovery_watch import RecoveryWatch
from fencepost.scenario.run.checks.watches import StepTimes, Watch, window_of

_UNMEASURED = "waits are not measured during skip-time. Use between to check the time before or after it"
_NO_TIMEOUT = "a send was waiting during skip-time, in which it cannot time out. Skip when no send is waiting"
_PAST_DEADLINE = "skip-time let the check's scope run out. Count it from the skip-time step, or a later one"
_PAST_START = "the check's scope would have begun during skip-time. Count it from the skip-time step, or a later one"


def obstacle_to_skip(view: ClusterState, clients: Clients, exited_hosts: Collection[str]) -> str:
    """Return why time cannot be skipped yet, or an empty string. A dead member would keep offsets from expiring."""
    for name, group in view.groups.items():
        members = set(unnoticed.member_clients(group).values())
        if absent := {client_id for client_id in members if _is_absent(view, clients, name, client_id, exited_hosts)}:
            remaining = 0 if absent == members else len(group.members) - len(absent)
            return _advice_to_wait(absent, f"members({name}) <= {remaining}")
    can_fence = view.active_controller() is not None
    for partition in view.partitions if can_fence else ():
        if failed := unnoticed.in_isr(view, partition):
            remaining = len(view.isr(partition)) - len(failed)
            return _advice_to_wait(failed, f"isr({partition}).size <= {remaining}")
    return ""


def _is_absent(view: ClusterState, clients: Clients, group: str, client_id: str, exited_hosts: Collection[str]) -> bool:
    """Whether no member with a client ID can send heartbeats. A fault names an application's machine, not that ID."""
    coordinator = selectors.coordinator(view, f"group:{group}")
    instances = clients.histories.instances.values()
    recorded = [client for client in instances if client.group == group and client.stated_id in ("", client_id)]
    hosts = [client.host for client in recorded if client.is_running and client.host not in exited_hosts]
    have_hosts_failed = bool(recorded) and all(unnoticed.cannot_heartbeat(view, host, coordinator) for host in hosts)
    return have_hosts_failed or unnoticed.cannot_heartbeat(view, client_id, coordinator)


def _advice_to_wait(failed: set[str], condition: str) -> str:
    return (
        f"{unnoticed.describe(failed)}. Trigger the skip with `after: FAULT, when: {condition}, timeout: 2m`, end the "
        f'fault after the skip, and add 2m to `duration`. In Python, first await wait("{condition}", "2m")'
    )


def doubt_about_check(
    result: CheckResult, check: PlannedCheck, watch: Watch | None, moments: StepTimes, scope: Scope
) -> str:
    """Return why skipped time could change a check's waits or either end of its scope, or an empty string."""
    window = window_of(check, moments)
    decided_us = _decided_us(result, watch, scope)
    deadline = check.of if check.between is None else check.between[1]
    if deadline is not None and deadline.step in moments.executions and (check.within_us or deadline.plus_us > 0):
        counted_from_us = _earliest_skip_us(deadline, moments) - deadline.plus_us
        skipped_us = scope.view.skips.total_us(counted_from_us, decided_us - 1)
        if skipped_us and decided_us + skipped_us > window.until_us:
            return _PAST_DEADLINE
    rests_on_whole_scope = decided_us == -inf
    if rests_on_whole_scope and check.moments and _is_delayed_by_skip(check.moments[0], moments, scope):
        return _PAST_START
    if check.expression is None:
        return ""
    if check.moments:
        window = Window(_earliest_skip_us(check.moments[0], moments), window.until_us)
    was_true = (result.outcome == "holds") != (result.kind == "never")
    return doubt_from_skips(check.expression, replace(scope, window=window), watch, was_true=was_true)


def doubt_from_skips(condition: Expression, scope: Scope, watch: Watch | None = None, *, was_true: bool) -> str:
    """Return why skipped time could change a condition's value, or an empty string."""
    for side in condition.sensitivities:
        if side.is_duration:
            worst_ms = _length_with_skips_ms(side, scope, watch)
            if worst_ms is not None and side.is_true_at(scope, worst_ms) != was_true:
                return _UNMEASURED
        elif side.term.measure in ("errors", "writes") and _has_send_waited_in_skip(side.term.name, scope):
            worst_count = side.read(scope) if side.term.is_progress else inf
            if side.is_true_at(scope, worst_count) != was_true:
                return _NO_TIMEOUT
    return ""


def _length_with_skips_ms(side: Sensitivity, scope: Scope, watch: Watch | None) -> float | None:
    """Return how long a duration may have been, or None if it cannot include a skip."""
    value = side.read(replace(scope, assumes_worst=True))
    length_ms = value if isinstance(value, int | float) else 0
    since_us, until_us = scope.window.since_us, scope.window.until_us
    if side.is_recent_latency:
        length_ms, since_us = (length_ms, scope.now_us) if watch is None else (watch.longest_recent_ms, since_us)
    if (length_us := 1000 * length_ms) >= OUTAGE_US:  # a long wait counts in full, so it can reach beyond the window
        since_us -= length_us + (TIMER_WINDOW_US_MAX if side.is_recent_latency else 0)
        until_us += length_us
    skipped_us = scope.view.skips.total_us(since_us, until_us - 1)
    return length_ms + skipped_us / 1000 if skipped_us else None


def _has_send_waited_in_skip(client: str, scope: Scope) -> bool:
    """Whether a producer, or any if `client` is empty, had an outage during a skip before the window's end."""
    assert scope.outages is not None
    producers = scope.outages.sends.named(client) if client else scope.outages.sends.producers.values()
    return any(
        scope.view.skips.total_us(period.began_us, min(period.ended_us, scope.window.until_us - 1))
        for producer in producers
        for period in producer.periods(scope.now_us)
        if period.ended_us - period.began_us >= OUTAGE_US
    )


def _is_delayed_by_skip(moment: StepTime, moments: StepTimes, scope: Scope) -> bool:
    """Whether time was skipped during the 10 s of a moment such as `STEP + 10s`."""
    if moment.step not in moments.executions or moment.plus_us <= 0:
        return False
    time_us = _earliest_skip_us(moment, moments)
    return scope.view.skips.total_us(time_us - moment.plus_us, time_us - 1) > 0


def _earliest_skip_us(moment: StepTime, moments: StepTimes) -> float:
    """Return from when a skip follows a moment. The moment of a `skip-time` step is the end of its skip."""
    time_us, step = moments.time_us(moment), moments.execution(moment.step, moment.firing)
    is_skip = step is not None and step.event.action == "skip-time"
    return inf if time_us is None else time_us + int(is_skip)


def _decided_us(result: CheckResult, watch: Watch | None, scope: Scope) -> float:
    """Return the time of the first violation or of the awaited value, or -inf if there was none."""
    if result.sightings:
        return scope.began_us + round(min(sighting.at_s for sighting in result.sightings) * US_PER_SECOND)
    if watch is None or result.outcome != "holds" or result.kind not in ("eventually", "sometimes"):
        return -inf
    recovered_us = watch.recovered_us if isinstance(watch, RecoveryWatch) else None
    return recovered_us or watch.first_true_us or -inf
