"""The life cycle that all workloads share: start, faults, shutdown, and recovery after the faults are healed.

A sent record has one of three outcomes. Acknowledged: the producer received an offset, or uses acks=0. Failed: the
record never left the client, or brokers rejected every attempt. Unknown: anything else, because a request that timed
out or lost its connection may be in the log, even twice.
"""

from __future__ import annotations

import asyncio
import signal
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any, Literal

from fencepost.base.errors import ErrorCode
from fencepost.base.timer_phases import NEW_PROCESS
from fencepost.base.trace.events import TraceEvent
from fencepost.base.trace.groups import LeaveDecided, LeaveReason
from fencepost.base.trace.waits import WorkloadBackedOff, WorkloadEnded, WorkloadFailed
from fencepost.base.units import US_PER_SECOND
from fencepost.client.network import CLIENT_TRACER
from fencepost.client.timing import TIMER_PHASES
from fencepost.lab import Target
from fencepost.lab.faults.clients import CoroutineClient
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.early_join import EarlyJoin
from fencepost.scenario.workloads.libraries import RETRY_S, error_name, library_of
from fencepost.scenario.workloads.waits import BLOCKED_US, BlockedCalls, started

_CLOSE_TIMEOUT_S = 5.0
_BACKOFF_RESET_US = 600 * US_PER_SECOND
WIND_DOWN_S = 10.0


class Workload(CoroutineClient, ABC):
    """One client of a run. To add a kind, subclass this in a new module of this package.

    The object survives restarts of the client. `problem` says why the client is not working; it is empty otherwise.
    """

    def __init__(self, target: Target, name: str, client: Client, seed: int) -> None:
        super().__init__(target, name, self._run_process, self._on_stop_request)
        self.library = library_of(client)
        self.library.check(target, name, client)
        self.target = target
        self.emit: Callable[[TraceEvent], None] = partial(target.emit, name)
        self.client = client
        self.grace_us = client.grace
        self.seed = seed
        self.phases = NEW_PROCESS
        self.was_deleted: Callable[[str], bool] = lambda topic: False
        """Whether the run has deleted a topic, so that the scenario's partition count may be out of date."""
        self.problem = ""
        self.calls = BlockedCalls(self.emit, target.now_us)
        self._is_reported_running = False
        self.has_run = False
        self.was_killed = False
        self.awaits_records: Callable[[], bool] = lambda: False
        """Whether a reader has yet to get the last records of its producers, at the end of a run."""
        self.is_duration_over = False
        """Whether a producer's further records are probes, which are in no count."""
        self.is_load_over = False
        """Whether a producer sends only after a failure, to see when service returns."""
        self.is_run_ending = False
        self._is_stop_requested = False
        self._delay_us = client.starts
        self._early_join: EarlyJoin | None = None  # exists until time 0
        self._backoff_us = 0
        self._recovery_deadline_us: int | None = None
        self._extension_us = 0  # what `finish` has yet to add to its timeout
        self._children: list[Any] = []  # librdkafka clients, which have processes of their own

    def limits_of(self, error: BaseException) -> tuple[str, ...]:
        """Return the configs that made the producer give up with an error."""
        return self.library.limits_of(self.target, self.client.as_producer, error)

    @classmethod
    @abstractmethod
    def accepts(cls, client: Client) -> bool:
        """Return whether this kind runs the client. Exactly one kind must accept each valid client."""

    @abstractmethod
    async def run(self) -> None:
        """Work while `should_run` is true. Called again after each restart."""

    def meet(self, workloads: Iterable[Workload]) -> None:
        """Learn of all the run's workloads, before any of them starts."""

    def reconfigure(self, client: Client) -> None:
        """Use new settings from now on."""
        self.client = client
        if self._is_reported_running:
            self.emit(started(self.name, client))

    def try_fault(self, fault_us: int) -> float:
        """Make sure that a record meets a fault, although the load is over. Return the most seconds until it does."""
        return 0.0

    def fail(self, problem: str) -> None:
        """Record and trace why the client is not working."""
        if not self.abandon_early_join():
            self.problem = problem
            self.emit(WorkloadFailed(problem))

    def join_early(self) -> EarlyJoin:
        """Launch a group's member during set-up. It works once `begin_run` is called."""
        self._early_join = EarlyJoin()
        self.launch()
        return self._early_join

    def abandon_early_join(self) -> bool:
        """After an error during set-up, exit until time 0, and meet the error again then. Return False in the run."""
        if self._early_join is None:
            return False
        self._early_join.state, self._is_stop_requested = "failed", True
        return True

    async def leave_early_join(self) -> None:
        """At the end of set-up, stop a member that is not ready."""
        if self._early_join is not None and self._early_join.state != "ready":
            self.abandon_early_join()
            await self.stop()

    async def wait_for_time_zero(self, consumer: Any) -> None:
        """During set-up, join the group that a consumer has just subscribed to, and wait for the run to begin."""
        if self._early_join is not None and self.should_run:
            try:
                await self._early_join.wait_for_time_zero(consumer)
            except self.library.error:
                self.abandon_early_join()

    def begin_run(self) -> None:
        """Begin to work at time 0, in the process that joined early or else in a new one."""
        early_join, self._early_join = self._early_join, None
        if early_join is not None and early_join.state == "ready":
            early_join.begin_run()
        else:
            self.launch()

    def trace_leave(self, problem: str) -> None:
        """Trace why a member is about to close its consumer. `problem` is empty unless its application has failed."""
        reason: LeaveReason = "failed" if problem else "exited"
        if group := self.client.group or self.client.share_group:
            self.emit(LeaveDecided(group, "stopped" if self._is_stop_requested else reason, problem))

    def abandon_pending(self, reason: str) -> None:
        """Report the outcome of unfinished work as unknown. Called whenever the client's process has ended."""

    @property
    def should_run(self) -> bool:
        """Whether to begin more work. At the end of a run, a client gets time to recover and to finish reading."""
        if self._is_stop_requested:
            return False
        if not self.is_run_ending:
            return True
        deadline_us = self._recovery_deadline_us
        has_time = deadline_us is None or self.target.now_us() < deadline_us
        return has_time and (bool(self.problem) or self.awaits_records())

    @property
    def extra_recovery_s(self) -> float:
        """How much longer than other clients it may need to recover at the end of a run."""
        return 0.0

    def idle(self, seconds: float) -> Awaitable[None]:
        """Sleep, but only briefly once the client is stopping or has new settings."""
        return asyncio.sleep(seconds) if seconds <= RETRY_S else self._sleep_in_steps(seconds)

    async def back_off(self, started_us: int) -> None:
        """Wait before the application restarts, as a kubelet does, if the client has a `restart-backoff`.

        The first restart is immediate, and so is one after the application has run for ten minutes since `started_us`.
        The end of the run has no time for a backoff, because it must show whether the client can recover.
        """
        first_us = self.client.restart_backoff
        if first_us is None or self._is_stop_requested or self.is_run_ending:
            return
        exited_us = self.target.now_us()
        was_stable = exited_us - started_us > _BACKOFF_RESET_US
        wait_us = 0 if was_stable else self._backoff_us
        self._backoff_us = min(2 * wait_us or first_us, self.client.restart_backoff_max)
        if wait_us:
            await self.idle(wait_us / US_PER_SECOND)
            self.emit(WorkloadBackedOff(self.target.now_us() - exited_us, first_us))

    async def wait_for_first_tick(self) -> None:
        """Shift all sends by the client's phase, which keeps their spacing. A single record is not periodic."""
        if self.client.count != 1 and (elapsed := self.phases.elapsed("send")):
            shift_s = (1 - elapsed) / self.client.rate
            if self.calls.has_blocked:  # the first record is waiting already, and a long shift would become an outage
                shift_s %= BLOCKED_US / US_PER_SECOND
            await self.idle(shift_s)

    async def _sleep_in_steps(self, seconds: float) -> None:
        client = self.client
        while seconds > RETRY_S and not (self.is_run_ending or self._is_stop_requested) and self.client is client:
            await asyncio.sleep(RETRY_S)
            seconds -= RETRY_S
        await asyncio.sleep(min(seconds, RETRY_S))

    def new_producer(self, client: Client) -> Any:
        """Return an unstarted producer of the client's library."""
        return self._adopt(self.library.producer(self.target, self.name, client.as_producer))

    def new_consumer(self, client: Client) -> Any:
        """Return an unstarted consumer of the client's library."""
        return self._adopt(self.library.consumer(self.target, self.name, client.as_consumer))

    def sticky_partition(self, producer: Any) -> int | None:
        """Return the partition of the next record, if the producer chooses it."""
        return producer.sticky_partition(self.client.topic) if self.client.partitioner == "sticky" else None

    def is_fenced(self, error: BaseException) -> bool:
        """Return whether an error means that another producer has taken over the transactional ID."""
        return self.library.code_of(error) == ErrorCode.PRODUCER_FENCED

    async def connect(self, client: Any) -> bool:
        """Start a producer or consumer, retrying on errors. Return False if the workload stopped first."""
        while self.should_run:
            try:
                await client.start()
            except self.library.error as error:
                if self.is_fenced(error):
                    raise
                self.fail(f"cannot connect: {error_name(error)}")
                await asyncio.sleep(RETRY_S)
            else:
                return True
        return False

    async def close_quietly(self, client: Any) -> None:
        """Close a client that may be broken. Its successor or the coordinator ends any open transaction."""
        with suppress(self.library.error, TimeoutError):
            async with asyncio.timeout(_CLOSE_TIMEOUT_S):
                await client.stop()

    def stop_sending(self) -> None:
        """Begin no new work, except to recover from a problem. Called just before all faults are healed."""
        self.is_duration_over = self.is_run_ending = True

    async def finish(self, timeout_s: float) -> None:
        """Wait until the client has recovered and exited. Called when the cluster is healthy again."""
        self._recovery_deadline_us = self.target.now_us() + int((timeout_s - WIND_DOWN_S) * US_PER_SECOND)
        self.release_waiters()
        left_s = timeout_s
        while left_s:
            with suppress(TimeoutError):
                async with asyncio.timeout(left_s):
                    await self.wait()
                return
            left_s, self._extension_us = self._extension_us / US_PER_SECOND, 0
        self.on_finish_timeout()
        await self.kill()

    def extend_recovery(self, duration_us: int) -> None:
        """Give the client more time to finish, if `finish` is waiting for it."""
        if self._recovery_deadline_us is not None:
            self._recovery_deadline_us += duration_us
            self._extension_us += duration_us

    def on_finish_timeout(self) -> None:
        """Record that the client was still running when `finish` timed out."""
        self.problem = self.problem or "its last requests never completed"

    def launch(self) -> None:
        """Start the client's process."""
        self._is_stop_requested = False
        self._backoff_us = 0
        super().launch()

    async def stop(self, grace_us: int | None = None) -> Literal["killed"] | None:
        """Shut down gracefully."""
        outcome = await super().stop(grace_us)
        self._on_exit(outcome or "stopped")
        return outcome

    async def kill(self) -> None:
        """End the client without flushing, committing or leaving its group."""
        if self.state != "down":
            await super().kill()
        self._on_exit("killed")

    async def pause(self) -> None:
        """Freeze the client, including its heartbeats."""
        await super().pause()
        for child in self._children:
            child.process.send_signal(signal.SIGSTOP)

    async def resume(self) -> None:
        """Continue after a pause."""
        for child in self._children:
            child.process.send_signal(signal.SIGCONT)
        await super().resume()

    def end_child_processes(self) -> None:
        """Kill the processes that host librdkafka."""
        while self._children:
            self._children.pop().kill()

    def _adopt(self, client: Any) -> Any:
        if hasattr(client, "process"):
            self._children.append(client)
        return client

    def _on_stop_request(self) -> None:
        self._is_stop_requested = True

    def _on_exit(self, reason: str) -> None:
        self.phases = NEW_PROCESS
        self.was_killed |= reason == "killed"
        self.end_child_processes()
        self.abandon_pending(reason)
        if self._is_reported_running:
            self._is_reported_running = False
            self.emit(WorkloadEnded(self.problem))

    async def _run_process(self) -> None:
        delay_us, self._delay_us = self._delay_us, 0
        if delay_us:
            await self.idle(delay_us / US_PER_SECOND)
            while self.is_duration_over and self.should_run and not self.is_run_ending:  # its start came too late
                await self.idle(RETRY_S)
            if self.is_run_ending:  # it never started, so it has nothing to recover from or to finish
                self.problem, self._is_stop_requested = "", True
        self.has_run |= self.should_run
        if self.should_run:
            self._is_reported_running = True
            self.emit(started(self.name, self.client))
        self.calls = BlockedCalls(self.emit, self.target.now_us)  # the timer of a killed process never fires
        CLIENT_TRACER.set(self.emit)
        TIMER_PHASES.set(self.phases)
        await self.run()
        self._on_exit("cancelled")
