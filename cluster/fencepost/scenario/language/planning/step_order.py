"""Detects steps that can never fire, so that a run cannot pass without them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fencepost.lab.quantities import seconds_text
from fencepost.scenario.language.planning.plan import PlannedStep


def never_fired(steps: Sequence[PlannedStep], duration_us: int) -> list[str]:
    """Return an error message for each step that cannot fire before the run ends."""
    by_id = {step.id: step for step in steps}
    reasons = [_why_never_fired(step, by_id, duration_us) for step in steps]
    return [f"steps/{step.id}: {text}" for step, text in zip(steps, reasons, strict=True) if text]


def _why_never_fired(step: PlannedStep, by_id: Mapping[str, PlannedStep], duration_us: int) -> str:
    if step.after is not None and step.after.is_end and by_id[step.after.step].action is None:
        return f"{step.after.step} has no end, because it has no action: write after: {step.after.step}"
    waits_us, circle = _waits(step, by_id)
    if circle:
        return f"circular dependency: {' after '.join(circle)}"
    if waits_us >= duration_us:
        come = seconds_text(waits_us)
        return f"it cannot fire before {come}, but the run lasts only {seconds_text(duration_us)} (duration)"
    return ""


def _waits(step: PlannedStep, by_id: Mapping[str, PlannedStep]) -> tuple[int, tuple[str, ...]]:
    """Return the earliest time at which a step can fire, and its dependency cycle if it has one."""
    waits_us, seen = 0, [step.id]
    while step.after is not None:
        before = by_id[step.after.step]
        waits_us += step.after.plus_us + (before.lasts_us or 0 if step.after.is_end else 0)
        if before.id in seen:
            return waits_us, (*seen[seen.index(before.id) :], before.id)
        seen.append(before.id)
        step = before
    if step.at_us is not None:
        return waits_us + step.at_us, ()
    return waits_us + (0 if step.every is None else max(0, step.every.period_us - step.every.jitter_us)), ()
