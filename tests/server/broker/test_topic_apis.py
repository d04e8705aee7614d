"""Topic and config APIs: creating, deleting and expanding topics, electing leaders, and altering configs."""

from __future__ import annotations

from datetime import timedelta
from typing import Any
from uuid import UUID

import pytest
from lone_broker import (
    LoneBroker,
    error_of,
    on_broker,
    registration,
    three_replicas,
)
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError

CREATE_TOPICS, DELETE_TOPICS, INIT_PRODUCER_ID = 19, 20, 22
DESCRIBE_CONFIGS, CREATE_PARTITIONS, ELECT_LEADERS, ALTER_CONFIGS, METADATA = 32, 37, 43, 44, 3
REPLACE_CONFIGS, LIST_CONFIG_RESOURCES = 33, 74
TIMEOUT = timedelta(seconds=10)
TOPIC, BROKER, LOGGER, CLIENT_METRICS, GROUP = 2, 4, 8, 16, 32


def new_topic(name: str, **fields: Any) -> Any:
    return {"name": name, "num_partitions": 2, "replication_factor": 1, "assignments": (), "configs": (), **fields}


@pytest.mark.parametrize("version", range(2, 8))
def test_created_topic_is_in_the_next_metadata(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        configs = [{"name": "retention.ms", "value": "1000"}]
        request_fields = {
            "topics": [new_topic("a", configs=configs), new_topic("b", replication_factor=9)],
            "timeout": TIMEOUT,
        }
        response = await client.request(CREATE_TOPICS, version, request_fields)
        assert [error_of(topic) for topic in response.topics] == ["NONE", "INVALID_REPLICATION_FACTOR"]
        metadata = await client.request(METADATA, 12, {"topics": None})
        assert [(topic.name, len(topic.partitions)) for topic in metadata.topics] == [("a", 2)]
        if version >= 5:
            made = {entry.name: (entry.value, entry.config_source) for entry in response.topics[0].configs}
            assert made["retention.ms"] == ("1000", 1)
            assert made["cleanup.policy"] == ("delete", 5)
            assert (response.topics[0].num_partitions, response.topics[0].replication_factor) == (2, 1)
        if version >= 7:
            assert response.topics[0].topic_id == metadata.topics[0].topic_id

    on_broker(run)


def test_error_message_with_long_input_fits_in_the_response() -> None:
    async def run(broker: LoneBroker) -> None:
        response = await broker.client().request(CREATE_TOPICS, 4, {"topics": [new_topic("x" * 32_000 + "é")]})
        assert error_of(response.topics[0]) == "INVALID_TOPIC_EXCEPTION"
        value = "x" * 32_767
        response = await broker.client().request(
            ALTER_CONFIGS, 0, alteration(BROKER, "", ("log.retention.ms", 0, value))
        )
        assert error_of(response.responses[0]) == "INVALID_REQUEST"

    on_broker(run)


def test_create_topics_with_validate_only_creates_nothing() -> None:
    async def run(broker: LoneBroker) -> None:
        request_fields = {"topics": [new_topic("a")], "timeout": TIMEOUT, "validate_only": True}
        response = await broker.client().request(CREATE_TOPICS, 7, request_fields)
        assert (error_of(response.topics[0]), response.topics[0].num_partitions) == ("NONE", 2)
        assert broker.image.topics == {}

    on_broker(run)


@pytest.mark.parametrize("version", range(1, 7))
def test_deleted_topic_is_not_in_the_next_metadata(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = broker.add_topic("a"), broker.add_topic("b")
        client = broker.client()
        if version < 6:
            request_fields: Any = {"topic_names": ("a", "nothing")}
        else:
            by_id = {"name": None, "topic_id": second}
            request_fields = {
                "topics": [{"name": "a"}, {"name": "nothing"}, by_id, {"name": None, "topic_id": UUID(int=99)}]
            }
        response = await client.request(DELETE_TOPICS, version, {**request_fields, "timeout": TIMEOUT})
        errors = [error_of(topic) for topic in response.responses]
        assert errors == ["NONE", "UNKNOWN_TOPIC_OR_PARTITION"] + ["NONE", "UNKNOWN_TOPIC_ID"] * (version == 6)
        metadata = await client.request(METADATA, 12, {"topics": None})
        assert [topic.name for topic in metadata.topics] == (["b"] if version < 6 else [])
        if version == 6:
            assert response.responses[0].topic_id == first
            assert [topic.name for topic in response.responses[2:]] == ["b", None]

    on_broker(run)


@pytest.mark.parametrize("version", range(4))
def test_partition_count_can_only_increase(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("a")
        broker.add_topic("b")
        topics = [{"name": "a", "count": 3, "assignments": None}, {"name": "b", "count": 1, "assignments": None}]
        client = broker.client()
        response = await client.request(CREATE_PARTITIONS, version, {"topics": topics, "timeout": TIMEOUT})
        assert [error_of(result) for result in response.results] == ["NONE", "INVALID_PARTITIONS"]
        metadata = await client.request(METADATA, 12, {"topics": None})
        assert [len(topic.partitions) for topic in metadata.topics] == [3, 1]

    on_broker(run)


@pytest.mark.parametrize("version", range(3))
def test_elect_leaders_elects_preferred_replica(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("a", three_replicas(UUID(int=9), leader=2))
        broker.add_topic("b")
        named = [{"topic": "a", "partitions": (0,)}, {"topic": "b", "partitions": (0, 4)}]
        request_fields = {"election_type": 0, "topic_partitions": named, "timeout": TIMEOUT}
        response = await broker.client().request(ELECT_LEADERS, version, request_fields)
        found = {
            topic.topic: [error_of(part) for part in topic.partition_result]
            for topic in response.replica_election_results
        }
        assert found == {"a": ["NONE"], "b": ["ELECTION_NOT_NEEDED", "UNKNOWN_TOPIC_OR_PARTITION"]}
        assert await broker.context.when_image(lambda image: image.topics["a"].partitions[0].leader == 1, 100)

    on_broker(run)


def test_forwarded_requests_fail_without_controller() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("a")
        broker.controller_error = KafkaError(ErrorCode.REQUEST_TIMED_OUT, "no controller")
        client = broker.client()
        request_fields: list[tuple[int, int, Any, str]] = [
            (CREATE_TOPICS, 7, {"topics": [new_topic("b")], "timeout": TIMEOUT}, "topics"),
            (DELETE_TOPICS, 6, {"topics": [{"name": "a"}], "timeout": TIMEOUT}, "responses"),
            (CREATE_PARTITIONS, 3, {"topics": [{"name": "a", "count": 3, "assignments": None}]}, "results"),
            (ALTER_CONFIGS, 1, alteration(TOPIC, "a", ("retention.ms", 0, "5")), "responses"),
        ]
        for api_key, version, fields, part in request_fields:
            response = await client.request(api_key, version, fields)
            assert [error_of(result) for result in getattr(response, part)] == ["REQUEST_TIMED_OUT"]
        response = await client.request(ELECT_LEADERS, 2, {"topic_partitions": None, "timeout": TIMEOUT})
        assert error_of(response) == "REQUEST_TIMED_OUT"
        named = [{"topic": "a", "partitions": (0,)}]
        response = await client.request(ELECT_LEADERS, 0, {"topic_partitions": named, "timeout": TIMEOUT})
        (topic,) = response.replica_election_results
        assert (topic.topic, [error_of(part) for part in topic.partition_result]) == ("a", ["REQUEST_TIMED_OUT"])
        response = await client.request(INIT_PRODUCER_ID, 4, {"transactional_id": None})
        assert error_of(response) == "COORDINATOR_LOAD_IN_PROGRESS"

    on_broker(run)


# --- configs -------------------------------------------------------------------------------------


def alteration(resource_type: int, name: str, *changes: tuple[str, int, str | None]) -> Any:
    configs = [{"name": key, "config_operation": operation, "value": value} for key, operation, value in changes]
    return {"resources": [{"resource_type": resource_type, "resource_name": name, "configs": configs}]}


async def described(broker: LoneBroker, resource_type: int, name: str, version: int = 4, **more: Any) -> Any:
    resource = {"resource_type": resource_type, "resource_name": name, "configuration_keys": None, **more}
    request_fields = {"resources": [resource], "include_synonyms": True, "include_documentation": True}
    (result,) = (await broker.client().request(DESCRIBE_CONFIGS, version, request_fields)).results
    return result


@pytest.mark.parametrize("version", [0, 1])
def test_altered_config_is_described_with_its_source(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("a")
        client = broker.client()
        for resource_type, name, change in (
            (BROKER, "", ("min.insync.replicas", 0, "2")),
            (TOPIC, "a", ("min.insync.replicas", 0, "3")),
        ):
            response = await client.request(ALTER_CONFIGS, version, alteration(resource_type, name, change))
            assert [error_of(result) for result in response.responses] == ["NONE"]
        result = await described(broker, TOPIC, "a", configuration_keys=("min.insync.replicas",))
        (entry,) = result.configs
        assert (entry.value, entry.config_source, entry.config_type, entry.read_only) == ("3", 1, 3, False)
        synonyms = [(synonym.name, synonym.value, synonym.source) for synonym in entry.synonyms]
        name = "min.insync.replicas"
        assert synonyms == [(name, "3", 1), (name, "2", 3), (name, "4", 4), (name, "1", 5)]
        await client.request(ALTER_CONFIGS, version, alteration(TOPIC, "a", (name, 1, None)))
        (entry,) = (await described(broker, TOPIC, "a", configuration_keys=(name,))).configs
        assert (entry.value, entry.config_source) == ("2", 3)

    on_broker(run, {"min.insync.replicas": "4"})


@pytest.mark.parametrize(
    ("name", "written", "kept"),
    [
        ("unclean.leader.election.enable", "True", "true"),
        ("cleanup.policy", "compact, delete", "compact,delete"),
        ("retention.ms", " 5 ", "5"),
    ],
)
def test_config_values_are_normalized(name: str, written: str, kept: str) -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        request_fields = {"topics": [new_topic("a", configs=[{"name": name, "value": written}])], "timeout": TIMEOUT}
        response = await client.request(CREATE_TOPICS, 7, request_fields)
        assert {entry.name: entry.value for entry in response.topics[0].configs}[name] == written
        assert broker.image.topic_configs("a") == {name: kept}
        broker.add_topic("b")
        for api_key in (ALTER_CONFIGS, REPLACE_CONFIGS):
            response = await client.request(api_key, 1, alteration(TOPIC, "b", (name, 0, written)))
            assert error_of(response.responses[0]) == "NONE"
            assert broker.image.topic_configs("b") == {name: kept}
            await client.request(ALTER_CONFIGS, 1, alteration(TOPIC, "b", (name, 1, None)))

    on_broker(run)


def test_unknown_resource_or_config_is_rejected() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("a")
        assert error_of(await described(broker, TOPIC, "nothing")) == "UNKNOWN_TOPIC_OR_PARTITION"
        assert error_of(await described(broker, BROKER, "2")) == "INVALID_REQUEST"
        assert error_of(await described(broker, CLIENT_METRICS, "")) == "INVALID_REQUEST"
        assert error_of(await described(broker, 17, "x")) == "INVALID_REQUEST"
        assert error_of(await described(broker, GROUP, "")) == "INVALID_REQUEST"
        response = await broker.client().request(ALTER_CONFIGS, 1, alteration(TOPIC, "a", ("retention.msec", 0, "5")))
        assert error_of(response.responses[0]) == "INVALID_CONFIG"
        assert "retention.ms" in response.responses[0].error_message

    on_broker(run)


@pytest.mark.parametrize("version", range(1, 5))
def test_broker_describes_all_kafka_configs_and_its_identity(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        result = await described(broker, BROKER, "1", version)
        entries = {entry.name: entry for entry in result.configs}
        assert len(entries) == 320
        expected = {
            "num.partitions": ("1", True, 5),
            "log.retention.ms": (None, False, 5),
            "log.retention.hours": ("168", True, 5),
            "node.id": ("1", True, 4),
            "listeners": ("PLAINTEXT://host-1:9091", False, 4),
            "ssl.keystore.type": ("JKS", False, 5),
        }
        found = {name: (entries[name].value, entries[name].read_only, entries[name].config_source) for name in expected}
        assert found == expected
        assert entries["ssl.keystore.password"].is_sensitive and entries["ssl.keystore.password"].value is None

    on_broker(run)


def synonyms(entry: Any) -> list[tuple[str, str, int]]:
    return [(each.name, each.value, each.source) for each in entry.synonyms]


def test_synonyms_are_listed_in_precedence_order() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("a")
        client = broker.client()
        for kind, name, change in (
            (BROKER, "", ("log.retention.ms", 0, "7")),
            (BROKER, "1", ("log.retention.ms", 0, "8")),
            (TOPIC, "a", ("retention.ms", 0, "9")),
        ):
            response = await client.request(ALTER_CONFIGS, 1, alteration(kind, name, change))
            assert error_of(response.responses[0]) == "NONE"
        of_broker = {entry.name: entry for entry in (await described(broker, BROKER, "1")).configs}
        of_topic = {entry.name: entry for entry in (await described(broker, TOPIC, "a")).configs}
        layers = [
            ("log.retention.ms", "8", 2),
            ("log.retention.ms", "7", 3),
            ("log.retention.hours", "100", 4),
            ("log.retention.hours", "168", 5),
        ]
        assert synonyms(of_broker["log.retention.ms"]) == layers
        assert synonyms(of_broker["log.retention.hours"]) == layers[2:]
        assert synonyms(of_topic["retention.ms"]) == [("retention.ms", "9", 1), *layers]
        assert synonyms(of_topic["segment.ms"]) == [] and of_topic["segment.ms"].value == "604800000"
        assert len(of_topic) == 33

    on_broker(run, {"log.retention.hours": "100"})


def test_group_and_client_metrics_configs_have_overrides_or_defaults() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        change = alteration(CLIENT_METRICS, "java", ("interval.ms", 0, "1000"))
        assert error_of((await client.request(ALTER_CONFIGS, 1, change)).responses[0]) == "NONE"
        found = {entry.name: entry for entry in (await described(broker, CLIENT_METRICS, "java")).configs}
        assert synonyms(found["interval.ms"]) == [("interval.ms", "1000", 7)] and synonyms(found["match"]) == []
        found = {entry.name: entry for entry in (await described(broker, GROUP, "workers")).configs}
        assert len(found) == 11
        assert synonyms(found["share.session.timeout.ms"]) == [("share.session.timeout.ms", "45000", 5)]
        listed = await client.request(LIST_CONFIG_RESOURCES, 1, {"resource_types": (CLIENT_METRICS,)})
        assert [each.resource_name for each in listed.config_resources] == ["java"]

    on_broker(run)


def test_broker_logger_levels_are_described_and_altered() -> None:
    name = "fencepost.server.broker.network.connection"

    async def run(broker: LoneBroker) -> None:
        async def level() -> str:
            return next(each.value for each in (await described(broker, LOGGER, "1")).configs if each.name == name)

        async def alter(*change: Any) -> str:
            return error_of(
                (await broker.client().request(ALTER_CONFIGS, 1, alteration(LOGGER, "1", change))).responses[0]
            )

        before = await level()
        assert await alter(name, 0, "TRACE") == "NONE" and await level() == "TRACE"
        assert await alter(name, 1, None) == "NONE" and await level() == before
        assert await alter(name, 0, "LOUD") == "INVALID_CONFIG"
        assert await alter("no.such.logger", 0, "INFO") == "INVALID_CONFIG"
        assert await alter("root", 1, None) == "INVALID_REQUEST"
        assert error_of(await described(broker, LOGGER, "2")) == "INVALID_REQUEST"

    on_broker(run)


@pytest.mark.parametrize("name", ["--1", "²", "1" * 5000], ids=["two signs", "superscript", "too long"])
def test_configs_of_a_broker_whose_id_is_no_integer_get_invalid_request(name: str) -> None:
    async def run(broker: LoneBroker) -> None:
        result = await described(broker, BROKER, name)
        assert error_of(result) == "INVALID_REQUEST"
        assert "must be an integer" in result.error_message

    on_broker(run)


def test_delete_topics_fails_when_deletion_is_disabled() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("a")
        for version, error in ((2, "INVALID_REQUEST"), (3, "TOPIC_DELETION_DISABLED")):
            response = await broker.client().request(
                DELETE_TOPICS, version, {"topic_names": ("a",), "timeout": TIMEOUT}
            )
            assert [(each.name, error_of(each)) for each in response.responses] == [("a", error)]
        assert "a" in broker.image.topics

    on_broker(run, {"delete.topic.enable": "false"})


def test_client_cannot_create_topic_below_minimum_segment_bytes() -> None:
    async def run(broker: LoneBroker) -> None:
        small = new_topic("small", configs=[{"name": "segment.bytes", "value": "1024"}])
        response = await broker.client().request(
            CREATE_TOPICS, 7, {"topics": [small, new_topic("b")], "timeout": TIMEOUT}
        )
        assert [(each.name, error_of(each)) for each in response.topics] == [("small", "INVALID_CONFIG"), ("b", "NONE")]

    on_broker(run)


@pytest.mark.parametrize(("safeguards", "listed"), [("true", [1]), ("false", [])])
def test_metadata_lists_no_broker_when_all_are_fenced_unless_safeguarded(safeguards: str, listed: list[int]) -> None:

    async def run(broker: LoneBroker) -> None:
        fenced = {node: replace(registration(node), fenced=node != 2) for node in (1, 2)}
        broker.set_image(replace(broker.image, offset=5, brokers=fenced))
        request_fields = {"topics": None}
        assert [each.node_id for each in (await broker.client().request(METADATA, 1, request_fields)).brokers] == [2]
        fenced[2] = replace(fenced[2], fenced=True)
        broker.set_image(replace(broker.image, offset=6, brokers=dict(fenced)))
        assert [each.node_id for each in (await broker.client().request(METADATA, 1, request_fields)).brokers] == listed

    on_broker(run, {"fencepost.safeguards.enable": safeguards})
