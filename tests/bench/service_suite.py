"""Time `fencepost test --jobs 1` on two correct services that have the client's default session timeout.

One is the bundled example with its bug fixed, and the other calls an HTTP API. Arguments choose among the cases, such
as `quick` or `dependency-full`. With BASELINE, another installation runs each case at the same time. The targets are
ratios to the times of release 0.10.0, with which all cases take about 45 minutes.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from tests.bench.baseline import programs

EXAMPLE = Path(__file__).resolve().parents[2] / "scenarios/example/billing.py"
PARKER = Path(__file__).resolve().parents[1] / "service/suite/services/parker.py"
STAGES = {
    "start": "cluster start",
    "faults": "service start",
    "started": "faults",
    "heal": "recovery and read-back",
    "end": "",
}
"""The stages of a schedule, by the phase or step that begins them."""


class Service(NamedTuple):
    """A program, the regular expressions that edit its source, and the words before and after its name."""

    source: Path
    edits: dict[str, str]
    options: str
    arguments: str = ""


BILLING = Service(
    EXAMPLE,
    {'ACKS = "1"': 'ACKS = "all"', r'"(session.timeout|heartbeat.interval).ms": \d+,': ""},
    "--input orders --output invoices",
)
WITH_SINK = Service(
    PARKER,
    {r'group\["group.instance.id"\] = .*': "pass"},  # a static member never waits for a session
    "--input orders --sink api --dead-letter dead",
    "http://{api} dead",
)


class Case(NamedTuple):
    service: Service
    flags: str
    ratio_max: float


CASES = {
    "quick": Case(BILLING, "--quick", 0.55),
    "dependency-quick": Case(WITH_SINK, "--quick", 0.75),
    "full": Case(BILLING, "", 0.8),
    "dependency-full": Case(WITH_SINK, "", 0.8),
}


def stage_times_s(report: Path) -> Counter[str]:
    """Return the time of each stage, added up over the schedules."""
    totals: Counter[str] = Counter()
    for path in report.glob("*/events.jsonl"):
        events = map(json.loads, path.read_text().splitlines())
        marks = (event for event in events if event["kind"] in ("PhaseBegan", "StepFired"))
        times_us = {mark.get("phase") or mark["step"]: mark["t"] for mark in marks}
        totals.update({STAGES[start]: (times_us[end] - times_us[start]) / 1e6 for start, end in pairwise(STAGES)})
    return totals


def edited_source(service: Service) -> str:
    text = service.source.read_text()
    for pattern, replacement in service.edits.items():
        text, count = re.subn(pattern, replacement, text)
        assert count, f"{service.source} no longer has {pattern}"
    return text


def measure(name: str, fencepost: str) -> float:
    """Run a case, and print and return its duration. Raises CalledProcessError unless it passes."""
    service, flags, _ = CASES[name]
    with tempfile.TemporaryDirectory() as directory:
        script = Path(directory, service.source.name)
        script.write_text(edited_source(service))
        options = ["--jobs", "1", *flags.split(), *service.options.split(), "--json", "--report", directory]
        command = [fencepost, "test", *options, "--", sys.executable, str(script), *service.arguments.split()]
        report = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)
        stages_s = stage_times_s(Path(directory))
    stages_s["checks and reports"] = report["wall_s"] - stages_s.total()
    ran = sum(schedule["status"] != "skip" for schedule in report["schedules"])
    print(f"{name}, {fencepost}: {ran} schedules in {report['wall_s']:.0f} s; load average {os.getloadavg()[0]:.1f}")
    print("  " + ", ".join(f"{stage} {time_s:.0f} s" for stage, time_s in stages_s.items()), flush=True)
    return report["wall_s"]


def misses_target(name: str) -> bool:
    """Measure a case, and print its ratio if there is a baseline."""
    with ThreadPoolExecutor() as pool:
        own_s, *baseline_s = pool.map(partial(measure, name), programs())
    if not baseline_s:
        return False
    ratio, ratio_max = own_s / baseline_s[0], CASES[name].ratio_max
    print(f"{name}: {ratio:.3f} times BASELINE, at most {ratio_max}", flush=True)
    return ratio > ratio_max


def main() -> int:
    """Return 1 if a target is missed."""
    names = sys.argv[1:] or list(CASES)
    if unknown := set(names) - set(CASES):
        sys.exit(f"There is no case {min(unknown)}. Choose from {', '.join(CASES)}.")
    missed = [name for name in names if misses_target(name)]
    return int(bool(missed))


if __name__ == "__main__":
    sys.exit(main())
