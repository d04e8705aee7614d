"""What the bundled experiments and a range cost, a sweep beside `--seeds`, and a sweep with ten times the runs.

    python -m tests.bench.sweeps [SEEDS]

The varied settings are timeouts that never expire, so both commands simulate the same work. Their memory is the peak of
all of a command's processes together.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from statistics import median
from typing import NamedTuple

import psutil
from tests.bench.baseline import in_turn

EXPERIMENTS = ("producer-tuning", "election-timeouts", "cost-of-durability")
SWEEP = ("--vary", "r1/request.timeout.ms=29000,30000", "--vary", "p1/request.timeout.ms=29000,30000")
COMBINATIONS = 4
REPEATS = 6
RANGE = ("--vary", "delivery.timeout.ms=4000..60000")
FAILOVER = """
lab: v2
name: patient-producer
duration: 26s
cluster:
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  shop: {produce: orders, rate: 5/s, config: {delivery.timeout.ms: 8000, request.timeout.ms: 3000}}
steps:
  - {id: crash, at: 3s, kill: leader(orders-0), for: 20s}
expect: [{id: no-errors, finally: failed(shop) == 0}]
"""


class Usage(NamedTuple):
    """A command's time, and the peak memory of all its processes and of the largest."""

    seconds: float
    total_mb: float
    largest_mb: float


def measure(*options: str, scenario: str = "demo") -> Usage:
    """Run a scenario on two cores."""
    total_mb = largest_mb = 0.0
    began_s = time.perf_counter()
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "fencepost", "run", scenario, "--jobs=2", *options]
        process = psutil.Popen(command, cwd=folder, stdout=subprocess.DEVNULL)
        while process.poll() is None:
            with suppress(psutil.NoSuchProcess):  # a worker has just ended
                family = [process, *process.children(recursive=True)]
                sizes_mb = [member.memory_info().rss / 1e6 for member in family]
                total_mb, largest_mb = max(total_mb, sum(sizes_mb)), max(largest_mb, *sizes_mb)
            time.sleep(0.05)
    assert process.returncode == 0, command
    return Usage(time.perf_counter() - began_s, total_mb, largest_mb)


def print_experiments() -> None:
    """Print a row for each bundled experiment."""
    print("| Experiment | time | largest process | target |\n| --- | ---: | ---: | ---: |")
    for name in EXPERIMENTS:
        usage = measure("--sweep", scenario=name)
        print(f"| `{name}` | {usage.seconds:.0f} s | {usage.largest_mb:.0f} MB | under 60 s and 300 MB |", flush=True)
    print()


def print_range() -> None:
    """Print the time of a search for the delivery timeout that survives a failover."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "failover.yaml")
        file.write_text(FAILOVER)
        usage = measure(*RANGE, scenario=str(file))
    print("| Range | time | target |\n| --- | ---: | ---: |")
    print(f"| `{RANGE[1]}` | {usage.seconds:.0f} s | under 15 s |\n", flush=True)


def main(seeds: int = 4) -> None:
    """Print the tables in Markdown."""
    measure(*SWEEP)  # the first command also pays for compiling and reading the modules
    print_experiments()
    print_range()
    ratios = []
    commands = [f"--seeds={COMBINATIONS * seeds}"], [*SWEEP, f"--seeds={seeds}"]
    for repeat in range(REPEATS):
        usages = {side: measure(*commands[side]) for side in in_turn(2, repeat)}
        (seeds_s, _, _), (sweep_s, sweep_mb, _) = usages[0], usages[1]
        ratios.append(sweep_s / seeds_s)
    larger_mb = measure(*SWEEP, f"--seeds={10 * seeds}").total_mb
    print(f"| A sweep of {COMBINATIONS * seeds} runs | ratio | target |\n| --- | ---: | ---: |")
    print(f"| time, against `--seeds` | {median(ratios):.2f} | at most 1.1 |")
    print(f"| memory with ten times the runs, against {sweep_mb:.0f} MB | {larger_mb / sweep_mb:.2f} | about 1 |")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
