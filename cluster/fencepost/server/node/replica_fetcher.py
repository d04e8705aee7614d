"""The follower's fetch loop for one leader, with reconnection and backoff.

The next fetch acknowledges the last response, so it is sent at once unless the topic requires a flush first.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence

import grpc.aio

from fencepost.base.config.configs import Configs
from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ids import NodeId
from fencepost.base.ports import DiskError
from fencepost.rpc.replication_pb2 import FetchRequest, FetchResponse
from fencepost.rpc.replication_pb2_grpc import ReplicationStub
from fencepost.server.metadata import Endpoint
from fencepost.server.node.idle_timeout import IdleTimeout
from fencepost.server.node.runtime import Runtime
from fencepost.server.replication import FIRST_BACKOFF_MS, FetcherState, Partition

FetchCall = grpc.aio.StreamStreamCall[FetchRequest, FetchResponse]

_logger = logging.getLogger(__name__)


class FetchFailed(Exception):
    """The stream is of no more use: begin another."""


class ReplicaFetcher:
    """Fetches from one leader.

    `endpoint` is where the leader listens, None while that is unknown. `flush` makes a partition's log durable.
    """

    def __init__(
        self,
        leader: NodeId,
        feed: FetcherState,
        runtime: Runtime,
        configs: Configs,
        *,
        endpoint: Callable[[], Endpoint | None],
        broker_epoch: Callable[[], int],
        flush: Callable[[Partition], Awaitable[None]],
    ) -> None:
        self.feed = feed
        self._leader = leader
        self._runtime = runtime
        self._endpoint = endpoint
        self._broker_epoch = broker_epoch
        self._flush = flush
        self._wait_ms_max = configs.integer("replica.fetch.wait.max.ms")
        self._bytes_max = configs.integer("replica.fetch.response.max.bytes")
        self._backoff_max_ms = max(FIRST_BACKOFF_MS, configs.integer("replica.fetch.backoff.ms"))
        # A leader that is paused or cut off keeps its connection: only a deadline notices.
        self._deadline_ms = self._wait_ms_max + configs.integer("broker.session.timeout.ms") // 2
        self._backoff_ms = FIRST_BACKOFF_MS
        self._channel: grpc.aio.Channel | None = None
        self._connected_to: Endpoint | None = None
        self._nudged = asyncio.Event()
        self._writing = asyncio.Lock()
        self._unanswered = 0

    def nudge(self) -> None:
        """The feed has news that should not wait until the leader lets go of the fetch that it holds."""
        self._nudged.set()

    async def run(self) -> None:
        """Fetch until cancelled."""
        try:
            while True:
                try:
                    await self._fetch()
                except FetchFailed as failure:
                    # A leader that is down is asked ten times a second: once is enough for the log.
                    level = logging.INFO if self._backoff_ms == FIRST_BACKOFF_MS else logging.DEBUG
                    _logger.log(level, "restarting the fetcher for broker %d: %s", self._leader, failure)
                await asyncio.sleep(self._backoff_ms / 1000)
                self._backoff_ms = min(2 * self._backoff_ms, self._backoff_max_ms)
        finally:
            await self._disconnect()

    async def _fetch(self) -> None:
        """Fetch over one stream until it fails. Raises FetchFailed."""
        call = ReplicationStub(await self._connect()).Fetch()
        self.feed.restart()
        self._unanswered = 0
        nudging = asyncio.ensure_future(self._nudge_leader(call))
        watch = IdleTimeout(call, self._deadline_ms)
        try:
            while True:
                response = await self._exchange(call, watch)
                if response.error_code != NO_ERROR:
                    raise FetchFailed(ErrorCode(response.error_code).name)
                self._take(response)
                watch.heard()
        finally:
            watch.close()
            nudging.cancel()
            call.cancel()

    async def _exchange(self, call: FetchCall, watch: IdleTimeout) -> FetchResponse:
        """Send the next fetch and wait for a response. Raises FetchFailed, whatever way the stream ended."""
        try:
            # After a nudge one fetch is outstanding already; what moved is acknowledged all the same.
            if self._unanswered == 0 or self.feed.has_pending_changes:
                unsynced = self.feed.unsynced()
                if unsynced:
                    watch.pause()
                    await self._sync(unsynced)
                    watch.heard()
                await self._send(call)
            response = await call.read()
        except grpc.aio.AioRpcError as error:
            raise FetchFailed(f"{error.code().name}: {error.details()}") from error
        except asyncio.InvalidStateError as error:
            raise FetchFailed("the stream is closed") from error
        except asyncio.CancelledError as error:
            raise FetchFailed(watch.explain(error)) from error
        if response is grpc.aio.EOF:
            raise FetchFailed("the leader ended the stream")
        assert isinstance(response, FetchResponse), "a stream carries its own messages"
        self._unanswered -= 1
        return response

    def _take(self, response: FetchResponse) -> None:
        self._backoff_ms = FIRST_BACKOFF_MS
        self.feed.receive(response, self._runtime.clock.monotonic_ms(), self._runtime.clock.wall_ms())

    async def _sync(self, unsynced: Sequence[Partition]) -> None:
        """Make durable what the next fetch could not acknowledge otherwise."""
        for partition in unsynced:
            try:
                await self._flush(partition)
            except DiskError as error:  # it is offline now, and the feed will be told
                _logger.error("%s could not be synced: %s", partition.topic_partition, error)

    async def _nudge_leader(self, call: FetchCall) -> None:
        """Send a second fetch when there is news: the leader answers the first one at once."""
        while True:
            await self._nudged.wait()
            self._nudged.clear()
            await self._sync(self.feed.unsynced())
            if self.feed.has_pending_changes and self._unanswered == 1:
                try:
                    await self._send(call)
                except (grpc.aio.AioRpcError, asyncio.InvalidStateError):
                    return  # whoever reads finds out too

    async def _send(self, call: FetchCall) -> None:
        async with self._writing:
            request = self.feed.request(
                self._broker_epoch(), self._wait_ms_max, self._bytes_max, self._runtime.clock.monotonic_ms()
            )
            self._unanswered += 1
            await call.write(request)

    async def _connect(self) -> grpc.aio.Channel:
        """Return a channel to where the leader listens now. Raises FetchFailed when that is unknown."""
        endpoint = self._endpoint()
        if endpoint is None:
            raise FetchFailed("it is not registered")
        if self._channel is None or endpoint != self._connected_to:
            await self._disconnect()
            self._channel = self._runtime.channel(self._leader, endpoint.host, endpoint.port)
            self._connected_to = endpoint
        return self._channel

    async def _disconnect(self) -> None:
        channel, self._channel = self._channel, None
        if channel is not None:
            await channel.close()
