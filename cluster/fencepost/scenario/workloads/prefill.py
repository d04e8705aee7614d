"""Writes the records that topics start with, before any client or step runs."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain, islice

from fencepost.base.trace.events import RecordAcknowledged, RecordSent
from fencepost.client.errors import ClientError
from fencepost.lab import Target
from fencepost.lab.errors import LabError
from fencepost.lab.targets.producers import new_producer
from fencepost.scenario.language.keys.clients import DEFAULT_COMPRESSION_RATIO
from fencepost.scenario.language.keys.cluster import PREFILL, Topic
from fencepost.scenario.language.planning.keyed_records import NAME_HEADER, key_text
from fencepost.scenario.workloads.libraries import error_name
from fencepost.scenario.workloads.padding import ONLY_DOTS, padded
from fencepost.scenario.workloads.records import outgoing
from fencepost.scenario.workloads.topic_files import InitialRecord, TopicFiles, TopicSchema, check_files, load_topics

_BATCH_BYTES = 16384  # Kafka's default
_CHUNK_RECORDS = 500
_CHUNK_TIMEOUT_S = 60.0


async def prefill(
    target: Target,
    topics: Mapping[str, Topic],
    register: Callable[[Sequence[TopicSchema]], Mapping[str, int]],
    *,
    may_compress: bool = True,
) -> None:
    """Fill every topic of a run that has `records`. Raises LabError for a bad file, or if the cluster rejects them.

    `register` returns the schema ID of each subject.
    """
    ratio = DEFAULT_COMPRESSION_RATIO if may_compress else ONLY_DOTS
    filled = {name: topic for name, topic in topics.items() if topic.records or topic.files}
    contents = load_topics(filled, target.spec).values()
    schema_ids = register([schema for files in contents for schema in files.schemas])
    for files in contents:
        if files.records_file:
            records = files.records(schema_ids, may_cache=target.kind == "sim")
            try:
                await write_records(target, files, _traced(files.name, records))
            except LabError:
                check_files(filled, target.spec)  # only now, so that good files are read once
                raise
        elif files.topic.records:
            await write_records(target, files, generated_records(files, ratio))


def numbered_schemas(schemas: Iterable[TopicSchema]) -> dict[str, int]:
    """Return the ID that a new registry would give each subject. A run without programs has no registry."""
    by_text: dict[str, int] = {}
    by_subject = {}
    for schema in schemas:
        for text in (*schema.imports.values(), schema.codec.text):
            by_text.setdefault(text, len(by_text) + 1)
        by_subject[schema.subject] = by_text[schema.codec.text]
    return by_subject


def generated_records(
    files: TopicFiles, compression_ratio: float = DEFAULT_COMPRESSION_RATIO
) -> Iterator[InitialRecord]:
    """Yield the records of a topic whose `records` is a number."""
    name, topic = files.name, files.topic
    for number in range(files.checked_count()):
        label = _label(name, number)
        value = padded(label, topic.record_size, compression_ratio)
        record = outgoing(name, number % topic.partitions, label, label if files.needs_keys else "", value)
        headers = tuple(record.arguments.get("headers", ()))
        yield InitialRecord(record.event.partition, record.arguments["key"], value, headers, event=record.event)


def _traced(topic: str, records: Iterable[InitialRecord]) -> Iterator[InitialRecord]:
    """Give each record a name, by which a run's checks follow it."""
    for number, record in enumerate(records):
        label = _label(topic, number)
        is_tombstone = record.key is not None and record.value is None
        size = len(record.key or b"") + len(record.value or b"")
        name_header = (NAME_HEADER, label.encode())
        if NAME_HEADER in dict(record.headers):  # applications read the last header of a name, and checks the first
            record.headers = (name_header, *record.headers)
        else:
            record.headers += (name_header,)
        record.event = RecordSent(topic, record.partition, label, key_text(record.key), is_tombstone, size)
        yield record


def _label(topic: str, number: int) -> str:
    return f"{PREFILL}-{topic}-{number:06d}"


async def write_records(target: Target, files: TopicFiles, records: Iterator[InitialRecord]) -> None:
    """Write a topic's records. Raises LabError if the cluster does not accept them."""
    client = target.spawn_client(PREFILL, partial(_write, target, files, records))
    try:
        await client.wait()
    except asyncio.CancelledError:
        await client.stop()
        raise


async def _write(target: Target, files: TopicFiles, records: Iterator[InitialRecord]) -> None:
    name = files.name
    limit = (files.configs.integer("message.max.bytes") if files.records_file else files.topic.record_size) + 2**20
    limit = min(limit, 2**31 - 1)
    batch_bytes = min(_BATCH_BYTES, files.configs.integer("log.segment.bytes"))  # a batch must fit into a segment
    sizes = {"max.request.size": limit, "buffer.memory": limit + 2**25, "batch.size": batch_bytes}
    producer = new_producer(target, PREFILL, {key: str(size) for key, size in sizes.items()})
    try:
        for first in records:
            async with asyncio.timeout(_CHUNK_TIMEOUT_S):
                pending = []
                for record in chain([first], islice(records, _CHUNK_RECORDS - 1)):
                    if record.event is not None:
                        target.emit(PREFILL, record.event)
                    delivery = await producer.send(
                        name,
                        record.value,
                        record.key,
                        partition=record.partition,
                        timestamp_ms=record.timestamp_ms,
                        headers=record.headers,
                    )
                    pending.append((record.event, delivery))
                for sent, delivery in pending:
                    offset = (await delivery).offset
                    if sent is not None:
                        target.emit(PREFILL, RecordAcknowledged(name, sent.partition, sent.value, offset))
    except (ClientError, TimeoutError) as error:
        remedy = "Check records and record-size against max.message.bytes and the disk capacity."
        raise LabError(f"Could not fill the topic {name}: {error_name(error)}.", remedy) from error
    finally:
        producer.close_now()
