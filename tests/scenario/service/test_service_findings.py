"""Verdicts and causes for constructed histories: each anomaly is found, and a similar harmless history passes."""

import random
import zlib

import pytest

from fencepost.base.trace.clients import (
    ClientConnected,
    OffsetListed,
    ProduceAppended,
    ProduceCompleted,
    RecordsFetched,
    RequestFailed,
)
from fencepost.base.trace.events import BrokerStateChanged, PartitionRoleChanged, StepFired, Traced
from fencepost.base.trace.groups import OffsetCommitted, TxnOffsetCommitted, TxnOffsetResolved
from fencepost.base.trace.programs import ProgramExited
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged
from fencepost.scenario.language.program import Verify
from fencepost.scenario.service.activity import Activity
from fencepost.scenario.service.causes import explain_stall
from fencepost.scenario.service.findings import Comparison, producer_findings
from fencepost.scenario.service.ledger import Entry, Ledger, learn_yields
from fencepost.scenario.service.records import Record

FETCH = RecordsFetched("app", "in", 0, 0, 2, 3, 0, 3, 3)
COMMIT = OffsetCommitted("g", 1, "in", 0, 3, 0, "app")
ABORT = [ProduceAppended("app", "out", 0, 0, 1, 0, -1, producer_id=7), TransactionEnded("out", 0, 1, 7, 0, False, 2)]
EXIT = ProgramExited("service-1", -9, True)
REJECTED = ProduceCompleted("app", "out", 0, -1, 1, -1, -1, error="NOT_ENOUGH_REPLICAS", first_record=zlib.crc32(b"x"))
ACKED_BY_LEADER = ProduceCompleted("app", "out", 0, 2, 1, 0, 1)


def appended(offset):
    return ProduceAppended("app", "out", 0, offset, 1, 0, -1)


def new_leader(log_end):
    return PartitionRoleChanged("out", 0, "leader", 1, log_end, log_end)


def activity_of(events):
    activity = Activity("service", lambda client: client == "app")
    for time_us, event in enumerate(events, start=1):
        activity.on_event(Traced(time_us, "service" if isinstance(event, ProgramExited) else "b2", event))
    return activity


def ledger_of(outputs, yields=(1,)):
    """Three inputs with one key. `outputs` lists the input behind each output record."""
    entries = [Entry(number, Record(b"k", b""), 0, partition=0, offsets=[number]) for number in range(3)]
    ledger = Ledger(100, yields, entries, required=3)
    for offset, number in enumerate(outputs):
        ledger.add_output(Record(None, b"%d" % number, (), "out", 0, offset), [number], 99)
    return ledger


def check(ledger, events, **keys):
    comparison = Comparison(
        Verify.model_validate({"input": "in", "output": "out", **keys}), ledger, activity_of(events)
    )
    lost = [entry for entry in comparison.missing() if comparison.is_passed(entry)]
    return [(each.kind, each.count, each.severity, each.cause.code) for each in comparison.findings(lost)]


@pytest.mark.parametrize(
    ("events", "code"),
    [
        ([FETCH, COMMIT], "unknown"),
        ([FETCH, ACKED_BY_LEADER, COMMIT, new_leader(2)], "acks"),
        ([FETCH, ACKED_BY_LEADER, COMMIT, new_leader(3)], "unknown"),
        ([FETCH, REJECTED, COMMIT], "delivery-error"),
        ([FETCH, *ABORT, COMMIT], "abort-without-rewind"),
        ([FETCH, *ABORT, FETCH, COMMIT], "unknown"),
        ([REJECTED, FETCH, COMMIT], "unknown"),
        ([FETCH, REJECTED, COMMIT, EXIT], "commit-before-write"),
        ([FETCH, StepFired("s", "stop", ("service",)), COMMIT, EXIT], "commit-on-shutdown"),
        ([OffsetListed("app", "in", 0, -1, 3), COMMIT], "offset-reset"),
    ],
)
def test_the_cause_of_a_loss_follows_the_evidence(events, code):
    assert check(ledger_of([0, 1]), events) == [("lost", 1, "fail", code)]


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
    assert check(ledger_of([0, 1]), [FETCH, *events]) == []


def test_without_commits_a_skipped_record_is_lost():
    assert check(ledger_of([0, 2]), [FETCH]) == [("lost", 1, "fail", "unknown")]


def test_at_most_once_allows_loss_and_filtered_input_is_not_lost():
    assert check(ledger_of([0, 2]), [FETCH, COMMIT], guarantee="at-most-once") == [("lost", 1, "allowed", "unknown")]
    assert check(ledger_of([0, 2], yields=(1, 0)), [FETCH, COMMIT]) == []


def test_a_copy_does_not_replace_the_second_output_of_an_input():
    assert check(ledger_of([0, 0, 1, 2], yields=(2, 1, 1)), [FETCH, COMMIT]) == [("lost", 1, "fail", "unknown")]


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
    events = [FETCH, appended(0), *between, appended(1), COMMIT]
    assert check(ledger_of([0, 0, 1, 2]), events, guarantee=guarantee) == [("duplicated", 1, severity, code)]


def test_a_duplicate_in_the_input_counts_only_when_it_was_requested():
    ledger = ledger_of([0, 1, 2, 2])
    ledger.entries[2].offsets.append(3)
    assert check(ledger, [FETCH], guarantee="exactly-once") == []
    ledger.entries[2].injection = "duplicate"
    assert check(ledger, [FETCH]) == [("duplicated", 1, "warn", "duplicate-input")]


def test_reordering_is_found_on_request_and_a_replay_is_not_reordering():
    assert check(ledger_of([1, 2, 0]), [FETCH]) == []
    assert check(ledger_of([1, 2, 0]), [FETCH], ordered=True) == [("reordered", 1, "fail", "unknown")]
    assert [found[0] for found in check(ledger_of([0, 1, 0, 1, 2]), [FETCH, FETCH], ordered=True)] == ["duplicated"]


def test_output_without_committed_input_is_a_phantom():
    ledger = ledger_of([0, 1, 2])
    ledger.entries[1].injection, ledger.entries[1].offsets = "aborted", []
    ledger.add_output(Record(None, b"invented", (), "out", 0, 3), [], 99)
    expected = [("phantom", 1, "fail", "read-uncommitted"), ("phantom", 1, "fail", "unknown")]
    assert check(ledger, [FETCH], id="value") == expected


@pytest.mark.parametrize(
    ("values", "events", "kinds"),
    [
        ([b"a"], [ACKED_BY_LEADER, new_leader(2)], ["lost"]),
        ([b"a", b"a"], [appended(0), appended(1)], ["duplicated"]),
        ([b"a", b"a"], [appended(0), ProduceCompleted("app", "out", 0, 0, 1, 0, -1), appended(1)], []),
        ([b"a"], [REJECTED], ["dropped"]),
        ([b"x"], [REJECTED], []),
    ],
)
def test_producer_only_service_is_checked_against_trace(values, events, kinds):
    outputs = [Record(None, value, (), "out", 0, offset) for offset, value in enumerate(values)]
    found = producer_findings(Verify(output=["out"]), outputs, activity_of(events), lambda record: record.value, 99)
    assert [finding.kind for finding in found] == kinds


def test_filters_are_learned_and_a_loss_is_not():
    rng = random.Random(1)
    for _ in range(200):
        period = rng.choice([1, 2, 3, 7, 11, 60])
        pattern = [1, *rng.choices([0, 1, 2], k=period - 1)]
        counts = (pattern * 130)[:130]
        assert (list(learn_yields(counts, 60)) * 500)[:500] == (pattern * 500)[:500]
        counts[rng.choice([number for number, count in enumerate(counts) if count])] = 0
        expected = learn_yields(counts, 60) * 130
        assert any(count < wanted for count, wanted in zip(counts, expected, strict=False))


def test_input_that_was_never_read_is_not_learned_as_filtered():
    activity = activity_of([RecordsFetched("app", "in", 0, 0, 1, 2, 0, 3, 3)])
    assert Comparison(Verify(input="in", output=["out"]), ledger_of([0]), activity).output_counts() == [1, 0, 1]


def test_only_input_from_before_the_first_fetch_may_be_skipped():
    ledger, events = ledger_of([2]), [RecordsFetched("app", "in", 0, 2, 2, 1, 0, 3, 3), COMMIT]
    assert check(ledger, events) == []
    assert check(ledger, events, backlog=True) == [("lost", 2, "fail", "unknown")]
    ledger.entries[1].sent_us = 2
    assert check(ledger, events) == [("lost", 1, "fail", "unknown")]


def test_order_check_needs_two_records_of_a_key_in_one_partition():
    ledger = ledger_of([0])
    comparison = Comparison(Verify(input="in", output=["out"]), ledger, activity_of([]))
    assert "share a key" in comparison.order_doubt()
    ledger.add_output(Record(None, b"1", (), "out", 0, 1), [1], 99)
    assert comparison.order_doubt() == ""
    ledger.add_output(Record(None, b"2", (), "out", 1, 0), [2], 99)
    assert "spread" in comparison.order_doubt()


def test_a_skipped_backlog_is_not_a_filter():
    assert set(learn_yields([0] * 70 + [1] * 60, 60)) == {1}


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
def test_a_stall_is_blamed_on_the_library_only_with_its_signature(software, events, code):
    activity = activity_of([ClientConnected("app", 1, "host", "user", software), *events])
    assert explain_stall(activity, 0, 99, first_broker_down=False).code == code
