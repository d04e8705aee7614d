"""Which nodes the active network faults cut off, however those faults are written."""

from __future__ import annotations

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.faults import are_separated, sides_of
from fencepost.base.own_clients import RESERVED_NAMES

_SEPARATING_VERBS = ("isolate", "disconnect", "partition")


class Reachability:
    """The state of the network at one time."""

    def __init__(self, view: ClusterView) -> None:
        self._faults = [step for step in view.active_steps.values() if step.action in _SEPARATING_VERBS]
        self._placed = {
            name for fault in self._faults for side in sides_of(fault) or [[*fault.targets]] for name in side
        }
        self.isolated: set[str] = set()
        """The nodes that reach no other node and no client."""
        self.without_clients: set[str] = set()
        """The brokers that no client reaches."""
        if not self._faults:
            return
        nodes, clients = {*view.nodes, *view.brokers, *view.controllers}, self._clients(view)
        self.isolated = {name for name in nodes & self._placed if self._reaches_none(name, nodes | clients)}
        # A client that reaches no node is at fault itself, and says nothing about any broker.
        connected = {client for client in clients if not self._reaches_none(client, nodes)}
        if connected:
            self.without_clients = {name for name in view.brokers if self._reaches_none(name, connected)}
        else:
            self.without_clients = self._split_off(view)

    def are_separated(self, party: str, other: str) -> bool:
        """Whether all requests between two nodes or clients are blocked."""
        return bool(self._faults) and are_separated(self._faults, party, other)

    def _reaches_none(self, party: str, others: set[str]) -> bool:
        return all(self.are_separated(party, other) for other in others - {party})

    def _clients(self, view: ClusterView) -> set[str]:
        """Return the declared and the connected clients, by the names under which faults place them."""
        clients = {*view.clients, *self._placed}
        for client in view.observed.values():
            if client.connections and client.name not in RESERVED_NAMES and client.name not in view.declared:
                clients |= self._placed.intersection((client.name, *client.owners)) or {client.name}
        return clients.difference(view.nodes, view.brokers, view.controllers, RESERVED_NAMES)

    def _split_off(self, view: ClusterView) -> set[str]:
        """Return the brokers that cannot reach a majority of the voters, unless none can.

        Without any client, the cluster is the side with that majority, which is about to fence the other brokers.
        """
        voters = view.voters()
        split_off = {
            name for name in view.brokers if 2 * sum(self.are_separated(name, voter) for voter in voters) >= len(voters)
        }
        return set() if len(split_off) == len(view.brokers) else split_off
