"""The state keys of the clients that are connected to a running cluster. A recorded run does not have them.

connected                   [{client, software, role, brokers, partitions, acks, group, member, counters, positions,
                            problem}]. `connected_clients` defines the roles. `counters` are the keys that count a
                            producer's records, and `positions` the key of a consumer's offset in each partition.
                            `problem` is empty, "reconnecting" for a client whose broker is down, or "disconnected" for
                            a member that has gone while its session has yet to expire. Only its group lists that one
fetched/orders-0/b1/7       the next offset that a broker's connection fetches
"""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import replace
from operator import itemgetter
from typing import Any, NamedTuple

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.views.connected_clients import (
    ConnectedClient,
    GroupMember,
    OpenConnection,
    Origin,
    connected_clients,
    fetches_for,
)
from fencepost.analysis.views.folds.frame import FrameBuilder
from fencepost.analysis.views.folds.groups import member_stem
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.events import Traced
from fencepost.base.units import US_PER_SECOND

_SETTLING_US = 3 * US_PER_SECOND
"""How long a client gets to act on a rebalance or an election before its old connection says something about it."""

_ConnectionKey = tuple[str, int]
_MemberKey = tuple[str, str]


class _Session(NamedTuple):
    """The connection on which a member was last seen to speak to its coordinator."""

    origin: Origin
    broker: str


class ConnectionFold:
    """Lists the clients after each of the brokers' reports."""

    def __init__(self, out: FrameBuilder) -> None:
        self._out = out
        self._connections: list[OpenConnection] = []
        self._leaderless_us: dict[_ConnectionKey, int] = {}
        """When each connection to a silent broker last had no other leader to move to."""
        self._claimed_us: dict[_ConnectionKey, int] = {}
        """When each connection last fetched a partition that its member owns."""
        self._sessions: dict[_MemberKey, _Session | None] | None = None
        """The members at the last report, if there was one."""
        self._advanced_us: dict[str, int] = {}
        """When the trace last moved each `fetched` key."""

    @property
    def handlers(self) -> Handlers:
        return {RecordsFetched.kind: self._on_fetched}

    def _on_fetched(self, traced: Traced, event: RecordsFetched) -> None:
        if not self._advanced_us:
            return
        key = f"fetched/{event.topic}-{event.partition}/{traced.node}/{event.connection}"
        if key in self._advanced_us:
            self._advanced_us[key] = traced.time_us
            self._out.put(key, event.last_offset + 1)

    def update(self, reports: Mapping[str, Sequence[OpenConnection]], is_running: Callable[[int], bool]) -> None:
        """Take the connections of the brokers that responded. `is_running` says whether a process still exists."""
        now_us = self._out.frame.time_us
        existing = set(self._out.state.get("partitions", ()))
        current = [self._without_moved(connection, existing) for report in reports.values() for connection in report]
        interrupted = [
            connection
            for connection in self._connections
            if connection.broker not in reports and self._is_awaiting_leader(connection, is_running)
        ]
        self._connections = sorted([*current, *interrupted], key=_key_of)
        self._leaderless_us = {key: self._leaderless_us[key] for key in map(_key_of, interrupted)}
        self._claimed_us = {key: at_us for key, at_us in self._claimed_us.items() if now_us - at_us < _SETTLING_US}
        members = self._update_members(reports, is_running)
        clients = connected_clients(self._connections, members, lambda reader: _key_of(reader) in self._claimed_us)
        for client in clients:
            for connection in client.connections:
                if client.member is not None and fetches_for(connection, client.member):
                    self._claimed_us[_key_of(connection)] = now_us
        self._put_positions()
        rows = [_row(client, reports) for client in clients]
        self._out.put("connected", sorted(rows, key=itemgetter("client", "role")))

    def _leader(self, partition: str) -> str | None:
        leader: str | None = self._out.state.get(f"partition/{partition}/leader")
        return leader

    def _without_moved(self, connection: OpenConnection, existing: Container[str]) -> OpenConnection:
        """Forget writes to partitions that were deleted, and a last fetch from a broker that no longer leads."""
        fetched = {
            partition: offset
            for partition, offset in connection.fetched.items()
            if connection.is_fetching or self._leader(partition) in (None, connection.broker)
        }
        written = tuple(partition for partition in connection.written if partition in existing)
        return replace(connection, fetched=fetched, written=written)

    def _is_awaiting_leader(self, connection: OpenConnection, is_running: Callable[[int], bool]) -> bool:
        """Whether the client of a silent broker's connection can be expected to return after an election."""
        key, now_us = _key_of(connection), self._out.frame.time_us
        partitions = (*connection.written, *connection.fetched)
        has_exited = bool(connection.origin.process) and not is_running(connection.origin.process)
        if has_exited or not partitions:
            return False
        if any(self._leader(partition) in (None, connection.broker) for partition in partitions):
            self._leaderless_us[key] = now_us
        return now_us - self._leaderless_us.setdefault(key, now_us) < _SETTLING_US

    def _update_members(
        self, reports: Mapping[str, Sequence[OpenConnection]], is_running: Callable[[int], bool]
    ) -> list[GroupMember]:
        state, earlier = self._out.state, self._sessions
        open_sessions = _open_sessions(reports)
        self._sessions, members = {}, []
        for group in sorted(state.get("groups", ())):
            coordinator = state.get(f"group/{group}/coordinator")
            for member in sorted(state.get(f"group/{group}/roster") or (), key=itemgetter("id")):
                key = group, member["id"]
                session = self._sessions[key] = open_sessions.get(key) or (earlier or {}).get(key)
                if key in open_sessions:
                    is_disconnected = False
                elif session is None:
                    may_be_newer_than_report = earlier is not None and key not in earlier
                    is_disconnected = coordinator in reports and not may_be_newer_than_report
                else:
                    is_disconnected = _has_ended(session, coordinator, reports, is_running)
                members.append(
                    GroupMember(
                        *key,
                        client=session.origin.client if session else member["client"],
                        owned=tuple(state[f"group/{group}/owned"].get(member["id"], ())),
                        origin=session.origin if session else None,
                        is_disconnected=is_disconnected,
                    )
                )
        return members

    def _put_positions(self) -> None:
        """Between reports the trace moves the positions, and it is newer than a report unless it has been quiet."""
        out, advanced_us = self._out, {}
        for connection in self._connections:
            for partition, offset in connection.fetched.items():
                key = _position_key(connection, partition)
                advanced_us[key] = self._advanced_us.get(key, -_SETTLING_US)
                is_quiet = out.frame.time_us - advanced_us[key] >= _SETTLING_US
                if key not in self._advanced_us or (is_quiet and connection.awaits_records):
                    out.put(key, offset)
        for key in self._advanced_us.keys() - advanced_us.keys():
            out.put(key, None)
        self._advanced_us = advanced_us


def _open_sessions(reports: Mapping[str, Sequence[OpenConnection]]) -> dict[_MemberKey, _Session]:
    sessions = {}
    for broker, report in reports.items():
        for connection in report:
            group, member_id = connection.membership
            sessions[group, member_id] = sessions[group, member_stem(member_id)] = _Session(connection.origin, broker)
    return sessions


def _has_ended(
    session: _Session, coordinator: str | None, responding: Container[str], is_running: Callable[[int], bool]
) -> bool:
    """Whether a member without a reported session has gone, rather than lost its coordinator."""
    if not session.origin.process:
        return coordinator in responding
    was_closed_by_member = coordinator == session.broker and coordinator in responding
    return was_closed_by_member or not is_running(session.origin.process)


def _key_of(connection: OpenConnection) -> _ConnectionKey:
    return connection.broker, connection.number


def _position_key(connection: OpenConnection, partition: str) -> str:
    return f"fetched/{partition}/{connection.broker}/{connection.number}"


def _row(client: ConnectedClient, reports: Mapping[str, Sequence[OpenConnection]]) -> dict[str, Any]:
    member, connections = client.member, client.connections
    writers = connections if client.role == "producer" else []
    readers = connections if client.role in ("member", "consumer") else []
    positions = {
        partition: _position_key(reader, partition)
        for reader in sorted(readers, key=lambda reader: reader.broker in reports)  # an open connection comes last
        for partition in reader.fetched
        if member is None or partition in member.owned
    }
    brokers = sorted({connection.broker for connection in connections if connection.broker in reports})
    if member is not None and member.is_disconnected and not connections:
        problem = "disconnected"
    else:
        problem = "reconnecting" if connections and not brokers else ""
    written = {partition for writer in writers for partition in writer.written}
    return {
        "client": client.origin.client,
        "software": client.origin.software,
        "role": client.role,
        "brokers": brokers,
        "partitions": sorted(member.owned if member else written | positions.keys()),
        "acks": "" if not writers else "all" if writers[0].acks < 0 else str(writers[0].acks),
        "group": member.group if member else "",
        "member": member.member_id if member else "",
        "counters": [
            f"produced/{partition}/{writer.broker}/{writer.number}"
            for writer in writers
            for partition in writer.written
        ],
        "positions": positions,
        "problem": problem,
    }
