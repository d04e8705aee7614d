"""isr-has-all-committed: every in-sync replica has every committed record.

StrongIsr of the 2018 specification of Kafka's replication: below a leader's high watermark, the members of the
*controller's* ISR have identical records. Running members are checked whenever the high watermark advances or the ISR
changes.

Records that the leader has deleted may differ. As in Kafka, the leader has forgotten their epochs, so it cannot tell a
follower to truncate them (`LeaderEpochFileCache.endOffsetFor`). The follower deletes them after its next fetch.
"""

from __future__ import annotations

from fencepost.analysis.causes.contract import COMMITTED_LOST
from fencepost.analysis.cluster.entities import ObservedPartition
from fencepost.analysis.cluster.handlers import Handlers, LeaderOnly
from fencepost.analysis.cluster.incarnations import PartitionIdentity
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import COMMITS
from fencepost.base.ids import partition_key
from fencepost.base.trace.events import HighWatermarkAdvanced, PartitionMetadataApplied, Traced


class IsrHasAllCommitted(Invariant):
    """Compare the logs of the newest ISR with what was committed."""

    name = "isr-has-all-committed"
    subject = COMMITS
    permitted_as = COMMITTED_LOST
    with_elr = False
    """Whether the eligible leader replicas are checked too."""

    def __init__(self) -> None:
        super().__init__()
        self._reported_offsets: dict[tuple[PartitionIdentity, str], int] = {}

    @property
    def handlers(self) -> Handlers:
        return {
            HighWatermarkAdvanced.kind: LeaderOnly(self._on_high_watermark),
            PartitionMetadataApplied.kind: self._on_metadata,
        }

    def _on_high_watermark(self, traced: Traced, event: HighWatermarkAdvanced) -> None:
        self._check(traced, self.model.partition(event.topic, event.partition))

    def _on_metadata(self, traced: Traced, event: PartitionMetadataApplied) -> None:
        """Check a partition when the first node applies its newest metadata."""
        partition = self.model.partitions.get(partition_key(event.topic, event.partition))
        if partition is not None and partition.metadata is event:
            self._check(traced, partition)

    def _check(self, traced: Traced, partition: ObservedPartition) -> None:
        """Report each running member of the ISR, or `with_elr` also of the ELR, that lacks a committed record.

        A member is reported once for each first missing offset.
        """
        key, newest = partition.key, partition.metadata
        if newest is None:
            return
        committed = partition.committed
        end = committed.end
        if end == 0:
            return
        epoch = committed.epoch_at(end - 1)
        leader = partition.members.get(newest.leader)
        if leader is not None and self.model.awaits_metadata(leader, newest):
            return
        deleted_below = 0 if leader is None else leader.log_start_offset
        for broker_id in newest.electable if self.with_elr else newest.isr:
            member = partition.members.get(broker_id)
            if member is None or (member.log.end >= end and member.log.epoch_at(end - 1) == epoch):
                continue  # it is down, or has the last committed record and therefore all before it
            missing = member.log.matching_end(committed, end, since=deleted_below)
            replica = self.model.incarnations.partition_of(traced), member.node
            if missing < end and self._reported_offsets.get(replica, -1) != missing:
                self._reported_offsets[replica] = missing
                what = "ISR" if broker_id in newest.isr else "ELR"
                message = f"{member.node} is in the {what} of {key} without @{missing}, which is committed (to {end})"
                self.violated(Violation(traced.time_us, message, key, missing))
