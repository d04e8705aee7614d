"""ConsumerGroupDescribe (API 69), versions 0 and 1: consumer groups, with their epochs and members (KIP-848).

A missing or classic group gets GROUP_ID_NOT_FOUND, and clients then fall back to DescribeGroups. Version 1 adds each
member's protocol. With `group.version` 0, the error is UNSUPPORTED_VERSION.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.consumer_group_heartbeat import topic_partitions
from fencepost.server.broker.apis.describe_groups import not_found_message, with_operations
from fencepost.server.broker.context import BrokerContext
from fencepost.server.groups import DescribedConsumer, DescribedConsumerGroup, DescribedGroup, Partitions
from fencepost.server.metadata import MetadataImage, consumer_protocol_is_enabled

CLASSIC_MEMBER, CONSUMER_MEMBER = 0, 1


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    groups = [await _describe(context, group_id) for group_id in message.group_ids]
    return {"groups": [with_operations(group, message.include_authorized_operations) for group in groups]}


async def _describe(context: BrokerContext, group_id: str) -> Fields:
    if not consumer_protocol_is_enabled(context.image(), context.configs):
        return group_error(group_id, ErrorCode.UNSUPPORTED_VERSION, None)
    if not group_id:
        return group_error(group_id, ErrorCode.INVALID_GROUP_ID, None)
    try:
        group: DescribedConsumerGroup | DescribedGroup | None = await context.groups.submit(
            group_id, lambda shard, token, now: shard.describe_consumers(token, group_id)
        )
    except KafkaError as error:
        return group_error(group_id, error.code, error.message or None)
    if group is None:
        return group_error(group_id, ErrorCode.GROUP_ID_NOT_FOUND, not_found_message(context, group_id, "consumer"))
    if isinstance(group, DescribedGroup):
        message = f"Group {group_id} is not a consumer group."
        return group_error(group_id, ErrorCode.GROUP_ID_NOT_FOUND, message)
    return group_fields(group, [_member(member, context.image()) for member in group.members])


def group_fields(group: DescribedConsumerGroup, members: Sequence[Fields]) -> Fields:
    """Return the description of a consumer or share group, without its authorized operations."""
    return {
        "error_code": ErrorCode.NONE,
        "error_message": None,
        "group_id": group.group_id,
        "group_state": group.state,
        "group_epoch": group.epoch,
        "assignment_epoch": group.target_epoch,
        "assignor_name": group.assignor,
        "members": members,
    }


def group_error(group_id: str, error: ErrorCode, message: str | None) -> Fields:
    """Return the entry for a group that cannot be described."""
    return {"error_code": error, "error_message": message, "group_id": group_id}


def _member(member: DescribedConsumer, image: MetadataImage) -> Fields:
    return {
        "member_id": member.member_id,
        "instance_id": member.instance_id,
        "rack_id": member.rack_id,
        "member_epoch": member.epoch,
        "client_id": member.client_id,
        "client_host": member.client_host,
        "subscribed_topic_names": tuple(member.topics),
        "subscribed_topic_regex": member.regex or "",
        "assignment": assignment_fields(member.assigned, image),
        "target_assignment": assignment_fields(member.target, image),
        "member_type": CLASSIC_MEMBER if member.is_classic else CONSUMER_MEMBER,
    }


def assignment_fields(partitions: Partitions, image: MetadataImage) -> Fields:
    """Return an assignment, without deleted topics."""
    names = image.topic_names
    topics = [{**topic, "topic_name": names.get(topic["topic_id"])} for topic in topic_partitions(partitions)]
    return {"topic_partitions": [topic for topic in topics if topic["topic_name"] is not None]}
