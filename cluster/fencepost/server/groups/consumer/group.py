"""An immutable consumer group (Kafka: `ConsumerGroup`)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.moments import Moment
from fencepost.base.regexes import matching
from fencepost.server.groups.assignors import ASSIGNORS, Sizes, Subscriber
from fencepost.server.groups.consumer.member import ConsumerMember
from fencepost.server.groups.consumer.states import ConsumerGroupState
from fencepost.server.groups.modern import JOINS, Keys, ModernGroup
from fencepost.server.groups.operation import Topics
from fencepost.server.groups.partitions import Partitions, TopicIdPartition
from fencepost.server.groups.record_codec import Subject, write_key
from fencepost.server.groups.requests import MemberIdentity
from fencepost.server.groups.settings import GroupSettings


class ResolvedRegex(Struct, frozen=True):
    """The topics that a regular expression means. `version` is the metadata offset at which it was looked up."""

    topics: tuple[str, ...]
    version: int
    timestamp_ms: int


class ConsumerGroup(ModernGroup[ConsumerMember], frozen=True):
    """One group. `regexes` are the regular expressions to which members subscribe, with what they mean."""

    group_type = "consumer"
    keys = Keys(Subject.GROUP, Subject.MEMBER, Subject.TARGET_EPOCH, Subject.TARGET, Subject.CURRENT)

    regexes: Mapping[str, ResolvedRegex] = field(default_factory=dict)

    # --- questions --------------------------------------------------------------------------------

    @property
    def state(self) -> ConsumerGroupState:
        """What the group is doing: it follows from its epochs and members."""
        if not self.members:
            return ConsumerGroupState.EMPTY
        if self.epoch > self.target_epoch:
            return ConsumerGroupState.ASSIGNING
        if all(member.is_reconciled_to(self.target_epoch) for member in self.members.values()):
            return ConsumerGroupState.STABLE
        return ConsumerGroupState.RECONCILING

    @property
    def has_only_classic_members(self) -> bool:
        """Whether nobody is left who speaks the new protocol."""
        return all(member.is_classic for member in self.members.values())

    def owned_by_others(self, member_id: str) -> Partitions:
        """Return all partitions that somebody else owns or may still own."""
        owned: list[TopicIdPartition] = []
        for member in self.members.values():
            if member.member_id != member_id:
                owned += member.owned
        return frozenset(owned)

    def topics_of(self, member: ConsumerMember) -> tuple[str, ...]:
        """Return the topics that a member subscribes to, by name and by regular expression, in order."""
        resolved = self.regexes.get(member.regex) if member.regex else None
        if resolved is None:
            return member.topics
        return tuple(sorted({*member.topics, *resolved.topics}))

    def assignor(self, settings: GroupSettings) -> str:
        """Return the assignor that most members ask for; the first of `group.consumer.assignors` when nobody does.

        Where Kafka leaves a tie to the order of a hash map, the first of the configured ones wins.
        """
        votes = dict.fromkeys(settings.assignors, 0)
        for member in self.members.values():
            if member.assignor in votes:
                votes[member.assignor] += 1
        return max(settings.assignors, key=votes.__getitem__)

    def assigned(
        self, subscribers: Sequence[Subscriber], sizes: Sizes, settings: GroupSettings
    ) -> dict[str, Partitions]:
        """Return the target assignment of every member, in the order of members."""
        given = ASSIGNORS[self.assignor(settings)](subscribers, sizes)
        return {member_id: given[member_id] for member_id in self.members}

    def own_keys(self) -> Iterator[bytes]:
        """Return the keys of its regular expressions."""
        return (write_key(Subject.REGEX, self.group_id, regex) for regex in self.regexes)

    # --- committed offsets ------------------------------------------------------------------------

    def validate_offset_commit(
        self, identity: MemberIdentity, *, supports_member_epoch: bool, in_transaction: bool
    ) -> ErrorCode:
        """Return why somebody may not commit for it, or NONE."""
        if in_transaction and identity.is_anonymous:
            return ErrorCode.NONE
        if identity.generation < 0 and not self.members:
            return ErrorCode.NONE
        member = self.members.get(identity.member_id)
        if member is not None and not member.is_classic and not (supports_member_epoch or in_transaction):
            return ErrorCode.UNSUPPORTED_VERSION
        refusal = self.epoch_refusal(identity)
        is_stale = refusal is ErrorCode.STALE_MEMBER_EPOCH
        return ErrorCode.ILLEGAL_GENERATION if in_transaction and is_stale else refusal  # producers know no epochs

    # --- the next group ---------------------------------------------------------------------------

    def with_topics(self, topics: Topics, now: Moment, *, has_changed: bool) -> ConsumerGroup:
        """Follow changed topics. With ACLs, new matches wait for a heartbeat of a member that has a pattern."""
        group = ModernGroup.with_topics(self, topics, now, has_changed=has_changed)
        return replace(group, topics_seen=self.topics_seen) if group.regexes and topics.may_describe is None else group

    def resolved(self, topics: Topics, now: Moment) -> ConsumerGroup:
        """Return it with what its regular expressions mean at present."""
        wanted = dict.fromkeys(member.regex for member in self.members.values() if member.regex)
        regexes: dict[str, ResolvedRegex] = {}
        for regex in wanted:
            known = self.regexes.get(regex)
            if known is not None and self.topics_seen == topics.version:
                regexes[regex] = known
                continue
            is_allowed = topics.may_describe or frozenset(known.topics if known else ()).__contains__
            found = tuple(filter(is_allowed, matching(regex, topics.image.topics)))
            is_same = known is not None and known.topics == found
            fresh = ResolvedRegex(found, topics.image.offset, now.wall_ms)
            regexes[regex] = known if is_same and known is not None else fresh
        return replace(self, regexes=regexes)

    def replace_static(self, former: ConsumerMember, member_id: str) -> ConsumerGroup:
        """A static member is back under another id: it takes over what its former self was assigned (KIP-345)."""
        back = replace(former, member_id=member_id, epoch=JOINS, previous_epoch=JOINS)
        targets = {(member_id if key == former.member_id else key): target for key, target in self.targets.items()}
        members = {
            (member_id if key == former.member_id else key): (back if key == former.member_id else other)
            for key, other in self.members.items()
        }
        return replace(self, members=members, targets=targets)

    def renewed(self, settings: GroupSettings, now_ms: int) -> ConsumerGroup:
        """Return it as a new coordinator takes it over."""
        session_ms = settings.consumer_session_timeout_ms
        members = {key: member.renewed(session_ms, now_ms) for key, member in self.members.items()}
        return replace(self, members=members, topics_seen=-1)
