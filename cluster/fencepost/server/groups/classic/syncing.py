"""SyncGroup (Kafka: `classicGroupSync`).

The assignment is committed before it is sent. A fenced coordinator cannot commit, so a partition never has two owners
in one generation.
"""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.base.decisions import Decision
from fencepost.base.errors import ErrorCode
from fencepost.server.groups.classic.group import ClassicGroup, ClassicMember
from fencepost.server.groups.classic.operation import ClassicOperation
from fencepost.server.groups.classic.requests import SyncRequest, SyncResponse
from fencepost.server.groups.classic.states import GroupEvent, GroupState


def sync(turn: ClassicOperation, token: int, request: SyncRequest) -> Decision:
    """SyncGroup: answered with a SyncReply, once the leader's assignment is committed."""
    group = turn.group
    member = group.find_present(request.member)
    if isinstance(member, ErrorCode):
        turn.answer(token, SyncResponse(member))
    elif _names_other_protocol(group, request):
        turn.answer(token, SyncResponse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
    elif group.state is GroupState.PREPARING:
        turn.answer(token, SyncResponse(ErrorCode.REBALANCE_IN_PROGRESS))
    elif group.state is GroupState.COMPLETING:
        _wait_or_assign(turn, token, request, member)
    else:
        assert group.state is GroupState.STABLE, "a group without members has no member that syncs"
        turn.group = group.with_member(replace(member.heard(turn.now_ms), owes_sync=False))
        turn.answer(token, _share_of(turn.group, member))
        _end_sync_wait(turn)
    return turn.decision()


def _names_other_protocol(group: ClassicGroup, request: SyncRequest) -> bool:
    return request.protocol_type not in (None, group.protocol_type) or request.protocol not in (None, group.protocol)


def _wait_or_assign(turn: ClassicOperation, token: int, request: SyncRequest, member: ClassicMember) -> None:
    turn.answer(member.sync_token, SyncResponse(ErrorCode.REBALANCE_IN_PROGRESS))  # given up by its client
    waiting = replace(member.heard(turn.now_ms), sync_token=token, owes_sync=False)
    turn.group = turn.group.with_member(waiting)
    if turn.group.leader == member.member_id:
        _assign(turn, request)


def _assign(turn: ClassicOperation, request: SyncRequest) -> None:
    """Give each member its share, nothing to those whom the leader forgot, and tell those who wait."""
    turn.become(GroupEvent.ASSIGNED)
    turn.is_written = True
    members = {}
    for member in turn.group.members.values():
        assigned = replace(member, assignment=request.assignments.get(member.member_id, b""))
        if assigned.sync_token is not None:
            turn.answer(assigned.sync_token, _share_of(turn.group, assigned))
            assigned = replace(assigned.heard(turn.now_ms), sync_token=None)
        members[member.member_id] = assigned
    turn.group = turn.group.with_members(members)
    _end_sync_wait(turn)


def _share_of(group: ClassicGroup, member: ClassicMember) -> SyncResponse:
    return SyncResponse(ErrorCode.NONE, group.protocol_type, group.protocol, member.assignment)


def _end_sync_wait(turn: ClassicOperation) -> None:
    if not any(member.owes_sync for member in turn.group.members.values()):
        turn.group = replace(turn.group, sync_deadline_ms=None)
