"""Brokers serve the API versions that Kafka 4.0 removed, and those that 4.3 and 4.4 added, if they are that release."""

from datetime import timedelta
from uuid import UUID

import pytest
from lone_broker import CLUSTER_ID, encoded_request, on_broker, run_ready
from test_fetch import append

from fencepost.base.errors import ErrorCode
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.kafka_releases import ZOOKEEPER_COMPATIBILITY
from fencepost.protocol.wire import ApiKey, decode_response
from fencepost.protocol.wire.other_releases import DERIVATIONS
from fencepost.protocol.wire.response_errors import errors_in
from fencepost.server.broker.registry import API_BY_KEY, served_apis

OLD, NEW = {"fencepost.as.version": "3.9"}, {VERSION_CONFIG: "4.4"}


async def request(broker, api_key, version, fields):
    client = broker.client()
    client.send(api_key, version, fields)
    while not client.transport.written:
        assert not client.transport.is_closed
        await broker.context.when_image(lambda _: False, 1)
    await broker.is_applied.wait()
    return decode_response(api_key, version, bytes(client.transport.written[4:]))


def of_orders(**partition):
    return {"topics": [{"name": "orders", "partitions": [{"partition_index": 0, **partition}]}]}


def test_every_advertised_version_has_a_schema():
    advertised = {
        (api.key, version)
        for release in ("3.9", "4.4")
        for api in served_apis(release, True).values()
        for version in range(api.oldest, api.newest + 1)
        if not API_BY_KEY[api.key].oldest <= version <= API_BY_KEY[api.key].newest
    }
    assert advertised == set(DERIVATIONS)


@pytest.mark.parametrize(("api_key", "version"), DERIVATIONS)
def test_version_is_served_only_as_its_release(api_key, version):
    async def served(broker):
        fields = {"acks": 1} if api_key == ApiKey.PRODUCE else {}
        assert await request(broker, api_key, version, fields) is not None

    async def rejected(broker):
        client = broker.client()
        client.send_bytes(client.frame(api_key, version, encoded_request(api_key, version, {})))
        await run_ready()
        assert client.transport.is_closed or client.transport.written[8:10] == bytes([0, ErrorCode.UNSUPPORTED_VERSION])

    on_broker(served, OLD if version < API_BY_KEY[api_key].oldest else NEW)
    on_broker(rejected)
    on_broker(served if version < API_BY_KEY[api_key].oldest else rejected, {ZOOKEEPER_COMPATIBILITY: "true"})


def test_oldest_versions_create_describe_and_delete_a_topic():
    async def run(broker):
        timeout = {"timeout": timedelta(seconds=5)}
        topic = {
            "name": "orders",
            "num_partitions": 1,
            "replication_factor": 1,
            "configs": [{"name": "retention.ms", "value": "5"}],
        }
        assert not list(errors_in(await request(broker, ApiKey.CREATE_TOPICS, 0, {"topics": [topic], **timeout})))
        resource = {"resource_type": 2, "resource_name": "orders", "configuration_keys": ["retention.ms", "flush.ms"]}
        (described,) = (await request(broker, ApiKey.DESCRIBE_CONFIGS, 0, {"resources": [resource]})).results
        assert {entry.name: entry.is_default for entry in described.configs} == {
            "retention.ms": False,
            "flush.ms": True,
        }
        await request(broker, ApiKey.DELETE_TOPICS, 0, {"topic_names": ["orders"], **timeout})
        assert "orders" not in broker.image.topics

    on_broker(run, {"fencepost.as.version": "2.0"})


@pytest.mark.parametrize(
    ("timestamp", "limit", "offsets"), [(-1, 1, (2,)), (-1, 9, (2, 0)), (-2, 9, (0,)), (0, 9, ()), (2**62, 9, (2, 0))]
)
def test_list_offsets_0_returns_the_boundaries_of_segments(timestamp, limit, offsets):
    async def run(broker):
        broker.add_topic("orders")
        append(broker, "orders", b"1", b"2")
        fields = {"replica_id": -1, **of_orders(timestamp=timestamp, max_num_offsets=limit)}
        (topic,) = (await request(broker, ApiKey.LIST_OFFSETS, 0, fields)).topics
        assert (topic.partitions[0].error_code, topic.partitions[0].old_style_offsets) == (ErrorCode.NONE, offsets)

    on_broker(run, OLD)


def test_offsets_are_committed_with_version_1_but_not_to_zookeeper():
    async def run(broker):
        broker.add_topic("orders")
        await broker.client().request(ApiKey.FIND_COORDINATOR, 0, {"key": "g"})
        await broker.wait_for_metadata()
        for version, offset, errors in ((1, 7, []), (0, 8, [ErrorCode.UNSUPPORTED_VERSION])):
            commit = {"group_id": "g", **of_orders(committed_offset=offset, committed_metadata="")}
            assert list(errors_in(await request(broker, ApiKey.OFFSET_COMMIT, version, commit))) == errors
        fetch = {"group_id": "g", "topics": [{"name": "orders", "partition_indexes": [0]}]}
        assert (await request(broker, ApiKey.OFFSET_FETCH, 1, fetch)).topics[0].partitions[0].committed_offset == 7
        assert list(errors_in(await request(broker, ApiKey.OFFSET_FETCH, 0, fetch))) == [ErrorCode.UNSUPPORTED_VERSION]

    on_broker(run, OLD)


@pytest.mark.parametrize(
    ("cluster_id", "node_id", "error"),
    [
        (None, -1, ErrorCode.NONE),
        (CLUSTER_ID, 1, ErrorCode.NONE),
        (CLUSTER_ID, 2, ErrorCode.REBOOTSTRAP_REQUIRED),
        ("another", 1, ErrorCode.REBOOTSTRAP_REQUIRED),
        (CLUSTER_ID, -1, ErrorCode.INVALID_REQUEST),
        (None, 1, ErrorCode.INVALID_REQUEST),
    ],
)
def test_api_versions_5_rejects_a_client_that_expects_another_broker(cluster_id, node_id, error):
    async def run(broker):
        fields = {
            "client_software_name": "a",
            "client_software_version": "1",
            "cluster_id": cluster_id,
            "node_id": node_id,
        }
        assert (await request(broker, ApiKey.API_VERSIONS, 5, fields)).error_code is error

    on_broker(run, NEW)


def test_txn_offset_commit_6_reports_an_unknown_topic_id():
    async def run(broker):
        topics = [{"topic_id": UUID(int=99), "partitions": [{"partition_index": 0}]}]
        response = await request(broker, ApiKey.TXN_OFFSET_COMMIT, 6, {"group_id": "g", "topics": topics})
        assert (response.topics[0].topic_id, list(errors_in(response))) == (UUID(int=99), [ErrorCode.UNKNOWN_TOPIC_ID])

    on_broker(run, NEW)
