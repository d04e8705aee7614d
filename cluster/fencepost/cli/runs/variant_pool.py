"""Simulates the variants of a scenario on all cores. Their results arrive in order, as if they had run in turn."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from fencepost.cli.runs.progress_bar import clear_progress, draw_progress
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.single_run import Finished, run_and_save
from fencepost.lab.errors import LabError
from fencepost.runtime.sim import SimulationError
from fencepost.scenario import Document, ScenarioError, make_plan
from fencepost.scenario.study.pools.choice import open_pool


@dataclass(frozen=True)
class VariantJob:
    """What a worker needs for one run. A plan has functions, so it cannot be sent."""

    document: Document
    variant: str | None
    overrides: tuple[str, ...]
    seed: int
    replay: str
    duration_us: int


_Outcome = tuple[Finished, SavedRuns | None] | None


def run_on_pool(
    jobs: Sequence[VariantJob],
    workers: int,
    saved: SavedRuns | None,
    on_finished: Callable[[Finished], None],
    run_here: Callable[[int], None],
    *,
    scheduler: str = "",
) -> None:
    """Report each run in order. After Ctrl-C, also report those that had finished ahead of their turn.

    A job that ends in an error goes to `run_here`, by its index. That repeats the error, with its usual handling.
    """
    waiting: dict[int, _Outcome] = {}

    def deliver(finished: Finished, part: SavedRuns | None) -> None:
        if saved is not None and part is not None:
            saved.merge(part)
        on_finished(finished)

    longest = max(range(len(jobs)), key=lambda index: jobs[index].duration_us)  # started last, it would run alone
    calls = ((index, jobs[index], saved and saved.part()) for index in dict.fromkeys((longest, *range(len(jobs)))))
    turn = 0
    try:
        draw_progress(0, len(jobs))
        with open_pool(workers, scheduler) as pool:
            for index, arrived in pool.map_unordered(_run_job, calls):
                waiting[index] = arrived
                clear_progress()
                while turn in waiting:
                    if (outcome := waiting.pop(turn)) is None:
                        run_here(turn)
                    else:
                        deliver(*outcome)
                    turn += 1
                draw_progress(turn + len(waiting), len(jobs))
    except KeyboardInterrupt:
        clear_progress()
        for ahead in filter(None, map(waiting.get, sorted(waiting))):
            deliver(*ahead)
        raise
    finally:
        clear_progress()


def _run_job(index: int, job: VariantJob, part: SavedRuns | None) -> tuple[int, _Outcome]:
    plan = make_plan(job.document, job.variant, job.overrides)
    finished: list[Finished] = []
    try:
        run_and_save("sim", plan, job.seed, job.replay, part, show=finished.append, shows_progress=False)
        return index, (finished[0], part)
    except (LabError, OSError, ScenarioError, SimulationError):
        return index, None
