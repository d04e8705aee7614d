"""The white-box invariants account for disk faults, config changes and recreated topics."""

from __future__ import annotations

from dataclasses import replace

import pytest
from msgspec import structs
from tests.analysis.invariants.broken_node_traces import BROKEN
from tests.analysis.outcomes.traced_partition import (
    BEGUN,
    SETTING,
    TEN_COMMITTED,
    UNCOMMITTED,
    Step,
    append,
    broker,
    check_invariant,
    commit,
    down,
    follower_fetch,
    metadata,
    role,
    up,
)

from fencepost.analysis.cluster.setting import ClientSetting, TopicSetting
from fencepost.base.trace.events import (
    LogStartMoved,
    StepFired,
    TopicConfigApplied,
    TopicDeleted,
)

RETURNED = [metadata("b3", 2, 1, (2, 3), at=2), metadata("b3", 3, 2, (3,), at=3), role("b2", "follower", 2, 6)]
"""While b1 is paused, b2 leads for a while, then restarts with only six records on its disk."""

DARK_MEMBER = [down("b2", "powered-off"), up("b2"), *RETURNED]

HELD_BY_ALL = [*TEN_COMMITTED, append("b1", "leader", 10, 10), append("b2", "follower", 10, 10)]
HELD_BY_ALL.append(append("b3", "follower", 10, 10))

FETCHED_BY_ALL = [follower_fetch("b1", 3, 11), follower_fetch("b1", 2, 11)]


@pytest.mark.parametrize(
    "harm",
    [
        DARK_MEMBER,
        [("lab", StepFired("torn", "torn-write", ("b2",))), down("b2"), up("b2"), *RETURNED],
        [("lab", StepFired("gone", "wipe", ("b2",))), down("b2"), up("b2"), *RETURNED],
    ],
    ids=["power-off", "torn-write", "wipe"],
)
def test_paused_leader_may_commit_record_that_follower_acknowledged_and_then_lost(harm: list[Step]) -> None:
    assert check_invariant("weak-isr", [*HELD_BY_ALL, *harm, *FETCHED_BY_ALL, commit("b1", 11)]).count == 0


@pytest.mark.parametrize(
    "trace",
    [
        [*HELD_BY_ALL, *DARK_MEMBER, commit("b1", 11)],
        [*HELD_BY_ALL, *DARK_MEMBER, *FETCHED_BY_ALL, follower_fetch("b1", 2, 6), commit("b1", 11)],
        [
            *HELD_BY_ALL,
            *DARK_MEMBER,
            follower_fetch("b1", 3, 11),
            follower_fetch("b1", 2, 11, epoch=2),
            commit("b1", 11),
        ],
        [
            *UNCOMMITTED,
            append("b2", "follower", 12, 14, 3),
            down("b3"),
            *DARK_MEMBER,
            follower_fetch("b1", 2, 15),
            commit("b1", 14),
        ],
        [*UNCOMMITTED, down("b3"), *DARK_MEMBER, follower_fetch("b1", 2, 15), commit("b1", 15)],
        [*HELD_BY_ALL, down("b2"), up("b2"), *RETURNED, *FETCHED_BY_ALL, commit("b1", 11)],
    ],
    ids=[
        "not acknowledged",
        "loss already reported",
        "in another epoch",
        "held another record",
        "never held",
        "killed",
    ],
)
def test_leader_must_not_commit_record_that_follower_never_had_or_is_known_to_lack(trace: list[Step]) -> None:
    assert check_invariant("weak-isr", trace).count == 1


def test_power_loss_does_not_excuse_missing_record_of_flushed_topic() -> None:
    trace = [*HELD_BY_ALL, *DARK_MEMBER, *FETCHED_BY_ALL, commit("b1", 11)]
    synced = replace(SETTING, topics={"orders": TopicSetting(3, 2, flush_messages=1)})
    assert check_invariant("weak-isr", trace, synced).count == 1
    wiped = [*HELD_BY_ALL, ("lab", StepFired("gone", "wipe", ("b2",))), *DARK_MEMBER, *FETCHED_BY_ALL, commit("b1", 11)]
    assert check_invariant("weak-isr", wiped, synced).count == 0


def test_dynamic_min_isr_change_is_applied() -> None:
    lowered = ("b1", TopicConfigApplied("orders", ("min.insync.replicas=1",), 2))
    alone = [metadata("b1", 1, 0, (1,), at=3), append("b1", "leader", 0, 0), commit("b1", 1)]
    assert check_invariant("commit-needs-min-isr", [*BEGUN, lowered, *alone]).count == 0
    restored = ("b1", TopicConfigApplied("orders", (), 4))
    assert (
        check_invariant(
            "commit-needs-min-isr", [*BEGUN, lowered, *alone, restored, append("b1", "leader", 1, 1), commit("b1", 2)]
        ).count
        == 1
    )


def test_leader_is_checked_against_the_min_isr_that_it_has_applied() -> None:
    raised = TopicConfigApplied("orders", ("min.insync.replicas=2",), 4)
    alone = [metadata("b1", 1, 0, (1,), at=3), ("b2", raised), append("b1", "leader", 0, 0), commit("b1", 1)]
    one = replace(SETTING, topics={"orders": TopicSetting(3, 1)})
    assert check_invariant("commit-needs-min-isr", [*BEGUN, *alone], one).count == 0
    late = [("b1", raised), append("b1", "leader", 1, 1), commit("b1", 2)]
    assert check_invariant("commit-needs-min-isr", [*BEGUN, *alone, *late], one).count == 1


AGAIN = [
    *TEN_COMMITTED,
    ("b1", TopicDeleted("orders", 5)),
    metadata("b1", 1, 0, at=9),
    role("b1", "leader", 0, 0),
]
"""The topic orders was deleted and recreated, and b1 has applied both changes."""

TOO_MUCH = commit("b2", 3, what="follower")


@pytest.mark.parametrize(
    "learns",
    [
        [("b2", TopicDeleted("orders", 5)), metadata("b2", 1, 0, at=9)],
        [("b2", TopicDeleted("orders", 20)), metadata("b2", 1, 0, at=20)],
        [up("b2"), metadata("b2", 1, 0, at=20)],
    ],
    ids=["record by record", "from a snapshot", "after a start"],
)
def test_replica_is_checked_again_once_it_has_applied_the_deletion(learns: list[Step]) -> None:
    assert check_invariant("log-matching", [*AGAIN, TOO_MUCH]).count == 0
    known = [*AGAIN, *learns, role("b2", "follower", 0, 0)]
    assert check_invariant("log-matching", [*known, TOO_MUCH]).count == 1
    assert check_invariant("log-matching", [*known, ("b3", TopicDeleted("orders", 20)), TOO_MUCH]).count == 1


def test_recreated_topic_has_no_committed_records() -> None:
    deleted = [("b1", TopicDeleted("orders", 5)), role("b1", "leader", 0, 0)]
    assert check_invariant("leader-completeness", [*TEN_COMMITTED, *deleted]).count == 0
    late = [append("b2", "follower", 10, 12), commit("b2", 12, what="follower")]
    assert check_invariant("log-matching", [*TEN_COMMITTED, *deleted, *late]).count == 0, (
        "b2 has not applied the deletion"
    )


def test_last_member_may_stay_in_isr_without_elr() -> None:
    trace = [metadata("b1", 1, 0, (1,), at=1), broker("b1", 1, "fenced", 2), metadata("b1", -1, 1, (1,), at=2)]
    assert check_invariant("valid-isr-and-elr", trace, replace(SETTING, eligible_leader_replicas=False)).count == 0
    assert check_invariant("valid-isr-and-elr", trace).count == 1


def test_record_acknowledged_with_acks_1_need_not_be_committed() -> None:
    one = replace(SETTING, clients={"p1": ClientSetting("1", False)})
    assert check_invariant("acks-all-means-committed", BROKEN["acks-all-means-committed"], one).count == 0


@pytest.mark.parametrize(("high_watermark", "violations"), [(8, 0), (9, 1)])
def test_follower_may_catch_up_to_what_was_committed_before_the_trace(high_watermark: int, violations: int) -> None:
    node, leads = role("b1", "leader", 0, 10)
    state = [append("b1", "leader", 0, 9), (node, structs.replace(leads, high_watermark=8))]
    fetches = [role("b2", "follower", 0, 0), append("b2", "follower", 0, 9)]
    trace = [*state, *fetches, commit("b2", high_watermark, what="follower")]
    assert check_invariant("log-matching", trace).count == violations


@pytest.mark.parametrize(("leader_start", "violations"), [(0, 1), (11, 1), (12, 0)])
def test_follower_may_rejoin_with_records_that_differ_below_the_leaders_log_start(leader_start, violations) -> None:
    trace = [
        *UNCOMMITTED,
        metadata("b3", 3, 1, (3,), at=2),
        role("b3", "leader", 1, 10),
        append("b3", "leader", 10, 11, 1),
        commit("b3", 12, 1),
        ("b3", LogStartMoved("orders", 0, "leader", leader_start, "retention")),
        metadata("b3", 3, 1, (3, 2), at=3),
    ]
    assert check_invariant("isr-has-all-committed", trace).count == violations
