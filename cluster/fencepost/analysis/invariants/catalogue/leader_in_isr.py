"""leader-in-isr: a partition's leader is in its ISR.

LeaderInIsr of the specifications of Kafka's replication.
"""

from __future__ import annotations

from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import METADATA
from fencepost.base.ids import NO_NODE, TopicPartition
from fencepost.base.trace.events import PartitionMetadataApplied, Traced


class LeaderInIsr(Invariant):
    """The leader that the metadata names is in the ISR."""

    name = "leader-in-isr"
    subject = METADATA
    event_kinds = (PartitionMetadataApplied,)

    def _on_event(self, traced: Traced, event: PartitionMetadataApplied) -> None:
        """Check one version of a partition's metadata."""
        if event.leader != NO_NODE and event.leader not in event.isr:
            where = TopicPartition(event.topic, event.partition)
            leader = self.setting.names.get(event.leader, str(event.leader))
            self.violated(Violation(traced.time_us, f"{leader} leads {where} and is not in its ISR", where))
