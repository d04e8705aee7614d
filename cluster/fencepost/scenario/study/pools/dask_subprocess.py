"""Run a trial in a subprocess of a Dask worker.

A seed replays only if no other thread runs, which a Dask worker does not guarantee. Each thread reuses its subprocess.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable
from functools import cache
from hashlib import blake2b
from importlib.resources import files
from pathlib import Path
from socket import gethostname
from threading import local
from typing import TypeVar

from fencepost.lab.errors import COULD_NOT_START, LabError
from fencepost.runtime.worker import Worker, WorkerExited
from fencepost.scenario.study.pools.process_pool import TRIALS_PER_WORKER

_Result = TypeVar("_Result")
_thread_state = local()


@cache
def source_digest() -> str:
    """Return a hash of the installed source code. Different code may produce a different run for a seed."""
    digest = blake2b(digest_size=8)
    root = Path(str(files("fencepost")))
    for path in sorted(root.rglob("*.py")):
        digest.update(path.relative_to(root).as_posix().encode() + path.read_bytes())
    return digest.hexdigest()


def different_code_error(workers: str) -> LabError:
    """Return the error for workers whose source code is not that of the search."""
    cause = f"{workers}: Fencepost is missing or has a different version."
    return LabError(cause, "Install the same wheel on every machine, and start its worker again.", COULD_NOT_START)


def call_with_same_code(digest: str, task: bytes) -> object:
    """Run a pickled function and its arguments. Raises LabError if this worker's source code has another digest.

    A worker can join at any time, so every task checks that. Other code might fail to unpickle the task.
    """
    if digest != source_digest():
        raise different_code_error(f"A worker on {gethostname()}")
    return call_in_subprocess(*pickle.loads(task))


def call_in_subprocess(function: Callable[..., _Result], *arguments: object) -> _Result:
    """Return the result of a call in this thread's subprocess. Raises LabError if that process exits."""
    worker: Worker | None = getattr(_thread_state, "worker", None)
    if worker is None or not worker.is_alive or _thread_state.trials >= TRIALS_PER_WORKER:
        if worker is not None:
            worker.close()
        worker = Worker()
        _thread_state.worker, _thread_state.trials = worker, 0
    _thread_state.trials += 1
    try:
        return worker.submit(function, *arguments).result()
    except WorkerExited as error:
        cause = f"A trial process exited on {gethostname()}, with exit code {error.exit_code}."
        raise LabError(cause, "It may be out of memory: a worker runs one trial per thread.") from error
