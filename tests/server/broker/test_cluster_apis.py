"""The APIs that clients use at startup: Metadata, ApiVersions, FindCoordinator, InitProducerId and DescribeCluster."""

from __future__ import annotations

import asyncio
from datetime import timedelta
from uuid import UUID

import pytest
from lone_broker import (
    SAFEGUARDED,
    LoneBroker,
    error_of,
    on_broker,
    registration,
    run_ready,
    three_replicas,
)
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId

METADATA, FIND_COORDINATOR, API_VERSIONS, INIT_PRODUCER_ID, DESCRIBE_CLUSTER = 3, 10, 18, 22, 60


# --- Metadata ------------------------------------------------------------------------------------


@pytest.mark.parametrize("version", range(14))
def test_metadata_lists_brokers_and_leaders_in_every_version(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders", three_replicas(UUID(int=9), leader_epoch=4))
        brokers = {**broker.image.brokers, 3: replace(registration(3), fenced=True)}
        broker.set_image(replace(broker.image, offset=broker.image.offset + 1, brokers=brokers))
        client = broker.client()
        for _ in range(2):  # the second response is cached
            response = await client.request(METADATA, version, {"topics": () if version == 0 else None})
            assert [(b.node_id, b.host, b.port) for b in response.brokers] == [(1, "host-1", 9091), (2, "host-2", 9092)]
            (topic,) = response.topics
            (partition,) = topic.partitions
            assert (topic.name, error_of(topic), partition.leader_id) == ("orders", "NONE", 1)
            assert partition.replica_nodes == ((1, 2) if version == 0 else (1, 2, 3))
            assert getattr(partition, "offline_replicas", (3,)) == (3,)
            assert getattr(partition, "leader_epoch", 4) == 4
            assert getattr(topic, "topic_id", topic_id) == topic_id
            assert getattr(response, "controller_id", 1) == 1
            assert getattr(response, "cluster_id", "a-cluster") == "a-cluster"

    on_broker(run)


def test_metadata_cache_is_invalidated_by_leader_change() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        client = broker.client()
        for leader in (1, 2):
            if leader == 2:
                broker.change_partition("orders", 0, leader=NodeId(2), leader_epoch=1)
            response = await client.request(METADATA, 12, {"topics": None})
            assert response.topics[0].partitions[0].leader_id == leader

    on_broker(run)


def test_metadata_with_empty_topic_list_returns_no_topics() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        response = await broker.client().request(METADATA, 1, {"topics": ()})
        assert response.topics == ()

    on_broker(run)


def test_partition_with_fenced_leader_gets_leader_not_available() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=9), leader=3))
        brokers = {**broker.image.brokers, 3: replace(registration(3), fenced=True)}
        broker.set_image(replace(broker.image, offset=broker.image.offset + 1, brokers=brokers))
        response = await broker.client().request(METADATA, 12, {"topics": None})
        partition = response.topics[0].partitions[0]
        assert (error_of(partition), partition.leader_id) == ("LEADER_NOT_AVAILABLE", -1)

    on_broker(run)


def test_metadata_finds_topics_by_id() -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders")
        requested = [{"topic_id": topic_id, "name": None}, {"topic_id": UUID(int=77), "name": None}]
        response = await broker.client().request(METADATA, 12, {"topics": requested})
        assert [(topic.name, error_of(topic)) for topic in response.topics] == [
            ("orders", "NONE"),
            (None, "UNKNOWN_TOPIC_ID"),
        ]

    on_broker(run)


def test_missing_topic_is_auto_created_once_if_client_allows() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        request_fields = {"topics": [{"name": "new", "topic_id": None}], "allow_auto_topic_creation": True}
        without_creation = {**request_fields, "allow_auto_topic_creation": False}
        response = await client.request(METADATA, 12, without_creation)
        assert error_of(response.topics[0]) == "UNKNOWN_TOPIC_OR_PARTITION"
        assert broker.calls == []
        for _ in range(3):
            client.send(METADATA, 12, request_fields)
        await run_ready()
        assert [error_of(response.topics[0]) for response in client.responses()] == ["UNKNOWN_TOPIC_OR_PARTITION"] * 3
        await broker.context.when_image(lambda image: "new" in image.topics, 1000)
        response = await client.request(METADATA, 12, request_fields)
        assert (error_of(response.topics[0]), len(response.topics[0].partitions)) == ("NONE", 3)
        assert broker.calls == ["CreateTopics"]

    on_broker(run, {"num.partitions": "3"})


def test_failed_auto_creation_is_retried_on_next_request() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        broker.controller_error = KafkaError(ErrorCode.REQUEST_TIMED_OUT, "no controller")
        for _ in range(2):
            await client.request(METADATA, 12, {"topics": [{"name": "new", "topic_id": None}]})
            await asyncio.sleep(1)
        assert broker.calls == ["CreateTopics"] * 2

    on_broker(run)


def test_no_auto_creation_when_disabled_or_name_is_illegal() -> None:
    async def run(broker: LoneBroker) -> None:
        names = ("new", "not legal", "..", "x" * 250)
        request_fields = {"topics": [{"name": name, "topic_id": None} for name in names]}
        response = await broker.client().request(METADATA, 12, request_fields)
        errors = [error_of(topic) for topic in response.topics]
        assert errors == ["UNKNOWN_TOPIC_OR_PARTITION"] + ["INVALID_TOPIC_EXCEPTION"] * 3
        assert broker.calls == []

    on_broker(run, {"auto.create.topics.enable": "false"})


# --- other APIs ----------------------------------------------------------------------------------


@pytest.mark.thorough_except(r"\[5\]")
@pytest.mark.parametrize("version", range(6))
def test_producer_ids_are_unique_and_come_from_blocks(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        for _ in range(1500):
            client.send(INIT_PRODUCER_ID, version, {"transactional_id": None})
        await broker.context.when_image(lambda image: image.next_producer_id >= 2000, 1000)
        await run_ready()
        responses = client.responses()
        assert [error_of(response) for response in responses] == ["NONE"] * len(responses)
        ids = [response.producer_id for response in responses]
        assert len(ids) == 1500 == len({*ids})
        assert {response.producer_epoch for response in responses} == {0}
        assert broker.calls == ["AllocateProducerIds"] * 2
        request_fields = {"transactional_id": "t", "transaction_timeout": timedelta(seconds=10)}
        response = await client.request(INIT_PRODUCER_ID, version, request_fields)
        assert (error_of(response), response.producer_id) == ("NOT_COORDINATOR", -1)

    broker = on_broker(run, SAFEGUARDED)
    assert broker.image.next_producer_id == 2000


@pytest.mark.parametrize("version", range(7))
def test_first_find_coordinator_creates_the_offsets_topic(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        request_fields = {"key": "g"} if version < 4 else {"coordinator_keys": ("g", "h")}
        response = await broker.client().request(FIND_COORDINATOR, version, request_fields)
        results = [response] if version < 4 else response.coordinators
        assert [error_of(result) for result in results] == ["NONE"] * (1 if version < 4 else 2)
        partitions = broker.image.topics["__consumer_offsets"].partitions
        assert len(partitions) == 50 and {len(partition.replicas) for partition in partitions} == {3}
        # "g".hashCode() is 103 in Java, "h".hashCode() is 104.
        assert [result.node_id for result in results] == [partitions[n].leader for n in (3, 4)][: len(results)]
        assert results[0].port == 9090 + results[0].node_id
        assert broker.image.topic_configs("__consumer_offsets")["cleanup.policy"] == "compact"

    on_broker(run, {"offsets.topic.replication.factor": "3"})


@pytest.mark.parametrize("version", range(1, 7))
def test_transaction_coordinator_is_leader_of_the_hashed_partition(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        request_fields = {"key": "t", "key_type": 1} if version < 4 else {"coordinator_keys": ("t",), "key_type": 1}
        response = await broker.client().request(FIND_COORDINATOR, version, request_fields)
        result = response if version < 4 else response.coordinators[0]
        assert error_of(result) == "NONE"
        partitions = broker.image.topics["__transaction_state"].partitions
        assert result.node_id == partitions[16].leader, '"t".hashCode() is 116 in Java'
        request_fields = {"key": "t", "key_type": 3} if version < 4 else {"coordinator_keys": ("t",), "key_type": 3}
        response = await broker.client().request(FIND_COORDINATOR, version, request_fields)
        assert error_of(response if version < 4 else response.coordinators[0]) == "INVALID_REQUEST"

    on_broker(run)


@pytest.mark.parametrize("version", range(3))
def test_describe_cluster_lists_unfenced_brokers(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        brokers = {**broker.image.brokers, 1: replace(registration(1), fenced=True)}
        broker.set_image(replace(broker.image, offset=broker.image.offset + 1, brokers=brokers))
        client = broker.client()
        response = await client.request(DESCRIBE_CLUSTER, version, {"include_cluster_authorized_operations": True})
        assert (response.cluster_id, response.controller_id) == ("a-cluster", 2)
        assert [node.broker_id for node in response.brokers] == [2, 3]
        assert response.cluster_authorized_operations == 0b1_1111_1010_0000
        if version >= 1:
            response = await client.request(DESCRIBE_CLUSTER, version, {"endpoint_type": 2})
            assert error_of(response) == "MISMATCHED_ENDPOINT_TYPE"
        if version >= 2:
            response = await client.request(DESCRIBE_CLUSTER, version, {"include_fenced_brokers": True})
            assert [(node.broker_id, node.is_fenced) for node in response.brokers] == [
                (1, True),
                (2, False),
                (3, False),
            ]

    on_broker(run)


@pytest.mark.parametrize("version", range(5))
def test_api_versions_match_the_registry(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        software = {"client_software_name": "lib-rd.kafka", "client_software_version": "2.16.0"}
        response = await client.request(API_VERSIONS, version, software)
        found = {api.api_key: (api.min_version, api.max_version) for api in response.api_keys}
        assert found[0] == (0, 13), "or old librdkafka does not compress (KAFKA-18659)"
        assert found[1] == (4, 18)
        assert found[API_VERSIONS] == (0, 4)
        if version >= 3:
            response = await client.request(API_VERSIONS, version, {**software, "client_software_name": "-bad name-"})
            assert error_of(response) == "INVALID_REQUEST"

    on_broker(run)


@pytest.mark.parametrize(
    ("version", "topic_id", "error"), [(11, UUID(int=1), "INVALID_REQUEST"), (13, None, "UNKNOWN_SERVER_ERROR")]
)
def test_metadata_for_a_topic_without_a_usable_name_or_id_fails(
    version: int, topic_id: UUID | None, error: str
) -> None:
    async def run(broker: LoneBroker) -> None:
        response = await broker.client().request(METADATA, version, {"topics": [{"name": None, "topic_id": topic_id}]})
        assert ([error_of(topic) for topic in response.topics], response.brokers) == ([error], ())

    on_broker(run)
