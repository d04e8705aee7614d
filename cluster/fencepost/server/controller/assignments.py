"""Replica sets during a reassignment (KIP-455; Kafka: `PartitionReassignmentReplicas`).

Replicas are added first and removed last. Meanwhile, `replicas` lists the target replicas followed by those being
removed. The reassignment completes when all new replicas are in the ISR; if the replica set shrinks, the remaining ones
must be in it too. A stuck reassignment therefore never shrinks the ISR.
"""

from __future__ import annotations

from msgspec import Struct

from fencepost.server.controller.elections import Nodes
from fencepost.server.metadata import PartitionState


class Assignment(Struct, frozen=True):
    """A partition's replicas, and which of them come and go."""

    replicas: Nodes
    adding: Nodes = ()
    removing: Nodes = ()

    @classmethod
    def of(cls, partition: PartitionState) -> Assignment:
        """Return what the metadata says."""
        return cls(partition.replicas, partition.adding_replicas, partition.removing_replicas)

    @property
    def is_moving(self) -> bool:
        """Whether a reassignment is under way."""
        return bool(self.adding or self.removing)

    @property
    def target(self) -> Nodes:
        """Who will be left when the move is done."""
        return without(self.replicas, self.removing)

    @property
    def original(self) -> Nodes:
        """Who will be left when the move is taken back."""
        return without(self.replicas, self.adding)


def toward(current: Assignment, target: Nodes, knowing: Nodes) -> Assignment:
    """Return the beginning of a move to `target`, which may take the place of another move.

    Replicas that the earlier move was adding and that nobody wants any more are dropped at once, unless all who know
    most (`knowing`: the ISR, else the ELR, else the last leader) are among them: then they go when the move is done.
    """
    dropped = without(current.adding, target)
    if knowing and not without(knowing, dropped):
        dropped = ()
    kept = without(current.replicas, dropped)
    original = without(current.original, dropped)
    removing = tuple(sorted(without(kept, target)))
    return Assignment((*target, *removing), adding=without(target, original), removing=removing)


def settled(assignment: Assignment, isr: Nodes) -> Assignment:
    """Return the assignment after the move when this ISR ends it, else the assignment as it is."""
    is_shrinking = len(assignment.adding) < len(assignment.removing)
    awaited = assignment.target if is_shrinking else assignment.adding
    is_done = bool(awaited) and not without(awaited, isr)
    return Assignment(assignment.target) if is_done else assignment


def without(nodes: Nodes, others: Nodes) -> Nodes:
    """Return those of `nodes` that are not among the others, in their order."""
    return tuple(node for node in nodes if node not in others)
