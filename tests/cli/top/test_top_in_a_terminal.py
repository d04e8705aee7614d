"""`fencepost top` on real clusters: its keys in a pseudo-terminal, and one frame without a terminal."""

from __future__ import annotations

import fcntl
import os
import pty
import select
import signal
import struct
import subprocess
import termios
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.cli.command_line import COMMAND, QuickShell, Shell
from tests.doubles.waiting import eventually

pytestmark = [pytest.mark.live, pytest.mark.thorough]

UP, DOWN = "\x1b[A", "\x1b[B"
_TIMEOUT_S = 60.0


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    shell = QuickShell(tmp_path_factory.mktemp("fencepost"))
    shell.run_json(
        "up", "-d", "-c", "1", "--port", "0", "--security", "both", "--config=group.initial.rebalance.delay.ms=0"
    )
    yield shell
    assert shell.run("down", "--purge").returncode == 0


class Terminal:
    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor

    def type(self, keys: str) -> None:
        os.write(self._descriptor, keys.encode())

    def wait_for(self, *texts: str) -> None:
        """Read until each text has been drawn."""
        output, deadline_s = b"", time.monotonic() + _TIMEOUT_S
        while not all(text.encode() in output for text in texts):
            is_readable = select.select([self._descriptor], [], [], max(0, deadline_s - time.monotonic()))[0]
            assert is_readable, output[-4000:].decode(errors="replace")
            output += os.read(self._descriptor, 1 << 16)


def test_keys_show_why_writes_are_rejected_on_a_secured_cluster(shell: Shell) -> None:
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
    modes, terminal = termios.tcgetattr(theirs), Terminal(ours)
    environment = {**shell.environment, "TERM": "xterm", "NO_COLOR": "1", "COLUMNS": "80", "LINES": "24"}
    top = subprocess.Popen([*COMMAND, "top"], env=environment, stdin=theirs, stdout=theirs, stderr=theirs)
    try:
        terminal.wait_for("The cluster has no topics.")
        terminal.type("c")
        terminal.wait_for("$ fencepost sample start", '"order_id"', "acks=all", "lag ")
        terminal.type("s")  # b1 is selected, because there was no partition at the start
        terminal.wait_for("$ fencepost break stop b1", "2 in sync")
        others = [replica["node"] for replica in shell.partition("orders")["replicas"]]
        terminal.type((UP if others[-1] == "b1" else DOWN) + "s")
        terminal.wait_for("orders-0 rejects acks=all writes", "2 faults active")
        terminal.type("a")
        terminal.wait_for("$ fencepost sample set --acks 1", "acks=1")
        terminal.type("h")
        terminal.wait_for("$ fencepost heal", "3 in sync", "no fault active")
        terminal.type("q")
        terminal.wait_for("\x1b[?1049l")  # it leaves the alternate screen
        assert top.wait(_TIMEOUT_S) == 0
        assert termios.tcgetattr(theirs) == modes
    finally:
        top.kill()
        top.wait()
        os.close(ours)
        os.close(theirs)


@pytest.mark.extended
def test_one_frame_says_what_it_cannot_see(tmp_path: Path) -> None:
    shell = Shell(tmp_path)
    shell.run_json("up", "-d", "-c", "1", "--port", "0", "--profile", "fast", "--topic", "orders:1:3")
    try:
        # A fault would start the trace, and so make the log known.
        os.kill(next(node["pid"] for node in shell.run_json("ps")["nodes"] if node["name"] == "b2"), signal.SIGKILL)
        eventually(lambda: len(shell.partition("orders")["isr"]) == 2)
        shell.run_json("break", "kill", "c1")
        frame = shell.run("top")
        misspelled = shell.run("top", "--topic", "ordrs")
    finally:
        shell.run("down", "--purge")
    assert frame.returncode == 0, frame.stderr
    assert "No controller is active" in frame.stdout and "f1: kill c1" in frame.stdout
    assert "b2  killed    has not reported its log" in frame.stdout and "\x1b" not in frame.stdout
    assert misspelled.returncode == 2 and "Did you mean orders?" in misspelled.stderr
