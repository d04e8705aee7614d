"""no-committed-record-lost-globally: every committed record is on the disk of some broker.

NoCommittedRecordLostGlobally of the KIP-966 specification. It is checked whenever a log shrinks. A node that is down
counts with the log that it had, until it restarts with a shorter one.
"""

from __future__ import annotations

from fencepost.analysis.causes.contract import COMMITTED_LOST
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import COMMITS
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import LogTruncated, PartitionRoleChanged, Traced


class CommittedKeptSomewhere(Invariant):
    """Look for a log that holds everything up to the true high watermark."""

    name = "no-committed-record-lost-globally"
    subject = COMMITS
    permitted_as = COMMITTED_LOST

    def __init__(self) -> None:
        super().__init__()
        self._lost: dict[tuple[str, int], int] = {}

    @property
    def handlers(self) -> Handlers:
        return dict.fromkeys((LogTruncated.kind, PartitionRoleChanged.kind), self._on_event)

    def _on_event(self, traced: Traced, event: LogTruncated | PartitionRoleChanged) -> None:
        """Check a partition whose log may have shrunk."""
        if self.model.is_ignored(traced.node, event.topic):
            return
        key = (event.topic, event.partition)
        partition = self.model.partition(*key)
        committed = partition.committed
        end = committed.end
        best = 0
        for replica in partition.replicas.values():
            kept = min(replica.log.end, end)
            different = replica.log.first_difference(committed, end)
            best = max(best, kept if different is None else different)
        if best < end and self._lost.get(key) != best:
            self._lost[key] = best
            where = TopicPartition(*key)
            message = (
                f"no broker has {where}@{best} to @{end - 1} any more, which was committed ({traced.node} lost it)"
            )
            self.violated(Violation(traced.time_us, message, where, best))
