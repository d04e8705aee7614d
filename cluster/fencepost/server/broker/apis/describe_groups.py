"""DescribeGroups (API 15), versions 0 to 6: groups and their members.

Member subscriptions are included only while the group is stable. A missing group has the state Dead, and from version 6
on also GROUP_ID_NOT_FOUND (KIP-1043). Version 3 adds authorized operations, and version 4 instance IDs.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.metadata import OPERATIONS_OMITTED
from fencepost.server.broker.context import BrokerContext
from fencepost.server.groups import DescribedGroup, DescribedMember

GROUP_OPERATIONS = 0b1101_0100_1000
"""READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS and ALTER_CONFIGS, as a bit field of `AclOperation`."""

NOT_FOUND_FROM = 6


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    wants_operations = getattr(message, "include_authorized_operations", False)
    groups = [await _describe(context, version, group_id) for group_id in message.groups]
    return {"groups": [with_operations(group, wants_operations) for group in groups]}


def with_operations(group: Fields, wants_operations: bool) -> Fields:
    """Add the authorized operations to a group's description, if they were requested and there is no error."""
    is_included = wants_operations and group.get("error_code", ErrorCode.NONE) is ErrorCode.NONE
    return {**group, "authorized_operations": GROUP_OPERATIONS if is_included else OPERATIONS_OMITTED}


async def _describe(context: BrokerContext, version: int, group_id: str) -> Fields:
    try:
        group: DescribedGroup | None = await context.groups.submit(
            group_id, lambda shard, token, now: shard.describe(token, group_id)
        )
    except KafkaError as error:
        return {"group_id": group_id, "error_code": error.code}
    if group is None:
        dead: Fields = {"group_id": group_id, "group_state": "Dead"}
        if version < NOT_FOUND_FROM:
            return dead
        error_message = not_found_message(context, group_id, "classic")
        return {**dead, "error_code": ErrorCode.GROUP_ID_NOT_FOUND, "error_message": error_message}
    return {
        "group_id": group_id,
        "group_state": group.state,
        "protocol_type": group.protocol_type,
        "protocol_data": group.protocol,
        "members": [_member(member) for member in group.members],
    }


def not_found_message(context: BrokerContext, group_id: str, kind: str) -> str:
    """Return the message for GROUP_ID_NOT_FOUND: the group is missing, or has another type."""
    is_other = context.groups.look_up(group_id, lambda shard: shard.has(group_id))
    return f"Group {group_id} is not a {kind} group." if is_other else f"Group {group_id} not found."


def _member(member: DescribedMember) -> Fields:
    return {
        "member_id": member.member_id,
        "group_instance_id": member.instance_id,
        "client_id": member.client_id,
        "client_host": member.client_host,
        "member_metadata": member.metadata,
        "member_assignment": member.assignment,
    }
