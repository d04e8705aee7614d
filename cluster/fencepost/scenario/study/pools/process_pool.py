"""Run simulations in worker processes, and stop them at once when their results are no longer needed."""

from __future__ import annotations

import gc
import os
import signal
import sys
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import FIRST_COMPLETED, Executor, Future, wait
from contextlib import contextmanager
from itertools import starmap
from multiprocessing import get_context, parent_process
from multiprocessing.context import BaseContext
from threading import Thread, current_thread, main_thread
from types import TracebackType
from typing import Any, TypeVar

from fencepost.runtime.collector import keep_existing_objects
from fencepost.runtime.python_process import inherited_by_children
from fencepost.runtime.worker import silence_clients
from fencepost.runtime.worker_processes import end_workers, usable_cores

TRIALS_PER_WORKER = 200
"""Workers are replaced after about this many runs each, so that leaks in libraries do not accumulate."""

_IS_IN_PROCESS = sys.platform == "emscripten"
"""The browser has no processes, so the pool makes its calls itself, one at a time."""

_INTERRUPTS = (signal.SIGINT, signal.SIGTERM)

_Result = TypeVar("_Result")


class ProcessPool:
    """A pool of worker processes. Use it in a `with` statement, which stops them all on exit."""

    def __init__(self, jobs: int) -> None:
        self.jobs = jobs
        self._executor = self._new_executor()
        self._submitted = 0

    def __enter__(self) -> ProcessPool:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        if kind is not None:
            end_workers()  # a worker that was starting missed the Ctrl-C, and its trial may be long
        self._executor.shutdown(wait=True, cancel_futures=True)

    def map_unordered(self, function: Callable[..., _Result], calls: Iterable[tuple[Any, ...]]) -> Iterator[_Result]:
        """Call a function with each tuple of arguments, and yield the results as they complete."""
        if _IS_IN_PROCESS:
            yield from starmap(function, calls)
            return
        waiting = iter(calls)
        running: set[Future[_Result]] = set()
        while True:
            while len(running) < 2 * self.jobs and (arguments := next(waiting, None)) is not None:
                running.add(self._submit(function, *arguments))
            if not running:
                return
            done, running = wait(running, return_when=FIRST_COMPLETED)
            for future in done:
                yield future.result()

    def first_true(self, predicate: Callable[..., bool], calls: Iterable[tuple[Any, ...]]) -> int | None:
        """Return the index of the first tuple of arguments for which a function is true, or None."""
        if _IS_IN_PROCESS:
            return next((number for number, arguments in enumerate(calls) if predicate(*arguments)), None)
        futures = [self._submit(predicate, *arguments) for arguments in calls]
        try:
            return next((number for number, future in enumerate(futures) if future.result()), None)
        finally:
            for future in futures:
                future.cancel()

    def _submit(self, function: Callable[..., _Result], *arguments: object) -> Future[_Result]:
        # The executor's own max_tasks_per_child deadlocks when a worker exits while tasks are queued.
        if self._submitted >= TRIALS_PER_WORKER * self.jobs:
            self._executor.shutdown(wait=True)
            self._executor, self._submitted = self._new_executor(), 0
        self._submitted += 1
        with _interrupts_deferred():  # a worker that this starts is unknown to `end_workers` until it returns
            return self._executor.submit(_call_and_collect, function, *arguments)

    def _new_executor(self) -> Executor:
        if _IS_IN_PROCESS:
            return Executor()  # never used
        from concurrent.futures import ProcessPoolExecutor  # noqa: PLC0415 - the browser cannot import it

        return ProcessPoolExecutor(self.jobs, mp_context=_fork_server(), initializer=_begin_worker)


def worker_count(runs: int, limit: int | None) -> int:
    """Return how many runs to simulate at once. Three runs on two cores end sooner together than in two rounds."""
    cores = usable_cores()
    return min(runs, limit or (runs if runs < 2 * cores else cores))


def _fork_server() -> BaseContext:
    """Start the process that workers are forked from, which has loaded only what a trial needs."""
    if sys.platform == "win32":
        return get_context("spawn")
    from multiprocessing import forkserver, resource_tracker  # noqa: PLC0415 - the browser cannot import them

    context = get_context("forkserver")
    context.set_forkserver_preload(
        [
            "fencepost.runtime.without_hypothesis",
            "fencepost.runtime.bytecode_loader",
            "fencepost.scenario.run.backends.trial",
            "fencepost.server.node.node",
        ]
    )
    with inherited_by_children():
        resource_tracker.ensure_running()  # first, because it unblocks SIGINT
        # Workers inherit the signal mask. Without it, Ctrl-C during their startup would print tracebacks.
        before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
        try:
            forkserver.ensure_running()
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, before)
    return context


@contextmanager
def _interrupts_deferred() -> Iterator[None]:
    """Handle Ctrl-C and SIGTERM only after the block. A signal mask would not do: another thread could receive them."""
    if current_thread() is not main_thread():  # only that one is interrupted
        yield
        return
    arrived: list[int] = []
    handlers = {number: signal.signal(number, lambda number, _: arrived.append(number)) for number in _INTERRUPTS}
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        if arrived:
            signal.raise_signal(arrived[0])


def _begin_worker() -> None:
    """Initialize a worker as `Worker` does, except that Ctrl-C ends it at once: it has nothing to clean up."""
    silence_clients()
    keep_existing_objects()
    gc.disable()  # see `_call_and_collect`
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # otherwise it would only abort this trial and start the next
    if sys.platform != "win32":
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT})
    Thread(target=_end_with_parent, daemon=True).start()


def _call_and_collect(function: Callable[..., _Result], *arguments: object) -> _Result:
    """Free a run's cluster once the call has returned. Automatic collections come while it is in use, or runs later."""
    try:
        return function(*arguments)
    finally:
        gc.collect()


def _end_with_parent() -> None:
    """Exit when the parent exits. A killed parent cannot stop its workers, which would otherwise wait forever."""
    parent = parent_process()
    assert parent is not None, "a worker has a parent"
    parent.join()
    os._exit(1)
