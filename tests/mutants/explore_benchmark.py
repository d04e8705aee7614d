"""Measure how many mutants `explore` finds without their schedules, and in how many CPU seconds.

    python tests/mutants/explore_benchmark.py [--cap SECONDS] [--first SEED] [MUTANT ...]

Each mutant runs on the bundled scenario that uses its feature. A failure counts only if the same seed passes on correct
brokers. That control run is not timed. The exit code is 1 if a control run fails.

A bug in Raft takes more seeds, because only some seeds simulate several controllers. The mutants of
`flusher_mutants.py` need the settings and steps of `tests/search/`.
"""

from __future__ import annotations

import argparse
import logging
import time
from dataclasses import dataclass
from functools import cache, reduce
from importlib import import_module
from pathlib import Path

import pytest
from mutant_catalogue import MUTANTS
from mutant_hunt import Mutant

from fencepost.scenario import Document, Failure, Trial, explored, read_document, try_document, with_override

BUNDLED = Path(__file__).resolve().parents[2] / "scenarios"

SCENARIOS = {
    "replication": ("standard-cluster",),
    "flush": ("standard-cluster", "cluster/topics/orders/config/flush.messages=1"),
    "directories": ("standard-cluster", "cluster/config/log.dirs=/disk1,/disk2"),
    "compaction": ("compaction-under-kills",),
    "groups": ("group-survives-its-coordinator",),
    "transactions": ("exactly-once-under-kills",),
    "shared-copiers": ("../tests/mutants/schedules/frozen-copier",),
    "kip-848": ("kip-848-under-kills",),
    "voters": ("../tests/soak/scenarios/dynamic-quorum",),
    "shares": ("share-group-under-kills",),
}
"""The scenario for each feature, followed by its `--set` options."""


@dataclass(frozen=True, slots=True)
class Search:
    """The outcome for one mutant. `failure` is None if it survived; `false_alarms` failed on correct brokers too."""

    failure: Failure | None
    runs: int
    cpu_s: float
    false_alarms: tuple[int, ...]


def search(mutant: Mutant, cap_s: float, first: int = 1) -> Search:
    """Explore consecutive seeds until one exposes the mutant, or the CPU time is used up."""
    runs, cpu_s = 0, 0.0
    false_alarms: list[int] = []
    while cpu_s < cap_s:
        seed = first + runs
        with pytest.MonkeyPatch.context() as patch:
            mutant.plant(patch)
            started_s = time.process_time()
            trial = run_seed(mutant.feature, seed)
            cpu_s += time.process_time() - started_s
        runs += 1
        if trial.verdict in ("different", "crashed") and cpu_s <= cap_s:
            if passes_without_mutant(mutant.feature, seed):
                return Search(trial.failure, runs, cpu_s, tuple(false_alarms))
            false_alarms.append(seed)
    return Search(None, runs, cpu_s, tuple(false_alarms))


def run_seed(feature: str, seed: int) -> Trial:
    return try_document(explored(scenario_for(feature), seed), seed, "", is_hashing=False)


@cache
def passes_without_mutant(feature: str, seed: int) -> bool:
    return run_seed(feature, seed).verdict == "as-expected"


@cache
def scenario_for(feature: str) -> Document:
    name, *overrides = SCENARIOS[feature]
    return reduce(with_override, overrides, read_document((BUNDLED / f"{name}.yaml").read_text()))


def main() -> int:
    by_name = {mutant.name: mutant for mutant in MUTANTS}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="MUTANT", default=list(by_name))
    parser.add_argument("--cap", type=float, default=120, help="CPU seconds per mutant")
    parser.add_argument("--first", type=int, default=1, help="the first seed")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in by_name]:
        parser.error(f"unknown mutant {unknown[0]!r}; choose from {', '.join(each.name for each in MUTANTS)}")
    logging.disable(logging.CRITICAL)
    import_module("fencepost.server.node.node")  # or the first mutant would pay for it
    print("| Mutant | Runs | CPU, s | First failed check |\n| --- | ---: | ---: | --- |")
    searches = []
    for name in options.names:
        one = search(by_name[name], options.cap, options.first)
        searches.append(one)
        outcome = "not found" if one.failure is None else one.failure.error or one.failure.checks[0]
        outcome += "".join(f"; seed {seed} fails on correct brokers" for seed in one.false_alarms)
        print(f"| {name} | {one.runs} | {one.cpu_s:.1f} | {outcome} |", flush=True)
    found = sum(one.failure is not None for one in searches)
    print(f"\nFound {found} of {len(searches)} mutants, each within {options.cap:g} CPU seconds.")
    return int(any(one.false_alarms for one in searches))


if __name__ == "__main__":
    raise SystemExit(main())
