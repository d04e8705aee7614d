"""ConsumerGroupHeartbeat: joining, subscribing, assignment and leaving (Kafka: `consumerGroupHeartbeat`)."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.regexes import check_regex
from fencepost.base.trace.groups import ConsumerReported
from fencepost.server.groups.consumer.group import ConsumerGroup
from fencepost.server.groups.consumer.member import LEAVES_FOR_A_WHILE, ConsumerMember
from fencepost.server.groups.consumer.reconciliation import reconcile
from fencepost.server.groups.consumer.states import MemberState
from fencepost.server.groups.modern import JOINS, LEAVES
from fencepost.server.groups.operation import GroupOperation
from fencepost.server.groups.partitions import NO_PARTITIONS, Partitions, named
from fencepost.server.groups.requests import HeartbeatResponse, MemberIdentity
from fencepost.server.groups.settings import GroupSettings

TIMEOUT_UNCHANGED = -1
"""A rebalance timeout that did not change since the last heartbeat."""


class HeartbeatRequest(Struct, frozen=True):
    """ConsumerGroupHeartbeat. What is None did not change since the last one.

    `needs_member_id`: the client makes its own member id (version 1, KIP-1082); otherwise `new_member_id` is given to
    whoever has none. `owned` is what the member owns by its own account.
    """

    member_id: str
    member_epoch: int
    new_member_id: str = ""
    instance_id: str | None = None
    rack_id: str | None = None
    rebalance_timeout_ms: int = TIMEOUT_UNCHANGED
    topics: Sequence[str] | None = None
    regex: str | None = None
    assignor: str | None = None
    owned: Partitions | None = None
    client_id: str = ""
    client_host: str = ""
    needs_member_id: bool = True
    may_describe: Callable[[str], bool] = lambda _: True

    @property
    def says_everything(self) -> bool:
        """Whether it is a full request, which is answered with the assignment even if that has not changed."""
        says_topics = self.topics is not None or self.regex is not None
        is_full = self.rebalance_timeout_ms != TIMEOUT_UNCHANGED and says_topics and self.owned is not None
        return self.member_epoch == JOINS or is_full


def check_heartbeat(request: HeartbeatRequest, settings: GroupSettings) -> None:
    """Raise KafkaError when a request makes no sense whatever the group is."""
    _refuse_if(request.instance_id == "", "InstanceId can't be empty.")
    _refuse_if(request.rack_id == "", "RackId can't be empty.")
    is_known = request.member_epoch > 0 or request.member_epoch in (LEAVES, LEAVES_FOR_A_WHILE)
    _refuse_if((request.needs_member_id or is_known) and not request.member_id.strip(), "MemberId can't be empty.")
    if request.member_epoch == JOINS:
        no_timeout = request.rebalance_timeout_ms == TIMEOUT_UNCHANGED
        _refuse_if(no_timeout, "RebalanceTimeoutMs must be provided in first request.")
        owns_something = request.owned is None or bool(request.owned)
        _refuse_if(owns_something, "TopicPartitions must be empty when (re-)joining.")
        no_topics = request.topics is None and request.regex is None
        _refuse_if(no_topics, "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
    elif request.member_epoch == LEAVES_FOR_A_WHILE:
        _refuse_if(request.instance_id is None, "InstanceId can't be null.")
    _refuse_if(request.member_epoch < LEAVES_FOR_A_WHILE, "MemberEpoch is invalid.")
    if request.assignor is not None and request.assignor not in settings.assignors:
        supported = ", ".join(settings.assignors)
        message = f"ServerAssignor {request.assignor} is not supported. Supported assignors: {supported}."
        raise KafkaError(ErrorCode.UNSUPPORTED_ASSIGNOR, message)
    if request.regex:
        check_regex("SubscribedTopicRegex", request.regex)


def _refuse_if(condition: bool, message: str) -> None:
    if condition:
        raise KafkaError(ErrorCode.INVALID_REQUEST, message)


def heartbeat(turn: GroupOperation[ConsumerGroup], token: int, request: HeartbeatRequest) -> None:
    """Decide on a heartbeat. Raises KafkaError when it is refused."""
    if request.member_epoch in (LEAVES, LEAVES_FOR_A_WHILE):
        _leave(turn, token, request)
        return
    before = _member_who_speaks(turn, request)
    member = _updated(turn, before, request)
    if member.regex:
        turn.topics = replace(turn.topics, may_describe=request.may_describe)
    after = take_step(turn, before, member, request.owned)
    if request.owned is not None:
        owned = tuple(map(str, named(request.owned, turn.topics.image)))
        turn.traces.append(ConsumerReported(turn.group.group_id, after.member_id, request.member_epoch, owned))
    tells = request.says_everything or after.assigned != before.assigned
    reply = HeartbeatResponse(
        member_id=after.member_id,
        member_epoch=after.epoch,
        heartbeat_interval_ms=turn.settings.consumer_heartbeat_interval_ms,
        assignment=after.assigned if tells else None,
    )
    turn.answer(token, reply)


def _member_who_speaks(turn: GroupOperation[ConsumerGroup], request: HeartbeatRequest) -> ConsumerMember:
    """Return the member as it was; a new one when somebody joins. Raises KafkaError."""
    group, joins = turn.group, request.member_epoch == JOINS
    member_id = request.member_id or request.new_member_id
    if len(group.members) >= turn.settings.consumers_max and member_id not in group.members:
        raise group.full(turn.settings.consumers_max)
    if request.instance_id is not None:
        return _static_member(turn, request, member_id)
    member = group.members.get(member_id)
    if member is None:
        if not joins:
            raise group.unknown(member_id)
        return ConsumerMember(member_id)
    _check_epoch(group, member, request)
    return member


def _static_member(turn: GroupOperation[ConsumerGroup], request: HeartbeatRequest, member_id: str) -> ConsumerMember:
    member = turn.group.static_member(request.instance_id)
    if request.member_epoch == JOINS:
        if member is None:
            return turn.group.members.get(member_id, ConsumerMember(member_id))
        if not member.is_classic and member.epoch != LEAVES_FOR_A_WHILE:
            message = (
                f"Static member {member_id} with instance id {request.instance_id} cannot join the group because the "
                f"instance id is owned by {member.member_id} member."
            )
            raise KafkaError(ErrorCode.UNRELEASED_INSTANCE_ID, message)
        turn.group = turn.group.replace_static(member, member_id)
        return turn.group.members[member_id]
    found = turn.group.find_static(request.instance_id, member_id)
    _check_epoch(turn.group, found, request)
    return found


def _check_epoch(group: ConsumerGroup, member: ConsumerMember, request: HeartbeatRequest) -> None:
    """Fence whoever speaks of another epoch; only the answer that brought it to its present one may be lost.

    Whoever was fenced gives everything up and joins again: that is never refused.
    """
    epoch, owned = request.member_epoch, request.owned
    if epoch in (JOINS, member.epoch):
        return
    is_repetition = epoch == member.previous_epoch and owned is not None and owned <= member.assigned
    if epoch > member.epoch or not is_repetition:
        raise group.fenced(member, epoch)


def _updated(turn: GroupOperation[ConsumerGroup], member: ConsumerMember, request: HeartbeatRequest) -> ConsumerMember:
    """Return the member with what it says of itself now, after this sign of life."""
    timeout_ms = request.rebalance_timeout_ms
    return replace(
        member,
        instance_id=member.instance_id if request.instance_id is None else request.instance_id,
        rack_id=member.rack_id if request.rack_id is None else request.rack_id,
        rebalance_timeout_ms=member.rebalance_timeout_ms if timeout_ms == TIMEOUT_UNCHANGED else timeout_ms,
        topics=member.topics if request.topics is None else tuple(sorted({*request.topics})),
        regex=member.regex if request.regex is None else request.regex,
        assignor=member.assignor if request.assignor is None else request.assignor,
        client_id=request.client_id,
        client_host=request.client_host,
        classic=None,
        expires_ms=turn.now_ms + turn.settings.consumer_session_timeout_ms,
        join_deadline_ms=None,
        sync_deadline_ms=None,
    )


def take_step(
    turn: GroupOperation[ConsumerGroup], before: ConsumerMember, member: ConsumerMember, reported: Partitions | None
) -> ConsumerMember:
    """Take in what a member says of itself, and bring it a step nearer to its target assignment.

    The group's epoch rises when the member subscribes again, and when the group is new, as it must leave epoch 0; a new
    member that wants no topic changes nothing. Partitions that must be revoked get a deadline.
    """
    group = turn.group.with_member(member)
    resubscribes = (before.topics, before.regex or "") != (member.topics, member.regex or "")
    group = group.with_topics(turn.topics, turn.now, has_changed=group.epoch == 0 or resubscribes)
    group = group.with_targets(turn.topics, turn.settings)
    target = group.targets.get(member.member_id, NO_PARTITIONS)
    others = NO_PARTITIONS
    if not member.is_reconciled_to(group.target_epoch):
        others = group.owned_by_others(member.member_id)
    after = reconcile(member, group.target_epoch, target, others, reported)
    if after is not member:
        is_revoking = after.state is MemberState.UNREVOKED_PARTITIONS and not after.is_classic
        deadline_ms = turn.now_ms + after.rebalance_timeout_ms if is_revoking else None
        after = replace(after, revoke_deadline_ms=deadline_ms)
    turn.group = group.with_member(after)
    return after


def _leave(turn: GroupOperation[ConsumerGroup], token: int, request: HeartbeatRequest) -> None:
    """Let a member go, for good or, when it is static, for a while. Raises KafkaError."""
    group = turn.group
    member = group.find(MemberIdentity(request.member_id, request.instance_id))
    if request.member_epoch == LEAVES_FOR_A_WHILE:
        # It owns nothing now, but what it was assigned is kept for it until its session ends.
        stepped_out = replace(member, epoch=LEAVES_FOR_A_WHILE, revoking=NO_PARTITIONS, revoke_deadline_ms=None)
        turn.group = group.with_member(stepped_out)
    else:
        turn.group = group.without_members([member.member_id], turn.topics, turn.now)
    turn.answer(token, HeartbeatResponse(member_id=member.member_id, member_epoch=request.member_epoch))
