"""Fires the faults of one simulated run at the application's moments, and ends them before a verdict."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from contextvars import copy_context
from dataclasses import dataclass
from functools import wraps
from random import Random
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.events import Traced
from fencepost.base.trace.faults import FaultHits
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.quantities import parse_duration_us
from fencepost.runtime.sim.machines import PROCESS
from fencepost.runtime.sim.patches import Patch, current_loop
from fencepost.scenario import Lab, ScenarioError
from fencepost.scenario.explore.application_faults import ApplicationFaultGenerator, Machine, TimedFault
from fencepost.scenario.explore.steps import STRIKES
from fencepost.testing.aiokafka_history import Method
from fencepost.testing.expectations import GoalKeys, Inconclusive
from fencepost.testing.feeding.feeds import Feeds
from fencepost.testing.goals.goal import KEYS_WITHOUT_OUTPUT
from fencepost.testing.processes.supervisor import ClientSupervisor
from fencepost.testing.random_faults.aimed_kills import AimedKills, early_commit_text
from fencepost.testing.random_faults.argument import FaultChoice, fault_text
from fencepost.testing.random_faults.error_faults import ErrorFaults
from fencepost.testing.random_faults.exercised import Exercised
from fencepost.testing.random_faults.moments import MomentCounter, is_selectable
from fencepost.testing.schedules.application import Application
from fencepost.testing.schedules.coverage import Coverage
from fencepost.testing.schedules.playback import Playback
from fencepost.testing.schedules.seed_schedule import SeedSchedule
from fencepost.testing.schedules.selection import catalogue
from fencepost.testing.work.tracker import StoredCommit, WorkTracker

FAULTS_MAX = 4
"""Once a run has this many faults, it draws more only for a machine that has had none."""

_LAST_CHANCE = 0.35
"""The probability that a moment gets a fault if `verify` is waiting and its machine has had none."""

_QUIET_S = 15
"""Without a moment for this long, the application has finished or is stuck. It outlasts a default session."""

_FINISHED_S = 3
"""It outlasts the restart of a process that has crashed."""

_FAULTS_S_MAX = 120
"""How long `verify` lets an application that keeps working run into faults."""

_SEQUENCE_ERRORS_MAX = 300
"""A producer never recovers from these (see `redraws`). The run ends, because it may retry without a pause."""

_METADATA_AGE_S = 300
"""aiokafka's default `metadata_max_age_ms`."""


@dataclass(slots=True)
class Injection:
    """A fault whose moment has come. `has_hit` says that it affected a process, a message or a request."""

    fault: TimedFault
    has_hit: bool = False


class FaultPlayer:
    """The faults of one run. Drawn and listed faults fire in the same way, so a list of the drawn ones repeats it."""

    def __init__(
        self, choice: FaultChoice, seed: int, client_options: Mapping[str, Mapping[str, Any]], work: WorkTracker
    ) -> None:
        catalogue()  # its files are read before the simulation begins
        self._client_options = client_options
        self._has_started = False
        self.exercised = Exercised()
        self._errors = ErrorFaults(Random(f"{seed}/errors/{choice.draw}"), choice, client_options)
        self._work, work.on_commit = work, self._on_commit
        self._aimed = AimedKills(Random(f"{seed}/aimed/{choice.draw}"), choice, work)
        self._commits: list[StoredCommit] = []
        self._early_commits: dict[tuple[str, int], StoredCommit] = {}
        """By machine and number."""
        self._verified_input: Collection[str] = ()
        self.injections: dict[str, Injection] = {}
        self._choice = choice
        self._seed = seed
        self._moments = MomentCounter(self._on_moment)
        self._drawn_numbers: dict[tuple[str, str], int | None] = {}
        self._startup_moments: Counter[tuple[str, str]] = Counter()
        """How many moments passed without a draw, because the group was new."""
        self._tasks: list[asyncio.Task[None]] = []
        self._restorers: list[asyncio.Task[None]] = []
        self._is_armed = self._is_awaited = self._is_broker_down = False
        self._last_moment_us = 0
        self._verified_group = ""
        self._has_goal = False
        self._last_stale_lookup_us = 0
        self.ended_with_stale_metadata = False
        """Whether a consumer was still asking a former leader for its first offset when the test ended."""
        self.ended_without_broker = False
        """Whether the test ended while its schedule kept a broker down for good."""
        self.stale_metadata_s = 0
        """For how long after the faults a consumer kept asking a former leader for its first offset."""

    @property
    def playback(self) -> Playback | None:
        """The run's schedule, once it has begun."""
        return self.schedule.playback if self._has_started else None

    @property
    def has_fired(self) -> bool:
        """Whether a fault or a schedule has begun."""
        return bool(self.injections or self.playback)

    def coverage(self) -> Coverage:
        """Return what the run has shown about the schedules. Listed faults answer only for the one that they name."""
        if not self._has_started:
            return Coverage(
                played={}, seeds={}, obstacles={}, optional=[], unchecked=[], unreturned={}, withholds_errors=True
            )
        covered, choice = self.schedule.coverage(), self._choice
        if choice.listed is None:
            covered["played"].update(choice.abandoned)
            return covered
        obstacles = {name: reason for name, reason in covered["obstacles"].items() if name == choice.schedule}
        return {**covered, "seeds": {}, "obstacles": obstacles}

    @property
    def has_aimed_at_sends(self) -> bool:
        """Whether a fault may have rejected or blocked a machine's writes."""
        return self._errors.has_aimed_at_sends or bool(self._aimed.blocked or self.playback)

    @property
    def has_aimed_at_permitted_commit(self) -> bool:
        """Whether a kill was aimed at an early commit, and the goal then turned out to be at-most-once."""
        return self._aimed.was_disabled_late

    @property
    def has_unverified_group(self) -> bool:
        """Whether a consumer has used a group, and the test has not called `verify`."""
        return not self._has_goal and any(any(machine.groups) for machine in self._moments.machines.values())

    @property
    def has_client_machine(self) -> bool:
        """Whether a machine of `sim.client` has started a Kafka client. The test's own then gets no random faults."""
        return any(machine.can_crash for machine in self._moments.machines.values())

    @property
    def group_on_own_machine(self) -> str:
        """The group that `verify` waited for, if all its consumers ran on the test's machine. Otherwise empty."""
        hosts = self._hosts_of(self._verified_group)
        return self._verified_group if hosts and not any(machine.can_crash for machine in hosts) else ""

    @property
    def lacks_commit_under_load(self) -> bool:
        """Whether a consumer could have been killed at an early commit, but had no occasion to make one.

        A commit that is a step of the work is such an occasion. That of a timer is one only if it meets some work.
        """
        consumers = self._killable_consumers()
        commits = [commit for commit in self._commits if commit.machine in consumers]
        by_timer = [commit for commit in commits if commit.is_by_timer]
        has_timer = by_timer or any(self._work.processes[name].timer.is_automatic for name in consumers)
        had_occasion = any(commit.is_busy for commit in by_timer) if has_timer else bool(commits)
        return self._aimed.is_enabled and bool(consumers) and not had_occasion

    def _killable_consumers(self) -> list[str]:
        machines = self._hosts_of(self._verified_group) if self._has_goal else self._moments.machines.values()
        return [machine.name for machine in machines if machine.can_crash and any(machine.groups)]

    def notes(self) -> Iterator[str]:
        """Describe the schedule, and the commits that passed unfinished work and at which their process was killed."""
        if playback := self.playback:
            yield playback.stall or f"The schedule was {playback.schedule.name}: {playback.schedule.description}."
        for (machine, number), commit in self._early_commits.items():
            if self._is_killed_at_commit(machine, number):
                yield f"At commit {number}, {early_commit_text(commit)}, and was killed."

    def _is_killed_at_commit(self, machine: str, number: int) -> bool:
        faults = (
            injection.fault for injection in self.injections.values() if injection.fault.step.get("kill") == machine
        )
        return any(fault == TimedFault(fault.step, machine, "commit", number) for fault in faults)

    def exercised_counts(self) -> Counter[str]:
        """Count what happened to the application, without the test's own clients and those that only feed it."""
        machines = {name for name, machine in self._moments.machines.items() if not self._is_test_driver(machine)}
        return self.exercised.of(machines - self.feeders(self._verified_input, self._verified_group))

    def _is_test_driver(self, machine: Machine) -> bool:
        return self.has_client_machine and not machine.can_crash

    def _hosts_of(self, group: str) -> list[Machine]:
        return [machine for machine in self._moments.machines.values() if group in machine.groups]

    def feeders(self, topics: Collection[str], group: str) -> frozenset[str]:
        """Return the machines that wrote an application's input, or none if its own machines wrote some of it.

        Those are the machines of its group. If the goal names no group, any machine with a consumer may be one.
        """
        machines = self._moments.machines.values()
        writers = frozenset(
            machine.name
            for machine in machines
            if any(partition.rpartition("-")[0] in topics for partition in machine.written)
        )
        hosts = self._hosts_of(group) if group else [machine for machine in machines if machine.groups]
        return frozenset() if any(host.name in writers for host in hosts) else writers

    def patches(self) -> Iterator[Patch]:
        """Yield the replacements of the calls that commit, whose start has no trace event."""
        for owner, name in ((AIOKafkaConsumer, "commit"), (AIOKafkaProducer, "commit_transaction")):
            yield owner, name, self._announced(getattr(owner, name))

    def _announced(self, commit: Method) -> Method:
        @wraps(commit)
        async def call(*arguments: Any, **keywords: Any) -> Any:
            if (process := PROCESS.get(None)) is not None:
                fired = len(self.injections)
                self._moments.reach(process.name, "before-commit")
                if len(self.injections) > fired:
                    await asyncio.sleep(1 / US_PER_SECOND)  # the fault takes effect before the request is sent
            return await commit(*arguments, **keywords)

        return call

    def start(self, lab: Lab, feeds: Feeds, supervisor: ClientSupervisor) -> None:
        """Begin to follow a run. Call it on the lab's machine, whose tasks outlive the application's."""
        self._lab, self._context, self._is_armed = lab, copy_context(), True
        loop = current_loop()
        assert loop is not None
        self._loop = loop
        rng = Random(f"{self._seed}/faults/{self._choice.draw}")
        self._generator = ApplicationFaultGenerator(rng, self._choice.kinds)
        application = Application(
            lab,
            feeds,
            supervisor,
            work=self._work,
            machines=self._moments.machines,
            client_options=self._client_options,
        )
        choice = self._choice
        self.schedule = SeedSchedule(
            application, self._seed, choice.schedule, choice.kinds, is_control=choice.is_control
        )
        self._has_started = True
        lab.target.subscribe(self._on_event)
        if choice.is_control:
            self._restorers.append(asyncio.create_task(self._restore_brokers_once_finished()))

    async def _restore_brokers_once_finished(self) -> None:
        """Restart a broker that the schedule keeps down, but only after the application has finished without it."""
        application, finished_s = self.schedule.application, 0
        while finished_s < (_QUIET_S if application.feeds.topics else _FINISHED_S):
            await self._lab.sleep("1s")
            has_finished = not application.is_running or (not application.is_busy and self._has_caught_up())
            finished_s = finished_s + 1 if has_finished and self._is_without_broker else 0
        with suppress(TimeoutError):  # the test's own outcome shows whether it needs the broker's replicas
            await self.schedule.restore_brokers()

    @property
    def _is_without_broker(self) -> bool:
        playback = self.playback
        return playback is not None and playback.schedule.verify.requires_progress and bool(playback.active)

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        self.exercised.on_event(traced)
        self.schedule.application.on_event(traced)
        if self.exercised.sends_on_broken_producer > _SEQUENCE_ERRORS_MAX and self.has_aimed_at_sends:
            self._loop.fail(Inconclusive("A producer keeps failing with OutOfOrderSequenceNumber."))
        if isinstance(event, FaultHits) and event.hits and event.step in self.injections:
            self.injections[event.step].has_hit = True
        elif isinstance(event, RequestFailed):
            if (event.api, event.error) == ("ListOffsets", "NOT_LEADER_OR_FOLLOWER"):
                self._last_stale_lookup_us = traced.time_us
        elif self._is_armed:
            self._moments.on_event(traced)
            self.schedule.on_event(traced)

    def _on_moment(self, machine: Machine, moment: str, number: int) -> None:
        if not self._is_armed:
            return
        self._last_moment_us = self._lab.now_us()
        if machine.can_crash:
            self.schedule.on_moment(moment)
        listed = self._choice.listed
        for fault in self._draw(machine, moment, number) if listed is None else listed:
            if (fault.machine, fault.moment, fault.number) == (machine.name, moment, number):
                self._inject(fault)

    def _on_commit(self, commit: StoredCommit) -> None:
        """Aim at a commit whose moment has just been counted. This is called for each of its partitions."""
        name = commit.machine
        if not self._is_armed or not self._moments.machines[name].can_crash or name in self._choice.spared:
            return
        if not self._lab.client_control(name).is_stopping:  # a commit at shutdown says nothing about the others
            self._commits.append(commit)
        number = self._moments.count(name, "commit")
        if commit.unfinished is None or (commit.unfinished == "unseen" and self.schedule.needs_process_alive):
            return
        if commit.unfinished != "unseen" or (name, number) not in self._early_commits:
            self._early_commits[name, number] = commit
        if self.schedule.application.feeds.is_starting:
            return
        if not self._is_killed_at_commit(name, number) and (step := self._aimed.kill_for(commit)):
            self._inject(TimedFault(step, name, "commit", number))

    def _inject(self, fault: TimedFault) -> None:
        fault_id = f"fault-{len(self.injections) + 1}"
        self.injections[fault_id] = Injection(fault)
        fire = self._fire(fault_id, fault)
        self._tasks.append(asyncio.get_running_loop().create_task(fire, context=self._context.copy()))

    def _draw(self, machine: Machine, moment: str, number: int) -> list[TimedFault]:
        if self._is_test_driver(machine) or machine.name in self._choice.spared:
            return []
        if self.schedule.application.feeds.is_starting:
            self._startup_moments[machine.name, moment] = number
            return []
        may_block = moment == "send" and machine.can_crash and self.schedule.allows_blocked_writes
        if may_block and (step := self._aimed.block_for(machine.name, self._lab.target.now_us())):
            return [TimedFault(step, machine.name, moment, number)]
        if machine.can_crash and self.schedule.replaces_random_faults:
            return []
        faults = self._draw_disruptions(machine, moment, number)
        if machine.can_crash and (step := self._errors.step_for(machine.name, moment, self._moments.last_send)):
            faults.append(TimedFault(step, machine.name, moment, number))
        return faults

    def _draw_disruptions(self, machine: Machine, moment: str, number: int) -> list[TimedFault]:
        triggers = [self._moments.machines[injection.fault.machine] for injection in self.injections.values()]
        if machine in triggers and sum(trigger.can_crash == machine.can_crash for trigger in triggers) >= FAULTS_MAX:
            return []
        since_startup = number - self._startup_moments[machine.name, moment]
        if since_startup == 1:
            self._drawn_numbers[machine.name, moment] = self._generator.later_number()
        is_last_chance = self._is_awaited and machine not in triggers and self._generator.rng.random() < _LAST_CHANCE
        if is_last_chance or since_startup == self._drawn_numbers.get((machine.name, moment)):
            has_spare_broker = self.schedule.application.has_spare_broker
            return self._generator.faults(machine, moment, number, has_spare_broker=has_spare_broker)
        return []

    async def _fire(self, fault_id: str, fault: TimedFault) -> None:
        if fault.delay_ms:
            await self._lab.pass_us(fault.delay_ms * 1000)
        verb = fault.verb
        target = fault.step[verb]
        strikes_broker = verb in STRIKES and target not in self._moments.machines
        if strikes_broker and (
            self._is_broker_down or self.schedule.needs_all_brokers or not self._lab.is_true("isr-full")
        ):
            return  # the configuration may not survive the loss of another replica
        options = {"timeout": "2s", **fault.step, "optional": True}
        del options[verb]
        self._is_broker_down |= strikes_broker
        try:
            broken = await self._lab.do(verb, target, fault_id, **options)
            self.injections[fault_id].has_hit |= broken.hits is None and verb not in ("kill", "stop", "pause")
            await self._lab.pass_us(parse_duration_us(options.get("for", "0s")))
        except TimeoutError:
            pass  # the selector matched nothing, so the fault is reported without a hit
        except ScenarioError as error:
            raise ValueError(f"faults: {fault_text(fault)}: {'; '.join(error.problems)}") from None
        finally:
            if strikes_broker:
                self._is_broker_down = False

    def expect(self, goal: GoalKeys | None) -> None:
        """Note that the test now waits for the application. Its first goal says which machines that is."""
        self._is_awaited = True
        if goal is not None and not self._has_goal:
            self.schedule.application.expect(goal)
            topics = goal.get("input", ())
            self._verified_input = [topics] if isinstance(topics, str) else topics
            self._has_goal, self._verified_group = True, str(goal.get("group"))
            self._aimed.is_enabled &= goal.get("guarantee") != "at-most-once"  # that requires early commits
            has_topics = isinstance(self._verified_input, Collection)  # `verify` rejects an invalid goal later
            if has_topics and goal.keys() <= KEYS_WITHOUT_OUTPUT:
                self._work.expect_reports(self._verified_group, map(str, self._verified_input))

    async def finish(self) -> None:
        """Let the faults go on while a group works, then end them all. Raises what their injection raised."""
        if not self._is_armed:
            return
        await self._await_quiet()
        fired = len(self.injections)
        await self._work.await_commit_of_polled(self._killable_consumers())
        if len(self.injections) > fired or self.schedule.is_playing:
            await self._await_quiet()
        self._is_armed = False
        await asyncio.gather(*self._tasks)
        for fault_id in filter(self._lab.active, self.injections):
            await self._lab.heal(fault_id)
        await self._await_current_metadata()

    async def _await_quiet(self) -> None:
        lab = self._lab
        began_us = lab.now_us()
        while lab.now_us() - began_us < _FAULTS_S_MAX * US_PER_SECOND:
            await lab.sleep("1s")
            quiet_s = (lab.now_us() - max(began_us, self._last_moment_us)) / US_PER_SECOND
            if self.schedule.is_playing or not all(task.done() for task in self._tasks):
                began_us = lab.now_us()
            elif quiet_s >= _QUIET_S or (quiet_s >= 1 and self._has_caught_up()):
                break

    async def _await_current_metadata(self) -> None:
        """Wait while a consumer sends ListOffsets to a former leader, because that is still an effect of a fault.

        aiokafka does not refresh its metadata after that error, so only its periodic refresh ends the retries.
        """
        seen_us = 0
        while seen_us != self._last_stale_lookup_us and self.stale_metadata_s < _METADATA_AGE_S:
            seen_us = self._last_stale_lookup_us
            await self._lab.sleep("1s")
            self.stale_metadata_s += seen_us != self._last_stale_lookup_us

    def _has_caught_up(self) -> bool:
        machines = self._moments.machines.values()
        groups = (
            [self._verified_group] if self._has_goal else [group for machine in machines for group in machine.groups]
        )
        has_polled = any(machine.read for machine in machines)
        return has_polled and all(
            group and is_selectable(group) and self._lab.is_true(f"lag(group:{group}) == 0") for group in groups
        )

    async def stop(self) -> None:
        """Fire no more faults, because the test has ended. Raises what their injection raised."""
        self._is_armed = False
        if self._last_stale_lookup_us:
            self.ended_with_stale_metadata = self._lab.now_us() - self._last_stale_lookup_us < US_PER_SECOND
        self.ended_without_broker = self._is_without_broker
        await self.schedule.stop()
        tasks = [*self._tasks, *self._restorers]
        for task in tasks:
            task.cancel()
        for outcome in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(outcome, Exception):
                raise outcome
