"""Prints each package's share of the simulator's CPU time, as JSON.

It samples on a timer, because a tracing profiler exaggerates small functions. Time in C code counts for its caller.
"""

from __future__ import annotations

import json
import logging
import signal
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

from tests.bench.simulator import simulate_steady_load

SAMPLE_EVERY_S = 0.001

SPLIT_PACKAGES = ("fencepost.analysis", "fencepost.protocol", "fencepost.runtime", "fencepost.server")
"""Packages that are reported by subpackage."""


@contextmanager
def sampled_packages() -> Iterator[Counter[str]]:
    """Sample the main thread's current package once per millisecond of CPU time while the block runs."""
    counts: Counter[str] = Counter()

    def sample(_: int, frame: FrameType | None) -> None:
        if frame is not None:
            counts[package_of(frame.f_globals.get("__name__", "?"))] += 1

    before = signal.signal(signal.SIGPROF, sample)
    signal.setitimer(signal.ITIMER_PROF, SAMPLE_EVERY_S, SAMPLE_EVERY_S)
    try:
        yield counts
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        signal.signal(signal.SIGPROF, before)


def package_of(module: str) -> str:
    """Return a module's Fencepost package, or the name of its library."""
    parts = module.split(".")
    if parts[0] != "fencepost":
        return parts[0]
    depth = 3 if ".".join(parts[:2]) in SPLIT_PACKAGES else 2
    return ".".join(parts[:depth])


def main() -> None:
    """Profile and print. The first run triggers lazy imports and is not sampled."""
    logging.disable(logging.CRITICAL)
    simulate_steady_load()
    with sampled_packages() as counts:
        simulate_steady_load()
    print(json.dumps({package: count / counts.total() for package, count in counts.most_common()}))


if __name__ == "__main__":
    main()
