"""The role transition table of a replica."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum


class PartitionRole(Enum):
    """A replica's role on this broker. The value is the name used in traces."""

    NEW = "new"
    LEADER = "leader"
    FOLLOWER = "follower"
    OFFLINE = "offline"


class RoleEvent(Enum):
    """The causes of a role change: a controller decision (LEAD, FOLLOW), or a disk failure or removal (FAIL)."""

    LEAD = "lead"
    FOLLOW = "follow"
    FAIL = "fail"


TRANSITIONS: Mapping[PartitionRole, Mapping[RoleEvent, PartitionRole]] = {
    PartitionRole.NEW: {
        RoleEvent.LEAD: PartitionRole.LEADER,
        RoleEvent.FOLLOW: PartitionRole.FOLLOWER,
        RoleEvent.FAIL: PartitionRole.OFFLINE,
    },
    PartitionRole.LEADER: {
        RoleEvent.LEAD: PartitionRole.LEADER,
        RoleEvent.FOLLOW: PartitionRole.FOLLOWER,
        RoleEvent.FAIL: PartitionRole.OFFLINE,
    },
    PartitionRole.FOLLOWER: {
        RoleEvent.LEAD: PartitionRole.LEADER,
        RoleEvent.FOLLOW: PartitionRole.FOLLOWER,
        RoleEvent.FAIL: PartitionRole.OFFLINE,
    },
    # As in Kafka, a replica whose disk failed stays offline until its broker restarts.
    PartitionRole.OFFLINE: {},
}
"""The next role for each current role and event. A missing pair is an illegal transition."""


def next_role(role: PartitionRole, event: RoleEvent) -> PartitionRole:
    """Return the role after `event`. Raises AssertionError for a transition that is not in the table."""
    after = TRANSITIONS[role].get(event)
    assert after is not None, f"a replica that is {role.value} cannot {event.value}"
    return after
