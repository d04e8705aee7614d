"""Fires the faults of one simulated run at the application's moments, and ends them before a verdict."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextvars import copy_context
from dataclasses import dataclass
from functools import wraps
from random import Random
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

from fencepost.base.config.configs import Configs
from fencepost.base.trace.events import Traced
from fencepost.base.trace.faults import FaultHits
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.quantities import parse_duration_us
from fencepost.runtime.sim.machines import PROCESS
from fencepost.runtime.sim.patches import Patch
from fencepost.scenario import Lab, ScenarioError
from fencepost.scenario.explore.application_faults import ApplicationFaultGenerator, Machine, TimedFault
from fencepost.scenario.explore.steps import STRIKES
from fencepost.testing.aiokafka_history import Method
from fencepost.testing.random_faults.argument import FaultChoice, fault_text, verb_of
from fencepost.testing.random_faults.moments import Moments, is_selectable

FAULTS_MAX = 4
"""A run draws no more faults once it has this many."""

_LAST_CHANCE = 0.35
"""The probability that a moment gets a fault if `verify` is waiting and there has been none."""

_QUIET_S = 15
"""Without a moment for this long, the application has finished or is stuck. It outlasts a default session."""

_FAULTS_S_MAX = 120
"""How long `verify` lets an application that keeps working run into faults."""


@dataclass(slots=True)
class Firing:
    """A fault whose moment has come. `has_hit` says that it affected a process, a message or a request."""

    fault: TimedFault
    has_hit: bool = False


class FaultPlayer:
    """The faults of one run. Drawn and listed faults fire in the same way, so a list of the drawn ones repeats it."""

    def __init__(self, choice: FaultChoice, seed: int) -> None:
        self.firings: dict[str, Firing] = {}
        self._choice = choice
        self._seed = seed
        self._moments = Moments(self._on_moment)
        self._drawn_numbers: dict[tuple[str, str], int | None] = {}
        self._tasks: list[asyncio.Task[None]] = []
        self._is_armed = self._is_awaited = self._is_broker_down = False
        self._last_moment_us = 0
        self._verified_group = ""

    @property
    def has_client_machine(self) -> bool:
        """Whether a machine of `sim.client` has started a Kafka client. The test's own then gets no random faults."""
        return any(machine.can_crash for machine in self._moments.machines.values())

    @property
    def group_on_own_machine(self) -> str:
        """The group that `verify` waited for, if all its consumers ran on the test's machine. Otherwise empty."""
        key = f"group:{self._verified_group}"
        hosts = [machine for machine in self._moments.machines.values() if key in machine.coordinators]
        return self._verified_group if hosts and not any(machine.can_crash for machine in hosts) else ""

    def patches(self) -> Iterator[Patch]:
        """Yield the replacements of the calls that commit, whose start has no trace event."""
        for owner, name in ((AIOKafkaConsumer, "commit"), (AIOKafkaProducer, "commit_transaction")):
            yield owner, name, self._announced(getattr(owner, name))

    def _announced(self, commit: Method) -> Method:
        @wraps(commit)
        async def call(*arguments: Any, **keywords: Any) -> Any:
            if (process := PROCESS.get(None)) is not None:
                fired = len(self.firings)
                self._moments.reach(process.name, "before-commit")
                if len(self.firings) > fired:
                    await asyncio.sleep(1 / US_PER_SECOND)  # the fault takes effect before the request is sent
            return await commit(*arguments, **keywords)

        return call

    def start(self, lab: Lab) -> None:
        """Begin to follow a run. Call it on the lab's machine, whose tasks outlive the application's."""
        self._lab, self._context, self._is_armed = lab, copy_context(), True
        spec = lab.target.spec
        broker = Configs.of(spec.properties, spec.profile)
        has_spare_broker = broker.integer("default.replication.factor") > broker.integer("min.insync.replicas")
        rng = Random(f"{self._seed}/faults")
        self._generator = ApplicationFaultGenerator(rng, self._choice.kinds, has_spare_broker=has_spare_broker)
        lab.target.subscribe(self._on_event)

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        if isinstance(event, FaultHits) and event.hits and event.step in self.firings:
            self.firings[event.step].has_hit = True
        elif self._is_armed:
            self._moments.on_event(traced)

    def _on_moment(self, machine: Machine, moment: str, number: int) -> None:
        if not self._is_armed:
            return
        self._last_moment_us = self._lab.now_us()
        listed = self._choice.listed
        for fault in self._draw(machine, moment, number) if listed is None else listed:
            if (fault.machine, fault.moment, fault.number) == (machine.name, moment, number):
                fault_id = f"fault-{len(self.firings) + 1}"
                self.firings[fault_id] = Firing(fault)
                fire = self._fire(fault_id, fault)
                self._tasks.append(asyncio.get_running_loop().create_task(fire, context=self._context.copy()))

    def _draw(self, machine: Machine, moment: str, number: int) -> list[TimedFault]:
        is_test_driver = self.has_client_machine and not machine.can_crash
        drawn = sum(
            self._moments.machines[firing.fault.machine].can_crash == machine.can_crash
            for firing in self.firings.values()
        )
        if is_test_driver or drawn >= FAULTS_MAX:
            return []
        if number == 1:
            self._drawn_numbers[machine.name, moment] = self._generator.later_number()
        is_last_chance = self._is_awaited and not drawn and self._generator.rng.random() < _LAST_CHANCE
        if is_last_chance or number == self._drawn_numbers.get((machine.name, moment)):
            return self._generator.faults(machine, moment, number)
        return []

    async def _fire(self, fault_id: str, fault: TimedFault) -> None:
        if fault.delay_ms:
            await self._lab.pass_us(fault.delay_ms * 1000)
        verb = verb_of(fault)
        target = fault.step[verb]
        strikes_broker = verb in STRIKES and target not in self._moments.machines
        if strikes_broker and (self._is_broker_down or not self._lab.is_true("isr-full")):
            return  # the configuration may not survive the loss of another replica
        options = {"timeout": "2s", **fault.step, "optional": True}
        del options[verb]
        self._is_broker_down |= strikes_broker
        try:
            broken = await self._lab.do(verb, target, fault_id, **options)
            self.firings[fault_id].has_hit |= broken.hits is None and verb not in ("kill", "stop", "pause")
            await self._lab.pass_us(parse_duration_us(options.get("for", "0s")))
        except TimeoutError:
            pass  # the selector matched nothing, so the fault is reported without a hit
        except ScenarioError as error:
            raise ValueError(f"faults: {fault_text(fault)}: {'; '.join(error.problems)}") from None
        finally:
            if strikes_broker:
                self._is_broker_down = False

    async def finish(self, group: object) -> None:
        """Let the faults go on while a group works, then end them all. Raises what their injection raised."""
        if not self._is_armed:
            return
        lab, self._is_awaited, self._verified_group = self._lab, True, str(group)
        began_us = lab.now_us()
        while lab.now_us() - began_us < _FAULTS_S_MAX * US_PER_SECOND:
            await lab.sleep("1s")
            quiet_s = (lab.now_us() - max(began_us, self._last_moment_us)) / US_PER_SECOND
            if not all(task.done() for task in self._tasks):
                began_us = lab.now_us()
            elif quiet_s >= _QUIET_S or (quiet_s >= 1 and self._has_caught_up(group)):
                break
        self._is_armed = False
        await asyncio.gather(*self._tasks)
        for fault_id in filter(lab.active, self.firings):
            await lab.heal(fault_id)

    def _has_caught_up(self, group: object) -> bool:
        has_polled = any(machine.read for machine in self._moments.machines.values())
        return has_polled and is_selectable(str(group)) and self._lab.is_true(f"lag(group:{group}) == 0")

    async def stop(self) -> None:
        """Fire no more faults, because the test has ended. Raises what their injection raised."""
        self._is_armed = False
        for task in self._tasks:
            task.cancel()
        for outcome in await asyncio.gather(*self._tasks, return_exceptions=True):
            if isinstance(outcome, Exception):
                raise outcome
