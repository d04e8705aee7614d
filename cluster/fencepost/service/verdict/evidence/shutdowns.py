"""Find the graceful shutdowns that a schedule requested of a service."""

from __future__ import annotations

from typing import NamedTuple

from fencepost.base.trace.events import StepFired, Traced
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.service.recording.activity import Activity

_VERBS = ("stop", "restart")


class Shutdown(NamedTuple):
    """A period that ends with the service's exit. `expired_grace_s` is set if that took SIGKILL."""

    start_us: int
    end_us: int
    expired_grace_s: float | None = None

    @property
    def length_us(self) -> int:
        return self.end_us - self.start_us


def shutdowns(activity: Activity) -> list[Shutdown]:
    """Return each period from a step's SIGTERM until the last process that got it had exited."""
    found = []
    for step in activity.select(StepFired):
        if step.event.action in _VERBS and (exits := _exits_caused_by(activity, step)):
            graces_s = (ended.event.expired_grace_s for ended in exits if ended.event.expired_grace_s is not None)
            found.append(Shutdown(step.time_us, max(ended.time_us for ended in exits), max(graces_s, default=None)))
    return found


def _exits_caused_by(activity: Activity, step: Traced[StepFired]) -> list[Traced[ProgramExited]]:
    """Return the exits of a step's targets before their next start. A chain has an exit for each of its processes."""
    starts = activity.select(ProgramStarted)

    def is_caused(ended: Traced[ProgramExited]) -> bool:
        instance = ended.event.instance
        is_target = activity.name in step.event.targets or instance in step.event.targets
        own_starts_us = (start.time_us for start in starts if start.event.instance == instance)
        has_restarted = any(step.time_us <= time_us < ended.time_us for time_us in own_starts_us)
        return is_target and ended.event.requested and ended.time_us >= step.time_us and not has_restarted

    return list(filter(is_caused, activity.select(ProgramExited)))
