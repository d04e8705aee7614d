"""Measures the CPU time of lessons, searches and the export: `python -m tests.bench.lesson_cost [REPEATS]`."""

from __future__ import annotations

import os
import statistics
import subprocess
import sys
import tempfile

from tests.bench.baseline import in_turn, programs

LESSONS = ("topics-and-offsets", "rebalance-storm --variant static-members", "figure-8")
"""The first lesson, one with many events and a variant, and one that draws messages."""

SEARCHES = ("NotEnoughReplicasException", "why does a follower leave the ISR")


def _cpu_s(program: str, arguments: str, directory: str, verb: str = "learn") -> float:
    command, before = [program, verb, *arguments.split()], os.times()
    subprocess.run(
        command, cwd=directory, env=os.environ | {"FENCEPOST_HOME": directory}, capture_output=True, check=True
    )
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


def lesson_cost(repeats: int = 5) -> None:
    """Print the median ratio for each lesson. The target is at most 1.1."""
    compared = programs()
    if len(compared) == 1:
        print("Lessons are measured only against a BASELINE.")
        return
    print("| lesson | CPU time / baseline |\n| --- | ---: |")
    with tempfile.TemporaryDirectory() as directory:
        for program in compared:
            _cpu_s(program, f"{LESSONS[0]} --answer 1", directory)  # fills the bytecode cache
        for lesson in LESSONS:
            rounds = [
                {side: _cpu_s(compared[side], f"{lesson} --answer 1", directory) for side in in_turn(2, turn)}
                for turn in range(repeats)
            ]
            print(f"| {lesson} | {statistics.median(times[0] / times[1] for times in rounds):.2f} |", flush=True)


def lookup_cost(repeats: int = 5) -> None:
    """Print the median ratio of each search to the list of lessons (target: at most 2) and to a BASELINE (1.2)."""
    program, *baselines = programs()
    print("| search | compared with | ratio of CPU time |\n| --- | --- | ---: |")
    with tempfile.TemporaryDirectory() as directory:
        for words in SEARCHES:
            references = {"list of lessons": (program, "")}
            if baselines:
                references["baseline"] = (baselines[0], words)
            for name, reference in references.items():
                ratios = [_cpu_s(program, words, directory) / _cpu_s(*reference, directory) for _ in range(repeats + 1)]
                median = statistics.median(ratios[1:])  # the first round fills the bytecode cache
                print(f"| {words} | {name} | {median:.2f} |", flush=True)
    print()


def export_cost() -> None:
    """Print the CPU time of exporting the whole course. The target is at most 1.2 times that of a BASELINE."""
    times = []
    for program in programs():
        with tempfile.TemporaryDirectory() as directory:
            _cpu_s(program, f"first --only {LESSONS[0]} --jobs 1", directory, "export")  # fills the bytecode cache
            times.append(_cpu_s(program, "site --jobs 1", directory, "export"))
        print(f"Export with {program}: {times[-1]:.1f} s of CPU time", flush=True)
    if len(times) > 1:
        print(f"Export / baseline: {times[0] / times[1]:.2f}")


if __name__ == "__main__":
    lookup_cost(*map(int, sys.argv[1:]))
    lesson_cost(*map(int, sys.argv[1:]))
    export_cost()
