"""A value that the input does not give is unknown, and a finding that depends on it says so first."""

import pytest
import yaml
from tests.importer.kubernetes_samples import CONFLUENT, racks
from tests.importer.survival.generated_clusters import results_of

from fencepost import LabError
from fencepost.importer.survival.summary import summarize

BROKER = "broker.id=1\nzookeeper.connect="
COMPOSE = """services:
  zk: {image: "zookeeper:3.9"}
  kafka: {image: "confluentinc/cp-kafka:7.6.0", environment: {KAFKA_BROKER_ID: 1, KAFKA_ZOOKEEPER_CONNECT: "%s:2181"}}
"""
PODS = """{apiVersion: v1, kind: Service, metadata: {name: zk}, spec: {selector: {app: zk}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ensemble}
spec: {replicas: 5, template: {metadata: {labels: {app: zk}}, spec: {containers: [{image: "zookeeper:3.9"}]}}}
"""
DEV_PODS = PODS.replace("{name:", "{namespace: dev, name:")


@pytest.mark.parametrize(
    ("inputs", "controllers", "unknown"),
    [
        ([f"{BROKER}zk:2181"], 3, {"zookeepers"}),
        ([f"{BROKER}a:1,a:1,a:1"], 3, {"zookeepers"}),
        ([f"{BROKER}a:1,b:1,c:1/kafka"], 3, set()),
        ([f"{BROKER}zk.shop.svc:2181", PODS], 5, set()),
        ([f"{BROKER}zk.dev.svc.cluster.local:2181", DEV_PODS], 5, set()),
        ([f"{BROKER}zk.shop.svc:2181", DEV_PODS], 3, {"zookeepers"}),
        ([f"{BROKER}other:2181", PODS], 3, {"zookeepers"}),
        ([COMPOSE % "zk"], 1, set()),
        ([COMPOSE % "other"], 3, {"zookeepers"}),
        (["node.id=1\nprocess.roles=broker\ncontroller.quorum.bootstrap.servers=quorum:9093"], 3, {"controllers"}),
    ],
)
def test_size_of_the_quorum_is_counted_or_unknown(imported, inputs, controllers, unknown):
    document, _ = imported(*inputs)
    assert document["cluster"]["controllers"] == controllers
    assert {"zookeepers", "controllers"}.intersection(document["imported"]["unknown"]) == unknown


DESCRIPTION = """Topic: orders %s PartitionCount: 1 ReplicationFactor: 2 Configs: %s
Topic: orders Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2
"""
OWN_IMAGE = PODS.replace('"zookeeper:3.9"', "shop/broker, env: [{name: KAFKA_ZOOKEEPER_CONNECT, value: zk}]")
KRAFT = "node.id=1\ncontroller.quorum.voters=7@a:1,8@b:1,9@c:1"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("value", "guessed", "given"),
    [
        ("inherited-configs", DESCRIPTION % ("", ""), DESCRIPTION % ("TopicId: a", "")),
        ("inherited-configs", DESCRIPTION % ("", ""), DESCRIPTION % ("", "min.insync.replicas=1")),
        ("brokers", COMPOSE.replace("kafka: {", "kafka: {deploy: {mode: global}, ") % "zk", COMPOSE % "zk"),
        ("zookeepers", COMPOSE.replace("zk: {", "zk: {deploy: {mode: global}, ") % "zk", COMPOSE % "zk"),
        ("storage", OWN_IMAGE, OWN_IMAGE.replace("shop/broker", "apache/kafka")),
        ("controller-configs", KRAFT, f"{BROKER}zk:2181"),
    ],
    ids=["old-description", "own-config", "global-brokers", "global-zookeepers", "own-image", "no-controller-file"],
)
def test_guessed_value_is_unknown(imported, value, guessed, given):
    assert value in imported(guessed)[0]["imported"]["unknown"]
    assert value not in imported(given)[0]["imported"]["unknown"]


def test_output_of_kafka_configs_is_not_read_as_properties(imported):
    with pytest.raises(LabError, match="output of kafka-configs"):
        imported("All configs for broker 1 are:\n  broker.rack=a sensitive=false synonyms={}\n")


def region(name, first_id, voters, cluster_id="shop"):
    def resource(kind, offset, **spec):
        annotations = {"platform.confluent.io/broker-id-offset": str(offset)}
        metadata = {"name": kind.lower(), "namespace": name, "annotations": annotations}
        return {"apiVersion": CONFLUENT, "kind": kind, "metadata": metadata, "spec": spec}

    all_voters = [{"nodeId": number} for number in (910, 911, 920)]
    quorum = resource(
        "KRaftController", 900 + first_id, replicas=voters, clusterID=cluster_id, controllerQuorumVoters=all_voters
    )
    uses_quorum = {"kRaftController": {"clusterRef": {"name": "kraftcontroller"}}}
    kafka = resource(
        "Kafka", first_id, replicas=2, dependencies=uses_quorum, configOverrides={"server": [f"broker.rack={name}"]}
    )
    return yaml.safe_dump_all([quorum, kafka])


def test_regions_with_one_cluster_id_are_racks_of_one_cluster(imported):
    document, _ = imported(region("east", 10, 2), region("west", 20, 1))
    assert racks(document) == ["east", "east", "west", "west"]
    assert [each["rack"] for each in document["cluster"]["controllers"]] == ["east", "east", "west"]


def test_one_region_of_several_has_all_voters_and_unknown_brokers(imported):
    document, _ = imported(region("west", 20, 1))
    assert document["cluster"]["controllers"] == 3
    assert "brokers" in document["imported"]["unknown"]


@pytest.mark.parametrize(
    ("west", "cause"),
    [(region("west", 20, 1, "other"), "different clusters"), (region("west", 11, 1), "broker ID 11")],
    ids=["cluster-ids", "broker-ids"],
)
def test_regions_that_cannot_be_one_cluster_are_rejected(imported, west, cause):
    with pytest.raises(LabError, match=cause):
        imported(region("east", 10, 2), west)


@pytest.mark.thorough
@pytest.mark.parametrize(("factor", "claim"), [(3, "would survive"), (1, "would not survive")])
def test_result_without_topics_names_that_and_counts_none(imported, factor, claim):
    document, _ = imported(f"node.id=1\ndefault.replication.factor={factor}\nbroker.session.timeout.ms=3000")
    results = results_of(document, ["broker-crash-b1"])
    summary = summarize(results, results.findings())
    assert summary.headline[0].startswith(f"A new topic with the brokers' defaults {claim}")
    assert summary.headline[0].endswith("with assumed values.")
    assert summary.headline[-1].startswith("Unknown from the input: your topics")
    assert "1 of 1" not in summary.text()
    assert summary.commands[0].startswith("kafka-topics")
