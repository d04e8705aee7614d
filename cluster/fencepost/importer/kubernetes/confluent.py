"""Reads the Kafka, KRaftController, Zookeeper and KafkaTopic resources of Confluent for Kubernetes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fencepost.importer.grace_periods import pod_grace_ms
from fencepost.importer.images import image_of
from fencepost.importer.inventory import ImportedNode, Inventory
from fencepost.importer.kubernetes.resource import Resource
from fencepost.importer.kubernetes.zones import emptiest_zone, zones_of
from fencepost.importer.notes import known_keys
from fencepost.importer.properties import is_placeholder
from fencepost.importer.yaml_values import config_map, config_text, count, mapping, sequence
from fencepost.tools.errors import usage
from fencepost.tools.property_files import parse_properties

GROUP = "platform.confluent.io"

_POD = known_keys(
    "affinity terminationGracePeriodSeconds topologySpreadConstraints tolerations annotations labels probe resources "
    "podSecurityContext securityContext priorityClassName serviceAccountName"
)
_NODES = known_keys(
    "replicas image dataVolumeCapacity storageClass oneReplicaPerNode pdb authentication authorization tls fips "
    "identityProvider passwordEncoder license listeners externalAccess headlessService k8sClusterDomain services "
    "injectAnnotations injectLabels metricReporter metrics telemetry mountedSecrets clusterID dependencies",
    configOverrides=known_keys("server jvm log4j log4j2"),
    podTemplate=_POD,
)
_KEYS = {
    "Kafka": {**_NODES, "rackAssignment": known_keys("nodeLabels availabilityZoneCount")},
    "KRaftController": {**_NODES, "controllerQuorumVoters": None},
    "Zookeeper": {**_NODES, "logVolumeCapacity": None, "configOverrides": known_keys("jvm log4j log4j2")},
    "KafkaTopic": known_keys("name partitionCount replicas configs kafkaClusterRef kafkaRestClassRef kafkaRest"),
    "KafkaRestClass": known_keys("kafkaClusterRef kafkaRest"),
}
"""For each kind, the keys of its `spec` that are applied, or cannot affect placement or durability."""

_FACTORS = (
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
)
_MINIMUMS = ("min.insync.replicas", "transaction.state.log.min.isr")
ID_OFFSET = "platform.confluent.io/broker-id-offset"
_ONE_CLUSTER = "Import one cluster at a time."
REGIONS_REMEDY = f"{_ONE_CLUSTER} Regions of one cluster need their KRaftController resources, with the same clusterID."


def reads(resource: Resource) -> bool:
    """Whether a resource describes Confluent's nodes or topics."""
    return resource.group == GROUP and resource.kind in _KEYS


def has_several_regions(resources: Sequence[Resource]) -> bool:
    """Whether several resources of one kind describe the nodes of a single cluster, as their cluster ID shows."""
    kafkas, quorums = _of_kind(resources, "Kafka"), _of_kind(resources, "KRaftController")
    cluster_ids = {_cluster_id(resource, quorums) for resource in (*kafkas, *quorums)}
    # Each region has its own range of node IDs. A base and its patch do not.
    id_ranges = {(resource.kind, _first_id(resource)) for resource in (*kafkas, *quorums)}
    kinds = {kind for kind, _ in id_ranges}
    return len(id_ranges) > len(kinds) and len(cluster_ids) == 1 and "" not in cluster_ids


def _cluster_id(resource: Resource, quorums: Sequence[Resource]) -> str:
    """Return a resource's own cluster ID, or else that of the controllers that it uses, or an empty string."""
    owners = [resource, *(quorum for quorum in quorums if _uses(resource, quorum))]
    stated = (config_text(owner.spec.get("clusterID")) for owner in owners)
    return next(filter(None, stated), "")


def _uses(kafka: Resource, quorum: Resource) -> bool:
    reference = mapping(kafka.spec, "dependencies", "kRaftController", "clusterRef")
    namespace = reference.get("namespace") or kafka.metadata("namespace")
    return (reference.get("name"), namespace) == (quorum.name, quorum.metadata("namespace"))


def _of_kind(resources: Sequence[Resource], kind: str) -> list[Resource]:
    return [resource for resource in resources if resource.group == GROUP and resource.kind == kind]


def _first_id(resource: Resource) -> int:
    return count(resource.metadata("annotations", ID_OFFSET) or 0, ID_OFFSET, 2**30)


def read_confluent(inventory: Inventory, resources: Sequence[Resource]) -> None:
    """Add the cluster that the resources describe. Raises LabError."""
    for resource in resources:
        inventory.notes.check_keys(f"Confluent's {resource.kind}", resource.spec, _KEYS[resource.kind], "spec.")
    kafkas, quorums = _of_kind(resources, "Kafka"), _of_kind(resources, "KRaftController")
    if has_several_regions(resources):
        _add_regions(inventory, kafkas, quorums)
    else:
        _add_only_region(inventory, resources)
    voters = max((len(sequence(quorum.spec.get("controllerQuorumVoters"))) for quorum in quorums), default=0)
    if voters > sum(map(_replicas, quorums)) and not inventory.zookeepers:
        inventory.voters = voters
        inventory.notes.assume("Added the voters of regions that the input lacks, but no brokers", unknown="brokers")
    rest_classes = {resource.name: resource for resource in _of_kind(resources, "KafkaRestClass")}
    for resource in _of_kind(resources, "KafkaTopic"):
        _add_topic(inventory, resource, kafkas, rest_classes)


def _add_regions(inventory: Inventory, kafkas: Sequence[Resource], quorums: Sequence[Resource]) -> None:
    """Add a cluster that spans regions. Controllers are in the rack of the brokers that share their namespace."""
    racks = {kafka: _overrides(inventory, kafka).get("broker.rack", "") for kafka in kafkas}
    if not all(rack and not is_placeholder(rack) for rack in racks.values()):
        inventory.notes.cannot_apply("regions without a fixed broker.rack; see --rack", "Kafka", unknown="racks")
        racks = dict.fromkeys(kafkas, "")
    configs = {kafka: _add_brokers(inventory, kafka, racks[kafka]) for kafka in kafkas}
    for quorum in quorums:
        local = [kafka for kafka in kafkas if kafka.metadata("namespace") == quorum.metadata("namespace")]
        users = [kafka for kafka in local if _uses(kafka, quorum)]
        rack = racks[users[0]] if len(users) == 1 else ""
        kafka = next(iter(users or kafkas), None)
        _add_controllers(inventory, quorum, kafka, configs[kafka] if kafka else {}, rack)


def _add_only_region(inventory: Inventory, resources: Sequence[Resource]) -> None:
    kafka, controllers, zookeeper = (_only(resources, kind) for kind in ("Kafka", "KRaftController", "Zookeeper"))
    dependencies = mapping(kafka.spec, "dependencies") if kafka else {}
    if "zookeeper" in dependencies and "kRaftController" not in dependencies and controllers:
        inventory.notes.cannot_apply("controllers that the brokers do not use yet", controllers.title)
        controllers = None
    config = _add_brokers(inventory, kafka) if kafka else {}
    if controllers is not None:
        wanted = config_text(mapping(dependencies, "kRaftController", "clusterRef").get("name")) or controllers.name
        if wanted != controllers.name:
            raise usage(f"The brokers use the controllers {wanted}, not {controllers.name}.", _ONE_CLUSTER)
        _add_controllers(inventory, controllers, kafka, config)
    elif zookeeper is not None and "kRaftController" not in dependencies:
        inventory.zookeepers = count(zookeeper.spec.get("replicas"), f"The replica count of {zookeeper.title}")
    elif kafka is not None and "zookeeper" in dependencies and "kRaftController" not in dependencies:
        inventory.zookeepers = 3
        inventory.notes.assume(
            "Assumed 3 ZooKeeper nodes, because the input lacks their resource", unknown="zookeepers"
        )


def _only(resources: Sequence[Resource], kind: str) -> Resource | None:
    matching = _of_kind(resources, kind)
    if len(matching) > 1:
        names = ", ".join(resource.title for resource in matching)
        raise usage(f"The resources belong to more than one cluster or region: {names}.", REGIONS_REMEDY)
    return matching[0] if matching else None


def _add_brokers(inventory: Inventory, kafka: Resource, region: str = "") -> dict[str, str]:
    """Return their configs. The operator derives the replication configs from the number of brokers."""
    brokers, overrides = _replicas(kafka), _overrides(inventory, kafka)
    factor, minimum = ("3", "2") if brokers >= 3 else ("1", "1")
    defaults = dict.fromkeys(_FACTORS, factor) | dict.fromkeys(_MINIMUMS, minimum)
    for name in defaults:
        if name not in overrides:
            inventory.notes.assume(
                f"Assumed the operator's defaults, a replication factor of {factor} and a minimum of {minimum}",
                name,
                unknown="broker-configs" if region else None,  # they may depend on the other regions
            )
    reference = config_text(mapping(kafka.spec, "image").get("application"))
    if release := image_of(reference).kafka_version(reference):
        inventory.set_release(release)
    rack = overrides.pop("broker.rack", "")
    if rack and not region:  # it is the same for all brokers, or a variable that differs between them
        inventory.notes.cannot_apply("racks from configOverrides; see --rack", kafka.title, unknown="racks")
    zone_count = mapping(kafka.spec, "rackAssignment").get("availabilityZoneCount", 0)
    zone_count = count(zone_count, f"availabilityZoneCount of {kafka.title}")
    if zone_count:
        inventory.notes.assume(
            "Assumed that each broker runs in the zone that availabilityZoneCount gives its ID", unknown="racks"
        )
    zones = () if rack or zone_count else _zones(inventory, kafka, kafka)
    first_id = _first_id(kafka)
    for index in range(brokers):
        node = ImportedNode(is_broker=True, config=defaults | overrides, is_described=True)
        node.rack = f"zone-{index % zone_count}" if zone_count else emptiest_zone(inventory, node, zones)
        node.rack = region or node.rack
        earlier = inventory.nodes.get(first_id + index)
        if earlier is not None and earlier.is_described and not inventory.is_running:
            raise usage(f"Two regions have the broker ID {first_id + index}.", f"Check their {ID_OFFSET}.")
        pod = mapping(kafka.spec, "podTemplate")
        if "terminationGracePeriodSeconds" in pod:
            node.grace_ms = pod_grace_ms(inventory.notes, {"template": {"pod": pod}}, {})
        inventory.add_node(node, first_id + index)
    return defaults | overrides


def _add_controllers(
    inventory: Inventory, resource: Resource, kafka: Resource | None, broker_config: Mapping[str, str], region: str = ""
) -> None:
    if kafka is not None:
        inventory.notes.assume(
            "Assumed that the controllers have the brokers' configs, apart from their own overrides",
            unknown="controller-configs",
        )
    config = {**broker_config, **_overrides(inventory, resource)}
    zones = _zones(inventory, resource, kafka) if kafka and not region else ()
    for _ in range(_replicas(resource)):
        node = ImportedNode(is_controller=True, config=config, is_described=True)
        node.rack = region or emptiest_zone(inventory, node, zones)
        inventory.add_node(node, None)


def _zones(inventory: Inventory, resource: Resource, kafka: Resource) -> Sequence[str]:
    labels = [config_text(label) for label in sequence(mapping(kafka.spec, "rackAssignment").get("nodeLabels"))]
    if len(labels) > 1:
        inventory.notes.cannot_apply("racks from several node labels; see --rack", kafka.title, unknown="racks")
        return ()
    return zones_of(inventory.notes, mapping(resource.spec, "podTemplate"), labels, resource.title)


def _replicas(resource: Resource) -> int:
    return count(resource.spec.get("replicas"), f"The replica count of {resource.title}")


def _overrides(inventory: Inventory, resource: Resource) -> dict[str, str]:
    entries = sequence(mapping(resource.spec, "configOverrides").get("server"))
    if not all(isinstance(entry, str) for entry in entries):
        raise usage(f"configOverrides.server of {resource.title} is not a list of strings.", "Write - name=value.")
    config: dict[str, str] = {}
    for entry in entries:
        if entry.startswith("-"):
            inventory.notes.cannot_apply(
                "overrides that remove a config", entry[1:].partition("=")[0], unknown="broker-configs"
            )
        else:
            config |= parse_properties(entry, "An entry of configOverrides")
    return config


def _add_topic(
    inventory: Inventory, resource: Resource, kafkas: Sequence[Resource], rest_classes: Mapping[str, Resource]
) -> None:
    spec = resource.spec
    name = config_text(spec.get("name")) or resource.name
    topic = inventory.declare_topic(name, spec.get("partitionCount", 0), spec.get("replicas", 0))
    inventory.configure_topic(name, config_map(spec.get("configs"), f"spec.configs of {resource.title}"))
    rest_class = config_text(mapping(spec, "kafkaRestClassRef").get("name"))
    references = {**rest_classes.get(rest_class or "default", Resource({})).spec, **spec}
    cluster = config_text(mapping(references, "kafkaClusterRef").get("name"))
    kafka = next(iter(kafkas), None)
    if cluster and kafka is not None and all(cluster != region.name for region in kafkas):
        raise usage(f"{resource.title} belongs to the cluster {cluster}, not to {kafka.name}.", _ONE_CLUSTER)
    endpoint = config_text(mapping(references, "kafkaRest").get("endpoint"))
    if cluster:
        topic.cluster = f"Kafka {kafka.name if kafka else cluster}"
    elif (
        kafka is not None and f"//{kafka.name}." not in endpoint and (endpoint or rest_class not in ("", *rest_classes))
    ):
        inventory.notes.assume(
            f"Assumed that the REST endpoint of these topics is that of {kafka.title}", name, unknown="topic-settings"
        )
    elif kafka is None and endpoint:
        topic.cluster = f"the REST endpoint on {endpoint.rpartition('@')[2].rpartition('//')[2].partition('/')[0]}"
    elif kafka is None and rest_class:
        topic.cluster = f"KafkaRestClass {rest_class}"
