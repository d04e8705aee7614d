"""An immutable consumer group (Kafka: `ConsumerGroup`)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.events import TraceEvent
from fencepost.base.trace.groups import ConsumerGroupStable, MemberEpochChanged
from fencepost.server.groups.assignors import ASSIGNORS, PartitionCounts, Subscriber
from fencepost.server.groups.consumer.member import ConsumerMember
from fencepost.server.groups.consumer.states import ConsumerGroupState
from fencepost.server.groups.modern import JOIN_EPOCH, GroupRecordTypes, ModernGroup
from fencepost.server.groups.operation import Topics
from fencepost.server.groups.partitions import Partitions, TopicIdPartition, named
from fencepost.server.groups.record_codec import RecordType, write_key
from fencepost.server.groups.requests import MemberIdentity
from fencepost.server.groups.settings import GroupSettings


class ResolvedRegex(Struct, frozen=True):
    """The topics that match a regular expression, as of the metadata offset `version`."""

    topics: tuple[str, ...]
    version: int
    timestamp_ms: int


class ConsumerGroup(ModernGroup[ConsumerMember], frozen=True):
    """A consumer group. `regexes` maps each subscribed regular expression to its matching topics."""

    group_type = "consumer"
    keys = GroupRecordTypes(
        RecordType.GROUP, RecordType.MEMBER, RecordType.TARGET_EPOCH, RecordType.TARGET, RecordType.CURRENT
    )

    regexes: Mapping[str, ResolvedRegex] = field(default_factory=dict)

    # --- queries ----------------------------------------------------------------------------------

    @property
    def state(self) -> ConsumerGroupState:
        """The group's state, derived from its epochs and members."""
        if not self.members:
            return ConsumerGroupState.EMPTY
        if self.epoch > self.target_epoch:
            return ConsumerGroupState.ASSIGNING
        if all(member.is_reconciled_to(self.target_epoch) for member in self.members.values()):
            return ConsumerGroupState.STABLE
        return ConsumerGroupState.RECONCILING

    @property
    def has_only_classic_members(self) -> bool:
        """Whether no member uses the consumer protocol."""
        return all(member.is_classic for member in self.members.values())

    def progress_events(self, before: object, topics: Topics) -> Iterator[TraceEvent]:
        """Yield the members' new epochs, and the assignment if it is stable and the members or topics have changed."""
        previous = before.members if isinstance(before, ConsumerGroup) else {}
        for member_id, member in self.members.items():
            if member_id not in previous or previous[member_id].epoch != member.epoch:
                yield MemberEpochChanged(self.group_id, member_id, member.epoch)
        if self.state is not ConsumerGroupState.STABLE or self.topics_seen != topics.version:
            return
        if not isinstance(before, ConsumerGroup) or before._stable_basis() != self._stable_basis():
            existing = topics.image.topics
            names = [name for name in self.subscribed_topics() if name in existing]
            subscribed = [f"{name}-{number}" for name in names for number in range(len(existing[name].partitions))]
            assigned = [
                str(partition) for member in self.members.values() for partition in named(member.assigned, topics.image)
            ]
            yield ConsumerGroupStable(self.group_id, self.epoch, tuple(subscribed), tuple(assigned))

    def _stable_basis(self) -> object:
        return self.state, self.epoch, self.topics_seen, self.members.keys()

    def owned_by_others(self, member_id: str) -> Partitions:
        """Return the partitions that other members own or have yet to revoke."""
        owned: list[TopicIdPartition] = []
        for member in self.members.values():
            if member.member_id != member_id:
                owned += member.owned
        return frozenset(owned)

    def topics_of(self, member: ConsumerMember) -> tuple[str, ...]:
        """Return a member's subscribed topics, by name or by regular expression, sorted."""
        resolved = self.regexes.get(member.regex) if member.regex else None
        if resolved is None:
            return member.topics
        return tuple(sorted({*member.topics, *resolved.topics}))

    def assignor(self, settings: GroupSettings) -> str:
        """Return the assignor that most members request, or the first in `group.consumer.assignors` if none do.

        Kafka breaks ties by hash map order. Here, the configured order decides.
        """
        votes = dict.fromkeys(settings.assignors, 0)
        for member in self.members.values():
            if member.assignor in votes:
                votes[member.assignor] += 1
        return max(settings.assignors, key=votes.__getitem__)

    def compute_targets(
        self, subscribers: Sequence[Subscriber], partition_counts: PartitionCounts, settings: GroupSettings
    ) -> dict[str, Partitions]:
        """Compute the target assignment of every member, in member order."""
        targets = ASSIGNORS[self.assignor(settings)](subscribers, partition_counts)
        return {member_id: targets[member_id] for member_id in self.members}

    def own_keys(self) -> Iterator[bytes]:
        """Return the record keys of the group's regular expressions."""
        return (write_key(RecordType.REGEX, self.group_id, regex) for regex in self.regexes)

    # --- committed offsets ------------------------------------------------------------------------

    def validate_offset_commit(
        self, identity: MemberIdentity, *, supports_member_epoch: bool, in_transaction: bool
    ) -> ErrorCode:
        """Return the error for an offset commit, or NONE."""
        if in_transaction and identity.is_anonymous:
            return ErrorCode.NONE
        if identity.generation < 0 and not self.members:
            return ErrorCode.NONE
        member = self.members.get(identity.member_id)
        if member is not None and not member.is_classic and not (supports_member_epoch or in_transaction):
            return ErrorCode.UNSUPPORTED_VERSION
        error = self.validate_member_epoch(identity)
        is_stale = error is ErrorCode.STALE_MEMBER_EPOCH
        # TxnOffsetCommit has no STALE_MEMBER_EPOCH before version 6.
        return ErrorCode.ILLEGAL_GENERATION if is_stale and not supports_member_epoch else error

    def has_owned_since(self, identity: MemberIdentity, partitions: Partitions) -> bool:
        """Whether a member has owned all these partitions ever since the epoch of its request (KIP-1251)."""
        member = self.members.get(identity.member_id)
        if member is None or identity.generation > member.epoch or not partitions <= member.owned:
            return False
        return all(member.assignment_epoch(partition) <= identity.generation for partition in partitions)

    # --- updates ----------------------------------------------------------------------------------

    def without_unused_regexes(self) -> ConsumerGroup:
        """Return the group without the regular expressions that no member subscribes to."""
        subscribed = {member.regex for member in self.members.values()}
        return replace(
            self, regexes={regex: resolved for regex, resolved in self.regexes.items() if regex in subscribed}
        )

    def replace_static(self, old_member: ConsumerMember, member_id: str) -> ConsumerGroup:
        """Move a static member's assignment to its new member ID when it rejoins (KIP-345)."""
        new_member = replace(old_member, member_id=member_id, epoch=JOIN_EPOCH, previous_epoch=JOIN_EPOCH)
        targets = {(member_id if key == old_member.member_id else key): target for key, target in self.targets.items()}
        members = {
            (member_id if key == old_member.member_id else key): (new_member if key == old_member.member_id else other)
            for key, other in self.members.items()
        }
        return replace(self, members=members, targets=targets)

    def on_loaded(self, settings: GroupSettings, now_ms: int) -> ConsumerGroup:
        """Return the group with every session restarted, for a new coordinator."""
        session_ms = settings.consumer_session_timeout_ms
        members = {key: member.on_loaded(session_ms, now_ms) for key, member in self.members.items()}
        return replace(self, members=members, topics_seen=-1)
