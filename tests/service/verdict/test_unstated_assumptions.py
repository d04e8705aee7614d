"""A service fails, or lacks a verdict, only for what its user has stated."""

import msgspec
import pytest
from tests.service.simulated_services import simulate

from fencepost.base.trace.clients import OffsetListed, ProduceCompleted
from fencepost.base.trace.events import Traced
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.result import Cause, CheckAnswer, ServiceFinding, ServiceResult
from fencepost.service.suite.report import ScheduleOutcome, SuiteReport

ABORTED = {"inject": "aborted", "may-read-aborted": True}


@pytest.mark.parametrize("shape", ["copy", "count-records"])
@pytest.mark.parametrize(
    ("keys", "status"),
    [
        ({}, "warn"),
        ({"strict": True}, "fail"),
        ({"guarantee": "exactly-once"}, "fail"),
        ({"may-read-aborted": False}, "fail"),
    ],
)
def test_reading_aborted_input_fails_only_on_request(shape, keys, status):
    run = simulate(shape)
    run.recording.inputs[30].injection, run.recording.inputs[30].offsets = "aborted", []
    result = run.result(**ABORTED | keys)
    assert [finding.severity for finding in result.findings] == [status]
    assert (result.status, result.possible_failure) == (status, "")


def test_check_command_that_finds_the_rows_of_aborted_input_is_a_warning_that_passes():
    run = simulate("copy")
    run.recording.inputs[30].injection, run.recording.inputs[30].offsets = "aborted", []
    answer = CheckAnswer(failures=("41 rows for 40 orders",))
    result = run.result(answer=answer, contract={"check": ["count-rows"]}, **ABORTED)
    assert "check command" in result.summary
    assert (result.status, result.possible_failure) == ("warn", "")


def test_phantom_and_stall_on_aborted_input_are_one_warning_that_is_no_pass():
    run = simulate("copy", "dead-letters-for-ever")
    run.recording.inputs[30].injection, run.recording.inputs[30].offsets = "aborted", []
    result = run.result(**ABORTED)
    assert (result.status, len(result.findings), result.findings[0].cause.code) == ("warn", 1, "read-uncommitted")
    assert "did not recover" in result.summary
    assert result.possible_failure and "--skip aborted-input" in result.findings[0].evidence


def test_loss_of_committed_input_beside_aborted_input_is_no_pass_also_in_a_saved_run():
    run = simulate("copy", "commit-first")
    result = run.result(**ABORTED)
    saved = msgspec.convert(ScheduleOutcome("aborted-input", "", result).to_json(), ServiceResult)
    assert "lost" in result.summary
    assert result.possible_failure == saved.possible_failure == "may fail on transactional input"


@pytest.mark.parametrize("is_tolerant", [False, True])
def test_printed_contract_excludes_the_skipped_and_lost_input_that_a_pass_tolerates(is_tolerant):
    keys = {"input": "orders", "output": ["sums"], "contract": {"totals": {"output": "count"}}}
    verify = Verify.model_validate(keys | {"guarantee": "at-most-once" if is_tolerant else "at-least-once"})
    skipped = (ServiceFinding("skipped", "warn", 1, "", Cause("offset-reset", "")),) * is_tolerant
    report = SuiteReport("app", verify, (), (), [ScheduleOutcome("baseline", "", ServiceResult(skipped))], 1.0)
    assert ("from its first start on" in report.expectation) == is_tolerant
    assert ("may lack the inputs that are lost" in report.expectation) == is_tolerant
    assert ("input from before the first start" in report.contract_line) == is_tolerant


@pytest.mark.parametrize(("via", "status"), [("retry", "pass"), ("misspelled", "inconclusive")])
def test_empty_via_topic_must_be_one_that_the_service_reads(via, status):
    run = simulate("copy")
    run.events.append(Traced(run.events[-1].time_us, "b1", OffsetListed("app", "retry", 0, -2, 0)))
    result = run.as_baseline(via=[via])
    assert result.status == status
    assert via in result.profile.unused_outputs


def test_fault_on_dead_letters_that_meets_none_is_skipped():
    assert simulate("copy").result(needs=["dead-letters"]).status == "skip"


@pytest.mark.parametrize(
    ("error", "via", "tested"),
    [
        ("NOT_ENOUGH_REPLICAS", [], ()),
        ("NOT_ENOUGH_REPLICAS", ["retry"], ("retry",)),
        ("TOPIC_AUTHORIZATION_FAILED", [], ("retry",)),
    ],
)
def test_retriable_error_does_not_test_a_topic_that_the_user_has_not_named(error, via, tested):
    run = simulate("copy")
    rejection = ProduceCompleted("app", "retry", 0, -1, 1, -1, -1, error=error)
    run.events.append(Traced(run.events[-1].time_us, "b1", rejection))
    assert run.result(via=via).rejected_topics == tested
