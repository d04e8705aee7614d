"""Reads a running cluster. Sends only ApiVersions, Metadata and Describe requests."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from fencepost.base.features import (
    BROKER_VERSIONS,
    ELR_FEATURE,
    METADATA_FEATURE,
    TRANSACTION_FEATURE,
    supported_features,
)
from fencepost.importer.inventory import Inventory, release_in
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.cluster import describe_features, describe_quorum
from fencepost.tools.client.protocol_client import ProtocolClient, check

_TOPIC, _BROKER = 2, 4
_TOPIC_OVERRIDE, _DEFAULT = 1, 5
_TOPICS_PER_REQUEST = 200


def read_running_cluster(inventory: Inventory, client: ProtocolClient) -> None:
    """Add the cluster's nodes and topics. Raises LabError if a request fails, instead of assuming defaults."""
    inventory.is_running = True
    for broker in client.nodes():
        node = inventory.node(broker.node_id)
        node.is_broker, node.is_described, node.rack = True, True, broker.rack or ""
        (result,) = client.send_to(broker, ApiKey.DESCRIBE_CONFIGS, _request(_BROKER, [str(broker.node_id)])).results
        node.config = {
            config.name: config.value or "" for config in _configs(result) if config.config_source != _DEFAULT
        }
        ensemble = node.config.pop("zookeeper.connect", "")
        if ensemble and not client.serves(ApiKey.DESCRIBE_QUORUM):  # with KRaft, it is left over from a migration
            inventory.use_zookeeper(ensemble)
    if client.serves(ApiKey.DESCRIBE_QUORUM):
        for voter in describe_quorum(client).voters:
            inventory.node(voter.node_id).is_controller = True
        features = describe_features(client)
        levels = {feature.name: feature.level for feature in features}
        newest = {feature.name: feature.newest for feature in features}.get(METADATA_FEATURE)
        for version in BROKER_VERSIONS:
            if supported_features(version)[METADATA_FEATURE].newest == newest and (release := release_in(version)):
                inventory.releases.add(release)
                break
        inventory.has_dynamic_quorum = levels.get("kraft.version", 0) > 0
        inventory.features |= {name: levels.get(name, 0) for name in (ELR_FEATURE, TRANSACTION_FEATURE)}
    topics = client.send(ApiKey.METADATA, {"topics": None, "allow_auto_topic_creation": False}).topics
    for topic in topics:
        check(topic.error_code, None, f"Could not describe the topic {topic.name}")
        for partition in topic.partitions:
            isr = partition.isr_nodes if partition.leader_id >= 0 else []
            inventory.add_partition(topic.name, partition.partition_index, partition.replica_nodes, isr)
    for start in range(0, len(topics), _TOPICS_PER_REQUEST):
        names = [topic.name for topic in topics[start : start + _TOPICS_PER_REQUEST]]
        for result in client.send(ApiKey.DESCRIBE_CONFIGS, _request(_TOPIC, names)).results:
            overrides = (config for config in _configs(result) if config.config_source == _TOPIC_OVERRIDE)
            inventory.topic(result.resource_name).config = {config.name: config.value or "" for config in overrides}


def _request(resource_type: int, names: Sequence[str]) -> dict[str, Any]:
    resources = [{"resource_type": resource_type, "resource_name": name, "configuration_keys": None} for name in names]
    return {"resources": resources}


def _configs(result: Any) -> list[Any]:
    check(result.error_code, result.error_message, f"Could not read the configs of {result.resource_name}")
    return list(result.configs)
