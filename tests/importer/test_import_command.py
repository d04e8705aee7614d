"""`fencepost import` models the cluster that its input describes, or reports why it cannot."""

from collections import Counter
from pathlib import Path
from random import Random

import pytest

import fencepost
from fencepost.scenario import make_plan, run_in_simulation

SAMPLES = Path(__file__).parent / "samples"
TOPICS = (SAMPLES / "topics.txt").read_text()


@pytest.mark.thorough
@pytest.mark.parametrize(
    "text",
    [TOPICS, TOPICS.expandtabs(), TOPICS.replace(": ", ":"), f"$ kafka-topics --describe\nWARN ignored\n{TOPICS}"],
    ids=["tabs", "spaces", "compact", "pasted"],
)
def test_topic_description_keeps_broker_ids_assignments_and_configs(imported, text):
    document, _ = imported(text)
    assert document["cluster"]["topics"]["orders"] == {
        "replicas": [["b101", "b102", "b103"], ["b102", "b103", "b101"]],
        "config": {"min.insync.replicas": 2, "cleanup.policy": "compact,delete"},
    }
    assert list(document["variants"]) == ["fixed-broker-crash-b101", "fixed-broker-crash-b103"]


def test_zookeeper_era_properties_are_translated(imported):
    document, notes = imported(SAMPLES / "server.properties", TOPICS)
    assert document["cluster"]["features"] == {"eligible.leader.replicas.version": 0, "transaction.version": 0}
    assert document["cluster"]["config"] == {
        "broker.session.timeout.ms": 6000,
        "default.replication.factor": 3,
        "log.retention.hours": 72,
        "min.insync.replicas": 2,
    }
    for name in ("num.io.threads", "ssl.key.password", "inter.broker.protocol.version", "log.dirs"):
        assert notes.count(name) == 1


def test_strimzi_pools_racks_and_topics_are_imported(imported):
    document, _ = imported(SAMPLES / "strimzi.yaml")
    cluster = document["cluster"]
    racks = {broker["id"]: broker["rack"] for broker in cluster["brokers"]}
    assert len(racks) == 4
    assert [each["rack"] for each in cluster["controllers"]] == ["zone-a", "zone-b", "zone-c"]
    assert [len({racks[name] for name in each}) for each in cluster["topics"]["Shop_Carts"]["replicas"]] == [3, 3]
    assert "zone-crash-zone-b" in document["imported"]["failures"]


def test_compose_services_are_imported(imported):
    document, notes = imported(SAMPLES / "compose.yaml")
    cluster = document["cluster"]
    assert (cluster["brokers"], cluster["controllers"], cluster["combined"]) == ([{"id": "b7"}, {"id": "b0"}], 1, True)
    assert cluster["config"] == {"min.insync.replicas": 2}
    assert "keys" in document["clients"]["write-prices"]
    assert "run no broker and change no topic: console" in notes
    assert "may create topics or start a broker): setup" in notes


def test_a_service_extends_one_in_another_file(imported):
    text = f"services: {{k: {{extends: {{file: {SAMPLES / 'compose.yaml'}, service: two}}}}}}"
    assert imported(text)[0]["cluster"]["brokers"] == [{"id": "b7"}]


def test_one_node_of_a_dynamic_quorum_implies_the_others(imported):
    text = "node.id=101\nprocess.roles=broker,controller\ncontroller.quorum.bootstrap.servers=a:1,b:1,c:1\nlog.dirs=/d"
    cluster = imported(text, TOPICS)[0]["cluster"]
    assert (len(cluster["brokers"]), cluster["controllers"], cluster["combined"]) == (3, 3, True)
    assert cluster["voters"] == ["b101", "b102", "b103"]
    assert "voters" not in imported(f"{text}\ncontroller.quorum.voters=101@a:1,102@b:1,103@c:1", TOPICS)[0]["cluster"]


@pytest.mark.thorough
def test_groups_use_the_imported_placement_of_their_offsets(imported):
    document, _ = imported(TOPICS.replace("audit.log", "__consumer_offsets"), "group.id=billing", topic="orders")
    assert document["cluster"]["topics"]["__consumer_offsets"]["replicas"] == [["b103"]]
    result = run_in_simulation(make_plan(document), 1, "").result
    assert (result.verdict, list(document["clients"])) == ("as-expected", ["write-orders", "read-orders"])
    assert result.consumed > 0


@pytest.mark.thorough
def test_client_properties_are_applied_to_workloads(imported):
    producer = "acks=1\nlinger.ms=20\nsasl.password=hunter2\nhunter2\nvalue.serializer=x"
    consumer = "group.id=billing\nheartbeat.interval.ms=20000\nsession.timeout.ms=60000"
    clients = imported(TOPICS, producer, consumer)[0]["clients"]
    assert (clients["write-orders"]["acks"], clients["write-orders"]["config"]) == (1, {"linger.ms": "20"})
    assert (clients["read-orders"]["group"], len(clients["read-orders"]["config"])) == ("billing", 2)
    assert clients["read-orders"]["committed"] == "end"


def test_under_replicated_partitions_and_unknown_racks_are_reported(imported):
    document, notes = imported(TOPICS.replace("Isr: 102,101", "Isr: 102"), rack=["a=101"])
    assert "the simulated copy starts in sync: payments-0" in notes
    assert document["imported"]["in-sync"] == {"payments-0": ["b102"]}
    offline, _ = imported(TOPICS.replace("Leader: 103", "Leader: none"))
    assert offline["imported"]["in-sync"] == {"audit.log-0": []}
    assert "(see --rack): 102, 103" in notes
    assert "zone-crash" not in document["failures"]["kinds"]


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("", "does not describe"),
        ("\n".join(TOPICS.split("\n")[:2]), "1 of the 2 partitions"),
        ("\n".join(TOPICS.split("\n")[1:]), "no summary line"),
        (TOPICS.replace("Configs: min.ins", "Configs: \nmin.ins"), "line 2"),
        (TOPICS[: TOPICS.index("103")], "line 2"),
        (TOPICS + TOPICS.replace("103", "104"), "listed twice"),
        ("node.id=1\nmin.insync.replicas=${env:hunter2}", "min.insync.replicas is invalid"),
        ("services:\n  a: [hunter2", "not valid YAML"),
        ("services: {a: {extends: b}}", "extends"),
        ("kind: Kafka\nspec: {kafka: {}}", "no replica count"),
        ("kind: Kafka\nspec: {kafka: {replicas: many}}", "whole number"),
    ],
)
def test_incomplete_or_invalid_input_is_rejected(imported, text, cause):
    with pytest.raises(fencepost.LabError, match=cause) as raised:
        imported(text)
    assert raised.value.exit_code == 2
    assert "hunter2" not in str(raised.value)


@pytest.mark.thorough
def test_reduction_keeps_the_only_partition_affected_by_rack_loss(imported):
    rng, lines = Random(1), []
    for topic in range(60):
        lines.append(f"Topic: t{topic} PartitionCount: 30 ReplicationFactor: 3 Configs: min.insync.replicas=2")
        for partition in range(30):
            racks = (1, 1, 2) if (topic, partition) == (41, 17) else rng.sample(range(3), 3)
            ids = ",".join(str(30 * rack + at) for rack, at in zip(racks, rng.sample(range(30), 3), strict=True))
            lines.append(f"Topic: t{topic} Partition: {partition} Leader: 1 Replicas: {ids} Isr: {ids}")
    options = [f"r{rack}={','.join(map(str, range(30 * rack, 30 * rack + 30)))}" for rack in range(3)]
    document, notes = imported("\n".join(lines), rack=options)
    rack_of = {broker["id"]: broker["rack"] for broker in document["cluster"]["brokers"]}
    in_r1 = {
        name: max(Counter(map(rack_of.get, each))["r1"] for each in topic["replicas"])
        for name, topic in document["cluster"]["topics"].items()
    }
    assert in_r1.pop("t41") == 2
    assert set(in_r1.values()) == {1}
    assert len(in_r1) <= 3
    assert "Reduced 90 brokers, 60 topics and 1,800 partitions" in notes


@pytest.mark.extended
def test_generated_scenario_shows_which_topics_survive(imported):
    result = run_in_simulation(make_plan(imported(TOPICS)[0], "broker-crash-b101"), 1, "").result
    assert [check.id for check in result.checks if not check.is_as_expected] == ["survival"]
    assert {each.topic: (each.writable, each.unwritable_until_healed, each.lost) for each in result.topics} == {
        "audit.log": (True, False, 0),
        "orders": (False, False, 0),
        "payments": (False, True, 0),
    }


@pytest.mark.extended
def test_a_crash_exposes_a_producer_with_acks_1(imported):
    result = run_in_simulation(make_plan(imported(TOPICS, "acks=1")[0], "broker-crash-b102-lagging"), 1, "").result
    assert result.verdict == "different"
    assert result.lost > 0


@pytest.mark.thorough
@pytest.mark.live
def test_running_cluster_is_imported_over_sasl(imported, tmp_path):
    config = {"min.insync.replicas": 2}
    with fencepost.Cluster(
        topics={"orders": 2}, racks=["east", "west"], config=config, profile="kafka", security="sasl"
    ) as running:
        properties = running.client_properties["librdkafka"]
        login = tmp_path / "client.properties"
        login.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
        document, notes = imported(bootstrap_server=running.bootstrap, command_config=login)
    cluster = document["cluster"]
    assert [broker["rack"] for broker in cluster["brokers"]] == ["east", "west", "east"]
    assert (cluster["controllers"], cluster["config"]["min.insync.replicas"]) == (3, 2)
    assert [sorted(each) for each in cluster["topics"]["orders"]["replicas"]] == [["b1", "b2", "b3"]] * 2
    assert properties["sasl.password"] not in f"{document}{notes}"
