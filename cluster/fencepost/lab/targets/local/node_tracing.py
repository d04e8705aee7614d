"""Decides what the nodes of a live cluster trace, and follows them.

A watcher gets a node's events over gRPC. Only local processes with a complete trace write it to files
instead, because a file also has the last events of a process that was killed. A supervisor still keeps streams to
them, without events, to see whether they respond.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from fencepost.lab.targets.local.replayed_metadata import KnownMetadata
from fencepost.lab.targets.local.rpc import NodeCalls
from fencepost.lab.targets.local.trace_stream import Subscription, TraceStream
from fencepost.lab.targets.trace_merge import TraceMerge
from fencepost.lab.targets.trace_recording import TraceRecording
from fencepost.rpc.watch_pb2 import DETAIL_COMPLETE, DETAIL_NONE, DETAIL_SUMMARY, Detail
from fencepost.runtime.live.tracing.trace_file import TRACE_FILE, remove_trace

_WATCH_WAIT_S = 2.0
_RESUME_WAIT_S = 10.0


class NodeTracing:
    """Deletes the trace files of an earlier start, whose clock may have been ahead of this one's.

    With `is_remote`, the nodes are not local processes. Their streams then stay open, to show that they are reachable.
    """

    def __init__(
        self,
        calls: NodeCalls,
        nodes: Sequence[str],
        subscription: Subscription,
        *,
        directory: Callable[[str], Path],
        is_complete: bool,
        is_remote: bool = False,
    ) -> None:
        self.is_complete = is_complete
        self.uses_files = subscription.has_trace_files = is_complete and not is_remote
        self.subscription = subscription
        self._calls = calls
        self._directory = directory
        self._is_remote = self._keeps_streams_open = is_remote
        self._running: set[str] = set()
        self._streams: dict[str, TraceStream] = {}
        self._closing: set[asyncio.Task[None]] = set()
        if is_complete and is_remote:
            subscription.detail = DETAIL_COMPLETE
        for name in nodes:
            remove_trace(self._path(name))
        self.merge = TraceMerge([self._path(name) for name in nodes] if self.uses_files else [])
        self.merge.streams = self._streams.values()

    @property
    def is_watched(self) -> bool:
        """Whether nodes stream their events."""
        return self.subscription.detail != DETAIL_NONE

    @property
    def staleness(self) -> str:
        """Why the state that the trace shows may be outdated, or an empty string."""
        if self.merge.is_delayed:
            return "a node cannot write its trace, so these values may be outdated; is its disk full?"
        unreachable = [name for name in self._streams if self.is_watched and self.problem(name)]
        return f"{', '.join(unreachable)} cannot be reached, so these values may be outdated" if unreachable else ""

    def problem(self, name: str) -> str:
        """Return why a node's stream is interrupted, or an empty string."""
        return self._streams[name].problem if name in self._streams else ""

    def add_node(self, name: str) -> None:
        """Follow a new broker too."""
        if self.uses_files:
            self.merge.follow_also(self._path(name))

    def node_runs(self, name: str, *, is_starting: bool, since_us: int | None = None) -> None:
        """Record that a node has a process. One that `is_starting` may not listen yet."""
        self._running.add(name)
        self._end_process(name)
        if self._needs_streams:
            self._streams[name] = TraceStream(
                name, self._calls, self.merge, self.subscription, is_starting=is_starting, since_us=since_us
            )

    def node_exited(self, name: str) -> None:
        """Record that a process emits no more events."""
        self._running.discard(name)
        self._end_process(name)
        self.merge.writer_exited(self._path(name))

    async def drain(self, name: str) -> None:
        """Get the latest events of a node that is about to stop responding, because they are only in its memory."""
        if name in self._streams and self.is_watched:
            with suppress(TimeoutError):  # a node that hangs can still be killed
                await asyncio.wait_for(self._streams[name].catch_up(), _WATCH_WAIT_S)

    async def freeze(self, name: str) -> None:
        """Drain a node that is about to be killed. If checks read its stream, it must do nothing after that."""
        if self.subscription.detail == DETAIL_COMPLETE and name in self._streams:
            await self._streams[name].catch_up(freeze=True)
        else:
            await self.drain(name)

    async def freeze_for_power_loss(self, name: str) -> bool:
        """Freeze a remote node, and return whether it has recorded its unsynced data.

        If it exited by itself, its last events would be lost, and a restart policy would start it again.
        """
        stream = self._streams.get(name)
        if not self._is_remote or stream is None:
            return False
        await stream.catch_up()  # it may be starting
        await stream.catch_up(freeze=True, note_unsynced=True)
        return stream.is_frozen

    def network_changed(self, name: str, *, is_connected: bool) -> None:
        """Record that the lab has disconnected or reconnected a node, so that nothing waits for a timeout."""
        if (stream := self._streams.get(name)) is not None:
            if not is_connected:
                stream.interrupt("it is disconnected")
            self._keep_until_done(stream.reconnect())

    async def complete_recording(self) -> TraceRecording:
        """Give interrupted streams a last chance to resume, and record a gap for each that does not."""
        await asyncio.gather(*(stream.wait_until_reachable(_RESUME_WAIT_S) for stream in self._streams.values()))
        await self.merge.settle()
        for stream in self._streams.values():
            stream.note_unreceived()
        assert self.merge.recording is not None
        return self.merge.recording

    def follow(self) -> None:
        """Follow the nodes for a supervisor. They trace at least a summary, beginning with their state."""
        self.merge.batches_under_load = self.merge.tolerates_gaps = True
        self._keeps_streams_open = self._keeps_streams_open or self.uses_files
        self._set_detail(DETAIL_SUMMARY)

    def unfollow(self) -> None:
        """Stop the summaries."""
        self._set_detail(DETAIL_NONE)

    async def capture_messages(self, is_wanted: bool) -> None:
        """Start or stop the events of single messages."""
        self.subscription.messages = is_wanted
        self._update_streams()
        await self.catch_up()

    async def catch_up(self, timeout_s: float | None = _WATCH_WAIT_S) -> None:
        """Wait until each node has sent its events so far, or has turned out to be unreachable."""
        with suppress(TimeoutError):  # the merge delivers a slow node's events when they arrive
            async with asyncio.timeout(timeout_s):
                await asyncio.gather(*(stream.catch_up() for stream in self._streams.values()))

    async def close(self) -> None:
        """Close the streams, and let the nodes discard what they keep for resuming them."""
        reachable = [name for name in self._streams if not self.problem(name)]
        self._running.clear()
        self._update_streams()
        if self._closing:
            await asyncio.wait(self._closing)
        if self.subscription.detail == DETAIL_COMPLETE:
            await asyncio.gather(*(self._calls.end_trace(name, self.subscription.watcher) for name in reachable))

    @property
    def _needs_streams(self) -> bool:
        return self._keeps_streams_open or self.is_watched or self.subscription.messages

    def _set_detail(self, detail: Detail.ValueType) -> None:
        if self.is_complete or detail == self.subscription.detail:
            return
        self.subscription.detail, self.subscription.metadata = detail, KnownMetadata()
        for stream in self._streams.values():
            self._keep_until_done(stream.resubscribe())
        self._update_streams()

    def _update_streams(self) -> None:
        wanted = self._running if self._needs_streams else set()
        for name in self._streams.keys() - wanted:
            self._close_stream(name)
        for name in sorted(wanted - self._streams.keys()):
            self._streams[name] = TraceStream(name, self._calls, self.merge, self.subscription)

    def _end_process(self, name: str) -> None:
        if name in self._streams:
            self._streams[name].note_process_ended()
        self._close_stream(name)

    def _close_stream(self, name: str) -> None:
        if (stream := self._streams.pop(name, None)) is not None:
            stream.task.cancel()
            self._keep_until_done(stream.task)

    def _keep_until_done(self, task: asyncio.Task[None]) -> None:
        self._closing.add(task)
        task.add_done_callback(self._closing.discard)

    def _path(self, name: str) -> Path:
        return self._directory(name) / TRACE_FILE
