"""Time `fencepost test --jobs 1` on the bundled example with its bug fixed: with `--quick`, and the full suite.

BASELINE adds the full suite of another installation, which the targets then refer to. Each full suite takes about
eight minutes.

With the argument `dependency`, it instead times a service that calls an HTTP API, in both installations at once.
"""

import json
import os
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import pairwise
from pathlib import Path

from tests.bench.baseline import programs

QUICK_RATIO_MAX, FULL_RATIO_MAX = 0.25, 1.15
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


def stage_times_s(report: Path) -> Counter[str]:
    """Return the time of each stage, added up over the schedules."""
    totals: Counter[str] = Counter()
    for path in report.glob("*/events.jsonl"):
        events = map(json.loads, path.read_text().splitlines())
        marks = (event for event in events if event["kind"] in ("PhaseBegan", "StepFired"))
        times_us = {mark.get("phase") or mark["step"]: mark["t"] for mark in marks}
        totals.update({STAGES[start]: (times_us[end] - times_us[start]) / 1e6 for start, end in pairwise(STAGES)})
    return totals


def measure(label: str, fencepost: str, *flags: str) -> float:
    """Run the suite, and print and return its duration. Raises CalledProcessError unless it passes."""
    with tempfile.TemporaryDirectory() as directory:
        service = Path(directory, EXAMPLE.name)
        service.write_text(EXAMPLE.read_text().replace('ACKS = "1"', 'ACKS = "all"'))
        options = ["--input", "orders", "--output", "invoices", "--strict", "--json", "--report", directory]
        command = [fencepost, "test", "--jobs", "1", *flags, *options, "--", sys.executable, str(service)]
        report = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)
        stages_s = stage_times_s(Path(directory))
    stages_s["checks and reports"] = report["wall_s"] - stages_s.total()
    passed = sum(schedule["status"] == "pass" for schedule in report["schedules"])
    print(f"{label}: {passed} schedules in {report['wall_s']:.0f} s; load average {os.getloadavg()[0]:.1f}")
    print("  " + ", ".join(f"{stage} {time_s:.0f} s" for stage, time_s in stages_s.items()), flush=True)
    return report["wall_s"]


def time_with_dependency_s(flags: list[str], fencepost: str) -> float:
    """Return the duration of a test of a service with a sink. Raises CalledProcessError unless it passes."""
    with tempfile.TemporaryDirectory() as directory:
        options = ["--input", "orders", "--sink", "api", "--dead-letter", "dead", "--json", "--report", directory]
        service = [sys.executable, str(PARKER), "http://{api}", "dead"]
        command = [fencepost, "test", "--jobs", "1", *flags, *options, "--", *service]
        return json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)["wall_s"]


def ratio_with_dependency(label: str, *flags: str) -> float:
    """Print and return this installation's time as a multiple of the baseline's."""
    if len(programs()) < 2:
        sys.exit("Set BASELINE to the path of another installation's `fencepost`.")
    with ThreadPoolExecutor() as pool:
        own_s, baseline_s = pool.map(partial(time_with_dependency_s, list(flags)), programs())
    ratio = own_s / baseline_s
    print(f"{label}: {own_s:.0f} s, BASELINE {baseline_s:.0f} s: {ratio:.3f} times, at most {FULL_RATIO_MAX}")
    return ratio


def main() -> int:
    """Return 1 if a target is missed."""
    if sys.argv[1:] == ["dependency"]:
        return int(max(ratio_with_dependency("quick", "--quick"), ratio_with_dependency("full")) > FULL_RATIO_MAX)
    fencepost, *baseline = programs()
    quick_s, full_s = measure("quick", fencepost, "--quick"), measure("full", fencepost)
    reference_s = measure("BASELINE", *baseline) if baseline else full_s
    print(f"quick: {quick_s / reference_s:.3f} times the suite's time, at most {QUICK_RATIO_MAX}")
    if baseline:
        print(f"full: {full_s / reference_s:.3f} times, at most {FULL_RATIO_MAX}")
    return int(quick_s > QUICK_RATIO_MAX * reference_s or full_s > FULL_RATIO_MAX * reference_s)


if __name__ == "__main__":
    sys.exit(main())
