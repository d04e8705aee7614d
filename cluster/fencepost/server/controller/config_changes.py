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
    check_requested_config,
    check_together,
)
from fencepost.base.config.releases import REMOVED_IN, ConfigTable, is_removed
from fencepost.base.config.types import ConfigType, UpdateMode
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import check_topic_name
from fencepost.base.kafka_releases import REMOVED_CONFIGS_ARE_OVERLOOKED
from fencepost.base.limits import STRING_BYTES_MAX
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.controller.decision import ControllerResult, topic_settings, validating_release
from fencepost.server.controller.leadership import Records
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

_LISTENER_PREFIXES = ("listener.name.", "ssl.key", "ssl.truststore.")
"""Prefixes of the configs that Kafka updates only per listener."""

_CLEANER = ("log.cleaner.threads", "log.cleaner.dedupe.buffer.size")
_CLEANER_BYTES_MIN = 1 << 20


def alter_configs(
    image: MetadataImage, configs: Configs, request: rpc.IncrementalAlterConfigsRequest
) -> ControllerResult[rpc.IncrementalAlterConfigsReply]:
    """Alter configs. The changes to one resource are applied atomically."""
    changes: list[pb.MetadataRecord] = []
    results = []
    keys = [(resource.resource_type, resource.resource_name) for resource in request.resources]
    counts = Counter(keys)
    for resource, key in zip(request.resources, keys, strict=True):
        result = rpc.AlterConfigsResult(resource_type=key[0], resource_name=key[1])
        try:
            if counts[key] > 1:
                raise KafkaError(ErrorCode.INVALID_REQUEST, "Each resource must appear at most once.")
            changes += _alter_resource(image, configs, resource)
        except KafkaError as error:
            result.error_code, result.error_message = error.code, error.message
        results.append(result)
    records = tuple(changes)
    if records:
        records += _partition_changes(image, configs, records)
    reply = rpc.IncrementalAlterConfigsReply(resources=results)
    return ControllerResult(() if request.validate_only else records, reply)


def _alter_resource(image: MetadataImage, configs: Configs, resource: rpc.AlterConfigsResource) -> Records:
    kind, name = resource.resource_type, resource.resource_name
    _check_well_formed(resource)
    release = validating_release(image, configs)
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
    # Existing values are not validated again, because an earlier release may have had different rules.
    new_values = {key: after[key] for key in changed if key in after}
    for key, value in new_values.items():
        try:
            _check_value(table, kind, key, value, release)
            if kind == GROUP_RESOURCE:
                _check_bounds(configs, key, value)
            elif not name and key in table.in_release(release) and table[key].change is UpdateMode.EACH:
                text = f"{key} is a per-broker config: specify a broker"
                raise KafkaError(ErrorCode.INVALID_REQUEST, text)
        except KafkaError as error:
            if kind == BROKER_RESOURCE or (kind == CLIENT_METRICS_RESOURCE and _is_request_error(table, key, value)):
                raise KafkaError(ErrorCode.INVALID_REQUEST, error.message) from None
            raise
    if kind == TOPIC_RESOURCE:
        _check_none_removed(after, release)
    updated = defaults.with_overrides(table, after)
    if kind == BROKER_RESOURCE:
        _check_threads(changed, defaults.with_overrides(table, current), updated)
    if kind == BROKER_RESOURCE and elr_is_enabled(image, configs):
        removed = (MIN_ISR,) if resource.replaces_all and not name else ()  # the cluster default exists implicitly
        _check_min_isr(name, (*changed, *removed, *(change.name for change in resource.configs)), after)
    check_together(updated)
    if kind == TOPIC_RESOURCE and name not in image.topics:
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"The topic '{name}' does not exist.")
    if kind == BROKER_RESOURCE and MIN_ISR not in changed:
        # Kafka also records a broker config that keeps its value. This one then clears the ELRs.
        changed += [change.name for change in resource.configs if change.name == MIN_ISR]
    return tuple(config_record(kind, name, key, after.get(key)) for key in changed)


def _check_none_removed(names: Iterable[str], release: str) -> None:
    """Raise KafkaError(INVALID_CONFIG) if a topic keeps a config that an upgrade removed."""
    for name in names:
        if is_removed(name, release) and not REMOVED_CONFIGS_ARE_OVERLOOKED.applies_to(release):
            text = f"the topic still has {name}, which Kafka {REMOVED_IN[name]} removed; delete that config first"
            raise KafkaError(ErrorCode.INVALID_CONFIG, text)


def _is_request_error(table: ConfigTable, name: str, value: str) -> bool:
    """Whether Kafka reports this invalid subscription config as INVALID_REQUEST rather than INVALID_CONFIG."""
    return name not in table or (table[name].type is ConfigType.INT and table[name].is_number(value))


def _check_well_formed(resource: rpc.AlterConfigsResource) -> None:
    """Raise KafkaError(INVALID_REQUEST) for duplicate keys, null values and unknown operations."""
    counts = Counter(change.name for change in resource.configs)
    problem = ""
    for change in resource.configs:
        if counts[change.name] > 1:
            problem = f"{change.name} is changed more than once."
        elif change.operation != DELETE and not change.HasField("value"):
            problem = f"Null value not supported for : {change.name}"
        elif change.operation not in (SET, DELETE, APPEND, SUBTRACT):
            problem = f"Unknown operations type {change.operation}"
    if problem:
        raise KafkaError(ErrorCode.INVALID_REQUEST, problem)


def _resource_configs(image: MetadataImage, configs: Configs, kind: int, name: str) -> tuple[ConfigTable, Configs]:
    """Return a resource's config definitions and defaults. Raises KafkaError for an invalid resource."""
    if kind == BROKER_RESOURCE:
        controllers = [voter.partition("@")[0] for voter in configs.text("controller.quorum.voters").split(",")]
        if name and name not in (*map(str, image.brokers), *controllers):  # as text: broker 1 would not read "01"
            raise KafkaError(ErrorCode.BROKER_ID_NOT_REGISTERED, f"There is no broker or controller {name}.")
        return DEFINITIONS, Configs({**configs.values, **image.broker_configs(None)}) if name else configs
    if kind not in _TABLES:
        raise KafkaError(ErrorCode.INVALID_REQUEST, f"Unknown resource type {kind}")
    table, description = _TABLES[kind]
    if not table.in_release(release := validating_release(image, configs)):
        text = f"Unknown resource type {kind}: Kafka {release} has no {description} configs"
        raise KafkaError(ErrorCode.INVALID_REQUEST, text)
    if not name:
        raise KafkaError(ErrorCode.INVALID_REQUEST, f"Default {description} resources are not allowed.")
    if kind == TOPIC_RESOURCE:
        check_topic_name(name)
        return table, topic_settings(image, configs, name, {})
    return table, configs


_TABLES: Mapping[int, tuple[ConfigTable, str]] = {
    TOPIC_RESOURCE: (TOPIC_DEFINITIONS, "topic"),
    GROUP_RESOURCE: (GROUP_DEFINITIONS, "group"),
    CLIENT_METRICS_RESOURCE: (CLIENT_METRICS_DEFINITIONS, "client metrics"),
}


def _new_value(table: ConfigTable, change: rpc.AlterConfig, current: str | None) -> str | None:
    """Return the value after an operation. None restores the default."""
    if change.operation == DELETE:
        # Unknown names are allowed too: kafka-reassign-partitions deletes throttles that were never set.
        return None
    if change.operation == SET:
        return change.value
    definition = table.get(change.name)
    # Kafka does not look up the types of client metrics configs here.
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
    """Raise KafkaError(INVALID_CONFIG) if brokers could disagree on `min.insync.replicas` under ELR (KIP-966)."""
    if MIN_ISR not in names:
        return
    if broker:
        text = f"Broker-level {MIN_ISR} cannot be altered while ELR is enabled."
        raise KafkaError(ErrorCode.INVALID_CONFIG, text)
    if MIN_ISR not in after:
        text = f"Cluster-level {MIN_ISR} cannot be removed while ELR is enabled."
        raise KafkaError(ErrorCode.INVALID_CONFIG, text)


def _check_value(table: ConfigTable, kind: int, name: str, value: str, release: str) -> None:
    if len(value.encode()) > STRING_BYTES_MAX:
        text = f"The value of {name} has more than {STRING_BYTES_MAX} bytes."
        raise KafkaError(ErrorCode.INVALID_CONFIG, text)
    if kind == BROKER_RESOURCE and name.startswith(_LISTENER_PREFIXES):
        text = f"{name} cannot be updated dynamically: keys and certificates are loaded at startup"
        raise KafkaError(ErrorCode.INVALID_CONFIG, text)
    known = table.in_release(release)
    if kind == BROKER_RESOURCE and (name not in known or known[name].is_unchecked):
        return  # Kafka accepts unknown broker configs, which plugins may read
    check_requested_config(table, name, value, release)
    if kind == BROKER_RESOURCE and not known[name].is_dynamic:
        raise KafkaError(ErrorCode.INVALID_CONFIG, f"{name} cannot be updated dynamically")


def _check_threads(changed: Iterable[str], current: Configs, updated: Configs) -> None:
    """Raise KafkaError(INVALID_REQUEST) if a thread count is more than doubled or halved, as Kafka does.

    Each log cleaner thread must also have enough dedupe buffer.
    """
    text = ""
    for name in changed:
        if name in DEFINITIONS and DEFINITIONS[name].special == "thread-count":
            old, new = current.integer(name), updated.integer(name)
            if not max(old // 2, 1) <= new <= 2 * old:
                text = f"{name} cannot change from {old} to {new}: it can at most be halved or doubled"
    if not {*changed}.isdisjoint(_CLEANER):
        threads, memory = map(updated.integer, _CLEANER)
        if memory <= threads * _CLEANER_BYTES_MIN:
            text = (
                f"{_CLEANER[1]} is {memory}, and must be more than {_CLEANER_BYTES_MIN} for each of {threads} threads"
            )
    if text:
        raise KafkaError(ErrorCode.INVALID_REQUEST, text)


def _check_bounds(configs: Configs, name: str, value: str) -> None:
    """Raise KafkaError(INVALID_CONFIG) if a group config is outside the broker's bounds (`group.consumer.min.*`)."""
    kind, _, rest = name.partition(".")
    for bound, violates in (("min", int.__lt__), ("max", int.__gt__)):
        limit = f"group.{kind}.{bound}.{rest}"
        if limit in DEFINITIONS and violates(int(value), configs.integer(limit)):
            comparison = "greater" if bound == "min" else "less"
            raise KafkaError(ErrorCode.INVALID_CONFIG, f"{name} must be {comparison} than or equal to {limit}")


def _partition_changes(image: MetadataImage, configs: Configs, records: Records) -> Records:
    """Return the partition changes that follow immediately from changed configs.

    Newly enabled unclean elections run later, at their own interval (`elect_unclean_leaders`).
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
    """Clear the ELR, which is valid only for the `min.insync.replicas` that it was built under.

    As in Kafka, a leaderless partition also loses its last known leader, and then needs an unclean election.
    """
    return tuple(
        pb.MetadataRecord(
            partition_change=pb.PartitionChangeRecord(
                topic_id=partition.topic_id.bytes,
                partition_id=number,
                eligible_leader_replicas=pb.Replicas(),
                last_known_elr=pb.Replicas(),
            )
        )
        for topic in topics
        for number, partition in enumerate(image.topics[topic].partitions)
        if partition.eligible_leader_replicas or partition.last_known_elr
    )
