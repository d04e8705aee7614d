"""Reads and updates a share group's topics at its coordinator, for the share offset APIs."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicId
from fencepost.server.broker.context import BrokerContext
from fencepost.server.groups import SharedTopic

NOT_HOSTED = "This server does not host this topic-partition."

_MESSAGES = {ErrorCode.NON_EMPTY_GROUP: "The group is not empty."}


async def shared_topics(context: BrokerContext, group_id: str) -> Mapping[TopicId, SharedTopic]:
    """Return the topics that a share group has consumed; empty if the group does not exist. Raises KafkaError."""
    group = await context.groups.submit(group_id, lambda shard, token, now: shard.describe_shares(token, group_id))
    topics: Mapping[TopicId, SharedTopic] = {} if group is None else group[1]
    return topics


async def check_empty(context: BrokerContext, group_id: str) -> None:
    """Raise KafkaError unless the share group exists and is empty: GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP."""
    if not group_id:
        raise KafkaError(ErrorCode.INVALID_GROUP_ID, "The group id is invalid.")
    group = await context.groups.submit(group_id, lambda shard, token, now: shard.describe_shares(token, group_id))
    if group is None:
        raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, f"Group {group_id} not found.")
    if group[0].members:
        raise KafkaError(ErrorCode.NON_EMPTY_GROUP, _MESSAGES[ErrorCode.NON_EMPTY_GROUP])


async def change_shared_topics(
    context: BrokerContext, group_id: str, added: Mapping[TopicId, SharedTopic], removed: Collection[TopicId] = ()
) -> None:
    """Add or remove an empty share group's topics at the group coordinator. Raises KafkaError."""
    error: ErrorCode = await context.groups.submit(
        group_id, lambda shard, token, now: shard.alter_share_topics(token, group_id, added, removed)
    )
    if error is not ErrorCode.NONE:
        raise KafkaError(error, _MESSAGES.get(error, ""))
