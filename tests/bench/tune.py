"""What `fencepost tune` costs, as a multiple of `fencepost run` on the same file.

    python -m tests.bench.tune [PROBLEM ...]

The unit is the CPU time of a plain run: every variant as written, on one seed, or on three with standard failures.
It is taken from the search's own runs, so the ratios do not depend on the machine or its load.
The command fails if an answer is wrong, or if a problem misses a target.
"""

from __future__ import annotations

import sys
import time
from math import inf
from pathlib import Path
from typing import NamedTuple

from fencepost.runtime.worker import silence_clients
from fencepost.scenario import read_document
from fencepost.scenario.library import known_scenario
from fencepost.scenario.tune.cases import plain_cases
from fencepost.scenario.tune.problem import Problem
from fencepost.scenario.tune.result import result_of
from fencepost.scenario.tune.trials import RunSpec

EXAMPLE = known_scenario("zone-loss-and-pause").path.read_text()
ZONES = """
lab: v2
name: zones
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: [{id: c1, rack: a}, {id: c2, rack: b}, {id: c3, rack: c}]
  topics: {orders: {partitions: 6, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  shop: {produce: orders, rate: 2/s, instances: 3, rack: [a, b, c]}
  worker: {consume: orders, group: billing, committed: end, instances: 3, rack: [a, b, c], work: 20ms}
failures: all
expect:
  - {id: writes, finally: delay(shop) < 25s}
  - {id: reads, finally: "delay(group:billing) < 35s"}
  - {id: durable, finally: no-lost-acks}
"""


class Target(NamedTuple):
    """`candidate` and `total` are multiples of `run`."""

    text: str
    answer: str
    candidate: float = inf
    total: float = inf
    runs: float = inf


PROBLEMS = {
    "example": Target(EXAMPLE, "confirmed", runs=113),
    "conflict": Target(EXAMPLE.replace("for: 7s", "for: 30s").replace("duration: 12s", "duration: 36s"), "conflict"),
    "failures": Target(ZONES, "confirmed", candidate=2, total=6),
    "large": Target(Path(__file__).with_suffix(".yaml").read_text(), "confirmed"),
}


class TimedPool:
    """Runs in this process, and keeps the CPU time of each run."""

    def __init__(self):
        self.cpu_s = {}

    def map_unordered(self, function, calls):
        for arguments in calls:
            started = time.process_time()
            trial = function(*arguments)
            self.cpu_s[trial.run] = time.process_time() - started
            yield trial


def measure(name: str) -> bool:
    target = PROBLEMS[name]
    started, pool, problem = time.process_time(), TimedPool(), Problem(read_document(target.text))
    candidate_s = inf
    for step, trials in problem.solve(pool):  # noqa: B007 - the last trials are the result
        if step.stage == "confirming":
            candidate_s = min(candidate_s, time.process_time() - started)
    total_s, result = time.process_time() - started, result_of(problem, step.finding, trials)
    plain = {RunSpec((), case) for case in plain_cases(problem, {})}
    run_s = sum(cpu_s for run, cpu_s in pool.cpu_s.items() if run in plain)
    candidate, total = candidate_s / run_s, total_s / run_s
    print(
        f"| {name} | {result.runs} | {total_s:.0f} | {candidate:.1f} | {total:.1f} "
        f"| {result.answer}: {' '.join(result.settings)} |",
        flush=True,
    )
    is_fast = candidate <= target.candidate and total <= target.total and result.runs <= target.runs
    return result.answer == target.answer and is_fast


def main(*selected: str) -> None:
    """Print the table in Markdown."""
    if set(selected) - set(PROBLEMS):
        sys.exit(f"No such problem. Choose from: {', '.join(PROBLEMS)}")
    silence_clients()
    print("| problem | runs | CPU, s | first candidate / run | with windows / run | answer |")
    print("| --- |" + " ---: |" * 4 + " --- |")
    if missed := [name for name in selected or PROBLEMS if not measure(name)]:
        sys.exit(f"Missed: {', '.join(missed)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
