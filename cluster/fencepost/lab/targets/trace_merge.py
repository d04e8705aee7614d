"""Merges the nodes' growing trace files and the lab's own events into one trace, in causal order.

A node stamps and writes an event before it sends any message that results from it, and all nodes read one clock. So
when the files are read, they hold the causes of every older event.

A process that was not scheduled may still write an event late, but then nothing depends on it yet. Events are delivered
with a short delay to allow for that, and one that is later still is delivered as the newest.
"""

from __future__ import annotations

import asyncio
import os
from bisect import bisect_right
from collections.abc import Callable, Sequence
from operator import attrgetter
from pathlib import Path

from fencepost.base.trace.events import Traced, TraceEvent
from fencepost.base.trace_lines import decode_lines
from fencepost.runtime.live.trace_file import monotonic_us

_POLL_S = 0.02
_BUSY_POLL_S = 0.1
_BUSY_EVENTS_PER_S = 1000
_LAG_US = 60_000
_TIME = attrgetter("time_us")
_READ_BYTES = 1 << 20


class TraceMerge:
    """Follows trace files and calls subscribers, in order. Times count from when this object was made."""

    def __init__(self, paths: Sequence[Path]) -> None:
        self._origin_us = monotonic_us()
        self._files = [_FollowedFile(path) for path in paths]
        self._pending: list[Traced] = []
        self._delivered_until_us = 0
        self._delivered = asyncio.Event()
        self._has_work = asyncio.Event()
        self.batches_under_load = False
        """Read a busy trace less often, which takes much less CPU time. Not for triggers that must fire promptly."""
        self._subscribers: list[Callable[[Traced], None]] = []
        self._task: asyncio.Task[None] | None = None

    def now_us(self) -> int:
        """Return the time on the trace's clock."""
        return monotonic_us() - self._origin_us

    def subscribe(self, on_event: Callable[[Traced], None]) -> None:
        """Call back with every event from now on."""
        self._subscribers.append(on_event)

    def unsubscribe(self, on_event: Callable[[Traced], None]) -> None:
        """Call back no more."""
        self._subscribers.remove(on_event)

    def emit(self, node: str, event: TraceEvent) -> None:
        """Enter an event of the lab or a client, now."""
        self._pending.append(Traced(self.now_us(), node, event))
        self._has_work.set()

    def follow(self, paths: Sequence[Path]) -> None:
        """Follow other files from their beginnings, in place of those before."""
        for file in self._files:
            file.close()
        self._files = [_FollowedFile(path) for path in paths]
        self._has_work.set()

    def follow_also(self, path: Path) -> None:
        """Follow one more file."""
        self._files.append(_FollowedFile(path))
        self._has_work.set()

    def start(self) -> None:
        """Begin to follow."""
        self._task = asyncio.create_task(self._follow())
        self._task.add_done_callback(lambda _: self._delivered.set())

    async def settle(self) -> None:
        """Return when all events before the call are delivered. Raises what ended the following."""
        before_us = self.now_us()
        while self._delivered_until_us < before_us:
            if self._task is not None and self._task.done():
                self._task.result()
            self._delivered.clear()
            self._has_work.set()
            await self._delivered.wait()

    async def close(self) -> None:
        """Deliver what is left and stop following. Raises what ended the following: the trace has holes then."""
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
            await asyncio.sleep(pause_s)
            until_us = self.now_us() - _LAG_US  # before reading: what led to anything older is in the files now
            before = len(self._pending)
            self._read()
            is_busy = self.batches_under_load and len(self._pending) - before > _BUSY_EVENTS_PER_S * pause_s
            pause_s = _BUSY_POLL_S if is_busy else _POLL_S
            self._deliver(until_us)

    def _read(self) -> None:
        for file in self._files:
            # An earlier run may have left events in the file.
            self._pending += [traced for traced in decode_lines(file.lines(), self._origin_us) if traced.time_us >= 0]

    def _deliver(self, until_us: int) -> None:
        self._pending.sort(key=_TIME)
        count = bisect_right(self._pending, until_us, key=_TIME)
        due, self._pending = self._pending[:count], self._pending[count:]
        for stamped in due:
            traced = stamped
            if traced.time_us < self._delivered_until_us:  # nothing that was delivered depends on it
                traced = Traced(self._delivered_until_us, traced.node, traced.event)
            self._delivered_until_us = traced.time_us
            for subscriber in self._subscribers:
                subscriber(traced)
        self._delivered_until_us = max(self._delivered_until_us, until_us)
        self._delivered.set()


class _FollowedFile:
    """A file that grows by whole lines and may not exist yet."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._descriptor: int | None = None
        self._partial = b""

    def lines(self) -> bytes:
        """Return the lines that came since the last call."""
        if self._descriptor is None:
            try:
                self._descriptor = os.open(self._path, os.O_RDONLY | os.O_CLOEXEC)
            except FileNotFoundError:
                return b""
        content = self._partial
        while more := os.read(self._descriptor, _READ_BYTES):
            content += more
        lines, newline, self._partial = content.rpartition(b"\n")
        return lines + newline

    def close(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None
