"""Turns a captured run of Apache Kafka into a fixture, and reads and writes fixtures."""

from __future__ import annotations

import json
import re
from datetime import datetime
from pathlib import Path

import yaml

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.trace.events import REFUSED, StepEnded, StepFired, Traced
from fencepost.base.trace.restarts import GracePeriodExpired
from fencepost.lab.targets.kafka.distribution import VERSION
from fencepost.lab.targets.kafka.metadata_log import partition_changes
from fencepost.lab.targets.kafka.node_files import BROKER_IS_UP, CONTROLLER_IS_UP
from fencepost.parity.outcome import faults_began_s, outcome_of
from fencepost.scenario import read_document
from fencepost.scenario.language.planning.planner import make_plan

RECORDED = Path(__file__).parent / "recorded"
WITH_GROUPS = Path(__file__).parent / "with_groups"
REPEATED = Path(__file__).parent / "repeated"
WRITTEN = Path(__file__).parent / "written"

_HEADER = "# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.\n"


def fixture_of(capture):
    """Return the fixture for a directory that `capture` wrote."""
    scenario = read_document((capture / "scenario.yaml").read_text())
    plan = make_plan(scenario)
    run = json.loads((capture / "run.json").read_text())
    trace = [Traced.from_json(json.loads(line)) for line in (capture / "trace.jsonl").read_text().splitlines()]
    # A controller that was cut off until the end may lack the latest changes.
    logs = [list(partition_changes(file.read_bytes())) for file in sorted(capture.glob("*.metadata"))]
    changes = [(time_s - run["began_s"], *change) for time_s, *change in max(logs, key=lambda log: log[-1][0])]
    return {
        "kafka": VERSION,
        "load": round(run["load"], 1),
        "scenario": scenario,
        "returns": dict(_returns(capture, plan, trace, run["began_s"])),
        "outcome": outcome_of(plan, trace, changes),
        **({"reactions": found} if (found := reactions(trace)) else {}),
    }


def reactions(trace):
    """Return the error code of each rejected step, and the nodes that were killed after their grace period."""
    found = {}
    for event in (traced.event for traced in trace):
        if isinstance(event, StepEnded) and event.outcome.startswith(REFUSED):
            found[event.step] = event.outcome.removeprefix(REFUSED).split()[0]
        elif isinstance(event, GracePeriodExpired):
            found[event.target] = "killed"
    return found


def _returns(capture, plan, trace, began_s):
    """Yield each step that took a node down, and the time at which the node's next JVM had started."""
    for traced in trace:
        if isinstance(step := traced.event, StepFired) and step.action in BY_VERB and BY_VERB[step.action].takes_down:
            node = step.targets[0]
            if node in plan.clients:
                continue
            marker = CONTROLLER_IS_UP if node in plan.cluster.controllers else BROKER_IS_UP
            lines = [line for line in (capture / f"{node}.log").read_text().splitlines() if marker in line]
            starts_s = [datetime.fromisoformat(line.split()[0]).timestamp() - began_s for line in lines]
            start_s = next(one for one in starts_s if one > traced.time_us / 1e6)
            yield step.step, round(start_s - faults_began_s(trace), 1)


def folder_of(name):
    if name == "controller-pauses" or re.fullmatch(r"groups-\d+-.+", name):  # these repeat one case
        return REPEATED
    return WITH_GROUPS if name.startswith("groups-") else RECORDED


def save(fixture):
    text = yaml.safe_dump(fixture, sort_keys=False, default_flow_style=None, width=120)
    folder = folder_of(fixture["scenario"]["name"])
    folder.mkdir(exist_ok=True)
    (folder / f"{fixture['scenario']['name']}.yaml").write_text(_HEADER + text)


def load(name, folder=None):
    folder = folder or folder_of(name)
    return yaml.load((folder / f"{name}.yaml").read_text(), yaml.CSafeLoader)


def recorded_names(folder=RECORDED):
    return sorted(file.stem for file in folder.glob("*.yaml"))


def written(name):
    return (WRITTEN / f"{name}.yaml").read_text()
