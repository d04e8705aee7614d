"""Holds a transactional Produce request until its partitions are verified (KIP-890)."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.protocol.long_work import LongWork
from fencepost.protocol.records import BatchHeader, iterate_headers
from fencepost.protocol.wire import ProduceRequest, TopicKey
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.partitions import find_partition
from fencepost.server.broker.requests.request import ResponseSlot
from fencepost.server.broker.requests.time_slicing import run_time_sliced
from fencepost.server.broker.transactions.membership import COORDINATOR_UNAVAILABLE_ERRORS, admit
from fencepost.server.broker.transactions.producer_queues import QueueTicket
from fencepost.server.replication import Partition

ABORTABLE_SINCE = 11
ADDS_SINCE = 12
"""From this Produce version on, the leader adds partitions to the transaction on the producer's behalf."""

VerificationErrors = Mapping[TopicPartition, tuple[ErrorCode, str]]
Producer = tuple[int, int]
"""A producer ID and epoch."""

_Batch = tuple[TopicKey, int, BatchHeader]
"""The topic and partition of a batch, and its header."""


def must_wait(context: BrokerContext, message: ProduceRequest) -> int | None:
    """Return the producer ID if the request must wait for verification, or behind an earlier request; else None."""
    batches = _transactional_batches(message)
    for _, _, header in batches:
        if context.producer_queues.is_waiting(header.producer_id):
            return header.producer_id
    for producer_id, _ in _unverified_partitions(context, batches):
        return producer_id
    return None


def _transactional_batches(message: ProduceRequest) -> list[_Batch]:
    """Return each partition's first batch, if it is complete and transactional."""
    batches: list[_Batch] = []
    for key, parts in message.topics:
        for number, records in parts:
            for _, header in iterate_headers(records or b""):
                if header.is_transactional:
                    batches.append((key, number, header))
                break
    return batches


def _unverified_partitions(context: BrokerContext, batches: list[_Batch]) -> dict[Producer, dict[Partition, int]]:
    """Return, by producer, the partitions led here that have no open transaction for it.

    Each maps to the base sequence of the pending batch.
    """
    by_producer: dict[Producer, dict[Partition, int]] = {}
    for key, number, header in batches:
        partition = find_partition(context, key, number)
        if isinstance(partition, ErrorCode) or not partition.is_leader:
            continue
        producer = (header.producer_id, header.producer_epoch)
        if header.has_producer_id and not partition.log.producers.has_ongoing_transaction(*producer):
            by_producer.setdefault(producer, {})[partition] = header.base_sequence
    return by_producer


async def produce_later(
    context: BrokerContext,
    version: int,
    ticket: QueueTicket,
    decode: Callable[[], ProduceRequest],
    append: Callable[[ProduceRequest, VerificationErrors], LongWork[None]],
    *,
    slot: ResponseSlot,
) -> None:
    """Wait for the producer's earlier requests, verify the partitions, and append to those that passed.

    An exception closes the connection, as in any handler. Later responses would otherwise wait forever.
    """
    has_appended = False
    try:
        if ticket.previous is not None:
            await ticket.previous
        message = decode()
        verification_errors = await _verify(context, version, message)
        await run_time_sliced(append(message, verification_errors))
        has_appended = True
    finally:
        if not has_appended:
            slot.close_on_error("a request was cancelled or its handler failed")
        context.producer_queues.leave(ticket)


async def _verify(context: BrokerContext, version: int, message: ProduceRequest) -> VerificationErrors:
    verification_errors: dict[TopicPartition, tuple[ErrorCode, str]] = {}
    for producer, partitions in _unverified_partitions(context, _transactional_batches(message)).items():
        adds = version >= ADDS_SINCE
        errors = await admit(context, message.transactional_id or "", producer, partitions, adds=adds)
        for name, error in errors.items():
            if error is not ErrorCode.NONE:
                verification_errors[name] = (_client_error(error, version), f"its coordinator returned {error.name}")
    return verification_errors


def _client_error(error: ErrorCode, version: int) -> ErrorCode:
    """Map a verification error to one that this Produce version handles, and can retry if possible."""
    if error is ErrorCode.PRODUCER_FENCED:
        return ErrorCode.INVALID_PRODUCER_EPOCH
    if error is ErrorCode.TRANSACTION_ABORTABLE and version < ABORTABLE_SINCE:
        return ErrorCode.INVALID_TXN_STATE
    if error in COORDINATOR_UNAVAILABLE_ERRORS or (error is ErrorCode.CONCURRENT_TRANSACTIONS and version < ADDS_SINCE):
        return ErrorCode.NOT_ENOUGH_REPLICAS
    return error
