"""Kafka's formatters read the internal topics, and share groups stored in the earlier layout continue."""

import tarfile
import time
from contextlib import closing
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, ShareConsumer
from java_tools import JavaTools
from secure_cluster import TOPIC, SecureCluster

pytestmark = pytest.mark.live

RELEASED = Path(__file__).parents[1] / "server" / "storage" / "released" / "share-groups-fdc97b9.tar.gz"
"""One broker. The share group `workers` accepted the ten records of `jobs`, except offsets 3 and 7."""

OPTIONS = [
    *(
        f"--config={topic}.num.partitions=1"
        for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")
    ),
    "--config=log.retention.ms=-1",
    "--config=group.initial.rebalance.delay.ms=0",
]


def first_poll(consumer, topic):
    with closing(consumer):
        consumer.subscribe([topic])
        deadline_s = time.monotonic() + 120
        while not (polled := consumer.poll(0.2)):
            assert time.monotonic() < deadline_s, "no record arrived"
        return polled


@pytest.mark.thorough
def test_a_share_group_of_an_earlier_release_continues(tmp_path):
    with tarfile.open(RELEASED) as archive:
        archive.extractall(tmp_path, filter="data")
    with closing(SecureCluster(tmp_path, "--name", "old", "--data-dir", str(tmp_path / "data"), *OPTIONS)) as cluster:
        records = first_poll(ShareConsumer({"bootstrap.servers": cluster.bootstrap, "group.id": "workers"}), "jobs")
        assert [(each.offset(), each.delivery_count()) for each in records] == [(3, 2), (7, 2)]


@pytest.mark.java
@pytest.mark.thorough
def test_kafka_decodes_every_record_type(tmp_path):
    java = JavaTools("4.2.0")
    with closing(SecureCluster(tmp_path, *OPTIONS, "--config=group.share.auto.offset.reset=earliest")) as cluster:
        config = {"bootstrap.servers": cluster.bootstrap}
        producer = Producer({**config, "transactional.id": "t"})
        producer.init_transactions()
        producer.begin_transaction()
        producer.produce(TOPIC, b"one")
        producer.commit_transaction()
        first_poll(ShareConsumer({**config, "group.id": "share"}), TOPIC)
        for protocol in ("classic", "consumer"):
            own = {"group.id": protocol, "group.protocol": protocol, "auto.offset.reset": "earliest"}
            first_poll(Consumer({**config, **own}), f"^{TOPIC}")
        for topic, decoder, types in (
            ("__consumer_offsets", "offsets", [1, 2, 3, 5, 6, 7, 8, *range(10, 17)]),
            ("__share_group_state", "share-group-state", [0]),
            ("__transaction_state", "transaction-log", [0]),
        ):
            segment = cluster.data / "b1" / f"{topic}-0" / f"{0:020}.log"
            output = java.run("dump-log", f"--{decoder}-decoder", "--files", str(segment))
            assert "Error" not in output and "Exception" not in output
            assert [each for each in types if f'key: {{"type":"{each}"' not in output] == []
