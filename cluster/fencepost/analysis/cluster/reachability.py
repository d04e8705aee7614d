"""Which nodes the active network faults cut off from all their peers, or from all clients."""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.own_clients import RESERVED_NAMES
from fencepost.base.trace.cuts import EVERYONE


class Reachability:
    """The state of the network at one time. ANY_CLIENT stands for the clients that no fault names."""

    def __init__(self, view: ClusterView) -> None:
        self.network = view.network()
        self._view = view
        self._listed = {name for cut in self.network.cuts for name in (*cut.sources, *cut.targets)}
        self._listed -= {ANY_CLIENT, EVERYONE}
        self._named = self._listed.union(*(cut.spared for cut in self.network.cuts))
        self.clients: set[str] = set()
        """The declared and the connected clients, and all that cuts list. Empty if nothing is cut."""
        self.isolated: set[str] = set()
        """The nodes that reach no other node and no client."""
        self.without_clients: set[str] = set()
        """The brokers that no client reaches."""
        if not self.network.cuts:
            return
        nodes = view.node_names()
        controllers = {*view.controllers}.difference(view.brokers)
        brokers = nodes - controllers
        self.clients = self._clients() - nodes
        # A client that reaches no broker is at fault itself, and says nothing about any of them.
        # Without another client, the question is what a new one would reach.
        connected = {client for client in self.clients if not self._reaches_none(client, brokers)} or {ANY_CLIENT}
        self.without_clients = {name for name in view.brokers if self._reaches_none(name, connected)}
        self.isolated = {name for name in nodes if self._reaches_none(name, nodes | connected)}
        # Clients do not connect to controllers, so it is of no use to a controller that it reaches them.
        are_peers_at_fault = all(nodes - {name} <= self.isolated for name in controllers)
        if not are_peers_at_fault:
            self.isolated |= {name for name in controllers if self._reaches_none(name, nodes)}

    def answers_in_vain(self, broker: str, client_id: str) -> bool:
        """Whether a broker without clients cannot answer a client ID, whose requests a one-way cut lets through."""
        return broker in self.without_clients and self._reaches_none(broker, self._names_of(client_id))

    def _reaches_none(self, party: str, others: Iterable[str]) -> bool:
        return not any(self.network.can_call(party, other) for other in others if other != party)

    def _clients(self) -> set[str]:
        view = self._view
        clients = {*view.clients, *self._listed}
        for client in view.observed.values():
            if client.connections and client.name not in RESERVED_NAMES and client.name not in view.declared:
                clients |= self._names_of(client.name)
        return clients.difference(RESERVED_NAMES)

    def _names_of(self, client_id: str) -> set[str]:
        """Return the names under which the faults place a client ID."""
        observed = self._view.observed.get(client_id)
        return self._named.intersection((client_id, *(observed.owners if observed else ()))) or {ANY_CLIENT}
