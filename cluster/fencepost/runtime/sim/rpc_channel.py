"""A simulated grpc.aio channel, which generated stubs use unmodified.

A call fails with UNAVAILABLE if the connection is refused. If the machine does not respond, it waits for its deadline
or the connection timeout.
"""

from __future__ import annotations

import asyncio
from enum import Enum, auto
from random import Random
from typing import Any

from fencepost.base.own_clients import LAB
from fencepost.base.rpc import StatusCode
from fencepost.runtime.sim.handles import SimTimer
from fencepost.runtime.sim.machines import Process
from fencepost.runtime.sim.network import End, SimulatedNetwork
from fencepost.runtime.sim.rpc_call import Method, SimCall

CONNECT_TIMEOUT_S = 5.0
"""The timeout of one connection attempt. gRPC's default of 20 s is too long within a cluster."""

BACKOFF_S_MIN = 0.05
BACKOFF_S_MAX = 0.5
BACKOFF_FACTOR = 1.6
BACKOFF_JITTER = 0.2
"""gRPC's reconnect backoff algorithm, with shorter times that suit nodes of one cluster."""


class ConnectivityState(Enum):
    """The connectivity states of a gRPC channel."""

    IDLE = auto()
    CONNECTING = auto()
    READY = auto()
    TRANSIENT_FAILURE = auto()
    SHUTDOWN = auto()


def _method_maker(*, request_streaming: bool, response_streaming: bool) -> Any:
    """Return the channel method that creates callables for one of the four RPC types."""

    def make(
        self: SimChannel,
        method: str,
        request_serializer: Any = None,
        response_deserializer: Any = None,
        _registered_method: Any = None,
    ) -> SimMultiCallable:
        kind = (request_streaming, response_streaming)
        api = method.rpartition("/")[2]
        return SimMultiCallable(self, Method(method, request_serializer, response_deserializer, *kind, api))

    return make


class SimChannel:
    """A channel of the process that opened it, to a port of a machine."""

    def __init__(self, network: SimulatedNetwork, process: Process, host: str, port: int, rng: Random) -> None:
        self.network = network
        self._process = process
        self._host = host
        self._port = port
        self._rng = rng
        self._state = ConnectivityState.IDLE
        self._end: End | None = None
        self._calls: dict[int, SimCall] = {}
        self._waiting: list[SimCall] = []
        self._backoff_s = BACKOFF_S_MIN
        self._retry_at = 0.0
        self._connect_timer: SimTimer | None = None
        self._state_changes: list[asyncio.Future[None]] = []
        self._last_failure = ""

    # --- calls ---

    def start(self, call: SimCall) -> None:
        """Start a call, connecting first if necessary. During a backoff it fails."""
        if self._state is ConnectivityState.SHUTDOWN:
            raise RuntimeError("Channel is closed.")
        self._calls[call.number] = call
        call.add_done_callback(self._ended)
        if self._state is ConnectivityState.READY:
            assert self._end is not None
            call.begin(self._end)
        elif self._state is ConnectivityState.TRANSIENT_FAILURE and not self._may_retry:
            call.fail(StatusCode.UNAVAILABLE, self._last_failure)
        else:
            self._waiting.append(call)
            if self._state is not ConnectivityState.CONNECTING and self._may_retry:
                self._connect()

    def _ended(self, call: SimCall) -> None:
        self._calls.pop(call.number, None)
        if self._waiting and call in self._waiting:
            self._waiting.remove(call)

    # --- the connection ---

    @property
    def _may_retry(self) -> bool:
        return self.network.loop.time() >= self._retry_at

    def _connect(self) -> None:
        self._become(ConnectivityState.CONNECTING)
        try:
            self._end = self.network.dial(self._process, self._resolve(), self._port, self._opened)
        except OSError as error:
            self._attempt_failed(str(error))
            return
        self._end.on_reset = self._refused
        # On real processes and on Kafka, a `slow` fault delays only messages, so it must not prevent a connection here.
        timeout_s = max(CONNECT_TIMEOUT_S, 2 * self.network.injected_round_trip_s(self._process.name, self._host))
        self._connect_timer = self.network.loop.call_later(timeout_s, self._attempt_timed_out)

    def _resolve(self) -> str:
        """Return the machine to which the host name leads now. Faults do not mislead the lab."""
        machine = self.network.machines.get(self._host)
        if machine is None or self._process.name == LAB:
            return self._host
        return machine.address_reused_by or self._host

    def _refused(self) -> None:
        assert self._end is not None
        is_distrusted = self._end.has_rejected_certificate
        self._attempt_failed("certificate has expired" if is_distrusted else "connection refused")

    def _opened(self) -> None:
        end = self._end
        if self._state is not ConnectivityState.CONNECTING or end is None:
            return
        if self._connect_timer is not None:
            self._connect_timer.cancel()
        end.on_reset = self._lost
        end.carrier = self
        self._backoff_s = BACKOFF_S_MIN
        self._become(ConnectivityState.READY)
        waiting, self._waiting = self._waiting, []
        for call in waiting:
            call.begin(end)

    def _attempt_timed_out(self) -> None:
        if self._state is ConnectivityState.CONNECTING and self._end is not None:
            self._end.forget()
            self._attempt_failed("timed out while connecting")

    def _attempt_failed(self, why: str) -> None:
        loop = self.network.loop
        if self._connect_timer is not None:
            self._connect_timer.cancel()
        self._last_failure = f"failed to connect to {self._host}:{self._port}: {why}"
        jitter = 1 + BACKOFF_JITTER * (2 * self._rng.random() - 1)
        self._retry_at = loop.time() + self._backoff_s * jitter
        self._backoff_s = min(self._backoff_s * BACKOFF_FACTOR, BACKOFF_S_MAX)
        self._end = None
        self._become(ConnectivityState.TRANSIENT_FAILURE)
        for call in list(self._waiting):
            call.fail(StatusCode.UNAVAILABLE, self._last_failure)

    def _lost(self) -> None:
        self._end = None
        self._become(ConnectivityState.IDLE)
        for call in list(self._calls.values()):
            if call not in self._waiting:
                call.fail(StatusCode.UNAVAILABLE, f"connection to {self._host}:{self._port} reset by peer")

    def _become(self, state: ConnectivityState) -> None:
        self._state = state
        changes, self._state_changes = self._state_changes, []
        for changed in changes:
            if not changed.done():
                changed.set_result(None)

    # --- the grpc.aio interface ---

    unary_unary = _method_maker(request_streaming=False, response_streaming=False)
    unary_stream = _method_maker(request_streaming=False, response_streaming=True)
    stream_unary = _method_maker(request_streaming=True, response_streaming=False)
    stream_stream = _method_maker(request_streaming=True, response_streaming=True)

    async def close(self, grace: float | None = None) -> None:
        """Cancel all calls and close the connection. `grace` is ignored, because no caller uses it."""
        if self._state is ConnectivityState.SHUTDOWN:
            return
        for call in list(self._calls.values()):
            call.cancel()
        if self._connect_timer is not None:
            self._connect_timer.cancel()
        if self._end is not None:
            self._end.close()
            self._end = None
        self._become(ConnectivityState.SHUTDOWN)

    def get_state(self, try_to_connect: bool = False) -> ConnectivityState:
        if (
            try_to_connect
            and self._state in (ConnectivityState.IDLE, ConnectivityState.TRANSIENT_FAILURE)
            and self._may_retry
        ):
            self._connect()
        return self._state

    async def wait_for_state_change(self, last_observed_state: ConnectivityState) -> None:
        """Wait until the state differs from `last_observed_state`."""
        while self._state is last_observed_state:
            changed: asyncio.Future[None] = self.network.loop.create_future()
            self._state_changes.append(changed)
            await changed


class SimMultiCallable:
    """A stub's method. Each invocation starts an RPC."""

    __slots__ = ("_channel", "_method")

    def __init__(self, channel: SimChannel, method: Method) -> None:
        self._channel = channel
        self._method = method

    def __call__(self, request: Any = None, timeout: float | None = None, metadata: Any = None) -> SimCall:
        call = SimCall(self._channel.network.loop, self._method, timeout, metadata)
        if not self._method.request_streaming:
            call.first_request = self._method.serialize(request)
        self._channel.start(call)
        if self._method.request_streaming and request is not None:
            call.feed(request)
        return call
