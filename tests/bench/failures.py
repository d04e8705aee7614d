"""What the standard failures cost.

    python -m tests.bench.failures [SIZE ...]

Each size runs every case on three seeds in this process. On two cores, `fencepost run` takes about half the CPU time.
The command fails if a size misses its target, or if thirty like brokers have more cases than three.
"""

from __future__ import annotations

import gc
import sys
import time

from fencepost.runtime.worker import silence_clients
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.language.document import patched
from fencepost.scenario.language.planning.standard_failures import SEEDS
from fencepost.scenario.library import known_scenario
from fencepost.scenario.study.study import StudyRequest, cases_of

EXAMPLE = read_document(known_scenario("game-day").path.read_text())


def brokers(count):
    return [{"id": f"b{number + 1}", "rack": "abc"[number % 3]} for number in range(count)]


LARGE = {
    "cluster": {"brokers": brokers(6), "topics": {"orders": {"partitions": 24}}},
    "clients": {"shop": {"rate": "50/s", "instances": 4}, "worker": {"instances": 8, "work": "5ms"}},
}
SIZES = {"example": (EXAMPLE, 120), "large": (patched(EXAMPLE, LARGE), 480)}
"""Each scenario with its target in CPU seconds: one minute and four minutes on two cores."""


def case_count(document):
    return len(cases_of(StudyRequest(document=document)).plans)


def measure(name):
    document, target_s = SIZES[name]
    started, cases = time.process_time(), cases_of(StudyRequest(document=document)).plans
    for case in cases:
        for seed in range(1, 1 + SEEDS):
            run_in_simulation(make_plan(document, case.variant), seed, "")
            gc.collect()
    cpu_s = time.process_time() - started
    print(f"| {name} | {len(cases)} | {cpu_s:.0f} | {target_s} |", flush=True)
    return cpu_s <= target_s


def main(*selected):
    """Print the table in Markdown."""
    if set(selected) - set(SIZES):
        sys.exit(f"No such size. Choose from: {', '.join(SIZES)}")
    silence_clients()
    print("| size | cases | CPU, s | target |\n| --- | ---: | ---: | ---: |")
    missed = [name for name in selected or SIZES if not measure(name)]
    thirty = case_count(patched(EXAMPLE, {"cluster": {"brokers": brokers(30)}}))
    print(f"| example with 30 brokers | {thirty} | | |")
    if thirty > case_count(EXAMPLE):
        missed.append("30 brokers")
    if missed:
        sys.exit(f"Missed: {', '.join(missed)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
