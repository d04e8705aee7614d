"""The follower's fetch loop for one leader, with reconnection and backoff.

The next fetch acknowledges the last response, so it is sent at once unless the topic requires a flush first. On such
a topic, a follower that has synced 5 records must not fetch from offset 8. The leader would commit three records that a
power loss could still remove from the follower.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import NoReturn, TypeAlias

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ids import NodeId
from fencepost.base.ports import DiskError
from fencepost.rpc.replication_pb2 import FetchRequest, FetchResponse
from fencepost.rpc.replication_pb2_grpc import ReplicationStub
from fencepost.server.broker.capacity.broker_capacity import BrokerCapacity
from fencepost.server.metadata import Endpoint
from fencepost.server.node import rpc_types
from fencepost.server.node.peers.link import Lease, PeerLink
from fencepost.server.node.peers.recipient import Recipient
from fencepost.server.node.runtime import Runtime
from fencepost.server.node.waiting.idle_timeout import IdleTimeout
from fencepost.server.replication import FetcherState, Partition

FetchCall: TypeAlias = "rpc_types.StreamStreamCall[FetchRequest, FetchResponse]"

_CONNECTING = ("IDLE", "CONNECTING")

_logger = logging.getLogger(__name__)


class FetchFailed(Exception):
    """The fetch stream failed and must be reopened."""


class ReplicaFetcher:
    """Fetches from one leader.

    `endpoint` returns the leader's address, or None while it is unknown. `flush` makes a partition's log durable.
    """

    def __init__(
        self,
        leader: NodeId,
        state: FetcherState,
        runtime: Runtime,
        configs: Configs,
        *,
        cluster_id: str,
        endpoint: Callable[[], Endpoint | None],
        broker_epoch: Callable[[], int],
        capacity: BrokerCapacity,
        name: str,
        flush: Callable[[Partition], Awaitable[None]],
    ) -> None:
        self.state = state
        self._leader = leader
        self._recipient = Recipient(cluster_id, leader)
        self._runtime = runtime
        self._endpoint = endpoint
        self._broker_epoch = broker_epoch
        self._flush = flush
        self._capacity = capacity
        self._name = name
        self._wait_ms_max = configs.integer("replica.fetch.wait.max.ms")
        self._bytes_max = configs.integer("replica.fetch.response.max.bytes")
        self._backoff_ms = max(1, configs.integer("replica.fetch.backoff.ms"))
        # A paused or partitioned leader keeps its connection open, so only a timeout detects it.
        self._request_timeout_ms = configs.integer("request.timeout.ms")
        self._socket_timeout_ms = configs.integer("replica.socket.timeout.ms")
        self._has_safeguards = configs.flag(SAFEGUARDS)
        self._is_failing = False
        self._link: PeerLink | None = None
        self._woken = asyncio.Event()
        self._write_lock = asyncio.Lock()
        self._in_flight = 0
        self._sent_ms = 0

    def wake_up(self) -> None:
        """Note that the partitions have changed. This ends a backoff, and an eager fetcher's delayed fetch."""
        self._woken.set()

    async def run(self) -> None:
        """Fetch until cancelled."""
        try:
            while True:
                try:
                    async with self._link_to_leader().lease() as lease:
                        await self._connect(lease)
                        await self._fetch(lease)
                except FetchFailed as failure:
                    level = logging.DEBUG if self._is_failing else logging.INFO
                    self._is_failing = True
                    _logger.log(level, "restarting the fetcher for broker %d: %s", self._leader, failure)
                await self._back_off()
        finally:
            if self._link is not None:
                await self._link.close()

    async def _back_off(self) -> None:
        """Wait for `replica.fetch.backoff.ms`. As in Kafka, a new partition or leader epoch ends the wait."""
        self._woken.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(self._backoff_ms / 1000):
                await self._woken.wait()

    async def _fetch(self, lease: Lease) -> None:
        """Fetch over one stream until it fails. Raises FetchFailed."""
        call = lease.stub(ReplicationStub).Fetch()
        self.state.restart()
        self._in_flight = 0
        wakeup_task = asyncio.ensure_future(self._send_on_wakeup(call)) if self.state.is_eager else None
        idle_timeout = IdleTimeout(call, self._request_timeout_ms, lease.on_timeout)
        try:
            with lease.watching(call):
                await self._exchange(lease, call, idle_timeout)
        finally:
            idle_timeout.close()
            if wakeup_task is not None:
                wakeup_task.cancel()
            call.cancel()

    async def _exchange(self, lease: Lease, call: FetchCall, idle_timeout: IdleTimeout) -> NoReturn:
        """Send fetches and apply their responses. Raises FetchFailed when the stream ends for any reason."""
        clock = self._runtime.clock
        now_ms = clock.monotonic_ms()
        while True:
            while not self.state.is_eager and not self.state.has_ready_partition(now_ms):
                idle_timeout.pause()
                await self._back_off()
                idle_timeout.reset()
                now_ms = clock.monotonic_ms()
            try:
                # After a wakeup, one fetch is already in flight. Changed positions still need to be acknowledged.
                if self._in_flight == 0 or self.state.has_pending_changes:
                    unsynced = self.state.unsynced()
                    if unsynced:
                        idle_timeout.pause()
                        await self._sync(unsynced)
                        idle_timeout.reset()
                    await self._send(call)
                response = await call.read()
                lease.on_response()
            except self._runtime.rpc_error as error:
                lease.on_error(error)
                raise FetchFailed(f"{error.code().name}: {error.details()}") from error
            except asyncio.InvalidStateError as error:
                raise FetchFailed("the stream is closed") from error
            except asyncio.CancelledError as error:
                raise FetchFailed(idle_timeout.cancellation_reason(error)) from error
            if not isinstance(response, FetchResponse):
                raise FetchFailed("the leader ended the stream")
            if self._capacity.is_limited:
                await self._capacity.receive_fetched(self._name, self._leader, response.ByteSize(), response.sending_us)
            self._in_flight -= 1
            if response.error_code != NO_ERROR:
                raise FetchFailed(ErrorCode(response.error_code).name)
            self._is_failing = False
            now_ms = clock.monotonic_ms()
            self.state.receive(response, now_ms, clock.wall_ms())
            idle_timeout.reset()

    async def _sync(self, unsynced: Sequence[Partition]) -> None:
        """Flush the partitions that the next fetch cannot acknowledge until they are durable."""
        for partition in unsynced:
            try:
                await self._flush(partition)
            except DiskError as error:  # the partition is now offline and will be removed
                _logger.error("%s could not be synced: %s", partition.topic_partition, error)

    async def _send_on_wakeup(self, call: FetchCall) -> None:
        """Send a second fetch when partitions change, which makes the leader complete the first one immediately.

        This only shortens the leader's wait for records. A fetch that is slow for any other reason still delays the new
        partitions.
        """
        while True:
            await self._woken.wait()
            self._woken.clear()
            await self._sync(self.state.unsynced())
            is_delayed_by_leader = self._runtime.clock.monotonic_ms() - self._sent_ms <= self._wait_ms_max
            if self.state.has_pending_changes and self._in_flight == 1 and is_delayed_by_leader:
                try:
                    await self._send(call)
                except (self._runtime.rpc_error, asyncio.InvalidStateError):
                    return  # the reading task gets the same error

    async def _send(self, call: FetchCall) -> None:
        async with self._write_lock:
            self._sent_ms = self._runtime.clock.monotonic_ms()
            request = self.state.request(self._broker_epoch(), self._wait_ms_max, self._bytes_max, self._sent_ms)
            self._in_flight += 1
            await call.write(request)

    def _link_to_leader(self) -> PeerLink:
        """Return the link to the leader's current address. Raises FetchFailed if that is unknown."""
        endpoint = self._endpoint()
        if endpoint is None:
            raise FetchFailed("it is not registered")
        if self._link is None:
            self._link = PeerLink.of(
                self._runtime, self._recipient, endpoint.host, endpoint.port, has_safeguards=self._has_safeguards
            )
        self._link.move(endpoint.host, endpoint.port)
        return self._link

    async def _connect(self, lease: Lease) -> None:
        """Wait until an attempt to connect has succeeded or failed. Raises FetchFailed after the socket timeout."""
        channel = lease.channel
        state = channel.get_state(try_to_connect=True)
        try:
            async with asyncio.timeout(self._socket_timeout_ms / 1000):
                while state.name in _CONNECTING:
                    await channel.wait_for_state_change(state)
                    state = channel.get_state(try_to_connect=False)
                    if state.name == "IDLE":
                        break
        except TimeoutError:
            lease.retire()
            raise FetchFailed(f"no connection within {self._socket_timeout_ms} ms") from None
        lease.on_connected()
