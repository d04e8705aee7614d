"""Freeze a service at the moment of a commit, to see whether the commit covers input that has no output yet.

A background commit is ahead of the work for only as long as one record takes. A signal that follows the ordered trace
comes too late for that, so the probe reads the brokers' events as soon as they are written.
"""

from __future__ import annotations

import asyncio
import time
from contextlib import nullcontext, suppress

from fencepost.base.trace.events import Traced
from fencepost.base.trace.groups import OffsetCommitAsked, TxnOffsetCommitted
from fencepost.lab import Target
from fencepost.lab.targets.interface import PreviewsEvents
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.running.deployment import Control
from fencepost.service.running.traffic import Traffic

_BUDGET_S = 20.0
_IN_FLIGHT_S = 0.3
_QUERY_TIMEOUT_S = 3.0


class CommitProbe:
    """Watches a service's commits.

    `is_frozen` means that one was ahead of its output, and the probe left the service frozen for a step to kill it.
    """

    def __init__(
        self, target: Target, control: Control, activity: LiveActivity, traffic: Traffic, attempts: int
    ) -> None:
        self.is_frozen = False
        self._target = target
        self._control = control
        self._activity = activity
        self._traffic = traffic
        self._attempts = attempts
        self._committed = asyncio.Event()
        self._task: asyncio.Task[None] | None = None

    def start(self) -> None:
        """Start probing, unless the probe is already running."""
        self._task = self._task or asyncio.create_task(self._run())

    @property
    def is_done(self) -> bool:
        """Whether the probe has found such a commit or reached its attempt or time limit."""
        return self._task is not None and self._task.done()

    async def close(self) -> None:
        """Stop probing and resume the service. An exception of the probe propagates."""
        if self._task is not None:
            self._task.cancel()
            with suppress(asyncio.CancelledError):
                await self._task
            await self._control.resume()

    async def _run(self) -> None:
        target, deadline_s = self._target, time.monotonic() + _BUDGET_S
        target.subscribe(self._on_event)
        for _ in range(self._attempts):
            self._committed.clear()
            since_us = target.now_us()
            with target.previewing(self._on_event) if isinstance(target, PreviewsEvents) else nullcontext():
                await self._committed.wait()
                await self._control.pause()
            if await self._is_commit_ahead(since_us):
                self.is_frozen = True
                return
            await self._control.resume()
            if time.monotonic() > deadline_s:
                return

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        if isinstance(event, OffsetCommitAsked | TxnOffsetCommitted) and self._activity.owns(event.client):
            self._committed.set()

    async def _is_commit_ahead(self, since_us: int) -> bool:
        await asyncio.sleep(_IN_FLIGHT_S)
        try:
            await asyncio.wait_for(self._traffic.poll_results(), _QUERY_TIMEOUT_S)
        except TimeoutError:
            return True  # it was frozen in the middle of a write, and holds a lock
        await self._target.settle()
        tracker = self._traffic.tracker
        missing = [entry for entry in tracker.inputs if tracker.lacks_output(entry)]
        positions = [(entry.source, entry.offsets[-1]) for entry in missing if entry.offsets and not entry.relayed]
        relayed = (entry.relayed[-1] for entry in missing if entry.relayed)
        positions += [(last.source, last.offset) for last in relayed]
        commits = (self._activity.commit_past(*position) for position in positions)
        return any(commit is not None and commit.time_us >= since_us for commit in commits)
