"""Remove the group members of a program that a step has ended, so that its next start does not wait for their sessions.

The requests are those of Kafka's admin client: describe the group, and send LeaveGroup for some members. A member stays
in its group unless all of this is true:

- No instance of the program is running or paused.
- Its client ID's connections have closed since the signal, and none is left. A process that survived the signal, or
  another program in the same group, still has one. A broker that holds a response may not read its socket, and so miss
  the close. The connections of the ended processes are therefore also known by their ports.
- It did not belong to an earlier process that exited by itself. That wait is the service's own doing.
- It is not static. The next process takes a static member's place without a wait.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from operator import attrgetter
from typing import NamedTuple

from fencepost.base.errors import ErrorCode
from fencepost.base.own_clients import OPERATOR
from fencepost.base.trace.clients import ClientConnected, ClientDisconnected
from fencepost.base.trace.groups import ConsumerAssigned, GroupAssigned, JoinRequested
from fencepost.lab import Target
from fencepost.lab.client.kafka_client import UnsupportedApi
from fencepost.lab.client.router import Rejected, Router
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.operations.routing import FaultAwareRouter
from fencepost.lab.targets.admin_client import admin_client
from fencepost.protocol.wire import ApiKey
from fencepost.service.processes.process import Instance
from fencepost.service.recording.live_activity import LiveActivity

_DESCRIBE_GROUPS_VERSION = 4  # the first that shows which members are static (Kafka 2.4)
_CLOSE_S, _POLL_S = 2.0, 0.05


class _Member(NamedTuple):
    group: str
    id: str
    client: str
    is_static: bool


class KilledMembers:
    """The members that one program's processes leave behind."""

    def __init__(
        self,
        target: Target,
        faults: FaultInjector,
        activity: LiveActivity,
        instances: Sequence[Instance],
        local_ports: Callable[[], set[int]],
    ) -> None:
        self.removed = 0
        self._target = target
        self._faults = faults
        self._activity = activity
        self._instances = instances
        self._local_ports = local_ports
        self._signal_us: int | None = None
        self._ports_at_signal: set[int] = set()

    def on_signal(self) -> None:
        """Note that a step is about to kill or stop instances."""
        self._signal_us, self._ports_at_signal = self._target.now_us(), self._local_ports()

    async def remove(self) -> None:
        """Remove the members of the processes that the last signal ended. If that fails, their sessions expire."""
        signal_us, self._signal_us = self._signal_us, None
        if signal_us is None or any(instance.state != "down" for instance in self._instances):
            return
        with admin_client(self._target, OPERATOR) as client:
            router = FaultAwareRouter(self._target, self._faults, client)
            try:
                for member in await self._killed(router, signal_us):
                    await self._leave(router, member)
            except (Rejected, UnsupportedApi) as error:
                reason = error.reason if isinstance(error, Rejected) else error.cause
                logging.getLogger(__name__).info("The killed members stay until their sessions expire: %s", reason)

    async def _killed(self, router: Router, signal_us: int) -> list[_Member]:
        await self._target.settle()
        groups = self._activity.groups.union(join.group for join in self._activity.events(JoinRequested))
        members = [member for group in sorted(groups) for member in await self._members(router, group)]
        crashed = self._members_before_last_crash()
        candidates = [member for member in members if not member.is_static and member.id not in crashed]
        clients = {member.client for member in candidates}
        for _ in range(round(_CLOSE_S / _POLL_S)):  # brokers take a moment to notice that a connection is closed
            if clients.isdisjoint(self._connected_clients()):
                break
            await asyncio.sleep(_POLL_S)
        closed = self._activity.select(ClientDisconnected)
        ended = {traced.event.client for traced in closed if traced.time_us >= signal_us}
        ended |= {own.client for own in self._activity.events(ClientConnected) if own.port in self._ports_at_signal}
        ended -= self._connected_clients()
        return [member for member in candidates if member.client in ended]

    async def _members(self, router: Router, group: str) -> list[_Member]:
        route = router.to_coordinator(group)
        if any(assigned.group == group for assigned in self._activity.events(ConsumerAssigned)):
            response = await router.request(ApiKey.CONSUMER_GROUP_DESCRIBE, {"group_ids": [group]}, route)
            instance_id = attrgetter("instance_id")
        else:
            request = {"groups": [group], "include_authorized_operations": False}
            response = await router.request(ApiKey.DESCRIBE_GROUPS, request, route, version=_DESCRIBE_GROUPS_VERSION)
            instance_id = attrgetter("group_instance_id")
        return [
            _Member(group, member.member_id, member.client_id, is_static=instance_id(member) is not None)
            for member in response.groups[0].members
        ]

    async def _leave(self, router: Router, member: _Member) -> None:
        request = {"group_id": member.group, "members": [{"member_id": member.id, "group_instance_id": None}]}
        route, has_expired = router.to_coordinator(member.group), ErrorCode.UNKNOWN_MEMBER_ID
        response = await router.request(ApiKey.LEAVE_GROUP, request, route, tolerated=(has_expired,))
        self.removed += not response.members[0].error_code

    def _members_before_last_crash(self) -> set[str]:
        activity = self._activity
        crash_us = max((time_us for time_us, _ in activity.exits()), default=0)
        classic = {traced.event.member for traced in activity.select(GroupAssigned) if traced.time_us < crash_us}
        modern = {traced.event.member for traced in activity.select(ConsumerAssigned) if traced.time_us < crash_us}
        return classic | modern

    def _connected_clients(self) -> set[str]:
        """Return the client IDs with an open connection. A broker that is down has not reported the end of its own."""
        activity = self._activity
        closed_us = {(end.node, end.event.connection): end.time_us for end in activity.select(ClientDisconnected)}
        return {
            opened.event.client
            for opened in activity.select(ClientConnected)
            if closed_us.get((opened.node, opened.event.connection), -1) < opened.time_us
            if self._target.is_running(opened.node) and opened.event.port not in self._ports_at_signal
        }
