"""reassignment-waits-for-isr: a reassignment completes only when its new replicas are in the ISR.

Completion deletes the old replicas, so an early one leaves fewer copies than the replication factor. No other invariant
notices that until further brokers fail.
"""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import Subject
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import PartitionMetadataApplied, Traced
from fencepost.base.trace.selection import select


class _Assignments:
    """The newest version of each partition's metadata that any node has applied."""

    def __init__(self) -> None:
        self._newest: dict[tuple[str, str, int], PartitionMetadataApplied] = {}

    def apply(self, version: PartitionMetadataApplied) -> list[int]:
        """Return the new replicas of the reassignment that this version completes, if any."""
        key = version.topic, version.topic_id, version.partition
        previous = self._newest.get(key)
        if previous is None or version.partition_epoch > previous.partition_epoch:
            self._newest[key] = version
        # In the versions that a snapshot skips, a replica may have joined the ISR and left it again.
        if previous is None or version.partition_epoch != previous.partition_epoch + 1 or version.is_reassigning:
            return []
        original = set(previous.replicas) - set(previous.adding_replicas)
        return [replica for replica in version.replicas if replica not in original]


def _new_replicas(evidence: Evidence) -> Iterator[tuple[int, int]]:
    assignments = _Assignments()
    for traced in select(evidence.trace, PartitionMetadataApplied):
        yield traced.time_us, len(assignments.apply(traced.event))


class ReassignmentWaitsForIsr(Invariant):
    """Check the ISR in the version of the metadata that completes a reassignment."""

    name = "reassignment-waits-for-isr"
    subject = Subject("reassigned replica", _new_replicas)
    event_kinds = (PartitionMetadataApplied,)

    def __init__(self) -> None:
        super().__init__()
        self._assignments = _Assignments()

    def _on_event(self, traced: Traced, event: PartitionMetadataApplied) -> None:
        for replica in self._assignments.apply(event):
            if replica not in event.isr:
                partition = TopicPartition(event.topic, event.partition)
                message = f"the reassignment of {partition} completed while {self.model.name(replica)} was not in sync"
                self.violated(Violation(traced.time_us, message, partition))
