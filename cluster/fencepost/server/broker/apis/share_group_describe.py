"""ShareGroupDescribe (API 77), version 1: share groups, with their epochs and members (KIP-932).

A group that is missing or has another type gets GROUP_ID_NOT_FOUND.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.consumer_group_describe import assignment_fields, group_error, group_fields
from fencepost.server.broker.apis.describe_groups import not_found_message, with_operations
from fencepost.server.broker.context import BrokerContext


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    groups = [await _describe(context, group_id) for group_id in message.group_ids]
    return {"groups": [with_operations(group, message.include_authorized_operations) for group in groups]}


async def _describe(context: BrokerContext, group_id: str) -> Fields:
    if not group_id:
        return group_error(group_id, ErrorCode.INVALID_GROUP_ID, None)
    try:
        share_group = await context.groups.submit(
            group_id, lambda shard, token, now: shard.describe_shares(token, group_id)
        )
    except KafkaError as error:
        return group_error(group_id, error.code, error.message or None)
    if share_group is None:
        return group_error(group_id, ErrorCode.GROUP_ID_NOT_FOUND, not_found_message(context, group_id, "share"))
    group, _ = share_group
    members = [
        {
            "member_id": member.member_id,
            "rack_id": member.rack_id,
            "member_epoch": member.epoch,
            "client_id": member.client_id,
            "client_host": member.client_host,
            "subscribed_topic_names": tuple(member.topics),
            "assignment": assignment_fields(member.assigned, context.image()),
        }
        for member in group.members
    ]
    return group_fields(group, members)
