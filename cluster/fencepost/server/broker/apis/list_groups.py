"""ListGroups (API 16), versions 0 to 5: the groups that this broker coordinates. Clients query every broker.

Version 4 adds states and a state filter (KIP-518), and version 5 types and a type filter (KIP-848). While any shard is
loading, the error is COORDINATOR_LOAD_IN_PROGRESS, because the list would be incomplete.
"""

from __future__ import annotations

from fencepost.base.errors import KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """List the matching groups, sorted by ID."""
    states = [state.strip().lower() for state in getattr(message, "states_filter", ())]
    types = [kind.lower() for kind in getattr(message, "types_filter", ())]
    try:
        groups = [group for shard in context.groups.shards() for group in shard.listed()]
    except KafkaError as error:
        return {"error_code": error.code}
    return {
        "groups": [
            {
                "group_id": group.group_id,
                "protocol_type": group.protocol_type,
                "group_state": group.state,
                "group_type": group.group_type,
            }
            for group in sorted(groups, key=lambda group: group.group_id)
            if (not states or group.state.lower() in states) and (not types or group.group_type in types)
        ]
    }
