"""Dispatches a run's trace events to the model, the invariants, the checks and the waiting steps.

An event is always applied to the model before its subscribers are called. Conditions of checks are evaluated only
during the fault phase.

For example, a HighWatermarkAdvanced event updates the model, then goes to the invariants that subscribe to it, then
re-evaluates a check on `hw(orders-0)`, and finally wakes a step that waits for `hw(orders-0) > 100`. Conditions that
change with time alone, such as rates, are evaluated by `sample` instead.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial

from msgspec import Struct

from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.invariants.invariant import Invariant
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.base.trace.events import PhaseBegan, StepEnded, StepFired, Traced
from fencepost.base.trace.faults import HealingBegan
from fencepost.scenario.language.conditions.expressions import Expression, Scope
from fencepost.scenario.run.checks.watches import StepTimes, Watch

_BATCH_SIZE = 10_000
_SCHEDULE_KINDS = (StepFired.kind, HealingBegan.kind, StepEnded.kind, PhaseBegan.kind)


class _ConditionWaiter(Struct):
    is_true: Callable[[], bool]
    future: asyncio.Future[None]


class Observer:
    """Processes every event in order. `trace` keeps them all, for record histories and the report."""

    def __init__(self, panel: InvariantSet, scope: Scope) -> None:
        self.model = panel.model
        self.view = panel.model.state
        self.scope = scope
        self.moments = StepTimes()
        self.trace = panel.trace
        self.phase = ""
        self.phases: dict[str, int] = {}
        self.on_sample: Callable[[Scope], None] | None = None
        """Called with each periodic sample of the fault phase."""
        self._panel = panel
        panel.model.subscribe(self.moments.handlers)
        panel.model.subscribe(dict.fromkeys(_SCHEDULE_KINDS, self._on_schedule))
        panel.model.subscribe_first(dict.fromkeys((StepFired.kind, PhaseBegan.kind), self._before_step))
        self._watches: list[Watch] = []
        self._watches_by_kind: dict[str, list[Watch]] = {}
        self._waiters: list[_ConditionWaiter] = []
        self._waiters_by_kind: dict[str, list[_ConditionWaiter]] = {}
        self._backlog: list[Traced] = []
        self._samples: list[tuple[int, int]] = []  # the length of the backlog, and the time
        self._backlog_max = 0
        self._failure: Exception | None = None

    @property
    def ledger(self) -> Ledger:
        """The record ledger."""
        return self._panel.ledger

    def consult(self, invariant: Invariant) -> None:
        """Add an invariant, and replay the trace so far to it."""
        self._panel.add(invariant)

    def watch(self, watch: Watch) -> None:
        """Start evaluating a check's condition, immediately and on each relevant event."""
        if self.phase == "faults":
            self.scope.now_us = self.view.now_us
            watch.evaluate(self.scope, self.moments)
        self._watches.append(watch)
        for kind in watch.expression.kinds.difference(_SCHEDULE_KINDS):
            if kind not in self._watches_by_kind:
                self._watches_by_kind[kind] = []
                self._panel.model.subscribe({kind: partial(self._evaluate, self._watches_by_kind[kind])})
            self._watches_by_kind[kind].append(watch)

    def drop_finished_watches(self) -> None:
        """Stop evaluating the watches that no event can change. A step that repeats often leaves many behind."""
        finished = {watch for watch in self._watches if watch.is_finished(self.view.now_us, self.moments)}
        for watches in (self._watches, *self._watches_by_kind.values()):
            watches[:] = [watch for watch in watches if watch not in finished]

    @contextmanager
    def batching(self) -> Iterator[None]:
        """Process events in batches, which is much more cache-friendly than one at a time between simulation steps.

        Checks see the same states, and steps wake at the same events. Call `catch_up` before any other use of the view
        or the scope.
        """
        self._backlog_max = _BATCH_SIZE
        try:
            yield
        finally:
            self._backlog_max = 0
            self.catch_up()

    def on_event(self, traced: Traced) -> None:
        """Apply an event, now or with its batch."""
        self._backlog.append(traced)
        if self._waiters and (waiters := self._waiters_by_kind.get(traced.event.kind)):
            self.catch_up()
            for waiter in waiters:
                _wake(waiter)
        elif not self._backlog_max:  # otherwise `sample` limits the backlog
            self.catch_up()

    def catch_up(self) -> None:
        """Process what `batching` has deferred."""
        try:
            self._process_backlog()
        except Exception as error:
            self._failure = self._failure or error
            raise

    def raise_failure(self) -> None:
        """Raise the first exception of a subscriber, because the checks have missed events since.

        It was raised in whichever task processed the events, and the run may have outlived that task.
        """
        if self._failure is not None:
            raise self._failure

    def _process_backlog(self) -> None:
        """Apply the deferred events in order, and take each deferred sample at its place among them."""
        backlog, self._backlog = self._backlog, []
        start = 0
        if self._samples:
            samples, self._samples = self._samples, []
            for end, now_us in samples:
                if start < end:
                    self._panel.on_events(backlog[start:end])
                self._sample_watches(now_us)
                start = end
        if rest := backlog[start:]:
            self._panel.on_events(rest)

    def _evaluate(self, watches: list[Watch], traced: Traced, event: object) -> None:
        if self.phase == "faults":
            self.scope.now_us = traced.time_us
            for watch in watches:
                watch.evaluate(self.scope, self.moments)

    def sample(self, now_us: int) -> None:
        """Periodically evaluate time-dependent conditions, and those whose window opens without an event."""
        self._samples.append((len(self._backlog), now_us))
        if self._waiters or len(self._backlog) + len(self._samples) > self._backlog_max:
            self.catch_up()
        for waiter in self._waiters:
            _wake(waiter)

    def _sample_watches(self, now_us: int) -> None:
        self.scope.now_us = now_us
        for watch in self._watches:
            if (watch.expression.is_sampled or watch.evaluations == 0) and self.phase == "faults":
                watch.evaluate(self.scope, self.moments)
        if self.on_sample is not None and self.phase == "faults":
            self.on_sample(self.scope)

    async def until(self, expression: Expression, timeout_us: int) -> bool:
        """Wait until a condition is true. Return False on timeout."""
        self.catch_up()
        self.scope.now_us = self.view.now_us
        return await self.until_true(expression.wait_predicate(self.scope), sorted(expression.kinds), timeout_us)

    async def until_true(self, is_true: Callable[[], bool], kinds: Iterable[str], timeout_us: int) -> bool:
        """Wait until a predicate is true, re-evaluating it on the given kinds of event. Return False on timeout."""
        self.catch_up()
        if is_true():
            return True
        waiter = _ConditionWaiter(is_true, asyncio.get_running_loop().create_future())
        lists = [self._waiters, *(self._waiters_by_kind.setdefault(kind, []) for kind in kinds)]
        for waiters in lists:
            waiters.append(waiter)
        try:
            async with asyncio.timeout(timeout_us / 1e6):
                await waiter.future
        except TimeoutError:
            return False
        finally:
            for waiters in lists:
                waiters.remove(waiter)
        return True

    def _before_step(self, traced: Traced, event: object) -> None:
        if self.phase == "faults":
            for watch in self._watches:
                watch.before_step(self.scope)

    def _on_schedule(self, traced: Traced, event: StepFired | HealingBegan | StepEnded | PhaseBegan) -> None:
        """Handle a step or phase event. A step may open a window or bind a name, so every check is re-evaluated."""
        self.scope.now_us = traced.time_us
        if isinstance(event, PhaseBegan):
            self.phase = event.phase
            self.phases.setdefault(self.phase, traced.time_us)
            self.moments.origin_us = self.phases.get("faults")
            self.scope.began_us = self.phases.get("faults", traced.time_us)
        if self.phase == "faults":
            for watch in self._watches:
                watch.evaluate(self.scope, self.moments)


def _wake(waiter: _ConditionWaiter) -> None:
    if not waiter.future.done() and waiter.is_true():
        waiter.future.set_result(None)
