"""A grpc.aio server that applies link rules to its responses. The sender has already applied them to requests."""

from __future__ import annotations

import errno
import inspect
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, cast

import grpc
import grpc.aio
from google.protobuf.message import Message

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin
from fencepost.rpc import lab_pb2_grpc, watch_pb2_grpc
from fencepost.runtime.links import IDLE_CONNECTION_MS, VANISHED_PEER_S
from fencepost.runtime.live.faults.lab_service import LabService
from fencepost.runtime.live.faults.link_table import LinkTable, Outbox
from fencepost.runtime.live.peers.channel import SIZE_OPTIONS, USER_AGENT
from fencepost.runtime.live.peers.identity import open_port
from fencepost.runtime.live.peers.login_interceptor import LoginInterceptor
from fencepost.runtime.live.peers.standard_services import StandardServices
from fencepost.runtime.live.port_conflicts import create_server
from fencepost.runtime.live.tracing.watch_service import WatchService

_PING_INTERVAL_MS = 15_000
"""More frequent pings add measurably to the CPU time of an idle cluster."""
_PING_TIMEOUT_MS = round(VANISHED_PEER_S * 1000) - _PING_INTERVAL_MS
"""Also ends TCP's retransmissions. Below the default request timeout, it would lose what Kafka delivers."""

_NO_BANDWIDTH_PROBES = ("grpc.http2.bdp_probe", 0)
"""These pings size the receive window, and cost CPU time on idle links. Records travel only in responses."""


def _keepalive_options() -> tuple[tuple[str, int], ...]:
    """A server sends no request that could time out, so it pings. A peer that was only paused connects again.

    A connection without calls is not pinged, but closed after a while, as in Kafka. A ping during an outage would start
    TCP's backoff, and the first response after the outage would wait for the ping's next retransmission.
    """
    return (
        ("grpc.keepalive_time_ms", _PING_INTERVAL_MS),
        ("grpc.keepalive_timeout_ms", _PING_TIMEOUT_MS),
        ("grpc.http2.ping_timeout_ms", _PING_TIMEOUT_MS),
        ("grpc.http2.max_pings_without_data", 0),
        ("grpc.keepalive_permit_without_calls", 0),
        ("grpc.max_connection_idle_ms", IDLE_CONNECTION_MS),
    )


async def start_server(
    table: LinkTable,
    lab: LabService,
    host: str,
    port: int,
    register: Callable[[grpc.aio.Server], None],
    *,
    watch: WatchService,
    identity: str = "",
    login: RpcLogin = NO_LOGIN,
) -> ListeningServer:
    """Listen for peers and the lab. Raises OSError, naming the address, if it cannot be bound."""
    # Without so_reuseport=0 a second process may listen on the same port, and gets half of the connections.
    server = grpc.aio.server(
        options=(*SIZE_OPTIONS, *_keepalive_options(), _NO_BANDWIDTH_PROBES, ("grpc.so_reuseport", 0)),
        interceptors=[LoginInterceptor(login, watch.identity)] if login.is_required else None,
    )
    linked = LinkedServer(table, server)
    register(cast(grpc.aio.Server, linked))
    lab_pb2_grpc.add_LabServicer_to_server(lab, server)
    watch_pb2_grpc.add_WatchServicer_to_server(watch, server)
    services = (*linked.services, "fencepost.lab.Lab", "fencepost.watch.Watch")
    server.add_generic_rpc_handlers((StandardServices(services, lambda: watch.node.has_joined),))
    try:
        open_port(server, host_and_port(host, port), identity)
    except RuntimeError as error:  # gRPC does not report the cause
        reason = OSError(errno.EADDRINUSE, "taken")
        try:
            create_server(host, port).close()
        except OSError as refusal:
            reason = refusal
        raise cannot_listen(host, port, reason) from error
    await server.start()
    return ListeningServer(server, watch)


@dataclass(frozen=True, slots=True)
class ListeningServer:
    """A node stops its server last, also when it halts. Implements `RpcServer`."""

    server: grpc.aio.Server
    watch: WatchService

    async def stop(self, grace: float | None) -> None:
        """Reject new calls, and give running ones `grace` seconds. Watchers get the last events in that time."""
        self.watch.announce_exit()
        await self.server.stop(grace)


def cannot_listen(host: str, port: int, reason: OSError) -> OSError:
    """Return the error of a node that cannot listen, with its address and, where there is one, a remedy."""
    if reason.errno == errno.EADDRINUSE:
        remedy = "stop the process that uses it, or choose other ports with --port"
        return OSError(reason.errno, f"cannot listen on {host_and_port(host, port)}, the address is in use: {remedy}")
    return OSError(reason.errno, f"cannot listen on {host_and_port(host, port)}: {reason.strerror}")


class LinkedServer:
    """The two methods of grpc.aio.Server that generated code registers a servicer with."""

    def __init__(self, table: LinkTable, server: grpc.aio.Server) -> None:
        self._table = table
        self._server = server
        self.services: list[str] = []

    def add_generic_rpc_handlers(self, generic_rpc_handlers: Any) -> None:
        """Ignore these: `add_registered_method_handlers` receives the same methods and applies the rules to them."""

    def add_registered_method_handlers(self, service_name: str, method_handlers: Mapping[str, Any]) -> None:
        """Register each method, wrapped so that link rules apply to its responses.

        They become generic handlers. For each new call, grpc.aio would otherwise wait on one future per method.
        """
        linked = {name: _linked_handler(self._table, name, handler) for name, handler in method_handlers.items()}
        self.services.append(service_name)
        self._server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler(service_name, linked),))


def _linked_handler(table: LinkTable, api: str, handler: Any) -> grpc.RpcMethodHandler[Any, Any]:
    deserialize = handler.request_deserializer
    if handler.request_streaming:
        deserialize = table.capture.stream_reader(api, deserialize)
    codec = (table.clocks.reader(deserialize), table.clocks.writer(handler.response_serializer))
    match handler.request_streaming, handler.response_streaming:
        case False, False:
            return grpc.unary_unary_rpc_method_handler(_single_reply(table, api, handler.unary_unary), *codec)
        case True, False:
            return grpc.stream_unary_rpc_method_handler(_single_reply(table, api, handler.stream_unary), *codec)
        case False, True:
            return grpc.unary_stream_rpc_method_handler(_reply_stream(table, api, handler.unary_stream), *codec)
        case _:
            return grpc.stream_stream_rpc_method_handler(_reply_stream(table, api, handler.stream_stream), *codec)


def _single_reply(table: LinkTable, api: str, behaviour: Any) -> Any:
    async def linked(request: Any, context: Any) -> Any:
        call = _capture_request(table, api, request, context)
        try:
            reply = await behaviour(request, context)
        except Exception:
            # An error is a response too.
            if table.active:
                await table.carry(table.name, _caller_name(context), api, is_reply=True)
            raise
        if call is not None:
            reply = table.capture.numbered(_caller_name(context), api, reply, call)
        if table.active:
            table.capture.on_rpc_send(_caller_name(context), api, reply, is_response=True)
            await table.carry(table.name, _caller_name(context), api, reply.ByteSize(), is_reply=True)
        return reply

    return linked


def _reply_stream(table: LinkTable, api: str, behaviour: Any) -> Any:
    async def linked(request: Any, context: Any) -> None:
        call = _capture_request(table, api, request, context)
        outward = _LinkedContext(table, api, context, call)
        try:
            serving = behaviour(request, outward)
            if inspect.isasyncgen(serving):
                async for message in serving:
                    await outward.write(message)
            else:
                await serving
            if outward.outbox is not None:
                await outward.outbox.drained()
        finally:
            if outward.outbox is not None:
                outward.outbox.close()

    return linked


def _capture_request(table: LinkTable, api: str, request: Any, context: Any) -> int | None:
    """Return the request's number if it is captured. The requests of a stream are captured as they are deserialized."""
    if table.capture.tracer.enabled and isinstance(request, Message) and (caller := _caller_name(context)) != "lab":
        return table.capture.on_rpc_request(caller, api, request)
    return None


def _caller_name(context: Any) -> str:
    """Return the name of the node that made a call; any other caller is the lab."""
    for key, value in context.invocation_metadata() or ():
        if key == "user-agent":
            agent = str(value).split(" ", 1)[0]
            return agent.removeprefix(USER_AGENT) if agent.startswith(USER_AGENT) else "lab"
    return "lab"


class _LinkedContext:
    """The part of a servicer context that nodes use. It applies link rules in `write`."""

    def __init__(self, table: LinkTable, api: str, context: Any, call: int | None) -> None:
        self._call = call
        self._table = table
        self._api = api
        self._context = context
        self.outbox: Outbox | None = None
        self.read, self.abort, self.invocation_metadata = context.read, context.abort, context.invocation_metadata

    def write(self, message: Any) -> Any:
        """Send one message. Returns an awaitable."""
        if self._table.capture.tracer.enabled:
            message = self._table.capture.numbered(_caller_name(self._context), self._api, message, self._call)
        if not self._table.active and (self.outbox is None or not self.outbox.must_wait):
            return self._context.write(message)
        return self._post(message)

    async def _post(self, message: Any) -> None:
        if self.outbox is None:
            self.outbox = Outbox(self._table, self._table.name, _caller_name(self._context), self._api, is_reply=True)
        self.outbox.capture(message)
        self.outbox.post(lambda: self._context.write(message), message.ByteSize())
        await self.outbox.room()
