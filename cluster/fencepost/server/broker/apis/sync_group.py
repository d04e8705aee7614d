"""SyncGroup (API 14), versions 0 to 5: distribute the group leader's assignment to the members.

Answered when the leader's assignment is committed to `__consumer_offsets`.
Version 3 adds static members, 5 the protocol's type and name, which must be the group's (KIP-559).
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.trace.groups import GroupAssigned
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.request import Request
from fencepost.server.groups import CONSUMER_PROTOCOL, MemberIdentity, SyncRequest, SyncResponse, assigned_partitions

PROTOCOLS_FROM = 5


async def handle(context: BrokerContext, request: Request, message: Message) -> Fields:
    """Wait for the assignment, or bring it."""
    names_protocol = getattr(message, "protocol_type", None) is not None and message.protocol_name is not None
    if request.version >= PROTOCOLS_FROM and not names_protocol:
        return _response(SyncResponse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
    group_id: str = message.group_id
    if not group_id:
        return _response(SyncResponse(ErrorCode.INVALID_GROUP_ID))
    wanted = SyncRequest(
        MemberIdentity(message.member_id, getattr(message, "group_instance_id", None), message.generation_id),
        {entry.member_id: bytes(entry.assignment) for entry in message.assignments},
        getattr(message, "protocol_type", None),
        getattr(message, "protocol_name", None),
    )
    try:
        reply = await context.groups.ask(group_id, lambda shard, token, now: shard.sync(token, group_id, wanted, now))
    except KafkaError as error:
        reply = SyncResponse(error.code)
    if context.tracer.enabled and reply.error is ErrorCode.NONE and reply.protocol_type == CONSUMER_PROTOCOL:
        owner = wanted.member.instance_id or wanted.member.member_id
        partitions = tuple(map(str, assigned_partitions(reply.assignment)))
        client = request.client_id or "", request.connection
        context.tracer.emit(GroupAssigned(group_id, message.generation_id, owner, partitions, *client))
    return _response(reply)


def _response(reply: SyncResponse) -> Fields:
    return {
        "error_code": reply.error,
        "protocol_type": reply.protocol_type,
        "protocol_name": reply.protocol,
        "assignment": reply.assignment,
    }
