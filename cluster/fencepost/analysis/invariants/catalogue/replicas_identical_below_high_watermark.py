"""replicas-identical-below-high-watermark: committed batches are byte-identical on every replica.

The log matching property of KIP-101, checked at the end on batches read directly from each node's disk.

- Records below a replica's log start offset were deleted, by retention or on request, and are not compared. The record
  at that offset must exist.
- Replicas compact independently. For compacted logs, only batches that both have are compared, and not by their bytes.
- In each log, a batch starts where the previous one ended. There are no overlaps, and only compaction may leave gaps.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import pairwise

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import REPLICA_LOGS
from fencepost.analysis.outcomes.evidence import Evidence, ReplicaBatch, ReplicaLog
from fencepost.base.ids import TopicPartition


class ReplicasIdentical(Invariant):
    """Below the leader's high watermark all replicas hold the same batches."""

    name = "replicas-identical-below-high-watermark"
    subject = REPLICA_LOGS
    needs_read_back = True
    needs_insight = False
    needs_disks = True

    def at_end(self, evidence: Evidence) -> None:
        """Check each replica's log, and compare it with the partition's first replica.

        On a running cluster, a replica that could not be read makes the result inconclusive.
        """
        for partition, by_node in sorted(evidence.replicas.items()):
            high_watermark = evidence.high_watermarks.get(partition, 0)
            if evidence.is_running and (unread := set(self.model.replicas(partition)) - set(by_node)):
                self.inconclusive.append(
                    InconclusiveReason(
                        f"the replica of {partition} on {min(unread)} could not be read. {remedies.WAIT}"
                    )
                )
            self._check_log_starts(evidence.time_us, partition, by_node)
            self._check_batch_order(evidence.time_us, partition, by_node)
            self._compare(evidence.time_us, partition, high_watermark, by_node)

    def _check_log_starts(self, time_us: int, partition: TopicPartition, by_node: Mapping[str, ReplicaLog]) -> None:
        """Report each replica whose files begin after its log start offset.

        `head_offset` is the first offset in its segment files. The records in between should exist, but are gone.
        """
        for node, replica in sorted(by_node.items()):
            if replica.head_offset > replica.log_start_offset:
                message = (
                    f"{partition}@{replica.log_start_offset}: {node} has lost the start of its log, "
                    f"which now begins at {replica.head_offset}"
                )
                self.violated(Violation(time_us, message, partition, replica.log_start_offset))

    def _check_batch_order(self, time_us: int, partition: TopicPartition, by_node: Mapping[str, ReplicaLog]) -> None:
        """Report each replica's first batch that overlaps the one before, or leaves a gap without compaction."""
        for node, replica in sorted(by_node.items()):
            for before, batch in pairwise(replica.batches):
                expected = before.last_offset + 1
                if batch.base_offset < expected or (batch.base_offset > expected and not replica.has_gaps):
                    message = f"{partition}@{batch.base_offset}: on {node} it follows @{before.last_offset}"
                    self.violated(Violation(time_us, message, partition, batch.base_offset))
                    break

    def _compare(
        self, time_us: int, partition: TopicPartition, high_watermark: int, by_node: Mapping[str, ReplicaLog]
    ) -> None:
        """Compare each replica's committed batches with the first replica's, and report its first difference.

        Replicas delete old records independently, so the comparison begins where all of them still have their log.
        `head_offset` is the first offset in a replica's segment files.
        """
        committed = {
            node: {batch.base_offset: batch for batch in replica.batches if batch.last_offset < high_watermark}
            for node, replica in sorted(by_node.items())
        }
        if not committed:
            return
        common_start = max(max(replica.log_start_offset, replica.head_offset) for replica in by_node.values())
        has_gaps = any(replica.has_gaps for replica in by_node.values())
        (reference_node, reference), *others = committed.items()
        for node, batches in others:
            for offset in sorted({**reference, **batches}):
                expected, actual = reference.get(offset), batches.get(offset)
                if offset >= common_start and not _agree(expected, actual, has_gaps=has_gaps):
                    message = (
                        f"{partition}@{offset}: {reference_node} has {_text(expected)}, {node} has {_text(actual)}"
                    )
                    self.violated(Violation(time_us, message, partition, offset))
                    break


def _agree(first: ReplicaBatch | None, second: ReplicaBatch | None, *, has_gaps: bool) -> bool:
    """Whether two replicas have the same batch at an offset. With `has_gaps`, compaction may have changed either."""
    if first is None or second is None:
        return first is second or has_gaps
    is_same_batch = first.last_offset == second.last_offset and first.leader_epoch == second.leader_epoch
    has_same_bytes = has_gaps or first.crc == second.crc
    are_intact = first is second or (first.is_intact and second.is_intact)
    return is_same_batch and has_same_bytes and are_intact


def _text(batch: ReplicaBatch | None) -> str:
    if batch is None:
        return "nothing"
    if not batch.is_intact:
        return "a corrupt batch"
    values = batch.values[0] if len(batch.values) == 1 else f"{len(batch.values)} records"
    return f"{values} of epoch {batch.leader_epoch}"
