"""Supervise the processes of an external program as an orchestrator would: signal them, and restart them on exit."""

from __future__ import annotations

import asyncio
import json
import os
import re
import signal
import subprocess
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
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
from fencepost.server.node.waiting.shared_future import result_of
from fencepost.service.processes.masking import NO_MASK, Mask

_POLL_S = 0.05
_BACKOFF_S = (0.5, 1.0, 2.0, 4.0)
_DOCKER_S = 60.0
_TAIL_BYTES = 16_384
_PART_LINES_MIN = 5
_QUOTED_LINES, _ERROR_SEARCH_LINES = 3, 40
_ERROR = re.compile(r"(Error|Exception)\b|^panic: |panicked at|\b(FATAL|ERROR)\b|^fatal\b")
_GUARD = 'read _; kill -s KILL -- "-$0"'
"""Kills a process group when standard input closes, which happens even if Fencepost itself gets SIGKILL."""


@dataclass(frozen=True, slots=True)
class Container:
    """`stop` is a command that runs the container's hooks and sends its stop signal."""

    id: str
    stop: Sequence[str]


@dataclass(frozen=True, slots=True)
class Launch:
    """A command with its placeholders filled in. `part` is its name in a chain; it may attach to a `container`.

    `grace_s` replaces the instance's grace period. `wait_for_dependencies` delays each start of the instance.
    """

    command: Sequence[str]
    environment: Mapping[str, str]
    cwd: str | None = None
    part: str = ""
    container: Container | None = None
    grace_s: float | None = None
    wait_for_dependencies: Callable[[], Awaitable[None]] | None = None
    mask: Mask = NO_MASK


class ProcessTree:
    """A command in a process group of its own, with its descendants. Raises LabError if it cannot be executed."""

    def __init__(self, launch: Launch, stdout: IO[bytes], stderr: IO[bytes], stdin: IO[bytes] | None = None) -> None:
        try:
            self._root = subprocess.Popen(
                launch.command,
                env=launch.environment,
                cwd=launch.cwd,
                stdin=stdin or subprocess.PIPE,  # held open, because some services exit at the end of their input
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

    @property
    def status(self) -> int | None:
        """The command's exit status, or None while it runs."""
        return self._root.poll()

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
        if number == signal.SIGSTOP:  # stop the group first: finding the descendants would take too long
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(self._root.pid, number)
        for process in self.processes():
            with suppress(psutil.Error, ProcessLookupError):
                if os.getpgid(process.pid) != self._root.pid:
                    process.send_signal(number)
        with suppress(ProcessLookupError, PermissionError):  # macOS reports EPERM for a group of zombies
            os.killpg(self._root.pid, number)

    def terminate(self) -> None:
        """Request a graceful exit, also from a paused process."""
        self.send(signal.SIGTERM)
        self.send(signal.SIGCONT)

    async def wait(self, timeout_s: float | None = None, *, for_all: bool = False) -> bool:
        """Wait for the command to exit, or for its descendants too. Return False if the timeout came first."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while self._root.poll() is None or (for_all and self.processes()):  # noqa: ASYNC110
                    await asyncio.sleep(_POLL_S)
                return True
        return False

    async def signals_sent(self) -> None:
        """Wait until the earlier signals have been sent. Only a container's take time. Raises LabError."""

    def close(self) -> int:
        """Kill whatever is left, and return the command's exit status."""
        self.send(signal.SIGKILL)
        self._guard.kill()
        self._guard.communicate()
        self._root.communicate()
        return self._root.returncode


class ContainerTree(ProcessTree):
    """A command that is attached to a container and exits with it. Signals go to the container.

    A thread sends them in order, because Docker can take seconds, and the event loop also runs proxies and clients.
    """

    def __init__(self, launch: Launch, stdout: IO[bytes], stderr: IO[bytes]) -> None:
        super().__init__(launch, stdout, stderr)
        assert launch.container is not None
        self._container = launch.container
        self._stop = Launch(launch.container.stop, launch.environment, launch.cwd)
        self._stopping: ProcessTree | None = None
        self._is_paused = False
        self._sender = ThreadPoolExecutor(1)
        self._signals: list[Future[None]] = []

    def terminate(self) -> None:
        """Stop the container as Compose does, with the signal that its service or image names."""
        self.send(signal.SIGCONT)
        self._signals.append(self._sender.submit(self._begin_stop))

    def _begin_stop(self) -> None:
        # Stopping a container that is still starting would succeed and do nothing.
        self._docker("inspect", "--format", "{{json .State}}", until=lambda out: json.loads(out)["Status"] == "running")
        if self.status is None:
            with open(os.devnull, "wb") as nothing:
                self._stopping = ProcessTree(self._stop, nothing, nothing)

    def send(self, number: int) -> None:
        """Signal the container's first process as Docker does. SIGSTOP freezes all of its processes."""
        if number in (signal.SIGSTOP, signal.SIGCONT):
            if self._is_paused != (number == signal.SIGSTOP):
                self._is_paused = not self._is_paused
                self._signals.append(self._sender.submit(self._docker, "pause" if self._is_paused else "unpause"))
        elif self.status is None:
            self._signals.append(self._sender.submit(self._docker, "kill", "--signal", signal.Signals(number).name))

    async def signals_sent(self) -> None:
        """Wait until Docker has accepted the earlier signals. Raises LabError."""
        signals, self._signals = self._signals, []
        await result_of(asyncio.gather(*map(asyncio.wrap_future, signals)))

    async def kill(self) -> None:
        """Kill the container, and wait for its exit, so that `close` does not have to. Raises LabError."""
        self.send(signal.SIGKILL)
        await self.signals_sent()
        await self.wait(_DOCKER_S)

    def close(self) -> int:
        """Kill the container, and return its exit status."""
        self.send(signal.SIGKILL)
        try:
            self._root.wait(_DOCKER_S)
        except subprocess.TimeoutExpired:
            self._root.kill()
        if self._stopping is not None:
            self._stopping.close()
        return super().close()

    def _docker(self, *arguments: str, until: Callable[[str], bool] = lambda _: True) -> None:
        """Repeat a command until it succeeds or the container has exited, because it may still be starting."""
        deadline_s = time.monotonic() + _DOCKER_S
        while self.status is None:
            command = ["docker", *arguments, self._container.id]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            if not done.returncode and until(done.stdout):
                return
            if time.monotonic() > deadline_s:
                raise LabError(f"docker {arguments[0]} failed: {shown(done.stderr, 300)}", "Check the Docker engine.")
            time.sleep(_POLL_S)


class Instance:
    """One instance of a program: a process or container, or a chain of them that faults affect together.

    Faults may change its state before `launch`, for example to keep it down.
    """

    def __init__(
        self, name: str, log: Path, grace_s: float, emit: Callable[[TraceEvent], None], mask: Mask = NO_MASK
    ) -> None:
        self.name = name
        self.mask = mask
        self.logs = {"": log}
        """The output of each part of a chain, or of the only process."""
        self.state: ClientState = "running"
        self._log = log
        self._grace_s = grace_s
        self._emit = emit
        self._launches: Sequence[Launch] = ()
        self._log_starts: dict[str, int] = {}
        """Where the output of each part's current process begins in its log."""
        self._trees: dict[str, ProcessTree] = {}
        self._expired_graces_s: dict[str, float] = {}
        """The grace period of each part that has outlasted it, until that part is killed."""
        self._supervisors: list[asyncio.Task[None]] = []
        self._turn = asyncio.Lock()

    @property
    def is_launched(self) -> bool:
        """Whether `launch` was called. Until then, its log may be that of an earlier test."""
        return bool(self._launches)

    def launch(self, *launches: Launch) -> None:
        """Start for the first time. Raises LabError."""
        self._launches = launches
        self.logs = {
            launch.part: self._log.with_suffix(f".{launch.part}.log") if launch.part else self._log
            for launch in launches
        }
        for log in self.logs.values():
            log.write_bytes(b"")
        if self.state != "down":
            self._supervise()

    async def start(self) -> None:
        """Start the instance if it is down."""
        async with self._turn:
            if self.state == "down":
                await self._kill_trees()  # a container's kill may still be in progress
                self.state = "running"
                self._supervise()

    async def stop(self) -> None:
        """Send SIGTERM, and SIGKILL after the grace period."""
        async with self._turn:
            self._cancel_restarts()
            try:
                for tree in self._trees.values():
                    tree.terminate()
                await self._signals_sent()
                await asyncio.gather(*(self._wait_for_exit(launch) for launch in self._launches))
            finally:
                await self.kill()

    async def kill(self) -> None:
        """Send SIGKILL."""
        self._cancel_restarts()
        await self._kill_trees()

    async def pause(self) -> None:
        """Freeze the instance."""
        await self._change("running", "paused", signal.SIGSTOP)

    async def resume(self) -> None:
        """Continue after a pause."""
        await self._change("paused", "running", signal.SIGCONT)

    def replace(self) -> None:
        """Kill a running instance and start it again, as a failed liveness probe would."""
        if self.state == "running":
            self._cancel_restarts()
            self.state = "running"
            self._supervisors.append(asyncio.create_task(self._replace()))

    async def _replace(self) -> None:
        await self._kill_trees()
        self._supervise()

    def close(self) -> None:
        """Kill the instance and keep it down."""
        self._cancel_restarts()
        for part in list(self._trees):
            self._reap(part, requested=True)

    def processes(self) -> list[psutil.Process]:
        """Return the instance's live processes. Raises LabError if a restart was impossible."""
        for supervisor in self._supervisors:
            if supervisor.done():
                supervisor.result()
        return [process for tree in self._trees.values() for process in tree.processes()]

    def parts(self) -> dict[str, list[psutil.Process]]:
        """Return the live processes of each part of a chain."""
        return {part: tree.processes() for part, tree in self._trees.items()}

    def log_tail(self, count: int = 15) -> list[str]:
        """Return the last lines of the instance's output, safe for a terminal."""
        share = max(count // len(self.logs), _PART_LINES_MIN) if len(self.logs) > 1 else count
        return [_labelled(part, line) for part, log in self.logs.items() for line in _tail(log, self.mask)[-share:]]

    async def _wait_for_exit(self, launch: Launch) -> None:
        if tree := self._trees.get(launch.part):
            grace_s = self._grace_s if launch.grace_s is None else launch.grace_s
            has_exited = await tree.wait(grace_s, for_all=True)  # a wrapper script exits before its child
            if not has_exited:
                self._expired_graces_s[launch.part] = grace_s
            if isinstance(tree, ContainerTree):  # others may have longer grace periods
                await tree.kill()
                if self._trees.get(launch.part) is tree:
                    self._reap(launch.part, requested=True)

    async def _change(self, before: ClientState, after: ClientState, number: int) -> None:
        if self.state == before:
            self.state = after
            for tree in self._trees.values():
                tree.send(number)
            await self._signals_sent()

    async def _signals_sent(self) -> None:
        for tree in list(self._trees.values()):
            await tree.signals_sent()

    async def _kill_trees(self) -> None:
        trees = dict(self._trees)
        if containers := [tree for tree in trees.values() if isinstance(tree, ContainerTree)]:
            await asyncio.gather(*(container.kill() for container in containers))
        for part, tree in trees.items():
            if self._trees.get(part) is tree:  # another fault may have ended it meanwhile
                self._reap(part, requested=True)

    def _supervise(self) -> None:
        for launch in self._launches:
            if launch.wait_for_dependencies is None:
                self._spawn(launch)
            self._supervisors.append(asyncio.create_task(self._restart_on_exit(launch)))

    def _cancel_restarts(self) -> None:
        self.state = "down"
        while self._supervisors:
            self._supervisors.pop().cancel()

    def _spawn(self, launch: Launch) -> None:
        with self.logs[launch.part].open("ab") as log:
            self._log_starts[launch.part] = log.tell()
            tree = self._trees[launch.part] = (ContainerTree if launch.container else ProcessTree)(launch, log, log)
        self._emit(ProgramStarted(self.name))
        if self.state == "paused":
            tree.send(signal.SIGSTOP)

    async def _restart_on_exit(self, launch: Launch) -> None:
        if launch.wait_for_dependencies is not None:
            await launch.wait_for_dependencies()
            self._spawn(launch)
        backoffs = iter(_BACKOFF_S)
        while True:
            await self._trees[launch.part].wait()
            self._reap(launch.part, requested=False)
            await asyncio.sleep(next(backoffs, _BACKOFF_S[-1]))
            self._spawn(launch)

    def _reap(self, part: str, *, requested: bool) -> None:
        status = self._trees.pop(part).close()
        last_words = exit_quotation(_tail(self.logs[part], self.mask, self._log_starts[part]))
        expired_grace_s = self._expired_graces_s.pop(part, None)
        self._emit(ProgramExited(self.name, status, requested, _labelled(part, last_words), expired_grace_s))


def exit_quotation(lines: Sequence[str]) -> str:
    """Return what a process wrote before it ended: its error if that is the last line, and otherwise several lines.

    A runtime may print stack frames and its version after the error, so the latest line that names one comes first.
    """
    # Indented lines are stack frames, which are less informative than the error message.
    messages = [line for line in lines if not line.startswith(" ")][-_ERROR_SEARCH_LINES:]
    errors = [line for line in messages if _ERROR.search(line)]
    if errors and errors[-1] == messages[-1]:
        return errors[-1]
    last = messages[-_QUOTED_LINES:]
    return " | ".join([*errors[-1:], "...", *last] if errors and errors[-1] not in last else last)


def _tail(path: Path, mask: Mask, start: int = 0) -> list[str]:
    if not path.exists():
        return []
    with path.open("rb") as log:
        size = log.seek(0, os.SEEK_END)
        log.seek(max(start if start <= size else 0, size - _TAIL_BYTES))  # the log may have been trimmed
        lines = mask.in_bytes(log.read()).decode(errors="replace").expandtabs(4).splitlines()
    return [shown(line, 300) for line in lines if line.strip()]


def _labelled(part: str, line: str) -> str:
    return f"{part}: {line}" if part else line
