"""Works out which clients exist from the connections that brokers have open.

Kafka's protocol has no ID for a client. Many share their library's default `client.id`, and each opens one connection
to every broker that it uses, and another to its group's coordinator. The list therefore has the fewest clients that
explain the connections:

    producer    Connections that have written, with one origin, producer ID and acks, and at most one for each broker.
    member      Each member of a group. It accounts for one fetching connection of its origin at each broker.
    consumer    Fetching connections that no member accounts for, with one origin and at most one for each broker.
    idle        An origin that has none of these, such as an admin client or a producer without input.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple


class Origin(NamedTuple):
    """What all connections of a client have in common. `process` is its process ID, or 0 if that is unknown."""

    client: str
    software: str = ""
    host: str = ""
    process: int = 0


@dataclass(frozen=True, slots=True)
class OpenConnection:
    """A broker's report on one connection. Partitions are named like `orders-0`."""

    broker: str
    number: int
    origin: Origin
    written: tuple[str, ...] = ()
    producer_id: int = -1
    acks: int = -1
    fetched: dict[str, int] = field(default_factory=dict)
    """The offsets of its last fetch."""
    awaits_records: bool = False
    is_fetching: bool = False
    """False if it has stopped, as a member does at a broker where it no longer owns a partition."""
    membership: tuple[str, str] = ("", "")
    """The group and member ID that it last spoke for."""


@dataclass(frozen=True, slots=True)
class GroupMember:
    """A member as its coordinator knows it. `origin` is None if none of its connections has been seen."""

    group: str
    member_id: str
    client: str
    owned: tuple[str, ...]
    origin: Origin | None
    is_disconnected: bool

    def may_own(self, connection: OpenConnection) -> bool:
        """Whether the connection can be this member's."""
        if self.origin is not None:
            return connection.origin == self.origin
        return connection.origin.client == self.client and not self.is_disconnected


@dataclass(slots=True)
class ConnectedClient:
    """One client, with the connections on which it writes or fetches."""

    role: Literal["producer", "member", "consumer", "idle"]
    origin: Origin
    connections: list[OpenConnection]
    member: GroupMember | None = None


def connected_clients(
    connections: Sequence[OpenConnection], members: Sequence[GroupMember], was_members: Callable[[OpenConnection], bool]
) -> list[ConnectedClient]:
    """Return the clients that explain the connections, which must be in the order of their numbers.

    `was_members` says whether a connection recently fetched for a member. Its last fetch may predate a rebalance.
    """
    writing = [connection for connection in connections if connection.written]
    clients = list(_across_brokers("producer", writing, lambda writer: (writer.producer_id, writer.acks)))
    in_groups = [ConnectedClient("member", member.origin or Origin(member.client), [], member) for member in members]
    unclaimed = [connection for connection in connections if connection.fetched]
    _claim(in_groups, unclaimed, fetches_for)
    _claim(in_groups, unclaimed, lambda reader, _member: not reader.is_fetching or was_members(reader))
    have_joined = {connection.origin for connection in connections if any(connection.membership)}
    are_members = {member.origin for member in members}

    def is_of_former_member(reader: OpenConnection) -> bool:
        """A member keeps its connections while it shuts down, and after it was evicted for being frozen or busy."""
        was_evicted = reader.origin in have_joined and not reader.is_fetching
        return reader.origin not in are_members and (was_members(reader) or was_evicted)

    without_group = [reader for reader in unclaimed if not is_of_former_member(reader)]
    clients += [*in_groups, *_across_brokers("consumer", without_group, lambda _reader: None)]
    explained = {client.origin for client in clients}
    explained |= {connection.origin for client in in_groups for connection in client.connections}
    idle: defaultdict[Origin, list[OpenConnection]] = defaultdict(list)
    for connection in connections:
        if connection.origin not in explained:
            idle[connection.origin].append(connection)
    return [*clients, *(ConnectedClient("idle", origin, own) for origin, own in idle.items())]


def fetches_for(connection: OpenConnection, member: GroupMember) -> bool:
    """Whether a connection's last fetch was for a partition that the member owns."""
    return not connection.fetched.keys().isdisjoint(member.owned)


def _claim(
    clients: Iterable[ConnectedClient],
    unclaimed: list[OpenConnection],
    is_evidence: Callable[[OpenConnection, GroupMember], bool],
) -> None:
    """Move connections from `unclaimed` to the members that have none at their broker."""
    for client in clients:
        member = client.member
        assert member is not None
        candidates = [reader for reader in unclaimed if member.may_own(reader) and is_evidence(reader, member)]
        # A consumer outside the group may read the same partition, but is the worse match if it reads others too.
        candidates.sort(key=lambda reader: (not reader.is_fetching, len(reader.fetched.keys() ^ set(member.owned))))
        for reader in candidates:
            if not _has_broker(client, reader.broker):
                client.connections.append(reader)
                unclaimed.remove(reader)


def _across_brokers(
    role: Literal["producer", "consumer"],
    connections: Iterable[OpenConnection],
    settings_of: Callable[[OpenConnection], Hashable],
) -> Iterator[ConnectedClient]:
    """Yield as few clients as can have opened the connections."""
    alike: defaultdict[Hashable, list[ConnectedClient]] = defaultdict(list)
    for connection in connections:
        clients = alike[connection.origin, settings_of(connection)]
        owner = next((client for client in clients if not _has_broker(client, connection.broker)), None)
        if owner is None:
            clients.append(ConnectedClient(role, connection.origin, [connection]))
        else:
            owner.connections.append(connection)
    for clients in alike.values():
        yield from clients


def _has_broker(client: ConnectedClient, broker: str) -> bool:
    return any(connection.broker == broker for connection in client.connections)
