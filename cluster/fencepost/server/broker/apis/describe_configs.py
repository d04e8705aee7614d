"""DescribeConfigs (API 32), versions 0 to 4: effective configs and their sources.

By resource type:
- Topic: its overrides, or else the broker's synonym.
- Group or client metrics subscription: its overrides, or else the default.
- Broker: only this one; another ID gets INVALID_REQUEST. The empty name selects the dynamic cluster-wide defaults.
- Broker logger: the level of each logger (KIP-412).

A broker lists all of Kafka's configs, including those without effect here, whose documentation explains why. Passwords
are never returned. Synonyms are optional (KIP-226). Version 3 adds types and documentation (KIP-569).
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from enum import IntEnum
from functools import cache

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.config.configs import (
    CLIENT_METRICS_DEFINITIONS,
    DEFINITIONS,
    GROUP_DEFINITIONS,
    OWN_NAMES,
    TOPIC_DEFINITIONS,
    Configs,
    synonyms_of,
)
from fencepost.base.config.types import ConfigDefinition
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import check_topic_name
from fencepost.base.kafka_releases import REMOVED_CONFIGS_ARE_OVERLOOKED, is_at_least
from fencepost.protocol.long_work import LongWork
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.loggers import BROKER_LOGGER_RESOURCE, check_own_name, logger_levels
from fencepost.server.metadata import (
    BROKER_RESOURCE,
    CLIENT_METRICS_RESOURCE,
    GROUP_RESOURCE,
    TOPIC_RESOURCE,
    elr_is_enabled,
)


class ConfigSource(IntEnum):
    """The source of a value, numbered as in Kafka's `DescribeConfigsResponse.ConfigSource`."""

    TOPIC = 1
    DYNAMIC_BROKER = 2
    DYNAMIC_DEFAULT_BROKER = 3
    STATIC_BROKER = 4
    DEFAULT = 5
    DYNAMIC_BROKER_LOGGER = 6
    CLIENT_METRICS = 7
    GROUP = 8


Origin = tuple[str, str, ConfigSource]
"""A config's name, value and source."""


RESOURCES_PER_SLICE = 20
"""How many resources to describe before yielding to the event loop. Each takes about 0.3 ms."""


def handle(context: BrokerContext, version: int, message: Message) -> LongWork[Fields]:
    results: list[Fields] = []
    for resource in message.resources:
        results.append(_describe(context, version, resource, message))
        if len(results) % RESOURCES_PER_SLICE == 0:
            yield
    return {"results": results}


def _describe(context: BrokerContext, version: int, resource: Message, message: Message) -> Fields:
    named: dict[str, object] = {"resource_type": resource.resource_type, "resource_name": resource.resource_name}
    keys = resource.configuration_keys or ()  # null or empty: all
    try:
        entries = _entries_of(context, resource.resource_type, resource.resource_name, keys)
    except KafkaError as error:
        return {**named, "error_code": error.code, "error_message": error.message}
    chosen = [entry for entry in entries if not keys or entry["name"] in keys]
    for entry in chosen:
        if version == 0 and not is_at_least(context.as_release, "2.7"):  # later releases never set it
            entry["is_default"] = entry["config_source"] == ConfigSource.DEFAULT
        if not message.include_synonyms:
            entry["synonyms"] = ()
        if not getattr(message, "include_documentation", False):
            entry["documentation"] = None
    return {**named, "error_message": "", "configs": chosen}


def _entries_of(
    context: BrokerContext, resource_type: int, name: str, keys: Collection[str]
) -> list[dict[str, object]]:
    image, release = context.image(), context.configs.release
    if resource_type == TOPIC_RESOURCE:
        check_topic_name(name)
        if name not in image.topics:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        return topic_entries(context, image.topic_configs(name))
    if resource_type == BROKER_RESOURCE:
        if name:
            check_own_name(context, name, "broker")
            return _broker_entries(context, keys)
        definitions = _known(release)
        return [
            _entry(definitions[key], key, value, origins) if key in definitions else _unknown_entry(key, origins)
            for key, value in _cluster_defaults(context).items()
            for origins in [[(key, value, ConfigSource.DYNAMIC_DEFAULT_BROKER)]]
        ]
    if resource_type == BROKER_LOGGER_RESOURCE:
        if not name:
            raise KafkaError(ErrorCode.INVALID_REQUEST, "Broker id must not be empty")
        check_own_name(context, name, "broker")
        return [
            {"name": key, "value": level, "config_source": ConfigSource.DYNAMIC_BROKER_LOGGER, "synonyms": ()}
            for key, level in logger_levels().items()
        ]
    if resource_type == CLIENT_METRICS_RESOURCE:
        if not name:
            raise KafkaError(ErrorCode.INVALID_REQUEST, "Client metrics subscription name must not be empty")
        given = image.configs.get((CLIENT_METRICS_RESOURCE, name), {})
        return _own_entries(CLIENT_METRICS_DEFINITIONS, Configs({}), given, ConfigSource.CLIENT_METRICS)
    if resource_type == GROUP_RESOURCE and (table := GROUP_DEFINITIONS.in_release(release)):
        if not name:
            raise KafkaError(ErrorCode.INVALID_REQUEST, "Group name must not be empty")
        return _own_entries(table, context.configs, image.group_configs(name), ConfigSource.GROUP)
    raise KafkaError(ErrorCode.INVALID_REQUEST, f"Unsupported resource type: {resource_type}")


def topic_entries(context: BrokerContext, overrides: Mapping[str, str]) -> list[dict[str, object]]:
    """Return all configs of a topic with the given overrides."""
    defaults = context.replicas.configs
    if context.is_controller:  # it has no replicas that apply the dynamic configs
        image = context.image()
        defaults = Configs({**defaults.values, **image.broker_configs(None), **image.broker_configs(context.node_id)})
    effective = defaults.for_topic(overrides)
    entries = []
    definitions = TOPIC_DEFINITIONS.in_release(defaults.release)
    for name, definition in sorted(definitions.items()):
        if definition.is_hidden and name not in overrides:
            continue
        value = overrides.get(name, effective.text(definition.name))
        origins = [] if definition.is_topic_only else list(_broker_origins(context, definition.name))
        if name in overrides:
            origins.insert(0, (name, value, ConfigSource.TOPIC))
        entries.append(_entry(definition, name, value, origins))
    if REMOVED_CONFIGS_ARE_OVERLOOKED.applies_to(defaults.release):
        return entries
    unknown = [_unknown_entry(name, [(name, "", ConfigSource.TOPIC)]) for name in overrides if name not in definitions]
    return entries + [entry | {"read_only": False} for entry in unknown]


def _own_entries(
    table: Mapping[str, ConfigDefinition], brokers: Configs, given: Mapping[str, str], source: ConfigSource
) -> list[dict[str, object]]:
    """Return the configs of a resource type without broker synonyms. Unset values have the source DEFAULT."""
    entries = []
    for name, definition in sorted(table.items()):
        if definition.is_hidden and name not in given:
            continue
        value = given.get(name, brokers.values.get(definition.name, definition.default))
        origin = (name, value, source if name in given else ConfigSource.DEFAULT)
        has_synonym = name in given or source is ConfigSource.GROUP
        entries.append(_entry(definition, name, value, [origin] if has_synonym else []))
    return entries


def _broker_entries(context: BrokerContext, keys: Collection[str]) -> list[dict[str, object]]:
    entries = []
    definitions = _known(context.configs.release)
    for name, definition in sorted(definitions.items()):
        origins = list(_broker_origins(context, name))
        is_set = bool(origins) and origins[0][2] is not ConfigSource.DEFAULT
        is_listed = name in keys if name in OWN_NAMES else not definition.is_hidden
        if is_set or is_listed:
            value = origins[0][1] if origins else None
            is_read_only = definition.is_hidden or not definition.is_dynamic  # Kafka reports throttles as read-only too
            entries.append(_entry(definition, name, value, origins, is_read_only))
    image = context.image()
    given = {**context.configs.values, **image.broker_configs(None), **image.broker_configs(context.node_id)}
    unknown = [name for name in given if name not in definitions]
    return [*entries, *(_unknown_entry(name, list(_broker_origins(context, name))) for name in unknown)]


def _broker_origins(context: BrokerContext, config_name: str) -> Iterator[Origin]:
    """Yield the sources of a broker config, highest precedence first.

    Synonyms in other units, such as `log.retention.hours`, are included only where their precedence is lower.
    """
    image = context.image()
    layers = (
        (image.broker_configs(context.node_id), ConfigSource.DYNAMIC_BROKER),
        (_cluster_defaults(context), ConfigSource.DYNAMIC_DEFAULT_BROKER),
        ({**context.configs.values, **_identity_configs(context)}, ConfigSource.STATIC_BROKER),
        (_defaults(context.configs.release), ConfigSource.DEFAULT),
    )
    names = synonyms_of(config_name)
    is_reached = False
    for values, source in layers:
        for name in names:
            is_reached |= name == config_name and name in values
            if is_reached and name in values:
                yield name, values[name], source


@cache
def _known(release: str) -> Mapping[str, ConfigDefinition]:
    """Return the configs that a release's brokers define. Others are listed without their values."""
    return {
        name: definition for name, definition in DEFINITIONS.in_release(release).items() if not definition.is_unchecked
    }


@cache
def _defaults(release: str) -> Mapping[str, str]:
    return {name: definition.default for name, definition in _known(release).items() if definition.has_default}


def _cluster_defaults(context: BrokerContext) -> Mapping[str, str]:
    """Return the dynamic cluster-wide defaults.

    With ELR enabled, these always include `min.insync.replicas` (KIP-966), initially the static value.
    """
    image = context.image()
    if not elr_is_enabled(image, context.configs):
        return image.broker_configs(None)
    return {_MIN_ISR: context.configs.text(_MIN_ISR), **image.broker_configs(None)}


_MIN_ISR = "min.insync.replicas"


def _identity_configs(context: BrokerContext) -> Mapping[str, str]:
    """Return this broker's ID, log directory, listeners and rack under Kafka's config names."""
    own = context.image().brokers.get(context.node_id)
    directories = context.replicas.directories
    configs = {
        "node.id": str(context.node_id),
        "broker.id": str(context.node_id),
        "log.dirs": ",".join(map(directories.path_of, directories)),
    }
    if own is not None:
        if "listeners" not in context.configs.values:
            configs["listeners"] = configs["advertised.listeners"] = (
                f"PLAINTEXT://{host_and_port(own.kafka.host, own.kafka.port)}"
            )
        if own.rack:
            configs["broker.rack"] = own.rack
    return configs


def _unknown_entry(name: str, origins: list[Origin]) -> dict[str, object]:
    """Describe a config that this release does not define. Its value is hidden, because it may be a password."""
    return {
        "name": name,
        "value": None,
        "read_only": True,
        "config_source": origins[0][2],
        "is_sensitive": True,
        "synonyms": [{"name": key, "value": None, "source": source} for key, _, source in origins],
    }


def _entry(
    definition: ConfigDefinition, name: str, value: str | None, origins: list[Origin], read_only: bool = False
) -> dict[str, object]:
    is_sensitive = definition.is_sensitive
    return {
        "name": name,
        "value": None if is_sensitive else value,
        "read_only": read_only,
        "config_source": origins[0][2] if origins else ConfigSource.DEFAULT,
        "is_sensitive": is_sensitive,
        "synonyms": [
            {"name": key, "value": None if is_sensitive else text, "source": source} for key, text, source in origins
        ],
        "config_type": definition.type.value,
        "documentation": definition.documentation,
    }
