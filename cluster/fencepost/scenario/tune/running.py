"""Runs a search on a pool of workers, for the command, the Python API and the web UI."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple

from fencepost.base.units import US_PER_SECOND
from fencepost.runtime.worker_processes import usable_cores
from fencepost.scenario.study.pools.choice import open_pool
from fencepost.scenario.tune.probing import Trials
from fencepost.scenario.tune.problem import Problem
from fencepost.scenario.tune.result import TuneResult, result_of
from fencepost.scenario.tune.search import Step


class Progress(NamedTuple):
    """A search after a run."""

    problem: Problem
    step: Step
    trials: Trials

    def result(self, file: str = "") -> TuneResult:
        """Return the answer so far. It has a command only if the scenario has a `file`."""
        return result_of(self.problem, self.step.finding, self.trials, file)


class _TimeLimitError(Exception):
    """As an error, it makes the pool end the runs that have started."""


def run_search(
    problem: Problem,
    on_progress: Callable[[Progress], None],
    *,
    jobs: int | None = None,
    scheduler: str = "",
    time_limit_us: int | None = None,
) -> Progress:
    """Search to the end, or until a run ends after the time limit. Raises ScenarioError and LabError."""
    started_s = time.monotonic()
    with suppress(_TimeLimitError), open_pool(jobs or usable_cores(), scheduler) as pool:
        for step, trials in problem.solve(pool):
            on_progress(progress := Progress(problem, step, trials))
            is_late = time_limit_us is not None and time.monotonic() - started_s >= time_limit_us / US_PER_SECOND
            if is_late and trials and step.runs:
                raise _TimeLimitError
    return progress
