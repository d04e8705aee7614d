"""Patches that make unmodified libraries take time and randomness from the simulation for the length of a run.

A run shares its process with the caller's other threads, such as those of pytest plugins and fixtures. Each stand-in
therefore calls the real function unless its own thread is running a simulation. That also keeps a reference valid that
was taken during a run and outlives it.
"""

from __future__ import annotations

import asyncio
import gc
import os
import random
import signal
import socket
import threading
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from random import Random
from types import MethodType
from typing import Any, NoReturn

from fencepost.runtime.sim.loop import SimLoop

EPOCH_S = 1_767_225_600.0
"""The wall-clock time at which the monotonic clock is zero: the first second of 2026, UTC."""

NODE_NUMBER = 0x02_00_00_00_00_01
"""The MAC address that `uuid` sees; the high bit marks it as locally administered."""

Patch = tuple[Any, str, Any]
"""An object, the name of an attribute, and the attribute's value during a run."""


class _ThreadState(threading.local):
    loop: SimLoop | None = None
    entropy: Random


_thread = _ThreadState()
_one_run = threading.RLock()  # the patches and the `random` module are process-wide

_ABSENT = object()
_overridden: dict[tuple[Any, str], dict[Any, Any]] = {}
"""By owner and attribute: each patch that other code had replaced when its run ended, with the value before the run."""


def current_loop() -> SimLoop | None:
    """Return the loop of the simulation that this thread is running."""
    return _thread.loop


@contextmanager
def patched(patches: Iterable[Patch]) -> Iterator[None]:
    """Set attributes of modules and classes, and restore them afterwards."""
    with _one_run, ExitStack() as undo:
        for owner, name, value in patches:
            original = vars(owner).get(name, _ABSENT)
            setattr(owner, name, value)
            undo.callback(_unpatch, owner, name, value, original)
        yield


def _unpatch(owner: Any, name: str, value: Any, original: Any) -> None:
    originals = _overridden.get((owner, name), {})
    for wrapper, wrapped in originals.items():
        if wrapped is value:  # the overridden patch was on top of this one
            originals[wrapper] = original
    if callable(value) and vars(owner).get(name) is not value:
        _overridden.setdefault((owner, name), {})[value] = original
    _restore(owner, name, original)


def _restore(owner: Any, name: str, original: Any) -> None:
    if original is not _ABSENT:
        setattr(owner, name, original)
    elif name in vars(owner):
        delattr(owner, name)


def remove_stale_patches() -> None:
    """Remove the patches of finished runs that a mock has put back. Call it between runs.

    A mock that is set during a run takes the run's patch for the original, and restores that when its test ends.
    """
    with _one_run:
        for (owner, name), originals in list(_overridden.items()):
            for patch, original in originals.items():
                if vars(owner).get(name) is patch:
                    _restore(owner, name, original)
                    del _overridden[owner, name]
                    break


@contextmanager
def outside_simulation() -> Iterator[None]:
    """Give a block real time and randomness, and keep it from advancing the seed's."""
    loop, state = _thread.loop, random.getstate()
    _thread.loop = None
    try:
        yield
    finally:
        _thread.loop = loop
        random.setstate(state)


def stand_in(real: Callable[..., Any], simulated: Callable[..., Any]) -> Callable[..., Any]:
    """Return a function that calls `simulated(loop, ...)` in a simulation, and `real(...)` elsewhere."""

    def call(*arguments: Any, **keywords: Any) -> Any:
        __tracebackhide__ = True
        loop = _thread.loop
        return real(*arguments, **keywords) if loop is None else simulated(loop, *arguments, **keywords)

    return call


def escape(message: str) -> Callable[..., NoReturn]:
    """Return the simulated side of a stand-in that rejects the call with SimEscape."""

    def reject(loop: SimLoop, /, *_: object, **__: object) -> NoReturn:
        __tracebackhide__ = True
        raise loop.escape(message)

    return reject


class Randomness:
    """The state of the `random` module and of `os.urandom` in one run. It is kept while the run is suspended."""

    def __init__(self, seed: str) -> None:
        self.module_state = Random(f"{seed}/global").getstate()
        self.entropy = Random(f"{seed}/urandom")


@contextmanager
def simulated_environment(loop: SimLoop, randomness: Randomness) -> Iterator[None]:
    """Give this thread the loop's time and the seed's randomness, and restore everything afterwards.

    Automatic garbage collection is off, because it would run destructors at varying times. The loop collects instead.
    """
    with patched(_PATCHES), ExitStack() as undo:
        if gc.isenabled():
            undo.callback(gc.enable)
            gc.disable()
        undo.callback(random.setstate, random.getstate())
        random.setstate(randomness.module_state)
        _leave_running_loop(undo)
        undo.callback(setattr, _thread, "loop", _thread.loop)
        _thread.loop, _thread.entropy = loop, randomness.entropy
        _end_run_on_alarm(loop, undo)
        yield
        randomness.module_state = random.getstate()


def _leave_running_loop(undo: ExitStack) -> None:
    """The caller may be a coroutine, such as a notebook's cell. From Python 3.14, a thread has one current task."""
    outer = asyncio._get_running_loop()
    if outer is not None and (task := asyncio.current_task(outer)) is not None:
        asyncio._leave_task(outer, task)
        undo.callback(asyncio._enter_task, outer, task)
    undo.callback(asyncio._set_running_loop, outer)
    asyncio._set_running_loop(None)


def _end_run_on_alarm(loop: SimLoop, undo: ExitStack) -> None:
    """Make an exception from the SIGALRM handler (pytest-timeout) end the run, not just the task that it interrupts."""
    if not hasattr(signal, "SIGALRM") or threading.current_thread() is not threading.main_thread():
        return
    handler = signal.getsignal(signal.SIGALRM)
    if not callable(handler):
        return

    def on_alarm(*arguments: Any) -> None:
        __tracebackhide__ = True
        try:
            handler(*arguments)
        except BaseException as error:
            loop.fail(error)
            raise

    signal.signal(signal.SIGALRM, on_alarm)
    undo.callback(signal.signal, signal.SIGALRM, handler)


# Clients call these three for every record, so they avoid the extra call of `stand_in`.


def _monotonic(real: Callable[[], float]) -> float:
    loop = _thread.loop
    return real() if loop is None else loop.now


def wall_time_s(loop: SimLoop) -> float:
    """Return the simulated seconds since 1970."""
    return EPOCH_S + loop.skipped_s + loop.now


def _wall_time(real: Callable[[], float]) -> float:
    loop = _thread.loop
    return real() if loop is None else wall_time_s(loop)


def _running_loop(real: Callable[[], asyncio.AbstractEventLoop]) -> asyncio.AbstractEventLoop:
    return _thread.loop or real()  # asyncio's own makes a system call each time


def _function(owner: Any, name: str, simulated: Callable[..., Any]) -> Patch:
    # Like a built-in function, a staticmethod object is callable and gets no `self` as a class attribute.
    return owner, name, staticmethod(stand_in(getattr(owner, name), simulated))


def _fast_function(owner: Any, name: str, dispatch: Callable[[Any], Any]) -> Patch:
    return owner, name, MethodType(dispatch, getattr(owner, name))


def _at_virtual_time(real: Callable[[float], Any], loop: SimLoop, seconds: float | None = None) -> Any:
    return real(wall_time_s(loop) if seconds is None else seconds)


def _strftime(real: Callable[..., str], _loop: SimLoop, form: str, when: Any = None) -> str:
    return real(form, time.localtime() if when is None else when)


_TIME_AND_ENTROPY = (
    _fast_function(time, "time", _wall_time),
    _fast_function(time, "monotonic", _monotonic),
    _fast_function(time, "perf_counter", _monotonic),
    _function(time, "time_ns", lambda loop: int(wall_time_s(loop) * 1e9)),
    _function(time, "monotonic_ns", lambda loop: int(loop.now * 1e9)),
    _function(time, "perf_counter_ns", lambda loop: int(loop.now * 1e9)),
    *(
        _function(time, name, partial(_at_virtual_time, getattr(time, name)))
        for name in ("gmtime", "localtime", "ctime")
    ),
    _function(time, "strftime", partial(_strftime, time.strftime)),
    _function(time, "sleep", escape("time.sleep would leave the simulation. Use `await asyncio.sleep()`.")),
    _function(os, "urandom", lambda _, size: _thread.entropy.randbytes(size)),
)

STAND_INS = {getattr(owner, name): value for owner, name, value in _TIME_AND_ENTROPY}
"""The stand-in for each real function that an application may have imported by name."""


_PATCHES: tuple[Patch, ...] = (
    *_TIME_AND_ENTROPY,
    _fast_function(asyncio, "get_running_loop", _running_loop),
    _fast_function(asyncio.events, "get_running_loop", _running_loop),
    _fast_function(asyncio, "get_event_loop", _running_loop),
    (random, "_urandom", STAND_INS[os.urandom]),
    (uuid, "_generate_time_safe", None),
    (uuid, "_last_timestamp", None),
    (uuid, "_last_timestamp_v6", None),
    (uuid, "_last_timestamp_v7", None),
    (uuid, "_last_counter_v7", 0),
    _function(os, "getpid", lambda _: 1),
    _function(uuid, "getnode", lambda _: NODE_NUMBER),
    _function(socket, "gethostname", lambda _: "simulation"),
    _function(socket, "getfqdn", lambda *_: "simulation"),
    _function(socket, "create_connection", escape("socket.create_connection would leave the simulation")),
    _function(socket, "getaddrinfo", escape("socket.getaddrinfo would leave the simulation")),
)
