"""A grpc.aio channel that applies link rules to requests."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Generator
from typing import Any

import grpc
import grpc.aio

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.limits import RPC_MESSAGE_SIZE_BYTES_MAX
from fencepost.runtime.links import RAFT_STREAM
from fencepost.runtime.live.faults.blackhole import ChannelBlackhole
from fencepost.runtime.live.faults.link_table import LinkTable, Outbox
from fencepost.runtime.live.peers.connecting import CONNECT_MS, connecting_options
from fencepost.runtime.live.peers.identity import open_link
from fencepost.runtime.live.peers.raft_stream import RaftStream
from fencepost.server.node.waiting.shared_future import retrieve_exception

USER_AGENT = "fencepost/"
"""Prefix of a client's user agent. The node's name follows, which identifies the caller at no cost per call."""

SIZE_OPTIONS = (
    ("grpc.max_receive_message_length", RPC_MESSAGE_SIZE_BYTES_MAX),
    ("grpc.max_send_message_length", RPC_MESSAGE_SIZE_BYTES_MAX),
)


def open_channel(
    table: LinkTable, peer: str, host: str, port: int, identity: str = "", *, token: str = ""
) -> grpc.aio.Channel:
    """Open a channel to a named peer. It connects on first use."""
    options = (
        *SIZE_OPTIONS,
        *connecting_options(50, 500),  # gRPC's defaults delay the first acks=all response by a second (measured)
        ("grpc.primary_user_agent", USER_AGENT + table.name),
        ("grpc.enable_http_proxy", 0),
    )
    return LinkedChannel(table, peer, open_link(host_and_port(host, port), identity, options, token))


class LinkedChannel(grpc.aio.Channel):
    """The channel of this process to one peer."""

    def __init__(self, table: LinkTable, peer: str, channel: grpc.aio.Channel) -> None:
        self._table = table
        self._peer = peer
        self._channel = channel
        self._blackhole = ChannelBlackhole(table, peer, channel)

    def unary_unary(self, method: str, *args: Any, **kwargs: Any) -> Any:
        kwargs = self._capturing(method, kwargs)
        bare = self._blackhole.wrap(self._channel.unary_unary(method, *args, **kwargs), awaits_response=True)
        return _SingleRequest(self._table, self._peer, _api(method), bare, self.get_state, is_independent=True)

    def unary_stream(self, method: str, *args: Any, **kwargs: Any) -> Any:
        kwargs = self._capturing(method, kwargs)
        bare = self._blackhole.wrap(self._channel.unary_stream(method, *args, **kwargs), awaits_response=True)
        return _SingleRequest(self._table, self._peer, _api(method), bare, self.get_state, is_independent=False)

    def stream_unary(self, method: str, *args: Any, **kwargs: Any) -> Any:
        kwargs = self._with_clocks(kwargs)
        bare = self._blackhole.wrap(self._channel.stream_unary(method, *args, **kwargs), awaits_response=False)
        return _RequestStream(self._table, self._peer, _api(method), bare)

    def stream_stream(self, method: str, *args: Any, **kwargs: Any) -> Any:
        kwargs = self._capturing(method, kwargs)
        bare = self._blackhole.wrap(self._channel.stream_stream(method, *args, **kwargs), awaits_response=True)
        return _RequestStream(self._table, self._peer, _api(method), bare)

    def _capturing(self, method: str, options: dict[str, Any]) -> dict[str, Any]:
        deserialize = options.get("response_deserializer", bytes)
        reader = self._table.capture.response_reader(self._peer, _api(method), deserialize)
        return self._with_clocks(options | {"response_deserializer": reader})

    def _with_clocks(self, options: dict[str, Any]) -> dict[str, Any]:
        return options | {
            "request_serializer": self._table.clocks.writer(options.get("request_serializer", bytes)),
            "response_deserializer": self._table.clocks.reader(options.get("response_deserializer", bytes)),
        }

    async def close(self, grace: float | None = None) -> None:
        """Cancel the calls that are left after `grace` seconds, and close."""
        self._blackhole.close()
        await self._channel.close(grace)

    def get_state(self, try_to_connect: bool = False) -> grpc.ChannelConnectivity:
        if self._blackhole.silenced_by:  # it would not notice that the peer has closed the connection
            return grpc.ChannelConnectivity.READY
        return self._channel.get_state(try_to_connect)

    async def wait_for_state_change(self, last_observed_state: grpc.ChannelConnectivity) -> None:
        """Wait until the state differs from `last_observed_state`."""
        await self._channel.wait_for_state_change(last_observed_state)

    async def channel_ready(self) -> None:
        await self._channel.channel_ready()

    async def __aenter__(self) -> LinkedChannel:
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        await self.close()


def _api(method: str) -> str:
    return method.rpartition("/")[2]


class _SingleRequest:
    """Unary and server-streaming calls. Only unary calls are independent, and can be duplicated or reordered."""

    def __init__(
        self,
        table: LinkTable,
        peer: str,
        api: str,
        bare: Any,
        channel_state: Callable[[], grpc.ChannelConnectivity],
        *,
        is_independent: bool,
    ) -> None:
        self._channel_state = channel_state
        self._is_independent = is_independent
        self._table = table
        self._route = (table.name, peer, api)
        self._bare = bare

    def __call__(self, request: Any, *, timeout: float | None = None, **kwargs: Any) -> Any:
        if not self._table.active:
            return self._bare(request, timeout=timeout, **kwargs)
        self._table.capture.on_rpc_send(*self._route[1:], request)

        async def carried() -> Any:
            loop = asyncio.get_running_loop()
            deadline_s = None if timeout is None else loop.time() + timeout
            connect_by_s = loop.time() + CONNECT_MS / 1000
            is_connecting_in_vain = self._cannot_connect() and not kwargs.get("wait_for_ready")
            fails_to_connect = is_connecting_in_vain and (deadline_s is None or connect_by_s < deadline_s)
            try:
                async with asyncio.timeout_at(connect_by_s if fails_to_connect else deadline_s):
                    await asyncio.sleep(self._table.reorder_delay_s(*self._route) if self._is_independent else 0.0)
                    await self._table.carry(*self._route, request.ByteSize())
            except TimeoutError:
                code = grpc.StatusCode.UNAVAILABLE if fails_to_connect else grpc.StatusCode.DEADLINE_EXCEEDED
                raise _held_too_long(code, self._route) from None
            left_s = None if deadline_s is None else max(0.0, deadline_s - loop.time())
            if self._is_independent and self._table.is_duplicated(*self._route):
                _discard_response(self._bare(request, timeout=left_s, **kwargs))
            return self._bare(request, timeout=left_s, **kwargs)

        return HeldCall(asyncio.get_running_loop().create_task(carried()))

    def _cannot_connect(self) -> bool:
        """Whether a call needs a new connection across a cut. On a real network, that attempt would time out."""
        source, target, _ = self._route
        is_connected = self._channel_state() is grpc.ChannelConnectivity.READY
        return not is_connected and self._table.verdict(source, target, None).cut


def _discard_response(call: Any) -> None:
    """Let a duplicate request run and discard its response. An unreferenced call would be cancelled."""
    call.add_done_callback(lambda _done: None)  # keeps a reference to the call


def _held_too_long(code: grpc.StatusCode, route: tuple[str, str, str]) -> grpc.aio.AioRpcError:
    source, target, api = route
    empty = grpc.aio.Metadata()
    details = f"{api} from {source} to {target} was held by a link fault"
    return grpc.aio.AioRpcError(code, empty, empty, details=details)


class HeldCall:
    """A call whose request is delayed by a link rule. It can be awaited, iterated and cancelled like the real call."""

    def __init__(self, carried: asyncio.Task[Any]) -> None:
        self._carried = carried
        carried.add_done_callback(retrieve_exception)

    def __await__(self) -> Generator[Any, None, Any]:
        return self._reply().__await__()

    async def __aiter__(self) -> AsyncIterator[Any]:
        async for message in await self._carried:
            yield message

    async def read(self) -> Any:
        """Return the next response of a stream."""
        return await (await self._carried).read()

    def cancel(self) -> bool:
        """Cancel the call, and return whether it was still in progress."""
        if not self._carried.done():
            return self._carried.cancel()
        if self._carried.cancelled() or self._carried.exception() is not None:
            return False
        return bool(self._carried.result().cancel())

    async def _reply(self) -> Any:
        return await (await self._carried)


class _RequestStream:
    """Client-streaming and bidirectional calls."""

    def __init__(self, table: LinkTable, peer: str, api: str, bare: Any) -> None:
        self._table = table
        self._peer = peer
        self._api = api
        self._bare = bare

    def __call__(self, request_iterator: Any = None, **kwargs: Any) -> Any:
        call = self._bare(**kwargs)
        if request_iterator is None:
            return LinkedStream(call, Outbox(self._table, self._table.name, self._peer, self._api))
        assert self._api == RAFT_STREAM, "the other streams use `write`"
        call.add_done_callback(RaftStream(self._table, self._peer, call, request_iterator).close)
        return call


class LinkedStream:
    """A streaming call that applies link rules in `write` and `done_writing`."""

    def __init__(self, call: Any, outbox: Outbox) -> None:
        self._call = call
        self._outbox = outbox
        # Delegating through `__getattr__` would slow down the access to every attribute.
        self.read, self.code, self.cancel, self.done = call.read, call.code, call.cancel, call.done
        self.add_done_callback = call.add_done_callback
        call.add_done_callback(self._ended)

    def write(self, request: Any) -> Any:
        """Send one message. Returns an awaitable."""
        if self._outbox.must_wait:
            self._outbox.capture(request)
            return self._post(lambda: self._call.write(request), request.ByteSize())
        return self._call.write(request)

    def done_writing(self) -> Any:
        """Half-close the stream. Returns an awaitable."""
        if self._outbox.must_wait:
            return self._post(self._call.done_writing)
        return self._call.done_writing()

    def __await__(self) -> Generator[Any, None, Any]:
        return (yield from self._call.__await__())

    async def _post(self, deliver: Callable[[], Any], size_bytes: int = 0) -> None:
        if self._call.done():
            await deliver()  # raises gRPC's error for a write on a finished call
            return
        self._outbox.post(deliver, size_bytes)
        await self._outbox.room()

    def _ended(self, _call: Any) -> None:
        self._outbox.close()
