"""ShareFetch (API 78), versions 1 and 2: acquires records for one member of a share group.

The response has whole batches, and `acquired_records` says which of their offsets are locked for the member. The
request waits for `min_bytes`, at most `max_wait_ms`; a partition has no records until the share coordinator has
returned its state. Acknowledgements in the request are applied first. Epoch 0 opens the member's session, and -1 closes
it and releases what was not acknowledged.

Version 2 adds lock renewal (KIP-1222) and the acquire mode `record_limit` (KIP-1206).
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from datetime import timedelta
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.security.acls import Operation, Resource
from fencepost.base.trace.clients import ShareRecordsFetched
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.controller_calls import milliseconds
from fencepost.server.broker.partitions import MOVED, current_leader, endpoints_of
from fencepost.server.broker.share_partitions import NOTHING, Delivered, FetchLimits, HostedSharePartition, share_limits
from fencepost.server.broker.share_sessions import FINAL_EPOCH, INITIAL_EPOCH, SharedPartition, ShareSession
from fencepost.server.share import RENEW, Acknowledgement, SharePartitionKey

_RECORD_LIMIT = 1

Acknowledged = dict[SharedPartition, ErrorCode]

REASONS: Mapping[ErrorCode, str] = {
    ErrorCode.TOPIC_AUTHORIZATION_FAILED: "Topic authorization failed.",
    ErrorCode.INVALID_RECORD_STATE: "Some of these records are not currently acquired by the member.",
    ErrorCode.INVALID_REQUEST: "The ranges are malformed, out of order, or end after the last delivered record.",
}
"""Why acknowledgements are refused."""


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Take acknowledgements in, then give what there is, or wait for it."""
    group_id, member_id = message.group_id, message.member_id
    renews = getattr(message, "is_renew_ack", False)
    if not group_id or not member_id or (renews and _asks_for_records(message)):
        return {"error_code": ErrorCode.INVALID_REQUEST, "responses": (), "node_endpoints": ()}
    session = context.share_sessions.find(group_id, member_id, message.share_session_epoch)
    if session is ErrorCode.SHARE_SESSION_LIMIT_REACHED:  # delayed, so that the client does not retry in a tight loop
        await asyncio.sleep(message.max_wait.total_seconds())
    if isinstance(session, ErrorCode):
        return {"error_code": session, "responses": (), "node_endpoints": ()}
    said = acknowledgements_of(message)
    if message.share_session_epoch == INITIAL_EPOCH and said:
        return {"error_code": ErrorCode.INVALID_REQUEST, "responses": (), "node_endpoints": ()}
    acknowledged = await acknowledge(context, session, said, may_renew=renews)
    if message.share_session_epoch == FINAL_EPOCH:
        await release(context, session)
        return _response(context, session, acknowledged, {})
    asked = [(topic.topic_id, part.partition_index) for topic in message.topics for part in topic.partitions]
    forgotten = [(topic.topic_id, number) for topic in message.forgotten_topics_data for number in topic.partitions]
    _look_for_resets(context, session, session.take(asked, forgotten))
    found = {} if renews else await _fetch(context, session, message)
    return _response(context, session, acknowledged, found)


def _asks_for_records(message: Message) -> bool:
    """Whether a request sets limits: one that renews locks gets no records, whose way could outlast the locks."""
    return any((message.max_bytes, message.min_bytes, message.max_records, message.max_wait))


# --- acknowledging, shared with ShareAcknowledge ---------------------------------------------------


def acknowledgements_of(message: Message) -> dict[SharedPartition, list[Acknowledgement]]:
    """Return what a request says of records, by partition."""
    return {
        (topic.topic_id, part.partition_index): [
            Acknowledgement(batch.first_offset, batch.last_offset, tuple(batch.acknowledge_types))
            for batch in part.acknowledgement_batches
        ]
        for topic in message.topics
        for part in topic.partitions
        if part.acknowledgement_batches
    }


async def acknowledge(
    context: BrokerContext,
    session: ShareSession,
    said: Mapping[SharedPartition, Sequence[Acknowledgement]],
    *,
    may_renew: bool,
) -> Acknowledged:
    """Have acknowledgements taken in and kept, of all partitions at once; return what became of each partition's.

    Only a request that says so may renew locks (KIP-1222).
    """

    async def one(partition: SharedPartition, acknowledgements: Sequence[Acknowledgement]) -> ErrorCode:
        if not may_renew and any(RENEW in types for _, _, types in acknowledgements):
            return ErrorCode.INVALID_REQUEST
        if not _may_read(context, partition):
            return ErrorCode.TOPIC_AUTHORIZATION_FAILED
        led = await context.share_partitions.find(SharePartitionKey(session.group_id, *partition))
        return led if isinstance(led, ErrorCode) else await led.acknowledge(session.member_id, acknowledgements)

    errors = await asyncio.gather(*(one(*each) for each in said.items()))
    return dict(zip(said, errors, strict=True))


async def release(context: BrokerContext, session: ShareSession) -> None:
    """The member ends its session: what it did not acknowledge is for others."""
    held = [_led_here(context, session, partition) for partition in session.partitions]
    await asyncio.gather(
        *(led.release_acquired_records(session.member_id) for led in held if isinstance(led, HostedSharePartition))
    )
    if not context.share_sessions.has_group(session.group_id):
        context.share_partitions.forget_group(session.group_id)


def _may_read(context: BrokerContext, partition: SharedPartition) -> bool:
    topic = context.image().topic_by_id(partition[0])
    return topic is None or context.may(Operation.READ, Resource.TOPIC, topic.name)


def _led_here(
    context: BrokerContext, session: ShareSession, partition: SharedPartition
) -> HostedSharePartition | ErrorCode:
    if not _may_read(context, partition):
        return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return context.share_partitions.led_here(SharePartitionKey(session.group_id, *partition))


def _look_for_resets(context: BrokerContext, session: ShareSession, partitions: Sequence[SharedPartition]) -> None:
    for partition in partitions:
        led = _led_here(context, session, partition)
        if isinstance(led, HostedSharePartition):
            led.look()


# --- fetching --------------------------------------------------------------------------------------

Found = dict[SharedPartition, Delivered | ErrorCode]


async def _fetch(context: BrokerContext, session: ShareSession, message: Message) -> Found:
    """Wait until there are enough bytes, an error or the deadline. Nothing is locked while the request waits."""
    deadline_ms = context.clock.monotonic_ms() + milliseconds(message.max_wait)
    while session.partitions:
        changed = asyncio.Event()
        with ExitStack() as watches:
            errors, ready = _watch(context, session, changed, watches)
            sizes = [size for led in ready.values() if (size := led.available_bytes()) is not None]
            left_ms = deadline_ms - context.clock.monotonic_ms()
            if errors or left_ms <= 0 or (sizes and sum(sizes) >= min(message.min_bytes, message.max_bytes)):
                found = errors | _acquire(context, session, message, ready)
                if found or left_ms <= 0 or min(message.min_bytes, message.max_records) <= 0:
                    return found
            try:
                async with asyncio.timeout(left_ms / 1000):
                    await changed.wait()
            except TimeoutError:
                deadline_ms = context.clock.monotonic_ms()
    return {}


def _watch(
    context: BrokerContext, session: ShareSession, changed: asyncio.Event, watches: ExitStack
) -> tuple[Found, dict[SharedPartition, HostedSharePartition]]:
    """Watch the session's partitions. Return those that have an error, and those whose state is loaded."""
    errors: Found = {}
    ready = {}
    for partition in session.partitions:
        led = _led_here(context, session, partition)
        if isinstance(led, ErrorCode):
            errors[partition] = led
            continue
        watches.callback(led.when_released(changed.set))
        if led.is_ready:
            watches.callback(context.replicas.watch([led.partition.topic_partition], changed.set).cancel)
            ready[partition] = led
        else:
            led.look()
    return errors, ready


def _acquire(
    context: BrokerContext,
    session: ShareSession,
    message: Message,
    ready: Mapping[SharedPartition, HostedSharePartition],
) -> Found:
    found: Found = {}
    is_strict = getattr(message, "share_acquire_mode", None) == _RECORD_LIMIT
    left = FetchLimits(
        min(message.max_bytes, context.fetch_bytes_max), message.max_records, message.batch_size, is_strict
    )
    for partition, led in ready.items():
        if left.max_records <= 0 or left.max_bytes <= 0:
            break
        delivered = led.deliver(session.member_id, left)
        if isinstance(delivered, ErrorCode):
            found[partition] = delivered
        elif delivered.acquired:
            found[partition] = delivered
            session.served(partition)
            left = left._replace(
                max_bytes=left.max_bytes - len(delivered.records),
                max_records=left.max_records - sum(last - first + 1 for first, last, _ in delivered.acquired),
                is_first=False,
            )
    return found


def _response(context: BrokerContext, session: ShareSession, acknowledged: Acknowledged, found: Found) -> Fields:
    topics: dict[Any, list[Fields]] = {}
    leaders: list[tuple[int, int] | None] = []
    for partition in dict.fromkeys((*acknowledged, *found)):
        topic_id, number = partition
        result = found.get(partition, NOTHING)
        error, delivered = (result, NOTHING) if isinstance(result, ErrorCode) else (ErrorCode.NONE, result)
        said = acknowledged.get(partition, ErrorCode.NONE)
        leader = current_leader(context, topic_id, number) if error in MOVED or said in MOVED else None
        leaders.append(leader)
        topics.setdefault(topic_id, []).append(
            {
                "partition_index": number,
                "error_code": error,
                "error_message": REASONS.get(error),
                "acknowledge_error_code": int(said),
                "acknowledge_error_message": REASONS.get(said),
                "current_leader": leader_fields(leader),
                "records": delivered.records,
                "acquired_records": [
                    {"first_offset": first, "last_offset": last, "delivery_count": count}
                    for first, last, count in delivered.acquired
                ],
            }
        )
    return {
        "error_code": ErrorCode.NONE,
        "acquisition_lock_timeout": lock_timeout(context, session.group_id),
        "responses": [{"topic_id": topic_id, "partitions": parts} for topic_id, parts in topics.items()],
        "node_endpoints": endpoint_fields(context, leaders),
    }


def fetched_ranges(context: BrokerContext, client: str, message: Message, response: Any) -> list[ShareRecordsFetched]:
    """Return a trace event for each range of offsets that a response acquires."""
    events = []
    for entry in response["responses"]:
        if topic := context.image().topic_by_id(entry["topic_id"]):
            for part in entry["partitions"]:
                where = str(message.group_id), topic.name, int(part["partition_index"])
                for one in part["acquired_records"]:
                    first, last = one["first_offset"], one["last_offset"]
                    events.append(
                        ShareRecordsFetched(client, *where, first, last, last - first + 1, one["delivery_count"])
                    )
    return events


def leader_fields(leader: tuple[int, int] | None) -> Fields:
    """Return who leads, as responses say it."""
    leader_id, epoch = (0, 0) if leader is None else leader
    return {"leader_id": leader_id, "leader_epoch": epoch}


def endpoint_fields(context: BrokerContext, leaders: Sequence[tuple[int, int] | None]) -> list[Fields]:
    """Return where leaders listen, as responses say it."""
    return [
        {"node_id": each.node_id, "host": each.host, "port": each.port, "rack": each.rack}
        for each in endpoints_of(context, leaders)
    ]


def lock_timeout(context: BrokerContext, group_id: str) -> timedelta:
    """Return how long acquisition locks of a group last."""
    return timedelta(milliseconds=share_limits(context, group_id).lock_duration_ms)
