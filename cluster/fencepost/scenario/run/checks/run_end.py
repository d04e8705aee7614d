"""Records the state in which a run's duration ended, its load stopped, and its final healing began.

Neither stopping the load nor healing the faults is a recovery, so some checks are decided by those states.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from fencepost.analysis.outages.queries.catching_up import Limit, is_too_slow, records_left
from fencepost.analysis.outages.queries.growing_lags import growing_lags
from fencepost.analysis.outages.queries.unfinished import UnfinishedWait, unfinished_waits
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.base.trace.events import LoadStopped, OvertimeBegan, PhaseBegan, Traced, base_step
from fencepost.lab.operations.models import Quota
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.planning.plan import OperationAction, PlannedCheck, PlannedStep
from fencepost.scenario.run.checks.observer import Observer
from fencepost.scenario.run.checks.recovery_watch import RecoveryWatch
from fencepost.scenario.run.checks.watches import Watch
from fencepost.scenario.run.checks.without_load import is_affected_by_load, is_watched_without_load


@dataclass(frozen=True, slots=True)
class Snapshot:
    """What waited at one time, and the values of the `finally` conditions on a lag or a count of progress."""

    time_us: int = 0
    waits: Sequence[UnfinishedWait] = ()
    values: Mapping[str, Value] = field(default_factory=dict)
    """By the text of each term."""
    true_checks: Collection[str] = ()

    def describe(self, check: PlannedCheck) -> str:
        """Return the values of a check's terms, such as `consumed was 68; acked(shop) was 100`."""
        assert check.expression is not None
        return "; ".join(f"{term.text} was {self.values[term.text]}" for term in check.expression.terms)


@dataclass(frozen=True, slots=True)
class Settlement:
    """The waits with which a run with `duration: settled` ended its load."""

    endless: Sequence[UnfinishedWait] = ()
    still_open: Sequence[UnfinishedWait] = ()
    """What waited when the run reached its limit without having settled."""
    open_checks: Mapping[str, str] = field(default_factory=dict)
    """By check: what else was unsettled at that limit, and could break it."""
    lacking_records: Mapping[str, str] = field(default_factory=dict)
    """By check: the `count` that was unfinished at that limit, and could change it either way."""


@dataclass(slots=True)
class RunEnd:
    """Pass it the events of `subscribe`. A running cluster has none of them."""

    observer: Observer
    outages: OutageTracker
    checks: Sequence[PlannedCheck]
    watches: Mapping[str, Watch]
    steps: Sequence[PlannedStep]
    overtime: OvertimeBegan | None = None
    waits_at_duration: Sequence[UnfinishedWait] = ()
    """It is empty without overtime."""
    load_stop: Snapshot | None = None
    """It is None without overtime."""
    healing: Snapshot | None = None
    """Its `waits` are only the growing lags, because the others are measured until the end of the run."""
    has_outlasted_timeouts: bool = False
    """Whether something still waited after the faults had stayed for the longest timeout."""
    has_cut_fault_short: bool = False
    """Whether the final healing ended a single fault before its `for` did."""
    settlement: Settlement | None = None

    def subscribe(self) -> None:
        """Follow the observer's events from now on."""
        self.observer.model.subscribe(
            {
                OvertimeBegan.kind: self._on_overtime,
                LoadStopped.kind: self._on_load_stop,
                PhaseBegan.kind: self._on_phase,
            }
        )

    @property
    def is_permanent(self) -> bool:
        """Whether what still waited at the healing would have waited for good."""
        return self.has_outlasted_timeouts and not self.has_cut_fault_short

    def load_end_us(self, check: PlannedCheck) -> int | None:
        """Return until when there was load that counts for a check, or None without overtime."""
        is_loaded = check.id in self.outages.loaded_checks
        return self.outages.load_stopped_us if is_loaded else self.outages.overtime_us

    def leaves_open(self, check: PlannedCheck, wait: UnfinishedWait) -> bool:
        """Whether a wait at the healing matters to a check that it could change.

        Only load raises a lag or a number of errors. So a check on those stands if it was decided at the duration, or
        if its reader has finished all that its producers are ever going to write.
        """
        condition = check.expression
        if self.overtime is None or condition is None or condition.waits or condition.counts_progress:
            return True
        is_lag = any(side.term.measure == "lag" for side in condition.sensitivities)
        is_idle_for_good = is_lag and wait.is_starved and self.is_permanent
        is_final_lag = is_lag and check.kind == "finally"  # the healing may have lowered it
        return (is_final_lag or check.id in self.overtime.open_checks) and not is_idle_for_good

    def slow_reader(self, check: PlannedCheck) -> Reader | None:
        """Return a reader that was too slow for its load, if a check is about its lag or its count."""
        stop = self.load_stop or self.healing
        if stop is None or check.expression is None:
            return None
        terms = [side.term for side in check.expression.sensitivities if side.term.measure in ("lag", "reads")]
        for reader in self.outages.reads.readers():
            is_read = any(term.is_about(reader.kind, {reader.name, *reader.names}) for term in terms)
            if is_read and (self._is_behind_for_good(reader, stop) or self._drained_slowly(reader, stop)):
                return reader
        return None

    def _is_behind_for_good(self, reader: Reader, stop: Snapshot) -> bool:
        """Whether a reader never worked off its backlog. It may have raised its count by repeating records."""
        had_backlog = any(reader.lag(key, stop.time_us) for key in reader.positions)
        return self.is_permanent and had_backlog and not self.outages.is_starved(reader, stop.time_us)

    def _drained_slowly(self, reader: Reader, stop: Snapshot) -> bool:
        return is_too_slow(self.outages, reader, stop.time_us, self._limit_on(reader))

    def values_under_load(self, check: PlannedCheck, reader: Reader) -> dict[str, Value]:
        """Return a slow reader's lag and count in a `finally` check, as they were before it caught up without load."""
        stop = self.load_stop or self.healing
        assert stop is not None
        assert check.expression is not None
        values: dict[str, Value] = {}
        for side in check.expression.sensitivities:
            value = stop.values[side.text]
            if side.term.measure == "lag":  # blocked producers had yet to deliver a part of it
                values[side.text] = max(
                    value if isinstance(value, int) else 0, records_left(self.outages, reader, stop.time_us)
                )
            elif side.term.measure == "reads":
                values[side.text] = value
        return values

    def _limit_on(self, reader: Reader) -> Limit:
        """Return what steps have done to limit a reader's pace."""
        fired = (step.action for step in self.steps if self.observer.moments.times_fired(step.id))
        operations = (action.operation for action in fired if isinstance(action, OperationAction))
        quotas = (own for own in operations if isinstance(own, Quota) and own.consumer_byte_rate is not None)
        faults = [step.event for step in self.observer.moments.executions.values()]
        is_throttled = any(fault.action == "throttle" and reader.names.intersection(fault.targets) for fault in faults)
        if is_throttled or any(quota.client is None or quota.client in reader.names for quota in quotas):
            return "bandwidth"
        on_reader = Counter(base_step(fault.step) for fault in faults if reader.names.intersection(fault.targets))
        is_repeated = max(on_reader.values(), default=0) > 1
        is_slowed = any(fault.action in ("slow", "throttle", "limit", "crash-loop") for fault in faults)
        return "recurring" if is_repeated or is_slowed else ""

    def is_lag_growing(self, watch: Watch) -> bool:
        """Whether an `eventually` check saw only a dip of a lag that was still growing when the load stopped."""
        stop = self.load_stop or self.healing
        if stop is None or not (isinstance(watch, RecoveryWatch) and watch.may_have_only_dipped):
            return False
        if watch.has_lagging_follower(stop.time_us) or self.slow_reader(watch.check) is not None:
            return True
        if watch.false_since_us is None:
            return False
        terms = [side.term for side in watch.expression.sensitivities]
        blocked = (wait for wait in stop.waits if not (wait.is_backlog or wait.is_starved))
        return any(term.depends_on(wait, self.observer.view) for wait in blocked for term in terms)

    def _on_overtime(self, traced: Traced, event: OvertimeBegan) -> None:
        """End the load for every check that it does not go on for."""
        self.overtime, self.waits_at_duration = event, unfinished_waits(self.outages, traced.time_us)
        if event.loaded_checks:
            self.observer.moments.limits_until_us = traced.time_us
        for name, watch in self.watches.items():
            if name not in event.loaded_checks:
                self._end_load(watch, traced.time_us)
                if event.loaded_checks and is_affected_by_load(watch.expression):
                    watch.ended_us = traced.time_us

    def _on_load_stop(self, traced: Traced, event: LoadStopped) -> None:
        for name in self.watches.keys() & self.outages.loaded_checks:
            self._end_load(self.watches[name], traced.time_us)
        waits = unfinished_waits(self.outages, traced.time_us) if self.outages.loaded_checks else self.waits_at_duration
        self.load_stop = self._snapshot(traced.time_us, waits)

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        if event.phase == "heal":
            timed = (step for step in self.steps if step.lasts_us is not None and step.every is None)
            self.has_cut_fault_short = any(step.id in self.outages.state.active_steps for step in timed)
            self.healing = self._snapshot(traced.time_us, ())

    def _end_load(self, watch: Watch, now_us: int) -> None:
        scope = self.observer.scope
        scope.now_us = now_us
        watch.before_step(scope)
        watch.is_load_over = True
        if not is_watched_without_load(watch, scope):
            watch.ended_us = now_us

    def _snapshot(self, now_us: int, waits: Sequence[UnfinishedWait]) -> Snapshot:
        scope = replace(self.observer.scope, now_us=now_us)
        values: dict[str, Value] = {}
        true_checks = set()
        for check in self.checks:
            condition = check.expression
            if check.kind == "finally" and condition is not None and condition.measures_backlog:
                values |= {term.text: term.read(scope) for term in condition.terms}
                if condition.is_true(scope):
                    true_checks.add(check.id)
        return Snapshot(now_us, [*waits, *growing_lags(self.outages, now_us)], values, true_checks)
