"""Starts, signals and stops the processes of a local cluster, and detects crashes."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from pathlib import Path

from fencepost.base.trace.events import NodeFaulted
from fencepost.base.trace.restarts import KILLED_FROM_OUTSIDE, GracePeriodExpired
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import LabError
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.interface import LAB
from fencepost.lab.targets.local.start_errors import crash_error, log_remedy
from fencepost.lab.targets.trace_merge import TraceMerge
from fencepost.runtime.live.processes.launcher import NodeExit, NodeLauncher, ZygoteGone

_STOP_S = 20.0  # a controlled shutdown that takes longer is ended by force
_STOP_ALL_S = 5.0
_HAND_OVER_S = 2.0  # when all brokers stop, a handoff only helps the next start
_CRASH_S = 10.0
_STOP_STATUSES = (0, 1, -signal.SIGTERM, -signal.SIGINT, -signal.SIGUSR1)
"""How a node ends when it is told to stop. Only one that has no signal handlers yet ends with a status other than 0."""


class NodeProcesses:
    """The state of each node's process. Every change is traced as NodeFaulted."""

    def __init__(
        self, launcher: NodeLauncher, trace: TraceMerge, directory: Callable[[str], Path], *, keeps_logs: bool
    ) -> None:
        self._keeps_logs = keeps_logs
        self._launcher = launcher
        self._trace = trace
        self._directory = directory
        self._expected_exits: dict[str, None] = {}
        self.paused: dict[str, None] = {}
        self.crashes: dict[str, NodeExit] = {}
        self.unrequested_exits: list[tuple[int, NodeExit]] = []
        """Every entry that `crashes` has had, with its time in microseconds."""
        self.last_exits: dict[str, NodeFaulted] = {}
        """How the last process of each node ended."""
        self.failed_stops: list[str] = []
        """A sentence for each stop that did not end gracefully, oldest first."""
        self.lost = asyncio.Event()
        """Set when the launcher has exited, and all nodes with it."""

    def is_running(self, name: str) -> bool:
        """Whether a node has a process, paused or not."""
        return self._launcher.pid(name) is not None

    def is_exit_expected(self, name: str) -> bool:
        """Whether the lab is stopping a node or has stopped it."""
        return name in self._expected_exits

    def require_running(self, name: str) -> None:
        """Raise LabError unless a node has a process."""
        if not self.is_running(name):
            raise LabError(f"{name} is not running.", "Start it first, with the verb `start`.")

    def log_remedy(self, name: str) -> str:
        """Return the remedy for an error that a node's log may explain."""
        return log_remedy(self._directory(name), is_kept=self._keeps_logs)

    def raise_if_crashed(self, tolerated: Sequence[str]) -> None:
        """Raise LabError if a node has exited unexpectedly, and ZygoteGone if the launcher has."""
        for name, end in self.crashes.items():
            if name not in tolerated:
                raise crash_error(end, self._directory(name), is_kept=self._keeps_logs)
        if self.lost.is_set():
            raise ZygoteGone

    def record_start(self, name: str) -> None:
        """Discard how a node's previous process ended."""
        self._expected_exits.pop(name, None)
        self.crashes.pop(name, None)

    def record_crash(self, end: NodeExit) -> None:
        """Record an exit that the lab did not request."""
        self.crashes[end.name] = end
        self.unrequested_exits.append((self._trace.now_us(), end))
        self._record_exit(end.name, "killed", KILLED_FROM_OUTSIDE if end.status == -signal.SIGKILL else end.description)

    def record_external_stop(self, name: str) -> None:
        """Record a graceful stop that another program requested."""
        self._expected_exits[name] = None
        self._record_exit(name, "stopped")

    async def kill(self, name: str, state: str = "killed") -> None:
        """Send SIGKILL, and trace the exit as `state`. Raises LabError if the node is not running."""
        self.require_running(name)
        self._expected_exits[name] = None
        await self._launcher.signal(name, signal.SIGKILL)
        await self._launcher.ended(name)
        self._record_exit(name, state)

    async def stop(self, name: str, shutdown_s: float) -> None:
        """Stop a node gracefully, and kill it if that times out. Raises LabError if it is down or paused."""
        self._require_awake(name)
        await self._terminate(name, _STOP_S + shutdown_s)

    async def stop_within(self, name: str, grace_us: int) -> None:
        """Send SIGTERM, and SIGKILL at the end of the grace period. Raises LabError if the node is down or paused."""
        self._require_awake(name)
        await self._signal_until_exit(name, [grace_us / US_PER_SECOND])

    def _require_awake(self, name: str) -> None:
        self.require_running(name)
        if name in self.paused:
            raise LabError(f"{name} is paused and cannot stop gracefully.", "Resume it first, or kill it.")

    async def exit_on(self, request: Callable[[str], Awaitable[None]], name: str, state: str) -> None:
        """Send a request that makes a node exit, and trace the exit as `state`. Raises LabError if the node hangs."""
        self._expected_exits[name] = None
        await request(name)
        try:
            async with asyncio.timeout(_CRASH_S):
                await self._launcher.ended(name)
        except TimeoutError:
            raise LabError(f"{name} did not respond.", self.log_remedy(name)) from None
        self._record_exit(name, state)

    async def pause(self, name: str) -> None:
        """Send SIGSTOP. Raises LabError if the node is down or paused."""
        self.require_running(name)
        if name in self.paused:
            raise LabError(f"{name} is already paused.", "Resume it first.")
        await self._launcher.signal(name, signal.SIGSTOP)
        self.paused[name] = None
        self._trace.emit(LAB, NodeFaulted(name, "paused"))

    async def resume(self, name: str) -> None:
        """Send SIGCONT. Raises LabError if the node is not paused."""
        if name not in self.paused:
            raise LabError(f"{name} is not paused.", "`fencepost ps [--name NAME]` shows the state of every node.")
        del self.paused[name]
        await self._launcher.signal(name, signal.SIGCONT)
        self._trace.emit(LAB, NodeFaulted(name, "resumed"))

    async def stop_cluster(self, spec: ClusterSpec) -> None:
        """Signal that the whole cluster is stopping. Then stop the brokers, and then the controllers."""
        brokers = [broker.name for broker in spec.brokers if self.is_running(broker.name)]
        self._expected_exits.update(dict.fromkeys(brokers))
        for name in brokers:
            await self._launcher.signal(name, signal.SIGUSR1)
        await self._stop_brokers(brokers, spec.controllers)
        voters = [name for name in spec.controllers if self.is_running(name)]
        self._expected_exits.update(dict.fromkeys(voters))
        for name in voters:
            # A second request skips the leadership transfer. Two of the same signal could be merged into one.
            await self._launcher.signal(name, signal.SIGINT)
        await asyncio.gather(*(self._terminate(name, _STOP_ALL_S) for name in voters))

    async def _stop_brokers(self, names: Sequence[str], voters: Sequence[str]) -> None:
        """Stop brokers concurrently. Once the quorum is gone, the rest skip their controlled shutdown."""
        stops = {
            name: asyncio.create_task(self._terminate(name, _STOP_ALL_S)) for name in names if self.is_running(name)
        }
        deadline_s = asyncio.get_running_loop().time() + _HAND_OVER_S
        while pending := [task for task in stops.values() if not task.done()]:
            remaining_s = deadline_s - asyncio.get_running_loop().time()
            has_quorum = 2 * sum(map(self.is_running, voters)) > len(voters)
            if remaining_s <= 0 or not has_quorum:
                for name in filter(self.is_running, stops):
                    await self._launcher.signal(name, signal.SIGTERM)  # a second signal skips the leadership transfer
                break
            await asyncio.wait(pending, timeout=remaining_s, return_when=asyncio.FIRST_COMPLETED)
        await asyncio.gather(*stops.values())

    async def _terminate(self, name: str, timeout_s: float) -> None:
        # The second signal skips the handoff, and still closes the logs.
        await self._signal_until_exit(name, [timeout_s, _STOP_ALL_S])

    async def _signal_until_exit(self, name: str, waits_s: Sequence[float]) -> None:
        """Send SIGTERM before each wait, and SIGKILL after the last. Record how the process really ended."""
        self._expected_exits[name] = None
        for wait_s in waits_s:
            await self._launcher.signal(name, signal.SIGTERM)
            with suppress(TimeoutError):
                async with asyncio.timeout(wait_s):
                    await self._launcher.ended(name)
                break
        if self.is_running(name):
            grace_s = sum(waits_s)
            self._trace.emit(LAB, GracePeriodExpired(name, round(grace_s * US_PER_SECOND)))
            self.failed_stops.append(f"{name} did not shut down within {grace_s:g} s, so it was killed.")
            await self.kill(name)
            return
        end = await self._launcher.ended(name)
        if end.cause or end.status not in _STOP_STATUSES:
            self.failed_stops.append(f"{name} crashed while it was shutting down: {end.description}.")
            self.record_crash(end)
        else:
            self._record_exit(name, "stopped")

    def _record_exit(self, name: str, state: str, reason: str = "") -> None:
        self.paused.pop(name, None)
        self.last_exits[name] = NodeFaulted(name, state, reason)
        self._trace.emit(LAB, self.last_exits[name])
