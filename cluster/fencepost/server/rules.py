"""The four rules that decide whether replication is safe. The brokers and the controller call them only through here.

They use these terms:

    log end offset  The offset after a replica's last record. It is 8 if the replica has offsets 0 to 7.
    high watermark  The records below this offset are committed. A failover must not lose them.
    ISR             The in-sync replicas: the leader, and the followers for which it waits before it commits a record.
    leader epoch    A number that increases with each new leader. Every record has the epoch in which it was written.

`ReplicationRules` implements Kafka's rules. The `legacy` switches and the programming assignments override single
methods. Each is a pure function of its arguments.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Protocol

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.server.raft import RAFT_RULES, RaftRules
from fencepost.server.storage import EpochEndOffset


class EpochLog(Protocol):
    """The part of a log that truncation reads."""

    @property
    def log_end_offset(self) -> int: ...
    def end_offset_for_epoch(self, epoch: int) -> EpochEndOffset: ...
    def epoch_for_offset(self, offset: int) -> int: ...


class ReplicationRules:
    """Kafka's rules for the high watermark, joining the ISR, truncation and clean leader elections."""

    raft: RaftRules = RAFT_RULES
    """The rules of the controllers' own log."""

    def high_watermark(
        self,
        current: int,
        log_ends: Mapping[NodeId, int],
        isr: Sequence[NodeId],
        joining: Sequence[NodeId],
        min_isr: int,
    ) -> int:
        """Return a leader's new high watermark (Kafka: `Partition.maybeIncrementLeaderHW`).

        `log_ends` has every replica's log end offset, or -1 if it has not fetched from this leader.

        A record is committed only when every replica that could be elected has it. Suppose that the leader has 8
        records, and a follower has 5. If all 8 were committed, that follower's election would lose three. The
        controller can elect it in three cases:

        - It is in the ISR.
        - It is `joining`. The controller may already have added it to the ISR without the leader knowing (KIP-497).
        - It left the ISR, which then had fewer than `min_isr` members. That makes it an eligible leader replica
          (KIP-966), so nothing is committed until the ISR has recovered.
        """
        if is_under_min_isr(isr, min_isr):
            return current
        return max(current, min([log_ends[node] for node in (*isr, *joining)]))

    def may_join_isr(self, follower: NodeId, follower_end: int, high_watermark: int, epoch_start: int) -> bool:
        """Whether a follower has reached both the high watermark and the start offset of the leader's epoch.

        A member can be elected, so it must have every committed record. The high watermark alone does not show that: a
        new leader's can be 5 although its predecessor committed 8 records. A follower that joined at 5 could be elected
        next, and lose three of them (KAFKA-7128). The new leader had all 8 when it was elected, so `epoch_start` is at
        least 8.
        """
        return follower_end >= high_watermark and follower_end >= epoch_start

    def truncate_to(self, log: EpochLog, high_watermark: int, leader_end: EpochEndOffset) -> int:
        """Return the offset to which a diverging follower truncates. Its next fetch validates the remaining log.

        `leader_end` is the leader's largest epoch up to the follower's last one, with its end offset.

        The follower's own `high_watermark` is no safe choice, because it lags. It can be 5 while the follower has 8
        committed records. A follower that truncated to 5 and was then elected would lose three of them (KIP-101).
        """
        return truncation_offset(leader_end, log.end_offset_for_epoch(leader_end.epoch), log.log_end_offset)

    def elect(
        self, replicas: Sequence[NodeId], isr: Sequence[NodeId], elr: Sequence[NodeId], running: Sequence[NodeId]
    ) -> NodeId:
        """Return the leader for a partition that has lost its leader, or NO_NODE if no election would be clean.

        `running` has the replicas on active brokers, in assignment order. The rule is called when a broker is fenced,
        unfenced, shut down or registered.

        Only the ISR and the eligible leader replicas (`elr`) are known to have every committed record. Another replica
        may have 5 of 8. If it were elected, its followers would truncate the other three.
        """
        return next((node for node in running if node in clean_candidates(isr, elr)), NO_NODE)


KAFKA_RULES = ReplicationRules()


def effective_min_insync_replicas(configured: int, replica_count: int) -> int:
    """Return `min.insync.replicas`, capped at the replication factor (Kafka: `effectiveMinIsr`)."""
    return min(configured, replica_count)


def is_under_min_isr(isr: Sequence[NodeId], min_isr: int) -> bool:
    """Whether an ISR is too small to commit records. The controller keeps an ELR only then, so it must agree."""
    return len(isr) < min_isr


def clean_candidates(isr: Sequence[NodeId], elr: Sequence[NodeId]) -> Sequence[NodeId]:
    """Return the replicas that a clean election can choose. As in Kafka, the ELR is used only if the ISR is empty."""
    return isr or elr


def truncation_offset(leader_end: EpochEndOffset, local_end: EpochEndOffset, log_end_offset: int) -> int:
    """Return the offset to truncate to after a diverging epoch response.

    `local_end` is the follower's largest epoch up to the leader's, with its end offset. Without one (epoch -1), the
    leader's end offset is used (Kafka: `AbstractFetcherThread.getOffsetTruncationState`).
    """
    if local_end.epoch < 0:
        return min(leader_end.end_offset, log_end_offset)
    if local_end.epoch != leader_end.epoch:
        # The follower does not have the leader's epoch. Its later epochs are not in the leader's log, so they are
        # truncated, and the next fetch validates the preceding epoch (KIP-279). For example, the leader's records have
        # the epochs 0, 1, and the follower's 0, 2. Truncating to the end of the leader's epoch 1 would remove nothing,
        # so the follower would never get the leader's second record, and its election would lose that record.
        return min(local_end.end_offset, log_end_offset)
    return min(local_end.end_offset, leader_end.end_offset, log_end_offset)
