"""Drives a `ClassicProtocol` (Java: `ConsumerCoordinator`).

An eager member revokes all its partitions before it joins. A cooperative one keeps consuming, revokes only what its new
assignment lacks, and then joins again so that others can have that (KIP-429).
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.client.connection import Expiry
from fencepost.client.consumer.background import Background
from fencepost.client.consumer.classic_member import ClassicMemberState, ClassicProtocol, Generation
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.group import Membership, RebalanceCallbacks
from fencepost.client.consumer.positions import Positions
from fencepost.client.errors import ClientError, Kafka
from fencepost.client.timing import Signal, now_ms
from fencepost.protocol.wire import ApiKey, Fields, MalformedMessage, Message

_JOIN_TIMEOUT_MARGIN_MS = 5_000


class ClassicMembership(Membership):
    """Rebalances start and complete only inside `poll`. Heartbeats continue in the background."""

    def __init__(
        self,
        config: ConsumerConfig,
        background: Background,
        positions: Positions,
        callbacks: RebalanceCallbacks,
        topics: Sequence[str],
    ) -> None:
        super().__init__(config, background, positions, callbacks)
        self._member = ClassicProtocol(config, topics, background.trace_join)
        background.trace_join("started")
        self._topics = topics
        self._generation = Generation()
        self._joining: asyncio.Task[Sequence[TopicPartition] | None] | None = None
        self._assigned_counts: dict[str, int | None] = {}
        """In the leader, the partition counts from which it computed the assignment."""
        self._heartbeats: asyncio.Task[None] | None = None
        self._rescheduled = Signal()
        self._next_heartbeat_ms = self._session_deadline_ms = self._heartbeat_failures = 0

    @property
    def generation(self) -> Generation:
        """The generation of the last completed rebalance."""
        return self._generation

    @property
    def is_stable(self) -> bool:
        """Whether the member has its assignment, and no reason to rejoin."""
        return self._joining is None and not self._member.needs_rejoin

    async def on_poll(self, deadline_ms: int) -> None:
        """Advance a rebalance. Without a coordinator, `poll` waits for one before it returns any records."""
        if not await self.coordinator.wait(deadline_ms):
            return
        await self._advance_rebalance()
        if self.is_stable:
            await super().on_poll(deadline_ms)
        else:
            self.next_auto_commit_ms = max(self.next_auto_commit_ms, deadline_ms)

    async def _advance_rebalance(self) -> None:
        member, counts = self._member, self._background.metadata.partition_counts
        if self._joining is not None and self._joining.done():
            joined, self._joining = self._joining, None
            assignment = None if joined.exception() else joined.result()
            if assignment is not None and member.state is ClassicMemberState.STABLE:
                await self._complete_rebalance(assignment)
        if any(counts.get(topic) != count for topic, count in self._assigned_counts.items()):
            member.request_rejoin("metadata")
        if self._joining is None and member.needs_rejoin and await self._prepare_rebalance():
            self._start_join()

    def _start_join(self) -> None:
        self._joining = self._background.spawn(self._join(self._member.join_request(list(self._positions.states))))

    def _timeout(self, api: ApiKey) -> dict[str, Any]:
        """Return the options of a request that does not have the usual timeout."""
        config = self._config
        is_longer = config.max_poll_interval_ms + _JOIN_TIMEOUT_MARGIN_MS > config.request_timeout_ms
        if api is ApiKey.JOIN_GROUP and is_longer:
            return config.timeout("max.poll.interval.ms", _JOIN_TIMEOUT_MARGIN_MS)
        return {}

    async def leave(self) -> None:
        """Release the partitions, and send LeaveGroup."""
        is_member = self._member.state is ClassicMemberState.STABLE
        await self._release("revoked" if is_member else "lost", self._positions.states)
        await self._send_leave()

    async def _request(self, api: ApiKey, request: Fields) -> Message:
        return await self.coordinator.request(api, request, **self._timeout(api))

    async def _prepare_rebalance(self) -> bool:
        member, owned = self._member, self._positions.states
        if not self._config.is_cooperative:
            self._positions.pause_for_revocation(owned)
        if not member.has_lost_partitions and not self._has_committed_before_rebalance():
            return False
        if member.has_lost_partitions or not self._config.is_cooperative:
            await self._release("lost" if member.has_lost_partitions else "revoked", owned)
        member.has_lost_partitions, self._assigned_counts, self._final_commit = False, {}, None
        return True

    async def _join(self, request: Fields) -> Sequence[TopicPartition] | None:
        """Join and sync once. Return None if another attempt is needed."""
        member, config, metadata = self._member, self._config, self._background.metadata
        try:
            joined = await self._request(ApiKey.JOIN_GROUP, request)
            if (members := member.on_join(joined)) is None:
                return None
            self._start_heartbeats()
            if members:
                topics = sorted({topic for member in members for topic in member.topics})
                metadata.set_topics([*self._topics, *topics])
                if metadata.is_update_requested:
                    await self._background.refresh_metadata()
                self._assigned_counts = {topic: metadata.partition_counts.get(topic) for topic in topics}
            sync = member.sync_request(joined, members, metadata.partition_counts)
            return member.on_sync(await self._request(ApiKey.SYNC_GROUP, sync))
        except MalformedMessage as error:
            raise Kafka(f"cannot read a subscription or an assignment: {error}") from error
        except ClientError as error:
            if not error.is_retriable:
                raise
        await asyncio.sleep(config.retry_backoff_ms / 1000)
        return None

    async def _complete_rebalance(self, assignment: Sequence[TopicPartition]) -> None:
        self._generation = self._member.generation
        if any(partition.topic not in self._topics for partition in assignment):
            self._member.request_rejoin("metadata")
            return
        if revoked := self._positions.states.keys() - set(assignment):
            await self._release("revoked", revoked)
            self._member.request_rejoin("revoked")
        self._acquire(assignment)

    def _commit_generation(self) -> Generation:
        return self._member.commit_generation()

    def _membership_error(self, sent: Generation, code: ErrorCode) -> ClientError | None:
        return self._member.on_commit_error(sent, code)

    def _start_heartbeats(self) -> None:
        phases = self._background.network.phases
        self._next_heartbeat_ms = now_ms() + phases.delay_ms("heartbeat", self._config.heartbeat_interval_ms)
        self._background.heartbeat_due_ms = self._next_heartbeat_ms
        self._session_deadline_ms = now_ms() + self._config.session_timeout_ms
        if self._heartbeats is None or self._heartbeats.done():
            self._heartbeats = self._background.spawn(self._run_heartbeats())

    async def _run_heartbeats(self) -> None:
        background, config = self._background, self._config
        while self._member.sends_heartbeats:
            now = now_ms()
            if not self.coordinator.is_known():
                await background.changed.wait()
                self._session_deadline_ms = now_ms() + config.session_timeout_ms
            elif now >= self._session_deadline_ms:
                renewed_ms = self._session_deadline_ms - config.session_timeout_ms
                self.coordinator.on_timeout(Expiry(ApiKey.HEARTBEAT, config.limit("session.timeout.ms"), renewed_ms))
            elif now >= background.poll_deadline_ms:
                background.trace_poll_timeout()
                background.spawn(self._send_leave())
                return
            elif now >= self._next_heartbeat_ms:  # heartbeats do not wait for the previous response
                self._next_heartbeat_ms = now + max(config.heartbeat_interval_ms, 1)  # 0 would block the event loop
                background.spawn(self._heartbeat())
            else:
                due_ms = min(self._next_heartbeat_ms, self._session_deadline_ms, background.next_poll_check_ms())
                await self._rescheduled.wait(due_ms)

    async def _heartbeat(self) -> None:
        if not self._member.sends_heartbeats:  # the member has just left, or begun to rejoin
            return
        sent, request = self._member.generation, self._member.heartbeat_request()
        try:
            code = (await self._request(ApiKey.HEARTBEAT, request)).error_code
        except ClientError as error:
            code = error.code
        if self._member.on_heartbeat(sent, code):
            self._session_deadline_ms, self._heartbeat_failures = now_ms() + self._config.session_timeout_ms, 0
            self._background.heartbeat_due_ms = self._next_heartbeat_ms
        else:
            backoff_ms = self._config.retry_backoff(self._heartbeat_failures, self._background.network.rng)
            self._next_heartbeat_ms = now_ms() + backoff_ms
            self._heartbeat_failures += 1
            self._rescheduled.notify()

    async def _send_leave(self) -> None:
        if (request := self._member.leave()) is not None:
            with suppress(ClientError):  # the session times out instead
                await self.coordinator.request(ApiKey.LEAVE_GROUP, request)
