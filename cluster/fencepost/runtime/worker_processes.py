"""How many worker processes a command can use, and how they end with it."""

from __future__ import annotations

import os
import signal
import sys
from multiprocessing import active_children
from types import FrameType


def usable_cores() -> int:
    """Return the number of cores that this process may run on."""
    if sys.platform == "emscripten":
        return 1
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def handle_sigterm() -> None:
    """Handle SIGTERM by terminating the workers and then acting as on Ctrl-C, so that the run is cleaned up."""

    def end(_: int, frame: FrameType | None) -> None:
        end_workers()
        as_ctrl_c = signal.getsignal(signal.SIGINT)  # an event loop installs its own handler
        (as_ctrl_c if callable(as_ctrl_c) else signal.default_int_handler)(signal.SIGINT, frame)

    # A shell's background job starts with SIGINT ignored. asyncio then installs no handler, and could not clean up.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, end)


def end_workers() -> None:
    """Terminate every worker of this process."""
    for worker in active_children():
        worker.terminate()
