"""Measures the bundled scenarios with and without overtime: `python -m tests.bench.overtime_cost [SCENARIO...]`.

The targets against 0.10.0 are at most 1.03 for the scenarios without overtime, and 0.85 for those with it.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile

from tests.bench.baseline import in_turn, programs, without_workers

from fencepost.scenario.library import known_scenarios


def _run(program: str, scenario: str, directory: str) -> tuple[float, bool]:
    """Return the CPU time of all variants, and whether any had overtime."""
    command = [*without_workers(program), "run", scenario, "--all-variants", "--json", "--no-report"]
    before = os.times()
    environment = os.environ | {"FENCEPOST_HOME": directory}
    output = subprocess.run(command, cwd=directory, env=environment, capture_output=True, check=True).stdout
    after = os.times()
    cpu_s = after.children_user + after.children_system - before.children_user - before.children_system
    return cpu_s, b'"backlog_s"' in output


def overtime_cost(scenarios: list[str]) -> None:
    """Print the ratios of CPU time to a BASELINE."""
    compared = programs()
    if len(compared) == 1:
        print("Overtime is measured only against a BASELINE.")
        return
    totals_s = {"without overtime": [0.0, 0.0], "with overtime": [0.0, 0.0]}
    with tempfile.TemporaryDirectory() as directory:
        for program in compared:
            _run(program, "demo", directory)  # fills the bytecode cache
        for turn, scenario in enumerate(scenarios):
            runs = {side: _run(compared[side], scenario, directory) for side in in_turn(2, turn)}
            has_overtime = any(has_own for _, has_own in runs.values())
            for side, (cpu_s, _) in runs.items():
                totals_s["with overtime" if has_overtime else "without overtime"][side] += cpu_s
    print("| scenarios | CPU time / baseline |\n| --- | ---: |")
    for name, (own_s, baseline_s) in totals_s.items():
        if baseline_s:
            print(f"| {name} | {own_s / baseline_s:.2f} |")


if __name__ == "__main__":
    bundled = [known.name for known in known_scenarios() if not known.is_exercise and not known.is_mission]
    overtime_cost(sys.argv[1:] or bundled)
