"""The leader's side of the replication streams: holds each fetch until there is something to send.

Records are sent at once. A new high watermark or log start offset travels with the next records, or when the fetch has
waited for `replica.fetch.wait.max.ms` (Kafka: `DelayedFetch`). A leader that dies before then leaves its successor with
an older high watermark. Appends wake a stream at most once per loop iteration, without polling.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.ports import Clock
from fencepost.base.trace.capacity import FOLLOWER_FETCH, fetcher_name
from fencepost.rpc.replication_pb2 import FetchRequest, FetchResponse
from fencepost.rpc.replication_pb2_grpc import ReplicationServicer
from fencepost.server.broker.capacity.broker_capacity import BrokerCapacity
from fencepost.server.node import rpc_types
from fencepost.server.node.runtime import Runtime
from fencepost.server.replication import FollowerSession, Replicas

LINGER_BYTES_MAX = 512 * 1024
"""The bytes at which a lingering response is sent. They linger only with the safeguards, while a follower is behind."""

LINGER_MS_MAX = 20
"""The maximum linger time, measured from the fetch."""

LINGER_IDLE_MS_MAX = 2
"""A lingering response is sent once nothing has been appended for this long."""


class ReplicationService(ReplicationServicer):
    """Serves this broker's followers."""

    def __init__(self, runtime: Runtime, configs: Configs, replicas: Replicas, capacity: BrokerCapacity) -> None:
        self._capacity = capacity
        self._clock = runtime.clock
        self._partition_bytes_max = configs.integer("replica.fetch.max.bytes")
        self._lingers = configs.flag(SAFEGUARDS)
        self._replicas = replicas

    async def Fetch(  # type: ignore[override]  # the stubs only declare generators, which cost more per message
        self,
        request_iterator: AsyncIterator[FetchRequest],
        context: rpc_types.ServicerContext[FetchRequest, FetchResponse],
    ) -> None:
        """Serve one follower's fetch stream. A new request completes the delayed fetch before it."""
        stream = _FollowerStream(
            self._clock, self._replicas, self._capacity, self._partition_bytes_max, lingers=self._lingers
        )
        reader = asyncio.ensure_future(stream.read(context))
        try:
            await stream.write(context)
            await reader  # propagate any read error
        finally:
            reader.cancel()
            stream.close()


class _FollowerStream:
    """One follower's stream: reads requests, and decides when to complete each delayed fetch."""

    def __init__(
        self, clock: Clock, replicas: Replicas, capacity: BrokerCapacity, partition_bytes_max: int, *, lingers: bool
    ) -> None:
        self._session = FollowerSession(replicas, partition_bytes_max, self._maybe_wake_sender)
        self._clock = clock
        self._capacity = capacity
        self._follower = 0
        self._deadlines_ms: deque[int] = deque()  # the deadline of each delayed fetch
        self._has_ended = False
        self._due: asyncio.Future[None] | None = None  # set until the waiting sender is woken
        self._lingers = lingers
        self._linger = _ResponseLinger()
        self._loop = asyncio.get_running_loop()
        # Most fetches complete before their timer fires, so they share one, which may fire early and is then set again.
        self._timer: asyncio.TimerHandle | None = None
        self._timer_at_ms = 0

    async def read(self, context: rpc_types.ServicerContext[FetchRequest, FetchResponse]) -> None:
        """Read requests until the follower ends the stream or the connection breaks."""
        try:
            while isinstance(request := await context.read(), FetchRequest):  # until EOF
                self._follower = self._follower or request.replica_id
                if self._capacity.is_limited:
                    await self._capacity.admit(fetcher_name(self._follower), FOLLOWER_FETCH, request.ByteSize())
                now_ms = self._clock.monotonic_ms()
                self._deadlines_ms.append(now_ms + request.max_wait_ms)
                self._session.accept(request, now_ms)
                self._linger.fetched_ms = now_ms
                self._maybe_wake_sender()
        finally:
            self._has_ended = True
            self._maybe_wake_sender()

    async def write(self, context: rpc_types.ServicerContext[FetchRequest, FetchResponse]) -> None:
        """Respond to each fetch when it is due, until the stream has ended with no fetch left to complete."""
        while True:
            due = self._due = asyncio.Future(loop=self._loop)
            self._maybe_wake_sender()
            await due
            if not self._deadlines_ms:
                return
            self._deadlines_ms.popleft()
            self._linger.seen_bytes = 0
            response = self._session.respond()
            if self._capacity.is_limited:
                began_s = self._loop.time()
                await self._capacity.send(fetcher_name(self._follower), response.ByteSize())
                response.sending_us = round((self._loop.time() - began_s) * 1e6)
            await context.write(response)
            del response  # an idle stream must not keep its last records in memory

    def close(self) -> None:
        self._due = None
        if self._timer is not None:
            self._timer.cancel()
        self._session.close()

    def _maybe_wake_sender(self) -> None:
        """Wake the sender if the oldest fetch is due or the stream has ended. Otherwise, set the timer."""
        due, session = self._due, self._session
        if due is None or not (self._deadlines_ms or self._has_ended):
            return
        may_linger = self._lingers and session.is_behind
        is_due_at_once = self._has_ended or (session.is_urgent and not may_linger) or len(self._deadlines_ms) > 1
        if not is_due_at_once:
            now_ms = self._clock.monotonic_ms()
            until_ms = self._deadlines_ms[0]
            if session.is_urgent:
                until_ms = min(until_ms, self._linger.until_ms(session.appended_bytes, now_ms))
            if now_ms < until_ms:
                if self._timer is None or until_ms < self._timer_at_ms:
                    self._set_timer(now_ms, until_ms)
                return
        self._due = None
        if not due.cancelled():
            due.set_result(None)

    def _set_timer(self, now_ms: int, at_ms: int) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer_at_ms = at_ms
        self._timer = self._loop.call_later((at_ms - now_ms) / 1000, self._on_timer)

    def _on_timer(self) -> None:
        self._timer = None
        self._maybe_wake_sender()


class _ResponseLinger:
    """Decides how long a response with records waits for further appends.

    Without lingering, each small batch of a pipelined load takes its own round trip to each follower. That costs
    fifteen times the context switches, and the overhead keeps the batches small. A producer that waits for each
    acknowledgement is unaffected, because the log does not grow during its fetch. When all producers reach their
    in-flight limit, appends pause and the response is sent.
    """

    def __init__(self) -> None:
        self.fetched_ms = 0
        """When the last fetch arrived."""
        self.seen_bytes = 0
        """The size of the next response when it was last checked."""
        self._last_append_ms = 0

    def until_ms(self, size_bytes: int, now_ms: int) -> int:
        """Return when to send the response, if no more than the current `size_bytes` are appended."""
        if size_bytes >= LINGER_BYTES_MAX:
            return now_ms
        if size_bytes != self.seen_bytes:
            self.seen_bytes = size_bytes
            self._last_append_ms = now_ms
        return min(self.fetched_ms + LINGER_MS_MAX, self._last_append_ms + LINGER_IDLE_MS_MAX)
