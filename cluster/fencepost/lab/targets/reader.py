"""Reads the records of partitions, for Fencepost's own checks."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence

from fencepost.base.ids import TopicPartition, partition_key
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.consumer import Consumer
from fencepost.client.consumer.records import ConsumerRecord
from fencepost.client.errors import ClientError
from fencepost.lab.targets.admin_client import client_security
from fencepost.lab.targets.interface import Target
from fencepost.lab.targets.producers import bootstrap_of

_NO_END = 2**63
_POLL_MS = 200
_RETRY_S = 0.5
_FOLLOW_PAUSE_S = 0.1


async def read_partitions(
    target: Target,
    name: str,
    partitions: Sequence[TopicPartition],
    on_records: Callable[[list[ConsumerRecord]], None],
    *,
    follow: bool = False,
    uncommitted_from: Mapping[TopicPartition, int] | None = None,
) -> Mapping[TopicPartition, int]:
    """Read up to the current last stable offsets and return them, or read forever with `follow`.

    With `uncommitted_from`, read from those offsets to the high watermarks, whatever becomes of the transactions.
    Every error is retried, so the caller must apply a timeout.
    """
    if not partitions:
        return {}
    config = ConsumerConfig(
        client_id=name,
        allow_auto_create_topics=False,
        auto_offset_reset="earliest",
        enable_auto_commit=False,
        isolation_level="read_committed" if uncommitted_from is None else "read_uncommitted",
        max_poll_records=5_000,
        metadata_max_age_ms=2_000,  # a leader that is cut off never reports that it was replaced
        request_timeout_ms=15_000,
    )
    consumer = Consumer(config, bootstrap_of(target), client_security(target, name, "SCRAM-SHA-256"))
    try:
        consumer.assign(partitions)
        for partition, offset in (uncommitted_from or {}).items():
            consumer.seek(partition, offset)
        ends = dict.fromkeys(partitions, _NO_END) if follow else {}
        unfinished = list(partitions)
        while unfinished:
            try:
                ends = ends or await consumer.end_offsets(partitions)
                if not follow and await consumer.position(unfinished[-1]) >= ends[unfinished[-1]]:
                    unfinished.pop()
                    continue
                records = await consumer.poll(_POLL_MS)
            except ClientError:
                await asyncio.sleep(_RETRY_S)
            else:
                on_records(
                    [
                        record
                        for record in records
                        if record.offset < ends[partition_key(record.topic, record.partition)]
                    ]
                )
                if follow:
                    await asyncio.sleep(_FOLLOW_PAUSE_S)
        return ends
    finally:
        await consumer.close(0)
