"""The outgoing stream to one voter. Its queue is bounded and drops messages, because Raft retransmits."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator

from fencepost.base.limits import RAFT_MESSAGES_QUEUED_MAX
from fencepost.rpc.raft_pb2 import RaftMessage
from fencepost.rpc.raft_pb2_grpc import RaftStub
from fencepost.server.node.config import Voter
from fencepost.server.node.runtime import Runtime
from fencepost.server.raft import Message, to_protobuf

_BACKOFF_MS_MIN = 50
_BACKOFF_MS_MAX = 500


class RaftPeer:
    """The sender for one peer. `send` never blocks, so an unreachable peer does not delay the others."""

    def __init__(self, runtime: Runtime, voter: Voter, stale_after_ms: int) -> None:
        self._runtime = runtime
        self._voter = voter
        self._stale_after_ms = stale_after_ms
        self._queue: deque[tuple[int, Message]] = deque(maxlen=RAFT_MESSAGES_QUEUED_MAX)
        self._idle: asyncio.Future[None] | None = None  # what the current call awaits while the queue is empty
        self._call_number = 0
        self._has_sent = False
        self._last_sent: tuple[int, Message] | None = None

    def send(self, message: Message) -> None:
        """Queue a message, dropping the oldest if the queue is full."""
        self._queue.append((self._runtime.clock.monotonic_ms(), message))
        self._wake_call()

    def _wake_call(self) -> None:
        if self._idle is not None and not self._idle.done():
            self._idle.set_result(None)

    async def run(self) -> None:
        """Keep a stream open until cancelled."""
        channel = self._runtime.channel(self._voter.node_id, self._voter.host, self._voter.rpc_port)
        stub = RaftStub(channel)
        backoff_ms = _BACKOFF_MS_MIN
        try:
            while True:
                self._has_sent = False
                self._last_sent = None
                call = stub.Deliver(self._outgoing(self._call_number))
                try:
                    await call
                except self._runtime.rpc_error:
                    self._requeue_last()  # the peer is unreachable or restarting; retry on a new call
                finally:
                    self._call_number += 1  # stops this call's generator from consuming messages
                    call.cancel()
                    self._wake_call()
                backoff_ms = _BACKOFF_MS_MIN if self._has_sent else min(2 * backoff_ms, _BACKOFF_MS_MAX)
                await asyncio.sleep(backoff_ms / 1000)
        finally:
            await channel.close()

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
