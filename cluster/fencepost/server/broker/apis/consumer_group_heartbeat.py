"""ConsumerGroupHeartbeat (API 68), versions 0 and 1: join, stay in or leave a consumer group (KIP-848).

A member joins with epoch 0 and leaves with -1. A static member leaves temporarily with -2. Other heartbeats carry the
member epoch and the fields that changed. The response has the assignment if that changed, or if the request was a full
one. In version 1, the member generates its own ID (KIP-1082) and may subscribe with an RE2 regular expression.

Errors:
- FENCED_MEMBER_EPOCH, UNKNOWN_MEMBER_ID: the member must give up its partitions and rejoin.
- UNRELEASED_INSTANCE_ID, FENCED_INSTANCE_ID: another process has the instance ID.
- GROUP_ID_NOT_FOUND: the group is classic and cannot be upgraded.
- UNSUPPORTED_VERSION: `group.version` is 0.
- UNSUPPORTED_ASSIGNOR, INVALID_REGULAR_EXPRESSION, INVALID_REQUEST, GROUP_MAX_SIZE_REACHED.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Any
from uuid import UUID

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicId, id_text
from fencepost.base.security.acls import Operation, Resource
from fencepost.base.trace.groups import ConsumerAssigned
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.requests.request import Request
from fencepost.server.groups import (
    TIMEOUT_UNCHANGED,
    HeartbeatRequest,
    HeartbeatResponse,
    Partitions,
    TopicIdPartition,
    by_topic,
    named,
)
from fencepost.server.metadata import consumer_protocol_is_enabled

CLIENT_MEMBER_IDS_FROM = 1

_NO_TOPIC = UUID(int=0)


async def handle(context: BrokerContext, request: Request, message: Message) -> Fields:
    group_id: str = message.group_id
    if not consumer_protocol_is_enabled(context.image(), context.configs):
        return heartbeat_fields(HeartbeatResponse(ErrorCode.UNSUPPORTED_VERSION, None, message.member_id))
    if not group_id.strip():
        return heartbeat_fields(
            HeartbeatResponse(ErrorCode.INVALID_REQUEST, "GroupId can't be empty.", message.member_id)
        )
    heartbeat = _heartbeat_of(context, request, message)
    coordinator_epoch = context.groups.epoch_of(group_id)
    try:
        result: HeartbeatResponse = await context.groups.submit(
            group_id, lambda shard, token, now: shard.consumer_heartbeat(token, group_id, heartbeat, now)
        )
    except KafkaError as error:
        return heartbeat_fields(HeartbeatResponse(error.code, error.message or None, message.member_id))
    if context.tracer.enabled and result.assignment is not None:
        partitions = tuple(map(str, named(result.assignment, context.image())))
        client = request.client_id or "", request.connection, coordinator_epoch, message.instance_id or ""
        since_us = result.since_heartbeat_us(context.clock.monotonic_ms())
        event = ConsumerAssigned(group_id, result.member_id, result.member_epoch, partitions, *client, since_us)
        context.tracer.emit(event)
    return heartbeat_fields(result)


def _heartbeat_of(context: BrokerContext, request: Request, message: Message) -> HeartbeatRequest:
    names = message.subscribed_topic_names
    return HeartbeatRequest(
        message.member_id,
        message.member_epoch,
        new_member_id=new_member_id(context),
        instance_id=message.instance_id,
        rack_id=message.rack_id,
        rebalance_timeout_ms=_timeout_ms(message.rebalance_timeout),
        topics=None if names is None else tuple(map(str, names)),
        regex=getattr(message, "subscribed_topic_regex", None),
        assignor=message.server_assignor,
        owned=_owned(message.topic_partitions),
        client_id=request.client_id or "",
        client_host=request.client_host,
        needs_member_id=request.version >= CLIENT_MEMBER_IDS_FROM,
        may_describe=lambda topic: context.is_authorized(Operation.DESCRIBE, Resource.TOPIC, topic),
    )


def new_member_id(context: BrokerContext) -> str:
    """Generate a member ID: a UUID in Kafka's base64 format."""
    return id_text(UUID(int=context.runtime.rng.getrandbits(128), version=4))


def _timeout_ms(timeout: timedelta) -> int:
    timeout_ms = round(timeout.total_seconds() * 1000)
    return timeout_ms if timeout_ms >= 0 else TIMEOUT_UNCHANGED


def _owned(topics: Any) -> Partitions | None:
    if topics is None:
        return None
    return frozenset(
        TopicIdPartition(topic.topic_id or _NO_TOPIC, number) for topic in topics for number in topic.partitions
    )


def heartbeat_fields(result: HeartbeatResponse) -> Fields:
    """Return the response to a consumer group or share group heartbeat."""
    return {
        "error_code": result.error,
        "error_message": result.error_message,
        "member_id": result.member_id if result.error is ErrorCode.NONE else None,
        "member_epoch": result.member_epoch,
        "heartbeat_interval": timedelta(milliseconds=result.heartbeat_interval_ms),
        "assignment": None if result.assignment is None else {"topic_partitions": topic_partitions(result.assignment)},
    }


def topic_partitions(partitions: Partitions) -> list[Fields]:
    """Group partitions by topic ID, in sorted order."""
    topics: dict[TopicId, list[int]] = by_topic(partitions)
    return [{"topic_id": topic_id, "partitions": numbers} for topic_id, numbers in topics.items()]
