"""Client connections. They distinguish the instances of a client, because a client ID is only a label."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from ipaddress import ip_address
from sys import maxsize
from typing import Any, NamedTuple

from msgspec import Struct, field

from fencepost.analysis.cluster.network import whole_cuts
from fencepost.analysis.cluster.stored_cuts import with_cuts
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.trace.clients import (
    ClientConnected,
    ClientDisconnected,
    ClientIdentified,
    OffsetListed,
    RecordsFetched,
    RequestThrottled,
)
from fencepost.base.trace.event import Traced
from fencepost.base.trace.events import NodeStarted, StepEnded, StepFired
from fencepost.base.units import US_PER_SECOND

_WITH_ONE_CONNECTION = ("librdkafka", "confluent-kafka-", "apache-kafka-java")
"""These libraries send ListOffsets and Fetch on the same connection. Some others keep one just for fetches."""

_CLOSE_US = 2 * US_PER_SECOND
"""A broker that has served a client for this long has also seen which of its connections it closed before."""


class ObservedConnection(Struct, eq=False):
    """One connection to a broker. In the simulator, `host` is the name of the client's machine."""

    node: str
    client: str
    host: str = ""
    opened_us: int = 0
    closed_us: int | None = None
    is_closed_by_client: bool = False
    software: str = ""
    has_looked_up: bool = False
    has_fetched: bool = False
    measures_lag: bool = False
    """Whether it has looked up an offset after it began to fetch."""
    resets: dict[TopicPartition, int] = field(default_factory=dict)
    """The offsets that it got by looking up only one end of a log, as a consumer without a position does."""
    may_be_half_open: bool = False
    """Whether a fault or a quota may still be delaying its close."""
    may_be_orphaned: bool = False
    """Whether its broker may never report its close."""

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

    def was_closed_before(self, time_us: int) -> bool:
        """Whether its close was traced before a time."""
        return self.closed_us is not None and self.closed_us < time_us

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

    def is_open_beside(self, other: ObservedConnection) -> bool:
        """Whether it is known to be open, and leads to the broker of another. A client that reconnects closes it."""
        is_open = bool(self.host) and self.closed_us is None and not (self.may_be_half_open or self.may_be_orphaned)
        return is_open and self is not other and self.node == other.node

    def may_use(self, libraries: Collection[str]) -> bool:
        """Whether its client may use one of some libraries. An empty name is a library that is not known."""
        return not libraries or not self.software or self.software in libraries or "" in libraries


class _Lookup(NamedTuple):
    offset: int
    time_us: int


class _DelayedCloses(Struct):
    """The connections of one client ID to one broker that `may_be_half_open`."""

    connections: dict[ObservedConnection, None] = field(default_factory=dict)
    muted_until_us: int = 0
    served_since_us: int | None = None


class Connections:
    """Finds the connection of an event by its broker and number."""

    def __init__(self) -> None:
        self._latest: dict[tuple[str, int, str], ObservedConnection] = {}
        """By broker, connection number and client ID. A restarted broker reuses numbers, so only the latest is kept."""
        self._aliases: defaultdict[str, list[str]] = defaultdict(list)
        """By client ID: the other names by which a fault or a check can refer to that client."""
        self._unused_lookups: dict[TopicPartition, dict[ObservedConnection, dict[int, _Lookup]]] = {}
        """By partition, connection and timestamp: the ListOffsets responses that no fetch has followed."""
        self._network_faults: dict[str, bool] = {}
        """By active step: whether it can stop one connection's requests, and so its close, while others are served."""
        self._delayed: defaultdict[tuple[str, str], _DelayedCloses] = defaultdict(_DelayedCloses)
        """By broker and client ID."""
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            ClientConnected.kind: self._on_connected,
            ClientDisconnected.kind: self._on_disconnected,
            ClientIdentified.kind: lambda _, event: self._aliases[event.client].append(event.name),
            OffsetListed.kind: self._on_listed,
            RecordsFetched.kind: self._on_fetched,
            StepFired.kind: self._on_step,
            StepEnded.kind: self._on_step_ended,
            NodeStarted.kind: lambda traced, _: self._orphan((traced.node,)),
            RequestThrottled.kind: self._on_throttled,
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

    def idle_rival(
        self, fetcher: ObservedConnection, key: TopicPartition, offset: int, since_us: int
    ) -> ObservedConnection | None:
        """Return another consumer's connection that has reset its position to an offset, and has not fetched from it.

        One that looks up both ends of the log only measures the lag.
        """
        if not fetcher.has_looked_up and not fetcher.software.startswith(_WITH_ONE_CONNECTION):
            return None
        for other, lookups in self._unused_lookups.get(key, {}).items():
            is_alike = (other.client, other.host, other.software) == (fetcher.client, fetcher.host, fetcher.software)
            if is_alike and other.is_open_beside(fetcher) and len(lookups) == 1:
                (lookup,) = lookups.values()
                if lookup.offset == offset and lookup.time_us >= since_us:
                    return other
        return None

    def compact(self, before_us: int = maxsize) -> None:
        """Release the closed connections, or only those that closed before a time."""
        self._latest = {key: one for key, one in self._latest.items() if not one.was_closed_before(before_us)}
        self._unused_lookups = {
            key: kept
            for key, lookups in self._unused_lookups.items()
            if (kept := {one: lookups[one] for one in lookups if not one.was_closed_before(before_us)})
        }

    def _on_listed(self, traced: Traced, event: OffsetListed) -> None:
        connection = self.get(traced.node, event.connection, event.client)
        connection.has_looked_up, connection.measures_lag = True, connection.has_fetched
        if event.timestamp < 0:  # an end of the log
            key = partition_key(event.topic, event.partition)
            lookups = self._unused_lookups.setdefault(key, {}).setdefault(connection, {})
            lookups[event.timestamp] = _Lookup(event.offset, traced.time_us)
            connection.resets[key] = event.offset
            if len(lookups) > 1:
                del connection.resets[key]

    def _on_fetched(self, traced: Traced, event: RecordsFetched) -> None:
        connection = self.get(traced.node, event.connection, event.client)
        connection.has_fetched = True
        if lookups := self._unused_lookups.get(partition_key(event.topic, event.partition)):
            lookups.pop(connection, None)
        delayed = self._delayed.get((traced.node, event.client))
        if delayed is None or traced.time_us < delayed.muted_until_us or any(self._network_faults.values()):
            return
        delayed.served_since_us = delayed.served_since_us or traced.time_us
        if traced.time_us - delayed.served_since_us >= _CLOSE_US:
            for one in self._delayed.pop((traced.node, event.client)).connections:
                one.may_be_half_open = False

    def _on_step(self, _traced: Traced, event: StepFired) -> None:
        kind = BY_VERB.get(event.action)
        if event.action == "disconnect":
            self._orphan(event.targets)
        elif kind is not None and kind.group == "network":
            # If a client's new connection gets past such a fault, so does the close of its old one.
            is_of_whole_link = bool(whole_cuts(event) or with_cuts(event).silenced)
            self._network_faults[event.step] = not is_of_whole_link
            self._delay_closes(self._latest.values())

    def _on_step_ended(self, _traced: Traced, event: StepEnded) -> None:
        if self._network_faults.pop(event.step, None) is not None:
            self._delay_closes(self._latest.values())

    def _on_throttled(self, traced: Traced, event: RequestThrottled) -> None:
        route = traced.node, event.client
        self._delay_closes(one for one in self._latest.values() if (one.node, one.client) == route)
        self._delayed[route].muted_until_us = traced.time_us + 1000 * event.throttle_ms

    def _delay_closes(self, connections: Iterable[ObservedConnection]) -> None:
        """Real brokers apply faults above the socket, so a close only comes late. The simulated network can lose it."""
        for connection in connections:
            if connection.closed_us is None:
                connection.may_be_half_open = True
                connection.may_be_orphaned |= bool(connection.machine)
                delayed = self._delayed[connection.node, connection.client]
                delayed.connections[connection] = None
                delayed.served_since_us = None

    def _orphan(self, nodes: Collection[str]) -> None:
        for connection in self._latest.values():
            connection.may_be_orphaned |= connection.node in nodes

    def _on_connected(self, traced: Traced, event: ClientConnected) -> None:
        key = traced.node, event.connection, event.client
        earlier = self._latest.get(key)
        if earlier is not None and earlier.closed_us is None:  # a restarted broker reuses the number
            earlier.closed_us = traced.time_us
        self._latest[key] = ObservedConnection(
            traced.node, event.client, event.host, traced.time_us, software=event.software
        )
        if self._network_faults:
            self._delay_closes([self._latest[key]])

    def _on_disconnected(self, traced: Traced, event: ClientDisconnected) -> None:
        connection = self.get(traced.node, event.connection, event.client)
        connection.closed_us = traced.time_us
        if delayed := self._delayed.get((traced.node, event.client)):
            delayed.connections.pop(connection, None)
        connection.is_closed_by_client = not event.reason  # a broker gives a reason only if it closed the connection
