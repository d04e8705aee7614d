"""Which member owns each partition, and when an instance that had received records ended or was replaced."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from typing import Any

from fencepost.analysis.clients.cursor import Owner, ReadCursor
from fencepost.analysis.cluster.entities import parse_partitions
from fencepost.analysis.logs.connections import Connections
from fencepost.analysis.logs.timeline import Timeline
from fencepost.base.trace.clients import ClientDisconnected
from fencepost.base.trace.event import Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import ConsumerAssigned, ConsumerGone, GroupAssigned, GroupStateChanged
from fencepost.base.trace.programs import ProgramExited

_LEAVE_DELAY_US = 500_000
"""A consumer may close its connections before the coordinator has applied its request to leave."""


class Members:
    """Updates the cursors from assignments, disconnections and faults."""

    def __init__(
        self, timeline: Timeline, connections: Connections, cursor: Callable[[str, str, int], ReadCursor]
    ) -> None:
        self._timeline = timeline
        self._connections = connections
        self._cursor = cursor
        self.assigned_us: dict[tuple[str, str], int] = {}
        """When each group was first assigned a partition of each topic."""
        self.joined_us: dict[tuple[str, str], int] = {}
        """Like `assigned_us`, but the time at which the group joined if it had to wait for its first partition."""
        self.first_member_us: dict[tuple[str, str], int] = {}
        """Like `assigned_us`, but the time of that member's first assignment in any topic."""
        self._member_us: dict[tuple[str, str], int] = {}
        self.idle: dict[str, int] = {}
        """The groups that have joined and never had a partition, and since when."""
        self.end_us: int | None = None
        """When the run began to stop its clients."""
        self._assigned: defaultdict[str, dict[ReadCursor, None]] = defaultdict(dict)
        self._interrupted: list[tuple[int, str]] = []
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            GroupAssigned.kind: self._on_assigned,
            ConsumerAssigned.kind: self._on_assigned,
            GroupStateChanged.kind: self._on_members,
            ConsumerGone.kind: self._on_members,
            ClientDisconnected.kind: self._on_disconnected,
            ClientFaulted.kind: self._on_faulted,
            ProgramExited.kind: self._on_exited,
        }

    def was_interrupted(self, cursor: ReadCursor, since_us: int) -> bool:
        """Whether an instance that had received records was killed, stopped or replaced after a time."""
        if max(cursor.ownership.replaced_us or -1, cursor.ownership.vanished_us or -1) >= since_us:
            return True
        if cursor.connection is None:
            return False
        names = {*cursor.clients, *self._connections.names(cursor.connection)}
        return any(time_us >= since_us and name in names for time_us, name in self._interrupted)

    def is_running(self, cursor: ReadCursor) -> bool:
        """Whether the instance that fetched last may still work on its records."""
        connection = cursor.connection
        if connection is None or self.was_interrupted(cursor, cursor.fetched_us):
            return False
        has_closed = connection.is_closed_by_client and (connection.closed_us or 0) < (self.end_us or 2**63)
        return not has_closed or self.has_owner(cursor)

    def has_owner(self, cursor: ReadCursor) -> bool:
        """Whether the member that the partition was last assigned to is still in the group."""
        group, owner = self._timeline.model.groups.get(cursor.group), cursor.ownership.owner
        if group is None or owner is None:
            return False
        return bool(group.members) if owner.is_static else owner.member in group.members

    def _on_assigned(self, traced: Traced, event: GroupAssigned | ConsumerAssigned) -> None:
        connection = self._connections.get(traced.node, event.connection, event.client)
        members = self._timeline.model.group(event.group).members
        is_static = isinstance(event, GroupAssigned) and event.member not in members
        owner = Owner(event.member, connection, is_static, traced.time_us)
        if not event.partitions and not self._assigned[event.group]:
            self.idle.setdefault(event.group, traced.time_us)
        waiting_us = self.idle.pop(event.group, traced.time_us) if event.partitions else traced.time_us
        member_us = self._member_us.setdefault((event.group, event.member), traced.time_us)
        for key in parse_partitions(event.partitions):
            self.first_member_us.setdefault((event.group, key.topic), member_us)
            self.assigned_us.setdefault((event.group, key.topic), traced.time_us)
            self.joined_us.setdefault((event.group, key.topic), waiting_us)
            cursor = self._cursor(event.group, *key)
            previous = cursor.ownership.owner
            if previous is None:
                cursor.ownership.first_assigned_us = traced.time_us
            else:
                has_closed = cursor.connection is not None and cursor.connection.is_closed_by_client
                is_restarted = previous.connection is not connection and has_closed
                if previous.member != event.member or is_restarted:
                    cursor.ownership.replaced_us, cursor.ownership.has_new_owner = traced.time_us, True
            cursor.ownership.owner, cursor.ownership.is_resuming, cursor.is_active = owner, True, True
            cursor.ownership.hosts.add(connection.machine)
            cursor.clients[event.client] = self._assigned[event.group][cursor] = None

    def _on_members(self, traced: Traced, event: GroupStateChanged | ConsumerGone) -> None:
        for cursor in self._assigned[event.group]:
            is_recent = (
                cursor.ownership.vanished_us is not None
                and traced.time_us - cursor.ownership.vanished_us < _LEAVE_DELAY_US
            )
            if is_recent and not self.has_owner(cursor):
                cursor.ownership.vanished_us = None

    def _on_disconnected(self, traced: Traced, event: ClientDisconnected) -> None:
        closed = self._connections.get(traced.node, event.connection, event.client)
        if self.end_us is not None:
            return
        for cursor in (cursor for cursors in self._assigned.values() for cursor in cursors):
            assert cursor.ownership.owner is not None
            connections = cursor.ownership.owner.connection, cursor.connection
            are_both_closed = all(connection and connection.is_closed_by_client for connection in connections)
            if closed in connections and are_both_closed and self.has_owner(cursor):
                cursor.ownership.vanished_us = traced.time_us

    def _on_faulted(self, traced: Traced, event: ClientFaulted) -> None:
        if event.state in ("killed", "stopped"):
            self._interrupted.append((traced.time_us, event.client))

    def _on_exited(self, traced: Traced, event: ProgramExited) -> None:
        if event.status and not event.requested:
            self._interrupted.append((traced.time_us, event.instance))
