"""Follows the condition of an `eventually` check, for which a value from before a fault took effect is no evidence.

The condition has *recovered* once it is true in its scope, and has been false since the last fault before that scope.
Until it has been false it is *undisturbed*, and is followed beyond the deadline, because a fault can take longer than
that to show. For example, `isr-full` within 3 s of killing a follower:

    0 s   the kill; the condition is still true
    3 s   the deadline; it is still true
    9 s   the controller fences the broker; it is false, so the check fails
"""

from __future__ import annotations

from itertools import islice
from math import inf

from fencepost.analysis.cluster.meters import RATE_WINDOW_US
from fencepost.analysis.cluster.steps import StepExecution
from fencepost.analysis.outages.queries.growing_lags import growing_lags
from fencepost.analysis.outages.queries.unfinished import unfinished_waits
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.scenario.language.conditions.expressions import Scope
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.watches import StepTimes, Watch, scope_of

_DISTURBING_VERBS = BY_VERB.keys() - {"start", "resume", "grant", "produce"}


def watch_for(check: PlannedCheck, added_us: int | None = None) -> Watch:
    """Return a new watch for a check's condition."""
    return RecoveryWatch(check, added_us) if check.kind == "eventually" else Watch(check, added_us)


class RecoveryWatch(Watch):
    """The observations of an `eventually` check. `first_false_us` is when its condition was disturbed."""

    def __init__(self, check: PlannedCheck, added_us: int | None = None) -> None:
        super().__init__(check, added_us)
        self.recovered_us: int | None = None
        self.recovered_late_us: int | None = None
        """When a condition that had missed its deadline became true. This only measures how late it was."""
        self.doubtful_us: int | None = None
        """When the condition was last true again, but counted an unnoticed failure."""
        self.relapsed_us: int | None = None
        """Since when the condition has been false again, after it recovered."""
        self.may_have_only_dipped = False
        """Whether it limits a lag and has recovered, and no later step explains why that lag would rise again."""
        self.false_since_us: int | None = None
        """Like `relapsed_us`, but followed beyond the deadline while it may have only dipped."""
        self.fault: StepExecution | None = None
        """The last fault before the deadline."""
        self.later_fault: StepExecution | None = None
        """The last fault after the deadline, while the condition was undisturbed."""
        self.unnoticed_at_later_fault: set[str] = set()
        self.has_outlasted_faults = False
        """Whether the condition stayed undisturbed until all faults had ended, and left no unnoticed failure."""
        self.caught_up_us: int | None = None
        """When a backlog cleared, or a follower rejoined, without load. That proves nothing, and ends the watch."""
        self._fewest_in_sync: float = inf  # of all partitions together, since the load stopped
        self._steps_seen = 0

    @property
    def is_decided(self) -> bool:
        """Whether the condition has recovered."""
        return self.recovered_us is not None

    @property
    def is_undisturbed(self) -> bool:
        """Whether the condition was true in its scope, and has not been false."""
        return self.first_true_us is not None and self.first_false_us is None

    def is_finished(self, now_us: int, moments: StepTimes) -> bool:
        """Whether its deadline has passed, and it is not followed beyond that."""
        is_followed = self.is_undisturbed or self.may_have_only_dipped
        return super().is_finished(now_us, moments) and not is_followed

    def evaluate(self, scope: Scope, moments: StepTimes) -> None:
        """Take note of new faults, and evaluate an `eventually` condition if that can change the verdict.

        Before the check's time window, it matters only whether a fault made the condition false. After the deadline,
        only a condition that was never false is followed, because the fault may have yet to show.
        """
        if self.ended_us is not None:
            return
        if not moments.executions and self.check.moments and self.check.moments[0].step:
            return  # neither its scope nor a fault has begun
        start_us, end_us = scope_of(self.check, moments)
        if len(moments.executions) > self._steps_seen:
            for step in islice(moments.executions.values(), self._steps_seen, None):
                if step.event.action in _DISTURBING_VERBS:
                    self._on_fault(step, start_us, end_us)
                if self.may_have_only_dipped and step.event.action not in ("note", "when"):
                    self.may_have_only_dipped = self._is_behind(scope)
            self._steps_seen = len(moments.executions)
        if self.may_have_only_dipped:
            self.false_since_us = None if self.expression.is_true(scope) else self.false_since_us or scope.now_us
        if end_us is not None and scope.now_us > end_us:
            if self.is_undisturbed:
                self._observe_after_deadline(self._in_window(scope, moments))
            elif self.recovered_us is None and self.recovered_late_us is None:
                self._observe_lateness(self._in_window(scope, moments))
            return
        is_latency_gone = self.is_load_over and self._recent_latencies and self._lacks_number(scope)
        if is_latency_gone and self.first_false_us is not None:  # no record is left that could show a recovery
            self.caught_up_us = self.ended_us = scope.now_us
        elif start_us is not None or not self.check.moments:
            super().evaluate(scope, moments)
        if not self.evaluations and self.first_false_us is None and not self.expression.waits:
            self._observe_before_scope(scope)

    def before_step(self, scope: Scope) -> None:
        """Update the unnoticed failures, which can appear without an event that affects the condition's value."""
        if self.is_undisturbed and self.ended_us is None:
            self._note_unnoticed(scope)

    def has_late_subject(self, scope: Scope) -> bool:
        """Whether the condition depends on a wait that is going on."""
        assert scope.outages is not None
        waits = [*unfinished_waits(scope.outages, scope.now_us), *growing_lags(scope.outages, scope.now_us)]
        return any(side.term.depends_on(wait, scope.view) for wait in waits for side in self.expression.sensitivities)

    def has_lagging_follower(self, now_us: int) -> bool:
        """Whether it limits a replica's lag, and has been false for longer than a follower that keeps up explains."""
        is_false_for_long = self.false_since_us is not None and now_us - self.false_since_us >= OUTAGE_US
        return is_false_for_long and any(side.term.is_replica_lag for side in self.expression.sensitivities)

    def _is_behind(self, scope: Scope) -> bool:
        """Whether the lag is over its limit because of a wait, and not only until the next batch or commit."""
        is_false = self.false_since_us is not None
        return is_false and (self.has_lagging_follower(scope.now_us) or self.has_late_subject(scope))

    def _on_fault(self, step: StepExecution, start_us: int | None, end_us: int | None) -> None:
        """Note a fault. One that precedes the time window must make the condition false anew."""
        if end_us is None or step.fired_us < end_us:
            self.fault, self.has_outlasted_faults = step, False
            if not self.evaluations and (start_us is None or step.fired_us <= start_us):
                self.first_false_us = None
        elif self.is_undisturbed:
            self.later_fault, self.unnoticed_at_later_fault = step, self.unnoticed

    def _observe_before_scope(self, scope: Scope) -> None:
        if self.fault is None or self.expression.missing_nodes(scope):
            return
        lacks_rate = self.expression.has_rate and scope.now_us < scope.began_us + RATE_WINDOW_US
        if not lacks_rate and not self.expression.is_true(scope):
            self.first_false_us = scope.now_us

    def _observe_after_deadline(self, scope: Scope) -> None:
        if missing := self.expression.missing_nodes(scope):
            self.missing_nodes |= missing
        else:
            self._observe(scope)

    def _observe_lateness(self, scope: Scope) -> None:
        if self.expression.is_true(scope) and not self.expression.unnoticed_failures(scope):
            self.recovered_late_us = scope.now_us

    def _observe(self, scope: Scope) -> None:
        """Evaluate the condition. Before its recovery, a false value is a disturbance, and afterwards a relapse."""
        self.evaluations += 1
        is_true = self.expression.is_true(scope)
        if self.is_load_over and self.expression.reads_isr:
            self._fewest_in_sync = min(self._fewest_in_sync, scope.view.in_sync_replicas())
        if self.recovered_us is not None:
            self.relapsed_us = None if is_true else self.relapsed_us or scope.now_us
        elif is_true:
            self._on_true(scope)
        else:
            self.seen.note(scope)
            if self.first_false_us is None:
                self.first_false_us = scope.now_us

    def _on_true(self, scope: Scope) -> None:
        """Count a true value as the recovery if it was false before, and does not rest on an unnoticed failure."""
        if self.first_true_us is None:
            self.first_true_us = scope.now_us
        self._note_unnoticed(scope)
        if self.first_false_us is None:
            return
        if self.unnoticed:  # for example, the controller has elected a broker that is cut off too
            self.doubtful_us = scope.now_us
        elif self.is_load_over and self._has_caught_up(scope):
            self.caught_up_us = self.ended_us = scope.now_us
        else:
            self.recovered_us = scope.now_us
            self.may_have_only_dipped = self.expression.limits_lag(scope)

    def _has_caught_up(self, scope: Scope) -> bool:
        has_isr_grown = scope.view.in_sync_replicas() > self._fewest_in_sync
        return has_isr_grown or self.expression.limits_backlog(scope)

    def _note_unnoticed(self, scope: Scope) -> None:
        self.unnoticed = self.expression.unnoticed_failures(scope)
        if self.later_fault is not None:
            self.unnoticed &= self.unnoticed_at_later_fault
        can_end = self.fault is None or BY_VERB[self.fault.event.action].is_lasting
        self.has_outlasted_faults = can_end and not scope.view.active_steps and not self.unnoticed
