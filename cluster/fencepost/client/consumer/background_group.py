"""A group's member under `Rules.works_between_polls` (librdkafka: `cgrp`).

The consumer stores offsets, and a timer commits them while the application works. Partitions change hands only in
`poll`. A classic member that gets no heartbeat response for a session drops its partitions and its ID.

A commit is retried under the identity with which it was first sent, even after that. At a new coordinator, it renews
the session of the dropped ID, and the member's own rejoin then waits for that session to end.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Sequence
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.units import NEVER
from fencepost.client.consumer.background import Background, Coordinator
from fencepost.client.consumer.classic_group import ClassicMembership
from fencepost.client.consumer.classic_member import Generation
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.epoch_group import ConsumerMembership
from fencepost.client.consumer.group import Change, Membership, Offsets, RebalanceCallbacks
from fencepost.client.consumer.positions import FetchPosition, Positions
from fencepost.client.errors import COORDINATOR_MOVED, ClientError, CommitFailed, Disconnect, NamedError
from fencepost.client.metadata import BrokerEndpoint
from fencepost.client.network import CoordinatorType
from fencepost.client.timing import Alarm, now_ms
from fencepost.protocol.wire import ApiKey

_QUERY_INTERVAL_MS = 500
_QUERY_INTERVAL_WHILE_CONNECTING_MS = 1_000
_COMMIT_ATTEMPTS = 3
_GROUP_REQUEST_MARGIN_MS = 3_000


class ConnectedCoordinator(Coordinator):
    """A coordinator counts as known only while it is connected. Until then, it is looked up again each second."""

    def __init__(self, background: Background, group_id: str) -> None:
        super().__init__(background, group_id)
        self._last_found: BrokerEndpoint | None = None
        self._next_query_ms = 0
        background.changed.callbacks.append(self._keep_connected)

    def is_known(self) -> bool:
        """Return whether there is a coordinator to send to. If not, look for it."""
        if self._node is not None and not self._network.is_connected(self._node):
            self._node = None
        return super().is_known()

    def mark_unknown(self) -> None:
        """Look for the coordinator again. The connection stays open until another one is found."""
        self._node = None

    def _keep_connected(self) -> None:
        node, network = self._last_found, self._network
        if node is not None and not network.is_connected(node) and not network.is_closed:
            self.is_known()
            if network.is_listed(node):
                network.ready(node, now_ms())

    async def _find(self) -> None:
        """Only the first lookup is awaited for its whole timeout."""
        network, timeout_s = self._network, None
        while True:
            await asyncio.sleep(max(0, self._next_query_ms - now_ms()) / 1000)
            await network.any_node()
            self._next_query_ms = now_ms() + _QUERY_INTERVAL_MS
            try:
                async with asyncio.timeout(timeout_s):
                    node = await network.find_coordinator(CoordinatorType.GROUP, self._group_id, own_connection=True)
            except TimeoutError:
                assert self._last_found is not None
                node = self._last_found
            except ClientError as error:
                self._on_lookup_error(error)
                timeout_s = None
                continue
            if self._last_found is not None and self._last_found != node:
                network.disconnect(self._last_found)
            self._last_found, timeout_s = node, _QUERY_INTERVAL_WHILE_CONNECTING_MS / 1000
            if await self._connects(node):
                self._node, self._error = node, None
                return

    def _on_lookup_error(self, error: ClientError) -> None:
        if isinstance(error, Disconnect):  # as when the first metadata replaces the bootstrap connection
            self._next_query_ms = 0
        elif not error.is_retriable:
            self._error = error
            self._background.changed.notify()

    async def _connects(self, node: BrokerEndpoint) -> bool:
        deadline_ms = self._next_query_ms - _QUERY_INTERVAL_MS + _QUERY_INTERVAL_WHILE_CONNECTING_MS
        return await self._background.changed.wait_for(lambda: self._network.ready(node, now_ms()), deadline_ms)


class BackgroundCommits(Membership):
    """The stored offsets of a member in either protocol, and their commits."""

    def __init__(self, config: ConsumerConfig, background: Background, *arguments: Any) -> None:
        super().__init__(config, background, *arguments)
        assert config.group_id is not None
        self.coordinator = ConnectedCoordinator(background, config.group_id)
        self.stored: dict[TopicPartition, FetchPosition] = {}
        """The offsets that the next commit includes."""
        self._commits: set[asyncio.Task[None]] = set()
        self._retry_order = asyncio.Lock()  # an older commit must not overtake a newer one
        self._is_releasing = False
        self._timer = Alarm(self._on_timer)
        if config.enable_auto_commit and config.auto_commit_interval_ms:
            delay_ms = background.network.phases.delay_ms("auto-commit", config.auto_commit_interval_ms)
            self._timer.set(now_ms() + delay_ms)

    async def commit(self, offsets: Offsets) -> None:
        """Commit offsets. Without a coordinator, wait one session for it, and after a failed request indefinitely."""
        if not offsets:
            return
        is_deferred = not self.coordinator.is_known()
        try:
            await self._commit_at_coordinator(offsets)
        except ClientError as error:
            has_moved = error.code in COORDINATOR_MOVED or isinstance(error, Disconnect)
            if is_deferred or not has_moved:
                raise
            await self._commit_at_coordinator(offsets)

    async def commit_before_release(self, timeout_ms: int) -> None:
        """Stop the timer, and auto-commit for the last time."""
        self._timer.close()
        self._start_commit(self.stored)
        await self._background.changed.wait_for(lambda: not self._commits, now_ms() + timeout_ms)

    @property
    def _has_lost_partitions(self) -> bool:
        raise NotImplementedError

    async def _commit_at_coordinator(self, offsets: Offsets) -> None:
        if not await self.coordinator.wait(now_ms() + self._config.session_timeout_ms):
            raise NamedError("WAIT_COORD")
        sent = self._commit_generation()
        for attempt in range(1, _COMMIT_ATTEMPTS + 1):
            try:
                await self._commit_once(offsets, sent)
                break
            except ClientError as error:
                if not error.is_retriable or attempt == _COMMIT_ATTEMPTS:
                    raise
            due_ms = now_ms() + self._config.retry_backoff(attempt - 1, self._background.network.rng)
            async with self._retry_order:
                await asyncio.sleep(max(0, due_ms - now_ms()) / 1000)
                await self.coordinator.wait()
        for partition, position in offsets.items():
            if self.stored.get(partition) == position:
                del self.stored[partition]

    def _on_timer(self) -> None:
        self._timer.set(now_ms() + self._config.auto_commit_interval_ms)
        if self.is_stable:
            self._start_commit(self.stored)

    def _start_commit(self, partitions: Collection[TopicPartition]) -> None:
        offsets = {partition: self.stored[partition] for partition in partitions if partition in self.stored}
        if offsets and self._config.enable_auto_commit and not self._has_lost_partitions:
            task = self._background.spawn(self._commit_in_background(offsets))
            self._commits.add(task)

    async def _commit_in_background(self, offsets: Offsets) -> None:
        """The application does not see a failed auto-commit. One with a stale epoch is repeated with the new one."""
        try:
            while not await self._has_tried_commit(offsets):
                await self._background.back_off()
        finally:
            self._commits.discard(asyncio.current_task())

    async def _has_tried_commit(self, offsets: Offsets) -> bool:
        try:
            await self.commit(offsets)
        except ClientError as error:
            if error.code is ErrorCode.FENCED_INSTANCE_ID:
                raise
            return error.code is not ErrorCode.STALE_MEMBER_EPOCH or self._has_lost_partitions
        return True

    def _schedule_auto_commit(self, delay_ms: int) -> None:
        """Leave the commits to the timer."""

    async def _release(self, change: Change, partitions: Collection[TopicPartition]) -> None:
        if change == "revoked":
            self._start_commit(partitions)
        self._is_releasing |= bool(partitions)
        for partition in partitions:
            self.stored.pop(partition, None)
        await super()._release(change, partitions)


class BackgroundClassicMembership(BackgroundCommits, ClassicMembership):
    """A member with the classic protocol. It sends one heartbeat at a time."""

    def __init__(
        self,
        config: ConsumerConfig,
        background: Background,
        positions: Positions,
        callbacks: RebalanceCallbacks,
        topics: Sequence[str],
    ) -> None:
        super().__init__(config, background, positions, callbacks, topics)
        self._is_heartbeat_in_flight = self._is_fenced = False

    async def on_poll(self, deadline_ms: int) -> None:
        """Advance a rebalance. `poll` returns queued records even without a coordinator."""
        self.coordinator.raise_error()
        await self._advance_rebalance()

    @property
    def _has_lost_partitions(self) -> bool:
        return self._member.has_lost_partitions

    async def _prepare_rebalance(self) -> bool:
        member = self._member
        if member.has_lost_partitions or not self._config.is_cooperative:
            await self._release("lost" if member.has_lost_partitions else "revoked", self._positions.states)
        member.has_lost_partitions, self._assigned_counts = False, {}
        return self._may_join()

    def _may_join(self) -> bool:
        """A member that has released partitions first waits for the outcome of all its commits."""
        self._is_releasing &= bool(self._commits)
        return self.coordinator.is_known() and not self._is_releasing and not self._is_fenced

    def _timeout(self, api: ApiKey) -> dict[str, Any]:
        config = self._config
        if api is ApiKey.JOIN_GROUP:
            return config.timeout("max.poll.interval.ms", _GROUP_REQUEST_MARGIN_MS)
        margin_ms = _GROUP_REQUEST_MARGIN_MS if api is ApiKey.SYNC_GROUP else 0
        is_shorter = config.session_timeout_ms + margin_ms < config.request_timeout_ms
        return config.timeout("session.timeout.ms", margin_ms) if is_shorter else {}

    def _commit_generation(self) -> Generation:
        """Commit in any state. A member without an ID names its last generation, so that the commit is rejected."""
        current = self._member.generation
        return current if current.id >= 0 else Generation(self._generation.id, current.member_id)

    def _membership_error(self, sent: Generation, code: ErrorCode) -> ClientError | None:
        is_outdated = code is ErrorCode.ILLEGAL_GENERATION and not self.is_stable
        if is_outdated or code is ErrorCode.REBALANCE_IN_PROGRESS:
            return CommitFailed(code.name)
        return super()._membership_error(sent, code)

    async def _run_heartbeats(self) -> None:
        background, member = self._background, self._member
        while member.sends_heartbeats:
            now, has_coordinator = now_ms(), self.coordinator.is_known()
            expires_ms = self._session_deadline_ms if self.is_stable else NEVER
            may_send = has_coordinator and not self._is_heartbeat_in_flight
            send_ms = self._next_heartbeat_ms if may_send else NEVER
            if now >= expires_ms:
                member.expire_session()
                background.changed.notify()
            elif now >= background.poll_deadline_ms:
                background.trace_poll_timeout()
                background.spawn(self._send_leave())
                return
            elif now >= send_ms:
                self._next_heartbeat_ms = now + self._config.heartbeat_interval_ms
                self._is_heartbeat_in_flight = True
                background.spawn(self._heartbeat())
            else:
                signal = self._rescheduled if has_coordinator else background.changed
                await signal.wait(min(send_ms, expires_ms, background.next_poll_check_ms()))

    async def _heartbeat(self) -> None:
        try:
            await super()._heartbeat()
        except ClientError:  # another instance has this one's ID, which is fatal
            self._is_fenced = True
            raise
        finally:
            self._is_heartbeat_in_flight = False
            self._rescheduled.notify()
        member = self._member
        keeps_partitions = self._config.is_cooperative and not member.has_lost_partitions
        if member.needs_rejoin and keeps_partitions and self._joining is None and self._may_join():
            self._assigned_counts = {}
            self._start_join()


class BackgroundConsumerMembership(BackgroundCommits, ConsumerMembership):
    """A member of a KIP-848 group. It has no session timer of its own."""

    @property
    def _has_lost_partitions(self) -> bool:
        return not self._member.is_in_group

    def _commit_generation(self) -> Generation:
        return self.last_generation

    def _has_committed_before_rebalance(self) -> bool:
        """Commit the partitions that are being revoked, and return whether all commits have ended."""
        revoked = [partition for partition, state in self._positions.states.items() if state.is_revoking]
        self._start_commit(revoked)
        for partition in revoked:
            self.stored.pop(partition, None)
        return not (revoked and self._commits)
