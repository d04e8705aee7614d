"""Leader state of a partition: follower progress, the ISR with at most one pending change, and waiting requests.

Only the controller changes the ISR; the leader proposes changes with AlterPartition. While a change is pending, the
leader does not know which ISR the controller has. It uses the maximal ISR (KIP-497): additions count at once, and
removals only when confirmed.

For example, leader 1 proposes expanding the ISR from [1, 3] to [1, 2, 3], and the response is lost. The controller may
now elect broker 2, so the high watermark must already wait for broker 2.
"""

from __future__ import annotations

from collections.abc import Callable

from fencepost.base.ids import NodeId
from fencepost.server.metadata import PartitionState
from fencepost.server.replication.follower_progress import FollowerProgress
from fencepost.server.replication.isr_membership import maximal_isr
from fencepost.server.replication.outcomes import IsrProposal
from fencepost.server.replication.waiters import CommitWaiters
from fencepost.server.rules import ReplicationRules, effective_min_insync_replicas, is_under_min_isr

IsrEligibility = Callable[[NodeId, int], bool]
"""Whether a broker may join an ISR: registered with this broker epoch, and not fenced or shutting down (KIP-903)."""


class LeaderState:
    """The state that a replica keeps while it is the leader, for one leader epoch."""

    def __init__(
        self,
        node_id: NodeId,
        state: PartitionState,
        *,
        epoch_start_offset: int,
        waiters: CommitWaiters,
        now_ms: int,
        lag_time_max_ms: int,
        min_insync_replicas: int,
        rules: ReplicationRules,
    ) -> None:
        self.node_id = node_id
        self.leader_epoch = state.leader_epoch
        self.partition_epoch = state.partition_epoch
        self.epoch_start_offset = epoch_start_offset
        self.waiters = waiters
        self.isr: tuple[NodeId, ...] = ()
        self.maximal_isr: tuple[NodeId, ...] = ()
        self.pending: IsrProposal | None = None
        self.followers: dict[NodeId, FollowerProgress] = {}
        self._lag_time_max_ms = lag_time_max_ms
        self._configured_min_isr = min_insync_replicas
        self._rules = rules
        self.apply_metadata(state, now_ms)

    def apply_metadata(self, state: PartitionState, now_ms: int) -> None:
        """Apply the controller's state for this leader epoch, and clear any pending ISR change."""
        assert state.leader_epoch == self.leader_epoch, "a new leader epoch needs a new LeaderState"
        assert state.partition_epoch >= self.partition_epoch, "the partition epoch must not decrease"
        self.partition_epoch = state.partition_epoch
        previous = self.followers
        self.followers = {}
        for raw in state.replicas:
            node = NodeId(raw)
            if node != self.node_id:
                self.followers[node] = previous.get(node) or FollowerProgress(node, node in state.isr, now_ms)
        self._set_committed_isr(tuple(NodeId(node) for node in state.isr))

    def set_min_isr(self, configured: int) -> None:
        """Apply a changed `min.insync.replicas`."""
        self._configured_min_isr = configured
        self._update_min_isr()

    def keep_positions(self, previous: LeaderState) -> None:
        """Keep the followers' offsets if only the epoch has changed (Kafka: `Replica.resetReplicaState`).

        They are outdated if an epoch was skipped, because another broker may have led in it.
        """
        if self.leader_epoch == previous.leader_epoch + 1:
            for node, follower in self.followers.items():
                if (known := previous.followers.get(node)) is not None:
                    follower.keep_position(known)

    def high_watermark(self, current: int, log_end_offset: int, now_ms: int, is_isr_eligible: IsrEligibility) -> int:
        """Return the high watermark that the followers' progress allows. O(replicas).

        A caught-up follower that is eligible for the ISR counts as joining even before it is proposed. It might
        otherwise never reach the high watermark and join.
        """
        log_ends = {self.node_id: log_end_offset}
        joining = []
        for node, follower in self.followers.items():
            log_ends[node] = follower.log_end_offset
            if node not in self.isr and (
                node in self.maximal_isr or self._is_about_to_join(follower, log_end_offset, now_ms, is_isr_eligible)
            ):
                joining.append(node)
        return self._rules.high_watermark(current, log_ends, self.isr, joining, self.min_isr)

    def _is_about_to_join(
        self, follower: FollowerProgress, log_end_offset: int, now_ms: int, is_isr_eligible: IsrEligibility
    ) -> bool:
        is_caught_up = follower.is_caught_up(log_end_offset, now_ms, self._lag_time_max_ms)
        return is_caught_up and is_isr_eligible(follower.node_id, follower.broker_epoch)

    def may_add(self, follower: FollowerProgress, high_watermark: int, is_isr_eligible: IsrEligibility) -> bool:
        """Whether a follower outside the ISR can be proposed now. It cannot while another change is pending."""
        return (
            self.pending is None
            and self.followers.get(follower.node_id) is follower
            and follower.session_fetch_time is not None
            and is_isr_eligible(follower.node_id, follower.broker_epoch)
            and self._rules.may_join_isr(
                follower.node_id, follower.log_end_offset, high_watermark, self.epoch_start_offset
            )
        )

    def out_of_sync_replicas(self, log_end_offset: int, now_ms: int) -> tuple[NodeId, ...]:
        """Return the ISR members that lag too much. Empty while a change is pending."""
        if self.pending is not None:
            return ()
        return tuple(
            node
            for node in self.isr
            if node != self.node_id
            and not self.followers[node].is_caught_up(log_end_offset, now_ms, self._lag_time_max_ms)
        )

    def propose(self, isr: tuple[NodeId, ...]) -> IsrProposal:
        """Start an ISR change. The maximal ISR expands immediately, but shrinks only with the controller's response."""
        assert self.pending is None, "an ISR change is already pending"
        assert self.node_id in isr, "the ISR must include the leader"
        assert set(isr) != set(self.isr), "the proposed ISR equals the current one"
        epochs = tuple(-1 if node == self.node_id else self.followers[node].broker_epoch for node in isr)
        self.pending = IsrProposal(
            isr=isr, broker_epochs=epochs, leader_epoch=self.leader_epoch, partition_epoch=self.partition_epoch
        )
        self.maximal_isr = maximal_isr(self.isr, isr)
        return self.pending

    def confirm(self, isr: tuple[NodeId, ...], partition_epoch: int) -> None:
        """Apply an ISR that the controller confirmed."""
        assert partition_epoch >= self.partition_epoch, "the caller must drop stale responses"
        self.partition_epoch = partition_epoch
        self._set_committed_isr(isr)

    def withdraw(self) -> None:
        """Drop a pending change that the controller definitely did not apply, as after INELIGIBLE_REPLICA."""
        self._set_committed_isr(self.isr)

    def _set_committed_isr(self, isr: tuple[NodeId, ...]) -> None:
        self.isr = isr
        self.pending = None
        self.maximal_isr = maximal_isr(isr, None)
        self._update_min_isr()

    def _update_min_isr(self) -> None:
        """Derive the effective minimum after the replicas, the committed ISR or the config changed."""
        self.min_isr = effective_min_insync_replicas(self._configured_min_isr, len(self.followers) + 1)
        self.is_under_min_isr = is_under_min_isr(self.isr, self.min_isr)
