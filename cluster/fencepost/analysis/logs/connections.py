"""Client connections. They distinguish the instances of a client, because a client ID is only a label."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from ipaddress import ip_address
from typing import Any

from msgspec import Struct

from fencepost.base.trace.clients import ClientConnected, ClientDisconnected, ClientIdentified
from fencepost.base.trace.event import Traced


class ObservedConnection(Struct, eq=False):
    """One connection to a broker. In the simulator, `host` is the name of the client's machine."""

    node: str
    client: str
    host: str = ""
    opened_us: int = 0
    closed_us: int | None = None
    is_closed_by_client: bool = False

    @property
    def machine(self) -> str:
        """The name of the client's machine, or an empty string if only an IP address is known.

        An address does not identify a machine, because one machine may connect from several.
        """
        try:
            ip_address(self.host)
        except ValueError:
            return self.host
        return ""

    def is_on_other_host(self, other: ObservedConnection) -> bool:
        """Whether two connections are known to come from different hosts."""
        return bool(self.host and other.host) and self.host != other.host

    def is_other_instance(self, other: ObservedConnection) -> bool:
        """Whether two connections cannot belong to one client, which has one host and one connection per broker."""
        if self.is_on_other_host(other):
            return True
        first, second = sorted((self, other), key=lambda connection: connection.opened_us)
        overlap = first.closed_us is None or second.opened_us < first.closed_us
        return self is not other and self.node == other.node and overlap


class Connections:
    """Finds the connection of an event by its broker and number."""

    def __init__(self) -> None:
        self._latest: dict[tuple[str, int, str], ObservedConnection] = {}
        """By broker, connection number and client ID. A restarted broker reuses numbers, so only the latest is kept."""
        self._aliases: defaultdict[str, list[str]] = defaultdict(list)
        """By client ID: the other names by which a fault or a check can refer to that client."""
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            ClientConnected.kind: self._on_connected,
            ClientDisconnected.kind: self._on_disconnected,
            ClientIdentified.kind: lambda _, event: self._aliases[event.client].append(event.name),
        }

    def get(self, node: str, number: int, client: str) -> ObservedConnection:
        """Return a connection. One that was opened before the trace began has no host."""
        connection = self._latest.get((node, number, client))
        if connection is None:
            connection = self._latest[node, number, client] = ObservedConnection(node, client)
        return connection

    def names(self, connection: ObservedConnection) -> tuple[str, ...]:
        """Return the names by which a fault or a check can refer to a connection's client."""
        return connection.client, connection.host, *self._aliases.get(connection.client, ())

    def compact(self) -> None:
        """Release the closed connections."""
        self._latest = {key: connection for key, connection in self._latest.items() if connection.closed_us is None}

    def _on_connected(self, traced: Traced, event: ClientConnected) -> None:
        key = traced.node, event.connection, event.client
        earlier = self._latest.get(key)
        if earlier is not None and earlier.closed_us is None:  # a restarted broker reuses the number
            earlier.closed_us = traced.time_us
        self._latest[key] = ObservedConnection(traced.node, event.client, event.host, traced.time_us)

    def _on_disconnected(self, traced: Traced, event: ClientDisconnected) -> None:
        connection = self.get(traced.node, event.connection, event.client)
        connection.closed_us = traced.time_us
        connection.is_closed_by_client = not event.reason  # a broker gives a reason only if it closed the connection
