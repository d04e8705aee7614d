"""Supervise the processes of an external program as an orchestrator would: signal them, and restart them on exit."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO

import psutil

from fencepost.base.plain_text import shown
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.lab.errors import LabError
from fencepost.lab.faults.clients import ClientState

_POLL_S = 0.05
_BACKOFF_S = (0.5, 1.0, 2.0, 4.0)
_TAIL_BYTES = 16_384
_GUARD = 'read _; kill -s KILL -- "-$0"'
"""Kills a process group when standard input closes, which happens even if Fencepost itself gets SIGKILL."""


@dataclass(frozen=True, slots=True)
class Launch:
    """A command with its placeholders filled in."""

    command: Sequence[str]
    environment: Mapping[str, str]
    cwd: str | None = None


class ProcessTree:
    """A command in a process group of its own, with its descendants. Raises LabError if it cannot be executed."""

    def __init__(self, launch: Launch, stdout: IO[bytes], stderr: IO[bytes]) -> None:
        try:
            self._root = subprocess.Popen(
                launch.command,
                env=launch.environment,
                cwd=launch.cwd,
                stdin=subprocess.PIPE,  # held open, because some services exit at the end of their input
                stdout=stdout,
                stderr=stderr,
                start_new_session=True,
            )
        except (OSError, ValueError) as error:
            remedy = "Check its path, and pass each argument separately: commands are not run by a shell."
            raise LabError(f"Cannot execute {launch.command[0]!r}: {error}.", remedy) from None
        self._guard = subprocess.Popen(
            ["/bin/sh", "-c", _GUARD, str(self._root.pid)],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        self._known = [psutil.Process(self._root.pid)]

    def processes(self) -> list[psutil.Process]:
        """Return the live processes. A descendant stays known after its parent has exited."""
        alive: dict[psutil.Process, None] = {}
        for process in self._known:
            with suppress(psutil.NoSuchProcess):
                if process not in alive and process.is_running() and process.status() != psutil.STATUS_ZOMBIE:
                    alive |= dict.fromkeys([process, *process.children(recursive=True)])
        self._known = list(alive)
        return self._known

    def send(self, number: int) -> None:
        """Signal each process once, including descendants that left the group."""
        for process in self.processes():
            with suppress(psutil.Error, ProcessLookupError):
                if os.getpgid(process.pid) != self._root.pid:
                    process.send_signal(number)
        with suppress(ProcessLookupError, PermissionError):  # macOS reports EPERM for a group of zombies
            os.killpg(self._root.pid, number)

    async def wait(self, timeout_s: float | None = None, *, for_all: bool = False) -> None:
        """Wait for the command to exit, or for its descendants too, or until the timeout."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while self._root.poll() is None or (for_all and self.processes()):  # noqa: ASYNC110
                    await asyncio.sleep(_POLL_S)

    def close(self) -> int:
        """Kill whatever is left, and return the command's exit status."""
        self.send(signal.SIGKILL)
        self._guard.kill()
        self._guard.communicate()
        self._root.communicate()
        return self._root.returncode


class Instance:
    """One instance of a program. Faults may change its state before `launch`, for example to keep it down."""

    def __init__(self, name: str, log: Path, grace_s: float, emit: Callable[[TraceEvent], None]) -> None:
        self.name = name
        self.log = log
        self.state: ClientState = "running"
        self._grace_s = grace_s
        self._emit = emit
        self._launch: Launch | None = None
        self._tree: ProcessTree | None = None
        self._supervisor: asyncio.Task[None] | None = None
        self._turn = asyncio.Lock()

    def launch(self, launch: Launch) -> None:
        """Start for the first time. Raises LabError."""
        self._launch = launch
        self.log.write_bytes(b"")
        if self.state != "down":
            self._supervise()

    async def start(self) -> None:
        """Start the instance if it is down."""
        async with self._turn:
            if self.state == "down":
                self.state = "running"
                if self._launch is not None:
                    self._supervise()

    async def stop(self) -> None:
        """Send SIGTERM, and SIGKILL after the grace period."""
        async with self._turn:
            self._cancel_restarts()
            try:
                if self._tree is not None:
                    self._tree.send(signal.SIGTERM)
                    self._tree.send(signal.SIGCONT)
                    await self._tree.wait(self._grace_s, for_all=True)  # a wrapper script exits before its child
            finally:
                self.close()

    async def kill(self) -> None:
        """Send SIGKILL."""
        self.close()

    async def pause(self) -> None:
        """Freeze the instance."""
        self._change("running", "paused", signal.SIGSTOP)

    async def resume(self) -> None:
        """Continue after a pause."""
        self._change("paused", "running", signal.SIGCONT)

    def replace(self) -> None:
        """Kill a running instance and start it again, as a failed liveness probe would."""
        if self.state == "running":
            self.close()
            self.state = "running"
            self._supervise()

    def close(self) -> None:
        """Kill the instance and keep it down."""
        self._cancel_restarts()
        self._reap(requested=True)

    def processes(self) -> list[psutil.Process]:
        """Return its live processes. Raises LabError if a restart was impossible."""
        if self._supervisor is not None and self._supervisor.done():
            self._supervisor.result()
        return [] if self._tree is None else self._tree.processes()

    def log_tail(self, count: int = 15) -> list[str]:
        """Return the last lines of its output, safe for a terminal."""
        with self.log.open("rb") as log:
            log.seek(max(0, log.seek(0, os.SEEK_END) - _TAIL_BYTES))
            lines = log.read().decode(errors="replace").expandtabs(4).splitlines()
        return [shown(line, 300) for line in lines if line.strip()][-count:]

    def _change(self, before: ClientState, after: ClientState, number: int) -> None:
        if self.state == before:
            self.state = after
            if self._tree is not None:
                self._tree.send(number)

    def _supervise(self) -> None:
        self._supervisor = asyncio.create_task(self._restart_on_exit(self._spawn()))

    def _cancel_restarts(self) -> None:
        self.state = "down"
        if self._supervisor is not None:
            self._supervisor.cancel()
            self._supervisor = None

    def _spawn(self) -> ProcessTree:
        assert self._launch is not None
        with self.log.open("ab") as log:
            self._tree = ProcessTree(self._launch, log, log)
        self._emit(ProgramStarted(self.name))
        if self.state == "paused":
            self._tree.send(signal.SIGSTOP)
        return self._tree

    async def _restart_on_exit(self, tree: ProcessTree) -> None:
        backoffs = iter(_BACKOFF_S)
        while True:
            await tree.wait()
            self._reap(requested=False)
            await asyncio.sleep(next(backoffs, _BACKOFF_S[-1]))
            tree = self._spawn()

    def _reap(self, *, requested: bool) -> None:
        if self._tree is not None:
            status, self._tree = self._tree.close(), None
            # Skip indented lines: they are stack frames, which are less informative than the error message.
            last = next((line for line in reversed(self.log_tail(100)) if not line.startswith(" ")), "")
            self._emit(ProgramExited(self.name, status, requested, last))
