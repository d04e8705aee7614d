"""Each white-box invariant accepts a valid trace and rejects a small invalid one."""

from __future__ import annotations

import pytest
from tests.analysis.invariants.broken_node_traces import BROKEN
from tests.analysis.invariants.broken_traces import BROKEN as BROKEN_ELSEWHERE
from tests.analysis.outcomes.traced_partition import (
    BEGUN,
    FAILOVER,
    RESIGNED,
    TEN_COMMITTED,
    UNCOMMITTED,
    Step,
    append,
    broker,
    check_invariant,
    commit,
    consumed,
    down,
    isr_request,
    isr_response,
    metadata,
    role,
    truncate,
    up,
)

from fencepost.analysis.invariants.registry import WHITE_BOX
from fencepost.base.trace.events import (
    FollowerProgressed,
    NodeFaulted,
    PartitionMetadataApplied,
    RaftCommitted,
    RaftRoleChanged,
    RaftSynced,
    RaftVoted,
    RecordAcknowledged,
    RecordFailed,
    RecordSent,
    TopicDeleted,
)

ACCEPTED: dict[str, list[Step]] = {
    "leader-completeness": [*FAILOVER, down("b3"), metadata("b2", 2, 3, (2,), at=4), role("b1", "leader", 0, 3)],
    "isr-has-all-committed": [
        *FAILOVER,
        append("b3", "leader", 10, 10, 1),
        append("b2", "follower", 10, 10, 1),
        commit("b3", 11, 1),
    ],
    "leader-candidate-completeness": [
        *TEN_COMMITTED,
        metadata("b1", 1, 0, (1,), at=2, elr=(2,)),
        append("b1", "leader", 10, 10),
    ],
    "log-matching": [
        *FAILOVER,
        append("b3", "leader", 10, 12, 1),
        append("b2", "follower", 10, 12, 1),
        commit("b3", 13, 1),
        commit("b2", 13, 1, "follower"),
    ],
    "metadata-log-matching": [
        metadata("b1", 1, 0, at=1),
        metadata("b2", 1, 0, at=1),
        metadata("b2", 1, 0, (1, 2), at=2),
        ("b1", TopicDeleted("orders", 3)),
        ("b1", PartitionMetadataApplied("orders", 0, 2, 0, 1, (1, 2, 3), (2,), (), 5)),
    ],
    "replication-quorum-superset": [
        *TEN_COMMITTED,
        isr_request("b1", 1, 2, at=1),
        metadata("b2", 1, 0, (1, 2), at=2),
        isr_response("b1", "NONE", 2),
        isr_request("b1", 1, 2, 3, at=2),
        metadata("b2", 1, 0, (1, 2, 3), at=3),
        commit("b1", 10),
        isr_response("b1", "NONE", 3),
    ],
    "no-committed-record-lost-globally": [*FAILOVER, down("b2", "powered-off"), up("b2"), role("b2", "follower", 1, 0)],
    "min-isr-recovery-quorum": [metadata("b1", 1, 0, at=1), metadata("b1", -1, 1, (), at=2, last_known=(1,))],
    "consistent-read": [
        *TEN_COMMITTED,
        consumed(4),
        down("b1"),
        metadata("b3", 3, 1, (2, 3), at=2),
        role("b3", "leader", 1, 5),
    ],
    "valid-isr-and-elr": [
        metadata("b1", 1, 0, at=1),
        broker("b1", 3, "fenced", 2),
        metadata("b1", 1, 0, (1, 2), at=2),
        broker("b1", 2, "fenced", 3),
        metadata("b1", 1, 0, (1,), at=3, elr=(2,)),
        broker("b1", 3, "unfenced", 4),
        metadata("b1", 1, 0, (1, 3), at=5),
    ],
    "leader-in-isr": [metadata("b1", 1, 0, at=1), metadata("b1", -1, 1, (2,), at=2)],
    "valid-fetcher": [
        *FAILOVER,
        append("b3", "leader", 10, 12, 1),
        append("b2", "follower", 10, 12, 1),
        up("b1"),
        role("b1", "follower", 1, 15),
    ],
    "weak-isr": [
        *TEN_COMMITTED,
        down("b3"),
        append("b1", "leader", 10, 10),
        append("b2", "follower", 10, 10),
        commit("b1", 11),
    ],
    "commit-needs-min-isr": [*BEGUN, metadata("b1", 1, 0, (1, 2), at=2), append("b1", "leader", 0, 0), commit("b1", 1)],
    "acks-all-means-committed": [*TEN_COMMITTED, ("p1", RecordAcknowledged("orders", 0, "v9", 9))],
    "epochs-never-go-back": [
        *BEGUN,
        metadata("b1", 1, 1, at=2),
        role("b1", "leader", 1, 0),
        up("b1"),
        metadata("b1", 1, 0, at=1),
        role("b1", "leader", 0, 0),
    ],
    "raft-terms-monotonic": [
        ("c1", RaftRoleChanged(1, "leader", 1)),
        ("c1", RaftVoted(2, 3)),
        ("c2", RaftCommitted(1, 4)),
    ],
    "raft-one-vote-per-term": [
        ("c1", RaftVoted(1, 1)),
        ("c2", RaftVoted(1, 1)),
        ("c1", RaftVoted(2, 3)),
        up("c1"),
        ("c1", RaftVoted(2, 3)),
    ],
    "raft-commits-held-by-majority": [
        ("c1", RaftRoleChanged(1, "leader", 1, 0, 0)),
        ("c1", RaftSynced(3, 1)),
        ("c3", RaftSynced(4, 1)),
        ("c1", RaftCommitted(1, 3)),
        ("c2", RaftCommitted(1, 3)),
    ],
    "raft-leader-completeness": [
        ("c1", RaftCommitted(1, 7)),
        ("c2", RaftRoleChanged(2, "candidate", -1, 5, 1)),
        ("c3", RaftRoleChanged(2, "leader", 3, 8, 1)),
    ],
    "raft-commit-index-monotonic": [
        ("c1", RaftCommitted(1, 7)),
        ("c2", RaftCommitted(1, 5)),
        up("c1"),
        ("c1", RaftCommitted(2, 3)),
    ],
    "every-send-answered": [("p1", RecordSent("orders", 0, "a")), ("p1", RecordFailed("orders", 0, "a", "E"))],
    "metadata-converges": [
        *BEGUN,
        metadata("b1", 1, 0, (1, 2), at=2),
        metadata("b2", 1, 0, (1, 2), at=2),
        down("b2"),
        metadata("b1", 1, 0, (1,), at=3),
        metadata("b3", 1, 0, (1,), at=3),
        ("lab", NodeFaulted("b3", "paused")),
        ("lab", NodeFaulted("b3", "resumed")),
    ],
}


MORE_BROKEN: list[tuple[str, list[Step]]] = [
    (
        "metadata-converges",
        [
            *BEGUN,
            metadata("b1", 1, 0, (1, 2), at=2),
            ("lab", NodeFaulted("b2", "paused")),
            ("lab", NodeFaulted("b2", "resumed")),
        ],
    ),
    ("isr-has-all-committed", [*TEN_COMMITTED, truncate("b3", 10, 8, 0), metadata("b1", 1, 0, (1, 3), at=2)]),
    ("log-matching", [*BEGUN, append("b2", "follower", 0, 4), commit("b2", 5, what="follower")]),
    ("log-matching", [*TEN_COMMITTED, role("b3", "leader", 1, 0), append("b3", "leader", 0, 4, 1), commit("b3", 5, 1)]),
    ("valid-isr-and-elr", [metadata("b1", 1, 0, (1, 4), at=1)]),
    ("valid-isr-and-elr", [metadata("b1", 1, 0, (1,), at=1, elr=(1, 2))]),
    ("valid-isr-and-elr", [metadata("b1", 1, 0, at=1), broker("b1", 3, "fenced", 2)]),
    ("valid-isr-and-elr", [metadata("b1", 1, 0, at=1), broker("b1", 3, "fenced", 2), broker("b1", 2, "unfenced", 3)]),
    ("min-isr-recovery-quorum", [metadata("b1", 1, 1, (), at=2, last_known=(1,))]),
    ("valid-fetcher", [*BEGUN, append("b1", "leader", 0, 0, epoch=3)]),
    ("valid-fetcher", [*BEGUN, append("b1", "leader", 0, 4), append("b1", "leader", 6, 6)]),
    ("valid-fetcher", [*BEGUN, append("b2", "follower", 0, 4), append("b2", "follower", 4, 6)]),
    ("valid-fetcher", [*BEGUN, append("b2", "follower", 0, 4), append("b2", "follower", 6, 6)]),
    (
        "raft-leader-completeness",
        [
            ("c1", RaftRoleChanged(2, "leader", 1, 2, 1)),
            ("c1", RaftCommitted(2, 3)),
            ("c3", RaftRoleChanged(3, "leader", 3, 9, 1)),
        ],
    ),
    ("epochs-never-go-back", [role("b1", "leader", 2, 0), role("b1", "follower", 1, 0)]),
    ("epochs-never-go-back", [metadata("b1", 1, 0, at=5), metadata("b1", 1, 0, at=4)]),
    (
        "weak-isr",
        [
            *RESIGNED,
            role("b3", "leader", 1, 10),
            role("b2", "follower", 1, 12),
            append("b3", "leader", 10, 11, 1),
            metadata("b3", 3, 1, (2, 3), at=3),
            commit("b3", 12, 1),
        ],
    ),
]


@pytest.mark.parametrize("name", ACCEPTED)
def test_valid_trace_is_accepted(name: str) -> None:
    assert check_invariant(name, ACCEPTED[name]).violations == []


@pytest.mark.parametrize("name", BROKEN)
def test_invalid_trace_is_detected_and_explained(name: str) -> None:
    invariant = check_invariant(name, BROKEN[name])
    assert invariant.count == 1, invariant.violations
    assert len(invariant.violations[0].message) > 20


@pytest.mark.parametrize(("name", "trace"), MORE_BROKEN)
def test_additional_invalid_traces_are_detected(name: str, trace: list[Step]) -> None:
    assert check_invariant(name, trace).count == 1


def test_every_built_in_invariant_has_an_invalid_trace() -> None:
    assert {*WHITE_BOX} <= {*BROKEN, *BROKEN_ELSEWHERE}


@pytest.mark.parametrize("name", sorted(WHITE_BOX))
@pytest.mark.parametrize("trace", [FAILOVER, UNCOMMITTED], ids=["failover", "uncommitted tail"])
def test_clean_failover_violates_no_invariant(name: str, trace: list[Step]) -> None:
    applied_everywhere = [metadata(node, 3, 1, (2, 3), at=9) for node in ("b1", "b2", "b3")]
    assert check_invariant(name, [*trace, *applied_everywhere]).violations == []


def test_commit_of_a_deposed_leader_does_not_replace_what_its_successor_committed():
    alone = [*TEN_COMMITTED, metadata("b1", 1, 0, (1,), at=2)]
    elected = [metadata("b2", 2, 1, (2,), at=3), role("b2", "leader", 1, 10), append("b2", "leader", 10, 19, 1)]
    deposed = [commit("b2", 20, 1), append("b1", "leader", 10, 11), commit("b1", 12)]
    follows = [role("b1", "follower", 1, 12), truncate("b1", 12, 10, 1), append("b1", "follower", 10, 19, 1)]
    checked = check_invariant("log-matching", [*alone, *elected, *deposed, *follows, commit("b1", 20, 1, "follower")])
    assert [one.message for one in checked.violations] == ["b1 (leader, epoch 0) commits another record at orders-0@10"]


@pytest.mark.parametrize(("adding", "violations"), [((2,), 0), ((), 1)])
def test_stale_leader_may_commit_what_a_follower_fetched_before_it_was_reassigned(adding, violations):
    copied = [append(node, "leader" if node == "b1" else "follower", 10, 10) for node in ("b1", "b2", "b3")]
    fetched = "b1", FollowerProgressed("orders", 0, 2, 11, 0)
    added = "b2", PartitionMetadataApplied("orders", 0, 1, 1, 3, (1, 2, 3), (1, 3), (), 3, adding_replicas=adding)
    emptied = [role("b2", "offline", 0, 11), added, role("b2", "follower", 1, 0)]
    assert (
        check_invariant("weak-isr", [*TEN_COMMITTED, *copied, fetched, *emptied, commit("b1", 11)]).count == violations
    )
