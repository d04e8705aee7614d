"""Accumulates the changes, records and responses of one operation on a classic group."""

from __future__ import annotations

from dataclasses import dataclass

from msgspec.structs import replace

from fencepost.base.decisions import Decision
from fencepost.server.groups.classic.group import ClassicGroup
from fencepost.server.groups.classic.record_codec import write_group
from fencepost.server.groups.classic.states import GroupEvent, next_state
from fencepost.server.groups.operation import GroupOperation
from fencepost.server.groups.record_codec import Subject, write_key


@dataclass(slots=True)
class ClassicOperation(GroupOperation[ClassicGroup]):
    """`is_written` says that the group has to be written; `lost_members` counts those that were removed."""

    is_written: bool = False
    lost_members: int = 0

    def become(self, event: GroupEvent) -> None:
        """Let the group's state change; an event that the state does not know is a bug."""
        state = next_state(self.group.state, event)
        self.group = replace(self.group, state=state, state_timestamp_ms=self.now.wall_ms)

    def decision(self) -> Decision:
        """Return what was decided."""
        group_id = self.group.group_id
        records = ((write_key(Subject.CLASSIC_GROUP, group_id), write_group(self.group)),) if self.is_written else ()
        return Decision(records, tuple(self.answers), ((group_id, self.group),))
