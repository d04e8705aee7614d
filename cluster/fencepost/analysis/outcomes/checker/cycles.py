"""Finds cycles between transactions (Adya's G0 and G1c) with an iterative Tarjan's algorithm.

Kafka commits atomically but does not isolate writes, so cycles that include write order are normal. A cycle of reads
alone is not. Single sends and polls cannot form a cycle, and are bridged in the graph.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import pairwise

from fencepost.analysis.outcomes.checker.operations import FAIL, OK, HistoryOperation
from fencepost.analysis.outcomes.checker.versions import KeyVersions
from fencepost.analysis.outcomes.findings import Finding, Findings

Edges = list[list[int]]
"""For each node, by its index: the nodes that must come after it."""


def cycles(versions: Mapping[str, KeyVersions], operations: list[HistoryOperation], findings: Findings) -> None:
    """Find g0, g1c and g1c-with-ww; a component counts once, by the strongest anomaly that it shows."""
    transactions = [
        operation
        for operation in operations
        if operation.outcome != FAIL and operation.sends and len(operation.sends) + len(operation.polls) > 1
    ]
    if len(transactions) < 2:
        return
    node_of = {transaction.number: node for node, transaction in enumerate(transactions)}
    last_writers = {key: _last_writers(key_versions, node_of) for key, key_versions in versions.items()}
    overwrites = _overwrite_edges(last_writers, len(transactions))
    reads, bridged = _read_edges(versions, transactions, node_of, last_writers)
    all_edges = [overwrites[node] + reads[node] + bridged[node] for node in range(len(transactions))]
    reported: set[int] = set()
    for anomaly, edges in (("g1c", reads), ("g0", overwrites), ("g1c-with-ww", all_edges)):
        for component in _components(edges):
            if reported.isdisjoint(component):
                reported.update(component)
                findings.add(_finding(anomaly, [transactions[node] for node in sorted(component)]))


def _finding(anomaly: str, members: Sequence[HistoryOperation]) -> Finding:
    """Return the finding for the transactions on a cycle. It names the first four by their first values."""
    names = [f"{member.process}'s transaction of {member.sends[0][1]}" for member in members[:4]]
    more = f" and {len(members) - 4} more" if len(members) > 4 else ""
    key, value, offset = members[0].sends[0]
    message = f"{', '.join(names)}{more} lie on a cycle"
    return Finding(anomaly, message, key, offset, value, members[0].process, members[0].ended_us)


def _overwrite_edges(last_writers: Mapping[str, list[int]], node_count: int) -> Edges:
    """Return an edge from each transaction to the next one that wrote the same key."""
    edges: Edges = [[] for _ in range(node_count)]
    for writers in last_writers.values():
        for previous, writer in pairwise(writers):
            if previous >= 0 and writer != previous:
                edges[previous].append(writer)
    return edges


def _read_edges(
    versions: Mapping[str, KeyVersions],
    transactions: list[HistoryOperation],
    node_of: Mapping[int, int],
    last_writers: Mapping[str, list[int]],
) -> tuple[Edges, Edges]:
    """Return the edges to each reader from the writers of its values, and from the last writer that it read past."""
    reads: Edges = [[] for _ in transactions]
    bridged: Edges = [[] for _ in transactions]
    for reader, transaction in enumerate(transactions):
        if transaction.outcome != OK:
            continue
        for key, records in transaction.polls:
            if not records:
                continue
            senders, indexes = versions[key].senders, versions[key].indexes
            # Add an edge for every value, not just the last: a path through write order would make a g1c look
            # permitted.
            writers = [node_of.get(senders[value].number, -1) for _, value in records if value in senders]
            for writer in dict.fromkeys(writers):
                if writer not in (-1, reader):
                    reads[writer].append(reader)
            last_writer = last_writers[key][indexes[max(offset for offset, _ in records)]]
            if last_writer not in (-1, reader):
                bridged[last_writer].append(reader)
    return reads, bridged


def _last_writers(key_versions: KeyVersions, node_of: Mapping[int, int]) -> list[int]:
    """Return, for every index, the last node that wrote at or below it; -1 for none."""
    writers: list[int] = []
    last = -1
    for offset in key_versions.sorted_offsets:
        sender = key_versions.senders.get(key_versions.at[offset])
        last = last if sender is None else node_of.get(sender.number, last)
        writers.append(last)
    return writers


def _components(edges: Edges) -> list[list[int]]:
    """Return the strongly connected components of two nodes or more (Tarjan 1972), in a fixed order."""
    search = _Search(edges)
    for root in range(len(edges)):
        if search.order[root] < 0:
            search.from_root(root)
    return search.found


class _Search:
    """The state of Tarjan's depth-first search.

    `order` numbers the nodes as they are entered. `_low` is the lowest such number that a node can reach on the stack.
    """

    def __init__(self, edges: Edges) -> None:
        self._edges = edges
        self.order = [-1] * len(edges)
        self._low = [0] * len(edges)
        self._on_stack = [False] * len(edges)
        self._stack: list[int] = []
        self._count = 0
        self.found: list[list[int]] = []

    def from_root(self, root: int) -> None:
        """Visit every new node that a root reaches. It keeps its own call stack, because a path can be very long."""
        self._enter(root)
        work = [(root, iter(self._edges[root]))]
        while work:
            node, successors = work[-1]
            for successor in successors:
                if self.order[successor] < 0:
                    self._enter(successor)
                    work.append((successor, iter(self._edges[successor])))
                    break
                if self._on_stack[successor]:
                    self._low[node] = min(self._low[node], self.order[successor])
            else:
                work.pop()
                if work:
                    parent = work[-1][0]
                    self._low[parent] = min(self._low[parent], self._low[node])
                if self._low[node] == self.order[node]:
                    self._leave(node)

    def _enter(self, node: int) -> None:
        self.order[node] = self._low[node] = self._count
        self._count += 1
        self._stack.append(node)
        self._on_stack[node] = True

    def _leave(self, node: int) -> None:
        """Pop the component whose first node is `node`, and keep it if it is a cycle."""
        component: list[int] = []
        while True:
            member = self._stack.pop()
            self._on_stack[member] = False
            component.append(member)
            if member == node:
                break
        if len(component) > 1:
            self.found.append(component)
