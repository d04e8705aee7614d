"""The cluster and client configs that determine which guarantees apply.

Their JSON form is the line of type `setting` in a history file.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from fencepost.base.config.configs import Configs

ACKS = ("0", "1", "all")
CLEANUP_POLICIES = ("delete", "compact", "compact,delete", "delete,compact")
COMMITS = ("before", "after")
ISOLATIONS = ("read_uncommitted", "read_committed")

LEGACY = (
    "truncation",
    "epoch-lookup",
    "consumer-fencing",
    "high-watermark",
    "transaction-verification",
    "eligible-leader-replicas",
)
"""The scenario names of past Kafka bugs that a Fencepost cluster can be configured to reproduce."""


class SettingError(ValueError):
    """A setting has an unknown name or an invalid value."""


@dataclass(frozen=True, slots=True)
class ClientSetting:
    """One client's configs. The defaults are those of Kafka's clients since 3.0 (KIP-679).

    A member of a `group` commits offsets `before` or `after` it processes the records.
    """

    acks: str = "all"
    idempotence: bool = True
    transactional: bool = False
    isolation: str = "read_uncommitted"
    group: str = ""
    commit: str = "after"
    offset_reset: str = "earliest"
    application: str = ""
    """The name that it shares with the other instances of a built-in client."""
    stores_offsets_early: bool = False
    """Whether it commits `before` because librdkafka stores a record's offset when it hands the record out."""


@dataclass(frozen=True, slots=True)
class TopicSetting:
    """One topic's configs. The defaults are Kafka's, except for the replication factor, whose default is not useful.

    `retention_ms` and `retention_bytes` are None if unlimited. `forced_election` is set if an operator requested an
    unclean leader election.
    """

    replication_factor: int = 3
    min_insync_replicas: int = 1
    unclean_leader_election: bool = False
    flush_messages: int | None = None
    cleanup_policy: str = "delete"
    retention_ms: int | None = None
    retention_bytes: int | None = None
    delete_retention_ms: int = 86_400_000
    forced_election: bool = False

    @property
    def is_compacted(self) -> bool:
        """Whether compaction may remove a record that has a later record with the same key."""
        return "compact" in self.cleanup_policy.split(",")

    @property
    def is_deleted(self) -> bool:
        """Whether time-based or size-based retention may delete records. Without a limit, it never does."""
        limits = (self.retention_ms, self.retention_bytes)
        return "delete" in self.cleanup_policy.split(",") and limits != (None, None)

    @property
    def effective_min_isr(self) -> int:
        """The number of replicas that acks=all requires, capped at the replication factor."""
        return min(self.min_insync_replicas, self.replication_factor)


def topic_setting(configs: Configs, replication_factor: int = 3) -> TopicSetting:
    """Return the setting of a topic from its effective configs."""
    flush = configs.integer("log.flush.interval.messages")
    retention_ms, retention_bytes = configs.integer("log.retention.ms"), configs.integer("log.retention.bytes")
    return TopicSetting(
        replication_factor=replication_factor,
        min_insync_replicas=configs.integer("min.insync.replicas"),
        unclean_leader_election=configs.flag("unclean.leader.election.enable"),
        flush_messages=flush if flush < 2**31 else None,  # Kafka's default, the largest long, means never
        cleanup_policy=configs.text("log.cleanup.policy").replace(" ", ""),
        retention_ms=None if retention_ms < 0 else retention_ms,
        retention_bytes=None if retention_bytes < 0 else retention_bytes,
        delete_retention_ms=configs.integer("log.cleaner.delete.retention.ms"),
    )


@dataclass(frozen=True, slots=True)
class Setting:
    """The configs of all clients and topics. `legacy` lists the enabled past bugs (see LEGACY).

    `names` maps node IDs to names, and `voters` lists the controllers. Both are empty for an external cluster.
    """

    clients: Mapping[str, ClientSetting] = field(default_factory=dict)
    topics: Mapping[str, TopicSetting] = field(default_factory=dict)
    default_client: ClientSetting = ClientSetting()
    default_topic: TopicSetting = TopicSetting()
    eligible_leader_replicas: bool = True
    legacy: tuple[str, ...] = ()
    names: Mapping[int, str] = field(default_factory=dict)
    voters: tuple[str, ...] = ()
    has_dynamic_quorum: bool = False
    has_safeguards: bool = False

    def client(self, name: str) -> ClientSetting:
        """Return a client's setting by process name, or the default."""
        return self.clients.get(name, self.default_client)

    def instances(self, name: str) -> list[str]:
        """Return the built-in clients that are instances of an application."""
        return [instance for instance, client in self.clients.items() if name and client.application == name]

    def topic(self, name: str) -> TopicSetting:
        """Return a topic's setting, or the default."""
        return self.topics.get(name, self.default_topic)

    def topic_of(self, key: str) -> TopicSetting:
        """Return the topic setting for a partition name such as `orders-0`."""
        return self.topic(key.rpartition("-")[0] or key)


_CLIENT_NAMES = {
    "acks": "acks",
    "enable.idempotence": "idempotence",
    "transactional": "transactional",
    "isolation.level": "isolation",
    "group.id": "group",
    "commit": "commit",
    "auto.offset.reset": "offset_reset",
}
_TOPIC_NAMES = {
    "replication.factor": "replication_factor",
    "min.insync.replicas": "min_insync_replicas",
    "unclean.leader.election.enable": "unclean_leader_election",
    "flush.messages": "flush_messages",
    "cleanup.policy": "cleanup_policy",
    "retention.ms": "retention_ms",
    "retention.bytes": "retention_bytes",
    "delete.retention.ms": "delete_retention_ms",
    "unclean.election.requested": "forced_election",
}
_TOPIC_NUMBERS = {
    "replication_factor": 1,
    "min_insync_replicas": 1,
    "flush_messages": 1,
    "retention_ms": 0,
    "retention_bytes": 0,
    "delete_retention_ms": 0,
}
"""The minimum value of each numeric config."""

_MAY_BE_UNLIMITED = ("flush_messages", "retention_ms", "retention_bytes")

_PARTS = (
    "type",
    "time_us",
    "clients",
    "topics",
    "default-client",
    "default-topic",
    "eligible.leader.replicas",
    "legacy",
)


def setting_from_json(row: Mapping[str, Any]) -> Setting:
    """Read a line of type `setting`. Raises SettingError."""
    for name in row:
        if name not in _PARTS:
            raise SettingError(f"unknown setting {name!r}; choose from {', '.join(_PARTS[2:])}")
    clients, topics = _mapping(row, "clients"), _mapping(row, "topics")
    return Setting(
        clients={name: _client(f"clients/{name}", given) for name, given in clients.items()},
        topics={name: _topic(f"topics/{name}", given) for name, given in topics.items()},
        default_client=_client("default-client", row.get("default-client", {})),
        default_topic=_topic("default-topic", row.get("default-topic", {})),
        eligible_leader_replicas=_flag("eligible.leader.replicas", row.get("eligible.leader.replicas", True)),
        legacy=_legacy(row.get("legacy", [])),
    )


def setting_to_json(setting: Setting) -> dict[str, Any]:
    """Return the JSON object that `setting_from_json` reads."""
    return {
        "type": "setting",
        "clients": {name: _named(client, _CLIENT_NAMES) for name, client in setting.clients.items()},
        "topics": {name: _named(topic, _TOPIC_NAMES) for name, topic in setting.topics.items()},
        "default-client": _named(setting.default_client, _CLIENT_NAMES),
        "default-topic": _named(setting.default_topic, _TOPIC_NAMES),
        "eligible.leader.replicas": setting.eligible_leader_replicas,
        "legacy": list(setting.legacy),
    }


def _named(setting: ClientSetting | TopicSetting, names: Mapping[str, str]) -> dict[str, Any]:
    by_name = {name: getattr(setting, attribute) for name, attribute in names.items()}
    if isinstance(setting, ClientSetting) and not setting.group:
        del by_name["group.id"], by_name["commit"]
    return {name: value for name, value in by_name.items() if value is not None}


def _client(where: str, given: object) -> ClientSetting:
    values = _values(where, given, _CLIENT_NAMES)
    acks = "all" if str(values.get("acks", "all")) == "-1" else str(values.get("acks", "all"))
    isolation = values.get("isolation", "read_uncommitted")
    if acks not in ACKS:
        raise SettingError(f"{where}/acks must be 0, 1 or all, not {acks!r}")
    if isolation not in ISOLATIONS:
        raise SettingError(f"{where}/isolation.level must be {' or '.join(ISOLATIONS)}, not {isolation!r}")
    group, commit = values.get("group", ""), values.get("commit", "after")
    if not isinstance(group, str):
        raise SettingError(f"{where}/group.id must be a string, not {group!r}")
    if commit not in COMMITS:
        raise SettingError(f"{where}/commit must be before or after, not {commit!r}")
    # Idempotence requires acks=all. Otherwise Kafka's clients reject the config or disable idempotence.
    idempotence = _flag(f"{where}/enable.idempotence", values.get("idempotence", acks == "all"))
    transactional = _flag(f"{where}/transactional", values.get("transactional", False))
    reset = values.get("offset_reset", "earliest")
    if reset not in ("earliest", "latest", "none"):
        raise SettingError(f"{where}/auto.offset.reset must be earliest, latest or none, not {reset!r}")
    return ClientSetting(acks, idempotence, transactional, isolation, group, commit, reset)


def _topic(where: str, given: object) -> TopicSetting:
    values = _values(where, given, _TOPIC_NAMES)
    for name, least in _TOPIC_NUMBERS.items():
        value = values.get(name, least)
        is_unlimited = value is None and name in _MAY_BE_UNLIMITED
        if not is_unlimited and (type(value) is not int or value < least):
            shown = "null; omit it for the default" if value is None else repr(value)
            raise SettingError(f"{where}/{name.replace('_', '.')} must be a whole number from {least}, not {shown}")
    policy = values.get("cleanup_policy", "delete")
    if policy not in CLEANUP_POLICIES:
        raise SettingError(f"{where}/cleanup.policy must be {', '.join(CLEANUP_POLICIES)}, not {policy!r}")
    for name in ("unclean.leader.election.enable", "unclean.election.requested"):
        _flag(f"{where}/{name}", values.get(_TOPIC_NAMES[name], False))
    return TopicSetting(**values)


def _legacy(given: object) -> tuple[str, ...]:
    if not isinstance(given, list):
        raise SettingError("legacy must be a list of names")
    for name in given:
        if name not in LEGACY:
            raise SettingError(f"legacy: unknown switch {name!r}; choose from {', '.join(LEGACY)}")
    return tuple(given)


def _values(where: str, given: object, names: Mapping[str, str]) -> dict[str, Any]:
    if not isinstance(given, Mapping):
        raise SettingError(f"{where} must be an object of configs")
    for name in given:
        if name not in names:
            raise SettingError(f"{where}: unknown config {name!r}; choose from {', '.join(names)}")
    return {names[name]: value for name, value in given.items()}


def _mapping(row: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    given = row.get(name, {})
    if not isinstance(given, Mapping):
        raise SettingError(f"{name} must be an object")
    return given


def _flag(where: str, value: object) -> bool:
    if isinstance(value, bool):
        return value
    raise SettingError(f"{where} must be true or false, not {value!r}")
