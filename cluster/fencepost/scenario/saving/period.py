"""Chooses the steps of a cluster's history to save, and maps the cluster's clock to the scenario's."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import inf
from typing import Any, TypeVar

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.lab.experiment.recording import AFTERMATH_S, PAUSE_MAX_S

_Value = TypeVar("_Value")

PRODUCERS_START_S = 6.0
"""Groups have joined by then, as they had on the cluster."""

FIRST_STEP_S = 10.0
_WITHOUT_FAULTS_S = 4.0

FaultRow = Mapping[str, Any]
"""A row of the supervisor's `fault-history`."""


@dataclass(frozen=True, slots=True)
class SavedPeriod:
    """`times_s` are those at which its `faults` began or ended, of a late change, and then its own end.

    They are in seconds since 1970.
    """

    faults: Sequence[FaultRow]
    times_s: Sequence[float]
    measured_from_s: float
    """Later than its beginning if that is an old fault, and steps that came after it are left out."""

    @property
    def begin_s(self) -> float:
        return self.times_s[0]

    @property
    def end_s(self) -> float:
        return self.times_s[-1]

    @property
    def is_shortened(self) -> bool:
        """Whether the scenario leaves out part of a pause."""
        return any(later - earlier > PAUSE_MAX_S + 1 for earlier, later in pairwise(self.times_s))

    def measured(self, by_second: Mapping[int, _Value]) -> list[_Value]:
        """Return the values of the seconds that the cluster's figures cover."""
        return [value for second, value in by_second.items() if self.measured_from_s - 1 < second <= self.end_s]

    def scenario_s(self, time_s: float) -> float:
        """Return the time in the scenario for a time on the cluster."""
        elapsed_s = [min(time_s, later) - earlier for earlier, later in pairwise(self.times_s) if earlier < time_s]
        return FIRST_STEP_S + sum(min(pause_s, PAUSE_MAX_S) for pause_s in elapsed_s)


def saved_period(
    history: Sequence[FaultRow], now_s: float, last_s: float | None = None, observed_s: Sequence[float] = ()
) -> SavedPeriod:
    """Return the latest experiment, or the `last_s` seconds, with the earlier faults that were still active.

    `observed_s` are the times of changes to topics and offsets. One that soon follows the last step prolongs it.
    """
    since_s = _latest_beginning_s(history) if last_s is None else now_s - last_s
    faults = [fault for fault in history if ended_s(fault) >= since_s]
    if not faults:
        return SavedPeriod([], [now_s - _WITHOUT_FAULTS_S, now_s], now_s - _WITHOUT_FAULTS_S)
    times_s = _changes_s(faults)
    aftermath_s = PAUSE_MAX_S if any(map(is_active, faults)) else AFTERMATH_S
    if late_s := [at_s for at_s in observed_s if aftermath_s < at_s - times_s[-1] <= PAUSE_MAX_S]:
        times_s.append(min(now_s, max(late_s)))
    end_s = min(now_s, times_s[-1] + aftermath_s)
    skips_steps = sum(began_s(fault) >= times_s[0] for fault in history) > len(faults)
    return SavedPeriod(faults, [*times_s, end_s], since_s if skips_steps else times_s[0])


def began_s(fault: FaultRow) -> float:
    """Return when a step was performed."""
    return float(fault["since_ms"] / 1000)


def is_active(fault: FaultRow) -> bool:
    """Whether a fault has yet to be healed."""
    return BY_VERB[fault["verb"]].is_lasting and fault["ended_ms"] is None


def ended_s(fault: FaultRow) -> float:
    """Return when a step ended, or infinity."""
    return inf if is_active(fault) else (fault["ended_ms"] or fault["since_ms"]) / 1000


def _changes_s(faults: Sequence[FaultRow]) -> list[float]:
    return sorted({*map(began_s, faults), *map(ended_s, faults)} - {inf})


def _latest_beginning_s(history: Sequence[FaultRow]) -> float:
    """Return the time of the last step that followed a pause. While a fault is active, it takes a longer one."""
    beginnings_s = set(map(began_s, history))
    for earlier_s, later_s in reversed(list(pairwise(_changes_s(history)))):
        if later_s in beginnings_s and later_s - earlier_s >= AFTERMATH_S:
            was_broken = any(began_s(fault) < later_s < ended_s(fault) for fault in history)
            if not was_broken or later_s - earlier_s >= PAUSE_MAX_S:
                return later_s
    return 0.0
