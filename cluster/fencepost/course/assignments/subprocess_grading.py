"""Grades an answer in a process of its own, with limits on time and memory.

This is not a sandbox. The answer can read and write the user's files, use the network, and forge its own result. The
limits only keep a mistake, such as an endless loop, from stopping the grader.

The child process forks the one that grades, and waits until its standard input is closed. On Linux, it adopts every
process that the answer detaches, so that all can be killed, even if the answer has exited or the caller has died.
"""

from __future__ import annotations

import ctypes
import json
import logging
import os
import resource
import select
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from tempfile import TemporaryDirectory

import msgspec
import psutil

from fencepost.course.assignments.catalogue import ProgrammingAssignment, find_assignment
from fencepost.course.assignments.diagnosis import code_error
from fencepost.course.assignments.grading import RANDOM_RUNS, GradedTest, grade
from fencepost.runtime.python_process import python_command, python_environment

TIMEOUT_S = 120
MEMORY_BYTES_MAX = 2 << 30
_PR_SET_CHILD_SUBREAPER = 36


def grade_in_subprocess(
    assignment: ProgrammingAssignment, source: str, *, random_runs: int = RANDOM_RUNS, timeout_s: int = TIMEOUT_S
) -> Iterator[GradedTest]:
    """Yield outcomes without replays, like `grade`. If the process ends early or times out, the current test fails."""
    request = json.dumps((assignment.name, source, random_runs)).encode()  # msgspec rejects lone surrogates
    with (
        TemporaryDirectory(ignore_cleanup_errors=True) as folder,
        subprocess.Popen(
            python_command("fencepost.course.assignments.grading_main"),
            env=python_environment(),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            cwd=folder,
            start_new_session=True,
        ) as process,
    ):
        assert process.stdin is not None
        assert process.stdout is not None
        try:
            process.stdin.write(request + b"\n")
            process.stdin.flush()
            yield from _received(assignment, _lines(process.stdout.fileno(), timeout_s), timeout_s)
        finally:
            _kill_with_descendants(process.pid)


def _kill_with_descendants(pid: int) -> None:
    """Kill a process group, and the descendants of its leader that have left it."""
    killed: set[psutil.Process] = set()
    while survivors := _descendants(pid) - killed:  # one may start another before it is killed
        for descendant in survivors:
            with suppress(psutil.NoSuchProcess):
                descendant.kill()
        killed |= survivors
    with suppress(ProcessLookupError, PermissionError):  # macOS reports an ended group as PermissionError
        os.killpg(pid, signal.SIGKILL)


def _descendants(pid: int) -> set[psutil.Process]:
    try:
        return set(psutil.Process(pid).children(recursive=True))
    except psutil.NoSuchProcess:
        return set()


def _received(assignment: ProgrammingAssignment, lines: Iterator[bytes], timeout_s: int) -> Iterator[GradedTest]:
    for title in assignment.titles:
        try:
            outcome = msgspec.json.decode(next(lines), type=GradedTest)
        except TimeoutError:
            problem = code_error(f"Grading was stopped after {timeout_s} s. Look for an endless loop.", 0)
            outcome = GradedTest(title, "failed", "timed out", problem)
        except (StopIteration, msgspec.DecodeError):
            problem = code_error("The grading process ended early. Your code may have exited or run out of memory.", 0)
            outcome = GradedTest(title, "failed", "crashed", problem)
        yield outcome
        if outcome.verdict != "passed":
            return


def _lines(descriptor: int, timeout_s: int) -> Iterator[bytes]:
    deadline_s, pending = time.monotonic() + timeout_s, b""
    while True:
        remaining_s = deadline_s - time.monotonic()
        if remaining_s <= 0 or not select.select([descriptor], [], [], remaining_s)[0]:
            raise TimeoutError
        chunk = os.read(descriptor, 1 << 16)
        if not chunk:
            return
        *lines, pending = (pending + chunk).split(b"\n")
        yield from lines


def serve() -> None:
    """In the child process, grade the answer on standard input."""
    request = json.loads(sys.stdin.buffer.readline())
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    if os.fork() == 0:
        _grade(*request)
    else:
        os.close(sys.stdout.fileno())  # so that the results end when the grading process does
        sys.stdin.buffer.read()
        _kill_with_descendants(os.getpid())


def _grade(name: str, source: str, random_runs: int) -> None:
    os.dup2(os.open(os.devnull, os.O_RDONLY), sys.stdin.fileno())
    results = os.fdopen(os.dup(sys.stdout.fileno()), "wb")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # keep the answer's output out of the results
    with suppress(ValueError):  # the limit is already lower, or macOS does not support it
        resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES_MAX, MEMORY_BYTES_MAX))
    logging.disable()
    for outcome in grade(find_assignment(name), source, random_runs):
        if outcome is not None:
            results.write(msgspec.json.encode(msgspec.structs.replace(outcome, replay=None)) + b"\n")
            results.flush()
    signal.pause()  # without adoption, the answer's processes can be found only while this one exists
