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
    unanswered,
)

from fencepost.base.trace.clients import (
    ClientDisconnected,
    OffsetListed,
    ProduceCompleted,
    RecordsFetched,
    RequestFailed,
)
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import GroupAssigned, JoinRequested, OffsetCommitted
from fencepost.base.trace.programs import BatchReceived, ProgramExited
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import InjectedFault
from fencepost.service.recording.recording import Ending, Recording
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.saved_activity import SavedActivity
from fencepost.service.recording.sightings import SentBatch, SinkRequest
from fencepost.service.verdict.comparison.findings import Comparison
from fencepost.service.verdict.diagnosis.causes import ACKNOWLEDGE_LATER, explain_crash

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


def test_proof_has_the_crash_of_the_process_that_committed_and_not_a_later_restart():
    activity = with_db([RESTART[1], DOWN, FETCH, COMMIT, CRASH, RESTART[1], UP, *RESTART])
    cause = loss_cause(activity, tracker_of([0, 1]), input="in", results=["ids"])
    assert cause.code == "commit-before-write"
    assert [line.text for line in cause.proof if line.kind == "ProcessEnded"] == ["Process 1 exits with status 1."]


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


def test_duplicate_row_is_explained_by_a_retry_in_an_intermediate_topic():
    verify = Verify(**HTTP, via=["out"], results=["ids"])
    tracker = submitted(tracker_of([]), {0})
    tracker.inputs[0].relayed = [ServiceRecord(None, b"", (), "out", 0, offset) for offset in range(2)]
    for line in range(2):
        tracker.add_output(ServiceRecord(None, b"100", offset=line), [0], 99)
    recording = Recording(
        first_id=100, cycle=1, inputs=tracker.inputs, required=1, outputs=[], ending=Ending(0, 99, 99)
    )
    recording = recording.with_activity(activity_of([*unanswered(0), appended(1)]), verify)
    (finding,) = Comparison(verify, tracker, SavedActivity(recording.activity)).findings([])
    assert (finding.severity, finding.cause.code) == ("warn", "retry")


def first_input_loss(tracker, events, keys):
    """Explain the loss of input 0, whose ID is in every write."""
    activity = activity_of(events)
    activity.sightings.batches = [SentBatch(1, "b2", BatchReceived("app", "out", 0, 0, -1), [(0,)])]
    (finding,) = Comparison(Verify(**keys, output=["out"]), tracker, activity).findings(tracker.inputs[:1])
    return finding.cause


def rejected(error):
    return ProduceCompleted("app", "out", 0, -1, 1, -1, -1, error=error)


def test_service_without_an_input_topic_gets_no_advice_about_commits():
    cause = first_input_loss(submitted(tracker_of([1, 2]), {0, 1, 2}), [rejected("TOPIC_AUTHORIZATION_FAILED")], HTTP)
    assert (cause.code, cause.fix) == ("delivery-error", ACKNOWLEDGE_LATER)


@pytest.mark.parametrize(
    ("error", "later_output_us", "code"),
    [
        ("TOPIC_AUTHORIZATION_FAILED", 3, "delivery-error"),
        ("TOPIC_AUTHORIZATION_FAILED", 99, "offset-reset"),
        ("NOT_ENOUGH_REPLICAS", 3, "offset-reset"),
    ],
)
def test_reset_is_not_blamed_for_a_write_that_the_service_had_given_up(error, later_output_us, code):
    tracker = tracker_of([])
    tracker.add_output(ServiceRecord(None, b"1", (), "out", 0, 0), [1], later_output_us)
    reset = [OffsetListed("app", "in", 0, -1, 5), RecordsFetched("app", "in", 0, 5, 5, 1, 0, 6, 6)]
    assert first_input_loss(tracker, [FETCH, rejected(error), *RESTART, *reset], {"input": "in"}).code == code


@pytest.mark.parametrize(("latest", "code"), [(3, "offset-reset"), (5, "unknown")])
def test_restart_at_the_latest_offset_is_seen_although_everything_had_been_fetched(latest, code):
    start = [OffsetListed("app", "in", 0, -1, latest), RecordsFetched("app", "in", 0, 3, 5, 3, 0, 6, 6)]
    assert loss_cause(activity_of([FETCH, *RESTART, *start]), tracker_of([0, 1])).code == code
    given_up = [FETCH, rejected("NOT_ENOUGH_REPLICAS"), *RESTART, *start]
    assert first_input_loss(tracker_of([]), given_up, {"input": "in"}).code == "delivery-error"


@pytest.mark.parametrize(
    ("joins", "code"), [([JoinRequested("g", "app", 6000, 6000)], "offset-reset"), ([], "unknown")]
)
def test_lookup_of_the_latest_offset_is_a_reset_after_a_rebalance_too(joins, code):
    start = [OffsetListed("app", "in", 0, -1, 3), RecordsFetched("app", "in", 0, 3, 5, 3, 0, 6, 6)]
    assert loss_cause(activity_of([FETCH, *joins, *start]), tracker_of([0, 1])).code == code


@pytest.mark.parametrize(("topic", "code"), [("retry", "delivery-error"), ("other", "dependency-error")])
def test_rejected_write_during_an_outage_is_the_cause_if_the_service_reads_that_topic(topic, code):
    denied = ProduceCompleted("app", topic, 0, -1, 1, -1, -1, error="TOPIC_AUTHORIZATION_FAILED")
    activity = with_db([GroupAssigned("g", 1, "m", ("in-0", "retry-0"), "app"), DOWN, FETCH, denied, COMMIT, UP])
    activity.sightings.batches = [SentBatch(4, "b2", BatchReceived("app", topic, 0, 0, -1), [(2,)])]
    cause = loss_cause(activity, tracker_of([0, 1]), input="in", results=["ids"])
    assert cause.code == code
    assert {line.kind for line in cause.proof} == {"DependencyFailed", "WriteRejected", "Committed"}


DENIED = rejected("TOPIC_AUTHORIZATION_FAILED")


def middle_input_loss(events, denied_input, tracker, **keys):
    """Explain the loss of input 1, which has no write of its own."""
    activity = with_db(events)
    received = BatchReceived("app", "out", 0, 0, -1)
    activity.sightings.batches = [SentBatch(events.index(DENIED) + 1, "b2", received, [(denied_input,)])]
    verify = Verify.model_validate({"input": "in", "output": ["out"]} | keys)
    (finding,) = Comparison(verify, tracker, activity).findings(tracker.inputs[1:2])
    return finding.cause.code


@pytest.mark.parametrize(
    ("events", "denied_input", "code"),
    [
        ([DOWN, FETCH, COMMIT, UP, DENIED], 2, "dependency-error"),
        ([DOWN, FETCH, COMMIT, UP, DENIED], 0, "dependency-error"),
        ([DOWN, FETCH, DENIED, COMMIT, UP], 0, "delivery-error"),
        ([FETCH, COMMIT, DENIED], 2, "unknown"),
        ([FETCH, COMMIT, DENIED], 0, "delivery-error"),
        ([FETCH, DENIED, COMMIT], 2, "delivery-error"),
    ],
)
def test_denied_write_of_a_neighbor_is_no_cause_of_an_earlier_loss(events, denied_input, code):
    assert middle_input_loss(events, denied_input, tracker_of([])) == code


@pytest.mark.parametrize(
    ("events", "code"),
    [
        ([FETCH, DENIED, COMMIT], "delivery-error"),
        ([FETCH, DENIED, COMMIT, *RESTART], "delivery-error"),
        ([FETCH, DENIED, appended(0), COMMIT], "unknown"),
        ([FETCH, DENIED, appended(0), COMMIT, *RESTART], "commit-before-write"),
        ([DENIED, *RESTART, FETCH, COMMIT, *RESTART], "commit-before-write"),
    ],
)
def test_denial_that_stands_at_the_commit_explains_a_loss_in_any_order_of_processing(events, code):
    activity, tracker = activity_of(events), tracker_of([1])  # this output separates input 0 from the denied input 2
    activity.sightings.batches = [
        SentBatch(events.index(DENIED) + 1, "b2", BatchReceived("app", "out", 0, 0, -1), [(2,)])
    ]
    (finding,) = Comparison(Verify(input="in", output=["out"]), tracker, activity).findings(tracker.inputs[:1])
    assert finding.cause.code == code


@pytest.mark.parametrize(("status", "code"), [(503, "delivery-error"), (None, "commit-before-write")])
def test_denied_retry_topic_explains_only_the_loss_of_an_input_whose_request_failed(status, code):
    denied = ProduceCompleted("app", "retry", 0, -1, 1, -1, -1, error="TOPIC_AUTHORIZATION_FAILED")
    activity, tracker = activity_of([FETCH, denied, COMMIT, *RESTART]), tracker_of([1])
    activity.sightings.batches = [SentBatch(2, "b2", BatchReceived("app", "retry", 0, 0, -1), [(2,)])]
    activity.sightings.requests = [SinkRequest(2, "out", "POST /", status, False, (0,))] if status else []
    verify = Verify.model_validate({"input": "in", "via": ["retry"], "sinks": {"out": {}}})
    (finding,) = Comparison(verify, tracker, activity).findings(tracker.inputs[:1])
    assert finding.cause.code == code


@pytest.mark.parametrize(("topic", "code"), [("other", "delivery-error"), ("out", "unknown")])
def test_denial_explains_later_losses_until_its_own_topic_has_output_again(topic, code):
    tracker = tracker_of([])
    tracker.add_output(ServiceRecord(None, b"1", (), topic, 0, 0), [1], 99)
    activity = activity_of([FETCH, DENIED, appended(0, topic=topic), COMMIT])
    activity.sightings.batches = [SentBatch(2, "b2", BatchReceived("app", "out", 0, 0, -1), [(0,)])]
    assert loss_cause(activity, tracker, input="in", output=["out", "other"]).code == code


@pytest.mark.parametrize(("acks", "closed", "code"), [(0, 7, "acks"), (1, 7, "unknown"), (0, 8, "unknown")])
def test_write_that_follows_a_closed_connection_is_lost_without_acks(acks, closed, code):
    writes = [appended(offset, acks, connection=7) for offset in range(2)]
    activity = activity_of([FETCH, *writes, ClientDisconnected("app", closed, "a fault"), COMMIT])
    activity.faults = [InjectedFault("lose-reply Produce", is_outage=False, start_us=1, end_us=9, affects_traffic=True)]
    assert loss_cause(activity, tracker_of([0, 1])).code == code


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
