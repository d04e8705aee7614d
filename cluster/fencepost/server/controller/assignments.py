"""Replica sets during a reassignment (KIP-455; Kafka: `PartitionReassignmentReplicas`).

Replicas are added first and removed last. Meanwhile, `replicas` lists the target replicas followed by those being
removed. The reassignment completes when all new replicas are in the ISR; if the replica set shrinks, the remaining ones
must be in it too. A stuck reassignment therefore never shrinks the ISR.

For example, reassigning [1, 2, 3] to [4, 5, 2] gives replicas [4, 5, 2, 1, 3], adding [4, 5] and removing [1, 3]. Once
4 and 5 are in the ISR, the replicas become [4, 5, 2].
"""

from __future__ import annotations

from msgspec import Struct

from fencepost.server.controller.elections import Nodes
from fencepost.server.metadata import PartitionState


class Assignment(Struct, frozen=True):
    """A partition's replicas, including those being added and removed."""

    replicas: Nodes
    adding: Nodes = ()
    removing: Nodes = ()

    @classmethod
    def of(cls, partition: PartitionState) -> Assignment:
        return cls(partition.replicas, partition.adding_replicas, partition.removing_replicas)

    @property
    def is_reassigning(self) -> bool:
        """Whether a reassignment is in progress."""
        return bool(self.adding or self.removing)

    @property
    def target(self) -> Nodes:
        """The replicas after the reassignment completes."""
        return without(self.replicas, self.removing)

    @property
    def original(self) -> Nodes:
        """The replicas after the reassignment is cancelled."""
        return without(self.replicas, self.adding)


def start_reassignment(current: Assignment, target: Nodes, most_complete: Nodes) -> Assignment:
    """Start a reassignment to `target`, replacing any that is in progress.

    Replicas that the previous reassignment was adding, and that are not in `target`, are dropped immediately. The
    exception is if they include every replica in `most_complete` (the ISR, else the ELR, else the last leader). They
    then hold the best copy of the log, and are removed on completion.
    """
    dropped = without(current.adding, target)
    if most_complete and not without(most_complete, dropped):
        dropped = ()
    kept = without(current.replicas, dropped)
    original = without(current.original, dropped)
    removing = tuple(sorted(without(kept, target)))
    return Assignment((*target, *removing), adding=without(target, original), removing=removing)


def maybe_complete_reassignment(assignment: Assignment, isr: Nodes) -> Assignment:
    """Return the final assignment if `isr` completes the reassignment, and otherwise `assignment` itself."""
    is_shrinking = len(assignment.adding) < len(assignment.removing)
    awaited = assignment.target if is_shrinking else assignment.adding
    is_done = bool(awaited) and not without(awaited, isr)
    return Assignment(assignment.target) if is_done else assignment


def without(nodes: Nodes, others: Nodes) -> Nodes:
    """Return `nodes` minus `others`, preserving order."""
    return tuple(node for node in nodes if node not in others)
