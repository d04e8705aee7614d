"""Finds the active controller and sends requests to it, until a deadline.

As in Kafka, a failed request is retried at the same voter until `metadata_follower` or a leader hint names another.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId
from fencepost.rpc.controller_pb2 import HandshakeRequest, Status
from fencepost.rpc.controller_pb2_grpc import ControllerStub
from fencepost.server.node import rpc_types
from fencepost.server.node.config import NodeConfig, Voter
from fencepost.server.node.runtime import Runtime
from fencepost.server.node.waiting.shared_future import retrieve_exception

if TYPE_CHECKING:  # the async stub type exists only for type checkers
    from fencepost.rpc.controller_pb2_grpc import ControllerAsyncStub

_logger = logging.getLogger(__name__)

_BACKOFF_MS_MIN = 10
_BACKOFF_MS_MAX = 100

_CHANNELS = {"RegisterBroker": "heartbeat", "BrokerHeartbeat": "heartbeat", "AlterPartition": "alter-partition"}
"""The methods for which Kafka has a separate connection to the controller. All others share one."""


class ControllerClient:
    """Sends requests to the active controller. Construct it on the event loop, and call `close` when done."""

    def __init__(self, config: NodeConfig, runtime: Runtime, configs: Configs) -> None:
        self._runtime = runtime
        self._voters = config.voters
        self.has_leader = True  # False during an election, when `target` is only the last leader
        self._target = config.voters[0].node_id
        self._epoch = 0
        self._socket_timeout_ms = max(configs.integer("controller.socket.timeout.ms"), 1)
        self._connected_to: dict[str, NodeId] = {}  # by channel: the voter that completed a handshake
        self._last_heartbeat: asyncio.Future[Any] | None = None
        self._retrying: dict[asyncio.Event, None] = {}
        """The forwarded requests that have failed or wait for one that has, in order. Each event is set at the end."""
        self._channels: dict[NodeId, rpc_types.Channel] = {}
        self._stubs: dict[NodeId, ControllerAsyncStub] = {}

    @property
    def target(self) -> NodeId:
        """The voter that gets the next request: the active controller, or a guess."""
        return self._target

    def stub(self, voter_id: NodeId) -> ControllerAsyncStub:
        """Return the stub for a voter, opening its channel on first use."""
        if voter_id not in self._stubs:
            voter = self._voter(voter_id)
            channel = self._runtime.channel(voter_id, voter.host, voter.rpc_port)
            self._channels[voter_id] = channel
            self._stubs[voter_id] = ControllerStub(channel)
        return self._stubs[voter_id]

    def on_not_controller(self, status: Status) -> None:
        """Learn of an election or a leader from a NOT_CONTROLLER response, unless its epoch is stale."""
        if status.controller_epoch < self._epoch:
            return
        if any(voter.node_id == status.leader_id for voter in self._voters):
            self.confirm(NodeId(status.leader_id), status)
        elif status.controller_epoch > self._epoch:
            self.has_leader, self._epoch = False, status.controller_epoch

    def confirm(self, leader_id: NodeId, status: Status) -> None:
        """Record the leader of the epoch in `status`."""
        self.has_leader, self._target, self._epoch = True, leader_id, status.controller_epoch

    async def call(self, method: str, request: Any, *, timeout_ms: int) -> Any:
        """Return the active controller's response, whose status may still be an error.

        Raises KafkaError(REQUEST_TIMED_OUT) if no active controller responds in time, although the request may have
        been applied. A request whose response was lost is retried, so a retry can find that the first attempt already
        created the topic, as in Kafka.

        Kafka closes the connection after a failure, and sends nothing on the next one until its handshake completes. So
        once a round trip takes longer than the timeout, no further request reaches the controller. A forwarded request
        that has failed stays at the head of Kafka's queue, so later ones wait for it.
        """
        deadline_ms = self._runtime.clock.monotonic_ms() + timeout_ms
        if method in _CHANNELS:
            return await self._call_until(deadline_ms, method, request, timeout_ms, lambda: None)
        queue, is_done = self._retrying, asyncio.Event()
        try:
            if queue:
                previous = next(reversed(queue))
                queue[is_done] = None
                await previous.wait()
            return await self._call_until(deadline_ms, method, request, timeout_ms, lambda: queue.setdefault(is_done))
        finally:
            queue.pop(is_done, None)
            is_done.set()

    async def _call_until(
        self, deadline_ms: int, method: str, request: Any, timeout_ms: int, on_failure: Callable[[], object]
    ) -> Any:
        attempt_s = min(timeout_ms, self._socket_timeout_ms) / 1000
        channel = _CHANNELS.get(method, "forwarding")
        backoff_ms = _BACKOFF_MS_MIN
        while (remaining_ms := deadline_ms - self._runtime.clock.monotonic_ms()) > 0:
            voter_id = self._target
            stub = self.stub(voter_id)
            is_connected = self._connected_to.get(channel) == voter_id
            try:
                if is_connected and method == "BrokerHeartbeat":
                    reply = await self._heartbeat(stub, request, attempt_s)
                elif is_connected:
                    reply = await getattr(stub, method)(request, timeout=attempt_s)
                else:
                    reply = await stub.Handshake(HandshakeRequest(), timeout=min(attempt_s, remaining_ms / 1000))
            except self._runtime.rpc_error as error:
                _logger.debug("%s to controller %d failed: %s", method, voter_id, error.code().name)
            except TimeoutError:
                _logger.debug("%s to controller %d timed out", method, voter_id)
            else:
                if reply.status.error_code != ErrorCode.NOT_CONTROLLER:
                    self.confirm(voter_id, reply.status)
                    if is_connected:
                        return reply
                    self._connected_to[channel] = voter_id
                    continue
                self.on_not_controller(reply.status)
            self._connected_to.pop(channel, None)
            on_failure()
            await asyncio.sleep(min(backoff_ms, max(remaining_ms, 0)) / 1000)
            backoff_ms = min(2 * backoff_ms, _BACKOFF_MS_MAX)
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, f"no active controller responded to {method} in {timeout_ms} ms")

    async def _heartbeat(self, stub: ControllerAsyncStub, request: Any, timeout_s: float) -> Any:
        """Send a heartbeat that stays valid after its timeout. Raises TimeoutError.

        A paused Kafka controller finds the request in its socket buffer when it resumes, and extends the session. gRPC
        would discard a request that is cancelled or past its deadline.
        """

        async def send() -> Any:
            return await stub.BrokerHeartbeat(request)

        self._cancel_heartbeat()
        sent = self._last_heartbeat = asyncio.ensure_future(send())
        sent.add_done_callback(retrieve_exception)
        await asyncio.wait([sent], timeout=timeout_s)
        if not sent.done():
            raise TimeoutError
        return sent.result()

    def _cancel_heartbeat(self) -> None:
        if self._last_heartbeat is not None:
            self._last_heartbeat.cancel()

    async def close(self) -> None:
        self._cancel_heartbeat()
        for channel in self._channels.values():
            await channel.close()
        self._channels.clear()
        self._stubs.clear()

    def _voter(self, voter_id: NodeId) -> Voter:
        return next(voter for voter in self._voters if voter.node_id == voter_id)
