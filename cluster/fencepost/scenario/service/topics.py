"""The clients that write a service's input and read its output. They retry until they are cancelled."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.errors import KafkaError, MessageSizeTooLargeError

from fencepost.base.own_clients import INPUT_WRITER, OUTPUT_READER
from fencepost.lab import Target
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.targets.admin_client import client_security
from fencepost.scenario.service.records import Record

_RETRY_S = 0.3
_BATCHING_S = 0.1
_EMPTY_POLLS_MAX = 15


@asynccontextmanager
async def _connected(kind: Callable[..., Any], target: Target, name: str, **configs: Any) -> AsyncIterator[Any]:
    client = kind(
        bootstrap_servers=target.bootstrap,
        client_id=name,
        request_timeout_ms=15_000,
        metadata_max_age_ms=2_000,
        **configs,
        **client_security(target, name, "SCRAM-SHA-256").aiokafka_options(),
    )
    try:
        await client.start()
        yield client
    finally:
        if isinstance(client, AIOKafkaProducer):
            await asyncio.gather(_stop_soon(client), return_exceptions=True)
            await client.client.close()
        else:
            await asyncio.gather(client.stop(), return_exceptions=True)  # it may raise its own CancelledError


async def _stop_soon(producer: AIOKafkaProducer) -> None:
    async with asyncio.timeout(1):  # stopping flushes, which never ends while brokers are down
        await producer.stop()


async def _send(producer: AIOKafkaProducer, topic: str, records: Sequence[Record]) -> list[Any]:
    try:
        futures = [await producer.send(topic, each.value, each.key, headers=list(each.headers)) for each in records]
        return await asyncio.gather(*futures)
    except MessageSizeTooLargeError:
        raise LabError("An input record is larger than 1 MB.", "Use a smaller sample.", USAGE) from None


async def write(
    target: Target, topic: str, batches: AsyncIterator[list[Record]], on_written: Callable[[Record, int, int], None]
) -> None:
    """Write one batch at a time, and report each record's partition and offset.

    aiokafka's idempotent producer can hang after an outage, so this one is not idempotent. The input topic is read
    back at the end, and a duplicate that a retry left there is not held against the service.
    """
    batch = await anext(batches, None)
    while batch is not None:
        try:
            async with _connected(AIOKafkaProducer, target, INPUT_WRITER, acks="all") as producer:
                while batch is not None:
                    for record, written in zip(batch, await _send(producer, topic, batch), strict=True):
                        on_written(record, written.partition, written.offset)
                    batch = await anext(batches, None)
        except KafkaError:
            await asyncio.sleep(_RETRY_S)


async def write_aborted(target: Target, topic: str, records: Sequence[Record]) -> None:
    """Write records in a transaction and abort it."""
    while True:
        try:
            async with _connected(AIOKafkaProducer, target, INPUT_WRITER, transactional_id=INPUT_WRITER) as producer:
                await producer.begin_transaction()
                await _send(producer, topic, records)
                await producer.abort_transaction()
                return
        except KafkaError:
            await asyncio.sleep(_RETRY_S)


async def read(
    target: Target,
    partitions: Sequence[tuple[str, int]],
    on_record: Callable[[Record], None],
    *,
    follow: bool = False,
) -> None:
    """Read partitions from the beginning to their current end, or forever with `follow`."""
    positions = {TopicPartition(*partition): 0 for partition in partitions}
    configs = {"isolation_level": "read_committed", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    while positions:
        try:
            async with _connected(AIOKafkaConsumer, target, OUTPUT_READER, **configs) as consumer:
                consumer.assign(list(positions))
                for partition, position in positions.items():
                    consumer.seek(partition, position)
                empty_polls = 0
                ends = {} if follow else await consumer.end_offsets(list(positions))
                while follow or any([await consumer.position(each) < end for each, end in ends.items()]):
                    polled = await consumer.getmany(timeout_ms=200)
                    empty_polls = 0 if polled else empty_polls + 1
                    if empty_polls > _EMPTY_POLLS_MAX:
                        break  # reconnect, so that a stuck reader is never mistaken for a stalled service
                    for partition, records in polled.items():
                        for each in records:
                            if each.offset >= positions[partition]:
                                positions[partition] = each.offset + 1
                                place = (each.topic, each.partition, each.offset, each.timestamp)
                                on_record(Record(each.key, each.value, tuple(each.headers), *place))
                    await asyncio.sleep(_BATCHING_S if follow else 0)
                else:
                    return
        except KafkaError:
            await asyncio.sleep(_RETRY_S)
