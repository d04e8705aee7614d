"""A group shard with an in-memory log and a manual clock, driven as the coordinator would drive it.

Records are appended and committed immediately. Time passes only in `sleep`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from copy import copy
from typing import Any, Self

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.ports import SilentTracer
from fencepost.server.coordination.decisions import Decision, LogRecord
from fencepost.server.coordination.moments import Moment
from fencepost.server.groups import (
    CommitOffset,
    DescribedGroup,
    GroupSettings,
    GroupShard,
    JoinRequest,
    JoinResponse,
    MemberIdentity,
    SyncRequest,
    SyncResponse,
    Topics,
)
from fencepost.server.metadata import MetadataImage

GROUP = "g"
SESSION_MS = 10_000
REBALANCE_MS = 60_000
RANGE = (("range", b"range-subscription"),)
START_MS = 5_000
WALL_MS = 1_700_000_000_000
ORDERS = TopicPartition("orders", 0)


class DrivenGroups:
    """A shard under test. `join` and `sync` return a token, for which `response` is None while it is pending."""

    def __init__(self, **settings: int) -> None:
        self.settings = GroupSettings(**settings)
        self.topics = Topics(MetadataImage.empty("cluster"))
        self.shard = GroupShard(self.settings, SilentTracer(), lambda: self.topics)
        self.now_ms = START_MS
        self.log: list[LogRecord] = []
        self.log_is_full = False
        self.responses: dict[int, Any] = {}
        self._next_token = 0
        self._next_member = 0

    # --- the coordinator's side ---------------------------------------------------------------

    @property
    def now(self) -> Moment:
        return Moment(self.now_ms, WALL_MS + self.now_ms)

    def apply(self, decision: Decision) -> bool:
        """Append a decision's records, apply it and respond. Returns False, with no effect, if the log is full."""
        if decision.records and self.log_is_full:
            return False
        self.log += decision.records
        self.shard.accept(decision)
        for completion in decision.completions:
            assert completion.token not in self.responses, "duplicate response"
            self.responses[completion.token] = completion.reply
        return True

    def submit(self, decide: Callable[[int], Decision]) -> int:
        token, self._next_token = self._next_token, self._next_token + 1
        if not self.apply(decide(token)):
            self.responses[token] = ErrorCode.COORDINATOR_NOT_AVAILABLE
        return token

    def sleep(self, duration_ms: int) -> None:
        """Advance the clock, processing each timeout at its deadline."""
        end_ms = self.now_ms + duration_ms
        while (due_ms := self.shard.next_deadline_ms()) is not None and due_ms <= end_ms:
            self.now_ms = max(self.now_ms, due_ms)
            while (decision := self.shard.time_passed(self.now)) is not None:
                if not self.apply(decision):
                    self.shard.retry_at(decision, self.now_ms + 500)
        self.now_ms = end_ms

    def failover(self) -> Self:
        """Return a new coordinator that has loaded this one's log."""
        successor = copy(self)
        successor.log, successor.responses = list(self.log), {}
        successor.shard = GroupShard(self.settings, SilentTracer(), lambda: successor.topics)
        for key, value in self.log:
            successor.shard.replay(key, value)
        successor.shard.loaded(self.now_ms)
        return successor

    def response(self, token: int) -> Any:
        return self.responses.get(token)

    # --- client requests ----------------------------------------------------------------------

    def join(self, member_id: str = "", **changes: Any) -> int:
        self._next_member += 1
        instance_id = changes.pop("instance_id", None)
        values: dict[str, Any] = {
            "new_member_id": f"m{self._next_member}",
            "client_id": "client",
            "client_host": "/host",
            "session_timeout_ms": SESSION_MS,
            "rebalance_timeout_ms": REBALANCE_MS,
            "protocol_type": "consumer",
            "protocols": RANGE,
            **changes,
        }
        request = JoinRequest(MemberIdentity(member_id, instance_id), **values)
        return self.submit(lambda token: self.shard.join(token, GROUP, request, self.now))

    def sync(self, member_id: str, generation: int, assignments: Mapping[str, bytes] | None = None, **more: Any) -> int:
        identity = MemberIdentity(member_id, more.pop("instance_id", None), generation)
        request = SyncRequest(identity, assignments or {}, **more)
        return self.submit(lambda token: self.shard.sync(token, GROUP, request, self.now))

    def heartbeat(self, member_id: str, generation: int, instance_id: str | None = None) -> ErrorCode:
        identity = MemberIdentity(member_id, instance_id, generation)
        token = self.submit(lambda token: self.shard.heartbeat(token, GROUP, identity, self.now))
        error: ErrorCode = self.responses[token]
        return error

    def leave(self, *members: str | tuple[str, str]) -> tuple[ErrorCode, ...]:
        """Send LeaveGroup. A static member is given as (member ID, instance ID)."""
        identities = [MemberIdentity(*(member if isinstance(member, tuple) else (member,))) for member in members]
        token = self.submit(lambda token: self.shard.leave(token, GROUP, identities, self.now))
        errors: tuple[ErrorCode, ...] = self.responses[token]
        return errors

    def commit(self, offset: int, member_id: str = "", generation: int = -1, **more: Any) -> ErrorCode:
        """Commit an offset for `partition`, which defaults to orders-0."""
        partition = more.pop("partition", ORDERS)
        identity = MemberIdentity(member_id, more.pop("instance_id", None), generation)
        supports_member_epoch = more.pop("supports_member_epoch", False)
        commits = {partition: CommitOffset(offset, commit_timestamp_ms=self.now.wall_ms, **more)}
        token = self.submit(
            lambda token: self.shard.commit(
                token, GROUP, identity, commits, self.now, supports_member_epoch=supports_member_epoch
            )
        )
        response = self.responses[token]
        if isinstance(response, ErrorCode):
            return response
        error: ErrorCode = response[partition]
        return error

    def committed(self, group_id: str = GROUP) -> dict[TopicPartition, int]:
        token = self.submit(lambda token: self.shard.fetch(token, group_id, None))
        return {key: commit.offset for key, commit in self.responses[token].items()}

    def fetched(self, member_id: str = "", epoch: int = -1) -> int | ErrorCode:
        """Fetch the offset of orders-0 as a consumer protocol member."""
        identity = MemberIdentity(member_id, None, epoch)
        token = self.submit(lambda token: self.shard.fetch(token, GROUP, [ORDERS], identity))
        response = self.responses[token]
        if isinstance(response, ErrorCode):
            return response
        offset: int = response[ORDERS].offset
        return offset

    def deleted(self) -> ErrorCode:
        token = self.submit(lambda token: self.shard.delete(token, GROUP))
        error: ErrorCode = self.responses[token]
        return error

    def deleted_offsets(self, *names: str) -> list[ErrorCode]:
        partitions = [TopicPartition.parse(name) for name in names]
        token = self.submit(lambda token: self.shard.delete_offsets(token, GROUP, partitions))
        return [self.responses[token][partition] for partition in partitions]

    def described(self) -> DescribedGroup | None:
        token = self.submit(lambda token: self.shard.describe(token, GROUP))
        group: DescribedGroup | None = self.responses[token]
        return group

    @property
    def state(self) -> str:
        group = self.described()
        return "Dead" if group is None else group.state

    # --- multi-step helpers -------------------------------------------------------------------

    def joined(self, token: int) -> JoinResponse:
        response = self.responses[token]
        assert isinstance(response, JoinResponse) and response.error is ErrorCode.NONE, response
        return response

    def synced(self, token: int) -> SyncResponse:
        response = self.responses[token]
        assert isinstance(response, SyncResponse) and response.error is ErrorCode.NONE, response
        return response

    def form(self, count: int, **changes: Any) -> list[str]:
        """Form a stable group with `count` members, and return their IDs, the leader's first."""
        tokens = [self.join(**changes) for _ in range(count)]
        self.sleep(self.settings.initial_rebalance_delay_ms * 2 + 1)
        responses = [self.joined(token) for token in tokens]
        self.assign(responses)
        return [response.member_id for response in responses]

    def assign(self, responses: list[JoinResponse]) -> None:
        """Sync every member, the leader last. Each assignment contains the member's ID."""
        assignments = {response.member_id: f"assignment of {response.member_id}".encode() for response in responses}
        tokens = {}
        for response in sorted(responses, key=lambda response: response.member_id == response.leader):
            is_leader = response.member_id == response.leader
            tokens[response.member_id] = self.sync(
                response.member_id, response.generation, assignments if is_leader else None
            )
        for member_id, token in tokens.items():
            assert self.synced(token).assignment == assignments[member_id]
