"""A group's rebalance, until its members have their assignments."""

from __future__ import annotations

from math import inf

from fencepost.analysis.cluster.event_text import generation_text
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import (
    Episode,
    Events,
    choose,
    last_request,
    some,
    with_responses,
)
from fencepost.analysis.sequence.faults import faults_in_the_way
from fencepost.analysis.sequence.query import Query, QueryError
from fencepost.analysis.wording import count
from fencepost.base.trace.groups import ConsumerAssigned, GroupAssigned, GroupStateChanged
from fencepost.base.trace.selection import select
from fencepost.base.trace.shares import ShareMemberAssigned
from fencepost.protocol.capture.message import CapturedMessage

_APIS = ("JoinGroup", "SyncGroup", "Heartbeat", "LeaveGroup", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat")
_SETTLED = ("Stable", "Empty", "Dead")


def rebalances(conversation: Conversation) -> dict[str, list[Events]]:
    """Return the state changes of each group's rebalances. One that leaves no member is not counted."""
    by_group: dict[str, list[Events]] = {}
    latest: dict[str, GroupStateChanged] = {}
    for traced in select(conversation.trace, GroupStateChanged):
        event = traced.event
        before, latest[event.group] = latest.get(event.group), event
        of_group = by_group.setdefault(event.group, [])
        if before is not None and before.state not in _SETTLED:
            of_group[-1].append(traced)
        elif before is None or event.state not in _SETTLED or event.generation != before.generation:
            of_group.append([traced])
    with_members = {
        group: [rebalance for rebalance in changes if rebalance[-1].event.members]
        for group, changes in by_group.items()
    }
    return {group: changes for group, changes in with_members.items() if changes}


def group_episode(conversation: Conversation, query: Query) -> Episode:
    """Return a rebalance. Raises QueryError."""
    group, by_group = query.subject, rebalances(conversation)
    if group not in by_group:
        raise QueryError(f"No rebalance of the group {group} was observed. Groups that had one: {some(by_group)}.")
    return rebalance_episode(conversation, group, choose(conversation, query, by_group[group], "rebalance"))


def rebalance_episode(conversation: Conversation, group: str, changes: Events) -> Episode:
    """Return the episode of one of `rebalances`."""
    first, last = changes[0], changes[-1]
    later = conversation.events(last.time_us + 1, inf, GroupStateChanged)
    next_us = next((change.time_us for change in later if change.event.group == group), inf)
    assigned = conversation.events(first.time_us, next_us - 1, GroupAssigned, ConsumerAssigned, ShareMemberAssigned)
    assignments = [assignment for assignment in assigned if assignment.event.group == group]
    is_complete = last.event.state == "Stable"
    end_us = max(traced.time_us for traced in (last, *assignments)) if is_complete else conversation.trace[-1].time_us

    def is_of_group(message: CapturedMessage) -> bool:
        if message.fields is None:
            return last.node in (message.source, message.target)
        return bool(message.field("group_id") == group)

    trigger = last_request(conversation, first, _APIS, is_of_group)
    start_us = (trigger[0] if trigger else first).time_us
    requests = filter(is_of_group, conversation.messages.between(start_us, end_us, _APIS))
    title = f"The group {group} is still rebalancing."
    if is_complete:
        members = count(len(last.event.members), "member")
        title = f"The group {group} rebalances to {members} in {generation_text(last.event)}."
        leaders = (
            assignment.event.client
            for assignment in select(assignments, GroupAssigned)
            if assignment.event.member == last.event.leader
        )
        if leader := next(leaders, ""):
            title += f" Its leader {leader} assigns the partitions."
    parties = {target for fired in conversation.faults for target in fired.event.targets}  # any may host a member
    events = faults_in_the_way(conversation, first.time_us, end_us, parties) + changes + assignments
    return Episode.of(title, with_responses(conversation, requests), events, is_complete=is_complete)
