"""What `run --why` costs on `starter` with one fault, and which setting it lists first.

    python -m tests.bench.why [FAULT ...]

Each fault takes minutes. With BASELINE, a ratio says how many times cheaper this installation is. Against 0.9.0, the
median should be at least 2, and both should list the same setting first.
"""

from __future__ import annotations

import json
import sys
import tempfile
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import yaml
from tests.bench.baseline import programs, without_workers
from tests.bench.experiments import measure

STARTER = Path(__file__).resolve().parents[2] / "scenarios" / "starter.yaml"
FAULTS = {
    "killed-leader": {"kill": "leader(orders-0)"},
    "isolated-leader": {"isolate": "leader(orders-0)"},
    "paused-follower": {"pause": "one(followers(orders-0))"},
    "killed-followers": {"kill": "followers(orders-0)"},
    "killed-consumer": {"kill": "billing"},
    "slow-leader": {"slow": "leader(orders-0)", "latency": "500ms"},
}


class Explained(NamedTuple):
    cpu_s: float
    findings: dict[str, Any]

    @property
    def first_setting(self) -> str:
        sections = [section for section in self.findings["sections"] if section["title"].startswith("Settings")]
        return sections[0]["rows"][0]["labels"][0] if sections else "none"

    @property
    def is_screened(self) -> bool:
        return any("first screened" in remark for remark in self.findings["remarks"])


def explain(program: str, fault: str) -> Explained:
    scenario = yaml.safe_load(STARTER.read_text())
    scenario["steps"] = [{"id": "fault", "at": "5s", "for": "15s", **FAULTS[fault]}]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "fault.yaml").write_text(yaml.safe_dump(scenario, sort_keys=False))
        arguments = ["run", "fault.yaml", "--why", "--jobs=1", "--report=run"]
        usage = measure([*without_workers(program), *arguments], folder)
        return Explained(usage.cpu_s, json.loads(Path(folder, "run", "why.json").read_text()))


def main(*selected: str) -> None:
    """Print the table in Markdown."""
    if set(selected) - set(FAULTS):
        sys.exit(f"No such fault. Choose from: {', '.join(FAULTS)}")
    print("| fault | installation | CPU, s | screened | first setting |\n| --- | --- | ---: | --- | --- |")
    ratios = []
    for fault in selected or FAULTS:
        results = [explain(program, fault) for program in programs()]
        for name, result in zip(("this", "baseline"), results, strict=False):
            screened = "yes" if result.is_screened else "no"
            print(f"| {fault} | {name} | {result.cpu_s:.0f} | {screened} | {result.first_setting} |", flush=True)
        ratios += [baseline.cpu_s / results[0].cpu_s for baseline in results[1:]]
    if ratios:
        print(f"\nMedian ratio: {median(ratios):.2f}")


if __name__ == "__main__":
    main(*sys.argv[1:])
