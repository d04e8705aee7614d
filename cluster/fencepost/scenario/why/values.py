"""States the values of a changed setting, including those that a scenario leaves at their defaults."""

from __future__ import annotations

from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.plain_text import shown
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.scenario.language.keys.client_configs import accepted_configs
from fencepost.scenario.language.keys.clients import Client, split_prefix
from fencepost.scenario.language.keys.library_configs import counterpart, spelling
from fencepost.scenario.language.keys.librdkafka_configs import PROPERTIES
from fencepost.scenario.language.planning.broker_session import (
    broker_configs,
)
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.setting_values import stated_value
from fencepost.scenario.why.changes import Change, Path, paths_of


def own_name(client: Client, config: str) -> str | None:
    """Return the name under which a client sets one of Java's configs, or None if it has no such config."""
    name = counterpart(client.library, config) if client.library == "librdkafka" else config
    if name is None or name not in accepted_configs(client, client.library):
        return None
    return spelling(client, name)


def client_number(client: Client, config: str) -> int | None:
    """Return the value of one of Java's numeric configs, or None if the client lacks it or its default is not known."""
    name = own_name(client, config)
    return None if name is None else own_number(client, name)


def own_number(client: Client, name: str) -> int | None:
    """The same for a config of the client's library. One that is turned off has its greatest value."""
    prefix, name = split_prefix(name)
    client = client.side(prefix)
    value = client.config.get(name, _client_default(client, name))
    if not isinstance(value, str | int):
        return None
    if client.library != "librdkafka":
        return int(value)
    number, known = client.librdkafka.number(name), PROPERTIES[name]
    is_off = number <= 0 and known.is_off_at_zero
    return known.bounds[1] if is_off and known.bounds else number


def number_at(plan: Plan, path: Path) -> int | None:
    """Return the value of a numeric config of a client or of the brokers, or None if it is unknown or off."""
    if path[0] == "clients":
        return own_number(plan.stated_clients[path[1]], path[-1])
    number = broker_configs(plan).integer(path[-1])
    is_off = number < 0 and path[-1] == "connections.max.idle.ms"
    return None if is_off else number


def values_text(change: Change, plan: Plan, changed: Plan) -> str:
    """Return the new and the old value of a change's first setting, such as `45000, was 9000`, as far as known."""
    first = next(paths_of(change.patch))
    paths = [path for path in paths_of(change.patch) if path[-1] == first[-1]]
    if first[-1] in ("keys", "partition"):
        return ""
    before = _common_value(plan, paths)
    after = "" if change.names_value else _common_value(changed, paths)
    return ", ".join(filter(None, [after, before and f"was {before}"]))


def _common_value(plan: Plan, paths: list[Path]) -> str:
    first, *others = (value_at(plan, path) for path in paths)
    if not isinstance(first, str | int) or any(other != first for other in others):
        return ""
    return shown(str(first).lower() if isinstance(first, bool) else str(first))


def value_at(plan: Plan, path: Path) -> object:
    """Return the stated value of a setting, or else its default, or None if that is not known."""
    if (written := stated_value(plan.document, path)) is not None:
        return written
    match path:
        case ("cluster", "config", config) if config in DEFINITIONS:
            return broker_configs(plan).text(config)
        case ("cluster", "topics", _, "config", config) if config in TOPIC_DEFINITIONS:
            return broker_configs(plan).for_topic({}).text(TOPIC_DEFINITIONS[config].name)
        case ("cluster", "topics", topic, "replication-factor"):
            return plan.scenario.cluster.topics[topic].replication_factor
        case ("cluster", "profile"):
            return plan.cluster.profile
        case ("clients", name, *_, key):
            return _client_default(plan.stated_clients[name], key)
    return None


def _client_default(client: Client, key: str) -> object:
    of_workload = {
        "acks": client.acks,
        "commit": "automatic" if client.commits_automatically else client.commit,
        "commit-each": client.commit_each,
        "on-revoke": client.on_revoke,
        "on-poison": client.on_poison,
        "work": "0s",
        "auto.offset.reset": client.offset_reset,
        "enable.auto.commit": client.commits_automatically,
        "enable.idempotence": client.is_idempotent,
        "isolation.level": client.isolation,
    }
    if client.library == "librdkafka" and key in PROPERTIES and key not in of_workload:
        return client.librdkafka.text(key)
    if key in of_workload or client.library != "java":
        return of_workload.get(key)
    is_of_producer = client.writes and (key in ProducerConfig.names() or not client.reads)
    newest = getattr(ProducerConfig if is_of_producer else ConsumerConfig, key.replace(".", "_"), None)
    return None if newest is None else client.java_config.get(key, newest)
