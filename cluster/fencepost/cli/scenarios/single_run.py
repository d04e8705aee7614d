"""Runs one plan for a command: shows its progress, then its result, and saves it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack, closing
from typing import Any

from fencepost.analysis.report import RunResult
from fencepost.cli.scenarios.saved_runs import SavedRuns
from fencepost.cli.scenarios.screen import Progress
from fencepost.scenario import Plan, Run, World, run_in
from fencepost.scenario.run.recorder import Recorder


def run_and_save(
    backend: World,
    plan: Plan,
    seed: int,
    command: str,
    kept: SavedRuns | None,
    *,
    show: Callable[[RunResult], None] = lambda _: None,
    **options: Any,
) -> Run:
    """Return the run. `command` repeats it, and `options` go to `run_in`."""
    progress = Progress(plan.scenario.duration)
    recorder = None
    with ExitStack() as stack:
        if kept is not None and backend == "sim":
            recorder = stack.enter_context(closing(Recorder(plan, seed)))
            options |= {"tap": recorder.tap, "on_message": recorder.on_message}
        try:
            done = run_in(backend, plan, seed, command, progress.listener, **options)
        finally:
            progress.clear()
        try:
            show(done.result)
        finally:  # save the run even if nobody reads the output any more
            if kept is not None and recorder is not None:
                kept.add(plan, done, recorder.messages, recorder.finish(done))
            elif kept is not None:
                kept.add(plan, done)
    return done
