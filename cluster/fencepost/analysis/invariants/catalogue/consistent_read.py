"""consistent-read: a consumed record stays at its offset on every later leader.

ConsistentRead of the KIP-966 specification. When a replica becomes leader, its log is compared by leader epoch with the
committed records, up to the highest offset that any consumer has received. `single-value-per-offset` checks that two
consumers never receive different values at one offset.
"""

from __future__ import annotations

from collections import defaultdict

from fencepost.analysis.causes.contract import COMMITTED_LOST
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.incarnations import PartitionIdentity
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import FETCHED
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.events import PartitionRoleChanged, RecordConsumed, Traced


class ConsistentRead(Invariant):
    """Compare a new leader's log with what was consumed."""

    name = "consistent-read"
    subject = FETCHED
    permitted_as = COMMITTED_LOST

    def __init__(self) -> None:
        super().__init__()
        self._consumed_ends: defaultdict[PartitionIdentity, int] = defaultdict(int)
        """By partition: the offset after the highest one that any consumer has received."""

    @property
    def handlers(self) -> Handlers:
        return {
            RecordConsumed.kind: self._on_consumed,
            RecordsFetched.kind: self._on_fetched,
            PartitionRoleChanged.kind: self._on_role,
        }

    def _on_consumed(self, traced: Traced, event: RecordConsumed) -> None:
        key = self.model.incarnations.partition_of(traced)
        if event.offset >= self._consumed_ends[key]:
            self._consumed_ends[key] = event.offset + 1

    def _on_fetched(self, traced: Traced, event: RecordsFetched) -> None:
        key = self.model.incarnations.partition_of(traced)
        if event.last_offset >= self._consumed_ends[key]:
            self._consumed_ends[key] = event.last_offset + 1

    def _on_role(self, traced: Traced, event: PartitionRoleChanged) -> None:
        """Report a new leader that lacks a consumed record, or has another at its offset.

        A leader whose epoch is already stale is exempt.
        """
        if event.role != "leader":
            return
        key = self.model.incarnations.partition_of(traced)
        partition = self.model.partition(event.topic, event.partition)
        if partition.metadata is not None and partition.metadata.leader_epoch > event.leader_epoch:
            return
        consumed_end = min(self._consumed_ends[key], partition.committed.end)
        log = partition.replicas[traced.node].log
        missing = log.matching_end(partition.committed, consumed_end)
        if missing < consumed_end:
            self._consumed_ends[key] = missing  # so that later leaders are not reported for the same loss
            where = partition.key
            message = (
                f"{traced.node} leads {where} in epoch {event.leader_epoch} without @{missing}, which was consumed"
            )
            self.violated(Violation(traced.time_us, message, where, missing))
