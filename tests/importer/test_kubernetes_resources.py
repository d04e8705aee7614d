"""Each Kubernetes resource is identified by its API group, and is applied or listed as not understood."""

import pytest
import yaml
from tests.importer.kubernetes_samples import CONFLUENT, STRIMZI, racks

from fencepost import LabError

PERSISTENT = {"type": "persistent-claim"}


def resource(version, kind, title="shop", **spec):
    metadata = {"name": title, "labels": {"strimzi.io/cluster": "shop"}}
    return yaml.safe_dump({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec})


def pool(name, replicas, **spec):
    return resource(STRIMZI, "KafkaNodePool", name, replicas=replicas, roles=["broker"], storage=PERSISTENT, **spec)


def not_understood(document):
    return " ".join(document["imported"].get("not-understood", []))


def test_confluent_cluster_has_its_nodes_racks_configs_release_and_topics(imported):
    document, _ = imported(
        resource(CONFLUENT, "KRaftController", "quorum", replicas=5),
        resource(
            CONFLUENT,
            "Kafka",
            replicas=4,
            image={"application": "confluentinc/cp-server:8.1.0"},
            rackAssignment={"availabilityZoneCount": 2},
            configOverrides={"server": ["offsets.topic.replication.factor=4", "min.insync.replicas=1"]},
            dependencies={"kRaftController": {"clusterRef": {"name": "quorum"}}},
        ),
        resource(CONFLUENT, "KafkaTopic", name="Pay", partitionCount=6, configs={"min.insync.replicas": "3"}),
    )
    cluster = document["cluster"]
    assert (racks(document), cluster["controllers"], cluster["version"]) == (["zone-0", "zone-1"] * 2, 5, "4.1")
    assert (cluster["config"]["offsets.topic.replication.factor"], cluster["config"]["min.insync.replicas"]) == (4, 1)
    topic = cluster["topics"]["Pay"]
    assert ([*map(len, topic["replicas"])], topic["config"]) == ([3] * 6, {"min.insync.replicas": 3})
    assert not not_understood(document)


def test_small_confluent_cluster_with_zookeeper_has_unreplicated_internal_topics(imported):
    kafka = resource(CONFLUENT, "Kafka", replicas=2, dependencies={"zookeeper": {"endpoint": "zk:2181"}})
    cluster = imported(kafka, resource(CONFLUENT, "Zookeeper", replicas=1))[0]["cluster"]
    assert (cluster["controllers"], cluster["config"]["offsets.topic.replication.factor"]) == (1, 1)


@pytest.mark.parametrize(
    "inputs",
    [
        [resource(CONFLUENT, "Kafka", replicas=3), resource(STRIMZI, "KafkaTopic")],
        [resource(CONFLUENT, "Kafka", name, replicas=3) for name in "ab"],
        [resource(CONFLUENT, "Kafka", replicas=3), resource(CONFLUENT, "KafkaTopic", kafkaClusterRef={"name": "b"})],
        [resource(CONFLUENT, "KafkaTopic", name, kafkaClusterRef={"name": name}) for name in "ab"],
        [resource(CONFLUENT, "KafkaTopic", name, kafkaRest={"endpoint": f"https://{name}"}) for name in "ab"],
        [pool("a", 3), pool("a", 5)],
    ],
)
def test_resources_of_two_clusters_are_rejected(imported, inputs):
    with pytest.raises(LabError, match="one cluster at a time"):
        imported(*inputs)


def test_repeated_resource_counts_once(imported):
    assert len(racks(imported(pool("a", 3), pool("a", 3))[0])) == 3


@pytest.mark.parametrize(
    ("text", "subject"),
    [
        (resource("kafka.banzaicloud.io/v1alpha1", "KafkaTopic", "other", partitions=3), "KafkaTopic other"),
        (resource("batch/v1", "Job", "create-topics"), "Job create-topics"),
        (resource(STRIMZI, "KafkaRebalance"), "KafkaRebalance shop"),
        (resource(STRIMZI, "KafkaTopic", partitionCount=6), "spec.partitionCount"),
        (resource(STRIMZI, "KafkaTopic", config={"confluent.placement.constraints": "{}"}), "placement.constraints"),
        (resource(STRIMZI, "Kafka", kafka={"tieredStorage": {}}), "spec.kafka.tieredStorage"),
        (pool("b", 1, template={"pod": {"schedulerName": "x"}}), "spec.template.pod.schedulerName"),
        (resource(STRIMZI, "KafkaTopic") + "---\npartitions: 3", "input-1"),
    ],
)
def test_what_could_affect_placement_is_listed(imported, text, subject):
    assert not_understood(imported(pool("a", 3), text)[0]).endswith(subject)


def test_what_cannot_affect_placement_is_not_listed_beside_the_findings(imported):
    others = [resource("v1", "Service"), resource(STRIMZI, "KafkaUser"), resource("policy/v1", "PodDisruptionBudget")]
    assert not not_understood(imported(pool("a", 3, resources={}), *others)[0])


def rack_variable(**entry):
    return {"kafkaContainer": {"env": [{"name": "RACK", **entry}]}}


def test_strimzi_racks_come_from_the_variable_of_the_pool_or_else_of_the_cluster(imported):
    rack = {"type": "environment-variable", "envVarName": "RACK"}
    kafka = resource(STRIMZI, "Kafka", kafka={"rack": rack, "template": rack_variable(value="east")})
    document, _ = imported(kafka, pool("a", 2), pool("b", 1, template=rack_variable(value="west")))
    assert racks(document) == ["east", "east", "west"]
    document, _ = imported(kafka, pool("a", 2), pool("b", 1, template=rack_variable(valueFrom={})))
    assert racks(document) == [None] * 3
    assert "--rack): b" in not_understood(document)


def test_pool_without_a_pod_template_is_confined_to_the_zones_of_the_cluster(imported):
    rule = {"key": "zone", "operator": "In", "values": ["east", "west"]}
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{"matchExpressions": [rule]}]}}
    template = {"pod": {"affinity": {"nodeAffinity": required}}}
    kafka = resource(STRIMZI, "Kafka", kafka={"rack": {"topologyKey": "zone"}, "template": template})
    assert racks(imported(kafka, pool("a", 3))[0]) == ["east", "west", "east"]


@pytest.mark.parametrize(("release", "version"), [("4.4.1", "4.4"), ("3.9.0", "3.9"), ("3.6.2", "3.9"), ("", None)])
def test_scenario_has_the_nearest_release(imported, release, version):
    document, notes = imported(resource(STRIMZI, "Kafka", kafka={"version": release}), pool("a", 3))
    assert document["cluster"].get("version") == version
    assert ("behaves like" in notes) == (release == "3.6.2")


def test_deployment_that_runs_kafka_is_a_node(imported):
    variables = {"KAFKA_NODE_ID": "7", "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_LISTENERS": "A://:1"}
    container = {"image": "apache/kafka", "env": [{"name": name, "value": value} for name, value in variables.items()]}
    document, _ = imported(resource("apps/v1", "Deployment", template={"spec": {"containers": [container]}}))
    assert document["cluster"]["brokers"] == [{"id": "b7"}]
