"""Traces a running cluster from its start, or for as long as a web UI is open on it or an experiment lasts.

The UI renews its subscription every few seconds. Without subscribers, a cluster that was started without a trace
records nothing.
"""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

from fencepost.base.trace.events import NodeFaulted, NodeStarted
from fencepost.lab.supervisor.client import RENEW_EVERY_S
from fencepost.lab.supervisor.manual_faults import ManualFaults
from fencepost.lab.targets.interface import LAB
from fencepost.lab.targets.local.target import LocalTarget

if TYPE_CHECKING:
    from fencepost.lab.supervisor.trace_log import TraceLog

TRACE_LIMIT_BYTES = 50_000_000
_LEASE_S = 5 * RENEW_EVERY_S


class TraceSubscriptions:
    """Owns the `log` that subscribers follow."""

    def __init__(
        self, target: LocalTarget, faults: ManualFaults, directory: Path, limit_bytes: int = TRACE_LIMIT_BYTES
    ) -> None:
        self.log: TraceLog | None = None
        self._target = target
        self._faults = faults
        self._directory = directory
        self._limit_bytes = limit_bytes
        self._is_permanent = False
        self._lock = asyncio.Lock()
        self._expiry: asyncio.TimerHandle | None = None
        self._ending: asyncio.Task[None] | None = None

    def trace_permanently(self) -> None:
        """Trace with or without subscribers. Call it before the nodes start."""
        self._begin()
        self._is_permanent = True

    async def subscribe(self) -> dict[str, int]:
        """Return the `position` and the `time_us` of a segment that begins at the present. Raises LabError."""
        log = await self.renew()
        await self._target.settle()
        return {"position": log.begin_segment(), "time_us": log.state.now_us}

    async def renew(self) -> TraceLog:
        """Start tracing if necessary, and keep tracing for a few more seconds. Raises LabError."""
        if self._ending is not None:
            self._ending.cancel()  # it may not have run yet
        async with self._lock:
            log = self.log
            if log is None:
                self._trace_nodes()  # first, so that these events precede the streams'
                log = self._begin()
                await self._target.tracing.catch_up()
        if not self._is_permanent:
            if self._expiry is not None:
                self._expiry.cancel()
            self._expiry = asyncio.get_running_loop().call_later(_LEASE_S, self._expire)
        return log

    async def end(self) -> None:
        """Stop tracing."""
        async with self._lock:
            if self.log is not None:
                self._target.unsubscribe(self.log.on_event)
                self.log.remove()
                self.log = None
            self._target.tracing.unfollow()

    def _begin(self) -> TraceLog:
        from fencepost.lab.supervisor.trace_log import TraceLog  # the model would slow down every start

        self._target.tracing.follow()
        self.log = TraceLog(self._target.spec, self._directory, self._limit_bytes)
        self._target.subscribe(self.log.on_event)
        return self.log

    def _expire(self) -> None:
        self._ending = asyncio.create_task(self.end())

    def _trace_nodes(self) -> None:
        """Trace the nodes and the active faults."""
        target = self._target
        racks = {broker.name: broker.rack for broker in target.spec.brokers}
        for name in target.node_names:
            target.emit(name, NodeStarted(target.node_ids[name], target.roles(name), racks.get(name) or ""))
            if name in target.paused:
                target.emit(LAB, NodeFaulted(name, "paused"))
            elif not target.is_running(name):
                target.emit(LAB, target.last_exits.get(name, NodeFaulted(name, "stopped")))
        for fault in self._faults.active:
            target.emit(LAB, fault.fired)
