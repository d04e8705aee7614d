"""Merges the nodes' trace files and streams, and the lab's own events, into one trace in causal order.

A node stamps and writes an event before it sends any message that results from it, and all nodes read one clock. So
when the files are read, they hold the causes of every older event.

A process that was not scheduled may still write an event late, but then nothing depends on it yet. Events are delivered
with a short delay to allow for that, and one that is later still is delivered as the newest.

A stream reports the time up to which it is complete, and newer events wait for it. They do not wait for an
unreachable node, whose events may follow much later. Only a `recording` has those at their own times.
"""

from __future__ import annotations

import asyncio
from bisect import bisect_right
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from operator import attrgetter
from pathlib import Path
from typing import Protocol

from fencepost.base.trace.events import Traced, TraceEvent
from fencepost.base.trace_lines import decode_lines
from fencepost.lab.errors import LabError
from fencepost.lab.targets.trace_recording import TraceGap, TraceRecording
from fencepost.runtime.live.tracing.trace_file import TraceFileReader, monotonic_us

_POLL_S = 0.02
_PREVIEW_POLL_S = 0.001
_BUSY_POLL_S = 0.1
_BUSY_EVENTS_PER_S = 1000
_LAG_US = 60_000
_TIME = attrgetter("time_us")
_INVALID_LINE = (ValueError, KeyError, TypeError)


class StreamedSource(Protocol):
    """A node whose events arrive over the network."""

    def complete_until_us(self, wanted_us: int) -> int:
        """Return the time up to which the merge may deliver, and request newer events if that is not `wanted_us`."""


class TraceMerge:
    """Follows trace files and calls subscribers, in order. Times count from when this object was created."""

    def __init__(self, paths: Sequence[Path]) -> None:
        self.origin_us = monotonic_us()
        self._files = [TraceFileReader(path) for path in paths]
        self.streams: Collection[StreamedSource] = ()
        self._delayed: set[TraceFileReader] = set()
        self._incomplete: Path | None = None
        """A file whose node exited with unwritten events."""
        self.gap: TraceGap | None = None
        """The latest gap in the trace, if any."""
        self.recording: TraceRecording | None = None
        """Set it if checks are evaluated afterwards. An event that is only late then leaves no gap."""
        self.tolerates_gaps = False
        """Skip invalid lines and lost events instead of failing. The subscribers must then consult `gap`."""
        self._pending: list[Traced] = []
        self._delivered_until_us = 0
        self._delivered = asyncio.Event()
        self._has_work = asyncio.Event()
        self.batches_under_load = False
        """Read a busy trace less often, which takes much less CPU time. Not for triggers that must fire promptly."""
        self._subscribers: list[Callable[[Traced], None]] = []
        self._previewers: list[Callable[[Traced], None]] = []
        self._task: asyncio.Task[None] | None = None

    def now_us(self) -> int:
        """Return the time on the trace's clock."""
        return monotonic_us() - self.origin_us

    def subscribe(self, on_event: Callable[[Traced], None]) -> None:
        """Call back with every event from now on."""
        self._subscribers.append(on_event)

    def unsubscribe(self, on_event: Callable[[Traced], None]) -> None:
        """Remove a callback."""
        self._subscribers.remove(on_event)

    @contextmanager
    def previewing(self, on_event: Callable[[Traced], None]) -> Iterator[None]:
        """Read the files much more often, and call back with their events at once, before they are in order."""
        self._previewers.append(on_event)
        try:
            yield
        finally:
            self._previewers.remove(on_event)

    def emit(self, node: str, event: TraceEvent) -> None:
        """Add an event of the lab or a client, at the current time."""
        self._pending.append(Traced(self.now_us(), node, event))
        self._has_work.set()

    def add(self, events: Sequence[Traced]) -> None:
        """Add events that their source has stamped: one of the `streams`, or a watched client."""
        for previewer in self._previewers:
            for traced in events:
                previewer(traced)
        if events:
            self._pending += events
            self._has_work.set()

    def is_late(self, traced: Traced) -> bool:
        """Whether newer events than this one may have been delivered."""
        return traced.time_us < self._delivered_until_us

    def note_gap(self, cause: str, node: str = "", since_us: int = 0, *, is_open: bool = False) -> None:
        """Record that events up to now may be missing or out of order."""
        self.gap = TraceGap(self.now_us(), cause, node, since_us, is_open)
        if self.recording is not None:
            self.recording.gaps.append(self.gap)

    def follow_also(self, path: Path) -> None:
        """Follow one more file."""
        self._files.append(TraceFileReader(path))
        self._has_work.set()

    @property
    def is_delayed(self) -> bool:
        """Whether a node has events that it could not write, or that have not been read since it could."""
        return bool(self._delayed) or any(file.is_delayed for file in self._files)

    def writer_exited(self, path: Path) -> None:
        """Record that a node's process has exited, so its unwritten events are lost."""
        for file in self._files:
            if file.path == path and file.is_delayed:
                self._delayed.add(file)
                self._incomplete = path
                file.writer_exited()

    def start(self) -> None:
        """Start reading the files."""
        self._task = asyncio.create_task(self._follow())
        self._task.add_done_callback(lambda _: self._delivered.set())

    async def settle(self) -> None:
        """Wait until all earlier events are delivered. Raises the reader's error, if it failed."""
        before_us = self.now_us()
        while self._delivered_until_us < before_us:
            if self._task is not None and self._task.done():
                self._task.result()
            self._delivered.clear()
            self._has_work.set()
            await self._delivered.wait()

    async def close(self) -> None:
        """Deliver the remaining events and stop. Raises the reader's error, in which case the trace is incomplete."""
        failure: BaseException | None = None
        if self._task is not None:
            self._task.cancel()
            failure = (await asyncio.gather(self._task, return_exceptions=True))[0]
            self._task = None
        try:
            if isinstance(failure, Exception):
                raise failure
            self._read()
            self._deliver(self.now_us())
        finally:
            for file in self._files:
                file.close()

    async def _follow(self) -> None:
        pause_s = _POLL_S
        while True:
            if not self._files and not self._pending:
                await self._has_work.wait()
            self._has_work.clear()
            paused_us = self.now_us()
            await asyncio.sleep(_PREVIEW_POLL_S if self._previewers else pause_s)
            # The causes of all older events are in the files, or were read from clients' sockets during the pause.
            until_us = min(paused_us, self.now_us() - _LAG_US)
            before = len(self._pending)
            self._read()
            for previewer in self._previewers:
                for traced in self._pending[before:]:
                    previewer(traced)
            is_busy = self.batches_under_load and len(self._pending) - before > _BUSY_EVENTS_PER_S * pause_s
            pause_s = _BUSY_POLL_S if is_busy else _POLL_S
            complete_us = [stream.complete_until_us(until_us) for stream in self.streams]
            self._deliver(min([until_us, *complete_us]))

    def _read(self) -> None:
        if self._incomplete is not None and not self.tolerates_gaps:
            cause = f"A node could not write its last events to {self._incomplete}, so the trace is incomplete."
            raise LabError(cause, "Free some space on that disk, and run again.")
        delayed = {file for file in self._files if file.is_delayed}
        for file in self._files:
            lines = file.read_lines()
            try:
                self._pending += decode_lines(lines, self.origin_us)
            except _INVALID_LINE:
                if not self.tolerates_gaps:
                    raise
                self._read_valid_lines(file, lines)
            if file in delayed or file in self._delayed:
                self.note_gap(f"{file.path} could not be written in time; its disk may be full")
        self._delayed = delayed

    def _read_valid_lines(self, file: TraceFileReader, lines: bytes) -> None:
        for line in lines.splitlines(keepends=True):
            try:
                self._pending += decode_lines(line, self.origin_us)
            except _INVALID_LINE:
                self.note_gap(f"{file.path} has a damaged line")

    def _deliver(self, until_us: int) -> None:
        self._pending.sort(key=_TIME)
        count = bisect_right(self._pending, until_us, key=_TIME)
        due, self._pending = self._pending[:count], self._pending[count:]
        if self.recording is not None:
            self.recording.events += due
        for stamped in due:
            traced = stamped
            if traced.time_us < self._delivered_until_us:  # nothing that was delivered depends on it
                traced = Traced(self._delivered_until_us, traced.node, traced.event)
            self._delivered_until_us = traced.time_us
            for subscriber in self._subscribers:
                subscriber(traced)
        self._delivered_until_us = max(self._delivered_until_us, until_us)
        self._delivered.set()
