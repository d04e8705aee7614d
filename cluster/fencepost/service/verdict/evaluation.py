"""Turn a recording and a contract into a verdict. This is a pure function, so a saved run can be evaluated again.

Each kind of contract has its own checker:

    expect, one-of, pattern, ignore, first-per    findings.Comparison
    dead-letter                                   dead_letters
    held-records                                  held_output
    the location of the ID                        id_findings, unclear_losses
    latest, totals                                state_checks
    require                                       required_fields
    check                                         the user's command, whose answer is an argument
    like-baseline                                 like_baseline
    no input                                      producer_findings
    the limit `recovery`                          recovery
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cache

from fencepost.base.trace.clients import RequestFailed
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.programs.contract import RESULTS, Contract
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.recording import Recording
from fencepost.service.recording.tracker import ANYWHERE, TrackedInput
from fencepost.service.result import (
    CheckAnswer,
    Profile,
    ServiceFinding,
    ServiceResult,
    Span,
    counted,
)
from fencepost.service.verdict import proposal
from fencepost.service.verdict.checks import dead_letters, id_findings
from fencepost.service.verdict.checks.aborted_input import excuse_aborted_input
from fencepost.service.verdict.checks.commit_order import commit_order_findings
from fencepost.service.verdict.checks.group_change import group_change_findings
from fencepost.service.verdict.checks.held_output import held_findings
from fencepost.service.verdict.checks.producer_findings import producer_findings
from fencepost.service.verdict.checks.recovery import check_recovery
from fencepost.service.verdict.checks.state_checks import check_state
from fencepost.service.verdict.checks.unclear_losses import unclear_losses
from fencepost.service.verdict.comparison.assessment import Assessment, assess
from fencepost.service.verdict.comparison.expectation import apply_contract
from fencepost.service.verdict.comparison.final_values import value_findings
from fencepost.service.verdict.comparison.findings import crash_findings
from fencepost.service.verdict.comparison.first_start import first_start_findings
from fencepost.service.verdict.comparison.missing_output import MissingOutput
from fencepost.service.verdict.comparison.required_fields import why_fields_are_unchecked
from fencepost.service.verdict.diagnosis import causes
from fencepost.service.verdict.diagnosis.causes import explain_no_recovery
from fencepost.service.verdict.diagnosis.stall_causes import explain_waiting
from fencepost.service.verdict.evidence.write_facts import RETRIABLE_ERROR_NAMES
from fencepost.service.verdict.expired_waits import expired_waits
from fencepost.service.verdict.like_baseline import comparison as like_baseline
from fencepost.service.verdict.like_baseline.filled_fields import missing_field_findings
from fencepost.service.verdict.observed import observed_facts
from fencepost.service.verdict.unreturned_errors import unreturned_errors


def evaluate(recording: Recording, verify: Verify, answer: CheckAnswer | None = None) -> ServiceResult:
    """Return the result of a run under the contract of `verify`. `answer` is that of its check command."""
    return evaluate_assessed(recording, assess(recording, verify), answer)


def evaluate_assessed(recording: Recording, assessment: Assessment, answer: CheckAnswer | None = None) -> ServiceResult:
    """Like `evaluate`, if the outputs are already matched. What a baseline teaches is applied to the assessment."""
    verify = assessment.verify
    assert answer is not None or verify.contract.check is None, "the caller runs the check command"
    result = _Evaluation(recording, assessment, answer or CheckAnswer()).result()
    return excuse_aborted_input(result, verify, assessment.activity)


class _Evaluation:
    """The verdict on one run. The constructor settles the contract and what is missing, and `result` reports it.

    `_why_no_contract_fits` is empty unless the run is a baseline that fits no contract. `_still_dead_lettered` and
    `_dropped` are the inputs that the service still dead-lettered or dropped after the faults.
    """

    def __init__(self, recording: Recording, assessment: Assessment, answer: CheckAnswer) -> None:
        """Choose the contract, and decide what is lost and whether the service stalled."""
        self._recording = recording
        self._verify = verify = assessment.verify
        self._check_command_answer = answer
        self._ending = recording.ending
        self._assessment = assessment
        self._activity = self._assessment.activity
        self._tracker = self._assessment.tracker
        self._counts_outputs_per_input = verify.has_input and not self._assessment.has_only_values
        # The destinations in which equal outputs of one input are normal. Only the baseline, which is the run without
        # faults, can show that.
        self._equal_outputs = proposal.equal_outputs(self._assessment) if verify.is_baseline else None
        # The reason is empty unless the contract had to be inferred from this run, and none describes its output.
        self._contract, self._why_no_contract_fits = self._choose_contract()
        apply_contract(self._tracker, verify, self._contract)
        # The rule returns the outputs that are due for an input. It can be cached, because no more output arrives.
        if self._tracker.rule is not None:
            self._tracker.rule = cache(self._tracker.rule)
        if self._equal_outputs is not None:
            self._tracker.equal_outputs = frozenset(map(verify.topic_of, self._equal_outputs))
        missing = self._classify_missing()
        # A loss is not proven if a record that could not be matched may be that input's output.
        unclear, self._why_losses_are_unproven = unclear_losses(self._assessment, missing.lost)
        self._missing = replace(missing, lost=[entry for entry in missing.lost if entry not in unclear])
        # The signs that the service did not recover: the inputs that it still dead-lettered after the faults, and those
        # that it still dropped, with the destination that lacks them.
        self._still_dead_lettered = self._assessment.unresumed(self._ending.healed_us)
        self._dropped_in, self._dropped = self._assessment.dropped_for_good(self._ending.healed_us)
        self._stall = self._final_stall()

    def _choose_contract(self) -> tuple[Contract, str]:
        """Return the contract to check, and why no contract fits the run, or an empty string.

        If the user has not stated what correct output is, the baseline (the run without faults) proposes a contract
        from its own output. If none describes that output, the nearest one is returned, with the reason.

        Nothing is inferred about the number of outputs while a retry topic may still hold some of them. The contract is
        then what the user did state, with the unused output topics added as dead-letter topics.
        """
        verify, ending = self._verify, self._ending
        if verify.contract.is_complete or not verify.is_baseline or not verify.has_input:
            return verify.effective_contract, ""
        contract_document, why_no_contract_fits = proposal.dead_letter_keys(self._assessment), ""
        if verify.proposes_contract and self._counts_outputs_per_input:
            may_be_late = self._assessment.missing(ending.healed_us, ending.ended_us).retry_topic
            if not may_be_late:
                contract_document, why_no_contract_fits = proposal.propose(self._assessment)
        return Contract.model_validate(contract_document), why_no_contract_fits

    def _classify_missing(self) -> MissingOutput:
        """Decide which inputs without output are lost and which are late, if outputs are counted per input.

        If no contract fits the run, it is not known which inputs should have output. Only those that the service never
        fetched then count as lost.
        """
        ending = self._ending
        if not self._counts_outputs_per_input:
            return MissingOutput()
        stalled_us = ending.progress_us if ending.stall else None
        has_waited = ending.has_waited_fully
        missing = self._assessment.missing(ending.healed_us, ending.ended_us, stalled_us, has_waited_fully=has_waited)
        if self._why_no_contract_fits:  # the service may have filtered any input that it fetched
            skipped = [entry for entry in missing.lost if proposal.was_skipped(self._assessment, entry)]
            return replace(missing, lost=skipped)
        return missing

    def _final_stall(self) -> ServiceFinding | None:
        """Return the finding for a timeout of the wait for output after the faults, or None if there is no stall.

        A service that works can also let that wait time out, if the awaited records were lost or filtered. That is no
        stall. If it still dead-letters or drops its input, the finding is that it did not recover.

        `_why_no_contract_fits` is set if it is not known which inputs should have output.
        """
        assessment, stall, healed_us = self._assessment, self._ending.stall, self._ending.healed_us
        if stall is None:
            return None
        if self._still_dead_lettered:
            may_be_normal = dead_letters.may_be_extra_output(assessment, self._still_dead_lettered)
            return None if may_be_normal else dead_letters.not_recovered(assessment, self._still_dead_lettered, stall)
        if not self._counts_outputs_per_input:
            waiting = [entry for entry in assessment.comparison.checked() if not assessment.is_consumed(entry)]
            return self._explained(stall, waiting) if waiting else stall
        # If a service never commits, the lack of new commits does not show that it has stopped consuming.
        may_be_working = not self._activity.commits or assessment.is_consuming(self._ending.progress_us)
        if self._why_no_contract_fits and may_be_working:  # without a contract, it may have nothing to output
            return None
        # The service left these inputs waiting: it had not moved past them when the wait ended.
        if self._missing.stalled:
            stall = replace(stall, summary=f"stalled with {counted(len(self._missing.stalled), 'record')} waiting")
            return self._explained(stall, self._missing.stalled)
        # A run with a fixed number of inputs (`total`) has resumed only if the service has fetched all of them.
        is_drained = assessment.total is None or assessment.is_drained(self._recording.stopped_us, needs_commit=False)
        has_resumed = bool(assessment.fresh_outputs_us(healed_us)) and is_drained
        if self._why_no_contract_fits or has_resumed:
            # No input is waiting, so the wait was for records that are lost, filtered or in a retry topic. That leaves
            # only the case that the service keeps dropping its input.
            return self._not_recovered_finding(stall) if self._is_still_dropping_input() else None
        return stall

    def _explained(self, stall: ServiceFinding, waiting: Sequence[TrackedInput]) -> ServiceFinding:
        """Add the cause of a stall, and the timelines of the inputs that it left waiting."""
        # A fault without an `end_us` is still active, unless the final healing ended it.
        was_healed = self._ending.healed_us < self._ending.ended_us
        return explain_waiting(
            self._assessment.comparison.timelines,
            stall,
            waiting,
            is_fault_active=not was_healed and any(fault.end_us is None for fault in self._recording.faults),
            counts_outputs=self._counts_outputs_per_input,
        )

    def _is_still_dropping_input(self) -> bool:
        """Whether the service still dropped input after the faults, and no filter or retry topic may explain that."""
        return bool(self._dropped) and not self._why_no_contract_fits and not self._missing.retry_topic

    def _not_recovered_finding(self, stall: ServiceFinding) -> ServiceFinding:
        """Turn a stall into the finding that the service did not recover, because it keeps dropping its input."""
        ids = tuple(self._tracker.first_id + entry.number for entry in self._dropped)
        place = "" if self._dropped_in == ANYWHERE else f" in {self._dropped_in or RESULTS}"
        first = self._tracker.id_text(self._dropped[0])
        evidence = (
            f"{counted(len(ids), 'input')} got no output{place} with no fault active, from ID {first} to the end."
        )
        cause = explain_no_recovery(self._activity, "dropping")
        finding = ServiceFinding("stall", stall.severity, len(ids), "did not recover", cause, evidence, ids)
        return self._assessment.comparison.with_timelines(finding, self._dropped, self._dropped_in)

    def result(self) -> ServiceResult:
        """Run every checker. The result has their findings, the first reason to be inconclusive, and measurements."""
        recording, assessment, tracker = self._recording, self._assessment, self._tracker
        checked = assessment.comparison.checked()
        state_findings, why_state_is_unchecked = self._check_final_state()
        recovery = check_recovery(recording, assessment)
        findings = self._by_severity(
            [
                *self._record_findings(),
                *state_findings,
                *self._process_findings(),
                *recovery.findings,
                *commit_order_findings(self._activity),
                *group_change_findings(self._activity, {entry.record.topic for entry in checked}),
            ]
        )
        profile = self._profile()
        if self._verify.is_baseline:
            # This run has no faults. Later runs must not blame theirs for a kind of finding that occurs here too.
            unexplained_kinds = sorted({finding.kind for finding in findings if finding.cause.code == "unknown"})
            profile = replace(profile, unexplained=tuple(unexplained_kinds))
        why_pass_is_unproven = (
            self._why_no_contract_fits
            or self._why_evidence_is_missing(why_state_is_unchecked)
            or like_baseline.why_baseline_is_incomparable(self._verify, profile)
            or recovery.why_unproven
        )
        why_run_proves_nothing = recording.doubt
        output_count = self._output_count(checked)
        observed = observed_facts(self._activity, tracker.inputs, sees_inside=recording.sees_inside)
        return ServiceResult(
            findings=findings,
            skipped=self._skip_reason(),
            inconclusive=self._check_command_answer.error or why_run_proves_nothing or why_pass_is_unproven,
            inputs=sum(entry.copies for entry in checked) if self._verify.has_input else None,
            outputs=output_count,
            filtered=sum(map(self._is_filtered, checked)),
            recovery_s=None if self._still_dead_lettered or self._is_still_dropping_input() else recovery.longest_s,
            faults=self._fault_spans(),
            output_times_s=tuple(dict.fromkeys(map(self._seconds, assessment.output_times_us))),
            crash_times_s=tuple(self._seconds(time_us) for time_us, _ in self._activity.exits()),
            duration_s=self._seconds(recording.stopped_us),
            log_tail=tuple(recording.log_tail),
            profile=profile,
            was_killed=self._activity.was_killed(),
            removed_members=recording.removed_members,
            dead_lettered=sum(bool(tracker.dead_letters(entry)) for entry in checked),
            is_error=bool(self._check_command_answer.error),
            destinations=assessment.comparison.outcomes() if self._counts_outputs_per_input else (),
            id_locations=id_findings.id_locations(assessment),
            unreturned_errors=unreturned_errors(recording.retriable_apis, self._activity.events(RequestFailed)),
            withholds_errors=recording.withholds_errors,
            observed=observed if self._verify.is_baseline else "",
            rejected_topics=tuple(sorted(self._tested_topics())),
            expired_waits=() if self._missing.lost else tuple(expired_waits(self._ending, self._verify)),
        )

    def _tested_topics(self) -> set[str]:
        """Return the topics whose failed writes the summary need not list as unchecked.

        A producer hides a retriable error from the service's code. That is not enough for a topic that the user has not
        named, because only a named one gets its own schedule with an error that is not retried.
        """
        denied = {event.topic for _, event in self._activity.rejections() if event.error not in RETRIABLE_ERROR_NAMES}
        return self._activity.rejected_topics() & {*denied, *self._verify.output, *self._verify.via}

    def _skip_reason(self) -> str:
        """Return why the run tested nothing: a fault on the dead-letter topic needs a dead letter to hit."""
        if self._verify.inject == "dead-letter" and not dead_letters.provoked_rejections(self._assessment):
            return "the service wrote no dead letter for the malformed input while that topic was failing"
        has_rejected_dead_letter = not self._tracker.dead_letter_topics.isdisjoint(self._activity.rejected_topics())
        rejects_dead_letters = "dead-letters" in self._verify.needs and not self._verify.needs_weak_acks
        if rejects_dead_letters and not has_rejected_dead_letter:
            return "the service wrote no dead letter while that topic was failing"
        return ""

    # --- findings ----------------------------------------------------------------------------------

    def _record_findings(self) -> list[ServiceFinding]:
        """Return the findings about records, from the checkers that apply to this kind of service and contract."""
        verify, assessment, tracker, activity = self._verify, self._assessment, self._tracker, self._activity
        healed_us, records = self._ending.healed_us, assessment.records
        findings: list[ServiceFinding] = []
        if not verify.has_input:
            # A write that was rejected after the faults may yet be retried, so it does not count as given up. If the
            # producer has stalled, that holds for every rejected write since time 0.
            may_retry_after_us = 0 if self._ending.stall else healed_us
            findings += producer_findings(verify, tracker.outputs, activity, records.id_text, may_retry_after_us)
        elif self._why_no_contract_fits:  # without a contract, no number of outputs is too high
            counted_findings = assessment.comparison.findings(self._missing.lost)
            findings += [finding for finding in counted_findings if finding.kind == "lost"]
        elif self._counts_outputs_per_input:
            findings += assessment.comparison.findings(
                self._missing.lost, expects_aggregates=assessment.total is not None
            )
            findings += dead_letters.outputs_beside_dead_letters(assessment)
            findings += id_findings.location_warnings(assessment)
            findings += like_baseline.findings_by_id(assessment, healed_us)
        else:
            findings += assessment.comparison.uncounted_findings()
        findings += missing_field_findings(assessment)
        # Every schedule begins with a new group, and one warning is enough.
        if verify.is_baseline and not verify.requires_backlog:
            findings += first_start_findings(tracker, activity)
        if self._stall is None:
            findings += held_findings(assessment, self._ending)
        if self._stall is None and not self._missing.late:
            findings += dead_letters.lost_dead_letter(assessment)
        # If every run gets the same number of inputs, its final values can be compared with those of the run without
        # faults.
        has_fixed_input = assessment.total is not None
        compares_values = has_fixed_input and self._stall is None
        if compares_values and not like_baseline.why_values_are_incomparable(assessment):
            findings += value_findings(verify, assessment.final_values(), activity)
        return findings

    def _check_final_state(self) -> tuple[list[ServiceFinding], str]:
        """Return the findings about final values, and why the checks could not decide, or an empty string.

        The checks are the contract's `latest` and `totals`, and the user's check command. They need all output, so they
        do not run after a stall. Their findings are withheld if the service may not have finished with its input.
        """
        if not self._verify.contract.checks_state or self._stall is not None:
            return [], ""
        findings, reason = check_state(self._assessment)
        if failures := self._check_command_answer.failures:
            summary = f"{counted(len(failures), 'failure')} in the check command"
            findings.append(ServiceFinding("check", "fail", len(failures), summary, causes.UNKNOWN, failures[0]))
        # A commit shows that the service has finished with an input. It does not if the input is submitted directly
        # (`feed`), or passes through further topics within the service (`via`).
        commits_show_completion = bool(self._activity.commits) and self._verify.feed is None and not self._verify.via
        if findings and not self._ending.has_awaited_state and not commits_show_completion:
            return [], f"the run did not wait for final values, and {findings[0].evidence.rstrip('.')}; run it again"
        why_values_may_be_frozen = self._why_values_may_be_frozen() if findings else ""
        return (
            findings,
            reason
            or self._check_command_answer.inconclusive
            or self._why_partition_may_be_stuck()
            or why_values_may_be_frozen,
        )

    def _why_values_may_be_frozen(self) -> str:
        """Name a destination of final values that may never have resumed. At-most-once permits each single loss."""
        if self._recording.faults and (topics := self._assessment.unchanged_states(self._ending.healed_us)):
            return f"the values in {topics[0] or RESULTS} lack input, and none of them changed after the faults"
        return ""

    def _why_partition_may_be_stuck(self) -> str:
        """Name a partition that the service may be stuck in since the faults, or return an empty string.

        In such a partition, no input that was sent after the faults is consumed or has output. The checks of final
        values would not notice, because they allow unconsumed input to have had no effect. The partition is suspect
        only if the run gave the service time to finish all input (`has_awaited_state`).
        """
        contract, unconsumed = self._verify.contract, self._assessment.untouched(self._ending.healed_us)
        if not unconsumed or not self._ending.has_awaited_state:
            return ""
        # Check the final values again as if those inputs were consumed. If that passes, only their commit is missing.
        if (contract.latest or contract.totals) and not check_state(self._assessment, applied=unconsumed).findings:
            return ""
        return f"the service committed no input of {unconsumed[0].source} after the faults, and shows no output for it"

    def _process_findings(self) -> list[ServiceFinding]:
        """Return the findings about the service's processes: at most one stall, and all hangs and crashes.

        The stall is that of the final wait, or else an earlier one, which made the run end its faults early.
        """
        ending = self._ending
        # A stall with no fault active ends the run, so it is recorded as both the earlier and the final stall.
        # `_final_stall` may have dismissed it, because no contract fits or the input went to dead letters. It must then
        # not be reported as the earlier stall either.
        may_be_dismissed = self._why_no_contract_fits or self._still_dead_lettered
        is_same_stall = ending.earlier_stall == ending.stall
        earlier = None if may_be_dismissed and is_same_stall else ending.earlier_stall
        if earlier and self._verify.requires_progress:
            earlier = replace(earlier, severity="fail")
        stalls = filter(None, [self._stall or earlier])
        return [*stalls, *ending.hangs, *crash_findings(self._verify, self._activity)]

    def _by_severity(self, findings: list[ServiceFinding]) -> tuple[ServiceFinding, ...]:
        """Sort findings with the failures first. In a strict test, warnings become failures."""
        if self._verify.strict:
            findings = [
                replace(finding, severity="fail") if finding.severity == "warn" else finding for finding in findings
            ]
        return tuple(sorted(findings, key=lambda finding: ("fail", "warn", "allowed").index(finding.severity)))

    # --- reasons for an inconclusive result --------------------------------------------------------

    def _why_evidence_is_missing(self, why_state_is_unchecked: str) -> str:
        """Return the first reason why the run cannot show that the service is correct, or an empty string."""
        verify, assessment, missing, outputs = self._verify, self._assessment, self._missing, self._tracker.outputs
        comparison = assessment.comparison
        if missing.retry_topic:
            late = counted(len(missing.late), "record")
            remedy = f"to wait longer, set {verify.setting_name('stall-timeout')}"
            return f"{late} without output may still be in {missing.retry_topic}; {remedy}"
        if missing.late:
            return f"{counted(len(missing.late), 'record')} without output may be late or lost"
        if self._why_losses_are_unproven:
            return self._why_losses_are_unproven
        if not outputs or (self._counts_outputs_per_input and not self._tracker.has_matches):
            return "the service has no output to check"
        if self._counts_outputs_per_input and not comparison.checked():
            return "no input had to be processed, so none was checked"
        # `backlog` marks a run without faults. If no contract is stated, its main output may never have been tested.
        is_baseline_without_contract = verify.backlog and not verify.contract.is_complete
        if is_baseline_without_contract and (reason := comparison.why_main_output_is_untested()):
            return reason
        if (
            reason := self._why_recovery_is_unproven()
            or why_state_is_unchecked
            or why_fields_are_unchecked(verify, self._tracker)
        ):
            return reason
        # A retry topic gets records only after a failure, but a topic that is not even read may be misspelled.
        unused_via = sorted(set(self._unwritten_via()) - self._activity.read_topics())
        follows_baseline = verify.learned.cycle is not None  # which has checked the names
        if unused_via and not follows_baseline:
            return f"the service wrote nothing to {unused_via[0]}; check --via"
        if not verify.has_input and not self._activity.batches:
            return "a producer-only service is checked by the brokers' trace, which shows none of its writes"
        if not verify.has_input and not all(assessment.records.id_text(out) for out in outputs):
            return "some output has nothing where its ID should be; check --id"
        # A run has a `total` number of inputs if its final values are to be compared with the baseline's.
        if assessment.total is not None and (reason := like_baseline.why_values_are_incomparable(assessment)):
            return reason
        if verify.compare == "values" and not verify.is_baseline and verify.learned.final_values is None:
            return "there is no baseline whose final values could be compared"
        if verify.ordered and (reason := comparison.why_order_is_unchecked()):
            return reason
        if self._ending.hangs:
            return "the service stalled until it was restarted. A known bug in librdkafka and a deadlock look the same"
        return self._recording.shortfall  # why the schedule did not run as described, if it did not

    def _unwritten_via(self) -> list[str]:
        """Return the topics between the service's parts that got no record."""
        return sorted(set(self._verify.via) - self._activity.written_topics())

    def _why_recovery_is_unproven(self) -> str:
        """Return why the output after the faults does not show that the service works normally, or an empty string."""
        if self._still_dead_lettered and dead_letters.may_be_extra_output(self._assessment, self._still_dead_lettered):
            topic = self._tracker.dead_letters(self._still_dead_lettered[0])[0].topic
            return (
                f"every input after the faults also has output in {topic}; if it holds dead letters, use --dead-letter"
            )
        if self._still_dead_lettered:
            return f"the last inputs were dead-lettered, and {self._untested_recovery()}"
        if self._is_still_dropping_input():
            return f"the last inputs were dropped, and {self._untested_recovery()}"
        if self._recording.faults and self._assessment.has_left_main_route(self._ending.healed_us):
            main = self._verify.main_output or RESULTS
            return f"nothing reached {main} after the faults. If another topic holds dead letters, use --dead-letter"
        return ""

    def _untested_recovery(self) -> str:
        """Return the end of a sentence that says why no normal output was seen, and what the user can do."""
        if self._recording.given_ids:
            return "none since the faults has its normal output. Send more valid input to each partition after them"
        return "the run did not wait for normal output; run it again"

    # --- measurements ------------------------------------------------------------------------------

    def _profile(self) -> Profile:
        """Return what the run shows about the service's behavior, such as its number of outputs per input.

        The profile of the baseline, which is the run without faults, is what later runs are compared with.
        """
        verify, assessment, tracker, profile = self._verify, self._assessment, self._tracker, self._recording.profile
        # The recorded profile was measured while the service ran, and may say that it makes no commits.
        if self._activity.commits:  # its first commit may have been on shutdown
            capabilities = [name for name in profile.capabilities if name not in ("commits", "no-commits")]
            profile = replace(profile, capabilities=(*capabilities, "commits"))
        profile = like_baseline.with_values(profile, assessment, is_counted=self._counts_outputs_per_input)
        closed = causes.closed_connections(self._activity, start_us=0, end_us=self._ending.ended_us)
        outputs_per_input = [tracker.expected(entry.number) for entry in tracker.inputs]
        return replace(
            profile,
            yields=proposal.repeating_pattern(outputs_per_input, assessment.records.cycle) or (1,),
            unused_outputs=(*proposal.unused_topics(assessment), *self._unwritten_via()),
            cycle=assessment.records.cycle,
            contract=self._contract_keys(profile) if verify.has_input else None,
            equal_outputs=self._equal_outputs,
            closed_connections=closed if verify.is_baseline else "",
        )

    def _contract_keys(self, profile: Profile) -> dict[str, object]:
        """Return the contract as a document for the result.

        If the user stated no complete one, it is proposed by the baseline, which is the run without faults. It then
        also lists which of the baseline's values the other runs will be compared with.
        """
        verify, contract = self._verify, self._contract
        if verify.is_baseline and not verify.contract.is_complete:
            possible = like_baseline.possible_comparisons(profile)
            names = [name for name in possible if name == "final-values" or verify.compares(name)]
            contract = contract.model_copy(update={"like_baseline": names})
        return contract.to_document()

    def _output_count(self, checked: Sequence[TrackedInput]) -> int:
        """Count the outputs other than dead letters. If they are matched by ID, only those of checked inputs count."""
        tracker = self._tracker
        if self._counts_outputs_per_input:
            return sum(len(tracker.outputs_of(entry, ANYWHERE)) for entry in checked)
        return sum(output.topic not in tracker.dead_letter_topics for output in tracker.outputs)

    def _is_filtered(self, entry: TrackedInput) -> bool:
        """Whether the contract requires no output for an input, and it has no dead letter either.

        A tombstone without an ID is not counted as such.
        """
        needs_no_output = not self._tracker.expected(entry.number) and not entry.record.is_bare_tombstone
        return needs_no_output and not self._tracker.dead_letters(entry)

    def _fault_spans(self) -> tuple[Span, ...]:
        """Return the period of each fault, in seconds. One that never ended lasts until the service was stopped."""
        recording = self._recording
        return tuple(
            Span(label, self._seconds(start_us), self._seconds(end_us or recording.stopped_us), is_outage)
            for label, is_outage, start_us, end_us, _ in recording.faults
        )

    def _seconds(self, time_us: int) -> float:
        """Convert a time to seconds since the run began."""
        return round(max(0, time_us - self._recording.began_us) / US_PER_SECOND, 1)
