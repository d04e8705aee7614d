"""An immutable member of a consumer group (Kafka: `ConsumerGroupMember`).

Times are milliseconds of the monotonic clock; a deadline that is None is not set.
"""

from __future__ import annotations

from msgspec import Struct
from msgspec.structs import replace

from fencepost.server.groups.consumer.states import MemberState
from fencepost.server.groups.consumer_protocol import Protocols
from fencepost.server.groups.modern import ModernMember
from fencepost.server.groups.partitions import NO_PARTITIONS, Partitions
from fencepost.server.groups.requests import DescribedConsumer

LEAVES_FOR_A_WHILE = -2
"""The member epoch of a static member that will be back: its partitions wait for it."""


class ClassicMemberMetadata(Struct, frozen=True):
    """What is known of a member that still speaks the classic protocol."""

    session_timeout_ms: int
    protocols: Protocols


class ConsumerMember(ModernMember, frozen=True):
    """One member, with what more it says of itself, up to `classic`, and its way to its target assignment.

    `assigned` is what the member may use, `revoking` what it was told to give up and may still own. The deadlines live
    as long as the coordinator.
    """

    regex: str | None = None
    rebalance_timeout_ms: int = -1
    assignor: str | None = None
    classic: ClassicMemberMetadata | None = None
    state: MemberState = MemberState.STABLE
    revoking: Partitions = NO_PARTITIONS
    revoke_deadline_ms: int | None = None
    join_deadline_ms: int | None = None
    sync_deadline_ms: int | None = None

    @property
    def owned(self) -> Partitions:
        """What nobody else may be given: what it was assigned, and what it has not given up yet."""
        return self.assigned | self.revoking

    @property
    def next_deadline_ms(self) -> int:
        """When it is thrown out, or told to hurry, if nothing is heard of it."""
        deadlines = (self.revoke_deadline_ms, self.join_deadline_ms, self.sync_deadline_ms)
        return min([self.expires_ms, *(deadline for deadline in deadlines if deadline is not None)])

    @property
    def is_classic(self) -> bool:
        """Whether it still speaks the classic protocol."""
        return self.classic is not None

    def is_reconciled_to(self, epoch: int) -> bool:
        """Whether it has all that the target assignment of an epoch gives it."""
        return self.state is MemberState.STABLE and self.epoch == epoch

    def renewed(self, session_ms: int, now_ms: int) -> ConsumerMember:
        """Return it with a full session before it, and time to revoke what it must."""
        if self.classic is not None:
            return replace(self, expires_ms=now_ms + self.classic.session_timeout_ms)
        is_revoking = self.state is MemberState.UNREVOKED_PARTITIONS and bool(self.revoking)
        return replace(
            self,
            expires_ms=now_ms + session_ms,
            revoke_deadline_ms=now_ms + self.rebalance_timeout_ms if is_revoking else None,
        )

    def described(self, target: Partitions) -> DescribedConsumer:
        """Return it as admins see it."""
        return replace(ModernMember.described(self, target), regex=self.regex)
