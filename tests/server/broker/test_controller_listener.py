"""A controller's listener (KIP-919) in a simulated cluster with logins and ACLs."""

import asyncio
from dataclasses import replace
from datetime import timedelta

import pytest

from fencepost.base.config.quorum import CONTROLLER_PORT
from fencepost.base.ids import METADATA_TOPIC
from fencepost.base.security.acls import CLUSTER_NAME, Operation, Pattern, Permission, Resource
from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.client.kafka_client import AuthenticationFailed, KafkaClient, NoResponse, UnsupportedApi
from fencepost.lab.client.router import errors_in
from fencepost.lab.client.security import ClientSecurity
from fencepost.lab.targets.sim import SimTarget
from fencepost.protocol.wire import ApiKey
from fencepost.runtime.sim import run_simulation
from fencepost.server.broker.loggers import BROKER_LOGGER_RESOURCE
from fencepost.server.broker.registry import CONTROLLER_APIS
from fencepost.server.metadata import BROKER_RESOURCE

pytestmark = pytest.mark.thorough

ADDRESSES = {101: "c1:9192", 102: "c2:9193", 103: "c3:9194"}
TIMEOUT = {"timeout": timedelta(seconds=5)}
TOPIC = {"resource_type": 2, "resource_name": "orders"}
ANY_ACL = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}
ANY_ACL |= dict.fromkeys(("resource_name_filter", "principal_filter", "host_filter"))
ALICE_MAY_DESCRIBE = {
    "resource_type": Resource.CLUSTER,
    "resource_name": CLUSTER_NAME,
    "resource_pattern_type": Pattern.LITERAL,
    "principal": "User:alice",
    "host": "*",
    "operation": Operation.DESCRIBE,
    "permission_type": Permission.ALLOW,
}
REQUESTS = {
    ApiKey.DESCRIBE_CLUSTER: {"endpoint_type": 2},
    ApiKey.DESCRIBE_QUORUM: {"topics": [{"topic_name": METADATA_TOPIC, "partitions": [{"partition_index": 0}]}]},
    ApiKey.CREATE_TOPICS: {"topics": [{"name": "new", "num_partitions": 1, "replication_factor": 1}], **TIMEOUT},
    ApiKey.CREATE_PARTITIONS: {"topics": [{"name": "orders", "count": 2, "assignments": None}], **TIMEOUT},
    ApiKey.CREATE_ACLS: {"creations": [ALICE_MAY_DESCRIBE]},
    ApiKey.DESCRIBE_ACLS: ANY_ACL,
    ApiKey.DELETE_ACLS: {"filters": [ANY_ACL]},
    ApiKey.DESCRIBE_CONFIGS: {"resources": [TOPIC]},
    ApiKey.ALTER_CONFIGS: {"resources": [TOPIC]},
    ApiKey.INCREMENTAL_ALTER_CONFIGS: {
        "resources": [
            {"resource_type": 4, "resource_name": "1", "configs": [{"name": "log.retention.ms", "value": "9000"}]}
        ]
    },
    ApiKey.ELECT_LEADERS: {"topic_partitions": None, **TIMEOUT},
    ApiKey.ALTER_PARTITION_REASSIGNMENTS: TIMEOUT,
    ApiKey.LIST_PARTITION_REASSIGNMENTS: TIMEOUT,
    ApiKey.ALTER_CLIENT_QUOTAS: {"entries": [{"entity": [{"entity_type": "user", "entity_name": "bob"}]}]},
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: {"deletions": [{"name": "alice", "mechanism": 2}]},
    ApiKey.UPDATE_FEATURES: {"feature_updates": [{"feature": "group.version", "max_version_level": 1}]},
    ApiKey.DELETE_TOPICS: {"topics": [{"name": "orders"}], **TIMEOUT},
    ApiKey.UNREGISTER_BROKER: {"broker_id": 1},
    ApiKey.ADD_RAFT_VOTER: {"cluster_id": None},
    ApiKey.REMOVE_RAFT_VOTER: {"cluster_id": None},
}


def on_cluster(test):
    spec = replace(
        numbered_cluster(1, 3),
        protocol="SASL_PLAINTEXT",
        users={"admin": "secret", "alice": "secret"},
        topics=(TopicSpec("orders", 1, 1),),
        properties={CONTROLLER_PORT: "9192", "allow.everyone.if.no.acl.found": "false"},
    )

    async def main(simulation):
        target = SimTarget(simulation, spec)
        await target.start()
        await asyncio.sleep(1)
        await test(target)
        await target.close()

    run_simulation(main, seed=1)


async def send(address, api, user="admin", password="secret", fields=None):
    with KafkaClient("tool", ClientSecurity(None, "PLAIN" if user else "", user, password)) as client:
        return await client.request(address, api, fields or REQUESTS.get(api, {}))


async def errors(address, api, user="admin", fields=None):
    return {each.code.name for each in errors_in(api, await send(address, api, user, fields=fields))}


def config_change(resource_type, node_id, name, value):
    resource = {"resource_type": resource_type, "resource_name": str(node_id)}
    return {"resources": [{**resource, "configs": [{"name": name, "value": value}]}]}


async def active_controller(address="c1:9192"):
    return ADDRESSES[(await send(address, ApiKey.DESCRIBE_CLUSTER)).controller_id]


def test_every_api_needs_a_login_and_a_permission():
    assert {*CONTROLLER_APIS} - {*REQUESTS} == {ApiKey.API_VERSIONS, ApiKey.SASL_HANDSHAKE, ApiKey.SASL_AUTHENTICATE}

    async def test(target):
        active = await active_controller()
        with pytest.raises(AuthenticationFailed):
            await send(active, ApiKey.DESCRIBE_QUORUM, password="wrong")
        with pytest.raises(UnsupportedApi):
            await send(active, ApiKey.FETCH)
        for api in REQUESTS:
            with pytest.raises(NoResponse):
                await send(active, api, user="")
            assert await errors(active, api, "alice") in (
                {"CLUSTER_AUTHORIZATION_FAILED"},
                {"TOPIC_AUTHORIZATION_FAILED"},
            ), api
        for api in REQUESTS:
            lacks_voter = api in (ApiKey.ADD_RAFT_VOTER, ApiKey.REMOVE_RAFT_VOTER)
            assert await errors(active, api) == ({"INVALID_REQUEST"} if lacks_voter else set()), api

    on_cluster(test)


def test_acl_changes_apply_at_every_controller():
    async def test(target):
        for change, expected in (ApiKey.CREATE_ACLS, set()), (ApiKey.DELETE_ACLS, {"CLUSTER_AUTHORIZATION_FAILED"}):
            assert not await errors(target.bootstrap, change)
            await asyncio.sleep(1)
            for address in ADDRESSES.values():
                assert await errors(address, ApiKey.DESCRIBE_ACLS, "alice") == expected
                assert await errors(address, ApiKey.DESCRIBE_CLUSTER, "alice") == {"CLUSTER_AUTHORIZATION_FAILED"}

    on_cluster(test)


def test_changing_a_controllers_loggers_needs_cluster_action():
    async def test(target):
        change = {**config_change(BROKER_LOGGER_RESOURCE, 101, "root", "INFO"), "validate_only": True}
        for operation, expected in (
            (Operation.ALTER_CONFIGS, {"CLUSTER_AUTHORIZATION_FAILED"}),
            (Operation.CLUSTER_ACTION, set()),
        ):
            grant = {"creations": [{**ALICE_MAY_DESCRIBE, "operation": operation}]}
            assert not await errors(target.bootstrap, ApiKey.CREATE_ACLS, fields=grant)
            await asyncio.sleep(1)
            assert await errors("c1:9192", ApiKey.INCREMENTAL_ALTER_CONFIGS, "alice", change) == expected

    on_cluster(test)


def test_controller_has_dynamic_configs_of_its_own():
    async def test(target):
        active = await active_controller()
        (node_id,) = (number for number, address in ADDRESSES.items() if address == active)
        change = config_change(BROKER_RESOURCE, node_id, "log.retention.ms", "9000")
        assert not await errors(active, ApiKey.INCREMENTAL_ALTER_CONFIGS, fields=change)
        await asyncio.sleep(1)
        for address in ADDRESSES.values():
            described = (await send(address, ApiKey.DESCRIBE_CONFIGS)).results[0].configs
            (retention,) = (each for each in described if each.name == "retention.ms")
            assert (retention.value == "9000") == (address == active)

    on_cluster(test)


def test_only_the_active_controller_describes_the_quorum_also_after_a_failover():
    async def test(target):
        await target.kill("b1")
        active = await active_controller()
        standby = next(each for each in ADDRESSES.values() if each != active)
        assert await errors(standby, ApiKey.DESCRIBE_QUORUM) == {"NOT_LEADER_OR_FOLLOWER"}
        assert await errors(standby, ApiKey.CREATE_ACLS) == {"NOT_CONTROLLER"}
        await target.stop(active.partition(":")[0])
        await asyncio.sleep(10)
        successor = await active_controller(standby)
        quorum = (await send(successor, ApiKey.DESCRIBE_QUORUM)).topics[0].partitions[0]
        assert ADDRESSES[quorum.leader_id] == successor != active

    on_cluster(test)


def test_restarted_controller_listens_only_once_it_has_the_acls():
    async def test(target):
        for name in target.node_names:
            await target.kill(name)
        await target.start_node("c1")
        await asyncio.sleep(5)
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection("c1", 9192)
        await target.start_node("c2")
        await asyncio.sleep(10)
        assert not await errors("c1:9192", ApiKey.DESCRIBE_ACLS)

    on_cluster(test)
