"""Which nodes the active network faults cut off, however those faults are written."""

from __future__ import annotations

from itertools import permutations

from msgspec.structs import replace

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.faults import are_separated, sides_of
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.own_clients import RESERVED_NAMES
from fencepost.base.trace.events import StepFired

_SEPARATING_VERBS = ("isolate", "disconnect", "partition")


class Reachability:
    """The state of the network at one time. ANY_CLIENT stands for the clients that no fault names."""

    def __init__(self, view: ClusterView) -> None:
        self._faults = [step for step in view.active_steps.values() if step.action in _SEPARATING_VERBS]
        self._links = [step for step in view.active_steps.values() if step.blocks_link]
        """The blocked links. They count only between a client and a broker."""
        self._view = view
        self._named = {name for fault in (*self._faults, *self._links) for name in _named_by(fault)}
        self.isolated: set[str] = set()
        """The nodes that reach no other node and no client."""
        self.without_clients: set[str] = set()
        """The brokers that no client reaches."""
        if not self._faults and not self._links:
            return
        nodes = {*view.nodes, *view.brokers, *view.controllers}
        clients = self._clients() - nodes
        self._faults = [_with_unnamed(fault, {*clients, ANY_CLIENT}) for fault in self._faults]
        self._links = [_with_unnamed(link, {*clients, ANY_CLIENT}) for link in self._links]
        # A client that reaches no node is at fault itself, and says nothing about any broker.
        # Without another client, the question is what a new one would reach.
        connected = {client for client in clients if not self._is_cut_off(client, nodes)} or {ANY_CLIENT}
        self.isolated = {name for name in nodes & self._named if self._reaches_none(name, nodes | connected)}
        if not all(self._reaches_none(client, nodes) for client in connected):
            self.without_clients = {name for name in view.brokers if self._serves_none(name, connected)}

    def are_separated(self, party: str, other: str) -> bool:
        """Whether all requests between two nodes or clients are blocked."""
        return bool(self._faults) and are_separated(self._faults, party, other)

    def answers_in_vain(self, broker: str, client_id: str) -> bool:
        """Whether a broker without clients cannot answer a client ID, whose requests a one-way split lets through."""
        return broker in self.without_clients and self._serves_none(broker, self._names_of(client_id))

    def _reaches_none(self, party: str, others: set[str]) -> bool:
        return all(self.are_separated(party, other) for other in others - {party})

    def _is_cut_off(self, client: str, nodes: set[str]) -> bool:
        """Whether a client is separated from all nodes, or its links to all brokers are blocked."""
        has_no_link = bool(self._links) and all(self._is_blocked(client, broker) for broker in self._view.brokers)
        return has_no_link or self._reaches_none(client, nodes)

    def _serves_none(self, broker: str, clients: set[str]) -> bool:
        return all(self.are_separated(broker, client) or self._is_blocked(client, broker) for client in clients)

    def _is_blocked(self, client: str, broker: str) -> bool:
        """Either direction counts, because a request needs its response."""
        ends = (pair for link in self._links for pair in permutations(sides_of(link), 2))
        return any(client in one and broker in other for one, other in ends)

    def _clients(self) -> set[str]:
        """Return the declared and the connected clients, and all that faults name, as the faults know them."""
        view = self._view
        clients = {*view.clients, *self._named}
        for client in view.observed.values():
            if client.connections and client.name not in RESERVED_NAMES and client.name not in view.declared:
                clients |= self._names_of(client.name)
        return clients.difference(RESERVED_NAMES)

    def _names_of(self, client_id: str) -> set[str]:
        """Return the names under which the faults place a client ID."""
        observed = self._view.observed.get(client_id)
        return self._named.intersection((client_id, *(observed.owners if observed else ()))) or {ANY_CLIENT}


def _named_by(fault: StepFired) -> set[str]:
    """Return the nodes and clients that a fault places on a side, or spares."""
    return {name for side in sides_of(fault) or [[*fault.targets]] for name in side if name}.union(fault.spared)


def _with_unnamed(fault: StepFired, clients: set[str]) -> StepFired:
    """Return a fault whose open sides list those of some clients that it does not name."""
    if not fault.open_sides:
        return fault
    unnamed = sorted(clients - _named_by(fault))
    if not fault.sides:
        return replace(fault, targets=(*fault.targets, *unnamed))
    sides = (
        ",".join((side, *unnamed)) if index in fault.open_sides else side for index, side in enumerate(fault.sides)
    )
    return replace(fault, sides=tuple(sides))
