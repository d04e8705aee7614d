"""Requests and output of the `configs` command (`kafka.admin.ConfigCommand`).

Cluster-wide broker defaults use the protocol client, because librdkafka rejects their empty resource name.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import ApiKey
from fencepost.tools.client.protocol_client import ProtocolClient, check
from fencepost.tools.errors import failure, kafka_errors, usage

if TYPE_CHECKING:
    from confluent_kafka.admin import AdminClient

DOING = "Error while executing config command"

BROKER_DEFAULTS = ""
"""The resource name of the cluster-wide broker defaults."""


_BROKER_RESOURCE = 4
_SET, _DELETE = 0, 1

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
class Setting:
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
        return f"{shows}. Set read-only configs with `fencepost up --config`."
    return f"{shows}."


def describe_entity(entity: Entity, settings: Sequence[Setting], *, show_all: bool) -> list[str]:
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


def _synonyms(entry: Any) -> tuple[tuple[int, str, str | None], ...]:
    """Return a config's synonyms. librdkafka keeps only one per name, which is not always the one in effect."""
    kept = tuple((int(each.source), each.name, each.value) for each in entry.synonyms.values())
    if not kept or any(source == int(entry.source) for source, _, _ in kept):
        return kept
    return ((int(entry.source), entry.name, entry.value), *kept)


def _text(value: str | None) -> str:
    return "null" if value is None else value


class ConfigCalls:
    """Blocking config requests that time out after `timeout_ms`. All methods raise LabError."""

    def __init__(self, admin: AdminClient, client: ProtocolClient, timeout_ms: int) -> None:
        self._admin = admin
        self._client = client
        self._timeout_s = timeout_ms / 1000

    def names(self, entity_type: str) -> list[str]:
        """Return all entities of a type."""
        with kafka_errors(DOING):
            cluster = self._admin.list_topics(timeout=self._timeout_s)
        if entity_type == "topics":
            return sorted(cluster.topics)
        return [*(str(broker) for broker in sorted(cluster.brokers)), BROKER_DEFAULTS]

    def settings(self, entity: Entity) -> list[Setting]:
        """Return all configs of an entity, including defaults."""
        if entity.name == BROKER_DEFAULTS:
            return self._broker_defaults()
        resource = self._resource(entity)
        with kafka_errors(DOING):
            described = self._admin.describe_configs([resource], request_timeout=self._timeout_s)
            entries = described[resource].result()
        return [
            Setting(
                entry.name,
                entry.value,
                int(entry.source),
                bool(entry.is_sensitive),
                _synonyms(entry),
            )
            for entry in entries.values()
        ]

    def alter(self, entity: Entity, added: Mapping[str, str], deleted: Sequence[str]) -> None:
        """Set and delete configs. Deleting a config that is not set is an error."""
        from confluent_kafka.admin import AlterConfigOpType, ConfigEntry

        if deleted:
            settings = self.settings(entity)
            present = [each.name for each in settings if each.source == entity.dynamic_source]
            invalid = [name for name in deleted if name not in present]
            if invalid:
                raise failure(
                    f"{DOING}: Invalid config(s): {','.join(invalid)}",
                    f"Set on {entity.text}: {', '.join(sorted(present)) or 'nothing'}.",
                )
        if entity.name == BROKER_DEFAULTS:
            self._alter_broker_defaults(entity, added, deleted)
            return
        resource: Any = self._resource(entity)
        for name, value in added.items():
            entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
            resource.add_incremental_config(entry)
        for name in deleted:
            entry = ConfigEntry(name, None, incremental_operation=AlterConfigOpType.DELETE)
            resource.add_incremental_config(entry)
        with kafka_errors(DOING, {"INVALID_CONFIG": rejection_remedy(entity)}):
            futures = self._admin.incremental_alter_configs([resource], request_timeout=self._timeout_s)
            futures[resource].result()

    def _broker_defaults(self) -> list[Setting]:
        resource = {"resource_type": _BROKER_RESOURCE, "resource_name": BROKER_DEFAULTS, "configuration_keys": None}
        response = self._client.send(ApiKey.DESCRIBE_CONFIGS, {"resources": (resource,), "include_synonyms": True})
        (found,) = response.results
        check(found.error_code, found.error_message, DOING)
        return [
            Setting(
                entry.name,
                entry.value,
                entry.config_source,
                entry.is_sensitive,
                tuple((each.source, each.name, each.value) for each in entry.synonyms),
            )
            for entry in found.configs
        ]

    def _alter_broker_defaults(self, entity: Entity, added: Mapping[str, str], deleted: Sequence[str]) -> None:
        changes = [{"name": name, "config_operation": _SET, "value": value} for name, value in added.items()]
        changes += [{"name": name, "config_operation": _DELETE, "value": None} for name in deleted]
        resource = {"resource_type": _BROKER_RESOURCE, "resource_name": BROKER_DEFAULTS, "configs": changes}
        response = self._client.send(
            ApiKey.INCREMENTAL_ALTER_CONFIGS, {"resources": (resource,), "validate_only": False}
        )
        (outcome,) = response.responses
        if outcome.error_code != ErrorCode.NONE:
            raise failure(f"{DOING}: {outcome.error_message}", rejection_remedy(entity))

    def _resource(self, entity: Entity) -> Any:
        from confluent_kafka.admin import ConfigResource

        kinds = {"topics": "TOPIC", "brokers": "BROKER", "groups": "GROUP"}
        return ConfigResource(ConfigResource.Type[kinds[entity.type]], entity.name)
