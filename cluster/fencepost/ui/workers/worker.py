"""Executes the requests of a page inside a worker process or a web worker. `job_table` lists what can be requested.

A request is `{"job": name, "arguments": ...}`, `{"session": name, "arguments": ...}`, or `{"command": ...}` for the
worker's session. Every request ends with one `end` or `error` message.
"""

from __future__ import annotations

import gc
import json
import traceback
from collections.abc import Callable, Mapping
from pkgutil import resolve_name
from typing import Any

from pydantic import ValidationError

from fencepost.analysis.views.encoding import encode_message
from fencepost.lab.errors import USAGE, LabError
from fencepost.runtime.collector import keep_existing_objects
from fencepost.runtime.worker import silence_clients
from fencepost.scenario.errors import ScenarioError
from fencepost.ui.workers.job_table import JOBS, SESSIONS, Emit, JobDefinition

_sessions: list[Any] = []  # at most one


def load() -> None:
    """Import the simulator. This is the least that a worker does before its first request."""
    silence_clients()
    for module in ("fencepost.scenario.run.backends.launch", "fencepost.server.node.node"):
        resolve_name(module)
    keep_existing_objects()


def warm_up() -> None:
    """Load and run the simulator before the first request needs it."""
    load()
    resolve_name("fencepost.ui.jobs.run_jobs:rehearse")()
    gc.collect()
    keep_existing_objects()


def execute(request: str, post: Callable[[str], None]) -> None:
    """Run a request, which is JSON, and pass each encoded message to `post`."""

    def emit(message: Mapping[str, Any]) -> None:
        post(encode_message(message))

    try:
        result = _dispatch(json.loads(request), emit)
        emit({"end": {} if result is None else result})
    except (ScenarioError, LabError, ValidationError) as error:
        emit({"error": problem_of(error)})
    except Exception as error:  # noqa: BLE001 - reported to the page
        traceback.print_exception(error)
        emit({"error": crash_problem(f"{type(error).__name__}: {error}")})


def _dispatch(request: Mapping[str, Any], emit: Emit) -> Any:
    if "command" not in request:
        while _sessions:  # a web worker serves one page after another
            _sessions.pop().close()
    if "job" in request:
        return resolve_name(find_entry(JOBS, request["job"]).target)(request["arguments"], emit)
    if "session" in request:
        _sessions[:] = [resolve_name(find_entry(SESSIONS, request["session"]).target)(request["arguments"], emit)]
        return None
    if not _sessions:
        raise LabError("The session has not started.", "Reload the page.", USAGE)
    return _sessions[0].handle(request["command"], emit)


def find_entry(table: Mapping[str, JobDefinition], name: str) -> JobDefinition:
    """Return a job or a session. Raises LabError (usage)."""
    if name not in table:
        raise LabError(f"There is no job or session {name!r}.", "Reload the page.", USAGE)
    return table[name]


def problem_of(error: ScenarioError | LabError | ValidationError) -> dict[str, str]:
    """Return an error as the UI shows it."""
    if isinstance(error, ScenarioError):
        cause = "; ".join(error.problems)
        return {"cause": cause if cause.endswith((".", "?")) else f"{cause}.", "remedy": "Correct it and try again."}
    if isinstance(error, ValidationError):
        problems = [
            f"{'/'.join(map(str, problem['loc'])) or 'the request'}: {problem['msg']}" for problem in error.errors()
        ]
        return {"cause": f"{'; '.join(problems)}.", "remedy": "Correct the request."}
    return {"cause": error.cause, "remedy": error.remedy}


def crash_problem(reason: str) -> dict[str, str]:
    """Return an unexpected failure as the UI shows it."""
    return {"cause": f"The run ended early: {reason}.", "remedy": "Try it with `fencepost run`."}
