"""LeaveGroup (API 13), versions 0 to 5: remove members, and start a rebalance at once.

Versions 0 to 2 have one member. Later versions have several, each with its own error, and an admin can identify static
members by instance ID alone (KIP-345). Version 5 adds a reason, which is ignored.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.groups import MemberIdentity


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    group_id: str = message.group_id
    if not group_id:
        return {"error_code": ErrorCode.INVALID_GROUP_ID}
    if version < 3:
        identities = [MemberIdentity(message.member_id)]
    else:
        identities = [MemberIdentity(member.member_id, member.group_instance_id) for member in message.members]
    try:
        errors = await context.groups.submit(
            group_id, lambda shard, token, now: shard.leave(token, group_id, identities, now)
        )
    except KafkaError as error:
        return {"error_code": error.code}
    if version < 3:
        return {"error_code": errors[0]}
    return {
        "members": [
            {"member_id": identity.member_id, "group_instance_id": identity.instance_id, "error_code": error}
            for identity, error in zip(identities, errors, strict=True)
        ]
    }
