"""Version-independent requests and responses shared by all group types."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_EPOCH, NO_OFFSET
from fencepost.server.groups.partitions import Partitions

NO_GENERATION = -1
"""Kafka's "no generation": of a commit by somebody who is no member, of an answer that is an error."""

NO_TIMESTAMP = -1

UNKNOWN_MEMBER = ""
"""The member id of somebody who has none yet."""


class MemberIdentity(Struct, frozen=True):
    """Who speaks, as every request of a member says it. `instance_id` is a static member's name (KIP-345).

    `generation` is the member's epoch where it speaks the new protocol (KIP-848).
    """

    member_id: str
    instance_id: str | None = None
    generation: int = NO_GENERATION

    @property
    def is_anonymous(self) -> bool:
        """Whether it does not say for which member it speaks."""
        return self.generation < 0 and self.member_id == UNKNOWN_MEMBER and self.instance_id is None


# --- committed offsets ------------------------------------------------------------------------------


class CommitOffset(Struct, frozen=True):
    """One offset of an OffsetCommit. `expires_ms` (since 1970) is set when the client asked for a retention."""

    offset: int
    leader_epoch: int = NO_EPOCH
    metadata: str = ""
    commit_timestamp_ms: int = NO_TIMESTAMP
    expires_ms: int = NO_TIMESTAMP


NO_COMMIT = CommitOffset(NO_OFFSET)
"""What OffsetFetch says of a partition for which nothing was committed."""

UNSTABLE = CommitOffset(NO_OFFSET, metadata="unstable")
"""What OffsetFetch says of a partition whose offset an open transaction may still change."""


# --- heartbeats of the new protocol -----------------------------------------------------------------


class HeartbeatResponse(Struct, frozen=True):
    """The answer to ConsumerGroupHeartbeat and ShareGroupHeartbeat; `assignment` is None when it is what it was."""

    error: ErrorCode = ErrorCode.NONE
    error_message: str | None = None
    member_id: str = ""
    member_epoch: int = 0
    heartbeat_interval_ms: int = 0
    assignment: Partitions | None = None


# --- descriptions -----------------------------------------------------------------------------------


class ListedGroup(Struct, frozen=True):
    """A group as ListGroups shows it. `group_type` is the name of its kind (Kafka: `GroupType`)."""

    group_id: str
    state: str
    protocol_type: str
    group_type: str


class DescribedConsumer(Struct, frozen=True):
    """A member as ConsumerGroupDescribe and ShareGroupDescribe show it."""

    member_id: str
    instance_id: str | None
    rack_id: str | None
    client_id: str
    client_host: str
    epoch: int
    topics: Sequence[str]
    regex: str | None
    assigned: Partitions
    target: Partitions
    is_classic: bool


class DescribedConsumerGroup(Struct, frozen=True):
    """A group as ConsumerGroupDescribe and ShareGroupDescribe show it."""

    group_id: str
    state: str
    epoch: int
    target_epoch: int
    assignor: str
    members: Sequence[DescribedConsumer]
