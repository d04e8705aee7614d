"""Detects a silent connection within seconds, however long the timeouts of its requests are. This is a safeguard.

After a network outage, a connection can be dead, or stuck until TCP's next retransmission, while a new one would work.
A late response alone does not show that: the peer may be busy or paused, or the link slow, and a retry would only
repeat the request. So a connection is silent only if a probe on a new connection overtakes an earlier probe on it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from fencepost.server.node import rpc_types

_PATIENCE_S = 1.0
"""How long each stage waits: for a response, for the probe, and for the probe again once it has been overtaken."""

_NEW_CONNECTION_S = 2.0

Probe = Callable[[rpc_types.Channel, float | None], Awaitable[bool]]
"""Returns whether the peer responds on a channel within a timeout."""


class SilenceWatch:
    """Watches one connection while calls wait on it. If it is silent, calls `on_silence` and cancels those calls."""

    def __init__(
        self,
        channel: rpc_types.Channel,
        open_another: Callable[[], rpc_types.Channel],
        probe: Probe,
        on_silence: Callable[[], None],
    ) -> None:
        self.has_found_silence = False
        self.has_response = False
        """Set this whenever a response arrives."""
        self._channel = channel
        self._open_another = open_another
        self._probe = probe
        self._on_silence = on_silence
        self._calls: dict[Any, None] = {}
        self._task: asyncio.Task[None] | None = None

    def add(self, call: Any) -> None:
        """Watch the connection until `remove` is called for this call."""
        self._calls[call] = None
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._run())

    def remove(self, call: Any) -> None:
        del self._calls[call]

    def close(self) -> None:
        if self._task is not None:
            self._task.cancel()

    async def _run(self) -> None:
        while self._calls:
            self.has_response = False
            await asyncio.sleep(_PATIENCE_S)
            if self._is_waiting() and await self._is_overtaken():
                self.has_found_silence = True
                self._on_silence()
                for call in list(self._calls):
                    call.cancel()
                return

    def _is_waiting(self) -> bool:
        return bool(self._calls) and not self.has_response

    async def _is_overtaken(self) -> bool:
        """Probe the connection, and try new connections for as long as that probe and the calls are unanswered."""
        probe = asyncio.ensure_future(self._probe(self._channel, None))
        another_works = False
        try:
            while True:
                await asyncio.wait([probe], timeout=_PATIENCE_S)
                if probe.done() or not self._is_waiting():
                    return False
                if another_works:
                    return True
                another_works = await self._new_connection_works()
        finally:
            probe.cancel()

    async def _new_connection_works(self) -> bool:
        channel = self._open_another()
        try:
            return await self._probe(channel, _NEW_CONNECTION_S)
        finally:
            await channel.close()
