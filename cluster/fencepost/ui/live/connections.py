"""Reads the open client connections of a running cluster, and finds the local process behind each."""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Mapping

import psutil

from fencepost.analysis.views.connected_clients import OpenConnection, Origin
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.rpc.inspect_pb2 import Activity

_FETCH_PAUSE_MAX_MS = 1500
"""A connection that has sent no fetch for this long after its last one timed out is not fetching."""

log = logging.getLogger(__name__)

_Address = tuple[str, int]
_Ends = tuple[_Address, _Address]
"""A client's address and its server's. Connections to different servers can have the same local port."""


class ConnectionReader:
    """Remembers the process of each connection, because listing a machine's sockets is slow."""

    def __init__(self) -> None:
        self._processes: dict[tuple[str, int, _Ends], int] = {}

    def read(self, activities: Mapping[str, Activity]) -> dict[str, list[OpenConnection]]:
        """Return the users' connections to each broker that responded."""
        listed = {
            (broker, connection.number, _ends_of(connection)): connection
            for broker, activity in activities.items()
            for connection in activity.connections
            if connection.client not in OWN_CLIENTS
        }
        owners = _socket_owners() if listed.keys() - self._processes.keys() else {}
        self._processes = {key: self._processes.get(key, owners.get(key[2], 0)) for key in listed}
        writes: defaultdict[tuple[str, int], list[Activity.Write]] = defaultdict(list)
        for broker, activity in activities.items():
            for write in activity.writes:
                writes[broker, write.connection].append(write)
        reports: dict[str, list[OpenConnection]] = {
            broker: [] for broker, activity in activities.items() if activity.lists_connections
        }
        for key, connection in listed.items():
            broker, number, _ = key
            reports[broker].append(_described(broker, connection, self._processes[key], writes[broker, number]))
        return reports


def is_running(process: int) -> bool:
    """Whether a process exists and has not exited."""
    try:
        return psutil.Process(process).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def _ends_of(connection: Activity.Connection) -> _Ends:
    return _address(connection.host, connection.port), _address(connection.broker_host, connection.broker_port)


def _address(host: str, port: int) -> _Address:
    return host.removeprefix("::ffff:"), port  # Java connects to IPv4 addresses through IPv6 sockets


def _socket_owners() -> dict[_Ends, int]:
    """Return the process IDs of this machine's TCP connections."""
    try:
        sockets = psutil.net_connections("tcp")
    except psutil.AccessDenied:  # macOS lists them only for root
        log.debug("Cannot list TCP connections, so clients are not grouped by process")
        return {}
    forwarders = set(filter(_forwards_ports, {socket.pid for socket in sockets if socket.pid}))
    return {
        (_address(*socket.laddr), _address(*socket.raddr)): socket.pid
        for socket in sockets
        if socket.pid and socket.pid not in forwarders and socket.laddr and socket.raddr
    }


def _forwards_ports(process: int) -> bool:
    """Whether a process is Docker's proxy. There is one for each published port, so it identifies no client."""
    try:
        return psutil.Process(process).name() == "docker-proxy"
    except psutil.Error:
        return False


def _described(
    broker: str, connection: Activity.Connection, process: int, writes: list[Activity.Write]
) -> OpenConnection:
    newest = max(writes, key=lambda write: write.producer_id, default=Activity.Write())
    return OpenConnection(
        broker,
        connection.number,
        Origin(connection.client, connection.software, connection.host, process),
        written=tuple(f"{write.topic}-{write.partition}" for write in writes),
        producer_id=newest.producer_id,
        acks=newest.acks,
        fetched={f"{position.topic}-{position.partition}": position.offset for position in connection.fetched},
        awaits_records=connection.awaits_records,
        is_fetching=connection.fetch_idle_ms < _FETCH_PAUSE_MAX_MS,
        membership=(connection.group, connection.member),
    )
