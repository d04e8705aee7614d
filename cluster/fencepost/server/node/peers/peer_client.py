"""Sends requests to other brokers over lazily opened channels. Requests to this broker are direct calls."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId
from fencepost.server.metadata import Endpoint, MetadataImage
from fencepost.server.node import rpc_types
from fencepost.server.node.runtime import Runtime


class PeerClient:
    """Sends requests to other brokers. Construct it on the event loop, and call `close` when done."""

    def __init__(self, node_id: NodeId, runtime: Runtime, image: Callable[[], MetadataImage]) -> None:
        self._node_id = node_id
        self._runtime = runtime
        self._image = image
        self._channels: dict[NodeId, tuple[Endpoint, rpc_types.Channel]] = {}
        self._services: dict[str, tuple[Callable[[rpc_types.Channel], Any], object]] = {}

    def register_service(
        self, stub: Callable[[rpc_types.Channel], Any], local_service: object, methods: Sequence[str]
    ) -> None:
        """Route `methods` through `stub` for other brokers, and directly to `local_service` for this one."""
        self._services |= dict.fromkeys(methods, (stub, local_service))

    async def call(self, broker: NodeId, method: str, request: Any, *, timeout_ms: int) -> Any:
        """Return a broker's response. Raises KafkaError(NETWORK_EXCEPTION) if there is none in time.

        The request may still have been applied.
        """
        make_stub, local_service = self._services[method]
        if broker == self._node_id:
            return await getattr(local_service, method)(request, None)
        stub = make_stub(await self._channel(broker))
        try:
            return await getattr(stub, method)(request, timeout=timeout_ms / 1000)
        except self._runtime.rpc_error as error:
            raise KafkaError(ErrorCode.NETWORK_EXCEPTION, f"broker {broker} did not respond to {method}") from error

    async def close(self) -> None:
        channels, self._channels = self._channels, {}
        for _, channel in channels.values():
            await channel.close()

    async def _channel(self, broker: NodeId) -> rpc_types.Channel:
        registration = self._image().brokers.get(broker)
        if registration is None:
            raise KafkaError(ErrorCode.NETWORK_EXCEPTION, f"broker {broker} is not registered")
        cached = self._channels.get(broker)
        if cached is not None and cached[0] == registration.rpc:
            return cached[1]
        channel = self._runtime.channel(broker, registration.rpc.host, registration.rpc.port)
        self._channels[broker] = (registration.rpc, channel)
        if cached is not None:
            await cached[1].close()
        return channel
