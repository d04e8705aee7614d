"""Decide whether a goal is met now. A result that the application can still change is `pending`.

With output topics, the checkers of `fencepost test` compare them with the input. Without, every input needs a report
of its processing, and the invariants about consumer groups decide the rest.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import chain

from fencepost.analysis.clients.remedies import REPORT_AFTER_COMMIT, how_to_report
from fencepost.analysis.cluster.wording import count, listed
from fencepost.analysis.outcomes.scope import CheckScope
from fencepost.analysis.report import CheckResult, RunResult, terminal_text, verdict_of
from fencepost.base.plain_text import shown
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.evaluation import named_check
from fencepost.service.recording.fields import field_text
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.result import ServiceFinding
from fencepost.service.verdict.given_records import check_given
from fencepost.testing.goals.goal import Goal
from fencepost.testing.goals.matching import Unmatchable, match, place
from fencepost.testing.goals.observation import Observation

_AT_LEAST_ONCE, _AT_MOST_ONCE = "worked-at-least-once", "worked-at-most-once"
_INVARIANTS = {
    "at-least-once": [_AT_LEAST_ONCE],
    "at-most-once": [_AT_MOST_ONCE],
    "exactly-once": [_AT_LEAST_ONCE, _AT_MOST_ONCE],
}
_FINAL_KINDS = ("duplicated", "reordered", "phantom")
"""More output cannot repair these findings."""


def invariants_of(goal: Goal) -> list[PlannedCheck]:
    """Return the checks whose results `with_goal` needs."""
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


def with_goal(result: RunResult, goal: Goal, seen: Observation) -> RunResult:
    """Add the goal's outcome to the result of its invariants."""
    own = CheckResult("goal", "finally", goal.statement, "holds", "holds")
    if leaderless := seen.leaderless:
        own = replace(own, outcome="unknown", detail=f"{leaderless[0]} has no leader. Heal the faults", pending=True)
    else:
        own = _GoalCheck(goal, seen, own).evaluate(result)
    checks = (own, *result.checks)
    return replace(result, checks=checks, verdict=verdict_of(checks))


def goal_text(result: RunResult) -> str:
    """Return the result for people. It begins with the goal's failure, because the brokers may have lost nothing."""
    own, text = result.checks[0], terminal_text(result)
    return f"The goal is not met. {own.detail}\n\n{text}" if own.outcome == "violated" else text


class _GoalCheck:
    def __init__(self, goal: Goal, seen: Observation, passed: CheckResult) -> None:
        self._goal, self._seen, self._passed = goal, seen, passed
        self._inputs, self._outputs = seen.contents(goal.input), seen.contents(goal.output_topics)
        self._records = [*self._inputs.removed, *(one.record for one in self._inputs.visible)]
        self._uncommitted = [one for one in self._records if goal.group and not seen.is_committed(one)]

    def evaluate(self, result: RunResult) -> CheckResult:
        goal = self._goal
        if self._inputs.unsettled:
            return self._unknown(f"{self._inputs.unsettled}. Finish writing the input and heal the faults first")
        if not self._records:
            return self._unknown(
                f"no evidence: this test has written no record to {listed(goal.input)}. Send and flush the input first"
            )
        if goal.group and goal.group not in (groups := self._seen.state.groups):
            if self._seen.reported and not goal.output_topics:
                return self._unknown(
                    f"group {shown(goal.group)} reports its work, but has neither joined nor committed. If its "
                    f"consumer stores offsets elsewhere, check {listed(_INVARIANTS[goal.guarantee])} instead"
                )
            name = f"{shown(goal.group)}{did_you_mean(goal.group, groups)}"
            return self._unknown(f"start the application first: no consumer has used the group {name}")
        try:
            return self._by_output() if goal.output_topics else self._by_reports(result)
        except Unmatchable as error:
            return self._unknown(str(error), pending=False)

    def _by_reports(self, result: RunResult) -> CheckResult:
        goal, reported = self._goal, self._seen.reported
        missing = [one for one in self._records if (one.topic, one.partition, one.offset) not in reported]
        if len(missing) == len(self._records):
            remedy = f"Name the output topic, or {how_to_report(goal.group)}"
            return self._unknown(f"none of {count(len(missing), 'record')} was reported as processed. {remedy}")
        if goal.guarantee == "at-most-once":
            missing = [one for one in missing if not self._seen.is_committed(one)]
        if missing:
            return self._violated([self._unfinished(missing)], len(missing))
        if aborted := sum(one.aborted for one in result.groups if one.group == goal.group):
            fact = f"The group processed {count(aborted, 'record')} of aborted transactions"
            return self._violated([f"{fact}. Set isolation.level=read_committed."], aborted, pending=False)
        kept = [one.evidence_count or 0 for one in result.checks if one.statement == _AT_LEAST_ONCE]
        if kept and sum(kept) < len(self._records):  # an aborted transaction undoes the work that was reported in it
            remedy = "Let the application commit it, or raise the timeout" if self._uncommitted else REPORT_AFTER_COMMIT
            undone = count(len(self._records) - sum(kept), "record")
            return self._unknown(f"the work on {undone} is not known to have taken effect. {remedy}")
        return self._holds()

    def _by_output(self) -> CheckResult:
        goal, seen, verify = self._goal, self._seen, self._goal.as_verify()
        removed = [
            *self._inputs.removed,
            *(one for one in self._outputs.removed if one.topic in verify.contract.counted),
        ]
        if removed:
            return self._unknown(f"{place(removed[0])} is no longer in the log. Turn off compaction and retention")
        for topic in (total.in_ or verify.main_output for total in goal.totals):
            if seen.had_records(topic) or any(seen.leftovers()):
                doubt = f"the totals in {topic} may include input from before this test. Give each test its own topics"
                return self._unknown(doubt, pending=False)
        for name in (name for clause in goal.require for name in clause.equal):
            if all(field_text(record, name) is None for record in self._records):
                return self._unknown(
                    f"`require` names the field {shown(name)}, but no input has it. Correct its name", pending=False
                )
        tracker = match(goal, self._inputs, self._outputs, seen.leftovers())
        findings, waiting, doubt = check_given(verify, tracker, seen.activity, seen.is_committed)
        failures = [one for one in findings if one.severity == "fail"]
        if failures and all(one.kind in _FINAL_KINDS for one in failures):
            return self._violated(list(map(_described, failures)), sum(one.count for one in failures), pending=False)
        if failures or waiting:
            unfinished = [entry.record for entry in waiting] or (self._uncommitted if goal.checks_state else [])
            texts = [*map(_described, failures), *([self._unfinished(unfinished)] if unfinished else [])]
            return self._violated(texts, sum(one.count for one in failures) + len(waiting))
        if all(output.topic in goal.dead_letter for output in tracker.outputs):
            return self._unknown(
                f"no evidence: nothing has reached {verify.main_output}. Send an input that has output there"
            )
        if doubt:
            return self._unknown(doubt)
        dead = sum(bool(tracker.dead_letters(entry)) for entry in tracker.inputs)
        remarks = [*(f"{one.summary} allowed" for one in findings), *([count(dead, "dead letter")] if dead else [])]
        return self._holds(remarks, " ".join(_described(one) for one in findings if one.severity == "warn"))

    def _unfinished(self, records: Sequence[ServiceRecord]) -> str:
        first = records[0]
        text = f"{len(records):,} of {count(len(self._records), 'record')} unfinished. The first is {place(first)}"
        if self._seen.is_committed(first):
            return f"{text}, and the group has committed a later offset."
        if self._outputs.unsettled:
            return f"{text}, and {self._outputs.unsettled}."
        if self._goal.group and not self._seen.state.groups[self._goal.group].members:
            return f"{text}, and the group has no member."
        return f"{text}. If the application is still working, raise the timeout."

    def _holds(self, remarks: Sequence[str] = (), caveat: str = "") -> CheckResult:
        """Pass, unless work that is not committed may yet be repeated, and the goal forbids that."""
        goal, unsettled = self._goal, self._outputs.unsettled
        forbids_more = goal.guarantee != "at-least-once" or goal.totals or goal.first_per or goal.ignore
        elsewhere = self._seen.uncommitted_elsewhere() if forbids_more and goal.output_topics else ()
        if waiting := next(chain(self._uncommitted, self._aborted_ahead(), elsewhere), None):
            unsettled = f"group {shown(goal.group)} has not committed {place(waiting)}"
        if unsettled and forbids_more:
            return self._unknown(
                f"{unsettled}, so the result can still change. Let the application commit, or raise the timeout"
            )
        evidence = ", ".join([f"{count(len(self._records), 'input')} checked", *remarks])
        caveat = caveat or (unsettled and f"Work may still be repeated: {unsettled}")
        return replace(
            self._passed, evidence=evidence, evidence_count=len(self._records), caveat=caveat, pending=bool(unsettled)
        )

    def _aborted_ahead(self) -> list[ServiceRecord]:
        """Return the aborted input that a group with read_uncommitted has yet to get through."""
        seen, aborted = self._seen, (one.record for one in self._inputs.aborted if self._goal.group)
        return [one for one in aborted if one.source in seen.read_uncommitted and not seen.is_committed(one)]

    def _unknown(self, reason: str, *, pending: bool = True) -> CheckResult:
        return replace(self._passed, outcome="unknown", detail=reason, pending=pending)

    def _violated(self, texts: Sequence[str], total: int, *, pending: bool = True) -> CheckResult:
        failed = replace(self._passed, outcome="violated", detail=texts[0], pending=pending)
        return replace(failed, violations=tuple(texts), violation_count=total)


def _described(finding: ServiceFinding) -> str:
    cause = finding.cause
    text = f"{finding.summary}: {finding.evidence}"
    if cause.code == "unknown":
        return text
    return f"{text} Cause: {cause.text}" + (f" Fix: {cause.fix}" if cause.fix else "")
