"""Admin clients create, expand, configure and delete topics, and config changes take effect."""

from __future__ import annotations

import pytest
from admin_adapters import ADMINS, ALTERING_ADMINS, Admin
from client_adapters import BEGINNING, CLIENTS, Client, Confluent, Given
from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import AdminClient
from three_brokers import ThreeBrokers, replica_states

from fencepost.base.ids import TopicPartition

pytestmark = [pytest.mark.live, pytest.mark.thorough]

BROKER_CONFIGS = {
    "fencepost.safeguards.enable": "true",
}  # a request sees earlier admin changes


def everywhere(cluster: ThreeBrokers, topic: str, partitions: int) -> None:
    """Wait until every broker's metadata has this partition count; it propagates asynchronously."""
    cluster.until(
        f"every broker knows {partitions} partitions of {topic}",
        lambda now: (
            len(now.replies) == 3
            and all(sum(state.topic == topic for state in reply.known) == partitions for reply in now.replies.values())
        ),
    )


@pytest.mark.parametrize("admin", ADMINS)
def test_topic_is_created_expanded_and_deleted(cluster: ThreeBrokers, admin: Admin) -> None:
    topic, bootstrap = cluster.new_name(), cluster.bootstrap
    assert admin.create(bootstrap, topic, 2, 3, {"retention.ms": "12345"}) == "NONE"
    everywhere(cluster, topic, 2)
    assert admin.partition_count(bootstrap, topic) == 2
    configs = admin.configs(bootstrap, topic)
    assert configs["retention.ms"] == "12345"
    assert configs["min.insync.replicas"] == "2", "unset topic configs should fall back to the broker's"
    assert configs["max.message.bytes"] == "1048588"
    assert admin.grow(bootstrap, topic, 5) == "NONE"
    everywhere(cluster, topic, 5)
    assert admin.partition_count(bootstrap, topic) == 5
    Confluent().produce(bootstrap, TopicPartition(topic, 4), [Given(b"to a new partition")])
    assert admin.delete(bootstrap, topic) == "NONE"
    everywhere(cluster, topic, 0)
    assert admin.partition_count(bootstrap, topic) == 0


@pytest.mark.parametrize("admin", ADMINS)
def test_invalid_request_is_rejected_with_kafkas_error(cluster: ThreeBrokers, admin: Admin) -> None:
    topic, bootstrap = cluster.new_topic(partitions=2), cluster.bootstrap
    assert admin.create(bootstrap, topic, 1, 1, {}) == "TOPIC_ALREADY_EXISTS"
    assert admin.create(bootstrap, cluster.new_name(), 1, 4, {}) == "INVALID_REPLICATION_FACTOR"
    assert admin.create(bootstrap, cluster.new_name(), 1, 1, {"retention.ms": "soon"}) == "INVALID_CONFIG"
    assert admin.create(bootstrap, "no/slash", 1, 1, {}) == "INVALID_TOPIC_EXCEPTION"
    assert admin.grow(bootstrap, topic, 1) == "INVALID_PARTITIONS"
    assert admin.delete(bootstrap, cluster.new_name()) == "UNKNOWN_TOPIC_OR_PARTITION"


@pytest.mark.parametrize("admin", ALTERING_ADMINS)
def test_altered_config_takes_effect_immediately(cluster: ThreeBrokers, admin: Admin) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    large = [Given(b"x" * 5000)]
    Confluent().produce(cluster.bootstrap, partition, large)
    leader = cluster.bootstrap_of(cluster.leader(partition))
    assert admin.alter(leader, partition.topic, "max.message.bytes", "2000") == "NONE"
    cluster.until_metadata_applied()  # the client may have sent the change through another broker
    assert admin.configs(leader, partition.topic)["max.message.bytes"] == "2000"
    assert delivery_error(leader, partition, large) == KafkaError.MSG_SIZE_TOO_LARGE
    assert admin.alter(leader, partition.topic, "max.message.bytes", "many") == "INVALID_CONFIG"
    assert [record.given for record in Confluent().read(leader, partition, BEGINNING, 1)] == large


def delivery_error(bootstrap: str, to: TopicPartition, records: list[Given], **properties: object) -> int | None:
    errors: list[int | None] = []
    producer = Producer({"bootstrap.servers": bootstrap, "retries": 0, **properties})
    for record in records:
        producer.produce(
            to.topic,
            record.value,
            partition=to.partition,
            on_delivery=lambda error, _: errors.append(error.code() if error else None),
        )
    assert producer.flush(15) == 0
    (code,) = errors
    return code


def test_isr_below_min_insync_replicas_rejects_only_acks_all(cluster: ThreeBrokers) -> None:
    topic = cluster.new_topic(min_insync_replicas="3")
    partition = TopicPartition(topic, 0)
    leader = cluster.leader(partition)
    victim = next(name for name in cluster.target.node_names if name != leader)
    assert delivery_error(cluster.bootstrap, partition, [Given(b"three")]) is None
    cluster.kill(victim)
    cluster.until(
        "its leader has let the dead replica go", lambda now: len(replica_states(now, partition)[leader].isr) == 2
    )
    assert delivery_error(cluster.bootstrap, partition, [Given(b"all")]) == KafkaError.NOT_ENOUGH_REPLICAS
    assert delivery_error(cluster.bootstrap, partition, [Given(b"one")], acks=1) is None
    cluster.heal()
    assert delivery_error(cluster.bootstrap, partition, [Given(b"three again")]) is None
    values = [record.value for record in Confluent().read(cluster.bootstrap, partition, BEGINNING, 3)]
    assert values == [b"three", b"one", b"three again"]


@pytest.mark.extended_except("confluent-kafka|kafka-python")
@pytest.mark.parametrize("client", CLIENTS)
def test_produce_auto_creates_the_topic(cluster: ThreeBrokers, client: Client) -> None:
    partition = TopicPartition(cluster.new_name(), 1)
    client.produce(cluster.bootstrap, partition, [Given(b"first", b"k")])
    assert [record.value for record in client.read(cluster.bootstrap, partition, BEGINNING, 1)] == [b"first"]
    everywhere(cluster, partition.topic, 2)
    replicas = cluster.until("it is known", lambda now: now.replicas(partition))
    assert sorted(replicas) == ["b1", "b2", "b3"]


def test_describe_cluster_returns_id_brokers_and_controller(cluster: ThreeBrokers) -> None:
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    found = admin.describe_cluster().result(15)
    assert found.cluster_id == cluster.target.cluster_id
    assert sorted(f"{node.host}:{node.port}" for node in found.nodes) == sorted(cluster.bootstrap.split(","))
    assert found.controller.id in [1, 2, 3]
