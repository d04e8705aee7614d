"""A loss is explained by the last place in which its input was seen, and by the dependency that was failing."""

import pytest
from tests.service.service_traces import (
    COMMIT,
    FETCH,
    RESTART,
    activity_of,
    appended,
    loss_cause,
    submitted,
    tracker_of,
)

from fencepost.base.trace.clients import RecordsFetched, RequestFailed
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.programs import BatchReceived, ProgramExited
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.sightings import SentBatch
from fencepost.service.verdict.causes import explain_crash

DOWN, HELD, UP = (ClientFaulted("db", state) for state in ("killed", "paused", "started"))
CRASH = ProgramExited("service-1", 1, False)
ERROR = RequestFailed("app", "FindCoordinator", "COORDINATOR_NOT_AVAILABLE")
HTTP = {"feed": {"url": "http://127.0.0.1/"}}


def with_db(events):
    activity = activity_of(events)
    activity.dependencies = {"db", "db-responses"}
    return activity


def cause_of(tracker, events, keys):
    return loss_cause(with_db(events), tracker, results=["ids"], **keys).code


@pytest.mark.parametrize(
    ("events", "code"),
    [
        ([DOWN, FETCH, COMMIT, UP], "dependency-error"),
        ([DOWN, FETCH, COMMIT, CRASH, UP], "dependency-error"),
        ([RESTART[0], DOWN, RESTART[1], FETCH, COMMIT, UP], "dependency-error"),
        ([HELD, FETCH, COMMIT, *RESTART], "commit-before-write"),
        ([FETCH, COMMIT, DOWN, UP], "unknown"),
        ([ClientFaulted("service", "paused"), FETCH, COMMIT], "unknown"),
    ],
)
def test_loss_is_attributed_to_a_dependency_that_failed_before_the_commit(events, code):
    assert cause_of(tracker_of([0, 1]), events, {"input": "in"}) == code


@pytest.mark.parametrize(
    ("acknowledged_us", "keys", "code"),
    [(2, HTTP, "acknowledged-early"), (9, HTTP, "not-resent"), (2, {"feed": {"run": ["insert"]}}, "not-resent")],
)
def test_response_during_an_outage_is_an_early_acknowledgement(acknowledged_us, keys, code):
    tracker = submitted(tracker_of([0, 1]), {0, 1, 2})
    tracker.inputs[2].sent_us, tracker.inputs[2].acknowledged_us = 2, acknowledged_us
    assert cause_of(tracker, [HELD, *RESTART, UP], keys) == code


def test_input_that_reached_an_intermediate_topic_was_lost_by_its_consumer():
    tracker = submitted(tracker_of([0, 1]), {0, 1, 2})
    tracker.inputs[2].relayed = [ServiceRecord(None, b"", (), "other", 0, 0)]
    fetch, commit = (
        RecordsFetched("app", "other", 0, 0, 0, 1, 0, 1, 1),
        OffsetCommitted("g", 1, "other", 0, 1, 0, "app"),
    )
    assert cause_of(tracker, [appended(0, topic="other"), fetch, commit, *RESTART], HTTP) == "commit-before-write"


def test_row_that_disappeared_is_not_attributed_to_a_commit():
    tracker = tracker_of([0, 1, 2])
    tracker.inputs[2].outputs.clear()
    assert cause_of(tracker, [FETCH, COMMIT, *RESTART], {"input": "in"}) == "rows-disappeared"


@pytest.mark.parametrize(("number", "output", "is_named"), [(2, [], True), (2, ["other"], False), (1, [], False)])
def test_advice_names_a_dead_letter_topic_that_is_not_listed(number, output, is_named):
    activity = with_db([DOWN, FETCH, appended(0, topic="other"), COMMIT])
    activity.sightings.batches = [SentBatch(3, "b2", BatchReceived("app", "other", 0, 0, -1), [(number,)])]
    cause = loss_cause(activity, tracker_of([0, 1]), input="in", results=["ids"], output=output)
    assert ("wrote their IDs to other" in cause.fix) == is_named


@pytest.mark.parametrize(
    ("events", "code"),
    [
        ([ERROR], "unhandled-error"),
        ([FETCH, ERROR, FETCH], "unhandled-error"),
        ([ERROR, FETCH], "unknown"),
        ([FETCH, ERROR, COMMIT], "unknown"),
        ([ERROR, *RESTART], "unknown"),
        ([FETCH, DOWN, UP], "dependency-error"),
        ([FETCH, DOWN, UP, COMMIT], "unknown"),
    ],
)
def test_crash_is_not_blamed_on_a_failure_after_which_the_service_continued(events, code):
    assert explain_crash(with_db([*events, CRASH]), len(events) + 1).code == code


def test_crash_names_the_failing_dependency():
    activity = with_db([ClientFaulted("db-responses", "killed"), CRASH])
    assert explain_crash(activity, 2).text == "the service exited while responses of db were being lost."
