"""The steps of a run as periods of time, in seconds since the fault phase began."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.cluster.event_text import step_text
from fencepost.analysis.cluster.steps import Steps
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.trace.events import Traced, base_step


class FaultBand(Struct, frozen=True):
    """One step that fired. `end_s` equals `begin_s` for an instantaneous step, such as a `when`."""

    step: str
    action: str
    targets: tuple[str, ...]
    begin_s: float
    end_s: float
    note: str = ""
    text: str = ""

    @property
    def is_moment(self) -> bool:
        """Whether the step has no lasting effect."""
        return not kind_of(self.action).is_lasting


def fault_bands(trace: Iterable[Traced], clock: RunClock, notes: Mapping[str, str]) -> tuple[FaultBand, ...]:
    """Return a band for each step, in firing order. `notes` maps step IDs to their notes in the scenario."""
    bands = []
    for name, execution in Steps.of(trace).executions.items():
        event, begin_s = execution.event, clock.seconds(execution.fired_us)
        band = FaultBand(
            name, event.action, tuple(event.targets), begin_s, begin_s, notes.get(base_step(name), ""), step_text(event)
        )
        if execution.ended_us is not None:
            band = replace(band, end_s=clock.seconds(execution.ended_us))
        elif not band.is_moment:
            band = replace(band, end_s=clock.seconds(clock.heal_us))
        bands.append(band)
    return tuple(bands)
