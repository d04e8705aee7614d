"""Heartbeat (API 12), versions 0 to 4: renew a member's session, or return REBALANCE_IN_PROGRESS.

As in Kafka, a coordinator that is loading returns NONE, so that members stay in the group. Version 3 adds static
members.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.groups import MemberIdentity


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    group_id: str = message.group_id
    identity = MemberIdentity(message.member_id, getattr(message, "group_instance_id", None), message.generation_id)
    if not group_id:
        return {"error_code": ErrorCode.INVALID_GROUP_ID}
    try:
        error = await context.groups.submit(
            group_id, lambda shard, token, now: shard.heartbeat(token, group_id, identity, now)
        )
    except KafkaError as failed:
        is_loading = failed.code is ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
        error = ErrorCode.NONE if is_loading else failed.code
    return {"error_code": error}
