"""A blocking interface to the protocol client, for the admin tools.

`acls`, `consumer-groups` and the actions of `topics` other than `--describe` use librdkafka's admin client, which also
supports OAUTHBEARER and PKCS#12 keystores.
"""

from __future__ import annotations

import asyncio
import struct
from collections.abc import Coroutine, Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any, TypeVar

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.lab.client.kafka_client import AuthenticationFailed, KafkaClient, NoResponse, UnsupportedApi
from fencepost.lab.client.security import ClientSecurity
from fencepost.protocol.wire import ApiKey, Fields
from fencepost.tools.errors import FAILED, failure, remedy_for, usage

T = TypeVar("T")

GROUP_KEY, TRANSACTION_KEY = 0, 1
"""The key types of FindCoordinator."""

_BATCHED_KEYS_VERSION = 4  # the FindCoordinator version that added batching (KIP-699)
_CLIENT_ID = "fencepost-admin"
_CONNECT_DELAY_S = 0.25  # between the attempts on successive bootstrap servers


@dataclass(frozen=True, slots=True)
class Node:
    """A broker and its advertised address."""

    node_id: int
    host: str
    port: int
    rack: str | None


class ProtocolClient:
    """Sends requests to brokers. Use it in a `with` statement; all calls raise LabError.

    `properties` are librdkafka's. Only the TLS and SASL properties are used.
    """

    def __init__(self, bootstrap: str, timeout_ms: int, properties: Mapping[str, str] = MappingProxyType({})) -> None:
        self._client = KafkaClient(_CLIENT_ID, ClientSecurity.from_properties(properties))
        self._bootstrap = [address.strip() for address in bootstrap.split(",")]
        self._timeout_s = timeout_ms / 1000
        self._runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)
        self._address: str | None = None

    def __enter__(self) -> ProtocolClient:
        return self

    def __exit__(self, *_: object) -> None:
        with self._runner:
            self._client.close()

    def send(self, api_key: int, fields: Fields) -> Any:
        """Send a request to the first bootstrap server that responds. Later requests go to the same one."""
        return self._request(self._broker(), api_key, fields)

    def send_to(self, node: Node, api_key: int, fields: Fields) -> Any:
        """Send a request to the given broker."""
        return self._request(f"{node.host}:{node.port}", api_key, fields)

    def serves(self, api_key: int) -> bool:
        """Return whether the broker supports an API."""
        try:
            self._version(api_key)
        except UnsupportedApi:
            return False
        return True

    def nodes(self) -> list[Node]:
        """Return the live brokers, by id."""
        response = self.send(ApiKey.METADATA, {"topics": ()})
        found = [Node(broker.node_id, broker.host, broker.port, broker.rack) for broker in response.brokers]
        return sorted(found, key=lambda node: node.node_id)

    def topics(self) -> list[str]:
        """Return the names of all topics, sorted."""
        return sorted(topic.name for topic in self.send(ApiKey.METADATA, {"topics": None}).topics)

    def leaders(self) -> dict[TopicPartition, int]:
        """Return the leader of every partition, -1 for none."""
        response = self.send(ApiKey.METADATA, {"topics": None})
        for topic in response.topics:
            check(topic.error_code, None, f"Could not describe the topic {topic.name}")
        return {
            TopicPartition(topic.name, part.partition_index): part.leader_id
            for topic in response.topics
            for part in topic.partitions
        }

    def coordinator(self, key_type: int, name: str, doing: str) -> Node:
        """Return the coordinator of a group or transactional ID. `doing` is the prefix of an error message."""
        is_batched = self._version(ApiKey.FIND_COORDINATOR) >= _BATCHED_KEYS_VERSION
        key: Fields = {"coordinator_keys": (name,)} if is_batched else {"key": name}
        response = self.send(ApiKey.FIND_COORDINATOR, {"key_type": key_type, **key})
        found = response.coordinators[0] if is_batched else response
        check(found.error_code, found.error_message, f"{doing}: {name}")
        return Node(found.node_id, found.host, found.port, None)

    def _broker(self) -> str:
        if self._address is None:
            self._address = self._run(self._first_to_respond())
        return self._address

    async def _first_to_respond(self) -> str:
        """Overlap the attempts, so that a paused broker does not cost a whole timeout."""

        async def connect(position: int, address: str) -> str:
            await asyncio.sleep(position * _CONNECT_DELAY_S)
            await self._client.connect(address, timeout_s=self._timeout_s)
            return address

        attempts = [asyncio.create_task(connect(*each)) for each in enumerate(self._bootstrap)]
        errors = []
        try:
            for attempt in asyncio.as_completed(attempts):
                try:
                    return await attempt
                except NoResponse as error:
                    errors.append(error)
        finally:
            for task in attempts:
                task.cancel()
            await asyncio.gather(*attempts, return_exceptions=True)
        raise NoResponse(" ".join(dict.fromkeys(error.cause for error in errors)), errors[-1].remedy)

    def _version(self, api_key: int) -> int:
        return self._run(self._client.version(self._broker(), ApiKey(api_key), timeout_s=self._timeout_s))

    def _request(self, address: str, api_key: int, fields: Fields) -> Any:
        return self._run(self._client.request(address, ApiKey(api_key), fields, timeout_s=self._timeout_s))

    def _run(self, call: Coroutine[Any, Any, T]) -> T:
        self._runner.run(asyncio.sleep(0))  # notice connections that were closed since the last call
        try:
            return self._runner.run(call)
        except (NoResponse, AuthenticationFailed, UnsupportedApi) as error:
            raise type(error)(error.cause, error.remedy, FAILED) from error
        except struct.error as error:  # the values come from a command line
            raise usage(f"A number is too large for the request: {error}.", "Use a smaller one.") from error


def check(error_code: Any, message: str | None, doing: str) -> None:
    """Raise LabError when a response carries an error."""
    error = ErrorCode(error_code)
    if error is not ErrorCode.NONE:
        raise failure(f"{doing}: {error.name} {message or ''}".rstrip(), remedy_for(error.name))
