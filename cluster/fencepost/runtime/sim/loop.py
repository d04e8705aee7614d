"""An event loop in virtual time: asyncio's semantics, with deterministic ordering and a clock that skips idle time.

Time is on a binary grid, so sums and differences of floats are exact, and a timer always fires at least one tick
after it was set: client code assumes that time passes while it runs, and spins when it does not.

By default, code takes no time, so all the callbacks of one event finish before the next event begins. A real loop takes
in new events between its iterations. Setting `iteration_s` does the same, by letting some iterations take time.
"""

from __future__ import annotations

import asyncio
import asyncio.base_events
import gc
import inspect
import signal
import socket
import sys
import threading
from collections import deque
from collections.abc import Callable, Coroutine, Generator
from contextlib import suppress
from contextvars import Context, copy_context
from functools import partial
from heapq import heapify, heappop, heappush
from itertools import count
from math import ceil, inf
from random import Random
from typing import Any, NoReturn, TypeVar

from fencepost.runtime.sim.await_chains import describe_tasks, tasks_by_machine
from fencepost.runtime.sim.errors import SimDeadlock, SimEscape, SimLivelock, SimTimeExhausted
from fencepost.runtime.sim.handles import SimHandle, SimTimer
from fencepost.runtime.sim.machines import PROCESS, Process
from fencepost.runtime.sim.recording import StepRecorder
from fencepost.runtime.sim.tasks import Origin, SimFuture, SimTask, abandon, origin_of, set_origin

TICKS_PER_S = 2.0**20
TICK_S = 1 / TICKS_PER_S
START_S = 1024.0
"""The monotonic time at which a run starts. It is not zero, which code may use to mean "never"."""

STEPS_AT_ONE_INSTANT_MAX = 1_000_000

SLOW_ITERATIONS = 0.3
"""The fraction of iterations that take time, if `iteration_s` is set."""

TEARDOWN_ROUNDS = 3
"""How many times tasks are cancelled at the end of a run. Some survive the first cancellation."""

HEAP_SIZE_MIN = 64
"""The heap size, including cancelled timers, below which purging is not worthwhile."""

INSTANTS_PER_CLEANUP = 64
"""How often the loop hashes its notes and checks the size of the heap."""

INSTANTS_PER_COLLECTION = 20_000
COLLECTIONS_PER_FULL_COLLECTION = 32
"""Garbage is collected at fixed points of the run, so that destructors run at the same time for the same seed."""

_T = TypeVar("_T")


def current_process() -> Process:
    """Return the process whose code is running. Raises RuntimeError outside of any."""
    process = PROCESS.get(None)
    if process is None:
        raise RuntimeError("This call must come from a task or callback of a simulated process.")
    return process


def _unsupported(what: str) -> Any:
    def reject(loop: SimLoop, *_: object, **__: object) -> NoReturn:
        raise loop.escape(f"{what} cannot be simulated. Use a test double, or test with fencepost.Cluster.")

    return reject


async def _no_network(*_: object) -> None:
    raise SimEscape("this loop has no network")


class SimLoop(asyncio.base_events.BaseEventLoop):
    """asyncio's loop with `_run_once`, timers and connections replaced; all the rest is inherited."""

    def __init__(self, rng: Random, recorder: StepRecorder, *, time_limit_s: float, steps_limit: int) -> None:
        super().__init__()
        self._ready: deque[SimHandle] = deque()
        self._heap: list[tuple[float, int, SimHandle]] = []
        self._heap_size_limit = HEAP_SIZE_MIN
        self.now = START_S
        self.elapsed_us = 0
        self.skipped_s = 0.0  # time that has passed only for wall clocks
        self._time_limit = START_S + time_limit_s
        self._timers_set = 0
        self.next_number: Callable[[], int] = count(1).__next__  # serial numbers of this run
        self._steps_limit = steps_limit
        self._rng = rng
        self.iteration_s = 0.0  # the longest time that an iteration takes
        self._busy_until = START_S  # the end of the latest iteration that took time
        self._iteration_end = SimHandle(self._end_iteration, (), Context())
        self._recorder = recorder
        self._retained: list[object] = []
        self._failure: BaseException | None = None
        self._stopping = False
        self._thread_number = threading.get_ident()
        self.is_dissolving = False  # the run is over, so killed processes may run their cleanup
        self.looks_up_processes = False  # no step needs that until a process is paused, dead or has `before_step`
        self.steps = 0
        self._instants = 0
        self.on_error: Callable[[Process | None, dict[str, Any]], None] | None = None
        self.fails_on_escape = False
        self.make_task: Callable[..., SimTask[Any]] = SimTask
        self.on_factory_task: Callable[[asyncio.Task[Any]], None] | None = None
        self.on_undelivered: Callable[[SimHandle], None] | None = None
        self.open_stream: Callable[..., Coroutine[Any, Any, Any]] = _no_network
        self.open_server: Callable[..., Coroutine[Any, Any, Any]] = _no_network

    # --- time ---

    def time(self) -> float:
        """Return the virtual time in seconds."""
        return self.now

    def call_at(  # type: ignore[override]  # the base is generic over the callback's arguments
        self, when: float, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> SimTimer:
        """Run a callback at a virtual time, rounded up to the grid and at least one tick from now."""
        return self.set_timer(when, callback, args, context)

    def set_timer(
        self, when: float, callback: Callable[..., object], arguments: tuple[Any, ...], context: Context | None
    ) -> SimTimer:
        """Like `call_at`, for callers that already have the arguments in a tuple."""
        if when == inf:  # never due, so a deadlock is still detected
            return SimTimer(callback, arguments, copy_context() if context is None else context, when)
        when = ceil(when * TICKS_PER_S) * TICK_S
        if when <= self.now:
            when = self.now + TICK_S
        timer = SimTimer(callback, arguments, copy_context() if context is None else context, when)
        self._timers_set += 1
        heappush(self._heap, (when, self._timers_set, timer))
        return timer

    def call_later(  # type: ignore[override]  # as above
        self, delay: float, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> SimTimer:
        """Run a callback after a virtual delay in seconds."""
        return self.set_timer(self.now + delay, callback, args, context)

    def call_soon(  # type: ignore[override]  # as above
        self, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> SimHandle:
        """Run a callback at the current instant, after those that are already queued."""
        handle = SimHandle(callback, args, copy_context() if context is None else context)
        self._ready.append(handle)
        return handle

    def call_soon_threadsafe(  # type: ignore[override]  # as above
        self, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> SimHandle:
        """Like `call_soon`. Raises SimEscape from another thread: its timing could not be repeated."""
        if threading.get_ident() != self._thread_number:
            raise self.escape("a real thread called into the simulation")
        return self.call_soon(callback, *args, context=context)

    # --- tasks and futures ---

    get_debug: Any = bool
    """Returns False without running Python code, because every future calls it. The debug mode measures real time."""

    def create_future(self) -> asyncio.Future[Any]:
        """Return a future with a deterministic hash."""
        return SimFuture(loop=self)

    def create_task(
        self,
        coro: Generator[Any, None, _T] | Coroutine[Any, Any, _T],
        *,
        name: object = None,
        context: Context | None = None,
        **options: Any,
    ) -> asyncio.Task[_T]:
        """Start a task of the current process, or of the process of the given context."""
        process = PROCESS.get(None)
        if context is not None and PROCESS in context:
            process = context[PROCESS]
        elif context is not None and process is not None:  # an empty context does not take a task out of its process
            process.adopt(context)
        origin = Origin(self.next_number(), process)
        task: asyncio.Task[_T]
        if process is None or process.task_factory is None:
            task = self.make_task(coro, origin, loop=self, name=name, context=context, **options)
        else:
            if context is not None:  # older factories take only the loop and the coroutine
                options["context"] = context
            task = process.task_factory(self, coro, **options)
            set_origin(task, origin)
            if name is not None:
                task.set_name(name)
            if self.on_factory_task is not None:
                self.on_factory_task(task)
        if process is not None:
            process.add_task(origin.number, task)
        return task

    def set_task_factory(self, factory: Callable[..., Any] | None) -> None:
        """Set the task factory of the current process."""
        if factory is not None and not callable(factory):
            raise TypeError("task factory must be a callable or None")
        current_process().task_factory = factory

    def get_task_factory(self) -> Any:
        """Return the task factory of the current process."""
        return current_process().task_factory

    def run_in_executor(  # type: ignore[override]  # as above
        self, executor: object, func: Callable[..., Any], *args: Any
    ) -> asyncio.Future[Any]:
        """Run a function inline after a seeded delay of up to a millisecond: no thread, no race."""
        future = self.create_future()

        def run() -> None:
            if future.cancelled():
                return
            try:
                future.set_result(func(*args))
            except KeyboardInterrupt:
                raise
            except BaseException as error:  # noqa: BLE001  # the future raises it in the caller
                future.set_exception(error)

        self.call_later(self._rng.random() * 1e-3, run)
        return future

    async def shutdown_default_executor(self, timeout: float | None = None) -> None:  # noqa: ASYNC109  # asyncio's
        """Do nothing: there are no threads."""

    # --- connections; Any, because the base declares overloads over sockets and TLS ---

    async def _create_connection(
        self, protocol_factory: Callable[[], Any], host: str, port: int, *, ssl: object = None, **_: object
    ) -> Any:
        """Open a stream to a machine by its name. TLS is not simulated: OpenSSL has its own randomness."""
        if ssl:
            raise self.escape("TLS cannot be simulated")
        return await self.open_stream(protocol_factory, host, port)

    async def _create_server(self, protocol_factory: Callable[[], Any], host: object, port: int, **_: object) -> Any:
        """Listen on a port of the current machine, whatever the host is."""
        return await self.open_server(protocol_factory, port)

    async def _getaddrinfo(self, host: str, port: int, **_: object) -> Any:
        """Resolve a host name to itself."""
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (host, port))]

    create_connection: Any = _create_connection
    create_server: Any = _create_server
    getaddrinfo: Any = _getaddrinfo
    add_reader = add_writer = connect_read_pipe = connect_write_pipe = _unsupported("A file descriptor")
    sock_connect = sock_accept = sock_recv = sock_recv_into = sock_sendall = _unsupported("A raw socket")
    create_unix_connection = create_unix_server = _unsupported("A Unix socket")
    create_datagram_endpoint = _unsupported("UDP")
    subprocess_exec = subprocess_shell = _unsupported("Another process")
    start_tls = _unsupported("TLS")

    # --- running ---

    def stop(self) -> None:
        """Stop the loop. Called by a simulated process, it ends only that process."""
        process = PROCESS.get(None)
        if process is None:
            super().stop()
        elif process.main is not None:
            process.main.cancel()

    async def shutdown_asyncgens(self) -> None:
        """Do nothing: asyncio would also close the generators of all other processes."""

    def _run_once(self) -> None:
        """Run callbacks until the loop is stopped. When none is ready, advance time to the next timer."""
        ready = self._ready
        steps = self.steps
        limit = steps + STEPS_AT_ONE_INSTANT_MAX
        while not self._stopping:
            if ready:
                handle = ready.popleft()
            elif self.is_dissolving:
                self._stopping = True
                break
            else:
                self.steps = steps
                handle = self._advance()
                limit = steps + STEPS_AT_ONE_INSTANT_MAX
            callback, arguments, context = handle.callback, handle.arguments, handle.context
            if callback is None:
                continue
            if self.looks_up_processes and (process := context.get(PROCESS)) is not None:
                if not process.runs and not self.is_dissolving:
                    process.hold(handle)
                    continue
                if process.before_step is not None:
                    process.before_step()
            steps += 1
            if steps > limit:
                raise SimLivelock(self._report(f"{STEPS_AT_ONE_INSTANT_MAX} steps without time passing"))
            try:
                match arguments:
                    case [argument]:  # most have one, and a starred call builds a list and a tuple for it
                        context.run(callback, argument)
                    case _:
                        context.run(callback, *arguments)
            except KeyboardInterrupt:
                raise
            except SystemExit as request:
                process = context.get(PROCESS)
                if process is None or process.on_system_exit is None:
                    raise
                process.on_system_exit(request)
            except BaseException as error:  # noqa: BLE001  # as asyncio: whatever a callback raises is reported
                name = getattr(callback, "__qualname__", type(callback).__name__)
                details = {"message": f"exception in callback {name}", "exception": error, "callback": name}
                self._on_error(context.get(PROCESS), details)
        self.steps = steps
        if self._failure is not None:
            failure, self._failure = self._failure, None
            raise failure

    def _advance(self) -> SimHandle:
        """Move time to the first timer and return it; make all others that are due then ready, in their order."""
        if self.steps > self._steps_limit:
            raise self._exhausted(f"{self._steps_limit} steps")
        self._instants += 1
        heap = self._heap
        if self._instants % INSTANTS_PER_COLLECTION == 0:
            self._collect_garbage()
        if self._instants % INSTANTS_PER_CLEANUP == 0:
            self._recorder.update()
            if len(heap) > self._heap_size_limit:
                self._drop_cancelled()
        if self._ready:  # a destructor scheduled a callback, which runs before time advances
            return self._ready.popleft()
        while heap:
            when, _, timer = heappop(heap)
            if timer.callback is not None:
                break
        else:
            raise SimDeadlock(self._report("nothing is ready and no timer is set"))
        if when > self._time_limit:
            raise self._exhausted(f"{self._time_limit - START_S:g} virtual s")
        if self.iteration_s:
            when = max(when, self._busy_until)
        self.now = when
        self.elapsed_us = int((when - START_S) * 1e6)
        if self._recorder.is_hashing:
            self._recorder.notes.append(when)
        while heap and heap[0][0] <= when:
            self._ready.append(heappop(heap)[2])
        if self.iteration_s:
            self._ready.append(self._iteration_end)
        return timer

    def _end_iteration(self) -> None:
        """Let the iteration take time, or not. If it does, what becomes due meanwhile joins the next iteration."""
        if not self.is_dissolving and self._rng.random() < SLOW_ITERATIONS:
            self._busy_until = self.now + ceil(self._rng.random() * self.iteration_s * TICKS_PER_S) * TICK_S
            while self._ready:  # `_advance` queues them again, ahead of every timer
                self._timers_set += 1
                heappush(self._heap, (self.now, self._timers_set, self._ready.popleft()))
        elif self._ready:
            self._ready.append(self._iteration_end)

    def _collect_garbage(self) -> None:
        is_full = self._instants % (INSTANTS_PER_COLLECTION * COLLECTIONS_PER_FULL_COLLECTION) == 0
        waiting = asyncio.tasks.all_tasks(self)  # a task that waits forever is kept for the report of a deadlock
        gc.collect(2 if is_full else 0)
        waiting.clear()

    def _drop_cancelled(self) -> None:
        """Rebuild the heap without cancelled timers: most are timeouts, which would stay for their whole time."""
        self._heap[:] = [entry for entry in self._heap if entry[2].callback is not None]
        heapify(self._heap)
        self._heap_size_limit = 2 * len(self._heap) + HEAP_SIZE_MIN

    def fail(self, error: BaseException) -> None:
        """Fail the run after the current step, unless it has already ended."""
        if self._failure is None and not self.is_dissolving:
            self._failure = error
            self._stopping = True

    def escape(self, message: str) -> SimEscape:
        """Return a SimEscape to raise. With `fails_on_escape` it ends the run, even if the caller catches it."""
        error = SimEscape(message)
        if self.fails_on_escape:
            self.fail(error)
        return error

    def _exhausted(self, budget: str) -> SimTimeExhausted:
        message = self._report(f"the budget of {budget} is used up")
        return SimTimeExhausted(message, tasks_by_machine(self.unfinished_tasks()))

    def _report(self, what: str) -> str:
        return f"{what} at {self.now - START_S:.6f} virtual s\n{describe_tasks(self.unfinished_tasks())}"

    def unfinished_tasks(self, process: Process | None = None) -> list[asyncio.Task[Any]]:
        """Return the tasks that are not done, oldest first: those of one process, or all."""
        tasks = [task for task in asyncio.tasks.all_tasks(self) if process in (None, origin_of(task).process)]
        return sorted(tasks, key=lambda task: origin_of(task).number)

    # --- signals ---

    def add_signal_handler(self, sig: int, callback: Callable[..., object], *args: Any) -> None:  # type: ignore[override]
        """Handle a signal of the current process. The `stop` and `restart` faults send SIGTERM."""
        if asyncio.iscoroutine(callback) or inspect.iscoroutinefunction(callback):
            raise TypeError("coroutines cannot be used with add_signal_handler()")
        if sig not in signal.valid_signals():
            raise ValueError(f"invalid signal number {sig}")
        if signal.Signals(sig).name in ("SIGKILL", "SIGSTOP"):
            raise RuntimeError(f"sig {sig:d} cannot be caught")
        current_process().signal_handlers[sig] = partial(callback, *args)

    def remove_signal_handler(self, sig: int) -> bool:
        """Remove a signal handler of the current process, and return whether there was one."""
        return current_process().signal_handlers.pop(sig, None) is not None

    # --- errors ---

    def set_exception_handler(self, handler: Callable[..., object] | None) -> None:
        """Set the exception handler of the current process. The run still records every exception."""
        if handler is not None and not callable(handler):
            raise TypeError(f"A callable object or None is expected, got {handler!r}")
        current_process().exception_handler = handler

    def get_exception_handler(self) -> Any:
        """Return the exception handler of the current process."""
        return current_process().exception_handler

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Record what asyncio would log, for the end of the run."""
        self._on_error(PROCESS.get(None), context)

    def _on_error(self, process: Process | None, context: dict[str, Any]) -> None:
        if process is not None and process.exception_handler is not None and not self.is_dissolving:
            try:
                process.context.copy().run(process.exception_handler, self, context)
            except Exception as error:  # noqa: BLE001  # as in asyncio, it is reported instead of raised
                context = {"message": "exception in the exception handler", "exception": error, "callback": "handler"}
        if self.on_error is not None:
            self.on_error(process, context)
        else:
            sys.stderr.write(f"{context.get('message')}: {context.get('exception')!r}\n")

    # --- teardown ---

    def dissolve(self) -> None:
        """Cancel the tasks of all processes, including killed ones, run them with time frozen, and close those that
        remain.

        Their effects are not recorded. This only keeps their destructors from running later, during another run.
        """
        self.is_dissolving = True
        self._failure = None
        for _ in range(TEARDOWN_ROUNDS):
            if not self._cancel_tasks() and not self._ready:
                break
            with suppress(SimLivelock, SimTimeExhausted):
                self.run_forever()
        else:
            remaining = self.unfinished_tasks()
            for task in remaining:
                abandon(task)
            for task in set(self.unfinished_tasks()).difference(remaining):  # their `finally` blocks started these
                abandon(task)
        self._ready.clear()
        self._heap.clear()
        self._retained.clear()

    def _cancel_tasks(self) -> bool:
        """Cancel the unfinished tasks, and return whether there were any."""
        tasks = self.unfinished_tasks()
        for task in tasks:
            task.cancel()
        return bool(tasks)

    # --- killed and paused processes ---

    def bury(self, handle: SimHandle) -> None:
        """Retain a dead process's callback without running it. If it is a message, report it as undelivered."""
        self._retained.append(handle)
        if self.on_undelivered is not None:
            self.on_undelivered(handle)

    def retain(self, tasks: list[asyncio.Task[Any]]) -> None:
        """Retain a dead process's tasks, so that no destructor runs their `finally` blocks."""
        self._retained.extend(tasks)

    def run_held(self, handles: list[SimHandle]) -> None:
        """Queue the callbacks that were deferred while a process was paused, in their original order.

        The process's callbacks that are already queued are newer, so they move behind these. Otherwise data could
        overtake earlier data, or the accept of its connection.
        """
        if not handles:
            return
        process = handles[0].context[PROCESS]
        newer = [handle for handle in self._ready if handle.context.get(PROCESS) is process]
        for handle in newer:
            self._ready.remove(handle)
        self._ready.extend([*handles, *newer])
