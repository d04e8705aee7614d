"""Hand-written traces that violate each invariant of the nodes' internal state."""

from __future__ import annotations

from tests.analysis.outcomes.traced_partition import (
    BEGUN,
    DARK,
    RESIGNED,
    TEN_COMMITTED,
    UNCOMMITTED,
    Step,
    append,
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

from fencepost.base.trace.events import (
    RaftCommitted,
    RaftRoleChanged,
    RaftSynced,
    RaftVoted,
    RecordAcknowledged,
    RecordSent,
)

BROKEN: dict[str, list[Step]] = {
    "leader-completeness": [*RESIGNED, role("b3", "leader", 1, 9)],
    "isr-has-all-committed": [*BEGUN, append("b1", "leader", 0, 9), append("b2", "follower", 0, 9), commit("b1", 10)],
    "leader-candidate-completeness": [
        *TEN_COMMITTED,
        truncate("b3", 10, 8, 0),
        metadata("b1", 1, 0, (1,), at=2, elr=(3,)),
    ],
    "log-matching": [*DARK, role("b1", "leader", 1, 6), append("b1", "leader", 6, 7, 1), commit("b1", 8, 1)],
    "metadata-log-matching": [metadata("b1", 1, 0, at=1), metadata("b2", 1, 0, (1, 2), at=1)],
    "replication-quorum-superset": [
        *TEN_COMMITTED,
        isr_request("b1", 1, 2, at=1),
        metadata("b2", 1, 0, (1, 2, 3), at=2),
        isr_response("b1", "NONE", 3),
        commit("b1", 11),
    ],
    "no-committed-record-lost-globally": [
        *DARK,
        role("b1", "leader", 1, 6),
        truncate("b2", 10, 6, 1),
        truncate("b3", 10, 6, 1),
    ],
    "min-isr-recovery-quorum": [metadata("b1", -1, 1, (), at=2)],
    "consistent-read": [
        *TEN_COMMITTED,
        consumed(9),
        down("b1"),
        metadata("b3", 3, 1, (3,), at=2),
        role("b3", "leader", 1, 9),
    ],
    "valid-isr-and-elr": [metadata("b1", 1, 0, (1, 2), at=1, elr=(3,))],
    "leader-in-isr": [metadata("b1", 1, 0, (2, 3), at=1)],
    "valid-fetcher": [*BEGUN, append("b1", "follower", 0, 0)],
    "weak-isr": [
        *TEN_COMMITTED,
        append("b1", "leader", 10, 10),
        append("b2", "follower", 10, 10),
        commit("b1", 11),
    ],
    "commit-needs-min-isr": [*BEGUN, metadata("b1", 1, 0, (1,), at=2), append("b1", "leader", 0, 0), commit("b1", 1)],
    "acks-all-means-committed": [*UNCOMMITTED, ("p1", RecordAcknowledged("orders", 0, "v10", 10))],
    "epochs-never-go-back": [*BEGUN, metadata("b1", 1, 1, at=2), metadata("b1", 1, 0, at=3)],
    "raft-terms-monotonic": [("c1", RaftVoted(2, 3)), up("c1"), ("c1", RaftRoleChanged(1, "follower", 1))],
    "raft-one-vote-per-term": [("c1", RaftVoted(2, 3)), up("c1"), ("c1", RaftVoted(2, 2))],
    "raft-commits-held-by-majority": [
        ("c1", RaftRoleChanged(2, "leader", 1, 0, 0)),
        ("c1", RaftSynced(3, 2)),
        ("c2", RaftSynced(3, 1)),
        ("c3", RaftSynced(2, 2)),
        ("c1", RaftCommitted(2, 3)),
    ],
    "raft-leader-completeness": [("c1", RaftCommitted(1, 7)), ("c3", RaftRoleChanged(2, "leader", 3, 6, 1))],
    "raft-commit-index-monotonic": [("c1", RaftCommitted(1, 7)), ("c1", RaftCommitted(2, 6))],
    "every-send-answered": [("p1", RecordSent("orders", 0, "a"))],
    "metadata-converges": [*BEGUN, metadata("b1", 1, 0, (1, 2), at=2)],
}
