"""Compares the CPU time of a seed of the search with BASELINE's: `python -m tests.bench.search_cost [SEEDS]`.

The search is not installed with the package, so BASELINE must be `.venv/bin/fencepost` in a checkout.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from tests.bench.baseline import in_turn, programs

TURNS = 4

_MEASURE = """
import logging, sys, time
from tests.search.swarm import try_seed
logging.disable()
try_seed(0)  # imports the server
began_s = time.process_time()
for seed in sys.argv[1:]:
    try_seed(int(seed))
print(time.process_time() - began_s)
"""


def _cpu_s(program: Path, seeds: range) -> float:
    checkout = next((parent for parent in program.parents if (parent / "tests/search").is_dir()), None)
    if checkout is None:
        print(f"The search is not measured, because {program} is not in a checkout that has it.")
        sys.exit()
    command = [program.with_name("python"), "-c", _MEASURE, *map(str, seeds)]
    return float(subprocess.check_output(command, cwd=checkout))


def search_cost(seeds: int = 200) -> None:
    """Print the mean CPU time of a seed. The target is at most 3 times that of 0.7.0."""
    compared = [Path(program) for program in programs()]
    totals_s = [0.0] * len(compared)
    for turn in range(TURNS):
        for side in in_turn(len(compared), turn):
            totals_s[side] += _cpu_s(compared[side], range(1 + turn, 1 + seeds, TURNS))
    own_s, *baselines_s = totals_s
    ratios = [f"{own_s / baseline_s:.2f} times the baseline's" for baseline_s in baselines_s]
    print(f"A seed of the search: {own_s / seeds:.2f} s of CPU time", *ratios, sep=", ")


if __name__ == "__main__":
    search_cost(*map(int, sys.argv[1:]))
