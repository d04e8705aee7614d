"""Validates dynamic config changes and applies their effect on partitions (KIP-339, KIP-714, KIP-1043).

Groups and client metrics subscriptions can be configured before they exist.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping

from fencepost.base.config.configs import (
    CLIENT_METRICS_DEFINITIONS,
    DEFINITIONS,
    GROUP_DEFINITIONS,
    TOPIC_DEFINITIONS,
    Configs,
    check_config,
    check_together,
)
from fencepost.base.config.types import Change, ConfigDefinition, ConfigType
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.limits import STRING_BYTES_MAX
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.controller.decision import Decision, topic_settings
from fencepost.server.controller.leadership import Records
from fencepost.server.controller.topics import check_topic_name
from fencepost.server.metadata import (
    BROKER_RESOURCE,
    CLIENT_METRICS_RESOURCE,
    GROUP_RESOURCE,
    TOPIC_RESOURCE,
    MetadataImage,
    config_record,
    elr_is_enabled,
)

SET, DELETE, APPEND, SUBTRACT = range(4)
"""Kafka's `AlterConfigOp.OpType`."""

MIN_ISR = "min.insync.replicas"

_OF_LISTENERS = ("listener.name.", "ssl.key", "ssl.truststore.")
"""How names begin that Kafka changes for single listeners only."""

_CLEANER = ("log.cleaner.threads", "log.cleaner.dedupe.buffer.size")
_CLEANER_BYTES_MIN = 1 << 20

Table = Mapping[str, ConfigDefinition]


def alter_configs(
    image: MetadataImage, configs: Configs, request: rpc.IncrementalAlterConfigsRequest
) -> Decision[rpc.IncrementalAlterConfigsReply]:
    """Change the configs of each resource, all of its changes or none."""
    changes: list[pb.MetadataRecord] = []
    results = []
    keys = [(resource.resource_type, resource.resource_name) for resource in request.resources]
    times = Counter(keys)
    for resource, key in zip(request.resources, keys, strict=True):
        result = rpc.AlterConfigsResult(resource_type=key[0], resource_name=key[1])
        try:
            if times[key] > 1:
                raise KafkaError(ErrorCode.INVALID_REQUEST, "Each resource must appear at most once.")
            changes += _alter_resource(image, configs, resource)
        except KafkaError as error:
            result.error_code, result.error_message = error.code, error.message
        results.append(result)
    records = tuple(changes)
    if records:
        records += _consequences(image, configs, records)
    reply = rpc.IncrementalAlterConfigsReply(resources=results)
    return Decision(() if request.validate_only else records, reply)


def _alter_resource(image: MetadataImage, configs: Configs, resource: rpc.AlterConfigsResource) -> Records:
    kind, name = resource.resource_type, resource.resource_name
    _check_well_formed(resource)
    table, defaults = _resource_configs(image, configs, kind, name)
    current = image.configs.get((kind, name), {})
    after = {} if resource.replaces_all else dict(current)
    for change in resource.configs:
        value = _new_value(table, change, current.get(change.name))
        if value is None:
            after.pop(change.name, None)
        else:
            after[change.name] = value
    changed = [key for key in {**current, **after} if after.get(key) != current.get(key)]
    # What was set before is not checked again: releases differ in what they accept.
    wanted = {key: after[key] for key in changed if key in after}
    for key, value in wanted.items():
        try:
            _check_value(table, kind, key, value)
            if kind == GROUP_RESOURCE:
                _check_bounds(configs, key, value)
            elif kind == BROKER_RESOURCE and key in table and not name and table[key].change is Change.EACH:
                text = f"{key} is a per-broker config: specify a broker"
                raise KafkaError(ErrorCode.INVALID_REQUEST, text)
        except KafkaError as error:
            if kind == BROKER_RESOURCE or (kind == CLIENT_METRICS_RESOURCE and _is_of_request(table, key, value)):
                raise KafkaError(ErrorCode.INVALID_REQUEST, error.message) from None
            raise
    then = defaults.laid_over(table, after)
    if kind == BROKER_RESOURCE:
        _check_threads(changed, defaults.laid_over(table, current), then)
    if kind == BROKER_RESOURCE and elr_is_enabled(image, configs):
        removed = (MIN_ISR,) if resource.replaces_all and not name else ()  # it is there without having been set
        _check_min_isr(name, (*changed, *removed, *(change.name for change in resource.configs)), after)
    check_together(then)
    if kind == TOPIC_RESOURCE and name not in image.topics:
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"The topic '{name}' does not exist.")
    return tuple(config_record(kind, name, key, after.get(key)) for key in changed)


def _is_of_request(table: Table, name: str, value: str) -> bool:
    """Whether Kafka blames the request, and not the config, for what is wrong with a subscription."""
    return name not in table or (table[name].type is ConfigType.INT and table[name].is_number(value))


def _check_well_formed(resource: rpc.AlterConfigsResource) -> None:
    """Raise KafkaError(INVALID_REQUEST) for what is wrong whatever the configs mean."""
    times = Counter(change.name for change in resource.configs)
    problem = ""
    for change in resource.configs:
        if times[change.name] > 1:
            problem = f"{change.name} is changed more than once."
        elif change.operation != DELETE and not change.HasField("value"):
            problem = f"Null value not supported for : {change.name}"
        elif change.operation not in (SET, DELETE, APPEND, SUBTRACT):
            problem = f"Unknown operations type {change.operation}"
    if problem:
        raise KafkaError(ErrorCode.INVALID_REQUEST, problem)


def _resource_configs(image: MetadataImage, configs: Configs, kind: int, name: str) -> tuple[Table, Configs]:
    """Return what a resource may have, and what it falls back to. Raises KafkaError for a name that it cannot have."""
    if kind == BROKER_RESOURCE:
        if name and not any(str(broker) == name for broker in image.brokers):  # 01 is not what broker 1 looks for
            raise KafkaError(ErrorCode.BROKER_ID_NOT_REGISTERED, f"There is no broker {name}.")
        return DEFINITIONS, Configs({**configs.values, **image.broker_configs(None)}) if name else configs
    if kind not in _TABLES:
        raise KafkaError(ErrorCode.INVALID_REQUEST, f"Unknown resource type {kind}")
    table, what = _TABLES[kind]
    if not name:
        raise KafkaError(ErrorCode.INVALID_REQUEST, f"Default {what} resources are not allowed.")
    if kind == TOPIC_RESOURCE:
        check_topic_name(name)
        return table, topic_settings(image, configs, name, {})
    return table, configs


_TABLES: Mapping[int, tuple[Table, str]] = {
    TOPIC_RESOURCE: (TOPIC_DEFINITIONS, "topic"),
    GROUP_RESOURCE: (GROUP_DEFINITIONS, "group"),
    CLIENT_METRICS_RESOURCE: (CLIENT_METRICS_DEFINITIONS, "client metrics"),
}


def _new_value(table: Table, change: rpc.AlterConfig, current: str | None) -> str | None:
    """Return the value after an operation; None for back to the default."""
    if change.operation == DELETE:
        # Also of a name that is not in the table: kafka-reassign-partitions deletes throttles that were never set.
        return None
    if change.operation == SET:
        return change.value
    definition = table.get(change.name)
    # Kafka does not know the types of subscriptions' configs here.
    if definition is None or definition.type is not ConfigType.LIST or table is CLIENT_METRICS_DEFINITIONS:
        verb = "APPEND" if change.operation == APPEND else "SUBTRACT"
        raise KafkaError(ErrorCode.INVALID_CONFIG, f"Can't {verb} to key {change.name} because its type is not LIST.")
    parts = [part for part in (definition.default if current is None else current).split(",") if part]
    given = [part for part in change.value.split(",") if part]
    if change.operation == APPEND:
        parts += [part for part in given if part not in parts]
    else:
        parts = [part for part in parts if part not in given]
    return ",".join(parts)


def _check_min_isr(broker: str, names: Iterable[str], after: Mapping[str, str]) -> None:
    """Raise KafkaError(INVALID_CONFIG) when brokers would disagree on who is eligible (KIP-966)."""
    if MIN_ISR not in names:
        return
    if broker:
        text = f"Broker-level {MIN_ISR} cannot be altered while ELR is enabled."
        raise KafkaError(ErrorCode.INVALID_CONFIG, text)
    if MIN_ISR not in after:
        text = f"Cluster-level {MIN_ISR} cannot be removed while ELR is enabled."
        raise KafkaError(ErrorCode.INVALID_CONFIG, text)


def _check_value(table: Table, kind: int, name: str, value: str) -> None:
    if len(value.encode()) > STRING_BYTES_MAX:
        text = f"The value of {name} has more than {STRING_BYTES_MAX} bytes."
        raise KafkaError(ErrorCode.INVALID_CONFIG, text)
    if kind == BROKER_RESOURCE and name.startswith(_OF_LISTENERS):
        text = f"{name} cannot be updated dynamically: keys and certificates are loaded at startup"
        raise KafkaError(ErrorCode.INVALID_CONFIG, text)
    if kind == BROKER_RESOURCE and (name not in table or table[name].is_unchecked):
        return  # Kafka's brokers take any name, for the sake of classes that are added to them
    check_config(table, name, value, in_lab=False)
    if kind == BROKER_RESOURCE and not table[name].is_dynamic:
        raise KafkaError(ErrorCode.INVALID_CONFIG, f"{name} cannot be updated dynamically")


def _check_threads(changed: Iterable[str], now: Configs, then: Configs) -> None:
    """Raise KafkaError(INVALID_REQUEST) when a number of threads changes more than Kafka's may at once.

    Those that compact must have memory, too.
    """
    text = ""
    for name in changed:
        if name in DEFINITIONS and DEFINITIONS[name].special == "thread-count":
            old, new = now.integer(name), then.integer(name)
            if not max(old // 2, 1) <= new <= 2 * old:
                text = f"{name} cannot change from {old} to {new}: it can at most be halved or doubled"
    if not {*changed}.isdisjoint(_CLEANER):
        threads, memory = map(then.integer, _CLEANER)
        if memory <= threads * _CLEANER_BYTES_MIN:
            text = (
                f"{_CLEANER[1]} is {memory}, and must be more than {_CLEANER_BYTES_MIN} for each of {threads} threads"
            )
    if text:
        raise KafkaError(ErrorCode.INVALID_REQUEST, text)


def _check_bounds(configs: Configs, name: str, value: str) -> None:
    """Raise KafkaError(INVALID_CONFIG) when a group's config leaves what the brokers allow: `group.consumer.min.*`."""
    kind, _, rest = name.partition(".")
    for bound, is_broken in (("min", int.__lt__), ("max", int.__gt__)):
        limit = f"group.{kind}.{bound}.{rest}"
        if limit in DEFINITIONS and is_broken(int(value), configs.integer(limit)):
            most = "greater" if bound == "min" else "less"
            raise KafkaError(ErrorCode.INVALID_CONFIG, f"{name} must be {most} than or equal to {limit}")


def _consequences(image: MetadataImage, configs: Configs, records: Records) -> Records:
    """Return what changed configs mean for partitions at once.

    Unclean elections that are permitted now are held at their own interval (`elect_uncleanly`).
    """
    if not elr_is_enabled(image, configs):
        return ()
    topics: dict[str, None] = {}
    for record in records:
        if record.config.name == MIN_ISR:
            is_topic = record.config.resource_type == TOPIC_RESOURCE
            topics.update(dict.fromkeys((record.config.resource_name,) if is_topic else image.topics))
    return _clear_elr(image, topics)


def _clear_elr(image: MetadataImage, topics: Iterable[str]) -> Records:
    """Forget who left the ISR with every committed record: another `min.insync.replicas` means another committed.

    Where nobody leads it stays (departure): Kafka forgets there, too, who could lead without a loss.
    """
    return tuple(
        pb.MetadataRecord(
            partition_change=pb.PartitionChangeRecord(
                topic_id=partition.topic_id.bytes,
                partition_id=number,
                eligible_leader_replicas=pb.Replicas(),
            )
        )
        for topic in topics
        for number, partition in enumerate(image.topics[topic].partitions)
        if partition.has_leader and partition.eligible_leader_replicas
    )
