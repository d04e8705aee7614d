"""The clients that write a service's input and read its output. They retry until they are cancelled."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import contextmanager

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import INPUT_WRITER, OUTPUT_READER
from fencepost.client.consumer.records import ConsumerRecord
from fencepost.client.errors import ClientError
from fencepost.client.producer.batch import RecordMetadata
from fencepost.client.producer.murmur2 import key_hash
from fencepost.client.producer.producer import Producer
from fencepost.lab import Target
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.targets.producers import new_producer
from fencepost.lab.targets.reader import read_partitions
from fencepost.service.recording.records import ServiceRecord

_RETRY_S = 0.3
_PROPERTIES = {"request.timeout.ms": "15000", "metadata.max.age.ms": "2000", "retry.backoff.max.ms": "300"}


@contextmanager
def _producer(target: Target, properties: dict[str, str]) -> Iterator[Producer]:
    producer = new_producer(target, INPUT_WRITER, _PROPERTIES | properties)
    try:
        yield producer
    finally:
        producer.close_now()


def _event_time(record: ServiceRecord) -> int | None:
    return None if record.timestamp < 0 else record.timestamp


async def _partition(producer: Producer, record: ServiceRecord) -> int | None:
    """Spread the records without a key. The producer would keep to one partition for most of a run."""
    if record.key is not None:
        return None
    content = repr((record.value, record.headers)).encode()
    return key_hash(content) % len(await producer.partitions_for(record.topic))


async def _send(producer: Producer, records: Sequence[ServiceRecord]) -> list[RecordMetadata]:
    try:
        outcomes = [
            await producer.send(
                record.topic,
                record.value,
                record.key,
                partition=await _partition(producer, record),
                headers=record.headers,
                timestamp_ms=_event_time(record),
            )
            for record in records
        ]
        return [await outcome for outcome in outcomes]
    except ClientError as error:
        if error.code == ErrorCode.MESSAGE_TOO_LARGE:
            raise LabError("An input record is larger than 1 MB.", "Use a smaller sample.", USAGE) from None
        raise


async def write(
    target: Target, batches: AsyncIterator[list[ServiceRecord]], on_written: Callable[[ServiceRecord, int, int], None]
) -> None:
    """Write one batch at a time, and report each record's partition and offset.

    A batch that fails is written again. The input topic is read back at the end, and a duplicate there is not held
    against the service.
    """
    batch = await anext(batches, None)
    while batch is not None:
        try:
            with _producer(target, {}) as producer:
                while batch is not None:
                    for record, written in zip(batch, await _send(producer, batch), strict=True):
                        on_written(record, written.partition, written.offset)
                    batch = await anext(batches, None)
        except ClientError:
            await asyncio.sleep(_RETRY_S)


async def write_aborted(target: Target, records: Sequence[ServiceRecord]) -> None:
    """Write records in a transaction and abort it."""
    while True:
        try:
            with _producer(target, {"transactional.id": INPUT_WRITER}) as producer:
                await producer.init_transactions()
                producer.begin_transaction()
                await _send(producer, records)
                await producer.abort_transaction()
                return
        except ClientError:
            await asyncio.sleep(_RETRY_S)


async def read(
    target: Target,
    partitions: Sequence[TopicPartition],
    on_record: Callable[[ServiceRecord], None],
    *,
    follow: bool = False,
) -> None:
    """Read partitions from the beginning to their current end, or forever with `follow`."""

    def report(records: list[ConsumerRecord]) -> None:
        for record in records:
            on_record(
                ServiceRecord(
                    record.key,
                    record.value,
                    record.headers,
                    record.topic,
                    record.partition,
                    record.offset,
                    record.timestamp,
                )
            )

    await read_partitions(target, OUTPUT_READER, partitions, report, follow=follow)
