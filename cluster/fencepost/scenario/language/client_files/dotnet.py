"""The properties of Confluent.Kafka's `ProducerConfig` and `ConsumerConfig`, which .NET binds to `appsettings.json`.

A property is one of librdkafka's names in Pascal case. .NET ignores the case of keys and of enum values, accepts an
enum's number, and binds an empty string as null.
"""

from __future__ import annotations

from functools import partial

from fencepost.scenario.language.client_files.entries import EntryReader
from fencepost.scenario.language.client_files.names import TRANSACTIONAL_ID, letters
from fencepost.scenario.language.keys.librdkafka_configs import PROPERTIES

_CHOSEN_ALIASES = ("max.in.flight", "message.send.max.retries")
"""The settings whose property is not named after their usual name."""

_WITHOUT_PROPERTY = {
    *("auto.commit.enable", "builtin.features", "client.software.name", "client.software.version"),
    *("consume.callback.max.messages", "delivery.report.only.error", "enabled_events", "log_level"),
    *("offset.store.method", "offset.store.path", "offset.store.sync.interval.ms", "produce.offset.report"),
    *("queuing.strategy", "reconnect.backoff.jitter.ms", "socket.blocking.max.ms", "topic.metadata.refresh.fast.cnt"),
}
_NAMES = {each.names[0]: each.names[0] for each in PROPERTIES.values() if each.names[0] not in _WITHOUT_PROPERTY}
_NAMES |= {PROPERTIES[alias].names[0]: alias for alias in _CHOSEN_ALIASES}
_NAMES |= {"acks": "acks", TRANSACTIONAL_ID: TRANSACTIONAL_ID}
_BY_PROPERTY = {letters(name): name for name in _NAMES.values()}

_ENUMS: dict[str, dict[str, str]] = {
    "acks": {"None": "0", "Leader": "1", "All": "all"},
    "auto.offset.reset": {"Latest": "latest", "Earliest": "earliest", "Error": "error"},
    "broker.address.family": {"Any": "any", "V4": "v4", "V6": "v6"},
    "client.dns.lookup": {
        "UseAllDnsIps": "use_all_dns_ips",
        "ResolveCanonicalBootstrapServersOnly": "resolve_canonical_bootstrap_servers_only",
    },
    "compression.type": {"None": "none", "Gzip": "gzip", "Snappy": "snappy", "Lz4": "lz4", "Zstd": "zstd"},
    "group.protocol": {"Classic": "classic", "Consumer": "consumer"},
    "isolation.level": {"ReadUncommitted": "read_uncommitted", "ReadCommitted": "read_committed"},
    "metadata.recovery.strategy": {"None": "none", "Rebootstrap": "rebootstrap"},
    "partition.assignment.strategy": {
        "Range": "range",
        "RoundRobin": "roundrobin",
        "CooperativeSticky": "cooperative-sticky",
    },
    "partitioner": {
        "Random": "random",
        "Consistent": "consistent",
        "ConsistentRandom": "consistent_random",
        "Murmur2": "murmur2",
        "Murmur2Random": "murmur2_random",
    },
}
"""The members of each enum in the order of their numbers, with librdkafka's values. `Acks.All` is -1."""


def setting_of(key: str) -> str | None:
    """Return librdkafka's name for a property, or None if the key is none."""
    return _BY_PROPERTY.get(key.lower())


def add_property(reader: EntryReader, key: str, value: str | None) -> None:
    """Add an entry that may be a property."""
    if key.lower() == "groupid":
        reader.add_group(value)
    elif (name := setting_of(key)) is not None:
        reader.add_setting(name, key, value, partial(_library_value, name))
    else:
        reader.add_named(key, value)


def _library_value(name: str, value: str) -> str | None:
    members = _ENUMS.get(name, {})
    values = {member.lower(): own for member, own in members.items()}
    if name != "acks":
        values |= {str(number): own for number, own in enumerate(members.values())}
    values |= {"true": "true", "false": "false"}
    return values.get(value.lower(), value) or None


def as_property(name: str, value: str) -> tuple[str, str]:
    """Return the property for a setting, and its form of a value."""
    own = _NAMES.get(PROPERTIES[name].names[0] if name in PROPERTIES else name, name)
    members = {library_value: member for member, library_value in _ENUMS.get(own, {}).items()}
    return "".join(part.capitalize() for part in own.split(".")), members.get(value, value)
