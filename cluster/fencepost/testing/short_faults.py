"""Describes the faults of a test that did not last as long as the test stated."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from fencepost.analysis.report.fault_duration import RUN_ENDED, TEST_ENDED, FaultDuration, shortest_as_stated_us

if TYPE_CHECKING:
    from fencepost.lab.supervisor.manual_faults import ManualFault
    from fencepost.scenario.run.phases.lab import Broken


def in_simulation(durations: Iterable[FaultDuration], injected: Mapping[str, Broken]) -> Iterator[str]:
    """Describe the durations of the faults that the test injected itself. It stated none for random faults."""
    for duration in durations:
        if fault := injected.get(duration.step):
            cause = TEST_ENDED if duration.cause == RUN_ENDED else duration.cause
            yield replace(duration, step=_name(fault.verb, fault.targets), cause=cause).sentence


def on_processes(faults: Iterable[ManualFault], end_ms: int) -> Iterator[str]:
    """Describe the faults that were healed early, or still had time left when the test ended at `end_ms`."""
    for fault in faults:
        stated_ms, lasted_ms = fault.request.for_ms, (fault.ended_ms or end_ms) - fault.since_ms
        if stated_ms and lasted_ms * 1000 < shortest_as_stated_us(round(stated_ms * 1000)):
            yield FaultDuration(
                step=_name(fault.request.verb, fault.targets),
                key="for",
                stated_s=stated_ms / 1000,
                cause="" if fault.ended_ms else TEST_ENDED,
                is_cut_short=True,
                is_occasional=False,
                is_tried=False,
                lasted_s=(lasted_ms / 1000,),
            ).sentence


def _name(verb: str, targets: Iterable[str]) -> str:
    """A test does not choose the IDs of its faults, so its author would not recognize them."""
    return f"`{verb} {','.join(targets)}`"
