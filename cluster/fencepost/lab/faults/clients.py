"""Clients as fault targets: the interface that the injector drives, and its implementation for coroutines."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from typing import Any, Literal, Protocol

from fencepost.base.fault_catalogue import GRACE_PERIOD_US
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.targets.interface import ClientHandle, Target

ClientState = Literal["running", "paused", "down"]


class ClientControl(Protocol):
    """A client's process. The injector calls each method only in a state where it has an effect."""

    @property
    def client_ids(self) -> Sequence[str]:
        """The Kafka client IDs that the client uses. ANY_CLIENT stands for every ID that no other client claims."""

    @property
    def state(self) -> ClientState:
        """The state of the client's process."""

    async def start(self) -> None:
        """Restart the client."""

    async def stop(self) -> Literal["killed"] | None:
        """Shut the client down as SIGTERM does, and wait until it has exited. Return "killed" if that took SIGKILL."""

    async def kill(self) -> None:
        """Kill the client without cleanup, as SIGKILL does, even if it is paused."""

    async def pause(self) -> None:
        """Pause the client, as SIGSTOP does. Its connections stay open."""

    async def resume(self) -> None:
        """Resume the client after a pause."""


class CoroutineClient:
    """A client that is a coroutine, on any backend. Each start calls `main` again.

    `request_stop` signals `main` to return. Without it, a graceful stop cancels `main`.
    """

    def __init__(
        self,
        target: Target,
        name: str,
        main: Callable[[], Coroutine[Any, Any, None]],
        request_stop: Callable[[], None] | None = None,
    ) -> None:
        self.name = name
        self.client_ids: Sequence[str] = (name,)
        self.grace_us = GRACE_PERIOD_US
        self._target = target
        self._main = main
        self._request_stop = request_stop
        self._runs: list[ClientHandle] = []
        self._is_paused = False
        self._restart: asyncio.Event | None = None  # exists while a fault keeps the client down

    @property
    def state(self) -> ClientState:
        """The state of the client's process."""
        if not self._runs or self._runs[-1].done:
            return "down"
        return "paused" if self._is_paused else "running"

    def launch(self) -> None:
        """Run `main`."""
        self._is_paused = False
        self._runs.append(self._target.spawn_client(self.name, self._main))
        self.release_waiters()

    @property
    def is_stopping(self) -> bool:
        """Whether a fault is taking the client down."""
        return self._restart is not None

    def relaunch(self) -> None:
        """Replace the process at once, as a supervisor does after a crash."""
        self._runs[-1].kill()
        self.launch()

    async def wait(self) -> None:
        """Wait until `main` ends by itself, across restarts. Raises what any run of it raised."""
        for run in self._runs:  # the list grows with each restart
            await run.wait()
            if self._restart is not None and run is self._runs[-1]:
                await self._restart.wait()

    def release_waiters(self) -> None:
        """Make `wait` stop waiting for a restart."""
        if self._restart is not None:
            self._restart.set()
            self._restart = None

    async def cancel(self) -> None:
        """Cancel `main` permanently. Raises what any run of it raised."""
        if self.state == "paused":
            await self.resume()
        self.release_waiters()
        for run in reversed(self._runs):
            await run.stop()

    async def start(self) -> None:
        """Run `main` again."""
        self.launch()

    async def stop(self, grace_us: int | None = None) -> Literal["killed"] | None:
        """Shut the client down gracefully. It is killed after `grace_us`, or else after its own grace period."""
        self._restart = asyncio.Event()
        run = self._runs[-1]
        (self._request_stop or run.interrupt)()
        with suppress(TimeoutError):
            async with asyncio.timeout((self.grace_us if grace_us is None else grace_us) / US_PER_SECOND):
                await run.wait()
        if run.done:
            return None
        run.kill()
        return "killed"

    async def kill(self) -> None:
        """Kill the client without running its `finally` blocks, and reset its connections."""
        self._restart = asyncio.Event()
        self._runs[-1].kill()

    async def pause(self) -> None:
        """Pause all of the client's tasks."""
        self._is_paused = True
        self._runs[-1].pause()

    async def resume(self) -> None:
        """Resume the client's tasks."""
        self._is_paused = False
        self._runs[-1].resume()
