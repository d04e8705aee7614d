"""Derives the cuts of a step that release 0.13.0 or an earlier one traced, with only a verb and sides.

Those traces lack a fault's direction, which no call depends on. A `drop` or `hold` without `blocks_link` may have been
limited to some messages, so it counts as no cut.
"""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.analysis.cluster.faults import sides_of
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.trace import cuts
from fencepost.base.trace.cuts import Cut
from fencepost.base.trace.events import StepFired


def with_cuts(step: StepFired) -> StepFired:
    """Return a step as this release traces it."""
    if step.cuts is not None:
        return step
    groups = sides_of(step) or [list(step.targets)]
    known = [*(name for group in groups for name in group), *step.spared]
    for index in step.open_sides:
        groups[index].append(ANY_CLIENT)
    sides = [tuple(filter(None, group)) for group in groups]
    silenced = cuts.link(sides[0], sides[-1], "both") if step.action == "blackhole" else ()
    return replace(step, cuts=cuts.sparing(_cuts(step, sides), known), silenced=cuts.sparing(silenced, known))


def _cuts(step: StepFired, sides: list[cuts.Names]) -> tuple[Cut, ...]:
    match step.action:
        case "isolate" | "disconnect":
            return cuts.isolation(sides[0])
        case "partition":
            return cuts.split(sides)
        case "ring":
            return cuts.ring(sides[0])
    return cuts.link(sides[0], sides[-1]) if step.blocks_link else ()
