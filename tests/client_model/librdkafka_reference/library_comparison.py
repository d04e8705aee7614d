"""Runs the scenarios of this folder on the model of librdkafka or on the real library, and compares what happened.

    python -m tests.client_model.librdkafka_reference.library_comparison further.yaml local 3 [NAME...]

prints the outcome of each run as a line of JSON.
"""

import json
import sys
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from fencepost.analysis.outcomes.findings import REORDERINGS
from fencepost.scenario import make_plan, read_document, run_in

FOLDER = Path(__file__).parent
COMMON = """
lab: v2
name: comparison
cluster:
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics:
    orders: {replicas: [[b1, b2, b3], [b2, b3, b1], [b3, b1, b2]]}
    single: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}
    risky: {replicas: [[b1, b2]], config: {min.insync.replicas: 1, unclean.leader.election.enable: true}}
"""
EXPECTATIONS = ("waits", "harms", "may")


class Outcome(NamedTuple):
    """What happened to records, and each client's or group's longest wait in seconds, if it ended."""

    harms: dict[str, int]
    waits: dict[str, float]


def cases(file: str) -> dict[str, dict[str, Any]]:
    return yaml.safe_load((FOLDER / file).read_text())


def outcome_of(case: dict[str, Any], backend: str, seed: int = 1, library: str = "librdkafka") -> Outcome:
    scenario = {key: value for key, value in case.items() if key not in EXPECTATIONS}
    scenario["clients"] = {
        name: {"library": library, **({"rate": "6/s"} if "produce" in client else {}), **client}
        for name, client in case["clients"].items()
    }
    plan = make_plan(read_document(COMMON + yaml.safe_dump(scenario, sort_keys=False)))
    result = run_in(backend, plan, seed, "").result
    harms = {
        "failed": result.failed + result.unknown,
        "lost": result.lost,
        "duplicated": result.duplicates,
        "reordered": sum(anomaly.count for anomaly in result.anomalies if anomaly.name in REORDERINGS),
        "repeated": sum(group.repeated for group in result.groups),
        "skipped": sum(group.skipped for group in result.groups),
    }
    waits = {delay.name: delay.longest_s for delay in result.delays if not delay.is_lower_bound}
    return Outcome({harm: count for harm, count in harms.items() if count}, waits)


def overlap(one: tuple[float, float], other: tuple[float, float]) -> bool:
    """Return whether two ranges of waits come within 2 s, or a tenth, of each other."""
    gap_s = max(one[0], other[0]) - min(one[1], other[1])
    return gap_s <= max(2, min(one[1], other[1]) / 10)


def disagreements(model: list[Outcome], real: list[Outcome]) -> list[str]:
    """Return each harm that one side always has and the other never, and each wait whose ranges do not overlap."""
    found = []
    for harm in sorted({harm for outcome in model + real for harm in outcome.harms}):
        in_model, in_real = ({harm in outcome.harms for outcome in side} for side in (model, real))
        if in_model.isdisjoint(in_real):
            found.append(f"{harm}: only {'the model' if True in in_model else 'the real library'}")
    for name in sorted({name for outcome in model + real for name in outcome.waits}):
        ours, theirs = ([each.waits[name] for each in side if name in each.waits] for side in (model, real))
        if not (ours and theirs and overlap((min(ours), max(ours)), (min(theirs), max(theirs)))):
            found.append(f"{name} waits {ours} in the model, and {theirs} with the real library")
    return found


if __name__ == "__main__":
    file, backend, runs, *names = sys.argv[1:]
    for name in names or cases(file):
        for seed in range(1, int(runs) + 1):
            print(json.dumps([name, backend, *outcome_of(cases(file)[name], backend, seed)]), flush=True)
