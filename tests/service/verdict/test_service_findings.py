"""Verdicts and causes for constructed timelines: each anomaly is found, and a similar harmless timeline passes."""

import zlib
from types import SimpleNamespace

import pytest
from tests.service.service_traces import (
    COMMIT,
    FETCH,
    RESET_OF_RETRIES,
    RESTART,
    acknowledged,
    activity_of,
    appended,
    loss_cause,
    submitted,
    tracker_of,
    unanswered,
)

from fencepost.base.trace.clients import (
    ClientConnected,
    ClientDisconnected,
    OffsetListed,
    ProduceCompleted,
    RecordsFetched,
    RequestFailed,
)
from fencepost.base.trace.events import BrokerStateChanged, NodeFaulted, PartitionRoleChanged, StepFired
from fencepost.base.trace.groups import (
    GroupAssigned,
    JoinRequested,
    OffsetCommitted,
    OffsetFetched,
    TxnOffsetCommitted,
    TxnOffsetResolved,
)
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged
from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.program import Program, Verify
from fencepost.service.recording.records import RecordFormat, ServiceRecord
from fencepost.service.running.startup import exit_error, silence_error, unknown_output_error
from fencepost.service.verdict.checks.producer_findings import producer_findings
from fencepost.service.verdict.comparison.findings import Comparison
from fencepost.service.verdict.comparison.missing_output import lost_or_late
from fencepost.service.verdict.diagnosis import causes, loss_causes
from fencepost.service.verdict.diagnosis.causes import explain_stall

ABORT = [appended(0, producer_id=7, transactional_id="t"), TransactionEnded("out", 0, 1, 7, 0, False, 2)]
EXIT = ProgramExited("service-1", -9, True)
TERMINATED = ProgramExited("service-1", -15, True)
FAILED_COMMIT = RequestFailed("app", "OffsetCommit", "COORDINATOR_LOAD_IN_PROGRESS")
REJECTED = ProduceCompleted("app", "out", 0, -1, 1, -1, -1, error="NOT_ENOUGH_REPLICAS", first_record=zlib.crc32(b"x"))
ACKED_BY_LEADER = [appended(0), appended(1), *acknowledged(2, acks=1)]
JOIN = JoinRequested("g", "app", 6000, 6000)
RESET = [OffsetFetched("g", "in", 0, -1, 0, "app"), OffsetListed("app", "in", 0, -1, 3)]
ASSIGNED, REASSIGNED = (GroupAssigned("g", 1, member, ("in-0",), "app") for member in "mn")
RESET_AFTER_RESTART = [*RESTART, REASSIGNED, RESET[0], OffsetListed("app", "in", 0, -1, 5)]


def new_leader(log_end):
    return PartitionRoleChanged("out", 0, "leader", 1, log_end, log_end)


def check(tracker, events, **keys):
    activity = activity_of(events)
    comparison = Comparison(Verify.model_validate({"input": "in", "output": "out", **keys}), tracker, activity)
    lost = lost_or_late(tracker, activity, comparison.checked(), healed_us=0, ended_us=100).lost
    return [(each.kind, each.count, each.severity, each.cause.code) for each in comparison.findings(lost)]


@pytest.mark.parametrize(
    ("events", "code"),
    [
        ([FETCH, COMMIT], "unknown"),
        ([FETCH, *ACKED_BY_LEADER, COMMIT, new_leader(2)], "acks"),
        ([FETCH, *ACKED_BY_LEADER, COMMIT, new_leader(3)], "unknown"),
        ([FETCH, REJECTED, COMMIT], "unknown"),
        ([FETCH, *ACKED_BY_LEADER, *acknowledged(3, acks=1), COMMIT, new_leader(2)], "unknown"),
        ([FETCH, *ABORT, COMMIT], "abort-without-rewind"),
        ([*ABORT, FETCH, TransactionEnded("other", 0, 0, 7, 0, False, 1), COMMIT], "abort-without-rewind"),
        ([FETCH, *ABORT, FETCH, COMMIT], "unknown"),
        ([REJECTED, FETCH, COMMIT], "unknown"),
        ([FETCH, REJECTED, COMMIT, EXIT], "commit-before-write"),
        ([FETCH, StepFired("s", "stop", ("service",)), COMMIT, EXIT], "commit-on-shutdown"),
        ([FETCH, StepFired("s", "stop", ("service",)), COMMIT, TERMINATED], "commit-before-write"),
        ([FETCH, FAILED_COMMIT, COMMIT], "skipped-on-commit-error"),
        ([FAILED_COMMIT, FETCH, COMMIT, FAILED_COMMIT], "unknown"),
        ([FETCH, COMMIT, JOIN], "dropped-on-revoke"),
        ([FETCH, JOIN, COMMIT], "dropped-on-revoke"),
        ([FETCH, JoinRequested("of-another-topic", "app", 6000, 6000), COMMIT], "unknown"),
        ([FETCH, COMMIT, RecordsFetched("app", "in", 0, 3, 3, 1, 0, 4, 4), JOIN], "unknown"),
        ([FETCH, JOIN, FETCH, COMMIT], "unknown"),
        ([*RESET, COMMIT], "offset-reset"),
        ([FETCH, appended(0, topic="retry"), COMMIT, EXIT, *RESET_OF_RETRIES], "unknown"),
        ([FETCH, COMMIT, appended(0, topic="retry"), EXIT, *RESET_OF_RETRIES], "unknown"),
        ([ASSIGNED, FETCH, REJECTED, *RESET_AFTER_RESTART, COMMIT], "offset-reset"),
        ([ASSIGNED, FETCH, REJECTED, COMMIT, *RESET_AFTER_RESTART], "commit-before-write"),
        ([FETCH, *acknowledged(0), *acknowledged(1), NodeFaulted("b2", "killed"), COMMIT], "delivery-error"),
        ([FETCH, *acknowledged(0), *acknowledged(1), NodeFaulted("b3", "killed"), COMMIT], "unknown"),
        ([*acknowledged(0), NodeFaulted("b2", "killed"), *acknowledged(1), FETCH, COMMIT], "unknown"),
    ],
)
def test_loss_cause_matches_the_evidence(events, code):
    """The IDs in these writes are unknown, as in a recording of release 0.3.0."""
    assert check(tracker_of([0, 1]), events) == [("lost", 1, "fail", code)]


def test_dropped_write_without_ids_is_still_a_warning_under_at_most_once():
    events = [FETCH, *ACKED_BY_LEADER, *acknowledged(3, acks=1), COMMIT, new_leader(2)]
    assert check(tracker_of([0, 1]), events, guarantee="at-most-once") == [("lost", 1, "warn", "unknown")]


@pytest.mark.parametrize(
    "events",
    [
        [],
        [OffsetCommitted("g", 1, "in", 0, 2, 0, "app")],
        [OffsetCommitted("other", 1, "in", 0, 3, 0, "another-client")],
        [TxnOffsetCommitted("g", 1, "in", 0, 3, 7, "t", "app"), TxnOffsetResolved("g", "in", 0, 3, 7, False)],
    ],
)
def test_uncommitted_input_without_output_is_not_lost(events):
    assert check(tracker_of([0, 1]), [FETCH, *events]) == []


def test_without_commits_a_skipped_record_is_lost():
    assert check(tracker_of([0, 2]), [FETCH]) == [("lost", 1, "fail", "unknown")]


def test_at_most_once_allows_loss_and_filtered_input_is_not_lost():
    assert check(tracker_of([0, 2]), [FETCH, COMMIT], guarantee="at-most-once") == [("lost", 1, "allowed", "unknown")]
    assert check(tracker_of([0, 2], yields=(1, 0)), [FETCH, COMMIT]) == []


def test_second_output_is_still_due_while_later_inputs_lack_theirs():
    tracker = tracker_of([0, 1, 2], yields=(2, 2, 1))
    tracker.inputs[1].output_us = 2
    assert check(tracker, [FETCH, REJECTED, COMMIT, EXIT]) == [("lost", 2, "fail", "commit-before-write")]


def test_duplicate_does_not_replace_missing_second_output():
    assert check(tracker_of([0, 0, 1, 2], yields=(2, 1, 1)), [FETCH, COMMIT]) == [("lost", 1, "fail", "unknown")]


@pytest.mark.parametrize(
    ("between", "guarantee", "severity", "code"),
    [
        ([], "at-least-once", "warn", "retry"),
        ([EXIT, FETCH], "at-least-once", "allowed", "reprocessed"),
        ([EXIT, FETCH], "exactly-once", "fail", "reprocessed"),
        ([], "at-most-once", "fail", "retry"),
    ],
)
def test_duplicate_severity_depends_on_cause_and_guarantee(between, guarantee, severity, code):
    events = [FETCH, *unanswered(0), *between, appended(1), COMMIT]
    assert check(tracker_of([0, 0, 1, 2]), events, guarantee=guarantee) == [("duplicated", 1, severity, code)]


def test_input_duplicate_counts_only_when_requested():
    tracker = tracker_of([0, 1, 2, 2])
    tracker.inputs[2].offsets.append(3)
    assert check(tracker, [FETCH], guarantee="exactly-once") == []
    tracker.inputs[2].injection = "duplicate"
    assert check(tracker, [FETCH]) == [("duplicated", 1, "warn", "duplicate-input")]


def test_reordering_is_found_on_request_and_a_replay_is_not_reordering():
    assert check(tracker_of([1, 2, 0]), [FETCH]) == []
    assert check(tracker_of([1, 2, 0]), [FETCH], ordered=True) == [("reordered", 1, "fail", "unknown")]
    assert [found[0] for found in check(tracker_of([0, 1, 0, 1, 2]), [FETCH, FETCH], ordered=True)] == ["duplicated"]


def test_output_without_committed_input_is_a_phantom():
    tracker = tracker_of([0, 1, 2])
    tracker.inputs[1].injection, tracker.inputs[1].offsets = "aborted", []
    tracker.add_output(ServiceRecord(None, b"invented", (), "out", 0, 3), [], 99)
    expected = [("phantom", 1, "fail", "read-uncommitted"), ("phantom", 1, "fail", "unknown")]
    assert check(tracker, [FETCH], id="value") == expected
    (proof,) = causes.explain_phantom(activity_of([FETCH]), ["in"]).proof
    assert proof.text == "The service begins to fetch in with read_uncommitted."


@pytest.mark.parametrize(
    ("values", "events", "kinds"),
    [
        ([b"a"], [*ACKED_BY_LEADER, new_leader(2)], ["lost"]),
        ([b"a", b"a"], [*unanswered(0), appended(1)], ["duplicated"]),
        ([b"a", b"a"], [appended(0), appended(1)], []),
        ([b"a", b"a"], [appended(0), ProduceCompleted("app", "out", 0, 0, 1, 0, -1), appended(1)], []),
        ([b"a"], [REJECTED], ["dropped"]),
        ([b"x"], [REJECTED], []),
    ],
)
def test_producer_only_service_is_checked_against_trace(values, events, kinds):
    outputs = [ServiceRecord(None, value, (), "out", 0, offset) for offset, value in enumerate(values)]
    found = producer_findings(Verify(output=["out"]), outputs, activity_of(events), lambda _: "", 99)
    assert [finding.kind for finding in found] == kinds


@pytest.mark.parametrize(
    ("ids", "events", "codes"),
    [
        ("122", [*acknowledged(0), *acknowledged(1), *RESTART, *acknowledged(2)], ["reprocessed"]),
        ("121", [*acknowledged(0), *acknowledged(1), *RESTART, *acknowledged(2)], []),
        ("121", [*acknowledged(0), *acknowledged(1), *acknowledged(2)], ["unknown"]),
        ("1", [REJECTED, *RESTART, *acknowledged(0)], ["not-resent"]),
        ("1", [REJECTED, *acknowledged(0), *RESTART], ["delivery-error"]),
    ],
)
def test_restarted_producer_is_checked_unless_it_numbers_from_the_start(ids, events, codes):
    outputs = [ServiceRecord(None, one.encode(), (), "out", 0, offset) for offset, one in enumerate(ids)]
    verify = Verify(output=["out"], id="value")
    found = producer_findings(verify, outputs, activity_of(events), lambda record: record.value.decode(), 99)
    assert [finding.cause.code for finding in found] == codes


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ("12", "56", [("lost", 2, "fail", "not-resent")]),
        ("12", "34", []),
        ("12", "23", [("duplicated", 1, "allowed", "reprocessed")]),
        ("12", "45", [("dropped", 1, "warn", "not-resent")]),
        ("13", "78", [("dropped", 1, "warn", "not-resent")]),
        ("ab", "ef", [("dropped", 1, "warn", "not-resent")]),
        ("12", "12", [("dropped", 1, "warn", "no-state")]),
    ],
)
def test_unsent_records_are_lost_if_consecutive_ids_have_a_gap_at_the_restart(before, after, expected):
    outputs = [ServiceRecord(None, one.encode(), (), "out", 0, offset) for offset, one in enumerate(before + after)]
    activity = activity_of([*acknowledged(0), *acknowledged(1), REJECTED, *RESTART, *acknowledged(2), *acknowledged(3)])
    found = producer_findings(Verify(output=["out"], id="value"), outputs, activity, lambda out: out.value.decode(), 99)
    assert [(each.kind, each.count, each.severity, each.cause.code) for each in found] == expected


@pytest.mark.parametrize(
    ("ids", "guarantee", "doubt"),
    [("13", "at-least-once", "may have lost records"), ("12", "at-least-once", ""), ("13", "at-most-once", "")],
)
def test_rejected_write_that_is_never_stored_is_no_pass_unless_no_id_is_missing(ids, guarantee, doubt):
    outputs = [ServiceRecord(None, one.encode(), (), "out", 0, offset) for offset, one in enumerate(ids)]
    verify = Verify(output=["out"], id="value", guarantee=guarantee)
    activity = activity_of([*acknowledged(0), REJECTED, *acknowledged(1)])
    (finding,) = producer_findings(verify, outputs, activity, lambda out: out.value.decode(), 99)
    assert (finding.kind, finding.doubt) == ("dropped", doubt)


@pytest.mark.parametrize("position", ["first", "last"])
def test_consecutive_ids_do_not_excuse_a_write_that_was_rejected_before_or_after_them_all(position):
    outputs = [ServiceRecord(None, one.encode(), (), "out", 0, offset) for offset, one in enumerate("56")]
    stored = [*acknowledged(0), *acknowledged(1)]
    activity = activity_of([REJECTED, *stored] if position == "first" else [*stored, REJECTED])
    verify = Verify(output=["out"], id="value")
    (finding,) = producer_findings(verify, outputs, activity, lambda out: out.value.decode(), 99)
    assert finding.doubt == "may have lost records"


START, CONNECTED, CLOSED = ProgramStarted("service-1"), ClientConnected("app", 1), ClientDisconnected("app", 1)
OF_SETUP = ClientConnected("app", 3, port=5000)
END = StepFired("s", "kill", ("service",))
each_signal = pytest.mark.parametrize(
    ("verb", "signal"), [("kill", "SIGKILL"), ("stop", "SIGTERM"), ("restart", "SIGTERM")]
)


def missed_signal(events, verb, **options):
    events = [StepFired("s", verb, END.targets) if event is END else event for event in events]
    return activity_of(events).missed_signal({OF_SETUP.port}, **options)


@each_signal
@pytest.mark.parametrize(
    ("events", "is_missed"),
    [
        ([START, CONNECTED, END], True),
        ([START, OF_SETUP, END], False),
        ([START, OF_SETUP, CONNECTED, END], True),
        ([CONNECTED, START, END], False),
        ([START, CONNECTED, END, ClientConnected("app", 2), ClientDisconnected("app", 2)], True),
        ([START, CONNECTED, END, CLOSED], False),
        ([START, CONNECTED, CLOSED, END], False),
        ([START, CONNECTED, NodeFaulted("b2", "killed"), END], False),
        ([START, CONNECTED, StepFired("s", "kill", ("db",))], False),
    ],
)
def test_signal_that_closes_no_connection_missed_the_service(events, is_missed, verb, signal):
    assert missed_signal(events, verb) == (signal if is_missed else "")


@each_signal
@pytest.mark.parametrize(
    ("events", "is_missed"),
    [
        ([START, OF_SETUP, END], True),
        ([CONNECTED, START, END], True),
        ([START, OF_SETUP, CONNECTED, END, CLOSED], False),
        ([START, END], False),
        ([OF_SETUP, START, StepFired("hold", "stop", ("service-2",)), ProgramStarted("service-2")], False),
        ([OF_SETUP, START, CONNECTED, CLOSED, ProgramExited("service-1", 1, False), END], False),
    ],
)
def test_signal_misses_a_consumer_that_the_setup_command_started(events, is_missed, verb, signal):
    assert missed_signal(events, verb, is_consumer=True) == (signal if is_missed else "")


def test_input_that_the_feed_repeated_may_have_an_output_for_each_attempt():
    tracker = submitted(tracker_of([0, 0, 1, 2]), [1, 2])
    tracker.inputs[0].submissions = 2
    assert check(tracker, [], guarantee="exactly-once") == []


def test_submitted_input_needs_output_only_if_it_was_acknowledged():
    assert check(submitted(tracker_of([2]), [1, 2]), RESTART) == [("lost", 1, "fail", "not-resent")]
    assert check(submitted(tracker_of([0, 2]), [2]), []) == []
    assert check(submitted(tracker_of([0, 0, 2]), [2]), []) == [("duplicated", 1, "allowed", "unknown")]


@pytest.mark.parametrize(
    ("software", "fix"),
    [
        ("apache-kafka-java", "set acks=all."),
        ("confluent-kafka-python 2.16", "set acks=all."),
        ("sarama 1.4", "set Producer.RequiredAcks = WaitForAll."),
        ("app@host (github.com/segmentio/kafka-go)", "set RequiredAcks: kafka.RequireAll."),
        ("", "set acks=all (or your library's equivalent)."),
    ],
)
def test_fix_is_spelled_as_in_the_client_library(software, fix):
    tracker, connected = tracker_of([0, 1]), ClientConnected("app", 0, software=software)
    activity = activity_of([connected, FETCH, *ACKED_BY_LEADER, COMMIT, new_leader(2)])
    assert loss_cause(activity, tracker).fix == fix


@pytest.mark.parametrize(("timer_us", "is_named"), [(1, True), (2, False)])
def test_auto_commit_is_suspected_only_if_commits_are_infrequent(monkeypatch, timer_us, is_named):
    monkeypatch.setattr(loss_causes, "_TIMER_INTERVAL_US", timer_us)
    tracker = tracker_of([0, 1])
    cause = loss_cause(activity_of([FETCH, COMMIT, EXIT]), tracker)
    assert ("enable.auto.commit" in cause.fix) == is_named


def test_scenario_that_states_a_backlog_requires_it_of_a_new_group_too():
    start = [ASSIGNED, RESET[0], OffsetListed("app", "in", 0, -1, 2)]
    tracker, events = tracker_of([2]), [*start, RecordsFetched("app", "in", 0, 2, 2, 1, 0, 3, 3), COMMIT]
    assert check(tracker, events, backlog=True) == [("lost", 2, "fail", "offset-reset")]
    assert check(tracker, events, backlog=True, **{"may-skip-backlog": True}) == []


def test_only_input_from_before_the_first_fetch_may_be_skipped():
    tracker, events = tracker_of([2]), [RecordsFetched("app", "in", 0, 2, 2, 1, 0, 3, 3), COMMIT]
    assert check(tracker, events) == []
    assert check(tracker, events, backlog=True) == [("lost", 2, "fail", "unknown")]
    tracker.inputs[1].sent_us = 2
    assert check(tracker, events) == [("lost", 1, "fail", "unknown")]


def test_order_check_needs_two_records_of_a_key_in_one_partition():
    tracker = tracker_of([0])
    comparison = Comparison(Verify(input="in", output=["out"]), tracker, activity_of([]))
    assert "share a key" in comparison.why_order_is_unchecked()
    tracker.add_output(ServiceRecord(None, b"1", (), "out", 0, 1), [1], 99)
    assert comparison.why_order_is_unchecked() == ""
    tracker.add_output(ServiceRecord(None, b"2", (), "out", 1, 0), [2], 99)
    assert "spread" in comparison.why_order_is_unchecked()


def test_dead_letters_count_beside_a_data_store_but_do_not_replace_it():
    tracker = tracker_of([0, 1])
    tracker.add_output(ServiceRecord(None, b"a row of another run"), [], 99)
    comparison = Comparison(Verify(input="in", output=["out"], results=["ids"]), tracker, activity_of([]))
    assert "the results have no input's ID" in comparison.why_main_output_is_untested()
    for _ in range(2):
        tracker.clear_outputs(rows_only=True)
        tracker.add_output(ServiceRecord(None, b"2"), [2], 99)
    assert comparison.why_main_output_is_untested() == ""
    assert check(tracker, [FETCH, COMMIT], results=["ids"], guarantee="exactly-once") == []


MOVED = RequestFailed("app", "OffsetFetch", "NOT_COORDINATOR", 1)
SENT_OFFSETS = TxnOffsetCommitted("g", 1, "in", 0, 3, 7, "t", "app")
BEGUN = TransactionStateChanged("t", "Ongoing", 7, 0)
FENCED = BrokerStateChanged(1, 1, "fenced", 9)


@pytest.mark.parametrize(
    ("software", "events", "code"),
    [
        ("librdkafka", [MOVED], "client-bug"),
        ("librdkafka", [MOVED, FETCH], "unknown"),
        ("apache-kafka-java", [MOVED], "unknown"),
        ("librdkafka", [SENT_OFFSETS, FENCED, BEGUN], "client-bug"),
        ("librdkafka", [SENT_OFFSETS, FENCED, BEGUN, TransactionStateChanged("t", "PrepareAbort", 7, 1)], "client-bug"),
        ("librdkafka", [SENT_OFFSETS, FENCED, BEGUN, TransactionStateChanged("t", "PrepareAbort", 7, 0)], "unknown"),
        (
            "librdkafka",
            [SENT_OFFSETS, FENCED, BEGUN, RequestFailed("app", "TxnOffsetCommit", "UNKNOWN_MEMBER_ID", 1)],
            "unknown",
        ),
        ("librdkafka", [SENT_OFFSETS, BEGUN], "unknown"),
        ("librdkafka", [FENCED, BEGUN, SENT_OFFSETS], "unknown"),
    ],
)
def test_stall_is_attributed_to_library_only_with_matching_signature(software, events, code):
    activity = activity_of([ClientConnected("app", 1, "host", "user", software), *events])
    assert explain_stall(activity, 0, 99, first_broker_down=False).code == code


def test_stall_names_the_request_for_which_brokers_close_connections():
    reason = "sarama sent OffsetCommit version 1; 2 to 10 are supported"
    activity = activity_of(
        [*(ClientDisconnected("app", number, reason) for number in (1, 2, 3)), ClientDisconnected("app", 4)]
    )
    cause = explain_stall(activity, 2, 99, first_broker_down=False)
    assert (cause.code, cause.text) == (
        "unknown",
        f"unknown. Meanwhile, brokers closed 2 connections of the service: {reason}.",
    )
    assert explain_stall(activity, 4, 99, first_broker_down=False) == causes.UNKNOWN


@pytest.mark.parametrize("older_release", ["3.9", ""])
def test_stall_names_the_release_that_serves_a_removed_request(older_release):
    removed = ClientDisconnected("app", 1, "app sent OffsetCommit version 1; 2 to 10 are supported", older_release)
    activity = activity_of([removed, ClientDisconnected("app", 2, "idle")])
    cause = explain_stall(activity, 0, 99, first_broker_down=False)
    assert ("OffsetCommit" in cause.text) == ("--kafka-version 3.9" in cause.fix) == bool(older_release)


@pytest.mark.parametrize(
    ("learned", "exits", "is_error"), [({}, 1, True), ({"cycle": 60}, 1, False), ({"cycle": 60}, 4, True)]
)
def test_exit_before_the_first_output_ends_the_run_at_once_only_in_the_baseline(learned, exits, is_error):
    program = Program.model_validate({"run": ["app"], "verify": {"input": "in", "output": "out", "learned": learned}})
    deployment = SimpleNamespace(program=program, error=LabError)
    activity = activity_of([FETCH, *[ProgramExited("service-1", 1, False)] * exits])
    assert isinstance(exit_error(deployment, activity), LabError) == is_error


def test_kafka_go_is_not_told_to_set_an_isolation_level_that_leaves_aborted_records_in():
    connected = ClientConnected("app", 1, "host", "user", "app@host (github.com/segmentio/kafka-go)")
    assert "another library" in causes.explain_phantom(activity_of([connected, FETCH]), ["in"]).fix


@pytest.mark.parametrize("older_release", ["3.9", ""])
def test_start_up_error_names_the_release_that_serves_a_removed_request(older_release):
    program = Program.model_validate({"run": ["app"], "verify": {"input": "in", "output": "out"}})
    removed = ClientDisconnected("app", 1, "app sent CreateTopics version 1; 2 to 7 are supported", older_release)
    activity = activity_of([FETCH, removed, ClientDisconnected("app", 2, "idle"), ProgramExited("service-1", 1, False)])
    error = exit_error(SimpleNamespace(program=program, error=LabError), activity)
    assert ("CreateTopics" in error.cause) == ("--kafka-version 3.9" in error.remedy) == bool(older_release)


@pytest.mark.parametrize(
    ("keys", "written", "cause", "remedy"),
    [
        ({"input": "in", "output": "out"}, [], "wrote nothing to out.", "--template"),
        ({"output": "out"}, [], "wrote nothing to out.", "--input"),
        ({"input": "in", "output": "out"}, ["other"], "but it wrote to other.", "--output"),
        ({"input": "in", "output": "out"}, ["out"], "that it committed.", "transactions"),
        ({"input": "in", "sinks": {"api": {}}}, [], "wrote nothing to api.", "http://{api}"),
    ],
)
def test_start_up_error_says_where_the_missing_output_went(keys, written, cause, remedy):
    activity = activity_of([FETCH, *(appended(0, topic=topic) for topic in written)])
    deployment, traffic = SimpleNamespace(error=LabError), SimpleNamespace(tracker=tracker_of([]))
    error = silence_error(Verify.model_validate(keys), deployment, activity, traffic, waited_s=60, is_late=True)
    assert error.cause.endswith(cause)
    assert remedy in error.remedy


def test_start_up_error_quotes_an_output_without_an_id():
    tracker, records = tracker_of([]), RecordFormat(Verify(input="in", output=["out"]), 123456789)
    tracker.add_output(ServiceRecord(b"k", b"done", (), "out"), [], 1)
    error = unknown_output_error(SimpleNamespace(tracker=tracker, records=records))
    assert error.cause == "The program's output carries no input's ID (such as 123456789): key b'k', value done"
