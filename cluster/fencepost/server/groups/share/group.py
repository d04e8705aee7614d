"""An immutable share group (Kafka: `ShareGroup`). Assignments apply at once, because nothing needs revoking."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from enum import Enum

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicId
from fencepost.server.groups.assignors import SHARE_ASSIGNOR, Sizes, Subscriber, assign_shared
from fencepost.server.groups.modern import Keys, ModernGroup, ModernMember
from fencepost.server.groups.partitions import Partitions
from fencepost.server.groups.record_codec import Subject, write_key
from fencepost.server.groups.requests import MemberIdentity
from fencepost.server.groups.settings import GroupSettings


class ShareGroupState(Enum):
    """What a group is doing; the value is its name in ShareGroupDescribe and ListGroups."""

    EMPTY = "Empty"
    """No members."""

    STABLE = "Stable"
    """It has members: nobody waits for anybody."""

    DEAD = "Dead"
    """Deleted. Nobody ever sees such a group: it is no longer there."""


class SharedTopic(Struct, frozen=True):
    """A topic that the group has read: how far is kept for these of its partitions, in order."""

    name: str
    partitions: tuple[int, ...]

    def and_those_of(self, other: SharedTopic | None) -> SharedTopic:
        """Return it with the partitions of another note of the same topic."""
        known = () if other is None else other.partitions
        return SharedTopic(self.name, tuple(sorted({*self.partitions, *known})))


class ShareGroup(ModernGroup[ModernMember], frozen=True):
    """One share group. `shared` are the topics that it has ever read, while they exist."""

    group_type = "share"
    keys = Keys(
        Subject.SHARE_GROUP,
        Subject.SHARE_MEMBER,
        Subject.SHARE_TARGET_EPOCH,
        Subject.SHARE_TARGET,
        Subject.SHARE_CURRENT,
    )

    shared: Mapping[TopicId, SharedTopic] = field(default_factory=dict)

    @property
    def state(self) -> ShareGroupState:
        """What the group is doing."""
        return ShareGroupState.STABLE if self.members else ShareGroupState.EMPTY

    def assignor(self, settings: GroupSettings) -> str:
        """Return the name of the only assignor that there is."""
        return SHARE_ASSIGNOR

    def assigned(
        self, subscribers: Sequence[Subscriber], sizes: Sizes, settings: GroupSettings
    ) -> dict[str, Partitions]:
        """Return what every member reads."""
        return assign_shared(subscribers, sizes)

    def own_keys(self) -> Iterator[bytes]:
        """Return the key of the topics that it has read."""
        yield write_key(Subject.SHARE_TOPICS, self.group_id)

    def renewed(self, settings: GroupSettings, now_ms: int) -> ShareGroup:
        """Return it as a new coordinator takes it over."""
        expires_ms = now_ms + settings.share_session_timeout_ms
        members = {key: replace(member, expires_ms=expires_ms) for key, member in self.members.items()}
        return replace(self, members=members, topics_seen=-1)

    # --- committed offsets, which it has none of --------------------------------------------------

    def validate_offset_commit(
        self, identity: MemberIdentity, *, supports_member_epoch: bool, in_transaction: bool
    ) -> ErrorCode:
        """Refuse every commit."""
        return ErrorCode.GROUP_ID_NOT_FOUND

    def offset_deletion_refusal(self) -> ErrorCode:
        """Refuse to delete any."""
        return ErrorCode.GROUP_ID_NOT_FOUND

    def topics_in_use(self) -> None:
        """Let none expire."""

    @property
    def ends_with_its_offsets(self) -> bool:
        """Whether it is forgotten with its last offset: an admin deletes it."""
        return False
