"""Evaluates a run's checks from its recording.

On an attached cluster, a node's events can arrive long after the others', as when it was disconnected. Steps must act
on what is known at the time, but the verdict can wait until every event is in its place.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from operator import itemgetter

from fencepost.base.trace.events import StepFired, Traced
from fencepost.lab.targets.trace_recording import TraceGap
from fencepost.scenario.language.conditions.sources import Unobserved
from fencepost.scenario.run.checks.evaluation import SAMPLE_US, Evaluation

_Action = tuple[int, Callable[[], None]]


class Reevaluation:
    """Repeats the evaluation that was made `live`. Pass each event to `on_event` during the run."""

    def __init__(self, live: Evaluation) -> None:
        self._live = live
        self._bindings: list[tuple[int, Mapping[str, tuple[str, ...]]]] = []

    def on_event(self, traced: Traced) -> None:
        """Record the names that steps have bound, which the trace lacks."""
        if isinstance(traced.event, StepFired):
            self._bindings.append((traced.time_us, dict(self._live.bindings)))

    def feed(self, evaluation: Evaluation, trace: Sequence[Traced], gaps: Sequence[TraceGap] = ()) -> None:
        """Pass a sorted trace to a new evaluation of the plan, with the names and checks that steps have added."""
        live = self._live
        evaluation.optional_steps, evaluation.end.settlement = live.optional_steps, live.end.settlement
        actions: list[_Action] = [
            (at_us, partial(evaluation.bindings.update, names)) for at_us, names in self._bindings
        ]
        stated = [check for check in live.checks if not check.repeats]
        for check in stated[len(evaluation.checks) :]:
            added_us = live.watches[check.id].added_us if check.id in live.watches else None
            actions.append((added_us or 0, partial(evaluation.expect, check, added_us)))
        for gap in gaps:
            actions += [(at_us, partial(_set_unobserved, evaluation, gaps, at_us)) for at_us in _bounds(gap)]
        feed_trace(evaluation, trace, live.observer.phases, actions)


def feed_trace(
    evaluation: Evaluation, trace: Sequence[Traced], phases: Mapping[str, int], actions: Sequence[_Action] = ()
) -> None:
    """Pass a finished run's trace to an evaluation, with the periodic samples and other `actions` at their times."""
    observer = evaluation.observer
    samples_us = range(phases["faults"] + SAMPLE_US, phases["heal"], SAMPLE_US)
    actions = [*actions, *((at_us, partial(observer.sample, at_us)) for at_us in samples_us)]
    events: Iterator[_Action] = ((traced.time_us, partial(observer.on_event, traced)) for traced in trace)
    for _, action in heapq.merge(sorted(actions, key=itemgetter(0)), events, key=itemgetter(0)):
        action()


def _bounds(gap: TraceGap) -> tuple[int, int]:
    """Return the first time in a gap, and the first after it."""
    return gap.since_us, gap.until_us + 1


def _set_unobserved(evaluation: Evaluation, gaps: Sequence[TraceGap], now_us: int) -> None:
    observer = evaluation.observer
    begun = [gap for gap in gaps if gap.since_us <= now_us]
    current = frozenset(gap.node for gap in begun if gap.is_open or now_us <= gap.until_us)
    observer.scope.unobserved = Unobserved(current, so_far=frozenset(gap.node for gap in begun))
    if observer.phase == "faults":
        observer.scope.now_us = now_us
        for watch in evaluation.watches.values():
            watch.evaluate(observer.scope, observer.moments)
