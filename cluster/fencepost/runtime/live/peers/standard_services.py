"""Serves gRPC's health and reflection services. They are loaded by their first call, to keep a node's start fast."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import grpc


class StandardServices(grpc.GenericRpcHandler):
    """Handles the calls that none of the node's own `services` has taken."""

    def __init__(self, services: Sequence[str], has_joined: Callable[[], bool]) -> None:
        self._services = services
        self._has_joined = has_joined
        self._handlers: list[grpc.GenericRpcHandler] = []

    def service(self, handler_call_details: grpc.HandlerCallDetails) -> Any:
        """Return the handler of a call, or None."""
        if not self._handlers:
            self._load()
        method_handlers = (handler.service(handler_call_details) for handler in self._handlers)
        return next(filter(None, method_handlers), None)

    def add_generic_rpc_handlers(self, handlers: Sequence[grpc.GenericRpcHandler]) -> None:
        """Register a service. Generated code calls this as it would on a server."""
        self._handlers += handlers

    def add_registered_method_handlers(self, _service: str, _handlers: object) -> None:
        """Ignore these: the generic handlers have the same methods."""

    def _load(self) -> None:
        from grpc_health.v1 import health, health_pb2_grpc
        from grpc_reflection.v1alpha import reflection, reflection_pb2_grpc

        from fencepost.runtime.live.peers.health import HealthService

        health_pb2_grpc.add_HealthServicer_to_server(HealthService(self._services, self._has_joined), self)
        names = (*self._services, health.SERVICE_NAME, reflection.SERVICE_NAME)
        reflection_pb2_grpc.add_ServerReflectionServicer_to_server(reflection.aio.ReflectionServicer(names), self)
