"""Child interpreters import what their parent does, and a worker returns outcomes and ends with its parent."""

import os
import signal
import subprocess
import sys
import threading
from pathlib import Path

import psutil
import pytest

from fencepost.lab.errors import LabError
from fencepost.runtime.python_process import inherited_by_children, python_environment
from fencepost.runtime.worker import Worker, WorkerExited, report_progress

BROKEN = "raise ImportError('not the standard module')"


@pytest.fixture
def worker():
    with Worker() as started:
        yield started


def test_result_and_progress_are_returned_and_prints_do_not_interfere(worker):
    seen = []
    assert worker.submit(os.write, 1, b"noise\n").result() == 6
    assert worker.submit(report_progress, "half", on_progress=seen.append).result() is None
    assert seen == ["half"]


def test_exception_is_raised_in_parent_and_worker_continues(worker):
    with pytest.raises(LabError) as raised:
        worker.submit(exec, "from fencepost import LabError; raise LabError('cause', 'remedy', 2)", {}).result()
    assert (raised.value.cause, raised.value.exit_code) == ("cause", 2)
    assert "Traceback" in raised.value.__notes__[0]
    with pytest.raises(RuntimeError, match="ValueError"):
        worker.submit(exec, "raise ValueError(lambda: 'cannot be pickled')", {}).result()
    assert worker.submit(abs, -1).result() == 1


def test_idle_worker_exits_without_being_killed(worker):
    process = psutil.Process(worker.submit(os.getpid).result())
    worker.interrupt()
    assert process.wait(60) == 0


def test_killed_worker_fails_the_call(worker):
    with pytest.raises(WorkerExited, match="killed by signal 9"):
        worker.submit(signal.raise_signal, signal.SIGKILL).result()


def test_programs_started_by_worker_get_the_parents_environment(worker, monkeypatch):
    monkeypatch.delenv("PYTHONPATH", raising=False)
    monkeypatch.delenv("PYTHONSAFEPATH", raising=False)
    assert worker.submit(subprocess.getoutput, "echo $PYTHONPATH$PYTHONSAFEPATH").result() == ""


def waiting_call(marker: Path) -> str:
    return f"""
import os, time
from fencepost.runtime.worker import report_progress
try:
    report_progress(os.getpid())
    while True:
        time.sleep(0.01)
finally:
    open({str(marker)!r}, "w").close()
"""


@pytest.mark.live
@pytest.mark.thorough
def test_close_interrupts_the_call_and_lets_it_clean_up(worker, tmp_path):
    started = threading.Event()
    future = worker.submit(exec, waiting_call(tmp_path / "cleaned"), {}, on_progress=lambda _: started.set())
    assert started.wait(60)
    worker.close()
    assert (tmp_path / "cleaned").exists()
    assert isinstance(future.exception(), WorkerExited)


@pytest.mark.live
@pytest.mark.thorough
def test_worker_cleans_up_and_exits_when_parent_is_killed(tmp_path):
    program = (
        "import sys; from fencepost.runtime.worker import Worker\n"
        "Worker().submit(exec, sys.argv[1], {}, on_progress=lambda pid: print(pid, flush=True)).result()"
    )
    command = [sys.executable, "-c", program, waiting_call(tmp_path / "cleaned")]
    with subprocess.Popen(command, env=python_environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as parent:
        assert psutil.Process(int(parent.stdout.readline())).ppid() == parent.pid
        parent.kill()
        assert parent.stderr.read() == b""  # returns once the worker, which shares the pipe, has exited
    assert (tmp_path / "cleaned").exists()


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.parametrize("position", ["site-packages", "script directory"])
def test_module_named_like_a_standard_one_does_not_replace_it(tmp_path, monkeypatch, position):
    (tmp_path / "queue.py").write_text(BROKEN)
    (tmp_path / "application.py").write_text("NAME = 'shop'")
    monkeypatch.chdir(tmp_path)
    paths = [*sys.path, str(tmp_path)] if position == "site-packages" else [str(tmp_path), *sys.path]
    monkeypatch.setattr(sys, "path", paths)
    with Worker() as worker:
        assert worker.submit(eval, "__import__('application').NAME", {}).result() == "shop"


def test_pythonpath_stays_in_front(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.syspath_prepend(tmp_path)
    assert python_environment()["PYTHONPATH"].split(os.pathsep)[0] == str(tmp_path)


def test_environment_is_restored_after_a_library_started_its_interpreter(monkeypatch):
    monkeypatch.setenv("PYTHONPATH", "mine")
    before = dict(os.environ)
    with inherited_by_children():
        assert os.environ["PYTHONSAFEPATH"] == "1"
    assert dict(os.environ) == before
