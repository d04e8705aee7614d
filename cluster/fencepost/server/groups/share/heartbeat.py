"""ShareGroupHeartbeat: joining, subscribing, assignment and leaving (Kafka: `shareGroupHeartbeat`)."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.decisions import Decision, reply_now
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicId
from fencepost.server.groups.group import AnyGroup
from fencepost.server.groups.modern import JOINS, LEAVES, ModernMember
from fencepost.server.groups.operation import GroupOperation
from fencepost.server.groups.partitions import NO_PARTITIONS
from fencepost.server.groups.requests import HeartbeatResponse
from fencepost.server.groups.share.group import SharedTopic, ShareGroup
from fencepost.server.groups.share.record_codec import difference


class ShareHeartbeat(Struct, frozen=True):
    """What a member says; topics that are None did not change since the last one."""

    member_id: str
    member_epoch: int
    rack_id: str | None = None
    topics: Sequence[str] | None = None
    client_id: str = ""
    client_host: str = ""


def decide_heartbeat(
    group: AnyGroup | None, turn: GroupOperation[ShareGroup], token: int, request: ShareHeartbeat
) -> Decision:
    """ShareGroupHeartbeat, answered with a HeartbeatReply. A group of another kind stays what it is."""
    try:
        _check(request)
        if group is None and request.member_epoch != JOINS:
            kind = "Group" if request.member_epoch < JOINS else "Share group"
            raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, f"{kind} {turn.group.group_id} not found.")
        if group is not None and not isinstance(group, ShareGroup):
            raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, f"Group {turn.group.group_id} is not a share group.")
        _heartbeat(turn, token, request)
    except KafkaError as error:
        return reply_now(token, HeartbeatResponse(error.code, error.message or None, request.member_id))
    return _decided(group, turn)


def decide_time_passed(turn: GroupOperation[ShareGroup]) -> Decision:
    """Fence whoever is late by now; nobody is answered."""
    before = turn.group
    turn.group = before.without_members(before.late_members(turn.now_ms), turn.topics, turn.now)
    return _decided(before, turn)


def _decided(before: ShareGroup | None, turn: GroupOperation[ShareGroup]) -> Decision:
    """Return the decision of a turn."""
    after = turn.group
    return Decision(difference(before, after), tuple(turn.answers), ((after.group_id, after),))


def _heartbeat(turn: GroupOperation[ShareGroup], token: int, request: ShareHeartbeat) -> None:
    """Decide on a heartbeat. Raises KafkaError when it is refused."""
    before = _member(turn, request)
    if request.member_epoch == LEAVES:
        turn.group = turn.group.without_members([request.member_id], turn.topics, turn.now)
        turn.answer(token, HeartbeatResponse(member_id=request.member_id, member_epoch=LEAVES))
        return
    member = replace(
        before,
        rack_id=before.rack_id if request.rack_id is None else request.rack_id,
        topics=before.topics if request.topics is None else tuple(sorted({*request.topics})),
        client_id=request.client_id,
        client_host=request.client_host,
        expires_ms=turn.now_ms + turn.settings.share_session_timeout_ms,
    )
    is_new = member.member_id not in turn.group.members
    has_changed = is_new or member.topics != before.topics
    group = turn.group.with_member(member).with_topics(turn.topics, turn.now, has_changed=has_changed)
    turn.group = group.with_targets(turn.topics, turn.settings)
    after = _take_target(turn, member)
    _remember_topics(turn)
    tells = request.member_epoch == JOINS or request.topics is not None or after.assigned != before.assigned
    reply = HeartbeatResponse(
        member_id=after.member_id,
        member_epoch=after.epoch,
        heartbeat_interval_ms=turn.settings.share_heartbeat_interval_ms,
        assignment=after.assigned if tells else None,
    )
    turn.answer(token, reply)


def _check(request: ShareHeartbeat) -> None:
    """Raise KafkaError when a request makes no sense whatever the group is."""
    if not request.member_id.strip():
        raise KafkaError(ErrorCode.INVALID_REQUEST, "MemberId can't be empty.")
    if request.rack_id == "":
        raise KafkaError(ErrorCode.INVALID_REQUEST, "RackId can't be empty.")
    if request.member_epoch == JOINS and not request.topics:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "SubscribedTopicNames must be set in first request.")
    if request.member_epoch < LEAVES:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "MemberEpoch is invalid.")


def _member(turn: GroupOperation[ShareGroup], request: ShareHeartbeat) -> ModernMember:
    """Return the member as it was; a new one when somebody joins. Raises KafkaError."""
    member, epoch = turn.group.members.get(request.member_id), request.member_epoch
    if member is None:
        if epoch != JOINS:
            raise turn.group.unknown(request.member_id)
        if len(turn.group.members) >= turn.settings.share_members_max:
            raise turn.group.full(turn.settings.share_members_max)
        return ModernMember(request.member_id)
    if epoch not in (LEAVES, JOINS, member.epoch, member.previous_epoch):
        raise turn.group.fenced(member, epoch)
    return member


def _take_target(turn: GroupOperation[ShareGroup], member: ModernMember) -> ModernMember:
    """What a member shall read it may read at once: records, not partitions, are given to one member at a time."""
    target = turn.group.targets.get(member.member_id, NO_PARTITIONS)
    if member.epoch != turn.group.target_epoch:
        member = replace(member.in_epoch(turn.group.target_epoch), assigned=target)
    turn.group = turn.group.with_member(member)
    return member


def _remember_topics(turn: GroupOperation[ShareGroup]) -> None:
    """Note for which topics there is something to be kept; those that are gone are forgotten."""
    group, image = turn.group, turn.topics.image
    shared: dict[TopicId, SharedTopic] = {
        topic_id: topic for topic_id, topic in group.shared.items() if topic_id in image.topic_names
    }
    for name in group.subscribed_topics():
        found = image.topics.get(name)
        if found is not None:
            shared[found.topic_id] = SharedTopic(name, tuple(range(len(found.partitions))))
    if shared != group.shared:
        turn.group = replace(group, shared=shared)
