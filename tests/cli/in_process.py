"""Runs a command in the test's process, because a new interpreter spends about a second on its imports."""

from __future__ import annotations

import gc
import io
import signal
import sys
from contextlib import chdir, redirect_stderr, redirect_stdout
from pathlib import Path
from subprocess import CompletedProcess
from unittest.mock import patch

from fencepost.cli import _run

_SUPERVISOR_CALLS = ("break", "down", "faults", "heal", "logs", "ps", "sample", "topic")
_TOOLS = ("configs", "consumer-groups", "get-offsets", "topics")
CLUSTER_CALLS = (*_SUPERVISOR_CALLS, *_TOOLS)
"""The commands that only call a running cluster, and so need no process of their own."""


def run_in_process(*arguments: object, directory: Path = Path(), typed: str = "") -> CompletedProcess[str]:
    """A command that supervises a cluster or starts a pool of simulations needs a process of its own instead."""
    words = list(map(str, arguments))
    stdin, out, err = (
        io.TextIOWrapper(io.BytesIO(data), encoding="utf-8", write_through=True) for data in (typed.encode(), b"", b"")
    )
    on_sigterm, on_unraisable, thresholds = signal.getsignal(signal.SIGTERM), sys.unraisablehook, gc.get_threshold()
    try:
        with chdir(directory), patch.object(sys, "stdin", stdin), redirect_stdout(out), redirect_stderr(err):
            code = _run(words)
    finally:  # a command replaces these for good
        signal.signal(signal.SIGTERM, on_sigterm)
        sys.unraisablehook = on_unraisable
        gc.set_threshold(*thresholds)
    return CompletedProcess(words, code, out.buffer.getvalue().decode(), err.buffer.getvalue().decode())
