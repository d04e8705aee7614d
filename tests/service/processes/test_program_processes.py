"""A program is restarted after a crash, and none of its processes outlives the run."""

import asyncio
import os
import signal
import subprocess
import sys

import pytest

from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.service.processes.process import Instance, Launch, exit_quotation

pytestmark = pytest.mark.live

CHILD = """
import os, signal, sys, time
{setup}
held = open(sys.argv[1], "w")
while True: time.sleep(0.05)
"""


def test_a_crashed_program_is_restarted(tmp_path):
    async def main():
        events = asyncio.Queue()
        instance = Instance("a-1", tmp_path / "log", 60, events.put_nowait)
        instance.launch(Launch(["sh", "-c", r"printf 'boom\033\n  at frame\n'; exit 3"], os.environ))
        try:
            return [await events.get() for _ in range(3)]
        finally:
            instance.close()

    started = ProgramStarted("a-1")
    assert asyncio.run(main()) == [started, ProgramExited("a-1", 3, False, r"boom\x1b"), started]


@pytest.mark.parametrize(
    ("setup", "grace_s", "log"),
    [
        ("signal.signal(signal.SIGTERM, lambda *_: (time.sleep(0.2), sys.exit('flushed')))", 60, ["flushed"]),
        ("signal.signal(signal.SIGTERM, signal.SIG_IGN); os.setsid()", 0.1, []),
    ],
    ids=["graceful", "detached and stubborn"],
)
def test_stop_reaches_the_child_of_a_wrapper_script(tmp_path, setup, grace_s, log):
    fifo = tmp_path / "fifo"
    os.mkfifo(fifo)
    command = ["sh", "-c", '"$@"; true', "sh", sys.executable, "-c", CHILD.format(setup=setup), str(fifo)]
    events = []
    instance = Instance("a-1", tmp_path / "log", grace_s, events.append)

    async def main():
        instance.launch(Launch(command, os.environ))
        with fifo.open() as held:  # open() returns when the child is ready, and read() when it has exited
            await instance.stop()
            assert held.read() == ""

    asyncio.run(main())
    assert instance.log_tail() == log
    assert events[-1].expired_grace_s == (None if log else grace_s)


def test_a_program_ends_when_fencepost_is_killed():
    script = """
import os, sys
from fencepost.service.processes.process import exit_quotation, Launch, ProcessTree
tree = ProcessTree(Launch(["sh", "-c", "sleep 600 & sleep 600"], os.environ), sys.stdout, sys.stdout)
os.kill(os.getpid(), 9)
"""
    # The output ends only when every process that inherited the pipe is gone.
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, timeout=120, check=False)
    assert done.returncode == -signal.SIGKILL


@pytest.mark.parametrize(
    ("lines", "quotation"),
    [
        (["started", "Traceback (most recent call last):", "  File x", "KeyError: 'id'"], "KeyError: 'id'"),
        (["a.js:3", "TypeError: x is null", "    at f", "Node.js v22"], "a.js:3 | TypeError: x is null | Node.js v22"),
        (
            ["panic: nil map", "goroutine 1:", "main.f()", "main.main()"],
            "panic: nil map | ... | goroutine 1: | main.f() | main.main()",
        ),
        (["a", "b", "c", "d"], "b | c | d"),
        ([], ""),
    ],
)
def test_exit_is_quoted_from_its_error_or_with_its_last_lines(lines, quotation):
    assert exit_quotation(lines) == quotation
