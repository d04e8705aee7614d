"""Prepares and completes the rebalance of a classic group.

A rebalance is a barrier with two phases. When member B joins a Stable group that has member A in generation 1:

    B: JoinGroup        PreparingRebalance. The response is delayed.
    A: Heartbeat        Gets REBALANCE_IN_PROGRESS.
    A: JoinGroup        All have joined: CompletingRebalance, generation 2. The leader's response lists the members.
    A, B: SyncGroup     The leader's request has the assignment. Once that is committed, both get their part: Stable.

A dynamic member that does not rejoin within the rebalance timeout is removed. The first rebalance of an empty group
also waits for `group.initial.rebalance.delay.ms`, so that members that start together share a generation.

A completed rebalance restarts every member's session timeout. As in Kafka, a transactional offset commit does not, and
neither does a repeated JoinGroup or SyncGroup in a Stable group.
"""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.server.groups.classic.group import ClassicMember
from fencepost.server.groups.classic.operation import ClassicOperation
from fencepost.server.groups.classic.requests import JoinResponse, SyncResponse
from fencepost.server.groups.classic.states import GroupEvent, GroupState

MAY_REBALANCE = (GroupState.EMPTY, GroupState.COMPLETING, GroupState.STABLE)

STATIC_REJOIN_WAIT_MS_MIN = 1000
"""The shortest wait for absent static members, even if their rebalance timeouts are shorter or zero."""


def rebalance(operation: ClassicOperation) -> None:
    """Start a rebalance unless one is in progress, and complete the join phase if all members have joined."""
    if operation.group.state in MAY_REBALANCE:
        _prepare(operation)
    complete_if_all_joined(operation)


def complete_if_all_joined(operation: ClassicOperation) -> None:
    """Complete the join phase if all members have joined, except during the initial rebalance delay."""
    group = operation.group
    is_in_initial_delay = group.initial_delay_left_ms is not None and group.members
    if group.state is GroupState.PREPARING and group.all_have_joined and not is_in_initial_delay:
        _complete(operation)


def join_deadline_passed(operation: ClassicOperation) -> None:
    """Complete the join phase, or extend the initial rebalance delay if new members arrived during it."""
    group = operation.group
    left_ms = group.initial_delay_left_ms
    if left_ms and group.has_new_members:
        delay_ms = min(operation.settings.initial_rebalance_delay_ms, left_ms)
        operation.group = replace(
            group,
            has_new_members=False,
            initial_delay_left_ms=left_ms - delay_ms,
            join_deadline_ms=operation.now_ms + delay_ms,
        )
    else:
        _complete(operation)


def remove_member(operation: ClassicOperation, member: ClassicMember) -> None:
    """Remove a member, failing its pending requests with UNKNOWN_MEMBER_ID. The caller then rebalances."""
    operation.respond(member.join_token, JoinResponse(ErrorCode.UNKNOWN_MEMBER_ID, member.member_id))
    operation.respond(member.sync_token, SyncResponse(ErrorCode.UNKNOWN_MEMBER_ID))
    operation.group = operation.group.without_member(member.member_id)
    operation.removed_members += 1


def send_join_response(
    operation: ClassicOperation, member: ClassicMember, token: int, *, includes_members: bool
) -> None:
    """Send a member the JoinGroup response for the current generation."""
    group = operation.group
    response = JoinResponse(
        ErrorCode.NONE,
        member.member_id,
        group.generation,
        group.protocol_type,
        group.protocol,
        group.leader or "",
        group.joined_members() if includes_members else (),
    )
    operation.respond(token, response)


def _prepare(operation: ClassicOperation) -> None:
    group = operation.group
    was_empty = group.state is GroupState.EMPTY
    if group.state is GroupState.COMPLETING:
        _reject_pending_syncs(operation)
    operation.transition(GroupEvent.REBALANCE)
    timeout_ms = operation.group.rebalance_timeout_ms
    initial_left_ms = None
    if was_empty:
        delay_ms = operation.settings.initial_rebalance_delay_ms
        initial_left_ms = max(timeout_ms - delay_ms, 0)
        timeout_ms = delay_ms
    operation.group = replace(
        operation.group,
        join_deadline_ms=operation.now_ms + timeout_ms,
        sync_deadline_ms=None,
        initial_delay_left_ms=initial_left_ms,
        has_new_members=False,
    )


def _reject_pending_syncs(operation: ClassicOperation) -> None:
    """Fail pending SyncGroup requests, because the generation ends before its assignment arrived.

    All assignments are cleared (Kafka: `resetAndPropagateAssignmentWithError`).
    """
    members = {}
    for member in operation.group.members.values():
        operation.respond(member.sync_token, SyncResponse(ErrorCode.REBALANCE_IN_PROGRESS))
        waited = member.sync_token is not None
        after = member.with_renewed_session(operation.now_ms) if waited else member
        members[member.member_id] = replace(after, assignment=b"", sync_token=None, is_pending_sync=False)
    operation.group = operation.group.with_members(members)


def _complete(operation: ClassicOperation) -> None:
    """Remove the members that did not rejoin, and start the next generation (Kafka: `completeClassicGroupJoin`).

    Static members are kept even if they have not rejoined, because they may be restarting (KIP-345).
    """
    group = operation.group
    late = [member for member in group.members.values() if member.join_token is None]
    for member in late:
        if member.instance_id is None:
            remove_member(operation, member)
    members = operation.group.members
    if not members:
        _complete_empty(operation)
        return
    joined = [member.member_id for member in members.values() if member.join_token is not None]
    if not joined:  # only absent static members are left: wait until they rejoin or their sessions expire
        deadline_ms = operation.now_ms + max(operation.group.rebalance_timeout_ms, STATIC_REJOIN_WAIT_MS_MIN)
        operation.group = replace(operation.group, join_deadline_ms=deadline_ms, initial_delay_left_ms=None)
        return
    if operation.group.leader not in joined:
        operation.group = replace(operation.group, leader=joined[0])
    _begin_generation(operation)


def _complete_empty(operation: ClassicOperation) -> None:
    operation.transition(GroupEvent.EMPTIED)
    operation.group = replace(
        operation.group,
        generation=operation.group.generation + 1,
        protocol=None,
        leader=None,
        join_deadline_ms=None,
        initial_delay_left_ms=None,
    )
    operation.must_persist = True


def _begin_generation(operation: ClassicOperation) -> None:
    """Start the next generation. Until it is assigned, members may still own their previous assignments.

    As in Kafka, every session restarts, including that of an absent static member.
    """
    operation.transition(GroupEvent.GENERATION)
    group = operation.group
    operation.group = group = replace(
        group,
        generation=group.generation + 1,
        protocol=group.select_protocol(),
        join_deadline_ms=None,
        sync_deadline_ms=operation.now_ms + group.rebalance_timeout_ms,
        initial_delay_left_ms=None,
        has_new_members=False,
    )
    members = {}
    for member in group.members.values():
        if member.join_token is not None:
            send_join_response(operation, member, member.join_token, includes_members=member.member_id == group.leader)
        updated = replace(member, join_token=None, is_new=False, is_pending_sync=True)
        members[member.member_id] = updated.with_renewed_session(operation.now_ms)
    operation.group = group.with_members(members)
