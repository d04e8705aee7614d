"""Ends a simulation with an error just before it reaches a cap on memory. Linux only.

At the cap, a container's process is killed without a message. Under `ulimit`, any allocation can fail, even one in
native code or in the handler of that error.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path

from fencepost.cli.runs.progress_bar import clear_progress
from fencepost.cli.runs.run_estimate import SMALLER_RUN_ADVICE, memory_text
from fencepost.lab.errors import COULD_NOT_START

_CONTAINER_CAPS = (Path("/sys/fs/cgroup/memory.max"), Path("/sys/fs/cgroup/memory/memory.limit_in_bytes"))
_STATUS_FILE = "/proc/self/status"
_UNLIMITED_BYTES = 2**62
_USABLE_SHARE = 0.95
_INTERVAL_S = 0.05


@contextmanager
def exit_at_memory_cap() -> Iterator[None]:
    """Watch the process during a block, unless a profiler has the timer."""
    can_measure = os.path.exists(_STATUS_FILE) and find_spec("resource") is not None
    can_watch = can_measure and threading.current_thread() is threading.main_thread()
    caps = _caps() if can_watch else {}
    if not caps or signal.getsignal(signal.SIGPROF) not in (signal.SIG_DFL, signal.SIG_IGN):
        yield
        return

    def check(*_: object) -> None:
        used = _sizes(_STATUS_FILE)
        for measure, cap_bytes in caps.items():
            if used.get(measure, 0) > _USABLE_SHARE * cap_bytes:
                clear_progress()
                cause = f"The run needs more memory than its limit of {memory_text(cap_bytes)}."
                print(f"fencepost: {cause}\nRaise the limit, or {SMALLER_RUN_ADVICE}.", file=sys.stderr, flush=True)
                os._exit(COULD_NOT_START)  # an exception would end only the simulated task that it interrupts

    signal.signal(signal.SIGPROF, check)
    signal.setitimer(signal.ITIMER_PROF, _INTERVAL_S, _INTERVAL_S)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        signal.signal(signal.SIGPROF, signal.SIG_IGN)  # by default, a last signal would end the process


def _caps() -> dict[str, int]:
    """Return each cap in bytes, by the field of /proc/self/status that it limits."""
    import resource

    caps = {"VmSize": resource.getrlimit(resource.RLIMIT_AS)[0], "VmData": resource.getrlimit(resource.RLIMIT_DATA)[0]}
    for file in _CONTAINER_CAPS:
        is_capped = os.access(file, os.R_OK) and file.read_text().strip().isdigit()
        if is_capped and not _sizes("/proc/meminfo").get("SwapTotal"):  # with swap, a run can go beyond it
            caps["RssAnon"] = int(file.read_text())
    return {measure: cap_bytes for measure, cap_bytes in caps.items() if 0 < cap_bytes < _UNLIMITED_BYTES}


def _sizes(file: str) -> dict[str, int]:
    lines = (line.split() for line in Path(file).read_text().splitlines() if line.endswith(" kB"))
    return {name.removesuffix(":"): int(kilobytes) * 1024 for name, kilobytes, _ in lines}
