"""The connection to one node, and the rule for replacing it (Kafka: `NetworkClient.handleTimedOutRequests`).

A network fails silently, and a gRPC deadline ends only the call. So a request that times out retires its connection.
The next request opens another, which resolves the name again. The same happens when a request reaches another node than
its recipient, because that connection would otherwise stay open after the name has been corrected.

As in Kafka, each kind of request has its own link to a node. Several requests of one kind can be in flight, so each
holds a lease, and a retired connection is closed when its last lease is released.

Heartbeats, Raft and the metadata log time out within seconds, but other requests only after 30 s. With the safeguards,
their links do not wait for that: a `SilenceWatch` retires a silent connection, and an idle one is not used again.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Self

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.rpc.raft_pb2 import ProbeRequest
from fencepost.rpc.raft_pb2_grpc import RaftStub
from fencepost.server.node import rpc_types
from fencepost.server.node.peers.recipient import Recipient, is_wrong_recipient
from fencepost.server.node.peers.silence import SilenceWatch
from fencepost.server.node.runtime import Runtime
from fencepost.server.node.waiting.idle_timeout import reraise_if_task_cancelled

_logger = logging.getLogger(__name__)

StubType = Callable[[rpc_types.Channel], Any]

_LOOKUP_INTERVAL_S = 1.0
"""How often the name of an unreachable node is resolved. gRPC's own backoff grows to two minutes."""

_WARNING_INTERVAL_S = 30.0

_IDLE_S_MAX = 5.0
"""An outage can pass unnoticed on an idle connection. It might then deliver a request, but hold back the response."""


@dataclass(eq=False, slots=True)
class _Connection:
    channel: rpc_types.Channel
    opened_s: float
    leases: int = 0
    released_s: float = 0.0
    watch: SilenceWatch | None = None
    stubs: dict[StubType, Any] = field(default_factory=dict)

    @property
    def state(self) -> str:
        return self.channel.get_state(try_to_connect=False).name

    async def close(self) -> None:
        if self.watch is not None:
            self.watch.close()
        await self.channel.close()


class PeerLink:
    """Opens connections to one node on demand. Call `close` when done.

    `caches_lookups` says that a channel remembers a failed or outdated name lookup, as gRPC's do. Without a
    `recipient`, whichever node has the address serves the requests.
    """

    def __init__(
        self,
        open_channel: Callable[[str, int], rpc_types.Channel],
        host: str,
        port: int,
        *,
        rpc_error: type[rpc_types.RpcError],
        caches_lookups: bool = True,
        recipient: Recipient | None = None,
        has_safeguards: bool = False,
    ) -> None:
        self.rpc_error = rpc_error
        self.recipient = recipient
        self._next_warning_s = 0.0
        self._open_channel = open_channel
        self._address = (host, port)
        self._caches_lookups = caches_lookups
        self._has_safeguards = has_safeguards
        self._current: _Connection | None = None
        self._connections: list[_Connection] = []

    @classmethod
    def of(cls, runtime: Runtime, peer: Recipient, host: str, port: int, *, has_safeguards: bool = False) -> Self:
        """Return a link from the node that runs on `runtime`."""
        return cls(
            partial(runtime.channel, peer.node_id),
            host,
            port,
            rpc_error=runtime.rpc_error,
            caches_lookups=runtime.caches_lookups,
            recipient=peer,
            has_safeguards=has_safeguards,
        )

    @property
    def is_connected(self) -> bool:
        """Whether the next request would use an established connection, which may still be dead."""
        return self._current is not None and self._current.state == "READY"

    def lease(self) -> Lease:
        """Return the connection for one request or stream, to be used in `async with`."""
        if self._current is None or self._is_outdated(self._current):
            self._current = self._connect()
            self._connections.append(self._current)
        return Lease(self, self._current)

    def _is_outdated(self, connection: _Connection) -> bool:
        if self._has_safeguards and _is_idle(connection):
            return True
        return self._caches_lookups and _is_due_for_lookup(connection)

    def _connect(self) -> _Connection:
        open_channel = partial(self._open_channel, *self._address)
        connection = _Connection(open_channel(), asyncio.get_running_loop().time())
        if self._has_safeguards:
            on_silence = partial(self._on_silence, connection)
            connection.watch = SilenceWatch(connection.channel, open_channel, self._responds, on_silence)
        return connection

    async def _responds(self, channel: rpc_types.Channel, timeout_s: float | None) -> bool:
        """Make one round trip. A node that is no controller lacks the method, but that error is a response too."""
        headers = () if self.recipient is None else (self.recipient.header,)
        stub_type: StubType = RaftStub
        try:
            await stub_type(channel).Probe(ProbeRequest(), timeout=timeout_s, metadata=headers)
        except self.rpc_error as error:
            return not is_timeout(error) and error.code().name != "UNAVAILABLE"
        return True

    def _on_silence(self, connection: _Connection) -> None:
        _logger.info("safeguard: replacing a silent connection to %s", self.recipient)
        self.retire(connection)

    async def call(self, stub_type: StubType, method: str, request: Any, timeout_s: float, **options: Any) -> Any:
        """Return the response to a unary request. Raises `rpc_error`, or what `Lease.response` raises."""
        async with self.lease() as lease:
            return await lease.response(getattr(lease.stub(stub_type), method)(request, timeout=timeout_s, **options))

    def move(self, host: str, port: int) -> None:
        """Send later requests to this address."""
        if (host, port) != self._address:
            self._address = (host, port)
            self._current = None

    def retire(self, connection: _Connection) -> None:
        """Send no further request on a connection."""
        if connection is self._current:
            self._current = None

    def warn_of_rejection(self, error: rpc_types.RpcError, settings: str) -> None:
        """Log a rejected request and the settings to check, unless one was logged recently."""
        now_s = asyncio.get_running_loop().time()
        if now_s >= self._next_warning_s:
            self._next_warning_s = now_s + _WARNING_INTERVAL_S
            _logger.warning(
                "expected %s at %s, but the response was: %s. Reconnecting. If this continues, check the nodes' %s",
                self.recipient,
                host_and_port(*self._address),
                error.details(),
                settings,
            )

    async def close_retired(self) -> None:
        """Close the retired connections that no request uses."""
        unused = [
            connection for connection in self._connections if connection is not self._current and not connection.leases
        ]
        for connection in unused:
            self._connections.remove(connection)
        for connection in unused:
            await connection.close()

    async def close(self) -> None:
        """Close all connections, which cancels their requests."""
        connections, self._connections = self._connections, []
        self._current = None
        for connection in connections:
            await connection.close()


def _is_idle(connection: _Connection) -> bool:
    return not connection.leases and asyncio.get_running_loop().time() - connection.released_s >= _IDLE_S_MAX


def _is_due_for_lookup(connection: _Connection) -> bool:
    if connection.state != "TRANSIENT_FAILURE":
        return False
    return asyncio.get_running_loop().time() - connection.opened_s >= _LOOKUP_INTERVAL_S


class Lease:
    """One request's use of a connection. An RPC error that leaves `async with` is passed to `on_error`."""

    def __init__(self, link: PeerLink, connection: _Connection) -> None:
        self.channel = connection.channel
        self._link = link
        self._connection = connection
        self._was_connected = connection.state == "READY"
        connection.leases += 1

    @property
    def headers(self) -> tuple[tuple[str, str], ...]:
        """The gRPC metadata that names the recipient. A call that passes its own metadata must include it."""
        return () if self._link.recipient is None else (self._link.recipient.header,)

    def stub(self, stub_type: StubType) -> Any:
        """Return a generated stub on this connection, whose calls name the link's recipient."""
        stubs = self._connection.stubs
        if stub_type not in stubs:
            stub = stubs[stub_type] = stub_type(self.channel)
            if metadata := self.headers:
                for name, method in list(vars(stub).items()):
                    setattr(stub, name, partial(method, metadata=metadata))
        return stubs[stub_type]

    @contextmanager
    def watching(self, call: Any) -> Iterator[None]:
        """With the safeguards, cancel a call if the connection is silent. Report each response with `on_response`."""
        watch = self._connection.watch
        if watch is None:
            yield
            return
        watch.add(call)
        try:
            yield
        finally:
            watch.remove(call)

    def on_response(self) -> None:
        """Record that the connection is not silent."""
        if self._connection.watch is not None:
            self._connection.watch.has_response = True

    async def response(self, call: Any) -> Any:
        """Return a unary call's response. Raises `rpc_error`, or TimeoutError if the connection is silent."""
        try:
            with self.watching(call):
                response = await call
        except asyncio.CancelledError as error:
            reraise_if_task_cancelled(error)
            watch = self._connection.watch
            if watch is not None and watch.has_found_silence:
                raise TimeoutError from None
            raise
        self.on_response()
        return response

    def on_connected(self) -> None:
        """Record that a stream's connection is established, so that a later timeout retires it."""
        self._was_connected = True

    def on_error(self, error: rpc_types.RpcError) -> None:
        """Retire the connection if a call timed out or reached another node."""
        if is_timeout(error):
            self.on_timeout()
        elif self._link.recipient is not None and is_wrong_recipient(error):
            self._link.warn_of_rejection(error, "addresses, roles and cluster IDs")
            self.retire()
        elif self._link.recipient is not None and error.code().name == "UNAUTHENTICATED":
            self._link.warn_of_rejection(error, "inter-broker users or certificates")
            self.retire()  # the address may now belong to another cluster

    def on_timeout(self) -> None:
        """Retire the connection, unless the request spent part of its time connecting.

        As in Kafka, connecting has a longer timeout of its own. Otherwise a slow link or a busy machine would lose each
        new connection before its first response.
        """
        if self._was_connected:
            self.retire()

    def retire(self) -> None:
        """Make later requests open another connection."""
        self._link.retire(self._connection)

    async def release(self) -> None:
        self._connection.leases -= 1
        self._connection.released_s = asyncio.get_running_loop().time()
        await self._link.close_retired()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if isinstance(error, self._link.rpc_error):
            self.on_error(error)
        await self.release()


def is_timeout(error: rpc_types.RpcError) -> bool:
    """Whether a call failed because its deadline passed."""
    return error.code().name == "DEADLINE_EXCEEDED"
