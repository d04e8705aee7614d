"""Notices when a group's name passes to a new group, whose generations and epochs start again."""

from __future__ import annotations

from fencepost.base.trace.groups import GroupStateChanged


class GroupRestarts:
    """A group ends when it is deleted, or when it is empty and a member of the other protocol joins."""

    def __init__(self) -> None:
        self._empty_generations: dict[str, int] = {}

    def observe(self, event: GroupStateChanged) -> bool:
        """Return whether the earlier assignments are those of another group."""
        is_replaced = event.generation < self._empty_generations.pop(event.group, 0)
        if event.state in ("Empty", "Dead"):  # an assignment that awaits its commit can even follow a deletion
            self._empty_generations[event.group] = event.generation
        return is_replaced or event.state == "Dead"
