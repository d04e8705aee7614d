"""A simulated cluster with an observer."""

import asyncio
import gc
from types import FunctionType, ModuleType

from msgspec import Struct
from msgspec.structs import astuple

from fencepost.lab.experiment.observer import ExperimentObserver
from fencepost.lab.experiment.recording import ExperimentRecording
from fencepost.lab.supervisor.trace_log import TraceLog


def follow(log, trace, after_event=lambda: None):
    async def add():
        for traced in trace:
            log.on_event(traced)
            await asyncio.sleep(0)
            after_event()

    asyncio.run(add())
    return log


def reachable(root):
    """Yield everything in an object's data."""
    seen, pending = set(), [root]
    while pending:
        value = pending.pop()
        if id(value) not in seen and not isinstance(value, type | FunctionType | ModuleType):
            seen.add(id(value))
            yield value
            pending += [*value, *value.values()] if isinstance(value, dict) else gc.get_referents(value)
            pending += astuple(value) if isinstance(value, Struct) else ()  # the collector does not track them all


def observed(spec, trace, folder, origin_s=0.0):
    """Return a supervisor's log and recording, and their observer, as they are while a page is open."""
    log, recording = TraceLog(spec, folder, 1 << 30), ExperimentRecording()
    observer = ExperimentObserver(log.model, [], recording, 0, origin_s)
    follow(log, trace, lambda: observer.update(log.state.now_us))
    return log, recording, observer
