"""The work that a page can request: the same in a worker process of `fencepost ui` and in a browser's web worker.

A job is a function `(arguments, emit)`. It streams JSON objects through `emit`, and its return value is sent as
`{"end": value}`. An exception is sent as `{"error": {"cause": ..., "remedy": ...}}`; raise LabError or ScenarioError
for bad input. The page calls `startJob` in app/backend.js, and cancels a job by ending its worker.

A session is a class that is constructed with `(arguments, emit)` and has a method `handle(command, emit)`, which works
like a job. The page calls `openSession`. A web worker receives nothing while Python runs, so a session does nothing
between commands: to keep a cluster running, the page repeats a command that advances it a little.
Its method `close()` is called if its worker switches to a job or another session.

Neither can use threads, sockets or more than `usable_cores()` processes.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from typing import Any

from msgspec import Struct

Emit = Callable[[Mapping[str, Any]], None]

IS_IN_BROWSER = sys.platform == "emscripten"


class JobDefinition(Struct, frozen=True):
    """`target` is `module:name`, and is imported on first use. A cluster's server rejects an entry that `runs_code`."""

    target: str
    runs_code: bool = False


JOBS = {
    "assignment": JobDefinition("fencepost.ui.jobs.assignment_jobs:grade_answer", runs_code=True),
    "experiment": JobDefinition("fencepost.ui.experiment.jobs:describe"),
    "sweep": JobDefinition("fencepost.ui.experiment.jobs:run_sweep"),
    "tune": JobDefinition("fencepost.ui.experiment.tune_job:find_settings"),
    "csv": JobDefinition("fencepost.ui.experiment.jobs:runs_csv"),
    "run": JobDefinition("fencepost.ui.jobs.run_jobs:play"),
    "compare": JobDefinition("fencepost.ui.jobs.run_jobs:compare"),
    "save": JobDefinition("fencepost.ui.jobs.run_jobs:save"),
    "why": JobDefinition("fencepost.ui.jobs.why_job:explain"),
    "grade": JobDefinition("fencepost.ui.course.grading:grade"),
}

SESSIONS = {
    "sequence": JobDefinition("fencepost.ui.jobs.sequence_session:SequenceSession"),
    "playground": JobDefinition("fencepost.ui.playground.session:Playground"),
}
