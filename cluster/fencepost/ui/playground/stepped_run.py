"""Runs an experiment with the scenario runner, as far as the page has requested.

A step enters the simulation at its own time, whether the user has just chosen it or a link lists it. An interactive run
and its replay therefore execute exactly the same callbacks.
"""

from __future__ import annotations

import asyncio
import atexit
from collections.abc import Callable, Sequence
from contextvars import Context, copy_context
from dataclasses import replace
from functools import partial
from math import inf

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.base.trace.events import Traced
from fencepost.base.trace.selection import Trace
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.targets.sim import SimTarget, latency_of
from fencepost.runtime.sim import Simulation
from fencepost.runtime.sim.stepping import SteppedSimulation
from fencepost.scenario import Lab, make_plan
from fencepost.scenario.run.output.capture import MessageStore
from fencepost.scenario.run.phases.runner import run_plan
from fencepost.ui.playground.experiment import Experiment, ExperimentStep


class SteppedRun:
    """One simulation of a set-up. `now_us` counts from the start of the clients. Always call `close`."""

    def __init__(self, experiment: Experiment, on_event: Callable[[Traced], None], *, captures: bool = False) -> None:
        self._store = MessageStore() if captures else None
        self._trace = Trace(is_read_often=True)
        self.now_us = 0
        self.rejections: dict[str, str] = {}
        """Why the cluster rejected a step, by step ID."""
        self._setup = experiment.setup
        self._on_event = on_event
        self._plan = replace(make_plan(experiment.open_document()), script=self._script)
        self._steps: list[ExperimentStep] = []
        self._lab: Lab | None = None
        self._stepped = SteppedSimulation(self._main, self._setup.seed, latency_of(self._plan.cluster))
        self._loop = self._stepped.simulation.loop
        self._loop.iteration_s = self._plan.scenario.cluster.iteration_time / US_PER_SECOND
        self._began_s, self.began_us, self._context = inf, 0, Context()
        self._tasks: list[asyncio.Task[None]] = []
        atexit.register(self.close)  # or its coroutines would run their clean-up without a loop, and print errors

    def can_continue_as(self, experiment: Experiment) -> bool:
        """Whether an experiment has the same past as this run."""
        past = [step for step in experiment.steps if step.at_us < self.now_us]
        return experiment.setup == self._setup and past == self._steps

    def advance(self, steps: Sequence[ExperimentStep], until_us: int) -> None:
        """Simulate up to a time, performing the steps that are due before it."""
        if self._lab is None:
            self._stepped.run_until(inf)  # the script suspends it
        for step in steps[len(self._steps) :]:
            if step.at_us < until_us:
                due_s = self._began_s + step.at_us / US_PER_SECOND
                self._stepped.interpose(due_s, partial(self._start, step), self._context.copy())
                self._steps.append(step)
        self.now_us = max(self.now_us, until_us)
        self._stepped.run_until(self._began_s + self.now_us / US_PER_SECOND)
        for task in self._tasks:
            if task.done():
                task.result()

    def conversation(self) -> Conversation:
        """Return the messages so far of a run that `captures` them."""
        assert self._store is not None
        return Conversation(self._trace, self._store)

    def close(self) -> None:
        """End the simulation."""
        atexit.unregister(self.close)
        self._stepped.close()

    async def _main(self, simulation: Simulation) -> None:
        simulation.unsubscribe(simulation.trace.events.append)
        simulation.subscribe(self._on_event)
        if self._store is None:
            simulation.watch_messages(self._on_event)
        else:
            self._store.attach(simulation, self._on_event)
            simulation.subscribe(self._trace.append)
        target = SimTarget(simulation, self._plan.cluster)
        target.traces_raft_progress = True
        await run_plan(self._plan, target, simulation.seed, "")

    async def _script(self, lab: Lab) -> None:
        self._lab, self._context = lab, copy_context()
        self._began_s, self.began_us = self._loop.time(), self._loop.elapsed_us
        self._stepped.suspend()
        await self._loop.create_future()

    def _start(self, step: ExperimentStep) -> None:
        self._tasks.append(asyncio.create_task(self._perform(step), name=f"step {step.id}"))

    async def _perform(self, step: ExperimentStep) -> None:
        assert self._lab is not None
        (verb, argument), *options = step.keys.items()
        error = (await self._lab.do(verb, argument, step.id, **dict(options))).error
        if error is not None:
            self.rejections[step.id] = error.cause
