"""An immutable share group (Kafka: `ShareGroup`). Assignments apply at once, because nothing needs revoking."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from enum import Enum

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicId
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.shares import ShareMemberAssigned
from fencepost.server.groups.assignors import SHARE_ASSIGNOR, PartitionCounts, Subscriber, assign_shared
from fencepost.server.groups.modern import GroupRecordTypes, ModernGroup, ModernMember
from fencepost.server.groups.partitions import Partitions, TopicIdPartition, named
from fencepost.server.groups.record_codec import RecordType, write_key
from fencepost.server.groups.requests import MemberIdentity
from fencepost.server.groups.settings import GroupSettings
from fencepost.server.metadata import MetadataImage


class ShareGroupState(Enum):
    """The state of a share group. The value is its name in ShareGroupDescribe and ListGroups."""

    EMPTY = "Empty"
    """The group has no members."""

    STABLE = "Stable"
    """The group has members. Share groups have no rebalancing states."""


class SharedTopic(Struct, frozen=True):
    """A topic with the sorted partitions for which the group has share state."""

    name: str
    partitions: tuple[int, ...]

    def merged_with(self, other: SharedTopic | None) -> SharedTopic:
        """Return this topic with the partitions of `other` added."""
        other_partitions = () if other is None else other.partitions
        return SharedTopic(self.name, tuple(sorted({*self.partitions, *other_partitions})))


class ShareGroup(ModernGroup[ModernMember], frozen=True):
    """A share group.

    `shared` has the partitions whose state the share coordinator has initialized. Only those are assigned.
    `initializing` has the time at which the initialization of other partitions began. A new coordinator restarts it.
    """

    group_type = "share"
    keys = GroupRecordTypes(
        RecordType.SHARE_GROUP,
        RecordType.SHARE_MEMBER,
        RecordType.SHARE_TARGET_EPOCH,
        RecordType.SHARE_TARGET,
        RecordType.SHARE_CURRENT,
    )

    shared: Mapping[TopicId, SharedTopic] = field(default_factory=dict)
    initializing: Mapping[TopicIdPartition, int] = field(default_factory=dict)

    @property
    def initialized(self) -> Partitions:
        """The partitions in `shared`."""
        topics = self.shared.items()
        return frozenset(TopicIdPartition(key, number) for key, topic in topics for number in topic.partitions)

    @property
    def has_unassigned_partitions(self) -> bool:
        """Whether the target assignment lacks an initialized partition of a subscribed topic."""
        subscribed = self.subscribed_topics()
        unassigned = self.initialized.difference(*self.targets.values())
        return any(self.shared[partition.topic_id].name in subscribed for partition in unassigned)

    @property
    def state(self) -> ShareGroupState:
        """Stable if the group has members, and Empty otherwise."""
        return ShareGroupState.STABLE if self.members else ShareGroupState.EMPTY

    def assignor(self, settings: GroupSettings) -> str:
        """Return the name of the only share group assignor."""
        return SHARE_ASSIGNOR

    def compute_targets(
        self, subscribers: Sequence[Subscriber], partition_counts: PartitionCounts, settings: GroupSettings
    ) -> dict[str, Partitions]:
        """Compute the target assignment of every member."""
        return assign_shared(subscribers, self.initialized)

    def with_shared(self, added: Mapping[TopicId, SharedTopic]) -> ShareGroup:
        """Return the group with more initialized partitions."""
        merged = {topic_id: topic.merged_with(self.shared.get(topic_id)) for topic_id, topic in added.items()}
        return replace(self, shared={**self.shared, **merged})

    def owners(self, image: MetadataImage) -> Iterator[TraceEvent]:
        """Yield each member's current assignment."""
        for member in self.members.values():
            partitions = tuple(map(str, named(member.assigned, image)))
            yield ShareMemberAssigned(self.group_id, member.member_id, partitions, member.client_id)

    def own_keys(self) -> Iterator[bytes]:
        """Yield the key of the record that lists the initialized topics."""
        yield write_key(RecordType.SHARE_TOPICS, self.group_id)

    def on_loaded(self, settings: GroupSettings, now_ms: int) -> ShareGroup:
        """Return the group with every session restarted, for a new coordinator."""
        expires_ms = now_ms + settings.share_session_timeout_ms
        members = {key: replace(member, expires_ms=expires_ms) for key, member in self.members.items()}
        return replace(self, members=members, topics_seen=-1, initializing=dict.fromkeys(self.initializing, now_ms))

    # --- committed offsets, which share groups do not have ----------------------------------------

    def validate_offset_commit(
        self, identity: MemberIdentity, *, supports_member_epoch: bool, in_transaction: bool
    ) -> ErrorCode:
        """Reject every offset commit."""
        return ErrorCode.GROUP_ID_NOT_FOUND

    def validate_offset_delete(self) -> ErrorCode:
        """Reject every offset deletion."""
        return ErrorCode.GROUP_ID_NOT_FOUND

    def topics_in_use(self) -> None:
        """Return None, so that nothing expires."""

    @property
    def expires_with_offsets(self) -> bool:
        """Always False: only an admin deletes a share group."""
        return False
