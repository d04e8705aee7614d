"""Keeps a running cluster traced from its first fault until a while after its last, even if nothing displays it."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import msgspec

from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import LabError
from fencepost.lab.experiment.recording import AFTERMATH_S, RETENTION_S, ExperimentRecording
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.rpc.inspect_pb2 import Activity

if TYPE_CHECKING:
    from fencepost.lab.experiment.observer import ExperimentObserver
    from fencepost.lab.supervisor.manual_faults import ManualFaults
    from fencepost.lab.supervisor.trace_log import TraceLog
    from fencepost.lab.supervisor.trace_subscriptions import TraceSubscriptions

_UPDATE_S = 1.0
_LAYOUTS_MAX = 200
_BEGIN_TIMEOUT_S = 3.0
"""A node that does not respond delays the first fault by no more than this."""

_TRAFFIC_SAMPLE_S = 4.0

log = logging.getLogger(__name__)


class ExperimentRecorder:
    """`commands` has a handler for each command name. It also observes while `top` or a page is open."""

    def __init__(self, target: LocalTarget, faults: ManualFaults, tracing: TraceSubscriptions) -> None:
        self._target = target
        self._faults = faults
        self._tracing = tracing
        self._recording = ExperimentRecording()
        self._observer: ExperimentObserver | None = None
        self._trace: TraceLog | None = None
        self._task: asyncio.Task[None] | None = None
        self._has_begun = asyncio.Event()
        self._began_s = 0.0
        self._step_requested_s = self._observed_s = 0.0
        """In seconds since 1970, like the times of faults."""
        faults.before_step = self._before_step
        self.commands: dict[str, Callable[[dict[str, Any]], Awaitable[Any]]] = {
            "experiment": self._experiment,
            "headline-memory": self._headline_memory,
            "partition-statuses": self._partition_statuses,
        }

    def note_samples(self, rows: list[dict[str, Any]]) -> None:
        """Record the settings of the sample clients, which need not be estimated."""
        self._recording.samples.append((time.time(), rows))

    async def close(self) -> None:
        """Stop observing."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])

    async def _before_step(self) -> None:
        self._step_requested_s = time.time()
        try:
            observer = await self._observing(_BEGIN_TIMEOUT_S)
        except LabError as error:
            log.warning("The beginning of this fault is not recorded: %s", error.cause)
            self._recording.incomplete_s = time.time() + _BEGIN_TIMEOUT_S
        else:
            self._recording.layouts.append(observer.layout(time.time()))
            del self._recording.layouts[:-_LAYOUTS_MAX]

    async def _experiment(self, _request: dict[str, Any]) -> Any:
        observer = await self._observing()
        if not self._faults.history:
            await asyncio.sleep(self._began_s + _TRAFFIC_SAMPLE_S - time.monotonic())
        await self._target.settle()
        self._update(observer)
        observer.traffic.record_waits(self._target.now_us())
        now_s = time.time()
        recording = replace(self._recording, now_s=now_s, layouts=[*self._recording.layouts, observer.layout(now_s)])
        if observer.is_loss_undecided():
            recording.incomplete_s = now_s
        return msgspec.to_builtins(recording)

    async def _headline_memory(self, _request: dict[str, Any]) -> dict[str, Any]:
        observer = await self._observing()
        memory = observer.monitor.memory(self._target.now_us())
        return {"origin_s": observer.origin_s, "memory": msgspec.to_builtins(memory)}

    async def _partition_statuses(self, _request: dict[str, Any]) -> dict[str, Any]:
        """Return what an ongoing trace shows. Beginning one would not help, because a wait takes time to measure."""
        observer, trace = self._observer, self._trace
        if observer is None or trace is None:
            return {"origin_s": 0, "statuses": []}
        await self._target.settle()
        keys = filter(trace.state.metadata, trace.state.partitions)
        statuses = [observer.monitor.status(key, self._target.now_us()) for key in keys]
        return {"origin_s": observer.origin_s, "statuses": msgspec.to_builtins(statuses)}

    async def _observing(self, timeout_s: float = 20.0) -> ExperimentObserver:
        """Begin to observe if necessary. Raises LabError."""
        if self._observer is not None and await self._tracing.renew() is not self._trace:
            await self.close()  # its trace has just expired
        if self._task is None or self._task.done():
            self._has_begun.clear()
            self._task = asyncio.create_task(self._observe())
        try:
            async with asyncio.timeout(timeout_s):
                await self._has_begun.wait()
        except TimeoutError:
            log.warning("Not all nodes have reported their state within %g s", timeout_s)
        if self._observer is None:
            raise LabError(
                "The nodes have not reported their state.", "`fencepost ps [--name NAME]` shows which respond."
            )
        return self._observer

    async def _observe(self) -> None:
        """Observe for as long as the trace lasts."""
        from fencepost.lab.experiment.observer import ExperimentObserver  # the model would slow down every start

        target = self._target
        try:
            has_missed_a_fault = bool(self._faults.active) or self._last_change_s() > self._observed_s
            if has_missed_a_fault:
                self._recording.incomplete_s = time.time()
            was_traced = self._tracing.log is not None
            trace = await self._tracing.renew()
            if not was_traced:
                await target.settle()
            observer = ExperimentObserver(trace.model, trace.snapshot(), self._recording, target.now_us(), time.time())
            observer.is_summarized = not target.tracing.is_complete
            self._observer, self._trace, self._began_s = observer, trace, time.monotonic()
            reports = await target.activity()
            observer.add_connected({node: Activity.FromString(report) for node, report in reports.items()})
            self._has_begun.set()
            while self._tracing.log is trace:
                if time.time() < self._traced_until_s():
                    await self._tracing.renew()
                self._update(observer)
                await asyncio.sleep(_UPDATE_S)
        except Exception:  # faults must work without it, and the next one starts it again
            log.exception("Observing the cluster failed")
            self._recording.incomplete_s = time.time()
        finally:
            self._observer = self._trace = None
            self._has_begun.set()

    def _last_change_s(self) -> float:
        """Return the time of the latest fault or heal."""
        return max((fault.ended_ms or fault.since_ms for fault in self._faults.history), default=0) / 1000

    def _traced_until_s(self) -> float:
        """Return when the experiment stops needing a trace. A fault that is never healed must not keep one forever."""
        changed_s = max(self._step_requested_s, self._last_change_s())
        return changed_s + (RETENTION_S if self._faults.active else AFTERMATH_S)

    def _update(self, observer: ExperimentObserver) -> None:
        recording = self._recording
        observer.update(self._target.now_us())
        self._observed_s = time.time()
        if (gap := self._target.tracing.merge.gap) is not None:
            recording.incomplete_s = max(recording.incomplete_s, observer.origin_s + gap.until_us / US_PER_SECOND)
        self._release_old(observer, time.time())

    def _release_old(self, observer: ExperimentObserver, now_s: float) -> None:
        recording, changed_s = self._recording, self._last_change_s()
        if now_s - recording.now_s > AFTERMATH_S:
            recording.now_s = now_s
            recording.release(changed_s)
        has_recent_step = now_s - max(self._step_requested_s, changed_s) <= RETENTION_S
        if not has_recent_step and not self._faults.active:
            recording.release_between_experiments(changed_s, now_s, observer.traffic.is_known)
        observer.traffic.forget_before(now_s - RETENTION_S)
