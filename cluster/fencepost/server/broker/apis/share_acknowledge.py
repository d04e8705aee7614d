"""ShareAcknowledge (API 79), versions 1 and 2: accept, release or reject acquired records.

Accept, release, reject, or a gap where there was no record, for each offset; renew prolongs the lock (version 2,
KIP-1222). All of a partition's acknowledgements are taken in or none: INVALID_RECORD_STATE when one is not the member's
any more. Answered when the share coordinator has kept it. Epoch -1 ends the session and releases the rest.
"""

from __future__ import annotations

from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.share_fetch import (
    REASONS,
    acknowledge,
    acknowledgements_of,
    endpoint_fields,
    leader_fields,
    lock_timeout,
    release,
)
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.partitions import MOVED, current_leader
from fencepost.server.broker.share_sessions import FINAL_EPOCH, INITIAL_EPOCH


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Take acknowledgements in."""
    if not message.member_id:
        return _refused(ErrorCode.INVALID_REQUEST)
    if message.share_session_epoch == INITIAL_EPOCH:
        return _refused(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
    if not message.group_id:
        return _refused(ErrorCode.INVALID_REQUEST)
    session = context.share_sessions.find(message.group_id, message.member_id, message.share_session_epoch)
    if isinstance(session, ErrorCode):
        return _refused(session)
    may_renew = getattr(message, "is_renew_ack", False)
    errors = await acknowledge(context, session, acknowledgements_of(message), may_renew=may_renew)
    if message.share_session_epoch == FINAL_EPOCH:
        await release(context, session)
    leaders = {each: current_leader(context, *each) if error in MOVED else None for each, error in errors.items()}
    topics: dict[Any, list[Fields]] = {}
    for partition, error in errors.items():
        topics.setdefault(partition[0], []).append(
            {
                "partition_index": partition[1],
                "error_code": error,
                "error_message": REASONS.get(error),
                "current_leader": leader_fields(leaders[partition]),
            }
        )
    return {
        "error_code": ErrorCode.NONE,
        "acquisition_lock_timeout": lock_timeout(context, message.group_id),
        "responses": [{"topic_id": topic_id, "partitions": parts} for topic_id, parts in topics.items()],
        "node_endpoints": endpoint_fields(context, list(leaders.values())),
    }


def _refused(error: ErrorCode) -> Fields:
    return {"error_code": error, "responses": (), "node_endpoints": ()}
