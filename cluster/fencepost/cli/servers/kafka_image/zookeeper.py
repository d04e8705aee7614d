"""Finds the cluster of a broker that names ZooKeeper in place of voters.

A broker's variables do not say whether there are other brokers, but all of them register in the ZooKeeper. One founds
the metadata quorum, and the others join it. An empty broker founds a cluster only if no earlier one survives: every
registered broker has returned empty, and no node calls this one's address. The second test needs no ZooKeeper.
"""

from __future__ import annotations

import asyncio
import itertools
import socket
import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, ExitStack, suppress
from dataclasses import replace
from functools import cached_property
from typing import TypeVar

from fencepost.base.addresses import host_of, parse_bootstrap_server
from fencepost.base.config.presets import REPLICATION_FACTORS
from fencepost.base.ids import NodeId
from fencepost.cli.servers.hosts import addresses_of, is_loopback
from fencepost.cli.servers.kafka_image.listeners import RpcAddress
from fencepost.cli.servers.kafka_image.settings import ZOOKEEPER, Settings, comma_separated
from fencepost.cli.servers.kafka_image.storage import START_EMPTY, Membership
from fencepost.cli.servers.kafka_image.zookeeper_client import Session
from fencepost.cli.servers.kafka_image.zookeeper_registry import Registration, Registry, Roster, legacy_origin
from fencepost.cli.show import say
from fencepost.lab.errors import LabError
from fencepost.server.node.config import Voter

FIRST_GENERATED_ID = NodeId(1001)

_PORT = 2181
_EMBEDDED_IDS = ("1", "-1")  # that of Testcontainers, or none
_CONNECT_S = 18.0  # Kafka's default
_RESOLVE_S = 2.0
_PROBE_S = 1.0
_POLL_S = 0.5
_LISTEN_S = 2.5
"""Nodes reconnect to a peer about once a second."""
_SETTLE_S = 20.0
"""How long brokers that start together may take to register."""
_UNHEALTHY_S = 8.0
"""Brokers that start together have found each other by then, and so are healthy only once they serve."""
_WAITING = (
    "Waiting for the brokers that have the cluster's metadata: {}. This one is empty. It passes health checks, but "
    "serves nothing. If the others wait for a check that needs more, use `condition: service_started` between brokers "
    "in Compose. If one is gone for good, start an empty broker with its ID. To start a cluster without topics, delete "
    "ZooKeeper's data, or end the ZooKeeper address of all brokers with a new path such as /new."
)
_REPLICA_COUNTS = (
    "default.replication.factor",
    "min.insync.replicas",
    "transaction.state.log.min.isr",
    *REPLICATION_FACTORS.values(),
)

_Result = TypeVar("_Result")
WhileWaiting = Callable[[Membership], AbstractContextManager[None]]
"""Passes the health checks of a broker with this provisional membership."""


class ZooKeeper:
    """One broker's use of ZooKeeper. Each method raises LabError."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        servers, _, self._chroot = settings.take(ZOOKEEPER).strip("\"'").partition("/")
        self._servers = [_address(server) for server in comma_separated(servers)]
        counts = {name: settings.values.get(name, "") for name in _REPLICA_COUNTS}
        self._replica_counts = {name: int(count) for name, count in counts.items() if count.isdecimal()}

    def generate_id(self, advertised: str) -> NodeId:
        """Return the ID that a broker with these listeners has had, or else reserve the next one."""

        def reserve(registry: Registry) -> NodeId:
            roster = registry.read()
            # A broker of a cluster that was replaced gets a higher ID, or it would not count as a successor.
            brokers, replaced_origins = roster.brokers, registry.replaced_origins(roster)
            for broker in brokers.values():
                if broker.advertised == advertised and broker.origin not in replaced_origins:
                    return broker.address.node_id
            running = {broker.address.node_id for broker in brokers.values() if _is_running(broker)}
            free = (NodeId(number) for number in itertools.count(FIRST_GENERATED_ID) if number not in running)
            reservations = (Registration(Voter(node_id, "", 0), "none", advertised=advertised) for node_id in free)
            return next(filter(registry.add, reservations)).address.node_id

        return (self._request(reserve) if self._responds else None) or FIRST_GENERATED_ID

    def resume(self, own: Registration, previous: Membership) -> Membership:
        """Register a broker that has data. It needs no ZooKeeper unless the addresses of the others have changed."""
        own = replace(own, origin=previous.origin or legacy_origin(previous.voters[0]))
        # An empty peer that looks embedded does not wait. It would take over ZooKeeper unless this broker runs by then.
        may_have_embedded_peer = self._is_local_and_unreplicated() and not self._is_embedded()
        if may_have_embedded_peer or self._responds:
            self.refresh(own)
        return _membership(own, previous.voters)

    def refresh(self, own: Registration) -> Roster | None:
        """Register a member of a cluster. Return None if ZooKeeper does not respond."""
        while (roster := self._register(own)) is not None and roster.origin != own.origin:
            if other := next(filter(_is_running, roster.members), None):
                cause = (
                    f"The broker {other.address} uses the same ZooKeeper, but is the controller of a separate cluster."
                )
                remedy = "Stop the brokers of one cluster, delete their data, and start them after the others."
                raise LabError(cause, remedy)
            if self._claim(roster, own) is None:
                return None
        return roster

    def join(self, own: Registration, rpc: RpcAddress, key: str, while_waiting: WhileWaiting) -> Membership:
        """Let an empty broker join the cluster, or found one. Its cluster ID is empty if nothing determines it."""
        from fencepost.cli.servers.kafka_image.survivors import is_called_by_nodes

        founded = replace(own, cluster_id=own.cluster_id or own.origin)
        if not self._responds:
            self._require_single_broker()
            if not self._is_embedded() and asyncio.run(is_called_by_nodes(rpc, key, _LISTEN_S)):
                cause = "This broker is empty, and cannot rejoin its running cluster without ZooKeeper."
                raise LabError(cause, "Start ZooKeeper, and then this broker.")
            return _membership(founded, ())
        start_s = last_absence_s = time.monotonic()
        is_uncalled, reported = False, ""
        with ExitStack() as waiting:
            while True:
                waited_s = time.monotonic() - start_s
                roster = self._register(founded)
                members = roster.members if roster else []
                running = [member for member in members if _is_running(member)]
                if roster and roster.origin == own.origin:
                    return _membership(founded, ())
                if roster and _can_elect(running, members):
                    if self._register(founded) != roster:
                        continue  # an open port may be that of a member that has just returned empty
                    own = replace(own, origin=roster.origin, cluster_id=own.cluster_id or running[0].cluster_id)
                    self._register(own)
                    return _membership(own, [member.address for member in members])
                is_replaced = roster is not None and not running and _have_returned_empty(own, roster)
                if roster and is_replaced and (not members or waited_s > _SETTLE_S):
                    if is_uncalled and self._claim(roster, own):
                        return _membership(founded, ())
                    if not is_uncalled and (is_uncalled := not asyncio.run(is_called_by_nodes(rpc, key, _LISTEN_S))):
                        continue  # a survivor may have registered meanwhile
                if absent := ", ".join(str(member.address) for member in members if member not in running):
                    last_absence_s = time.monotonic()
                elif time.monotonic() - last_absence_s > _SETTLE_S:
                    raise _cannot_rejoin(has_zookeeper=roster is not None)
                if absent and absent != reported and not is_replaced and time.monotonic() - start_s > _UNHEALTHY_S:
                    say(_WAITING.format(absent))
                    if not reported:
                        cluster_id = own.cluster_id or members[0].cluster_id or own.origin
                        waiting.enter_context(while_waiting(_membership(replace(own, cluster_id=cluster_id), ())))
                    reported = absent
                time.sleep(_POLL_S)

    @cached_property
    def _responds(self) -> bool:
        """Wait for a ZooKeeper that is starting. A service that was removed has no address."""
        start_s = time.monotonic()
        while True:
            waited_s = time.monotonic() - start_s
            # Only one look-up in each round, because one that fails can take ten seconds.
            addresses = [address for host, _ in self._servers for address in addresses_of(host)]
            if addresses and self._request(Registry.read) is not None:
                return True
            if (addresses and self._is_embedded()) or waited_s > (_CONNECT_S if addresses else _RESOLVE_S):
                say("Warning: ZooKeeper does not respond, so this broker cannot look for others there.")
                return False
            time.sleep(_POLL_S)

    def _is_embedded(self) -> bool:
        """Whether this is a single broker whose own container was meant to run ZooKeeper, as with Testcontainers.

        The first of several brokers can look the same. The others wait for ZooKeeper, and find it there.
        """
        has_embedded_id = self._settings.take("node.id", "broker.id", default="-1") in _EMBEDDED_IDS
        return has_embedded_id and self._is_local_and_unreplicated()

    def _is_local_and_unreplicated(self) -> bool:
        states_one_replica = max(self._replica_counts.values(), default=0) == 1
        return states_one_replica and all(is_loopback(host) for host, _ in self._servers)

    def _require_single_broker(self) -> None:
        remedy = (
            f"give each broker its own {self._settings.source('broker.id')}, and list them all with an unused port in "
            f"{self._settings.source('controller.quorum.voters')}, such as 1@kafka1:9099,2@kafka2:9099,3@kafka3:9099"
        )
        for name, count in self._replica_counts.items():
            if count > 1:
                problem = f"needs {count} brokers, which cannot find each other because ZooKeeper does not respond"
                raise self._settings.error(name, problem, f"Start ZooKeeper, or {remedy}.")
        say(f"If there are several brokers, start ZooKeeper first, or {remedy}.")

    def _register(self, own: Registration) -> Roster | None:
        def register(registry: Registry) -> Roster:
            roster = registry.read()
            stored = roster.brokers.get(own.address.node_id)
            if stored == own:
                return roster
            if (
                stored
                and stored.address != own.address
                and not roster.is_reused(stored.address)
                and _is_running(stored)
            ):
                remedy = f"Give each broker its own {self._settings.source('broker.id')}."
                raise LabError(f"The running broker {stored.address} has the same ID as this one.", remedy)
            registry.put(own)
            return registry.read()

        return self._request(register)

    def _claim(self, roster: Roster, own: Registration) -> bool | None:
        return self._request(lambda registry: registry.claim(roster, own.origin))

    def _request(self, operation: Callable[[Registry], _Result]) -> _Result | None:
        """Return None if no server responds."""
        for server in self._servers:
            with suppress(OSError, UnicodeError), Session.open(server) as session:
                return operation(Registry(session, self._chroot))
        return None


def _have_returned_empty(own: Registration, roster: Roster) -> bool:
    """Whether every member of the last cluster has returned empty."""
    if not roster.members:
        return not roster.is_legacy or roster.origin == legacy_origin(own.address)
    # Brokers that state no ID return with new ones if their addresses have changed.
    last_id = max(member.address.node_id for member in roster.members)
    successors = [broker for node_id, broker in roster.brokers.items() if node_id > last_id and broker.advertised]
    has_generated_ids = all(member.advertised for member in roster.members)
    return has_generated_ids and len(successors) >= len(roster.members)


def _can_elect(running: Sequence[Registration], members: Sequence[Registration]) -> bool:
    """Whether a majority runs, or else all that have data. They restart the quorum once the empty ones have joined."""
    if running == members:
        return any(member.voters for member in running)
    ids = {member.address.node_id for member in running}
    return any(2 * len(ids.intersection(member.voters)) > len(member.voters) for member in running)


def _is_running(broker: Registration) -> bool:
    if broker.address.rpc_port:  # a reservation has no address
        with suppress(OSError), socket.create_connection((broker.address.host, broker.address.rpc_port), _PROBE_S):
            return True
    return False


def _membership(own: Registration, others: Sequence[Voter]) -> Membership:
    addresses = {voter.node_id: voter for voter in (*others, own.address)}
    voters = tuple(addresses[node_id] for node_id in sorted(addresses))
    return Membership(own.cluster_id, own.address.node_id, voters, own.origin, own.advertised)


def _cannot_rejoin(*, has_zookeeper: bool) -> LabError:
    if not has_zookeeper:
        cause = "This broker is empty, and cannot rejoin its cluster without ZooKeeper."
        return LabError(cause, "Start ZooKeeper, and then this broker.")
    cause = "This broker is empty, and no broker in ZooKeeper has the cluster's metadata."
    remedy = "Restore its volume, or start a broker that has kept its own. If there is none, start all brokers empty"
    return LabError(cause, f"{remedy}: {START_EMPTY}.")


def _address(server: str) -> tuple[str, int]:
    try:
        return parse_bootstrap_server(server)
    except ValueError:
        return host_of(server), _PORT
