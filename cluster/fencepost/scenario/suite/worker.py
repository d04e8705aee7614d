"""Run one schedule in a process of its own, so that one run's analysis cannot delay another run's faults."""

from __future__ import annotations

import logging
import multiprocessing
import os
import shlex
import signal
import threading
from contextlib import suppress
from dataclasses import replace
from multiprocessing.connection import Connection
from pathlib import Path

from fencepost.lab.errors import LabError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planner import make_plan
from fencepost.scenario.language.program import Execution
from fencepost.scenario.run.launch import run_on_processes
from fencepost.scenario.run.run_folder import RunFolder
from fencepost.scenario.service.result import Cause, Finding, ServiceResult
from fencepost.scenario.suite.schedules import SERVICE

_CLEAN_UP_S = 30.0


class Worker:
    """A running schedule. `connection` becomes readable when it has ended."""

    def __init__(self, document: Document, seed: int, directory: Path, port: int) -> None:
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload([__name__])
        self.connection, theirs = context.Pipe()
        self._process = context.Process(target=_main, args=(theirs, document, seed, directory, port))
        self._process.start()
        theirs.close()

    def result(self) -> ServiceResult | LabError:
        """Return the outcome, or why there is none."""
        try:
            outcome: ServiceResult | LabError = self.connection.recv()
        except EOFError:
            outcome = LabError("The process that ran the schedule crashed.", "This is a bug in Fencepost.")
        self.join()
        return outcome

    def join(self) -> None:
        """Wait for the process. Close `connection` first to interrupt it."""
        self._process.join(_CLEAN_UP_S)
        self._process.kill()
        self.connection.close()


def run_schedule(document: Document, seed: int, directory: Path, port: int = 0) -> ServiceResult:
    """Run a bound schedule and save the run. Raises LabError if the cluster or the service does not start."""
    plan = replace(make_plan(document), execution=Execution(port, directory))
    run = run_on_processes(
        plan, seed, shlex.join(["fencepost", "run", str(directory / "scenario.yaml"), "--allow-exec"])
    )
    folder = RunFolder(directory, has_variants=False)
    folder.add(plan, run)
    folder.finish()
    result = run.services[SERVICE]
    expected = {check.id for check in plan.checks}
    for check in run.result.checks:
        text = f"check {check.id} is {check.outcome}"
        if check.is_as_expected:
            continue
        if check.id in expected and check.outcome != "unknown":
            finding = Finding("check", "fail", 1, text, Cause("check", check.detail), check.statement)
            result = replace(result, findings=(finding, *result.findings))
        elif check.id in expected or (check.id == "invariants" and check.outcome == "violated"):
            result = replace(result, inconclusive=f"{text}: {check.detail}")
    return result


def _main(connection: Connection, document: Document, seed: int, directory: Path, port: int) -> None:
    # Ctrl-C goes to the parent only, which then interrupts each worker exactly once. Linux may also share the CPU by
    # session: in a common one, the workers would fall behind their clusters, which have one each.
    os.setsid()
    signal.signal(signal.SIGINT, signal.default_int_handler)
    logging.disable(logging.CRITICAL)  # clients log every connection that a fault breaks
    threading.Thread(target=_interrupt_on_close, args=(connection,), daemon=True).start()
    with suppress(KeyboardInterrupt, BrokenPipeError):
        try:
            connection.send(run_schedule(document, seed, directory, port))
        except LabError as error:
            connection.send(error)


def _interrupt_on_close(connection: Connection) -> None:
    connection.poll(None)
    os.kill(os.getpid(), signal.SIGINT)
