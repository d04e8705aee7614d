"""Measures the speed of the simulator, alone and during exploration."""

from __future__ import annotations

import json
import subprocess
import sys
import time

from tests.bench.clusters import FENCEPOST

EXPLORED = 1000  # enough to amortize a start-up of one second


def simulator_speed() -> float:
    """Return virtual seconds per wall second of the simulator alone, without tracing."""
    run = [sys.executable, "-m", "tests.bench.simulator"]
    return float(subprocess.run(run, capture_output=True, text=True, check=True).stdout)


def simulator_packages() -> dict[str, float]:
    """Return the share of each package in the simulator's time, the largest first."""
    run = [sys.executable, "-m", "tests.bench.package_profile"]
    shares: dict[str, float] = json.loads(subprocess.run(run, capture_output=True, text=True, check=True).stdout)
    return shares


def explored_per_hour() -> float:
    """Return how many seeds of the standard cluster are explored in an hour, with all checks."""
    begun = time.perf_counter()
    explore = [FENCEPOST, "explore", "standard-cluster", "--first", "1", "--seeds", str(EXPLORED), "--keep-going"]
    subprocess.run([*explore, "--no-shrink"], check=True, stdout=subprocess.DEVNULL)
    return EXPLORED * 3600 / (time.perf_counter() - begun)
