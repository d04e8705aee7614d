"""What brokers store in ZooKeeper to find each other. They write it again if ZooKeeper loses it.

    /fencepost-cluster/broker-ID   One broker's `Registration`.
    /fencepost-cluster/origin-N    The one with the highest N names the current cluster. Only one broker can create it.
    /fencepost-controller          The only controller of a cluster that release 0.8.0 formed.

An *origin* identifies one history of the metadata. A cluster ID cannot, because a user may state the same one again.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from urllib.parse import quote

import msgspec

from fencepost.base.ids import NodeId
from fencepost.cli.servers.kafka_image.zookeeper_client import Session
from fencepost.cli.servers.node import parse_voter
from fencepost.lab.errors import LabError
from fencepost.server.node.config import Voter


@dataclass(frozen=True, slots=True)
class Registration:
    """An empty broker has an origin of its own until it joins a cluster. `voters` are those in its log."""

    address: Voter
    origin: str
    cluster_id: str = ""
    voters: tuple[int, ...] = ()
    advertised: str = ""
    """The listeners of a broker that states no ID, by which it gets the same one after losing its disk."""


@dataclass(frozen=True, slots=True)
class Roster:
    """All registrations, and the current cluster's origin, which is that of the znode numbered `generation`."""

    brokers: Mapping[int, Registration]
    origin: str
    generation: int

    @property
    def is_legacy(self) -> bool:
        """Whether release 0.8.0 formed the cluster. Its brokers do not register, and call only their controller."""
        return self.generation == 0 and bool(self.origin)

    def is_reused(self, address: Voter) -> bool:
        """Whether a broker with another ID has registered this host and port."""
        others = (broker.address for node_id, broker in self.brokers.items() if node_id != address.node_id)
        return any((other.host, other.rpc_port) == (address.host, address.rpc_port) for other in others)

    @property
    def members(self) -> list[Registration]:
        """The brokers that had data of the current cluster when they last ran."""
        return [broker for broker in self.brokers.values() if broker.origin == self.origin]


def legacy_origin(controller: Voter) -> str:
    """Return the origin of a cluster that release 0.8.0 formed."""
    return f"controller-{controller.node_id}"


class Registry:
    """The znodes of one chroot. Each method raises OSError."""

    def __init__(self, session: Session, chroot: str) -> None:
        self._session = session
        suffix = f"-{quote(chroot, safe='')}".removesuffix("-")
        self._folder = f"/fencepost-cluster{suffix}"
        self._legacy_path = f"/fencepost-controller{suffix}"
        if session.get(self._folder) is None:
            session.create(self._folder, b"")

    def read(self) -> Roster:
        """Return what is stored. Raises LabError if a registration is damaged."""
        names = [name.partition("-") for name in self._session.children(self._folder)]
        generation = max((int(number) for kind, _, number in names if kind == "origin"), default=0)
        brokers = {int(number): self._registration(int(number)) for kind, _, number in names if kind == "broker"}
        origin = self._origin(generation)
        if not origin and (stored := self._session.get(self._legacy_path)):
            node_id, host, port = parse_voter(stored.decode())
            controller = Voter(NodeId(node_id), host, port)
            origin = legacy_origin(controller)
            brokers.setdefault(node_id, Registration(controller, origin, voters=(node_id,)))
        return Roster(brokers, origin, generation)

    def replaced_origins(self, roster: Roster) -> set[str]:
        """Return the origins of the clusters before the current one."""
        return {self._origin(generation) for generation in range(1, roster.generation)} - {roster.origin}

    def add(self, broker: Registration) -> bool:
        """Store a registration, unless its ID has one. Return whether it was stored."""
        return self._session.create(self._path(broker.address.node_id), msgspec.json.encode(broker))

    def put(self, broker: Registration) -> None:
        """Store or replace a registration."""
        if not self.add(broker):
            self._session.set(self._path(broker.address.node_id), msgspec.json.encode(broker))

    def claim(self, roster: Roster, origin: str) -> bool:
        """Make a cluster the current one. Return False if another broker has done that since `roster` was read."""
        return self._session.create(f"{self._folder}/origin-{roster.generation + 1}", origin.encode())

    def _origin(self, generation: int) -> str:
        return (self._session.get(f"{self._folder}/origin-{generation}") or b"").decode()

    def _registration(self, node_id: int) -> Registration:
        path = self._path(node_id)
        try:
            return msgspec.json.decode(self._session.get(path) or b"", type=Registration)
        except msgspec.MsgspecError as error:
            raise LabError(f"The znode {path} is damaged: {error}.", "Delete it, and start again.") from None

    def _path(self, node_id: int) -> str:
        return f"{self._folder}/broker-{node_id}"
