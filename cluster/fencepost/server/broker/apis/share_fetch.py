"""ShareFetch (API 78), versions 1 and 2: acquires records for one member of a share group.

The response has whole batches, and `acquired_records` lists the offsets that are locked for the member. The
request waits for `min_bytes`, at most `max_wait_ms`; a partition has no records until the share coordinator has
returned its state. Acknowledgements in the request are applied first. Epoch 0 opens the member's session, and -1 closes
it and releases what was not acknowledged. So does the end of the connection.

A member over its `consumer_byte_rate` gets no records. As in Kafka, those that it acquired stay locked until they time
out, and that counts as a delivery.

Version 2 adds lock renewal (KIP-1222) and the acquire mode `record_limit` (KIP-1206).
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from datetime import timedelta
from functools import partial
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.security.acls import Operation, Resource
from fencepost.base.trace.clients import ShareRecordsFetched
from fencepost.protocol.records import iterate_headers
from fencepost.protocol.wire import Fields, Message, encode_response
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import milliseconds
from fencepost.server.broker.partitions import LEADER_HINT_ERRORS, current_leader, endpoints_of
from fencepost.server.broker.requests.quotas import FETCH
from fencepost.server.broker.requests.request import Request, ResponseSlot, serve_async_with_header
from fencepost.server.broker.share.partitions import (
    NO_BATCHES,
    AcquiredBatches,
    FetchLimits,
    HostedSharePartition,
    share_limits,
)
from fencepost.server.broker.share.sessions import FINAL_EPOCH, INITIAL_EPOCH, SharedPartition, ShareSession
from fencepost.server.share import RENEW, Acknowledgement, SharePartitionKey

_RECORD_LIMIT = 1

AcknowledgeResults = dict[SharedPartition, ErrorCode]

ERROR_MESSAGES: Mapping[ErrorCode, str] = {
    ErrorCode.TOPIC_AUTHORIZATION_FAILED: "Topic authorization failed.",
    ErrorCode.INVALID_RECORD_STATE: "Some of these records are not currently acquired by the member.",
    ErrorCode.INVALID_REQUEST: "The ranges are malformed, out of order, or end after the last delivered record.",
}
"""The messages for rejected acknowledgements."""


def serve(context: BrokerContext, request: Request, slot: ResponseSlot) -> None:
    """Serve a request, and end its session when the connection closes."""
    end_sessions_on_disconnect(context, request.connection, slot)
    serve_async_with_header(partial(_handle, slot=slot), fetched_ranges)(context, request, slot)


def end_sessions_on_disconnect(context: BrokerContext, connection: int, slot: ResponseSlot) -> None:
    """Call this for every request that can open a session."""
    slot.on_disconnect(lambda: context.spawn(_end_sessions(context, connection)))


async def _end_sessions(context: BrokerContext, connection: int) -> None:
    for session in context.share_sessions.opened_by(connection):
        async with session.in_use:  # Kafka notices a closed connection only after the request in progress
            writes = _close(context, session)
        _unload_if_unused(context, session.group_id)  # without waiting: a new member may read the state from before
        await asyncio.gather(*writes)


async def _handle(context: BrokerContext, request: Request, message: Message, *, slot: ResponseSlot) -> Fields:
    """Apply the acknowledgements and acquire records, waiting for them if necessary."""
    group_id, member_id = message.group_id, message.member_id
    renews = getattr(message, "is_renew_ack", False)
    if not group_id or not member_id or (renews and _has_fetch_limits(message)):
        return {"error_code": ErrorCode.INVALID_REQUEST, "responses": (), "node_endpoints": ()}
    by_partition = acknowledgements_of(message)
    if message.share_session_epoch == INITIAL_EPOCH and by_partition:
        return {"error_code": ErrorCode.INVALID_REQUEST, "responses": (), "node_endpoints": ()}
    session = context.share_sessions.find(group_id, member_id, message.share_session_epoch, request.connection)
    if session is ErrorCode.SHARE_SESSION_LIMIT_REACHED:  # delayed, so that the client does not retry in a tight loop
        await asyncio.sleep(message.max_wait.total_seconds())
    if isinstance(session, ErrorCode):
        return {"error_code": session, "responses": (), "node_endpoints": ()}
    async with session.in_use:
        if message.share_session_epoch == FINAL_EPOCH:
            acknowledged = await acknowledge(context, session, by_partition, may_renew=renews)
            await release(context, session)
            return _response(context, session, acknowledged, {})
        requested = [(topic.topic_id, part.partition_index) for topic in message.topics for part in topic.partitions]
        forgotten = [(topic.topic_id, number) for topic in message.forgotten_topics_data for number in topic.partitions]
        session.update(requested, forgotten)
        sensor = context.quotas.sensor(FETCH, context.caller.principal, request.client_id)
        max_bytes = min(message.max_bytes, context.fetch_bytes_max)
        if sensor is not None:
            max_bytes = min(max_bytes, sensor.burst_bytes)
        acknowledging = acknowledge(context, session, by_partition, may_renew=renews)
        results: FetchResults = {}
        if renews:
            acknowledged = await acknowledging
        elif by_partition:  # as in Kafka, new locks start to run while the acknowledgements are stored
            acknowledged, results = await asyncio.gather(acknowledging, _fetch(context, session, message, max_bytes))
        else:
            acknowledged, results = await acknowledging, await _fetch(context, session, message, max_bytes)
        results = _filter_changed(session, results, is_first=message.share_session_epoch == INITIAL_EPOCH)
        response = _response(context, session, acknowledged, results)
        if sensor is None:
            return response
        without_acknowledgements = _response(context, session, {}, results)  # Kafka adds them after it has measured
        size_bytes = len(encode_response(request.api_key, request.version, without_acknowledgements))
        throttle_ms = sensor.charge_unless_throttled(size_bytes, context.clock.monotonic_ms())
        if throttle_ms <= 0:
            return response
        slot.mute(throttle_ms, sensor.limit)
        return {**_response(context, session, acknowledged, {}), "throttle_time": timedelta(milliseconds=throttle_ms)}


def _has_fetch_limits(message: Message) -> bool:
    """Whether a request has non-zero limits. A renewal must not fetch, because that could outlast the locks."""
    return any((message.max_bytes, message.min_bytes, message.max_records, message.max_wait))


# --- acknowledging, shared with ShareAcknowledge ---------------------------------------------------


def acknowledgements_of(message: Message) -> dict[SharedPartition, list[Acknowledgement]]:
    """Return a request's acknowledgements by partition."""
    return {
        (topic.topic_id, part.partition_index): [
            Acknowledgement(batch.first_offset, batch.last_offset, tuple(batch.acknowledge_types))
            for batch in part.acknowledgement_batches
        ]
        for topic in message.topics
        for part in topic.partitions
        if part.acknowledgement_batches
    }


def acknowledge(
    context: BrokerContext,
    session: ShareSession,
    by_partition: Mapping[SharedPartition, Sequence[Acknowledgement]],
    *,
    may_renew: bool,
) -> Awaitable[AcknowledgeResults]:
    """Apply and persist the acknowledgements of all partitions concurrently. Return each partition's error code.

    The work is scheduled by this call, so it precedes a fetch that the caller starts before it awaits the result.
    Only a request with `is_renew_ack` may renew locks (KIP-1222).
    """

    async def one(partition: SharedPartition, acknowledgements: Sequence[Acknowledgement]) -> ErrorCode:
        if not may_renew and any(RENEW in types for _, _, types in acknowledgements):
            return ErrorCode.INVALID_REQUEST
        if not _may_read(context, partition):
            return ErrorCode.TOPIC_AUTHORIZATION_FAILED
        if context.image().topic_by_id(partition[0]) is None:
            return ErrorCode.UNKNOWN_TOPIC_ID
        hosted = context.share_partitions.get(SharePartitionKey(session.group_id, *partition))
        if hosted is None:  # Kafka's error, also if the partition has another leader
            return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        return await hosted.acknowledge(session.member_id, acknowledgements)

    errors = asyncio.gather(*(one(*entry) for entry in by_partition.items()))

    async def results() -> AcknowledgeResults:
        return dict(zip(by_partition, await errors, strict=True))

    return results()


async def release(context: BrokerContext, session: ShareSession) -> None:
    """Close a session after its final request, and unload the group if that was its last session here."""
    await asyncio.gather(*_close(context, session))
    _unload_if_unused(context, session.group_id)


def _close(context: BrokerContext, session: ShareSession) -> list[Awaitable[ErrorCode]]:
    """Release a session's records, unless it has been closed or replaced. Return the writes to await."""
    if not context.share_sessions.remove(session):
        return []
    held = (
        context.share_partitions.get(SharePartitionKey(session.group_id, *partition))
        for partition in session.partitions
    )
    return [write for hosted in held if hosted and (write := hosted.release_acquired_records(session.member_id))]


def _unload_if_unused(context: BrokerContext, group_id: str) -> None:
    if not context.share_sessions.has_group(group_id):
        context.share_partitions.unload_group(group_id)


def _may_read(context: BrokerContext, partition: SharedPartition) -> bool:
    topic = context.image().topic_by_id(partition[0])
    return topic is None or context.is_authorized(Operation.READ, Resource.TOPIC, topic.name)


def _share_partition(
    context: BrokerContext, session: ShareSession, partition: SharedPartition
) -> HostedSharePartition | ErrorCode:
    if not _may_read(context, partition):
        return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return context.share_partitions.get_or_create(SharePartitionKey(session.group_id, *partition))


# --- fetching --------------------------------------------------------------------------------------

FetchResults = dict[SharedPartition, AcquiredBatches | ErrorCode]


async def _fetch(context: BrokerContext, session: ShareSession, message: Message, max_bytes: int) -> FetchResults:
    """Wait until there are enough bytes, an error or the deadline. Nothing is locked while the request waits.

    Kafka tries to respond whenever one partition has loaded, so the first that has records is returned alone.
    A partition that fails to load does not end the wait.
    """
    failed: FetchResults = {}
    loading: list[SharedPartition] = []
    deadline_ms = context.clock.monotonic_ms() + milliseconds(message.max_wait)
    while session.partitions:
        changed = asyncio.Event()
        with ExitStack() as watches:
            errors, ready = _watch(context, session, changed, watches, failed)
            postponed = [partition for partition in loading if partition in ready][1:]
            ready = {partition: hosted for partition, hosted in ready.items() if partition not in postponed}
            loading = [partition for partition in session.partitions if partition not in ready]
            if postponed:
                changed.set()
            sizes = [size for hosted in ready.values() if (size := hosted.available_bytes()) is not None]
            left_ms = deadline_ms - context.clock.monotonic_ms()
            usable_bytes = sum(min(size, max(max_bytes // len(sizes), 1)) for size in sizes)  # each has an equal part
            has_enough = bool(sizes) and usable_bytes >= min(message.min_bytes, max_bytes)
            if errors or left_ms <= 0 or has_enough or any(hosted.is_in_older_segment for hosted in ready.values()):
                results = errors | _acquire(session, message, max_bytes, ready)
                if results or left_ms <= 0 or min(message.min_bytes, message.max_records) <= 0:
                    idle = [
                        partition
                        for partition, hosted in ready.items()
                        if partition not in results and not hosted.is_full
                    ]
                    return failed | results | dict.fromkeys(idle, NO_BATCHES)
            try:
                async with asyncio.timeout(left_ms / 1000):
                    await changed.wait()
            except TimeoutError:
                deadline_ms = context.clock.monotonic_ms()
    return {}


def _filter_changed(session: ShareSession, results: FetchResults, *, is_first: bool) -> FetchResults:
    """Omit the partitions without records that the member already knows about (Kafka: `ShareSessionContext`)."""
    if is_first:
        session.unreported.clear()
        return results
    changed = {
        partition: result
        for partition, result in results.items()
        if result is not NO_BATCHES or partition in session.unreported
    }
    session.unreported.difference_update(changed)
    session.unreported.update(partition for partition, result in changed.items() if isinstance(result, ErrorCode))
    return changed


def _watch(
    context: BrokerContext, session: ShareSession, changed: asyncio.Event, watches: ExitStack, failed: FetchResults
) -> tuple[FetchResults, dict[SharedPartition, HostedSharePartition]]:
    """Watch the session's partitions. Return those that have an error, and those whose state is loaded.

    If a load that starts here fails, its error is added to `failed`.
    """
    errors: FetchResults = {}
    ready = {}
    for partition in session.partitions:
        if partition in failed:
            continue
        hosted = _share_partition(context, session, partition)
        if isinstance(hosted, ErrorCode):
            errors[partition] = hosted
            continue
        watches.callback(hosted.when_released(changed.set))
        if hosted.is_ready:
            watches.callback(context.replicas.watch([hosted.partition.topic_partition], changed.set).cancel)
            ready[partition] = hosted
        else:
            hosted.load_in_background(partial(failed.__setitem__, partition))
    return errors, ready


def _acquire(
    session: ShareSession,
    message: Message,
    max_bytes: int,
    ready: Mapping[SharedPartition, HostedSharePartition],
) -> FetchResults:
    """Acquire from each partition in turn. As in Kafka, they get equal parts of `max_bytes`, even if some are idle."""
    results: FetchResults = {}
    in_turn = session.in_turn(message.share_session_epoch)
    acquirable = [partition for partition in in_turn if partition in ready and not ready[partition].is_full]
    if not acquirable:
        return results
    is_strict = getattr(message, "share_acquire_mode", None) == _RECORD_LIMIT
    left = FetchLimits(max_bytes // len(acquirable), message.max_records, message.batch_size, is_strict)
    for partition in acquirable:
        if left.max_records <= 0 or max_bytes <= 0:
            break
        delivered = ready[partition].deliver(session.member_id, left)
        if isinstance(delivered, ErrorCode):
            results[partition] = delivered
        elif delivered.acquired:
            results[partition] = delivered
            session.rotate(partition)
            max_bytes -= len(delivered.records)
            left = left._replace(
                max_bytes=min(left.max_bytes, max_bytes),
                max_records=left.max_records - sum(last - first + 1 for first, last, _ in delivered.acquired),
                is_first=False,
            )
    return results


def _response(
    context: BrokerContext, session: ShareSession, acknowledged: AcknowledgeResults, results: FetchResults
) -> Fields:
    topics: dict[Any, list[Fields]] = {}
    leaders: list[tuple[int, int] | None] = []
    for partition in dict.fromkeys((*acknowledged, *results)):
        topic_id, number = partition
        result = results.get(partition, NO_BATCHES)
        error, delivered = (result, NO_BATCHES) if isinstance(result, ErrorCode) else (ErrorCode.NONE, result)
        ack_error = acknowledged.get(partition, ErrorCode.NONE)
        leader = (
            current_leader(context, topic_id, number)
            if error in LEADER_HINT_ERRORS or ack_error in LEADER_HINT_ERRORS
            else None
        )
        leaders.append(leader)
        topics.setdefault(topic_id, []).append(
            {
                "partition_index": number,
                "error_code": error,
                "error_message": ERROR_MESSAGES.get(error),
                "acknowledge_error_code": int(ack_error),
                "acknowledge_error_message": ERROR_MESSAGES.get(ack_error),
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
    """Return a trace event for each range of records that a response acquires."""
    events = []
    for entry in response["responses"]:
        if topic := context.image().topic_by_id(entry["topic_id"]):
            for part in entry["partitions"]:
                where = str(message.group_id), topic.name, int(part["partition_index"])
                events += [
                    ShareRecordsFetched(
                        client, *where, offsets[0], offsets[-1], len(offsets), acquired["delivery_count"]
                    )
                    for acquired in part["acquired_records"]
                    for offsets in _with_records(part["records"], acquired["first_offset"], acquired["last_offset"] + 1)
                ]
    return events


def _with_records(records: bytes, first: int, end: int) -> Iterator[range]:
    """Split acquired offsets at transaction markers and compacted batches, which give an application no record."""
    run = range(first, first)
    for _, header in iterate_headers(records):
        batch = range(max(first, header.base_offset), min(end, header.next_offset))
        if not batch or header.is_control:
            continue
        if batch.start == run.stop:
            run = range(run.start, batch.stop)
            continue
        if run:
            yield run
        run = batch
    if run:
        yield run


def leader_fields(leader: tuple[int, int] | None) -> Fields:
    """Return the `current_leader` field of a response."""
    leader_id, epoch = (0, 0) if leader is None else leader
    return {"leader_id": leader_id, "leader_epoch": epoch}


def endpoint_fields(context: BrokerContext, leaders: Sequence[tuple[int, int] | None]) -> list[Fields]:
    """Return the `node_endpoints` field of a response."""
    return [
        {"node_id": endpoint.node_id, "host": endpoint.host, "port": endpoint.port, "rack": endpoint.rack}
        for endpoint in endpoints_of(context, leaders)
    ]


def lock_timeout(context: BrokerContext, group_id: str) -> timedelta:
    """Return a group's acquisition lock duration."""
    return timedelta(milliseconds=share_limits(context, group_id).lock_duration_ms)
