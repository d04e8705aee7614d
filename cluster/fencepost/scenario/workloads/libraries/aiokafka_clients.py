"""Creates aiokafka clients from Kafka's config names."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka import errors as kafka_errors
from aiokafka.coordinator.assignors.range import RangePartitionAssignor
from aiokafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from aiokafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor

from fencepost.base.errors import ErrorCode
from fencepost.client.consumer.config import assignor_names
from fencepost.lab import Target
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.operations.produce import REQUEST_TIMEOUT_MS
from fencepost.lab.targets.admin_client import client_security
from fencepost.scenario.language.keys.client_configs import (
    ASSIGNORS,
    CONSUMER_CONFIGS,
    PRODUCER_CONFIGS,
    ConfigTable,
)
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.libraries import Library
from fencepost.scenario.workloads.libraries.aiokafka_guard import new_producer
from fencepost.scenario.workloads.libraries.aiokafka_internals import WorkloadConsumer, patch_consumer

_ASSIGNORS = {
    assignor.name: assignor
    for assignor in (RangePartitionAssignor, RoundRobinPartitionAssignor, StickyPartitionAssignor)
}


def make_producer(target: Target, name: str, client: Client) -> AIOKafkaProducer:
    """Return an unstarted producer. Idempotence is off unless it is configured."""
    options = {"request_timeout_ms": REQUEST_TIMEOUT_MS[target.spec.profile], **_connection(target, name)}
    options |= arguments(client.config, PRODUCER_CONFIGS)
    return new_producer(target, acks=client.acks, transactional_id=client.transactional_id, **options)


def make_consumer(target: Target, name: str, client: Client) -> AIOKafkaConsumer:
    """Return an unstarted consumer. By default it starts at the earliest offset and does not commit automatically."""
    defaults = {
        "auto_offset_reset": "earliest",
        "enable_auto_commit": False,
        "request_timeout_ms": max(REQUEST_TIMEOUT_MS[target.spec.profile], 5_000),
    }
    options = arguments(client.config, CONSUMER_CONFIGS)
    consumer = WorkloadConsumer(group_id=client.group, **_connection(target, name), **(defaults | options))
    patch_consumer(consumer, options.get("retry_backoff_ms", 100))
    return consumer


def _connection(target: Target, name: str) -> dict[str, Any]:
    security = client_security(target, name, "SCRAM-SHA-256").aiokafka_options()
    return {"bootstrap_servers": target.bootstrap, "client_id": name, **security}


def arguments(configs: Mapping[str, str], table: ConfigTable) -> dict[str, Any]:
    """Convert the configs that appear in a table to aiokafka's keyword arguments."""
    return {table[name][0]: _argument(name, value, table[name][1]) for name, value in configs.items() if name in table}


def _argument(name: str, value: str, kind: type) -> object:
    if name == ASSIGNORS:
        # The sticky assignor keeps a member's state on its class, so each member needs its own subclass.
        return tuple(type(assignor, (_ASSIGNORS[assignor],), {}) for assignor in assignor_names(value))
    if (name, value) in (("compression.type", "none"), ("connections.max.idle.ms", "-1")):
        return None
    return value.lower() == "true" if kind is bool else kind(value)


def check_installed_version(_: Target, name: str, client: Client) -> None:
    """Raise LabError if the installed aiokafka is too old for one of the client's configs."""
    supported = inspect.signature(AIOKafkaConsumer).parameters
    for config in client.config:
        if config in CONSUMER_CONFIGS and CONSUMER_CONFIGS[config][0] not in supported:
            raise LabError(f"{name}: the installed aiokafka does not support {config}.", "Upgrade aiokafka.", USAGE)


def _code_of(error: BaseException) -> ErrorCode:
    if isinstance(error, kafka_errors.ProducerFenced | kafka_errors.InvalidProducerEpoch):
        return ErrorCode.PRODUCER_FENCED  # aiokafka cannot recover from either
    return ErrorCode(error.errno) if isinstance(error, kafka_errors.BrokerResponseError) else ErrorCode.NONE


def _limits_of(target: Target, client: Client, error: BaseException) -> tuple[str, ...]:
    """A producer waits for room in a batch until its request timeout. Unless it is idempotent, its retries end then."""
    is_idempotent = client.transactional_id or client.config.get("enable.idempotence", "").lower() == "true"
    is_retriable = isinstance(error, kafka_errors.KafkaError) and error.retriable
    is_missing = isinstance(error, kafka_errors.UnknownTopicOrPartitionError)  # the workload raises that itself, too
    has_expired = is_retriable and not (is_idempotent or is_missing)
    if not (has_expired or isinstance(error, kafka_errors.KafkaTimeoutError)):
        return ()
    return (f"request.timeout.ms={client.config.get('request.timeout.ms', REQUEST_TIMEOUT_MS[target.spec.profile])}",)


LIBRARY = Library(
    check=check_installed_version,
    producer=make_producer,
    consumer=make_consumer,
    partition=TopicPartition,
    error=kafka_errors.KafkaError,
    error_for=lambda code: kafka_errors.for_code(code)(),
    code_of=_code_of,
    limits_of=_limits_of,
)
