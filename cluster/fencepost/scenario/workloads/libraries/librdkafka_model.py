"""Runs workloads on `fencepost.client` with librdkafka's configs and rules. The simulator uses this."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.units import NEVER
from fencepost.client.config import ClientConfig
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.errors import NoOffsetForPartition
from fencepost.client.consumer.prefetching import PrefetchingConsumer
from fencepost.client.consumer.records import ConsumerRecord
from fencepost.client.errors import ClientError, NamedError
from fencepost.client.producer.batch import RecordMetadata
from fencepost.client.producer.config import ProducerConfig
from fencepost.client.producer.producer import Producer
from fencepost.client.rules import LIBRDKAFKA
from fencepost.lab import Target
from fencepost.lab.targets.admin_client import client_security
from fencepost.lab.targets.producers import bootstrap_of
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.librdkafka_configs import PROPERTIES, Settings
from fencepost.scenario.workloads.libraries.java_consumer import JavaConsumer

_NUMBERS = {
    field: own for own in PROPERTIES.values() if own.support == "modeled" and own.bounds for field in own.fields
}
"""For each number of the model, the config of librdkafka that sets it."""
_OFF = NEVER // 4  # it stays below NEVER when it is added to a time
_LEVELS_MAX = {"gzip": 9, "lz4": 12, "zstd": 12}


def _fields(name: str, settings: Settings, kind: type[ClientConfig]) -> dict[str, Any]:
    numbers = {field: own.names[0] for field, own in _NUMBERS.items() if hasattr(kind, field.replace(".", "_"))}
    fields: dict[str, Any] = {
        "client_id": name,
        "metadata_recovery_strategy": settings.text("metadata.recovery.strategy"),
        "rules": LIBRDKAFKA,
        "spellings": tuple((field, settings.limit(config)) for field, config in numbers.items()),
    }
    for field, config in numbers.items():
        number = settings.number(config) * (1024 if config.endswith(".kbytes") else 1)
        fields[field.replace(".", "_")] = _OFF if PROPERTIES[config].is_off_at_zero and number <= 0 else number
    return fields


def producer_config(name: str, client: Client) -> ProducerConfig:
    """Return the model's config for a client's producer."""
    settings = client.librdkafka
    fields, codec = _fields(name, settings, ProducerConfig), settings.text("compression.type") or ""
    fields["batch_size"] = min(fields["batch_size"], fields["max_request_size"])
    if codec in _LEVELS_MAX and (level := settings.number("compression.level")) > 0:
        fields[f"compression_{codec}_level"] = min(level, _LEVELS_MAX[codec])
    return ProducerConfig(
        **fields,
        acks=str(client.acks),
        compression_type=codec,
        creates_topics=settings.text("allow.auto.create.topics") != "false",
        enable_idempotence=client.is_idempotent,
        partitioner_adaptive_partitioning_enable=False,
    )


def consumer_config(name: str, client: Client) -> ConsumerConfig:
    """Return the model's config for a client's consumer."""
    settings = client.librdkafka
    return ConsumerConfig(
        **_fields(name, settings, ConsumerConfig),
        allow_auto_create_topics=settings.flag("allow.auto.create.topics"),
        auto_offset_reset=client.offset_reset,
        check_crcs=settings.flag("check.crcs"),
        client_rack=settings.text("client.rack") or "",
        default_api_timeout_ms=_OFF,  # a synchronous commit has no limit of its own
        enable_auto_commit=client.commits_automatically,
        group_id=client.group,
        group_instance_id=settings.text("group.instance.id"),
        group_protocol=settings.text("group.protocol") or "",
        group_remote_assignor=settings.text("group.remote.assignor"),
        isolation_level=client.isolation,
        max_poll_records=NEVER,  # the fetcher moves whole responses to its queue
        partition_assignment_strategy=settings.text("partition.assignment.strategy") or "",
        stores_offsets_automatically=not client.stores_after_work,
    )


def _renamed(error: ClientError) -> ClientError:
    """Return an error of the shared client under the name that the real library's gets. Its code stays."""
    cause = error.root_cause
    if isinstance(cause, NoOffsetForPartition) or cause.code is ErrorCode.OFFSET_OUT_OF_RANGE:
        return NamedError("AUTO_OFFSET_RESET", cause.code)
    if isinstance(cause, NamedError) or cause.code is ErrorCode.NONE:
        return error
    return NamedError.of(cause.code).due_to(*cause.limits)


class ModelProducer:
    """Wraps a `Producer`. As with the real library, the application does not replace one that has failed."""

    def __init__(self, target: Target, name: str, client: Client) -> None:
        security = client_security(target, name, "SCRAM-SHA-256")
        self._producer = producer = Producer(producer_config(name, client), bootstrap_of(target), security)
        self._topic = client.writes or ""
        self.flush, self.stop = producer.flush, producer.close

    async def send(self, topic: str, **record: Any) -> asyncio.Future[RecordMetadata]:
        """Queue a record, and return the future of its outcome."""
        try:
            return await self._producer.send(topic, **record)
        except ClientError as error:
            raise _renamed(error) from None

    async def start(self) -> None:
        """Request the topic's metadata, without waiting for it."""
        self._producer.known_partitions(self._topic)

    async def partitions_for(self, topic: str) -> range:
        """Return the partitions of a topic, or none while they are unknown."""
        return self._producer.known_partitions(topic)

    def sticky_partition(self, topic: str) -> int | None:
        """Return the partition of the next record without a key, or None while the partitions are unknown."""
        return self._producer.sticky_partition(topic) if self._producer.known_partitions(topic) else None


class ModelConsumer(JavaConsumer):
    """Wraps a `PrefetchingConsumer`."""

    _consumer: PrefetchingConsumer

    @staticmethod
    def _config_of(target: Target, name: str, client: Client) -> ConsumerConfig:
        return consumer_config(name, client)

    async def getmany(self, timeout_ms: int, max_records: int | None = None) -> dict[TopicPartition, list[Any]]:
        """Poll for records."""
        try:
            return await super().getmany(timeout_ms, max_records)
        except ClientError as error:
            raise _renamed(error) from None

    def store_offset(self) -> None:
        """Let the next automatic commit include the record that was polled last."""
        self._consumer.store_offset()

    async def commit(self, unprocessed: Sequence[ConsumerRecord] = ()) -> None:
        """Commit the offset after the record that was polled last."""
        self._consumer.store_offset()
        await super().commit(unprocessed)
