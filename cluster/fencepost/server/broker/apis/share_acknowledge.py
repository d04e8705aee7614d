"""ShareAcknowledge (API 79), versions 1 and 2: accept, release or reject acquired records.

Each offset is accepted, released, rejected, or marked as a gap. Version 2 can also renew its lock (KIP-1222). A
partition's acknowledgements are atomic: if the member no longer holds one of the records, all fail with
INVALID_RECORD_STATE. The response waits until the share coordinator has persisted them. Epoch -1 closes the session,
and releases the remaining records.
"""

from __future__ import annotations

from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.share_fetch import (
    ERROR_MESSAGES,
    acknowledge,
    acknowledgements_of,
    endpoint_fields,
    leader_fields,
    lock_timeout,
    release,
)
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.partitions import LEADER_HINT_ERRORS, current_leader
from fencepost.server.broker.requests.request import Request
from fencepost.server.broker.share.sessions import FINAL_EPOCH, INITIAL_EPOCH


async def handle(context: BrokerContext, request: Request, message: Message) -> Fields:
    if not message.member_id:
        return _error_response(ErrorCode.INVALID_REQUEST)
    if message.share_session_epoch == INITIAL_EPOCH:
        return _error_response(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
    if not message.group_id:
        return _error_response(ErrorCode.INVALID_REQUEST)
    session = context.share_sessions.find(
        message.group_id, message.member_id, message.share_session_epoch, request.connection
    )
    if isinstance(session, ErrorCode):
        return _error_response(session)
    may_renew = getattr(message, "is_renew_ack", False)
    async with session.in_use:
        errors = await acknowledge(context, session, acknowledgements_of(message), may_renew=may_renew)
    if message.share_session_epoch == FINAL_EPOCH:
        await release(context, session)
    leaders = {
        partition: current_leader(context, *partition) if error in LEADER_HINT_ERRORS else None
        for partition, error in errors.items()
    }
    topics: dict[Any, list[Fields]] = {}
    for partition, error in errors.items():
        topics.setdefault(partition[0], []).append(
            {
                "partition_index": partition[1],
                "error_code": error,
                "error_message": ERROR_MESSAGES.get(error),
                "current_leader": leader_fields(leaders[partition]),
            }
        )
    return {
        "error_code": ErrorCode.NONE,
        "acquisition_lock_timeout": lock_timeout(context, message.group_id),
        "responses": [{"topic_id": topic_id, "partitions": parts} for topic_id, parts in topics.items()],
        "node_endpoints": endpoint_fields(context, list(leaders.values())),
    }


def _error_response(error: ErrorCode) -> Fields:
    return {"error_code": error, "responses": (), "node_endpoints": ()}
