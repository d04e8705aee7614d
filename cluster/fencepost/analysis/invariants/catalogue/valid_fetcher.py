"""valid-fetcher: each log has a single writer, which appends in order.

ValidFetcher of the KIP-966 specification: a follower has one fetcher, and a leader has none. In the log, each append
continues it without a gap or an overlap and matches the replica's role, and a leader's batches carry its current epoch.
A gap is allowed only after compaction, or if the leader has deleted records that a follower lacked.
"""

from __future__ import annotations

from collections import defaultdict

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.incarnations import PartitionIdentity
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import each
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    BatchAppended,
    CompactionBegan,
    LogTruncated,
    NodeStarted,
    PartitionRoleChanged,
    TopicDeleted,
    Traced,
)


class OneWriterPerLog(Invariant):
    """Follow the end of each log and the role of each replica."""

    name = "valid-fetcher"
    subject = each("append", BatchAppended)

    def __init__(self) -> None:
        super().__init__()
        self._replicas: defaultdict[str, dict[tuple[str, int], tuple[str, int, int]]] = defaultdict(dict)
        """By node and partition: the replica's role, leader epoch and log end offset."""
        self._compacted: dict[PartitionIdentity, None] = {}

    @property
    def handlers(self) -> Handlers:
        return {
            BatchAppended.kind: self._on_appended,
            CompactionBegan.kind: self._on_compaction,
            LogTruncated.kind: self._on_truncated,
            NodeStarted.kind: self._on_started,
            PartitionRoleChanged.kind: self._on_role,
            TopicDeleted.kind: self._on_deleted,
        }

    def _on_appended(self, traced: Traced, event: BatchAppended) -> None:
        """Check that a replica appends at its log's end, in its current role and, as leader, in its current epoch.

        A replica is checked from its first role change on, because its state is not known before that.
        """
        replicas, key = self._replicas[traced.node], (event.topic, event.partition)
        if key in replicas:
            role, epoch, end = replicas[key]
            has_right_role_and_epoch = event.role == role and (role != "leader" or event.leader_epoch == epoch)
            if not has_right_role_and_epoch or event.base_offset != end:
                self._check(traced, event, replicas[key])
            replicas[key] = (role, epoch, event.last_offset + 1)

    def _on_role(self, traced: Traced, event: PartitionRoleChanged) -> None:
        """Record a replica's role, leader epoch and log end offset, against which its next append is checked."""
        replicas = self._replicas[traced.node]
        replicas[event.topic, event.partition] = (event.role, event.leader_epoch, event.log_end_offset)

    def _on_truncated(self, traced: Traced, event: LogTruncated) -> None:
        """Move the expected end of a replica's log back to where it was truncated."""
        replicas, key = self._replicas[traced.node], (event.topic, event.partition)
        if key in replicas:
            role, epoch, _ = replicas[key]
            replicas[key] = (role, epoch, event.to_offset)

    def _on_compaction(self, traced: Traced, event: CompactionBegan) -> None:
        """Note that a partition is compacted, after which its followers may append with gaps."""
        self._compacted[self.model.incarnations.partition_of(traced)] = None

    def _on_deleted(self, traced: Traced, event: TopicDeleted) -> None:
        replicas = self._replicas[traced.node]
        self._replicas[traced.node] = {
            (topic, number): replica for (topic, number), replica in replicas.items() if topic != event.topic
        }

    def _on_started(self, traced: Traced, event: NodeStarted) -> None:
        """Forget a restarted node's replicas, until it reports their roles and log ends again."""
        self._replicas[traced.node].clear()

    def _check(self, traced: Traced, event: BatchAppended, replica_state: tuple[str, int, int]) -> None:
        """Report an append that has the wrong role, epoch or offset, unless it is a follower's permitted gap."""
        role, epoch, end = replica_state
        where = TopicPartition(event.topic, event.partition)
        place = f"{where}@{event.base_offset}"
        if event.role != role:
            message = f"{traced.node} appends {place} as {event.role} and is {role}"
        elif role == "leader" and event.leader_epoch != epoch:
            message = f"{traced.node} leads in epoch {epoch} and appends {place} under {event.leader_epoch}"
        elif role == "follower" and event.base_offset > end and self._may_leave_gap(traced, event):
            return
        else:
            message = f"{traced.node} appends {place} to a log that ends at {end}"
        self.violated(Violation(traced.time_us, message, where, event.base_offset))

    def _may_leave_gap(self, traced: Traced, event: BatchAppended) -> bool:
        """Whether a follower's append may leave a gap: the partition was compacted, or the log restarts there.

        A follower restarts its log at a new offset if the leader has deleted the records that it lacks. Its high
        watermark is then at that offset.
        """
        key = (event.topic, event.partition)
        restart_offset = self.model.replica_of(*key, traced.node).high_watermark  # it can be within the first batch
        is_compacted = self.model.incarnations.partition_of(traced) in self._compacted
        return is_compacted or event.base_offset <= restart_offset <= event.last_offset
