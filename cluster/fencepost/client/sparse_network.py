"""Connections and metadata under `Rules.asks_only_connected_brokers` (librdkafka: sparse connections).

The client connects to the brokers that it has work for, and to one more only while it has no connection at all. It
sends Metadata and FindCoordinator over the connection that it used last, even if that broker has fallen silent.

    requested refresh   After a leader error. It is repeated, with backoff, until a response arrives.
    single refresh      After a lost connection or handshake, periodically, and each second while a leader cannot be
                        connected to or the cache has expired. Without an open connection, it is dropped.

A broker that accepts connections but does not respond therefore causes no refresh until its handshake times out. The
periodic refresh can end that wait by luck, so a seed does not vary its phase: it counts from the client's start.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Any

from fencepost.base.units import NEVER
from fencepost.client.config import ClientConfig
from fencepost.client.connection import Connection
from fencepost.client.consumer.config import FetchConfig
from fencepost.client.errors import Authentication, ClientError, UnsupportedVersion
from fencepost.client.metadata import BrokerEndpoint
from fencepost.client.network import NetworkClient, NodeConnectionState, Request, broker_id
from fencepost.client.security import UNSECURED, Security
from fencepost.client.timing import Alarm, now_ms
from fencepost.protocol.wire import ApiKey, Message

_BACKOFF_JITTER = (0.75, 1.5)
_CONNECT_INTERVAL_MS = (11, 1_000)


def new_network(
    config: ClientConfig, bootstrap: Sequence[tuple[str, int]], security: Security = UNSECURED, max_in_flight: int = 100
) -> NetworkClient:
    """Return the kind of network client that a config's rules ask for."""
    kind = SparseNetwork if config.rules.asks_only_connected_brokers else NetworkClient
    return kind(config, bootstrap, security, max_in_flight)


class SparseNetwork(NetworkClient):
    """Follows `Rules.asks_only_connected_brokers`."""

    def __init__(
        self, config: ClientConfig, bootstrap: Sequence[tuple[str, int]], security: Security, max_in_flight: int
    ) -> None:
        super().__init__(config, bootstrap, security, max_in_flight)
        self._is_refresh_due = self._needs_connection = self._is_dropping = False
        self._next_connect_ms = 0
        self._refresh_at_ms = now_ms() + config.metadata_max_age_ms
        self._cache_expires_ms = NEVER
        self._scanner = Alarm(self._scan)
        self._scanner.set(now_ms() + self.phases.delay_ms("scan", config.rules.scan_interval_ms))
        self._updater.set_now()

    def is_unavailable(self, node: BrokerEndpoint) -> bool:
        """Return whether a node is in its backoff. That overlaps with an attempt to connect, which does not count."""
        return self._links[node.id].attempt is None and super().is_unavailable(node)

    async def any_node(self) -> BrokerEndpoint:
        """Return a connected broker, as soon as there is one."""
        while (node := self._last_used(now_ms())) is None:
            self._needs_connection = True
            self._updater.set_now()
            await self.changed.wait()
        return node

    def send(self, node: BrokerEndpoint, api: ApiKey, request: Request, **options: Any) -> asyncio.Future[Message]:
        """Send a request. The time for which a broker may hold a fetch does not count towards its timeout."""
        if api is ApiKey.FETCH and isinstance(self._config, FetchConfig):
            options["timeout_ms"] = self._config.request_timeout_ms + self._config.fetch_max_wait_ms
        return super().send(node, api, request, **options)

    def close(self) -> None:
        """Close all connections."""
        self._scanner.close()
        super().close()

    def _last_used(self, now: int) -> BrokerEndpoint | None:
        """Return the connected broker with the latest request, in whole seconds. Ties are broken at random."""
        idle_s = {
            node: (now - connection.last_sent_ms) // 1000
            for node in self.metadata.nodes.values()
            if (connection := self._links[node.id].connection) is not None
        }
        shortest_s = min(idle_s.values(), default=0)
        return self.rng.choice([node for node in idle_s if idle_s[node] == shortest_s]) if idle_s else None

    def _has_connection(self) -> bool:
        return any(self._links[node_id].connection is not None for node_id in self.metadata.nodes)

    def _connect_to_any(self, now: int) -> None:
        """Try a broker that is not being tried already, and prefer one that has never been."""
        if now < self._next_connect_ms:
            self._updater.set(self._next_connect_ms)
            return
        shortest_ms, longest_ms = _CONNECT_INTERVAL_MS
        self._next_connect_ms = now + min(max(shortest_ms, self._config.reconnect_backoff_ms // 2), longest_ms)
        self._needs_connection = False
        idle = [node for node in self.metadata.nodes.values() if not self._links[node.id].is_wanted]
        untried = [node for node in idle if self._links[node.id].last_attempt_ms < 0]
        if idle:
            self._prepare(self.rng.choice(untried or idle), now)

    def _prepare(self, node: BrokerEndpoint, now: int) -> None:
        link = self._links[node.id]
        link.is_wanted = link.connection is None
        super()._prepare(node, now)

    async def _set_up(self, connection: Connection, link: NodeConnectionState) -> None:
        config = self._config
        is_shorter = config.handshake_timeout_ms <= config.request_timeout_ms
        name = "handshake.timeout.ms" if is_shorter else "request.timeout.ms"
        connection.scan_phase_ms = self.rng.randrange(config.rules.scan_interval_ms)
        connection.response_bytes_max = config.response_bytes_max
        link.is_handshaking = True
        await connection.set_up(self._security, **config.timeout(name))
        link.is_handshaking = link.is_wanted = False
        for other in self._links.values():
            other.is_down = False

    def _is_setup_timed(self) -> bool:
        return True

    def _on_disconnect(self, link: NodeConnectionState, error: ClientError) -> None:
        has_reached_broker = link.connection is not None or link.is_handshaking
        self._is_refresh_due |= has_reached_broker and not self._is_dropping
        link.attempt, link.connection, link.error = None, None, error
        link.is_wanted = link.is_handshaking = False
        link.is_down = not self._is_dropping
        link.disconnects += 1
        self._back_off(link)
        if isinstance(error, Authentication):
            self.metadata.fatal_error = error
        self._retry.set_now()

    def _back_off(self, link: NodeConnectionState) -> None:
        """Count the backoff from the start of the last attempt, so that a lasting connection is reopened at once."""
        first_ms, max_ms = self._config.reconnect_backoff_ms, self._config.reconnect_backoff_max_ms
        if not link.backoff_until_ms or link.last_attempt_ms > link.backoff_until_ms + max_ms:
            link.failures = 0
        backoff_ms = min(first_ms << min(link.failures, 63), max_ms) * self.rng.uniform(*_BACKOFF_JITTER)
        link.backoff_until_ms = link.last_attempt_ms + min(int(backoff_ms), max_ms)
        link.failures += 1

    def _scan(self) -> None:
        now = now_ms()
        self._scanner.set(now + self._config.rules.scan_interval_ms)
        unreached = {node_id for node_id, link in self._links.items() if link.is_wanted and not link.is_handshaking}
        has_unreached_leader = bool(unreached) and any(
            partition.leader in unreached for partition in self.metadata.partitions.values()
        )
        if now >= self._refresh_at_ms:
            self._refresh_at_ms = now + self._config.metadata_max_age_ms
            self._is_refresh_due = True
        if now >= self._cache_expires_ms:
            self.metadata.expired_ms = min(self.metadata.expired_ms, now)
            self._is_refresh_due = True
        self._is_refresh_due |= has_unreached_leader
        self._needs_connection = True
        self._update_metadata()

    def _update_metadata(self) -> None:
        now, metadata = now_ms(), self.metadata
        if self._is_closed:
            return
        is_cluster_down = all(self._links[node_id].is_down for node_id in metadata.nodes)
        may_rebootstrap = self._config.metadata_recovery_strategy == "rebootstrap"
        if may_rebootstrap and (is_cluster_down or now >= self._rebootstrap_at_ms):
            self._rebootstrap(now)
        for node in metadata.nodes.values():
            if self._links[node.id].is_wanted:
                self._prepare(node, now)
        is_requested = metadata.is_update_requested and metadata.next_update_ms() <= now
        is_due, self._is_refresh_due = self._is_refresh_due or is_requested, False
        if not self._has_connection():
            if is_due or self._needs_connection:
                self._needs_connection = True
                self._connect_to_any(now)
            if is_requested:  # the next connection sends it
                return
        else:
            self._needs_connection = False
            if is_due:
                self._request_metadata(now)
        if metadata.is_update_requested:
            self._updater.set(metadata.next_update_ms())

    def _request_metadata(self, now: int) -> None:
        """Send a request without waiting for earlier ones."""
        node = self._last_used(now)
        assert node is not None
        trigger_ms = self._config.metadata_recovery_rebootstrap_trigger_ms
        self._rebootstrap_at_ms = min(self._rebootstrap_at_ms, now + trigger_ms + 1)
        self.metadata.on_failure(now)  # the response ends this backoff
        try:
            self.send(node, ApiKey.METADATA, self.metadata.build_request()).add_done_callback(self._on_metadata)
        except UnsupportedVersion as error:
            self.metadata.fatal_error = error
            self._retry.set_now()

    def _on_metadata(self, result: asyncio.Future[Message]) -> None:
        version = self.metadata.version
        super()._on_metadata(result)
        if self.metadata.version != version:
            self._cache_expires_ms = now_ms() + self._config.metadata_expiry_ms
            self._drop([node_id for node_id in self._links if broker_id(node_id) not in self.metadata.nodes])

    def _rebootstrap(self, now: int) -> None:
        """Forget the brokers and leaders. Partition counts and backoffs stay."""
        metadata, counts = self.metadata, self.metadata.partition_counts
        self._drop(list(metadata.nodes))
        super()._rebootstrap(now)
        metadata.partition_counts = counts
        for link in self._links.values():
            link.is_down = False

    def _drop(self, node_ids: list[int]) -> None:
        """Disconnect from brokers that are no longer listed, which ends a wait for their responses."""
        self._is_dropping = True
        for node_id in node_ids:
            self._links[node_id].is_wanted = False
            self._disconnect(self._links[node_id])
        self._is_dropping = False
