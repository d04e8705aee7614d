"""The role transition table of a voter (Raft paper, figure 4; thesis, section 9.6)."""

from __future__ import annotations

from enum import Enum


class Role(Enum):
    """What a voter is at the moment; the value is its name in the trace."""

    FOLLOWER = "follower"
    PRE_CANDIDATE = "pre-candidate"
    CANDIDATE = "candidate"
    LEADER = "leader"


TRANSITIONS: dict[Role, dict[Role, str]] = {
    Role.FOLLOWER: {
        Role.FOLLOWER: "saw a higher term, or discovered the leader",
        Role.PRE_CANDIDATE: "timed out waiting for a leader",
        Role.CANDIDATE: "was asked by the leader to take over (TimeoutNow)",
    },
    Role.PRE_CANDIDATE: {
        Role.FOLLOWER: "saw a leader or a higher term, or a majority rejected it",
        Role.PRE_CANDIDATE: "election timed out",
        Role.CANDIDATE: "a majority would grant its vote",
    },
    Role.CANDIDATE: {
        Role.FOLLOWER: "saw a leader or a higher term, or a majority rejected it",
        Role.PRE_CANDIDATE: "election timed out",
        Role.LEADER: "a majority granted its vote",
    },
    Role.LEADER: {
        Role.FOLLOWER: "saw a higher term, or lost contact with the majority (CheckQuorum)",
    },
}
"""From each role to each role it may take next, with the reason. What is not listed is a bug."""


def check_transition(source: Role, target: Role) -> None:
    """Assert that the table allows the move."""
    assert target in TRANSITIONS[source], f"a {source.value} never becomes {target.value}"
