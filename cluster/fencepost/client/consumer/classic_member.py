"""A member of a group with the classic protocol (Java: `AbstractCoordinator`).

    UNJOINED -- JoinGroup sent --> PREPARING_REBALANCE -- response --> COMPLETING_REBALANCE -- SyncGroup --> STABLE

A member that must rejoin sets `needs_rejoin`, and the application's next `poll` starts the rebalance. A member that the
coordinator no longer knows goes back to UNJOINED, and has lost its partitions.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from enum import Enum, auto
from typing import NamedTuple

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.groups import JoinReason
from fencepost.client.consumer import wire
from fencepost.client.consumer.assignors import COOPERATIVE_STICKY, STICKY, Member, assign
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.errors import error_for
from fencepost.client.errors import COORDINATOR_MOVED, BrokerError, ClientError, CommitFailed
from fencepost.protocol.wire import INT32, Fields, Message

_EVICTED = (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.ILLEGAL_GENERATION)
_REJOIN_AT_ONCE = (*_EVICTED, ErrorCode.REBALANCE_IN_PROGRESS, ErrorCode.MEMBER_ID_REQUIRED)
_SYNC_ERRORS = (*COORDINATOR_MOVED, ErrorCode.FENCED_INSTANCE_ID, ErrorCode.GROUP_AUTHORIZATION_FAILED)
_JOIN_ERRORS = (
    *_SYNC_ERRORS,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.GROUP_MAX_SIZE_REACHED,
    ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
    ErrorCode.INVALID_GROUP_ID,
    ErrorCode.INVALID_SESSION_TIMEOUT,
    ErrorCode.UNSUPPORTED_VERSION,
)
_PROTOCOL_TYPE = "consumer"


class ClassicMemberState(Enum):
    """The member's state in the classic protocol."""

    UNJOINED = auto()
    PREPARING_REBALANCE = auto()
    COMPLETING_REBALANCE = auto()
    STABLE = auto()


class Generation(NamedTuple):
    """A member's ID and its generation or member epoch. The default represents a non-member."""

    id: int = -1
    member_id: str = ""


class ClassicProtocol:
    """Builds the member's requests, and applies the responses."""

    def __init__(self, config: ConsumerConfig, topics: Sequence[str], on_rejoin: Callable[[JoinReason], None]) -> None:
        self.state = ClassicMemberState.UNJOINED
        self.generation = Generation()
        self.needs_rejoin = True
        self.has_lost_partitions = False
        self._config = config
        self._topics = topics
        self._on_rejoin = on_rejoin
        self._assignment: Sequence[TopicPartition] = ()
        self._assignment_generation = -1

    @property
    def sends_heartbeats(self) -> bool:
        """Whether heartbeats are due. While a JoinGroup request waits, it keeps the session alive by itself."""
        return self.state in (ClassicMemberState.COMPLETING_REBALANCE, ClassicMemberState.STABLE)

    def request_rejoin(self, reason: JoinReason) -> None:
        """Join again at the next `poll`. Only the first reason is reported."""
        if not self.needs_rejoin:
            self._on_rejoin(reason)
        self.needs_rejoin = True

    def join_request(self, owned: Sequence[TopicPartition]) -> Fields:
        """Start a rebalance, and offer each configured assignor."""
        self.state, config = ClassicMemberState.PREPARING_REBALANCE, self._config
        me = Member(self.generation.member_id, config.group_instance_id, self._topics, owned, self.generation.id)
        user_data = {COOPERATIVE_STICKY: INT32.pack(self._assignment_generation)}
        if self._assignment_generation >= 0:
            user_data[STICKY] = wire.write_ownership(self._assignment, self._assignment_generation)
        return {
            **self._identity(),
            "session_timeout": wire.ms(config.session_timeout_ms),
            "rebalance_timeout": wire.ms(config.max_poll_interval_ms),
            "protocol_type": _PROTOCOL_TYPE,
            "protocols": [
                {"name": name, "metadata": wire.write_subscription(me, user_data.get(name), config.client_rack)}
                for name in config.assignors
            ],
        }

    def on_join(self, response: Message) -> list[Member] | None:
        """Return the members if this one leads the group, else an empty list. None means that it must join again."""
        code = response.error_code
        if code is ErrorCode.MEMBER_ID_REQUIRED:
            self.generation = Generation(-1, response.member_id)
        if not self._has_succeeded(code, _JOIN_ERRORS) or self.state is not ClassicMemberState.PREPARING_REBALANCE:
            return None
        self.state = ClassicMemberState.COMPLETING_REBALANCE
        self.generation = Generation(response.generation_id, response.member_id)
        return [wire.read_subscription(member, response.protocol_name) for member in response.members]

    def sync_request(self, joined: Message, members: Sequence[Member], partition_counts: Mapping[str, int]) -> Fields:
        """Return the request for this member's assignment. The leader's request has the assignment of all members."""
        is_assigning = members and not getattr(joined, "skip_assignment", False)  # a static leader that restarts
        shares = assign(joined.protocol_name, members, partition_counts) if is_assigning else {}
        return {
            **self.heartbeat_request(),
            "protocol_type": _PROTOCOL_TYPE,
            "protocol_name": joined.protocol_name,
            "assignments": [{"member_id": key, "assignment": wire.write_assignment(shares[key])} for key in shares],
        }

    def on_sync(self, response: Message) -> Sequence[TopicPartition] | None:
        """Return the member's partitions, or None if it must join again."""
        if (
            not self._has_succeeded(response.error_code, _SYNC_ERRORS)
            or self.state is not ClassicMemberState.COMPLETING_REBALANCE
        ):
            return None
        self.state, self.needs_rejoin = ClassicMemberState.STABLE, False
        self._assignment, self._assignment_generation = wire.read_assignment(response.assignment), self.generation.id
        return self._assignment

    def heartbeat_request(self) -> Fields:
        """Build a Heartbeat request."""
        return {**self._identity(), "generation_id": self.generation.id}

    def on_heartbeat(self, sent: Generation, code: ErrorCode) -> bool:
        """Return whether the coordinator renewed the session. Raises BrokerError if another instance has fenced it."""
        if code is ErrorCode.REBALANCE_IN_PROGRESS:
            if self.state is ClassicMemberState.STABLE:
                self.request_rejoin("rebalance")
        elif code in (*_EVICTED, ErrorCode.FENCED_INSTANCE_ID) and sent == self.generation:
            self._on_removed(code)
            if code is ErrorCode.FENCED_INSTANCE_ID:
                raise BrokerError(code)
        return code in (ErrorCode.NONE, ErrorCode.REBALANCE_IN_PROGRESS)

    def expire_session(self) -> None:
        """Assume that the coordinator has removed the member."""
        self._on_removed(ErrorCode.UNKNOWN_MEMBER_ID)

    def commit_generation(self) -> Generation:
        """Return the generation for a commit. Only a stable member may commit."""
        if self.state is ClassicMemberState.UNJOINED:
            raise CommitFailed("the consumer is not a member of its group")
        if self.state is not ClassicMemberState.STABLE:
            raise BrokerError(ErrorCode.REBALANCE_IN_PROGRESS)
        return self.generation

    def on_commit_error(self, sent: Generation, code: ErrorCode) -> ClientError | None:
        """Return the exception for an error that concerns membership, and None for any other."""
        is_current = sent == self.generation
        if code is ErrorCode.REBALANCE_IN_PROGRESS:
            self.request_rejoin("rebalance")
            return BrokerError(code)
        if code is ErrorCode.FENCED_INSTANCE_ID and is_current:
            return BrokerError(code)
        if code not in (*_EVICTED, ErrorCode.FENCED_INSTANCE_ID):
            return None
        if not is_current and self.state is ClassicMemberState.PREPARING_REBALANCE:
            return BrokerError(ErrorCode.REBALANCE_IN_PROGRESS)
        if code in _EVICTED:
            self._on_removed(code)
        return CommitFailed(code.name)

    def leave(self) -> Fields | None:
        """Leave the group, and return the LeaveGroup request. A static member sends none, and times out."""
        member_id = self.generation.member_id
        is_known = self.state is not ClassicMemberState.UNJOINED and member_id
        self._reset(ErrorCode.UNKNOWN_MEMBER_ID)
        if not is_known or self._config.group_instance_id is not None:
            return None
        return {"group_id": self._config.group_id, "members": [{"member_id": member_id}]}

    def _identity(self) -> Fields:
        config, member_id = self._config, self.generation.member_id
        return {"group_id": config.group_id, "member_id": member_id, "group_instance_id": config.group_instance_id}

    def _has_succeeded(self, code: ErrorCode, expected: Sequence[ErrorCode]) -> bool:
        if code in _EVICTED:
            self._on_removed(code)
        if code and code not in _REJOIN_AT_ONCE:
            raise error_for(code, *expected)
        return not code

    def _on_removed(self, code: ErrorCode) -> None:
        if self.state is not ClassicMemberState.UNJOINED:
            self._on_rejoin("removed")
        self._reset(code)

    def _reset(self, code: ErrorCode) -> None:
        """After ILLEGAL_GENERATION the coordinator still knows the member's ID."""
        self.state, self.needs_rejoin, self.has_lost_partitions = ClassicMemberState.UNJOINED, True, True
        self.generation = Generation(-1, self.generation.member_id if code is ErrorCode.ILLEGAL_GENERATION else "")
