"""Handles consumer group requests, upgrading the group before or downgrading it after when needed."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from fencepost.base.decisions import Answer, Decision, reply_now
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.server.groups.classic.group import ClassicGroup
from fencepost.server.groups.classic.operation import ClassicOperation
from fencepost.server.groups.classic.rebalance import rebalance
from fencepost.server.groups.classic.requests import JoinRequest, JoinResponse, SyncRequest, SyncResponse
from fencepost.server.groups.consumer.group import ConsumerGroup
from fencepost.server.groups.consumer.heartbeat import HeartbeatRequest, check_heartbeat, heartbeat
from fencepost.server.groups.consumer.record_codec import difference
from fencepost.server.groups.group import AnyGroup
from fencepost.server.groups.migration import classic_members
from fencepost.server.groups.migration.conversion import downgraded, may_downgrade, upgraded
from fencepost.server.groups.modern import JOINS, leave
from fencepost.server.groups.operation import GroupOperation
from fencepost.server.groups.requests import HeartbeatResponse, MemberIdentity

ConsumerTurn = GroupOperation[ConsumerGroup]


def decide_heartbeat(group: AnyGroup | None, turn: ConsumerTurn, token: int, request: HeartbeatRequest) -> Decision:
    """ConsumerGroupHeartbeat, answered with a HeartbeatReply. The turn's group is a new one if `group` is no other."""
    try:
        check_heartbeat(request, turn.settings)
        waiting = _become_consumer_group(group, turn, request)
        heartbeat(turn, token, request)
    except KafkaError as error:
        return reply_now(token, HeartbeatResponse(error.code, error.message or None, request.member_id))
    decision = _decided(group, turn)
    return replace(decision, answers=(*waiting, *decision.answers))


def _become_consumer_group(group: AnyGroup | None, turn: ConsumerTurn, request: HeartbeatRequest) -> Sequence[Answer]:
    """Make the turn's group the one that is meant; return what classic members hear that waited in it.

    Only who joins makes a group, or a consumer group of a classic one. Raises KafkaError(GROUP_ID_NOT_FOUND).
    """
    group_id, joins = turn.group.group_id, request.member_epoch == JOINS
    if isinstance(group, ConsumerGroup) or (joins and group is None):
        return ()
    if group is None:
        kind = "Group" if request.member_epoch < JOINS else "Consumer group"
        raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, f"{kind} {group_id} not found.")
    if not joins or not isinstance(group, ClassicGroup):
        raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, f"Group {group_id} is not a consumer group.")
    if group.is_empty:
        return ()
    turn.group = upgraded(group, turn.settings, turn.topics.image, turn.now)
    ending = ClassicOperation(group, turn.topics, turn.settings, turn.now)
    for member in group.members.values():
        ending.answer(member.join_token, JoinResponse(ErrorCode.REBALANCE_IN_PROGRESS, member.member_id))
        ending.answer(member.sync_token, SyncResponse(ErrorCode.REBALANCE_IN_PROGRESS))
    return ending.answers


def decide_join(turn: ConsumerTurn, token: int, request: JoinRequest) -> Decision:
    """JoinGroup of a classic member, answered with a JoinReply."""
    before = turn.group
    former = before.static_member(request.member.instance_id)
    try:
        classic_members.join(turn, token, request)
    except KafkaError as error:
        return reply_now(token, JoinResponse(error.code, request.member.member_id))
    # The last one who spoke the new protocol is a static member that came back with the old one.
    if former is not None and not former.is_classic and may_downgrade(turn.group, turn.settings):
        return _downgrade(before, turn, must_rebalance=turn.group.epoch != before.epoch)
    return _decided(before, turn)


def decide_sync(turn: ConsumerTurn, token: int, request: SyncRequest) -> Decision:
    """SyncGroup of a classic member, answered with a SyncReply."""
    before = turn.group
    try:
        classic_members.sync(turn, token, request)
    except KafkaError as error:
        return reply_now(token, SyncResponse(error.code))
    return _decided(before, turn)


def decide_classic_heartbeat(turn: ConsumerTurn, token: int, identity: MemberIdentity) -> Decision:
    """Heartbeat of a classic member, answered with an ErrorCode."""
    before = turn.group
    try:
        classic_members.heartbeat(turn, token, identity)
    except KafkaError as error:
        return reply_now(token, error.code)
    return _decided(before, turn)


def decide_leave(turn: ConsumerTurn, token: int, identities: Sequence[MemberIdentity]) -> Decision:
    """LeaveGroup of a classic member or of an admin, answered with a tuple of ErrorCodes."""
    before = turn.group
    leave(turn, token, identities)
    return _decided(before, turn)


def decide_time_passed(turn: ConsumerTurn) -> Decision:
    """Fence whoever is late by now; nobody is answered."""
    before = turn.group
    turn.group = before.without_members(before.late_members(turn.now_ms), turn.topics, turn.now)
    return _decided(before, turn)


def _decided(before: AnyGroup | None, turn: ConsumerTurn) -> Decision:
    """Return the decision of a turn; a group that only classic members are left in becomes classic again."""
    after = turn.group
    known = before if isinstance(before, ConsumerGroup) else None
    if known is not None and not known.has_only_classic_members:
        has_left = any(member_id not in after.members for member_id in known.members)
        if has_left and may_downgrade(after, turn.settings):
            return _downgrade(known, turn, must_rebalance=True)
    ended = before.tombstones() if before is not None and known is None else ()
    records = (*ended, *difference(known, after))
    return Decision(records, tuple(turn.answers), ((after.group_id, after),), traces=tuple(turn.traces))


def _downgrade(before: ConsumerGroup, turn: ConsumerTurn, *, must_rebalance: bool) -> Decision:
    """Let the members that are left go on in a classic group.

    Its generation is the epoch before the change: members that were in it hear that they have to join again, and keep
    their partitions until then.
    """
    left = replace(turn.group, epoch=before.epoch)
    classic = ClassicOperation(downgraded(left, turn.topics.image, turn.now), turn.topics, turn.settings, turn.now)
    classic.is_written = True
    written = classic.decision().records
    if must_rebalance:
        rebalance(classic)
    answers = (*turn.answers, *classic.answers)
    after = ((before.group_id, classic.group),)
    return Decision((*before.tombstones(), *written), answers, after, traces=tuple(turn.traces))
