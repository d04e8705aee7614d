"""high-watermark-monotonic-per-epoch: a high watermark never decreases within a leader epoch.

A new leader may start below the old leader's high watermark and catch up (Kafka allows this; clients see
OFFSET_NOT_AVAILABLE), and a restarted process starts from its checkpoint. So a replica is compared only with itself,
within one epoch and one process lifetime.
"""

from __future__ import annotations

from collections import defaultdict

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import COMMITS
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.trace.events import HighWatermarkAdvanced, NodeStarted, TopicDeleted, Traced


class HighWatermarkMonotonic(Invariant):
    """Each replica's high watermark never decreases within an epoch."""

    name = "high-watermark-monotonic-per-epoch"
    subject = COMMITS

    def __init__(self) -> None:
        super().__init__()
        self._previous: defaultdict[str, dict[TopicPartition, tuple[int, int]]] = defaultdict(dict)
        """By node and partition: the leader epoch and the high watermark that it reported last."""

    @property
    def handlers(self) -> Handlers:
        return {
            HighWatermarkAdvanced.kind: self._on_moved,
            NodeStarted.kind: self._on_started,
            TopicDeleted.kind: self._on_deleted,
        }

    def _on_started(self, traced: Traced, event: NodeStarted) -> None:
        """Forget a restarted node's high watermarks, because it starts from its checkpoint, which may be lower."""
        self._previous.pop(traced.node, None)

    def _on_deleted(self, traced: Traced, event: TopicDeleted) -> None:
        """Forget a node's high watermarks of a deleted topic, because a new one with its name starts at 0."""
        of_node = self._previous[traced.node]
        self._previous[traced.node] = {
            partition: last for partition, last in of_node.items() if partition.topic != event.topic
        }

    def _on_moved(self, traced: Traced, event: HighWatermarkAdvanced) -> None:
        """Report a replica whose high watermark goes back within one leader epoch. Across epochs, that is allowed."""
        partition = partition_key(event.topic, event.partition)
        of_node = self._previous[traced.node]
        epoch, last = of_node.get(partition, (-1, -1))
        if event.leader_epoch == epoch and event.high_watermark < last:
            message = f"{traced.node} moved {partition} back from {last} to {event.high_watermark} in epoch {epoch}"
            self.violated(Violation(traced.time_us, message, partition, event.high_watermark))
        of_node[partition] = (event.leader_epoch, event.high_watermark)
