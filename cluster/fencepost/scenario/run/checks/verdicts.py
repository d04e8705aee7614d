"""Turn what invariants and watched conditions found into `holds`, `violated` or `unknown`, with a reason.

A check never holds without evidence. It is unknown if it had nothing to observe, if its time window never opened, or
if it needs a read-back that failed. A run in which a fault did not fire, or hit nothing, is not the experiment that
the user asked for, and is inconclusive.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from fencepost.analysis.cluster import unnoticed
from fencepost.analysis.cluster.meters import RATE_WINDOW_US
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.registry import INVARIANTS, WHITE_BOX
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.report import CheckOutcome, CheckResult, ViolationLocation
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.quantities import seconds_text
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import Expression, Scope
from fencepost.scenario.language.planning.plan import PlannedCheck, PlannedStep, StepTime
from fencepost.scenario.run.checks.recovery_watch import RecoveryWatch
from fencepost.scenario.run.checks.watches import StepTimes, Watch, current_values, scope_of

NOT_READ_BACK = "not everything could be read back"
NEEDS_READ_BACK = f"{NOT_READ_BACK}. To decide it, remove the cause that the check `recovered` reports"
_CUT_SHORT = "the run ended before the deadline. Raise `duration`"
_CORRECT_STEP = "Correct the step, or mark it `optional`"
_RAISE_DURATION = "Raise `duration`"

_TOLERANCE_US = 500_000
"""Steps fire a little late on real processes, so a window that should end with the run may outlast it."""

_WATCHED_US_MIN = 100_000
"""A condition added less than this long before a script ends has seen only the script's cleanup."""

VIOLATIONS_SHOWN_MAX = 20
"""The maximum number of violations that a result describes for one check. The rest are only counted."""


def is_observable(needs: type[Invariant] | Expression, *, sees_inside: bool, sees_disks: bool) -> bool:
    """Whether a backend provides what an invariant or a condition needs: the nodes' trace, or their logs."""
    has_disks = sees_disks or isinstance(needs, Expression) or not needs.needs_disks
    return has_disks and (sees_inside or not needs.needs_insight)


@dataclass(frozen=True, slots=True)
class CheckEvaluator:
    """Evaluates the checks of one run after it has ended."""

    moments: StepTimes
    start_us: int
    faults_end_us: int
    evidence: Evidence
    sees_inside: bool = True
    sees_disks: bool = True

    def sees(self, check: PlannedCheck) -> bool:
        """Whether the backend provides what a check needs."""
        needs = check.expression or INVARIANTS[check.invariant or ""]
        return is_observable(needs, sees_inside=self.sees_inside, sees_disks=self.sees_disks)

    def of_invariant(self, check: PlannedCheck, invariant: Invariant) -> CheckResult:
        """Evaluate an invariant within the check's time window."""
        if not invariant.can_finish(self.evidence):
            return _result(check, "unknown", NEEDS_READ_BACK)
        evidence = replace(self.evidence, scope=check.scope)
        checked = invariant.subject.count(evidence, *scope_of(check, self.moments))
        if violations := [violation for violation in invariant.violations if self._in_scope(check, violation)]:
            count, shown = sum(violation.count for violation in violations), violations[:VIOLATIONS_SHOWN_MAX]
            messages = tuple(f"{violation.message} [{self._when(violation.time_us)}]" for violation in shown)
            sightings = tuple(self._location(violation) for violation in shown)
            result = _result(
                check, "violated", f"{count}: first {messages[0]}", messages, count=count, sightings=sightings
            )
            result = replace(result, pending=all(violation.is_pending for violation in violations))
        elif missing := self.missing_moment(check):
            result = _result(check, "unknown", f"{missing} never happened. Correct the step, or raise `duration`")
        elif undated := self._undated_violation(check, invariant):
            detail = f"the run does not show whether this happened in the check's scope: {undated.message}"
            result = _result(check, "unknown", f"{detail}. Use `finally`, which covers the whole run")
        else:
            result = _unproven(check, invariant, evidence, checked) or self._of_kept_invariant(
                check, invariant, evidence
            )
        return replace(result, evidence=invariant.subject.describe(checked), evidence_count=checked)

    def _of_kept_invariant(self, check: PlannedCheck, invariant: Invariant, evidence: Evidence) -> CheckResult:
        if self._is_cut_short(check):
            return _result(check, "unknown", _CUT_SHORT)
        return _result(check, "holds", invariant.subject.extent(evidence))

    def unseen(self, check: PlannedCheck) -> CheckResult:
        """Evaluate a check that the backend cannot observe.

        It makes the run inconclusive, unless it is optional or merely repeats an invariant that every run has.
        """
        detail = "not observable on this backend"
        if check.is_optional or check.expected == "any" or (check.invariant in WHITE_BOX and check.expected == "holds"):
            return replace(_result(check, "unknown", detail), unseen=True)
        return _result(check, "unknown", f"{detail}: add `optional: true` to pass without it")

    def of_watch(self, check: PlannedCheck, watch: Watch) -> CheckResult:
        """Evaluate a condition from the times at which it was true or false."""
        if check.kind in ("always", "never"):
            return self._of_always(check, watch)
        if watch.first_true_us is None:
            return self._of_unmet(check, watch, "never seen")
        if isinstance(watch, RecoveryWatch):
            return self._of_eventually(check, watch, watch.first_true_us)
        return _result(check, "holds", f"seen {watch.true_count} times from {self._when(watch.first_true_us)}")

    def of_growing_lag(self, check: PlannedCheck, watch: Watch) -> CheckResult:
        """Evaluate an `eventually` condition on a lag that dipped under its limit on its way up."""
        return self._of_unmet(check, watch, "true only in dips of a lag that was still growing when the load stopped")

    def under_load(self, check: PlannedCheck, scope: Scope, values: Mapping[str, Value], reader: str) -> CheckResult:
        """Evaluate a final lag or count on the `values` that a slow reader had before it caught up without load."""
        assert check.expression is not None
        sides = [side for side in check.expression.sensitivities if side.text in values]
        if len(sides) > 1:
            holds = sides[0].compare(*(values[side.text] for side in sides))
        else:
            holds = sides[0].is_true_at(scope, values[sides[0].text])
        if holds:
            return _result(check, "holds")
        seen = "; ".join(f"{text} was {value}" for text, value in values.items())
        is_unchanged = all(side.read(scope) == values[side.text] for side in sides)  # then its pace is no known cause
        cause = "" if is_unchanged else f" when the load stopped, and {reader} could not keep up with it"
        value = f"{values[sides[0].text]}{cause}" if len(values) == 1 else ""
        return replace(_result(check, "violated", seen + cause), observed_value=value)

    def _of_unmet(self, check: PlannedCheck, watch: Watch, finding: str) -> CheckResult:
        """Evaluate a condition that was awaited in vain."""
        if missing := self.missing_moment(check):
            return _result(check, "unknown", f"{missing} never happened. Correct the step, or raise `duration`")
        _, end_us = scope_of(check, self.moments)
        if end_us is not None and end_us > self.faults_end_us and check.within_us is not None:
            return self._too_early(check, _CUT_SHORT)
        if watch.evaluations == 0:
            return _result(check, "unknown", _why_unseen(watch))
        result = _result(check, "violated", _with_values(finding, str(watch.seen)))
        return _with_observed(result, watch) if watch.first_true_us is None else result

    def _of_eventually(self, check: PlannedCheck, watch: RecoveryWatch, true_us: int) -> CheckResult:
        """Evaluate an `eventually` condition that was true in its time window, first at `true_us`.

        It holds if it became false and recovered. It is violated if it became false and did not, even if the fault took
        effect only after the deadline. If only a later event made it false, it holds. It is unknown if it
        was true while the cluster had not noticed a failure, as when a dead broker is still in the ISR.
        """
        if watch.recovered_us is not None:
            return _result(check, "holds", self._how_soon(check, watch.recovered_us) + self._relapse(watch))
        if watch.caught_up_us is not None:
            detail = f"no evidence: it recovered only at {self._when(watch.caught_up_us)}, after the load had stopped"
            return _result(check, "unknown", f"{detail}. Raise `duration`")
        if watch.first_false_us is None:
            return self._of_undisturbed(check, watch, true_us)
        _, end_us = scope_of(check, self.moments)
        if watch.doubtful_us is not None:
            when, failure = self._when(watch.doubtful_us), unnoticed.describe(watch.unnoticed)
            detail = f"no evidence: it was true at {when}, but {failure}. To accept that, use `sometimes`"
            has_time_left = end_us is None or end_us > self.faults_end_us
            return self._too_early(check, detail) if has_time_left else _result(check, "unknown", detail)
        disturbed = self._when(watch.first_false_us)
        if end_us is None or watch.first_false_us < end_us:
            return self._of_unmet(check, watch, f"true at first, but false from {disturbed} to the end of its scope")
        if watch.later_fault is None and not watch.has_outlasted_faults:
            finding = f"true only until the fault took effect at {disturbed}, after the deadline"
            return self._of_unmet(check, watch, finding)
        if watch.later_fault is not None and watch.unnoticed_at_later_fault:
            step, failure = watch.later_fault.event.step, unnoticed.describe(watch.unnoticed_at_later_fault)
            detail = f"no evidence: {failure} when {step} fired, and the condition was false at {disturbed}"
            return _result(check, "unknown", f"{detail}. Run {step} later")
        return self._without_recovery(check, true_us, watch.first_false_us)

    def _of_undisturbed(self, check: PlannedCheck, watch: RecoveryWatch, true_us: int) -> CheckResult:
        """Evaluate an `eventually` condition that was never false. It holds, unless a fault may have yet to show."""
        if watch.unnoticed:
            detail = f"no evidence: it was never false, but {unnoticed.describe(watch.unnoticed)} yet. Raise `duration`"
            return self._too_early(check, detail)
        may_have_recovered_unseen = watch.added_us is not None
        if self._is_cut_short(check) and not (watch.has_outlasted_faults or may_have_recovered_unseen):
            return self._too_early(check, _CUT_SHORT)
        return self._without_recovery(check, true_us, self.faults_end_us)

    def _without_recovery(self, check: PlannedCheck, from_us: int, until_us: int) -> CheckResult:
        return _result(check, "holds", f"never disturbed: true from {self._when(from_us)} until {self._when(until_us)}")

    def _relapse(self, watch: RecoveryWatch) -> str:
        _, end_us = scope_of(watch.check, self.moments)
        if watch.relapsed_us is None or watch.relapsed_us == end_us:
            return ""
        return f", and false again from {self._when(watch.relapsed_us)}"

    def _too_early(self, check: PlannedCheck, detail: str) -> CheckResult:
        """Return an unknown result that more time would decide. A check on a running cluster then waits."""
        return replace(_result(check, "unknown", detail), pending=self.evidence.is_running)

    def _is_cut_short(self, check: PlannedCheck) -> bool:
        """Whether a check states a period that outlasts the fault phase."""
        start_us, end_us = scope_of(check, self.moments)
        if start_us is not None and end_us is None:
            return start_us > self.faults_end_us
        has_length = check.within_us is not None or (check.between is not None and check.moments[-1].plus_us > 0)
        return has_length and end_us is not None and end_us > self.faults_end_us + _TOLERANCE_US

    def at_end(self, check: PlannedCheck, scope: Scope, totals: Mapping[str, Invariant]) -> CheckResult:
        """Evaluate a condition on the final state. `totals` are the invariants behind words such as `lost`."""
        assert check.expression is not None
        scope.totals = used = _Totals(totals)
        holds = check.expression.is_true(scope) != (check.kind == "never")
        for invariant in used.read:
            if not invariant.can_finish(self.evidence):
                return _result(check, "unknown", NEEDS_READ_BACK)
            if not invariant.count and (
                unproven := _unproven(check, invariant, self.evidence, invariant.subject.count(self.evidence))
            ):
                return unproven
        if holds:
            return _result(check, "holds")
        result = _result(check, "violated", current_values(check.expression, scope))
        return replace(result, observed_value=current_values(check.expression, scope, of_only_term=True))

    def of_waits(
        self, check: PlannedCheck, scope: Scope, totals: Mapping[str, Invariant], watch: Watch | None
    ) -> CheckResult:
        """Evaluate a condition on waits.

        A `finally` check has no `watch`, and is evaluated on the final lengths. An `always` or `never` that was not
        violated during the run is evaluated on them too. If it has a time window, that cannot turn it into a pass.
        """
        assert check.expression is not None
        scope.now_us = self.evidence.time_us
        if watch is None and check.moments:
            return self._of_whole_scope(check, scope, totals)
        result = None if watch is None else self.of_watch(check, watch)
        if result is not None and result.outcome == "unknown" and self.missing_moment(check):
            return result
        is_final = result is None or (check.kind in ("always", "never") and result.outcome != "violated")
        if result is None or (is_final and not check.expression.lacks_waits(scope)):
            final = self.at_end(check, scope, totals)  # a wait may outlast the window, or the fault phase
            if result is None or not check.moments or final.outcome != "holds":
                result = final
        return result

    def _of_whole_scope(self, check: PlannedCheck, scope: Scope, totals: Mapping[str, Invariant]) -> CheckResult:
        """Evaluate a condition that is not watched on the final lengths of the waits in its time window."""
        if missing := self.missing_moment(check):
            return _result(check, "unknown", f"{missing} never happened. Correct the step, or raise `duration`")
        result = self.at_end(check, scope, totals)
        is_unproven = result.outcome == "holds" and self._is_cut_short(check)
        return _result(check, "unknown", _CUT_SHORT) if is_unproven else result

    def _of_always(self, check: PlannedCheck, watch: Watch) -> CheckResult:
        """Evaluate `always` or `never`. One wrong value violates it, but it holds only if its window was watched."""
        wrong_us = watch.first_true_us if check.kind == "never" else watch.first_false_us
        if wrong_us is not None:
            location = ViolationLocation(self._seconds(wrong_us))
            detail = _with_values(f"first at {self._when(wrong_us)}", str(watch.seen))
            return _with_observed(_result(check, "violated", detail, sightings=(location,)), watch)
        if missing := self.missing_moment(check):
            return _result(check, "unknown", f"{missing} never happened. Correct the step, or raise `duration`")
        start_us, _ = scope_of(check, self.moments)
        if watch.evaluations == 0 and (start_us or 0) <= self.faults_end_us:
            return _result(check, "unknown", _why_unseen(watch))
        if watch.evaluations == 0 or self._is_cut_short(check):
            return _result(check, "unknown", _CUT_SHORT)
        if watch.added_us is not None and watch.added_us > max(self.start_us, self.faults_end_us - _WATCHED_US_MIN):
            return _result(check, "unknown", "a condition is watched from the call of check() on: call it earlier")
        return _result(check, "holds")

    def _how_soon(self, check: PlannedCheck, seen_us: int) -> str:
        start_us, _ = scope_of(check, self.moments)
        if check.within_us is None or start_us is None:
            return f"at {self._when(seen_us)}"
        return f"{seconds_text(seen_us - start_us)} ≤ {seconds_text(check.within_us)}"

    def _in_scope(self, check: PlannedCheck, violation: Violation) -> bool:
        start_us, end_us = scope_of(check, self.moments)
        is_in_window = violation.time_us >= (start_us or 0) and (end_us is None or violation.time_us <= end_us)
        return is_in_window and self._concerns(check, violation)

    def _undated_violation(self, check: PlannedCheck, invariant: Invariant) -> Violation | None:
        """Return a violation that may have happened in a check's time window, whatever time it was given."""
        start_us, end_us = scope_of(check, self.moments)
        if start_us is None:
            return None
        end_us = end_us or self.evidence.time_us
        possible = (
            violation for violation in invariant.violations if invariant.may_have_happened(violation, start_us, end_us)
        )
        return next((violation for violation in possible if self._concerns(check, violation)), None)

    def _concerns(self, check: PlannedCheck, violation: Violation) -> bool:
        """Whether a violation belongs to the current test, and to the check's topic, client and group."""
        topic = "" if violation.partition is None else violation.partition.topic
        is_included = check.scope.includes(topic, violation.clients, violation.group)
        if check.scope.is_since_mark and violation.is_before_mark:
            return False
        return is_included and violation.time_us >= self.evidence.since_us

    def missing_moment(self, check: PlannedCheck) -> str:
        """Return the name of the first moment of a check's window that never occurred, or an empty string."""
        for moment in check.moments:
            if self.moments.time_us(moment) is None:
                return _moment_text(moment)
        return ""

    def _location(self, violation: Violation) -> ViolationLocation:
        partition = "" if violation.partition is None else str(violation.partition)
        return ViolationLocation(self._seconds(violation.time_us), partition, violation.offset, violation.value)

    def _seconds(self, time_us: int) -> float:
        return (time_us - self.start_us) / US_PER_SECOND

    def _when(self, time_us: int) -> str:
        return seconds_text(time_us - self.start_us)


class _Totals(Mapping[str, int]):
    """The violation counts of invariants. It records which were read, because a count of zero needs evidence too."""

    def __init__(self, invariants: Mapping[str, Invariant]) -> None:
        self._invariants = invariants
        self.read: list[Invariant] = []

    def __getitem__(self, word: str) -> int:
        self.read.append(self._invariants[word])
        return self._invariants[word].count

    def __iter__(self) -> Iterator[str]:
        return iter(self._invariants)

    def __len__(self) -> int:
        return len(self._invariants)


def _unproven(check: PlannedCheck, invariant: Invariant, evidence: Evidence, checked: int) -> CheckResult | None:
    """Return an unknown result if the absence of violations proves nothing."""
    reasons = [
        reason for reason in invariant.inconclusive if check.scope.includes(reason.topic, reason.clients, reason.group)
    ]
    if reasons:
        return replace(
            _result(check, "unknown", reasons[0].reason), pending=any(reason.is_pending for reason in reasons)
        )
    gap = next(iter(invariant.subject.gaps(evidence)), "")
    if not checked:
        where = f" for {check.scope}" if check.scope.fields else ""
        why = f"; {gap}" if gap else ""
        detail = (
            f"no evidence: there was no {invariant.subject.noun} to check{where}{why}. "
            "Add a client or step that causes one, or mark the check `optional`"
        )
        return replace(_result(check, "unknown", detail), lacks_evidence=True)
    if gap:
        remedy = f"If that is intended, limit the check with {' or '.join(invariant.scopes)}"
        return replace(_result(check, "unknown", f"no evidence: {gap}. {remedy}"), lacks_evidence=True)
    return None


def require_one_observable(checks: Iterable[CheckResult]) -> tuple[CheckResult, ...]:
    """Return a scenario's checks. If none of them can be observed, all make the run inconclusive."""
    results = tuple(checks)
    is_blind = all(check.unseen for check in results)
    return tuple(replace(check, unseen=False) if is_blind else check for check in results)


def checks_of_steps(missed: Sequence[str], idle: Sequence[str], unfinished: Sequence[str]) -> list[CheckResult]:
    """Return the checks `steps` and `faults`, if they have something to report.

    The `missed` steps did not fire, the `idle` faults hit nothing, and the `unfinished` rollouts ran out of time.
    """
    checks = []
    if missed:
        without = f"without {', '.join(missed)}"
        finding = f"{without}. {_RAISE_DURATION}" if unfinished else without
        checks.append(_of_steps("steps", "every required step ran", finding, needs_correction=not unfinished))
    problems = []
    if unfinished:
        problems.append(f"the duration is too short: at its end, {'; '.join(unfinished)}. {_RAISE_DURATION}")
    if idle:
        problems.append("; ".join(idle))
    if finding := ". Also, ".join(problems):
        checks.append(_of_steps("faults", "every fault took effect", finding, needs_correction=bool(idle)))
    return checks


def _of_steps(name: str, statement: str, finding: str, *, needs_correction: bool) -> CheckResult:
    detail = f"{finding}. {_CORRECT_STEP}" if needs_correction else finding
    return CheckResult(name, "finally", statement, "unknown", "holds", detail, missed_steps=finding)


def _with_observed(result: CheckResult, watch: Watch) -> CheckResult:
    return replace(result, observed=str(watch.seen), observed_value=watch.seen.of_only_term)


def _with_values(text: str, values: str) -> str:
    return f"{text}: {values}" if values else text


def _why_unseen(watch: Watch) -> str:
    if watch.expression.has_rate:
        return f"its scope was shorter than the {seconds_text(RATE_WINDOW_US)} that a rate spans. Lengthen it"
    if watch.expression.waits and watch.check.moments:
        return "no evidence: no record was finished in its scope. Lengthen it, or check the names in the condition"
    return "no evidence: a value in the condition never existed. Check the names in it"


def _moment_text(moment: StepTime) -> str:
    return f"{moment.step}.end" if moment.is_end else moment.step


def _result(
    check: PlannedCheck,
    outcome: CheckOutcome,
    detail: str = "",
    violations: tuple[str, ...] = (),
    *,
    count: int = 0,
    sightings: tuple[ViolationLocation, ...] = (),
) -> CheckResult:
    return CheckResult(
        check.id,
        check.kind,
        check.statement,
        outcome,
        check.expected,
        detail,
        violations,
        count,
        sightings,
        scope=str(check.scope),
    )


def unfired_steps(steps: Sequence[PlannedStep], moments: StepTimes) -> tuple[str, ...]:
    """Describe each step that did not fire, or whose request the cluster rejected.

    A Python script's steps are not planned in advance, so those that it never reached are not listed.
    """
    unfired = [step for step in steps if moments.time_us(StepTime(step.id)) is None]
    return (
        *(f"step {step.id} did not fire: {_reason(step, moments)}" for step in unfired),
        *(f"step {step} was {refusal}" for step, refusal in moments.refused.items()),
    )


def missed_steps(steps: Sequence[PlannedStep], moments: StepTimes) -> tuple[str, ...]:
    """Return the required steps with an action that did not fire or were rejected. They make a run inconclusive."""
    planned = {step.id for step in steps}
    return (
        *(step.id for step in steps if step.action is not None and not step.is_optional and _is_missed(step, moments)),
        *(step for step in moments.refused if step not in planned),  # steps of a Python script
    )


def _is_missed(step: PlannedStep, moments: StepTimes) -> bool:
    return moments.time_us(StepTime(step.id)) is None or step.id in moments.refused


def _reason(step: PlannedStep, moments: StepTimes) -> str:
    if step.id not in moments.timed_out:
        return "its trigger never occurred"
    waited = f"in {seconds_text(step.timeout_us)}"
    return (
        f"its selector matched nothing {waited}" if step.when is None else f"{step.when.text} was never true {waited}"
    )
