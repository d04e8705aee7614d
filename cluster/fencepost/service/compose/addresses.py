"""Recognize the brokers and schema registries of a Compose project, and read the addresses at which they listen."""

from __future__ import annotations

import re

from fencepost.base.addresses import host_of
from fencepost.scenario.language.document import Document

LOCAL_HOSTS = ("localhost", "127.0.0.1")

_KAFKA_IMAGE = re.compile(r"(^|/)(kafka|kafka-native|cp-kafka|cp-server|confluent-local|redpanda|fencepost)([:@]|$)")
_ZOOKEEPER_IMAGE = re.compile(r"(^|/)(cp-)?zookeeper([:@]|$)")
_REGISTRY_IMAGE = re.compile(r"(^|/)(cp-)?schema-registry([:@]|$)")
_ADDRESS = re.compile(r"(?:([\w-]+)://)?((?:\[[^\]\s]*\]|[\w.-]*):(\d+))")
_REGISTRY_PORT = 8081


def is_kafka(service: Document) -> bool:
    """Whether a service is a broker, or a job that runs Kafka's tools."""
    variables = service.get("environment", ())
    return (
        bool(_KAFKA_IMAGE.search(service.get("image", "")))
        or bool(_flag(service, "advertise-kafka-addr"))
        or any(re.fullmatch(r"KAFKA_(CFG_)?(ADVERTISED_LISTENERS|PROCESS_ROLES)", name) for name in variables)
    )


def is_zookeeper(service: Document) -> bool:
    """Whether a service runs a ZooKeeper image."""
    return bool(_ZOOKEEPER_IMAGE.search(service.get("image", "")))


def is_registry(service: Document) -> bool:
    """Whether a service runs a schema registry's image."""
    return bool(_REGISTRY_IMAGE.search(service.get("image", "")))


def kafka_addresses(service: Document) -> list[tuple[str, int]]:
    """Return the hosts and ports that a broker gives to clients in other containers, or else those that it binds."""
    advertised = _variables(service, r".*ADVERTISED_LISTENERS") + _flag(service, "advertise-kafka-addr")
    bound = _variables(service, r"KAFKA_(CFG_)?LISTENERS") + _flag(service, "kafka-addr")
    controllers = ",".join(_variables(service, r"KAFKA_(CFG_)?CONTROLLER_LISTENER_NAMES")).split(",")
    return _addresses(advertised, controllers) or _addresses(bound, controllers)


def registry_addresses(service: Document) -> list[tuple[str, int]]:
    """Return the hosts and ports of a service's schema registry, if it has one. A Redpanda broker has one built in."""
    addresses = _addresses(_variables(service, r".*REGISTRY_LISTENERS") + _flag(service, "schema-registry-addr"), [])
    is_redpanda = bool(re.search(r"\bredpanda start\b", _command(service)) or _flag(service, "advertise-kafka-addr"))
    return addresses or ([("", _REGISTRY_PORT)] if is_redpanda or is_registry(service) else [])


def _addresses(texts: list[str], skipped_names: list[str]) -> list[tuple[str, int]]:
    listeners = _ADDRESS.findall(" ".join(texts))
    addresses = [(host_of(text), int(port)) for name, text, port in listeners if not name or name not in skipped_names]
    return [address for address in addresses if address[0] not in (*LOCAL_HOSTS, "::1")] or addresses


def _variables(service: Document, pattern: str) -> list[str]:
    return [value for name, value in service.get("environment", {}).items() if value and re.fullmatch(pattern, name)]


def _flag(service: Document, name: str) -> list[str]:
    return re.findall(rf"--{name}[\s=]+(\S+)", _command(service))


def _command(service: Document) -> str:
    return " ".join([*(service.get("entrypoint") or ()), *(service.get("command") or ())])
