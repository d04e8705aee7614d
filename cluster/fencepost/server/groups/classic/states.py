"""The state transition table of classic groups (Kafka: `ClassicGroupState`)."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum


class GroupState(Enum):
    """The state of a classic group. The value is its name in DescribeGroups and ListGroups."""

    EMPTY = "Empty"
    """The group has no members, but may have offsets."""

    PREPARING = "PreparingRebalance"
    """Waiting for all members to rejoin."""

    COMPLETING = "CompletingRebalance"
    """A new generation has started, and is waiting for the leader's assignment."""

    STABLE = "Stable"
    """The assignment is available to every member."""


class GroupEvent(Enum):
    """An event that changes a group's state."""

    REBALANCE = "rebalance"
    """A member joined, changed its metadata or left."""

    GENERATION = "generation"
    """The join phase completed with at least one member."""

    EMPTIED = "emptied"
    """The join phase completed with no members."""

    ASSIGNED = "assigned"
    """The leader sent the assignment."""


TRANSITIONS: Mapping[GroupState, Mapping[GroupEvent, GroupState]] = {
    GroupState.EMPTY: {
        GroupEvent.REBALANCE: GroupState.PREPARING,
    },
    GroupState.PREPARING: {
        GroupEvent.GENERATION: GroupState.COMPLETING,
        GroupEvent.EMPTIED: GroupState.EMPTY,
    },
    GroupState.COMPLETING: {
        GroupEvent.ASSIGNED: GroupState.STABLE,
        GroupEvent.REBALANCE: GroupState.PREPARING,
    },
    GroupState.STABLE: {
        GroupEvent.REBALANCE: GroupState.PREPARING,
    },
}
"""The next state for each state and event. A missing pair is an invalid transition."""


def next_state(state: GroupState, event: GroupEvent) -> GroupState:
    """Return the state after `event`. Raises AssertionError for a transition that is not in the table."""
    after = TRANSITIONS[state].get(event)
    assert after is not None, f"invalid group transition: {event.value} in state {state.value}"
    return after
