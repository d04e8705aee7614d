"""A client's connections to the brokers, and the refresh of its metadata (Java: `NetworkClient`).

Event-driven callers test `ready`, call `send`, and try again when `changed` fires. Coroutines call `request`.
"""

from __future__ import annotations

import asyncio
import random
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextvars import ContextVar
from enum import IntEnum
from functools import partial

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.waits import CONNECT, HANDSHAKE, REQUEST, ConnectionFailed, ConnectionReset
from fencepost.base.units import NEVER
from fencepost.client.config import ClientConfig, exponential_backoff
from fencepost.client.connection import NEWEST, NO_CUTOFF, Connection, Cutoff, Expiry
from fencepost.client.errors import Authentication, BrokerError, ClientError, Disconnect, UnsupportedVersion
from fencepost.client.metadata import BrokerEndpoint, Metadata
from fencepost.client.security import UNSECURED, Security
from fencepost.client.timing import TIMER_PHASES, Alarm, Signal, now_ms
from fencepost.protocol.wire import ApiKey, Fields, Message, api_name

Request = Fields | Callable[[int], Fields]
"""The fields of a request, or a function that builds them for the negotiated version."""

_NODE_ID_MAX = 2**31 - 1

CLIENT_TRACER: ContextVar[Callable[[TraceEvent], None]] = ContextVar("client_tracer", default=lambda event: None)
"""Gets the events of the clients that are created in this context: failed connections, joins and leaves."""


class CoordinatorType(IntEnum):
    """The `key_type` of FindCoordinator."""

    GROUP = 0
    TRANSACTION = 1


class NodeConnectionState(Struct):
    """The state of one node: connected if it has `connection`. `attempt` connects, or renews the login."""

    attempt: asyncio.Task[None] | None = None
    connection: Connection | None = None
    error: ClientError | None = None
    disconnects: int = 0
    failures: int = 0
    setup_failures: int = 0
    last_attempt_ms: int = -1
    backoff_until_ms: int = 0
    # Only `SparseNetwork` uses the rest.
    is_wanted: bool = False
    """Whether it is being connected to, or will be after its backoff."""
    is_handshaking: bool = False
    is_down: bool = False
    """Whether it has failed since the client last reached any broker."""


def broker_id(node_id: int) -> int:
    """Return the broker behind a node. A coordinator with its own connection has a mirrored ID."""
    return min(node_id, _NODE_ID_MAX - node_id)


def _connect_failure(error: BaseException) -> str:
    """Return the `reason` of a ConnectionFailed event."""
    if isinstance(error, Authentication):
        return error.cause
    reason = error.reason if isinstance(error, Disconnect) else error
    if isinstance(reason, TimeoutError):
        return "it timed out"
    return "it was refused" if isinstance(reason, ConnectionRefusedError) else "it could not be set up"


class NetworkClient:
    """Connects on demand, with backoff. Create it in a running event loop, and close it."""

    def __init__(
        self,
        config: ClientConfig,
        bootstrap: Sequence[tuple[str, int]],
        security: Security = UNSECURED,
        max_in_flight: int = 100,
    ) -> None:
        self.phases = TIMER_PHASES.get()
        self.emit = CLIENT_TRACER.get()
        self.rng = random.Random(random.getrandbits(64))  # a simulation seeds the `random` module
        self.changed = Signal()
        """Fires when the metadata changes, or when a node fails or may accept a request that it did not before."""
        self.features: dict[str, int] = {}
        """The newest finalized features that any broker has reported."""
        self._features_epoch = -1
        self._config = config
        self._security = security
        self._max_in_flight = max_in_flight
        self._links: defaultdict[int, NodeConnectionState] = defaultdict(NodeConnectionState)
        self._is_closed = False
        self._retry = Alarm(self._on_change)
        self._updater = Alarm(self._update_metadata)
        self._is_updating = False
        self._rebootstrap_at_ms = NEVER
        nodes = [BrokerEndpoint(-1 - index, host, port) for index, (host, port) in enumerate(bootstrap)]
        self.metadata = Metadata(config, nodes, self.rng, self._updater.set_now, self.phases)

    def ready(self, node: BrokerEndpoint, now: int) -> bool:
        """Return whether a node accepts a request now. If not, connect to it; `changed` fires when to try again."""
        if self.metadata.is_update_requested and not self._is_updating and self.metadata.next_update_ms() <= now:
            self._update_metadata()  # it goes first, so that other requests cannot starve it
        if self._can_send(node, now):
            return True
        self._prepare(node, now)
        return False

    def is_unavailable(self, node: BrokerEndpoint) -> bool:
        """Return whether a node's connection has failed and is in its backoff. `changed` fires when that ends."""
        link = self._links[node.id]
        if link.connection is not None or link.backoff_until_ms <= now_ms():
            return False
        self._retry.set(link.backoff_until_ms)
        return True

    @property
    def is_closed(self) -> bool:
        """Whether `close` was called."""
        return self._is_closed

    def is_connected(self, node: BrokerEndpoint) -> bool:
        """Return whether a node's connection is set up."""
        return self._links[node.id].connection is not None

    def is_throttled(self, node: BrokerEndpoint, now: int) -> bool:
        """Return whether a connected node has throttled the client because of a quota."""
        connection = self._links[node.id].connection
        return connection is not None and connection.throttled_until_ms > now

    def is_listed(self, node: BrokerEndpoint) -> bool:
        """Return whether the metadata has a node's broker."""
        return broker_id(node.id) in self.metadata.nodes

    def in_flight(self, node: BrokerEndpoint) -> int:
        """Return the number of requests that a node has not responded to."""
        connection = self._links[node.id].connection
        return 0 if connection is None else len(connection.in_flight)

    def send(
        self,
        node: BrokerEndpoint,
        api: ApiKey,
        request: Request,
        *,
        max_version: int = NEWEST,
        timeout_ms: int | None = None,
        limit: str = "",
        has_response: bool = True,
        cutoff: Cutoff = NO_CUTOFF,
    ) -> asyncio.Future[Message]:
        """Send a request to a node that is `ready`. Raises UnsupportedVersion; the future fails with Disconnect."""
        connection = self._links[node.id].connection
        assert connection is not None, f"{node} is not ready"
        version = connection.version(api, newest=max_version)
        fields = request(version) if callable(request) else request
        return connection.send(api, version, fields, timeout_ms, has_response=has_response, limit=limit, cutoff=cutoff)

    async def connect(self, node: BrokerEndpoint) -> None:
        """Wait until a node is `ready`, for at most one connection attempt. Raises Disconnect or Authentication."""
        link = self._links[node.id]
        disconnects = link.disconnects
        while not self.ready(node, now_ms()):
            if self._is_closed:
                raise Disconnect(ConnectionAbortedError("the client is closed"))
            await self.changed.wait()
            if link.error is not None and link.disconnects != disconnects:
                raise link.error.with_traceback(None)

    async def request(
        self,
        node: BrokerEndpoint,
        api: ApiKey,
        request: Request,
        *,
        max_version: int = NEWEST,
        timeout_ms: int | None = None,
        limit: str = "",
    ) -> Message:
        """Connect if needed, and send a request once. Raises Disconnect, Authentication or UnsupportedVersion."""
        await self.connect(node)
        return await self.send(node, api, request, max_version=max_version, timeout_ms=timeout_ms, limit=limit)

    async def any_node(self) -> BrokerEndpoint:
        """Return the least loaded node, as soon as one is not in its backoff."""
        while (node := self._least_loaded(now_ms())) is None:
            for broker in self.metadata.nodes.values():
                self._prepare(broker, now_ms())
            await self.changed.wait()
        return node

    async def find_coordinator(
        self, kind: CoordinatorType, key: str, *, own_connection: bool = False
    ) -> BrokerEndpoint:
        """Send one FindCoordinator request. Raises ClientError.

        With `own_connection`, the node gets another ID, so that heartbeats do not queue behind fetches.
        """

        def build(version: int) -> Fields:
            return {"key_type": kind, **({"coordinator_keys": [key]} if version >= 4 else {"key": key})}

        response = await self.request(await self.any_node(), ApiKey.FIND_COORDINATOR, build)
        coordinator = response.coordinators[0] if hasattr(response, "coordinators") else response
        if coordinator.error_code:
            raise BrokerError(coordinator.error_code, key)
        return BrokerEndpoint(
            _NODE_ID_MAX - coordinator.node_id if own_connection else coordinator.node_id,
            coordinator.host,
            coordinator.port,
        )

    def disconnect(self, node: BrokerEndpoint) -> None:
        """Close the connection to a node, and fail its requests."""
        self._disconnect(self._links[node.id])

    def report_timeout(self, node: BrokerEndpoint, expiry: Expiry, phase: str = REQUEST) -> None:
        """Trace that a node has not responded in time."""
        api = api_name(expiry.api)
        self._report(node, f"{api} timed out", phase, api, limit=expiry.limit, started_ms=expiry.started_ms)

    def close(self) -> None:
        """Close all connections. Requests in flight fail with Disconnect."""
        self._is_closed = True
        self._updater.close()
        self._retry.close()
        for link in list(self._links.values()):
            self._disconnect(link)
        self.changed.notify()

    def _can_send(self, node: BrokerEndpoint, now: int) -> bool:
        connection = self._links[node.id].connection
        if connection is None or connection.throttled_until_ms > now or connection.renew_login_at_ms <= now:
            return False
        return connection.is_writable and len(connection.in_flight) < self._max_in_flight

    def _prepare(self, node: BrokerEndpoint, now: int) -> None:
        """Arrange for `changed` to fire when a node that cannot take a request may be able to."""
        link = self._links[node.id]
        if link.connection is not None:
            link.connection.on_progress = self._retry.set_now
            if link.connection.throttled_until_ms > now:
                self._retry.set(link.connection.throttled_until_ms)
            elif link.connection.renew_login_at_ms <= now and link.attempt is None:
                link.attempt = asyncio.create_task(self._renew_login(link, link.connection))
        elif link.backoff_until_ms > now:
            self._retry.set(link.backoff_until_ms)
        elif link.attempt is None and not self._is_closed:
            link.last_attempt_ms = now
            link.attempt = asyncio.create_task(self._connect(node, link))

    def _least_loaded(self, now: int) -> BrokerEndpoint | None:
        """Prefer the connection with the fewest requests, then one being set up, then the node tried longest ago."""
        nodes = list(self.metadata.nodes.values())
        start = self.rng.randrange(len(nodes))
        candidates = []
        for node in nodes[start:] + nodes[:start]:
            link = self._links[node.id]
            if self._can_send(node, now):
                candidates.append(((0, self.in_flight(node)), node))
            elif link.attempt is not None:
                candidates.append(((1, 0), node))
            elif link.connection is None and link.backoff_until_ms <= now:
                candidates.append(((2, link.last_attempt_ms), node))
        return min(candidates, key=lambda candidate: candidate[0])[1] if candidates else None

    async def _connect(self, node: BrokerEndpoint, link: NodeConnectionState) -> None:
        config = self._config
        max_idle_ms = config.connections_max_idle_ms if config.connections_max_idle_ms >= 0 else NEVER
        limit = config.limit("request.timeout.ms")
        connection = Connection(config.client_id, config.request_timeout_ms, max_idle_ms, limit, config.rules)
        limits_ms = (config.socket_connection_setup_timeout_ms, config.socket_connection_setup_timeout_max_ms)
        timeout_ms = exponential_backoff(*limits_ms, link.setup_failures, self.rng)
        phase, started_ms = CONNECT, now_ms()
        try:
            async with asyncio.timeout(timeout_ms / 1000):
                link.setup_failures += 1
                await connection.open(node.host, node.port, self._security)
                phase = HANDSHAKE
                if self._is_setup_timed():
                    await self._set_up(connection, link)
            link.setup_failures = 0
            if not self._is_setup_timed():
                await self._set_up(connection, link)
        except (TimeoutError, ClientError) as error:
            connection.close()
            if connection.expiry is not None:
                self.report_timeout(node, connection.expiry, phase)
            elif isinstance(error, TimeoutError):
                limit = self._setup_limit(timeout_ms)
                self._report(node, _connect_failure(error), phase, CONNECT, limit=limit, started_ms=started_ms)
            else:
                self._report(node, _connect_failure(error), phase)
            self._on_disconnect(link, error if isinstance(error, ClientError) else Disconnect(error))
        except asyncio.CancelledError:
            connection.close()
            raise
        else:
            link.attempt, link.connection, link.failures = None, connection, 0
            if connection.features_epoch > self._features_epoch:
                self.features, self._features_epoch = connection.features, connection.features_epoch
            connection.on_timeout = partial(self.report_timeout, node)
            connection.on_close = partial(self._on_close, node, link, connection)
            if connection.is_open:
                self._retry.set_now()
            else:  # it closed directly after its last response
                connection.on_close()

    def _is_setup_timed(self) -> bool:
        """Return whether the timeout for connecting covers the handshake. Java's channel is ready after any login."""
        return bool(self._security.mechanism)

    async def _set_up(self, connection: Connection, link: NodeConnectionState) -> None:
        await connection.set_up(self._security)

    def _setup_limit(self, timeout_ms: int) -> str:
        """The timeout of an attempt to connect doubles with each failure, up to its maximum."""
        is_capped = timeout_ms >= self._config.socket_connection_setup_timeout_max_ms
        name = "socket.connection.setup.timeout.max.ms" if is_capped else "socket.connection.setup.timeout.ms"
        return self._config.limit(name)

    def _report(
        self,
        node: BrokerEndpoint,
        reason: str,
        phase: str,
        timed_out: str = "",
        *,
        limit: str = "",
        started_ms: int = 0,
    ) -> None:
        broker = broker_id(node.id)
        waited_us = 1000 * (now_ms() - started_ms) if limit else 0
        self.emit(ConnectionFailed(broker, reason, timed_out, phase, limit, waited_us, broker != node.id))

    async def _renew_login(self, link: NodeConnectionState, connection: Connection) -> None:
        try:
            await connection.authenticate(self._security)
        except ClientError as error:
            if isinstance(error, Authentication):
                self.metadata.fatal_error = error
            connection.close()
        if connection.is_open:
            link.attempt = None
            self._retry.set_now()

    def _disconnect(self, link: NodeConnectionState) -> None:
        if link.connection is not None:
            link.connection.close()
        elif link.attempt is not None:
            link.attempt.cancel()
            self._on_disconnect(link, Disconnect(ConnectionAbortedError("the client closed the connection")))

    def _on_close(self, node: BrokerEndpoint, link: NodeConnectionState, connection: Connection) -> None:
        if connection.was_reset:
            self.emit(ConnectionReset(broker_id(node.id)))
        self._on_disconnect(link, Disconnect(EOFError("the connection closed")))

    def _on_disconnect(self, link: NodeConnectionState, error: ClientError) -> None:
        limits_ms = (self._config.reconnect_backoff_ms, self._config.reconnect_backoff_max_ms)
        link.attempt, link.connection, link.error = None, None, error
        link.last_attempt_ms = now_ms()
        link.backoff_until_ms = link.last_attempt_ms + exponential_backoff(*limits_ms, link.failures, self.rng)
        link.failures += 1
        link.disconnects += 1
        if isinstance(error, Authentication):
            self.metadata.fatal_error = error
        if not self._is_updating and self.metadata.next_update_ms() <= link.last_attempt_ms:
            self.metadata.on_failure(link.last_attempt_ms)
        self.metadata.request_update()
        self._retry.set_now()

    def _on_change(self) -> None:
        self._update_metadata()
        self.changed.notify()

    def _update_metadata(self) -> None:
        now = now_ms()
        if self._is_closed:
            return
        if now >= self._rebootstrap_at_ms:  # there has been no usable response for too long (KIP-1102)
            for node_id in self.metadata.nodes.keys() & self._links.keys():
                self._disconnect(self._links[node_id])
            self._rebootstrap(now)
        if not self._is_updating:
            if (due_ms := self.metadata.next_update_ms()) > now:
                self._updater.set(due_ms)
            else:
                self._request_metadata(now)
        self._updater.set(self._rebootstrap_at_ms)

    def _request_metadata(self, now: int) -> None:
        node = self._least_loaded(now)
        if self._config.metadata_recovery_strategy.lower() == "rebootstrap":
            trigger_ms = self._config.metadata_recovery_rebootstrap_trigger_ms
            self._rebootstrap_at_ms = min(self._rebootstrap_at_ms, now + trigger_ms + 1)
            if node is None and not any(self._links[broker.id].connection for broker in self.metadata.nodes.values()):
                self._rebootstrap(now)
                node = self._least_loaded(now)
        if node is None or not self._can_send(node, now):
            for candidate in self.metadata.nodes.values() if node is None else [node]:
                self._prepare(candidate, now)
            return
        try:
            self.send(node, ApiKey.METADATA, self.metadata.build_request()).add_done_callback(self._on_metadata)
            self._is_updating = True
        except UnsupportedVersion as error:
            self.metadata.fatal_error = error
            self.metadata.on_failure(now)
            self._retry.set_now()

    def _on_metadata(self, result: asyncio.Future[Message]) -> None:
        self._is_updating = False
        response = None if result.exception() else result.result()
        must_rebootstrap = getattr(response, "error_code", None) == ErrorCode.REBOOTSTRAP_REQUIRED
        if must_rebootstrap and self._rebootstrap_at_ms < NEVER:
            self._rebootstrap_at_ms = 0
        elif response is None or not response.brokers:
            self.metadata.on_failure(now_ms())
        else:
            self.metadata.on_response(response, now_ms())
            self._rebootstrap_at_ms = NEVER
        self._on_change()

    def _rebootstrap(self, now: int) -> None:
        had_brokers = min(self.metadata.nodes) >= 0
        self.metadata.rebootstrap()
        self._rebootstrap_at_ms = now + self._config.metadata_recovery_rebootstrap_trigger_ms + 1
        if had_brokers:
            self._retry.set_now()
