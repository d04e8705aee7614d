"""The interface shared by classic, consumer and share groups (Kafka: `Group`).

Groups are immutable, so a failed write leaves the previous group in place.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Collection, Iterator, Mapping
from enum import Enum
from typing import Any, ClassVar, Generic, Self, TypeVar

from msgspec import Struct

from fencepost.base.decisions import LogRecord
from fencepost.base.errors import ErrorCode
from fencepost.base.trace.events import TraceEvent
from fencepost.base.trace.groups import GroupStateChanged
from fencepost.server.groups.requests import NO_TIMESTAMP, ListedGroup, MemberIdentity
from fencepost.server.groups.settings import GroupSettings
from fencepost.server.metadata import MetadataImage


class Member(Struct, frozen=True):
    """One member. `instance_id` is a static member's name (KIP-345)."""

    member_id: str
    instance_id: str | None


M = TypeVar("M", bound=Member)


class Group(Generic[M]):
    """One group. `members` keeps the order in which members came."""

    __slots__ = ()

    group_type: ClassVar[str]
    group_id: str
    members: Mapping[str, M]

    @property
    @abstractmethod
    def state(self) -> Enum:
        """What the group is doing; the value is its name in Kafka."""

    def static_member(self, instance_id: str | None) -> M | None:
        """Return the member that has an instance id."""
        if instance_id is None:
            return None
        return next((member for member in self.members.values() if member.instance_id == instance_id), None)

    # --- admins -----------------------------------------------------------------------------------

    @property
    def is_empty(self) -> bool:
        """Whether it may be deleted, as it has no members."""
        return not self.members

    @abstractmethod
    def listed(self) -> ListedGroup:
        """Return it as ListGroups shows it."""

    @abstractmethod
    def tombstones(self) -> list[LogRecord]:
        """Return the records that delete it, but not its offsets."""

    # --- committed offsets ------------------------------------------------------------------------

    @abstractmethod
    def validate_offset_commit(
        self, identity: MemberIdentity, *, supports_member_epoch: bool, in_transaction: bool
    ) -> ErrorCode:
        """Return why somebody may not commit for it, or NONE (Kafka: `validateOffsetCommit`).

        Whoever is no member, such as an admin or a consumer that assigns itself, may commit for an empty group only. A
        producer that does not say for which member it commits is fenced by its own epoch, and needs no group for that.
        """

    def fetch_refusal(self, identity: MemberIdentity) -> ErrorCode:
        """Return why a member may not be told offsets, or NONE."""
        return ErrorCode.NONE

    def heard(self, member_id: str, now_ms: int) -> Self:
        """Return it after a commit of a member, where that is a sign of life."""
        return self

    @abstractmethod
    def subscribed_topics(self) -> Collection[str] | None:
        """Return the topics that any member subscribes to, in order; None when that cannot be known."""

    def offset_deletion_refusal(self) -> ErrorCode:
        """Return why none of its offsets may be deleted, or NONE."""
        return ErrorCode.NONE

    def topics_in_use(self) -> Collection[str] | None:
        """Return the topics whose offsets cannot expire; None when none of any topic can."""
        return self.subscribed_topics()

    @property
    def empty_since_ms(self) -> int:
        """Since when (1970) all of its offsets expire together; NO_TIMESTAMP when each counts from its own commit."""
        return NO_TIMESTAMP

    @property
    def ends_with_its_offsets(self) -> bool:
        """Whether it is forgotten when its last offset has expired."""
        return self.is_empty

    # --- time and the trace -----------------------------------------------------------------------

    @abstractmethod
    def next_deadline_ms(self) -> int | None:
        """Return when something happens to it if nobody asks it anything."""

    @abstractmethod
    def renewed(self, settings: GroupSettings, now_ms: int) -> Self:
        """Return it as a new coordinator takes it over: all members have a full session to find that coordinator."""

    @abstractmethod
    def traced(self) -> GroupStateChanged:
        """Return its state and generation as the trace tells of them."""

    @abstractmethod
    def owners(self, image: MetadataImage) -> Iterator[TraceEvent]:
        """Yield what each member was told last to use, for a listener of the trace who comes late."""


AnyGroup = Group[Any]
"""A group of any kind; the same id may be of one kind today and of another tomorrow."""
