"""ACLs: which requests are authorized, which errors the others get, and what responses hide."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import Any

import pytest
from lone_broker import Client, LoneBroker, batch, error_of, on_broker, registration
from msgspec.structs import replace
from named_requests import named_body, named_request

from fencepost.base.security.acls import Acl, Authorizer, Operation, Pattern, Permission, Resource
from fencepost.base.security.listeners import SASL_PLAINTEXT, Listener
from fencepost.protocol.wire import ApiKey
from fencepost.server.broker.registry import APIS
from fencepost.server.broker.requests.request import Request
from fencepost.server.broker.security.authorization import serve_authorized

PRODUCE, FETCH, METADATA, HEARTBEAT = 0, 1, 3, 12
CREATE_TOPICS, DESCRIBE_ACLS, CREATE_ACLS, DELETE_ACLS = 19, 29, 30, 31
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
STRICT = {**AUTHORIZER, "super.users": "User:admin;User:CN=ops"}
T = Resource.TOPIC


def allow(
    operation: Operation,
    name: str,
    principal: str = "User:alice",
    *,
    pattern: Pattern = Pattern.LITERAL,
    permission: Permission = Permission.ALLOW,
    host: str = "*",
) -> Acl:
    return Acl(T, pattern, name, principal, host, operation, permission)


def user(broker: LoneBroker, name: str) -> Client:
    """Return a client that is authenticated as this user."""
    client = broker.client(Listener("X", 1))
    client.connection._context.caller.principal = f"User:{name}"
    return client


async def grant(broker: LoneBroker, *acls: Acl) -> None:
    creations = [
        {
            "resource_type": acl.resource,
            "resource_name": acl.name,
            "resource_pattern_type": acl.pattern,
            "principal": acl.principal,
            "host": acl.host,
            "operation": acl.operation,
            "permission_type": acl.permission,
        }
        for acl in acls
    ]
    response = await user(broker, "admin").request(CREATE_ACLS, 3, {"creations": creations})
    assert [error_of(result) for result in response.results] == ["NONE"] * len(acls)


# --- the rules ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("acls", "operation", "name", "expected"),
    [
        ([], Operation.READ, "orders", False),
        ([allow(Operation.READ, "orders")], Operation.READ, "orders", True),
        ([allow(Operation.READ, "orders")], Operation.DESCRIBE, "orders", True),
        ([allow(Operation.READ, "orders")], Operation.WRITE, "orders", False),
        ([allow(Operation.READ, "orders")], Operation.READ, "orders-2", False),
        ([allow(Operation.READ, "ord", pattern=Pattern.PREFIXED)], Operation.READ, "orders-2", True),
        ([allow(Operation.ALL, "*", "User:*")], Operation.DELETE, "orders", True),
        ([allow(Operation.READ, "orders", "User:bob")], Operation.READ, "orders", False),
        ([allow(Operation.READ, "orders", host="10.0.0.1")], Operation.READ, "orders", False),
        ([allow(Operation.READ, "orders", host="127.0.0.1")], Operation.READ, "orders", True),
        ([allow(Operation.ALTER_CONFIGS, "orders")], Operation.DESCRIBE_CONFIGS, "orders", True),
    ],
)
def test_authorizer_matches_acls_like_kafka(acls: list[Acl], operation: Operation, name: str, expected: bool) -> None:
    authorizer = Authorizer(acls, ("User:admin",), allows_by_default=False)
    assert authorizer.may("User:alice", "127.0.0.1", operation, T, name) is expected
    assert authorizer.may("User:admin", "127.0.0.1", operation, T, name)


def test_deny_overrides_allow_only_for_its_operation() -> None:
    denied = allow(Operation.READ, "orders", permission=Permission.DENY)
    authorizer = Authorizer([allow(Operation.ALL, "*"), denied], (), allows_by_default=False)
    assert not authorizer.may("User:alice", "h", Operation.READ, T, "orders")
    assert authorizer.may("User:alice", "h", Operation.DESCRIBE, T, "orders")


def test_allow_by_default_applies_only_to_resources_without_acls() -> None:
    authorizer = Authorizer([allow(Operation.READ, "orders")], (), allows_by_default=True)
    assert authorizer.may("User:bob", "h", Operation.READ, T, "payments")
    assert not authorizer.may("User:bob", "h", Operation.READ, T, "orders")


def test_protected_cluster_is_administered_only_by_super_users_and_by_its_acls() -> None:
    def operations(user: str, acls: list[Acl], *, protects_cluster: bool = True) -> set[Operation]:
        authorizer = Authorizer(acls, ("User:admin",), allows_by_default=True, protects_cluster=protects_cluster)
        assert authorizer.may(user, "h", Operation.DELETE, T, "open")
        return {each for each in Operation if authorizer.may(user, "h", each, Resource.CLUSTER, "kafka-cluster")}

    harmless = {Operation.DESCRIBE, Operation.DESCRIBE_CONFIGS, Operation.CREATE, Operation.IDEMPOTENT_WRITE}
    grant = Acl(Resource.CLUSTER, Pattern.LITERAL, "kafka-cluster", "User:bob", "*", Operation.ALTER, Permission.ALLOW)
    assert operations("User:bob", []) == harmless
    assert operations("User:admin", []) == operations("User:bob", [], protects_cluster=False) == {*Operation}
    assert Operation.ALTER in operations("User:bob", [grant])


def test_write_on_any_topic_allows_idempotent_produce() -> None:
    prefix = allow(Operation.WRITE, "orders-", pattern=Pattern.PREFIXED)
    denied = allow(Operation.WRITE, "ord", pattern=Pattern.PREFIXED, permission=Permission.DENY)
    assert Authorizer([prefix], (), False).may_any("User:alice", "h", Operation.WRITE, T)
    assert not Authorizer([prefix, denied], (), False).may_any("User:alice", "h", Operation.WRITE, T)
    assert not Authorizer([prefix], (), False).may_any("User:bob", "h", Operation.WRITE, T)


# --- requests ----------------------------------------------------------------------------------------------------


def secured(test: Callable[[LoneBroker], Awaitable[None]], properties: dict[str, str] = STRICT) -> None:
    on_broker(test, properties)


def test_partly_authorized_request_serves_only_authorized_topics() -> None:
    async def run(broker: LoneBroker) -> None:
        for name in ("orders", "payments"):
            broker.add_topic(name)
        await grant(broker, allow(Operation.WRITE, "orders"), allow(Operation.CREATE, "new"))
        alice = user(broker, "alice")
        topics = [{"name": name} for name in ("payments", "orders")]
        found = await alice.request(METADATA, 9, {"topics": topics, "include_topic_authorized_operations": True})
        reported = {topic.name: (error_of(topic), len(topic.partitions)) for topic in found.topics}
        assert reported == {"orders": ("NONE", 1), "payments": ("TOPIC_AUTHORIZATION_FAILED", 0)}
        everything = await alice.request(METADATA, 9, {"topics": None, "include_topic_authorized_operations": True})
        (orders,) = everything.topics
        assert orders.topic_authorized_operations == 1 << Operation.WRITE | 1 << Operation.DESCRIBE
        parts = [{"index": 0, "records": batch(b"a")}]
        stored = await alice.request(
            PRODUCE,
            9,
            {"acks": 1, "topic_data": [{"name": n, "partition_data": parts} for n in ("orders", "payments")]},
        )
        errors = [error_of(topic.partition_responses[0]) for topic in stored.responses]
        assert errors == ["NONE", "TOPIC_AUTHORIZATION_FAILED"]
        requested = [{"name": n, "num_partitions": 1, "replication_factor": 1} for n in ("new", "other")]
        created = await alice.request(CREATE_TOPICS, 5, {"topics": requested})
        assert {each.name: error_of(each) for each in created.topics} == {
            "new": "NONE",
            "other": "TOPIC_AUTHORIZATION_FAILED",
        }

    secured(run)


def test_consumer_needs_group_and_topic_acls_and_revocation_affects_its_session() -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders")
        alice = user(broker, "alice")
        rejected = await alice.request(HEARTBEAT, 4, {"group_id": "shop", "member_id": "m", "generation_id": 1})
        assert error_of(rejected) == "GROUP_AUTHORIZATION_FAILED"
        may_read = allow(Operation.READ, "orders")
        await grant(broker, may_read)
        fetch: dict[str, Any] = {"max_wait": timedelta(), "min_bytes": 0, "max_bytes": 1000, "session_epoch": 0}
        parts = [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1000}]
        first = await alice.request(FETCH, 13, {**fetch, "topics": [{"topic_id": topic_id, "partitions": parts}]})
        assert error_of(first.responses[0].partitions[0]) == "NONE"
        acl_filter = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}
        acl_filter |= {"resource_name_filter": None, "principal_filter": "User:alice", "host_filter": None}
        found = await user(broker, "admin").request(DELETE_ACLS, 3, {"filters": [acl_filter]})
        assert [acl.resource_name for acl in found.filter_results[0].matching_acls] == ["orders"]
        again = await alice.request(
            FETCH, 13, {**fetch, "session_id": first.session_id, "session_epoch": 1, "topics": ()}
        )
        assert error_of(again.responses[0].partitions[0]) == "TOPIC_AUTHORIZATION_FAILED"

    secured(run)


def test_describe_acls_requires_describe_on_cluster() -> None:
    async def run(broker: LoneBroker) -> None:
        await grant(broker, allow(Operation.READ, "orders"), allow(Operation.READ, "orders", "User:bob"))
        requested = {"resource_type_filter": 2, "pattern_type_filter": 2, "operation": 1, "permission_type": 1}
        requested |= {"resource_name_filter": "orders", "principal_filter": None, "host_filter": None}
        (orders,) = (await user(broker, "admin").request(DESCRIBE_ACLS, 3, requested)).resources
        assert [acl.principal for acl in orders.acls] == ["User:alice", "User:bob"]
        rejected = await user(broker, "alice").request(DESCRIBE_ACLS, 3, requested)
        assert (error_of(rejected), rejected.resources) == ("CLUSTER_AUTHORIZATION_FAILED", ())

    secured(run)


@pytest.mark.parametrize("configs", [{}, dict.fromkeys(AUTHORIZER, "")])
def test_create_acls_without_authorizer_gets_security_disabled(configs: dict[str, str]) -> None:
    async def run(broker: LoneBroker) -> None:
        creations = [named_request(CREATE_ACLS, 3).creations[0]]
        fields = {name: getattr(creations[0], name) for name in type(creations[0]).__dataclass_fields__}
        response = await broker.client().request(CREATE_ACLS, 3, {"creations": [fields]})
        assert error_of(response.results[0]) == "SECURITY_DISABLED"

    on_broker(run, configs)


UNRESTRICTED = ("ApiVersions", "SaslHandshake", "SaslAuthenticate", "DescribeCluster")
SELF_AUTHORIZING = ("Produce", "Fetch")
FILTERED = ("ListGroups", "ListTransactions")


@pytest.mark.thorough
@pytest.mark.parametrize("api", APIS, ids=lambda api: api.name)
def test_client_without_acls_is_denied_by_every_api(api: Any) -> None:
    """Every API has an authorization rule, or is listed here as an exception."""

    async def run(broker: LoneBroker) -> None:
        context = broker.context.for_caller(Listener("X", 1, SASL_PLAINTEXT), "127.0.0.1")
        served: list[int] = []

        class FakeSlot:
            response_filter = None
            body = b""

            def respond(self, body: Any) -> None:
                self.body = b"".join(body)

        for version in range(api.oldest, api.newest + 1):
            request = Request(api.key, version, "me", memoryview(named_body(api.key, version)))
            serve_authorized(lambda _c, request, _s: served.append(request.version), context, request, FakeSlot())  # type: ignore[arg-type]
        expected = api.name in (*UNRESTRICTED, *SELF_AUTHORIZING, *FILTERED)
        assert served == (list(range(api.oldest, api.newest + 1)) if expected else [])

    secured(run)


ONE_REPLICA = {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
}


async def coordinating_admin(broker: LoneBroker, key_type: int) -> Client:
    """Return a super user's client, once this broker coordinates all groups (0) or transactions (1)."""
    broker.set_image(replace(broker.image, offset=2, brokers={1: registration(1)}))
    broker.add_topic("orders")
    admin = user(broker, "admin")
    await admin.request(ApiKey.FIND_COORDINATOR, 4, {"key_type": key_type, "coordinator_keys": ["any"]})
    return admin


def allow_describe(resource: Resource, name: str) -> Acl:
    return Acl(resource, Pattern.LITERAL, name, "User:alice", "*", Operation.DESCRIBE, Permission.ALLOW)


def test_list_groups_hides_other_groups_unless_the_client_may_describe_the_cluster() -> None:
    async def run(broker: LoneBroker) -> None:
        admin, alice = await coordinating_admin(broker, 0), user(broker, "alice")
        topics = [{"name": "orders", "partitions": [{"partition_index": 0, "committed_offset": 0}]}]
        for name in ("hers", "other"):
            await admin.request(ApiKey.OFFSET_COMMIT, 8, {"group_id": name, "topics": topics})
        for acl, expected in (
            (allow_describe(Resource.GROUP, "hers"), ["hers"]),
            (allow_describe(Resource.CLUSTER, "kafka-cluster"), ["hers", "other"]),
        ):
            await grant(broker, acl)
            assert [group.group_id for group in (await alice.request(ApiKey.LIST_GROUPS, 4, {})).groups] == expected

    secured(run, STRICT | ONE_REPLICA)


def test_transactions_and_their_topics_are_shown_only_if_the_client_may_describe_them() -> None:
    async def run(broker: LoneBroker) -> None:
        admin, alice = await coordinating_admin(broker, 1), user(broker, "alice")
        broker.add_topic("payments")
        for name in ("other", "hers"):
            fields = {"transactional_id": name, "transaction_timeout": timedelta(seconds=10)}
            producer = await admin.request(ApiKey.INIT_PRODUCER_ID, 4, fields)
        addition = {
            "v3_and_below_transactional_id": "hers",
            "v3_and_below_producer_id": producer.producer_id,
            "v3_and_below_producer_epoch": producer.producer_epoch,
            "v3_and_below_topics": [{"name": name, "partitions": [0]} for name in ("orders", "payments")],
        }
        await admin.request(ApiKey.ADD_PARTITIONS_TO_TXN, 3, addition)
        await grant(broker, allow_describe(Resource.TRANSACTIONAL_ID, "hers"), allow_describe(T, "orders"))
        for client, names, topics in (admin, ["hers", "other"], ["orders", "payments"]), (alice, ["hers"], ["orders"]):
            listed = await client.request(ApiKey.LIST_TRANSACTIONS, 0, {})
            assert [each.transactional_id for each in listed.transaction_states] == names
            described = await client.request(ApiKey.DESCRIBE_TRANSACTIONS, 0, {"transactional_ids": ["hers"]})
            assert [each.topic for each in described.transaction_states[0].topics] == topics

    secured(run, STRICT | ONE_REPLICA)


@pytest.mark.parametrize(("pattern", "is_allowed"), [(Pattern.LITERAL, False), (Pattern.PREFIXED, True)])
def test_denied_topic_cancels_only_a_grant_of_exactly_that_topic(pattern: Pattern, is_allowed: bool) -> None:
    acls = [
        allow(Operation.WRITE, "orders", pattern=pattern),
        allow(Operation.WRITE, "orders", permission=Permission.DENY),
    ]
    assert Authorizer(acls, (), False).may_any("User:alice", "h", Operation.WRITE, T) == is_allowed
