"""log-start-needs-deletion: a replica's log starts no later than retention or a DeleteRecords request has moved it.

A replica that restarts with a higher log start offset has lost its first records. The other invariants take records
below a log's start for deleted, so they notice that loss only if the replica later leads.
"""

from __future__ import annotations

from collections import defaultdict

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.incarnations import PartitionIdentity
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import LEADERS
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import LogStartMoved, PartitionRoleChanged, Traced


class LogStartNeedsDeletion(Invariant):
    """Compare the start offset that a replica reports with the deletions on all replicas."""

    name = "log-start-needs-deletion"
    subject = LEADERS

    def __init__(self) -> None:
        super().__init__()
        self._deleted_below: defaultdict[PartitionIdentity, int] = defaultdict(int)
        self._known_replicas: set[tuple[PartitionIdentity, str]] = set()

    @property
    def handlers(self) -> Handlers:
        return {LogStartMoved.kind: self._on_start, PartitionRoleChanged.kind: self._on_role}

    def _on_start(self, traced: Traced, event: LogStartMoved | PartitionRoleChanged) -> None:
        partition = self.model.incarnations.partition_of(traced)
        self._deleted_below[partition] = max(self._deleted_below[partition], event.log_start_offset)

    def _on_role(self, traced: Traced, event: PartitionRoleChanged) -> None:
        """Check a replica's start offset. Its first one is accepted, because the trace can begin after a deletion."""
        partition = self.model.incarnations.partition_of(traced)
        deleted_below = self._deleted_below[partition]
        if (partition, traced.node) in self._known_replicas and event.log_start_offset > deleted_below:
            key = TopicPartition(event.topic, event.partition)
            message = (
                f"{key} starts at @{event.log_start_offset} on {traced.node}, but @{deleted_below} was not deleted"
            )
            self.violated(Violation(traced.time_us, message, key, deleted_below))
        self._known_replicas.add((partition, traced.node))
        self._on_start(traced, event)
