"""Condition expressions: their values, the events that change them, and the handling of missing values."""

from __future__ import annotations

import pytest

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import (
    BatchAppended,
    ConsumerPlaced,
    ControllerActivated,
    ControllerResigned,
    HighWatermarkAdvanced,
    NodeFaulted,
    NodeStarted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    RaftRoleChanged,
    RecordAcknowledged,
    RecordConsumed,
    Traced,
    TraceEvent,
)
from fencepost.base.trace.groups import GroupAssigned, GroupStateChanged, OffsetCommitted
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged
from fencepost.lab.selectors import SelectorError
from fencepost.scenario.language.conditions.expressions import Scope, Vocabulary, parse_expression
from fencepost.scenario.language.conditions.sources import Unobserved

IDS = {"b1": 1, "b2": 2, "b3": 3, "c1": 101, "c2": 102}
WORDS = Vocabulary(tuple(IDS), ("p1", "p2"), {"orders": 1})


def view_of(*history: tuple[str, TraceEvent]) -> ClusterState:
    view = ClusterState(IDS, ["b1", "b2", "b3"], ["c1", "c2"], ["p1", "p2"], {"b1": "a"})
    model = TraceModel(view)
    for number, (node, event) in enumerate(history):
        model.apply(Traced(number * 100_000, node, event))
    return view


def metadata(node: str, leader: int, epoch: int, isr: tuple[int, ...], offset: int) -> tuple[str, TraceEvent]:
    return node, PartitionMetadataApplied("orders", 0, leader, epoch, epoch, (1, 2, 3), isr, (3,), offset)


FAILOVER = (
    ("c1", ControllerActivated(4)),
    metadata("c1", 1, 0, (1, 2, 3), 5),
    metadata("b1", 1, 0, (1, 2, 3), 5),
    ("b1", PartitionRoleChanged("orders", 0, "leader", 0, 0, 0)),
    ("b1", BatchAppended("orders", 0, "leader", 0, 9, 0)),
    ("b1", HighWatermarkAdvanced("orders", 0, "leader", 7, 0)),
    metadata("c1", 2, 1, (2, 3), 6),
    ("b2", PartitionRoleChanged("orders", 0, "leader", 1, 8, 0)),
    ("b2", HighWatermarkAdvanced("orders", 0, "leader", 8, 1)),
    ("p1", RecordAcknowledged("orders", 0, "p1-000001", 1)),
    ("b3", RaftRoleChanged(4, "follower", 101)),
)


def is_true(text: str, *history: tuple[str, TraceEvent], **bindings: tuple[str, ...]) -> bool:
    scope = Scope(view_of(*(history or FAILOVER)), bindings, now_us=2_500_000)
    return parse_expression(text, WORDS).is_true(scope)


@pytest.mark.parametrize(
    "text",
    [
        "leader(orders-0) == b2",
        "leader(orders-0) != b1",
        "leader(orders-0) != none",
        "leader(orders-0) in isr(orders-0)",
        "leader(orders-0) in $side",
        "leader(orders-0) != $victim",
        "leader-epoch(orders-0) == 1",
        "isr(orders-0).size == 2",
        "$side.size == 2",
        "elr(orders-0) == b3",
        "preferred(orders-0) == b1",
        "followers(orders-0).size == 2",
        "hw(orders-0) >= 8",
        "leo(orders-0) == 8",
        "active-controller == c1",
        "controller-epoch > 3",
        "zombie-leader(orders-0)",
        "zombie-leader(orders-0) == b1",
        "view(b1).leader(orders-0) == b1",
        "view(b1).hw(orders-0) < view(b1).leo(orders-0)",
        "view(b1).role(orders-0) == view(b2).role(orders-0)",
        "view(b3).active-controller == c1",
        "acked(p1) == 1",
        "acked == 1",
        "rate(acked(p1)) > 0",
        "rate(acked(p2)) == 0",
        "all-partitions-led",
    ],
)
def test_true_condition_evaluates_to_true(text: str) -> None:
    assert is_true(text, side=("b2", "b3"), victim=("b1",))


@pytest.mark.parametrize("text", ["isr-full", "leader(orders-0) == none", "hw(orders-0) > 8", "acked(p2)"])
def test_false_condition_evaluates_to_false(text: str) -> None:
    assert not is_true(text)


@pytest.mark.parametrize(
    "text",
    [
        "leader(orders-0) == b1",
        "leader(orders-0) != b1",
        "leader(orders-0) == $victim",
        "leader(orders-0) != $victim",
        "leader(orders-0) in brokers",
        "hw(orders-0) >= 0",
        "active-controller == c1",
        "zombie-leader(orders-0)",
    ],
)
def test_condition_on_missing_value_is_false(text: str) -> None:
    assert not is_true(text, ("b1", NodeStarted(1, ("broker",))))


def test_missing_value_equals_only_none() -> None:
    nothing = ("b1", NodeStarted(1, ("broker",)))
    assert is_true("leader(orders-0) == none", nothing)
    assert is_true("active-controller == none", nothing)
    assert not is_true("leader(orders-0) != none", nothing)
    assert not is_true("leader(orders-0) == $victim", nothing), "two missing values should not be equal"


def test_killed_leader_is_none_but_paused_leader_remains() -> None:
    assert is_true("leader(orders-0) == none", *FAILOVER, ("lab", NodeFaulted("b2", "killed")))
    assert is_true("leader(orders-0) == b2", *FAILOVER, ("lab", NodeFaulted("b2", "paused")))


def test_controller_is_inactive_after_resignation_or_power_loss() -> None:
    assert is_true("active-controller == none", *FAILOVER, ("c1", ControllerResigned(4)))
    assert is_true("active-controller == none", *FAILOVER, ("lab", NodeFaulted("c1", "powered-off")))
    assert is_true("active-controller == c2", *FAILOVER, ("c2", ControllerActivated(5)), ("c1", ControllerResigned(4)))


def test_metadata_replayed_after_restart_does_not_revert_cluster_state() -> None:
    replayed = (*FAILOVER, ("b1", NodeStarted(1, ("broker",))), metadata("b1", 1, 0, (1, 2, 3), 5))
    assert is_true("leader(orders-0) == b2", *replayed)
    assert is_true("view(b1).leader(orders-0) == b1", *replayed)
    assert not is_true("zombie-leader(orders-0)", *replayed), "a restarted node should not lead yet"


def test_restarted_replica_reports_recovered_high_watermark() -> None:
    view = view_of(
        *FAILOVER, ("b2", NodeStarted(2, ("broker",))), ("b2", PartitionRoleChanged("orders", 0, "leader", 2, 8, 8))
    )
    replica = view.replica("b2", TopicPartition("orders", 0))
    assert replica is not None
    assert (replica.log_end_offset, replica.high_watermark) == (8, 8), (
        "the high watermark should be recovered without new records"
    )


def test_started_node_is_behind_until_it_applies_latest_metadata() -> None:
    assert view_of(*FAILOVER).behind() == (), "b1 and the others have not reported their start"
    started = (("c2", NodeStarted(102, ("controller",))), *FAILOVER)
    assert view_of(*started).behind() == ("c2",)
    assert view_of(*started, metadata("c2", 1, 0, (1, 2, 3), 5)).behind() == ("c2",)
    assert view_of(*started, metadata("c2", 2, 1, (2, 3), 6)).behind() == ()
    assert view_of(*started, ("lab", NodeFaulted("c2", "killed"))).behind() == ()


def test_rate_condition_is_false_until_first_window_is_complete() -> None:
    slow = parse_expression("rate(acked(p1)) < 10", WORDS)
    assert not slow.is_true(Scope(view_of(*FAILOVER), {}, now_us=6_900_000, began_us=5_000_000))
    assert slow.is_true(Scope(view_of(*FAILOVER), {}, now_us=7_000_000, began_us=5_000_000))


def test_expression_lists_the_events_that_can_change_it() -> None:
    assert BatchAppended.kind not in parse_expression("leader(orders-0) == b1", WORDS).kinds
    assert BatchAppended.kind in parse_expression("leo(orders-0) == 1", WORDS).kinds
    assert parse_expression("acked(p1) > 3", WORDS).kinds >= {RecordAcknowledged.kind, ProduceCompleted.kind}
    assert parse_expression("rate(acked(p1)) > 3", WORDS).is_sampled
    assert parse_expression("lost == 0", WORDS).at_end_only
    assert parse_expression("leader(orders-0) in $side.main", WORDS).variables == ("side.main",)


@pytest.mark.parametrize(
    ("text", "expected_error"),
    [
        ("leeder(orders-0) == b1", "did you mean leader"),
        ("leader(order-0) == b1", "did you mean orders"),
        ("leader(orders-0) == b9", "unknown name 'b9'"),
        ("acked(p3) > 1", "unknown client 'p3'"),
        ("rate(leader(orders-0)) > 1", "rate\\(\\) counts"),
        ("view(b1) == b1", "needs a value"),
        ("view(b1).lag(orders-0) == 1", "a node has no 'lag'"),
        ("isr(orders-0).size = 3", "is not understood"),
        ("isr(orders-0", "not closed"),
        ("== 3", "expected a value"),
        ("isr(orders-0) == 3", "compares names with a number: .size counts names"),
        ("zombie-leader(orders-0) == false", "compares names with a number"),
        ("hw(orders-0) != b1", "compares names with a number"),
        ("view(b1).isr(orders-0) < view(b2).isr(orders-0)", "names have no order"),
        ("3 in isr(orders-0)", "compares names with a number"),
    ],
)
def test_invalid_expression_is_rejected_with_reason(text: str, expected_error: str) -> None:
    with pytest.raises(SelectorError, match=expected_error):
        parse_expression(text, WORDS)


@pytest.mark.parametrize(
    "text",
    [
        "group-state(g1) == Stable",
        "group-state(g2) == none",
        "generation(g1) >= 3",
        "txn-state(pay) == Ongoing",
        "lso(orders-0) == 7",
        "lag(orders-0) == 8",
        "lag(p2) == 4",  # offsets 3, 4, 5 and 7; offset 6 is a transaction marker, which consumers never receive
        "lag(p1) == none",
        "view(b1).role(orders-0) == leader",
        "coordinator(group:g1) == none",
    ],
)
def test_conditions_on_groups_transactions_and_lag_hold(text: str) -> None:
    history = (
        *FAILOVER,
        ("b2", ProduceAppended("t2", "orders", 0, 7, 1, 1, -1, producer_id=99, transactional_id="open")),
        ("b1", GroupStateChanged("g1", "Stable", 3, ("m1",), "m1")),
        ("b1", TransactionStateChanged("pay", "Ongoing", 7, 0)),
        ("b2", TransactionEnded("orders", 0, 6, 7, 0, True, 6)),
        ("p2", RecordConsumed("orders", 0, 2, "p1-000002")),
    )
    assert is_true(text, *history)


def test_member_lag_covers_its_assignment_and_group_lag_uses_committed_offsets() -> None:
    two = [("b1", PartitionMetadataApplied("orders", number, 1, 0, 0, (1,), (1,), (), number + 1)) for number in (0, 1)]
    led = [("b1", PartitionRoleChanged("orders", number, "leader", 0, 10, 10)) for number in (0, 1)]
    read = ("p1", RecordConsumed("orders", 0, 6, "v6"))
    history = (*two, *led, ("p1", ConsumerPlaced(("orders-0",), True)), read)
    assert is_true("lag(p1) == 3", *history), "orders-1 belongs to another member"
    assert is_true("lag(group:g1) == none", *history)
    committed = (*history, ("b1", OffsetCommitted("g1", 1, "orders", 0, 5, 0)))
    assert is_true("lag(group:g1) == 5", *committed)
    owned = (*committed, ("b1", GroupAssigned("g1", 1, "m2", ("orders-1",))))
    assert is_true("lag(group:g1) == 15", *owned), "orders-1 has no committed offset yet"


def test_group_coordinator_is_leader_of_its_offsets_partition() -> None:
    offsets = "__consumer_offsets"
    facts = [
        ("c1", PartitionMetadataApplied(offsets, number, 3 if number == 42 else 1, 0, 0, (1, 2, 3), (1,), (), number))
        for number in range(50)
    ]
    assert is_true("coordinator(group:g1) == b3", *facts)


@pytest.mark.parametrize("text", ["coordinator(g1) == b1", "coordinator(grup:g1) == b1", "coordinator(group:) == b1"])
def test_coordinator_requires_group_or_transactional_id(text: str) -> None:
    with pytest.raises(SelectorError, match=r"write coordinator\(group:NAME\)"):
        parse_expression(text, WORDS)


@pytest.mark.parametrize(
    ("condition", "in_gap", "had_gap", "missing"),
    [
        ("observers.size == 0", {"c2", "b1"}, set(), {"c2"}),
        ("active-controller == c1", {"c1", "b1"}, set(), {"c1"}),
        ("active-controller == c1", {"b1"}, {"c1"}, set()),
        ("all-partitions-led", {"b2", "b3"}, set(), {"b2"}),
        ("all-partitions-led", {"b3"}, set(), set()),
        ("lag(orders-0) == 0", {"b3"}, {"b1"}, {"b3"}),
        ("lso(orders-0) > 0", set(), {"b1", "c1"}, {"b1"}),
    ],
)
def test_value_is_unknown_only_if_a_node_that_it_needs_has_a_gap(
    condition: str, in_gap: set[str], had_gap: set[str], missing: set[str]
) -> None:
    unobserved = Unobserved(now=frozenset(in_gap), so_far=frozenset(in_gap | had_gap))
    scope = Scope(view_of(*FAILOVER), {}, unobserved=unobserved)
    assert parse_expression(condition, WORDS).missing_nodes(scope) == missing
