"""Verifies with the coordinator that a partition is in an open transaction before the first append (KIP-890).

Without this, a Produce request that is delayed until after its transaction's abort marker would open a transaction that
no coordinator ever ends, and block the last stable offset. With transaction version 2, the same request adds the
partition to the transaction.

Like Kafka's `AddPartitionsToTxnManager`, a broker has one batch of these in flight to each coordinator.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId, TopicPartition, partition_key
from fencepost.rpc import transactions_pb2 as rpc
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import TRANSACTION_STATE
from fencepost.server.replication import Partition

COORDINATOR_UNAVAILABLE_ERRORS = (
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.NETWORK_EXCEPTION,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.OPERATION_NOT_ATTEMPTED,
)
"""The coordinator could not perform the verification."""


async def admit(
    context: BrokerContext,
    transactional_id: str,
    producer: tuple[int, int],
    partitions: Mapping[Partition, int],
    *,
    adds: bool,
) -> dict[TopicPartition, ErrorCode]:
    """Verify that a producer (ID and epoch) may append to partitions that this broker leads.

    `partitions` maps each to the base sequence of the pending batch, or NO_SEQUENCE. With `adds`, the coordinator also
    adds them to the transaction.

    Return the coordinator's error for each partition, or NONE. The caller must append without awaiting anything first.
    """
    retry_until_ms = context.clock.monotonic_ms() + context.configs.integer(
        "add.partitions.to.txn.retry.backoff.max.ms"
    )
    errors = await _admit_once(context, transactional_id, producer, partitions, adds)
    # The previous transaction's markers are still being written.
    while (
        adds and ErrorCode.CONCURRENT_TRANSACTIONS in errors.values() and context.clock.monotonic_ms() < retry_until_ms
    ):
        await asyncio.sleep(context.configs.integer("add.partitions.to.txn.retry.backoff.ms") / 1000)
        errors = await _admit_once(context, transactional_id, producer, partitions, adds)
    return errors


async def _admit_once(
    context: BrokerContext,
    transactional_id: str,
    producer: tuple[int, int],
    partitions: Mapping[Partition, int],
    adds: bool,
) -> dict[TopicPartition, ErrorCode]:
    producer_id, epoch = producer
    unverified = [
        partition for partition in partitions if not partition.log.producers.has_ongoing_transaction(producer_id, epoch)
    ]
    errors = {partition.topic_partition: ErrorCode.NONE for partition in partitions}
    if not unverified:
        return errors
    tokens = [
        partition.log.producers.begin_verification(producer_id, epoch, partitions[partition], bumps_epoch=adds)
        for partition in unverified
    ]
    if adds or context.replicas.configs.flag("transaction.partition.verification.enable"):
        names = [partition.topic_partition for partition in unverified]
        request = rpc.AddPartitionsRequest(
            transactional_id=transactional_id,
            producer_id=producer_id,
            producer_epoch=epoch,
            verify_only=not adds,
            partitions=[rpc.PartitionName(topic=name.topic, partition=name.partition) for name in names],
        )
        errors.update(await _call_coordinator(context, request, names))
    for partition, token in zip(unverified, tokens, strict=True):
        name = partition.topic_partition
        producers = partition.log.producers
        if errors[name] is not ErrorCode.NONE or producers.has_ongoing_transaction(producer_id, epoch):
            continue
        if not producers.complete_verification(producer_id, token):
            errors[name] = ErrorCode.INVALID_TXN_STATE
    return errors


async def _call_coordinator(
    context: BrokerContext, request: rpc.AddPartitionsRequest, partitions: Sequence[TopicPartition]
) -> Mapping[TopicPartition, ErrorCode]:
    image = context.image()
    number = context.transactions.partition_for(request.transactional_id)
    if number is None:
        return dict.fromkeys(partitions, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    state = image.topics[TRANSACTION_STATE.name].partitions[number]
    if not state.has_leader:
        return dict.fromkeys(partitions, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    coordinator = NodeId(state.leader)

    async def send() -> Mapping[TopicPartition, ErrorCode]:
        timeout_ms = context.request_timeout_ms
        try:
            response = await context.peers.call(coordinator, "AddPartitions", request, timeout_ms=timeout_ms)
        except KafkaError as error:
            return dict.fromkeys(partitions, error.code)
        return {partition_key(error.topic, error.partition): ErrorCode(error.error_code) for error in response.errors}

    return await context.verification_queues.call(coordinator, send)
