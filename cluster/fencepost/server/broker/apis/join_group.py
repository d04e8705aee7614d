"""JoinGroup (API 11), versions 0 to 9: join a classic group, or rejoin it in a rebalance.

The response waits until all members have joined, or until the rebalance timeout. An empty group waits
`group.initial.rebalance.delay.ms` for more members. The leader gets the member list, and computes the assignment.

Versions:
- 0 has no rebalance timeout, and uses the session timeout.
- 4 gives a new member its ID with MEMBER_ID_REQUIRED (KIP-394).
- 5 adds static members (KIP-345).
- 7 adds the protocol type, and a nullable protocol name.
- 8 adds a reason, which is ignored.
- 9 lets the leader skip the assignment (KIP-814).

The first member's preference breaks a tie between protocols. In Kafka, hash map order does.
"""

from __future__ import annotations

from uuid import UUID

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.trace.groups import JoinRequested
from fencepost.protocol.wire import Fields, MalformedMessage, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import milliseconds
from fencepost.server.broker.requests.request import Request
from fencepost.server.groups import CONSUMER_PROTOCOL, JoinRequest, JoinResponse, MemberIdentity
from fencepost.server.groups.consumer_protocol import read_subscription


async def handle(context: BrokerContext, request: Request, message: Message) -> Fields:
    group_id: str = message.group_id
    if not group_id:
        return _response(request.version, JoinResponse(ErrorCode.INVALID_GROUP_ID, message.member_id))
    join = _join_request(context, request, message)
    if context.tracer.enabled:
        timeouts = join.session_timeout_ms, join.rebalance_timeout_ms
        revoked_by = (join.member.instance_id or join.member.member_id) if _owns_nothing(join) else ""
        context.tracer.emit(JoinRequested(group_id, join.client_id, *timeouts, revoked_by))
    try:
        result = await context.groups.submit(group_id, lambda shard, token, now: shard.join(token, group_id, join, now))
    except KafkaError as error:
        result = JoinResponse(error.code, "")
    return _response(request.version, result)


def _owns_nothing(join: JoinRequest) -> bool:
    """Whether a consumer's subscription lists no owned partitions. The coordinator itself does not parse it."""
    if join.protocol_type != CONSUMER_PROTOCOL or not join.protocols:
        return False
    try:
        return not read_subscription(join.protocols[0][1]).owned
    except MalformedMessage:
        return False


def _join_request(context: BrokerContext, request: Request, message: Message) -> JoinRequest:
    instance_id = getattr(message, "group_instance_id", None)
    client_id = request.client_id or ""
    session_timeout_ms = milliseconds(message.session_timeout)
    rebalance_timeout = getattr(message, "rebalance_timeout", message.session_timeout)
    suffix = UUID(int=context.runtime.rng.getrandbits(128), version=4)
    return JoinRequest(
        MemberIdentity(message.member_id, instance_id),
        new_member_id=f"{instance_id or client_id}-{suffix}",
        client_id=client_id,
        client_host=request.client_host,
        session_timeout_ms=session_timeout_ms,
        rebalance_timeout_ms=milliseconds(rebalance_timeout),
        protocol_type=message.protocol_type,
        protocols=tuple((protocol.name, bytes(protocol.metadata)) for protocol in message.protocols),
        requires_known_member_id=request.version >= 4,
        supports_skip_assignment=request.version >= 9,
    )


def _response(version: int, result: JoinResponse) -> Fields:
    return {
        "error_code": result.error,
        "generation_id": result.generation,
        "protocol_type": result.protocol_type,
        "protocol_name": result.protocol if version >= 7 else result.protocol or "",
        "leader": result.leader,
        "skip_assignment": result.skip_assignment,
        "member_id": result.member_id,
        "members": [
            {"member_id": member.member_id, "group_instance_id": member.instance_id, "metadata": member.metadata}
            for member in result.members
        ],
    }
