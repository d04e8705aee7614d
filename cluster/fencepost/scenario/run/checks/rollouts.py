"""Finds the rolling restarts that a run's duration cut short.

`optional` does not excuse one: the step had an effect, but the run shows only part of it. What a rollout does in
overtime does not count either, because the load has stopped.

A `restart` also takes its targets in turn. It counts here only if it is required, and the run ended before the last.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fencepost.analysis.cluster.processes import Processes
from fencepost.analysis.cluster.steps import StepExecution, Steps
from fencepost.base.trace.events import Traced
from fencepost.base.trace.faults import ClientRetired
from fencepost.base.trace.selection import select
from fencepost.scenario.language.planning.plan import PlannedStep


def unfinished_rollouts(
    steps: Sequence[PlannedStep], moments: Steps, trace: Sequence[Traced], end_us: int
) -> dict[str, str]:
    """Describe, by step, how far each unfinished rollout had come at `end_us`. Its last `up` need not have passed."""
    unfinished = {}
    missed_at_end = moments.misses().keys() & moments.misses(end_us).keys()

    def is_interrupted_restart(step: PlannedStep) -> bool:
        return step.verb == "restart" and not step.is_optional and step.id in missed_at_end

    for step in (step for step in steps if step.verb == "rolling-restart" or is_interrupted_restart(step)):
        for rollout in _active_at(step, moments, end_us):
            targets = rollout.event.targets
            done = {retired.event.client for retired in select(trace, ClientRetired) if retired.time_us < end_us}
            if step.strategy is None:
                done.update(_restarted(rollout, Processes(trace), end_us))
            if (count := len(done.intersection(targets))) < len(targets):
                verb = "restarted" if step.strategy is None else "replaced"
                unfinished[step.id] = f"{rollout.event.step} had {verb} {count} of {len(targets)}"
    return unfinished


def _active_at(step: PlannedStep, moments: Steps, end_us: int) -> Iterator[StepExecution]:
    """Yield the firings that nothing had ended. Any run ends during some firing of a step that repeats for good."""
    is_endless = step.every is not None and step.every.count is None
    for firing in range(1 if is_endless else moments.times_fired(step.id)):
        if (rollout := moments.execution(step.id, firing)) is None:
            continue
        ended_us = moments.active_until_us(step.id, firing)
        has_ended = ended_us is not None and ended_us < end_us
        is_due_to_end = step.lasts_us is not None and rollout.fired_us + step.lasts_us <= end_us
        if not (has_ended or is_due_to_end):
            yield rollout


def _restarted(rollout: StepExecution, processes: Processes, end_us: int) -> Iterator[str]:
    """Yield the targets that started again in their turn. Another step may have restarted one before its turn."""
    turn_us = rollout.fired_us
    for name in rollout.event.targets:
        starts_us = (change.time_us for change in processes.changes[name] if change.event.state == "started")
        if (started_us := next((time_us for time_us in starts_us if turn_us <= time_us < end_us), None)) is not None:
            turn_us = started_us
            yield name
