"""DeleteGroups (API 42), versions 0 to 3: delete empty groups with their offsets and share state.

NON_EMPTY_GROUP while there are members, GROUP_ID_NOT_FOUND when there is no such group.
"""

from __future__ import annotations

from collections.abc import Mapping

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicId
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.share.states import delete_state
from fencepost.server.groups import SharedTopic
from fencepost.server.share import SharePartitionKey


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    return {
        "results": [
            {"group_id": group_id, "error_code": await _delete(context, group_id)}
            for group_id in dict.fromkeys(message.groups_names)
        ]
    }


async def _delete(context: BrokerContext, group_id: str) -> ErrorCode:
    try:
        share_group = await context.groups.submit(
            group_id, lambda shard, token, now: shard.describe_shares(token, group_id)
        )
        if share_group is not None:
            group, shared = share_group
            if group.members:
                return ErrorCode.NON_EMPTY_GROUP
            await _delete_share_state(context, group_id, shared)
        error: ErrorCode = await context.groups.submit(
            group_id, lambda shard, token, now: shard.delete(token, group_id)
        )
    except KafkaError as failed:
        return failed.code
    return error


async def _delete_share_state(context: BrokerContext, group_id: str, shared: Mapping[TopicId, SharedTopic]) -> None:
    """Delete a share group's state. Raises KafkaError if some of it remains.

    Only the group lists its share partitions, so it is deleted last, and a failed deletion can be retried.
    """
    for topic_id, topic in shared.items():
        for number in topic.partitions:
            await delete_state(context, SharePartitionKey(group_id, topic_id, number))
