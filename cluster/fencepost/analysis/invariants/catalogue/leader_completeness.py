"""leader-completeness: a new leader has every committed record.

LeaderCompleteness of the TLA+ specifications of KIP-966 and of Kafka's replication. It is checked against the true high
watermark when a replica becomes leader. A leader in an epoch that is already stale is not checked, because it cannot
commit anything.
"""

from __future__ import annotations

from fencepost.analysis.causes.contract import COMMITTED_LOST
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import LEADERS
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import PartitionRoleChanged, Traced


class LeaderCompleteness(Invariant):
    """Compare a new leader's log with what was committed."""

    name = "leader-completeness"
    subject = LEADERS
    event_kinds = (PartitionRoleChanged,)
    permitted_as = COMMITTED_LOST

    def _on_event(self, traced: Traced, event: PartitionRoleChanged) -> None:
        """Report a new leader whose log lacks a committed record, or has another one at its offset.

        A leader whose epoch is already stale is exempt, because it cannot commit.
        """
        if event.role != "leader":
            return
        partition = self.model.partition(event.topic, event.partition)
        if partition.metadata is not None and partition.metadata.leader_epoch > event.leader_epoch:
            return
        committed, log = partition.committed, partition.replicas[traced.node].log
        missing = log.matching_end(committed, committed.end)
        if missing < committed.end:
            key = TopicPartition(event.topic, event.partition)
            message = (
                f"{traced.node} leads {key} in epoch {event.leader_epoch} without {committed.end - missing} committed "
                f"records from @{missing} on"
            )
            self.violated(Violation(traced.time_us, message, key, missing))
