"""An import reads an application's own files, and keeps their sections apart."""

import pytest

from fencepost.lab.errors import LabError

TOPICS = "Topic: t PartitionCount: 1 ReplicationFactor: 1 Configs:\nTopic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1"


@pytest.fixture
def clients(imported, tmp_path):
    """Imports one file, and returns the side, library, acks and configs of each client."""

    def run(name, text, **options):
        (tmp_path / name.partition("#")[0]).write_text(text)
        document, _ = imported(TOPICS, tmp_path / name, **options)
        return [
            (each.get("library", "java"), each.get("acks", "read"), each.get("config", {}))
            for each in document["clients"].values()
        ]

    return run


@pytest.mark.parametrize("name", ["client.ini", "client.properties", "client"])
def test_each_section_of_an_ini_file_keeps_its_settings(clients, name):
    text = "[default]\nretry.backoff.ms=7\n[producer]\nacks=1\n[consumer]\ngroup.id=g\nrequest.timeout.ms=9"
    assert clients(name, text) == [
        ("java", 1, {"retry.backoff.ms": "7"}),
        ("java", "read", {"retry.backoff.ms": "7", "request.timeout.ms": "9"}),
    ]


def test_later_section_does_not_hide_an_earlier_one(clients):
    text = "[DEFAULT]\nlinger.ms=9\n[metrics-out]\nacks=1\n[orders]\nacks=all"
    assert clients("a.ini", text) == [("java", 1, {"linger.ms": "9"}), ("java", "all", {"linger.ms": "9"})]
    assert clients("a.ini#orders", text) == [("java", "all", {"linger.ms": "9"})]


@pytest.mark.parametrize("heading", ["consumer", "billing-consumer"])
def test_default_section_is_the_producer_if_no_other_is(clients, heading):
    text = f"[default]\nacks=1\n[{heading}]\ngroup.id=g\nmax.poll.records=9"
    assert clients("a.ini", text) == [("java", 1, {}), ("java", "read", {"max.poll.records": "9"})]


def test_dotnet_file_settles_its_library(clients):
    text = """{ // comment
        "Kafka": {"Producer": {"Acks": "Leader", "SaslPassword": "hunter2"}, "Consumer": {"SocketTimeoutMs": 3000,}}}"""
    assert clients("appsettings.json", text) == [
        ("librdkafka", 1, {}),
        ("librdkafka", "read", {"socket.timeout.ms": "3000"}),
    ]


def test_dotnet_file_with_only_an_address_settles_its_library(clients):
    text = '{"Kafka": {"BootstrapServers": "k:9092"}}'
    assert clients("appsettings.json", text) == [("librdkafka", "all", {}), ("librdkafka", "read", {})]


def test_spring_file_settles_its_library(clients):
    text = "services: {a: b}\nspring:\n  kafka:\n    producer: {acks: '${ACKS:1}', batch-size: 1KB}"
    assert clients("application.yml", text, library="librdkafka") == [("java", 1, {"batch.size": "1024"})]


def test_spring_profile_must_be_chosen(clients):
    text = "spring.kafka.producer.acks=all\n#---\nspring.config.activate.on-profile=fast\nspring.kafka.producer.acks=0"
    with pytest.raises(LabError, match=r"application\.properties#fast"):
        clients("application.properties", text)
    assert clients("application.properties#fast", text) == [("java", 0, {})]


def test_yaml_mapping_with_an_address_is_a_client(clients):
    text = "debug: true\nkafka:\n  bootstrap.servers: k:9092\n  acks: 1\n  sasl.password: hunter2"
    assert clients("config.yaml", text) == [("java", 1, {})]
