"""one-leader-per-epoch: each leader epoch of a partition has at most one leader.

Two brokers may both act as leader at one time, under different epochs: the older is a zombie, which the epoch fences.
Two under one epoch would be split brain.

A topic that is deleted and created again begins at epoch 0 again. A node that starts is told the whole history, the
deleted topic included: metadata is told apart by how many deletions lie below it in the metadata log. Who has not heard
of a deletion yet goes on leading what was deleted, and is not judged.
"""

from __future__ import annotations

from fencepost.analysis.checks.invariant import Invariant, Violation
from fencepost.analysis.checks.subjects import LEADERS
from fencepost.base.ids import NO_NODE, TopicPartition
from fencepost.base.trace.events import BatchAppended, PartitionMetadataApplied, PartitionRoleChanged, Traced


class OneLeaderPerEpoch(Invariant):
    """Neither two nodes act as leader under one epoch, nor do two versions of metadata name different ones."""

    name = "one-leader-per-epoch"
    subject = LEADERS
    kinds = (PartitionMetadataApplied.kind, PartitionRoleChanged.kind, BatchAppended.kind)

    def __init__(self) -> None:
        super().__init__()
        self._acting: dict[tuple[str, int, int, int], str] = {}  # by topic, partition, life of the topic and epoch
        self._declared: dict[tuple[str, int, int, int], int] = {}

    def on_event(self, traced: Traced) -> None:
        """Compare a leader with the one that the epoch already has."""
        event = traced.event
        if isinstance(event, PartitionMetadataApplied):
            self._on_declared(traced, event)
        elif isinstance(event, (PartitionRoleChanged, BatchAppended)) and event.role == "leader":
            self._on_acting(traced, event)

    def _on_acting(self, traced: Traced, event: PartitionRoleChanged | BatchAppended) -> None:
        if self.model.is_ignored(traced.node, event.topic):
            return
        epoch = (event.topic, event.partition, self.model.last_life(event.topic), event.leader_epoch)
        first = self._acting.setdefault(epoch, traced.node)
        if first != traced.node:
            partition = TopicPartition(event.topic, event.partition)
            message = f"{first} and {traced.node} both led {partition} in epoch {event.leader_epoch}"
            self.violated(Violation(traced.time_us, message, partition))

    def _on_declared(self, traced: Traced, event: PartitionMetadataApplied) -> None:
        if event.leader == NO_NODE:
            return
        life = self.model.life(event.topic, event.metadata_offset)
        first = self._declared.setdefault((event.topic, event.partition, life, event.leader_epoch), event.leader)
        if first != event.leader:
            partition = TopicPartition(event.topic, event.partition)
            message = (
                f"metadata names {first} and {event.leader} as leaders of {partition} in epoch {event.leader_epoch}"
            )
            self.violated(Violation(traced.time_us, message, partition))
