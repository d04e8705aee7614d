"""A service fails, or lacks a verdict, only for what its user has stated."""

import pytest
from tests.service.simulated_services import simulate

from fencepost.base.trace.clients import OffsetListed, ProduceCompleted
from fencepost.base.trace.events import Traced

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


def test_phantom_and_stall_on_aborted_input_are_one_warning():
    run = simulate("copy", "dead-letters-for-ever")
    run.recording.inputs[30].injection, run.recording.inputs[30].offsets = "aborted", []
    result = run.result(**ABORTED)
    assert (result.status, len(result.findings), result.findings[0].cause.code) == ("warn", 1, "read-uncommitted")
    assert "did not recover" in result.summary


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
