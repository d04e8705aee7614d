"""An interrupted run or exploration exits with code 130, leaves no processes or data, and keeps its progress."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from tests.cli.command_line import read_line

pytestmark = [pytest.mark.live, pytest.mark.thorough]

BROKEN = """
lab: v1
name: broken
duration: 120s
cluster: {controllers: 1, profile: fast, topics: {orders: {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders, rate: 20/s}}
steps:
  - {id: frozen, at: 100ms, pause: b2}
  - {id: dead, at: 100ms, crash-loop: b3, up: 300ms, down: 100ms}
  - {id: full, at: 100ms, disk-full: b1}
"""

COMMAND = (sys.executable, "-c", "from fencepost.cli import main; main()")
PATHS = {**os.environ, "PYTHONPATH": str(Path(__file__).resolve().parents[3] / "cluster")}
SOON_S = 60.0  # generous, because the machine may be busy


@pytest.mark.extended_except("15")
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_run_stops_all_processes_and_exits_130(tmp_path: Path, number: signal.Signals) -> None:
    scenario = tmp_path / "broken.yaml"
    scenario.write_text(BROKEN)
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    run = subprocess.Popen(
        [*COMMAND, "run", str(scenario), "--on", "local", "--no-report"],
        env={**PATHS, "TMPDIR": str(scratch)},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        cwd=tmp_path,
    )
    deadline_s = time.monotonic() + SOON_S
    while not is_active(scratch) and time.monotonic() < deadline_s:
        assert run.poll() is None
        time.sleep(0.05)
    run.send_signal(number)
    _, reported = run.communicate(timeout=SOON_S)
    assert run.returncode == 130, reported
    assert list(scratch.iterdir()) == [], "the data was temporary"
    listed = subprocess.run(["ps", "-eo", "args"], capture_output=True, text=True, check=True).stdout
    assert str(scratch) not in listed


@pytest.mark.extended
def test_interrupted_exploration_resumes_at_next_seed(tmp_path: Path) -> None:
    scenario = tmp_path / "short.yaml"
    scenario.write_text(BROKEN.replace("120s", "4s"))
    explore = [*COMMAND, "explore", str(scenario), "--json", "--jobs", "1"]
    run = subprocess.Popen(
        [*explore, "--seeds", "1000"],
        env=PATHS,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        cwd=tmp_path,
        start_new_session=True,
    )
    assert run.stdout is not None
    reported = [read_line(run.stdout) for _ in range(2)]
    os.killpg(run.pid, signal.SIGINT)  # signal the whole process group, as a terminal does
    more, talk = run.communicate(timeout=SOON_S)
    assert run.returncode == 130, talk
    assert "Traceback" not in talk
    tried = len(reported) + len(more.splitlines())
    again = subprocess.run(
        [*explore, "--seeds", "1", "--continue"],
        env=PATHS,
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
        timeout=SOON_S,
    )
    assert f"continuing with seed {tried + 1}\n" in again.stderr
    assert [json.loads(line)["seed"] for line in again.stdout.splitlines()] == [tried + 1]


def test_a_killed_exploration_leaves_no_worker_behind(tmp_path: Path) -> None:
    scenario = tmp_path / "short.yaml"
    scenario.write_text(BROKEN.replace("120s", "4s"))
    explore = [*COMMAND, "explore", str(scenario), "--json", "--jobs", "2", "--seeds", "1000"]
    with subprocess.Popen(explore, env=PATHS, stdout=subprocess.PIPE, stderr=subprocess.PIPE, cwd=tmp_path) as run:
        assert run.stdout is not None
        run.stdout.readline()
        run.kill()
        run.communicate(timeout=SOON_S)  # returns once every process that inherited the pipes has exited


def is_active(scratch: Path) -> bool:
    """Whether b1 has logged a disk-full error."""
    logs = [log.read_text(errors="replace") for log in scratch.rglob("b1/node.log")]
    return any("no space left" in log.lower() for log in logs)


def test_interrupted_simulation_exits_130_without_error_output(tmp_path: Path) -> None:
    words = [*COMMAND, "learn", "1", "--answer", "a", "--no-report"]
    run = subprocess.Popen(words, env=PATHS, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, cwd=tmp_path)
    assert run.stderr is not None
    while "Simulating" not in run.stderr.readline():
        assert run.poll() is None
    run.send_signal(signal.SIGINT)
    _, talk = run.communicate(timeout=SOON_S)
    assert (run.returncode, talk) == (130, "")


def test_ctrl_c_during_class_creation_exits_130() -> None:
    """Python wraps a KeyboardInterrupt that is raised in `__set_name__` in a RuntimeError."""
    program = """
import fencepost.cli

def begin(_):
    raise RuntimeError("Error calling __set_name__") from KeyboardInterrupt()

fencepost.cli._run = begin
fencepost.cli.main()
"""
    run = subprocess.run([sys.executable, "-c", program], env=PATHS, capture_output=True, check=False, timeout=SOON_S)
    assert (run.returncode, run.stderr) == (130, b"")


def test_ctrl_c_during_a_finalizer_exits_130() -> None:
    program = """
import fencepost.cli
from fencepost.runtime.worker import silence_clients

class Interrupted:
    def __del__(self):
        raise KeyboardInterrupt

def begin(_):
    silence_clients()
    Interrupted()
    return 0

fencepost.cli._run = begin
fencepost.cli.main()
"""
    run = subprocess.run([sys.executable, "-c", program], env=PATHS, capture_output=True, check=False, timeout=SOON_S)
    assert (run.returncode, run.stderr) == (130, b"")


def test_ctrl_c_does_not_wait_for_running_trials() -> None:
    program = """
import signal, threading, time
from fencepost.scenario.study.pools.process_pool import ProcessPool

if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)  # ignored if the tests run as a background job
    with ProcessPool(2) as pool:
        tries = [pool._submit(time.sleep, 600) for _ in range(3)]
        me = threading.main_thread().ident
        threading.Timer(0.5, signal.pthread_kill, [me, signal.SIGINT]).start()
        tries[0].result()
"""
    run = subprocess.run([sys.executable, "-c", program], env=PATHS, capture_output=True, check=False, timeout=SOON_S)
    assert run.returncode == -signal.SIGINT
    assert b"KeyboardInterrupt" in run.stderr
