"""Clients negotiate Kafka 2.0's API versions with a cluster that emulates that release, or are pinned to older ones."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import closing

import kafka
import pytest
from confluent_kafka import Producer
from steady_writers import PinnedKafkaPythonWriter
from test_leader_changes import kill_the_leader_while_writing, written
from three_brokers import ThreeBrokers

from fencepost.base.ids import TopicPartition
from fencepost.tools.client.protocol_client import GROUP_KEY, ProtocolClient

pytestmark = [pytest.mark.live, pytest.mark.thorough]

TIMEOUT_S = 60


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ThreeBrokers]:
    cluster = ThreeBrokers(tmp_path_factory.mktemp("older") / "data", {"fencepost.as.version": "2.0"})
    yield cluster
    cluster.close()


def fill(cluster: ThreeBrokers, topic: str) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for number in range(20):
        producer.produce(topic, b"%d" % number)
    assert producer.flush(TIMEOUT_S) == 0


def test_kafka_python_detects_version_2_0_and_consumes(cluster: ThreeBrokers) -> None:
    topic = cluster.new_topic()
    fill(cluster, topic)
    consumer = kafka.KafkaConsumer(
        topic, bootstrap_servers=cluster.bootstrap, auto_offset_reset="earliest", group_id="g"
    )
    with closing(kafka.KafkaAdminClient(bootstrap_servers=cluster.bootstrap)) as admin:
        assert admin._manager.broker_version == (2, 0)
    found: list[bytes] = []
    while len(found) < 20:
        found += [record.value for records in consumer.poll(1000).values() for record in records]
    consumer.close()
    assert found == [b"%d" % number for number in range(20)]
    with ProtocolClient(cluster.bootstrap, TIMEOUT_S * 1000) as tool:
        assert tool.coordinator(GROUP_KEY, "g", "a request for one group, as before KIP-699") in tool.nodes()


@pytest.mark.skipif(shutil.which("kcat") is None, reason="kcat is not installed")
def test_kcat_detects_version_2_0_and_consumes(cluster: ThreeBrokers) -> None:
    topic = cluster.new_topic()
    fill(cluster, topic)
    command = ["kcat", "-b", cluster.bootstrap, "-C", "-t", topic, "-o", "beginning", "-e", "-X", "debug=feature"]
    run = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=True)
    assert run.stdout.split() == [str(number) for number in range(20)]
    assert "ApiKey Fetch (1) Versions 0..8" in run.stderr


@pytest.mark.parametrize("release", [(0, 9), (0, 10), (0, 10, 1)], ids=str)
def test_pinned_kafka_python_exchanges_records_with_a_current_client(
    cluster: ThreeBrokers, release: tuple[int, ...]
) -> None:
    topic, expected = cluster.new_topic(), []
    has_timestamps = release >= (0, 10)
    for codec in (None, "gzip", "snappy", "lz4") if has_timestamps else (None, "gzip", "snappy"):  # lz4 needs xxhash
        options = {"bootstrap_servers": cluster.bootstrap, "compression_type": codec, "acks": "all"}
        value = f"{codec} ".encode() * 50
        with closing(kafka.KafkaProducer(**options, api_version=release)) as old:
            old.send(topic, value, b"old", timestamp_ms=5).get(TIMEOUT_S)
        current = Producer({"bootstrap.servers": cluster.bootstrap, "compression.type": codec or "none"})
        current.produce(topic, value, b"new", timestamp=6, headers={"dropped": "yes"})
        assert current.flush(TIMEOUT_S) == 0
        expected += [(b"old", value, 5 if has_timestamps else None), (b"new", value, 6 if has_timestamps else None)]
    options = {"group_id": topic, "auto_offset_reset": "earliest", "consumer_timeout_ms": TIMEOUT_S * 1000}
    with closing(
        kafka.KafkaConsumer(topic, bootstrap_servers=cluster.bootstrap, api_version=release, **options)
    ) as old:
        read = [next(old) for _ in expected]
    assert [(record.key, record.value, record.timestamp) for record in read] == expected


def test_pinned_producer_loses_no_acknowledged_record_when_the_leader_is_killed(cluster: ThreeBrokers) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    writer = PinnedKafkaPythonWriter(cluster.bootstrap, partition)
    kill_the_leader_while_writing(cluster, writer, partition)
    assert writer.failures == []
    assert set(written(cluster, partition)) == set(writer.acknowledged) == set(writer.sent)
