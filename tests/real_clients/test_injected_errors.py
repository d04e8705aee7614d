"""librdkafka treats an injected error like a real one: it reports it, and neither hangs nor aborts."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    NewTopic,
    OffsetSpec,
)
from tests.doubles.waiting import SOON_S

import fencepost

pytestmark = pytest.mark.live


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[fencepost.Cluster]:
    home: Path = tmp_path_factory.mktemp("home")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(home))
        with fencepost.Cluster(topics={"orders": 1}, profile="kafka") as cluster:
            consumer(cluster, "known").commit(offsets=[TopicPartition("orders", 0, 0)], asynchronous=False)
            yield cluster


def admin(send: Callable[[AdminClient], dict[Any, Any]]) -> Callable[[fencepost.Cluster], object]:
    """Return a function that sends an admin request and waits for its single result."""

    def call(cluster: fencepost.Cluster) -> object:
        client = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
        (future,) = send(client).values()
        return future.result(SOON_S)

    return call


def consumer(cluster: fencepost.Cluster, group: str) -> Consumer:
    return Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group, "log_level": 0})


def commit(cluster: fencepost.Cluster) -> None:
    consumer(cluster, "g").commit(offsets=[FIRST], asynchronous=False)


def produce(cluster: fencepost.Cluster) -> None:
    result: list[Any] = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    producer.produce("orders", b"x", on_delivery=lambda error, _: result.append(error))
    producer.flush(SOON_S)
    if result[0] is not None:
        raise KafkaException(result[0])


def consume(cluster: fencepost.Cluster) -> None:
    reader = consumer(cluster, "reader")
    reader.assign([TopicPartition("orders", 0, OFFSET_BEGINNING)])
    message = reader.poll(SOON_S)
    assert message is not None, "no error was reported"
    if message.error():
        raise KafkaException(message.error())


def fetch_metadata(cluster: fencepost.Cluster) -> None:
    result = consumer(cluster, "g").list_topics("orders", timeout=SOON_S)
    assert len(result.brokers) == 3, "the other brokers are still listed"
    if result.topics["orders"].error is not None:
        raise KafkaException(result.topics["orders"].error)


def transaction(cluster: fencepost.Cluster) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": "payments", "log_level": 0})
    producer.init_transactions(SOON_S)
    producer.begin_transaction()
    producer.produce("orders", b"x")
    producer.commit_transaction(SOON_S)


RETENTION = ConfigResource(
    ConfigResource.Type.TOPIC,
    "orders",
    incremental_configs=[ConfigEntry("retention.ms", "1000000", incremental_operation=AlterConfigOpType.SET)],
)
FIRST = TopicPartition("orders", 0, 0)

Call = Callable[[fencepost.Cluster], object]

CALLS: list[tuple[str, str, Call]] = [
    ("Produce", "TOPIC_AUTHORIZATION_FAILED", produce),
    ("Fetch", "TOPIC_AUTHORIZATION_FAILED", consume),
    ("Metadata", "TOPIC_AUTHORIZATION_FAILED", fetch_metadata),
    ("OffsetCommit", "GROUP_AUTHORIZATION_FAILED", commit),
    ("OffsetFetch", "GROUP_AUTHORIZATION_FAILED", lambda on: consumer(on, "g").committed([FIRST], SOON_S)),
    ("InitProducerId", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", transaction),
    ("AddPartitionsToTxn", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", transaction),
    ("EndTxn", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", transaction),
    ("ListOffsets", "TOPIC_AUTHORIZATION_FAILED", admin(lambda it: it.list_offsets({FIRST: OffsetSpec.latest()}))),
    ("CreateTopics", "POLICY_VIOLATION", admin(lambda it: it.create_topics([NewTopic("payments", 1, 1)]))),
    ("CreatePartitions", "INVALID_PARTITIONS", admin(lambda it: it.create_partitions([NewPartitions("orders", 5)]))),
    ("DeleteTopics", "TOPIC_AUTHORIZATION_FAILED", admin(lambda it: it.delete_topics(["orders"]))),
    ("DeleteRecords", "TOPIC_AUTHORIZATION_FAILED", admin(lambda it: it.delete_records([FIRST]))),
    ("DescribeConfigs", "TOPIC_AUTHORIZATION_FAILED", admin(lambda it: it.describe_configs([RETENTION]))),
    ("IncrementalAlterConfigs", "INVALID_CONFIG", admin(lambda it: it.incremental_alter_configs([RETENTION]))),
    ("DescribeGroups", "GROUP_AUTHORIZATION_FAILED", admin(lambda it: it.describe_consumer_groups(["known"]))),
    ("DeleteGroups", "NON_EMPTY_GROUP", admin(lambda it: it.delete_consumer_groups(["known"]))),
]


@pytest.mark.thorough
@pytest.mark.parametrize(("api", "error", "call"), CALLS, ids=[api for api, _, _ in CALLS])
def test_injected_error_reaches_the_application(cluster: fencepost.Cluster, api: str, error: str, call: Call) -> None:
    with cluster.fault("fail", "brokers", apis=[api], error=error), pytest.raises(KafkaException) as result:
        call(cluster)
    assert result.value.args[0].name() == error
