"""Runs the commands and the Python client of docs/cluster.md, on free ports."""

import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from tests.doubles.manual import DOCS, assert_shows, blocks, session

pytestmark = [pytest.mark.live, pytest.mark.thorough]

VARYING = r"(?: ?…)?(?: ?\d+(?:\.\d+)*│?)+"
"""Figures, and whole rows of offsets."""

_READ_ONLY = ("fencepost top", "fencepost topic describe")
_TIMEOUT_S = 60.0


@pytest.fixture
def start(tmp_path):
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "FENCEPOST_HOME": str(tmp_path / ".fencepost"), "PATH": path, "COLUMNS": "80"}
    environment.pop("BOOTSTRAP_SERVERS", None)
    options = {"cwd": tmp_path, "env": environment, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}

    def start(command):
        command = command.replace("~", str(tmp_path)).replace("fencepost up", "fencepost up --port 0")
        return subprocess.Popen(command, shell=True, text=True, start_new_session=True, **options)

    yield start
    start("fencepost down --purge").communicate()


def output_of(process, *, is_interrupted=False):
    first = process.stdout.readline() if is_interrupted else ""
    if is_interrupted:
        os.killpg(process.pid, signal.SIGINT)
    output = first + process.communicate(timeout=_TIMEOUT_S)[0]
    assert is_interrupted or process.returncode == 0, output
    return output


def assert_comes_to_show(start, command, shown):
    """The guide shows a view once the cluster has reacted to the previous command."""
    deadline_s = time.monotonic() + _TIMEOUT_S
    while True:
        try:
            return assert_shows(shown, output_of(start(command)), VARYING)
        except AssertionError:
            if time.monotonic() > deadline_s:
                raise


def assert_saved_without_loss(shown, output):
    """The guide's table shows a loss that the reader causes in `top`. This test's experiment has its own outcome.

    Further columns depend on which clients were active at the fault. `?` means that the trace was incomplete.
    """
    first, *_, last = shown.splitlines()
    assert_shows(f"{first} ... lost ... longest wait ... {last}", output, VARYING)
    assert re.search(r"^this cluster +[0?] .*\nthe simulation +0 ", output, re.MULTILINE), output


def test_guide_prints_what_it_shows(start, tmp_path):
    for command, shown in session((DOCS / "cluster.md").read_text()):
        if command.startswith(_READ_ONLY):
            assert_comes_to_show(start, command, re.sub(r"localhost:\S+|127\.0\.0\.1:\S+", "...", shown))
        elif "--from-cluster" in command:
            assert_saved_without_loss(shown, output_of(start(command)))
        else:
            assert_shows(shown, output_of(start(command), is_interrupted="console-producer" in command), VARYING)
        if "console-consumer" in command:
            bootstrap = output_of(start("fencepost ps")).partition("BOOTSTRAP_SERVERS=")[2].strip()
            (tmp_path / "client.py").write_text(
                re.sub(r'localhost:[^"]+', bootstrap, blocks("cluster.md", "python")[0])
            )
            assert re.fullmatch(r"offset \d+\n", output_of(start("python client.py")))
