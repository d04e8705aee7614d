"""Commits and fetches a group's offsets. The subclasses add membership, one for each group protocol."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from contextlib import suppress
from itertools import count
from typing import Literal, NamedTuple, TypeVar

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.units import NEVER
from fencepost.client.consumer.background import Background, Coordinator
from fencepost.client.consumer.classic_member import Generation
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.errors import error_for
from fencepost.client.consumer.positions import FetchPosition, Positions
from fencepost.client.consumer.wire import by_topic
from fencepost.client.errors import COORDINATOR_MOVED, RETRIABLE, ClientError, CommitFailed
from fencepost.client.timing import now_ms
from fencepost.protocol.wire import ApiKey, Fields

T = TypeVar("T")
Offsets = Mapping[TopicPartition, FetchPosition]
Change = Literal["assigned", "revoked", "lost"]

_LAST_VERSION_WITH_NAMES = 9
_EXPECTED = (
    *RETRIABLE,
    ErrorCode.GROUP_AUTHORIZATION_FAILED,
    ErrorCode.STALE_MEMBER_EPOCH,
    ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    ErrorCode.UNKNOWN_MEMBER_ID,
)


class GroupMetadata(NamedTuple):
    """Identifies a member in a transaction (Java: `ConsumerGroupMetadata`). The defaults represent a non-member."""

    group_id: str
    generation_id: int = -1
    member_id: str = ""
    group_instance_id: str | None = None


class RebalanceCallbacks(NamedTuple):
    """What a member calls when its assignment changes."""

    on_change: Callable[[Change, list[TopicPartition]], None] = lambda change, partitions: None
    """Observes each change, even between calls of `poll`. Lost partitions may already have another owner."""
    on_revoke: Callable[[], Awaitable[None]] | None = None
    """The application's `ConsumerRebalanceListener`. `poll` and `close` await it before they revoke partitions."""


NO_CALLBACKS = RebalanceCallbacks()


class Membership:
    """The group of a consumer that assigns its own partitions, and is therefore not a member."""

    def __init__(
        self,
        config: ConsumerConfig,
        background: Background,
        positions: Positions,
        callbacks: RebalanceCallbacks = NO_CALLBACKS,
    ) -> None:
        assert config.group_id is not None
        self.coordinator = Coordinator(background, config.group_id)
        self.next_auto_commit_ms = NEVER
        self._config = config
        self._background = background
        self._positions = positions
        self._callbacks = callbacks
        self._auto_commit: asyncio.Task[None] | None = None
        self._final_commit: asyncio.Task[None] | None = None
        self._schedule_auto_commit(config.auto_commit_interval_ms)

    @property
    def generation(self) -> Generation:
        """The generation or member epoch that owns the current assignment."""
        return Generation()

    @property
    def last_generation(self) -> Generation:
        """The latest generation or epoch that the member had. It outlasts an eviction, so that commits are fenced."""
        return self.generation

    @property
    def is_stable(self) -> bool:
        """Whether no rebalance is in progress, as far as the consumer knows."""
        return True

    async def on_poll(self, deadline_ms: int) -> None:
        """Do the work that must not overlap with the application's processing."""
        self.coordinator.raise_error()
        if now_ms() >= self.next_auto_commit_ms:
            self._schedule_auto_commit(self._config.auto_commit_interval_ms)
            if self._auto_commit is None or self._auto_commit.done():
                self._auto_commit = self._background.spawn(self._commit_in_background(self._positions.consumed()))

    async def commit(self, offsets: Offsets) -> None:
        """Commit offsets, and retry until that succeeds or fails permanently. The caller limits the time."""
        if offsets:
            await self.with_retries(lambda: self._commit_once(offsets), retries_stale_epoch=False)

    async def fetch_offsets(self, partitions: Iterable[TopicPartition]) -> Offsets:
        """Send one OffsetFetch request. It fails while a transaction's offsets are pending (KIP-447)."""
        group = {"group_id": self._config.group_id, "topics": by_topic(partitions, "name", "partition_indexes")}

        def build(version: int) -> Fields:
            return {"require_stable": True, **({"groups": [group | self._fetch_identity()]} if version >= 8 else group)}

        response = await self.coordinator.request(ApiKey.OFFSET_FETCH, build, max_version=_LAST_VERSION_WITH_NAMES)
        result = response.groups[0] if hasattr(response, "groups") else response
        entries = [(topic.name, entry) for topic in result.topics for entry in topic.partitions]
        if code := result.error_code or next((entry.error_code for _, entry in entries if entry.error_code), None):
            if code in COORDINATOR_MOVED:
                self.coordinator.mark_unknown()
            raise error_for(code, *_EXPECTED)
        return {
            TopicPartition(topic, entry.partition_index): FetchPosition(
                entry.committed_offset, entry.committed_leader_epoch
            )
            for topic, entry in entries
            if entry.committed_offset >= 0
        }

    async def with_retries(self, attempt: Callable[[], Awaitable[T]], *, retries_stale_epoch: bool = True) -> T:
        """Repeat a request to the coordinator while its errors are retriable.

        A member epoch is stale if a heartbeat changed it meanwhile. The application's own commit then fails, because it
        may include partitions that the member no longer owns.
        """
        attempts = count()
        while True:
            await self.coordinator.wait()
            try:
                return await attempt()
            except ClientError as error:
                if error.code is ErrorCode.STALE_MEMBER_EPOCH:
                    if not retries_stale_epoch or self.generation.id < 0:
                        raise CommitFailed(error.code.name) from None
                elif not error.is_retriable:
                    raise
            await self._background.back_off(next(attempts))

    async def commit_before_release(self, timeout_ms: int) -> None:
        """Auto-commit for the last time. If that fails, the partitions' next owner repeats some records.

        Each attempt takes the current positions. Older ones could rewind a partition that is still read, or was lost.
        """
        if self._config.enable_auto_commit and self._positions.consumed():
            with suppress(ClientError):
                async with self._background.time_limit("commit", timeout_ms):
                    await self.with_retries(lambda: self._commit_once(self._positions.consumed()))

    async def leave(self) -> None:
        """Release the partitions, and leave the group."""

    def _commit_generation(self) -> Generation:
        return self.generation

    def _fetch_identity(self) -> dict[str, object]:
        return {}

    def _membership_error(self, sent: Generation, code: ErrorCode) -> ClientError | None:
        return CommitFailed(code.name) if code is ErrorCode.UNKNOWN_MEMBER_ID else None

    def _has_committed_before_rebalance(self) -> bool:
        """Start the auto-commit that precedes a rebalance, and return whether it has ended."""
        if not self._config.enable_auto_commit or (self._final_commit is None and not self._positions.states):
            return True
        if self._final_commit is None:
            self._final_commit = self._background.spawn(self.commit_before_release(self._config.max_poll_interval_ms))
        if not self._final_commit.done():
            return False
        self._final_commit = None
        return True

    async def _release(self, change: Change, partitions: Collection[TopicPartition]) -> None:
        if partitions:
            if change == "revoked" and self._callbacks.on_revoke is not None:
                await self._callbacks.on_revoke()
            self._callbacks.on_change(change, sorted(partitions))
            self._positions.assign(self._positions.states.keys() - set(partitions))

    def _acquire(self, assignment: Collection[TopicPartition]) -> None:
        added = sorted(set(assignment) - self._positions.states.keys())
        self._positions.assign(assignment)
        interval_ms, phases = self._config.auto_commit_interval_ms, self._background.network.phases
        self._schedule_auto_commit(phases.delay_ms("auto-commit", interval_ms) if assignment else interval_ms)
        self._callbacks.on_change("assigned", added)

    def _schedule_auto_commit(self, delay_ms: int) -> None:
        if self._config.enable_auto_commit:
            self.next_auto_commit_ms = now_ms() + max(delay_ms, 1)

    async def _commit_in_background(self, offsets: Offsets) -> None:
        """The application does not see a failed auto-commit. The next one covers the same records."""
        try:
            await self._commit_once(offsets)
        except ClientError as error:
            if error.is_retriable:
                self._schedule_auto_commit(self._config.retry_backoff_ms)
            elif error.code is ErrorCode.FENCED_INSTANCE_ID:
                raise

    async def _commit_once(self, offsets: Offsets, sent: Generation | None = None) -> None:
        if not offsets:
            return
        sent = sent or self._commit_generation()
        entries = (
            (
                topic,
                {"partition_index": number, "committed_offset": at.offset, "committed_leader_epoch": at.leader_epoch},
            )
            for (topic, number), at in offsets.items()
        )
        request = {
            "group_id": self._config.group_id,
            "generation_id_or_member_epoch": sent.id,
            "member_id": sent.member_id,
            "group_instance_id": self._config.group_instance_id if sent.member_id else None,
            "topics": by_topic(((topic, {**entry, "committed_metadata": ""}) for topic, entry in entries), "name"),
        }
        response = await self.coordinator.request(ApiKey.OFFSET_COMMIT, request, max_version=_LAST_VERSION_WITH_NAMES)
        if code := next(
            (partition.error_code for t in response.topics for partition in t.partitions if partition.error_code), None
        ):
            if code in (*COORDINATOR_MOVED, ErrorCode.REQUEST_TIMED_OUT):
                self.coordinator.mark_unknown()
            raise self._membership_error(sent, code) or error_for(code, *_EXPECTED)
        self._positions.on_committed(offsets)
