"""The values that apply to a scenario's settings, whether or not it states them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS, Configs
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.kafka_releases import newest_release
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.client_configs import accepted_configs
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.library_configs import value_in_effect
from fencepost.scenario.language.planning.plan import Plan


def stated_value(document: Document, path: Sequence[str], default: Any = None) -> Any:
    """Return what a scenario states at a whole path. Steps and checks go by their IDs."""
    value: Any = document
    for part in path:
        if isinstance(value, list):
            value = {item.get("id"): item for item in value if isinstance(item, dict)}
        if not isinstance(value, dict) or part not in value:
            return default
        value = value[part]
    return value


def known_values(plan: Plan) -> dict[str, Any]:
    """Return the values that are known, by path. A topic's configs are those that it would inherit."""
    scenario, cluster = plan.scenario, plan.cluster
    values: dict[str, Any] = {
        "cluster/brokers": len(cluster.brokers),
        "cluster/controllers": len(cluster.controllers),
        "cluster/profile": cluster.profile,
    }
    configs = Configs.of(
        {**cluster.presets, **cluster.properties, VERSION_CONFIG: newest_release(cluster.config_release)},
        cluster.profile,
    )
    values |= {f"cluster/config/{name}": configs.text(name) for name in DEFINITIONS}
    for name, topic in scenario.cluster.topics.items():
        own: dict[str, Any] = {"partitions": topic.partitions, "replication-factor": topic.replication_factor}
        own |= {f"config/{key}": configs.text(config.name) for key, config in TOPIC_DEFINITIONS.items()}
        values |= {f"cluster/topics/{name}/{key}": value for key, value in own.items()}
    for name, client in plan.stated_clients.items():
        values |= {f"clients/{name}/{key}": value for key, value in _client_values(client).items()}
    return values


def _client_values(client: Client) -> dict[str, Any]:
    values: dict[str, Any] = {"library": client.library, "acks": client.acks, "on-poison": client.on_poison}
    values["on-revoke"] = client.on_revoke
    if client.library == "librdkafka":
        names = accepted_configs(client, client.library)
        return values | {f"config/{name}": value_in_effect(client, name) for name in names}
    if client.library != "java" or client.share_group or client.transact:
        return values
    configs: list[ProducerConfig | ConsumerConfig] = []
    if client.writes:
        configs.append(ProducerConfig.from_properties(client.as_producer.producer_properties))
    if client.read_topics:
        configs.append(ConsumerConfig.from_properties(client.as_consumer.consumer_properties))
    return values | {f"config/{name}": getattr(one, name.replace(".", "_")) for one in configs for name in one.names()}
