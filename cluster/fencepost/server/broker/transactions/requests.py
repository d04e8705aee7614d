"""Serves inter-broker transaction requests: writing markers and verifying partitions."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.protocol.records import EndMarker
from fencepost.rpc import transactions_pb2 as rpc
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import CONSUMER_OFFSETS
from fencepost.server.broker.transactions.peer_queues import Errors
from fencepost.server.replication import AppendOutcome
from fencepost.server.transactions import EPOCH_PER_TRANSACTION, AddRequest


async def serve_write_markers(context: BrokerContext, request: rpc.WriteMarkersRequest) -> rpc.PartitionErrors:
    """Write the markers of an ended transaction, and respond once they are committed."""
    marker = EndMarker(request.producer_id, request.producer_epoch, request.is_commit, request.coordinator_epoch)
    partitions = [partition_key(name.topic, name.partition) for name in request.partitions]
    return _to_response(await write_markers(context, marker, partitions, request.is_strict))


async def write_markers(
    context: BrokerContext, marker: EndMarker, partitions: Sequence[TopicPartition], is_strict: bool
) -> dict[TopicPartition, ErrorCode]:
    """Write a marker to each partition and wait for its commit. Return each partition's error code."""
    waits = [_write_marker(context, marker, partition, is_strict) for partition in partitions]
    errors = await asyncio.gather(*waits)
    return dict(zip(partitions, errors, strict=True))


async def _write_marker(
    context: BrokerContext, marker: EndMarker, partition: TopicPartition, is_strict: bool
) -> ErrorCode:
    replica = context.replicas.get(partition)
    if replica is None:
        return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    if not replica.is_leader:
        return ErrorCode.NOT_LEADER_OR_FOLLOWER
    outcome: AppendOutcome
    if partition.topic == CONSUMER_OFFSETS.name:
        outcome = context.groups.write_marker(partition.partition, marker, is_strict)
    else:
        clock = context.clock
        outcome = replica.append_marker(marker, is_strict, clock.monotonic_ms(), clock.wall_ms())
        context.flush_soon(replica)
    if outcome.error is not ErrorCode.NONE:
        return outcome.error
    committed: asyncio.Future[ErrorCode] = asyncio.get_running_loop().create_future()

    def complete(error: ErrorCode) -> None:
        if not committed.done():
            committed.set_result(error)

    waiter = replica.when_committed(outcome.required_offset, complete)
    deadline = context.deadlines.set(context.request_timeout_ms, lambda: complete(ErrorCode.REQUEST_TIMED_OUT))
    try:
        return await committed
    finally:
        waiter.cancel()
        deadline.cancel()


async def serve_add_partitions(context: BrokerContext, request: rpc.AddPartitionsRequest) -> rpc.PartitionErrors:
    """Add partitions to a transaction, or with `verify_only` check that they are in it."""
    partitions = [partition_key(name.topic, name.partition) for name in request.partitions]
    add = AddRequest(
        request.transactional_id,
        request.producer_id,
        request.producer_epoch,
        partitions,
        EPOCH_PER_TRANSACTION,
    )
    return _to_response(await add_or_verify_partitions(context, add, verify_only=request.verify_only))


async def add_or_verify_partitions(context: BrokerContext, request: AddRequest, *, verify_only: bool) -> Errors:
    """Add all partitions to a transaction or none, at this broker's coordinator; or only verify them.

    The partitions must be in this broker's metadata, because it has to find their leaders for the markers.
    """
    image = context.image()
    unknown = [partition for partition in request.partitions if image.partition(partition) is None]
    if unknown:
        return {
            partition: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            if partition in unknown
            else ErrorCode.OPERATION_NOT_ATTEMPTED
            for partition in request.partitions
        }
    if not request.transactional_id:
        return dict.fromkeys(request.partitions, ErrorCode.INVALID_REQUEST)
    try:
        if verify_only:
            errors: Errors = await context.transactions.submit(
                request.transactional_id, lambda shard, token, now: shard.verify_partitions(token, request)
            )
            return errors
        response = await context.transactions.decide(
            request.transactional_id, lambda shard, token, now: shard.add_partitions(token, request, now)
        )
    except KafkaError as error:
        return dict.fromkeys(request.partitions, error.code)
    return dict.fromkeys(request.partitions, response.error)


def _to_response(errors: Errors) -> rpc.PartitionErrors:
    return rpc.PartitionErrors(
        errors=[
            rpc.PartitionError(topic=key.topic, partition=key.partition, error_code=error)
            for key, error in errors.items()
        ]
    )
