"""Finds the unfinished waits that could change a check's outcome.

A check is evaluated again as if each unfinished wait went on forever. Its outage, delay, latency, lag and errors then
have no bound, and no record is served after the healing began. If the outcome stays the same, it stands.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from math import inf

from fencepost.analysis.outages.queries.unfinished import UnfinishedWait
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import Expression, Scope, Sensitivity
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.recovery_watch import RecoveryWatch
from fencepost.scenario.run.checks.watches import StepTimes, Watch, window_of


@dataclass(frozen=True, slots=True)
class LongerWaits:
    """The unfinished waits of a run whose healing began at `heal_us`, or else of a running cluster."""

    waits: Sequence[UnfinishedWait]
    scope: Scope
    heal_us: int | None = None
    counts_at_healing: Mapping[str, Value] = field(default_factory=dict)
    """By the text of each term that counts progress."""
    has_duration: bool = False
    """Whether a `duration` ends the run, and not a test."""

    def that_could_change(
        self, check: PlannedCheck, moments: StepTimes, watch: Watch | None, *, holds: bool
    ) -> Iterator[UnfinishedWait]:
        """Yield each unfinished wait that could change the outcome of a check if it went on.

        For example, `always: outage(shop) < 30s` is undecided if shop had waited for 10 s when the run ended. A
        violated `always` is final. A check whose window closed earlier is affected only by a wait that it includes.
        """
        if holds:
            is_reversible = check.kind in ("always", "never", "finally") or self._may_yet_fail(watch)
        else:
            is_reversible = check.kind in ("sometimes", "finally") and self.heal_us is not None
        if check.expression is None or not is_reversible:
            return
        window = window_of(check, moments)
        ends_with_healing = (
            check.between is not None and check.moments[-1].is_end and window.until_us >= (self.heal_us or inf)
        )
        # An `eventually` that was never false, or saw only a dip, is followed beyond its deadline.
        lasts_to_the_end = window.until_us == inf or ends_with_healing or check.kind == "eventually"
        for side, wait in self._changes(check.expression, check.kind, is_true=holds and check.kind != "never"):
            counts_in_full = side.is_windowed and window.includes(wait.period.began_us, wait.period.ended_us, OUTAGE_US)
            if lasts_to_the_end or counts_in_full:
                yield wait

    def _may_yet_fail(self, watch: Watch | None) -> bool:
        if not isinstance(watch, RecoveryWatch):
            return False
        has_relapsed = self.has_duration and watch.may_have_only_dipped and watch.false_since_us is not None
        return watch.is_undisturbed or has_relapsed

    def _changes(
        self, condition: Expression, kind: str, *, is_true: bool
    ) -> Iterator[tuple[Sensitivity, UnfinishedWait]]:
        """Yield each term that could change a condition, with each wait that it depends on.

        Each term (`side`) is tried at its worst value if the waits never ended. A count of progress, such as `acked`,
        stays where the healing found it. Any other term is infinite. `is_true` is the condition's value so far.
        """
        for side in condition.sensitivities:
            term = side.term
            if term.is_progress and not (kind == "finally" and is_true):
                continue
            if term.measure == "errors" and self.heal_us is None:
                continue  # in the middle of a test, a count describes the present
            if term.measure == "lag" and kind == "finally" and not self._limits_lag_under_fault(side):
                continue  # it states what the lag is, and not how high it may get
            worst = self.counts_at_healing.get(side.text, side.read(self.scope)) if term.is_progress else inf
            if side.is_true_at(self.scope, worst) != is_true:
                yield from ((side, wait) for wait in self.waits if term.depends_on(wait, self.scope.view))

    def _limits_lag_under_fault(self, side: Sensitivity) -> bool:
        if self.heal_us is None:
            return False
        # Followers catch up after the healing, but a group may exit before it has committed its backlog.
        return side.term.is_group_lag and side.is_true_at(self.scope, 0)


def untried_client(check: PlannedCheck, tracker: OutageTracker, unfinished_producers: Collection[str]) -> str:
    """Return a client whose waits a check limits, if its first record under the last active fault was yet to come."""
    fault_us = tracker.last_fault_us()
    if fault_us is None or check.expression is None:
        return ""
    running = [name for name in unfinished_producers if name not in tracker.faulted_clients]
    fed_topics = {producer.topic for name in running for producer in tracker.sends.named(name)}
    for term in check.expression.terms:
        kind, name = "client" if term.chain else term.subject_kind, term.subject
        if kind not in ("client", "group"):
            continue
        readers = tracker.reads.named(kind, name)
        tables = [producer.delays for producer in tracker.sends.named(name)]
        tables += (table for reader in readers for table in reader.tables)
        has_next_record = name in running or any(fed_topics.intersection(reader.topics) for reader in readers)
        is_waiting = any(tracker.waiting_for(reader, tracker.state.now_us).count for reader in readers)
        if has_next_record and not is_waiting and all(table.last_end_us < fault_us for table in tables):
            return name
    return ""
