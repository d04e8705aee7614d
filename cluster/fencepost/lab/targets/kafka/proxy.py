"""A proxy in front of an Apache Kafka listener, which applies link and request faults without root privileges.

The first request identifies the peer: Kafka's nodes use client IDs such as `broker-2-fetcher-0` or `raft-client-3`, and
every other ID is a client. While a node is down its proxy is closed, so clients get ECONNREFUSED.
"""

from __future__ import annotations

import asyncio
import re
import struct
from collections import deque
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId
from fencepost.lab.targets.kafka.client_observer import ClientObserver
from fencepost.lab.targets.kafka.frames import RequestFrame
from fencepost.lab.targets.kafka.injected_errors import error_frame, substitute, with_failed_parts, without_failed_parts
from fencepost.lab.targets.kafka.request_parts import RequestParts
from fencepost.lab.tasks import cancel_on_exit
from fencepost.protocol.wire import (
    ApiKey,
    MalformedMessage,
    TopicKey,
    api_name,
)
from fencepost.protocol.wire.possible_errors import retriable_errors_for
from fencepost.runtime.links import RPC_OF_API
from fencepost.runtime.live.faults.link_table import ClientConnection, LinkTable
from fencepost.server.request_faults import RequestFaults, RequestVerdict

_NODE = re.compile(r"(?:broker|controller|raft-client|node)-(\d+)(?:-.*)?|(\d+)")
"""Client IDs of Kafka's nodes: fetchers, Raft, transaction markers, and a plain number for controller requests."""

_RAFT = ("Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "Fetch", "FetchSnapshot")
_FRAME_BYTES_MAX = 104_857_600
"""`socket.request.max.bytes`."""

_FRAMES_HELD_MAX = 1000


@dataclass(frozen=True, slots=True)
class ProxiedListener:
    """One listener of a node: its own address, and the advertised address of its proxy."""

    node: str
    host: str
    own_port: int
    front_port: int
    is_controller: bool


class KafkaProxy:
    """The proxy for one listener. `nodes` maps the IDs of Kafka's nodes to their names."""

    def __init__(
        self, listener: ProxiedListener, nodes: Mapping[NodeId, str], links: LinkTable, requests: RequestFaults
    ) -> None:
        self.listener = listener
        self.links = links
        self.requests = requests
        self.on_joined: Callable[[str, int], None] = lambda _group, _generation: None
        """Called with the group and generation of each classic JoinGroup response.

        Admin APIs do not report generations.
        """

        self.new_observer: Callable[[str, tuple[str, int]], ClientObserver] | None = None
        """If set, it is called with the ID and the address of each client that connects."""

        self.topic_names: dict[TopicKey, str] = {}
        """The topics that clients have learned of. The proxies of a cluster must share it."""

        self._nodes = nodes
        self._server: asyncio.Server | None = None
        self._connections: dict[asyncio.Task[None], None] = {}

    async def open(self) -> None:
        """Accept connections."""
        if self._server is None:
            self._server = await asyncio.start_server(self._serve, self.listener.host, self.listener.front_port)

    async def close(self) -> None:
        """Stop listening, and close the open connections."""
        if self._server is not None:
            self._server.close()
            self._server = None
        for connection in list(self._connections):
            connection.cancel()
        await asyncio.gather(*self._connections, return_exceptions=True)

    def peer(self, client_id: str | None) -> tuple[str, bool]:
        """Return the peer name for a client ID, and whether it is a node."""
        match = _NODE.fullmatch(client_id or "")
        name = None if match is None else self._nodes.get(NodeId(int(match[1] or match[2])))
        return (client_id or "", False) if name is None else (name, True)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._connections[task] = None
        inner: asyncio.StreamWriter | None = None
        try:
            inner_reader, inner = await asyncio.open_connection(self.listener.host, self.listener.own_port)
            await _ProxiedConnection(self, reader, writer, inner_reader, inner).run()
        except (OSError, asyncio.IncompleteReadError, MalformedMessage):
            pass  # one side disconnected; the other sees its connection close
        except asyncio.CancelledError:
            pass  # the proxy is closing. Python 3.11 logs a traceback for a connection handler that ends cancelled
        finally:
            del self._connections[task]
            for end in (writer, inner):
                if end is not None:
                    end.close()


class _FrameQueue:
    """In-flight frames to one side, in order. Sending does not wait for delivery."""

    def __init__(
        self, links: LinkTable, source: str, target: str, writer: asyncio.StreamWriter, connection: ClientConnection
    ) -> None:
        self._connection = connection
        self._links = links
        self._ends = source, target
        self._writer = writer
        self._frames: asyncio.Queue[tuple[float, str, bytes] | None] = asyncio.Queue(_FRAMES_HELD_MAX)

    async def send(self, api: str, frame: bytes) -> None:
        """Queue a frame, to be delivered as the rules allow."""
        if self._connection.admit(self._ends[0]):
            await self._frames.put((self._links.due_s(*self._ends, api, len(frame)), api, frame))

    async def end(self) -> None:
        """Stop sending. Queued frames are still delivered."""
        await self._frames.put(None)

    async def deliver(self) -> None:
        """Deliver all frames, the last included."""
        while (sent := await self._frames.get()) is not None:
            due_s, api, frame = sent
            # As on a network and in the simulator, healing does not speed up a frame that is already on its way.
            if (left_s := due_s - asyncio.get_running_loop().time()) > 0:
                await asyncio.sleep(left_s)
            await self._links.arrive(*self._ends, api, due_s)
            self._writer.write(frame)
            await self._writer.drain()


@dataclass(slots=True)
class _ProxiedRequest:
    """A request that awaits its response."""

    request: RequestFrame
    api: str
    verdict: RequestVerdict | None


class _ProxiedConnection:
    """One proxied connection, in both directions."""

    def __init__(
        self,
        proxy: KafkaProxy,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        inner_reader: asyncio.StreamReader,
        inner_writer: asyncio.StreamWriter,
    ) -> None:
        self._proxy = proxy
        self._reader, self._writer = reader, writer
        self._inner_reader, self._inner_writer = inner_reader, inner_writer
        self._pending: deque[_ProxiedRequest] = deque()
        self._observer: ClientObserver | None = None
        self._parts = RequestParts(proxy.topic_names)

    async def run(self) -> None:
        """Forward frames until either side closes the connection."""
        first = await _read_frame(self._reader)
        name, is_node = self._proxy.peer(RequestFrame(first).header.client_id)
        if self._proxy.new_observer is not None and not is_node:
            self._observer = self._proxy.new_observer(name, self._writer.get_extra_info("peername"))
        links, node = self._proxy.links, self._proxy.listener.node
        connection = ClientConnection(links, name, node, self._writer.transport)
        inward = _FrameQueue(links, name, node, self._inner_writer, connection)
        outward = _FrameQueue(links, node, name, self._writer, connection)
        tasks = [
            asyncio.create_task(work)
            for work in (
                inward.deliver(),
                outward.deliver(),
                _read_all(self._forward_request(first, inward, None if is_node else name), inward),
                _read_all(self._forward_responses(outward), outward),
            )
        ]
        try:
            async with cancel_on_exit(*tasks):
                await asyncio.wait(tasks[:2], return_when=asyncio.FIRST_COMPLETED)
                if connection.silenced_by:  # the client must not see the broker close the connection
                    await tasks[0]
        finally:
            if self._observer is not None:
                self._observer.on_close()

    async def _forward_request(self, frame: bytes, queue: _FrameQueue, client: str | None) -> None:
        is_controller = self._proxy.listener.is_controller
        while True:
            request = RequestFrame(frame)
            api = api_name(request.header.api_key)
            if client is None:
                api = "Deliver" if is_controller and api in _RAFT else RPC_OF_API.get(api, api)
            verdict = None if client is None else await self._request_verdict(client, api, request)
            if self._observer is not None:
                effect = verdict or RequestVerdict()
                self._observer.on_request(request, effect.error, effect.part_errors)
            if (forwarded := _forwarded(request, verdict)) is not None:
                self._pending.append(_ProxiedRequest(request, api, verdict))
                await queue.send(api, forwarded)
            frame = await _read_frame(self._reader)

    async def _request_verdict(self, client: str, api: str, request: RequestFrame) -> RequestVerdict | None:
        """Return the verdict for a client's request, after waiting out any holds."""
        self._parts.on_request(request)
        faults = self._proxy.requests
        while faults.active:
            verdict = faults.verdict_for(
                client,
                api,
                parts=lambda: self._parts.topics_of_parts(request),
                retriable=lambda: retriable_errors_for(memoryview(request.frame)[4:]),
            )
            if verdict is None or not verdict.holds:
                await asyncio.sleep(0 if verdict is None else verdict.delay_ms / 1000)
                return verdict
            await self._until_healed(verdict.holds)
        return None

    async def _forward_responses(self, queue: _FrameQueue) -> None:
        while True:
            frame = await _read_frame(self._inner_reader)
            (correlation_id,) = struct.unpack_from(">i", frame, 4)
            pending = self._pending.popleft()
            while pending.request.header.correlation_id != correlation_id:  # a produce with acks=0 has no response
                pending = self._pending.popleft()
            request = pending.request
            self._parts.on_response(request, frame)
            if pending.verdict is not None and pending.verdict.error:
                frame = error_frame(request, frame, ErrorCode[pending.verdict.error])
            elif pending.verdict is not None and pending.verdict.part_errors:
                frame = with_failed_parts(request, frame, pending.verdict.part_errors)
            if request.header.api_key == ApiKey.JOIN_GROUP:
                self._report_generation(request, frame)
            if self._observer is not None:
                frame = self._observer.on_response(request, frame)
            if pending.verdict is not None:
                if pending.verdict.loses_reply:
                    return  # drop the connection too, because responses must stay in request order
                if pending.verdict.holds_reply:
                    await self._until_healed(pending.verdict.holds_reply)
                await asyncio.sleep(pending.verdict.reply_delay_ms / 1000)
            if self._observer is not None:
                self._observer.on_delivery(request)
            await queue.send(pending.api, frame)

    def _report_generation(self, request: RequestFrame, frame: bytes) -> None:
        response = request.decode_response(frame)
        if response.error_code == ErrorCode.NONE:
            self._proxy.on_joined(str(request.message.group_id), int(response.generation_id))

    async def _until_healed(self, faults: tuple[str, ...]) -> None:
        changed = asyncio.Event()
        self._proxy.requests.when_healed(faults, changed.set)
        await changed.wait()


def _forwarded(request: RequestFrame, verdict: RequestVerdict | None) -> bytes | None:
    """Return the frame that the broker gets for a request, if any."""
    if verdict is not None and verdict.error:
        return substitute(request)
    if verdict is not None and verdict.part_errors:
        return without_failed_parts(request, verdict.part_errors)
    return request.frame


async def _read_all(reading: Awaitable[None], queue: _FrameQueue) -> None:
    """Read one side until it disconnects or sends an invalid frame. Earlier frames are still delivered."""
    try:
        with suppress(OSError, asyncio.IncompleteReadError, MalformedMessage):
            await reading
    except Exception:  # a bug must close the connection and be reported, not leave its client waiting
        await queue.end()
        raise
    await queue.end()


async def _read_frame(reader: asyncio.StreamReader) -> bytes:
    """Return the next frame with its size."""
    size = await reader.readexactly(4)
    (size_bytes,) = struct.unpack(">i", size)
    if not 4 <= size_bytes <= _FRAME_BYTES_MAX:
        raise MalformedMessage(f"a frame of {size_bytes} bytes")
    return size + await reader.readexactly(size_bytes)
