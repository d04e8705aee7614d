"""An immutable member of a consumer group (Kafka: `ConsumerGroupMember`).

Times are monotonic milliseconds. A deadline of None is not set.
"""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct
from msgspec.structs import replace

from fencepost.server.groups.consumer.states import MemberState
from fencepost.server.groups.consumer_protocol import Protocols
from fencepost.server.groups.modern import ModernMember
from fencepost.server.groups.partitions import NO_PARTITIONS, Partitions, TopicIdPartition
from fencepost.server.groups.requests import DescribedConsumer

STATIC_LEAVE_EPOCH = -2
"""The member epoch of a static member that leaves temporarily and keeps its assignment."""


class ClassicMemberMetadata(Struct, frozen=True):
    """The metadata of a member that uses the classic protocol."""

    session_timeout_ms: int
    protocols: Protocols


class ConsumerMember(ModernMember, frozen=True):
    """A consumer group member: its metadata (up to `classic`) and its reconciliation state.

    `assigned` are the partitions that it may consume. `revoking` are those that it must revoke and may still own. The
    deadlines are not persisted.
    """

    regex: str | None = None
    rebalance_timeout_ms: int = -1
    assignor: str | None = None
    classic: ClassicMemberMetadata | None = None
    state: MemberState = MemberState.STABLE
    revoking: Partitions = NO_PARTITIONS
    assignment_epochs: Mapping[TopicIdPartition, int] = {}
    """The epoch in which it got each owned partition (KIP-1251). Empty unless the coordinator tracks them."""
    revoke_deadline_ms: int | None = None
    join_deadline_ms: int | None = None
    sync_deadline_ms: int | None = None

    @property
    def owned(self) -> Partitions:
        """The assigned and not yet revoked partitions, which no other member may get."""
        return self.assigned | self.revoking

    @property
    def next_deadline_ms(self) -> int:
        """The earliest of the session, revocation, join and sync deadlines."""
        deadlines = (self.revoke_deadline_ms, self.join_deadline_ms, self.sync_deadline_ms)
        return min([self.expires_ms, *(deadline for deadline in deadlines if deadline is not None)])

    @property
    def is_classic(self) -> bool:
        """Whether the member uses the classic protocol."""
        return self.classic is not None

    def assignment_epoch(self, partition: TopicIdPartition) -> int:
        """Return since which epoch the member owns a partition. If that was not tracked, it is the current one."""
        return self.assignment_epochs.get(partition, max(self.epoch, 0))

    def is_reconciled_to(self, epoch: int) -> bool:
        """Whether the member is Stable at the given target epoch."""
        return self.state is MemberState.STABLE and self.epoch == epoch

    def on_loaded(self, session_ms: int, now_ms: int) -> ConsumerMember:
        """Return the member with its session and revocation timeouts restarted."""
        if self.classic is not None:
            return replace(self, expires_ms=now_ms + self.classic.session_timeout_ms)
        is_revoking = self.state is MemberState.UNREVOKED_PARTITIONS and bool(self.revoking)
        return replace(
            self,
            expires_ms=now_ms + session_ms,
            revoke_deadline_ms=now_ms + self.rebalance_timeout_ms if is_revoking else None,
        )

    def described(self, target: Partitions) -> DescribedConsumer:
        """Return the member's ConsumerGroupDescribe entry."""
        return replace(ModernMember.described(self, target), regex=self.regex)
