"""Every leader enforces a quota, including one that was down when the quota was set."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import closing

import confluent_kafka
import kafka
import pytest
from confluent_kafka import ElectionType
from confluent_kafka.admin import AdminClient
from three_brokers import ThreeBrokers

from fencepost.base.ids import TopicPartition
from fencepost.tools.client.protocol_client import ProtocolClient

pytestmark = pytest.mark.live

PROFILE = "fast"

BROKER_CONFIGS = {"fencepost.safeguards.enable": "true"}  # a request sees the admin change before it

MAX_WAIT_S = 20.0
TIMEOUT_MS = 15_000
CLIENT = "greedy"
RECORDS = 3
RECORD = bytes(30_000)
RATE = 6_000.0
"""Bytes per second. Over the eleven one-second quota windows, two records fit and three do not."""

ThrottleProbe = Callable[[str, TopicPartition], bool]
"""Produces or consumes the records, one per request, and returns whether the client was throttled."""


def write_with_confluent(bootstrap: str, partition: TopicPartition) -> bool:
    waits_s: list[float] = []
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": bootstrap,
            "client.id": CLIENT,
            "throttle_cb": lambda event: waits_s.append(event.throttle_time),
        }
    )
    for _ in range(RECORDS):
        producer.produce(partition.topic, RECORD, partition=partition.partition)
        assert producer.flush(MAX_WAIT_S) == 0
    producer.poll(0.1)
    return any(wait_s > 0 for wait_s in waits_s)


def read_with_confluent(bootstrap: str, partition: TopicPartition) -> bool:
    waits_s: list[float] = []
    consumer = confluent_kafka.Consumer(
        {
            "bootstrap.servers": bootstrap,
            "client.id": CLIENT,
            "group.id": CLIENT,
            "enable.auto.commit": False,
            "fetch.message.max.bytes": len(RECORD),
            "throttle_cb": lambda event: waits_s.append(event.throttle_time),
        }
    )
    consumer.assign([confluent_kafka.TopicPartition(*partition, 0)])
    left, deadline_s = RECORDS, time.monotonic() + MAX_WAIT_S
    with closing(consumer):
        while left and not any(waits_s):
            assert time.monotonic() < deadline_s, "timed out without records or a throttle time"
            message = consumer.poll(0.1)
            if message is not None:
                assert message.error() is None
                left -= 1
        return any(waits_s)


def write_with_kafka_python(bootstrap: str, partition: TopicPartition) -> bool:
    with closing(kafka.KafkaProducer(bootstrap_servers=bootstrap, client_id=CLIENT)) as producer:
        for _ in range(RECORDS):
            producer.send(partition.topic, RECORD, partition=partition.partition).get(MAX_WAIT_S)
        return was_throttled(producer)


def read_with_kafka_python(bootstrap: str, partition: TopicPartition) -> bool:
    consumer = kafka.KafkaConsumer(
        bootstrap_servers=bootstrap,
        client_id=CLIENT,
        auto_offset_reset="earliest",
        max_partition_fetch_bytes=len(RECORD),
    )
    left, deadline_s = RECORDS, time.monotonic() + MAX_WAIT_S
    with closing(consumer):
        consumer.assign([kafka.TopicPartition(*partition)])
        while left and not was_throttled(consumer):
            assert time.monotonic() < deadline_s, "timed out without progress or a throttle time"
            left -= sum(len(records) for records in consumer.poll(100).values())
        return was_throttled(consumer)


def was_throttled(client: kafka.KafkaProducer | kafka.KafkaConsumer) -> bool:
    """Check kafka-python's metrics. A metric without samples is not a number."""
    return any(group.get("throttle-time-max", 0.0) > 0 for group in client.metrics().values())


def set_quota(bootstrap: str, key: str, value: float | None) -> None:
    """Set or remove the client's quota. Neither library has an API for that."""
    entity = [{"entity_type": "client-id", "entity_name": CLIENT}]
    change = {"key": key, "value": value or 0.0, "remove": value is None}
    with ProtocolClient(bootstrap, TIMEOUT_MS) as client:
        response = client.send(49, {"entries": [{"entity": entity, "ops": [change]}], "validate_only": False})
    assert [entry.error_code for entry in response.entries] == [0]


@pytest.mark.thorough
@pytest.mark.extended_except("confluent-kafka writes")
@pytest.mark.parametrize(
    ("is_throttled", "key"),
    [
        pytest.param(write_with_confluent, "producer_byte_rate", id="confluent-kafka writes"),
        pytest.param(read_with_confluent, "consumer_byte_rate", id="confluent-kafka reads"),
        pytest.param(write_with_kafka_python, "producer_byte_rate", id="kafka-python writes"),
        pytest.param(read_with_kafka_python, "consumer_byte_rate", id="kafka-python reads"),
    ],
)
def test_quota_set_during_an_outage_is_enforced_by_new_and_restarted_leader(
    cluster: ThreeBrokers, is_throttled: ThrottleProbe, key: str
) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    first = cluster.leader(partition)
    assert not write_with_confluent(cluster.bootstrap, partition), "the initial write should not be throttled"
    assert not is_throttled(cluster.bootstrap, partition)

    def until_throttled(server: str, expected: bool) -> None:
        what = f"{server} {'throttles' if expected else 'does not throttle'} the client"  # the change may arrive late
        cluster.until(what, lambda _: is_throttled(cluster.bootstrap_of(server), partition) == expected, 2 * MAX_WAIT_S)

    cluster.kill(first)
    second = cluster.new_leader(partition, first)
    set_quota(cluster.bootstrap_of(second), key, RATE)
    try:
        until_throttled(second, True)
        cluster.heal()
        preferred = confluent_kafka.TopicPartition(*partition)
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
        admin.elect_leaders(ElectionType.PREFERRED, [preferred]).result(MAX_WAIT_S)
        assert cluster.new_leader(partition, second) == first
        until_throttled(first, True)
    finally:
        set_quota(cluster.bootstrap_of(second), key, None)
    until_throttled(first, False)
