"""The state keys of consumer groups.

    groups                   all group IDs
    group/g1/...             protocol, state, generation, coordinator, leader, members, roster, owned, partitions,
                             deleted
    member/g1/ID             the client ID of a share group's member
    client/w1/...            group, session-timeout
    owner/orders-0/g1        a member of the roster: {id, client, label}, and whether it `is_revoking`
    committed/orders-0/g1    the committed offset

`protocol` is consumer (KIP-848) or share, and absent for a classic group. Owners are copied from the cluster's state.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from fencepost.analysis.cluster.entities import ObservedGroup
from fencepost.analysis.cluster.event_text import generation_text
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.views.folds.frame import FrameBuilder
from fencepost.base.ids import TopicPartition
from fencepost.base.trace import groups
from fencepost.base.trace.events import TopicDeleted, Traced
from fencepost.base.trace.shares import ShareMemberAssigned

_MEMBER_SUFFIX = len("-00000000-0000-0000-0000-000000000000")
"""A classic member ID is the client ID or the instance ID, followed by a UUID."""


class GroupFold:
    """Follows membership, ownership and committed offsets."""

    def __init__(self, out: FrameBuilder) -> None:
        self._out = out

    @property
    def handlers(self) -> Handlers:
        assignments = groups.ConsumerAssigned.kind, groups.ConsumerReported.kind, ShareMemberAssigned.kind
        return {
            **dict.fromkeys((groups.GroupStateChanged.kind, groups.GroupAssigned.kind), self._on_group),
            **dict.fromkeys(assignments, self._on_member),
            groups.ConsumerGone.kind: self._on_group,
            **dict.fromkeys(
                (groups.OffsetCommitted.kind, groups.TxnOffsetResolved.kind, groups.OffsetRemoved.kind), self._on_offset
            ),
            groups.OffsetLoaded.kind: self._on_offset,
            groups.JoinRequested.kind: self._on_join,
            TopicDeleted.kind: self._on_topic_deleted,
        }

    def restore(self, group: str, protocol: str) -> None:
        """Add a group that a coordinator has listed. Without members, no event reveals its protocol."""
        self._out.include("groups", group)
        if protocol in ("consumer", "share"):
            self._out.put(f"group/{group}/protocol", protocol)

    def _on_join(self, traced: Traced, event: groups.JoinRequested) -> None:
        self._out.put(f"client/{event.client}/session-timeout", event.session_timeout_ms * 1000)
        if event.revoked_by in self._out.state.get(f"group/{event.group}/owned", ()):
            self._put_owners(self._out.cluster.group(event.group))

    def _on_member(
        self, traced: Traced, event: groups.ConsumerAssigned | groups.ConsumerReported | ShareMemberAssigned
    ) -> None:
        if isinstance(event, ShareMemberAssigned):
            self._out.put(f"member/{event.group}/{event.member}", event.client)
        self._out.put(
            f"group/{event.group}/protocol", "share" if isinstance(event, ShareMemberAssigned) else "consumer"
        )
        self._on_group(traced, event)

    def _on_group(self, traced: Traced, event: Any) -> None:
        out, group = self._out, self._out.cluster.group(event.group)
        prefix = f"group/{group.name}/"
        if group.leader:  # only a classic group has one
            out.put(prefix + "protocol", None)
        out.include("groups", group.name)
        if group.members and group.generation > max(0, out.state.get(prefix + "generation", 0)):
            out.mark("rebalance", generation_text(group), group.name)
        keys = {
            "state": group.state,
            "generation": group.generation,
            "coordinator": traced.node,
            "leader": group.leader,
            "deleted": group.is_deleted or None,
            "members": list(group.members),
            "roster": _roster(group, has_epochs=bool(out.state.get(prefix + "protocol"))),
        }
        for key, value in keys.items():
            out.put(prefix + key, value)
        self._put_owners(group)

    def _put_owners(self, group: ObservedGroup) -> None:
        out, prefix = self._out, f"group/{group.name}/"
        out.put(prefix + "owned", {member: list(partitions) for member, partitions in group.owned.items()})
        owners: dict[str, dict[str, Any]] = {}
        for member in out.state[prefix + "roster"]:
            out.put(f"client/{member['client']}/group", group.name)
            epoch_member = group.epoch_members.get(member["id"])
            for partition in group.owned.get(member["id"], ()):
                out.include(prefix + "partitions", partition)
                if out.state.get(prefix + "protocol") != "share":
                    is_revoking = epoch_member is not None and partition not in epoch_member.assigned
                    owners[partition] = {**member, "is_revoking": True} if is_revoking else member
        for partition in out.state.get(prefix + "partitions", ()):
            out.put(f"owner/{partition}/{group.name}", owners.get(partition))

    def _on_offset(self, traced: Traced, event: Any) -> None:
        out, key = self._out, TopicPartition(event.topic, event.partition)
        group = out.cluster.groups.get(event.group)
        offset = None if group is None else group.committed.get(key)
        out.put(f"committed/{key}/{event.group}", offset)
        if group is not None:
            out.put(f"group/{event.group}/deleted", group.is_deleted or None)
        if offset is not None:
            out.include("groups", event.group)
            out.include(f"group/{event.group}/partitions", str(key))
            out.put(f"group/{event.group}/coordinator", traced.node)

    def _on_topic_deleted(self, traced: Traced, event: TopicDeleted) -> None:
        out, existing = self._out, set(self._out.state["partitions"])
        for key in [f"group/{group}/partitions" for group in out.state.get("groups", ())]:
            out.put(key, [name for name in out.state.get(key, ()) if name in existing])


def member_stem(member_id: str) -> str:
    """Return a classic member ID without its UUID. Assignments name a static member by that."""
    return member_id[:-_MEMBER_SUFFIX] or member_id


def _roster(group: ObservedGroup, *, has_epochs: bool) -> list[dict[str, str]]:
    """Return the members under the IDs that assignments use, labelled by client ID and numbered if they share one."""
    clients: dict[str, str] = {}
    for member in group.members:
        if has_epochs:
            if member in group.epoch_members:
                # The trace lacks the client ID of a member that got its partitions before the trace began.
                unnamed = f"member {member[:6]}" if group.owned.get(member) else "joining"
                clients[member] = group.clients.get(member) or unnamed
            continue
        stem = member_stem(member)
        key = stem if stem in group.owned else member
        clients[key] = group.clients.get(key) or stem
    shared, seen = Counter(clients.values()), Counter[str]()
    roster = []
    for key, client in clients.items():
        seen[client] += 1
        roster.append(
            {"id": key, "client": client, "label": f"{client} {seen[client]}" if shared[client] > 1 else client}
        )
    return roster
