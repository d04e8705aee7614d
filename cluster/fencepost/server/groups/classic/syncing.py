"""SyncGroup (Kafka: `classicGroupSync`).

The assignment is committed before it is sent. A fenced coordinator cannot commit, so a partition never has two owners
in one generation.
"""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.server.coordination.decisions import Decision
from fencepost.server.groups.classic.group import ClassicGroup, ClassicMember
from fencepost.server.groups.classic.operation import ClassicOperation
from fencepost.server.groups.classic.rebalance import rebalance
from fencepost.server.groups.classic.requests import SyncRequest, SyncResponse
from fencepost.server.groups.classic.states import GroupEvent, GroupState


def sync(operation: ClassicOperation, token: int, request: SyncRequest) -> Decision:
    """Handle a SyncGroup request. The response waits until the leader's assignment is committed."""
    group = operation.group
    member = group.find_in_generation(request.member)
    if isinstance(member, ErrorCode):
        operation.respond(token, SyncResponse(member))
    elif _has_inconsistent_protocol(group, request):
        operation.respond(token, SyncResponse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
    elif group.state is GroupState.PREPARING:
        operation.respond(token, SyncResponse(ErrorCode.REBALANCE_IN_PROGRESS))
    elif group.state is GroupState.COMPLETING:
        _wait_or_assign(operation, token, request, member)
    else:
        assert group.state is GroupState.STABLE, "an Empty group cannot have a member"
        operation.group = group.with_member(replace(member, is_pending_sync=False))
        operation.respond(token, _assignment_response(operation.group, member))
        _maybe_cancel_sync_timeout(operation)
    return operation.decision()


def abandon_assignment(operation: ClassicOperation, generation: int) -> Decision:
    """Rebalance after the assignment of `generation` could not be written, unless the group has moved on."""
    group = operation.group
    if group.generation == generation and group.state in (GroupState.COMPLETING, GroupState.STABLE):
        members = {key: replace(member, assignment=b"") for key, member in group.members.items()}
        operation.group = group.with_members(members)
        rebalance(operation)
    return operation.decision(waits_for_earlier_writes=False)


def _has_inconsistent_protocol(group: ClassicGroup, request: SyncRequest) -> bool:
    return request.protocol_type not in (None, group.protocol_type) or request.protocol not in (None, group.protocol)


def _wait_or_assign(operation: ClassicOperation, token: int, request: SyncRequest, member: ClassicMember) -> None:
    operation.respond(member.sync_token, SyncResponse(ErrorCode.REBALANCE_IN_PROGRESS))  # abandoned by the client
    waiting = replace(member.with_renewed_session(operation.now_ms), sync_token=token, is_pending_sync=False)
    operation.group = operation.group.with_member(waiting)
    if operation.group.leader == member.member_id:
        _assign(operation, request)


def _assign(operation: ClassicOperation, request: SyncRequest) -> None:
    """Apply the leader's assignment and respond to the waiting members. Omitted members get an empty assignment."""
    operation.transition(GroupEvent.ASSIGNED)
    operation.must_persist = True
    members = {}
    for member in operation.group.members.values():
        assigned = replace(member, assignment=request.assignments.get(member.member_id, b""))
        if assigned.sync_token is not None:
            operation.respond(assigned.sync_token, _assignment_response(operation.group, assigned))
            assigned = replace(assigned.with_renewed_session(operation.now_ms), sync_token=None)
        members[member.member_id] = assigned
    operation.group = operation.group.with_members(members)
    _maybe_cancel_sync_timeout(operation)


def _assignment_response(group: ClassicGroup, member: ClassicMember) -> SyncResponse:
    return SyncResponse(ErrorCode.NONE, group.protocol_type, group.protocol, member.assignment)


def _maybe_cancel_sync_timeout(operation: ClassicOperation) -> None:
    if not any(member.is_pending_sync for member in operation.group.members.values()):
        operation.group = replace(operation.group, sync_deadline_ms=None)
