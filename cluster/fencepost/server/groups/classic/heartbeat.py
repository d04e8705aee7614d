"""Heartbeat: renews a classic member's session, and reports a rebalance in progress."""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.base.decisions import Decision
from fencepost.base.errors import ErrorCode
from fencepost.server.groups.classic.operation import ClassicOperation
from fencepost.server.groups.classic.states import GroupState
from fencepost.server.groups.requests import MemberIdentity


def heartbeat(turn: ClassicOperation, token: int, identity: MemberIdentity) -> Decision:
    """Take a sign of life; REBALANCE_IN_PROGRESS tells the member to join again."""
    member = turn.group.find_present(identity)
    if isinstance(member, ErrorCode):
        turn.answer(token, member)
    else:
        turn.group = turn.group.with_member(member.heard(turn.now_ms))
        is_preparing = turn.group.state is GroupState.PREPARING
        turn.answer(token, ErrorCode.REBALANCE_IN_PROGRESS if is_preparing else ErrorCode.NONE)
    return replace(turn.decision(), waits_for_commit=False)
