"""Starts the worker process for a job and relays its messages."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from typing import Any

from fencepost.lab.errors import LabError
from fencepost.runtime.worker import Worker, WorkerExited
from fencepost.scenario import ScenarioError


def problem_of(error: ScenarioError | LabError) -> dict[str, str]:
    """Return an error as the UI shows it."""
    if isinstance(error, ScenarioError):
        return {"cause": "; ".join(error.problems).rstrip(".") + ".", "remedy": "Correct it and try again."}
    return {"cause": error.cause, "remedy": error.remedy}


async def run_job(job: Mapping[str, Any], on_message: Callable[[str], None]) -> None:
    """Pass each encoded message of `fencepost.ui.worker` to a callback. Raises LabError if the job fails."""
    loop = asyncio.get_running_loop()
    messages: asyncio.Queue[str | None] = asyncio.Queue()

    def put(message: str | None) -> None:
        loop.call_soon_threadsafe(messages.put_nowait, message)

    worker = Worker()
    try:
        future = worker.submit(_run_in_worker, dict(job), on_progress=put)
        future.add_done_callback(lambda _: put(None))
        while (message := await messages.get()) is not None:
            on_message(message)
    finally:
        worker.interrupt()
        await asyncio.to_thread(worker.close)
    error = future.exception()
    if isinstance(error, ScenarioError | LabError):
        problem = problem_of(error)
        raise LabError(problem["cause"], problem["remedy"]) from error
    if error is not None:
        reason = str(error) if isinstance(error, WorkerExited) else f"{type(error).__name__}: {error}"
        raise LabError(f"The run ended early: {reason}.", "Try it with `fencepost run`.") from error


def _run_in_worker(job: Mapping[str, Any]) -> None:
    from fencepost.ui.worker import run  # noqa: PLC0415 - the server does not need the simulator

    run(job)
