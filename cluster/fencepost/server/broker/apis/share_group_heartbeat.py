"""ShareGroupHeartbeat (API 76), version 1: join, stay in or leave a share group (KIP-932).

A member joins with epoch 0 and leaves with -1. The response has the assignment if that changed, or if the request had a
subscription. The errors are FENCED_MEMBER_EPOCH, UNKNOWN_MEMBER_ID, INVALID_REQUEST, GROUP_MAX_SIZE_REACHED, and
GROUP_ID_NOT_FOUND for a group of another type.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.trace.shares import ShareMemberAssigned
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.consumer_group_heartbeat import heartbeat_fields
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.request import Request
from fencepost.server.groups import HeartbeatResponse, ShareHeartbeat, named


async def handle(context: BrokerContext, request: Request, message: Message) -> Fields:
    group_id: str = message.group_id
    if not group_id.strip():
        return heartbeat_fields(
            HeartbeatResponse(ErrorCode.INVALID_REQUEST, "GroupId can't be empty.", message.member_id)
        )
    names = message.subscribed_topic_names
    heartbeat = ShareHeartbeat(
        message.member_id,
        message.member_epoch,
        message.rack_id,
        None if names is None else tuple(map(str, names)),
        request.client_id or "",
        request.client_host,
    )
    try:
        result: HeartbeatResponse = await context.groups.submit(
            group_id, lambda shard, token, now: shard.share_heartbeat(token, group_id, heartbeat, now)
        )
    except KafkaError as error:
        result = HeartbeatResponse(error.code, error.message or None, message.member_id)
    if context.tracer.enabled and result.assignment is not None:
        partitions = tuple(map(str, named(result.assignment, context.image())))
        context.tracer.emit(ShareMemberAssigned(group_id, message.member_id, partitions, request.client_id or ""))
    return heartbeat_fields(result)
