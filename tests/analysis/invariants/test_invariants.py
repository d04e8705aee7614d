"""Each invariant accepts a valid history and rejects a minimal invalid one."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import pytest
from tests.analysis.invariants.broken_traces import (
    BROKEN,
    FOUR,
    READ,
    acked,
    assigned,
    commit_request,
    committed,
    consumer_assigned,
    fetched,
    generation,
    leads,
    owns,
    read,
    sent,
    starts_at,
    trimmed,
    watermark,
    worked,
)

from fencepost.analysis.cluster.setting import ClientSetting, Setting
from fencepost.analysis.invariants.invariant import Invariant
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.invariants.registry import INVARIANTS, WHITE_BOX
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    BatchAppended,
    ControllerActivated,
    CoordinatorUnloaded,
    NodeStarted,
    PartitionMetadataApplied,
    RaftRoleChanged,
    TopicDeleted,
    Traced,
    TraceEvent,
)
from fencepost.base.trace.groups import (
    ConsumerGone,
    ConsumerReported,
    GroupStateChanged,
    OffsetCommitAsked,
    OffsetCommitted,
)

ORDERS = TopicPartition("orders", 0)
SETTING = Setting(clients={"w1": ClientSetting(group="g"), "w2": ClientSetting(group="g")})


@dataclass(frozen=True)
class Batch:
    base_offset: int
    last_offset: int
    leader_epoch: int
    crc: int
    values: tuple[str, ...] = ("v",)
    is_intact: bool = True


def check_invariant(
    name: str, history: Sequence[tuple[str, TraceEvent]], evidence: Evidence | None = None
) -> Invariant:
    panel = InvariantSet([INVARIANTS[name]()], SETTING)
    for number, (node, event) in enumerate(history):
        panel.on_event(Traced(number, node, event))
    panel.at_end(evidence or Evidence(len(history), read_back=True))
    return panel.by_name[name]


def metadata(node: str, leader: int, epoch: int, offset: int = 1) -> tuple[str, TraceEvent]:
    return node, PartitionMetadataApplied("orders", 0, leader, epoch, 0, (1, 2), (1, 2), (), offset)


@dataclass(frozen=True)
class Copy:
    batches: Sequence[Batch]
    log_start_offset: int = 0
    head_offset: int = 0
    has_gaps: bool = False


def copies(one: Sequence[Batch], other: Sequence[Batch], high_watermark: int, **facts: Any) -> Evidence:
    """Return evidence with two replicas. `facts` apply to the second."""
    return Evidence(9, True, {ORDERS: {"b1": Copy(one), "b2": Copy(other, **facts)}}, {ORDERS: high_watermark})


def group_is(state: str, generation: int = 1) -> tuple[str, TraceEvent]:
    return "b1", GroupStateChanged("g", state, generation, (), "")


ACCEPTED = {
    "reassignment-waits-for-isr": [
        assigned(0, (1, 2), (1,)),
        assigned(1, (1, 2, 3), (1,), adding=(3,)),
        assigned(2, (1, 2), (1,)),  # cancelled
        assigned(3, (1, 2, 3), (1,), adding=(3,)),
        assigned(4, (1, 2, 3), (1, 3)),  # Kafka 4.3 does not wait for a replica that stays
        assigned(0, (1, 2), (1,)),  # a restarted node replays the log
        assigned(5, (1, 2, 3), (1,)),
        assigned(9, (1, 4), (1,)),  # from a snapshot
    ],
    "no-lost-acks": [*acked("a", 0), read("a", 0)],
    "no-duplicates": [read("a", 0), read("b", 1), read("a", 0)],
    "per-partition-order": [sent("a"), sent("b"), sent("c"), read("a", 0), read("c", 1), read("a", 2)],
    "single-value-per-offset": [*acked("a", 0), read("a", 0, final=False), read("b", 1)],
    "one-leader-per-epoch": [leads("b1", 0), leads("b2", 1), metadata("b1", 1, 0), metadata("b2", 1, 0)],
    "one-active-controller-per-epoch": [
        ("c1", RaftRoleChanged(1, "leader", 101)),
        ("c1", ControllerActivated(1)),
        ("c2", RaftRoleChanged(1, "follower", 101)),
        ("c2", ControllerActivated(2)),
    ],
    "high-watermark-monotonic-per-epoch": [
        watermark("b1", 5, 0),
        watermark("b2", 3, 1),
        watermark("b2", 4, 1),
        ("b2", NodeStarted(2, ("broker",))),
        watermark("b2", 1, 1),
    ],
    "consumers-below-high-watermark": [watermark("b1", 1, 0), read("a", 0, final=False)],
    "one-owner-per-generation": [
        owns("m1", 1, "orders-0", "orders-1"),
        owns("m2", 2, "orders-0"),
        owns("m1", 2, "orders-1"),
        owns("m1", 2, "orders-1"),
        group_is("Dead"),
        owns("m3", 1, "orders-0"),
        group_is("Empty", generation=3),
        group_is("PreparingRebalance", generation=0),  # a classic group replaces an empty KIP-848 group
        owns("m4", 1, "orders-0"),
        group_is("Dead", generation=2),
        owns("m4", 1, "orders-0"),  # a late response
        group_is("PreparingRebalance", generation=0),
        owns("m5", 1, "orders-0"),
    ],
    "one-owner-at-a-time": [
        consumer_assigned("m1", 1, "orders-0", "orders-1"),
        consumer_assigned("m1", 1, "orders-0"),
        ("b1", ConsumerReported("g", "m1", 1, ("orders-0",))),
        consumer_assigned("m2", 2, "orders-1"),
        ("b1", ConsumerGone("g", "m1")),
        consumer_assigned("m2", 3, "orders-0", "orders-1"),
        group_is("Dead"),
        consumer_assigned("m3", 1, "orders-0"),
    ],
    "committed-offsets-kept": [
        fetched(1, -1),
        *committed(1, 5),
        *committed(1, 3),
        fetched(1, 3),
        ("b1", OffsetCommitAsked("g", "orders", 0, 4)),
        ("b1", OffsetCommitAsked("g", "orders", 0, 6)),
        fetched(2, 4),
        fetched(2, 6),
        *committed(2, 7),
        fetched(1, 3),
        group_is("Dead"),
        fetched(2, -1),
    ],
    # d is the group's lag.
    "worked-at-least-once": [*FOUR, worked("w1", "a", 0), worked("w2", "b", 1), worked("w1", "c", 2), *READ],
    "worked-at-most-once": [*FOUR, worked("w1", "a", 0), worked("w2", "b", 1), worked("r1", "a", 0), *READ],
    "commits-fenced-by-generation": [
        *committed(1, 5),  # the coordinator has not reported the group's generation yet
        generation(1),
        *committed(1, 6),
        commit_request(7),
        generation(2),
        ("b1", OffsetCommitted("g", 1, "orders", 0, 7, 1)),  # requested before the generation changed
        commit_request(8),  # rejected
        generation(1),
        *committed(1, 8),
        generation(9),
        ("b1", CoordinatorUnloaded("__consumer_offsets", 0, 1)),
        *committed(1, 9),
    ],
}


@pytest.mark.parametrize("name", ACCEPTED)
def test_valid_history_is_accepted(name: str) -> None:
    assert check_invariant(name, ACCEPTED[name]).violations == []


@pytest.mark.parametrize("name", BROKEN)
def test_invalid_history_is_detected(name: str) -> None:
    invariant = check_invariant(name, BROKEN[name])
    assert invariant.count == len(invariant.violations) == 1
    assert invariant.violations[0].message


def test_every_invariant_is_tested_with_an_invalid_history() -> None:
    elsewhere = {
        "replicas-identical-below-high-watermark",
        # tests/analysis/invariants/test_white_box.py
        "isr-has-all-committed",
        *WHITE_BOX,
        # tests/analysis/invariants/test_compaction_invariant.py
        "compaction-keeps-the-latest",
        # tests/analysis/invariants/test_transaction_invariants.py
        "transactions-atomic",
        "aborted-never-read",
        "read-committed-below-lso",
        "no-stuck-lso",
        "copied-exactly-once",
        # tests/scenario/workloads/test_plain_copiers.py
        "copied-at-least-once",
        # tests/mutants/modern_group_mutants.py
        "commits-fenced-by-member-epoch",
        "every-partition-assigned",
        "member-epochs-never-go-back",
        *(name for name in INVARIANTS if name.startswith("share-")),
        # tests/analysis/invariants/test_safeguards_invariant.py
        "safeguards-keep-records",
        # tests/mutants/voter_change_mutants.py
        "raft-leader-elected-by-voters",
        "raft-one-voter-change-at-a-time",
        "raft-voter-change-after-commit",
        # tests/scenario/run/test_evidence.py
        "clients-recover",
        "per-key-order",
    }
    assert {*BROKEN, *elsewhere} == set(INVARIANTS)


def test_metadata_with_two_leaders_in_one_epoch_is_detected() -> None:
    assert check_invariant("one-leader-per-epoch", [metadata("b1", 1, 4), metadata("b2", 2, 4)]).count == 1


def test_append_as_leader_counts_as_leadership() -> None:
    append = ("b2", BatchAppended("orders", 0, "leader", 0, 0, 3))
    assert check_invariant("one-leader-per-epoch", [leads("b1", 3), append]).count == 1


def test_log_start_follows_deletions_in_its_own_topic_or_before_the_trace() -> None:
    history = [metadata("b1", 1, 0), starts_at("b1", 2), trimmed("b2", 3), starts_at("b1", 3)]
    assert check_invariant("log-start-needs-deletion", history).violations == []
    recreated = [("b1", TopicDeleted("orders", 5)), metadata("b1", 1, 0, 9), starts_at("b1", 0), starts_at("b1", 3)]
    assert check_invariant("log-start-needs-deletion", [*history, *recreated]).count == 1


def test_recreated_topic_restarts_its_epochs() -> None:
    history = [leads("b1", 0), metadata("b1", 1, 0), ("b1", TopicDeleted("orders", 5)), leads("b2", 0)]
    assert check_invariant("one-leader-per-epoch", [*history, metadata("b1", 2, 0, 9)]).violations == []


def test_stale_leader_of_deleted_topic_does_not_conflict_with_recreated_topic() -> None:
    slow = ("b1", BatchAppended("orders", 0, "leader", 0, 0, 0))
    history = [leads("b1", 0), metadata("b1", 1, 0), ("b2", TopicDeleted("orders", 5)), slow, metadata("b2", 2, 0, 9)]
    assert check_invariant("one-leader-per-epoch", [*history, leads("b2", 0)]).violations == []


def test_replayed_deletion_of_earlier_topic_neither_causes_nor_hides_violations() -> None:
    deleted = TopicDeleted("orders", 5)
    history = [metadata("b1", 1, 0, 3), ("b1", deleted), metadata("b1", 2, 0, 9), leads("b2", 0)]
    replay = [metadata("b3", 1, 0, 3), ("b3", deleted), metadata("b3", 2, 0, 9)]
    assert check_invariant("one-leader-per-epoch", [*history, *replay]).violations == []
    assert check_invariant("one-leader-per-epoch", [*history, *replay, leads("b1", 0)]).count == 1
    assert check_invariant("one-leader-per-epoch", [*history, *replay, metadata("b1", 3, 0, 9)]).count == 1


def test_replicas_may_differ_above_the_high_watermark() -> None:
    evidence = copies([Batch(0, 4, 0, 7), Batch(5, 5, 0, 8)], [Batch(0, 4, 0, 7), Batch(5, 5, 1, 9)], 5)
    assert check_invariant("replicas-identical-below-high-watermark", [], evidence).violations == []


@pytest.mark.parametrize(
    "other",
    [[Batch(0, 4, 0, 7), Batch(5, 5, 1, 8)], [Batch(0, 4, 0, 6), Batch(5, 5, 0, 8)], [Batch(0, 4, 0, 7)]],
    ids=["another epoch", "other bytes", "a missing batch"],
)
def test_replicas_that_differ_below_high_watermark_are_detected(other: Sequence[Batch]) -> None:
    evidence = copies([Batch(0, 4, 0, 7), Batch(5, 5, 0, 8)], other, 6)
    invariant = check_invariant("replicas-identical-below-high-watermark", [], evidence)
    assert invariant.count == 1
    assert "orders-0@" in invariant.violations[0].message


def test_records_deleted_by_retention_are_not_compared() -> None:
    whole, rest = [Batch(0, 4, 0, 7), Batch(5, 5, 0, 8)], [Batch(5, 5, 0, 8)]
    for head in (0, 5):  # the segment may or may not have been deleted yet
        evidence = copies(whole, rest, 6, log_start_offset=5, head_offset=head)
        assert check_invariant("replicas-identical-below-high-watermark", [], evidence).violations == []


@pytest.mark.parametrize("facts", [{"head_offset": 5}, {"head_offset": 5, "log_start_offset": 4}, {}])
def test_replica_missing_its_first_batches_is_detected(facts: Any) -> None:
    evidence = copies([Batch(0, 4, 0, 7), Batch(5, 5, 0, 8)], [Batch(5, 5, 0, 8)], 6, **facts)
    invariant = check_invariant("replicas-identical-below-high-watermark", [], evidence)
    assert invariant.count == 1 and invariant.violations[0].offset in (0, 4)


@pytest.mark.parametrize("has_gaps", [False, True])
def test_batch_stored_twice_in_a_log_is_detected(has_gaps: bool) -> None:
    once = [Batch(0, 4, 0, 7), Batch(5, 5, 0, 8)]
    invariant = check_invariant(
        "replicas-identical-below-high-watermark", [], copies(once, [*once, once[1]], 6, has_gaps=has_gaps)
    )
    assert invariant.count == 1 and "b2" in invariant.violations[0].message


def test_offset_gap_in_all_replicas_is_detected() -> None:
    holed = [Batch(0, 4, 0, 7), Batch(6, 6, 0, 8)]
    assert check_invariant("replicas-identical-below-high-watermark", [], copies(holed, holed, 7)).count == 2


def test_compacted_replicas_may_lack_records_but_must_agree_on_shared_ones() -> None:
    whole = [Batch(0, 4, 0, 7), Batch(5, 5, 0, 8), Batch(6, 6, 1, 9)]
    compacted = [Batch(0, 4, 0, 6), Batch(6, 6, 1, 9)]
    evidence = copies(whole, compacted, 7, has_gaps=True)
    assert check_invariant("replicas-identical-below-high-watermark", [], evidence).violations == []
    evidence = copies(whole, [Batch(0, 4, 0, 6), Batch(6, 6, 2, 9)], 7, has_gaps=True)
    assert check_invariant("replicas-identical-below-high-watermark", [], evidence).count == 1
