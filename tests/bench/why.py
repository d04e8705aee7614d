"""What `run --why` costs on the 20 small scenarios of why.yaml, and what it advises. It takes about three minutes.

    python -m tests.bench.why [SCENARIO ...]

With BASELINE, a ratio says how many times cheaper this installation is. Against 0.11.0, the target is 2. The command
fails if the first advice differs, or if a setting that removes the harm is missing.
"""

from __future__ import annotations

import json
import sys
import tempfile
from pathlib import Path
from typing import Any, NamedTuple

import yaml
from tests.bench.baseline import programs, without_workers
from tests.bench.experiments import measure

from fencepost.scenario.why.ranking import Advice

SCENARIOS = yaml.safe_load(Path(__file__).with_suffix(".yaml").read_text())


class Explained(NamedTuple):
    cpu_s: float
    findings: dict[str, Any]

    def labels(self, title: str) -> list[str]:
        sections = [section for section in self.findings["sections"] if section["title"].startswith(title)]
        return [label for section in sections for row in section["rows"] for label in row["labels"]]

    @property
    def first_advice(self) -> str:
        return next(iter(self.labels("Settings")), "none")


def explain(program: str, name: str) -> Explained:
    with tempfile.TemporaryDirectory() as folder:
        scenario = {"lab": "v2", "name": name, **SCENARIOS[name]}
        Path(folder, "why.yaml").write_text(yaml.safe_dump(scenario, sort_keys=False))
        arguments = ["run", "why.yaml", "--why", "--jobs=1", "--report=run"]
        usage = measure([*without_workers(program), *arguments], folder, exit_codes=(0, 1, 3))
        return Explained(usage.cpu_s, json.loads(Path(folder, "run", "why.json").read_text()))


def differences(this: Explained, baseline: Explained) -> list[str]:
    cures = this.labels(Advice.CURE.value)
    found = [f"lacks the cure {cure}" for cure in baseline.labels(Advice.CURE.value) if cure not in cures]
    if this.first_advice != baseline.first_advice:
        found.append(f"the baseline's first advice is {baseline.first_advice}")
    return found


def main(*selected: str) -> None:
    """Print the table in Markdown."""
    if set(selected) - set(SCENARIOS):
        sys.exit(f"No such scenario. Choose from: {', '.join(SCENARIOS)}")
    print("| scenario | runs | CPU, s | first advice |\n| --- | ---: | ---: | --- |")
    total_s, baseline_s, problems = 0.0, 0.0, []
    for name in selected or SCENARIOS:
        this, *baselines = (explain(program, name) for program in programs())
        total_s += this.cpu_s
        ratio = ""
        for baseline in baselines:
            baseline_s += baseline.cpu_s
            ratio = f" ({baseline.cpu_s / this.cpu_s:.2f})"
            problems += [f"{name}: {difference}" for difference in differences(this, baseline)]
        print(f"| {name} | {this.findings['runs']} | {this.cpu_s:.1f}{ratio} | {this.first_advice} |", flush=True)
    print(f"\nTotal: {total_s:.0f} s" + (f", ratio {baseline_s / total_s:.2f}" if baseline_s else ""))
    if problems:
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main(*sys.argv[1:])
