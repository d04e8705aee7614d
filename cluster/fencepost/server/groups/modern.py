"""Members, epochs and target assignments of consumer and share groups (Kafka: `ModernGroup`).

Times are monotonic milliseconds.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Collection, Iterator, Mapping, Sequence
from hashlib import blake2b
from typing import Any, ClassVar, NamedTuple, Self, TypeVar

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.base.decisions import LogRecord
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicId
from fencepost.base.moments import Moment
from fencepost.base.trace.events import TraceEvent
from fencepost.base.trace.groups import ConsumerAssigned, GroupStateChanged
from fencepost.server.groups.assignors import Sizes, Subscriber
from fencepost.server.groups.group import Group, Member
from fencepost.server.groups.operation import GroupOperation, Topics
from fencepost.server.groups.partitions import NO_PARTITIONS, Partitions, named
from fencepost.server.groups.record_codec import Subject, write_key
from fencepost.server.groups.requests import (
    UNKNOWN_MEMBER,
    DescribedConsumer,
    DescribedConsumerGroup,
    ListedGroup,
    MemberIdentity,
)
from fencepost.server.groups.settings import GroupSettings
from fencepost.server.metadata import MetadataImage

LEAVES = -1
"""The member epoch of a member that leaves."""

JOINS = 0
"""The member epoch of a member that joins."""


class ModernMember(Member, frozen=True):
    """One member: what it says of itself, the epoch that it has reached, and what it may read there.

    All but `expires_ms` is written to the log.
    """

    instance_id: str | None = None
    rack_id: str | None = None
    client_id: str = ""
    client_host: str = ""
    topics: tuple[str, ...] = ()
    epoch: int = 0
    previous_epoch: int = 0
    assigned: Partitions = NO_PARTITIONS
    expires_ms: int = 0

    @property
    def next_deadline_ms(self) -> int:
        """When it is thrown out if nothing is heard of it."""
        return self.expires_ms

    @property
    def is_classic(self) -> bool:
        """Whether it still speaks the classic protocol (KIP-848, migration)."""
        return False

    def in_epoch(self, epoch: int) -> Self:
        """Return the member in another epoch; that of before is remembered, in case the answer gets lost."""
        return replace(self, epoch=epoch, previous_epoch=self.epoch)

    def described(self, target: Partitions) -> DescribedConsumer:
        """Return it as admins see it."""
        return DescribedConsumer(
            self.member_id,
            self.instance_id,
            self.rack_id,
            self.client_id,
            self.client_host,
            self.epoch,
            self.topics,
            None,
            self.assigned,
            target,
            self.is_classic,
        )


M = TypeVar("M", bound=ModernMember)


class Keys(NamedTuple):
    """The keys under which one kind of group is written."""

    group: Subject
    member: Subject
    target_epoch: Subject
    target: Subject
    current: Subject


class ModernGroup(Group[M], Struct, frozen=True):
    """One group.

    `epoch` rises with every change of members, subscriptions or subscribed topics; `target_epoch` is the epoch of
    which `targets` is the assignment. `metadata_hash` is what the subscribed topics looked like at `epoch`.
    `topics_seen` counts changes of the cluster's topics: it says which of them this group has looked at.
    """

    keys: ClassVar[Keys]

    group_id: str
    epoch: int = 0
    metadata_hash: int = 0
    target_epoch: int = 0
    members: Mapping[str, M] = field(default_factory=dict)
    targets: Mapping[str, Partitions] = field(default_factory=dict)
    topics_seen: int = -1

    # --- questions --------------------------------------------------------------------------------

    def topics_of(self, member: M) -> tuple[str, ...]:
        """Return the topics that a member subscribes to, in order."""
        return member.topics

    def subscribed_topics(self) -> tuple[str, ...]:
        """Return the topics that any member subscribes to, in order."""
        names: dict[str, None] = {}
        for member in self.members.values():
            names |= dict.fromkeys(self.topics_of(member))
        return tuple(sorted(names))

    def find_static(self, instance_id: str | None, member_id: str) -> M:
        """Return the member with an instance id. Raises KafkaError without one, or when another process has it now."""
        member = self.static_member(instance_id)
        if member is None:
            raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID, f"Instance id {instance_id} is unknown.")
        if member.member_id != member_id:
            message = (
                f"Static member {member_id} with instance id {instance_id} was fenced by member {member.member_id}."
            )
            raise KafkaError(ErrorCode.FENCED_INSTANCE_ID, message)
        return member

    def find(self, identity: MemberIdentity) -> M:
        """Return the member that speaks. Raises KafkaError."""
        if identity.instance_id is not None:
            return self.find_static(identity.instance_id, identity.member_id)
        member = self.members.get(identity.member_id)
        if member is None:
            raise self.unknown(identity.member_id)
        return member

    def next_deadline_ms(self) -> int | None:
        """Return when something happens to this group if nobody asks it anything."""
        return min((member.next_deadline_ms for member in self.members.values()), default=None)

    def late_members(self, now_ms: int) -> list[str]:
        """Return the ids of the members whose time is up."""
        return [member_id for member_id, member in self.members.items() if member.next_deadline_ms <= now_ms]

    def traced(self) -> GroupStateChanged:
        """Return its state and epoch as the trace tells of them."""
        return GroupStateChanged(self.group_id, self.state.value, self.epoch, tuple(self.members), "")

    def owners(self, image: MetadataImage) -> Iterator[TraceEvent]:
        """Yield what each member was told last to use."""
        for member in self.members.values():
            partitions = tuple(map(str, named(member.assigned, image)))
            yield ConsumerAssigned(self.group_id, member.member_id, member.epoch, partitions)

    # --- admins -----------------------------------------------------------------------------------

    def listed(self) -> ListedGroup:
        """Return it as ListGroups shows it."""
        return ListedGroup(self.group_id, self.state.value, self.group_type, self.group_type)

    def described(self, settings: GroupSettings) -> DescribedConsumerGroup:
        """Return it as ConsumerGroupDescribe and ShareGroupDescribe show it."""
        members = tuple(
            member.described(self.targets.get(member_id, NO_PARTITIONS)) for member_id, member in self.members.items()
        )
        assignor = self.assignor(settings)
        return DescribedConsumerGroup(self.group_id, self.state.value, self.epoch, self.target_epoch, assignor, members)

    def tombstones(self) -> list[LogRecord]:
        """Return the records that delete it: of each member what it got before itself, and the group last."""
        found = [record for member_id in self.members for record in self.member_tombstones(member_id)]
        found += [(key, None) for key in self.own_keys()]
        found += [(write_key(key, self.group_id), None) for key in (self.keys.target_epoch, self.keys.group)]
        return found

    def member_tombstones(self, member_id: str) -> Iterator[LogRecord]:
        """Return the records that delete a member."""
        for subject in (self.keys.current, self.keys.target, self.keys.member):
            yield write_key(subject, self.group_id, member_id), None

    # --- what differs from kind to kind -----------------------------------------------------------

    @abstractmethod
    def assignor(self, settings: GroupSettings) -> str:
        """Return the name of the assignor that makes its target assignment."""

    @abstractmethod
    def assigned(
        self, subscribers: Sequence[Subscriber], sizes: Sizes, settings: GroupSettings
    ) -> dict[str, Partitions]:
        """Return the target assignment of every member."""

    @abstractmethod
    def own_keys(self) -> Iterator[bytes]:
        """Return the keys of records that only this kind of group has."""

    def resolved(self, topics: Topics, now: Moment) -> Self:
        """Return it with what its subscriptions mean at present."""
        return self

    # --- refusals ---------------------------------------------------------------------------------

    def unknown(self, member_id: str) -> KafkaError:
        """Return the refusal of somebody who is no member."""
        message = f"Member {member_id} is not a member of group {self.group_id}."
        return KafkaError(ErrorCode.UNKNOWN_MEMBER_ID, message)

    def full(self, members_max: int) -> KafkaError:
        """Return the refusal of one member too many."""
        message = f"The {self.group_type} group has reached its maximum capacity of {members_max} members."
        return KafkaError(ErrorCode.GROUP_MAX_SIZE_REACHED, message)

    def fenced(self, member: M, epoch: int) -> KafkaError:
        """Return the refusal of a member that speaks of another epoch than its own: it has to join again."""
        compared = "greater" if epoch > member.epoch else "smaller"
        message = (
            f"The {self.group_type} group member has a {compared} member epoch ({epoch}) than the one known by the "
            f"group coordinator ({member.epoch}). The member must abandon all its partitions and rejoin."
        )
        return KafkaError(ErrorCode.FENCED_MEMBER_EPOCH, message)

    # --- committed offsets ------------------------------------------------------------------------

    def fetch_refusal(self, identity: MemberIdentity) -> ErrorCode:
        """Return why a member may not be told offsets, or NONE."""
        return ErrorCode.NONE if identity.is_anonymous else self.epoch_refusal(identity)

    def epoch_refusal(self, identity: MemberIdentity) -> ErrorCode:
        """Refuse who is no member, and a member in another epoch than its own: it does not know what it owns."""
        member = self.members.get(identity.member_id)
        if member is None:
            return ErrorCode.UNKNOWN_MEMBER_ID
        if member.epoch == identity.generation:
            return ErrorCode.NONE
        return ErrorCode.ILLEGAL_GENERATION if member.is_classic else ErrorCode.STALE_MEMBER_EPOCH

    # --- the next group ---------------------------------------------------------------------------

    def with_member(self, member: M) -> Self:
        """Return the group with a member added or changed."""
        return replace(self, members={**self.members, member.member_id: member})

    def without_members(self, member_ids: Collection[str], topics: Topics, now: Moment) -> Self:
        """Return the group without members; its epoch rises, and the next heartbeat makes a new assignment."""
        members = {key: member for key, member in self.members.items() if key not in member_ids}
        targets = {key: target for key, target in self.targets.items() if key not in member_ids}
        return replace(self, members=members, targets=targets).with_topics(topics, now, has_changed=True)

    def with_topics(self, topics: Topics, now: Moment, *, has_changed: bool) -> Self:
        """Return the group in the next epoch if members or subscriptions have changed, or the subscribed topics have.

        Regular expressions are looked up when they are new and whenever the cluster's topics change (Kafka: in the
        background, at the latest after `group.consumer.regex.refresh.interval.ms`).
        """
        if not has_changed and self.topics_seen == topics.version:
            return self
        group = self.resolved(topics, now)
        metadata_hash = hash_of_topics(group.subscribed_topics(), topics.image)
        is_next = has_changed or group != self or metadata_hash != self.metadata_hash
        epoch = self.epoch + is_next
        return replace(group, epoch=epoch, metadata_hash=metadata_hash, topics_seen=topics.version)

    def with_targets(self, topics: Topics, settings: GroupSettings) -> Self:
        """Return the group with the target assignment of its epoch."""
        if self.epoch <= self.target_epoch:
            return self
        found = topics.image.topics
        subscribers = [
            Subscriber(
                member.member_id,
                member.instance_id,
                frozenset(found[name].topic_id for name in self.topics_of(member) if name in found),
                self.targets.get(member.member_id, NO_PARTITIONS),
            )
            for member in self.members.values()
        ]
        sizes: dict[TopicId, int] = {
            found[name].topic_id: len(found[name].partitions) for name in self.subscribed_topics() if name in found
        }
        return replace(self, targets=self.assigned(subscribers, sizes, settings), target_epoch=self.epoch)


def leave(turn: GroupOperation[Any], token: int, identities: Sequence[MemberIdentity]) -> None:
    """LeaveGroup: let members go, which an admin may name; the answer has one error for each.

    Static members may be named without their member id.
    """
    group, errors, leaving = turn.group, [], []
    for identity in identities:
        is_named_only = identity.instance_id is not None and identity.member_id == UNKNOWN_MEMBER
        named = group.static_member(identity.instance_id) if is_named_only else None
        try:
            leaving.append((named or group.find(identity)).member_id)
            errors.append(ErrorCode.NONE)
        except KafkaError as error:
            errors.append(error.code)
    if leaving:
        turn.group = group.without_members(leaving, turn.topics, turn.now)
    turn.answer(token, tuple(errors))


def hash_of_topics(names: Sequence[str], image: MetadataImage) -> int:
    """Return a number that changes when topics come, go, are recreated or grow; 0 when none of them exists."""
    digest = blake2b(digest_size=8)
    is_empty = True
    for name in names:
        topic = image.topics.get(name)
        if topic is not None:
            digest.update(f"{name}\0{topic.topic_id}\0{len(topic.partitions)}\0".encode())
            is_empty = False
    return 0 if is_empty else int.from_bytes(digest.digest(), "big", signed=True)
