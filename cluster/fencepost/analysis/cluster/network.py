"""Who can call whom, according to the cuts that the active faults have traced. No reader goes by a fault's verb.

one-way cut      Blocks calls in both directions, because a request needs its response.
cut with APIs    Counts only for a query that names one of those APIs.
silenced link    Is not cut, because a new connection works. Only `is_silenced` reports it.
slow, lossy      Is not cut. Neither is a link on which a fault stops only a number of messages.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from fencepost.analysis.cluster.stored_cuts import with_cuts
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.own_clients import LAB, OPERATOR
from fencepost.base.trace.cuts import EVERYONE, Cut, Names
from fencepost.base.trace.events import StepFired

_RAFT_REQUESTS = ("Deliver", "AppendEntries")
_RAFT_RESPONSES = ("Deliver", "AppendEntriesReply")
"""A leader needs these to keep its majority. `Deliver` is the stream of all Raft messages."""


def whole_cuts(fault: StepFired) -> list[Cut]:
    """Return the cuts of a fault that stop every message, whatever its API."""
    return [cut for cut in with_cuts(fault).cuts or () if not cut.apis]


class Network:
    """The links under some faults. A name that is not one of the `nodes` is a client's, and may be ANY_CLIENT."""

    def __init__(self, faults: Iterable[StepFired], nodes: Collection[str]) -> None:
        steps = list(map(with_cuts, faults))
        self.cuts = [cut for step in steps for cut in step.cuts or ()]
        self._silenced = [link for step in steps for link in step.silenced]
        self._nodes = nodes

    def blocks(self, source: str, target: str, *apis: str) -> bool:
        """Whether all messages in one direction are stopped, or those of one of some APIs."""
        return any(
            self._covers(cut, source, target) for cut in self.cuts if not cut.apis or not {*cut.apis}.isdisjoint(apis)
        )

    def can_call(self, one: str, other: str, *apis: str) -> bool:
        """Whether a request and its response pass between two nodes or clients."""
        return not (self.blocks(one, other, *apis) or self.blocks(other, one, *apis))

    def is_silenced(self, one: str, other: str) -> bool:
        """Whether the connections that were open between two nodes or clients have fallen silent."""
        return any(self._covers(link, one, other) for link in self._silenced)

    def reaches_majority(self, node: str, voters: Collection[str], absent: Collection[str] = ()) -> bool:
        """Whether a node reaches a majority of the voters, not counting the `absent` ones. A voter reaches itself."""
        reaches = self.replicates if node in voters else self.can_call
        return 2 * sum(reaches(node, voter) for voter in voters if voter not in absent) > len(voters)

    def replicates(self, leader: str, voter: str) -> bool:
        """Whether a controller, if it leads, can replicate its log to a voter."""
        return not (self.blocks(leader, voter, *_RAFT_REQUESTS) or self.blocks(voter, leader, *_RAFT_RESPONSES))

    def _covers(self, cut: Cut, source: str, target: str) -> bool:
        return source != target and self._is_in(cut.sources, cut, source) and self._is_in(cut.targets, cut, target)

    def _is_in(self, end: Names, cut: Cut, name: str) -> bool:
        if name in end:
            return True
        if name in (LAB, OPERATOR):
            return False
        is_unnamed_client = name not in self._nodes and name not in cut.spared
        return EVERYONE in end or (ANY_CLIENT in end and is_unnamed_client)
