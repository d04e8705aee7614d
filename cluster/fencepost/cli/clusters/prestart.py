"""The first steps of `fencepost up`, before the slow imports: detach, and start the zygote.

When detaching, a child process becomes the supervisor, and the parent only waits until the cluster is ready. This
module imports as little as possible, and only from the standard library, because each import delays startup.
"""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from fencepost.runtime.collector import ProcessKind, tune_collector
from fencepost.runtime.live.processes.zygote_start import StartedZygote, start_zygote

_COULD_NOT_START = 4

_started: list[StartedZygote] = []
_waiting: list[int] = []  # the pipe to the waiting parent


def start() -> None:
    """Start the nodes' parent process."""
    if hasattr(os, "fork"):
        _started.append(start_zygote())
    tune_collector(ProcessKind.BULK)  # until the imports are done, which create many objects and little garbage


def take() -> StartedZygote | None:
    """Transfer ownership of the started zygote to the caller. Later calls return None."""
    return _started.pop() if _started else None


def is_detached() -> bool:
    """Whether another process waits for this one to be ready."""
    return bool(_waiting)


def detach() -> None:
    """Fork and return in the child. The parent exits when the child exits or calls `release`."""
    if not hasattr(os, "fork"):
        return  # starting the cluster reports the unsupported platform
    while _started:
        _started.pop().abandon()  # it would die with its parent, which is about to exit
    ready_out, ready_in = os.pipe()
    child = os.fork()
    if child == 0:
        os.close(ready_out)
        _waiting.append(ready_in)
        return
    os.close(ready_in)
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the child too, and the child decides
    if os.read(ready_out, 1):
        os._exit(0)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if code < 0:
        os.write(2, b"fencepost: The supervisor was killed before the cluster was ready.\nTry again.\n")
    os._exit(code if code >= 0 else _COULD_NOT_START)


@contextmanager
def tolerating_closed_output() -> Iterator[None]:
    """Keep a detaching cluster running when its output is closed early, as by `up -d | head -1`."""
    try:
        yield
    except BrokenPipeError:
        if not is_detached():
            raise


def release(log: Path) -> None:
    """Leave the terminal and notify the waiting process. Raises BrokenPipeError if that has exited."""
    os.setsid()
    try:
        log.write_bytes(b"")
    except OSError:  # the cluster runs without a log
        log = Path(os.devnull)
    with open(os.devnull, "rb") as nothing, log.open("ab") as written:
        os.dup2(nothing.fileno(), 0)
        os.dup2(written.fileno(), 1)
        os.dup2(written.fileno(), 2)
    ready = _waiting.pop()
    os.write(ready, b"1")
    os.close(ready)
