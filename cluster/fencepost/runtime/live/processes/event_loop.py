"""The event loop of a node process: uvloop, with asyncio's guarantees about time and signals.

A replicated record takes about twenty loop iterations, which uvloop runs in C.
"""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable
from math import ceil, floor
from time import monotonic
from typing import Any

import uvloop

_DELAY_S_MAX = 1e9


class NodeLoop(uvloop.Loop):
    """uvloop's own clock counts whole milliseconds, which is too coarse for request latencies and injected delays."""

    time = staticmethod(monotonic)

    def call_later(  # type: ignore[override]  # uvloop's stubs differ from asyncio's
        self, delay: float, callback: Callable[..., object], *args: Any, context: Any = None
    ) -> asyncio.TimerHandle:
        """Round up, so that a timer is not early. For 0 ms, uvloop would return a handle without `when`."""
        now_ms = monotonic() * 1000
        delay_ms = ceil(now_ms + min(delay, _DELAY_S_MAX) * 1000) - floor(now_ms)
        return super().call_later(max(delay_ms, 1) / 1000, callback, *args, context=context)

    def add_signal_handler(self, sig: int, callback: Callable[..., object], *args: Any) -> None:  # type: ignore[override]
        """Call back once for each signal. uvloop calls twice for one that arrives while it handles another."""

        def on_signal(*_: object) -> None:
            if not self.is_closed():
                self.call_soon_threadsafe(callback, *args)

        signal.signal(sig, on_signal)
        signal.siginterrupt(sig, False)
