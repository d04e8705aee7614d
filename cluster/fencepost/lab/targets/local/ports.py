"""Assigns a local cluster's ports: the requested ones, or free ones.

Free ports come from below the ephemeral range, in which an outgoing connection could take a port at any moment. They
are reserved from the moment of their choice, also while a node is down, so that another cluster does not take them.
"""

from __future__ import annotations

import errno
import random
import socket
import sys
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress

from fencepost.base.addresses import (
    host_and_port,
    is_ipv6,
)
from fencepost.base.config.quorum import CONTROLLER_PORT
from fencepost.base.limits import PORT_MAX
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.node_layout import NodeAddress
from fencepost.runtime.live.port_conflicts import reject_shared_port

_FREE_PORT_FIRST = 20_000
_FREE_PORT_LAST = 32_000
_ATTEMPTS_MAX = 1000


def assign_addresses(
    spec: ClusterSpec,
    host: str,
    first_kafka_port: int,
    ports_before: Mapping[str, int] | None = None,
    *,
    held: HeldPorts,
    taken: Sequence[int] = (),
    kafka_host: str = "",
) -> Mapping[str, NodeAddress]:
    """Assign every node's ports. Brokers' Kafka ports count up from the first, or are free ports if that is 0.

    Among free ports, the brokers' previous ones are preferred, so that clients can reconnect. `held` reserves the
    assigned ports. `taken` are the ports of the cluster's other listeners. `kafka_host` is where brokers listen for
    clients, if not on `host`. Raises LabError if a requested port is in use, and LabError (usage) if it is invalid.
    """
    check_range(first_kafka_port, len(spec.brokers))
    kafka_host = kafka_host or host
    given = [*taken, *spec.controller_ports.values()]
    addresses = {}
    brokers = [broker.name for broker in spec.brokers]
    for name in spec.node_names:
        kafka_port = 0
        if name in brokers:
            before = 0 if ports_before is None else ports_before.get(name, 0)
            if first_kafka_port:
                kafka_port = first_kafka_port + brokers.index(name)
            elif before and before not in given and held.choose_again(kafka_host, before):
                kafka_port = before
            else:
                kafka_port = held.choose(kafka_host, given=given)
            check_port(kafka_host, kafka_port, name)
            given.append(kafka_port)
        rpc_port = held.choose(host, given=given)
        given.append(rpc_port)
        addresses[name] = NodeAddress(host, rpc_port, kafka_port, kafka_host)
    for name, port in spec.controller_ports.items():
        is_brokers = given.count(port) > 1
        if is_brokers or _bind_error(host, port, reuse=True) is not None:
            reason = "a broker has that port" if is_brokers else "the address is in use, or not permitted"
            raise LabError(
                f"{name} cannot listen on {host_and_port(host, port)}: {reason}.", f"Change {CONTROLLER_PORT}."
            )
    held.hold(addresses)
    return addresses


def bootstrap_servers(spec: ClusterSpec, addresses: Mapping[str, NodeAddress]) -> str:
    """Return Kafka's `bootstrap.servers` of a cluster. Containers may have published no port."""
    first = [addresses[broker.name] for broker in spec.brokers if not broker.joins_later]
    return ",".join(address.kafka for address in first if address.kafka_port)


class HeldPorts:
    """Chooses free ports and reserves them until `close`. There are two kinds of reservation.

    A *claim* is an abstract Unix socket named after the port. Only one can exist, so no two choices by Fencepost's
    processes give the same port, even if they are simultaneous. A claim does not hinder any server from listening.

    A *hold* binds the port alongside the node that listens on it, and so also keeps out other programs and outgoing
    connections. Several sockets with SO_REUSEADDR can bind an address as long as only one listens.

    Both work only on Linux. Elsewhere, a starting node may find its port taken.
    """

    def __init__(self) -> None:
        self._sockets: list[socket.socket] = []
        self._chosen: set[int] = set()

    def choose(self, host: str, count: int = 1, given: Sequence[int] = ()) -> int:
        """Claim `count` consecutive free ports that are not among `given`, and return the first. Raises LabError."""
        rng = random.SystemRandom()
        for _ in range(_ATTEMPTS_MAX):
            first = rng.randrange(_FREE_PORT_FIRST, _FREE_PORT_LAST - count + 1)
            ports = range(first, first + count)
            if not any(port in given for port in ports) and self._claim_if_free(host, ports, reuse=False):
                return first
        wanted = "free port was" if count == 1 else f"{count} consecutive free ports were"
        cause = f"No {wanted} found between {_FREE_PORT_FIRST} and {_FREE_PORT_LAST}."
        raise LabError(cause, "Stop some of the processes that listen there.")

    def choose_again(self, host: str, port: int) -> bool:
        """Claim a port of a cluster's previous run. Return False if it is in use, or was chosen for something else."""
        return self._claim_if_free(host, [port], reuse=True)

    def hold(self, addresses: Mapping[str, NodeAddress]) -> None:
        """Hold the ports of more nodes."""
        for address in addresses.values():
            self.hold_port(address.host, address.rpc_port)
            self.hold_port(address.kafka_host or address.host, address.kafka_port)

    def hold_port(self, host: str, port: int) -> None:
        """Hold one port, unless it is 0."""
        if not port or not sys.platform.startswith("linux"):
            return
        held = _socket(host)
        self._sockets.append(held)
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        with suppress(OSError):  # taken since it was assigned; the node reports that when it binds
            held.bind((host, port))

    def close(self) -> None:
        """Release the ports."""
        for held in self._sockets:
            held.close()

    def _claim_if_free(self, host: str, ports: Sequence[int], *, reuse: bool) -> bool:
        """Claim all of the ports or none. The claim comes first, because a probe would disturb the port's owner."""
        with ExitStack() as on_failure:
            claims = []
            for port in ports:
                claims.append(on_failure.enter_context(socket.socket(socket.AF_UNIX)))
                if port in self._chosen or not _claim(claims[-1], port) or _bind_error(host, port, reuse=reuse):
                    return False
            on_failure.pop_all()
        self._sockets += claims
        self._chosen.update(ports)
        return True


def _claim(claim: socket.socket, port: int) -> bool:
    """Return False if the port has been claimed already. Where claims are not permitted, none can exist."""
    if sys.platform.startswith("linux"):
        try:
            claim.bind(f"\0fencepost-port-{port}")
        except OSError as error:
            return error.errno != errno.EADDRINUSE
    return True


def _socket(host: str) -> socket.socket:
    return socket.socket(socket.AF_INET6 if is_ipv6(host) else socket.AF_INET)


def check_range(first: int, count: int) -> None:
    """Raise LabError unless these ports exist. A first port of 0 stands for any."""
    if first == 0 or 1 <= first <= PORT_MAX + 1 - count:
        return
    cause = f"Ports go from 1 to {PORT_MAX}: {count} of them cannot begin at {first}."
    raise LabError(cause, f"Choose --port between 1 and {PORT_MAX + 1 - count}, or 0 for any.", USAGE)


def check_port(host: str, port: int, name: str) -> None:
    """Raise LabError if a node cannot listen on a port."""
    error = _bind_error(host, port, reuse=True)
    if error is None:
        return
    reason, remedy = error.strerror or str(error), "Choose another --port, 0 for any."
    if error.errno == errno.EADDRINUSE:
        reason = "the address is in use"
        remedy = "Stop the process that has it (with `down`, if it is a cluster of yours), or choose --port, 0 for any."
    elif error.errno == errno.EADDRNOTAVAIL or isinstance(error, socket.gaierror):
        remedy = "Name an address of this machine."
    raise LabError(f"{name} cannot listen on {host_and_port(host, port)}: {reason}.", remedy)


def _bind_error(host: str, port: int, *, reuse: bool) -> OSError | None:
    """Return the error from binding an address, if any. With `reuse`, connections in TIME_WAIT do not block it."""
    with _socket(host) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, reuse)
        try:
            reject_shared_port(host, port)
            probe.bind((host, port))
            probe.listen(1)  # Linux lets two sockets bind with SO_REUSEADDR, but only one listen
        except OSError as error:
            return error
    return None
