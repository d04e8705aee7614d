"""The outcomes of records, the causes of moves, and the evidence that a check needs for each client."""

import dataclasses

import pytest
from msgspec.structs import replace
from tests.analysis.outcomes.group_events import (
    FAILOVER,
    REUSED,
    committed,
    evaluate,
    fetch,
    join,
    lookup,
    processed,
    stored,
    transaction,
    write,
)
from tests.analysis.outcomes.traced_partition import BEGUN, SETTING, append, check_invariant, commit, metadata, role
from tests.scenario.run.evidence_runs import document

from fencepost.analysis.cluster.event_text import phrase
from fencepost.analysis.cluster.setting import ClientSetting, Setting
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.outcomes.accounting.groups import account_for_workloads
from fencepost.analysis.outcomes.checker import check_history, history_of
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.report import terminal_text
from fencepost.analysis.views.frames import Frames
from fencepost.base.own_clients import PROBE
from fencepost.base.trace import clients, groups, transactions
from fencepost.base.trace.events import (
    CompactionBegan,
    DiskFailed,
    LogStartMoved,
    NodeConfigured,
    NodeStarted,
    PartitionMetadataApplied,
    PhaseBegan,
    RecordAcknowledged,
    RecordSent,
    StepFired,
    TopicDeleted,
    Traced,
)
from fencepost.base.trace.faults import ClientFaulted, OffsetsReset
from fencepost.scenario import ScenarioError, make_plan, run_in_simulation
from fencepost.scenario.explore.trial import Trial, missing_evidence

STARTED = [*join(-1), lookup(-2, 0), *stored(0, 10), fetch(0, 4), *processed(0, 1, 2, 3), committed(4)]
CLOSED = ("b1", clients.ClientDisconnected("app", 1))
EXPIRED = ("b1", groups.OffsetRemoved("billing", "orders", 0, "expired"))


def test_outcomes_add_up_after_a_truncation_and_a_deletion():
    steps = [*join(-1), lookup(-2, 0), *write(0, 8), commit("b1", 8), *write(8, 10), fetch(0, 4), committed(4)]
    steps += [append("b2", "follower", 0, 7), metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 8)]
    steps += [*write(8, 12, node="b2", epoch=1), commit("b2", 12, 1)]
    steps += [("b2", LogStartMoved("orders", 0, "leader", 6, "delete-records"))]
    steps += [("b2", clients.RequestFailed("app", "Fetch", "OFFSET_OUT_OF_RANGE")), lookup(-2, 6, node="b2")]
    result = evaluate("worked-at-least-once", [*steps, fetch(6, 10, node="b2", epoch=1)])
    assert [str(one) for one in (*result.records, *result.groups)] == [
        "orders: 6 stored, 6 removed, 2 lost",
        "billing: 8 delivered, 2 skipped, 2 backlog",
    ]
    assert result.checks[0].outcome == "violated"


@pytest.mark.parametrize(("last", "skipped"), [(stored(4, 5), 1), (write(4, 5), 0)], ids=["committed", "uncommitted"])
def test_group_skips_only_the_committed_records_of_a_deleted_topic(last, skipped):
    steps = [*join(-1), lookup(-2, 0), *stored(0, 4), fetch(0, 4), *processed(0, 1, 2, 3), committed(4), *last]
    (group,) = evaluate("worked-at-least-once", [*steps, ("b1", TopicDeleted("orders", metadata_offset=9))]).groups
    assert (group.skipped, group.total) == (skipped, 4 + skipped)


@pytest.mark.parametrize(("epoch", "is_permitted"), [(-1, True), (0, False)], ids=["catching up", "up to date"])
def test_missing_offset_is_permitted_only_from_a_coordinator_that_is_behind(epoch, is_permitted):
    assigned, _ = join(-1, "m2")
    steps = [assigned, ("b1", groups.OffsetFetched("billing", "orders", 0, -1, epoch, "app")), lookup(-1, 10, 2)]
    (skip,) = evaluate("worked-at-least-once", [*STARTED, *steps]).anomalies
    assert skip.permitted == is_permitted


@pytest.mark.parametrize(("last_offset", "is_behind"), [(2, True), (3, False)])
def test_follower_explains_a_reset_only_if_its_log_ends_before_the_position(last_offset, is_behind):
    steps = [role("b2", "follower", 0, 0), append("b2", "follower", 0, last_offset)]
    steps += [("b2", clients.RequestFailed("app", "Fetch", "OFFSET_OUT_OF_RANGE")), lookup(-1, 10)]
    (skip,) = evaluate("worked-at-least-once", [*STARTED, *steps, *stored(10, 11), fetch(10, 11)]).anomalies
    assert (skip.cause, skip.reason.startswith("a follower that was behind")) == ("out-of-range", is_behind)


@pytest.mark.parametrize(
    ("steps", "anomaly", "cause"),
    [
        ([fetch(8, 10)], "group-skip", "seek"),
        ([fetch(4, 10), committed(10)], "group-skip", "committed-offset"),
        ([fetch(4, 10), *processed(*range(5, 10)), committed(10)], "group-skip", "unknown"),
        ([fetch(4, 6), committed(6), *join(6, "m2"), fetch(6, 8, 2), *processed(6)], "group-skip", "committed-offset"),
        (
            [fetch(4, 6), *processed(4), *join(4, "m2"), fetch(6, 8, 2), fetch(4, 8, 2), *processed(4)],
            "group-repeat",
            "committed-offset",
        ),
        ([("lab", OffsetsReset("billing", "orders", 0, 8))], "group-skip", "operator-reset"),
        ([EXPIRED, *join(-1, "m2"), lookup(-1, 10, 2)], "group-skip", "offset-expired"),
        ([EXPIRED, *join(-1, "m2"), lookup(-2, 0, 2), fetch(0, 4, 2), *processed(0)], "group-repeat", "offset-expired"),
        (
            [fetch(4, 6), *processed(4), *join(4, "m2"), fetch(4, 6, 2), *processed(4)],
            "group-repeat",
            "committed-offset",
        ),
        ([fetch(2, 4), *processed(2)], "group-repeat", "seek"),
        (processed(2), "group-repeat", "unknown"),
    ],
)
def test_skip_or_repeat_cites_the_event_that_moved_the_position(steps, anomaly, cause):
    result = evaluate("worked-at-least-once", [*STARTED, *steps])
    assert [(one.name, one.cause, one.permitted) for one in result.anomalies] == [(anomaly, cause, True)]


KILLED = "lab", ClientFaulted("app", "killed")


@pytest.mark.parametrize(
    ("steps", "outcome"),
    [
        ([KILLED], "violated"),
        ([KILLED, EXPIRED], "unknown"),
        ([KILLED, ("b1", groups.OffsetRemoved("billing", "orders", 0, "deleted"))], "violated"),
        ([EXPIRED, *join(-1, "m2"), lookup(-2, 0, 2), fetch(0, 2, 2)], "unknown"),
        ([EXPIRED, *join(-1, "m2"), lookup(-1, 10, 2), *stored(10, 11), fetch(10, 11, 2)], "violated"),
    ],
    ids=["kept", "expired", "deleted", "restarted at the beginning", "restarted at the end"],
)
def test_commit_past_a_record_is_no_skip_if_the_group_may_return_to_it(steps, outcome):
    result = evaluate("worked-at-least-once", [*STARTED, fetch(4, 10), committed(10), *steps])
    assert result.checks[0].outcome == outcome


def test_fetch_of_a_dropped_buffer_at_a_new_leader_is_not_a_seek():
    steps = [*STARTED, EXPIRED, *join(-1, "m2"), lookup(-2, 0, 2), fetch(0, 10, 2), *processed(0, 1), committed(2)]
    steps += [append("b2", "follower", 0, 9), metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 10)]
    result = evaluate("worked-at-most-once", [*steps, fetch(2, 10, node="b2"), *processed(2, 3)])
    assert [(one.count, one.cause) for one in result.anomalies] == [(4, "offset-expired")]


REUSED += [*write(2, 4, node="b2", epoch=1), commit("b2", 4, 1), fetch(2, 4, node="b2", epoch=1)]


@pytest.mark.parametrize(("reports", "repeated"), [((2, 3, 2, 3), 0), ((2, 3, 2, 3, 2), 1)])
def test_queued_record_that_was_lost_is_not_mistaken_for_its_successor(reports, repeated):
    steps = [*join(-1), lookup(-2, 0), *stored(0, 4), fetch(0, 4), *processed(0, 1), *REUSED, *processed(*reports)]
    assert evaluate("worked-at-most-once", steps).groups[0].repeated == repeated


@pytest.mark.parametrize(("reports", "outcome"), [((2, 3), "holds"), ((2, 2, 3, 3), "unknown")])
def test_lost_record_does_not_excuse_a_repeat_of_its_successor(reports, outcome):
    steps = [*join(-1), lookup(-2, 0), *stored(0, 4), fetch(0, 4), *processed(0, 1), *REUSED, *processed(*reports)]
    assert evaluate("worked-at-most-once", steps).checks[0].outcome == outcome


@pytest.mark.parametrize(
    ("reports", "outcome"),
    [((2, 3), "unknown"), ((2, 3, 2), "unknown"), ((2, 3, 2, 3), "holds"), ((2, 3, 4), "holds")],
    ids=["either record", "one successor", "both records", "later record"],
)
def test_report_of_a_queued_lost_record_is_no_evidence_for_its_successor(reports, outcome):
    steps = [*join(-1), lookup(-2, 0), *stored(0, 4), fetch(0, 4), *processed(0, 1), *REUSED]
    steps += [*write(4, 5, node="b2", epoch=1), commit("b2", 5, 1), fetch(4, 5, node="b2", epoch=1), committed(4)]
    steps += [*processed(*reports), *join(4, "m2")]
    assert evaluate("worked-at-least-once", steps).checks[0].outcome == outcome


@pytest.mark.parametrize(
    ("record", "timestamp", "outcome"),
    [(9, 5, "unknown"), (9, 6, "unknown"), (8, 6, "holds")],
    ids=["retry", "resend", "another record"],
)
def test_group_may_process_a_lost_record_and_its_copy(record, timestamp, outcome):
    steps = [*join(-1), lookup(-2, 0), *stored(0, 2), *write(2, 3, value="tea", first_record=9, first_timestamp=5)]
    steps += [commit("b1", 3), fetch(0, 3), *processed(0, 1, 2), *REUSED[:3]]
    steps += write(2, 3, node="b2", epoch=1, value="tea", first_record=record, first_timestamp=timestamp)
    steps += [commit("b2", 3, 1), fetch(2, 3, node="b2", epoch=1), *processed(2)]
    assert evaluate("worked-at-most-once", steps).checks[0].outcome == outcome


def test_commit_of_an_earlier_reader_does_not_hide_a_replaced_member():
    read = "b1", clients.RecordsFetched("job", "orders", 0, 0, 3, 4, 0, 4, 4, connection=2)
    steps = [*join(-1), lookup(-2, 0), *stored(0, 4), read, fetch(0, 4), committed(4), *join(4, "m2")]
    steps += [("b1", groups.OffsetCommitted("billing", -1, "orders", 0, 4, 0, "job"))]
    assert evaluate("worked-at-least-once", steps).checks[0].outcome == "unknown"


def test_transactional_commit_of_lost_records_is_no_evidence_for_their_successors():
    resolved = "b1", groups.TxnOffsetResolved("billing", "orders", 0, 4, 0, True)
    steps = [*join(-1), lookup(-2, 0), *stored(0, 4), fetch(0, 4), resolved, *REUSED, *join(4, "m2")]
    assert evaluate("worked-at-least-once", steps).checks[0].outcome == "unknown"


@pytest.mark.parametrize(("reports", "outcome"), [((), "unknown"), ((0, 1), "violated"), ((0, 1, 2, 3), "holds")])
def test_reports_decide_whether_a_replaced_member_finished_its_records(reports, outcome):
    steps = [*join(-1), lookup(-2, 0), *stored(0, 4), fetch(0, 4), committed(4), *processed(*reports), *join(4, "m2")]
    check = evaluate("worked-at-least-once", steps).checks[0]
    assert check.outcome == outcome
    assert ("cluster.processed(" in check.detail) == (not reports)


@pytest.mark.parametrize(
    ("late", "outcome"),
    [
        (write(0, 1, checksum=7), "holds"),
        (write(0, 1, checksum=8, first_timestamp=5), "violated"),
        (write(0, 1, "feeder", checksum=7), "violated"),
    ],
    ids=["resent", "same timestamp", "other client"],
)
def test_former_leader_does_not_acknowledge_a_batch_that_was_resent(late, outcome):
    retry = [*write(0, 1, node="b2", epoch=1, checksum=7, first_timestamp=5), commit("b2", 1, 1)]
    assert evaluate("no-lost-acks", [*FAILOVER, *retry, *late]).checks[0].outcome == outcome


@pytest.mark.parametrize(("checksum", "lost"), [(7, 0), (8, 1)], ids=["resent", "another record"])
def test_acknowledgement_does_not_count_if_the_batch_is_resent_later(checksum, lost):
    steps = [*write(0, 1, checksum=7), *FAILOVER, *write(0, 1, node="b2", epoch=1, checksum=checksum)]
    result = evaluate("no-lost-acks", [*steps, commit("b2", 1, 1)])
    assert (result.acked, result.lost, lost_on_page(steps)) == (1 + lost, lost, lost)


@pytest.mark.parametrize(("count", "lost"), [(2, 2), (3, 0)], ids=["other records", "rebatched"])
def test_batch_with_the_same_first_record_is_a_retry_only_if_it_has_grown(count, lost):
    first = {"first_record": 9, "first_timestamp": 5}
    steps = [*write(0, 2, **first), *FAILOVER, *write(0, count, node="b2", epoch=1, **first)]
    assert evaluate("no-lost-acks", [*steps, commit("b2", count, 1)]).lost == lost_on_page(steps) == lost


@pytest.mark.parametrize(
    ("kept", "count", "lost"),
    [(1, 1, 0), (1, 3, 2), (0, 1, 1), (0, 3, 3)],
    ids=["first attempt kept", "kept and rebatched", "both lost", "both lost and rebatched"],
)
def test_record_that_was_stored_twice_is_lost_only_with_both_copies(kept, count, lost):
    first = {"first_record": 9, "first_timestamp": 5}
    steps = [*write(0, 1, checksum=7, connection=1, **first)]
    steps += write(1, 1 + count, checksum=6 + count, connection=2, **first)
    steps += [append("b2", "follower", 0, 0)][:kept]
    steps += [metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, kept), commit("b2", kept, 1)]
    result = evaluate("no-lost-acks", steps)
    assert str(result.records[0]) == f"orders: {kept} stored, {lost} lost"
    assert (result.checks[0].outcome, lost_on_page(steps)) == ("violated" if lost else "holds", lost)


@pytest.mark.parametrize("is_after_election", [True, False])
@pytest.mark.parametrize(
    ("connection", "is_first", "lost"),
    [(2, False, 0), (1, False, 1), (2, True, 1)],
    ids=["retry", "same connection", "first attempt"],
)
def test_rejected_retry_shows_that_an_acknowledgement_did_not_arrive(is_after_election, connection, is_first, lost):
    batch = "shop", "orders", 0, -1, 1, -1, 1, 7
    rejected = [("b1", clients.ProduceCompleted(*batch, error="NOT_LEADER_OR_FOLLOWER", connection=connection))]
    appended = write(0, 1, checksum=7, connection=1)
    attempts = rejected + appended if is_first else appended + rejected
    steps = FAILOVER + attempts if is_after_election else attempts + FAILOVER
    assert evaluate("no-lost-acks", steps).lost == lost_on_page(steps) == lost


def test_request_that_reaches_a_former_leader_after_its_retry_does_not_hide_a_loss():
    rejected = clients.ProduceCompleted("shop", "orders", 0, -1, 1, -1, 1, 7, error="NOT_LEADER_OR_FOLLOWER")
    steps = [*FAILOVER, *write(0, 1, node="b2", epoch=1, checksum=7, connection=1), ("b1", rejected)]
    steps += [metadata("b1", 1, 2, (1,), at=3), role("b1", "leader", 2, 0)]
    result = evaluate("no-lost-acks", steps)
    assert (result.checks[0].outcome, result.lost, lost_on_page(steps)) == ("violated", 1, 1)


def test_retry_that_is_acknowledged_after_a_rejection_is_lost_with_its_first_attempt():
    rejected = clients.ProduceCompleted("shop", "orders", 0, -1, 1, -1, 1, 7, error="NOT_ENOUGH_REPLICAS", connection=2)
    accepted = replace(rejected, base_offset=0, leader_epoch=0, error="NONE", duplicate=True)
    steps = [*write(0, 1, checksum=7, connection=1), ("b1", rejected), ("b1", accepted), *FAILOVER]
    assert evaluate("no-lost-acks", steps).lost == lost_on_page(steps) == 1


def test_equal_batches_on_one_connection_are_not_taken_for_retries():
    steps = [*write(0, 1, checksum=7), *write(1, 2, checksum=7), *FAILOVER]
    steps += [*write(0, 1, node="b2", epoch=1, checksum=7), *write(1, 2, node="b2", epoch=1, checksum=7)]
    assert evaluate("no-lost-acks", [*steps, commit("b2", 2, 1)]).lost == lost_on_page(steps) == 2


@pytest.mark.parametrize(("leads", "removed"), [(False, 0), (True, 4)])
def test_deletion_on_a_follower_removes_records_only_once_it_leads(leads, removed):
    deleted = "b2", LogStartMoved("orders", 0, "follower", 4, "delete-records")
    steps = [*stored(0, 10), append("b2", "follower", 0, 9), deleted]
    steps += elected_with_start_offset(4) if leads else []
    (records,) = evaluate("no-lost-acks", steps).records
    assert (records.stored, records.removed) == (10 - removed, removed)


def elected_with_start_offset(start):
    node, event = role("b2", "leader", 1, 10)
    return [metadata("b2", 2, 1, (2,), at=2), (node, replace(event, log_start_offset=start))]


@pytest.mark.parametrize(("start", "skipped"), [(6, 2), (5, 1), (0, 0)])
def test_deleted_records_return_with_a_leader_that_still_has_them(start, skipped):
    deleted = "b1", LogStartMoved("orders", 0, "leader", 6, "delete-records")
    steps = [*STARTED, append("b2", "follower", 0, 9), deleted, *elected_with_start_offset(start)]
    result = evaluate("worked-at-least-once", steps)
    assert (result.records[0].removed, result.groups[0].skipped) == (start, skipped)


@pytest.mark.parametrize(
    ("end", "skipped"), [([KILLED], 0), ([], 2), ([committed(6), KILLED], 2)], ids=["killed", "running", "committed"]
)
def test_successor_gets_the_returned_records_that_a_reset_had_passed(end, skipped):
    deleted = "b1", LogStartMoved("orders", 0, "leader", 6, "delete-records")
    reset = [("b1", clients.RequestFailed("app", "Fetch", "OFFSET_OUT_OF_RANGE")), lookup(-2, 6), fetch(6, 10)]
    steps = [*STARTED, append("b2", "follower", 0, 9), deleted, *reset, *elected_with_start_offset(0), *end]
    assert evaluate("worked-at-least-once", steps).groups[0].skipped == skipped


@pytest.mark.parametrize(("end", "outcome"), [(9, "unknown"), (10, "violated")], ids=["beyond the end", "at the end"])
def test_member_that_resumes_beyond_the_log_end_has_skipped_nothing_yet(end, outcome):
    steps = [*STARTED, fetch(4, 10), *processed(*range(4, 10)), committed(10), append("b2", "follower", 0, 7)]
    steps += [metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 8), *write(8, end, node="b2", epoch=1)]
    steps += [commit("b2", end, 1), *join(8, "m2"), *join(10, "m3")]
    assert evaluate("worked-at-least-once", steps).checks[0].outcome == outcome


def marker(offset, *, is_commit):
    ended = transactions.TransactionEnded("orders", 0, offset, 0, 0, is_commit, offset)
    return [append("b2", "leader", offset, offset, 1), ("b2", ended), commit("b2", offset + 1, 1)]


@pytest.mark.parametrize(
    ("steps", "lost"),
    [
        ([*marker(0, is_commit=True), transaction("Empty"), transaction("Ongoing")], 0),
        ([*marker(0, is_commit=False), transaction("Ongoing")], 2),
    ],
    ids=["producer starts over", "producer commits"],
)
def test_replayed_marker_does_not_decide_a_later_transaction(steps, lost):
    written = [transaction("Ongoing"), *write(0, 2, transactional_id="shop", producer_id=0), commit("b1", 2)]
    ended = [transaction("PrepareCommit"), *marker(1, is_commit=True)]
    (records,) = evaluate("no-lost-acks", [*written, *FAILOVER, *steps, *ended]).records
    assert (records.lost, records.aborted) == (lost, 2 - lost)


def page_of(steps):
    frames = Frames()
    started = [(f"b{number}", NodeStarted(number, ("broker",))) for number in (1, 2, 3)]
    frames.take(Traced(time_us, node, event) for time_us, (node, event) in enumerate([*started, *BEGUN, *steps]))
    return frames.state


def test_page_does_not_show_an_abort_as_a_failure():
    transactional = {"node": "b2", "epoch": 1, "transactional_id": "shop", "producer_id": 0}
    ended = marker(2, is_commit=False)
    aborted = [transaction("Ongoing"), *write(0, 2, **transactional), transaction("PrepareAbort"), *ended]
    page = page_of([*FAILOVER, *aborted, transaction("Ongoing"), *write(3, 4, **transactional)])
    assert (page["client/shop/failed"], page.get("client/shop/aborted")) == (2, 2)
    assert phrase(ended[1][1], str).tone == ""


def lost_on_page(steps):
    return sum(records for *_, records in page_of(steps).get("partition/orders-0/lost") or ())


OPEN = [transaction("Ongoing"), *write(0, 2, transactional_id="shop", producer_id=0), commit("b1", 2)]


@pytest.mark.parametrize(
    ("steps", "counts"),
    [
        ([], "0 stored, 0 lost, 2 unknown"),
        ([transaction("PrepareAbort")], "0 stored, 2 aborted, 0 lost"),
        ([transaction("PrepareCommit")], "0 stored, 2 lost"),
    ],
    ids=["open", "aborting", "committing"],
)
def test_dropped_transaction_is_lost_only_if_it_commits(steps, counts):
    steps = [*OPEN, *FAILOVER, *steps]
    result = evaluate("no-lost-acks", steps)
    assert str(result.records[0]) == f"orders: {counts}"
    assert result.checks[0].outcome == ("violated" if result.lost else "unknown")
    assert lost_on_page([*steps, ("lab", PhaseBegan("read-back"))]) == result.lost


def coordinator(node):
    number = int(node[1])
    return node, PartitionMetadataApplied("__transaction_state", 0, number, 1, 1, (1, 2), (number,), (), 3)


@pytest.mark.parametrize("is_kept", [False, True], ids=["records dropped", "records kept"])
@pytest.mark.parametrize(("node", "lost"), [("b2", 2), ("b1", 0)], ids=["coordinator", "former coordinator"])
def test_commit_that_a_coordinator_takes_for_a_retry_makes_records_lost(is_kept, node, lost):
    end = 2 * is_kept
    copied = [append("b2", "follower", 0, 1)] * is_kept
    failover = [*copied, metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, end), coordinator("b2")]
    confirmed = node, transactions.TransactionAcknowledged("shop", 0, True, 0)
    aborted = [transaction("Ongoing"), transaction("PrepareAbort"), *marker(end, is_commit=False)]
    steps = [*OPEN, *failover, confirmed, *aborted]
    result = evaluate("no-lost-acks", steps)
    assert (result.acked, result.lost, lost_on_page(steps), result.records[0].aborted) == (lost, lost, lost, 2 - lost)


@pytest.mark.parametrize(("connection", "lost"), [(2, 1), (1, 2)], ids=["retry", "same connection"])
def test_request_and_its_retry_at_a_deposed_leader_are_one_lost_record(connection, lost):
    steps = [*FAILOVER, *write(0, 1, checksum=7, connection=1), *write(1, 2, checksum=7, connection=connection)]
    result = evaluate("no-lost-acks", steps)
    assert (result.acked, result.lost, lost_on_page(steps)) == (lost, lost, lost)
    assert str(result.records[0]) == f"orders: 0 stored, {lost} lost"


def test_repeat_is_not_explained_by_a_move_before_the_first_delivery():
    steps = [*STARTED, fetch(4, 6), *processed(4, 5), fetch(4, 6), *processed(4, 5)]
    assert [one.cause for one in evaluate("worked-at-most-once", steps).anomalies] == ["seek"]


def test_older_records_can_be_skipped_once_an_operator_has_rewound_the_group():
    steps = [*stored(0, 4), *join(-1), lookup(-1, 4), *stored(4, 6), fetch(4, 6), *processed(4, 5), committed(6)]
    steps += [("lab", OffsetsReset("billing", "orders", 0, 0)), *join(0, "m2"), fetch(0, 4, 2), committed(6)]
    (group,) = evaluate("worked-at-least-once", steps).groups
    assert (group.skipped, group.before_subscription) == (4, 0)


def test_retry_of_an_aborted_batch_is_counted_once():
    batch = {"transactional_id": "shop", "producer_id": 0, "checksum": 7}
    steps = [transaction("Ongoing"), *write(0, 2, **batch)[:2], *FAILOVER, *write(0, 2, node="b2", epoch=1, **batch)]
    (records,) = evaluate("no-lost-acks", [*steps, transaction("PrepareAbort"), *marker(2, is_commit=False)]).records
    assert str(records) == "orders: 0 stored, 2 aborted, 0 lost"


def test_dropped_transaction_that_never_committed_is_aborted_after_the_read_back():
    assert check_invariant("no-lost-acks", [*BEGUN, *OPEN, *FAILOVER]).count == 0


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("steps", "lost"),
    [(marker(2, is_commit=False), 2), (marker(2, is_commit=True), 0), ([("lab", PhaseBegan("read-back"))], 2)],
    ids=["aborted instead", "written again", "never ended"],
)
def test_page_and_result_agree_on_records_whose_commit_marker_was_lost(steps, lost):
    ended = transactions.TransactionEnded("orders", 0, 2, 0, 0, True, 0)
    written = [*OPEN, transaction("PrepareCommit"), append("b1", "leader", 2, 2), ("b1", ended), commit("b1", 3)]
    failover = [append("b2", "follower", 0, 1), metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 2)]
    steps = [*written, *failover, *steps]
    assert lost_on_page(steps) == check_invariant("no-lost-acks", [*BEGUN, *steps]).count == lost
    assert ("commit marker" in page_of(steps)["partition/orders-0/headline"][1]) == bool(lost)


@pytest.mark.parametrize("hosts", [("billing-1", "reader"), ("127.0.0.1", "127.0.0.1"), ("127.0.0.1", "::1")])
def test_reader_that_reconnects_at_the_position_of_a_group_causes_no_repeat(hosts):
    def connect(node, number, host):
        return node, clients.ClientConnected("app", number, host)

    member, reader = hosts
    steps = [connect("b1", 0, member), connect("b1", 1, member), *STARTED[:-6], fetch(0, 10), *processed(*range(10))]
    steps += [append("b2", "follower", 0, 7), metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 8)]
    steps += [*write(8, 9, node="b2", epoch=1), *write(9, 12, node="b2", epoch=1), commit("b2", 12, 1)]
    steps += [connect("b2", 1, reader), fetch(10, 12, 1, "b2", 1), connect("b2", 2, member), fetch(8, 9, 2, "b2", 1)]
    steps += [fetch(9, 12, 2, "b2", 1), *processed(8, 9, 10, 11)]
    (group,) = evaluate("worked-at-most-once", steps).groups
    unknown = 0 if member == "billing-1" else 2  # an IP address does not tell whose fetch reached the reused offsets
    assert (group.processed, group.unknown) == (12 - unknown, unknown)
    assert (group.skipped, group.repeated, group.pending) == (0, 0, 0)


def test_report_that_may_be_for_a_queued_lost_record_does_not_prove_a_repeat():
    steps = [*STARTED[:-6], fetch(0, 10), *processed(*range(9))]
    steps += [append("b2", "follower", 0, 8), metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 9)]
    steps += [*write(9, 10, node="b2", epoch=1), commit("b2", 10, 1)]
    steps += [fetch(9, 10, 2, "b2", 1), *processed(9)] * 2
    result = evaluate("worked-at-most-once", steps)
    assert (result.checks[0].outcome, result.groups[0].repeated, result.groups[0].unknown) == ("unknown", 0, 1)


@pytest.mark.parametrize(("host", "delivered"), [("billing-1", 10), ("reader", 4)])
def test_fetch_from_another_host_does_not_continue_a_group(host, delivered):
    steps = [
        ("b1", clients.ClientConnected("app", number, name)) for number, name in enumerate(["billing-1"] * 2 + [host])
    ]
    steps += [*join(-1), lookup(-2, 0), *stored(0, 10), fetch(0, 4), CLOSED, fetch(4, 10, 2)]
    assert evaluate("worked-at-least-once", steps).groups[0].delivered == delivered


@pytest.mark.parametrize(
    ("steps", "skipped", "repeated"),
    [
        ([fetch(4, 10), *processed(5, 6)], 0, 0),
        ([fetch(4, 10), *processed(5, 6), committed(7)], 1, 0),
        ([fetch(4, 10), *processed(5, 6), committed(7), *processed(4)], 0, 0),
        ([EXPIRED, *join(-1, "m2"), lookup(-1, 10, 2)], 6, 0),
        ([fetch(0, 4), *processed(2, 3)], 0, 2),
        ([lookup(-2, 0, 2), fetch(0, 10, 2)], 0, 0),
    ],
    ids=["queued", "committed", "processed late", "reset", "rewind", "reader with the same client ID"],
)
def test_group_view_shows_the_skips_and_repeats_of_the_result(steps, skipped, repeated):
    state, (group,) = page_of([*STARTED, *steps]), evaluate("worked-at-least-once", [*STARTED, *steps]).groups
    shown = tuple((state.get(f"{key}/orders-0/billing") or {}).get("total", 0) for key in ("skipped", "repeated"))
    assert shown == (group.skipped, group.repeated) == (skipped, repeated)


def test_pass_without_reports_claims_only_delivery():
    result = evaluate("worked-at-least-once", [*join(-1), lookup(-2, 0), *stored(0, 4), fetch(0, 4), committed(4)])
    assert (result.checks[0].outcome, result.groups[0].processed) == ("holds", 0)
    assert "Group billing fetched every record that it moved past" in terminal_text(result)


def test_reader_with_the_same_client_id_is_not_evidence_for_a_group():
    steps = [*stored(0, 4), *join(-1), lookup(-1, 4), lookup(-2, 0, 2), fetch(0, 4, 2), committed(4)]
    result = evaluate("worked-at-least-once", steps)
    assert (result.checks[0].outcome, result.groups[0].delivered) == ("unknown", 0)


@pytest.mark.parametrize(
    "service",
    [
        [*write(4, 5, "service", acks=0), commit("b1", 5)],
        [("b1", clients.ProduceCompleted("service", "orders", 0, -1, 1, -1, 1, error="MESSAGE_TOO_LARGE"))],
        [("b1", clients.LoginFailed("service", "host", "SASL_AUTHENTICATION_FAILED"))],
    ],
    ids=["acks=0", "rejected", "no login"],
)
def test_feeder_records_are_not_evidence_for_a_service(service):
    steps = [*stored(0, 4), *service]
    outcomes = [evaluate("no-lost-acks", steps, client=one).checks[0].outcome for one in ("", "service", "shop")]
    assert outcomes == ["unknown", "unknown", "holds"]


def test_scope_that_an_invariant_does_not_support_is_rejected():
    with pytest.raises(ScenarioError, match="cannot be limited to a group"):
        make_plan({**document(""), "expect": [{"id": "kept", "finally": "no-lost-acks", "group": "billing"}]})


def test_result_names_a_failed_login_and_a_full_disk():
    steps = [
        ("b1", clients.LoginFailed("shop", "host", "ERROR", "bad password")),
        ("b1", DiskFailed("orders", 0, True)),
    ]
    assert evaluate("no-lost-acks", steps).obstacles == (
        "shop could not log in: bad password (at 0.0s)",
        "The disk of b1 was full (at 0.0s)",
    )


def test_exploration_needs_a_record_of_each_workload_in_some_run():
    def trial(**records):
        return Trial(1, "as-expected", None, "", 1, 1, None, records=records, traffic=sum(records.values()))

    assert missing_evidence([trial(p1=0)])
    assert missing_evidence([trial(p1=3, r1=0)]).startswith("r1")
    assert not missing_evidence([trial(p1=3, r1=0), trial(p1=0, r1=2)])


@pytest.mark.parametrize("name", ["worked-at-least-once", "worked-at-most-once"])
@pytest.mark.parametrize(
    "steps",
    [[*processed(*range(4, 10)), committed(10)], processed(500), [*processed(10), *stored(10, 11), fetch(4, 11)]],
    ids=["never fetched", "never written", "written later"],
)
def test_report_of_a_record_that_no_client_fetched_is_no_evidence(name, steps):
    result = evaluate(name, [*STARTED, *steps])
    assert (result.checks[0].outcome, result.groups[0].processed) == ("unknown", 4)
    assert "as processed, but no " in result.checks[0].detail


@pytest.mark.parametrize(("member", "outcome"), [("m1", "unknown"), ("m2", "holds")], ids=["running", "new"])
def test_late_start_in_a_topic_that_is_newer_than_its_member_may_be_a_skip(member, outcome):
    def in_new_topic(steps):
        return [(node, replace(event, topic="orders-eu")) for node, event in steps]

    created = [metadata("b1", 1, 0, at=5), role("b1", "leader", 0, 0), *stored(0, 3)]
    assigned = "b1", groups.GroupAssigned("billing", 2, member, ("orders-eu-0",), "app")
    steps = [*STARTED, *in_new_topic(created), assigned, *in_new_topic([join(-1)[1], lookup(-1, 3)])]
    result = evaluate("worked-at-least-once", steps)
    assert (result.checks[0].outcome, result.groups[0].before_subscription) == (outcome, 3)


@pytest.mark.thorough
def test_probe_record_is_not_pending_where_brokers_are_not_traced():
    plan = make_plan(document("clients: {p1: {produce: orders, rate: 10/s}, w1: {consume: orders, group: g}}"))
    trace = run_in_simulation(plan, 1, "").trace
    assert any(getattr(one.event, "value", "") == "fencepost-probe-orders-0" for one in trace)
    setting = Setting(clients={"w1": ClientSetting(group="g")})
    consumption = account_for_workloads(Evidence(0, setting=setting), check_history(history_of(trace), setting))
    assert [(one.records.processed > 0, one.records.pending) for one in consumption] == [(True, 0)]


@pytest.mark.thorough
def test_write_to_a_deleted_topic_keeps_its_name_and_overtakes_nothing():
    scenario = {
        "lab": "v2",
        "name": "deleted",
        "duration": "4s",
        "cluster": {"controllers": 1, "profile": "fast", "topics": {"orders": {"replication-factor": 3}}},
        "clients": {"shop": {"produce": "orders", "rate": "5/s"}},
        "steps": [{"id": "delete", "at": "1s", "delete-topic": {"topic": "orders"}}],
    }
    run = run_in_simulation(make_plan(scenario), 1, "")
    rejections = [one.event for one in run.trace if isinstance(one.event, clients.ProduceCompleted)]
    assert {one.topic for one in rejections if one.error == "UNKNOWN_TOPIC_ID"} == {"orders"}
    assert [one.topic for one in run.result.records] == ["orders"]
    assert "nonmonotonic-send" not in [one.name for one in run.result.anomalies]


TWO_READERS = [
    *(("b1", clients.ClientConnected("app", number, "127.0.0.1")) for number in (1, 2)),
    *join(0),
    *stored(0, 10),
    *(fetch(first, first + 2, connection) for first in (0, 2) for connection in (1, 2)),
]


@pytest.mark.parametrize(
    ("steps", "outcome", "causes"),
    [
        ([fetch(4, 10, 2), committed(10)], "unknown", []),
        ([*processed(0, 1, 2, 3), fetch(8, 10, 2)], "unknown", []),
        ([fetch(4, 10), *processed(*range(10)), committed(10)], "holds", []),
        ([fetch(4, 10, 2), *processed(0, 1, 2, 3), committed(10)], "violated", ["unknown"]),
    ],
    ids=["one fetches the rest", "one seeks", "all processed", "committed without processing"],
)
def test_fetches_of_two_readers_that_look_alike_are_no_evidence(steps, outcome, causes):
    result = evaluate("worked-at-least-once", [*TWO_READERS, *steps])
    assert (result.checks[0].outcome, [one.cause for one in result.anomalies]) == (outcome, causes)


CONNECTED = TWO_READERS[:2]
SNAPSHOT = [*CONNECTED, ("b1", groups.GroupAssigned("billing", 1, "m1", ("orders-0",))), *stored(0, 10)]


@pytest.mark.parametrize(
    ("steps", "outcome"),
    [([fetch(4, 10, 2), lookup(-1, 10)], "unknown"), ([CLOSED, fetch(4, 10, 2), lookup(-1, 10, 2)], "holds")],
    ids=["the member goes to the end", "the member has reconnected"],
)
def test_reader_that_continues_at_the_position_of_a_live_member_is_no_evidence(steps, outcome):
    begun = [*CONNECTED, *join(0), *stored(0, 10), fetch(0, 4), committed(4)]
    assert evaluate("worked-at-least-once", [*begun, *steps, committed(10)]).checks[0].outcome == outcome


@pytest.mark.parametrize(
    ("steps", "again"),
    [
        ([fetch(0, 2), fetch(0, 2, 2), committed(2), fetch(2, 4)], 0),
        ([fetch(0, 2), committed(2), fetch(2, 4), fetch(2, 4, 2)], 0),
        ([fetch(0, 2), fetch(2, 4, 2), fetch(2, 4), committed(4), fetch(4, 6)], 0),
        ([fetch(0, 2), fetch(6, 7, 2), fetch(2, 3), fetch(7, 8, 2), committed(3), fetch(8, 9, 2)], 0),
        ([fetch(0, 2), committed(2), fetch(2, 6), fetch(3, 6)], 3),
        ([fetch(0, 2), committed(2), fetch(2, 6), *join(2, "m2"), fetch(2, 6, 2)], 4),
    ],
    ids=["before a commit", "after a commit", "in step", "far apart", "own seek", "rebalance"],
)
def test_page_does_not_show_the_fetches_of_two_readers_as_one_groups_repeats(steps, again):
    page = page_of([*SNAPSHOT, *steps])
    assert (page.get("repeated/orders-0/billing") or {"total": 0})["total"] == again
    assert not page.get("skipped/orders-0/billing")


def test_page_does_not_call_a_member_joining_that_had_its_partitions_before_tracing_began():
    stable = "b1", groups.GroupStateChanged("billing", "Stable", 1, ("Zx81kQ7w",), "")
    page = page_of([stable, ("b1", groups.ConsumerAssigned("billing", "Zx81kQ7w", 1, ("orders-0",)))])
    assert [one["label"] for one in page["group/billing/roster"]] == ["member Zx81kQ"]


def test_reset_to_the_end_of_a_former_members_fetches_skips_what_it_had_not_processed():
    steps = [*STARTED, fetch(4, 10), EXPIRED, *join(-1, "m2"), lookup(-1, 10, 2)]
    result = evaluate("worked-at-least-once", steps)
    assert (result.groups[0].skipped, [one.cause for one in result.anomalies]) == (6, ["offset-expired"])


@pytest.mark.parametrize(("client", "outcome"), [("shop", "violated"), (PROBE, "holds")])
def test_probe_record_is_no_second_value_at_an_offset(client, outcome):
    steps = [*write(0, 1), *FAILOVER, *write(0, 1, client, node="b2", epoch=1), commit("b2", 1, 1)]
    assert evaluate("single-value-per-offset", steps).checks[0].outcome == outcome


def test_story_of_a_copy_omits_a_lost_record_at_its_offset():
    tea = {"value": "tea", "first_record": 9}
    steps = [*write(0, 1, **tea), append("b2", "follower", 0, 0), *write(1, 2, "feeder", acks=0)]
    steps += [metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 1)]
    steps += [*write(1, 2, node="b2", epoch=1, **tea), commit("b2", 2, 1)]
    entries = evaluate("no-duplicates", steps).history.entries
    assert [one.text for one in entries if one.kind in ("appended", "elected", "overwritten")] == [
        "b1 appends it at offset 0 as leader (leader epoch 0)",
        "b2 appends it at offset 1 as leader (leader epoch 1)",
    ]


def test_partition_has_no_leader_once_the_log_of_its_leader_fails():
    steps = [*stored(0, 1), role("b1", "offline", 0, 1), commit("b3", 0, what="follower"), *FAILOVER]
    state = ClusterState(setting=SETTING)
    for time_us, (node, event) in enumerate([*BEGUN, *steps]):
        state.apply(Traced(time_us, node, event))
    assert state.leader_gaps.total_us(100) == 2


@pytest.mark.parametrize(
    ("steps", "summary"),
    [
        (processed(2, 3), "2 records that a group processed again"),
        (processed(2, 3, 3), "3 repeats of 2 records that a group processed again"),
        (
            [step for first in (10, 11, 12) for step in write(first, first + 1, value="tea", first_record=9)],
            "2 copies of 1 record stored again",
        ),
    ],
)
def test_record_that_is_repeated_several_times_is_one_record(steps, summary):
    (anomaly,) = evaluate("no-duplicates", [*STARTED, *steps]).anomalies
    assert anomaly.sentence.startswith(f"{summary}: permitted")


@pytest.mark.parametrize(("is_stored", "outcome"), [(True, "holds"), (False, "violated")])
def test_late_retry_is_in_order_if_its_first_attempt_is_stored(is_stored, outcome):
    tea = {"first_record": 9, "first_timestamp": 5}
    first = write(0, 1, checksum=7, connection=1, **tea) if is_stored else write(0, 1, "feeder")
    retry = "shop", "orders", 0, -1, 1, -1, 1, 7
    rejected = "b1", clients.ProduceCompleted(*retry, error="NOT_ENOUGH_REPLICAS", connection=2, **tea)
    steps = [*first, rejected, *write(1, 2, connection=2, first_record=8, first_timestamp=6)]
    steps += [*write(2, 3, checksum=7, connection=2, **tea), commit("b1", 3)]
    assert evaluate("per-partition-order", steps, client="shop").checks[0].outcome == outcome


def test_batch_that_a_leader_takes_for_a_retry_of_another_producers_is_lost():
    """The coordinator has lost the latest producer epoch, and gives it to a new producer."""
    kept = [append("b2", "follower", 0, 1), metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 2)]
    response = clients.ProduceCompleted("shop", "orders", 0, 0, 2, 0, 1, 99, duplicate=True, producer_id=0)
    steps = [*OPEN, transaction("PrepareCommit"), *kept, transaction("Empty"), transaction("Ongoing"), ("b2", response)]
    steps += [transaction("PrepareCommit"), *marker(2, is_commit=True)]
    result = evaluate("no-lost-acks", steps)
    assert (result.checks[0].outcome, str(result.records[0])) == ("violated", "orders: 2 stored, 2 lost")
    assert lost_on_page(steps) == 2


def test_discarded_batch_is_not_part_of_the_next_producers_transaction():
    kept = [append("b2", "follower", 0, 1), metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 2)]
    response = clients.ProduceCompleted("shop", "orders", 0, 0, 2, 0, 1, 99, duplicate=True, producer_id=0)
    confirmed = "b2", transactions.TransactionAcknowledged("shop", 0, True, 0)
    steps = [*OPEN, transaction("PrepareCommit"), *kept, transaction("Empty"), ("b2", response), transaction("Empty")]
    steps += [transaction("Ongoing"), transaction("PrepareCommit"), confirmed, *marker(2, is_commit=True)]
    assert str(evaluate("no-lost-acks", steps).records[0]) == "orders: 2 stored, 2 aborted, 0 lost"


MARKER_LOST = [
    transaction("PrepareCommit"),
    append("b1", "leader", 2, 2),
    ("b1", transactions.TransactionEnded("orders", 0, 2, 0, 0, True, 0)),
    commit("b1", 3),
    append("b2", "follower", 0, 1),
    metadata("b2", 2, 1, (2,), at=2),
    role("b2", "leader", 1, 2),
]


@pytest.mark.parametrize("is_aborted", [False, True], ids=["never ended", "aborted instead"])
@pytest.mark.parametrize("is_workload", [False, True], ids=["observed", "workload"])
def test_deletion_does_not_excuse_records_whose_commit_marker_was_lost(is_workload, is_aborted):
    sent = [("shop", RecordSent("orders", 0, f"v{offset}")) for offset in (0, 1) if is_workload]
    acked = [("shop", RecordAcknowledged("orders", 0, f"v{offset}", offset)) for offset in (0, 1) if is_workload]
    aborted = [transaction("Ongoing"), transaction("PrepareAbort"), *marker(2, is_commit=False)] * is_aborted
    steps = [*BEGUN, *sent, *OPEN, *MARKER_LOST[:4], *acked, *MARKER_LOST[4:], *aborted]
    steps += [("b2", LogStartMoved("orders", 0, "leader", 2, "delete-records")), ("lab", PhaseBegan("read-back"))]
    setting = dataclasses.replace(SETTING, clients={"shop": ClientSetting(transactional=True)} if is_workload else {})
    assert check_invariant("no-lost-acks", steps, setting).count == 2


def test_live_check_does_not_pass_while_a_commit_marker_is_missing():
    assert evaluate("no-lost-acks", [*OPEN, *MARKER_LOST]).checks[0].outcome == "unknown"


OUT_OF_RANGE = "b1", clients.RequestFailed("app", "Fetch", "OFFSET_OUT_OF_RANGE")


def test_reset_is_recognized_although_the_log_has_grown_back_to_the_rejected_position():
    steps = [*STARTED, fetch(4, 10), *processed(*range(4, 10)), committed(10), append("b2", "follower", 0, 7)]
    steps += [metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 8), OUT_OF_RANGE]
    steps += [*write(8, 13, node="b2", epoch=1), commit("b2", 13, 1), lookup(-1, 13, node="b2")]
    (group,) = evaluate("worked-at-least-once", steps).groups
    assert (group.skipped, group.pending) == (5, 0)


@pytest.mark.parametrize("later", [lookup(-2, 0, node="b2"), lookup(-1, 12, node="b2")], ids=["earliest", "latest"])
def test_lookup_after_a_reset_is_no_second_reset(later):
    steps = [*STARTED, fetch(4, 10), *processed(*range(4, 10)), committed(10), append("b2", "follower", 0, 7)]
    steps += [metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 8), OUT_OF_RANGE]
    steps += [*write(8, 9, node="b2", epoch=1), commit("b2", 9, 1), lookup(-1, 9, node="b2")]
    steps += [*write(9, 12, node="b2", epoch=1), commit("b2", 12, 1), later]
    (group,) = evaluate("worked-at-least-once", steps).groups
    assert (group.skipped, group.pending) == (1, 3)


def test_old_rejection_does_not_turn_a_lookup_into_a_reset():
    steps = [*stored(0, 5), OUT_OF_RANGE, *stored(5, 10), *join(10), *stored(10, 15), lookup(-1, 15)]
    assert evaluate("worked-at-least-once", steps).groups[0].skipped == 0


def test_rejected_resumption_does_not_undo_a_reset():
    deleted = "b1", LogStartMoved("orders", 0, "leader", 6, "delete-records")
    steps = [*STARTED, deleted, OUT_OF_RANGE, lookup(-1, 10), *join(4, "m2"), OUT_OF_RANGE]
    (group,) = evaluate("worked-at-least-once", steps).groups
    assert (group.skipped, group.pending) == (6, 0)


@pytest.mark.parametrize(("connection", "outcome"), [(1, "violated"), (2, "unknown")], ids=["connected", "reconnected"])
def test_record_ahead_of_a_resend_may_have_failed_while_its_producer_was_disconnected(connection, outcome):
    def sent(offset, record):
        return write(offset, offset + 1, connection=connection, first_record=record, first_timestamp=10 + offset)

    tea = {"connection": connection, "first_record": 9, "first_timestamp": 5}
    rejected = "b1", clients.ProduceCompleted("shop", "orders", 0, -1, 1, -1, 1, 77, error="NOT_ENOUGH_REPLICAS", **tea)
    steps = [*write(0, 1, connection=1, first_record=7, first_timestamp=1), rejected, *sent(1, 8), *sent(2, 9)]
    assert evaluate("per-partition-order", [*steps, commit("b1", 3)], client="shop").checks[0].outcome == outcome


HELD = "lab", StepFired("delay", "hold", ("shop -> b1",))


@pytest.mark.parametrize(
    "trouble",
    [HELD, ("b2", clients.ProduceCompleted("shop", "orders", 0, -1, 1, -1, 1, 7, error="NOT_LEADER_OR_FOLLOWER"))],
    ids=["fault", "rejected attempt"],
)
@pytest.mark.parametrize(
    ("host", "is_in_use", "outcome"),
    [("shop", False, "unknown"), ("shop", True, "holds"), ("other", False, "holds")],
    ids=["abandoned connection", "two producers on one host", "two hosts"],
)
def test_request_on_an_older_connection_may_have_been_overtaken(host, is_in_use, outcome, trouble):
    steps = [(node, clients.ClientConnected("shop", 0, "shop")) for node in ("b2", "b1")]
    steps += [trouble, ("b1", clients.ClientConnected("shop", 1, host))]
    steps += write(0, 1, connection=1, first_record=8, first_timestamp=6)
    steps += write(1, 2, checksum=7, first_record=9, first_timestamp=5)
    steps += write(2, 3, first_record=7, first_timestamp=3005) if is_in_use else write(2, 3, "feeder")
    result = evaluate("per-partition-order", [*steps, commit("b1", 3)], client="shop")
    assert result.checks[0].outcome == outcome


@pytest.mark.parametrize(
    ("faults", "timestamp", "outcome"),
    [([HELD], 5, "unknown"), ([HELD], 6, "unknown"), ([HELD], 7, "holds"), ([], 5, "holds")],
    ids=["older", "same millisecond", "newer", "no fault"],
)
def test_request_is_only_delayed_by_a_fault_and_is_no_newer_than_its_overtaker(faults, timestamp, outcome):
    steps = [*(("b1", clients.ClientConnected("shop", number, "shop")) for number in (0, 1)), *faults]
    steps += write(0, 1, connection=1, first_record=8, first_timestamp=6)
    steps += write(1, 2, first_record=9, first_timestamp=timestamp)
    assert evaluate("per-partition-order", [*steps, commit("b1", 2)], client="shop").checks[0].outcome == outcome


def test_burst_that_continues_at_a_new_leader_is_in_order():
    steps = [*((node, clients.ClientConnected("shop", 0, "shop")) for node in ("b1", "b2")), HELD]
    steps += [*write(0, 1, first_record=8, first_timestamp=6), commit("b1", 1), append("b2", "follower", 0, 0)]
    steps += [metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 1)]
    steps += [*write(1, 2, node="b2", epoch=1, first_record=9, first_timestamp=6), commit("b2", 2, 1)]
    assert evaluate("per-partition-order", steps, client="shop").checks[0].outcome == "holds"


def moved_without_offset(hosts):
    """The offset expires, and connection 2 gets the partition. The former owner fetches once more, on connection 3."""
    connected = [("b1", clients.ClientConnected("app", number, hosts[number == 2])) for number in range(4)]
    stable = "b1", groups.GroupStateChanged("billing", state="Stable", generation=1, members=("m2",), leader="m2")
    (node, assigned), offset = join(-1, "m2")
    moved = [EXPIRED, stable, (node, replace(assigned, connection=2)), offset]
    return [*connected, *STARTED, *moved, fetch(4, 5, 3), *processed(4)]


TWO_HOSTS, ONE_HOST, ADDRESSES = ("billing-1", "billing-2"), ("billing", "billing"), ("10.0.0.1", "10.0.0.2")


@pytest.mark.parametrize("hosts", [TWO_HOSTS, ONE_HOST, ADDRESSES])
def test_fetch_of_a_former_owner_does_not_turn_a_reset_into_a_seek(hosts):
    steps = [*moved_without_offset(hosts), lookup(-2, 0, 2), fetch(0, 4, 2), *processed(0)]
    assert [one.cause for one in evaluate("worked-at-most-once", steps).anomalies] == ["offset-expired"]


@pytest.mark.parametrize(
    ("hosts", "connection", "outcome"),
    [(TWO_HOSTS, 2, "violated"), (ONE_HOST, 2, "unknown"), (ADDRESSES, 2, "unknown"), (TWO_HOSTS, 3, "holds")],
    ids=["two hosts", "one host", "addresses", "the former owner measures the lag"],
)
def test_fetch_of_a_former_owner_does_not_hide_a_reset_to_the_end(hosts, connection, outcome):
    steps = [*moved_without_offset(hosts), lookup(-1, 10, connection)]
    assert evaluate("worked-at-least-once", steps).checks[0].outcome == outcome


@pytest.mark.parametrize(
    ("steps", "cause", "outcome"),
    [
        ([], "offset-expired", "unknown"),
        (processed(4), "seek", "holds"),
        ([committed(5), *processed(4)], "seek", "holds"),
        ([fetch(5, 6, 2), *processed(4, 5)], "seek", "holds"),
    ],
    ids=["in flight", "processed", "committed", "continued"],
)
def test_reset_may_wait_behind_an_unused_fetch_from_the_earlier_position(steps, cause, outcome):
    steps = [*STARTED, EXPIRED, *join(-1, "m2"), fetch(4, 5, 2), *steps]
    result = evaluate("worked-at-most-once", [*steps, lookup(-2, 0, 2), fetch(0, 4, 2), *processed(0)])
    assert [one.cause for one in result.anomalies] == [cause]
    assert evaluate("worked-at-least-once", [*steps, lookup(-1, 10, 2)]).checks[0].outcome == outcome


def test_lookup_between_a_fetch_and_its_processing_is_no_reset():
    steps = [*STARTED, EXPIRED, *join(-1, "m2"), fetch(4, 5, 2), lookup(-2, 0, 2), *processed(4)]
    result = evaluate("worked-at-most-once", [*steps, lookup(-2, 0, 2), fetch(0, 4, 2), *processed(0)])
    assert [one.cause for one in result.anomalies] == ["seek"]


@pytest.mark.parametrize(("last", "skipped"), [(fetch(11, 12), 0), (fetch(13, 14), 2)], ids=["continues", "seeks"])
@pytest.mark.parametrize("earlier", [[*join(-1), lookup(-2, 0)], [*join(4), fetch(4, 5)]], ids=["reset", "resumed"])
def test_page_shows_no_skip_for_the_fetches_that_its_snapshot_omits(earlier, last, skipped):
    frames = Frames()
    started = [(f"b{number}", NodeStarted(number, ("broker",))) for number in (1, 2, 3)]
    frames.take(Traced(0, *step) for step in [*started, *BEGUN, *stored(0, 10), *earlier, fetch(9, 10)])
    steps = [*stored(10, 14), fetch(10, 11), committed(11), last]
    frames.take(Traced(time_us, *step) for time_us, step in enumerate(steps, 1))
    assert (frames.state.get("skipped/orders-0/billing") or {"total": 0})["total"] == skipped


@pytest.mark.parametrize(("policy", "skipped"), [("delete", 4), ("compact", 2)])
def test_page_shows_no_skip_for_records_that_compaction_may_have_removed(policy, skipped):
    configured = "b1", NodeConfigured((f"log.cleanup.policy={policy}",))
    compacted = "b1", CompactionBegan("orders", 0, 0, 6)
    page = page_of([configured, *STARTED, compacted, fetch(8, 10), *processed(8, 9), committed(10)])
    assert page["skipped/orders-0/billing"]["total"] == skipped


def test_records_after_a_commit_that_has_left_the_log_are_not_called_pending():
    steps = [("lab", ClientFaulted("app", "killed")), ("b1", LogStartMoved("orders", 0, "leader", 6, "delete-records"))]
    (group,) = evaluate("worked-at-least-once", [*STARTED, *steps]).groups
    assert (group.skipped, group.pending, group.unknown) == (2, 0, 4)


def test_reset_is_where_the_consumer_fetches_although_it_looked_up_the_end_first():
    deleted = "b1", LogStartMoved("orders", 0, "leader", 6, "delete-records")
    steps = [*STARTED, deleted, OUT_OF_RANGE, lookup(-1, 10), lookup(-2, 6), fetch(6, 10), *processed(6, 7, 8, 9)]
    (skip,) = (one for one in evaluate("worked-at-least-once", steps).anomalies if one.name == "group-skip")
    assert "resumed orders-0 at offset 6 " in skip.event


@pytest.mark.parametrize(
    "reader",
    [
        [fetch(4, 10, 2)],
        [fetch(0, 10, 2)],
        [lookup(-2, 0, 2), fetch(0, 10, 2)],
        [lookup(-1, 4, 2), fetch(4, 10, 2)],
    ],
    ids=["from the group's position", "from offset 0", "from the earliest offset", "from the latest offset"],
)
def test_reader_with_the_same_client_id_does_not_make_skipped_records_look_delivered(reader):
    steps = [*join(-1), lookup(-2, 0), *stored(0, 4), fetch(0, 4), committed(4), *stored(4, 10), *reader]
    result = evaluate("worked-at-least-once", [*steps, *stored(10, 12), fetch(10, 12), committed(12)])
    assert result.checks[0].outcome != "holds"
