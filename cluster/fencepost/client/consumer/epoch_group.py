"""Drives an `EpochMember`: its heartbeats, and in a KIP-848 group the changes of its assignment."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from fencepost.base.ids import TopicPartition
from fencepost.client.consumer.background import Background, Coordinator
from fencepost.client.consumer.classic_member import Generation
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.epoch_member import EpochMember, EpochMemberState, Partitions
from fencepost.client.consumer.group import Membership, RebalanceCallbacks
from fencepost.client.consumer.positions import Positions
from fencepost.client.errors import ClientError
from fencepost.client.timing import Signal, now_ms
from fencepost.protocol.wire import ApiKey, Fields


class Heartbeats:
    """Sends a member's heartbeats, one at a time, and leaves the group when the application stops polling."""

    def __init__(self, api: ApiKey, member: EpochMember, background: Background, coordinator: Coordinator) -> None:
        self.rescheduled = Signal()
        """Notify it after a change of the member's state."""
        self._api = api
        self._member = member
        self._background = background
        self._coordinator = coordinator
        self._deferred_leave: Fields | None = None
        self._task = background.spawn(self._run())
        background.trace_join("started")

    def resolve(self, partitions: Partitions) -> list[TopicPartition] | None:
        """Return partitions by name. If a topic is unknown, request metadata and return None."""
        resolved = self._member.resolve(partitions, self._background.metadata.topic_ids)
        if resolved is None:
            self._background.metadata.request_update(reset_backoff=True)
        return resolved

    async def stop(self) -> None:
        """Leave the group permanently."""
        self._task.cancel()
        if self._member.is_in_group:
            await self._send_leave(self._member.leave())
        elif self._deferred_leave is not None:
            await self._send_leave(self._deferred_leave)

    async def _run(self) -> None:
        member, background = self._member, self._background
        while True:
            if not member.is_in_group:
                await self.rescheduled.wait()
            elif not self._coordinator.is_known():
                await background.changed.wait()
            elif self._deferred_leave is not None:  # the application has polled, and the member joins again
                request, self._deferred_leave = self._deferred_leave, None
                await self._send_leave(request)
            elif now_ms() >= background.poll_deadline_ms:
                self._on_poll_timeout()
            elif now_ms() >= member.next_heartbeat_ms():
                background.spawn(self._heartbeat(member.heartbeat_request(now_ms())))
            else:
                await self.rescheduled.wait(min(member.next_heartbeat_ms(), background.next_poll_check_ms()))

    def _on_poll_timeout(self) -> None:
        self._background.trace_poll_timeout()
        request = self._member.leave()
        if self._background.rules.leaves_at_next_poll:
            self._deferred_leave = request
        else:
            self._background.spawn(self._send_leave(request))
        self.rescheduled.notify()

    async def _heartbeat(self, request: Fields) -> None:
        try:
            response = await self._coordinator.request(self._api, request, **self._member.heartbeat_timeout())
        except ClientError as error:
            self._member.on_failure(now_ms(), is_fatal=not error.is_retriable)
            if not error.is_retriable:
                raise
        else:
            was_in_group = self._member.is_in_group
            self._member.on_response(response, now_ms())
            if was_in_group and self._member.state is EpochMemberState.FENCED:
                self._background.trace_join("removed")
        finally:
            self.rescheduled.notify()

    async def _send_leave(self, request: Fields) -> None:
        with suppress(ClientError):  # the session times out instead
            await self._coordinator.request(self._api, request)


class ConsumerMembership(Membership):
    """A member of a KIP-848 group. Partitions that it keeps are consumed throughout a rebalance.

    A change waits for `poll` only if it needs the application: to call its rebalance listener, or to auto-commit
    (Java: `AbstractMembershipManager.maybeReconcile`). Any other change happens in the background, so a member with
    manual commits and no listener gives up a partition in the middle of a batch.
    """

    def __init__(
        self,
        config: ConsumerConfig,
        background: Background,
        positions: Positions,
        callbacks: RebalanceCallbacks,
        topics: Sequence[str],
    ) -> None:
        super().__init__(config, background, positions, callbacks)
        self._member = EpochMember(config, topics, background.network.rng, background.network.phases)
        self._heartbeats: Heartbeats | None = None
        self._reconciling: Partitions | None = None
        self._has_revoked = False
        self._background_changes: asyncio.Task[None] | None = None

    @property
    def generation(self) -> Generation:
        """The member's epoch, or -1 while it has none."""
        return Generation(self._member.epoch if self._member.epoch > 0 else -1, self._member.member_id)

    @property
    def last_generation(self) -> Generation:
        """The member's latest epoch. With -1, an empty group would accept the commit of a fenced member."""
        return Generation(self._member.last_epoch, self._member.member_id)

    @property
    def is_stable(self) -> bool:
        """Whether the member owns its target."""
        return self._member.state is EpochMemberState.STABLE

    @property
    def _needs_reconciling(self) -> bool:
        has_new_target = self._member.state is EpochMemberState.RECONCILING
        return self._member.is_in_group and (has_new_target or self._reconciling is not None)

    async def on_poll(self, deadline_ms: int) -> None:
        """Apply the membership changes that heartbeats have reported since the last call."""
        member = self._member
        if self._heartbeats is None:
            self._heartbeats = Heartbeats(ApiKey.CONSUMER_GROUP_HEARTBEAT, member, self._background, self.coordinator)
            if self._callbacks.on_revoke is None:
                self._background_changes = self._background.spawn(self._apply_changes(self._heartbeats))
        if self._needs_reconciling:
            await self._reconcile(self._heartbeats)
        if not member.is_in_group:
            await self._lose_partitions()
            if member.state is not EpochMemberState.FATAL:
                self._rejoin(self._heartbeats)
        await super().on_poll(deadline_ms)

    async def leave(self) -> None:
        """Release the partitions, and send the last heartbeat."""
        if self._background_changes is not None:
            self._background_changes.cancel()
        await self._release("revoked" if self._member.epoch > 0 else "lost", self._positions.states)
        if self._heartbeats is not None:
            await self._heartbeats.stop()

    async def _apply_changes(self, heartbeats: Heartbeats) -> None:
        """Apply the changes that need no `poll`, for a member without a rebalance listener."""
        member = self._member
        while True:
            if not member.is_in_group:
                await self._lose_partitions()
            if member.state is EpochMemberState.FENCED:
                self._rejoin(heartbeats)
            elif self._needs_reconciling and not self._config.enable_auto_commit:
                await self._reconcile(heartbeats)
                if member.state is EpochMemberState.RECONCILING:  # the metadata lacks a topic of the target
                    await self._background.changed.wait()
                    continue
                self._background.changed.notify()
            await heartbeats.rescheduled.wait()

    async def _lose_partitions(self) -> None:
        self._reconciling = self._final_commit = None
        self._has_revoked = False
        await self._release("lost", self._positions.states)

    def _rejoin(self, heartbeats: Heartbeats) -> None:
        self._member.rejoin()
        heartbeats.rescheduled.notify()

    async def _reconcile(self, heartbeats: Heartbeats) -> None:
        """Commit, revoke and assign. A target that arrives during the commit waits for the next round."""
        target = self._member.target if self._reconciling is None else self._reconciling
        if target is None or (assignment := heartbeats.resolve(target)) is None:
            return
        self._reconciling = target
        if not self._has_revoked:
            revoked = sorted(self._positions.states.keys() - set(assignment))
            self._positions.pause_for_revocation(revoked)
            if not self._has_committed_before_rebalance():
                return
            await self._release("revoked", revoked)
            if revoked and self._callbacks.on_revoke is not None:
                # `onPartitionsAssigned` takes another pass of `poll`, which first returns any buffered records.
                self._has_revoked = True
                asyncio.get_running_loop().call_soon(self._background.changed.notify)
                return
        self._reconciling, self._has_revoked = None, False
        self._acquire(assignment)
        self._member.on_reconciled(target)
        heartbeats.rescheduled.notify()

    def _fetch_identity(self) -> dict[str, object]:
        member = self._member
        return {"member_id": member.member_id, "member_epoch": member.epoch} if member.epoch > 0 else {}
