"""Draws the times of a scenario's steps from a seed, and its `step-jitter` or `step-times`.

A timed step has `at` or `every`, and waits for nothing else. Its delay also moves the end of its fault, its repetitions
and the steps that come `after` it. These rules keep the schedule the same experiment:

- Two of those times stay in order, and keep at least half of their distance.
- Whatever coincides with the start of a step still does. Faults that only end together may end apart, because
  otherwise their starts could not move against each other.
- A step that heals another moves with it, so that the fault keeps its duration.
- A step at 0s stays there, because it sets up the run before the clients begin.
- The run is longer by the greatest delay, so that no step, fault or check loses time. That adds no repetition.

`step-times: varied` gives all steps the same delay, which keeps any race between them. The file's own seed has none.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import groupby, pairwise, product
from random import Random
from typing import Literal, NamedTuple

from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import HealAction, Plan, PlannedStep, Repetition

_COMMON_DELAY_MAX_US = 2 * US_PER_SECOND
_COMMON_DELAY_MAX_SHARE = 0.1
"""Of the duration. The run grows by the delay, and so does a backlog."""

Anchor = Literal["timer-phases", "window", "client", "set-up"]
"""Something with a fixed time that a step may be meant to coincide with."""


class _Moment(NamedTuple):
    """The written time at which a step fires or its fault ends. It moves with the timed step `anchor`."""

    time_us: int
    anchor: str
    is_end: bool = False


class _Limit(NamedTuple):
    """The delay of `step` may exceed that of `other` by at most `excess_us`."""

    step: str
    other: str
    excess_us: int


def movable_steps(plan: Plan) -> dict[str, int]:
    """Return the written time of each step that `step-jitter` applies to, the earliest first."""
    return {step: time_us for step, time_us in _timed_steps(plan).items() if time_us}


def anchor_of(plan: Plan) -> Anchor | None:
    """Return what keeps the steps from being delayed together."""
    if plan.scenario.timer_phases == "fixed":
        return "timer-phases"
    if any(not moment.step for check in plan.checks for moment in check.moments):
        return "window"
    if any(client.starts or client.count for client in plan.clients.values()):
        return "client"
    set_up = {step.id for step in plan.steps if step.at_us == 0}
    has_set_up_that_ends = any(step.id in set_up and step.lasts_us is not None for step in plan.steps)
    has_step_after_set_up = any(step.after is not None and step.after.step in set_up for step in plan.steps)
    return "set-up" if has_set_up_that_ends or has_step_after_set_up else None


def common_delay_max_us(plan: Plan) -> int:
    """Return by how much all steps may be delayed together. It is 0 with `step-jitter`, which moves them itself."""
    if plan.scenario.step_jitter or not movable_steps(plan) or anchor_of(plan):
        return 0
    return min(_COMMON_DELAY_MAX_US, round(_COMMON_DELAY_MAX_SHARE * plan.scenario.duration))


def jittered(plan: Plan, seed: int) -> Plan:
    """Return the plan with the times and the duration of one seed."""
    if not (delays_us := _drawn_delays_us(plan, seed)):
        return plan
    times_us = {step: time_us + delays_us[step] for step, time_us in _timed_steps(plan).items()}
    counted = _counted_repetitions(plan)
    steps = tuple(
        replace(step, at_us=times_us.get(step.id), every=counted.get(step.id, step.every)) for step in plan.steps
    )
    duration_us = plan.scenario.duration + max(delays_us.values(), default=0)
    return replace(plan, steps=steps, scenario=plan.scenario.model_copy(update={"duration": duration_us}))


def exact_times_patch(plan: Plan, seed: int) -> Document:
    """Return the patch that writes a seed's times into a scenario, so that adding or removing a step moves no other."""
    if not (plan.scenario.step_jitter or plan.scenario.step_times):
        return {}
    undrawn: Document = {"step-jitter": None} | ({"step-times": None} if plan.scenario.step_times else {})
    if not plan.scenario.step_jitter and not _drawn_delays_us(plan, seed):
        return undrawn
    moved = jittered(plan, seed)
    steps: Document = {step: {"at": f"{time_us}us"} for step, time_us in movable_steps(moved).items()}
    for step, every in _counted_repetitions(plan).items():
        keys = {"period": f"{every.period_us}us", "jitter": f"{every.jitter_us}us", "count": every.count}
        steps.setdefault(step, {})["every"] = keys
    return {**undrawn, **duration_patch(plan, moved.scenario.duration), "steps": steps}


def duration_patch(plan: Plan, duration_us: int) -> Document:
    """Return the patch that gives a run whose steps have moved another duration, unless it lasts until it settles."""
    return {} if plan.scenario.is_settled else {"duration": f"{duration_us}us"}


def jitter_warnings(plan: Plan) -> Iterator[str]:
    """Yield a warning if the scenario has steps and a `step-jitter` that applies to none, or cannot move some."""
    if not plan.scenario.step_jitter or not plan.steps:
        return
    movable = movable_steps(plan)
    greatest_us = _delays_us(plan, lambda _step: 1.0)
    heals = {step.id for step in plan.steps if isinstance(step.action, HealAction)}  # they keep a fault's duration
    if pinned := [step for step in movable if not greatest_us[step] and step not in heals]:
        yield (
            f"step-jitter cannot move {', '.join(pinned)}, whose time is tied to a step at 0s: "
            "give that step a later `at`"
        )
    if not movable:
        yield "step-jitter has no effect, because each step is at 0s or waits for an event: give one a later `at`"


def _drawn_delays_us(plan: Plan, seed: int) -> dict[str, int]:
    """Return the delay of each timed step, or nothing if the seed has the written times."""
    if plan.scenario.step_jitter:
        return _delays_us(plan, lambda step: Random(f"{seed}/step-jitter/{step}").random())
    is_varied = plan.scenario.step_times and seed != plan.scenario.seed
    return _common_delays_us(plan, seed) if is_varied else {}


def _common_delays_us(plan: Plan, seed: int) -> dict[str, int]:
    """Give one delay to all timed steps, except those at 0s, which set up the run."""
    if not (delay_max_us := common_delay_max_us(plan)):
        return {}
    delay_us = Random(f"{seed}/step-times").randint(0, delay_max_us)
    return dict.fromkeys(_timed_steps(plan), 0) | dict.fromkeys(movable_steps(plan), delay_us)


def _timed_steps(plan: Plan) -> dict[str, int]:
    times_us = {step.id: time_us for step in plan.steps if (time_us := _own_time_us(step)) is not None}
    return dict(sorted(times_us.items(), key=lambda item: item[1]))


def _own_time_us(step: PlannedStep) -> int | None:
    if step.every is not None and step.at_us is None and step.after is None:
        return step.every.period_us
    return step.at_us


def _counted_repetitions(plan: Plan) -> dict[str, Repetition]:
    """Limit each repeating step to the firings that fit the written duration, if their number is known ahead."""
    if plan.scenario.is_settled or any(step.prolongs_run for step in plan.steps):
        return {}
    by_id = {step.id: step for step in plan.steps}
    return {
        step.id: replace(step.every, count=len(firings_us))
        for step in plan.steps
        if step.every is not None and (start := _start(step, by_id)) is not None
        if (firings_us := _firings_us(step, start, plan.scenario.duration))
    }


def _delays_us(plan: Plan, share_of: Callable[[str], float]) -> dict[str, int]:
    """Give each step in turn its share of the range that the earlier ones leave. Equal delays satisfy every limit."""
    timed = _timed_steps(plan)
    least_us = dict.fromkeys(timed, 0)
    most_us = {step: plan.scenario.step_jitter if time_us else 0 for step, time_us in timed.items()}
    limits_of = defaultdict(list)
    for limit in dict.fromkeys(_limits(plan)):
        limits_of[limit.step].append(limit)
        limits_of[limit.other].append(limit)

    def narrow_ranges(changed: list[str]) -> None:
        for changed_step in changed:  # the list grows
            for step, other, excess_us in limits_of[changed_step]:
                if most_us[step] > most_us[other] + excess_us:
                    most_us[step] = most_us[other] + excess_us
                    changed.append(step)
                if least_us[other] < least_us[step] - excess_us:
                    least_us[other] = least_us[step] - excess_us
                    changed.append(other)

    for step in timed:
        least_us[step] = most_us[step] = least_us[step] + round(share_of(step) * (most_us[step] - least_us[step]))
        narrow_ranges([step])
    return least_us


def _limits(plan: Plan) -> Iterator[_Limit]:
    by_id = {step.id: step for step in plan.steps}
    starts = {step.id: start for step in plan.steps if (start := _start(step, by_id)) is not None}
    moments = sorted(
        moment for step, start in starts.items() for moment in _moments(by_id[step], start, plan.scenario.duration)
    )
    instants = [list(simultaneous) for _, simultaneous in groupby(moments, key=lambda moment: moment.time_us)]
    for earlier, later in pairwise(instants):
        for first, second in product(earlier, later):
            yield _Limit(first.anchor, second.anchor, (second.time_us - first.time_us) // 2)
    for simultaneous in instants:
        if not all(moment.is_end for moment in simultaneous):
            for first, second in pairwise(simultaneous):
                yield from _same_delay(first, second)
    for step in plan.steps:
        if isinstance(step.action, HealAction) and step.id in starts and step.action.step in starts:
            yield from _same_delay(starts[step.id], starts[step.action.step])


def _same_delay(first: _Moment, second: _Moment) -> tuple[_Limit, _Limit]:
    return _Limit(first.anchor, second.anchor, 0), _Limit(second.anchor, first.anchor, 0)


def _start(step: PlannedStep, by_id: Mapping[str, PlannedStep]) -> _Moment | None:
    """Return when a step first fires, or None if that depends on what happens in the run."""
    waits_us = 0
    while step.after is not None:
        before = by_id[step.after.step]
        lasts_us = before.lasts_us if step.after.is_end else 0
        if step.when is not None or lasts_us is None:
            return None
        waits_us += lasts_us + step.after.plus_us
        step = before
    time_us = _own_time_us(step)
    return None if time_us is None else _Moment(time_us + waits_us, step.id)


def _firings_us(step: PlannedStep, start: _Moment, duration_us: int) -> Sequence[int]:
    every = step.every
    return [start.time_us] if every is None else range(start.time_us, duration_us, every.period_us)[: every.count]


def _moments(step: PlannedStep, start: _Moment, duration_us: int) -> Iterator[_Moment]:
    """Yield each firing of a step, and the end of each of its faults."""
    for time_us in _firings_us(step, start, duration_us):
        yield _Moment(time_us, start.anchor)
        if step.lasts_us is not None and time_us + step.lasts_us < duration_us:
            yield _Moment(time_us + step.lasts_us, start.anchor, is_end=True)
