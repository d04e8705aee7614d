"""The states of KIP-848 members and groups (Kafka: `MemberState`, `ConsumerGroupState`)."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, IntEnum


class MemberState(IntEnum):
    """A member's reconciliation state. The values are those stored in the records."""

    STABLE = 0
    """The member has its full assignment for its epoch."""

    UNREVOKED_PARTITIONS = 1
    """The member must revoke partitions, and has not acknowledged that yet."""

    UNRELEASED_PARTITIONS = 2
    """The member is waiting for partitions that other members have not revoked yet."""


class MemberEvent(Enum):
    """The outcome of a reconciliation step."""

    MUST_REVOKE = "must revoke"
    """The member owns partitions outside its target, and must revoke them before it gets new ones."""

    MUST_WAIT = "must wait"
    """The member has nothing to revoke, but other members still own part of its target."""

    RECONCILED = "reconciled"
    """The member has its target assignment."""


_FROM_ANY_STATE: Mapping[MemberEvent, MemberState] = {
    MemberEvent.MUST_REVOKE: MemberState.UNREVOKED_PARTITIONS,
    MemberEvent.MUST_WAIT: MemberState.UNRELEASED_PARTITIONS,
    MemberEvent.RECONCILED: MemberState.STABLE,
}

TRANSITIONS: Mapping[MemberState, Mapping[MemberEvent, MemberState]] = {
    MemberState.STABLE: _FROM_ANY_STATE,
    MemberState.UNREVOKED_PARTITIONS: _FROM_ANY_STATE,
    MemberState.UNRELEASED_PARTITIONS: _FROM_ANY_STATE,
}
"""The next state for each state and event.

Every transition is valid, because the target can change at any time. The states differ in when a step is allowed (see
`is_due`).
"""


def next_member_state(state: MemberState, event: MemberEvent) -> MemberState:
    """Return the state after `event`."""
    return TRANSITIONS[state][event]


def is_due(state: MemberState, *, is_behind: bool, has_revoked: bool) -> bool:
    """Return whether a member in this state should be reconciled now.

    `is_behind` is set if its epoch is not the target epoch, and `has_revoked` if it reports owning none of the
    partitions that it must revoke.
    """
    if state is MemberState.STABLE:
        return is_behind
    return has_revoked or state is MemberState.UNRELEASED_PARTITIONS


class ConsumerGroupState(Enum):
    """The state of a consumer group. The value is its name in ConsumerGroupDescribe and ListGroups."""

    EMPTY = "Empty"
    """The group has no members, but may have offsets."""

    ASSIGNING = "Assigning"
    """The group epoch was bumped, and the new target assignment has not been computed yet."""

    RECONCILING = "Reconciling"
    """Some members do not have their target assignment yet."""

    STABLE = "Stable"
    """All members have their target assignment."""

    DEAD = "Dead"
    """Deleted. Clients never see this state, because the group is removed."""
