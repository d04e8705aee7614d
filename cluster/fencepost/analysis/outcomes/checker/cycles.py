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
from fencepost.analysis.wording import first_few_text

Edges = list[list[int]]
"""For each node, by its index: the nodes that must come after it."""

_NO_NODE = -1
"""Stands for a writer that is not one of the transactions in the graph."""


def cycles(versions: Mapping[str, KeyVersions], operations: list[HistoryOperation], findings: Findings) -> None:
    """Add a finding for each set of transactions that depend on each other in a cycle.

    The cycle consists of reads (g1c), of write order (g0), or of both (g1c-with-ww). A transaction is reported once,
    for the first of these that it is part of.
    """
    # Only an operation that sends, and also sends or polls something else, can be part of a cycle.
    transactions = [
        operation
        for operation in operations
        if operation.outcome != FAIL and operation.sends and len(operation.sends) + len(operation.polls) > 1
    ]
    if len(transactions) < 2:
        return
    node_of = {transaction.number: node for node, transaction in enumerate(transactions)}
    last_writers = {
        partition: _last_writers(partition_versions, node_of) for partition, partition_versions in versions.items()
    }
    overwrites = _overwrite_edges(last_writers, len(transactions))
    # A bridged edge leads to a reader from the last transaction that wrote at or below the highest offset it read.
    reads, bridged = _read_edges(versions, transactions, node_of, last_writers)
    all_edges = [overwrites[node] + reads[node] + bridged[node] for node in range(len(transactions))]
    reported: set[int] = set()
    for anomaly, edges in (("g1c", reads), ("g0", overwrites), ("g1c-with-ww", all_edges)):
        for component in _components(edges):
            if reported.isdisjoint(component):
                reported.update(component)
                findings.add(_finding(anomaly, [transactions[node] for node in sorted(component)]))


def _finding(anomaly: str, transactions: Sequence[HistoryOperation]) -> Finding:
    """Return the finding for the transactions on a cycle. It names the first four by their first values."""
    names = [f"{transaction.process}'s transaction of {transaction.sends[0][1]}" for transaction in transactions]
    partition, value, offset = transactions[0].sends[0]
    message = f"{first_few_text(names, 4)} lie on a cycle"
    return Finding(anomaly, message, partition, offset, value, transactions[0].process, transactions[0].ended_us)


def _overwrite_edges(last_writers: Mapping[str, list[int]], node_count: int) -> Edges:
    """Return an edge from each transaction to the next one that wrote the same partition.

    For each offset of each partition, `last_writers` has the last transaction that wrote at or below it, or `_NO_NODE`
    if none did.
    """
    edges: Edges = [[] for _ in range(node_count)]
    for writers in last_writers.values():
        for previous, writer in pairwise(writers):
            if previous not in (_NO_NODE, writer):
                edges[previous].append(writer)
    return edges


def _read_edges(
    versions: Mapping[str, KeyVersions],
    transactions: list[HistoryOperation],
    node_of: Mapping[int, int],
    last_writers: Mapping[str, list[int]],
) -> tuple[Edges, Edges]:
    """Return the edges to each reader from the writers of its values, and from the last writer that it read past.

    The second kind bridges single sends, which are not in the graph: a reader of one also comes after the last
    transaction that wrote before it.
    """
    reads: Edges = [[] for _ in transactions]
    bridged: Edges = [[] for _ in transactions]
    for reader, transaction in enumerate(transactions):
        if transaction.outcome != OK:
            continue
        for partition, records in transaction.polls:
            if not records:
                continue
            senders, rank_of_offset = versions[partition].senders, versions[partition].rank_of_offset
            # Add an edge for every value, not just the last. Otherwise a cycle of reads alone (g1c), which Kafka
            # forbids, might show only as one that includes write order, which it permits.
            writers = [node_of.get(senders[value].number, _NO_NODE) for _, value in records if value in senders]
            for writer in dict.fromkeys(writers):
                if writer not in (_NO_NODE, reader):
                    reads[writer].append(reader)
            last_writer = last_writers[partition][rank_of_offset[max(offset for offset, _ in records)]]
            if last_writer not in (_NO_NODE, reader):
                bridged[last_writer].append(reader)
    return reads, bridged


def _last_writers(partition_versions: KeyVersions, node_of: Mapping[int, int]) -> list[int]:
    """Return, for each seen offset in order, the last transaction that wrote at or below it, or `_NO_NODE`.

    `node_of` maps the number of a transaction's operation to its node in the graph.
    """
    writers: list[int] = []
    last = _NO_NODE
    for offset in partition_versions.sorted_offsets:
        sender = partition_versions.senders.get(partition_versions.value_at[offset])
        last = last if sender is None else node_of.get(sender.number, last)
        writers.append(last)
    return writers


def _components(edges: Edges) -> list[list[int]]:
    """Return the strongly connected components of two nodes or more (Tarjan 1972), in a fixed order."""
    search = _Search(edges)
    for root in range(len(edges)):
        if search.order[root] < 0:  # not visited yet
            search.from_root(root)
    return search.found


class _Search:
    """The state of Tarjan's depth-first search.

    `order` numbers the nodes as they are entered. `_low` is the lowest such number that a node can reach on the stack.
    """

    def __init__(self, edges: Edges) -> None:
        """Begin Tarjan's search for the strongly connected components of a graph."""
        self._edges = edges
        self.order = [-1] * len(edges)
        """For each node, how many were entered before it, or -1 if it has not been visited."""
        self._low = [0] * len(edges)
        """For each node, the lowest `order` of a node on the stack that it is known to reach."""
        self._on_stack = [False] * len(edges)
        self._stack: list[int] = []
        """The visited nodes whose component is not complete yet."""
        self._entered_count = 0
        self.found: list[list[int]] = []
        """The components with more than one node, each of which has a cycle."""

    def from_root(self, root: int) -> None:
        """Visit every new node that a root reaches. It keeps its own call stack, because a path can be very long."""
        self._enter(root)
        work = [(root, iter(self._edges[root]))]
        while work:
            node, successors = work[-1]
            for successor in successors:
                if self.order[successor] < 0:  # not visited yet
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
                # A node that reaches no earlier one on the stack is the first of its component.
                if self._low[node] == self.order[node]:
                    self._leave(node)

    def _enter(self, node: int) -> None:
        """Give a new node the next number in the order of the search, and push it on the stack."""
        self.order[node] = self._low[node] = self._entered_count
        self._entered_count += 1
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
