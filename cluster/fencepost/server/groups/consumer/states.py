"""The states of KIP-848 members and groups (Kafka: `MemberState`, `ConsumerGroupState`)."""

from __future__ import annotations

from enum import Enum, IntEnum


class MemberState(IntEnum):
    """A member's reconciliation state. The values are those stored in the records.

    Any state can follow any other, because the target can change at any time. The states differ in when a step is
    allowed (see `is_due`).
    """

    STABLE = 0
    """The member has its full assignment for its epoch."""

    UNREVOKED_PARTITIONS = 1
    """The member must revoke partitions, and has not acknowledged that yet."""

    UNRELEASED_PARTITIONS = 2
    """The member is waiting for partitions that other members have not revoked yet."""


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
