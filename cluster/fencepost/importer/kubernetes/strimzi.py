"""Reads Strimzi's Kafka, KafkaNodePool and KafkaTopic resources."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from fencepost.importer.grace_periods import pod_grace_ms
from fencepost.importer.inventory import ImportedNode, Inventory, release_in
from fencepost.importer.kubernetes.resource import Resource
from fencepost.importer.kubernetes.zones import emptiest_zone, zones_of
from fencepost.importer.log_directories import jbod_config
from fencepost.importer.notes import UNUSED_WITH_KRAFT, known_keys
from fencepost.importer.yaml_values import config_map, config_text, count, mapping, sequence
from fencepost.tools.errors import usage

GROUP = "kafka.strimzi.io"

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

_VOLUME = "type id size sizeLimit class deleteClaim selector kraftMetadata volumeAttributesClass"
_TEMPLATE = known_keys(
    "bootstrapService brokersService externalBootstrapService perPodService externalBootstrapRoute perPodRoute "
    "externalBootstrapIngress perPodIngress persistentVolumeClaim podDisruptionBudget clusterCaCert serviceAccount "
    "jmxSecret clusterRoleBinding podSet statefulset initContainer",
    kafkaContainer=known_keys("env securityContext"),
    pod=known_keys(
        "affinity terminationGracePeriodSeconds topologySpreadConstraints tolerations metadata imagePullSecrets "
        "securityContext priorityClassName hostAliases dnsPolicy dnsConfig enableServiceLinks tmpDirSizeLimit hostUsers"
    ),
)
_NODES = known_keys(
    "replicas resources jvmOptions", storage=known_keys(_VOLUME, volumes=known_keys(_VOLUME)), template=_TEMPLATE
)
_MONITORING = "image livenessProbe readinessProbe jmxOptions metrics metricsConfig logging tlsSidecar"
_KEYS = {
    "Kafka": known_keys(
        "entityOperator topicOperator clusterCa clientsCa kafkaExporter jmxTrans maintenanceTimeWindows",
        kafka={
            **_NODES,
            **known_keys(f"version metadataVersion config listeners authorization brokerRackInitImage {_MONITORING}"),
            "rack": known_keys("type topologyKey envVarName"),
        },
        zookeeper=known_keys(f"replicas storage resources jvmOptions template {_MONITORING}"),
    ),
    "KafkaNodePool": {**_NODES, **known_keys("roles config")},
    "KafkaTopic": known_keys("topicName partitions replicas config"),
}
"""For each kind, the keys of its `spec` that are applied, or cannot affect placement or durability."""


def reads(resource: Resource) -> bool:
    """Whether a resource is one of the three kinds. An excerpt without `apiVersion` is taken to be Strimzi's."""
    return resource.group in (GROUP, None) and resource.kind in _KEYS


def read_strimzi(inventory: Inventory, resources: Sequence[Resource]) -> None:
    """Add the cluster that the resources describe. Raises LabError."""
    _check_resources(inventory, resources)
    clusters, pools, topics = ([resource for resource in resources if resource.kind == kind] for kind in _KEYS)
    cluster = clusters[0] if clusters else Resource({})
    kafka, notes = mapping(cluster.spec, "kafka"), inventory.notes
    if release := release_in(config_text(kafka.get("version"))):
        inventory.set_release(release)
    if metadata_version := release_in(config_text(kafka.get("metadataVersion"))):
        inventory.limit_features(metadata_version)
    if "zookeeper" in cluster.spec and _uses_kraft(inventory, cluster, pools):
        notes.omit(UNUSED_WITH_KRAFT, "spec.zookeeper")
    elif "zookeeper" in cluster.spec:
        zookeeper = mapping(cluster.spec, "zookeeper")
        inventory.zookeepers = count(zookeeper.get("replicas"), "spec.zookeeper.replicas")
        if mapping(zookeeper, "storage").get("type") == "ephemeral":
            notes.cannot_apply("ZooKeeper's ephemeral storage, which a restart erases", cluster.title)
        if _predates_pools(cluster):
            for pool in pools:
                notes.omit("node pools, which Strimzi ignores without its node-pools annotation", pool.name)
            pools = []
        for pool in [pool for pool in pools if pool.spec.get("roles") == ["controller"]]:
            notes.cannot_apply("controllers that the brokers do not use yet", pool.name)
            pools.remove(pool)
    if clusters and not pools:
        if "replicas" not in kafka:
            raise usage("The Kafka resource has no replica count.", "Also give its KafkaNodePool resources.")
        pools = [Resource({"metadata": {"name": "spec.kafka"}, "spec": {**kafka, "roles": ["broker"]}})]
    for pool in pools:
        _add_pool(inventory, pool, kafka)
    has_topic_operator = "topicOperator" in cluster.spec | mapping(cluster.spec, "entityOperator")
    if topics and clusters and not has_topic_operator:
        notes.assume(
            "Assumed that a standalone Topic Operator creates the topics, because the Kafka resource has none",
            unknown="topic-settings",
        )
    _add_topics(inventory, topics)


def _predates_pools(cluster: Resource) -> bool:
    has_own_nodes = "replicas" in mapping(cluster.spec, "kafka")
    return has_own_nodes and cluster.metadata("annotations", "strimzi.io/node-pools") != "enabled"


def _uses_kraft(inventory: Inventory, cluster: Resource, pools: Sequence[Resource]) -> bool:
    """Whether KRaft controllers run a cluster that has a `zookeeper` section. They take over during a migration."""
    release = release_in(config_text(mapping(cluster.spec, "kafka").get("version")))
    if release is not None and release >= (4, 0):
        return True
    if state := config_text(mapping(cluster.body, "status").get("kafkaMetadataState")):
        return state != "ZooKeeper"
    if annotation := cluster.metadata("annotations", "strimzi.io/kraft"):
        return annotation in ("enabled", "migration")
    if not any("controller" in sequence(pool.spec.get("roles")) for pool in pools):
        return False
    # Old operators need the annotation for KRaft, and new ones do not. The resources do not name the operator.
    uses_kraft = not _predates_pools(cluster)
    inventory.notes.assume(
        f"Assumed that the cluster uses {'KRaft' if uses_kraft else 'ZooKeeper'}. It has both a zookeeper section and "
        "a pool of controllers, but no strimzi.io/kraft annotation",
        unknown="controllers",
    )
    return uses_kraft


def _check_resources(inventory: Inventory, resources: Sequence[Resource]) -> None:
    """Note what is not understood. Raises LabError if the resources belong to several clusters."""
    clusters = set()
    for resource in resources:
        inventory.notes.check_keys(f"Strimzi's {resource.kind}", resource.spec, _KEYS[resource.kind], "spec.")
        if resource.group is None:
            inventory.notes.assume("Assumed that resources without an apiVersion are Strimzi's")
        cluster = resource.name if resource.kind == "Kafka" else resource.metadata("labels", "strimzi.io/cluster")
        if resource.kind != "Kafka" and not cluster:
            inventory.notes.assume(
                "Assumed that these resources apply, although Strimzi ignores them without a strimzi.io/cluster label",
                resource.name or resource.kind,
                unknown="topic-settings",
            )
        is_paused = resource.metadata("annotations", "strimzi.io/pause-reconciliation") == "true"
        if is_paused or resource.metadata("annotations", "strimzi.io/managed") == "false":
            inventory.notes.assume(
                "Assumed that the cluster matches these resources, although Strimzi does not manage them",
                resource.name,
                unknown="topic-settings",
            )
        clusters.add(cluster)
    if len(clusters - {""}) > 1 or sum(resource.kind == "Kafka" for resource in resources) > 1:
        names = ", ".join(sorted(clusters - {""}))
        raise usage(f"The resources belong to more than one cluster: {names}.", "Import one cluster at a time.")


def _add_pool(inventory: Inventory, pool: Resource, kafka: Mapping[str, Any]) -> None:
    spec = pool.spec
    roles = sequence(spec.get("roles"))
    if "broker" not in roles and "controller" not in roles:
        raise usage(f"The node pool {pool.name} has no roles.", "Set spec.roles to broker, controller or both.")
    numbers = sequence(mapping(pool.body, "status").get("nodeIds"))
    racks = _racks(inventory, pool, kafka)
    volumes = _volumes(mapping(spec, "storage"))
    config = _server_config(inventory, kafka) | (jbod_config(volumes) if "broker" in roles else {})
    is_ephemeral = _is_ephemeral(inventory, volumes, pool.name)
    if "config" in spec and pool.kind:
        inventory.notes.omit("a node pool has no config; Strimzi uses that of the Kafka resource", pool.name)
    for index in range(count(spec.get("replicas"), f"The replica count of {pool.name}")):
        node = ImportedNode("broker" in roles, "controller" in roles, config=config, is_ephemeral=is_ephemeral)
        node.is_described = bool(kafka)
        node.grace_ms = pod_grace_ms(inventory.notes, spec, kafka)
        node.rack = emptiest_zone(inventory, node, racks)
        inventory.add_node(node, count(numbers[index], "A node ID", 2**31 - 1) if index < len(numbers) else None)


def _racks(inventory: Inventory, pool: Resource, kafka: Mapping[str, Any]) -> Sequence[str]:
    rack = mapping(kafka, "rack")
    template = mapping(kafka, "template") | mapping(pool.spec, "template")  # each part replaces the Kafka resource's
    if rack.get("type") == "environment-variable" or "envVarName" in rack:
        variables = map(mapping, sequence(mapping(template, "kafkaContainer").get("env")))
        values = [config_text(entry.get("value")) for entry in variables if entry.get("name") == rack.get("envVarName")]
        if values and values[-1] and "$(" not in values[-1]:
            return values[-1:]
        if "broker" in sequence(pool.spec.get("roles")):
            inventory.notes.cannot_apply(
                "racks from a variable whose value is not given; see --rack", pool.name, unknown="racks"
            )
        return ()
    labels = [config_text(rack["topologyKey"])] if "topologyKey" in rack else []
    if rack and not labels:
        inventory.notes.cannot_apply("racks of an unknown type; see --rack", pool.name, unknown="racks")
    return zones_of(inventory.notes, mapping(template, "pod"), labels, pool.name)


def _server_config(inventory: Inventory, kafka: Mapping[str, Any]) -> dict[str, str]:
    config = {}
    for name, value in config_map(kafka.get("config"), "spec.kafka.config").items():
        if name.startswith(_RESERVED_PREFIXES) and name not in _RESERVED_EXCEPTIONS:
            inventory.notes.omit("Strimzi ignores it", name)
        else:
            config[name] = value
    return config


def _volumes(storage: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return (
        [mapping(volume) for volume in sequence(storage.get("volumes"))] if storage.get("type") == "jbod" else [storage]
    )


def _is_ephemeral(inventory: Inventory, volumes: Sequence[Mapping[str, Any]], pool: str) -> bool:
    types = [config_text(volume.get("type")) for volume in volumes]
    if not types or any(kind not in ("ephemeral", "persistent-claim") for kind in types):
        inventory.notes.assume(
            "Assumed persistent storage, because its type is missing or unknown", pool, unknown="storage"
        )
    if "ephemeral" in types and len(set(types)) > 1:
        inventory.notes.assume("Modeled all JBOD volumes of a node as ephemeral, because one of them is", pool)
    return "ephemeral" in types


def _add_topics(inventory: Inventory, resources: Sequence[Resource]) -> None:
    """Add each topic from its oldest resource. Resources without a creation time are created in the given order."""
    names = set()
    for resource in sorted(resources, key=lambda resource: resource.metadata("creationTimestamp") or "later"):
        spec = resource.spec
        name = config_text(spec.get("topicName")) or resource.name
        if name in names:
            inventory.notes.omit("Strimzi uses only the oldest resource of a topic", resource.name)
            if not resource.metadata("creationTimestamp"):
                inventory.notes.assume(
                    "Assumed that the first resource of these topics is the oldest", name, unknown="topic-settings"
                )
            continue
        names.add(name)
        inventory.declare_topic(name, spec.get("partitions", 0), spec.get("replicas", 0))
        inventory.configure_topic(name, config_map(spec.get("config"), f"spec.config of {resource.title}"))
