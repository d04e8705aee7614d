"""The outcomes of a share group's records, and the checks that read them."""

import pytest
from tests.analysis.outcomes.group_events import REUSED, evaluate, stored
from tests.analysis.outcomes.share_events import (
    BEGUN,
    DELETED,
    RELEASED,
    WHERE,
    acknowledge,
    deliver,
    loaded,
    processed,
    start,
)

from fencepost.analysis.outcomes.counts import GroupRecords, ShareGroupRecords
from fencepost.base.trace import clients, shares

CHECKS = "worked-at-least-once", "worked-at-most-once", "share-no-record-skipped"


@pytest.mark.parametrize(
    ("steps", "line", "outcomes"),
    [
        ([], "2 accepted, 0 skipped, 2 never delivered", "holds holds holds"),
        (deliver(2, 4), "2 accepted, 2 locked, 0 skipped, 0 never delivered", "holds holds holds"),
        (RELEASED, "2 accepted, 1 released, 0 skipped, 1 never delivered", "holds holds holds"),
        (deliver(2, 3, lock_ms=0), "2 accepted, 1 released, 0 skipped, 1 never delivered", "holds holds holds"),
        (
            [*deliver(2, 3), acknowledge("reject", 2, 3), start(3)],
            "2 accepted, 1 rejected, 0 skipped, 1 never delivered",
            "holds holds holds",
        ),
        (
            [*RELEASED, *deliver(2, 3, 2), acknowledge("release", 2, 3), start(3)],
            "2 accepted, 1 archived at the delivery limit, 0 skipped, 1 never delivered (1 redelivered)",
            "violated unknown holds",
        ),
        (
            [*RELEASED, *deliver(2, 3, 2), loaded(2)],
            "2 accepted, 1 released, 0 skipped, 1 never delivered (1 redelivered)",
            "holds unknown holds",
        ),
        ([*RELEASED, start(3)], "2 accepted, 1 skipped, 1 never delivered", "violated holds violated"),
        ([loaded(4)], "2 accepted, 2 skipped, 0 never delivered", "violated holds violated"),
        ([DELETED, start(3)], "2 accepted, 1 skipped, 1 never delivered", "violated holds holds"),
        (
            [loaded(1), *deliver(1, 2), acknowledge("accept", 1, 2)],
            "2 accepted, 0 skipped, 2 never delivered (1 redelivered, 1 processed again)",
            "holds violated holds",
        ),
        (processed(0, 1, group=""), "2 accepted, 0 skipped, 2 never delivered", "holds holds holds"),
        (processed(0), "1 accepted, 1 skipped, 2 never delivered", "violated holds holds"),
        (processed(0, 1, 1), "2 accepted, 0 skipped, 2 never delivered (1 processed again)", "holds violated holds"),
        (processed(0, 1, 3), "2 accepted, 0 skipped, 2 never delivered", "unknown unknown holds"),
    ],
    ids=[
        "lag", "locked", "released", "lock expired", "rejected", "delivery limit", "last attempt at a former leader",
        "passed after a release", "start offset reset", "deleted", "accepted twice", "reported",
        "accepted without a report", "reported twice", "reported without a delivery",
    ],
)  # fmt: skip
def test_each_record_has_one_outcome_which_the_checks_read(steps, line, outcomes):
    results = [evaluate(name, [*BEGUN, *steps]) for name in CHECKS]
    (group,) = results[0].groups
    assert (str(group), group.total) == (f"workers: {line}", 4)
    assert [result.checks[0].outcome for result in results] == outcomes.split()


@pytest.mark.parametrize(("reports", "outcome"), [([], "unknown"), (processed(2, 3), "holds")])
def test_records_before_the_first_start_offset_are_not_skipped(reports, outcome):
    steps = [*stored(0, 2), loaded(2), *stored(2, 4), *deliver(2, 4), *reports, acknowledge("accept", 2, 4)]
    result = evaluate("worked-at-least-once", steps)
    assert (result.checks[0].outcome, result.groups[0].before_subscription) == (outcome, 2)
    assert str(result.groups[0]).endswith(", 2 before its first start offset")


@pytest.mark.parametrize(
    ("steps", "unknown", "outcome"),
    [
        (deliver(2, 3), 1, "unknown"),
        ([*RELEASED, *deliver(2, 3, 2)], 1, "unknown"),
        ([*deliver(2, 3), *processed(0, 1)], 1, "unknown"),
        ([*deliver(2, 3), *processed(0, 1, 2)], 1, "holds"),
        (RELEASED, 0, "violated"),
        (deliver(2, 3, lock_ms=0), 0, "violated"),
        ([*deliver(2, 3), ("b1", shares.ShareSessionClosed(*WHERE, "m1"))], 0, "violated"),
    ],
    ids=["locked", "last attempt", "not reported", "reported", "released", "lock expired", "session closed"],
)
def test_deleted_record_is_skipped_unless_a_member_could_still_acknowledge_it(steps, unknown, outcome):
    result = evaluate("worked-at-least-once", [*BEGUN, *steps, DELETED, start(3)])
    (group,) = result.groups
    assert (group.unknown, group.skipped, group.total, result.checks[0].outcome) == (unknown, 1 - unknown, 4, outcome)


def test_group_that_finished_nothing_is_no_evidence():
    check = evaluate("worked-at-least-once", [loaded(0), *stored(0, 4), *RELEASED]).checks[0]
    assert check.outcome == "unknown"
    assert "group workers has finished no record" in check.detail


@pytest.mark.parametrize(
    ("records", "text"),
    [
        (GroupRecords("g", processed=5, skipped=5, is_reported=True), ""),
        (GroupRecords("g", processed=4, pending=6, is_reported=True), "group g processed only 4 of 10 records"),
        (GroupRecords("g", before_subscription=10), "group g received none of 10 records"),
        (GroupRecords("g", delivered=1, unknown=9), ""),
        (ShareGroupRecords("g", accepted=1, rejected=1, archived=8), "group g finished only 2 of 10 records"),
    ],
)
def test_shortfall_describes_a_group_that_missed_most_records(records, text):
    assert records.shortfall == text


AT_B2 = "workers", "orders", "id", 0, 1
DELIVERED_AT_B2 = [
    ("b2", shares.SharePartitionLoaded(*AT_B2, 2, 4)),
    ("b2", shares.ShareRecordsAcquired(*AT_B2, "m2", 2, 2, 1, 2, 0, 30_000)),
    ("b2", clients.ShareRecordsFetched("app", "workers", "orders", 0, 2, 2, 1, 1)),
]


@pytest.mark.parametrize(
    ("before", "after", "outcome"),
    [((2,), (2,), "holds"), ((), (2, 2), "unknown"), ((2,), (2, 2), "violated"), ((2, 2), (), "violated")],
    ids=["each once", "late report for the lost record", "its successor twice", "the lost record twice"],
)
def test_reports_at_a_reused_offset_are_a_repeat_only_if_one_record_was_processed_twice(before, after, outcome):
    lost = [*BEGUN, *processed(0, 1), *deliver(2, 3), *processed(*before)]
    result = evaluate("worked-at-most-once", [*lost, *REUSED[:-1], *DELIVERED_AT_B2, *processed(*after)])
    assert result.checks[0].outcome == outcome


def test_record_below_the_start_offset_is_skipped_when_it_is_appended():
    finished = [*BEGUN, *deliver(2, 4), acknowledge("accept", 2, 4), start(4)]
    steps = [*finished, *REUSED[:3], ("b2", shares.SharePartitionLoaded(*AT_B2, 4, 2)), *REUSED[3:-1]]
    check = evaluate("share-no-record-skipped", steps).checks[0]
    assert "never received orders-0@2–3, which was appended below its start offset" in check.detail


@pytest.mark.parametrize(
    ("after", "outcome"),
    [([], "unknown"), ([("b2", shares.SharePartitionLoaded(*AT_B2, 2, 4))], "holds")],
    ids=["not loaded again", "its state was lost too"],
)
def test_record_below_the_start_offset_of_a_former_leader_is_inconclusive(after, outcome):
    finished = [*BEGUN, *deliver(2, 4), acknowledge("accept", 2, 4), start(4)]
    assert evaluate("worked-at-least-once", [*finished, *REUSED[:-1], *after]).checks[0].outcome == outcome


def test_archived_records_count_as_checked():
    steps = [*BEGUN, *RELEASED, *deliver(2, 3, 2), acknowledge("release", 2, 3), start(3)]
    assert evaluate("worked-at-least-once", steps).checks[0].evidence_count == 3


def test_deleted_record_is_dated_by_its_deletion():
    soon, late = (
        evaluate("worked-at-least-once", [*BEGUN, DELETED, *wait, start(3)]) for wait in ([], [start(2)] * 2000)
    )
    assert soon.checks[0].sightings == late.checks[0].sightings != ()
