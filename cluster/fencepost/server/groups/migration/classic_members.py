"""JoinGroup, SyncGroup and Heartbeat for classic members of a consumer group during an upgrade (KIP-848).

The member epoch serves as the generation, and such a member is never the leader. A heartbeat response makes it rejoin
whenever it has a reconciliation step to take.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import MalformedMessage
from fencepost.server.groups.classic.requests import JoinRequest, JoinResponse, SyncRequest, SyncResponse
from fencepost.server.groups.consumer.group import ConsumerGroup
from fencepost.server.groups.consumer.heartbeat import take_step
from fencepost.server.groups.consumer.member import ClassicMemberMetadata, ConsumerMember
from fencepost.server.groups.consumer.states import MemberState
from fencepost.server.groups.consumer_protocol import CONSUMER_PROTOCOL, read_subscription, write_assignment
from fencepost.server.groups.operation import GroupOperation
from fencepost.server.groups.partitions import NO_PARTITIONS, identified, named
from fencepost.server.groups.requests import UNKNOWN_MEMBER, MemberIdentity


def join(turn: GroupOperation[ConsumerGroup], token: int, request: JoinRequest) -> None:
    """Let a classic member join, or take its next step. Raises KafkaError when it may not."""
    group, identity = turn.group, request.member
    is_unknown = identity.member_id == UNKNOWN_MEMBER
    member_id = request.new_member_id if is_unknown else identity.member_id
    if len(group.members) >= turn.settings.consumers_max and member_id not in group.members:
        raise KafkaError(ErrorCode.GROUP_MAX_SIZE_REACHED)
    names = tuple(name for name, _ in request.protocols)
    if request.protocol_type != CONSUMER_PROTOCOL or not _shares_a_protocol(group, names):
        raise KafkaError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    try:
        subscription = read_subscription(request.protocols[0][1])
    except MalformedMessage as error:
        raise KafkaError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, str(error)) from None
    if is_unknown and identity.instance_id is None and request.requires_known_member_id:
        turn.answer(token, JoinResponse(ErrorCode.MEMBER_ID_REQUIRED, member_id))
        return
    before = _member_who_joins(turn, identity, member_id, is_unknown)
    member = replace(
        before,
        instance_id=identity.instance_id if identity.instance_id is not None else before.instance_id,
        rack_id=before.rack_id if subscription.rack_id is None else subscription.rack_id,
        client_id=request.client_id,
        client_host=request.client_host,
        topics=tuple(sorted({*subscription.topics})),
        regex=None,
        rebalance_timeout_ms=request.rebalance_timeout_ms,
        assignor=None,
        classic=ClassicMemberMetadata(request.session_timeout_ms, request.protocols),
        expires_ms=turn.now_ms + request.session_timeout_ms,
        revoke_deadline_ms=None,
        join_deadline_ms=None,
        sync_deadline_ms=turn.now_ms + request.rebalance_timeout_ms,
    )
    after = take_step(turn, before, member, identified(subscription.owned, turn.topics.image))
    reply = JoinResponse(ErrorCode.NONE, after.member_id, after.epoch, CONSUMER_PROTOCOL, request.protocols[0][0])
    turn.answer(token, reply)


def _shares_a_protocol(group: ConsumerGroup, names: Sequence[str]) -> bool:
    """Whether a member with these protocols may join: it must share one with all other classic ones."""
    if not group.members:
        return bool(names)
    supported = [
        [name for name, _ in member.classic.protocols]
        for member in group.members.values()
        if member.classic is not None
    ]
    return any(all(name in others for others in supported) for name in names)


def _member_who_joins(
    turn: GroupOperation[ConsumerGroup], identity: MemberIdentity, member_id: str, is_unknown: bool
) -> ConsumerMember:
    """Return the member as it was. One that the group does not know joins with the id that it was given (KIP-394)."""
    if identity.instance_id is None:
        return turn.group.members.get(member_id, ConsumerMember(member_id))
    if not is_unknown:
        return turn.group.find_static(identity.instance_id, member_id)
    former = turn.group.static_member(identity.instance_id)
    if former is None:
        return ConsumerMember(member_id)
    turn.group = turn.group.replace_static(former, member_id)
    return turn.group.members[member_id]


def sync(turn: GroupOperation[ConsumerGroup], token: int, request: SyncRequest) -> None:
    """Tell a classic member what it is assigned in its epoch. Raises KafkaError."""
    member, classic = _present_member(turn, request.member)
    names_other_type = request.protocol_type not in (None, CONSUMER_PROTOCOL)
    if names_other_type or request.protocol not in (None, classic.protocols[0][0]):
        raise KafkaError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    # One that is revoking has joined already: it gets what it keeps, and joins again after that.
    if turn.group.epoch > member.epoch and member.state is not MemberState.UNREVOKED_PARTITIONS:
        raise KafkaError(ErrorCode.REBALANCE_IN_PROGRESS)
    expires_ms = turn.now_ms + classic.session_timeout_ms
    turn.group = turn.group.with_member(replace(member, expires_ms=expires_ms, sync_deadline_ms=None))
    version = read_subscription(classic.protocols[0][1]).version
    assignment = write_assignment(named(member.assigned, turn.topics.image), version)
    turn.answer(token, SyncResponse(ErrorCode.NONE, CONSUMER_PROTOCOL, classic.protocols[0][0], assignment))


def heartbeat(turn: GroupOperation[ConsumerGroup], token: int, identity: MemberIdentity) -> None:
    """Take a sign of life; REBALANCE_IN_PROGRESS when the member can take a step. Raises KafkaError."""
    member, classic = _present_member(turn, identity)
    group = turn.group.with_topics(turn.topics, turn.now, has_changed=False)
    is_behind = member.epoch < group.epoch
    must_revoke = member.state is MemberState.UNREVOKED_PARTITIONS
    can_go_on = member.state is MemberState.UNRELEASED_PARTITIONS and not _waits_for_others(group, member)
    joins_again = is_behind or must_revoke or can_go_on
    deadline_ms = member.join_deadline_ms
    if joins_again and deadline_ms is None:
        deadline_ms = turn.now_ms + member.rebalance_timeout_ms
    expires_ms = turn.now_ms + classic.session_timeout_ms
    turn.group = group.with_member(replace(member, expires_ms=expires_ms, join_deadline_ms=deadline_ms))
    turn.answer(token, ErrorCode.REBALANCE_IN_PROGRESS if joins_again else ErrorCode.NONE)


def _waits_for_others(group: ConsumerGroup, member: ConsumerMember) -> bool:
    wanted = group.targets.get(member.member_id, NO_PARTITIONS) - member.assigned
    return bool(wanted & group.owned_by_others(member.member_id))


def _present_member(
    turn: GroupOperation[ConsumerGroup], identity: MemberIdentity
) -> tuple[ConsumerMember, ClassicMemberMetadata]:
    """Return the classic member that speaks. Raises KafkaError, ILLEGAL_GENERATION for another epoch than its own."""
    member = turn.group.find(identity)
    if member.classic is None:
        raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID)
    if identity.generation != member.epoch:
        raise KafkaError(ErrorCode.ILLEGAL_GENERATION)
    return member, member.classic
