"""Run a scenario's steps: one task per step waits for its trigger, performs it, and heals it when it is due."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from random import Random

from fencepost.scenario.language.planning.plan import HealAction, PlannedStep, Repetition, StepTime
from fencepost.scenario.run.phases.lab import Lab
from fencepost.scenario.run.phases.overtime import OvertimePhase
from fencepost.scenario.run.phases.settling import Settling
from fencepost.server.node.waiting.shared_future import result_of


class Schedule:
    """Runs the steps of a plan through a `Lab`. During `overtime`, only the steps that have begun go on.

    `prolong` is awaited at the end of a run that has no overtime. With `settling`, that decides the duration.
    """

    def __init__(
        self,
        steps: Sequence[PlannedStep],
        seed: int,
        overtime: OvertimePhase | None = None,
        prolong: Callable[[], Awaitable[None]] | None = None,
        settling: Settling | None = None,
    ) -> None:
        self._settling = settling
        self._prolong = prolong
        self._overtime = overtime
        self._steps = steps
        self._seed = seed
        self._fired: dict[str, asyncio.Future[None]] = {}
        self._ended: dict[str, asyncio.Future[None]] = {}

    async def play(self, lab: Lab) -> None:
        """Run the steps for the scenario's duration. A step's exception propagates."""
        loop = asyncio.get_running_loop()
        self._fired = {step.id: loop.create_future() for step in self._steps}
        self._ended = {step.id: loop.create_future() for step in self._steps}
        lab.when_healed(lambda _fault_id: self._note_ends(lab))
        tasks = [asyncio.create_task(self._run(lab, step), name=f"step {step.id}") for step in self._steps]
        end = asyncio.create_task(self._until_end(lab, tasks))
        try:
            waiting = [*tasks, end]
            while not end.done():
                done, _ = await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
                waiting = [task for task in waiting if not task.done()]
                if any(not task.cancelled() and task.exception() is not None for task in done):
                    break
        finally:
            for task in (*tasks, end):
                task.cancel()
            outcomes = await asyncio.gather(*tasks, return_exceptions=True)
        for outcome in outcomes:
            if isinstance(outcome, Exception):
                raise outcome
        end.result()

    async def _until_end(self, lab: Lab, tasks: Sequence[asyncio.Task[None]]) -> None:
        if self._settling is None:
            await lab.pass_us(lab.duration_us - lab.now_us())
        else:
            by_id = {step.id: (step, task) for step, task in zip(self._steps, tasks, strict=True)}
            await self._settling.play(lambda: all(self._is_over(lab, by_id, step) for step in by_id))
        while rolling := [step for step in self._steps if step.prolongs_run and lab.active(step.id)]:
            await result_of(self._ended[rolling[0].id])
            await lab.sleep("1s")  # a roll that follows this one begins meanwhile
        if self._overtime is not None and self._overtime.is_needed():
            await lab.pass_us(1)  # a step that is due at this very moment still fires
            begun = {step.id for step in lab.fired.values()}
            for step, task in zip(self._steps, tasks, strict=True):
                is_load = step.verb == "produce" and step.every is not None
                if is_load or step.id not in begun:
                    task.cancel()
            await self._overtime.play()
        elif self._prolong is not None:
            await self._prolong()

    def _is_over(self, lab: Lab, by_id: Mapping[str, tuple[PlannedStep, asyncio.Task[None]]], step_id: str) -> bool:
        """Whether a step has nothing left to do, never comes, or has begun to repeat for as long as the run lasts."""
        step, task = by_id[step_id]
        if step.verb == "rolling-restart" and step.every is None and lab.active(step.id):
            return False
        if task.done():
            return True
        if step.every is not None and step.every.count is None and self._fired[step.id].done():
            return True
        if step.after is None:
            return False
        is_released = (self._ended if step.after.is_end else self._fired)[step.after.step].done()
        return not is_released and self._is_over(lab, by_id, step.after.step)

    async def _run(self, lab: Lab, step: PlannedStep) -> None:
        await self._trigger(lab, step)
        if step.every is not None:
            await self._repeat(lab, step, step.every)
        elif await lab.perform(step) is not None:
            await self._performed(lab, step, step.id)

    async def _performed(self, lab: Lab, step: PlannedStep, fault_id: str) -> None:
        if not self._fired[step.id].done():
            self._fired[step.id].set_result(None)
        self._note_ends(lab)
        if step.lasts_us is not None:
            await lab.pass_us(step.lasts_us)
            await lab.heal(fault_id)
            self._note_ends(lab)

    async def _repeat(self, lab: Lab, step: PlannedStep, every: Repetition) -> None:
        """Fire repeatedly. A fault that lasts longer than the period does not hold up the next one."""
        rng = Random(f"{self._seed}/every/{step.id}")
        due_us = lab.now_us() if step.at_us is not None or step.after is not None else every.period_us
        firings: list[asyncio.Task[None]] = []
        number = 0
        try:
            while every.count is None or number < every.count:
                number += 1
                jitter_us = rng.randrange(-every.jitter_us, every.jitter_us + 1) if every.jitter_us else 0
                await lab.pass_us(due_us + jitter_us - lab.now_us())
                for firing in firings:
                    if firing.done():
                        firing.result()  # propagate its exception
                firings = [firing for firing in firings if not firing.done()]
                due_us += every.period_us
                firings.append(asyncio.create_task(self._fire(lab, step, number)))
            await asyncio.gather(*firings)
        finally:
            for firing in firings:
                firing.cancel()

    async def _fire(self, lab: Lab, step: PlannedStep, number: int) -> None:
        fault_id = step.id if number == 1 else f"{step.id}/{number}"
        if await lab.perform(step, fault_id) is not None:
            await self._performed(lab, step, fault_id)

    async def _trigger(self, lab: Lab, step: PlannedStep) -> None:
        if step.at_us is not None:
            await lab.pass_us(step.at_us - lab.now_us())
        elif step.after is not None:
            await self._moment(lab, step.after)

    async def _moment(self, lab: Lab, moment: StepTime) -> None:
        await result_of((self._ended if moment.is_end else self._fired)[moment.step])
        await lab.pass_us(moment.plus_us)

    def _note_ends(self, lab: Lab) -> None:
        """Release the steps that wait for the end of a fault."""
        for step in self._steps:
            lasts = step.action is not None and not isinstance(step.action, HealAction) and lab.active(step.id)
            is_over = self._fired[step.id].done() and step.action is not None and not lasts
            if is_over and not self._ended[step.id].done():
                self._ended[step.id].set_result(None)
