"""The groups of one `__consumer_offsets` partition (Kafka: `GroupCoordinatorShard`)."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import TypeVar

from msgspec.structs import replace

from fencepost.base.decisions import Answer, Decision, LogRecord, reply_now, reply_when_committed
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_EPOCH, TopicId, TopicPartition
from fencepost.base.moments import Moment
from fencepost.base.ports import Tracer
from fencepost.base.shard import Shard
from fencepost.base.trace.events import TraceEvent
from fencepost.base.trace.groups import (
    ConsumerGone,
    GroupStateChanged,
    OffsetCommitted,
    OffsetRemoved,
    TxnOffsetResolved,
)
from fencepost.server.groups.classic.group import ClassicGroup
from fencepost.server.groups.classic.heartbeat import heartbeat
from fencepost.server.groups.classic.joining import join
from fencepost.server.groups.classic.leaving import leave, time_passed
from fencepost.server.groups.classic.operation import ClassicOperation
from fencepost.server.groups.classic.record_codec import read_group
from fencepost.server.groups.classic.requests import JoinRequest, JoinResponse, SyncRequest, SyncResponse
from fencepost.server.groups.classic.syncing import sync
from fencepost.server.groups.consumer.group import ConsumerGroup
from fencepost.server.groups.consumer.heartbeat import HeartbeatRequest
from fencepost.server.groups.consumer.record_codec import LAYOUT as CONSUMER_LAYOUT
from fencepost.server.groups.group_deadlines import GroupDeadlines
from fencepost.server.groups.migration import decisions as consumers
from fencepost.server.groups.modern import ModernGroup
from fencepost.server.groups.modern_records import ReplayedGroups
from fencepost.server.groups.offsets import CommittedOffsets, commit_records, deletion_refusals, expired
from fencepost.server.groups.operation import GroupOperation, Topics
from fencepost.server.groups.record_codec import OffsetKey, Subject, read_key
from fencepost.server.groups.requests import UNKNOWN_MEMBER, CommitOffset, ListedGroup, MemberIdentity
from fencepost.server.groups.settings import GroupSettings
from fencepost.server.groups.share import heartbeat as shares
from fencepost.server.groups.share.group import SharedTopic, ShareGroup
from fencepost.server.groups.share.heartbeat import ShareHeartbeat
from fencepost.server.groups.share.record_codec import LAYOUT as SHARE_LAYOUT
from fencepost.server.groups.share.record_codec import difference

AnyGroup = ClassicGroup | ConsumerGroup | ShareGroup
"""The same id may be a group of one kind today and of another tomorrow."""

G = TypeVar("G", bound=AnyGroup)


class GroupShard(Shard):
    """Groups by id, and their offsets. `topics` returns the cluster's topics as this coordinator knows them."""

    def __init__(self, settings: GroupSettings, tracer: Tracer, topics: Callable[[], Topics]) -> None:
        self.settings = settings
        self._tracer = tracer
        self._topics = topics
        self._groups: dict[str, AnyGroup] = {}
        self._offsets = CommittedOffsets()
        self._replayed = (ReplayedGroups(CONSUMER_LAYOUT), ReplayedGroups(SHARE_LAYOUT))
        self._deadlines = GroupDeadlines()
        self._expiry_ms = 0
        self._is_loaded = False
        self._not_looked_at: list[str] = []

    # --- state ------------------------------------------------------------------------------------

    def replay(self, key: bytes | None, value: bytes | None) -> None:
        """Take one record of the log in. Raises MalformedMessage when it is not what its version says."""
        known = None if key is None else read_key(key)
        if isinstance(known, OffsetKey):
            self._offsets.replay(known, value)
        elif known is None:
            return
        elif known.subject is not Subject.CLASSIC_GROUP:
            for replayed in self._replayed:
                replayed.replay(known, value)
        elif value is None:
            self._groups.pop(known.group_id, None)
        else:
            self._groups[known.group_id] = read_group(known.group_id, value)

    def replay_pending(self, producer_id: int, key: bytes | None, value: bytes | None) -> None:
        """Take in a record of a transaction, which counts when its marker says so. Raises MalformedMessage."""
        subject = None if key is None else read_key(key)
        if isinstance(subject, OffsetKey):
            self._offsets.replay_pending(producer_id, subject, value)

    def replay_marker(self, producer_id: int, is_commit: bool) -> None:
        """A producer's transaction has ended: its offsets count from now on, or never will."""
        for key, commit in self._offsets.replay_marker(producer_id, is_commit).items():
            if is_commit:
                self._groups.setdefault(key.group_id, ClassicGroup(key.group_id))
            if self._is_loaded and self._tracer.enabled:
                self._tracer.emit(
                    TxnOffsetResolved(key.group_id, *key.partition, commit.offset, producer_id, is_commit)
                )

    def loaded(self, now_ms: int) -> None:
        """The whole log was replayed: begin to serve. Members get a full session to find this coordinator."""
        for replayed in self._replayed:
            self._groups |= replayed.finish()
        for group_id in self._offsets.groups:
            self._groups.setdefault(group_id, ClassicGroup(group_id))
        for group_id, group in tuple(self._groups.items()):
            self._put(group_id, group.renewed(self._settings_of(group_id), now_ms))
        self._is_loaded = True
        self._expiry_ms = now_ms + self.settings.offsets_retention_check_ms

    def accept(self, decision: Decision) -> None:
        """Take in a decision whose records are in the log now."""
        for key, value in decision.records:
            if decision.producer is not None:
                self.replay_pending(decision.producer[0], key, value)
                continue
            subject = read_key(key)
            if isinstance(subject, OffsetKey):
                self._offsets.replay(subject, value)
        if self._tracer.enabled:
            for event in decision.traces:
                self._tracer.emit(event)
        for group_id, group in decision.after:
            if self._tracer.enabled:
                for event in _changes(self._groups.get(group_id), group):
                    self._tracer.emit(event)
            self._put(group_id, group)

    def traced(self) -> Iterator[TraceEvent]:
        """Yield what led to each group and its offsets, for a listener who comes late."""
        for group_id, group in self._groups.items():
            yield from _changes(None, group)
            yield from group.owners(self._topics().image)
            for partition, commit in self._offsets.settled(group_id).items():
                yield OffsetCommitted(group_id, -1, *partition, commit.offset, NO_EPOCH)

    def _put(self, group_id: str, group: AnyGroup | None) -> None:
        if group is None:
            self._groups.pop(group_id, None)
            return
        self._groups[group_id] = group
        deadline_ms = group.next_deadline_ms()
        if deadline_ms is not None:
            self._deadlines.advance(group_id, deadline_ms)

    def next_deadline_ms(self) -> int | None:
        """Return when `time_passed` should be asked at the latest."""
        if not self._groups:
            return None
        deadline_ms = self._deadlines.next_ms()
        return self._expiry_ms if deadline_ms is None else min(deadline_ms, self._expiry_ms)

    def time_passed(self, now: Moment) -> Decision | None:
        """Decide what time does to one group whose deadline has passed; None when there is none left."""
        while (group_id := self._deadlines.take_due(now.monotonic_ms)) is not None:
            group = self._groups.get(group_id)
            if group is None:
                continue
            deadline_ms = group.next_deadline_ms()
            if deadline_ms is None or deadline_ms > now.monotonic_ms:
                self._put(group_id, group)
                continue
            match group:
                case ClassicGroup():
                    return time_passed(self._classic_turn(group, now))
                case ConsumerGroup():
                    return consumers.decide_time_passed(self._turn(group, now))
                case ShareGroup():
                    return shares.decide_time_passed(self._turn(group, now))
        return self._expire_some(now)

    def _expire_some(self, now: Moment) -> Decision | None:
        """From time to time look through all groups, one decision a group, for offsets that have expired."""
        if now.monotonic_ms >= self._expiry_ms:  # what cannot be written now is looked at again then
            self._expiry_ms = now.monotonic_ms + self.settings.offsets_retention_check_ms
            self._not_looked_at = list(self._groups)
        while self._not_looked_at:
            group_id = self._not_looked_at.pop()
            group = self._groups.get(group_id)
            if group is None:
                continue
            offsets = self._offsets.settled(group_id)
            gone = expired(group, offsets, now.wall_ms, self.settings.offsets_retention_ms)
            records = self._offsets.tombstones(group_id, gone)
            ends = group.ends_with_its_offsets and len(gone) == len(self._offsets.partitions(group_id))
            if ends:
                records += group.tombstones()
            if records:
                after = ((group_id, None),) if ends else ()
                return self._removing("expired", Decision(tuple(records), after=after, is_atomic=False))
        return None

    def retry_at(self, decision: Decision, at_ms: int) -> None:
        """What time demands could not be written: ask again later."""
        for group_id, _ in decision.after:
            self._deadlines.set(group_id, at_ms)

    # --- members ----------------------------------------------------------------------------------

    def join(self, token: int, group_id: str, request: JoinRequest, now: Moment) -> Decision:
        """JoinGroup: answered with a JoinReply, mostly when the others have joined too."""
        settings, member_id = self.settings, request.member.member_id
        if not settings.session_timeout_ms_min <= request.session_timeout_ms <= settings.session_timeout_ms_max:
            return reply_now(token, JoinResponse(ErrorCode.INVALID_SESSION_TIMEOUT, member_id))
        group = self._groups.get(group_id)
        ended: list[LogRecord] = []
        match group:
            case ShareGroup():
                return reply_now(token, JoinResponse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, member_id))
            case ConsumerGroup() if group.members:
                return consumers.decide_join(self._turn(group, now), token, request)
            case ConsumerGroup():  # the next ones to use this name speak the classic protocol
                ended, group = group.tombstones(), None
        if group is None and member_id != UNKNOWN_MEMBER:
            refused = reply_now(token, JoinResponse(ErrorCode.UNKNOWN_MEMBER_ID, member_id))
            return replace(refused, records=tuple(ended), after=((group_id, None),)) if ended else refused
        decision = join(self._classic_turn(group or ClassicGroup(group_id), now), token, request)
        return replace(decision, records=(*ended, *decision.records)) if ended else decision

    def sync(self, token: int, group_id: str, request: SyncRequest, now: Moment) -> Decision:
        """SyncGroup: answered with a SyncReply, once the leader's assignment is committed."""
        match self._groups.get(group_id):
            case ClassicGroup() as group:
                return sync(self._classic_turn(group, now), token, request)
            case ConsumerGroup() as group:
                return consumers.decide_sync(self._turn(group, now), token, request)
        return reply_now(token, SyncResponse(ErrorCode.UNKNOWN_MEMBER_ID))

    def heartbeat(self, token: int, group_id: str, identity: MemberIdentity, now: Moment) -> Decision:
        """Heartbeat: answered with an ErrorCode, at once."""
        match self._groups.get(group_id):
            case ClassicGroup() as group:
                return heartbeat(self._classic_turn(group, now), token, identity)
            case ConsumerGroup() as group:
                return consumers.decide_classic_heartbeat(self._turn(group, now), token, identity)
        return reply_now(token, ErrorCode.UNKNOWN_MEMBER_ID)

    def leave(self, token: int, group_id: str, identities: Sequence[MemberIdentity], now: Moment) -> Decision:
        """LeaveGroup: answered with a tuple of ErrorCodes, one for each who leaves."""
        match self._groups.get(group_id):
            case ClassicGroup() as group:
                return leave(self._classic_turn(group, now), token, identities)
            case ConsumerGroup() as group:
                return consumers.decide_leave(self._turn(group, now), token, identities)
        return reply_now(token, tuple(ErrorCode.UNKNOWN_MEMBER_ID for _ in identities))

    def consumer_heartbeat(self, token: int, group_id: str, request: HeartbeatRequest, now: Moment) -> Decision:
        """ConsumerGroupHeartbeat: answered with a HeartbeatReply, once what it says is committed."""
        group = self._groups.get(group_id)
        own = group if isinstance(group, ConsumerGroup) else ConsumerGroup(group_id)
        return consumers.decide_heartbeat(group, self._turn(own, now), token, request)

    def share_heartbeat(self, token: int, group_id: str, request: ShareHeartbeat, now: Moment) -> Decision:
        """ShareGroupHeartbeat: answered with a HeartbeatReply, once what it says is committed."""
        group = self._groups.get(group_id)
        own = group if isinstance(group, ShareGroup) else ShareGroup(group_id)
        return shares.decide_heartbeat(group, self._turn(own, now), token, request)

    # --- offsets ----------------------------------------------------------------------------------

    def commit(
        self,
        token: int,
        group_id: str,
        identity: MemberIdentity,
        commits: Mapping[TopicPartition, CommitOffset],
        now: Moment,
        *,
        supports_member_epoch: bool = False,
        producer: tuple[int, int] | None = None,
    ) -> Decision:
        """OffsetCommit: answered with an ErrorCode for each partition, once committed.

        `supports_member_epoch`: the request is version 9 or later and may carry a member epoch (KIP-848). With
        a producer's id and epoch, TxnOffsetCommit: what it commits counts when its transaction does.
        """
        group = self._groups.get(group_id)
        if group is None and identity.generation >= 0:
            error = ErrorCode.GROUP_ID_NOT_FOUND if supports_member_epoch else ErrorCode.ILLEGAL_GENERATION
            return reply_now(token, dict.fromkeys(commits, error))
        before = group or ClassicGroup(group_id)
        in_transaction = producer is not None
        error = before.validate_offset_commit(
            identity, supports_member_epoch=supports_member_epoch, in_transaction=in_transaction
        )
        if error is not ErrorCode.NONE:
            return reply_now(token, dict.fromkeys(commits, error))
        records, errors = commit_records(group_id, commits, self.settings.offset_metadata_bytes_max)
        after = before.heard(identity.member_id, now.monotonic_ms)
        answers = (Answer(token, errors),)
        return Decision(records, answers, () if after is group else ((group_id, after),), producer=producer)

    def fetch(
        self,
        token: int,
        group_id: str,
        partitions: Sequence[TopicPartition] | None,
        identity: MemberIdentity | None = None,
        require_stable: bool = False,
    ) -> Decision:
        """OffsetFetch: answered with an offset for each partition, or (None) for all that have one.

        A member of the new protocol says who it is; an ErrorCode tells that it is not, or no longer.
        `require_stable`: an offset that an open transaction may change is UNSTABLE (KIP-447).
        """
        group = self._groups.get(group_id)
        error = ErrorCode.NONE if group is None or identity is None else group.fetch_refusal(identity)
        if error is not ErrorCode.NONE:
            return reply_now(token, error)
        return reply_when_committed(token, self._offsets.fetch(group_id, partitions, require_stable))

    def delete_offsets(self, token: int, group_id: str, partitions: Sequence[TopicPartition]) -> Decision:
        """OffsetDelete: answered with one ErrorCode for the whole, or with one for each partition."""
        group = self._groups.get(group_id)
        if group is None:
            return reply_now(token, ErrorCode.GROUP_ID_NOT_FOUND)
        refusals = deletion_refusals(group, partitions)
        if isinstance(refusals, ErrorCode):
            return reply_now(token, refusals)
        allowed = [key for key, error in refusals.items() if error is ErrorCode.NONE]
        return self._removing(
            "deleted", Decision(self._offsets.tombstones(group_id, allowed), (Answer(token, refusals),))
        )

    def on_topics_deleted(self, topics: Sequence[str]) -> Decision:
        """Topics were deleted: so are all offsets committed for them, pending ones too. Nobody is answered."""
        return self._removing(
            "topic-deleted", Decision(self._offsets.tombstones_of_topics(lambda name: name in topics), is_atomic=False)
        )

    def delete_offsets_of_missing_topics(self) -> Decision:
        """The same, of those that were deleted while nobody coordinated.

        Whoever coordinated before took offsets of topics only that it knew, and did not know yet of its successor, who
        therefore knows of all of them.
        """
        topics = self._topics().image.topics
        return self._removing(
            "topic-deleted",
            Decision(self._offsets.tombstones_of_topics(lambda name: name not in topics), is_atomic=False),
        )

    # --- whole groups -----------------------------------------------------------------------------

    def describe(self, token: int, group_id: str) -> Decision:
        """DescribeGroups: answered with a DescribedGroup, or None when there is no such classic group."""
        group = self._groups.get(group_id)
        if not isinstance(group, ClassicGroup):
            return reply_now(token, None)
        return reply_when_committed(token, group.described())

    def describe_consumers(self, token: int, group_id: str) -> Decision:
        """ConsumerGroupDescribe: answered with a DescribedConsumerGroup, or None when there is no such group.

        Of a classic group the answer is its DescribedGroup, so that the two can be told apart.
        """
        group = self._groups.get(group_id)
        if not isinstance(group, ConsumerGroup):
            return self.describe(token, group_id)
        return reply_when_committed(token, group.described(self._settings_of(group_id)))

    def describe_shares(self, token: int, group_id: str) -> Decision:
        """ShareGroupDescribe: answered with a DescribedConsumerGroup and the topics it shares; None without a group."""
        group = self._groups.get(group_id)
        if not isinstance(group, ShareGroup):
            return reply_now(token, None)
        return reply_when_committed(token, (group.described(self._settings_of(group_id)), group.shared))

    def alter_share_topics(
        self, token: int, group_id: str, added: Mapping[TopicId, SharedTopic], removed: Collection[TopicId]
    ) -> Decision:
        """An admin has moved a share group, or let it forget topics: answered with an ErrorCode, once committed.

        A group that nobody has joined yet begins with what is added.
        """
        known = self._groups.get(group_id)
        if known is None and not added:
            return reply_now(token, ErrorCode.NONE)
        group = ShareGroup(group_id) if known is None else known
        if not isinstance(group, ShareGroup):
            return reply_now(token, ErrorCode.GROUP_ID_NOT_FOUND)
        if group.members:
            return reply_now(token, ErrorCode.NON_EMPTY_GROUP)
        kept = {topic_id: topic for topic_id, topic in group.shared.items() if topic_id not in removed}
        more = {topic_id: topic.and_those_of(kept.get(topic_id)) for topic_id, topic in added.items()}
        after = replace(group, shared={**kept, **more})
        records = difference(None if known is None else group, after)
        return Decision(records, (Answer(token, ErrorCode.NONE),), ((group_id, after),))

    def has(self, group_id: str) -> bool:
        """Whether there is a group of any kind."""
        return group_id in self._groups

    def listed(self) -> list[ListedGroup]:
        """ListGroups: every group, by id."""
        return [group.listed() for _, group in sorted(self._groups.items())]

    def delete(self, token: int, group_id: str) -> Decision:
        """DeleteGroups: answered with an ErrorCode; only an empty group can be deleted, with all its offsets."""
        group = self._groups.get(group_id)
        if group is None:
            return reply_now(token, ErrorCode.GROUP_ID_NOT_FOUND)
        if not group.is_empty:
            return reply_now(token, ErrorCode.NON_EMPTY_GROUP)
        offsets = self._offsets.tombstones(group_id, self._offsets.partitions(group_id))
        records = (*offsets, *group.tombstones())
        answers = (Answer(token, ErrorCode.NONE),)
        return self._removing("group-deleted", Decision(records, answers, after=((group_id, None),), is_atomic=False))

    # --- inside -----------------------------------------------------------------------------------

    def _removing(self, reason: str, decision: Decision) -> Decision:
        """Add a trace event for each offset tombstone of a decision."""
        if not self._tracer.enabled:
            return decision
        keys = [read_key(key) for key, _ in decision.records]
        removed = [OffsetRemoved(key.group_id, *key.partition, reason) for key in keys if isinstance(key, OffsetKey)]
        return replace(decision, traces=removed)

    def _turn(self, group: G, now: Moment) -> GroupOperation[G]:
        return GroupOperation(group, self._topics(), self._settings_of(group.group_id), now)

    def _classic_turn(self, group: ClassicGroup, now: Moment) -> ClassicOperation:
        return ClassicOperation(group, self._topics(), self.settings, now)

    def _settings_of(self, group_id: str) -> GroupSettings:
        return self.settings.for_group(self._topics().image.group_configs(group_id))


def _changes(before: AnyGroup | None, after: AnyGroup | None) -> Iterator[TraceEvent]:
    """Tell of another state or epoch, and of members of the new protocol that are gone.

    A group that changes its kind begins again.
    """
    known = before if type(before) is type(after) else None
    if isinstance(before, ModernGroup):
        staying = () if known is None or after is None else after.members
        yield from (
            ConsumerGone(before.group_id, member_id) for member_id in before.members if member_id not in staying
        )
    if after is not None:
        was = GroupStateChanged(after.group_id, "Empty", 0, (), "") if known is None else known.traced()
        now = after.traced()
        if (was.state, was.generation) != (now.state, now.generation):
            yield now
    elif before is not None:
        yield replace(before.traced(), state="Dead", members=(), leader="")
