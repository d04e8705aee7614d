"""A stuck event loop leaves its stack in the log, and a paused process does not."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

pytestmark = [pytest.mark.live, pytest.mark.thorough]

PROGRAM = """
import asyncio, os, re, signal, threading
from fencepost.runtime.live.processes import stack_dumps

stack_dumps._PING_INTERVAL_S, stack_dumps._LOCKED_CPU_S = {ping_s}, {cpu_s}

async def culprit():
    {statement}

with asyncio.Runner() as runner, stack_dumps.watching_loop(runner.get_loop()):
    runner.run(culprit())
"""


@contextmanager
def running(statement: str, *, ping_s: float, cpu_s: float) -> Iterator[subprocess.Popen[str]]:
    program = PROGRAM.format(statement=statement, ping_s=ping_s, cpu_s=cpu_s)
    with subprocess.Popen([sys.executable, "-c", program], stderr=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.mark.parametrize(
    ("statement", "cpu_s"),
    [("while True: pass", 3600), ("threading.Event().wait()", 3600), ("re.match('(a*)*b', 'a' * 99)", 0.2)],
    ids=["spins", "blocks", "holds-the-interpreter-lock"],
)
def test_stuck_loop_logs_its_stack(statement: str, cpu_s: float) -> None:
    # The loop first responds to a ping, so that a slow start does not use up the one report.
    with running(f"await asyncio.sleep(0.1)\n    {statement}", ping_s=0.02, cpu_s=cpu_s) as process:
        assert any("in culprit" in line for line in process.stderr)


def test_paused_process_logs_nothing() -> None:
    with running("os.kill(os.getpid(), signal.SIGSTOP); await asyncio.sleep(0.6)", ping_s=0.5, cpu_s=2) as process:
        os.waitpid(process.pid, os.WUNTRACED)
        time.sleep(3)  # the pause, which is longer than both limits
        process.send_signal(signal.SIGCONT)
        assert process.stderr.read() == ""
        assert process.wait() == 0
