"""Decides which conditions are still watched after the load has stopped.

An idle cluster has no rate and catches up with any backlog. That must neither violate a check nor satisfy one.
"""

from __future__ import annotations

from math import inf

from fencepost.base.trace.capacity import LoadMeasured
from fencepost.scenario.language.conditions.expressions import Expression, Scope
from fencepost.scenario.language.conditions.values import COUNTERS, TOTALS
from fencepost.scenario.run.checks.recovery_watch import RecoveryWatch
from fencepost.scenario.run.checks.watches import Watch

_ROLES = frozenset(
    {"leader", "leader-epoch", "all-partitions-led", "electable-partitions-led"}
    | {"active-controller", "controller-epoch", "coordinator", "group-state", "generation", "members", "assigned"}
    | {"rebalances", "moved"}
)
"""Elections and rebalances change these, with or without load."""

_COUNTS = frozenset({*COUNTERS, *TOTALS})
"""These leave out the records that are sent after the duration."""

_OF_RECORDS_IN_FLIGHT = frozenset({"uncommitted", "txn-state", "txn-partitions", "unanswered", "commit-lag"})


def is_watched_without_load(watch: Watch, scope: Scope) -> bool:
    """Whether a condition goes on being evaluated. `scope` is the state in which the load stops."""
    condition, kind = watch.expression, watch.check.kind
    sides, functions = condition.sensitivities, {term.function for term in condition.terms if term.function}
    measures_load = condition.has_rate or LoadMeasured.kind in condition.kinds or functions & _OF_RECORDS_IN_FLIGHT
    if measures_load or any(side.term.is_progress for side in sides):
        return False
    if kind in ("always", "never"):
        return _accepts_idleness(condition, scope, wanted=kind == "always")
    is_undisturbed = isinstance(watch, RecoveryWatch) and watch.is_undisturbed
    has_unnoticed_failure = bool(condition.unnoticed_failures(scope))
    if not sides:
        return is_undisturbed or has_unnoticed_failure or functions <= _ROLES
    if is_undisturbed:  # without load, the lag behind a dead member would never rise
        return not has_unnoticed_failure and _accepts_idleness(condition, scope, wanted=True)
    return all(side.term.measure != "lag" and side.is_true_at(scope, inf) for side in sides)


def is_affected_by_load(condition: Expression) -> bool:
    """Whether records that are sent after the duration could change a condition."""
    return any(term.function and term.function not in _ROLES | _COUNTS for term in condition.terms)


def awaits_without_load(watch: Watch, scope: Scope) -> bool:
    """Whether the time without load counts towards a check's deadline.

    It does not if a backlog has merely stayed low, or a follower in sync, because the load might have changed that.
    """
    if watch.check.kind not in ("eventually", "sometimes") or watch.ended_us is not None:
        return False
    is_undisturbed = isinstance(watch, RecoveryWatch) and watch.is_undisturbed
    depends_on_load = watch.expression.reads_isr or watch.expression.limits_backlog(scope)
    return not (is_undisturbed and depends_on_load)


def _accepts_idleness(condition: Expression, scope: Scope, *, wanted: bool) -> bool:
    """Whether a condition has the `wanted` value once every lag and latency has fallen to zero."""
    falling = (side for side in condition.sensitivities if side.term.measure in ("lag", "latency"))
    return all(side.is_true_at(scope, 0) == wanted for side in falling)
