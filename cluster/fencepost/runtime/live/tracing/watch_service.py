"""The gRPC service through which watchers find a node's cluster, and follow its trace and its log."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable
from typing import Any, Protocol

import grpc

from fencepost.base.ids import NodeId
from fencepost.base.limits import START_TRACE_BYTES_MAX, WATCHERS_MAX
from fencepost.base.release import __version__
from fencepost.base.trace.events import Traced
from fencepost.base.trace_lines import encode_lines
from fencepost.rpc import watch_pb2, watch_pb2_grpc
from fencepost.runtime.live.files.node_log import RecentLog
from fencepost.runtime.live.tracing.logical_clocks import LogicalClocks
from fencepost.runtime.live.tracing.trace_feeds import FanOutTracer, TraceFeed
from fencepost.runtime.live.tracing.trace_file import monotonic_us
from fencepost.runtime.live.tracing.trace_sender import TraceSender, WatcherTrace
from fencepost.server.metadata import MetadataImage
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.inspection.identity import identity_of

_START_TRACE_S = 10.0
_RESUME_S = 300.0
"""How long the node keeps collecting events for a watcher whose stream broke."""


class WatchedNode(Protocol):
    """What the service needs of a node."""

    config: NodeConfig

    @property
    def image(self) -> MetadataImage:
        """The newest committed metadata that the node has applied."""

    @property
    def has_joined(self) -> bool:
        """Whether the node is a working member of its cluster, as far as it knows."""

    def trace_state(self) -> None:
        """Emit the node's current state as trace events."""


class WatchService(watch_pb2_grpc.WatchServicer):
    """Costs a node nothing while it has no watcher. Set `node` before the server starts."""

    node: WatchedNode

    def __init__(self, name: str, peer_name: Callable[[NodeId], str], note_unsynced: Callable[[], None]) -> None:
        self.clocks = LogicalClocks()
        self.tracer = FanOutTracer()
        self.message_tracer = FanOutTracer()
        self.log = RecentLog()
        self._name = name
        self._peer_name = peer_name
        self._process = os.urandom(8).hex()
        self._senders: list[TraceSender] = []
        self._resumable: dict[str, WatcherTrace] = {}
        """By the name of the feed, with or without a stream."""
        self._expiries: dict[str, asyncio.TimerHandle] = {}
        """For each of those that has no stream, oldest first."""
        self._note_unsynced = note_unsynced
        self._start_feed: TraceFeed | None = None
        self._fault_note = watch_pb2.FaultNote()

    def record_start(self) -> None:
        """Keep the first events of this process for a few seconds, because no watcher can be connected yet."""
        self._start_feed = TraceFeed(self._name, self._discard_start, START_TRACE_BYTES_MAX)
        self.tracer.add(self._start_feed.emit)
        asyncio.get_running_loop().call_later(_START_TRACE_S, self._discard_start)

    def announce_exit(self) -> None:
        """Notify the watchers that the node has ended its work."""
        for sender in self._senders:
            sender.announce_exit()

    async def Identify(self, _request: watch_pb2.IdentifyRequest, _context: object) -> watch_pb2.Identity:
        """Describe this node, its peers and its watchers."""
        return self.identity()

    def identity(self) -> watch_pb2.Identity:
        """Return the response to `Identify`."""
        identity = identity_of(self.node.config, self.node.image)
        identity.release = __version__
        for peer in identity.peers:
            peer.name = self._peer_name(NodeId(peer.node_id))
        identity.faults.CopyFrom(self._fault_note)
        identity.watchers.extend(sender.trace.watcher for sender in self._senders)
        return identity

    async def Trace(self, _requests: object, context: Any) -> None:  # type: ignore[override]  # it uses `write`
        """Resume a stream, or else send the node's state or its start. Then send its events."""
        request = await context.read()
        if not isinstance(request, watch_pb2.TraceRequest):
            return
        for broken in [sender for sender in self._senders if sender.trace is self._resumable.get(request.feed)]:
            broken.cancel()  # the watcher noticed the failure first
            self._end_stream(broken, request.feed)
        if len(self._senders) >= WATCHERS_MAX:
            await context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, f"it has {WATCHERS_MAX} watchers already")
        resumed = self._resume(request)
        first = self._first_batch(request, is_resumed=resumed is not None)
        trace = resumed or WatcherTrace(self._name, self.tracer, self.message_tracer, self.clocks, request)
        if resumed is None:
            # The new feed's positions differ from the old one's, in case the watcher misses its first batch too.
            trace.feed.position = request.position + 1
        if request.feed:
            self._resumable[request.feed] = trace
        sender = TraceSender(trace, context, self._note_unsynced)
        self._senders.append(sender)
        try:
            await sender.run(request, first)
        finally:
            if sender in self._senders:
                self._end_stream(sender, request.feed)

    async def EndTrace(self, request: watch_pb2.EndTraceRequest, _context: object) -> watch_pb2.EndTraceReply:
        """End a watcher's stream, and discard what was kept for it."""
        for feed in [feed for feed, trace in self._resumable.items() if trace.watcher == request.watcher]:
            self._discard(feed)
        # The cancellation of its call can arrive later. Until then, no other watcher could take over its faults.
        for sender in [sender for sender in self._senders if sender.trace.watcher == request.watcher]:
            sender.cancel()
            self._end_stream(sender, feed="")
        return watch_pb2.EndTraceReply()

    async def ReadLog(self, request: watch_pb2.ReadLogRequest, _context: object) -> watch_pb2.LogLines:
        """Return the lines that the caller does not have yet."""
        start = request.start if request.process == self._process else 0
        lines = self.log.lines_from(start)
        missed = self.log.end - start - len(lines)
        return watch_pb2.LogLines(process=self._process, end=self.log.end, missed=missed, lines=lines)

    async def SetFaultNote(self, request: watch_pb2.FaultNote, _context: object) -> watch_pb2.SetFaultNoteReply:
        """Keep the note, unless a newer one has overtaken it."""
        if request.version >= self._fault_note.version:
            self._fault_note = request
        return watch_pb2.SetFaultNoteReply()

    def _resume(self, request: watch_pb2.TraceRequest) -> WatcherTrace | None:
        """Return the watcher's earlier trace, if that has all the events that the watcher lacks."""
        trace = self._resumable.get(request.feed)
        if trace is None:
            return None
        if request.known_process == self._process and trace.feed.rewind(request.position):
            self._expiries.pop(request.feed).cancel()
            return trace
        self._discard(request.feed)
        return None

    def _end_stream(self, sender: TraceSender, feed: str) -> None:
        self._senders.remove(sender)
        if self._resumable.get(feed) is not sender.trace:
            sender.trace.stop()
            return
        self._expiries[feed] = asyncio.get_running_loop().call_later(_RESUME_S, self._discard, feed)
        if len(self._expiries) > WATCHERS_MAX:
            self._discard(next(iter(self._expiries)))

    def _discard(self, feed: str) -> None:
        self._resumable.pop(feed).stop()
        if feed in self._expiries:
            self._expiries.pop(feed).cancel()

    def _first_batch(self, request: watch_pb2.TraceRequest, *, is_resumed: bool) -> watch_pb2.TraceBatch:
        now_us = monotonic_us()
        batch = watch_pb2.TraceBatch(
            request_received_us=now_us,
            process=self._process,
            cluster_id=self.node.config.cluster_id,
            node_id=self.node.config.node_id,
            release=__version__,
            is_resumed=is_resumed,
        )
        if is_resumed or request.detail == watch_pb2.DETAIL_NONE:
            return batch
        wants_start = request.from_start and request.known_process != self._process
        if wants_start and self._start_feed is not None:
            batch.events = bytes(self._start_feed.lines)
            batch.is_from_start = True
        else:
            state = self.tracer.collect(self.node.trace_state)
            batch.events = encode_lines([Traced(now_us, self._name, event) for event in state])
        return batch

    def _discard_start(self) -> None:
        if self._start_feed is not None:
            self.tracer.discard(self._start_feed.emit)
            self._start_feed = None
