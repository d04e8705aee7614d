"""Starts worker processes for jobs and sessions, and relays their messages."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Mapping
from typing import Any

from fencepost.analysis.report.player import encode_message
from fencepost.lab.errors import LabError
from fencepost.runtime.worker import Worker, report_progress
from fencepost.ui.worker import crash_problem, execute


class JobProcess:
    """A process that executes the requests of `fencepost.ui.worker`, in order."""

    def __init__(self) -> None:
        self._worker = Worker()

    async def request(self, request: Mapping[str, Any], on_message: Callable[[str], None]) -> None:
        """Pass each encoded message to a callback. The last one is `end` or `error`."""
        loop = asyncio.get_running_loop()
        messages: asyncio.Queue[str | None] = asyncio.Queue()

        def put(message: str | None) -> None:
            loop.call_soon_threadsafe(messages.put_nowait, message)

        future = self._worker.submit(execute, encode_message(request), report_progress, on_progress=put)
        future.add_done_callback(lambda _: put(None))
        while (message := await messages.get()) is not None:
            on_message(message)
        if (error := future.exception()) is not None:
            on_message(encode_message({"error": crash_problem(str(error))}))

    async def close(self) -> None:
        """Interrupt the current request, and wait for the process to end."""
        self._worker.interrupt()
        await asyncio.to_thread(self._worker.close)


async def run_job(name: str, arguments: Mapping[str, Any], on_message: Callable[[str], None]) -> None:
    """Pass each encoded message of a job to a callback. Raises LabError instead of passing an error."""

    def relay(message: str) -> None:
        if message.startswith('{"error":'):
            problem = json.loads(message)["error"]
            raise LabError(problem["cause"], problem["remedy"])
        on_message(message)

    process = JobProcess()
    try:
        await process.request({"job": name, "arguments": arguments}, relay)
    finally:
        await process.close()
