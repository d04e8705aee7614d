"""Decide whether a goal is met now. A result that the application can still change is `pending`.

With output topics, `service/verdict/` evaluates a recording of the test, as it does for `fencepost test`. Otherwise
every input needs a report of its processing, and the invariants about consumer groups decide the rest.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from fencepost.analysis.clients.remedies import REPORT_AFTER_COMMIT, how_to_report
from fencepost.analysis.outcomes.scope import CheckScope
from fencepost.analysis.report import CheckResult, RunResult
from fencepost.analysis.wording import count, listed
from fencepost.base.input_shape import RECOVERY_RECORDS
from fencepost.base.own_clients import FEED
from fencepost.base.plain_text import shown
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.evaluation import named_check
from fencepost.service.recording.activity import Activity
from fencepost.service.recording.fields import field_text
from fencepost.service.recording.recording import Ending, Recording
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.result import Cause, ServiceFinding, ServiceResult
from fencepost.service.running.pace import WORKING_RECORDS
from fencepost.service.suite.wording import locations_sentence
from fencepost.service.verdict.backlog import uncommitted_topics
from fencepost.service.verdict.checks.commit_order import commit_order_findings
from fencepost.service.verdict.checks.state_checks import check_state
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.comparison.first_start import first_positions
from fencepost.service.verdict.diagnosis.advice import reset_remedy
from fencepost.service.verdict.diagnosis.causes import explain_stall
from fencepost.service.verdict.evaluation import evaluate_assessed
from fencepost.testing.goals.goal import Goal
from fencepost.testing.goals.observation import Observation, TopicContents
from fencepost.testing.goals.recording import RepeatedInput, Unmatchable, place, record_test, with_sent_batches
from fencepost.testing.goals.unreported import explain_unreported

GOAL = "goal"
"""The ID of a goal's own check."""

_AT_LEAST_ONCE, _AT_MOST_ONCE = "worked-at-least-once", "worked-at-most-once"
_INVARIANTS = {
    "at-least-once": [_AT_LEAST_ONCE],
    "at-most-once": [_AT_MOST_ONCE],
    "exactly-once": [_AT_LEAST_ONCE, _AT_MOST_ONCE],
}
_FINAL_KINDS = ("duplicated", "reordered", "phantom")
"""More output cannot repair these findings."""


@dataclass(frozen=True, slots=True)
class GoalOutcome:
    """The goal's own check, and the findings behind it."""

    check: CheckResult
    findings: Sequence[ServiceFinding] = ()
    has_repeated_input: bool = False
    warnings: Sequence[str] = ()
    """What the application did that a met goal allows, but that its author may not intend."""
    assessment: Assessment | None = None
    """The outputs of each input, if the goal has output topics and nothing is missing there."""


def invariants_of(goal: Goal) -> list[PlannedCheck]:
    """Return the checks whose results `with_invariants` needs."""
    if goal.output_topics:
        return []
    names = [*_INVARIANTS[goal.guarantee], *(["per-key-order"] if goal.ordered else [])]
    return [
        replace(
            named_check(name),
            id=name if len(goal.input) == 1 else f"{name}-{topic}",
            scope=CheckScope(topic, group=goal.group, is_since_mark=True),
        )
        for name in names
        for topic in dict.fromkeys(goal.input)
    ]


def check_goal(goal: Goal, observation: Observation, *, is_last: bool) -> GoalOutcome:
    """Return the goal's outcome now. Missing output is explained only if this `is_last`, because it may yet come."""
    if leaderless := observation.leaderless:
        return _unknown(goal, f"{leaderless[0]} has no leader. Heal the faults")
    if is_last:
        observation.apply_histories()
    try:
        return _GoalCheck(goal, observation, is_last).outcome()
    except Unmatchable as error:
        return replace(_unknown(goal, str(error), pending=False), has_repeated_input=isinstance(error, RepeatedInput))


def with_invariants(goal: Goal, outcome: GoalOutcome, run: RunResult) -> GoalOutcome:
    """Return the outcome of a goal by reports, given which reported work took effect. `run` has its invariants."""
    check = outcome.check
    if goal.output_topics or check.evidence_count is None:
        return outcome
    if aborted := sum(group.aborted for group in run.groups if group.group == goal.group):
        fact = f"The group processed {count(aborted, 'record')} of aborted transactions"
        return _violated(goal, [f"{fact}. Set isolation.level=read_committed."], aborted, pending=False)
    kept = [invariant.evidence_count or 0 for invariant in run.checks if invariant.statement == _AT_LEAST_ONCE]
    if kept and sum(kept) < check.evidence_count:  # an aborted transaction undoes the work that was reported in it
        remedy = "Let the application commit it, or raise the timeout" if check.pending else REPORT_AFTER_COMMIT
        undone = count(check.evidence_count - sum(kept), "record")
        return _unknown(goal, f"the work on {undone} is not known to have taken effect. {remedy}")
    return outcome


def _skipped_backlog(goal: Goal, observation: Observation, inputs: TopicContents) -> set[ServiceRecord]:
    """Return what `sim.feed` wrote before a new group's first position. What the test wrote itself always counts."""
    if goal.has_lists:  # they describe the inputs by their positions
        return set()
    activity = observation.activity
    activity.faults = observation.faults()
    positions = first_positions(activity, goal.input)
    return {
        record
        for record, _ in inputs.visible
        if record.offset < positions.get(record.source, 0) and not activity.deliveries(record.source, record.offset)
        if (batch := activity.batch_at(record.source, record.offset)) and batch.event.client == FEED
    }


class _GoalCheck:
    def __init__(self, goal: Goal, observation: Observation, is_last: bool) -> None:
        self._goal, self._observation, self._is_last = goal, observation, is_last
        self._inputs, self._outputs = observation.contents(goal.input), observation.contents(goal.output_topics)
        self._skipped = _skipped_backlog(goal, observation, self._inputs)
        owed = [written for written in self._inputs.visible if written.record not in self._skipped]
        self._inputs = replace(self._inputs, visible=owed)
        self._records = [*self._inputs.removed, *(written.record for written in self._inputs.visible)]
        self._uncommitted = [record for record in self._records if goal.group and not observation.is_committed(record)]

    def outcome(self) -> GoalOutcome:
        goal = self._goal
        if self._inputs.unsettled:
            return _unknown(goal, f"{self._inputs.unsettled}. Finish writing the input and heal the faults first")
        if not self._records:
            reason = f"no evidence: this test has written no record to {listed(goal.input)}"
            return _unknown(goal, f"{reason}. Send and flush the input first")
        if goal.group and goal.group not in (groups := self._observation.state.groups):
            if self._observation.reported and not goal.output_topics:
                return _unknown(
                    goal,
                    f"group {shown(goal.group)} reports its work, but has neither joined nor committed. "
                    + _advice_without_commits(goal),
                )
            name = f"{shown(goal.group)}{did_you_mean(goal.group, groups)}"
            return _unknown(goal, f"start the application first: no consumer has used the group {name}")
        return self._by_output() if goal.output_topics else self._by_reports()

    def _by_reports(self) -> GoalOutcome:
        goal, reported = self._goal, self._observation.reported
        missing = [record for record in self._records if (record.source, record.offset) not in reported]
        if len(missing) == len(self._records):
            remedy = f"Name the output topic, or {how_to_report(goal.group)}"
            reason = f"none of {count(len(missing), 'record')} was reported as processed. {remedy}"
            # The application may lack the call, so this is no failure. It may also have lost or held every record.
            unknown = _unknown(goal, f"{reason}. If the application has that call, it finished no record")
            return self._with_unreported(unknown)
        if goal.guarantee == "at-most-once":
            missing = [record for record in missing if not self._observation.is_committed(record)]
        if not missing:
            return self._holds(backward_commits(self._observation))
        share = f"{len(missing):,} of {count(len(self._records), 'record')}"
        failed = _violated(goal, [f"{share} unfinished. {self._first_unfinished(missing[0])}"], len(missing))
        return self._with_unreported(failed)

    def _with_unreported(self, outcome: GoalOutcome) -> GoalOutcome:
        """Add what happened to the inputs without a report, once no more can come."""
        if not self._is_last:
            return outcome
        observation = self._observation
        cause = self._stall_cause(observation.activity, observation.reported.values())
        return replace(outcome, findings=explain_unreported(self._goal, observation, self._inputs.visible, cause))

    # --- goals with output -------------------------------------------------------------------------

    def _by_output(self) -> GoalOutcome:
        goal, observation = self._goal, self._observation
        if obstacle := self._obstacle():
            return obstacle
        recording, assessment = record_test(goal, observation, self._inputs, self._outputs)
        if not self._is_last and self._is_waiting(assessment):
            return _unknown(goal, "the application is still working")
        recording = with_sent_batches(recording, observation, assessment)
        assessment.activity.sightings = recording.activity.sightings
        result = evaluate_assessed(replace(recording, ending=self._ending(recording, assessment)), assessment)
        if failures := [finding for finding in result.findings if finding.severity == "fail"]:
            is_final = all(finding.kind in _FINAL_KINDS for finding in failures)
            total = sum(finding.count for finding in failures)
            failed = _violated(goal, list(map(finding_text, failures)), total, pending=not is_final)
            return replace(failed, findings=result.findings)
        if all(output.topic in goal.dead_letter for output in recording.outputs) and not assessment.without_output():
            reason = f"no evidence: nothing has reached {goal.verify.main_output}"
            return _unknown(goal, f"{reason}. Send an input that has output there")
        if not recording.outputs:
            return _unknown(goal, f"no evidence: nothing has reached {goal.verify.main_output}")
        if result.inconclusive:
            return replace(_unknown(goal, result.inconclusive), findings=result.findings)
        if reason := result.possible_failure:
            return replace(_unknown(goal, f"the application {reason}: {result.summary}"), findings=result.findings)
        if reason := _why_dead_letters_may_not_end(assessment):
            return replace(_unknown(goal, reason), findings=result.findings)
        return replace(self._holds(result.findings, _remarks(result)), assessment=assessment)

    def _obstacle(self) -> GoalOutcome | None:
        """Return why the records cannot be compared with the contract, if anything prevents that."""
        goal, observation, verify = self._goal, self._observation, self._goal.verify
        counted = (record for record in self._outputs.removed if record.topic in verify.contract.counted)
        if removed := [*self._inputs.removed, *counted]:
            return _unknown(goal, f"{place(removed[0])} is no longer in the log. Turn off compaction and retention")
        for topic in (total.in_ or verify.main_output for total in goal.totals):
            if observation.had_records(topic) or any(observation.leftovers()):
                reason = f"the totals in {topic} may include input from before this test"
                return _unknown(goal, f"{reason}. Give each test its own topics", pending=False)
        for name in (name for clause in goal.require for name in clause.equal):
            if all(field_text(record, name) is None for record in self._records):
                reason = f"`require` names the field {shown(name)}, but no input has it"
                return _unknown(goal, f"{reason}. Correct its name", pending=False)
        return None

    def _is_waiting(self, assessment: Assessment) -> bool:
        """Whether some output may yet come. Under at-most-once, that of a committed input need not."""
        lacking = assessment.without_output() if self._goal.verify.contract.counts_outputs else []
        if self._goal.guarantee == "at-most-once":
            lacking = [entry for entry in lacking if not self._observation.is_committed(entry.record)]
        return bool(lacking)

    def _ending(self, recording: Recording, assessment: Assessment) -> Ending:
        """Return how the wait would end now.

        Recovery is checked only if enough input followed the faults, because a test may end with invalid input.
        """
        now_us, fault_ends_us = recording.stopped_us, [fault.end_us for fault in recording.faults]
        healed_us = max((end_us or now_us for end_us in fault_ends_us), default=now_us)
        given_up = assessment.unresumed(healed_us) or assessment.dropped_for_good(healed_us)[1]
        ending = replace(recording.ending, healed_us=healed_us if len(given_up) >= WORKING_RECORDS else now_us)
        waiting = self._waiting_inputs(assessment, now_us)
        if not waiting and len(given_up) < RECOVERY_RECORDS:
            return ending
        finished_us = [entry.output_us for entry in assessment.tracker.inputs if entry.output_us]
        if assessment.has_only_values:
            finished_us = [written.time_us for written in self._outputs.visible]
        cause = self._stall_cause(assessment.activity, finished_us if waiting else ())
        evidence = f"{count(len(given_up), 'input')} after the faults got no normal output."
        if waiting:
            evidence = self._first_unfinished(waiting[0])
        return replace(
            ending, stall=ServiceFinding("stall", "fail", len(waiting or given_up), "stalled", cause, evidence)
        )

    def _waiting_inputs(self, assessment: Assessment, now_us: int) -> Sequence[ServiceRecord]:
        """Return the inputs that the application has neither finished nor moved past."""
        if self._goal.verify.contract.counts_outputs:
            missing = assessment.missing(now_us, now_us, stalled_us=now_us)
            if missing.stalled:
                return [entry.record for entry in missing.stalled]
        entries = assessment.comparison.checked()
        unconsumed = self._uncommitted or [entry.record for entry in entries if not assessment.is_consumed(entry)]
        # Final values must reflect all input, but the checkers accept any outcome for that which is not consumed.
        has_wrong_values = unconsumed and check_state(assessment, applied=set(entries)).findings
        return unconsumed if has_wrong_values else []

    # --- outcomes ----------------------------------------------------------------------------------

    def _stall_cause(self, activity: Activity, finished_us: Iterable[int]) -> Cause:
        """Return the cause that concerns no single input. `finished_us` are the times at which inputs were finished."""
        observation, now_us = self._observation, self._observation.now_us
        cause = explain_stall(
            activity,
            self._last_fault_us(),
            now_us,
            first_broker_down=observation.is_first_broker_down,
            stranded=observation.state.stranded_partitions(),
        )
        last_us = max(finished_us, default=0)
        if cause.code != "unknown" or not self._is_recent(last_us):
            return cause
        text = f"the service was still working. It finished an input {(now_us - last_us) / US_PER_SECOND:.1f} s"
        return Cause("still-working", f"{text} before the timeout.", "raise the timeout.")

    def _last_fault_us(self) -> int:
        return max((fault.end_us or fault.start_us for fault in self._observation.faults()), default=0)

    def _is_recent(self, time_us: int) -> bool:
        """Whether a time is in the last third of the wait since the last input or fault."""
        now_us = self._observation.now_us
        began_us = max([self._last_fault_us(), *(written.time_us for written in self._inputs.visible)])
        return now_us - time_us <= (now_us - began_us) / 3

    def _first_unfinished(self, record: ServiceRecord) -> str:
        """Return what was observed of the first input that the application has not finished."""
        goal, observation = self._goal, self._observation
        text = f"The first is {place(record)}"
        if observation.is_committed(record):
            return f"{text}, and the group has committed a later offset."
        if goal.group and not observation.state.groups[goal.group].members:
            return f"{text}, and the group has no member."
        if self._outputs.unsettled:
            return f"{text}, and {self._outputs.unsettled}."
        active = [fault.label for fault in observation.faults() if fault.end_us is None]
        during = f" These faults are still active: {'; '.join(active)}." if active else ""
        return f"{text}.{during}"

    def _holds(self, findings: Sequence[ServiceFinding], remarks: Sequence[str] = ()) -> GoalOutcome:
        """Pass, unless work that is not committed may yet be repeated, and the goal forbids that.

        A pass warns only about what the application was seen to do, such as a commit that went backwards.
        """
        goal, activity, now_us = self._goal, self._observation.activity, self._observation.now_us
        forbids_more = goal.guarantee != "at-least-once" or goal.totals or goal.first_per or goal.ignore
        awaits_own_topics = forbids_more and goal.output_topics
        unsettled = self._outputs.unsettled
        if waiting := [*self._uncommitted, *self._aborted_ahead()]:
            unsettled = f"group {shown(goal.group)} has not committed {place(waiting[0])}"
        elif awaits_own_topics and (backlog := activity.unconsumed_topic(now_us, now_us)):
            unsettled = f"group {shown(goal.group)} has not committed all of {backlog}"
        if unsettled and forbids_more:
            work_us = [*self._observation.reported.values(), *(written.time_us for written in self._outputs.visible)]
            is_working = self._is_recent(max(work_us, default=0))
            remedy = "Let the application commit" + (", or raise the timeout" if is_working else " its last records")
            if not goal.output_topics and len(self._uncommitted) == len(self._records):
                remedy += f". {_advice_without_commits(goal)}"
            unknown = _unknown(goal, f"{unsettled}, so the result can still change. {remedy}")
            evidence_count = None if goal.output_topics else len(self._records)
            return GoalOutcome(replace(unknown.check, evidence_count=evidence_count), findings)
        # Until its first commit, a retry topic looks like a changelog.
        may_have_backlog = bool(awaits_own_topics and uncommitted_topics(activity))
        statement, warnings = goal.statement, [finding_text(each) for each in findings if each.severity == "warn"]
        if self._skipped:
            statement += ", from its first start on"
            skipped = f"{count(len(self._skipped), 'record')} that sim.feed had written before"
            warnings.insert(
                0, f"The application started at the latest offset, and skipped {skipped}. Fix: {reset_remedy(activity)}"
            )
        passed = replace(
            own_check(goal),
            statement=statement,
            evidence=", ".join(filter(None, [f"{count(len(self._records), 'input')} checked", *remarks, unsettled])),
            evidence_count=len(self._records),
            pending=bool(unsettled) or may_have_backlog,
        )
        return GoalOutcome(passed, findings, warnings=warnings)

    def _aborted_ahead(self) -> list[ServiceRecord]:
        """Return the aborted input that a group with read_uncommitted has yet to get through."""
        observation = self._observation
        aborted = (written.record for written in self._inputs.aborted if self._goal.group)
        read = (record for record in aborted if record.source in observation.read_uncommitted)
        return [record for record in read if not observation.is_committed(record)]


def _advice_without_commits(goal: Goal) -> str:
    return f"If its consumer stores offsets elsewhere, check {listed(_INVARIANTS[goal.guarantee])} instead"


def _remarks(result: ServiceResult) -> list[str]:
    remarks = [f"{finding.summary} allowed" for finding in result.findings]
    remarks += [count(result.dead_lettered, "dead letter")] if result.dead_lettered else []
    return [*remarks, *filter(None, [locations_sentence(result.id_locations).removesuffix(".")])]


def _final_dead_letters(assessment: Assessment) -> list[list[TrackedInput]]:
    """Return the dead-lettered inputs with which each partition ends."""
    by_partition: dict[object, list[TrackedInput]] = {}
    for entry in assessment.comparison.checked():
        if assessment.tracker.dead_letters(entry):
            by_partition.setdefault(entry.source, []).append(entry)
        elif entry.outputs or assessment.has_only_values:
            by_partition.pop(entry.source, None)
    return list(by_partition.values())


def _why_dead_letters_may_not_end(assessment: Assessment) -> str:
    """Describe an application that ends with only dead letters, although no fault is active.

    It may have got that input before the faults, as a backlog. Invalid input would look the same.
    """
    activity = assessment.activity
    healed_us = max((fault.end_us or activity.ended_us for fault in activity.faults), default=None)
    entries = (entry for run in _final_dead_letters(assessment) for entry in run)
    last = [entry for entry in entries if (entry.output_us or 0) > (healed_us or 0)]
    if len(last) < (RECOVERY_RECORDS if healed_us is None else WORKING_RECORDS):
        return ""
    return (
        f"the last {count(len(last), 'input')} went to a dead-letter topic with no fault active, so nothing shows "
        "that the application still works. End the test with valid input in each partition"
    )


def own_check(goal: Goal) -> CheckResult:
    """Return the goal's check as it is if the goal is met."""
    return CheckResult(GOAL, "finally", goal.statement, "holds", "holds")


def _unknown(goal: Goal, reason: str, *, pending: bool = True) -> GoalOutcome:
    return GoalOutcome(replace(own_check(goal), outcome="unknown", detail=reason, pending=pending))


def _violated(goal: Goal, texts: Sequence[str], total: int, *, pending: bool = True) -> GoalOutcome:
    failed = replace(own_check(goal), outcome="violated", detail=texts[0], pending=pending)
    return GoalOutcome(replace(failed, violations=tuple(texts), violation_count=total))


def backward_commits(observation: Observation) -> list[ServiceFinding]:
    """Return the warning about the group's commits that went backwards, if any did."""
    observation.activity.faults = observation.faults()
    return list(commit_order_findings(observation.activity))


def finding_text(finding: ServiceFinding) -> str:
    """Return a finding with its evidence, its cause and its fix."""
    cause = finding.cause
    text = f"{finding.summary}: {finding.evidence}"
    if cause.code == "unknown":
        return text
    return f"{text} Cause: {cause.text}" + (f" Fix: {cause.fix}" if cause.fix else "")
