"""Starts the schedule of one seed when its moment comes, and ends it with the test."""

from __future__ import annotations

import asyncio
from contextvars import copy_context
from random import Random

from fencepost.base.trace.events import Traced
from fencepost.base.trace.histories import ClientOpened
from fencepost.service.suite.schedules import FaultSchedule
from fencepost.service.verdict.unreturned_errors import unreturned_errors
from fencepost.testing.schedules import selection
from fencepost.testing.schedules.application import Application
from fencepost.testing.schedules.coverage import Coverage
from fencepost.testing.schedules.playback import Playback


class SeedSchedule:
    """Create it on the lab's machine. `name` is None if the seed chooses, and empty for no schedule."""

    def __init__(
        self, application: Application, seed: int, name: str | None, kinds: tuple[str, ...], *, is_control: bool
    ) -> None:
        """Choose now only among the schedules that begin at startup. `on_moment` chooses among the others."""
        self.application = application
        self.playback: Playback | None = None
        self._seed, self._name, self._kinds = seed, name, kinds
        self._is_control = is_control
        self._context = copy_context()
        self._task: asyncio.Task[None] | None = None
        self._by_seed: dict[int, FaultSchedule] | None = None
        """Each seed's schedule, or None until the application has shown which ones can run."""
        self._at_startup = self._choose(selection.startup_seeds(kinds, name))
        self._may_play = name is None and 0 < seed <= len(selection.candidates((), kinds))
        """Whether the seed is low enough to expect a schedule."""

    @property
    def replaces_random_faults(self) -> bool:
        """Whether the run has only its schedule. Without `sim.feed`, the steps may meet no work, so it has both."""
        if self.playback is not None:
            return self.playback.paces_input
        return self._may_play and self._by_seed is None and bool(self.application.feeds.topics)

    @property
    def allows_blocked_writes(self) -> bool:
        """Whether `aimed_kills` may block writes to provoke an early commit."""
        return self.playback is None or not self.playback.paces_input or self.playback.probes_commits

    @property
    def needs_process_alive(self) -> bool:
        """Whether a kill could erase what the schedule is looking for, such as a stale cache."""
        return self.playback is not None and self.playback.is_in_effect and not self.allows_blocked_writes

    @property
    def needs_all_brokers(self) -> bool:
        """Whether no other fault may take a broker down."""
        playback = self.playback
        return playback is not None and playback.strikes_brokers and playback.is_in_effect

    def on_event(self, traced: Traced) -> None:
        """Start a schedule that must precede the application's first request."""
        if isinstance(traced.event, ClientOpened) and self.application.machines:
            self._start(self._at_startup)

    def on_moment(self, moment: str) -> None:
        """Choose at the application's first poll, or at its first send if it seems to have no input."""
        application = self.application
        application.on_moment(moment)
        if self._by_seed is None:
            has_input = application.feeds.topics or application.options("consumer")
            if moment == ("poll" if has_input else "send"):
                self._by_seed = selection.schedules_by_seed(application, self._kinds)
                self._start(self._choose(self._by_seed))

    def _choose(self, by_seed: dict[int, FaultSchedule]) -> FaultSchedule | None:
        if self._name is None:
            return by_seed.get(self._seed)
        return next((schedule for schedule in by_seed.values() if schedule.name == self._name), None)

    def _start(self, schedule: FaultSchedule | None) -> None:
        if schedule is not None and self.playback is None:
            rng = Random(f"{self._seed}/schedule")
            self.playback = Playback(schedule, self.application, rng, is_control=self._is_control)
            self._task = asyncio.get_running_loop().create_task(self.playback.play(), context=self._context)

    @property
    def is_playing(self) -> bool:
        """Whether steps are left. Raises what one raised."""
        if self._task is not None and self._task.done() and not self._task.cancelled():
            self._task.result()
        return self._task is not None and not self._task.done()

    async def restore_brokers(self) -> None:
        """Restart the brokers that the schedule took down, because the test's own steps may need them."""
        if self.playback is not None and self.needs_all_brokers:
            if self.is_playing:
                self.playback.shortfall = "the test performed a step of its own"
                await self.stop()
            await self.playback.heal()
            await self.application.lab.wait("isr-full", "2m")

    async def stop(self) -> None:
        """Perform no more steps. Raises what one raised."""
        if self._task is not None and self.is_playing:
            self._task.cancel()
            await asyncio.wait([self._task])

    def coverage(self) -> Coverage:
        """Return what this seed played, which seed plays each other schedule, and why some cannot run."""
        application, playback = self.application, self.playback
        schedules = selection.candidates(application.outputs, self._kinds, self._name, application.dead_letters)
        apis = [api for api in playback.retriable_apis if api in application.used_apis] if playback else []
        return Coverage(
            played={playback.schedule.name: playback.shortfall} if playback else {},
            seeds={schedule.name: seed for seed, schedule in sorted((self._by_seed or {}).items())},
            obstacles={schedule.name: selection.obstacle(schedule, application) for schedule in schedules},
            optional=[schedule.name for schedule in schedules if schedule.is_for_error_path],
            unchecked=playback.unchecked if playback else [],
            unreturned=unreturned_errors(apis, application.failures),
            withholds_errors=not (playback and playback.schedule.returns_withheld_errors),
        )
