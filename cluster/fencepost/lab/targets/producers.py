"""Creates producers for the cluster of a run, with safeguards if that cluster belongs to the user."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from functools import partial
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.client.errors import Disconnect, Kafka
from fencepost.client.metadata import BrokerEndpoint
from fencepost.client.network import NetworkClient, Request
from fencepost.client.producer.config import ProducerConfig
from fencepost.client.producer.producer import Producer
from fencepost.client.security import Security
from fencepost.client.timing import now_ms
from fencepost.lab.client.kafka_client import NoResponse, split_address
from fencepost.lab.errors import LabError
from fencepost.lab.targets.admin_client import ExternalCluster, client_security
from fencepost.lab.targets.interface import Attached, Target
from fencepost.protocol.wire import ApiKey, Message

REJECTIONS = frozenset(
    {
        ErrorCode.INVALID_REQUIRED_ACKS,
        ErrorCode.INVALID_TIMESTAMP,
        ErrorCode.INVALID_TOPIC_EXCEPTION,
        ErrorCode.MESSAGE_TOO_LARGE,
        ErrorCode.RECORD_LIST_TOO_LARGE,
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        ErrorCode.UNSUPPORTED_VERSION,
    }
)
"""Errors which prove that neither this attempt nor an earlier one stored the record."""


def bootstrap_of(target: Target) -> list[tuple[str, int]]:
    """Return the hosts and ports that a client starts from."""
    return [split_address(address) for address in target.bootstrap.split(",")]


def own_transactional_id(target: Target, stated: str) -> str:
    """Return the ID for a run's producer. Initializing one that an application uses would fence that application."""
    if isinstance(target, ExternalCluster):
        return f"{stated}-{target.run_id}"
    return target.transactional_id(stated) if isinstance(target, Attached) else stated


def new_producer(
    target: Target, name: str, properties: Mapping[str, str], security: Security | None = None
) -> Producer:
    """Return a producer with a client ID and Java properties. By default it logs in as the user of that name."""
    properties = {**properties, "client.id": name}
    security = security or client_security(target, name, "SCRAM-SHA-256")
    if "transactional.id" in properties:
        properties["transactional.id"] = own_transactional_id(target, properties["transactional.id"])
    if not isinstance(target, ExternalCluster):
        return Producer(ProducerConfig.from_properties(properties), bootstrap_of(target), security)
    config = ProducerConfig.from_properties(properties)
    return Producer(config, bootstrap_of(target), security, partial(_GuardedNetwork, target))


class _GuardedNetwork(NetworkClient):
    """Checks before each write that the topics are still the run's own. Retries would follow a recreated topic."""

    def __init__(self, cluster: ExternalCluster, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.metadata.allow_auto_create_topics = False
        self._cluster = cluster
        self._verifying: set[int] = set()

    def ready(self, node: BrokerEndpoint, now: int) -> bool:
        return node.id not in self._verifying and super().ready(node, now)

    def send(self, node: BrokerEndpoint, api: ApiKey, request: Request, **options: Any) -> asyncio.Future[Message]:
        if api != ApiKey.PRODUCE:
            return super().send(node, api, request, **options)
        self._verifying.add(node.id)
        return asyncio.create_task(self._verify_and_send(node, request, options))

    async def _verify_and_send(self, node: BrokerEndpoint, request: Request, options: dict[str, Any]) -> Message:
        try:
            await self._cluster.verify_topics(node.id)
            if not super().ready(node, now_ms()):
                raise Disconnect(ConnectionError("the connection closed"))
            response = super().send(node, ApiKey.PRODUCE, request, **options)
        except NoResponse as error:
            raise Disconnect(error) from error
        except LabError as error:
            raise Kafka(error.cause) from error
        finally:
            self._verifying.remove(node.id)
            self.changed.notify()
        return await response
