"""Only a new group may skip input, and a failed baseline says what the service did."""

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

from fencepost.base.trace.clients import OffsetListed, RecordsFetched, RequestFailed
from fencepost.base.trace.groups import GroupAssigned, OffsetCommitted, OffsetFetched
from fencepost.base.trace.programs import ProgramExited
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.result import ServiceFinding
from fencepost.service.verdict.comparison.first_start import skipped_at_first_start
from fencepost.service.verdict.diagnosis.causes import UNKNOWN
from fencepost.service.verdict.diagnosis.stall_causes import explain_waiting
from fencepost.service.verdict.evidence.timeline import Timelines
from fencepost.service.verdict.observed import observed_facts


def start_at(offset, group="g", committed=-1):
    return [
        GroupAssigned(group, 1, "m", ("in-0",), "app"),
        OffsetFetched(group, "in", 0, committed, 0, "app"),
        OffsetListed("app", "in", 0, -1, offset),
    ]


def fetch(offset):
    return RecordsFetched("app", "in", 0, offset, offset, 1, 0, 3, 3)


def commit(offset, partition=0):
    return OffsetCommitted("g", 1, "in", partition, offset, 0, "app")


STARTS = {
    "new-group": ([*start_at(2), fetch(2), COMMIT], [0, 1]),
    "no-group": ([start_at(2)[-1], fetch(2)], [0, 1]),
    "commits-its-position": ([*start_at(2), commit(2), fetch(2)], [0, 1]),
    "skips-everything": ([*start_at(3), COMMIT], []),
    "measures-the-lag": ([*start_at(2), FETCH], []),
    "seeks-without-a-lookup": ([fetch(2), COMMIT], []),
    "has-committed": ([commit(0), *start_at(2, committed=0), fetch(2)], []),
    "resets-after-a-fetch": ([*start_at(0), fetch(0), *start_at(2), fetch(2)], []),
    "restarts-before-a-fetch": ([*start_at(1), *RESTART, *start_at(2), fetch(2)], [0]),
    "restarts-in-another-group": ([*start_at(0), fetch(0), *RESTART, *start_at(2, "h"), fetch(2)], []),
    "changes-its-group": ([*start_at(0), fetch(0), *start_at(2, "h"), fetch(2)], []),
    "added-partition": ([commit(1, partition=1), *start_at(2), fetch(2)], []),
}


@pytest.mark.parametrize(("events", "excused"), STARTS.values(), ids=STARTS)
def test_only_input_before_the_first_position_is_excused(events, excused):
    assert [entry.number for entry in skipped_at_first_start(tracker_of([]), activity_of(events))] == excused


def test_topic_within_the_service_has_a_first_position_too():
    tracker = submitted(tracker_of([2]), {0, 1, 2})
    for entry in tracker.inputs[1:]:
        entry.relayed.append(ServiceRecord(None, b"", (), "in", 0, entry.number))
    assert skipped_at_first_start(tracker, activity_of([*start_at(2), fetch(2)])) == [tracker.inputs[1]]


@pytest.mark.parametrize("commits", [[], [COMMIT]])
def test_earliest_alone_is_advised_only_with_commits(commits):
    cause = loss_cause(activity_of([*start_at(3), fetch(3), *commits]), tracker_of([]))
    assert (cause.code, "committed no offsets" in cause.fix) == ("offset-reset", not commits)


def test_established_group_that_ignores_its_offset_is_not_advised_earliest():
    events = [fetch(0), commit(1), *RESTART, start_at(3)[-1], fetch(3), commit(4)]
    assert "do not seek" in loss_cause(activity_of(events), tracker_of([0])).fix


def test_facts_name_exits_partitions_missing_topics_and_commits():
    tracker = tracker_of([])
    tracker.inputs[2].partition = 1
    unknown = RequestFailed("app", "Metadata", "UNKNOWN_TOPIC_OR_PARTITION", topics=("rates", "out"))
    activity = activity_of([unknown, FETCH, appended(0), COMMIT, ProgramExited("service-1", 1, False)])
    assert observed_facts(activity, tracker.inputs) == (
        "Observed: 1 exit. Read in-0. Never read the input in in-1. Wrote out-0. "
        "Asked in vain for rates (UNKNOWN_TOPIC_OR_PARTITION). Committed offsets in in."
    )
    assert observed_facts(activity, tracker.inputs, sees_inside=False) == "Observed: 1 exit."


def test_partition_that_was_never_fetched_explains_a_stall():
    tracker = tracker_of([0, 1])
    tracker.inputs[2].partition = 1
    timelines = Timelines(Verify(input="in", output=["out"]), tracker, activity_of([FETCH]))
    stall = ServiceFinding("stall", "fail", 1, "stalled", UNKNOWN)
    assert explain_waiting(timelines, stall, tracker.inputs[2:], is_fault_active=False).cause.code == "unread-partition"
