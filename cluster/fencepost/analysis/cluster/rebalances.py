"""How often a group has rebalanced, and how often its partitions have changed their owner."""

from __future__ import annotations

from dataclasses import dataclass

from fencepost.base.trace import groups
from fencepost.base.units import US_PER_SECOND

_SETTLING_US = US_PER_SECOND
"""A KIP-848 group has no initial delay, so it is briefly stable between the joins of members that start together."""


@dataclass(frozen=True, slots=True)
class GroupChanges:
    """A group's figures, which are None if the backend does not show them. `partitions` have had an owner."""

    group: str
    rebalances: int | None
    moved: int | None
    partitions: int
    has_had_several_members: bool = True
    """If not, a partition only went from one member to its successor, as in a restart."""


class _Generations:
    """Counts the rebalances of a classic group from its states alone. Polling can miss one, but not its generation."""

    def __init__(self) -> None:
        self.completed: int | None = None
        """None until the group is first stable."""
        self._is_classic = False
        self._last = 0

    def on_state(self, event: groups.GroupStateChanged) -> None:
        if event.state in ("PreparingRebalance", "CompletingRebalance"):
            self._is_classic = True
        elif event.state == "Empty" and self.completed is not None:  # that takes a generation, but is no rebalance
            self._last += 1
        elif event.state == "Dead":
            self._last = 0
        elif event.state == "Stable" and self._is_classic and event.generation > self._last:
            self.completed = 0 if self.completed is None else self.completed + event.generation - self._last
            self._last = event.generation


class Rebalances:
    """Counts the completed rebalances and the moved partitions of one group, after it first became stable.

    A classic rebalance is complete when a member gets the assignment of a new generation. One of the new protocol is
    complete when the group is stable in a new epoch, so changes that overlap are one rebalance.
    """

    def __init__(self) -> None:
        self._completed = 0
        self._moved = 0
        self._generations = _Generations()
        self._is_known = True
        """False for a KIP-848 group whose epochs the backend does not show."""
        self._last_owners: dict[str, str] = {}
        self._instances: dict[str, str] = {}
        """The instance IDs of static KIP-848 members, which need not repeat them in every heartbeat."""
        self._state: groups.GroupStateChanged | None = None
        self._generation = -1
        """The generation or epoch of the last completed rebalance."""
        self._has_epochs = False
        self._is_starting = True
        self.first_stable_us: int | None = None
        """When the last rebalance of the start-up was complete."""
        self._is_disturbed = False
        self._members_max = 0

    def changes(self, group: str) -> GroupChanges | None:
        """Return the figures, or None before the group has formed. Without its assignments, the moves are unknown."""
        if not self._last_owners:
            completed = self._generations.completed
            return None if completed is None else GroupChanges(group, completed, None, 0)
        if not self._is_known:
            return GroupChanges(group, None, None, len(self._last_owners))
        return GroupChanges(group, self._completed, self._moved, len(self._last_owners), self._members_max > 1)

    def reset(self, *, has_members: bool) -> None:
        """Count from now on. A group without members has its start-up ahead of it."""
        self._completed = self._moved = 0
        if self._generations.completed:
            self._generations.completed = 0
        if not has_members:
            self._generations = _Generations()
            self._last_owners.clear()
            self._is_starting, self.first_stable_us, self._is_disturbed = True, None, False

    def disturb(self) -> None:
        """Note a step or a member's departure. What follows it is no start-up, however soon it comes."""
        self._is_disturbed = self.first_stable_us is not None

    def on_gone(self, member: str) -> None:
        """Apply the removal of a KIP-848 member."""
        self._instances.pop(member, None)
        self.disturb()

    def on_state(self, time_us: int, event: groups.GroupStateChanged) -> None:
        """Apply a change of the group's state."""
        self._generations.on_state(event)
        before, self._state = self._state, event
        if event.state == "Stable":
            self._members_max = max(self._members_max, len(event.members))
        if event.state == "Dead":  # a new group of this name counts its generations from the start
            self._generation = -1
        if event.leader:  # only a classic group has one
            self._has_epochs = False
        if self._has_epochs and before is not None and event.generation != before.generation:
            stable_for_us = 0 if self.first_stable_us is None else time_us - self.first_stable_us
            has_settled = before.state == "Stable" and stable_for_us >= _SETTLING_US
            if has_settled or self._is_disturbed:
                self._is_starting = False
        self._complete_if_stable(time_us)

    def on_assigned(self, time_us: int, event: groups.GroupAssigned | groups.ConsumerAssigned) -> None:
        """Apply an assignment. A static member goes by its instance ID, so it is the same owner when it returns."""
        owner = event.member
        if isinstance(event, groups.ConsumerAssigned):
            if event.instance:
                self._instances[event.member] = event.instance
            self._has_epochs, owner = True, self._instances.get(owner, owner)
            if self._state is None or event.epoch > self._state.generation:
                self._is_known = False
            self._complete_if_stable(time_us)
        elif not self._has_epochs and event.generation > self._generation:
            self._is_starting = self.first_stable_us is None
            self._complete(time_us, event.generation)
        if not self._is_starting:
            self._moved += sum(self._last_owners.get(name, owner) != owner for name in event.partitions)
        self._last_owners |= dict.fromkeys(event.partitions, owner)

    def _complete_if_stable(self, time_us: int) -> None:
        state = self._state
        if self._has_epochs and state and state.state == "Stable" and state.generation > self._generation:
            self._complete(time_us, state.generation)

    def _complete(self, time_us: int, generation: int) -> None:
        self._generation = generation
        if self._is_starting:
            self.first_stable_us = time_us
        else:
            self._completed += 1
