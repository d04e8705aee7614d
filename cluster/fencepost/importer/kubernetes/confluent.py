"""Reads the Kafka, KRaftController, Zookeeper and KafkaTopic resources of Confluent for Kubernetes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fencepost.importer.grace_periods import pod_grace_ms
from fencepost.importer.images import image_of
from fencepost.importer.inventory import ImportedNode, Inventory
from fencepost.importer.kubernetes.resource import Resource
from fencepost.importer.kubernetes.zones import emptiest_zone, zones_of
from fencepost.importer.notes import known_keys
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
    "KRaftController": _NODES,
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
_ID_OFFSET = "platform.confluent.io/broker-id-offset"
_ONE_CLUSTER = "Import one cluster at a time."


def reads(resource: Resource) -> bool:
    """Whether a resource describes Confluent's nodes or topics."""
    return resource.group == GROUP and resource.kind in _KEYS


def read_confluent(inventory: Inventory, resources: Sequence[Resource]) -> None:
    """Add the cluster that the resources describe. Raises LabError."""
    for resource in resources:
        inventory.notes.check_keys(f"Confluent's {resource.kind}", resource.spec, _KEYS[resource.kind], "spec.")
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
        inventory.notes.assume("Assumed 3 ZooKeeper nodes, because the input lacks their resource")
    rest_classes = {resource.name: resource for resource in resources if resource.kind == "KafkaRestClass"}
    for resource in resources:
        if resource.kind == "KafkaTopic":
            _add_topic(inventory, resource, kafka, rest_classes)


def _only(resources: Sequence[Resource], kind: str) -> Resource | None:
    found = [resource for resource in resources if resource.kind == kind]
    if len(found) > 1:
        names = ", ".join(resource.title for resource in found)
        raise usage(f"The resources belong to more than one cluster or region: {names}.", _ONE_CLUSTER)
    return found[0] if found else None


def _add_brokers(inventory: Inventory, kafka: Resource) -> dict[str, str]:
    """Return their configs. The operator derives the replication configs from the number of brokers."""
    brokers, overrides = _replicas(kafka), _overrides(inventory, kafka)
    factor, minimum = ("3", "2") if brokers >= 3 else ("1", "1")
    defaults = dict.fromkeys(_FACTORS, factor) | dict.fromkeys(_MINIMUMS, minimum)
    for name in defaults:
        if name not in overrides:
            inventory.notes.assume(
                f"Assumed the operator's defaults, a replication factor of {factor} and a minimum of {minimum}", name
            )
    reference = config_text(mapping(kafka.spec, "image").get("application"))
    if release := image_of(reference).kafka_version(reference):
        inventory.set_release(release)
    rack = overrides.pop("broker.rack", "")
    if rack:  # it is the same for all brokers, or a variable that differs between them
        inventory.notes.cannot_apply("racks from configOverrides; see --rack", kafka.title)
    zone_count = mapping(kafka.spec, "rackAssignment").get("availabilityZoneCount", 0)
    zone_count = count(zone_count, f"availabilityZoneCount of {kafka.title}")
    if zone_count:
        inventory.notes.assume("Assumed that each broker runs in the zone that availabilityZoneCount gives its ID")
    zones = () if rack or zone_count else _zones(inventory, kafka, kafka)
    first_id = count(kafka.metadata("annotations", _ID_OFFSET) or 0, _ID_OFFSET, 2**30)
    for index in range(brokers):
        node = ImportedNode(is_broker=True, config=defaults | overrides, is_described=True)
        node.rack = f"zone-{index % zone_count}" if zone_count else emptiest_zone(inventory, node, zones)
        pod = mapping(kafka.spec, "podTemplate")
        if "terminationGracePeriodSeconds" in pod:
            node.grace_ms = pod_grace_ms(inventory.notes, {"template": {"pod": pod}}, {})
        inventory.add_node(node, first_id + index)
    return defaults | overrides


def _add_controllers(
    inventory: Inventory, resource: Resource, kafka: Resource | None, broker_config: Mapping[str, str]
) -> None:
    if kafka is not None:
        inventory.notes.assume("Assumed that the controllers have the brokers' configs, apart from their own overrides")
    config = {**broker_config, **_overrides(inventory, resource)}
    zones = _zones(inventory, resource, kafka) if kafka else ()
    for _ in range(_replicas(resource)):
        node = ImportedNode(is_controller=True, config=config, is_described=True)
        node.rack = emptiest_zone(inventory, node, zones)
        inventory.add_node(node, None)


def _zones(inventory: Inventory, resource: Resource, kafka: Resource) -> Sequence[str]:
    labels = [config_text(label) for label in sequence(mapping(kafka.spec, "rackAssignment").get("nodeLabels"))]
    if len(labels) > 1:
        inventory.notes.cannot_apply("racks from several node labels; see --rack", kafka.title)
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
            inventory.notes.cannot_apply("overrides that remove a config", entry[1:].partition("=")[0])
        else:
            config |= {name: value.strip() for name, value in parse_properties(entry).items()}
    return config


def _add_topic(
    inventory: Inventory, resource: Resource, kafka: Resource | None, rest_classes: Mapping[str, Resource]
) -> None:
    spec = resource.spec
    name = config_text(spec.get("name")) or resource.name
    topic = inventory.declare_topic(name, spec.get("partitionCount", 0), spec.get("replicas", 0))
    inventory.configure_topic(name, config_map(spec.get("configs"), f"spec.configs of {resource.title}"))
    rest_class = config_text(mapping(spec, "kafkaRestClassRef").get("name"))
    references = {**rest_classes.get(rest_class or "default", Resource({})).spec, **spec}
    cluster = config_text(mapping(references, "kafkaClusterRef").get("name"))
    if cluster and kafka is not None and cluster != kafka.name:
        raise usage(f"{resource.title} belongs to the cluster {cluster}, not to {kafka.name}.", _ONE_CLUSTER)
    endpoint = config_text(mapping(references, "kafkaRest").get("endpoint"))
    if cluster:
        topic.cluster = f"Kafka {cluster}"
    elif (
        kafka is not None and f"//{kafka.name}." not in endpoint and (endpoint or rest_class not in ("", *rest_classes))
    ):
        inventory.notes.assume(f"Assumed that the REST endpoint of these topics is that of {kafka.title}", name)
    elif kafka is None and endpoint:
        topic.cluster = f"the REST endpoint on {endpoint.rpartition('@')[2].rpartition('//')[2].partition('/')[0]}"
    elif kafka is None and rest_class:
        topic.cluster = f"KafkaRestClass {rest_class}"
