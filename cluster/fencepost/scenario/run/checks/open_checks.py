"""Finds the checks that more time under the faults could change, and those that only more load can decide."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from fencepost.analysis.outages.queries.growing_lags import growing_lags
from fencepost.analysis.outages.queries.unfinished import (
    UnfinishedWait,
    awaits_arrival,
    pending_records,
    untried_clients,
)
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.scenario.language.conditions.values import TOTALS
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.evaluation import Evaluation
from fencepost.scenario.run.checks.lower_bounds import LongerWaits
from fencepost.scenario.run.checks.recovery_watch import RecoveryWatch
from fencepost.scenario.run.checks.verdicts import CheckEvaluator
from fencepost.scenario.run.checks.watches import scope_of
from fencepost.scenario.run.checks.without_load import is_affected_by_load, is_watched_without_load

_FINAL_WITHOUT_LOAD = frozenset({"isr", "isr-full", "elr", "replicas"})
"""After the healing, these are the same with any load."""


class OpenChecks:
    """The checks of a run at one moment. It only reads, so that a run without overtime stays the same."""

    def __init__(self, evaluation: Evaluation, now_us: int) -> None:
        evaluation.observer.catch_up()
        self._evaluation, self._now_us = evaluation, now_us
        self._outages, self._watches = evaluation.outages, evaluation.watches
        self._moments = evaluation.observer.moments
        self._scope = replace(evaluation.observer.scope, now_us=now_us, totals=dict.fromkeys(TOTALS, 0))
        self._conditions = {check.id: check.expression for check in evaluation.checks if check.expression}

    @property
    def of_waits(self) -> set[str]:
        """The checks on an outage, a delay or a latency."""
        return {name for name, condition in self._conditions.items() if condition.waits}

    def without_load(self, waits: Sequence[UnfinishedWait]) -> set[str]:
        """Return the checks that overtime could change. `waits` are the unfinished ones."""
        checks = {name for name in self._undecided() if is_watched_without_load(self._watches[name], self._scope)}
        checks |= self.awaiting_failure_detection()
        if self._outages.last_fault_us() is not None and awaits_arrival(self._outages):
            checks |= self.of_waits
        return checks | {check.id for check in self._evaluation.checks if self._awaited_by(check, waits)}

    def needing_load(self) -> set[str]:
        """Return the `eventually` checks with time left that depend on the load, such as one on an ISR or a lag."""
        # A step that is no fault, such as `reconfigure`, has no end after which it could no longer show.
        untested = {own.check.id for own in self._before_deadline() if own.is_undisturbed and own.fault is None}
        conditions = {name: self._conditions[name] for name in self._undecided() | untested}
        return {name for name, own in conditions.items() if is_affected_by_load(own) and not own.counts_progress}

    def tolerate_load(self, awaited: Collection[str], waits: Sequence[UnfinishedWait]) -> bool:
        """Whether no other check can fail because the load goes on for the `awaited` ones."""
        others = (check for check in self._evaluation.checks if check.expression and check.id not in awaited)
        return all(self._tolerates_load(check, waits) for check in others)

    def awaiting_failure_detection(self) -> set[str]:
        """Return the watched checks whose condition rests on a failure that the cluster has not noticed yet."""
        checks = set()
        for name, watch in self._watches.items():
            _, end_us = scope_of(watch.check, self._moments)
            is_in_window = end_us is None or end_us >= self._now_us
            is_followed = is_in_window or (isinstance(watch, RecoveryWatch) and watch.is_undisturbed)
            is_open = is_followed and watch.ended_us is None and not watch.is_decided
            if is_open and watch.expression.unnoticed_failures(self._scope):
                checks.add(name)
        return checks

    def awaiting_deadline(self) -> list[RecoveryWatch]:
        """Return the `eventually` checks that are still watched, and have neither been met nor reached a deadline."""
        return [watch for watch in self._before_deadline() if not watch.is_decided]

    def limits_s(self, waits: Sequence[UnfinishedWait]) -> list[float]:
        """Return the lengths with which checks compare any of these waits."""
        scope = self._scope
        limits_ms: list[float] = []
        for condition in (condition for condition in self._conditions.values() if condition.outages):
            if any(side.term.depends_on(wait, scope.view) for side in condition.sensitivities for wait in waits):
                limits_ms += (ms for read in condition.constants if isinstance(ms := read(scope), int | float))
        return [limit_ms / 1000 for limit_ms in limits_ms]

    def _before_deadline(self) -> list[RecoveryWatch]:
        watched = (own for own in self._watches.values() if isinstance(own, RecoveryWatch) and own.ended_us is None)
        return [watch for watch in watched if self._has_time_left(watch.check)]

    def _has_time_left(self, check: PlannedCheck) -> bool:
        """Whether a check's deadline is still to come. It may count from the end of a step that is in progress."""
        _, deadline_us = scope_of(check, self._moments)
        if deadline_us is not None:
            return deadline_us >= self._now_us
        moment = check.of if check.between is None else check.between[1]
        if moment is None or not moment.is_end or self._moments.execution(moment.step, moment.firing) is None:
            return False
        return any(step.id == moment.step and step.ends_by_itself for step in self._evaluation.end.steps)

    def _undecided(self) -> set[str]:
        """Return the `eventually` checks with time left that are unknown so far, or have seen only a dip of a lag."""
        origin_us = self._evaluation.observer.phases["faults"]
        evaluator = CheckEvaluator(self._moments, origin_us, self._now_us, Evidence(self._now_us))
        checks = set()
        for watch in self._before_deadline():
            is_unknown = evaluator.of_watch(watch.check, watch).outcome == "unknown"
            if is_unknown or (watch.may_have_only_dipped and self._may_be_growing(watch)):
                checks.add(watch.check.id)
        return checks

    def _may_be_growing(self, watch: RecoveryWatch) -> bool:
        """Whether a lag has only just come under its limit, is over it again, or belongs to a subject that is late."""
        is_recent = self._now_us - (watch.recovered_us or 0) < OUTAGE_US
        return is_recent or watch.false_since_us is not None or watch.has_late_subject(self._scope)

    def _awaited_by(self, check: PlannedCheck, unfinished: Sequence[UnfinishedWait]) -> list[UnfinishedWait]:
        """Return the waits that could change a check. A client that has not met the last fault may have one to come.

        A record that has not been sent yet affects only the limits on waits. One that is on its way to a reader also
        affects the counts of progress, but says nothing about that reader's lag or errors.
        """
        condition, watch = check.expression, self._watches.get(check.id)
        if condition is None or not condition.sensitivities:
            return []
        waits = [*unfinished, *growing_lags(self._outages, self._now_us)]
        follows_records = bool(condition.waits) or condition.counts_progress
        # An active fault can delay any record so long that a limit would stay undecided after the healing.
        is_limit_under_fault = not condition.counts_progress and self._outages.last_fault_us() is not None
        for record in pending_records(self._outages, self._now_us):
            is_in_doubt = is_limit_under_fault or record.is_untried or record.follows_late_record
            if is_in_doubt and (follows_records or record.wait.kind == "producer"):
                waits.append(record.wait)
        if condition.waits:
            waits += untried_clients(self._outages, self._now_us)
        terms = [side.term for side in condition.sensitivities]
        if condition.counts_progress and len(terms) > 1:  # either count may yet rise without the other
            return [wait for wait in waits if any(term.depends_on(wait, self._scope.view) for term in terms)]
        if condition.covers_scope:  # later records can change it either way
            holds = True
        elif watch is None:  # the healing may yet make a count true
            holds = condition.counts_progress or condition.lacks_waits(self._scope) or condition.is_true(self._scope)
        elif check.kind == "eventually":
            holds = watch.first_true_us is not None
        else:
            holds = watch.is_decided == (check.kind == "sometimes")
        longer = LongerWaits(waits, self._scope, self._now_us, has_duration=True)
        return list(longer.that_could_change(check, self._moments, watch, holds=holds))

    def _tolerates_load(self, check: PlannedCheck, unfinished: Sequence[UnfinishedWait]) -> bool:
        """Whether a check ends with the duration, or awaits only what later records cannot delay."""
        condition, view = check.expression, self._scope.view
        assert condition is not None
        terms = [side.term for side in condition.sensitivities]
        queues = [replace(wait, is_backlog=False) for wait in unfinished if wait.is_backlog]
        if any(term.depends_on(wait, view) for term in terms for wait in queues):
            return False
        if not is_affected_by_load(condition):
            return True
        if check.id in self.awaiting_failure_detection():
            return False
        if check.kind == "finally" and not condition.waits:
            return all(term.function in _FINAL_WITHOUT_LOAD for term in condition.terms)
        # A limit covers the waits that are overdue now. A reader's would then compete with the later records.
        overdue = {(wait.kind, wait.name) for wait in unfinished}
        is_outage = all(term.measure == "outage" for term in terms)
        return all(
            bool(condition.waits) and (wait.kind, wait.name) in overdue and (is_outage or wait.kind == "producer")
            for wait in self._awaited_by(check, unfinished)
        )
