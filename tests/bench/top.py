"""Measures what it costs to watch an idle cluster with `fencepost top`: `python -m tests.bench.top`.

It counts the CPU time of `top`, and what the cluster's processes use beyond their time without a watcher. It fails if
the sum reaches the target on a small cluster.
"""

from __future__ import annotations

import os
import pty
import select
import subprocess
import sys
import time
from collections.abc import Sequence

import psutil
from tests.bench.baseline import FENCEPOST
from tests.bench.clusters import fencepost_cluster

TARGET_PERCENT = 5.0
_WINDOW_S = 10.0
_SETTLE_S = 3.0


def _read(terminal: int, seconds: float, until: bytes | None = None) -> None:
    """Drain the terminal, so that `top` never blocks on it."""
    deadline_s = time.monotonic() + seconds
    while (left_s := deadline_s - time.monotonic()) > 0:
        output = os.read(terminal, 1 << 16) if select.select([terminal], [], [], left_s)[0] else b""
        if until is not None and until in output:
            return
    if until is not None:
        raise TimeoutError("top drew no partition")


def _percent_of_core(pids: Sequence[int], terminal: int) -> list[float]:
    def used_s() -> list[float]:
        return [sum(psutil.Process(pid).cpu_times()[:2]) for pid in pids]

    _read(terminal, _SETTLE_S)
    before = used_s()
    _read(terminal, _WINDOW_S)
    return [100 * (end - start) / _WINDOW_S for start, end in zip(before, used_s(), strict=True)]


def _measure(partitions: int) -> tuple[float, float]:
    """Return the share of a core that `top` takes, and that it adds to the cluster, in percent."""
    ours, theirs = pty.openpty()
    with fencepost_cluster("--topic", f"orders:{partitions}:3") as peer:
        unwatched = sum(_percent_of_core(peer.pids, ours))
        command, environment = [FENCEPOST, "top", "--name", peer.cluster], {**os.environ, "TERM": "xterm"}
        with subprocess.Popen(command, stdin=theirs, stdout=theirs, env=environment) as top:
            try:
                _read(ours, 60, until=b"high watermark")
                own, *watched = _percent_of_core((top.pid, *peer.pids), ours)
            finally:
                top.kill()
    return own, sum(watched) - unwatched


def main() -> None:
    totals = []
    for partitions in (3, 1000):
        own, added = _measure(partitions)
        totals.append(own + added)
        print(f"{partitions} partitions: top takes {own:.1f} % of a core, and adds {added:.1f} % to the cluster")
    sys.exit(totals[0] >= TARGET_PERCENT)


if __name__ == "__main__":
    main()
