"""Sends requests to other brokers over lazily opened channels. Requests to this broker are direct calls."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId
from fencepost.server.metadata import MetadataImage
from fencepost.server.node.peers.link import PeerLink, StubType
from fencepost.server.node.peers.recipient import Recipient
from fencepost.server.node.runtime import Runtime

_CHANNELS = {
    "WriteMarkers": "markers",
    "AddPartitions": "verification",
    "ReadState": "share-state",
    "WriteState": "share-state",
    "BeginState": "share-state",
    "DeleteState": "share-state",
    "LatestOffset": "share-lag",
}
"""The channel of each method. Each has its own connection to a broker, because Kafka has a `NetworkClient` for each."""


class PeerClient:
    """Sends requests to other brokers. Construct it on the event loop, and call `close` when done."""

    def __init__(
        self, node_id: NodeId, runtime: Runtime, image: Callable[[], MetadataImage], *, has_safeguards: bool = False
    ) -> None:
        self._has_safeguards = has_safeguards
        self._node_id = node_id
        self._runtime = runtime
        self._image = image
        self._links: dict[tuple[NodeId, str], PeerLink] = {}
        self._services: dict[str, tuple[StubType, object]] = {}

    def register_service(self, stub: StubType, local_service: object, methods: Sequence[str]) -> None:
        """Route `methods` through `stub` for other brokers, and directly to `local_service` for this one."""
        self._services |= dict.fromkeys(methods, (stub, local_service))

    async def call(self, broker: NodeId, method: str, request: Any, *, timeout_ms: int) -> Any:
        """Return a broker's response. Raises KafkaError(NETWORK_EXCEPTION) if there is none in time.

        The request may still have been applied.
        """
        stub_type, local_service = self._services[method]
        if broker == self._node_id:
            return await getattr(local_service, method)(request, None)
        try:
            return await self._link(broker, _CHANNELS[method]).call(stub_type, method, request, timeout_ms / 1000)
        except (self._runtime.rpc_error, TimeoutError) as error:
            raise KafkaError(ErrorCode.NETWORK_EXCEPTION, f"broker {broker} did not respond to {method}") from error

    async def close(self) -> None:
        links, self._links = self._links, {}
        for link in links.values():
            await link.close()

    def _link(self, broker: NodeId, channel: str) -> PeerLink:
        registration = self._image().brokers.get(broker)
        if registration is None:
            raise KafkaError(ErrorCode.NETWORK_EXCEPTION, f"broker {broker} is not registered")
        host, port = registration.rpc.host, registration.rpc.port
        if (broker, channel) not in self._links:
            recipient = Recipient(self._image().cluster_id, broker)
            self._links[broker, channel] = PeerLink.of(
                self._runtime, recipient, host, port, has_safeguards=self._has_safeguards
            )
        self._links[broker, channel].move(host, port)
        return self._links[broker, channel]
