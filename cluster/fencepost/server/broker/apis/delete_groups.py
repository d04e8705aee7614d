"""DeleteGroups (API 42), versions 0 to 2: delete empty groups with their offsets and share state.

NON_EMPTY_GROUP while there are members, GROUP_ID_NOT_FOUND when there is no such group.
"""

from __future__ import annotations

from collections.abc import Mapping

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicId
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.share_states import delete_state
from fencepost.server.groups import SharedTopic
from fencepost.server.share import SharePartitionKey


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Delete each group."""
    return {
        "results": [
            {"group_id": group_id, "error_code": await _delete(context, group_id)}
            for group_id in dict.fromkeys(message.groups_names)
        ]
    }


async def _delete(context: BrokerContext, group_id: str) -> ErrorCode:
    try:
        found = await context.groups.ask(group_id, lambda shard, token, now: shard.describe_shares(token, group_id))
        if found is not None:
            group, shared = found
            if group.members:
                return ErrorCode.NON_EMPTY_GROUP
            await _forget_shared(context, group_id, shared)
        error: ErrorCode = await context.groups.ask(group_id, lambda shard, token, now: shard.delete(token, group_id))
    except KafkaError as failed:
        return failed.code
    return error


async def _forget_shared(context: BrokerContext, group_id: str, shared: Mapping[TopicId, SharedTopic]) -> None:
    """Forget how far a group has come. Raises KafkaError when a part of it is left.

    Only the group knows what there is: it goes last, so that it can be deleted again.
    """
    for topic_id, topic in shared.items():
        for number in topic.partitions:
            await delete_state(context, SharePartitionKey(group_id, topic_id, number))
