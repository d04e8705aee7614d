"""Holds a transactional Produce request until its partitions are verified (KIP-890)."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.long_work import LongWork
from fencepost.protocol.records import iterate_headers
from fencepost.protocol.wire import ProduceRequest
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.partitions import find_partition
from fencepost.server.broker.producer_queues import Place
from fencepost.server.broker.request import Slot
from fencepost.server.broker.time_slicing import run_time_sliced
from fencepost.server.broker.transaction_membership import UNANSWERED, admit
from fencepost.server.replication import Partition

ABORTABLE_SINCE = 11
ADDS_SINCE = 12
"""From this version on producers leave it to the leader to add partitions to their transaction."""

Refusals = Mapping[TopicPartition, tuple[ErrorCode, str]]
Producer = tuple[int, int]
"""A producer id and an epoch."""


def unknown_partitions(context: BrokerContext, message: ProduceRequest) -> dict[Producer, dict[Partition, int]]:
    """Return by producer the partitions led here whose transaction is not known to be open.

    Each comes with the sequence number of the batch that is to be appended.
    """
    found: dict[Producer, dict[Partition, int]] = {}
    for key, parts in message.topics:
        for number, records in parts:
            partition = find_partition(context, key, number)
            if records is None or isinstance(partition, ErrorCode) or not partition.is_leader:
                continue
            for _, header in iterate_headers(records):
                producer = (header.producer_id, header.producer_epoch)
                is_part_of_one = header.is_transactional and header.has_producer_id
                if is_part_of_one and not partition.log.producers.has_ongoing_transaction(*producer):
                    found.setdefault(producer, {})[partition] = header.base_sequence
                break
    return found


def must_wait(context: BrokerContext, message: ProduceRequest) -> int | None:
    """Return the producer whose request has to wait for its coordinator, or for an earlier one; None when none has."""
    for _, parts in message.topics:
        for _, records in parts:
            for _, header in iterate_headers(records or b""):
                if header.is_transactional and context.producer_queues.is_waiting(header.producer_id):
                    return header.producer_id
                break
    return next((producer_id for producer_id, _ in unknown_partitions(context, message)), None)


async def produce_later(
    context: BrokerContext,
    version: int,
    place: Place,
    decode: Callable[[], ProduceRequest],
    append: Callable[[ProduceRequest, Refusals], LongWork[None]],
    *,
    slot: Slot,
) -> None:
    """Ask the coordinator in the producer's turn, then append what may be appended.

    When that fails the connection is closed, as for any other request: its other replies must not wait for ever.
    """
    has_appended = False
    try:
        if place.before is not None:
            await place.before
        message = decode()
        refusals = await _ask(context, version, message)
        await run_time_sliced(append(message, refusals))
        has_appended = True
    finally:
        if not has_appended:
            slot.refuse("its handler failed")
        context.producer_queues.leave(place)


async def _ask(context: BrokerContext, version: int, message: ProduceRequest) -> Refusals:
    refusals: dict[TopicPartition, tuple[ErrorCode, str]] = {}
    for producer, partitions in unknown_partitions(context, message).items():
        adds = version >= ADDS_SINCE
        errors = await admit(context, message.transactional_id or "", producer, partitions, adds=adds)
        for name, error in errors.items():
            if error is not ErrorCode.NONE:
                refusals[name] = (_told(error, version), f"its coordinator returned {error.name}")
    return refusals


def _told(error: ErrorCode, version: int) -> ErrorCode:
    """Return what a producer is told: an error that it knows how to survive, where there is one."""
    if error is ErrorCode.PRODUCER_FENCED:
        return ErrorCode.INVALID_PRODUCER_EPOCH
    if error is ErrorCode.TRANSACTION_ABORTABLE and version < ABORTABLE_SINCE:
        return ErrorCode.INVALID_TXN_STATE
    if error in UNANSWERED or (error is ErrorCode.CONCURRENT_TRANSACTIONS and version < ADDS_SINCE):
        return ErrorCode.NOT_ENOUGH_REPLICAS
    return error
