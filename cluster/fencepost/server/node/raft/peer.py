"""The outgoing stream to one voter. Its queue is bounded and drops messages, because Raft retransmits.

Raft's responses arrive on the peer's own stream, and some requests get none. So a missing response proves nothing about
this connection, and only starts a *probe*: a request to which the peer responds at once. The probe also
requests that the peer probe the opposite direction.

A probe that exceeds `controller.quorum.request.timeout.ms` closes the connection. The next one carries no message until
a probe succeeds, just as Kafka sends nothing before the ApiVersions response. So voters cannot communicate while a
round trip takes longer than that timeout.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator
from typing import Any

from fencepost.base.ids import NodeId
from fencepost.base.limits import RAFT_MESSAGES_QUEUED_MAX
from fencepost.rpc.raft_pb2 import ProbeRequest, RaftMessage
from fencepost.rpc.raft_pb2_grpc import RaftStub
from fencepost.server.node.config import Voter
from fencepost.server.node.peers.link import Lease, PeerLink, is_timeout
from fencepost.server.node.peers.recipient import Recipient
from fencepost.server.node.runtime import Runtime
from fencepost.server.node.waiting.idle_timeout import reraise_if_task_cancelled
from fencepost.server.raft import Message, to_protobuf
from fencepost.server.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshotChunk,
    RequestVote,
    RequestVoteReply,
)

_BACKOFF_MS_MIN = 50
_BACKOFF_MS_MAX = 500

_REQUESTS = (AppendEntries, InstallSnapshotChunk, RequestVote)
_RESPONSES = (AppendEntriesReply, RequestVoteReply)

_OVERDUE_FRACTION = 0.25
"""The part of the request timeout after which a missing response starts a probe."""


class RaftPeer:
    """The sender for one peer. `send` never blocks, so an unreachable peer does not delay the others."""

    def __init__(
        self,
        runtime: Runtime,
        own_id: NodeId,
        voter: Voter,
        *,
        cluster_id: str,
        stale_after_ms: int,
        request_timeout_ms: int,
    ) -> None:
        self._runtime = runtime
        self._own_id = own_id
        self._link = PeerLink.of(runtime, Recipient(cluster_id, voter.node_id), voter.host, voter.rpc_port)
        self._request_timeout_s = max(request_timeout_ms, 1) / 1000
        self._stale_after_ms = stale_after_ms
        self._queue: deque[tuple[int, Message]] = deque(maxlen=RAFT_MESSAGES_QUEUED_MAX)
        self._idle: asyncio.Future[None] | None = None  # what the current call awaits while the queue is empty
        self._call_number = 0
        self._has_sent = False
        self._last_sent: tuple[int, Message] | None = None
        self._stream: Any = None
        self._overdue_timer: asyncio.TimerHandle | None = None  # set while one request's response is awaited
        self._awaited_round = 0
        self._probing: asyncio.Task[None] | None = None
        self._has_timed_out = False  # stays set until a probe succeeds

    def send(self, message: Message) -> None:
        """Queue a message, dropping the oldest if the queue is full."""
        self._queue.append((self._runtime.clock.monotonic_ms(), message))
        self._wake_call()
        body = message.body
        if self._overdue_timer is None and isinstance(body, _REQUESTS) and self._link.is_connected:
            self._awaited_round = 0 if isinstance(body, RequestVote) else body.round
            overdue_s = self._request_timeout_s * _OVERDUE_FRACTION
            self._overdue_timer = asyncio.get_running_loop().call_later(overdue_s, self._on_overdue)

    def move(self, voter: Voter) -> None:
        """Use the peer's new address, without waiting for a connection to the old one to fail."""
        self._link.move(voter.host, voter.rpc_port)
        if self._stream is not None:
            self._stream.cancel()

    def accepts(self, message: Message) -> bool:
        """Record a message from the peer. Return False for a response whose connection has timed out."""
        body = message.body
        if not isinstance(body, _RESPONSES):
            return True
        if isinstance(body, RequestVoteReply) or body.round >= self._awaited_round:
            self._stop_waiting()
        return not self._has_timed_out

    def start_probe(self, *, both_directions: bool = False) -> None:
        """Test the stream's connection, unless there is none or a probe is in flight."""
        if self._stream is not None and self._probing is None and self._link.is_connected:
            self._probing = asyncio.create_task(self._probe_stream(both_directions), name="raft-probe")

    def _on_overdue(self) -> None:
        self._overdue_timer = None
        self.start_probe(both_directions=True)

    def _stop_waiting(self) -> None:
        if self._overdue_timer is not None:
            self._overdue_timer.cancel()
            self._overdue_timer = None

    def _wake_call(self) -> None:
        if self._idle is not None and not self._idle.done():
            self._idle.set_result(None)

    async def run(self) -> None:
        """Keep a stream open until cancelled."""
        backoff_ms = _BACKOFF_MS_MIN
        try:
            while True:
                async with self._link.lease() as lease:
                    await self._deliver(lease)
                if self._has_timed_out:
                    await self._reconnect()
                    continue
                backoff_ms = _BACKOFF_MS_MIN if self._has_sent else min(2 * backoff_ms, _BACKOFF_MS_MAX)
                await asyncio.sleep(backoff_ms / 1000)
        finally:
            await self._link.close()

    async def _deliver(self, lease: Lease) -> None:
        """Send messages on one stream, until it fails or a probe times out."""
        self._has_sent = False
        self._last_sent = None
        call = self._stream = lease.stub(RaftStub).Deliver(self._outgoing(self._call_number))
        try:
            await call
        except self._runtime.rpc_error as error:
            lease.on_error(error)
            self._requeue_last()  # the peer is unreachable or restarting; retry on a new call
        except asyncio.CancelledError as error:
            reraise_if_task_cancelled(error)
        finally:
            self._stream = None
            self._call_number += 1  # stops this call's generator from consuming messages
            call.cancel()
            self._wake_call()
            self._stop_waiting()
            if self._probing is not None:
                self._probing.cancel()
                self._probing = None

    async def _probe_stream(self, both_directions: bool) -> None:
        try:
            await self._probe(both_directions)
        except self._runtime.rpc_error as error:
            if is_timeout(error):  # any other error also ends the stream
                self._has_timed_out = True
                self._stream.cancel()
        self._probing = None

    async def _reconnect(self) -> None:
        """Wait until a probe succeeds."""
        backoff_ms = _BACKOFF_MS_MIN
        while self._has_timed_out:
            try:
                await self._probe(both_directions=True)
            except self._runtime.rpc_error as error:
                if not is_timeout(error):
                    await asyncio.sleep(backoff_ms / 1000)
                    backoff_ms = min(2 * backoff_ms, _BACKOFF_MS_MAX)
            else:
                self._has_timed_out = False

    async def _probe(self, both_directions: bool) -> None:
        """Make one round trip. Raises the runtime's `rpc_error`."""
        request = ProbeRequest(source=self._own_id, both_directions=both_directions)
        async with self._link.lease() as lease:
            await lease.stub(RaftStub).Probe(request, timeout=self._request_timeout_s)

    def _requeue_last(self) -> None:
        """Requeue the last message, because a call consumes one even if it fails to connect.

        Otherwise a voter that starts before its peers would lose its vote request and wait for an election timeout.
        Raft tolerates duplicate messages.
        """
        if self._last_sent is not None and len(self._queue) < RAFT_MESSAGES_QUEUED_MAX:
            self._queue.appendleft(self._last_sent)

    async def _outgoing(self, call_number: int) -> AsyncIterator[RaftMessage]:
        """Yield the messages for one call, and stop once a newer call has started."""
        loop = asyncio.get_running_loop()
        while call_number == self._call_number:
            if not self._queue:
                self._idle = asyncio.Future(loop=loop)
                await self._idle
                continue
            queued_ms, message = self._queue.popleft()
            if self._runtime.clock.monotonic_ms() - queued_ms < self._stale_after_ms:
                self._last_sent = (queued_ms, message)
                yield to_protobuf(message)
                self._has_sent = True
