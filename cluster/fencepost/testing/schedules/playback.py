"""Performs the planned steps of one schedule in their order, and paces the input between them.

`fencepost test` generates input for as long as it needs. A simulated test has a fixed number of records, so the
schedule holds back those of `sim.feed`, and gives each step that waits for the application a share.

No verdict is made here. A broker that the application must do without stays down, and the test's own checks decide.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from random import Random

from fencepost.base.retriable_errors import ERROR_SETS, RETRIABLE_ERRORS
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.faults.actions import FaultAction
from fencepost.lab.selectors import Name
from fencepost.scenario import Broken, Document
from fencepost.scenario.explore.steps import log_uniform
from fencepost.scenario.language.conditions.expressions import Expression, Scope
from fencepost.scenario.language.planning.plan import HealAction, PlannedStep
from fencepost.service.running.error_path import GIVE_UP_S
from fencepost.service.suite.schedules import NEXT_COMMIT, FaultSchedule
from fencepost.testing.schedules.application import Application
from fencepost.testing.schedules.binding import Binding
from fencepost.testing.schedules.selection import IDLE_KILL, INPUT_GAPS, LONG_WAIT_S, NO_SPARE_BROKER, STEADY_INPUT
from fencepost.testing.schedules.steps import (
    ALL_BROKERS,
    SECOND_INSTANCE,
    awaits_service,
    awaits_traffic,
    faults_of,
    is_fault,
    needs_spare_broker,
    strikes_broker,
    strikes_output,
    target_kind,
    targets_of,
)

WAIT_S_MAX = 330
"""It outlasts aiokafka's `metadata_max_age_ms` and `max_poll_interval_ms`."""

_CHECK_S = 0.25
_TARGET_S = 30
_IDLE_S = 6
"""An application that is idle for this long gets more input. It outlasts the default interval of automatic commits."""

_INTO_WORK_US = 2_000, 200_000
_UNTIL_HEALED = "1000h"
"""Without a duration, the end of a process would also end its call of `sim.client`."""

_NO_INPUT = "the input ran out; pass more records to sim.feed"
_NO_DEAD_LETTER = "the application wrote no dead letter meanwhile; pass invalid records to sim.feed"


class Playback:
    """One schedule in one run. Run `play` on the lab's machine."""

    def __init__(self, schedule: FaultSchedule, application: Application, rng: Random, *, is_control: bool) -> None:
        """Prepare the steps, and hold back the input of `sim.feed`. `paces_input` says whether there is such a feed."""
        self.schedule = schedule
        self._is_control = is_control
        self.paces_input = application.feeds.hold()
        self.faults: dict[str, Broken] = {}
        """By the ID of their step."""
        self.shortfall = "the test ended first"
        """Why the schedule did not run as described. Empty once it has."""
        self.stall = ""
        """A warning, if the application left input unfinished."""
        self.unchecked: list[str] = []
        """What the schedule did not try, because a limit ended a wait."""
        self.second_instance = ""
        """The machine that the schedule added to the application, if any."""
        self._fed_topics = application.feeds.topics
        self._has_shaped_input = False
        self.has_found_no_process = False
        self.is_over = False
        self._application, self._lab, self._rng = application, application.lab, rng
        self._binding = Binding(application, schedule)
        self._steps = [step for step in schedule.steps if step.verb != "create-topic"]
        self._remaining_steps = list(self._steps)
        self._fired: set[str] = set()
        self._counts_at_step = application.counts.copy()
        """How often the application had polled, sent, committed and so on when the latest step fired."""
        self._standby = ""
        """The ID of the step that holds the second instance back."""
        self._has_started = False
        self._has_restored_broker = False
        self._restarts: list[asyncio.Task[bool]] = []

    @property
    def strikes_brokers(self) -> bool:
        """Whether it takes a broker down."""
        return any(map(strikes_broker, faults_of(self.schedule)))

    @property
    def strikes_all_brokers(self) -> bool:
        """Whether it kills every broker at once."""
        return any(step.verb == "kill" and targets_of(step) == [ALL_BROKERS] for step in self._steps)

    @property
    def probes_commits(self) -> bool:
        """Whether it looks for early commits, which `aimed_kills` does in a simulated test."""
        return any(awaits_service(step, "probed") for step in self._steps)

    @property
    def active(self) -> list[Broken]:
        """The faults that have not ended."""
        return [fault for fault in self.faults.values() if self._lab.active(fault.id)]

    @property
    def is_in_effect(self) -> bool:
        """Whether steps are left, or a fault outlasts them."""
        return not self.is_over or bool(self.active)

    @property
    def retriable_apis(self) -> list[str]:
        """The APIs that are to get every retriable error."""
        faults = (step.action for step in self._steps if isinstance(step.action, FaultAction))
        with_error_set = (fault for fault in faults if fault.settings.get("error") in ERROR_SETS)
        return [api for fault in with_error_set for api in fault.settings.get("apis", RETRIABLE_ERRORS)]

    @property
    def has_hit(self) -> bool:
        """Whether a step has affected a process, a message or a request."""
        return bool(self.second_instance or self._has_shaped_input) or any(
            fault.hits != 0 for fault in self.faults.values()
        )

    @property
    def shared_identity(self) -> str:
        """The setting by which the second instance fences the first, if any."""
        return self._application.shared_identity(self.second_instance) if self.second_instance else ""

    @property
    def is_unstated_scale_out(self) -> bool:
        """Whether it started a second instance, although the test does not say that the program can run twice."""
        return bool(self.second_instance) and not self._application.supervisor.scales_out(self.second_instance)

    @property
    def is_shortfall_expected(self) -> bool:
        """Whether the schedule was incomplete only for lack of something that the test never promised."""
        cannot_run_twice = bool(self.shared_identity) and self.is_unstated_scale_out
        return cannot_run_twice or self.schedule.is_for_error_path

    async def play(self) -> None:
        """Perform the steps, record any `shortfall`, and release the remaining input.

        The faults are then healed, unless the schedule requires the application to make progress during them.
        """
        try:
            self.shortfall = await self._perform_steps()
            await self._conclude()
        finally:
            for restart in self._restarts:
                restart.cancel()
            self.is_over = True
            self._application.feeds.release()

    async def _conclude(self) -> None:
        if self._has_restored_broker:
            self.shortfall = NO_SPARE_BROKER
        if self.shared_identity:
            self.shortfall, self.stall = f"the instances share one {self.shared_identity}", ""
        if not self.schedule.verify.requires_progress:
            await self.heal()
        if self.second_instance:  # its partitions return to the first
            await self._lab.do("stop", self.second_instance, "scale-in", optional=True)

    async def heal(self) -> None:
        """End the faults."""
        for fault in self.active:
            await self._lab.heal(fault.id)

    async def await_input_taken(self) -> None:
        """Give the application time to find the successors of a broker that is still down."""
        if self.active and not self.stall and not await self._until(lambda: not self._application.is_busy):
            self._note_stall()

    async def _perform_steps(self) -> str:
        """Perform the steps in order. Return why the schedule did not run as described, or an empty string if it did.

        Each step that is not optional must fire, and its fault must hit something if it counts hits. Faults with a
        duration are awaited. Two schedules have no fault, and instead send the input with gaps in its offsets or
        slowly.
        """
        if self.strikes_brokers and not await self._until(lambda: self._lab.is_true("isr-full")):
            return "a replica was already out of sync"
        for step in self._steps:
            if await self._await_trigger(step) and await self._act(step):
                self._fired.add(step.id)
                self._counts_at_step = self._application.counts.copy()
            elif not step.is_optional:
                return self._why_not(step)
            self._remaining_steps.remove(step)
        if not all([await restart for restart in self._restarts]):
            return "a restart found no target"
        if self.schedule.name == INPUT_GAPS and self._is_control:
            self._application.feeds.end_with_gaps()
        elif self.schedule.name in (INPUT_GAPS, STEADY_INPUT):
            feeds = self._application.feeds
            sending = feeds.leave_gaps() if self.schedule.name == INPUT_GAPS else feeds.spread_over(LONG_WAIT_S)
            self._has_shaped_input = await sending
            return "" if self._has_shaped_input else _NO_INPUT
        for step in self._steps:
            if step.lasts_us is not None and step.id in self.faults:
                await self._await_end(step.id)
        required = [step.id for step in self._steps if step.id in self.faults and not step.is_optional]
        return next((f"step {name} hit nothing" for name in required if self.faults[name].hits == 0), "")

    def _why_not(self, step: PlannedStep) -> str:
        """Return why a step did not fire. If the application left its input unfinished, also note a stall."""
        if awaits_traffic(step) and not self._application.is_busy:
            return _NO_DEAD_LETTER if self.schedule.is_for_error_path else _NO_INPUT
        if awaits_service(step, "working"):
            self._note_stall()
        awaited = step.when.text if step.when else "a target that can be taken down"
        return f"step {step.id} waited in vain for {awaited}"

    def _note_stall(self) -> None:
        self.stall = f"In the schedule {self.schedule.name}, the application left input unfinished for {WAIT_S_MAX} s"
        faults = "; ".join(f"{fault.verb} {', '.join(fault.targets)}" for fault in self.active)
        self.stall += f", although the cluster could make progress during this fault: {faults}." if faults else "."

    # --- triggers ----------------------------------------------------------------------------------

    async def _await_trigger(self, step: PlannedStep) -> bool:
        """Wait for a step's `after`, and then for its `when`. Return False if either never comes.

        For `after: cut + 2s`, the step `cut` must have fired, and 2 s then pass. If a fault is active, a share of the
        input is sent first, so that the fault meets traffic.
        """
        if after := step.after:
            if after.step not in self._fired:
                return False
            if after.is_end:
                await self._await_end(after.step)
            if after.plus_us:
                if self.active:
                    self._supply(at_least=0)
                await self._lab.pass_us(max(after.plus_us, self._until_commit_us(step)))
        return step.when is None or await self._await_condition(step, step.when)

    def _until_commit_us(self, step: PlannedStep) -> int:
        """Return how long the step NEXT_COMMIT must wait for an automatic commit. For other steps, return 0."""
        timers = (process.timer for process in self._application.work.processes.values() if step.id == NEXT_COMMIT)
        return max((timer.interval_us + US_PER_SECOND for timer in timers if timer.interval_us), default=0)

    async def _await_end(self, name: str) -> None:
        fault = self.faults[name]
        await self._until(lambda: not self._lab.active(fault.id), needs_input=fault.hits is not None)
        await self._lab.heal(fault.id)

    async def _await_condition(self, step: PlannedStep, condition: Expression) -> bool:
        """Wait for a step's `when`, sending input if it needs traffic, and return whether it became true.

        The first `working(service)` only waits for the application to start. An optional step waits for its own
        timeout, and any other for `WAIT_S_MAX`. `settled(service)` is true after that time at the latest.
        """

        def is_met() -> bool:
            if awaits_service(step):
                return condition.is_true(Scope(self._lab.state, {}, program_value=self._program_value))
            return self._lab.is_true(self._binding.text(condition.text))

        if awaits_service(step, "settled"):
            await self._await_settled()
            return True
        if awaits_service(step, "gave-up"):
            await self._await_giving_up()
            return True
        if awaits_service(step, "working"):
            if not self._has_started:
                return await self._await_start()
            self._supply()
        limit_s = step.timeout_us / US_PER_SECOND if step.is_optional else WAIT_S_MAX
        return await self._until(is_met, limit_s, needs_input=awaits_traffic(step))

    async def _await_settled(self) -> None:
        """Wait until the application works again, and has finished the input that it has polled so far."""
        began_us = self._lab.now_us()
        polled = self._application.input_in_progress(self._fed_topics)

        def has_finished() -> bool:
            return polled.isdisjoint(self._application.input_in_progress(self._fed_topics))

        await self._until(lambda: self._is_working() and has_finished(), needs_input=True)
        # That wait also ends when the input runs out, although a worker may only be pausing.
        elapsed_s = (self._lab.now_us() - began_us) / US_PER_SECOND
        if not await self._until(has_finished, WAIT_S_MAX - elapsed_s):
            self.unchecked.append(f"what the application does after a pause of more than {WAIT_S_MAX} s")

    async def _await_giving_up(self) -> None:
        """Wait until the application has finished the input that it has polled so far, for at most `GIVE_UP_S`.

        One that commits unfinished records may be retrying them in the background, so it gets all of that time.
        """
        application = self._application
        polled = application.input_in_progress(self._fed_topics)

        def has_given_up() -> bool:
            has_committed = polled.isdisjoint(application.input_in_progress(self._fed_topics))
            return has_committed and not application.work.has_committed_early

        if not await self._until(has_given_up, GIVE_UP_S):
            self.unchecked.append(f"what the application does if writes stay denied for over {GIVE_UP_S} s")

    async def _await_start(self) -> bool:
        """Wait until the application is established. Return False if it never polls or sends."""
        counts = self._application.counts
        self._has_started = await self._until(lambda: bool(counts["poll"] or counts["send"]))
        await self._until(lambda: not self._application.feeds.is_starting)
        if self.paces_input:  # other input may all be gone after the first commit
            await self._until(lambda: counts["commit"] > 0, limit_s=1)
        return self._has_started

    def _program_value(self, function: str, _program: str) -> int:
        """Measure a term such as `joined(service)` on the simulated application, since the latest step.

        `hits` counts what the latest fault has affected. `joined` and `left` count group members.
        """
        if function == "working":
            return self._is_working()
        if function == "hits":
            return list(self.faults.values())[-1].hits or 0
        if function == "probed":
            return True  # there is no probe to wait for; see `probes_commits`
        moment = {"commits": "commit", "joined": "joined", "left": "left"}[function]
        return self._application.counts[moment] - self._counts_at_step[moment]

    def _has_had(self, *events: str) -> bool:
        return any(self._application.counts[event] > self._counts_at_step[event] for event in events)

    def _is_working(self) -> bool:
        """Whether it has taken up all input since the latest step, and has committed, if it ever does."""
        application = self._application
        commits = application.counts["before-commit"] or application.counts["commit"]
        has_worked = self._has_had("poll", "write", "processed") and (not commits or self._has_had("commit"))
        return has_worked and not application.is_busy

    async def _until(
        self, is_met: Callable[[], bool], limit_s: float = WAIT_S_MAX, *, needs_input: bool = False
    ) -> bool:
        """Wait until `is_met`, and return True. Give up after `limit_s`, or if two instances fence each other.

        With `needs_input`, a share of the input is sent at the start, unless one is on its way, and whenever the
        application has been idle for `_IDLE_S`. If none is left, the wait fails after twice that idle time.
        """
        application, now_us = self._application, self._lab.now_us
        began_us = busy_us = now_us()
        if needs_input and not application.feeds.is_supplying and not is_met():
            self._supply()
        while not is_met():
            await self._restore_needed_broker()
            if now_us() - began_us >= limit_s * US_PER_SECOND or self.shared_identity:
                return False
            busy_us = now_us() if application.is_busy else max(busy_us, application.last_work_us)
            idle_s = (now_us() - busy_us) / US_PER_SECOND
            if needs_input and idle_s > _IDLE_S:
                has_sent_more = self._supply()
                if not has_sent_more and idle_s > 2 * _IDLE_S:
                    return False
            application.changed.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(_CHECK_S):
                    await application.changed.wait()
        return True

    async def _restore_needed_broker(self) -> None:
        """Heal the faults if the application has begun to use a topic that a missing broker makes unwritable."""
        if self.active and needs_spare_broker(self.schedule) and not self._application.has_spare_broker:
            self._has_restored_broker = True
            await self.heal()

    def _supply(self, at_least: int = 1) -> bool:
        """Send one step's share of the input, and return whether there was any. One share is for after the schedule."""
        shares = sum(awaits_traffic(step) or is_fault(step) for step in self._remaining_steps)
        return self._application.feeds.supply(1 / (max(1, shares) + 1), at_least)

    # --- actions -----------------------------------------------------------------------------------

    async def _act(self, step: PlannedStep) -> bool:
        """Start the second instance, or heal or inject a fault, as a step says. Return False if injecting fails."""
        application = self._application
        # A schedule holds its second instance back with `stop`, and starts it by healing that step.
        if step.verb == "stop" and targets_of(step) == [Name(SECOND_INSTANCE)]:
            self._standby = step.id
        elif step.action == HealAction(self._standby):
            self.second_instance = application.supervisor.start_another(application.member)
        elif isinstance(step.action, HealAction) and step.action.step in self.faults:
            await self._lab.heal(self.faults[step.action.step].id)
        elif is_fault(step):
            return await self._inject(step)
        return True

    async def _inject(self, step: PlannedStep) -> bool:
        """Inject a step's fault when the application has work for it to hit. Return False if it has no usable target.

        A first fault on the output's replicas waits for a send. Any other on a process waits for a poll, unless a fault
        is active or the schedule is IDLE_KILL. A client must be running, and a broker is struck only if all ISRs are
        full. A restart continues in the background.
        """
        verb, strikes_client = step.verb, target_kind(step) == "clients"
        if not self.faults and strikes_output(step):
            await self._await_send()
        elif (strikes_client or strikes_broker(step)) and not self.active and self.schedule.name != IDLE_KILL:
            await self._await_work()
        if strikes_client and not await self._until(lambda: self._application.is_running, _TARGET_S):
            self.has_found_no_process = True
            return False
        if strikes_broker(step) and not self._lab.is_true("isr-full"):
            return False  # the broker may have the only copy of a record
        options = self._binding.fault(step) | {"optional": True, "timeout": f"{_TARGET_S}s"}
        if strikes_client and verb in ("kill", "stop"):
            options.setdefault("for", _UNTIL_HEALED)
        if verb == "restart":  # a controlled shutdown may wait for a fault that a later step heals
            self._restarts.append(asyncio.create_task(self._apply(step, options)))
            return True
        return await self._apply(step, options)

    async def _apply(self, step: PlannedStep, options: Document) -> bool:
        verb = step.verb
        try:
            self.faults[step.id] = await self._lab.do(verb, options.pop(verb), f"schedule-{step.id}", **options)
        except TimeoutError:
            return False
        return True

    async def _await_send(self) -> None:
        """Wait until a write is on its way, because a fault on the output's replicas may also block the input."""
        topic = self.schedule.only_output
        await self._until(
            lambda: self._application.is_sending_to(topic) if topic else self._has_had("send"), needs_input=True
        )

    async def _await_work(self) -> None:
        """Wait until the application has records in hand. A repeated fault comes later in their processing."""
        counts = self._application.counts
        polls = counts["poll"]
        if self._supply(at_least=1 if self.faults else 3):
            await self._until(lambda: counts["poll"] > polls, _IDLE_S)
            if self.faults:
                await self._lab.pass_us(int(log_uniform(self._rng, *_INTO_WORK_US)))
