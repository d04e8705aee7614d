"""Applies `blackhole` with `idle` to one client connection, in the live and in the simulated network."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import Context
from typing import NamedTuple

from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.faults import ConnectionSilenced, SilentConnectionUsed
from fencepost.base.units import US_PER_SECOND
from fencepost.runtime.links import LinkRule


class WatchedConnection(NamedTuple):
    """What a timer needs of its connection. `silence` drops all its later traffic, as the fault of a rule."""

    client: str
    broker: str
    is_open: Callable[[], bool]
    silence: Callable[[LinkRule], None]
    emit: Callable[[TraceEvent], None]


class IdleTimer:
    """Silences a connection that carries no data in either direction for a rule's `idle_us`, counted from now."""

    def __init__(
        self,
        rule: LinkRule,
        connection: WatchedConnection,
        loop: asyncio.AbstractEventLoop,
        context: Context | None = None,
    ) -> None:
        self._rule, self._connection, self._loop, self._context = rule, connection, loop, context
        self._last_data_s = loop.time()
        self._awaits_first_use = False
        self._check = self._schedule_check()

    def on_data(self, *, is_request: bool) -> None:
        """Restart the timer, or trace the first data that the silent connection drops."""
        self._last_data_s = self._loop.time()
        if self._awaits_first_use:
            self._awaits_first_use = False
            rule, connection = self._rule, self._connection
            connection.emit(SilentConnectionUsed(rule.fault, connection.client, connection.broker, is_request))

    def cancel(self) -> None:
        """Stop the timer, because its fault has ended."""
        self._check.cancel()

    def _schedule_check(self) -> asyncio.TimerHandle:
        due_s = self._last_data_s + self._rule.idle_us / US_PER_SECOND
        return self._loop.call_at(due_s, self._silence_if_idle, self._last_data_s, context=self._context)

    def _silence_if_idle(self, idle_since_s: float) -> None:
        connection = self._connection
        if not connection.is_open():
            return
        if self._last_data_s > idle_since_s:
            self._check = self._schedule_check()
            return
        self._awaits_first_use = True
        connection.silence(self._rule)
        connection.emit(ConnectionSilenced(self._rule.fault, connection.client, connection.broker))
