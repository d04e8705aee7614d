"""The client of all admin tools: a blocking interface to the protocol client."""

from __future__ import annotations

import asyncio
import struct
import time
from collections.abc import Callable, Collection, Coroutine, Mapping, Sequence
from dataclasses import dataclass, replace
from types import MappingProxyType
from typing import Any, TypeVar

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.client.connection import NEWEST
from fencepost.client.security import BearerToken
from fencepost.lab.client.kafka_client import AuthenticationFailed, KafkaClient, NoResponse, UnsupportedApi
from fencepost.lab.client.router import GROUP_KEY as GROUP_KEY  # noqa: PLC0414
from fencepost.lab.client.router import TRANSACTION_KEY as TRANSACTION_KEY  # noqa: PLC0414
from fencepost.lab.client.router import Rejected, Route
from fencepost.lab.client.security import ClientSecurity
from fencepost.lab.errors import LabError
from fencepost.protocol.wire import ApiKey, Fields
from fencepost.tools.client.bootstrap_router import BootstrapRouter, GroupQuery
from fencepost.tools.client.controller_router import ControllerRouter
from fencepost.tools.errors import FAILED, failure, remedy_for, usage

T = TypeVar("T")

_CLIENT_ID = "fencepost-admin"
_POLL_S = 0.25


@dataclass(frozen=True, slots=True)
class BrokerNode:
    """A broker and its advertised address."""

    node_id: int
    host: str
    port: int
    rack: str | None

    @property
    def address(self) -> str:
        """The broker's address as `host:port`."""
        return host_and_port(self.host, self.port)


class RoutingFailed(LabError):
    """A broker rejected the lookup that a request depends on, such as that of a group's coordinator."""

    code = ErrorCode.UNKNOWN_SERVER_ERROR


class ProtocolClient:
    """Sends requests to brokers. Use it in a `with` statement; all calls raise LabError.

    `properties` are librdkafka's. `client.id` and the TLS and SASL properties are used. Responses may contain errors.
    Except with `send_to`, a request is retried during a failover, until the timeout. `waits_for_startup` also
    retries a bootstrap server that closes connections, except with TLS, where that is how it rejects a certificate.
    With `uses_controllers`, the bootstrap servers and all nodes are controllers.
    """

    def __init__(
        self,
        bootstrap: str,
        timeout_ms: int,
        properties: Mapping[str, str] = MappingProxyType({}),
        *,
        waits_for_startup: bool = False,
        uses_controllers: bool = False,
        routes: Mapping[str, tuple[str, int]] = MappingProxyType({}),
    ) -> None:
        self.uses_controllers = uses_controllers
        self.timeout_s = timeout_ms / 1000

        def token() -> BearerToken:
            from fencepost.tools.client.oauth import bearer_token

            return bearer_token(properties, self.timeout_s)

        security = replace(ClientSecurity.from_properties(properties, token), routes=routes)
        if security.tls is not None and (engine := properties.get("ssl.engine.location")):
            from fencepost.tools.client.openssl_engine import use_engine

            use_engine(security.tls, engine, properties.get("ssl.engine.id", "dynamic"))
        self._client = KafkaClient(properties.get("client.id", _CLIENT_ID), security, uses_controllers=uses_controllers)
        servers = [address.strip() for address in bootstrap.split(",")]
        retries_closed = waits_for_startup and security.tls is None
        router_type = ControllerRouter if uses_controllers else BootstrapRouter
        self._router = router_type(self._client, servers, self.timeout_s, retries_closed=retries_closed)
        self._runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)

    def __enter__(self) -> ProtocolClient:
        return self

    def __exit__(self, *_: object) -> None:
        with self._runner:
            self._client.close()

    def send(self, api_key: int, fields: Fields, *, max_version: int = NEWEST, is_needed: bool = False) -> Any:
        """Send a request that any broker can serve. `is_needed` is that of `Attempts`."""
        return self._send_routed(
            self._router.any_broker_or_controller, api_key, fields, max_version, "Request failed", is_needed=is_needed
        )

    def send_to(self, node: BrokerNode, api_key: int, fields: Fields, *, max_version: int = NEWEST) -> Any:
        """Send a request to the given broker, once."""
        return self._run(
            self._client.request(
                node.address, ApiKey(api_key), fields, max_version=max_version, timeout_s=self.timeout_s
            )
        )

    def send_to_coordinator(
        self,
        group: str,
        api_key: int,
        fields: Fields,
        error_prefix: str,
        *,
        max_version: int = NEWEST,
        is_needed: bool = False,
    ) -> Any:
        """Send a request to a group's coordinator."""
        return self._send_routed(
            self._router.to_coordinator(group),
            api_key,
            fields,
            max_version,
            f"{error_prefix}: {group}",
            is_needed=is_needed,
        )

    def query_groups(
        self, query: GroupQuery, groups: Sequence[str], coordinators: dict[str, Any], error_prefix: str
    ) -> dict[str, Any]:
        """Return each group's result from its coordinator, or a LabError. See `BootstrapRouter.query_groups`."""
        results = self._run(self._router.query_groups(query, groups, coordinators))
        return {
            group: _as_error(result, f"{error_prefix}: {group}") if isinstance(result, Rejected) else result
            for group, result in results.items()
        }

    def send_to_transaction_coordinator(self, name: str, api_key: int, fields: Fields, error_prefix: str) -> Any:
        """Send a request to the coordinator of a transactional ID."""
        route = self._router.to_coordinator(name, TRANSACTION_KEY)
        return self._send_routed(route, api_key, fields, NEWEST, f"{error_prefix}: {name}")

    def send_to_all(self, api_key: int, fields: Fields) -> list[Any]:
        """Send a request to every live broker."""

        async def requests() -> Mapping[str, Fields]:
            return {node.address: fields for node in _nodes(await self._router.metadata())}

        return self._run(self._router.exchange(ApiKey(api_key), requests, NEWEST))

    def send_to_leaders(
        self,
        partitions: Collection[TopicPartition],
        api_key: int,
        request_for: Callable[[Sequence[TopicPartition]], Fields],
    ) -> list[Any]:
        """Send each leader a request for its partitions. Unknown and leaderless partitions are skipped."""

        async def requests() -> Mapping[str, Fields]:
            metadata = await self._router.metadata(*sorted({partition.topic for partition in partitions}))
            leaders = _leaders(metadata)
            by_node = {
                node: [partition for partition in partitions if leaders.get(partition) == node.node_id]
                for node in _nodes(metadata)
            }
            return {node.address: request_for(led) for node, led in by_node.items() if led}

        return self._run(self._router.exchange(ApiKey(api_key), requests, NEWEST)) if partitions else []

    def serves(self, api_key: int) -> bool:
        """Return whether the broker supports an API."""
        address = self._run(self._router.any_broker())
        try:
            self._run(self._client.version(address, ApiKey(api_key), timeout_s=self.timeout_s))
        except UnsupportedApi:
            return False
        return True

    def describe_cluster(self) -> Any:
        """Return the DescribeCluster response of a broker, or of the active controller."""
        return self.send(ApiKey.DESCRIBE_CLUSTER, {"endpoint_type": self._router.endpoint_type})

    def nodes(self) -> list[BrokerNode]:
        """Return the live brokers, by ID."""
        return _nodes(self._run(self._router.metadata()))

    def wait_for_brokers(self, count: int, timeout_s: float) -> list[BrokerNode]:
        """Return the live brokers once there are at least `count`. The cluster need not be listening yet."""
        deadline_s = time.monotonic() + timeout_s
        while True:
            try:
                if len(nodes := self.nodes()) >= count:
                    return nodes
                problem = failure(f"Live brokers: {len(nodes)}; expected: {count}.", "See the brokers' logs.")
            except NoResponse as error:
                problem = error
            if time.monotonic() >= deadline_s:
                raise problem
            time.sleep(_POLL_S)

    def topics(self) -> list[str]:
        """Return the names of all topics, sorted."""
        return sorted(topic.name for topic in self.send(ApiKey.METADATA, {"topics": None}).topics)

    def leaders(self) -> dict[TopicPartition, int]:
        """Return the leader of every partition, -1 for none."""
        response = self.send(ApiKey.METADATA, {"topics": None})
        for topic in response.topics:
            check(topic.error_code, None, f"Could not describe the topic {topic.name}")
        return _leaders(response)

    def coordinator(self, key_type: int, name: str, error_prefix: str) -> BrokerNode:
        """Return the coordinator of a group or transactional ID."""
        located = self._run(self._router.find_coordinator(key_type, name), f"{error_prefix}: {name}")
        return BrokerNode(located.node_id, located.host, located.port, None)

    def _send_routed(
        self,
        route: Route,
        api_key: int,
        fields: Fields,
        max_version: int,
        error_prefix: str,
        *,
        is_needed: bool = False,
    ) -> Any:
        async def requests() -> Mapping[str, Fields]:
            return {await route(): fields}

        exchange = self._router.exchange(ApiKey(api_key), requests, max_version, is_needed=is_needed)
        return self._run(exchange, error_prefix)[0]

    def _run(self, call: Coroutine[Any, Any, T], error_prefix: str = "Request failed") -> T:
        self._runner.run(asyncio.sleep(0))  # notice connections that were closed since the last call
        try:
            return self._runner.run(call)
        except Rejected as error:
            raise _as_error(error, error_prefix) from error
        except (NoResponse, AuthenticationFailed, UnsupportedApi) as error:
            if self.uses_controllers and isinstance(error, UnsupportedApi):
                raise UnsupportedApi(
                    "Controllers do not serve this request.", "Use --bootstrap-server.", FAILED
                ) from error
            raise type(error)(error.cause, error.remedy, FAILED) from error
        except struct.error as error:  # the values come from a command line
            raise usage(f"A number is too large for the request: {error}.", "Use a smaller one.") from error


def check(error_code: Any, message: str | None, error_prefix: str) -> None:
    """Raise LabError when a response carries an error."""
    error = ErrorCode(error_code)
    if error is not ErrorCode.NONE:
        raise failure(f"{error_prefix}: {error.name} {message or ''}".rstrip(), remedy_for(error.name))


def check_result(result: Any, error_prefix: str, remedy: str | None = None) -> None:
    """Raise LabError when a result has an error. As in Kafka's tools, the broker's message replaces its name."""
    error = ErrorCode(result.error_code)
    if error is not ErrorCode.NONE:
        message = getattr(result, "error_message", None) or error.name
        raise failure(f"{error_prefix}: {message}", remedy or remedy_for(error.name))


def _as_error(rejected: Rejected, error_prefix: str) -> LabError:
    if isinstance(silence := rejected.__cause__, NoResponse):
        return NoResponse(silence.cause, silence.remedy, FAILED)
    cause = f"{error_prefix}: {rejected.reason} {rejected.detail}".rstrip()
    failed = RoutingFailed(cause, remedy_for(rejected.reason), FAILED)
    failed.code = rejected.code
    return failed


def _nodes(metadata: Any) -> list[BrokerNode]:
    nodes = [BrokerNode(broker.node_id, broker.host, broker.port, broker.rack) for broker in metadata.brokers]
    return sorted(nodes, key=lambda node: node.node_id)


def _leaders(metadata: Any) -> dict[TopicPartition, int]:
    return {
        TopicPartition(topic.name, partition.partition_index): partition.leader_id
        for topic in metadata.topics
        for partition in topic.partitions
    }
