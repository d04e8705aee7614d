"""no-committed-record-lost-globally: every committed record is on the disk of some broker.

NoCommittedRecordLostGlobally of the KIP-966 specification. It is checked whenever a log shrinks. A node that is down
counts with the log that it had, until it restarts with a shorter one.
"""

from __future__ import annotations

from fencepost.analysis.causes.contract import COMMITTED_LOST
from fencepost.analysis.cluster.incarnations import PartitionIdentity
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import COMMITS
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import LogTruncated, PartitionRoleChanged, Traced


class CommittedKeptSomewhere(Invariant):
    """Look for a log that holds everything up to the true high watermark."""

    name = "no-committed-record-lost-globally"
    subject = COMMITS
    event_kinds = (LogTruncated, PartitionRoleChanged)
    permitted_as = COMMITTED_LOST

    def __init__(self) -> None:
        super().__init__()
        self._reported_offsets: dict[PartitionIdentity, int] = {}

    def _on_event(self, traced: Traced, event: LogTruncated | PartitionRoleChanged) -> None:
        """Report a partition in which no replica's log has all committed records, after one may have shrunk."""
        key = (event.topic, event.partition)
        partition = self.model.partition(*key)
        committed = partition.committed
        end = committed.end
        kept_end = 0  # the end of the longest prefix of the committed records that any replica has
        for replica in partition.replicas.values():
            kept_end = max(kept_end, replica.log.matching_end(committed, end))
        identity = self.model.incarnations.partition_of(traced)
        if kept_end < end and self._reported_offsets.get(identity) != kept_end:
            self._reported_offsets[identity] = kept_end
            where = TopicPartition(*key)
            records = f"{where}@{kept_end} to @{end - 1}"
            message = f"no broker has {records} any more, which was committed ({traced.node} lost it)"
            self.violated(Violation(traced.time_us, message, where, kept_end))
