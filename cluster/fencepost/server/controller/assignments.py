"""Replica sets during a reassignment (KIP-455; Kafka: `PartitionReassignmentReplicas`).

Replicas are added first and removed last. Meanwhile, `replicas` lists the target replicas followed by those being
removed. The reassignment completes when all target replicas are in the ISR, so a stuck one never shrinks the ISR.

For example, reassigning [1, 2, 3] to [4, 5, 2] gives replicas [4, 5, 2, 1, 3], adding [4, 5] and removing [1, 3]. Once
4, 5 and 2 are in the ISR, the replicas become [4, 5, 2].

From Kafka 4.3 on, it waits only for the added replicas, 4 and 5, unless it lowers the replication factor.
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


def start_reassignment(current: Assignment, target: Nodes) -> Assignment:
    """Start a reassignment to `target`, replacing any that is in progress.

    As in Kafka, all current replicas count as the starting point, including those that are still being added. A list
    of added or removed replicas that would be empty keeps its previous value.
    """
    removing = tuple(sorted(without(current.replicas, target)))
    adding = tuple(sorted(without(target, current.replicas)))
    return Assignment((*target, *removing), adding=adding or current.adding, removing=removing or current.removing)


def maybe_complete_reassignment(assignment: Assignment, isr: Nodes, *, waits_for_kept: bool = True) -> Assignment:
    """Return the final assignment if `isr` completes the reassignment, and otherwise `assignment` itself."""
    if not assignment.is_reassigning:
        return assignment
    in_sync = without(isr, assignment.removing)
    is_shrinking = len(assignment.adding) < len(assignment.removing)
    awaited = assignment.target if waits_for_kept else assignment.adding + (assignment.target if is_shrinking else ())
    has_replica_left = bool(in_sync) or not assignment.removing
    is_done = bool(assignment.target) and has_replica_left and not without(awaited, in_sync)
    return Assignment(assignment.target) if is_done else assignment


def without(nodes: Nodes, others: Nodes) -> Nodes:
    """Return `nodes` minus `others`, preserving order."""
    return tuple(node for node in nodes if node not in others)
