"""Records that a service holds during a silence or leaves waiting, as brokers see them."""

from dataclasses import replace

import pytest
from tests.service.service_traces import FETCH, activity_of, tracker_of
from tests.service.simulated_services import FIRST_ID, SHAPES, simulate

from fencepost.base.trace.clients import ProduceCompleted, RequestFailed
from fencepost.base.trace.groups import GroupStateChanged, OffsetCommitted, OffsetFetched
from fencepost.base.trace.programs import BatchReceived
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.recording import Silence
from fencepost.service.recording.records import RecordFormat
from fencepost.service.recording.sightings import SentBatch, SinkRequest
from fencepost.service.result import ServiceFinding
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.diagnosis.causes import UNKNOWN
from fencepost.service.verdict.diagnosis.stall_causes import explain_waiting
from fencepost.service.verdict.evidence.timeline import Timelines

JOINED = [GroupStateChanged("g", "Stable", 1, ("m",), "m"), OffsetFetched("g", "in", 0, -1, 0, "app"), FETCH]
EMPTIED = GroupStateChanged("g", "Empty", 2, (), "")
REJECTED = ProduceCompleted("app", "out", 0, -1, 1, -1, -1, 7, error="TOPIC_AUTHORIZATION_FAILED")
COMMIT_ERROR = RequestFailed(client="app", api="OffsetCommit", error="REBALANCE_IN_PROGRESS")


def with_silence(run, waiting):
    run.recording = replace(run.recording, ending=replace(run.recording.ending, silence=Silence(1, 2, waiting)))
    return run


@pytest.mark.parametrize(("rule", "status"), [("warn", "warn"), ("allow", "pass"), ("forbid", "fail")])
def test_contract_decides_what_held_records_mean(rule, status):
    result = with_silence(simulate("copy"), [38, 39]).result(contract={**SHAPES["copy"][1], "held-records": rule})
    assert (result.status, result.possible_failure) == (status, "")
    assert "2 records held until more input arrived" in result.summary


def test_record_that_more_input_does_not_release_is_lost_even_if_holding_is_allowed():
    run = with_silence(simulate("copy", drops=lambda order: order["id"] == FIRST_ID + 39), [39])
    result = run.result(contract={**SHAPES["copy"][1], "held-records": "allow"})
    assert (result.status, result.summary) == ("fail", "1 record lost")


@pytest.mark.parametrize(("is_applied", "findings"), [(True, []), (False, [("held", 4)])])
def test_uncommitted_input_is_held_if_the_totals_lack_it(is_applied, findings):
    run = simulate("count-records", drops=lambda order: not is_applied and order["id"] >= FIRST_ID + 36)
    last_commits = [traced for traced in run.events if isinstance(traced.event, OffsetCommitted)][-4:]
    run.events = [traced for traced in run.events if traced not in last_commits]
    assert [(finding.kind, finding.count) for finding in run.result().findings] == findings
    assert bool(run.result().possible_failure) == bool(findings)
    assert run.result(contract={**SHAPES["count-records"][1], "held-records": "allow"}).status == "pass"


def test_counts_leave_out_the_dead_letters_of_unchecked_inputs():
    run = simulate("copy", "dead-letters")
    run.recording = replace(run.recording, required=26)
    result = run.result()
    assert result.dead_lettered > 0
    assert result.inputs == result.outputs + result.dead_lettered


@pytest.mark.parametrize(
    ("events", "outputs", "code", "shown"),
    [
        ([REJECTED], [0, 2], "delivery-error", "WriteRejected"),
        ([], [0, 2], "not-processed", "Fetched"),
        ([COMMIT_ERROR, EMPTIED], [0], "stopped-polling", "ErrorReturned"),
        ([EMPTIED, JOINED[0]], [0], "unknown", "LastFetched"),
        ([COMMIT_ERROR], [0], "unknown", "ErrorReturned"),
    ],
)
def test_stall_shows_the_last_events_that_brokers_saw(events, outputs, code, shown):
    activity, tracker = activity_of([*JOINED, *events]), tracker_of(outputs)
    activity.ended_us = 1_000
    if REJECTED in events:
        activity.sightings.batches = [SentBatch(4, "b2", BatchReceived("app", "out", 0, 7, -1), [(1,)])]
    timelines = Timelines(Verify(input="in", output=["out"]), tracker, activity)
    stall = ServiceFinding("stall", "fail", 1, "stalled", UNKNOWN)
    explained = explain_waiting(timelines, stall, [tracker.inputs[1]], is_fault_active=False)
    assert explained.cause.code == code
    assert shown in [line.kind for line in explained.histories[0].lines]


def stall_of_second_input(activity, verify):
    activity.ended_us, tracker = 1_000, tracker_of([0])
    stall = ServiceFinding("stall", "fail", 1, "stalled", UNKNOWN)
    return explain_waiting(Timelines(verify, tracker, activity), stall, [tracker.inputs[1]], is_fault_active=False)


def test_stall_shows_a_write_that_got_no_response():
    activity = activity_of(JOINED)
    activity.sightings.batches = [SentBatch(4, "b2", BatchReceived("app", "out", 0, 7, -1), [(1,)])]
    lines = stall_of_second_input(activity, Verify(input="in", output=["out"])).histories[0].lines
    assert "Its write to out-0 reaches b2, and gets no response." in [line.text for line in lines]


def test_stall_is_explained_by_a_failed_request_that_was_not_repeated():
    activity = activity_of(JOINED)
    activity.sightings.requests = [SinkRequest(4, "api", "POST /", 503, False, (1,))]
    cause = stall_of_second_input(activity, Verify(input="in", sinks={"api": {}})).cause
    assert cause.code == "dependency-error"
    assert cause.text.startswith("its request to api got status 503, and was not repeated")


@pytest.mark.parametrize(("outputs", "is_waiting"), [([0, 1], True), ([0, 2], False)])
def test_input_is_waiting_while_the_latest_one_lacks_output(outputs, is_waiting):
    verify = Verify(input="in", output=["out"])
    seen = Assessment(verify, RecordFormat(verify, FIRST_ID), tracker_of(outputs), activity_of(JOINED))
    assert seen.has_waiting_input(changed_us=0, now_us=1_000) == is_waiting
