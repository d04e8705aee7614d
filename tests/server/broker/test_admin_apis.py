"""Admin APIs: configs, DescribeTopicPartitions, features, UnregisterBroker and DescribeQuorum."""

from __future__ import annotations

import asyncio
from datetime import timedelta
from typing import Any
from uuid import UUID

import pytest
from lone_broker import SAFEGUARDED, LoneBroker, batch, on_broker, registration, single_replica, three_replicas
from msgspec.structs import replace
from share_client import on_share_broker, prepared

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_NODE, NodeId
from fencepost.protocol.wire import ApiKey
from fencepost.rpc import controller_pb2, metadata_pb2

API_VERSIONS, DESCRIBE_CONFIGS, ALTER_CONFIGS, INCREMENTAL_ALTER, UPDATE_FEATURES = 18, 32, 33, 44, 57
CONSUMER_HEARTBEAT, CONSUMER_DESCRIBE = 68, 69
DESCRIBE_SCRAM, DESCRIBE_PRODUCERS = 50, 61
DESCRIBE_QUORUM, UNREGISTER_BROKER, LIST_CONFIG_RESOURCES, DESCRIBE_TOPIC_PARTITIONS = 55, 64, 74, 75
TOPIC, BROKER, GROUP = 2, 4, 32
TIMEOUT = timedelta(seconds=10)


def error_of(part: Any) -> str:
    return ErrorCode(part.error_code.value).name


def configs_of(kind: int, name: str, validate_only: bool = False, **values: str) -> dict[str, Any]:
    entries = [{"name": key.replace("_", "."), "value": value} for key, value in values.items()]
    resource = {"resource_type": kind, "resource_name": name, "configs": entries}
    return {"resources": [resource], "validate_only": validate_only}


# --- AlterConfigs --------------------------------------------------------------------------------


@pytest.mark.parametrize("version", [0, 1, 2])
def test_alter_configs_resets_omitted_configs_to_defaults(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        for validate_only, values, expected in (
            (False, {"retention_ms": "5", "segment_ms": "7"}, {"retention.ms": "5", "segment.ms": "7"}),
            (True, {"retention_ms": "6"}, {"retention.ms": "5", "segment.ms": "7"}),
            (False, {"retention_ms": "6"}, {"retention.ms": "6"}),
            (False, {}, {}),
        ):
            response = await client.request(
                ALTER_CONFIGS, version, configs_of(TOPIC, "orders", validate_only, **values)
            )
            assert [error_of(result) for result in response.responses] == ["NONE"]
            assert dict(broker.image.topic_configs("orders")) == expected

    on_broker(run)


@pytest.mark.parametrize(
    ("kind", "name", "values", "error"),
    [
        (TOPIC, "nothing", {}, "UNKNOWN_TOPIC_OR_PARTITION"),
        (TOPIC, "orders", {"retention_ms": "soon"}, "INVALID_CONFIG"),
        (TOPIC, "orders", {"retention_ms": None}, "INVALID_REQUEST"),
        (BROKER, "9", {"log_retention_ms": "5"}, "INVALID_REQUEST"),
        (BROKER, "1", {"num_partitions": "5"}, "INVALID_REQUEST"),
        (GROUP, "", {}, "INVALID_REQUEST"),
        (GROUP, "g", {"no_such_config": "5"}, "INVALID_CONFIG"),
        (77, "x", {}, "INVALID_REQUEST"),
    ],
)
def test_invalid_alter_configs_changes_nothing(kind: int, name: str, values: dict[str, str], error: str) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        before = broker.image
        response = await broker.client().request(ALTER_CONFIGS, 2, configs_of(kind, name, **values))
        assert [error_of(result) for result in response.responses] == [error]
        assert broker.image is before

    on_broker(run)


def test_broker_config_without_topic_synonym_can_be_dynamic() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        change = {"name": "producer.id.expiration.ms", "config_operation": 0, "value": "5000"}
        request = {"resources": [{"resource_type": BROKER, "resource_name": "", "configs": [change]}]}
        response = await client.request(INCREMENTAL_ALTER, 1, {**request, "validate_only": False})
        assert error_of(response.responses[0]) == "NONE"
        requested = {"resource_type": BROKER, "resource_name": "1", "configuration_keys": None}
        described = await client.request(DESCRIBE_CONFIGS, 4, {"resources": [requested], "include_synonyms": True})
        entries = {entry.name: entry for entry in described.results[0].configs}
        assert entries["producer.id.expiration.ms"].value == "5000"
        assert not entries["producer.id.expiration.ms"].read_only and entries["num.partitions"].read_only

    on_broker(run)


# --- DescribeTopicPartitions ---------------------------------------------------------------------


async def page(broker: LoneBroker, names: tuple[str, ...], limit: int, cursor: Any = None) -> tuple[Any, Any]:
    request_fields = {"topics": [{"name": name} for name in names], "response_partition_limit": limit, "cursor": cursor}
    response = await broker.client().request(DESCRIBE_TOPIC_PARTITIONS, 0, request_fields)
    seen = [
        (topic.name, error_of(topic), [part.partition_index for part in topic.partitions]) for topic in response.topics
    ]
    found = response.next_cursor
    following = found and {"topic_name": found.topic_name, "partition_index": found.partition_index}
    return seen, following


def test_describe_topic_partitions_paginates() -> None:
    async def run(broker: LoneBroker) -> None:
        for number, (name, partitions) in enumerate((("a", 3), ("b", 2), ("c", 1))):
            broker.add_topic(name, *(single_replica(UUID(int=number + 1)) for _ in range(partitions)))
        pages, cursor = [], None
        while not pages or cursor is not None:
            seen, cursor = await page(broker, (), 2, cursor)
            pages.append([(name, numbers) for name, _, numbers in seen])
        assert pages == [[("a", [0, 1])], [("a", [2]), ("b", [0])], [("b", [1]), ("c", [0])]]
        assert await page(broker, ("b", "a"), 3) == (
            [("a", "NONE", [0, 1, 2])],
            {"topic_name": "b", "partition_index": 0},
        )
        assert await page(broker, ("no", "b", "b", "!"), 10) == (
            [("!", "INVALID_TOPIC_EXCEPTION", []), ("b", "NONE", [0, 1]), ("no", "UNKNOWN_TOPIC_OR_PARTITION", [])],
            None,
        )
        assert await page(broker, (), 0) == ([("a", "NONE", [0])], {"topic_name": "a", "partition_index": 1})
        deleted_topic = {"topic_name": "bb", "partition_index": 1}
        assert await page(broker, (), 9, deleted_topic) == ([("c", "NONE", [0])], None), (
            "the cursor's topic was deleted"
        )
        wrong = {"topic_name": "a", "partition_index": -1}
        assert await page(broker, ("a",), 9, wrong) == ([("a", "INVALID_REQUEST", [])], None)

    on_broker(run)


def test_describe_topic_partitions_caps_page_size_and_returns_elr() -> None:
    async def run(broker: LoneBroker) -> None:
        states = [
            three_replicas(
                UUID(int=9), leader=NO_NODE, isr=(), eligible_leader_replicas=(NodeId(2),), last_known_elr=(NodeId(1),)
            )
        ] * 2
        broker.add_topic("orders", *states)
        request_fields = {"topics": [{"name": "orders"}], "response_partition_limit": 10, "cursor": None}
        response = await broker.client().request(DESCRIBE_TOPIC_PARTITIONS, 0, request_fields)
        (part,) = response.topics[0].partitions
        assert error_of(part) == "NONE" and part.leader_id == -1
        assert (part.eligible_leader_replicas, part.last_known_elr, part.replica_nodes) == ((2,), (1,), (1, 2, 3))
        assert response.next_cursor.partition_index == 1

    on_broker(run, {"max.request.partition.size.limit": "1"})


# --- features ------------------------------------------------------------------------------------


def feature_update(version: int, name: str, level: int, downgrade: bool = False) -> dict[str, Any]:
    kind = {"allow_downgrade": downgrade} if version == 0 else {"upgrade_type": 2 if downgrade else 1}
    return {"timeout": TIMEOUT, "feature_updates": [{"feature": name, "max_version_level": level, **kind}]}


async def levels(broker: LoneBroker, version: int = 4) -> tuple[dict[str, tuple[int, int]], dict[str, int]]:
    request_fields = {"client_software_name": "test", "client_software_version": "1"}
    response = await broker.client().request(API_VERSIONS, version, request_fields)
    supported = {feature.name: (feature.min_version, feature.max_version) for feature in response.supported_features}
    return supported, {feature.name: feature.max_version_level for feature in response.finalized_features}


@pytest.mark.parametrize("version", [1, 2])
def test_feature_downgraded_to_level_0_is_not_finalized(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        elr = "eligible.leader.replicas.version"
        supported, finalized = await levels(broker)
        assert supported[elr] == (0, 1) and supported["metadata.version"] == (7, 29)
        assert finalized[elr] == 1 and finalized["metadata.version"] == 29
        assert elr not in (await levels(broker, 3))[0], "older clients cannot read a level of 0"
        client = broker.client()
        response = await client.request(UPDATE_FEATURES, version, feature_update(version, elr, 0))
        assert error_of(response) == "INVALID_UPDATE_VERSION" and "downgrade" in response.error_message
        assert not getattr(response, "results", ()), "an error is top-level"
        response = await client.request(UPDATE_FEATURES, version, feature_update(version, elr, 0, downgrade=True))
        assert error_of(response) == "NONE"
        assert [result.feature for result in getattr(response, "results", ())] == ([elr] if version < 2 else [])
        assert elr not in (await levels(broker))[1]
        assert error_of(await client.request(UPDATE_FEATURES, version, feature_update(version, elr, 1))) == "NONE"
        assert (await levels(broker))[1][elr] == 1

    on_broker(run)


def test_update_features_v0_cannot_downgrade() -> None:
    async def run(broker: LoneBroker) -> None:
        elr = "eligible.leader.replicas.version"
        client = broker.client()
        response = await client.request(UPDATE_FEATURES, 0, feature_update(0, elr, 0, downgrade=True))
        assert error_of(response) == "INVALID_UPDATE_VERSION" and not response.results
        response = await client.request(UPDATE_FEATURES, 0, feature_update(0, elr, 1))
        assert error_of(response) == "NONE" and [result.feature for result in response.results] == [elr]

    on_broker(run)


def test_elr_feature_is_not_finalized_when_disabled_at_startup() -> None:
    async def run(broker: LoneBroker) -> None:
        assert "eligible.leader.replicas.version" not in (await levels(broker))[1]

    on_broker(run, {"eligible.leader.replicas.enable": "false"})


def test_update_features_with_validate_only_changes_nothing() -> None:
    async def run(broker: LoneBroker) -> None:
        update = feature_update(1, "eligible.leader.replicas.version", 0, downgrade=True)
        before = broker.image
        assert error_of(await broker.client().request(UPDATE_FEATURES, 1, {**update, "validate_only": True})) == "NONE"
        assert broker.image is before

    on_broker(run)


# --- other APIs ----------------------------------------------------------------------------------


def test_list_config_resources_filters_by_type() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        configs = {(GROUP, "g2"): {"x": "1"}, (GROUP, "g1"): {"x": "1"}}
        brokers = {**broker.image.brokers, 3: replace(registration(3), fenced=True)}
        broker.set_image(replace(broker.image, offset=broker.image.offset + 1, configs=configs, brokers=brokers))
        client = broker.client()

        async def listed(*kinds: int) -> list[tuple[int, str]]:
            response = await client.request(LIST_CONFIG_RESOURCES, 1, {"resource_types": kinds})
            return [(resource.resource_type, resource.resource_name) for resource in response.config_resources]

        assert await listed(TOPIC) == [(TOPIC, "orders")]
        assert await listed(GROUP, BROKER, GROUP) == [(GROUP, "g1"), (GROUP, "g2"), (BROKER, "1"), (BROKER, "2")]
        assert len(await listed()) == 7, "expected the topics, brokers, broker loggers and groups"
        assert (
            error_of(await client.request(LIST_CONFIG_RESOURCES, 1, {"resource_types": (99,)})) == "UNSUPPORTED_VERSION"
        )
        assert (await client.request(LIST_CONFIG_RESOURCES, 0, {})).config_resources == ()

    on_broker(run)


def test_unregistering_a_broker_twice_gets_broker_id_not_registered() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        assert error_of(await client.request(UNREGISTER_BROKER, 0, {"broker_id": 3})) == "NONE"
        await broker.context.when_image(lambda image: 3 not in image.brokers, 1000)
        assert list(broker.image.brokers) == [1, 2]
        response = await client.request(UNREGISTER_BROKER, 0, {"broker_id": 3})
        assert error_of(response) == "BROKER_ID_NOT_REGISTERED" and "3" in response.error_message

    on_broker(run)


@pytest.mark.parametrize("version", [0, 1, 2])
def test_describe_quorum_without_controller_times_out(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.controller_error = KafkaError(ErrorCode.REQUEST_TIMED_OUT, "no controller")
        response = await broker.client().request(DESCRIBE_QUORUM, version, {"topics": ()})
        assert error_of(response) == "REQUEST_TIMED_OUT"

    on_broker(run)


VOTER = controller_pb2.QuorumReplica(
    replica_id=101, log_end_offset=8, last_fetch_timestamp_ms=3, directory_id=UUID(int=5).bytes
)


@pytest.mark.parametrize("version", [0, 1, 2])
def test_describe_quorum_returns_the_controller_state(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.quorum = controller_pb2.DescribeQuorumReply(
            high_watermark=7,
            voters=[VOTER],
            observers=[controller_pb2.QuorumReplica(replica_id=1, log_end_offset=7, last_caught_up_timestamp_ms=4)],
            nodes=[controller_pb2.QuorumNode(node_id=101, rpc=metadata_pb2.Endpoint(host="c1", port=9093))],
        )
        topics = [
            {"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}, {"partition_index": 1}]},
            {"topic_name": "orders", "partitions": [{"partition_index": 0}]},
        ]
        response = await broker.client().request(DESCRIBE_QUORUM, version, {"topics": topics})
        parts = [part for topic in response.topics for part in topic.partitions]
        assert [error_of(part) for part in parts] == ["NONE"] + ["UNKNOWN_TOPIC_OR_PARTITION"] * 2
        (voter,), (observer,) = parts[0].current_voters, parts[0].observers
        assert (parts[0].high_watermark, voter.replica_id, voter.log_end_offset, observer.replica_id) == (7, 101, 8, 1)
        assert getattr(voter, "last_fetch_timestamp", 3) == 3 and getattr(observer, "last_caught_up_timestamp", 4) == 4
        if version >= 2:
            assert (voter.replica_directory_id, observer.replica_directory_id) == (UUID(int=5), None)
            assert [(node.node_id, node.listeners[0].host, node.listeners[0].port) for node in response.nodes] == [
                (101, "c1", 9093)
            ]

    on_broker(run)


def test_describe_scram_credentials_rejects_unknown_and_duplicate_users() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        assert (await client.request(DESCRIBE_SCRAM, 0, {"users": None})).results == ()
        response = await client.request(DESCRIBE_SCRAM, 0, {"users": [{"name": name} for name in ("a", "b", "b")]})
        assert [(result.user, error_of(result)) for result in response.results] == [
            ("a", "RESOURCE_NOT_FOUND"),
            ("b", "DUPLICATE_RESOURCE"),
        ]

    on_broker(run)


def test_idle_producer_expires_without_another_append() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        content = memoryview(bytearray(batch(b"a", producer_id=7, producer_epoch=0, base_sequence=0)))
        broker.partition("orders").append(content, 1, 0, broker.context.clock.wall_ms())
        request_fields = {"topics": [{"name": "orders", "partition_indexes": (0,)}]}
        for expected in ([7], []):
            response = await broker.client().request(DESCRIBE_PRODUCERS, 0, request_fields)
            assert [each.producer_id for each in response.topics[0].partitions[0].active_producers] == expected
            await asyncio.sleep(12)

    on_broker(run, {"producer.id.expiration.ms": "10000", "producer.id.expiration.check.interval.ms": "1000"})


def test_describe_producers_is_served_by_followers() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=9), leader=2))
        request_fields = {
            "topics": [{"name": "orders", "partition_indexes": (0,)}, {"name": "no", "partition_indexes": (0,)}]
        }
        response = await broker.client().request(DESCRIBE_PRODUCERS, 0, request_fields)
        assert [error_of(topic.partitions[0]) for topic in response.topics] == ["NONE", "UNKNOWN_TOPIC_OR_PARTITION"]

    on_broker(run)


@pytest.mark.parametrize("version", [0, 1])
def test_consumer_group_apis_are_unsupported_at_group_version_0(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        update = feature_update(1, "group.version", 0, downgrade=True)
        assert error_of(await client.request(UPDATE_FEATURES, 1, update)) == "NONE"
        response = await client.request(
            CONSUMER_HEARTBEAT, version, {"group_id": "g", "member_id": "m", "member_epoch": 0}
        )
        assert error_of(response) == "UNSUPPORTED_VERSION"
        described = await client.request(CONSUMER_DESCRIBE, version, {"group_ids": ("g",)})
        assert error_of(described.groups[0]) == "UNSUPPORTED_VERSION"

    on_broker(run)


def test_dynamic_broker_config_applies_until_deleted() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        name = "transaction.partition.verification.enable"
        for resource, operation, value, expected in (
            ("", 0, "false", False),
            ("1", 0, "true", True),
            ("1", 1, None, False),
            ("", 1, None, True),
        ):
            change = {"name": name, "config_operation": operation, "value": value}
            request = {"resources": [{"resource_type": BROKER, "resource_name": resource, "configs": [change]}]}
            response = await client.request(INCREMENTAL_ALTER, 1, {**request, "validate_only": False})
            assert error_of(response.responses[0]) == "NONE"
            assert broker.replicas.configs.flag(name) is expected

    on_broker(run)


QUOTA = {"entity": [{"entity_type": "user", "entity_name": "a"}], "ops": [{"key": "producer_byte_rate", "value": 9.0}]}
PASSWORD = {"name": "a", "mechanism": 1, "iterations": 4096, "salt": b"salt", "salted_password": b"x" * 32}


@pytest.mark.parametrize(
    ("api", "fields"),
    [
        (ApiKey.ALTER_CLIENT_QUOTAS, {"entries": [QUOTA]}),
        (ApiKey.ALTER_USER_SCRAM_CREDENTIALS, {"upsertions": [PASSWORD]}),
        (ApiKey.CREATE_PARTITIONS, {"topics": [{"name": "a", "count": 2, "assignments": None}], "timeout": TIMEOUT}),
    ],
)
def test_safeguards_respond_as_soon_as_the_broker_has_applied_a_change(api: ApiKey, fields: dict[str, Any]) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("a")
        client, offset = broker.client(), broker.image.offset
        client.send(api, 0, fields)
        await client.next_response(timeout_ms=100)
        assert broker.image.offset == offset + 1

    on_broker(run, SAFEGUARDED)


def test_consumer_group_describe_shows_subscription_and_assignment_of_a_member() -> None:
    async def run(broker: LoneBroker) -> None:
        (sharing,) = await prepared(broker, "m1")
        joining = {"subscribed_topic_names": ["orders"], "topic_partitions": [], "rebalance_timeout": TIMEOUT}
        await sharing.client.request(CONSUMER_HEARTBEAT, 1, {"group_id": "c", "member_id": "m2", **joining})
        (group,) = (await sharing.client.request(CONSUMER_DESCRIBE, 1, {"group_ids": ["c"]})).groups
        (member,) = group.members
        assert (member.member_id, member.subscribed_topic_names, member.member_type) == ("m2", ("orders",), 1)
        assert [(each.topic_name, each.partitions) for each in member.assignment.topic_partitions] == [("orders", (0,))]
        assert member.target_assignment == member.assignment

    on_share_broker(run)
