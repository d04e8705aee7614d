"""The interface that a partition needs from its broker, so that tests can host a single partition."""

from __future__ import annotations

from typing import Protocol

from fencepost.base.ids import NodeId, TopicPartition
from fencepost.base.ports import Tracer
from fencepost.server.replication.waiters import Watches
from fencepost.server.rules import ReplicationRules


class PartitionHost(Protocol):
    """The broker that hosts a partition. Callbacks identify the partition by its `TopicPartition`."""

    node_id: NodeId
    tracer: Tracer
    watches: Watches
    lag_time_max_ms: int
    rules: ReplicationRules

    def is_isr_eligible(self, node: NodeId, broker_epoch: int) -> bool:
        """Whether a broker may join an ISR: registered with this epoch, and not fenced or shutting down (KIP-903)."""

    def is_live(self, node: NodeId) -> bool:
        """Whether a broker is registered and not fenced."""

    def on_isr_change_proposed(self, topic_partition: TopicPartition) -> None:
        """Queue the partition's `pending_isr_change` for the controller."""

    def on_log_corruption(self, topic_partition: TopicPartition) -> None:
        """Report to the controller that the partition's log has an unreadable batch."""

    def before_truncation(self, topic_partition: TopicPartition, offset: int) -> None:
        """Record that committed records from `offset` on will be truncated, so that a restart reports no data loss."""

    def disk_failed(self, topic_partition: TopicPartition, error: Exception) -> None:
        """Take the partition offline after a disk error."""
