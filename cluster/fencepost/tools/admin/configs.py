"""Requests and output of the `configs` command (`kafka.admin.ConfigCommand`)."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from fencepost.base.config.releases import config_release
from fencepost.base.errors import ErrorCode
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.kafka_releases import AS_VERSION_CONFIG, ZOOKEEPER_COMPATIBILITY
from fencepost.protocol.wire import ApiKey, Fields
from fencepost.tools.client.protocol_client import ProtocolClient, check_result
from fencepost.tools.errors import failure, usage

ERROR_PREFIX = "Error while executing config command"

BROKER_DEFAULTS = ""
"""The resource name of the cluster-wide broker defaults."""


_RESOURCE_TYPES = {"topics": 2, "brokers": 4, "groups": 32}
_SET, _DELETE = 0, 1

DEFAULT_SOURCE = 5
"""The source of a config that has Kafka's default value."""

# A comma inside brackets does not end a config: add-config=name=[one,two],other=value.
_COMMA = re.compile(r",(?=[^\]]*(?:\[|$))")
_NAME = re.compile(r"[a-zA-Z0-9._-]*")

_SOURCES = {  # ConfigEntry.ConfigSource, by the numbers of the protocol
    0: "UNKNOWN",
    1: "DYNAMIC_TOPIC_CONFIG",
    2: "DYNAMIC_BROKER_CONFIG",
    3: "DYNAMIC_DEFAULT_BROKER_CONFIG",
    4: "STATIC_BROKER_CONFIG",
    5: "DEFAULT_CONFIG",
    6: "DYNAMIC_BROKER_LOGGER_CONFIG",
    7: "DYNAMIC_CLIENT_METRICS_CONFIG",
    8: "DYNAMIC_GROUP_CONFIG",
}


@dataclass(frozen=True, slots=True)
class Entity:
    """A config resource: its type (`topics`, `brokers` or `groups`) and name."""

    type: str
    name: str

    @property
    def dynamic_source(self) -> int:
        """The source of the configs that were set on this entity itself."""
        if self.type == "brokers":
            return 3 if self.name == BROKER_DEFAULTS else 2
        return {"topics": 1, "groups": 8}[self.type]

    @property
    def text(self) -> str:
        """The entity's name in the output of Kafka's tool."""
        if self.name == BROKER_DEFAULTS:
            return "all brokers"
        return f"{self.type[:-1]} {self.name}"


@dataclass(frozen=True, slots=True)
class ConfigEntry:
    """One config of an entity; `synonyms` are (source, name, value), the one in effect first."""

    name: str
    value: str | None
    source: int
    is_sensitive: bool = False
    synonyms: tuple[tuple[int, str, str | None], ...] = ()


def parse_added(text: str) -> dict[str, str]:
    """Read `--add-config name=value,name=[value,value]`. Raises LabError (usage)."""
    added = {}
    for pair in _COMMA.split(text):
        name, equals, value = (part.strip() for part in pair.partition("="))
        if not equals:
            raise usage(
                'Invalid entity config: all configs to be added must be in the format "key=val".', f"Correct {pair!r}."
            )
        if not _NAME.fullmatch(name):
            raise usage(f"Invalid character found for config key: {name}", "Use only letters, digits, dots and dashes.")
        added[name] = value.replace("[", "").replace("]", "")
    return added


def rejection_remedy(entity: Entity) -> str:
    """Return the remedy for a rejected config change."""
    if entity.name == BROKER_DEFAULTS:
        shows = "`fencepost configs --describe --all --entity-type brokers` shows all configs"
    else:
        shows = f"`fencepost configs --describe --all --{entity.text}` shows its configs"
    if entity.type == "brokers":
        return f"{shows}. Set read-only configs with `fencepost up --config KEY=VALUE [--name NAME]`."
    return f"{shows}."


def describe_entity(entity: Entity, settings: Sequence[ConfigEntry], *, show_all: bool) -> list[str]:
    """Return the output lines for an entity's dynamic configs, or with `show_all` for all of its configs."""
    if entity.name == BROKER_DEFAULTS:
        lines = [f"Default configs for {entity.type} in the cluster are:"]
    else:
        lines = [f"{'All' if show_all else 'Dynamic'} configs for {entity.text} are:"]
    for setting in sorted(settings, key=lambda setting: setting.name):
        if show_all or setting.source == entity.dynamic_source:
            synonyms = ", ".join(
                f"{_SOURCES[source]}:{name}={_text(value)}" for source, name, value in setting.synonyms
            )
            sensitive = "true" if setting.is_sensitive else "false"
            lines.append(f"  {setting.name}={_text(setting.value)} sensitive={sensitive} synonyms={{{synonyms}}}")
    return lines


def _text(value: str | None) -> str:
    return "null" if value is None else value


class ConfigCalls:
    """Blocking config requests. All methods raise LabError."""

    def __init__(self, client: ProtocolClient, error_prefix: str = ERROR_PREFIX) -> None:
        self._client = client
        self._error_prefix = error_prefix

    def names(self, entity_type: str) -> list[str]:
        """Return all entities of a type."""
        if entity_type == "topics":
            return self._client.topics()
        if entity_type == "groups":
            return self._groups()
        return [*(str(node.node_id) for node in self._client.nodes()), BROKER_DEFAULTS]

    def settings(self, entity: Entity) -> list[ConfigEntry]:
        """Return all configs of an entity, including defaults."""
        request = {"resources": (_resource(entity, configuration_keys=None),), "include_synonyms": True}
        (result,) = self._send(entity, ApiKey.DESCRIBE_CONFIGS, request).results
        check_result(result, self._error_prefix)
        return [
            ConfigEntry(
                entry.name,
                entry.value,
                entry.config_source,
                entry.is_sensitive,
                tuple((synonym.source, synonym.name, synonym.value) for synonym in entry.synonyms),
            )
            for entry in result.configs
        ]

    def alter(self, entity: Entity, added: Mapping[str, str], deleted: Sequence[str]) -> None:
        """Set and delete configs. Deleting a config that is not set is an error."""
        if deleted:
            settings = self.settings(entity)
            present = [setting.name for setting in settings if setting.source == entity.dynamic_source]
            invalid = [name for name in deleted if name not in present]
            if invalid:
                raise failure(
                    f"{self._error_prefix}: Invalid config(s): {','.join(invalid)}",
                    f"Set on {entity.text}: {', '.join(sorted(present)) or 'nothing'}.",
                )
        changes = [{"name": name, "config_operation": _SET, "value": value} for name, value in added.items()]
        changes += [{"name": name, "config_operation": _DELETE, "value": None} for name in deleted]
        request = {"resources": (_resource(entity, configs=changes),), "validate_only": False}
        (result,) = self._send(entity, ApiKey.INCREMENTAL_ALTER_CONFIGS, request).responses
        is_invalid = result.error_code in (ErrorCode.INVALID_CONFIG, ErrorCode.INVALID_REQUEST)
        check_result(result, self._error_prefix, rejection_remedy(entity) if is_invalid else None)

    def fencepost_release(self) -> str:
        """Return the release that a node imitates. It is empty on Apache Kafka, and if this user may not ask."""
        keys = (VERSION_CONFIG, AS_VERSION_CONFIG, ZOOKEEPER_COMPATIBILITY)
        # Whichever node gets the request describes itself, and returns an error for each of the others.
        nodes = [Entity("brokers", str(node.node_id)) for node in self._client.nodes()]
        request = {"resources": [_resource(node, configuration_keys=keys) for node in nodes], "include_synonyms": False}
        results = self._client.send(ApiKey.DESCRIBE_CONFIGS, request).results
        values = {entry.name: entry.value for result in results for entry in result.configs}
        return config_release(values) if values else ""

    def _groups(self) -> list[str]:
        """Return the groups that exist, and those that only have configs if the cluster lists them for this user."""
        names: set[str] = set()
        for response in self._client.send_to_all(ApiKey.LIST_GROUPS, {"states_filter": (), "types_filter": ()}):
            check_result(response, self._error_prefix)
            names |= {group.group_id for group in response.groups}
        if self._client.serves(ApiKey.LIST_CONFIG_RESOURCES):
            kind = _RESOURCE_TYPES["groups"]
            response = self._client.send(ApiKey.LIST_CONFIG_RESOURCES, {"resource_types": (kind,)})
            if response.error_code != ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
                check_result(response, self._error_prefix)
                listed = response.config_resources  # version 0 has only client metrics, without a type
                names |= {
                    resource.resource_name for resource in listed if getattr(resource, "resource_type", None) == kind
                }
        return sorted(names)

    def _send(self, entity: Entity, api_key: int, request: Fields) -> Any:
        """Send a request about one broker to that broker, which alone knows its static configs."""
        is_for_active_controller = self._client.uses_controllers and api_key != ApiKey.DESCRIBE_CONFIGS
        if entity.type != "brokers" or entity.name == BROKER_DEFAULTS or is_for_active_controller:
            return self._client.send(api_key, request)
        for node in self._client.nodes():
            if node.node_id == int(entity.name):
                return self._client.send_to(node, api_key, request)
        if self._client.uses_controllers:
            remedy = "Only a broker can describe its own configs, so use --bootstrap-server."
            raise failure(f"{self._error_prefix}: there is no controller {entity.name}", remedy)
        raise failure(
            f"{self._error_prefix}: there is no live broker {entity.name}",
            "`fencepost ps [--name NAME]` shows the brokers.",
        )


def _resource(entity: Entity, **fields: Any) -> Fields:
    return {"resource_type": _RESOURCE_TYPES[entity.type], "resource_name": entity.name, **fields}
