"""Immutable classic groups and members (Kafka: `ClassicGroup`). Times are monotonic milliseconds."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.events import TraceEvent
from fencepost.base.trace.groups import GroupAssigned, GroupStateChanged
from fencepost.protocol.wire import MalformedMessage
from fencepost.server.coordination.decisions import LogRecord
from fencepost.server.groups.classic.requests import DescribedGroup, DescribedMember, JoinedMember
from fencepost.server.groups.classic.states import GroupEvent, GroupState, next_state
from fencepost.server.groups.consumer_protocol import CONSUMER_PROTOCOL, Protocols, assigned_partitions, read_topics
from fencepost.server.groups.group import BaseGroup, BaseMember
from fencepost.server.groups.record_codec import RecordType, write_key
from fencepost.server.groups.requests import NO_TIMESTAMP, ListedGroup, MemberIdentity
from fencepost.server.groups.settings import GroupSettings
from fencepost.server.metadata import MetadataImage


class ClassicMember(BaseMember, frozen=True):
    """A member of a classic group. The fields up to `assignment` are persisted, and the rest are only in memory.

    `is_new` is set until its first generation. `join_token` and `sync_token` identify its pending JoinGroup and
    SyncGroup requests. `is_pending_sync` is set from the start of a generation until it sends SyncGroup.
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
    is_pending_sync: bool = False

    @property
    def expiry_ms(self) -> int | None:
        """The session deadline. None while a JoinGroup or SyncGroup is pending, unless the member is new."""
        is_waiting = self.join_token is not None or self.sync_token is not None
        return None if is_waiting and not self.is_new else self.expires_ms

    def with_renewed_session(self, now_ms: int) -> ClassicMember:
        """Return the member with its session extended. A new member's longer timeout is not shortened."""
        expires_ms = now_ms + self.session_timeout_ms
        return replace(self, expires_ms=max(expires_ms, self.expires_ms) if self.is_new else expires_ms)

    def metadata_for(self, protocol: str | None) -> bytes:
        """Return the member's metadata for a protocol, or empty bytes if it does not support that protocol."""
        return next((metadata for name, metadata in self.protocols if name == protocol), b"")


class ClassicGroup(BaseGroup[ClassicMember], Struct, frozen=True):
    """A classic group. `members` and `pending` are in join order.

    `pending` maps member IDs that were issued but not used yet (KIP-394) to their deadlines. `join_deadline_ms` and
    `sync_deadline_ms` end the join and sync phases. In the first rebalance of an empty group, `initial_delay_left_ms`
    limits how much longer new members can extend the join phase.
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
    has_new_members: bool = False

    # --- queries ----------------------------------------------------------------------------------

    @property
    def rebalance_timeout_ms(self) -> int:
        """The largest rebalance timeout of any member."""
        return max((member.rebalance_timeout_ms for member in self.members.values()), default=0)

    @property
    def all_have_joined(self) -> bool:
        """Whether every member has rejoined and no member ID is pending."""
        return not self.pending and all(member.join_token is not None for member in self.members.values())

    def find(self, identity: MemberIdentity) -> ClassicMember | ErrorCode:
        """Return the requesting member, or UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if it has been replaced."""
        if identity.instance_id is not None:
            owner = self.static_member(identity.instance_id)
            if owner is None:
                return ErrorCode.UNKNOWN_MEMBER_ID
            return owner if owner.member_id == identity.member_id else ErrorCode.FENCED_INSTANCE_ID
        return self.members.get(identity.member_id, ErrorCode.UNKNOWN_MEMBER_ID)

    def find_in_generation(self, identity: MemberIdentity) -> ClassicMember | ErrorCode:
        """Like `find`, but also returns ILLEGAL_GENERATION if the request is not for the current generation."""
        member = self.find(identity)
        if isinstance(member, ClassicMember) and identity.generation != self.generation:
            return ErrorCode.ILLEGAL_GENERATION
        return member

    def next_deadline_ms(self) -> int | None:
        """Return the group's earliest timeout."""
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

    def on_loaded(self, settings: GroupSettings, now_ms: int) -> ClassicGroup:
        """Return the group with every session restarted, for a new coordinator. One that is too large rebalances."""
        group = self.with_members({key: member.with_renewed_session(now_ms) for key, member in self.members.items()})
        if len(self.members) <= settings.members_max:
            return group
        state = next_state(self.state, GroupEvent.REBALANCE)
        return replace(group, state=state, join_deadline_ms=now_ms + self.rebalance_timeout_ms)

    def joined_members(self) -> tuple[JoinedMember, ...]:
        """Return the member list for the leader's JoinGroup response."""
        return tuple(
            JoinedMember(member.member_id, member.instance_id, member.metadata_for(self.protocol))
            for member in self.members.values()
        )

    # --- protocols --------------------------------------------------------------------------------

    def supports(self, protocol_type: str, protocols: Protocols) -> bool:
        """Whether a member with these protocols may join, which requires a protocol that all members support."""
        if not self.members:
            return bool(protocol_type and protocols)
        shared = self.common_protocols()
        return self.protocol_type == protocol_type and any(name in shared for name, _ in protocols)

    def common_protocols(self) -> tuple[str, ...]:
        """Return the protocols that all members support, in the first member's order."""
        members = tuple(self.members.values())
        if not members:
            return ()
        names = [[name for name, _ in member.protocols] for member in members]
        return tuple(name for name in names[0] if all(name in others for others in names[1:]))

    def select_protocol(self) -> str:
        """Return the common protocol that most members prefer (Kafka: `selectProtocol`).

        Kafka breaks ties by hash map order. Here, the first member's preference wins.
        """
        shared = self.common_protocols()
        assert shared, "the members have no protocol in common"
        votes = dict.fromkeys(shared, 0)
        for member in self.members.values():
            votes[next(name for name, _ in member.protocols if name in votes)] += 1
        return max(shared, key=votes.__getitem__)

    # --- admin APIs and tracing -------------------------------------------------------------------

    @property
    def is_empty(self) -> bool:
        """Whether the group is Empty and so can be deleted, even if it has pending member IDs."""
        return self.state is GroupState.EMPTY

    def listed(self) -> ListedGroup:
        """Return the group's ListGroups entry."""
        return ListedGroup(self.group_id, self.state.value, self.protocol_type or "", self.group_type)

    def described(self) -> DescribedGroup:
        """Return the group's DescribeGroups entry. The protocol and metadata are included only while it is Stable."""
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
        """Return the tombstone that deletes the group."""
        return [(write_key(RecordType.CLASSIC_GROUP, self.group_id), None)]

    def traced(self) -> GroupStateChanged:
        """Return the trace event for the group's state and generation."""
        members = tuple(self.members)
        return GroupStateChanged(self.group_id, self.state.value, self.generation, members, self.leader or "")

    def owners(self, image: MetadataImage) -> Iterator[TraceEvent]:
        """Yield each member's latest assignment. Only consumer protocol assignments can be parsed."""
        if self.protocol_type == CONSUMER_PROTOCOL:
            for member in self.members.values():
                partitions = tuple(map(str, assigned_partitions(member.assignment)))
                owner = member.instance_id or member.member_id
                yield GroupAssigned(self.group_id, self.generation, owner, partitions, member.client_id)

    # --- committed offsets ------------------------------------------------------------------------

    def validate_offset_commit(
        self, identity: MemberIdentity, *, supports_member_epoch: bool, in_transaction: bool
    ) -> ErrorCode:
        """Return the error for an offset commit, or NONE."""
        if in_transaction and identity.is_anonymous:
            return ErrorCode.NONE
        if identity.generation < 0 and self.is_empty:
            return ErrorCode.NONE
        if identity.is_anonymous:
            return ErrorCode.UNKNOWN_MEMBER_ID
        member = self.find_in_generation(identity)
        if isinstance(member, ErrorCode):
            return member
        # The member has joined the new generation but has not received its assignment yet.
        is_awaiting_assignment = self.state is GroupState.COMPLETING and not in_transaction
        return ErrorCode.REBALANCE_IN_PROGRESS if is_awaiting_assignment else ErrorCode.NONE

    def with_renewed_session(self, member_id: str, now_ms: int) -> ClassicGroup:
        """Return the group after an offset commit, which counts as a heartbeat."""
        member = self.members.get(member_id)
        return self if member is None else self.with_member(member.with_renewed_session(now_ms))

    def subscribed_topics(self) -> tuple[str, ...] | None:
        """Return the subscribed topics, or None if a member's subscription cannot be parsed."""
        topics: list[str] = []
        for member in self.members.values():
            for _, metadata in member.protocols[:1]:
                try:
                    topics += read_topics(metadata)
                except MalformedMessage:
                    return None
        return tuple(sorted({*topics}))

    def validate_offset_delete(self) -> ErrorCode:
        """Return NON_EMPTY_GROUP if the group has members that are not consumers, whose subscriptions are unknown."""
        is_known = self.is_empty or self.protocol_type == CONSUMER_PROTOCOL
        return ErrorCode.NONE if is_known else ErrorCode.NON_EMPTY_GROUP

    def topics_in_use(self) -> tuple[str, ...] | None:
        """Return the topics whose offsets cannot expire, or None (all topics) during a rebalance."""
        if self.is_empty or self.protocol_type is None:  # no protocol type: a group of standalone consumers
            return ()
        is_known = self.protocol_type == CONSUMER_PROTOCOL and self.state is GroupState.STABLE
        return self.subscribed_topics() if is_known else None

    @property
    def empty_since_ms(self) -> int:
        """The time at which the last member left. All offsets expire together, counted from then."""
        return self.state_timestamp_ms if self.is_empty and self.protocol_type is not None else NO_TIMESTAMP

    @property
    def expires_with_offsets(self) -> bool:
        """Whether the group is deleted when its last offset expires. A pending member ID prevents that."""
        return self.is_empty and not self.pending

    # --- updates ----------------------------------------------------------------------------------

    def with_member(self, member: ClassicMember) -> ClassicGroup:
        """Return the group with a member added or updated. The first member becomes the leader."""
        members = {**self.members, member.member_id: member}
        return replace(self, members=members, leader=self.leader or member.member_id)

    def without_member(self, member_id: str) -> ClassicGroup:
        """Return the group without a member. A new leader is the first member that has rejoined, or else the first."""
        members = {key: member for key, member in self.members.items() if key != member_id}
        leader = self.leader
        if leader == member_id:
            joined = (key for key, member in members.items() if member.join_token is not None)
            leader = next(joined, next(iter(members), None))
        return replace(self, members=members, leader=leader)

    def with_replacement(self, member_id: str, member: ClassicMember) -> ClassicGroup:
        """Return the group with `member` in the place of the member with another ID."""
        members = (member if key == member_id else other for key, other in self.members.items())
        leader = member.member_id if self.leader == member_id else self.leader
        return replace(self, members={member.member_id: member for member in members}, leader=leader)

    def with_members(self, members: Mapping[str, ClassicMember]) -> ClassicGroup:
        """Return the group with updated members, which must have the same IDs."""
        return replace(self, members=members)

    def without_pending(self, member_id: str) -> ClassicGroup:
        """Return the group without a pending member ID."""
        return replace(self, pending={key: until for key, until in self.pending.items() if key != member_id})
