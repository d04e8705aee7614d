"""Tunes the garbage collector for each kind of process.

Python collects after every 700 allocations, and its full collections visit every loaded module. Fencepost's processes
keep most of what they allocate, so that finds little. A simulation collects at fixed points of the run instead
(`runtime/sim/loop.py`), because its destructors must run at the same time for the same seed.
"""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from enum import Enum


class ProcessKind(Enum):
    """The value is the number of allocations between two collections."""

    NODE = 10_000
    """Reference counting frees its per-request objects. At the default, collections took a tenth of its time."""

    SUPERVISOR = 50_000
    """Also a worker. It can run for days, and its imports create many objects."""

    COMMAND = 200_000
    """Its modules and traces live until it exits."""

    RUN = 1_000_000
    """`fencepost run`. A usual run ends before the first collection."""

    BULK = 0
    """Builds millions of objects without cycles, so it never collects."""


def tune_collector(kind: ProcessKind) -> None:
    """Set how often this process collects. Forked processes inherit the setting."""
    gc.set_threshold(kind.value)


@contextmanager
def collection_postponed() -> Iterator[None]:
    """Collect only after a block, when what it built is garbage, in a process whose collector belongs to the user.

    An earlier collection would move those objects to the oldest generation, and freeing them would visit every module.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


def keep_existing_objects() -> None:
    """Exempt everything that exists now from later collections.

    Call it after the imports of a process that will collect; before a fork, so that the pages stay shared; and
    before an exit, to skip the last collections.
    """
    gc.freeze()


def is_out_of_memory(error: BaseException | None) -> bool:
    """A simulated node's error is the cause of the run's, and its tasks wrap it in groups."""
    if isinstance(error, BaseExceptionGroup):
        return any(map(is_out_of_memory, error.exceptions))
    return isinstance(error, MemoryError) or (error is not None and is_out_of_memory(error.__cause__))
