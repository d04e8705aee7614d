"""Frames describe each state change, so that a viewer needs no cluster model of its own."""

import json

import pytest
from tests.analysis.cluster.frame_story import Story

from fencepost.analysis.clients.client_values import assigned
from fencepost.analysis.views.frames import Frames, model_for_frames, read_trace
from fencepost.base.trace.clients import (
    ClientConnected,
    ClientDisconnected,
    LoginFailed,
    ProduceAppended,
    ProduceCompleted,
    RecordsFetched,
    RequestFailed,
)
from fencepost.base.trace.events import (
    BatchAppended,
    ControllerActivated,
    FollowerProgressed,
    HighWatermarkAdvanced,
    LogFlushed,
    LogTruncated,
    NodeFaulted,
    NodeStarted,
    RecordAcknowledged,
    RecordConsumed,
    RecordSent,
    SegmentRolled,
    StepEnded,
    StepFired,
    TopicConfigApplied,
    TopicDeleted,
    Traced,
)
from fencepost.base.trace.groups import (
    ConsumerAssigned,
    ConsumerReported,
    GroupAssigned,
    GroupStateChanged,
    JoinRequested,
    TxnOffsetResolved,
)
from fencepost.base.trace.shares import ShareStateReset
from fencepost.base.trace.transactions import TransactionEnded


def replicated():
    """b1 leads; record 0 is on all replicas, record 1 on b1 alone; both are acknowledged."""
    story = Story()
    story.metadata(1, 0, [1, 2, 3], 10)
    story.role("b1", "leader", 0)
    for node in ("b2", "b3"):
        story.role(node, "follower", 0)
    for node, role in (("b1", "leader"), ("b2", "follower"), ("b3", "follower")):
        story.append(node, role, 0, 0)
    story.acknowledge(0)
    story.append("b1", "leader", 1, 0)
    story.acknowledge(1)
    return story


def test_acknowledged_record_on_single_replica_is_flagged_before_it_is_lost():
    story = replicated()
    assert story["replica/orders-0/b1/only"] == [1, 2, 1]
    assert story["partition/orders-0/alone"] == 1
    assert story["partition/orders-0/waits"] == ["b2", "b3"]
    story.emit("lab", NodeFaulted("b1", "killed"))
    assert story["partition/orders-0/leader"] is None
    assert "1 acknowledged record is on no other replica" in story["partition/orders-0/headline"][0]


def test_acknowledged_record_missing_from_leader_counts_as_lost():
    story = replicated()
    story.emit("lab", NodeFaulted("b1", "killed"))
    story.metadata(2, 1, [2, 3], 11)
    step = story.role("b2", "leader", 1, end=1)
    assert story["partition/orders-0/lost"] == [[1, 2, 0, 1]]
    assert [mark.kind for mark in step.marks] == ["election", "loss"]
    assert story["replica/orders-0/b1/doomed"] == [1, 2]
    story.emit("b1", NodeStarted(1, ("broker",)))
    cut = story.emit("b1", LogTruncated("orders", 0, 2, 1, 1))
    assert story["replica/orders-0/b1/cut"] == [1, 2, 0, "truncation"]
    assert ("orders-0", 1, 2, 0, "", "remove") in cut.records
    assert (cut.text, cut.tone) == ("b1 truncates orders-0@1", "bad")


def test_late_acknowledgement_by_deposed_leader_counts_as_lost():
    story = replicated()
    story.append("b1", "leader", 2, 0)
    story.metadata(2, 1, [2, 3], 11)
    story.role("b2", "leader", 1, end=1)
    assert story["partition/orders-0/lost"] == [[1, 2, 0, 1]]
    story.acknowledge(2)
    assert story["partition/orders-0/lost"] == [[1, 3, 0, 2]]


def test_high_watermark_waits_for_lagging_replicas():
    story = replicated()
    for follower in (2, 3):
        story.emit("b1", FollowerProgressed("orders", 0, follower, 1, 0))
    story.emit("b1", HighWatermarkAdvanced("orders", 0, "leader", 1, 0))
    story.emit("b1", FollowerProgressed("orders", 0, 2, 2, 0))
    assert story["partition/orders-0/waits"] == ["b3"]


def test_headline_shows_leader_waiting_for_followers_that_do_not_fetch():
    story = replicated()
    story.emit("p1", RecordSent("orders", 0, "p1-2"), after_us=500_000)
    assert "are in sync" in story["partition/orders-0/headline"][0]
    story.emit("p1", RecordSent("orders", 0, "p1-3"), after_us=1_100_000)
    assert "waiting for b2 and b3 for 1 s" in story["partition/orders-0/headline"][0]


def test_truncation_lowers_the_flushed_offset():
    story = replicated()
    story.emit("b1", LogFlushed("orders", 0, 2))
    story.emit("b1", LogTruncated("orders", 0, 2, 1, 1))
    assert story["replica/orders-0/b1/flushed"] == 1


def test_fault_is_active_until_healed_and_wait_step_is_never_active():
    story = Story()
    story.emit("lab", StepFired("lag", "slow", ("b1",)))
    since_us = story.now_us
    story.emit("lab", StepFired("elected", "when", ()))
    assert story["faults"] == [["lag", "slow", ["b1"], since_us, [], [], "slow b1"]]
    story.emit("lab", StepEnded("lag", "healed"))
    assert story["faults"] == []


def test_headline_reports_isr_below_minimum():
    story = replicated()
    story.emit("c1", ControllerActivated(1))
    story.emit("c1", TopicConfigApplied("orders", ("min.insync.replicas=2",), 11))
    assert story["partition/orders-0/min-isr"] == 2
    story.metadata(1, 0, [1], 12)
    assert "1 replica in sync, min.insync.replicas is 2" in story["partition/orders-0/headline"][0]


def test_deleted_topic_is_removed_from_state():
    story = replicated()
    story.emit("b2", TopicDeleted("orders", 20))
    left = {key: value for key, value in story.steps.state.items() if "orders-0" in key and value is not None}
    assert left == {}
    assert story["partitions"] == []


def test_changes_can_be_applied_and_undone():
    story, state, undone = replicated(), {}, []
    for step in story.frames:
        undone.append({key: state.get(key) for key in step.changes})
        state.update(step.changes)
    assert state == story.steps.state
    for before in reversed(undone):
        state.update(before)
    assert not any(state.values())


def test_simultaneous_events_on_one_node_are_merged_into_one_frame():
    appended = [Traced(5, "b1", BatchAppended("orders", 0, "leader", offset, offset, 0)) for offset in (0, 1, 2)]
    (step,) = Frames().take(appended)
    assert step.text == "b1 appends orders-0@0–2"


def test_messages_are_inferred_from_their_arrival():
    story = replicated()
    story.frames.clear()
    story.emit("p1", RecordSent("orders", 0, "p1-2"))
    story.append("b1", "leader", 2, 0)
    story.append("b2", "follower", 2, 0)
    story.emit("p1", RecordAcknowledged("orders", 0, "p1-2", 2))
    sent = [message for step in story.frames for message in step.messages]
    assert [(one.source, one.target, one.kind) for one in sent] == [
        ("b1", "b2", "records"),
        ("p1", "b1", "record"),
        ("b1", "p1", "ack"),
    ]
    assert all(one.left_us < one.arrived_us for one in sent)


def test_saved_trace_gives_same_frames_as_live_trace():
    events = [
        Traced(1, "b1", NodeStarted(1, ("broker",))),
        Traced(2, "b1", BatchAppended("orders", 0, "leader", 0, 4, 0)),
        Traced(3, "p1", RecordAcknowledged("orders", 0, "<b>\u2028", 4)),
    ]
    lines = [json.dumps(traced.to_json()) for traced in events] + ['{"t":4,"node":"b1","kind":"Forgotten"}']
    live, kept = Frames(), Frames()
    assert [step.to_json() for one in events for step in live.take([one])] == [
        step.to_json() for step in kept.take(read_trace(lines))
    ]


@pytest.mark.parametrize(
    "event",
    [
        RecordSent("gone", 0, "p1-0"),
        RecordAcknowledged("gone", 0, "p1-0", 3),
        RecordConsumed("gone", 0, 3, "p1-0"),
        SegmentRolled("gone", 0, (0, 4)),
        TxnOffsetResolved("g", "gone", 0, 3, 7, is_commit=False),
        ShareStateReset("g", "gone", "id", 0),
        ClientDisconnected("stranger", 1),
    ],
    ids=lambda event: event.kind,
)
def test_frames_add_nothing_to_the_model_that_checks_would_see(event):
    def entities(model):
        model.apply(Traced(1, "b1", event))
        state, cursors = model.state, model.ledger.reads.cursors
        return [list(one) for one in (state.partitions, state.groups, state.observed, *cursors.values())]

    followed = model_for_frames({})
    Frames(followed)
    assert entities(followed) == entities(model_for_frames({}))


def test_headline_promises_no_failover_without_controller_quorum():
    story = replicated()
    for number in (1, 2, 3):
        story.emit(f"c{number}", NodeStarted(100 + number, ("controller",)))
    story.emit("c1", ControllerActivated(1))
    story.emit("lab", NodeFaulted("b1", "killed"))
    assert "b2 or b3 can take over" in story["partition/orders-0/headline"][1]
    for name in ("c2", "c3"):
        story.emit("lab", NodeFaulted(name, "killed"))
    assert "No new leader can be elected" in story["partition/orders-0/headline"][1]
    assert story["health"] == {"offline": 1}


def test_a_power_loss_is_not_blamed_on_acks():
    story = replicated()
    story.emit("lab", NodeFaulted("b1", "powered-off"))
    story.emit("b1", NodeStarted(1, ("broker",)))
    assert story["health"] == {"offline": 1}, "the broker is running and still elected, but not serving yet"
    story.metadata(1, 1, [1], 11)
    story.role("b1", "leader", 1, end=0)
    text, detail, tone, _ = story["partition/orders-0/headline"]
    assert "2 acknowledged records are lost" in text and tone == "loss"
    assert "not synced" in detail and "acks" not in detail


def test_note_step_is_shown_by_its_text():
    frame = Story().emit("lab", StepFired("waiting", "note", (), note="The ISR has shrunk"))
    assert frame.text == "waiting: The ISR has shrunk"


def test_a_network_partition_of_an_earlier_release_has_sides():
    story = Story()
    story.emit("lab", StepFired("split", "partition", ("cut:b1", "main:b2", "main:b3")))
    cuts = [[["b1"], ["b2", "b3"], []], [["b2", "b3"], ["b1"], []]]
    assert story["faults"][0][4:] == [[["b1"], ["b2", "b3"]], cuts, "partition b1 | b2, b3"]


def test_external_client_state_has_connections_errors_retries_and_losses():
    story = replicated()
    story.emit("b1", ClientConnected("shop", 1))
    for offset in (2, 3):
        story.append("b1", "leader", offset, 0)
        frame = story.emit("b1", ProduceAppended("shop", "orders", 0, offset, 1, 0, 1, checksum=7), after_us=50_000)
    assert frame.records[0][-1]["repeats"]["offset"] == 2
    story.emit("b1", ProduceCompleted("shop", "orders", 0, 3, 1, 0, 1, checksum=7))
    story.emit("b1", RequestFailed("shop", "Produce", "NOT_ENOUGH_REPLICAS"))
    story.emit("b1", RequestFailed("shop", "JoinGroup", "MEMBER_ID_REQUIRED"))
    assert [story[f"client/shop/{key}"] for key in ("brokers", "acked", "external")] == [["b1"], 1, True]
    assert story["client/shop/error"]["name"] == "NOT_ENOUGH_REPLICAS"
    story.emit("lab", NodeFaulted("b1", "killed"))
    story.metadata(2, 1, [2, 3], 11)
    story.role("b2", "leader", 1, end=1)
    assert story["client/shop/brokers"] == []
    assert [3, 4, 0, 1] in story["partition/orders-0/lost"]


def test_merged_batches_without_a_checksum_are_not_copies_of_each_other():
    story = replicated()
    for offset in (2, 3):
        story.append("b1", "leader", offset, 0)
        merged = ProduceAppended("shop", "orders", 0, offset, 1, 0, 1, value=f"order-{offset}", first_record=offset)
        frame = story.emit("b1", merged, after_us=50_000)
    assert "repeats" not in frame.records[0][-1]


def join(story, group, client):
    story.emit("b1", ClientConnected(client, 1))
    story.emit("b1", GroupStateChanged(group, "Stable", 1, ("m",), "m"))
    story.emit("b1", GroupAssigned(group, 1, "m", ("orders-0",), client))


@pytest.mark.parametrize(
    ("offsets", "repeated", "skipped"),
    [([0, 1, 2, 1, 2, 1], 2, 0), ([0, 4], 0, 3), ([0, 4, 1, 2], 0, 1), ([5, 6, 3, 4, 5], 1, 0), ([8, 10], 0, 0)],
    ids=["repeat", "skip", "late-member-fills-the-gap", "rewind-before-the-start", "marker"],
)
def test_repeated_and_skipped_records_of_group_are_counted(offsets, repeated, skipped):
    story = replicated()
    for offset in range(11):
        if offset > 1:
            story.append("b1", "leader", offset, 0)
        batch = ProduceAppended("p1", "orders", 0, offset, 1, 0, 1)
        story.emit("b1", TransactionEnded("orders", 0, 9, 1, 0, True, 0) if offset == 9 else batch)
    join(story, "g", "w1")
    for offset in offsets:
        story.emit("b1", RecordsFetched("w1", "orders", 0, offset, offset, 1, 0, 11, 11))
        story.emit("w1", RecordConsumed("orders", 0, offset, f"p1-{offset}"))
    totals = [(story[f"{key}/orders-0/g"] or {}).get("total", 0) for key in ("repeated", "skipped")]
    assert totals == [repeated, skipped]


def test_two_groups_with_one_client_id_do_not_look_like_repeats():
    story = replicated()
    for connection, group in enumerate("ab"):
        join(story, group, "rdkafka")
        story.emit("b1", RecordsFetched("rdkafka", "orders", 0, 0, 1, 2, 0, 2, 2, connection=connection))
    assert [story[f"{key}/orders-0/{group}"] for key in ("repeated", "cursor") for group in "ab"] == [None, None, 2, 2]


def test_a_transaction_reopens_when_the_new_leader_lacks_its_marker():
    story = replicated()
    story.emit("b1", ProduceAppended("t1", "orders", 0, 0, 1, 0, -1, producer_id=5, transactional_id="tx"))
    story.emit("b1", TransactionEnded("orders", 0, 1, 5, 0, False, 0))
    assert (story["span/orders-0/0"]["outcome"], story["partition/orders-0/unstable"]) == ("aborted", 0)
    story.metadata(2, 1, [2, 3], 11)
    story.role("b2", "leader", 1, end=1)
    assert story["span/orders-0/0"]["outcome"] == "open"
    story.append("b2", "leader", 1, 1)
    story.emit("b2", TransactionEnded("orders", 0, 1, 5, 0, False, 0))
    story.emit("b2", HighWatermarkAdvanced("orders", 0, "leader", 2, 1))
    assert (story["spans/orders-0"], story["partition/orders-0/unstable"]) == (1, None)


def test_trace_without_batches_and_fetches_shows_skips_and_repeats():
    story = replicated()
    for offset in range(2, 8):
        story.append("b1", "leader", offset, 0)
    join(story, "g", "w1")
    for offset in (2, 3, 3, 6):
        story.emit("w1", RecordConsumed("orders", 0, offset, f"p1-{offset}"))
    assert story["repeated/orders-0/g"]["ranges"] == [{"first": 3, "end": 4}]
    assert story["skipped/orders-0/g"]["ranges"] == [{"first": 4, "end": 6}]


def test_failed_login_is_counted_once():
    story = Story()
    for _ in range(2):
        story.emit("b1", LoginFailed("shop", "host", "SASL_AUTHENTICATION_FAILED"))
        story.emit("b1", RequestFailed("shop", "SaslAuthenticate", "SASL_AUTHENTICATION_FAILED"))
    assert story.steps.state["client/shop/error"]["count"] == 2


def test_condition_and_group_view_agree_on_owners_during_a_rebalance():
    story, member = replicated(), "app-00000000-0000-0000-0000-000000000000"

    def owners(group):
        return assigned(story.steps.cluster, group), story.steps.state.get(f"owner/orders-0/{group}") is not None

    for client in ("eager", "modern"):
        story.emit("b1", ClientConnected(client, 1))
    story.emit("b1", GroupStateChanged("eager", "Stable", 1, (member,), member))
    story.emit("b1", GroupAssigned("eager", 1, member, ("orders-0",), "eager"))
    assert owners("eager") == (1, True)
    story.emit("b1", JoinRequested("eager", "eager", 1000, 1000, revoked_by=member))
    assert owners("eager") == (0, False)

    story.emit("b1", GroupStateChanged("modern", "Stable", 1, ("m1",), ""))
    story.emit("b1", ConsumerAssigned("modern", "m1", 1, ("orders-0",), client="modern"))
    story.emit("b1", ConsumerReported("modern", "m1", 1, ("orders-0",)))
    story.emit("b1", ConsumerAssigned("modern", "m1", 1, (), client="modern"))
    assert owners("modern") == (1, True)
    story.emit("b1", ConsumerReported("modern", "m1", 1, ()))
    assert owners("modern") == (0, False)
