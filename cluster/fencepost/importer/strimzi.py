"""Reads Strimzi's Kafka, KafkaNodePool and KafkaTopic resources."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from fencepost.importer.grace_periods import pod_grace_ms
from fencepost.importer.inventory import ImportedNode, Inventory
from fencepost.importer.log_directories import jbod_config
from fencepost.importer.yaml_values import config_text, count, mapping, sequence
from fencepost.tools.errors import usage

_ZONES = ("zone-a", "zone-b", "zone-c")
_ZONE_LABELS = ("topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone")
_RESERVED_PREFIXES = ("broker.", "controller.", "listener", "advertised.", "log.dir", "metadata.log.dir", "node.id")
_RESERVED_EXCEPTIONS = (
    "broker.heartbeat.interval.ms",
    "broker.session.timeout.ms",
    "controller.quorum.election.backoff.max.ms",
    "controller.quorum.election.timeout.ms",
    "controller.quorum.fetch.timeout.ms",
    "controller.socket.timeout.ms",
)
"""The operator drops configs with a reserved prefix, except for these."""

_USED_KEYS = ("kafka", "zookeeper", "config", "replicas", "rack", "roles", "storage", "version", "metadataVersion")
_AFFINITY = ("template", "pod", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution")


def read_strimzi(inventory: Inventory, resources: Sequence[Mapping[str, Any]]) -> None:
    """Add one cluster from the resources of all files. Raises LabError."""
    kinds = _by_kind(inventory, resources)
    spec = mapping(next(iter(kinds["Kafka"]), None), "spec")
    kafka = mapping(spec, "kafka")
    if kinds["Kafka"] and not inventory.is_running and inventory.has_described_nodes:
        raise usage("The Kafka resource and another file both describe nodes.", "Import one cluster at a time.")
    if version := re.match(r"(\d{1,2})\.(\d{1,2})", config_text(kafka.get("metadataVersion", kafka.get("version")))):
        inventory.set_version((int(version[1]), int(version[2])))
    annotations = mapping(next(iter(kinds["Kafka"]), None), "metadata", "annotations")
    if "zookeeper" in spec and "replicas" in kafka and annotations.get("strimzi.io/node-pools") != "enabled":
        for pool in kinds["KafkaNodePool"]:
            inventory.notes.omit("node pools, which Strimzi ignores without its node-pools annotation", _name(pool))
        kinds["KafkaNodePool"].clear()
    if "zookeeper" in spec:
        inventory.zookeepers = count(mapping(spec, "zookeeper").get("replicas"), "spec.zookeeper.replicas")
    if kinds["Kafka"] and not kinds["KafkaNodePool"]:
        if "replicas" not in kafka:
            raise usage("The Kafka resource has no replica count.", "Also give its KafkaNodePool resources.")
        _add_pool(inventory, {"spec": {**kafka, "roles": ["broker"]}}, kafka)
    for pool in kinds["KafkaNodePool"]:
        _add_pool(inventory, pool, kafka)
    _note_unused_keys(inventory, spec, kinds["KafkaNodePool"])
    _add_topics(inventory, kinds["KafkaTopic"])


def _by_kind(inventory: Inventory, resources: Sequence[Mapping[str, Any]]) -> dict[str, list[Mapping[str, Any]]]:
    """Group the supported resources. Raises LabError if they belong to several clusters."""
    kinds: dict[str, list[Mapping[str, Any]]] = {"Kafka": [], "KafkaNodePool": [], "KafkaTopic": []}
    clusters = set()
    for resource in resources:
        kind = config_text(resource.get("kind"))
        if kind not in kinds:
            inventory.notes.omit("other kinds of resource", kind)
            continue
        kinds[kind].append(resource)
        label = mapping(resource, "metadata", "labels").get("strimzi.io/cluster")
        namespace = config_text(mapping(resource, "metadata").get("namespace"))
        inventory.require_same_cluster("namespaces", {namespace} - {""}, f"{kind} {_name(resource)}")
        if kind != "Kafka" and not label:
            inventory.notes.add(
                "Assumed that these resources apply, although Strimzi ignores them without a strimzi.io/cluster label",
                _name(resource) or kind,
            )
        clusters.add(_name(resource) if kind == "Kafka" else config_text(label))
    if len(clusters - {""}) > 1 or len(kinds["Kafka"]) > 1:
        names = ", ".join(sorted(clusters - {""}))
        raise usage(f"The resources belong to more than one cluster: {names}.", "Import one cluster at a time.")
    return kinds


def _note_unused_keys(inventory: Inventory, spec: Mapping[str, Any], pools: Sequence[Mapping[str, Any]]) -> None:
    for key in (*spec, *mapping(spec, "kafka"), *(key for pool in pools for key in mapping(pool, "spec"))):
        if key not in _USED_KEYS:
            subject = "template (except for zones and grace periods)" if key == "template" else key
            inventory.notes.omit("deployment settings of the Strimzi resources", subject)


def _add_pool(inventory: Inventory, pool: Mapping[str, Any], kafka: Mapping[str, Any]) -> None:
    spec = mapping(pool, "spec")
    roles = sequence(spec.get("roles"))
    if "broker" not in roles and "controller" not in roles:
        raise usage(f"The node pool {_name(pool)} has no roles.", "Set spec.roles to broker, controller or both.")
    numbers = sequence(mapping(pool, "status").get("nodeIds"))
    zones = _zones(inventory, spec, mapping(kafka, "rack"))
    volumes = _volumes(mapping(spec, "storage"))
    config = _server_config(inventory, kafka) | (jbod_config(volumes) if "broker" in roles else {})
    is_ephemeral = _is_ephemeral(inventory, volumes, _name(pool) or "spec.kafka")
    if "config" in spec and pool.get("kind"):
        inventory.notes.omit("a node pool has no config; Strimzi uses that of the Kafka resource", _name(pool))
    for index in range(count(spec.get("replicas"), f"The replica count of {_name(pool) or 'spec.kafka'}")):
        node = ImportedNode("broker" in roles, "controller" in roles, config=config, is_ephemeral=is_ephemeral)
        node.is_described = bool(kafka)
        node.grace_ms = pod_grace_ms(inventory.notes, spec, kafka)
        peers = (*inventory.nodes.values(), *inventory.unnumbered)
        used = [peer.rack for peer in peers if peer.is_broker == node.is_broker]
        node.rack = min(zones, key=used.count, default="")
        if index < len(numbers):
            inventory.nodes[count(numbers[index], "A node ID", 2**31 - 1)] = node
        else:
            inventory.unnumbered.append(node)


def _server_config(inventory: Inventory, kafka: Mapping[str, Any]) -> dict[str, str]:
    config = {}
    for name, value in _config(kafka).items():
        if name.startswith(_RESERVED_PREFIXES) and name not in _RESERVED_EXCEPTIONS:
            inventory.notes.omit("Strimzi ignores it", name)
        else:
            config[name] = value
    return config


def _volumes(storage: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return [mapping(each) for each in sequence(storage.get("volumes"))] if storage.get("type") == "jbod" else [storage]


def _is_ephemeral(inventory: Inventory, volumes: Sequence[Mapping[str, Any]], pool: str) -> bool:
    ephemeral = [volume.get("type") == "ephemeral" for volume in volumes]
    if any(ephemeral) and not all(ephemeral):
        inventory.notes.add("Modeled all JBOD volumes of a node as ephemeral, because one of them is", pool)
    return any(ephemeral)


def _zones(inventory: Inventory, pool: Mapping[str, Any], rack: Mapping[str, Any]) -> Sequence[str]:
    keys = (rack.get("topologyKey"),) if rack else _ZONE_LABELS
    zones = [
        config_text(zone)
        for term in sequence(mapping(pool, *_AFFINITY).get("nodeSelectorTerms"))
        for rule in map(mapping, sequence(mapping(term).get("matchExpressions")))
        if rule.get("key") in keys and rule.get("operator") == "In"
        for zone in sequence(rule.get("values"))
    ]
    if not rack:
        for zone in zones:
            inventory.notes.omit(
                "zones of node pools: without spec.kafka.rack, all replicas of a partition can be in one zone", zone
            )
        return ()
    if len(zones) != 1:
        inventory.notes.add(f"Assumed that pods are spread evenly over {len(zones or _ZONES)} zones; see --rack")
    return zones or _ZONES


def _add_topics(inventory: Inventory, resources: Sequence[Mapping[str, Any]]) -> None:
    """Add each topic from its oldest resource. Resources without a creation time are created in the given order."""
    names = set()
    for resource in sorted(resources, key=lambda each: _metadata(each, "creationTimestamp") or "later"):
        name = config_text(mapping(resource, "spec").get("topicName")) or _name(resource)
        if name in names:
            inventory.notes.omit("Strimzi uses only the oldest resource of a topic", _name(resource))
        else:
            names.add(name)
            _add_topic(inventory, name, resource)


def _add_topic(inventory: Inventory, name: str, resource: Mapping[str, Any]) -> None:
    spec = mapping(resource, "spec")
    annotations = mapping(resource, "metadata", "annotations")
    is_paused = config_text(annotations.get("strimzi.io/pause-reconciliation")) == "true"
    if is_paused or config_text(annotations.get("strimzi.io/managed")) == "false":
        inventory.notes.add(
            "Assumed that these topics match their resources, although Strimzi does not manage them", name
        )
    topic = inventory.topic(name)
    topic.partitions = count(spec.get("partitions", 0), f"The partition count of {name}", 1_000_000)
    topic.replication_factor = count(spec.get("replicas", 0), f"The replication factor of {name}")
    topic.config = _config(spec) | topic.config


def _config(spec: Mapping[str, Any]) -> dict[str, str]:
    return {name: config_text(value) for name, value in mapping(spec, "config").items()}


def _name(resource: Mapping[str, Any]) -> str:
    return _metadata(resource, "name")


def _metadata(resource: Mapping[str, Any], key: str) -> str:
    return config_text(mapping(resource, "metadata").get(key))
