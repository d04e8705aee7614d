"""consistent-read: a consumed record stays at its offset on every later leader.

ConsistentRead of the KIP-966 specification. When a replica becomes leader, its log is compared by leader epoch with the
committed records, up to the highest offset that any consumer has received. `single-value-per-offset` checks that two
consumers never receive different values at one offset.
"""

from __future__ import annotations

from fencepost.analysis.checks.contract import COMMITTED_LOST
from fencepost.analysis.checks.invariant import Invariant, Violation
from fencepost.analysis.checks.subjects import FETCHED
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.events import PartitionRoleChanged, RecordConsumed, Traced


class ConsistentRead(Invariant):
    """Compare a new leader's log with what was consumed."""

    name = "consistent-read"
    subject = FETCHED
    kinds = (PartitionRoleChanged.kind, RecordConsumed.kind, RecordsFetched.kind)
    permitted_as = COMMITTED_LOST

    def __init__(self) -> None:
        super().__init__()
        self._consumed: dict[tuple[str, int], int] = {}

    def on_event(self, traced: Traced) -> None:
        """Track the consumed offsets, and check each new leader."""
        event = traced.event
        if isinstance(event, (RecordConsumed, RecordsFetched)):
            offset = event.offset if isinstance(event, RecordConsumed) else event.last_offset
            if offset >= self._consumed.get((event.topic, event.partition), 0):
                self._consumed[(event.topic, event.partition)] = offset + 1
        elif isinstance(event, PartitionRoleChanged) and event.role == "leader":
            self._on_leader(traced, event)

    def _on_leader(self, traced: Traced, event: PartitionRoleChanged) -> None:
        if self.model.is_ignored(traced.node, event.topic):
            return
        key = (event.topic, event.partition)
        partition = self.model.partition(*key)
        if partition.metadata is not None and partition.metadata.leader_epoch > event.leader_epoch:
            return
        end = min(self._consumed.get(key, 0), partition.committed.end)
        log = partition.replicas[traced.node].log
        changed = log.first_difference(partition.committed, end)
        if changed is None and log.end < end:
            changed = log.end
        if changed is not None:
            self._consumed[key] = changed
            where = TopicPartition(*key)
            message = (
                f"{traced.node} leads {where} in epoch {event.leader_epoch} without @{changed}, which was consumed"
            )
            self.violated(Violation(traced.time_us, message, where, changed))
