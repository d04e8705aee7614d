"""Immutable classic groups and members (Kafka: `ClassicGroup`). Times are monotonic milliseconds."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.base.decisions import LogRecord
from fencepost.base.errors import ErrorCode
from fencepost.base.trace.events import TraceEvent
from fencepost.base.trace.groups import GroupAssigned, GroupStateChanged
from fencepost.protocol.wire import MalformedMessage
from fencepost.server.groups.classic.requests import DescribedGroup, DescribedMember, JoinedMember
from fencepost.server.groups.classic.states import GroupState
from fencepost.server.groups.consumer_protocol import CONSUMER_PROTOCOL, Protocols, assigned_partitions, read_topics
from fencepost.server.groups.group import Group, Member
from fencepost.server.groups.record_codec import Subject, write_key
from fencepost.server.groups.requests import NO_TIMESTAMP, ListedGroup, MemberIdentity
from fencepost.server.groups.settings import GroupSettings
from fencepost.server.metadata import MetadataImage


class ClassicMember(Member, frozen=True):
    """One member. Everything up to `assignment` is written to the log, the rest lives as long as its coordinator.

    `is_new`: it has not been part of a generation yet. `join_token` and `sync_token` are requests of it that wait
    for their answer. `owes_sync`: it got a generation and did not ask for its assignment yet.
    """

    client_id: str
    client_host: str
    session_timeout_ms: int
    rebalance_timeout_ms: int
    protocols: Protocols
    assignment: bytes = b""
    expires_ms: int = 0
    is_new: bool = False
    join_token: int | None = None
    sync_token: int | None = None
    owes_sync: bool = False

    @property
    def expiry_ms(self) -> int | None:
        """When it is thrown out; one that waits for the others is not late, unless it was never a member."""
        waits = self.join_token is not None or self.sync_token is not None
        return None if waits and not self.is_new else self.expires_ms

    def heard(self, now_ms: int) -> ClassicMember:
        """Return the member after a sign of life, which does not shorten the time that a new one has."""
        expires_ms = now_ms + self.session_timeout_ms
        return replace(self, expires_ms=max(expires_ms, self.expires_ms) if self.is_new else expires_ms)

    def metadata_for(self, protocol: str | None) -> bytes:
        """Return its subscription as an assignor reads it; empty for one that it does not support."""
        return next((metadata for name, metadata in self.protocols if name == protocol), b"")


class ClassicGroup(Group[ClassicMember], Struct, frozen=True):
    """One group. `members` and `pending` keep the order in which members came.

    `pending` are ids that were given away (KIP-394) and the time until which their owners have to come back.
    `join_deadline_ms` ends the wait for members to join again, `sync_deadline_ms` for them to fetch assignments.
    In an empty group's first rebalance `initial_delay_left_ms` is how much longer it may wait for newcomers.
    """

    group_type = "classic"

    group_id: str
    state: GroupState = GroupState.EMPTY
    protocol_type: str | None = None
    generation: int = 0
    protocol: str | None = None
    leader: str | None = None
    members: Mapping[str, ClassicMember] = field(default_factory=dict)
    pending: Mapping[str, int] = field(default_factory=dict)
    state_timestamp_ms: int = -1
    join_deadline_ms: int | None = None
    sync_deadline_ms: int | None = None
    initial_delay_left_ms: int | None = None
    has_newcomers: bool = False

    # --- questions --------------------------------------------------------------------------------

    @property
    def rebalance_timeout_ms(self) -> int:
        """How long a rebalance may take: as long as the most patient member grants."""
        return max((member.rebalance_timeout_ms for member in self.members.values()), default=0)

    @property
    def all_have_joined(self) -> bool:
        """Whether nobody has to be waited for, neither members nor those who were given an id."""
        return not self.pending and all(member.join_token is not None for member in self.members.values())

    def find(self, identity: MemberIdentity) -> ClassicMember | ErrorCode:
        """Return the member that speaks, or UNKNOWN_MEMBER_ID; FENCED_INSTANCE_ID when another took its place."""
        if identity.instance_id is not None:
            owner = self.static_member(identity.instance_id)
            if owner is None:
                return ErrorCode.UNKNOWN_MEMBER_ID
            return owner if owner.member_id == identity.member_id else ErrorCode.FENCED_INSTANCE_ID
        return self.members.get(identity.member_id, ErrorCode.UNKNOWN_MEMBER_ID)

    def find_present(self, identity: MemberIdentity) -> ClassicMember | ErrorCode:
        """The same, for a member of the present generation: ILLEGAL_GENERATION when it speaks of another."""
        member = self.find(identity)
        if isinstance(member, ClassicMember) and identity.generation != self.generation:
            return ErrorCode.ILLEGAL_GENERATION
        return member

    def next_deadline_ms(self) -> int | None:
        """Return when something happens to this group if nobody asks it anything."""
        return min(self._deadlines_ms(), default=None)

    def _deadlines_ms(self) -> Iterator[int]:
        yield from self.pending.values()
        for member in self.members.values():
            if member.expiry_ms is not None:
                yield member.expiry_ms
        if self.join_deadline_ms is not None:
            yield self.join_deadline_ms
        if self.sync_deadline_ms is not None:
            yield self.sync_deadline_ms

    def renewed(self, settings: GroupSettings, now_ms: int) -> ClassicGroup:
        """Return it as a new coordinator takes it over."""
        return self.with_members({key: member.heard(now_ms) for key, member in self.members.items()})

    def joined_members(self) -> tuple[JoinedMember, ...]:
        """Return the members as the leader is told of them."""
        return tuple(
            JoinedMember(member.member_id, member.instance_id, member.metadata_for(self.protocol))
            for member in self.members.values()
        )

    # --- protocols --------------------------------------------------------------------------------

    def supports(self, protocol_type: str, protocols: Protocols) -> bool:
        """Whether somebody with these protocols could be a member: all members must share at least one."""
        if not self.members:
            return bool(protocol_type and protocols)
        shared = self.shared_protocols()
        return self.protocol_type == protocol_type and any(name in shared for name, _ in protocols)

    def shared_protocols(self) -> tuple[str, ...]:
        """Return the protocols that all members support, in the first member's order."""
        members = tuple(self.members.values())
        if not members:
            return ()
        names = [[name for name, _ in member.protocols] for member in members]
        return tuple(name for name in names[0] if all(name in others for others in names[1:]))

    def chosen_protocol(self) -> str:
        """Return the protocol that most members like best among those that all support.

        Where Kafka leaves a tie to the order of a hash map, the first member's preference decides.
        """
        shared = self.shared_protocols()
        assert shared, "whoever shares no protocol with the others is not let in"
        votes = dict.fromkeys(shared, 0)
        for member in self.members.values():
            votes[next(name for name, _ in member.protocols if name in votes)] += 1
        return max(shared, key=votes.__getitem__)

    # --- admins and the trace ---------------------------------------------------------------------

    @property
    def is_empty(self) -> bool:
        """Whether it may be deleted, also when ids were given out that nobody has used yet."""
        return self.state is GroupState.EMPTY

    def listed(self) -> ListedGroup:
        """Return it as ListGroups shows it."""
        return ListedGroup(self.group_id, self.state.value, self.protocol_type or "", self.group_type)

    def described(self) -> DescribedGroup:
        """Return it as DescribeGroups shows it: what members chose only while that holds."""
        is_stable = self.state is GroupState.STABLE
        members = tuple(
            DescribedMember(
                member.member_id,
                member.instance_id,
                member.client_id,
                member.client_host,
                member.metadata_for(self.protocol) if is_stable else b"",
                member.assignment,
            )
            for member in self.members.values()
        )
        protocol = (self.protocol or "") if is_stable else ""
        return DescribedGroup(self.group_id, self.state.value, self.protocol_type or "", protocol, members)

    def tombstones(self) -> list[LogRecord]:
        """Return the record that deletes it."""
        return [(write_key(Subject.CLASSIC_GROUP, self.group_id), None)]

    def traced(self) -> GroupStateChanged:
        """Return its state and generation as the trace tells of them."""
        members = tuple(self.members)
        return GroupStateChanged(self.group_id, self.state.value, self.generation, members, self.leader or "")

    def owners(self, image: MetadataImage) -> Iterator[TraceEvent]:
        """Yield what each member was told last to use; only of consumers it is known."""
        for member in self.members.values() if self.protocol_type == CONSUMER_PROTOCOL else ():
            partitions = tuple(map(str, assigned_partitions(member.assignment)))
            owner = member.instance_id or member.member_id
            yield GroupAssigned(self.group_id, self.generation, owner, partitions)

    # --- committed offsets ------------------------------------------------------------------------

    def validate_offset_commit(
        self, identity: MemberIdentity, *, supports_member_epoch: bool, in_transaction: bool
    ) -> ErrorCode:
        """Return why somebody may not commit for it, or NONE."""
        if in_transaction and identity.is_anonymous:
            return ErrorCode.NONE
        if identity.generation < 0 and self.is_empty:
            return ErrorCode.NONE
        if identity.is_anonymous:
            return ErrorCode.UNKNOWN_MEMBER_ID
        member = self.find_present(identity)
        if isinstance(member, ErrorCode):
            return member
        # It has joined the next generation and not yet learned what it owns there.
        is_between = self.state is GroupState.COMPLETING and not in_transaction
        return ErrorCode.REBALANCE_IN_PROGRESS if is_between else ErrorCode.NONE

    def heard(self, member_id: str, now_ms: int) -> ClassicGroup:
        """Return it after a commit: a member that commits is alive."""
        member = self.members.get(member_id)
        return self if member is None else self.with_member(member.heard(now_ms))

    def subscribed_topics(self) -> tuple[str, ...] | None:
        """Return the topics that members read; None when a member's subscription cannot be understood."""
        topics: list[str] = []
        for member in self.members.values():
            for _, metadata in member.protocols[:1]:
                try:
                    topics += read_topics(metadata)
                except MalformedMessage:
                    return None
        return tuple(sorted({*topics}))

    def offset_deletion_refusal(self) -> ErrorCode:
        """Return why none of its offsets may be deleted: only of consumers it is known what they read."""
        is_known = self.is_empty or self.protocol_type == CONSUMER_PROTOCOL
        return ErrorCode.NONE if is_known else ErrorCode.NON_EMPTY_GROUP

    def topics_in_use(self) -> tuple[str, ...] | None:
        """Return the topics whose offsets cannot expire: all, while members come and go."""
        if self.is_empty or self.protocol_type is None:  # without a type: offsets of somebody who is no member
            return ()
        is_known = self.protocol_type == CONSUMER_PROTOCOL and self.state is GroupState.STABLE
        return self.subscribed_topics() if is_known else None

    @property
    def empty_since_ms(self) -> int:
        """Since when all of its offsets expire together: since its last member left."""
        return self.state_timestamp_ms if self.is_empty and self.protocol_type is not None else NO_TIMESTAMP

    @property
    def ends_with_its_offsets(self) -> bool:
        """Whether it is forgotten with its last offset: not while somebody was given an id and has not used it yet."""
        return self.is_empty and not self.pending

    # --- the next group ---------------------------------------------------------------------------

    def with_member(self, member: ClassicMember) -> ClassicGroup:
        """Return the group with a member added or changed. The first one leads."""
        members = {**self.members, member.member_id: member}
        return replace(self, members=members, leader=self.leader or member.member_id)

    def without_member(self, member_id: str) -> ClassicGroup:
        """Return the group without a member; when it led, one that has joined again leads, else the first."""
        members = {key: member for key, member in self.members.items() if key != member_id}
        leader = self.leader
        if leader == member_id:
            joined = (key for key, member in members.items() if member.join_token is not None)
            leader = next(joined, next(iter(members), None))
        return replace(self, members=members, leader=leader)

    def with_members(self, members: Mapping[str, ClassicMember]) -> ClassicGroup:
        """Return the group with every member replaced; the same ids."""
        return replace(self, members=members)

    def without_pending(self, member_id: str) -> ClassicGroup:
        """Return the group without an id that was given away."""
        return replace(self, pending={key: until for key, until in self.pending.items() if key != member_id})
