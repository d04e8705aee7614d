"""Runs one plan for a command: shows its progress, then its result, and saves it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack, closing
from typing import Any

from fencepost.analysis.report import RunResult
from fencepost.base.trace.event import Traced
from fencepost.cli.scenarios.saved_runs import SavedRuns
from fencepost.cli.scenarios.screen import Progress
from fencepost.scenario import Plan, Run, World, run_in
from fencepost.scenario.run.background_replay import BackgroundReplay
from fencepost.scenario.run.launch import Listener
from fencepost.scenario.run.run_files import MessageLog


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
    progress, messages = Progress(plan.scenario.duration), MessageLog()
    on_event, on_message, replay = progress.listener, None, None
    with ExitStack() as stack:
        if kept is not None and backend == "sim":
            replay = stack.enter_context(closing(BackgroundReplay(plan, seed)))
            on_event, on_message = _both(replay.on_event, on_event), _both(replay.on_message, messages.append)
        try:
            done = run_in(backend, plan, seed, command, on_event, on_message=on_message, **options)
        finally:
            progress.clear()
        try:
            show(done.result)
        finally:  # save the run even if nobody reads the output any more
            if kept is not None:
                kept.add(plan, done, messages, replay.finish(done.result.to_json()) if replay else None)
    return done


def _both(first: Listener, second: Listener | None) -> Listener:
    if second is None:
        return first

    def call(traced: Traced) -> None:
        first(traced)
        second(traced)

    return call
