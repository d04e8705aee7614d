"""The rule that decides whether missing output is lost or late."""

import pytest
from tests.service.service_traces import (
    COMMIT,
    FETCH,
    OUTPUT_US,
    RESTART,
    activity_of,
    appended,
    submitted,
    tracker_of,
)

from fencepost.base.trace.groups import GroupAssigned, OffsetCommitted
from fencepost.base.trace.programs import BatchReceived
from fencepost.base.trace.transactions import TransactionEnded
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.sightings import SentBatch
from fencepost.service.verdict.comparison.missing_output import lost_or_late

IN_TRANSACTION = appended(0, producer_id=7, transactional_id="t")
ENDED = TransactionEnded("out", 0, 1, 7, 0, True, 2)
SUBSCRIBED = GroupAssigned("retries", 1, "m", ("retry-0", "retry-2-0"), "app")


def commit(offset, topic="in"):
    return OffsetCommitted("g" if topic == "in" else "retries", 1, topic, 0, offset, 0, "app")


def decide(tracker, events, healed_us=50, ended_us=100, stalled_us=None):
    activity, inputs = activity_of(events), [entry for entry in tracker.inputs if entry.copies]
    missing = lost_or_late(tracker, activity, inputs, healed_us=healed_us, ended_us=ended_us, stalled_us=stalled_us)
    fates = {"lost": missing.lost, "late": missing.late, "stalled": missing.stalled}
    found = {fate: [entry.number for entry in entries] for fate, entries in fates.items() if entries}
    return found | ({"in": missing.retry_topic} if missing.retry_topic else {})


def test_only_committed_input_is_lost_and_the_rest_is_late():
    assert decide(tracker_of([0]), [FETCH, commit(2)]) == {"lost": [1], "late": [2]}


def test_slow_service_loses_nothing():
    assert decide(tracker_of([0]), [FETCH, commit(1)]) == {"late": [1, 2]}
    assert decide(tracker_of([0, 2]), [FETCH, commit(1)]) == {"late": [1]}


def test_stalled_service_leaves_input_waiting():
    assert decide(tracker_of([0]), [FETCH, commit(1)], stalled_us=OUTPUT_US) == {"late": [1, 2], "stalled": [1, 2]}


def test_output_on_shutdown_does_not_hide_a_stall():
    assert decide(tracker_of([0, 1, 2]), [FETCH, commit(1)], ended_us=60, stalled_us=50) == {"stalled": [1, 2]}


def test_commit_on_shutdown_is_no_evidence_of_loss():
    assert decide(tracker_of([0, 1]), [FETCH, COMMIT], ended_us=1) == {"late": [2]}


@pytest.mark.parametrize(
    ("events", "times", "fate"),
    [
        ([IN_TRANSACTION, COMMIT], {}, "late"),
        ([IN_TRANSACTION, COMMIT, ENDED], {}, "lost"),
        ([IN_TRANSACTION, COMMIT, ENDED], {"ended_us": 3}, "late"),
        ([COMMIT, IN_TRANSACTION], {"healed_us": 2}, "lost"),
    ],
)
def test_open_transaction_from_before_the_heal_may_hide_output(events, times, fate):
    assert decide(tracker_of([0, 1]), [FETCH, *events], **times) == {fate: [2]}


def test_output_that_was_seen_and_is_gone_is_lost_unless_the_service_stalled():
    tracker = tracker_of([0, 1, 2])
    tracker.inputs[2].outputs.clear()
    assert decide(tracker, [FETCH, commit(2)]) == {"lost": [2]}
    assert decide(tracker, [FETCH, commit(2)], stalled_us=OUTPUT_US) == {"late": [2], "stalled": [2]}


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        ([], {"late": [2], "in": "retry"}),
        ([commit(1, "retry")], {"lost": [2]}),
        ([appended(0, topic="retry-2"), commit(1, "retry")], {"late": [2], "in": "retry-2"}),
        ([appended(0, topic="retry-2"), commit(1, "retry"), commit(1, "retry-2")], {"lost": [2]}),
    ],
)
def test_record_in_a_retry_topic_is_late_until_the_service_has_consumed_it(later, expected):
    assert decide(tracker_of([0, 1]), [SUBSCRIBED, FETCH, appended(0, topic="retry"), COMMIT, *later]) == expected


@pytest.mark.parametrize(
    ("numbers", "expected"),
    [([()], {"lost": [2]}), ([(1,), (2,)], {"lost": [2]}), ([(2,)], {"late": [2], "in": "retry"})],
    ids=["changelog", "changelog with IDs", "retry topic"],
)
def test_topic_without_a_commit_is_a_backlog_only_if_it_holds_only_unfinished_inputs(numbers, expected):
    activity = activity_of([SUBSCRIBED, FETCH, appended(0, topic="retry"), COMMIT])
    activity.sightings.batches = [SentBatch(3, "b2", BatchReceived("app", "retry", 0, 0, -1), numbers)]
    tracker = tracker_of([0, 1])
    missing = lost_or_late(tracker, activity, tracker.inputs, healed_us=0, ended_us=100)
    outcomes = {"lost": [entry.number for entry in missing.lost], "late": [entry.number for entry in missing.late]}
    assert {name: found for name, found in (outcomes | {"in": missing.retry_topic}).items() if found} == expected


def test_unconsumed_topic_cannot_hold_pending_output():
    assert decide(tracker_of([0, 1]), [FETCH, appended(0, topic="retry"), COMMIT]) == {"lost": [2]}


def assigned(group):
    return GroupAssigned(group, 1, f"{group}-member", ("in-0",), "app")


def audit_commit(offset):
    return OffsetCommitted("audit", 1, "in", 0, offset, 0, "app")


@pytest.mark.parametrize(
    ("events", "fate"),
    [
        ([assigned("g")], "late"),
        ([assigned("g"), audit_commit(2), *RESTART, assigned("g")], "late"),
        ([assigned("g"), audit_commit(3)], "lost"),
        ([audit_commit(2), *RESTART, assigned("g")], "lost"),
    ],
)
def test_input_is_late_until_each_group_has_committed_it_unless_a_new_group_took_over(events, fate):
    assert decide(tracker_of([0, 1]), [assigned("audit"), *events, COMMIT]) == {fate: [2]}


def test_acknowledged_input_is_lost_once_a_later_one_has_output():
    assert decide(submitted(tracker_of([1]), [0, 1, 2]), []) == {"lost": [0], "late": [2]}


@pytest.mark.parametrize(("events", "fate"), [([], "late"), ([commit(1, "other")], "lost")])
def test_joined_input_is_late_until_both_sides_are_committed(events, fate):
    tracker = tracker_of([2], yields=(1, 0))
    tracker.round_size = 2
    tracker.inputs[1].record, tracker.inputs[1].offsets = ServiceRecord(b"k", b"", (), "other"), [0]
    assert decide(tracker, [FETCH, COMMIT, *events]) == {fate: [0]}
