"""Compaction, DeleteRecords and fetching from a follower in the consumer's rack, on a real cluster."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from typing import Any

import confluent_kafka
import kafka
import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient
from three_brokers import ThreeBrokers, replica_states

from fencepost.base.ids import TopicPartition
from fencepost.lab.targets.local.node_status import Observation
from fencepost.lab.targets.replica_files import read_stored_batches

pytestmark = [pytest.mark.live, pytest.mark.thorough]

TIMEOUT_S = 60.0
PROPERTIES = {"log.cleaner.backoff.ms": "200", "replica.selector.class": "RackAwareReplicaSelector"}
RACKS = ("east", "west", "north")
COMPACTED = {"cleanup_policy": "compact", "internal_segment_bytes": "4096", "min_cleanable_dirty_ratio": "0.01"}


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ThreeBrokers]:
    cluster = ThreeBrokers(tmp_path_factory.mktemp("old") / "data", PROPERTIES, RACKS, profile="steady")
    yield cluster
    cluster.close()


def produce(cluster: ThreeBrokers, topic: str, records: list[tuple[str | None, str]]) -> list[str]:
    """Produce with acks=all; return the names of the errors."""
    errors: list[str] = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 0, "batch.num.messages": 5})

    def delivered(error: Any, _: Any) -> None:
        if error is not None:
            errors.append(error.name())

    for key, value in records:
        producer.produce(topic, value, key, on_delivery=delivered)
    assert producer.flush(TIMEOUT_S) == 0
    return errors


def consume_with_confluent(cluster: ThreeBrokers, topic: str) -> list[tuple[int, bytes, bytes]]:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "g", "enable.partition.eof": True})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, confluent_kafka.OFFSET_BEGINNING)])
    found = []
    while True:
        message = consumer.poll(TIMEOUT_S)
        assert message is not None, "the consumer did not reach the log end"
        if message.error():
            assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF
            consumer.close()
            return found
        found.append((message.offset(), message.key(), message.value()))


def consume_with_kafka_python(cluster: ThreeBrokers, topic: str) -> list[tuple[int, bytes, bytes]]:
    partition = kafka.TopicPartition(topic, 0)
    consumer = kafka.KafkaConsumer(bootstrap_servers=cluster.bootstrap, group_id=None)
    consumer.assign([partition])
    consumer.seek_to_beginning(partition)
    end = consumer.end_offsets([partition])[partition]
    found = []
    while consumer.position(partition) < end:
        for records in consumer.poll(1000).values():
            found += [(record.offset, record.key, record.value) for record in records]
    consumer.close()
    return found


def stored(cluster: ThreeBrokers, name: str, partition: TopicPartition) -> int:
    """Count the records on a broker's disk."""
    return sum(len(batch.values) for batch in read_stored_batches(cluster.target.directory(name), partition))


def test_compaction_keeps_the_latest_values_on_every_replica(cluster: ThreeBrokers) -> None:
    partition = TopicPartition(cluster.new_topic(**COMPACTED), 0)
    topic = partition.topic
    last = {f"k{number % 7}": f"{number}-{'x' * 40}" for number in range(700)}
    records: list[tuple[str | None, str]] = [(f"k{number % 7}", f"{number}-{'x' * 40}") for number in range(700)]
    assert produce(cluster, topic, records[:400]) == []
    victim = cluster.leader(partition)
    cluster.kill(victim)
    cluster.new_leader(partition, victim)
    assert produce(cluster, topic, records[400:]) == []
    cluster.heal()
    cluster.until(
        "every replica has got rid of old values",
        lambda now: all(stored(cluster, name, partition) < 250 for name in cluster.target.node_names),
        TIMEOUT_S,
    )
    for found in (consume_with_confluent(cluster, topic), consume_with_kafka_python(cluster, topic)):
        assert {key.decode(): value.decode() for _, key, value in found} == last
        offsets = [offset for offset, _, _ in found]
        assert offsets == sorted(offsets) and len(offsets) < 250 and offsets[-1] == 699


def test_compacted_topic_rejects_record_without_key(cluster: ThreeBrokers) -> None:
    topic = cluster.new_topic(**COMPACTED)
    assert produce(cluster, topic, [(None, "value")]) == ["INVALID_RECORD"]
    assert produce(cluster, topic, [("key", "value")]) == []


@pytest.mark.extended_except("kafka-python")
@pytest.mark.parametrize("client", ["confluent", "kafka-python"])
def test_deleted_records_are_gone_from_every_replica(cluster: ThreeBrokers, client: str) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    topic = partition.topic
    assert produce(cluster, topic, [("k", f"{number}") for number in range(50)]) == []
    if client == "confluent":
        before = confluent_kafka.TopicPartition(topic, 0, 30)
        confluent_admin = AdminClient({"bootstrap.servers": cluster.bootstrap})  # must outlive the request
        (future,) = confluent_admin.delete_records([before]).values()
        assert future.result(TIMEOUT_S).low_watermark == 30
    else:
        admin = kafka.KafkaAdminClient(bootstrap_servers=cluster.bootstrap)
        results = admin.delete_records({kafka.TopicPartition(topic, 0): 30})
        assert [result["low_watermark"] for result in results.values()] == [30]
        admin.close()
    starts = cluster.until("all three replicas respond", lambda now: _starts(now, partition))
    assert starts == [30, 30, 30], "the response waited for the followers"
    assert [offset for offset, _, _ in consume_with_confluent(cluster, topic)] == list(range(30, 50))


def _starts(now: Observation, partition: TopicPartition) -> list[int] | None:
    starts = [state.log_start_offset for state in replica_states(now, partition).values()]
    return starts if len(starts) == 3 else None


def test_a_consumer_reads_from_the_follower_in_its_rack(cluster: ThreeBrokers) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    leader = cluster.leader(partition)
    number = next(number for number, name in enumerate(cluster.target.node_names) if name != leader)
    assert produce(cluster, partition.topic, [("k", f"{number}") for number in range(20)]) == []
    sources: list[int] = []

    def statistics(text: str) -> None:
        topics = json.loads(text)["topics"]
        if partition.topic in topics:
            sources.append(topics[partition.topic]["partitions"]["0"]["broker"])

    consumer = Consumer(
        {
            "bootstrap.servers": cluster.bootstrap,
            "group.id": "g",
            "client.rack": RACKS[number],
            "statistics.interval.ms": 100,
            "stats_cb": statistics,
        }
    )
    consumer.assign([confluent_kafka.TopicPartition(partition.topic, 0, confluent_kafka.OFFSET_BEGINNING)])
    found: list[bytes] = []
    follower = cluster.target.node_ids[cluster.target.node_names[number]]
    deadline_s = time.monotonic() + TIMEOUT_S
    while len(found) < 400 or sources[-1:] != [follower]:
        assert time.monotonic() < deadline_s, f"received {len(found)} records, from {sources[-1:]}"
        message = consumer.poll(0.1)  # statistics come between messages
        if message is None:
            continue
        assert not message.error()
        found.append(message.value())
        if len(found) == 20:  # produce more records, which the follower must serve
            assert produce(cluster, partition.topic, [("k", f"{number}") for number in range(20, 400)]) == []
    consumer.close()
    assert found == [b"%d" % number for number in range(len(found))]
